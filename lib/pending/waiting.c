#include "pending/waiting.h"

#include <jansson.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/base64.h"
#include "client/read/cluster.h"
#include "client/stops.h"
#include "crypto/hash.h"
#include "formats/event/event_inputs.h"
#include "output/out.h"

#define ROUTE "signature-requests"
#define ROOT  "root" /* the owner of a root key */

/* Replicas that share a folder can exceed the server's limit by one event each. */
enum { LISTED_MAX = 2 * SIGNATURE_REQUESTS_MAX };

enum tally_err waiting_list(const struct waiting_source *source, json_t **ret_list,
                            struct tally_diag *diag)
{
    json_t *list = NULL;
    const enum tally_err err = documents_ask_server(
        source->credentials, source->documents, &source->ledger_id, ROUTE, NULL, &list, diag);

    if (err != TALLY_OK) return err;
    const json_t *items = json_object_get(list, "items");
    const json_t *hidden = json_object_get(list, "out_of_scope");

    if (json_is_array(items) &&
        json_array_size(items) + json_array_size(hidden) <= LISTED_MAX) {
        *ret_list = list;
        return TALLY_OK;
    }
    json_decref(list);
    return fail(diag, TALLY_E_MALFORMED,
                "the response is not a list of at most %d signature requests; check that the "
                "URL is that of a Tally server",
                LISTED_MAX);
}

static enum tally_err decode(const json_t *object, const char *member, struct arena *arena,
                             struct bytes *ret_bytes, struct tally_diag *diag)
{
    const char *text = out_text_in(object, member);
    const size_t size = base64_decoded_size(text, strlen(text));

    if (size > SIGNATURE_REQUEST_SIZE_MAX)
        return fail(diag, TALLY_E_MALFORMED, "'%s' has more than %d bytes", member,
                    SIGNATURE_REQUEST_SIZE_MAX);
    uint8_t *data = arena_alloc(arena, size + 1);

    if (data == NULL) return TALLY_E_NO_MEMORY;
    if (!base64_decode(text, strlen(text), data))
        return fail(diag, TALLY_E_MALFORMED, "'%s' is not base64", member);
    *ret_bytes = bytes_of(data, size);
    return TALLY_OK;
}

static enum tally_err parse_file(const json_t *item, struct region *region,
                                 struct batch_file *ret_file, struct tally_diag *diag)
{
    struct bytes text = {0};
    const enum tally_err err = decode(item, "pending", region_arena(region), &text, diag);

    return err == TALLY_OK ? batch_file_parse(text, region, ret_file, diag) : err;
}

/* Anybody can send a request again, and must not replace its sequel with an earlier
 * delegation. */
enum tally_err waiting_read_sequel(const json_t *item, struct batch_file *file,
                                   struct tally_diag *diag)
{
    if (json_object_get(item, "sequel") == NULL) return TALLY_OK;
    struct batch_file *sequel = region_zalloc(file->region, 1, sizeof *sequel);
    struct bytes text = {};

    TRY(decode(item, "sequel", region_arena(file->region), &text, diag));
    TRY(batch_file_parse(text, file->region, sequel, diag));
    const struct event *first = &file->events[0], *grant = &sequel->events[0];

    if (file->count == 1 || sequel->count > 1 || !batch_file_is_signed(sequel) ||
        grant->type != EVENT_DELEGATION_GRANTED || strcmp(grant->actor, first->actor) != 0 ||
        strcmp(grant->subject, first->subject) != 0 ||
        grant->claimed_time_ms < first->claimed_time_ms)
        return fail(diag, TALLY_E_MISMATCH,
                    "'sequel' must follow a batch, and be a new, signed delegation with its "
                    "actor and its subject");
    file->sequel = sequel;
    return TALLY_OK;
}

/* Stops at the key whose id is `context`. */
static enum tally_err find_key(void *context, const char *owner, struct bytes key)
{
    struct tally_hash id;

    (void)owner;
    pubkey_id(key, &id);
    return hash_equal(&id, context) ? TALLY_E_CONFLICT : TALLY_OK;
}

bool waiting_introduces_key(const struct event *event, struct tally_hash key_id)
{
    return event_each_key(event, find_key, &key_id) == TALLY_E_CONFLICT;
}

