/* The routes that keep and list events that wait for a further signature. */
#include <jansson.h>
#include <string.h>

#include "auditor/status/denial.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "client/stops.h"
#include "crypto/hash.h"
#include "formats/event/event_inputs.h"
#include "formats/event/event_leaks.h"
#include "output/out.h"
#include "pending/waiting.h"
#include "program/allocated.h"
#include "server/api/erased.h"
#include "server/api/guard.h"
#include "server/api/key_callers.h"
#include "server/api/member_words.h"
#include "server/api/routes.h"
#include "server/api/schemas.h"
#include "server/api/uploads.h"
#include "server/api/write_request.h"
#include "server/api/writer.h"
#include "server/signatures/signature_entry.h"
#include "server/signatures/signature_requests.h"

enum { HOUR_MS = 3600 * 1000 };

static size_t decoded_size(const char *text)
{
    return base64_decoded_size(text, strlen(text));
}

static enum tally_err try_event(struct call *call, const struct batch_file *file, uint32_t at,
                                json_t **ret_rules)
{
    const struct event *event = &file->events[at];
    const struct tally_ask_result *result = NULL;
    enum tally_err err = tally_client_ask(call->client, event->bytes.data, event->bytes.size,
                                          &result, &call->diag);

    if (stop_waits_untried(event, err)) return TALLY_OK;
    if (err != TALLY_OK) return err;
    const struct tally_outcome outcome =
        batch_file_outcome(file->events, at, &result->outcome, file->region);
    const char *name = file->count == 1
                           ? "the event"
                           : region_printf(file->region, "event %u of the batch (%s)", at + 1,
                                           event_type_name(event->type));

    if (outcome.repeated)
        err = call_fail(call, TALLY_E_CONFLICT,
                        "%s is already recorded, and needs no further signature", name);
    else if (!outcome.allowed)
        err =
            call_fail(call, TALLY_E_DENIED,
                      "the ledger would deny %s even with all of its signatures; %s", name,
                      ret_rules == NULL ? "a dry run gives the reason" : "see 'failed_rules'");
    if (err == TALLY_E_DENIED && ret_rules != NULL)
        *ret_rules =
            member_words_rules(denial_json(call->client, call->arena, event, &outcome));
    tally_client_result_free(result);
    return err;
}

/* Asks whether the missing signatures would get every event recorded now. Errors:
 * TALLY_E_CONFLICT (one is recorded), TALLY_E_DENIED, and those of tally_client_ask(). If
 * `ret_rules` is not NULL, it receives the failed rules of a denial. */
static enum tally_err check_prospect(struct call *call, const struct batch_file *file,
                                     json_t **ret_rules)
{
    enum tally_err err = call_client(call);

    for (uint32_t i = 0; i < file->count && err == TALLY_OK; i++)
        err = try_event(call, file, i, ret_rules);
    return err;
}

/* Is this error a verdict about the event, and not a failure to reach the nodes? */
static bool is_final(enum tally_err err)
{
    return err == TALLY_E_DENIED || err == TALLY_E_CONFLICT || err == TALLY_E_UNKNOWN_KEY ||
           err == TALLY_E_WRONG_LEDGER || err == TALLY_E_MALFORMED ||
           err == TALLY_E_SIGNATURE || err == TALLY_E_SIGNERS;
}

/* Deletes the entries that no longer wait, and lists the others in an array of the call. */
static enum tally_err sweep(struct call *call, json_t **ret_entries)
{
    struct signature_requests *store = call->api->signature_requests;
    enum tally_err err = signature_requests_list(store, ret_entries, &call->diag);
    json_t *entries = call_keep(call, *ret_entries);

    for (size_t i = json_array_size(entries); i-- > 0 && err == TALLY_OK;) {
        const json_t *entry = json_array_get(entries, i);
        struct region *scratch = region_open();
        struct batch_file file;

        err = signature_entry_parse(entry, scratch, &file, &call->diag);
        if (err == TALLY_OK) err = check_prospect(call, &file, NULL);
        region_close(scratch);
        if (err == TALLY_E_LEVEL) err = TALLY_OK; /* the entry stays, and blocks no stop */
        if (!is_final(err)) continue;
        signature_requests_remove(store, entry);
        (void)json_array_remove(entries, i);
        err = TALLY_OK;
    }
    return err;
}

enum tally_err routes_drop_settled(struct call *call)
{
    json_t *entries = NULL;

    return sweep(call, &entries);
}

/* Outside the caller's scope, the file of an event with documents is left out too. Whoever
 * knows a hash before the log has it could name the document first (guard.h). */
static enum tally_err add_entry(struct call *call, json_t *entry, json_t *list)
{
    struct region *scratch = region_open();
    struct batch_file file;
    bool covered = true;
    enum tally_err err = signature_entry_parse(entry, scratch, &file, &call->diag);

