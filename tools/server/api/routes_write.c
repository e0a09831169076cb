/* The routes that record events: drafts, dry runs, batches and the sidecar's commands. */
#include <jansson.h>
#include <string.h>

#include "auditor/status/denial.h"
#include "auditor/status/facts_json.h"
#include "base/text/base64.h"
#include "client/read/units.h"
#include "client/workflow/forms/companions.h"
#include "client/workflow/once.h"
#include "crypto/hash.h"
#include "formats/event/outcome.h"
#include "output/out.h"
#include "server/api/guard.h"
#include "server/api/member_words.h"
#include "server/api/routes.h"
#include "server/api/schemas.h"
#include "server/api/write_draft.h"
#include "server/api/writer.h"

static struct write_draft draft_for(struct call *call)
{
    const struct api *api = call->api;
    const struct documents_client documents = {
        .trust_file = api->settings.cluster.trust_file,
        .ca_file = api->settings.cluster.ca_file,
        .signer = api->writer == NULL ? NULL : api->writer->signer,
        .key_file = "",
        .own_url = http_server_url(api->server)};

    return (struct write_draft){.store = call_documents(call),
                                .documents = documents,
                                .call = call,
                                .notes = json_array(),
                                .skip_effects = call_flag(call, "skip_effects")};
}

static enum tally_err make_event(struct call *call, const struct write_request *request,
                                 struct write_draft *draft)
{
    enum tally_err err = call_client(call);

    if (err == TALLY_OK) err = write_draft_make(draft, request);
    return err == TALLY_OK ? writer_admit(call, &draft->event) : err;
}

/* Builds the event and evaluates it. With the option "once", it starts again if another attempt
 * takes the event's id in between. */
static enum tally_err make_and_consult(struct call *call, const struct write_request *request,
                                       struct write_draft *draft)
{
    for (uint32_t n = 1;; n++) {
        enum tally_err err = make_event(call, request, draft);

        if (err != TALLY_OK) return err;
        err = write_draft_consult(draft);
        if (err != TALLY_E_CONFLICT || !request->once || n == ONCE_ATTEMPTS_MAX) return err;
        write_draft_end(draft);
        *draft = draft_for(call);
    }
}

/* Sets the problem for an event that was not sent. Its outcome is known even after a timeout,
 * so the status is never 504. */
static enum tally_err refuse_unsent(struct call *call, enum tally_err err,
                                    const struct write_draft *draft)
{
    return call_problem(call, problem_status(err) == 504 ? 503 : 0, err,
                        json_pack("{s:O}", "notes", draft->notes));
}

static json_t *failed_rules(const struct write_draft *draft)
{
    return member_words_rules(denial_json_of_dry_run(draft->call->client, draft->call->arena,
                                                     &draft->event, draft->dry_run));
}

static json_t *why_of(const struct write_draft *draft)
{
    const char *why = draft->dry_run == NULL ? NULL : draft->dry_run->why;

    if (why == NULL || why[0] == '\0') return NULL;
    return draft->dry_run->outcome.allowed ? json_string(why) : member_words_denial(why);
}

/* Returns the companions of a stop, which the call keeps; NULL without memory. With a signer,
 * it records them. Their texts are added to `notes` unless that is NULL. */
static json_t *take_companions(struct call *call, const struct event *stop,
                               const struct tally_signer *signer, json_t *notes)
{
    /* A caller who signs for itself may still lack the signatures of others. */
    const struct companions_query query = {.cluster = cluster_of(call->client),
                                           .stop = stop,
                                           .is_waiting = signer == NULL,
                                           .records = signer != NULL,
                                           .signers = signer,
                                           .signers_count = signer != NULL ? 1 : 0};
    struct companions companions;

    if (companions_take(&query, call->arena, &companions) != TALLY_OK) return NULL;
    for (uint32_t i = 0; notes != NULL && i < companions.count; i++)
        out_push(notes, json_string(companions.items[i].text));
    return call_keep(call, companions_json(&companions));
}

