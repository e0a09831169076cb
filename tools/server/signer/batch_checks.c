#include "server/signer/batch_checks.h"

#include <jansson.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/base64.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/documents/document.h"
#include "client/stops.h"
#include "crypto/hash.h"
#include "formats/event/delegation.h"
#include "formats/event/job_document.h"

enum { AHEAD_MS_MAX = 60 * 60 * 1000 };

struct checking {
    struct region *region;
    const struct tally_hash *ledger_id;
    const struct job *job;
    struct refusal *refusal;
};

static bool refuse_for_memory(const struct checking *checking)
{
    return refusal_set(checking->refusal, 503, "busy",
                       "the signer has too little memory; try again later");
}

/* ---- one event ------------------------------------------------------------------------- */

static bool check_actor(const struct checking *checking, const struct event *event)
{
    const char *service = checking->job->rule->service;

    if (strcmp(event->actor, region_printf(checking->region, "principal/%s", service)) != 0)
        return refusal_set(checking->refusal, 403, "actor",
                           "the event's actor is %s, but this job acts only as principal/%s",
                           out_actor(event->actor), service);
    if (event->on_behalf_of[0] != '\0')
        return refusal_set(checking->refusal, 403, "on_behalf_of",
                           "the event is on behalf of %s, but a job acts for nobody else",
                           event->on_behalf_of);
    return true;
}

static bool check_scope(const struct checking *checking, const struct event *event)
{
    const struct event_delegation *allowed = &checking->job->rule->allowed;

    if (!delegation_has_type(allowed, event->type))
        return refusal_set(checking->refusal, 403, "event_type",
                           "the job's rule does not have %s among its 'events'; ask the "
                           "signer's operator",
                           event_type_name(event->type));
    const char *outside = delegation_outside(allowed, event);

    return outside == NULL ||
           refusal_set(checking->refusal, 403, "subject",
                       "the job's rule does not have %s among its 'subjects'; ask the signer's "
                       "operator",
                       outside);
}

/* Further keys may be required, because their holders decide for themselves. */
static bool check_signers(const struct checking *checking, const struct event *event)
{
    const struct job_rule *rule = checking->job->rule;
    const uint8_t meaning = event_actor_meaning(event->type);

    for (uint32_t i = 0; i < event->signers_count; i++) {
        if (!hash_equal(&event->signers[i].key_id, &rule->key->id)) continue;
        return event->signers[i].meaning == meaning ||
               refusal_set(checking->refusal, 403, "meaning",
                           "the event requires the meaning '%s', but a job signs %s only with "
                           "the meaning '%s'",
                           event_meaning_name(event->signers[i].meaning),
                           event_type_name(event->type), event_meaning_name(meaning));
    }
    return refusal_set(checking->refusal, 403, "signers",
                       "the event's required signers do not include the key of %s; make the "
                       "event again with the signer's present key",
                       rule->service);
}

/* Otherwise a job could collect passes for later, which would not count as late events and
 * could clear future failures. A wrong clock must not prevent a stop. */
static bool check_time(const struct checking *checking, const struct event *event)
{
    return event->claimed_time_ms <= clock_wall_ms() + AHEAD_MS_MAX ||
           (event_is_stop(event) && stop_is_stated(event)) ||
           refusal_set(checking->refusal, 403, "time",
                       "the event's time is more than an hour ahead; check the clocks of the "
                       "job and of the signer");
}

/* With a second commitment of the kind, a reader could be shown a job that was not checked. */
static bool check_job(const struct checking *checking, const struct event *event,
                      const uint8_t salt[DOCUMENT_SALT_SIZE])
{
    struct event_documents named;
    struct document expected;
    uint32_t count = 0;
    bool matches = false;

    if (event_documents(event, region_arena(checking->region), &named) != TALLY_OK ||
        document_of(text_bytes(checking->job->document), salt, &expected, NULL) != TALLY_OK)
        return refuse_for_memory(checking);
    for (uint32_t i = 0; i < named.count; i++) {
        if (strcmp(named.items[i].role, JOB_DOCUMENT_KIND) != 0) continue;
        count++;
        matches = hash_equal(&named.items[i].id.hash, &expected.id.hash);
    }
    document_free(&expected);
    return (count == 1 && matches) ||
           refusal_set(checking->refusal, 403, "job",
                       "the event must have exactly one commitment of the kind 'job', to the "
                       "document of this token's job; make the event again in this job");
}

/* Only these two types can name authors, and neither is a stop. */
static bool check_authors(const struct checking *checking, const struct event *event)
{
    const struct job *job = checking->job;

    if (event->type != EVENT_VERSION_REGISTERED && event->type != EVENT_RUN_STARTED)
        return true;
    if (job->authors_problem != NULL)
        return refusal_set(checking->refusal, 403, "starter", "%s", job->authors_problem);
    for (uint32_t i = 0; i < job->authors.count; i++)
        if (!text_among(job->authors.items[i], event->authors.items, event->authors.count))
            return refusal_set(checking->refusal, 403, "authors",
                               "a %s event of this job must name %s among its authors, which "
                               "needs feature level 8",
                               event_type_name(event->type), job->authors.items[i]);
    return true;
}

