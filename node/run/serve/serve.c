/* Serves client requests on the worker threads.
 *
 * A struct served_request has one owner at a time. A worker either responds, which frees the
 * request, or posts it to the event loop, which later returns it to a worker in an action. Each
 * request gets exactly one response, and access is checked when it arrives, after each wait and
 * before the response is sent. Workers read only the store, as of the last flush.
 *
 * A forwarded append has two ends here: the leader serves it like a client's, and the follower
 * turns the leader's response into its own. The core tracks it in between. */
#include "run/serve/serve.h"

#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "base/trap.h"
#include "client/barrier.h"
#include "crypto/hash.h"
#include "formats/event/fact_kinds.h"
#include "governance/state/subject.h"
#include "ledger/effects/overlay.h"
#include "ledger/read/search.h"
#include "program/allocated.h"
#include "program/region.h"
#include "run/run_internal.h"
#include "run/serve/access.h"
#include "run/serve/holder.h"

/* The limit on record bytes in one answer to `log`; the client requests further pages. It is
 * below the response limit because an answer stays in memory until the client reads it. */
enum { LOG_SIZE_MAX = 1024 * 1024 };

_Static_assert(CONNECTIONS_REQUESTS_MAX >= 2 * RPC_PIPELINE_MAX,
               "a client can send its next requests before its responses count as sent");

enum { READ_MS = 5000 }; /* time to obtain a read index and to apply it */

/* ---- faults of the rules ---- */

/* Count a fault. Returns false if it must not be logged, because there are too many. */
static bool count_fault(struct run *run, enum monitor_fault kind, const char *name)
{
    uint64_t left_out = 0;

    atomic_fetch_add(&run->faults.counts[kind], 1);
    pthread_mutex_lock(&run->faults.lock);
    const bool logs =
        log_limit_pass(&run->faults.log_limit, name, clock_monotonic_ms(), &left_out);

    pthread_mutex_unlock(&run->faults.lock);
    if (logs && left_out > 0)
        run_log(run, RUN_LOG_ERROR, name, "left_out=%llu", (unsigned long long)left_out);
    return logs;
}

/* Report an error of a request, if it concerns the operator. */
static void report_error(struct run *run, enum tally_err err, const struct tally_diag *diag)
{
    /* A client request never triggers a rebuild directly; the scrub confirms the damage. */
    if (err == TALLY_E_CORRUPT) run_met_damage(run, diag);
    if (err == TALLY_E_FAULT && count_fault(run, MONITOR_FAULT_QUERY, "query_failed"))
        run_log(run, RUN_LOG_ERROR, "query_failed", "why=\"%s\"", diag->text);
}

/* The arguments of a query that runs in a trap. */
struct query {
    struct run *run;
    struct served_request *request;
    struct rpc_response *response;
    struct tally_diag *diag;
    struct overlay *decided; /* of a dry run: what its decision passes on to its effects */
};

/* ---- responding and waiting ---- */

/* Return the leader's client URL, which may be stored in `buffer`, or NULL if it is unknown. */
static const char *serve_leader_url(struct run *run, uint32_t leader,
                                    char buffer[LIMIT_URL_SIZE + 1])
{
    if (leader == run->publish.self) return run->config->advertise;
    return run_client_url(run, leader, buffer) ? buffer : NULL;
}

struct tally_bytes serve_lend(struct bytes bytes)
{
    return (struct tally_bytes){bytes.data, bytes.size};
}

/* Returns the response for an error of access_check() or access_check_answer(). */
static struct rpc_response access_refusal(enum tally_err err, const struct tally_diag *diag)
{
    return (struct rpc_response){.code = err,
                                 .message = diag->text,
                                 .error_cause = err == TALLY_E_NOT_LEADER ? RPC_ERROR_UNCHECKED
                                                                          : RPC_ERROR_OTHER};
}

