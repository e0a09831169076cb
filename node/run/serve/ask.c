/* Serves dry runs of events. A dry run reveals nothing that a client could not compute from the
 * records, and costs one decision, without a block, disk write or signature. The search for its
 * effects has a time limit. */
#include "base/os/clock.h"
#include "run/run_internal.h"

enum { EFFECTS_MS = 2000 };

static bool expired(void *deadline_ms)
{
    return clock_monotonic_ms() >= *(const uint64_t *)deadline_ms;
}

/* Returns NULL if the search fails, because the decision is still useful. */
static const struct tally_effects *find_effects(struct run *run, struct served_request *request,
                                                struct tally_diag *diag)
{
    uint64_t deadline_ms = clock_monotonic_ms() + EFFECTS_MS;
    const struct ledger_effects_options options = {.answer_reads =
                                                       ledger_answer_reads(run->ledger),
                                                   .expired = expired,
                                                   .context = &deadline_ms};
    struct tally_effects *effects = arena_alloc(request->arena, sizeof *effects);

    if (effects == NULL) return NULL;
    const enum tally_err err = ledger_effects(run->store, request->rpc.event, clock_wall_ms(),
                                              &options, request->arena, effects, diag);

    if (err == TALLY_E_CORRUPT) run_met_damage(run, diag);
    return err == TALLY_OK ? effects : NULL;
}

void serve_ask(struct run *run, struct served_request *request)
{
    struct rpc_response response = {.kind = request->rpc.kind};
    struct ledger_event_result result = {0};
    struct tally_diag diag = {{0}};
    const enum tally_err err = ledger_ask(run->store, request->rpc.event, clock_wall_ms(),
                                          request->arena, &result, &response.ask.slip, &diag);

    if (err != TALLY_OK) {
        serve_error(run, request, err, &diag);
        return;
    }
    if (response.kind == RPC_EFFECTS) response.ask.effects = find_effects(run, request, &diag);
    response.ask.outcome = (struct tally_outcome){
        .index = result.index,
        .time_ms = result.time_ms,
        .allowed = result.allowed,
        .repeated = result.outcome == LEDGER_REPEATED,
        .failed_rules = result.failed_rules,
        .failed_rules_count = result.failed_rules_count,
        .policy_version = result.policy_version,
    };
    response.ask.why = result.why;
    response.ask.remarks = result.remarks;
    response.ask.remarks_count = result.remarks_count;
    serve_answer(request, &response);
}