/* Returns the value of the member `companions`, or NULL if the event can have none. */
static json_t *companions_of(const struct write_draft *draft, const struct tally_signer *signer)
{
    if (!companions_are_possible(&draft->event)) return NULL;
    return take_companions(draft->call, &draft->event, signer, draft->notes);
}

/* ---- drafts -------------------------------------------------------------------------- */

/* `follows`: the event is not the first of its batch. */
static json_t *describe_expected(const struct write_draft *draft, bool follows)
{
    const bool is_stop =
        event_is_stop(&draft->event) && !units_stops_nothing(&draft->event, draft->dry_run);

    if (draft->dry_run == NULL)
        return json_pack("{s:s, s:[], s:b, s:s, s:o, s:[], s:[], s:b, s:b, s:s, s:b}",
                         "verdict", "unknown", "failed_rules", "precondition", 0, "why", "",
                         "effects", write_effects_expected(NULL, false), "remarks",
                         "remark_facts", "changes_approved", 0, "stop", is_stop, "miss",
                         "unknown", "miss_of_approval", 0);
    json_t *why = why_of(draft), *remarks = json_array();

    for (size_t i = 0; i < draft->dry_run->remarks_count; i++)
        out_push(remarks, member_words_remark(draft->dry_run->remarks[i]));
    json_t *expected = json_pack(
        "{s:s, s:o, s:b, s:o, s:o, s:o, s:o, s:b, s:b}", "verdict",
        draft->dry_run->outcome.allowed ? "allow" : "deny", "failed_rules", failed_rules(draft),
        "precondition", draft->dry_run->slip, "why", why == NULL ? json_string("") : why,
        "effects", write_effects_expected(draft->dry_run, follows), "remarks", remarks,
        "remark_facts", facts_json_remarks(draft->dry_run), "changes_approved",
        draft->dry_run->changes_approved, "stop", is_stop);

    return facts_json_put_miss(expected, draft->dry_run);
}

/* The response has no hash and no decoded fields, so that a caller cannot sign or check
 * anything but the bytes themselves. */
static json_t *describe_draft(const struct write_draft *draft)
{
    const struct bytes event = draft->event.bytes;
    char *text = arena_alloc(draft->call->arena, BASE64_TEXT_SIZE(event.size));

    if (text == NULL) return NULL;
    base64_encode(event.data, event.size, text);
    return json_pack("{s:s%, s:o, s:o, s:O, s:o*, s:O*, s:O*}", "event", text,
                     BASE64_TEXT_SIZE(event.size), "expected", describe_expected(draft, false),
                     "salts", write_draft_salts(draft), "notes", draft->notes, "recorded",
                     draft->found == 0 ? NULL : out_json_number(draft->found), "sources",
                     draft->run.sources, "companions", companions_of(draft, NULL));
}

static enum tally_err post_draft(struct call *call)
{
    const char *member = call->route->parameters == NULL ? "command" : "name";
    struct write_request request;
    enum tally_err err = writer_require(call);

    if (err == TALLY_OK) err = write_request_decode(call, call_text(call, member), &request);
    if (err != TALLY_OK) return err;
    struct write_draft draft = draft_for(call);

    err = make_and_consult(call, &request, &draft);
    if (err == TALLY_OK)
        err = write_draft_store(&draft, call->caller.browser || call->route->dry_run);
    err = err == TALLY_OK ? call_json(call, describe_draft(&draft))
                          : refuse_unsent(call, err, &draft);
    write_draft_end(&draft);
    return err;
}

/* Returns the expected decision of an encoded event, or NULL after setting a problem. */
static json_t *expect_decision(struct call *call, const struct event *event, bool follows)
{
    struct write_draft draft = draft_for(call);
    json_t *expected = NULL;
    enum tally_err err = call_client(call);

    draft.event = *event;
    if (err == TALLY_OK) err = write_draft_ask(&draft);
    if (err == TALLY_OK) expected = describe_expected(&draft, follows);
    if (expected == NULL)
        (void)refuse_unsent(call, err == TALLY_OK ? TALLY_E_NO_MEMORY : err, &draft);
    write_draft_end(&draft);
    return expected;
}

