#include "support/command/ledger_cluster.h"
#include "ledger/effects/overlay.h"

#include <string.h>

#include "auditor/log/cluster.h"
#include "base/assert.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/level.h"
#include "formats/record/batch.h"
#include "formats/record/validity.h"
#include "governance/state/subject.h"
#include "ledger/read/search.h"

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024, RULES_OF_ONE = 256 };

struct ledger_cluster ledger_cluster;

static struct search_cache *searches;
static struct arena *arena; /* of results */

/* A client is never looked into. */
static int nobody;

static enum tally_err give_client(const struct tally_client_options *options,
                                  struct tally_client **ret_client, struct tally_diag *diag)
{
    (void)options;
    (void)diag;
    *ret_client = (struct tally_client *)(void *)&nobody;
    return TALLY_OK;
}

static void take_client(struct tally_client *client)
{
    (void)client;
}

static void free_result(const void *result)
{
    (void)result; /* it lives in the arena */
}

static void *must_alloc(size_t size)
{
    void *memory = arena_zalloc(arena, 1, size);

    ASSERT(memory != NULL);
    return memory;
}

static const struct tally_append_result *result_of(const struct ledger_event_result *from,
                                                   bool known, enum tally_ack ack)
{
    static const uint8_t no_proof[] = "a receipt that proves nothing\n";
    struct tally_append_result *result = must_alloc(sizeof *result);
    struct tally_outcome *outcome = must_alloc(sizeof *outcome);
    struct tally_bytes *proof = must_alloc(sizeof *proof);
    uint16_t *rules = must_alloc(RULES_OF_ONE * sizeof *rules);

    ASSERT(from->failed_rules_count <= RULES_OF_ONE);
    if (from->failed_rules_count > 0)
        memcpy(rules, from->failed_rules, from->failed_rules_count * sizeof *rules);
    *outcome = (struct tally_outcome){.index = from->index,
                                      .time_ms = from->time_ms,
                                      .allowed = from->allowed,
                                      .repeated = known,
                                      .failed_rules = rules,
                                      .failed_rules_count = from->failed_rules_count,
                                      .policy_version = from->policy_version};
    *proof = (struct tally_bytes){.data = no_proof, .size = sizeof no_proof - 1};
    *result = (struct tally_append_result){.outcomes = outcome,
                                           .outcomes_count = 1,
                                           .proofs = proof,
                                           .proofs_count = ack == TALLY_ACK_PROOF ? 1 : 0};
    return result;
}

static enum tally_err append(struct tally_client *client, const uint8_t *bytes, size_t size,
                             enum tally_ack ack, const struct tally_append_result **ret_result,
                             struct tally_diag *diag)
{
    struct ledger_run *run = &ledger_cluster.run;
    const struct bytes copy = arena_copy(arena, bytes_of(bytes, size));
    const enum tally_err refuse = ledger_cluster.refuse;
    struct ledger_event_result known_result;
    struct batch batch;
    bool known = false;

    (void)client;
    ledger_cluster.appends++;
    ledger_cluster.refuse = TALLY_OK;
    if (refuse != TALLY_OK) return refuse;
    enum tally_err err = batch_check(copy, &run->fixture.ledger_id, arena, &batch, diag);
    if (err == TALLY_OK)
        err = ledger_ingress(run->store, &batch, arena, &known, &known_result, diag);
    if (err != TALLY_OK) return err;
    if (!known) {
        ledger_run_try(run, copy);
        ledger_run_batches(run, &copy, 1, false);
    }
    *ret_result = result_of(known ? &known_result : &run->result.events[0], known, ack);
    ASSERT(ledger_flush(run->ledger, diag) == TALLY_OK);
    if (!ledger_cluster.lose_answer) return TALLY_OK;
    ledger_cluster.lose_answer = false;
    return TALLY_E_TIMEOUT;
}

static enum tally_err status(struct tally_client *client,
                             const struct tally_status_result **ret_result,
                             struct tally_diag *diag)
{
    struct tally_status_result *result = must_alloc(sizeof *result);
    struct ledger_identity identity;

