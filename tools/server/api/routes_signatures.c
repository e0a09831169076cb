/* The routes that keep, list and drop events that wait for a further signature. */
#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_inputs.h"
#include "formats/event/event_leaks.h"
#include "output/out.h"
#include "pending/waiting.h"
#include "program/allocated.h"
#include "server/api/erased.h"
#include "server/api/guard.h"
#include "server/api/key_callers.h"
#include "server/api/routes.h"
#include "server/api/schemas.h"
#include "server/api/signature_sweep.h"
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
        (void)json_object_del(entry, "sequel");
    }
    out_append(list, covered ? "items" : "out_of_scope", json_incref(entry));
    return err;
}

/* Returns the principal that the caller's credential belongs to, or NULL. */
static const char *principal_of(struct call *call)
{
    if (key_callers_offered(call->api, call->request)) return call->caller.name;
    if (call->caller.person[0] == '\0') return NULL;
    return region_printf(call->region, "principal/%s", call->caller.person);
}

static bool lists(const json_t *item, const char *member, const char *principal)
{
    JSON_EACH (json_object_get(item, member), listed)
        if (text_same(json_string_value(listed), principal)) return true;
    return false;
}

/* `item` is an entry or a notice. */
static bool names_signer(const json_t *item, const char *principal)
{
    return lists(item, "signed_by", principal) || lists(item, "waiting_for", principal) ||
           lists(item, "missing", principal);
}

/* A key gives no right to read the ledger, which a denial describes. Only the actor, who could
 * have the denial recorded, needs to know it. */
static json_t *notice_for_caller(struct call *call, const json_t *notice)
{
    json_t *copy = allocated(json_deep_copy(notice));

    if (key_callers_offered(call->api, call->request) &&
        !out_is(notice, "actor", call->caller.name))
        (void)json_object_del(copy, "denial");
    return copy;
}

/* Lists the notices in an array of the call. */
static enum tally_err read_notices(struct call *call, json_t **ret_notices)
{
    TRY(signature_requests_notices(call->api->signature_requests, ret_notices, &call->diag));
    (void)call_keep(call, *ret_notices);
    return TALLY_OK;
}

/* A key gets only the events that name its owner as a signer. */
static enum tally_err get_requests(struct call *call)
{
    json_auto_t *list = json_pack("{s:[], s:[], s:[]}", "items", "out_of_scope", "dropped");
    const bool by_key = key_callers_offered(call->api, call->request);
    json_t *entries = nullptr, *notices = nullptr;

    TRY(signature_sweep(call, &entries));
    TRY(read_notices(call, &notices));
    if (by_key) out_set_text(list, "only_for", call->caller.name);
    JSON_EACH (entries, entry)
        if (!by_key || names_signer(entry, call->caller.name))
            TRY(add_entry(call, entry, list));
    JSON_EACH (notices, notice)
        if ((!by_key || names_signer(notice, call->caller.name)) &&
            !signature_sweep_forgets(call, notice))
            out_append(list, "dropped", notice_for_caller(call, notice));
    return call_json(call, json_incref(list));
}

/* ---- withdrawing and declining -------------------------------------------------------- */

/* Finds the entry or the notice of the event that the path names. */
static enum tally_err find_item(struct call *call, const json_t **ret_item)
{
    const char *hash = call_text(call, "hash");
    json_t *entries = nullptr, *notices = nullptr;

    TRY(signature_sweep(call, &entries));
    TRY(read_notices(call, &notices));
    const json_t *notice = out_find(notices, "event_hash", hash);

    *ret_item = notice != NULL && !signature_sweep_forgets(call, notice)
                    ? notice
                    : out_find(entries, "event_hash", hash);
    if (*ret_item != NULL) return TALLY_OK;
    return call_fail(call, TALLY_E_NOT_FOUND,
                     "no event with this hash waits here; it may have been recorded");
}