static enum tally_err post_dry_run(struct call *call)
{
    struct event event;
    enum tally_err err = writer_require(call);

    if (err == TALLY_OK) err = write_request_event(call, &event);
    if (err != TALLY_OK) return err;
    json_t *expected = expect_decision(call, &event, false);

    return expected == NULL ? TALLY_OK : call_json(call, expected);
}

static json_t *warnings_json(const struct write_draft *draft, const struct event *event,
                             const struct warnings_objection *objection)
{
    /* The warnings of a forecast omit the conversions that a retirement includes. */
    const bool names_them = event_retires(event) && !call_flag(draft->call, "recorded");
    json_t *companions =
        companions_are_possible(event)
            ? take_companions(draft->call, event, NULL, names_them ? draft->notes : NULL)
            : NULL;
    json_t *response =
        json_pack("{s:O, s:s*, s:O*, s:O*}", "warnings", draft->notes, "refusal",
                  objection->refusal, "authors", objection->authors, "companions", companions);

    if (objection->respelled.count == 0) return response;
    json_t *names = json_array();

    for (uint32_t i = 0; i < objection->respelled.count; i++)
        out_push(names, json_string(objection->respelled.items[i].metric.name));
    out_put(response, "metric_names", names);
    return response;
}

static enum tally_err post_warnings(struct call *call)
{
    const json_t *list = json_object_get(call->body, "files");
    struct tally_manifest files = {0};
    struct event event;
    enum tally_err err = writer_require(call);

    if (err == TALLY_OK) err = write_request_event(call, &event);
    if (err == TALLY_OK && list != NULL) err = write_request_files(call, list, &files);
    if (err == TALLY_OK) err = call_client(call);
    if (err != TALLY_OK) return err;
    const struct warnings_query query = {.event = &event,
                                         .files = list == NULL ? NULL : &files,
                                         .config_file =
                                             out_text_or_null(call->body, "config_file"),
                                         .is_recorded = call_flag(call, "recorded"),
                                         .ran_again = call_flag(call, "ran_again")};
    struct write_draft draft = draft_for(call);
    struct warnings_objection objection;

    err = write_draft_warn(&draft, &query, &objection);
    err = err == TALLY_OK ? call_json(call, warnings_json(&draft, &event, &objection))
                          : refuse_unsent(call, err, &draft);
    write_draft_end(&draft);
    return err;
}

/* ---- batches ------------------------------------------------------------------------- */

static enum tally_err post_batch(struct call *call)
{
    struct bytes encoded = {0};
    struct batch batch;
    enum tally_err err = writer_require(call);

    if (err == TALLY_OK) err = write_request_batch(call, &encoded);
    if (err != TALLY_OK) return err;
    if (!call->route->dry_run) return writer_send_batch(call, encoded);
    err = writer_check_batch(call, encoded, &batch);
    if (err != TALLY_OK) return err;
    json_t *list = call_keep(call, json_array());

    for (uint32_t i = 0; i < batch.events_count; i++)
        if (json_array_append_new(list, expect_decision(call, &batch.events[i], i > 0)) != 0)
            return TALLY_OK; /* the call has its problem */
    return call_json(call, json_pack("{s:O}", "expected", list));
}

/* ---- commands ------------------------------------------------------------------------ */

/* Builds the event and puts it into the state. TALLY_E_DENIED: a precondition would fail. As on
 * the command line, the documents of an event that would be denied are not stored, and a dry
 * run that a node cannot perform leaves the decision to the append. An event that is
 * recorded in any case, and brings no documents, does not depend on a dry run. */
static enum tally_err prepare_event(struct call *call, const struct write_request *request,
                                    struct write_draft *draft, struct sidecar_entry *entry)
{
    const bool always = call_flag(call, "record_denial");
    enum tally_err err = make_event(call, request, draft);