void serve_answer(struct served_request *request, const struct rpc_response *response)
{
    struct rpc_response sent = *response;
    struct buffer *bytes = NULL;
    struct tally_diag diag = {{0}};
    enum tally_err err = TALLY_OK;

    sent.pipeline_max = response->code == TALLY_OK ? RPC_PIPELINE_MAX : 0;
    if (response->code == TALLY_OK)
        err = access_check_answer(request->run->access, request->client, &request->rpc, &diag);
    if (err != TALLY_OK) sent = access_refusal(err, &diag);
    err = rpc_response_encode(&sent, &bytes, &diag);
    if (err == TALLY_OK && sent.code == TALLY_OK && sent.kind == RPC_CHECK)
        atomic_fetch_add(&request->run->counted.checks[monitor_check_series(&response->answer)],
                         1);
    if (err != TALLY_OK) bytes = rpc_error_encode(err, diag.text, NULL);
    client_net_reply(request->client, bytes == NULL ? (struct bytes){0} : buffer_bytes(bytes));
    buffer_release(bytes);
    region_close(request->region);
    free(request);
}

bool serve_if_error(struct run *run, struct served_request *request, enum tally_err err,
                    const struct tally_diag *diag)
{
    if (err == TALLY_OK) return false;
    report_error(run, err, diag);
    serve_answer(request, &(struct rpc_response){.code = err, .message = diag->text});
    return true;
}

bool serve_if_refused(struct served_request *request, enum tally_err refusal,
                      const struct tally_diag *diag)
{
    if (refusal == TALLY_OK) return false;
    const struct rpc_response response = access_refusal(refusal, diag);

    serve_answer(request, &response);
    return true;
}

void serve_busy(struct client_request *client)
{
    struct buffer *bytes =
        rpc_error_encode(TALLY_E_BUSY, "the node is overloaded or shutting down", NULL);

    client_net_reply(client, bytes == NULL ? (struct bytes){0} : buffer_bytes(bytes));
    buffer_release(bytes);
}

void serve_wait(struct run *run, struct served_request *request, struct node_wait wait,
                uint32_t wait_ms)
{
    struct inbox *inbox = run_inbox_new(NODE_WAIT);

    wait.handle = (uint64_t)(uintptr_t)request;
    wait.store_only = request->rpc.kind == RPC_CHECK;
    wait.deadline_ms = request->arrived_ms + wait_ms;
    inbox->request = request;
    inbox->event.wait = wait;
    run_post(run, inbox);
}

/* ---- the response to an append ---- */

static void answer_append(struct run *run, struct served_request *request,
                          const struct node_answer_event *events, uint32_t count,
                          struct bytes checkpoint)
{
    struct tally_outcome *outcomes = region_zalloc(request->region, count, sizeof *outcomes);
    struct tally_bytes *proofs = region_zalloc(request->region, count, sizeof *proofs);
    struct rpc_response response = {.kind = RPC_APPEND};
    struct ledger_leaf leaf = {.block = 0};
    struct tally_diag diag = {{0}};
    enum tally_err err = TALLY_OK;
    char url[LIMIT_URL_SIZE + 1] = "";

    /* The member that forwarded the request makes the receipts itself. */
    if (client_request_injected(request->client)) checkpoint = (struct bytes){0};
    if (request->leader != 0) response.leader_url = serve_leader_url(run, request->leader, url);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        outcomes[i] = (struct tally_outcome){
            .index = events[i].index,
            .time_ms = events[i].time_ms,
            .allowed = events[i].allowed,
            .repeated = events[i].repeated_request,
            .failed_rules = events[i].failed_rules,
            .failed_rules_count = events[i].failed_rules_count,
            .policy_version = events[i].policy_version,
        };
        if (checkpoint.size > 0) {
            struct bytes proof = {0};

            err = job_receipt(run->store, events[i].index, checkpoint,
                              region_arena(request->region), &leaf, &proof, &diag);
            proofs[i] = serve_lend(proof);
        }
    }
    if (serve_if_error(run, request, err, &diag)) return;
    response.append.outcomes = outcomes;
    response.append.outcomes_count = count;
    response.append.proofs = proofs;
    response.append.proofs_count = checkpoint.size > 0 ? count : 0;
    serve_answer_proofs(run, request, checkpoint, &response);
}

/* Answer an append from `request->known`, whose highest record is `index_max`. */
static void serve_append_known(struct run *run, struct served_request *request,
                               uint64_t index_max)
{
    if (request->rpc.append.ack == TALLY_ACK_COMMITTED)
        answer_append(run, request, request->known, request->events_count, (struct bytes){0});
    else
        serve_wait(run, request,
                   (struct node_wait){.kind = NODE_WAIT_PROOF, .index = index_max},
                   request->rpc.append.timeout_ms);
}