    for (uint32_t i = 0; err == TALLY_OK && covered && i < file.count; i++) {
        struct event_documents named = {0};

        err = event_documents(&file.events[i], region_arena(scratch), &named);
        if (err == TALLY_OK && named.count > 0)
            err = call_covers(call, &file.events[i], &covered);
    }
    region_close(scratch);
    if (!covered) {
        (void)json_object_del(entry, "pending");
        (void)json_object_del(entry, "comment");
    }
    out_append(list, covered ? "items" : "out_of_scope", json_incref(entry));
    return err;
}

static bool lists_caller(const struct call *call, const json_t *entry, const char *member)
{
    JSON_EACH (json_object_get(entry, member), principal)
        if (text_same(json_string_value(principal), call->caller.name)) return true;
    return false;
}

/* A key gives no right to read the ledger, so it gets only the events that name its owner as a
 * signer. */
static enum tally_err get_requests(struct call *call)
{
    json_t *entries = NULL, *list = json_pack("{s:[], s:[]}", "items", "out_of_scope");
    const bool by_key = key_callers_offered(call->api, call->request);
    enum tally_err err = sweep(call, &entries);

    if (by_key) out_set_text(list, "only_for", call->caller.name);
    for (size_t i = 0; i < json_array_size(entries) && err == TALLY_OK; i++) {
        json_t *entry = json_array_get(entries, i);

        if (!by_key || lists_caller(call, entry, "waiting_for") ||
            lists_caller(call, entry, "signed_by"))
            err = add_entry(call, entry, list);
    }
    return call_result(call, err, list);
}

/* ---- a new entry ---------------------------------------------------------------------- */

/* Decodes the document in a member of the body. Only a comment has a salt. */
static enum tally_err take_document(struct call *call, const struct event *event,
                                    const char *member, struct document *ret_document)
{
    if (call->api->documents == NULL)
        return call_fail(call, TALLY_E_INVALID,
                         "the request has a '%s', but the server has no store; start it "
                         "with --documents=DIR",
                         member);
    const enum tally_err err =
        write_request_document(call, json_object_get(call->body, member), ret_document);

    if (err != TALLY_OK || (ret_document->id.salted == (strcmp(member, "comment") == 0) &&
                            writer_commits_to(event, ret_document)))
        return err;
    return call_fail(call, TALLY_E_INVALID,
                     "the event does not commit to '%s'; check the salt and the content",
                     member);
}

static enum tally_err check_comment(struct call *call, const struct event *event)
{
    struct document comment = {0};

    if (json_object_get(call->body, "comment") == NULL) return TALLY_OK;
    enum tally_err err = take_document(call, event, "comment", &comment);

    if (err != TALLY_OK) return err;
    err = writer_screen_document(call, &comment);
    if (err == TALLY_OK || !event_is_stop(event)) return err;
    (void)json_object_del(call->body, "comment"); /* the stop goes on without it */
    return TALLY_OK;
}

/* The other signers must read the report before they sign, so it is stored at once. */
static enum tally_err store_report(struct call *call, const struct event *event)
{
    struct document report = {0};
    bool erased = false;

    if (json_object_get(call->body, "report") == NULL) return TALLY_OK;
    enum tally_err err = take_document(call, event, "report", &report);

    if (err == TALLY_OK) err = erased_find(call, &report.id, &erased);
    if (erased) return err;
    if (err == TALLY_OK) err = writer_screen_document(call, &report);
    if (err == TALLY_OK) {
        const struct documents store =
            uploads_store(call->api->documents, event_is_stop(event), report.size);

        err = uploads_admit(call, &store, uploads_cost(&store, &report), false);
        if (err == TALLY_OK) err = uploads_put(call, &store, &report, &call->diag);
    }
    if (err == TALLY_OK || !event_is_stop(event)) return err;
    output_note(call->api->output, "a stop goes on without its report: %s", call->diag.text);
    call->error_status = 0;
    return TALLY_OK;
}

static enum tally_err check_request(struct call *call, struct batch_file *ret_file)
{
    const size_t size =
        decoded_size(call_text(call, "pending")) +
        decoded_size(out_text_in(json_object_get(call->body, "comment"), "content"));

    if (size > SIGNATURE_REQUEST_SIZE_MAX)
        return call_fail(call, TALLY_E_TOO_LARGE,
                         "the event and its comment have %zu bytes, but the server keeps at "
                         "most %d; send them to the signer as files",
                         size, SIGNATURE_REQUEST_SIZE_MAX);
    enum tally_err err = signature_entry_parse(call->body, call->region, ret_file, &call->diag);

    if (err != TALLY_OK) return err;
    const struct event *first = &ret_file->events[0];
    const uint64_t now_ms = clock_wall_ms(), claimed_ms = first->claimed_time_ms;