    (void)client;
    result->ledger = FIXTURE_LEDGER_NAME;
    result->trouble = "";
    result->feature_level = ledger_level(ledger_cluster.run.ledger);
    result->time_ms = ledger_time_ms(ledger_cluster.run.ledger);
    if (ledger_read_policy(ledger_cluster.run.store, result->time_ms, &result->policy_version,
                           diag) != TALLY_OK ||
        ledger_read_level(ledger_cluster.run.store, &result->feature_level, diag) != TALLY_OK)
        return TALLY_E_CORRUPT;
    if (ledger_read_identity(ledger_cluster.run.store, arena, &identity, diag) != TALLY_OK ||
        ledger_read_next_member(ledger_cluster.run.store, &result->next_member, diag) !=
            TALLY_OK)
        return TALLY_E_CORRUPT;
    if (result->feature_level < LEVEL_NEWEST)
        result->level_support = (struct tally_bytes){(const uint8_t *)"not a signature", 15};
    result->config = (struct tally_bytes){identity.config.data, identity.config.size};
    if (ledger_cluster.after_status != NULL) ledger_cluster.after_status();
    memcpy(result->ledger_id, ledger_cluster.run.fixture.ledger_id.bytes, TALLY_HASH_BYTES);
    *ret_result = result;
    return TALLY_OK;
}

static enum tally_err subject(struct tally_client *client, const char *name,
                              const struct tally_subject_result **ret_result,
                              struct tally_diag *diag)
{
    static const struct tally_hash zeros;
    struct tally_subject_result *result = must_alloc(sizeof *result);
    struct subject_state found;
    const enum tally_err err =
        ledger_read_subject(ledger_cluster.run.store, name, &found, diag);

    (void)client;
    if (err != TALLY_OK) return err;
    memcpy(result->head, found.head.bytes, TALLY_HASH_BYTES);
    memcpy(result->registered, found.registration.bytes, TALLY_HASH_BYTES);
    memcpy(result->manifest_root, found.manifest_root.bytes, TALLY_HASH_BYTES);
    result->has_manifest_root =
        memcmp(found.manifest_root.bytes, zeros.bytes, TALLY_HASH_BYTES) != 0;
    result->index = found.head_index;
    result->events = found.events;
    *ret_result = result;
    return ledger_read_lapsed(ledger_cluster.run.store, name, 0, result, diag);
}

static enum tally_err event_of(struct tally_client *client, const uint8_t event_hash[32],
                               const struct tally_get_result **ret_result,
                               struct tally_diag *diag)
{
    struct store *store = ledger_cluster.run.store;
    struct tally_get_result *result = must_alloc(sizeof *result);
    struct ledger_leaf leaf;
    struct tally_hash hash;

    ledger_cluster.records_read++;
    (void)client;
    memcpy(hash.bytes, event_hash, sizeof hash.bytes);
    enum tally_err err = ledger_read_event_index(store, &hash, &result->index, diag);
    if (err == TALLY_OK) err = ledger_read_leaf(store, result->index, arena, &leaf, diag);
    if (err != TALLY_OK) return err;
    result->record = (struct tally_bytes){.data = leaf.record.data, .size = leaf.record.size};
    *ret_result = result;
    return TALLY_OK;
}

static enum tally_err read_page(const struct tally_log_query *query,
                                const struct log_filter *filter,
                                const struct tally_log_result **ret_result,
                                struct tally_diag *diag)
{
    struct store *store = ledger_cluster.run.store;
    struct tally_log_result *result = must_alloc(sizeof *result);
    struct tally_log_query asked = *query;
    struct ledger_found found = {.indexes = must_alloc(query->limit * sizeof(uint64_t))};
    struct ledger_leaf leaf = {.block = 0};

    if (asked.subject == NULL) asked.subject = "";
    enum tally_err err = ledger_search(store, searches, &asked, filter, &found, diag);
    struct tally_bytes *records = must_alloc(found.count * sizeof *records);