/* ---- forwarded appends, on the leader ---- */

struct origin {
    struct run *run;
    uint32_t member;
    uint64_t id;
};

/* Runs on any thread. An empty response means that the node is stopping, and the queues may be
 * gone. */
static void relay(void *context, struct bytes response)
{
    struct origin *origin = context;

    if (response.size > 0) {
        struct inbox *inbox = run_inbox_new(NODE_RELAY);

        inbox->batch = allocated(buffer_copy(response));
        inbox->event.relay.to = origin->member;
        inbox->event.relay.id = origin->id;
        inbox->event.relay.response = inbox->batch;
        run_post(origin->run, inbox);
    }
    free(origin);
}

/* A request that cannot be served is dropped, like a lost message. */
void serve_forwarded(struct run *run, uint32_t from, uint64_t id, struct bytes request)
{
    struct origin *origin = malloc(sizeof *origin);

    if (origin == NULL) return;
    *origin = (struct origin){.run = run, .member = from, .id = id};
    if (!client_net_inject(run->clients, request, relay, origin)) free(origin);
}

/* ---- forwarded appends, on the follower ---- */

struct bytes serve_forward_payload(const struct served_request *request)
{
    if (client_request_injected(request->client)) return (struct bytes){0};
    return client_request_bytes(request->client);
}

/* Fill `request->known` from the leader's outcomes. Returns false if they cannot be used. */
static bool take_outcomes(struct served_request *request, const struct rpc_response *response,
                          uint64_t *ret_index_max)
{
    if (response->kind != RPC_APPEND ||
        response->append.outcomes_count != request->events_count)
        return false;
    request->known =
        region_zalloc(request->region, request->events_count, sizeof *request->known);
    for (uint32_t i = 0; i < request->events_count; i++) {
        const struct tally_outcome *from = &response->append.outcomes[i];
        struct node_answer_event *to = &request->known[i];
        const size_t rules_max = COUNT(to->failed_rules);

        *to = (struct node_answer_event){.index = from->index,
                                         .time_ms = from->time_ms,
                                         .allowed = from->allowed,
                                         .repeated_request = from->repeated,
                                         .policy_version = from->policy_version};
        for (size_t k = 0; k < from->failed_rules_count && k < rules_max; k++)
            to->failed_rules[to->failed_rules_count++] = from->failed_rules[k];
        if (from->index > *ret_index_max) *ret_index_max = from->index;
    }
    return true;
}

/* Answer a forwarded append from the leader's response. */
static void serve_forward_answer(struct run *run, struct served_request *request,
                                 uint32_t leader, struct bytes bytes)
{
    static const struct rpc_response unusable = {
        .code = TALLY_E_TIMEOUT,
        .message = "cannot decode the leader's response; send the identical request again"};
    struct rpc_response response;
    uint64_t index_max = 0;
    const enum tally_err err =
        rpc_response_decode(bytes, region_arena(request->region), &response, NULL);

    if (err == TALLY_OK && response.code != TALLY_OK) {
        serve_answer(request, &response);
    } else if (err == TALLY_OK && take_outcomes(request, &response, &index_max)) {
        request->leader = leader;
        serve_append_known(run, request, index_max);
    } else {
        serve_answer(request, &unusable);
    }
}

/* ---- appends ---- */