static enum tally_err check_party(struct call *call, const json_t *item, const char *principal,
                                  bool withdraws)
{
    if (withdraws && !out_is(item, "actor", principal))
        return call_refuse(call, 403, "only the event's actor can withdraw it, and you are %s",
                           principal);
    if (!withdraws && (out_is(item, "actor", principal) || !names_signer(item, principal)))
        return call_refuse(call, 403,
                           "only a signer other than the event's actor can decline it, and "
                           "you are %s",
                           principal);
    return TALLY_OK;
}

/* An event that is dropped already keeps its notice, unless its actor withdraws it. The time of
 * the notice then stays, so that nobody is notified twice. */
static enum tally_err post_drop(struct call *call)
{
    const char *cause = call_text(call, "cause"), *principal = principal_of(call);
    const bool withdraws = strcmp(cause, DROP_WITHDRAWN) == 0;
    const json_t *item = nullptr;

    if (principal == NULL)
        return call_refuse(call, 403,
                           "the credential does not say who you are; use an enrolled key, or a "
                           "link or a token that was issued for you");
    TRY(find_item(call, &item));
    TRY(check_party(call, item, principal, withdraws));
    const bool waits = json_object_get(item, "cause") == NULL;

    if (!waits && !withdraws) return call_json(call, notice_for_caller(call, item));
    const char *reason =
        region_printf(call->region, "%s %s it", principal, withdraws ? "withdrew" : "declined");
    json_auto_t *notice =
        waits ? signature_entry_notice(item, cause, reason) : allocated(json_deep_copy(item));

    out_set_text(notice, "cause", cause);
    out_set_text(notice, "reason", reason);
    out_set_text(notice, "by", principal);
    (void)json_object_del(notice, "denial");
    TRY(signature_requests_drop(call->api->signature_requests, notice, true, &call->diag));
    return call_json(call, json_incref(notice));
}

/* ---- a new entry ---------------------------------------------------------------------- */