    if (err != TALLY_OK) return err;
    if (!always || draft->event.commitments_count > 0) err = write_draft_consult(draft);
    if (err == TALLY_E_TIMEOUT || err == TALLY_E_CONFLICT) return err;
    if (draft->dry_run != NULL && draft->dry_run->slip && !always) return TALLY_E_DENIED;
    err = write_draft_store(draft, false);
    if (err != TALLY_OK) return err;
    entry->event = draft->event.bytes;
    err = sidecar_state_put(call->api->writer->state, entry, call->arena, &call->diag);
    if (err == TALLY_OK || !event_is_stop(&draft->event)) return err;
    writer_excuse(call, draft->notes,
                  "the sidecar cannot write to its state folder, so it does not remember this "
                  "request; a repetition gets the status 409");
    return TALLY_OK;
}

/* Sets entry->event to the event of this id, which an earlier request may have built. A dry
 * run builds none, and gets TALLY_E_NOT_FOUND instead. */
static enum tally_err find_event(struct call *call, const struct write_request *request,
                                 struct write_draft *draft, struct sidecar_entry *entry)
{
    const struct writer *writer = call->api->writer;
    struct tally_hash fingerprint;

    write_request_fingerprint(request, &call->ledger_id, &fingerprint);
    entry->fingerprint = fingerprint;
    memcpy(entry->id, request->id, sizeof entry->id);
    enum tally_err err = sidecar_state_get(writer->state, entry, call->arena, &call->diag);

    if (err == TALLY_E_NOT_FOUND && !call->route->dry_run) {
        err = prepare_event(call, request, draft, entry);
        /* The failure may be the effect of the same request on another connection. */
        if (err != TALLY_OK &&
            sidecar_state_get(writer->state, entry, call->arena, NULL) == TALLY_OK)
            err = TALLY_OK;
    }
    if (err != TALLY_OK || hash_equal(&fingerprint, &entry->fingerprint)) return err;
    return call_fail(call, TALLY_E_CONFLICT,
                     "this event_id was used with another command, options, artifact or key; "
                     "repeat the earlier request exactly, or use a new id");
}

static enum tally_err take_command(struct call *call, struct write_request *ret_request)
{
    const struct writer *writer = call->api->writer;

    if (writer == NULL || writer->signer == NULL)
        return call_fail(call, TALLY_E_NOT_FOUND,
                         "this gateway has no key; start it with --key=FILE --state=DIR, or "
                         "use /v1/drafts and /v1/batches");
    const enum tally_err err = write_request_decode(call, call_text(call, "name"), ret_request);

    if (err == TALLY_OK && !ret_request->once &&
        json_object_get(call->body, "event_id") == NULL)
        return call_fail(call, TALLY_E_INVALID,
                         "'event_id' is required unless the request has the option 'once'");
    ret_request->signers = writer->signer;
    ret_request->signers_count = 1;
    return err == TALLY_OK ? writer_require(call) : err;
}

/* If an earlier request has built the event of this id, the command would send that event. */
static enum tally_err post_command_dry_run(struct call *call)
{
    struct sidecar_entry entry = {0};
    struct write_request request = {0};
    enum tally_err err = take_command(call, &request);

    if (err == TALLY_OK) err = call_client(call);
    if (err != TALLY_OK) return err;
    struct write_draft draft = draft_for(call);

    err = find_event(call, &request, &draft, &entry);
    if (err == TALLY_OK)
        err = event_decode(entry.event, call->arena, &draft.event, &call->diag);
    else if (err == TALLY_E_NOT_FOUND)
        err = write_draft_make(&draft, &request);
    if (err == TALLY_OK) err = write_draft_ask(&draft);
    if (err == TALLY_OK) err = write_draft_store(&draft, true);
    err =
        err == TALLY_OK
            ? call_json(call, json_pack("{s:o, s:O, s:O*}", "expected",
                                        describe_expected(&draft, false), "notes", draft.notes,
                                        "companions", companions_of(&draft, NULL)))
            : refuse_unsent(call, err, &draft);
    write_draft_end(&draft);
    return err;
}