static void serve_append(struct run *run, struct served_request *request)
{
    const struct rpc_append *append = &request->rpc.append;
    struct buffer *batch = allocated(buffer_copy(append->batch));
    struct tally_diag diag = {{0}};
    struct job_ingress ingress;
    struct inbox *inbox;
    const struct job_ingress_setup setup = {.store = run->store,
                                            .ledger_id = &run->publish.ledger_id,
                                            .limits = &run->rate_limits,
                                            .batch_cache = ledger_batch_cache(run->ledger),
                                            .trials = run->trials,
                                            .wall_ms = clock_wall_ms()};
    const uint64_t began_ms = clock_monotonic_ms();
    enum tally_err err =
        job_ingress(&setup, batch, region_arena(request->region), &ingress, &diag);

    if (err == TALLY_OK && append->ack == TALLY_ACK_PROOF &&
        ingress.events_count > NODE_PROOF_EVENTS_MAX)
        err = fail(&diag, TALLY_E_TOO_LARGE,
                   "a request for receipts can contain at most %d events; split the batch",
                   (int)NODE_PROOF_EVENTS_MAX);
    if (err != TALLY_OK || ingress.known) buffer_release(batch); /* else the inbox takes it */
    if (serve_if_error(run, request, err, &diag)) return;
    request->events_count = ingress.events_count;
    if (ingress.known) {
        request->known = ingress.events;
        serve_append_known(run, request, ingress.index_max);
        return;
    }
    inbox = run_inbox_new(NODE_APPEND);
    inbox->request = request;
    inbox->batch = batch;
    inbox->event.append.handle = (uint64_t)(uintptr_t)request;
    inbox->event.append.batch = inbox->batch;
    inbox->event.append.events_count = ingress.events_count;
    inbox->event.append.proof = append->ack == TALLY_ACK_PROOF;
    inbox->event.append.refused = ingress.refused;
    inbox->event.append.admission = ingress.admission;
    inbox->event.append.request = serve_forward_payload(request);
    request->refused = diag;
    request->fault = ingress.fault;
    /* The trial does not count, because every retry would take as long. A busy leader would
     * otherwise drop a costly stop each time, and no leader would report a slow fault. */
    inbox->event.append.deadline_ms =
        request->arrived_ms + append->timeout_ms + (clock_monotonic_ms() - began_ms);
    run_post(run, inbox);
}

static const char outcome_unknown[] =
    "it is unknown whether the events were recorded; send the "
    "identical request again, which cannot record them twice";

/* The response to a batch that failed its trial. Any earlier attempt has been applied by now.
 * If there was one, the client's next retry gets its results. */
static struct rpc_response refusal_of(struct run *run, const struct served_request *request)
{
    const struct job_fault *fault = &request->fault;
    uint64_t index = 0;

    if (ledger_read_event_index(run->store, &fault->event_hash, &index, NULL) !=
        TALLY_E_NOT_FOUND)
        return (struct rpc_response){.code = TALLY_E_TIMEOUT, .message = outcome_unknown};
    if (count_fault(run, MONITOR_FAULT_APPEND, "batch_refused"))
        run_log(run, RUN_LOG_ERROR, "batch_refused", "actor=%s event=%s why=\"%s\"",
                fault->actor, OUT_HEX(fault->event_hash.bytes), request->refused.text);
    return (struct rpc_response){.code = TALLY_E_FAULT,
                                 .message = request->refused.text,
                                 .refused_event = fault->position + 1};
}

void serve_append_answer(struct run *run, const struct node_action *action)
{
    struct served_request *request =
        (struct served_request *)(uintptr_t)action->answer_append.handle;
    const struct buffer *checkpoint = action->answer_append.checkpoint;
    struct rpc_response response = {.code = action->answer_append.code};
    char url[LIMIT_URL_SIZE + 1] = "";

    if (action->answer_append.response != NULL) {
        serve_forward_answer(run, request, action->answer_append.leader,
                             buffer_bytes(action->answer_append.response));
        return;
    }
    switch (action->answer_append.code) {
    case TALLY_OK:
        answer_append(run, request, action->answer_append.events,
                      action->answer_append.events_count,
                      checkpoint == NULL ? (struct bytes){0} : buffer_bytes(checkpoint));
        return;
    case TALLY_E_NOT_LEADER:
        response.message = action->answer_append.why;
        response.leader_url = serve_leader_url(run, action->answer_append.leader, url);
        break;
    case TALLY_E_TIMEOUT:
        response.message = outcome_unknown;
        break;
    case TALLY_E_FAULT:
        response = refusal_of(run, request);
        break;
    case TALLY_E_BUSY:
        response.message = action->answer_append.rate_limited ? request->refused.text
                                                              : action->answer_append.why;
        break;
    case TALLY_E_UNKNOWN_KEY:
    case TALLY_E_SIGNERS:
        response.message = request->refused.text;
        if (action->answer_append.denials_limited)
            response.error_cause = RPC_ERROR_DENIAL_LIMIT;
        break;
    default: /* conflicts found by apply */
        response.message = tally_err_text(action->answer_append.code);
        break;
    }
    serve_answer(request, &response);
}

