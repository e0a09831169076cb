/* A call that sends events is deferred, and is answered exactly once: by conclude() after the
 * last of its events has ended, or at once if they cannot be posted. Status 200 means that
 * every event is allowed and has a verified receipt.
 *
 * The sidecar posts an event only after its entry is durable, so that a retry sends the same
 * bytes. A stop is the exception: it goes on after a failure of the state folder, the document
 * store, the trust file or the dry run, and the response says what is missing. */
#include "server/api/writer.h"

#include <jansson.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <tally/receipt.h>
#include <tally/record.h>

#include "auditor/log/cluster.h"
#include "auditor/status/denial.h"
#include "auditor/status/effects.h"
#include "base/assert.h"
#include "base/text/out_values.h"
#include "client/recorder/recorder.h"
#include "client/workflow/once.h"
#include "client/workflow/screen.h"
#include "crypto/hash.h"
#include "formats/event/event_leaks.h"
#include "formats/record/batch.h"
#include "governance/rule_table/rules.h"
#include "output/out.h"
#include "program/allocated.h"
#include "program/region.h"
#include "server/api/erased.h"
#include "server/api/key_trial.h"
#include "server/api/member_words.h"
#include "server/api/routes.h"
#include "server/api/uploads.h"
#include "server/api/write_draft.h"
#include "wire/trust_holder.h"

/* ---- errands --------------------------------------------------------------------------- */

/* Runs a slow function in a thread of its own, so that none delays another, or else in the
 * caller's thread. The number of open calls bounds the number of these threads. */
static void start_errand(void *(*run)(void *context), void *context)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, run, context) == 0)
        (void)pthread_detach(thread);
    else
        (void)run(context);
}

/* ---- calls ----------------------------------------------------------------------------- */

enum { QUEUED_EVENTS_MAX = 4096 };

/* A call that waits for its events. The call owns its memory and its JSON. */
struct sending {
    struct sidecar_waiter waiter; /* first, so that on_synced() can convert the pointer */
    struct call *call;
    struct event event;                          /* of a command */
    const struct tally_recorded *event_recorded; /* its outcome */
    const struct event *events;                  /* `event`, or those of a batch */
    uint32_t count, ended;
    const struct tally_recorded **recorded; /* the outcome of each event that has ended */
    bool denied;                            /* one of these events was denied */
    struct document *documents;             /* that came with a batch */
    size_t documents_count;
    json_t *notes;       /* an array that says what the stops of a batch lack, or NULL */
    json_t *members;     /* of the response */
    json_t *outcomes;    /* the array in `members`, or NULL for a command */
    json_t *effects;     /* an array with those of each event, if it is allowed */
    json_t *denial;      /* the failed rules of the first denied event, or NULL */
    enum tally_err err;  /* of the first event that has no receipt */
    writer_build *build; /* of a command with the option "once", or NULL */
    uint32_t attempts;   /* of that command */
};

void writer_excuse(struct call *call, json_t *notes, const char *note)
{
    output_note(call->api->output, "a stop goes on after a failure: %s", call->diag.text);
    call->error_status = 0;
    out_push(notes, json_string(note));
}

/* ---- documents ------------------------------------------------------------------------- */

bool writer_commits_to(const struct event *event, const struct document *document)
{
    struct event_documents named = {0};
    struct region *region = region_open();
    bool found = false;

    ALLOCATED(event_documents(event, region_arena(region), &named) == TALLY_OK);
    for (uint32_t i = 0; i < named.count; i++)
        found |= named.items[i].id.salted == document->id.salted &&
                 hash_equal(&named.items[i].id.hash, &document->id.hash);
    region_close(region);
    return found;
}

enum tally_err writer_screen_document(struct call *call, const struct document *document)
{
    return call_flag(call, "store_credentials")
               ? TALLY_OK
               : screen_document(document, "'store_credentials'", &call->diag);
}

/* Refuses an event with a credential, unless it is a stop or the ledger has it already. */
static enum tally_err screen_event(struct call *call, const struct event *event)
{
    struct bytes bytes = event->bytes;
    const enum tally_err err =
        event_is_stop(event) ? TALLY_OK : event_screen(&bytes, call->arena, &call->diag);
    const struct tally_ask_result *asked = NULL;