/* Returns the members of a command's response that do not depend on its record. */
static json_t *command_members(const struct write_draft *draft)
{
    return call_keep(draft->call,
                     json_pack("{s:O, s:O*, s:o*, s:o*, s:o*}", "notes", draft->notes,
                               "companions", draft->companions, "why", why_of(draft), "salts",
                               draft->unstored ? write_draft_salts(draft) : NULL, "repeated",
                               draft->found != 0 ? json_true() : NULL));
}

/* They precede the command's event, because the call is deferred once that is sent. A repeated
 * request has only the bytes of its event, and completes what is missing. */
static void record_companions(struct write_draft *draft, struct bytes event)
{
    struct call *call = draft->call;
    struct event stop;

    if (event_decode(event, call->arena, &stop, NULL) == TALLY_OK &&
        companions_are_possible(&stop) && call_client(call) == TALLY_OK)
        draft->companions =
            take_companions(call, &stop, call->api->writer->signer, draft->notes);
}

static enum tally_err refuse_command(struct call *call, enum tally_err err,
                                     const struct write_draft *draft)
{
    if (err != TALLY_E_DENIED || draft->dry_run == NULL) return refuse_unsent(call, err, draft);
    json_t *members = command_members(draft);

    (void)json_object_set_new(members, "failed_rules", failed_rules(draft));
    return writer_deny(call, false, members);
}

static enum tally_err build_attempt(struct call *call, struct writer_attempt *ret_attempt)
{
    struct write_request request = {0};
    enum tally_err err = take_command(call, &request);

    if (err != TALLY_OK) return err;
    struct write_draft draft = draft_for(call);

    err = make_and_consult(call, &request, &draft);
    if (err == TALLY_OK && draft.dry_run != NULL && draft.dry_run->slip &&
        !call_flag(call, "record_denial"))
        err = TALLY_E_DENIED;
    if (err == TALLY_OK) err = write_draft_store(&draft, false);
    if (err == TALLY_OK)
        *ret_attempt = (struct writer_attempt){
            .event = draft.event,
            .found = draft.found,
            .effects = call_keep(call, write_effects_if_allowed(draft.dry_run, false)),
            .members = command_members(&draft)};
    else
        err = refuse_command(call, err, &draft);
    write_draft_end(&draft);
    return err;
}

static enum tally_err post_command(struct call *call)
{
    struct sidecar_entry entry = {0};
    struct write_request request = {0};
    enum tally_err err = take_command(call, &request);

    if (err != TALLY_OK) return err;
    if (request.once) return writer_send_once(call, build_attempt);
    struct sidecar_state *state = call->api->writer->state;
    struct write_draft draft = draft_for(call);

    sidecar_state_announce(state);
    const enum tally_err found = find_event(call, &request, &draft, &entry);

    if (found == TALLY_OK || found == TALLY_E_DENIED)
        record_companions(&draft, found == TALLY_OK ? entry.event : draft.event.bytes);
    json_t *members = command_members(&draft);

    if (found != TALLY_OK) err = refuse_command(call, found, &draft);
    json_t *effects = found == TALLY_OK && draft.asked
                          ? call_keep(call, write_effects_if_allowed(draft.dry_run, false))
                          : NULL;

    write_draft_end(&draft); /* before the call is deferred */
    if (found == TALLY_OK) err = writer_send_event(call, entry.event, effects, members);
    sidecar_state_settle(state);
    return err;
}

/* ---- responses ------------------------------------------------------------------------- */

#define NOTES   TEXT("notes", "Notes and warnings for people.", .list = true)
#define VERDICT TEXT("verdict", "This is allow or deny.")
#define RULES   LIST("failed_rules", &rule_schema, "The rules that deny the event.")
#define UNWITNESSED                                                                            \
    FLAG("unwitnessed",                                                                        \
         "The receipt still lacks the outside witnesses that the trust file requires. "        \
         "Get it later from `/v1/receipts/{index}?witnessed=true`.",                           \
         MAYBE)
#define EFFECTS(...)                                                                           \
    PART("effects", &effects_schema,                                                           \
         "What the event changes for the artifacts that are serving.", __VA_ARGS__)