/* ---- records, keys and subjects ---- */

static enum tally_err read_record(struct run *run, struct served_request *request,
                                  struct rpc_response *response, struct tally_diag *diag)
{
    const struct rpc_get *get = &request->rpc.get;
    struct ledger_leaf leaf = {.block = 0};
    uint64_t index = get->index;
    enum tally_err err = TALLY_OK;

    if (get->by_hash) {
        struct tally_hash hash;

        memcpy(hash.bytes, get->event_hash, sizeof hash.bytes);
        err = ledger_read_event_index(run->store, &hash, &index, diag);
    }
    if (err == TALLY_OK)
        err = ledger_read_leaf(run->store, index, region_arena(request->region), &leaf, diag);
    if (err == TALLY_OK) err = ledger_read_size(run->store, &response->get.size, diag);
    response->get.index = index;
    response->get.record = serve_lend(leaf.record);
    return err;
}

/* The records of a query, as many as fit. */
static enum tally_err read_log(struct run *run, struct served_request *request,
                               struct tally_log_result *ret_log, struct tally_diag *diag)
{
    const struct tally_log_query *query = &request->rpc.log;
    uint64_t indexes[RPC_LOG_LIMIT_MAX];
    struct tally_bytes *records =
        region_zalloc(request->region, RPC_LOG_LIMIT_MAX, sizeof *records);
    struct ledger_leaf leaf = {.block = 0};
    struct ledger_found found = {.indexes = indexes};
    size_t size = 0;
    enum tally_err err = ledger_read_size(run->store, &ret_log->size, diag);

    if (err == TALLY_OK)
        err =
            ledger_search(run->store, run->searches, query, &request->rpc.filter, &found, diag);
    ret_log->next = found.next;
    ret_log->records = records;
    for (uint32_t i = 0; i < found.count && err == TALLY_OK; i++) {
        err = ledger_read_next_leaf(run->store, indexes[i], region_arena(request->region),
                                    &leaf, diag);
        if (err != TALLY_OK) break;
        size += leaf.record.size;
        if (i > 0 && size > LOG_SIZE_MAX) {
            ret_log->next = request->rpc.filter.newest_first ? indexes[i] + 1 : indexes[i];
            break;
        }
        records[ret_log->records_count++] = serve_lend(leaf.record);
    }
    return err;
}

static void serve_log(struct run *run, struct served_request *request, bool waited)
{
    const struct tally_log_query *query = &request->rpc.log;
    struct rpc_response response = {.kind = RPC_LOG};
    struct tally_diag diag = {{0}};
    const enum tally_err err = read_log(run, request, &response.log, &diag);
    const struct node_wait wait = {.kind = NODE_WAIT_RECORDS,
                                   .index = max_u64(response.log.next, response.log.size)};

    if (serve_if_error(run, request, err, &diag)) return;
    if (response.log.records_count == 0 && query->wait_ms > 0 && !waited)
        serve_wait(run, request, wait, query->wait_ms);
    else
        serve_answer(request, &response);
}

static enum tally_err read_key(struct run *run, struct served_request *request,
                               struct rpc_response *response, struct tally_diag *diag)
{
    struct ledger_key *key = region_alloc(request->region, sizeof *key);
    const enum tally_err err = ledger_read_key(run->store, request->rpc.key_id, key, diag);

    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_E_UNKNOWN_KEY : err;
    response->key.encoded_key = serve_lend(pubkey_bytes(&key->public_key));
    response->key.principal = key->principal;
    response->key.revoked = key->revoked;
    return TALLY_OK;
}

static enum tally_err read_lapsed(void *context)
{
    const struct query *query = context;

    return ledger_read_lapsed(query->run->store, query->request->rpc.subject, clock_wall_ms(),
                              &query->response->subject, query->diag);
}

enum tally_err serve_find_subject(struct run *run, struct served_request *request,
                                  struct rpc_response *response, struct tally_diag *diag)
{
    struct subject_state subject;
    const enum tally_err err =
        ledger_read_subject(run->store, request->rpc.subject, &subject, diag);