    /* The expiry follows from the signed bytes, so sending a file again cannot postpone it. */
    if (claimed_ms <= now_ms - SIGNATURE_REQUEST_LIFE_MS || claimed_ms > now_ms + HOUR_MS)
        return call_fail(call, TALLY_E_INVALID,
                         "the event's claimed time is not within the last %d days; check the "
                         "signer's clock, and sign a new event",
                         SIGNATURE_REQUEST_DAYS);
    for (uint32_t i = 0; i < ret_file->count && err == TALLY_OK; i++) {
        struct event *event = &ret_file->events[i];

        if (strcmp(event->actor, first->actor) != 0)
            return call_fail(call, TALLY_E_INVALID,
                             "the events of the batch have different actors; send each actor's "
                             "events in a file of their own");
        if (!event_is_stop(event)) err = event_screen(&event->bytes, call->arena, &call->diag);
    }
    return err == TALLY_OK ? check_comment(call, first) : err;
}

struct request {
    struct batch_file file;
    struct signature_owners owners;
};

/* A key that the event itself enrols has no owner yet. In an event without an actor, any other
 * key that is not enrolled must be a root key, or check_prospect() fails. */
static enum tally_err find_owner(struct call *call, struct request *request, uint32_t at)
{
    const struct event *first = &request->file.events[0];
    const struct tally_hash *key_id = &first->signers[at].key_id;
    const struct tally_key_result *key = NULL;
    enum tally_err err = tally_client_key(call->client, key_id->bytes, &key, &call->diag);

    if (err == TALLY_E_UNKNOWN_KEY && first->actor[0] == '\0')
        request->owners.of[at] = SIGNATURE_ENTRY_ROOT;
    if (err != TALLY_OK) return err == TALLY_E_UNKNOWN_KEY ? TALLY_OK : err;
    request->owners.of[at] = region_strdup(call->region, key->principal);
    if (request->file.count > 1 &&
        pubkey_is_passkey(bytes_of(key->encoded_key.data, key->encoded_key.size)))
        err = call_fail(call, TALLY_E_SIGNERS,
                        "the batch names a passkey of %s, but a passkey signs only one event "
                        "at a time; name a key of another kind, or send each event on its own",
                        key->principal);
    tally_client_result_free(key);
    return err;
}

/* Only the actor's own signature shows that the actor asks for the others. */
static bool actor_has_signed(const struct request *request)
{
    const struct event *first = &request->file.events[0];
    const struct pending *signing = &request->file.signing;
    const bool by_root = first->actor[0] == '\0';

    for (uint32_t i = 0; i < first->signers_count; i++) {
        const struct tally_hash *key_id = &first->signers[i].key_id;

        if (!text_same(request->owners.of[i], by_root ? SIGNATURE_ENTRY_ROOT : first->actor) ||
            (by_root && waiting_introduces_key(first, *key_id)))
            continue;
        for (uint32_t j = 0; j < signing->signers_count; j++)
            if (hash_equal(&signing->signers[j].key_id, key_id)) return true;
    }
    return false;
}

static enum tally_err new_entry(struct call *call, struct request *request, json_t **ret_entry)
{
    const struct event *first = &request->file.events[0];
    json_t *comment = json_object_get(call->body, "comment");
    enum tally_err err = call_client(call);

    for (uint32_t i = 0; i < first->signers_count && err == TALLY_OK; i++)
        err = find_owner(call, request, i);
    if (err != TALLY_OK) return err;
    if (!actor_has_signed(request))
        return call_fail(call, TALLY_E_SIGNERS, "%s",
                         first->actor[0] != '\0'
                             ? "the event's actor has not signed it; add that signature first"
                             : "no root key has signed the event, apart from keys that it "
                               "lists as new; add such a signature, or pass the file on");
    *ret_entry = signature_entry_new(&request->file, &request->owners);
    if (comment != NULL) out_put(*ret_entry, "comment", json_incref(comment));
    if (json_array_size(json_object_get(*ret_entry, "waiting_for")) > 0) return TALLY_OK;
    return call_fail(call, TALLY_E_SIGNERS,
                     "the event waits for no enrolled key; record it once it has all of its "
                     "signatures");
}

/* Anybody who has seen an entry can resend it, and must not be able to reduce it. */
static enum tally_err merge_stored(void *context, json_t *entry, const json_t *stored,
                                   struct tally_diag *diag)
{
    struct request *request = context;
    struct batch_file other;
    const enum tally_err err =
        signature_entry_parse(stored, request->file.region, &other, diag);

    if (err != TALLY_OK) return err;
    if (!batch_file_same(&request->file, &other))
        return fail(diag, TALLY_E_CONFLICT,
                    "another file that begins with the same event waits here; complete that "
                    "one, or sign new events");
    batch_file_merge(&request->file, &other);
    signature_entry_update(entry, &request->file, &request->owners);
    return TALLY_OK;
}