    if (err != TALLY_E_INVALID) return err;
    enum tally_err failure = call_client(call);
    if (failure == TALLY_OK)
        failure = cluster_foresee(cluster_of(call->client), event->bytes, false, &asked, NULL);
    const bool repeated = failure == TALLY_OK && asked->outcome.repeated;

    tally_client_result_free(asked);
    return repeated ? TALLY_OK : err;
}

static enum tally_err screen_batch(struct call *call, const struct batch *batch)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < batch->events_count && err == TALLY_OK; i++)
        err = screen_event(call, &batch->events[i]);
    return err;
}

/* Returns the server's store for one step of a batch. If the batch has a stop, all documents of
 * that step share one time limit. */
static struct documents store_for(const struct call *call, const struct sending *sending)
{
    uint64_t size = 0;
    bool stop = false;

    if (call->api->documents == NULL) return (struct documents){0};
    for (uint32_t i = 0; i < sending->count; i++) stop |= event_is_stop(&sending->events[i]);
    for (size_t i = 0; i < sending->documents_count; i++) size += sending->documents[i].size;
    return uploads_store(call->api->documents, stop, size);
}

/* Anybody can repeat a recorded batch, so a document that was erased since is left out. `cost`
 * is that of the documents taken so far. They are counted when they are stored, so that a
 * refused batch uses no quota. */
static enum tally_err take_document(struct call *call, const json_t *object,
                                    struct sending *sending, const struct documents *store,
                                    uint64_t *cost)
{
    struct document *document = &sending->documents[sending->documents_count];
    bool named = false, erased = false, stop = false;
    enum tally_err err = write_request_document(call, object, document);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < sending->count; i++) {
        if (!writer_commits_to(&sending->events[i], document)) continue;
        named = true;
        stop |= event_is_stop(&sending->events[i]);
    }
    if (!named)
        return call_fail(call, TALLY_E_INVALID,
                         "no event of the batch commits to one of its 'documents'; check the "
                         "salt and the content");
    err = call->api->documents != NULL
              ? erased_find(call, &document->id, &erased)
              : call_fail(call, TALLY_E_INVALID,
                          "the batch has documents, but the server has no store; start it with "
                          "--documents=DIR");
    if (err == TALLY_OK && !erased) err = writer_screen_document(call, document);
    if (err == TALLY_OK && !erased && !call->route->dry_run) {
        *cost += uploads_cost(store, document);
        err = uploads_admit(call, store, *cost, false);
    }
    if (err == TALLY_OK && !erased) sending->documents_count++;
    if (err == TALLY_OK || !stop) return err;
    if (sending->notes != NULL) writer_excuse(call, sending->notes, WRITER_UNSTORED);
    return TALLY_OK;
}

static enum tally_err take_batch(struct call *call, struct sending *sending)
{
    const json_t *list = json_object_get(call->body, "documents");
    enum tally_err err = TALLY_OK;
    uint64_t cost = 0;

    if (json_array_size(list) == 0) return TALLY_OK;
    sending->documents =
        arena_zalloc(call->arena, json_array_size(list), sizeof *sending->documents);
    if (sending->documents == NULL) return TALLY_E_NO_MEMORY;
    const struct documents store = store_for(call, sending);

    for (size_t i = 0; i < json_array_size(list) && err == TALLY_OK; i++)
        err = take_document(call, json_array_get(list, i), sending, &store, &cost);
    return err;
}

/* Stores the documents of an allowed event. */
static void store_documents(struct sending *sending, const struct documents *store,
                            const struct event *event)
{
    struct tally_diag diag = {""};

    for (size_t i = 0; i < sending->documents_count; i++) {
        if (!writer_commits_to(event, &sending->documents[i]) ||
            uploads_put(sending->call, store, &sending->documents[i], &diag) == TALLY_OK ||
            sending->err != TALLY_OK)
            continue;
        if (event_is_stop(event)) {
            sending->call->diag = diag;
            writer_excuse(sending->call, sending->notes, WRITER_UNSTORED);
        } else {
            sending->err = call_fail(sending->call, TALLY_E_TIMEOUT,
                                     "the event is recorded, but its document is not stored, "
                                     "so send the same request again: %s",
                                     diag.text);
        }
    }
}