    if (err != TALLY_OK) return err;
    memcpy(response->subject.head, subject.head.bytes, 32);
    memcpy(response->subject.registered, subject.registration.bytes, 32);
    memcpy(response->subject.manifest_root, subject.manifest_root.bytes, 32);
    response->subject.has_manifest_root = !hash_is_zero(&subject.manifest_root);
    response->subject.index = subject.head_index;
    response->subject.events = subject.events;
    return trap_run(read_lapsed, &(struct query){run, request, response, diag, NULL}, diag);
}

/* ---- dry runs ---- */

/* Serves dry runs of events. A dry run reveals nothing that a client could not compute from the
 * records, and costs a trial and one more decision, without a block, disk write or signature.
 * The search for its effects has a time limit. */

enum { EFFECTS_MS = 2000, REMARKS_MS = 1000 };

static bool expired(void *deadline_ms)
{
    return clock_monotonic_ms() >= *(const uint64_t *)deadline_ms;
}

static struct ledger_effects_options search_until(const struct query *query, void *deadline_ms)
{
    return (struct ledger_effects_options){.answer_reads =
                                               ledger_answer_reads(query->run->ledger),
                                           .expired = expired,
                                           .context = deadline_ms,
                                           .decided = query->decided};
}

static enum tally_err find_decision(void *context)
{
    const struct query *query = context;
    struct rpc_response *response = query->response;
    struct ledger_event_result result = {0};
    uint64_t deadline_ms = clock_monotonic_ms() + REMARKS_MS;
    const struct ledger_effects_options options = search_until(query, &deadline_ms);
    const enum tally_err err = ledger_ask(
        query->run->store, query->request->rpc.event, clock_wall_ms(), &options,
        region_arena(query->request->region), &result, &response->ask.slip, query->diag);

    if (err != TALLY_OK) return err;
    response->ask.outcome = (struct tally_outcome){
        .index = result.index,
        .time_ms = result.time_ms,
        .allowed = result.allowed,
        .repeated = result.outcome == LEDGER_REPEATED,
        .failed_rules = result.failed_rules,
        .failed_rules_count = result.failed_rules_count,
        .policy_version = result.policy_version,
    };
    response->ask.why = result.why;
    response->ask.remarks = result.remarks;
    response->ask.remarks_count = result.remarks_count;
    response->ask.changes_approved = result.changes_approved;
    response->ask.miss = result.miss != NULL ? result.miss : MISS_KIND_NONE;
    response->ask.miss_of_approval = result.miss_of_approval;
    response->ask.remark_facts = result.remark_facts;
    response->ask.why_parts = result.why_parts;
    response->ask.why_parts_count = result.why_parts_count;
    response->ask.late_claimed_time_ms = result.late_claimed_time_ms;
    response->ask.late_restriction_time_ms = result.late_restriction_time_ms;
    response->ask.late_restriction_index = result.late_restriction_index;
    return TALLY_OK;
}

static enum tally_err find_effects(void *context)
{
    const struct query *query = context;
    struct region *region = query->request->region;
    struct tally_effects *effects = region_alloc(region, sizeof *effects);
    uint64_t deadline_ms = clock_monotonic_ms() + EFFECTS_MS;
    const struct ledger_effects_options options = search_until(query, &deadline_ms);
    const enum tally_err err =
        ledger_effects(query->run->store, query->request->rpc.event, clock_wall_ms(), &options,
                       region_arena(region), effects, query->diag);

    if (err == TALLY_OK) query->response->ask.effects = effects;
    return err;
}

static enum tally_err dry_run(struct run *run, struct served_request *request,
                              struct rpc_response *response, struct tally_diag *diag)
{
    struct overlay decided = {.is_reusable = false};
    struct query query = {run, request, response, diag, &decided};
    enum tally_err err = trial_ask(run->trials, request->rpc.event, clock_wall_ms(),
                                   region_arena(request->region), diag);

    if (err == TALLY_OK) err = trap_run(find_decision, &query, diag);
    if (err != TALLY_OK || response->kind != RPC_EFFECTS) return err;
    report_error(run, trap_run(find_effects, &query, diag), diag);
    return TALLY_OK; /* the decision is useful even if the search has failed */
}