static bool check_event(const struct checking *checking, const struct event *event,
                        const uint8_t salt[DOCUMENT_SALT_SIZE])
{
    if (!hash_equal(&event->ledger_id, checking->ledger_id))
        return refusal_set(checking->refusal, 403, "ledger",
                           "the event is for ledger %.16s, but the signer signs for ledger "
                           "%.16s; check the trust files of both",
                           OUT_HEX(event->ledger_id.bytes),
                           OUT_HEX(checking->ledger_id->bytes));
    return check_actor(checking, event) && check_scope(checking, event) &&
           check_signers(checking, event) && check_time(checking, event) &&
           check_job(checking, event, salt) && check_authors(checking, event);
}

/* ---- the batch ------------------------------------------------------------------------- */

static bool decode_event(const struct checking *checking, const json_t *encoded,
                         struct event *ret_event)
{
    const char *text = json_string_value(encoded);
    const size_t text_size = json_string_length(encoded);
    struct tally_diag diag = {""};

    if (text == NULL || !base64_decode(text, text_size, NULL))
        return refusal_set(checking->refusal, 400, "request",
                           "each element of 'events' must be a string in base64");
    const size_t size = base64_decoded_size(text, text_size);
    uint8_t *data = region_alloc(checking->region, size + 1);

    (void)base64_decode(text, text_size, data);
    const enum tally_err err =
        event_decode(bytes_of(data, size), region_arena(checking->region), ret_event, &diag);

    if (err == TALLY_E_NO_MEMORY) return refuse_for_memory(checking);
    return err == TALLY_OK || refusal_set(checking->refusal, 400, "encoding",
                                          "the event is invalid: %s", diag.text);
}

static bool decode_salt(const struct checking *checking, const json_t *encoded,
                        uint8_t ret_salt[DOCUMENT_SALT_SIZE])
{
    return (json_is_string(encoded) &&
            bytes_unhex(json_string_value(encoded), json_string_length(encoded), ret_salt,
                        DOCUMENT_SALT_SIZE)) ||
           refusal_set(checking->refusal, 400, "request",
                       "each element of 'job_salts' must have 64 hexadecimal digits");
}

static bool has_same_signers(const struct event *one, const struct event *other)
{
    if (one->signers_count != other->signers_count) return false;
    for (uint32_t i = 0; i < one->signers_count; i++)
        if (!hash_equal(&one->signers[i].key_id, &other->signers[i].key_id) ||
            one->signers[i].meaning != other->signers[i].meaning)
            return false;
    return true;
}

static bool check_request(const struct checking *checking, const json_t *request,
                          struct job_batch *ret_batch)
{
    const json_t *encoded = json_object_get(request, "events");
    const json_t *salts = json_object_get(request, "job_salts");
    const size_t count = json_array_size(encoded);
    size_t size = 0;
    bool has_stop = false;

    if (count == 0 || count > LIMIT_BLOCK_EVENTS || json_array_size(salts) != count)
        return refusal_set(checking->refusal, 400, "request",
                           "the body must be a JSON object with 1 to %d 'events', and as many "
                           "'job_salts'",
                           LIMIT_BLOCK_EVENTS);
    struct event *events = region_zalloc(checking->region, count, sizeof *events);

    for (size_t i = 0; i < count; i++) {
        uint8_t salt[DOCUMENT_SALT_SIZE];

        if (!decode_event(checking, json_array_get(encoded, i), &events[i]) ||
            !decode_salt(checking, json_array_get(salts, i), salt) ||
            !check_event(checking, &events[i], salt))
            return false;
        if (!has_same_signers(&events[i], &events[0]))
            return refusal_set(checking->refusal, 403, "signers",
                               "the events require different signers or meanings; have them "
                               "signed as separate batches");
        size += events[i].bytes.size;
        has_stop = has_stop || event_is_stop(&events[i]);
    }
    if (size > LIMIT_BLOCK_SIZE)
        return refusal_set(checking->refusal, 413, "request",
                           "the events have more than %d bytes; have them signed as several "
                           "batches",
                           LIMIT_BLOCK_SIZE);
    *ret_batch =
        (struct job_batch){.batch = {.events = events, .events_count = (uint32_t)count},
                           .meaning = event_actor_meaning(events[0].type),
                           .has_stop = has_stop};
    return true;
}

bool job_batch_check(struct region *region, const struct tally_hash *ledger_id,
                     const struct job *job, struct bytes body, struct job_batch *ret_batch,
                     struct refusal *ret_refusal)
{
    const struct checking checking = {region, ledger_id, job, ret_refusal};
    json_t *request = jose_parse_object(body);
    const bool passed = check_request(&checking, request, ret_batch);

    json_decref(request);
    return passed;
}