/* ---- responses ------------------------------------------------------------------------- */

enum tally_err writer_deny(struct call *call, bool recorded, json_t *members)
{
    const json_t *rule = json_array_get(json_object_get(members, "failed_rules"), 0);

    tally_diag_set(&call->diag, "%s: %s: %s",
                   recorded ? "the ledger recorded a denial"
                            : "nothing was recorded, because a precondition fails",
                   out_text_in(rule, "name"), out_text_in(rule, "text"));
    (void)json_object_set_new(members, "recorded", json_boolean(recorded));
    (void)json_object_set(members, "remedy", json_object_get(rule, "remedy"));
    return call_problem(call, 0, TALLY_E_DENIED, json_incref(members));
}

static bool is_allowed(const struct tally_recorded *recorded)
{
    return recorded->err == TALLY_OK ||
           (recorded->err == TALLY_E_QUORUM && recorded->unwitnessed);
}

/* Describes the rules of a denial. Only the receipt says which policy has defined them. */
static json_t *failed_rules(struct call *call, const struct event *event,
                            const struct tally_recorded *recorded)
{
    struct tally_outcome outcome = {.index = recorded->index,
                                    .time_ms = recorded->time_ms,
                                    .failed_rules = recorded->failed_rules,
                                    .failed_rules_count = recorded->failed_rules_count};
    enum tally_verdict verdict = TALLY_VERDICT_NONE;
    struct tally_receipt *receipt = NULL;
    struct bytes trust = {0};

    if (is_allowed(recorded) || call_client(call) != TALLY_OK) return json_array();
    if (trust_holder_copy(call->api->settings.cluster.trust_file, call->arena, &trust, NULL) ==
            TALLY_OK &&
        tally_receipt_verify_members(trust.data, trust.size, recorded->receipt.data,
                                     recorded->receipt.size, &verdict, &receipt,
                                     NULL) == TALLY_OK)
        outcome.policy_version = receipt->policy_version;
    tally_receipt_free(receipt);
    return member_words_rules(denial_json(call->client, call->arena, event, &outcome));
}

static void add_outcome(struct sending *sending, uint32_t n)
{
    const struct tally_recorded *recorded = sending->recorded[n];
    json_t *rules = failed_rules(sending->call, &sending->events[n], recorded);
    json_t *outcome = json_pack(
        "{s:o, s:o, s:o, s:s, s:o, s:o, s:s%}", "index", out_json_number(recorded->index),
        "time_ms", out_json_number(recorded->time_ms), "time", out_json_time(recorded->time_ms),
        "verdict", is_allowed(recorded) ? "allow" : "deny", "failed_rules", rules, "event_hash",
        out_json_hex(recorded->event_hash, TALLY_HASH_BYTES), "receipt",
        (const char *)recorded->receipt.data, recorded->receipt.size);
    json_t *effects =
        is_allowed(recorded)
            ? json_incref(json_array_get(sending->effects, n))
            : effects_json(&(struct tally_effects){.complete = true, .searches_unseen = true});

    ALLOCATED(json_object_set_new(outcome, "effects", effects) == 0);
    if (recorded->unwitnessed) out_put(outcome, "unwitnessed", json_true());
    if (!is_allowed(recorded) && sending->denial == NULL) sending->denial = rules;
    if (sending->outcomes != NULL)
        ALLOCATED(json_array_append_new(sending->outcomes, outcome) == 0);
    else
        ALLOCATED(json_object_update_new(sending->members, outcome) == 0);
}

/* A caller that gets a success would not send the request again, which completes the stop. */
static enum tally_err require_companions(struct sending *sending)
{
    JSON_EACH (json_object_get(sending->members, "companions"), each)
        if (out_is(each, "state", "failed"))
            return call_fail(sending->call, TALLY_E_TIMEOUT,
                             "the event is recorded, but send the same request again: %s",
                             out_text_in(each, "text"));
    return TALLY_OK;
}