/* A key that the event itself introduces has no owner yet. In an event without an actor, any
 * other unknown key is a root key, or check_prospect() fails. */
static enum tally_err add_owner(struct tally_client *client, const struct event *event,
                                struct tally_hash key_id, json_t *owners,
                                struct tally_diag *diag)
{
    const struct tally_key_result *key = NULL;
    const enum tally_err err = tally_client_key(client, key_id.bytes, &key, diag);

    if (err == TALLY_E_UNKNOWN_KEY && event->actor[0] == '\0' &&
        !waiting_introduces_key(event, key_id))
        out_push(owners, json_string(ROOT));
    if (err != TALLY_OK) return err == TALLY_E_UNKNOWN_KEY ? TALLY_OK : err;
    out_push(owners, json_string(key->principal));
    tally_client_result_free(key);
    return TALLY_OK;
}

/* Without the actor's signature, the server could have made up the event, even one that needs
 * no signature but the reader's own. */
static enum tally_err read_signers(struct tally_client *client, struct waiting_event *waiting,
                                   struct tally_diag *diag)
{
    const struct pending *pending = &waiting->file.signing;
    const struct event *event = &pending->event;
    const char *actor = event->actor[0] == '\0' ? ROOT : event->actor;
    struct event_signer missing[LIMIT_EVENT_SIGNERS];
    const uint32_t missing_count = pending_missing(pending, missing);
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < pending->signers_count && err == TALLY_OK; i++)
        err = add_owner(client, event, pending->signers[i].key_id, waiting->signed_by, diag);
    for (uint32_t i = 0; i < missing_count && err == TALLY_OK; i++)
        err = add_owner(client, event, missing[i].key_id, waiting->waiting_for, diag);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 1; i < waiting->file.count; i++)
        if (strcmp(waiting->file.events[i].actor, event->actor) != 0)
            return fail(diag, TALLY_E_SIGNERS, "the events of the batch have different actors");
    JSON_EACH (waiting->signed_by, owner)
        if (strcmp(json_string_value(owner), actor) == 0) return TALLY_OK;
    return fail(diag, TALLY_E_SIGNERS, "the event's actor has not signed it");
}

static enum tally_err check_prospect(struct tally_client *client, const struct batch_file *file,
                                     uint32_t at, struct tally_diag *diag)
{
    const struct tally_ask_result *result = NULL;
    enum tally_err err = cluster_foresee((struct cluster){&cluster_client_calls, client},
                                         file->encoded[at], false, &result, diag);

    if (stop_waits_untried(&file->events[at], err)) return TALLY_OK;
    if (err != TALLY_OK) return err;
    if (result->outcome.repeated)
        err = fail(diag, TALLY_E_CONFLICT, "the event is already recorded");
    else if (!batch_file_outcome(file->events, at, &result->outcome, file->region).allowed)
        err = fail(diag, TALLY_E_DENIED,
                   "the ledger would now deny the event; ask its actor to start again");
    tally_client_result_free(result);
    return err;
}

enum tally_err waiting_verify(const struct waiting_source *source, const json_t *item,
                              struct region *region, struct waiting_event *ret_event,
                              struct tally_diag *diag)
{
    const struct event *event = &ret_event->file.signing.event;

    *ret_event = (struct waiting_event){.signed_by = json_array(), .waiting_for = json_array()};
    enum tally_err err = parse_file(item, region, &ret_event->file, diag);

    if (err == TALLY_OK) err = waiting_read_sequel(item, &ret_event->file, diag);
    if (err != TALLY_OK) return err;
    if (!out_is(item, "event_hash", OUT_HEX(event->hash.bytes)) ||
        !hash_equal(&event->ledger_id, &source->ledger_id))
        return fail(diag, TALLY_E_MISMATCH,
                    "the event has another hash than the server states, or is for another "
                    "ledger");
    ret_event->expires_ms = event->claimed_time_ms + SIGNATURE_REQUEST_LIFE_MS;
    if (ret_event->expires_ms <= clock_wall_ms())
        return fail(diag, TALLY_E_STALE,
                    "the request for signatures expired at %s; ask its actor to start again",
                    OUT_TIME_MS(ret_event->expires_ms));
    err = read_signers(source->client, ret_event, diag);
    for (uint32_t i = 0; i < ret_event->file.count && err == TALLY_OK; i++)
        err = check_prospect(source->client, &ret_event->file, i, diag);
    return err;
}