#define EXPECTED PART("expected", &expected_schema, "The result of a dry run.")
#define RECEIPT  "The text of a .tlog-proof file, which the gateway has verified."

#define COMPANIONS                                                                             \
    LIST("companions", &companion_schema,                                                      \
         "The further stops that belong to a revocation or a retirement.", MAYBE)

SCHEMA(companion_schema, "Companion",
       "A further stop. A sidecar records it. Any other caller records each one that is ready.",
       TEXT("type", "The type of its event."), TEXT("subject", "Its subject."),
       TEXT("sources", "For a conversion: its source, and so on up to the retired version.",
            .list = true, MAYBE),
       TEXT("cause", "Its cause, as the option takes it.", MAYBE),
       TEXT("state", "This is ready, recorded, in_force, denied or failed."),
       NUMBER("index", "The index of its record.", MAYBE),
       HASH("event_hash", "The hash of its recorded event.", MAYBE),
       TEXT("text", "The state and the next step, for people."));

SCHEMA(salt_schema, "Salt", "The salt of a commitment.",
       TEXT("kind", "The kind of the event's commitment."), HASH("hash", "The commitment."),
       HASH("salt", "Its salt, which is as secret as the content."),
       TEXT("text", "The committed comment, if it may have lost a credential.", MAYBE));

/* An outcome has all of these members but the last five. */
static const struct api_field result_fields[] = {
    NUMBER("index", "The index of the event's record."),
    NUMBER("time_ms", "The time of the record, in milliseconds since 1970."),
    TIME("time", "The same time as text."),
    VERDICT,
    RULES,
    HASH("event_hash", "The hash of the recorded event."),
    TEXT("receipt", RECEIPT),
    UNWITNESSED,
    EFFECTS(.optional = false),
    NOTES,
    LIST("salts", &salt_schema, "The salts of a stop's documents, if they were not stored.",
         MAYBE),
    FLAG("repeated", "The option `once` found this record, and nothing was sent.", MAYBE),
    TEXT("why", "The facts behind the decision, such as a missed threshold.", MAYBE),
    COMPANIONS,
};
static const struct api_schema command_result_schema = {
    "CommandResult", "The record of a command.", API_FIELDS(result_fields)};
static const struct api_schema outcome_schema = {"Outcome", "The record of one event.",
                                                 .fields = result_fields,
                                                 .fields_count = COUNT(result_fields) - 5};

SCHEMA(batch_result_schema, "BatchResult", "The records of a batch.",
       LIST("outcomes", &outcome_schema, "The records, in the order of the events."), NOTES);

SCHEMA(denial_schema, "Denial", "Further members of a denial.",
       FLAG("recorded", "The ledger has recorded the denial."),
       NUMBER("index", "The index of a command's recorded denial.", MAYBE),
       TIME("time", "The time of that record.", MAYBE),
       NUMBER("time_ms", "The same in milliseconds since 1970.", MAYBE),
       HASH("event_hash", "The hash of its event.", MAYBE),
       TEXT("verdict", "Its verdict, which is deny.", MAYBE), TEXT("receipt", RECEIPT, MAYBE),
       UNWITNESSED, LIST("outcomes", &outcome_schema, "The records of a batch.", MAYBE),
       TEXT("why", "The facts behind the denial, if they are known.", MAYBE),
       EFFECTS(.optional = true), COMPANIONS);

SCHEMA(
    remark_schema, "RemarkFacts", "What a remark states.",
    TEXT("kind", "This is advice if the event may miss its purpose, and wait or requirement "
                 "for what the "
                 "policy still requires of a request. The kinds claim_change, "
                 "approval_change, request_change and unlisted_changes report changes. Treat "
                 "any other as advice."),
    FLAG("stops",
         "The change ends or shortens a yes, or ends a request. Unlisted changes may do so."),
    TEXT("subject", "The version or data set that changes.", MAYBE),
    TEXT("environment", "The environment of its approval or request.", MAYBE));