/* Responds after the last event has ended. */
static void *conclude(void *context)
{
    struct sending *sending = context;
    const struct documents store = store_for(sending->call, sending);
    json_t *unstopped = NULL; /* the problem of a refused stop, whose remedy exceeds a diag */

    for (uint32_t i = 0; i < sending->count; i++) {
        const struct tally_recorded *recorded = sending->recorded[i];

        if (is_allowed(recorded)) store_documents(sending, &store, &sending->events[i]);
        if (is_allowed(recorded) || recorded->err == TALLY_E_DENIED)
            add_outcome(sending, i);
        else if (sending->err == TALLY_OK)
            sending->err =
                call_fail(sending->call, recorded->err, "%s%s",
                          recorded->err == TALLY_E_TIMEOUT
                              ? "the outcome is unknown, so send the same request again: "
                              : "",
                          recorded->why);
        if (recorded->err == TALLY_E_FAULT && event_is_stop(&sending->events[i]) &&
            unstopped == NULL)
            unstopped = json_pack("{s:s}", "detail", recorded->why);
        tally_recorded_free(recorded);
    }
    (void)json_object_set(sending->members, "failed_rules", sending->denial);
    if (sending->err == TALLY_OK && sending->denial == NULL)
        sending->err = require_companions(sending);
    if (sending->err == TALLY_OK)
        sending->err = sending->denial != NULL
                           ? writer_deny(sending->call, true, sending->members)
                           : call_json(sending->call, json_incref(sending->members));
    else if (unstopped != NULL)
        sending->err = call_problem(sending->call, 0, sending->err, unstopped);
    call_answer(sending->call, sending->err);
    return NULL;
}

/* The service reports the events of a batch in order, and never two at once. It reports those
 * of all calls in one thread, which must therefore wait neither for a disk nor for a node. */
static void on_recorded(void *context, const struct tally_recorded *recorded)
{
    struct sending *sending = context;

    ASSERT(sending->ended < sending->count);
    sending->recorded[sending->ended] = recorder_copy_recorded(recorded);
    ALLOCATED(sending->recorded[sending->ended] != NULL);
    sending->denied |= recorded->err == TALLY_E_DENIED;
    if (++sending->ended < sending->count) return;
    if (sending->denied || sending->documents_count > 0)
        start_errand(conclude, sending);
    else
        (void)conclude(sending);
}

/* ---- sending --------------------------------------------------------------------------- */

static void on_synced(struct sidecar_waiter *waiters, enum tally_err synced)
{
    struct writer *writer = ((struct sending *)waiters)->call->api->writer;

    (void)pthread_rwlock_rdlock(&writer->service_lock);
    recorder_hold(writer->service, true);
    while (waiters != NULL) {
        struct sending *sending = (struct sending *)waiters;
        struct call *call = sending->call;

        waiters = waiters->next;
        const enum tally_err err =
            synced == TALLY_OK || event_is_stop(&sending->event)
                ? recorder_post_event(writer->service, &sending->event, on_recorded, sending,
                                      &call->diag)
                : call_fail(call, synced, "cannot sync the state folder; check its disk");

        if (err != TALLY_OK) call_answer(sending->call, err);
    }
    recorder_hold(writer->service, false);
    (void)pthread_rwlock_unlock(&writer->service_lock);
}

enum tally_err writer_send_event(struct call *call, struct bytes event, json_t *effects,
                                 json_t *members)
{
    struct sending *sending = arena_zalloc(call->arena, 1, sizeof *sending);
    enum tally_err err = sending == NULL || members == NULL
                             ? TALLY_E_NO_MEMORY
                             : event_decode(event, call->arena, &sending->event, &call->diag);

    if (err == TALLY_OK) err = writer_admit(call, &sending->event);
    if (err != TALLY_OK) return err;
    sending->effects = effects == NULL ? write_effects_find(call, &sending->event, 1)
                                       : call_keep(call, json_pack("[O]", effects));
    sending->recorded = &sending->event_recorded;
    sending->call = call_defer(call);
    sending->events = &sending->event;
    sending->count = 1;
    sending->members = members;
    sidecar_state_sync(call->api->writer->state, &sending->waiter);
    return TALLY_OK;
}