void waiting_event_free(struct waiting_event *event)
{
    json_decref(event->signed_by);
    json_decref(event->waiting_for);
}

enum tally_err waiting_comment(const json_t *item, const struct event *event,
                               struct arena *arena, struct document *ret_comment,
                               struct tally_diag *diag)
{
    const json_t *comment = json_object_get(item, "comment");
    struct event_documents named = {0};
    struct tally_hash salt;

    if (comment == NULL) return TALLY_OK;
    struct bytes content = {0};
    enum tally_err err = decode(comment, "content", arena, &content, diag);

    if (err == TALLY_OK) err = event_documents(event, arena, &named);
    if (err == TALLY_OK)
        err = document_of(content, out_hash_in(comment, "salt", &salt) ? salt.bytes : NULL,
                          ret_comment, diag);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < named.count && ret_comment->data != NULL; i++)
        if (named.items[i].id.salted == ret_comment->id.salted &&
            hash_equal(&named.items[i].id.hash, &ret_comment->id.hash))
            return TALLY_OK;
    document_free(ret_comment);
    return fail(diag, TALLY_E_MISMATCH, "the comment is not the one that the actor signed");
}

static const char *base64_of(struct bytes content, struct region *region)
{
    char *text = region_zalloc(region, BASE64_TEXT_SIZE(content.size) + 1, 1);

    base64_encode(content.data, content.size, text);
    return text;
}

/* A comment that would exceed the limit is left out, because the signatures matter more. */
static json_t *request_body(const struct batch_file *file, const struct document *comment)
{
    const struct bytes text = batch_file_encode(file);
    json_t *body =
        text.data == NULL ? NULL : json_pack("{s:s}", "pending", base64_of(text, file->region));

    if (body != NULL && file->sequel != NULL)
        out_set_text(body, "sequel", base64_of(batch_file_encode(file->sequel), file->region));
    if (comment->data == NULL || text.size + comment->size > SIGNATURE_REQUEST_SIZE_MAX)
        return body;
    return out_extended(
        body,
        json_pack("{s:{s:o*, s:s}}", "comment", "salt",
                  comment->id.salted ? out_json_hex(comment->salt, sizeof comment->salt) : NULL,
                  "content",
                  base64_of(bytes_of(comment->data, (size_t)comment->size), file->region)));
}

enum tally_err waiting_send(const struct waiting_source *source, struct batch_file *file,
                            const struct document *comment, struct tally_diag *diag)
{
    json_t *body = request_body(file, comment), *reply = NULL;
    struct batch_file kept;
    enum tally_err err =
        body == NULL ? TALLY_E_NO_MEMORY
                     : documents_ask_server(source->credentials, source->documents,
                                            &source->ledger_id, ROUTE, body, &reply, diag);

    if (err == TALLY_OK) err = parse_file(reply, file->region, &kept, diag);
    if (err == TALLY_OK)
        tally_diag_set(diag, "%s",
                       out_text_in(json_object_get(reply, "dropped_before"), "reason"));
    json_decref(body);
    json_decref(reply);
    if (err != TALLY_OK) return err;
    if (!batch_file_same(file, &kept))
        return fail(diag, TALLY_E_MISMATCH, "the server has answered with other events");
    batch_file_merge(file, &kept);
    return TALLY_OK;
}

enum tally_err waiting_drop(const struct waiting_source *source, struct tally_hash hash,
                            const char *cause, json_t **ret_notice, struct tally_diag *diag)
{
    char route[sizeof ROUTE "/" + 2 * (size_t)TALLY_HASH_BYTES];
    json_auto_t *body = json_pack("{s:s}", "cause", cause);
    struct documents_outcome outcome;

    if (body == NULL) return TALLY_E_NO_MEMORY;
    (void)snprintf(route, sizeof route, ROUTE "/%s", OUT_HEX(hash.bytes));
    const enum tally_err err =
        documents_ask_server_noting(source->credentials, source->documents, &source->ledger_id,
                                    route, body, ret_notice, &outcome, diag);

    return outcome.status == 404 ? TALLY_E_NOT_FOUND : err;
}