/* ---- lists ---- */

static enum tally_err read_list(void *context)
{
    const struct query *query = context;
    const struct rpc_request *rpc = &query->request->rpc;
    struct store *store = query->run->store;
    struct arena *arena = region_arena(query->request->region);
    struct rpc_response *to = query->response;
    struct tally_diag *diag = query->diag;
    const uint64_t now_ms = clock_wall_ms();

    if (rpc->kind == RPC_SERVING)
        return ledger_serving(store, arena, &rpc->serving, now_ms, &to->serving, diag);
    if (rpc->kind == RPC_LIVE)
        return ledger_live(store, arena, &rpc->live, now_ms, &to->live, diag);
    if (rpc->kind == RPC_VALIDITY)
        return ledger_validity(store, arena, &rpc->validity, now_ms, &to->validity, diag);
    return ledger_approvals(store, arena, &rpc->approvals, now_ms, &to->approvals, diag);
}

/* ---- arrival ---- */

/* The event loop adds the node's status, and passes the request to serve_status(). */
static void post_status(struct run *run, struct served_request *request)
{
    struct inbox *inbox = run_inbox_new(NODE_TICK);

    inbox->status = true;
    inbox->request = request;
    run_post(run, inbox);
}

/* A case that returns has passed the request on. The others read the response from the applied
 * state and the node's clock. */
static void dispatch(struct run *run, struct served_request *request)
{
    const struct rpc_request *rpc = &request->rpc;
    struct store *store = run->store;
    struct arena *arena = region_arena(request->region);
    const uint64_t now_ms = clock_wall_ms();
    struct rpc_response response = {.kind = rpc->kind};
    struct tally_diag diag = {{0}};
    enum tally_err err = TALLY_E_INVALID;

    if ((rpc->kind == RPC_SUBJECT && rpc->proof) ||
        (rpc->kind == RPC_CHECK && rpc->question.check.proof)) {
        serve_prove_status_proof(run, request);
        return;
    }
    switch (rpc->kind) {
    case RPC_NONE: /* rpc_request_decode() has refused it */
        break;
    case RPC_APPEND:
        serve_append(run, request);
        return;
    case RPC_LOG:
        serve_log(run, request, false);
        return;
    case RPC_PROVE:
        serve_prove(run, request);
        return;
    case RPC_TRANSFER:
        serve_transfer(run, request);
        return;
    case RPC_CONFIGS:
        serve_configs(run, request);
        return;
    case RPC_STATUS:
        post_status(run, request);
        return;
    case RPC_CHECK:
        if (rpc->hold_ms > 0) {
            holder_serve(run->holder, request);
            return;
        }
        err = ledger_check(store, arena, &rpc->question, now_ms, &response.answer, NULL, &diag);
        if (run->stuck.block != 0 &&
            (err != TALLY_OK || response.answer.check.answer == TALLY_OK)) {
            stuck_refuse(run, request);
            return;
        }
        break;
    case RPC_GET:
        err = read_record(run, request, &response, &diag);
        break;
    case RPC_KEY:
        err = read_key(run, request, &response, &diag);
        break;
    case RPC_SUBJECT:
        err = serve_find_subject(run, request, &response, &diag);
        break;
    case RPC_ASK:
    case RPC_EFFECTS:
        err = dry_run(run, request, &response, &diag);
        break;
    case RPC_SERVING:
    case RPC_LIVE:
    case RPC_VALIDITY:
    case RPC_APPROVALS:
        err = trap_run(read_list, &(struct query){run, request, &response, &diag, NULL}, &diag);
        break;
    }
    if (!serve_if_error(run, request, err, &diag)) serve_answer(request, &response);
}

/* The node has few places for requests that wait, so one connection must not fill them. */
static enum tally_err check_pipelining(const struct served_request *request,
                                       struct tally_diag *diag)
{
    enum { PENDING_MAX = 2 };
    const struct rpc_request *rpc = &request->rpc;
    const bool is_plain_check =
        rpc->kind == RPC_CHECK && rpc->hold_ms == 0 && !rpc->question.check.proof;