static void *attempt_again(void *context);

static void on_attempted(void *context, const struct tally_recorded *recorded)
{
    struct sending *sending = context;

    if (once_has_lost_race(recorded) && ++sending->attempts < ONCE_ATTEMPTS_MAX)
        start_errand(attempt_again, sending);
    else
        on_recorded(sending, recorded);
}

static void post_attempt(struct sending *sending, const struct writer_attempt *attempt)
{
    struct call *call = sending->call;
    struct writer *writer = call->api->writer;

    sending->event = attempt->event;
    sending->members = attempt->members;
    sending->effects = call_keep(call, json_pack("[O]", attempt->effects));
    (void)pthread_rwlock_rdlock(&writer->service_lock);
    const enum tally_err err =
        attempt->found != 0
            ? recorder_post_found(writer->service, attempt->found, &attempt->event.hash,
                                  on_recorded, sending, &call->diag)
            : recorder_post_event(writer->service, &attempt->event, on_attempted, sending,
                                  &call->diag);

    (void)pthread_rwlock_unlock(&writer->service_lock);
    if (err != TALLY_OK) call_answer(call, err);
}

static void *attempt_again(void *context)
{
    struct sending *sending = context;
    struct call *call = sending->call;
    struct writer_attempt attempt = {0};
    const enum tally_err err = sending->build(call, &attempt);

    call_release_client(call);
    if (attempt.members == NULL)
        call_answer(call, err);
    else
        post_attempt(sending, &attempt);
    return NULL;
}

enum tally_err writer_send_once(struct call *call, writer_build *build)
{
    struct sending *sending = arena_alloc(call->arena, sizeof *sending);
    struct writer_attempt attempt = {0};

    if (sending == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = build(call, &attempt);

    if (attempt.members == NULL) return err;
    *sending = (struct sending){.call = call_defer(call),
                                .events = &sending->event,
                                .count = 1,
                                .recorded = &sending->event_recorded,
                                .build = build};
    post_attempt(sending, &attempt);
    return TALLY_OK;
}

/* A stop has the authority of its signers, whoever delivers it. A key that can sign nothing
 * must not let its holder fill the log with denials, and read the ledger's state from them. The
 * events of a batch share their signers. */
static enum tally_err admit_stops(struct call *call, const struct batch *batch)
{
    struct key_trial trial = {0};

    for (uint32_t i = 0; i < batch->events_count; i++)
        if (!event_is_stop(&batch->events[i])) return TALLY_E_ACCESS;
    if (call_client(call) == TALLY_OK)
        (void)!cluster_foresee(cluster_of(call->client), batch->events[0].bytes, false,
                               &trial.dry_run, NULL);
    const bool futile =
        key_trial_fault(&trial) != NULL || key_trial_failed(&trial, RULE_SUSPENDED);