static enum tally_err post_request(struct call *call)
{
    const bool by_key = key_callers_offered(call->api, call->request);
    struct request *request = region_zalloc(call->region, 1, sizeof *request);
    json_t *entry = NULL, *rules = NULL;
    enum tally_err err = writer_require(call);

    if (err == TALLY_OK) err = check_request(call, &request->file);
    if (err != TALLY_OK) return err;
    err = new_entry(call, request, &entry);
    if (err == TALLY_OK && by_key && !lists_caller(call, entry, "signed_by"))
        err = call_refuse(
            call, 403, "a key can only send an event that its owner has signed; use a token");
    /* A key gives no right to read the ledger, which the failed rules describe. */
    if (err == TALLY_OK) err = check_prospect(call, &request->file, by_key ? NULL : &rules);
    if (err == TALLY_OK) err = routes_drop_settled(call); /* so that they do not count */
    if (err == TALLY_OK) err = store_report(call, &request->file.events[0]);
    if (err == TALLY_OK)
        err = signature_requests_put(call->api->signature_requests, entry, merge_stored,
                                     request, &call->diag);
    if (by_key) (void)json_object_del(entry, "comment"); /* it may be outside the scope */
    if (err == TALLY_OK) return call_json(call, entry);
    json_decref(entry);
    return call_problem(call, 0, err,
                        rules == NULL ? NULL : json_pack("{s:o}", "failed_rules", rules));
}

/* ---- routes --------------------------------------------------------------------------- */

#define PENDING                                                                                \
    BASE64("pending",                                                                          \
           "The .pending file, with the event or the batch, and its signatures so far.")
#define COMMENT                                                                                \
    PART("comment", &attached_schema, "The comment that the event commits to.", MAYBE)

#define EVENT_FIELDS                                                                           \
    HASH("event_hash", "The hash of the event."),                                              \
        TEXT("type", "The type of the event.", .example = "version.revoked"),                  \
        TEXT("subject", "The subject of the event."),                                          \
        TEXT("actor", "The principal that asks for the signatures; empty for the root keys.")

SCHEMA(event_schema, "SignatureRequestEvent", "One event of a batch that waits.", EVENT_FIELDS);

static const struct api_field entry_fields[] = {
    EVENT_FIELDS,
    LIST("events", &event_schema,
         "For a batch, all events that one signature covers, in order. The members above "
         "describe only the first.",
         MAYBE),
    TEXT("signed_by", "The principals that have signed, with `root` for a root key.",
         .list = true),
    TEXT("waiting_for", "The principals that have not signed, likewise.", .list = true),
    NUMBER("expires_ms", "When the server forgets the event, in milliseconds since 1970."),
    TIME("expires", "The same time as text."),
    PENDING,
    COMMENT,
};
static const struct api_schema entry_schema = {
    "SignatureRequest",
    "An event that waits for a signature. Decode `pending` and check it before you sign.",
    API_FIELDS(entry_fields)};
SCHEMA(new_entry_schema, "NewSignatureRequest",
       "An event that its actor has signed, and that needs other signers.", PENDING, COMMENT,
       PART("report", &attached_schema, "The report that the event names, which is stored.",
            MAYBE),
       WRITER_STORE_CREDENTIALS);
static const struct api_schema summary_schema = {
    "SignatureRequestSummary", "An event that waits for a signature, without its file.",
    .fields = entry_fields, .fields_count = COUNT(entry_fields) - 2};

SCHEMA(list_schema, "SignatureRequestList", "The events that wait for a signature.",
       LIST("items", &entry_schema, "The events, oldest first."),
       LIST("out_of_scope", &summary_schema,
            "The events that have documents outside the caller's scope.", MAYBE),
       TEXT("only_for",
            "If the caller has used an enrolled key, its owner. The lists then have only the "
            "events that this principal has signed or is asked to sign.",
            MAYBE));

READ_ROUTE(
    route_signature_requests, get_requests, "/v1/signature-requests", "listSignatureRequests",
    "List the events that wait for a signature",
    "The list has only events that the ledger would allow now if they had their signatures.",
    .takes_keys = true, .response = &list_schema);
WRITE_ROUTE(
    route_request_signatures, post_request, "/v1/signature-requests", "requestSignatures",
    "Keep a partly signed event or batch for its other signers",
    "The event appears on their overviews in the console. Nothing is recorded. The response "
    "also has the signatures that the server had. If none is missing, send its `pending`.",
    .takes_keys = true, .request = &new_entry_schema, .response = &entry_schema,
    ROUTE_ERRORS(
        {404, .text = "The route is off."},
        {409, .text = "The event is already recorded, its id was used for another event, or it "
                      "waits in another batch."},
        {422, .text = "The rules would deny the event even with all of its signatures."}));