    for (uint32_t i = 0; i < found.count && err == TALLY_OK; i++) {
        err = ledger_read_next_leaf(store, found.indexes[i], arena, &leaf, diag);
        if (err != TALLY_OK) break;
        records[i] = (struct tally_bytes){.data = leaf.record.data, .size = leaf.record.size};
    }
    ledger_cluster.records_read += found.count;
    ledger_cluster.entries_indexed += found.indexed;
    *result = (struct tally_log_result){records, found.count, .next = found.next};
    if (err == TALLY_OK) err = ledger_read_size(store, &result->size, diag);
    *ret_result = result;
    return err;
}

static enum tally_err read_log(struct tally_client *client, const struct tally_log_query *query,
                               const struct tally_log_result **ret_result,
                               struct tally_diag *diag)
{
    (void)client;
    return read_page(query, &(struct log_filter){0}, ret_result, diag);
}

static enum tally_err search_log(struct tally_client *client,
                                 const struct tally_log_query *query,
                                 const struct log_filter *filter,
                                 const struct tally_log_result **ret_result,
                                 struct tally_diag *diag)
{
    (void)client;
    return read_page(query, filter, ret_result, diag);
}

/* The clock of this node is that of the next block. */
static enum tally_err answer(struct tally_client *client, const struct tally_question *question,
                             const struct tally_answer **ret_answer, struct tally_diag *diag)
{
    struct ledger_run *run = &ledger_cluster.run;
    struct tally_answer *result = must_alloc(sizeof *result);

    (void)client;
    ASSERT(ledger_flush(run->ledger, NULL) == TALLY_OK);
    *ret_answer = result;
    return ledger_check(run->store, arena, question, run->chain.time_ms, result, NULL, diag);
}

static enum tally_err check(struct tally_client *client, const struct tally_check_query *query,
                            const struct tally_check_result **ret_result,
                            struct tally_diag *diag)
{
    const struct tally_answer *result = NULL;
    const enum tally_err err =
        answer(client, &(struct tally_question){.check = *query}, &result, diag);

    *ret_result = &result->check;
    return err;
}

static enum tally_err serving(struct tally_client *client,
                              const struct tally_serving_query *query,
                              const struct tally_serving_result **ret_result,
                              struct tally_diag *diag)
{
    struct ledger_run *run = &ledger_cluster.run;
    struct tally_serving_result *result = must_alloc(sizeof *result);

    (void)client;
    ASSERT(ledger_flush(run->ledger, NULL) == TALLY_OK);
    *ret_result = result;
    return ledger_serving(run->store, arena, query, run->chain.time_ms, result, diag);
}

static enum tally_err live(struct tally_client *client, const struct tally_live_query *query,
                           const struct tally_live_result **ret_result, struct tally_diag *diag)
{
    struct tally_live_result *result = arena_alloc(arena, sizeof *result);

    (void)client;
    ASSERT(result != NULL);
    ASSERT(ledger_flush(ledger_cluster.run.ledger, NULL) == TALLY_OK);
    *ret_result = result;
    return ledger_live(ledger_cluster.run.store, arena, query, ledger_cluster.run.chain.time_ms,
                       result, diag);
}

static enum tally_err approvals(struct tally_client *client,
                                const struct tally_approvals_query *query,
                                const struct tally_approvals_result **ret_result,
                                struct tally_diag *diag)
{
    struct tally_approvals_result *result = arena_alloc(arena, sizeof *result);

    (void)client;
    ASSERT(result != NULL);
    ASSERT(ledger_flush(ledger_cluster.run.ledger, NULL) == TALLY_OK);
    *ret_result = result;
    return ledger_approvals(ledger_cluster.run.store, arena, query, 0, result, diag);
}

static enum tally_err validity(struct tally_client *client, const struct validity_query *query,
                               const struct validity_page **ret_page, struct tally_diag *diag)
{
    struct ledger_run *run = &ledger_cluster.run;
    struct validity_page *page = must_alloc(sizeof *page);

    (void)client;
    ASSERT(ledger_flush(run->ledger, NULL) == TALLY_OK);
    *ret_page = page;
    return ledger_validity(run->store, arena, query, run->chain.time_ms, page, diag);
}