    key_trial_end(&trial);
    return futile ? TALLY_E_ACCESS : TALLY_OK;
}

/* An observation without a replica would replace those of all replicas. */
static bool has_only_gate_observations(const struct caller *caller, const struct batch *batch)
{
    for (uint32_t i = 0; i < batch->events_count; i++) {
        const struct event *event = &batch->events[i];

        if (event->type != EVENT_DEPLOYMENT_OBSERVED || event->deployment.replica[0] == '\0' ||
            strcmp(event->actor, caller->name) != 0 || !caller_observes(caller, event->subject))
            return false;
    }
    return true;
}

/* Returns NULL if the ledger would allow the observation, or else the reason for a refusal. */
static const char *foresee_observation(struct call *call, const struct event *event)
{
    const struct tally_ask_result *dry_run = NULL;
    const char *refusal = NULL;
    enum tally_err err = call_client(call);

    if (err == TALLY_OK)
        err = cluster_foresee(cluster_of(call->client), event->bytes, false, &dry_run, NULL);
    if (err != TALLY_OK) {
        call->caller.undecided = tally_err_retry(err);
        return region_printf(call->region, "the observation cannot be evaluated: %s",
                             tally_err_text(err));
    }
    if (!dry_run->outcome.allowed) {
        const struct tally_outcome *outcome = &dry_run->outcome;
        const struct tally_rule rule =
            tally_rule(outcome->failed_rules_count == 0 ? 0 : outcome->failed_rules[0]);

        refusal = region_printf(call->region, "the observation would be denied (%s): %s%s%s",
                                rule.name, rule.text, rule.remedy[0] == '\0' ? "" : "; ",
                                rule.remedy);
    }
    tally_client_result_free(dry_run);
    return refusal;
}

/* A gate whose delegation has ended must not fill the log with denials either. */
static enum tally_err admit_observations(struct call *call, const struct batch *batch)
{
    for (uint32_t i = 0; i < batch->events_count; i++) {
        const char *refusal = foresee_observation(call, &batch->events[i]);

        if (refusal == NULL) continue;
        call->caller.refusal = refusal;
        return call_fail(call, TALLY_E_ACCESS, "%s", refusal);
    }
    return TALLY_OK;
}

enum tally_err writer_admit_batch(struct call *call, struct bytes batch,
                                  struct batch *ret_batch)
{
    enum tally_err err =
        batch_decode(batch, &call->ledger_id, call->arena, ret_batch, &call->diag);

    if (err == TALLY_OK && call->caller.access < ACCESS_FULL) {
        err = has_only_gate_observations(&call->caller, ret_batch)
                  ? admit_observations(call, ret_batch)
                  : admit_stops(call, ret_batch);
        out_put(call->parameters, "skip_effects", json_true()); /* they name what is serving */
    }
    for (uint32_t i = 0; err == TALLY_OK && i < ret_batch->events_count; i++)
        err = writer_admit(call, &ret_batch->events[i]);
    return err == TALLY_OK ? screen_batch(call, ret_batch) : err;
}

enum tally_err writer_send_batch(struct call *call, struct bytes batch)
{
    struct writer *writer = call->api->writer;
    struct sending *sending = arena_alloc(call->arena, sizeof *sending);
    struct batch decoded;
    enum tally_err err =
        sending == NULL ? TALLY_E_NO_MEMORY : writer_admit_batch(call, batch, &decoded);

    if (err != TALLY_OK) return err;
    *sending = (struct sending){.events = decoded.events,
                                .count = decoded.events_count,
                                .notes = call_keep(call, json_array())};
    sending->recorded = arena_zalloc(call->arena, sending->count, sizeof(void *));
    err = sending->recorded == NULL ? TALLY_E_NO_MEMORY : take_batch(call, sending);
    if (err != TALLY_OK) return err;
    sending->effects = write_effects_find(call, sending->events, sending->count);
    sending->outcomes = json_array();
    sending->members = call_keep(
        call, json_pack("{s:o, s:O}", "outcomes", sending->outcomes, "notes", sending->notes));
    sending->call = call_defer(call);
    (void)pthread_rwlock_rdlock(&writer->service_lock);
    err = tally_service_post_batch(
        writer->service, &(struct tally_batch){.data = batch.data, .size = batch.size},
        on_recorded, sending, &sending->call->diag);
    (void)pthread_rwlock_unlock(&writer->service_lock);
    if (err != TALLY_OK) call_answer(sending->call, err);
    return TALLY_OK;
}

enum tally_err writer_check_batch(struct call *call, struct bytes batch,
                                  struct batch *ret_batch)
{
    enum tally_err err =
        batch_check(batch, &call->ledger_id, call->arena, ret_batch, &call->diag);

    if (err == TALLY_OK) err = screen_batch(call, ret_batch);
    if (err != TALLY_OK) return err;
    return take_batch(
        call, &(struct sending){.events = ret_batch->events, .count = ret_batch->events_count});
}

/* ---- opening and closing --------------------------------------------------------------- */

static void *close_service(void *service)
{
    tally_service_close(service);
    return NULL;
}

/* Makes the service use the current certificates and the last valid trust file. If only the
 * certificates are unusable, the previous service stays. The caller has exclusive access to the
 * service. */
static enum tally_err renew_service(struct api *api, struct writer *writer, struct arena *arena,
                                    struct tally_diag *diag)
{
    struct tally_hash digest;
    struct bytes trust = {0};
    uint64_t generation = 0;
    const struct cluster_options *cluster = &api->settings.cluster;