/* Decodes the document in a member of the body. Only a comment can have a salt; one that
 * replaces a report has none. */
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

    if (err != TALLY_OK || ((!ret_document->id.salted || strcmp(member, "comment") == 0) &&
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
        decoded_size(out_text_in(call->body, "sequel")) +
        decoded_size(out_text_in(json_object_get(call->body, "comment"), "content"));

    if (size > SIGNATURE_REQUEST_SIZE_MAX)
        return call_fail(call, TALLY_E_TOO_LARGE,
                         "the event and its comment have %zu bytes, but the server keeps at "
                         "most %d; send them to the signer as files",
                         size, SIGNATURE_REQUEST_SIZE_MAX);
    enum tally_err err = signature_entry_parse(call->body, call->region, ret_file, &call->diag);

    if (err == TALLY_OK) err = waiting_read_sequel(call->body, ret_file, &call->diag);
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
 * key that is not enrolled must be a root key, or the dry run fails. */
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
    if (request->file.sequel != NULL)
        out_set_text(*ret_entry, "sequel", call_text(call, "sequel"));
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
    if (request->file.sequel == NULL && json_object_get(stored, "sequel") != NULL)
        out_set_text(entry, "sequel", out_text_in(stored, "sequel"));
    signature_entry_update(entry, &request->file, &request->owners);
    return TALLY_OK;
}

/* Lets a dropped event wait again. Anybody who has seen it can resend it, and must not be able
 * to overrule the person who has withdrawn or declined it. */
static enum tally_err revive(struct call *call, json_t *entry)
{
    const char *principal = principal_of(call);
    json_t *notices = nullptr;

    TRY(read_notices(call, &notices));
    json_t *notice = out_find(notices, "event_hash", out_text_in(entry, "event_hash"));
    const char *by = out_text_or_null(notice, "by");

    if (notice == NULL) return TALLY_OK;
    if (by != NULL && !text_same(principal, by) &&
        !text_same(principal, out_text_in(notice, "actor")))
        return call_fail(call, TALLY_E_CONFLICT,
                         "the event no longer waits, because %s; its actor can send it again "
                         "with a personal credential, or sign a new event",
                         out_text_in(notice, "reason"));
    signature_requests_forget(call->api->signature_requests, notice);
    (void)json_object_del(notice, "denial");
    out_put(entry, "dropped_before", json_incref(notice));
    return TALLY_OK;
}

static enum tally_err post_request(struct call *call)
{
    const bool by_key = key_callers_offered(call->api, call->request);
    struct request *request = region_zalloc(call->region, 1, sizeof *request);
    struct signature_prospect prospect = {};
    json_t *entry = NULL;
    enum tally_err err = writer_require(call);

    if (err == TALLY_OK) err = check_request(call, &request->file);
    if (err != TALLY_OK) return err;
    err = new_entry(call, request, &entry);
    if (err == TALLY_OK && by_key && !lists(entry, "signed_by", call->caller.name))
        err = call_refuse(
            call, 403, "a key can only send an event that its owner has signed; use a token");
    if (err == TALLY_OK) err = signature_sweep_try(call, &request->file, &prospect);
    if (err == TALLY_OK) err = routes_drop_settled(call); /* so that they do not count */
    if (err == TALLY_OK) err = revive(call, entry);
    if (err == TALLY_OK) err = store_report(call, &request->file.events[0]);
    if (err == TALLY_OK)
        err = signature_requests_put(call->api->signature_requests, entry, merge_stored,
                                     request, &call->diag);
    if (by_key) (void)json_object_del(entry, "comment"); /* it may be outside the scope */
    if (err == TALLY_OK) return call_json(call, entry);
    json_decref(entry);
    /* A key gives no right to read the ledger, which the failed rules describe. */
    if (by_key || err != TALLY_E_DENIED) return err;
    return call_problem(call, 0, err, json_pack("{s:O*}", "failed_rules", prospect.rules));
}

/* ---- routes --------------------------------------------------------------------------- */

#define PENDING                                                                                \
    BASE64("pending",                                                                          \
           "The .pending file, with the event or the batch, and its signatures so far.")
#define COMMENT                                                                                \
    PART("comment", &attached_schema, "The comment that the event commits to.", MAYBE)

#define SEQUEL                                                                                 \
    BASE64("sequel",                                                                           \
           "A complete .pending file with a delegation, to be recorded after the batch.",      \
           MAYBE)

#define EVENT_FIELDS                                                                           \
    HASH("event_hash", "The hash of the event."),                                              \
        TEXT("type", "The type of the event.", .example = "version.revoked"),                  \
        TEXT("subject", "The subject of the event."),                                          \
        TEXT("actor", "The principal that asks for the signatures; empty for the root keys.")

SCHEMA(event_schema, "SignatureRequestEvent", "One event of a batch that waits.", EVENT_FIELDS);

static const char *const causes[] = {DROP_DENIED, DROP_EXPIRED, DROP_DECLINED, DROP_WITHDRAWN,
                                     NULL};
SCHEMA(notice_schema, "DroppedSignatureRequest",
       "An event that no longer waits, and that the ledger has not allowed.", EVENT_FIELDS,
       NUMBER("batch_size", "For a batch, the number of its events.", MAYBE),
       TEXT("signed_by", "The principals that had signed.", .list = true),
       TEXT("missing", "The principals that had not signed.", .list = true),
       TEXT("cause", "Why the server dropped it.", .words = causes),
       TEXT("by", "The principal that declined or withdrew it.", MAYBE),
       TEXT("reason", "The cause as a clause, for people."),
       TEXT("denial", "Why the ledger would deny it, for people.", MAYBE),
       NUMBER("dropped_ms", "When the server dropped it, in milliseconds since 1970."),
       TIME("dropped", "The same time as text."),
       NUMBER("expires_ms", "When the server forgets this notice at the latest."),
       TIME("expires", "The same time as text."));

static const struct api_field entry_fields[] = {
    EVENT_FIELDS,
    LIST("events", &event_schema,
         "For a batch, all events that one signature covers, in order. The members above "
         "describe only the first.",
         MAYBE),
    TEXT("signed_by", "The principals that have signed, with `root` for a root key.",
         .list = true),
    TEXT("waiting_for", "The principals that have not signed, likewise.", .list = true),
    NUMBER("expires_ms", "When the server drops the event, in milliseconds since 1970."),
    TIME("expires", "The same time as text."),
    PART("dropped_before", &notice_schema, "If it was sent again, why it had been dropped.",
         MAYBE),
    PENDING,
    COMMENT,
    SEQUEL,
};
static const struct api_schema entry_schema = {
    "SignatureRequest",
    "An event that waits for a signature. Decode `pending` and check it before you sign.",
    API_FIELDS(entry_fields)};
SCHEMA(new_entry_schema, "NewSignatureRequest",
       "An event that its actor has signed, and that needs other signers.", PENDING, COMMENT,
       SEQUEL,
       PART("report", &attached_schema, "The report that the event names, which is stored.",
            MAYBE),
       WRITER_STORE_CREDENTIALS);
static const struct api_schema summary_schema = {
    "SignatureRequestSummary", "An event that waits for a signature, without its file.",
    .fields = entry_fields, .fields_count = COUNT(entry_fields) - 3};

SCHEMA(list_schema, "SignatureRequestList", "The events that wait for a signature.",
       LIST("items", &entry_schema, "The events, oldest first."),
       LIST("out_of_scope", &summary_schema,
            "The events that have documents outside the caller's scope.", MAYBE),
       LIST("dropped", &notice_schema,
            "The events that were dropped in the last 30 days, oldest first.", MAYBE),
       TEXT("only_for",
            "If the caller has used an enrolled key, its owner. The lists then have only the "
            "events that this principal has signed or is asked to sign.",
            MAYBE));

READ_ROUTE(
    route_signature_requests, get_requests, "/v1/signature-requests", "listSignatureRequests",
    "List the events that wait for a signature",
    "`items` has only events that the ledger would allow now if they had their signatures.",
    .takes_keys = true, .response = &list_schema);
WRITE_ROUTE(
    route_request_signatures, post_request, "/v1/signature-requests", "requestSignatures",
    "Keep a partly signed event or batch for its other signers",
    "The event appears on their overviews in the console. Nothing is recorded. The response "
    "also has the signatures that the server had. If none is missing, send its `pending`.",
    .takes_keys = true, .request = &new_entry_schema, .response = &entry_schema,
    ROUTE_ERRORS(
        {404, .text = "The route is off."},
        {409, .text = "The event is already recorded, its id was used for another event, it "
                      "waits in another batch, or somebody else has withdrawn or declined it."},
        {422, .text = "The rules would deny the event even with all of its signatures."}));

static const struct api_field drop_parameters[] = {
    HASH("hash", "The hash of the event, or of the first event of a batch.")};
SCHEMA(drop_schema, "SignatureRequestDrop", "The caller's decision about an event that waits.",
       TEXT("cause", "`withdrawn` for the event's actor, or `declined` for another signer.",
            .words = causes + 2));
WRITE_ROUTE(
    route_drop_signature_request, post_drop, "/v1/signature-requests/{hash}",
    "dropSignatureRequest", "Withdraw or decline an event that waits for a signature",
    "The server drops the event, and tells its actor and its signers. Nothing is recorded. "
    "The " DROP_LEAVES_FILES ". Repeating the request is safe.",
    .takes_keys = true, ROUTE_PARAMETERS(drop_parameters), .request = &drop_schema,
    .response = &notice_schema,
    ROUTE_ERRORS({403,
                  .text = "The credential is not that of the event's actor, or of a signer."},
                 {404, .text = "The server has no such event."}));