SCHEMA(late_schema, "LateEvent", "The times for which the rule late_event denies an event.",
       NUMBER("claimed_time_ms", "The time that the event states, or 0 if it states none."),
       NUMBER("restriction_time_ms", "The time of the restriction that it could undo."),
       NUMBER("restriction_index", "The record of that restriction."));

SCHEMA(
    expected_schema, "ExpectedDecision",
    "The decision that the event would get now. It is not a promise.",
    TEXT("verdict",
         "This is allow or deny, or unknown for the draft of a stop whose dry run failed."),
    RULES, FLAG("precondition", "Only preconditions fail, which the caller can fix."),
    TEXT("why", "The facts behind the decision, or an empty string."),
    EFFECTS(.optional = false),
    TEXT("remarks", "How an allowed event misses its purpose, for people.", .list = true),
    LIST("remark_facts", &remark_schema, "The facts of each remark, in the same order."),
    TEXT("miss", "How the event counts because it misses a threshold: none, failure (a failed "
                 "evaluation) or breach. It is unknown if the verdict is."),
    FLAG("miss_of_approval", "The event is allowed, and misses a threshold of a current "
                             "approval but none of the policy."),
    PART("late", &late_schema, "It is present if the event fails the rule late_event.", MAYBE),
    FLAG("changes_approved",
         "The event changes the inputs or the risk tier of another version that is approved."),
    FLAG("stop", "The event is a stop, or has metrics that may miss a threshold."));

SCHEMA(warnings_schema, "EventWarnings", "The warnings for an event. They are unverified.",
       TEXT("warnings", "Notes and warnings for people.", .list = true),
       TEXT("refusal",
            "Why a command would not record the event as it is: the hashes disprove an input, "
            "a metric lacks the policy's spelling, the tests are or may be training data that "
            "the event does not name, or an old report would end a failure or a retraction. "
            "Record a stop nevertheless.",
            MAYBE),
       TEXT("authors",
            "If a version lacks some authors of its weights: all the authors that a command "
            "would name. Put them into the event's `authors`.",
            .list = true, MAYBE),
       TEXT("metric_names",
            "With the `refusal` of an evaluation: the name of each metric, in the policy's "
            "case if only the case differs.",
            .list = true, MAYBE),
       COMPANIONS);

SCHEMA(command_dry_run_schema, "CommandDryRun", "The dry run of a command.", EXPECTED, NOTES,
       COMPANIONS);

SCHEMA(batch_dry_run_schema, "BatchDryRun", "The dry run of a batch.",
       LIST("expected", &expected_schema, "The results, in the order of the events."));

SCHEMA(draft_result_schema, "Draft", "An unsigned event.",
       BASE64("event", "The encoded event. Decode and check it before you sign."), EXPECTED,
       LIST("salts", &salt_schema, "The salts of the commitments that the gateway added."),
       NUMBER("recorded",
              "The option `once` found the same event in this record, and `event` is that "
              "event. Fetch and verify its receipt instead of signing.",
              MAYBE),
       TEXT("sources",
            "The sources that `tally dataset register` would record, if it would add one. To "
            "record them, request another draft with the option `derived-from`.",
            .list = true, MAYBE),
       NOTES, COMPANIONS);

/* ---- routes -------------------------------------------------------------------------- */

static const struct route_error draft_errors[] = {
    {404,
     .text = "The command, or a subject or document that an option names, does not exist."},
    {409, .text = "The event id was used for another event, or `once` found a conflict."},
    {0},
};
static const struct route_error dry_run_errors[] = {
    {404, .text = "The route is off."},
    {409, .text = "The event id was used for another event."},
    {0},
};
static const struct route_error warnings_errors[] = {
    {404, .text = "The route is off."},
    {0},
};
static const struct route_error record_errors[] = {
    {404, .text = "The command, a subject or a document does not exist, or the route is off."},
    {409, .text = "The event id was used for another event, `once` found a conflict, or a "
                  "repeated stop may have been undone."},
    {422, .text = "The rules denied an event.", .schema = &denial_schema},
    {504, .text = "The outcome is unknown. Send the same request again."},
    {0},
};
static const struct api_field command_parameters[] = {
    TEXT("name", "The command, with a hyphen for a space.", .example = "model-create"),
};