    (void)api_generation(api, &generation, NULL);
    if (writer->service != NULL && generation == writer->generation) return TALLY_OK;
    enum tally_err err = writer->service == NULL
                             ? api_trust(api, arena, &trust, diag)
                             : trust_holder_copy(cluster->trust_file, arena, &trust, diag);

    if (err != TALLY_OK) return err;
    const struct tally_service_options options = {.urls = cluster->urls,
                                                  .ca_file = cluster_ca(cluster),
                                                  .trust = trust.data,
                                                  .trust_size = trust.size,
                                                  .signers = writer->signer,
                                                  .signers_count =
                                                      writer->signer == NULL ? 0 : 1,
                                                  .events_max = QUEUED_EVENTS_MAX,
                                                  .timeout_ms = cluster->timeout_ms};
    struct tally_service *old = writer->service;

    hash_leaf(trust.data, trust.size, &digest);
    err = tally_service_open_as(&options, cluster_certificate(cluster), &writer->service, diag);
    if (err != TALLY_OK) return hash_equal(&digest, &writer->trust_digest) ? TALLY_OK : err;
    tally_service_set_witness_wait(writer->service, 0); /* the response says `unwitnessed` */
    if (old != NULL) {
        recorder_succeed(writer->service, old);
        start_errand(close_service, old);
    }
    writer->generation = generation;
    writer->trust_digest = digest;
    return TALLY_OK;
}

static enum tally_err apply_files(struct call *call, struct tally_diag *diag)
{
    struct writer *writer = call->api->writer;
    uint64_t generation = 0;
    enum tally_err err = api_generation(call->api, &generation, diag);

    (void)pthread_rwlock_rdlock(&writer->service_lock);
    if (generation > writer->generation) {
        (void)pthread_rwlock_unlock(&writer->service_lock);
        (void)pthread_rwlock_wrlock(&writer->service_lock);
        const enum tally_err renewal =
            renew_service(call->api, writer, call->arena, err == TALLY_OK ? diag : NULL);

        if (err == TALLY_OK) err = renewal;
    }
    call->ledger_id = *recorder_ledger_id(writer->service);
    (void)pthread_rwlock_unlock(&writer->service_lock);
    return err;
}

enum tally_err writer_admit(struct call *call, const struct event *event)
{
    struct tally_diag diag = {""};

    if (event_is_stop(event) || apply_files(call, &diag) == TALLY_OK) return TALLY_OK;
    return call_fail(call, TALLY_E_IO,
                     "only stops are recorded while the trust file is unusable: %s", diag.text);
}

enum tally_err writer_require(struct call *call)
{
    if (call->api->writer == NULL)
        return call_fail(call, TALLY_E_NOT_FOUND,
                         "this gateway records no events; start it with --trust=FILE");
    (void)apply_files(call, NULL); /* writer_admit() reports the error */
    return TALLY_OK;
}

enum tally_err writer_open(struct api *api, const struct tally_signer *signer,
                           const char *folder, struct tally_diag *diag)
{
    struct writer *writer = alloc_or_stop(sizeof *writer);
    struct arena *arena = arena_or_stop();

    *writer = (struct writer){.signer = signer, .service_lock = PTHREAD_RWLOCK_INITIALIZER};
    enum tally_err err = renew_service(api, writer, arena, diag);

    if (err == TALLY_OK && signer != NULL)
        err = sidecar_state_open(folder, on_synced, &writer->state, diag);
    arena_close(arena);
    if (err == TALLY_OK)
        api->writer = writer;
    else
        writer_close(writer);
    return err;
}

void writer_close(struct writer *writer)
{
    if (writer == NULL) return;
    sidecar_state_close(writer->state);
    tally_service_close(writer->service);
    free(writer);
}