    if (is_plain_check || request_is_lookup(rpc) ||
        client_request_pending(request->client) <= PENDING_MAX)
        return TALLY_OK;
    return fail(diag, TALLY_E_BUSY,
                "this request cannot be pipelined; send it when the connection has at most one "
                "other in progress");
}

void serve_request(struct run *run, struct client_request *client)
{
    struct served_request *request = allocated(calloc(1, sizeof *request));
    struct tally_diag diag = {{0}};

    request->client = client;
    request->run = run;
    request->arrived_ms = clock_monotonic_ms();
    request->region = region_open();
    enum tally_err err = rpc_request_decode(
        client_request_bytes(client), region_arena(request->region), &request->rpc, &diag);

    if (err != TALLY_OK) request->rpc.kind = RPC_NONE;
    request->reading = err == TALLY_OK && (request->rpc.fresh || request->rpc.hold_ms > 0);
    if (err == TALLY_OK && !request->reading)
        err = access_check_caught_up(run->access, request->rpc.kind, &diag);
    const enum tally_err refusal = access_check(run->access, client, &request->rpc, &diag);

    if (serve_if_refused(request, refusal, &diag)) return;
    if (err == TALLY_OK) err = check_pipelining(request, &diag);
    if (serve_if_error(run, request, err, &diag)) return;
    if (stuck_refuses(run, request))
        stuck_refuse(run, request);
    else if (request->reading)
        serve_wait(run, request, (struct node_wait){.kind = NODE_WAIT_READ}, READ_MS);
    else
        dispatch(run, request);
}

/* ---- after a wait ---- */

/* Fail a read that must see all acknowledged writes, when this node cannot guarantee that. */
static void answer_not_now(struct run *run, struct served_request *request,
                           const struct node_action *action)
{
    struct rpc_response response = {.code = action->answer_wait.code,
                                    .message = action->answer_wait.why};
    char url[LIMIT_URL_SIZE + 1] = "";

    if (response.message == NULL)
        response.message =
            "this node could not confirm with a quorum that its state is current";
    if (response.code == TALLY_E_NOT_LEADER)
        response.leader_url = serve_leader_url(run, action->answer_wait.leader, url);
    serve_answer(request, &response);
}

void serve_wait_answer(struct run *run, const struct node_action *action)
{
    struct served_request *request =
        (struct served_request *)(uintptr_t)action->answer_wait.handle;
    const struct buffer *checkpoint = action->answer_wait.checkpoint;
    struct tally_diag diag = {{0}};

    /* The client may have lost its access while it waited. An append has already happened. */
    const enum tally_err refusal =
        request->rpc.kind == RPC_APPEND
            ? TALLY_OK
            : access_check(run->access, request->client, &request->rpc, &diag);

    if (serve_if_refused(request, refusal, &diag)) return;
    if (request->reading) {
        request->reading = false;
        if (action->answer_wait.code != TALLY_OK)
            answer_not_now(run, request, action);
        else if (!serve_prove_after_read(run, request, action))
            dispatch(run, request);
    } else if (request->rpc.kind == RPC_LOG) {
        serve_log(run, request, true);
    } else if (action->answer_wait.code == TALLY_E_NOT_LEADER) {
        answer_not_now(run, request, action);
    } else if (action->answer_wait.code != TALLY_OK) {
        enum tally_err err = action->answer_wait.code;

        /* The events are recorded, and E_BUSY would tell the client that they are not. */
        if (request->rpc.kind == RPC_APPEND) err = TALLY_E_TIMEOUT;
        if (request->rpc.kind == RPC_PROVE && err == TALLY_E_TIMEOUT) err = TALLY_E_QUORUM;
        tally_diag_set(
            &diag,
            "the record is not yet covered by a published checkpoint with enough cosignatures");
        (void)serve_if_error(run, request, err, &diag);
    } else if (request->rpc.kind == RPC_CHECK || request->rpc.kind == RPC_SUBJECT) {
        serve_prove_status_proof_answer(run, request, buffer_bytes(checkpoint));
    } else if (request->rpc.kind == RPC_APPEND) {
        answer_append(run, request, request->known, request->events_count,
                      buffer_bytes(checkpoint));
    } else {
        serve_prove_answer(run, request, buffer_bytes(checkpoint));
    }
}