WRITE_ROUTE(route_draft, post_draft, "/v1/drafts", "createDraft", "Build an unsigned event",
            "The gateway builds the event of a command and evaluates it in a dry run. Decode "
            "the event and compare every field with your intent before you sign it.",
            .request = &draft_request_schema, .response = &draft_result_schema,
            .errors = draft_errors);
WRITE_ROUTE(route_named_draft, post_draft, "/v1/drafts/{name}", "createNamedDraft",
            "Build an unsigned event", "This is `/v1/drafts` with the command in the path.",
            ROUTE_PARAMETERS(command_parameters), .request = &named_draft_request_schema,
            .per_command = {"draft", "Draft"}, .response = &draft_result_schema,
            .errors = draft_errors);
WRITE_ROUTE(route_dry_run, post_dry_run, "/v1/dry-runs", "evaluateEvent",
            "Evaluate an encoded event without recording it",
            "The dry run assumes that all required signers have signed. A co-signer can use it "
            "before signing an event that another person has built.",
            .request = &dry_run_request_schema, .response = &expected_schema,
            .errors = dry_run_errors);
WRITE_ROUTE(
    route_warnings, post_warnings, "/v1/dry-runs/warnings", "findWarnings",
    "Find the warnings for an encoded event",
    "These are the warnings that a command adds to the remarks of a dry run. The search "
    "can take some seconds, so record a stop first.",
    .dry_run = true, .request = &warnings_request_schema, .response = &warnings_schema,
    .errors = warnings_errors);
WRITE_ROUTE(route_batch, post_batch, "/v1/batches", "recordBatch",
            "Record events that the caller has signed",
            "Sending the same batch again returns the same records.", .takes_stops = true,
            .request = &batch_request_schema, .response = &batch_result_schema,
            .errors = record_errors);
WRITE_ROUTE(route_command, post_command, "/v1/commands/{name}", "recordCommand",
            "Build, sign and record an event",
            "Only a sidecar has this route. Sending the same request again within a day "
            "returns the same record.",
            ROUTE_PARAMETERS(command_parameters), .request = &command_request_schema,
            .request_max = ROUTE_COMMAND_MAX, .per_command = {"record", "Command"},
            .response = &command_result_schema, .errors = record_errors);
WRITE_ROUTE(route_draft_dry_run, post_draft, "/v1/dry-runs/drafts", "evaluateDraft",
            "Build an unsigned event without storing its documents",
            "The response is that of `/v1/drafts`.", .dry_run = true,
            .request = &draft_request_schema, .response = &draft_result_schema,
            .errors = draft_errors);
WRITE_ROUTE(route_named_draft_dry_run, post_draft, "/v1/dry-runs/drafts/{name}",
            "evaluateNamedDraft", "Build an unsigned event without storing its documents",
            "This is `/v1/dry-runs/drafts` with the command in the path.", .dry_run = true,
            ROUTE_PARAMETERS(command_parameters), .request = &named_draft_request_schema,
            .per_command = {"tryDraft", "Draft"}, .response = &draft_result_schema,
            .errors = draft_errors);
WRITE_ROUTE(route_batch_dry_run, post_batch, "/v1/dry-runs/batches", "evaluateBatch",
            "Evaluate a signed batch without recording it",
            "Each event is evaluated as if it were the only one of the batch.", .dry_run = true,
            .request = &batch_request_schema, .response = &batch_dry_run_schema,
            .errors = dry_run_errors);
WRITE_ROUTE(route_command_dry_run, post_command_dry_run, "/v1/dry-runs/commands/{name}",
            "evaluateCommand", "Evaluate a command without recording its event",
            "Only a sidecar has this route. It signs and stores nothing, and leaves the event "
            "id unused.",
            .dry_run = true, ROUTE_PARAMETERS(command_parameters),
            .request = &command_request_schema, .request_max = ROUTE_COMMAND_MAX,
            .per_command = {"try", "Command"}, .response = &command_dry_run_schema,
            .errors = draft_errors);