static enum tally_err decide_event(const uint8_t *event, size_t event_size,
                                   struct overlay *decided,
                                   const struct tally_ask_result **ret_result,
                                   struct tally_diag *diag)
{
    struct ledger_run *run = &ledger_cluster.run;
    struct tally_ask_result *result = must_alloc(sizeof *result);
    struct ledger_event_result said = {0};
    const struct ledger_effects_options options = {
        .answer_reads = ledger_answer_reads(run->ledger), .decided = decided};

    ASSERT(ledger_flush(run->ledger, NULL) == TALLY_OK);
    const enum tally_err err =
        ledger_ask(run->store, bytes_of(event, event_size), run->chain.time_ms, &options, arena,
                   &said, &result->slip, diag);
    if (err != TALLY_OK) return err;
    result->effects = NULL;
    result->why = said.why == NULL ? "" : said.why;
    result->remarks = said.remarks;
    result->remarks_count = said.remarks_count;
    result->changes_approved = said.changes_approved;
    result->miss = said.miss == NULL ? MISS_KIND_NONE : said.miss;
    result->miss_of_approval = said.miss_of_approval;
    result->remark_facts = said.remark_facts;
    result->why_parts = said.why_parts;
    result->why_parts_count = said.why_parts_count;
    result->late_claimed_time_ms = said.late_claimed_time_ms;
    result->late_restriction_time_ms = said.late_restriction_time_ms;
    result->late_restriction_index = said.late_restriction_index;
    result->outcome =
        result_of(&said, said.outcome == LEDGER_REPEATED, TALLY_ACK_COMMITTED)->outcomes[0];
    *ret_result = result;
    return TALLY_OK;
}

static enum tally_err ask(struct tally_client *client, const uint8_t *event, size_t event_size,
                          const struct tally_ask_result **ret_result, struct tally_diag *diag)
{
    (void)client;
    return decide_event(event, event_size, NULL, ret_result, diag);
}

static enum tally_err effects(struct tally_client *client, const uint8_t *event,
                              size_t event_size, const struct tally_ask_result **ret_result,
                              struct tally_diag *diag)
{
    struct ledger_run *run = &ledger_cluster.run;
    struct overlay decided = {.is_reusable = false};
    const struct ledger_effects_options options = {
        .answer_reads = ledger_answer_reads(run->ledger), .decided = &decided};
    struct tally_ask_result *result = must_alloc(sizeof *result);
    struct tally_effects *found = must_alloc(sizeof *found);
    const enum tally_err err = decide_event(event, event_size, &decided, ret_result, diag);

    (void)client;
    if (err != TALLY_OK) return err;
    *result = **ret_result;
    result->effects = found;
    *ret_result = result;
    return ledger_effects(run->store, bytes_of(event, event_size), run->chain.time_ms, &options,
                          arena, found, diag);
}

static const struct cluster_calls calls = {
    .open = give_client,
    .close = take_client,
    .append = append,
    .status = status,
    .subject = subject,
    .event = event_of,
    .log = read_log,
    .search = search_log,
    .check = check,
    .live = live,
    .answer = answer,
    .serving = serving,
    .approvals = approvals,
    .validity = validity,
    .ask = ask,
    .effects = effects,
    .free_result = free_result,
};

void ledger_cluster_open(void)
{
    ledger_cluster_open_level(2);
}

void ledger_cluster_open_level(uint32_t feature_level)
{
    memset(&ledger_cluster, 0, sizeof ledger_cluster);
    ledger_run_open_level(&ledger_cluster.run, feature_level);
    ASSERT(arena_open(ARENA_SIZE_MAX, &arena) == TALLY_OK);
    searches = search_cache_open(SEARCH_CACHE_SIZE);
    ASSERT(searches != NULL);
    cluster_calls = &calls;
}

void ledger_cluster_free_results(void)
{
    arena_reset(arena);
}

void ledger_cluster_close(void)
{
    ledger_run_close(&ledger_cluster.run);
    search_cache_close(searches);
    arena_close(arena);
}
