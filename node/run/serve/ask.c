/* Serves dry runs of events. A dry run reveals nothing that a client could not compute from the
 * records, and costs one decision, without a block, disk write or signature. */
#include "base/os/clock.h"
#include "run/run_internal.h"

void serve_ask(struct run *run, struct served_request *request)
{
    struct rpc_response response = {.kind = RPC_ASK};
    struct ledger_event_result result = {0};
    struct tally_diag diag = {{0}};
    const enum tally_err err = ledger_ask(run->store, request->rpc.event, clock_wall_ms(),
                                          request->arena, &result, &response.ask.slip, &diag);

    if (err != TALLY_OK) {
        serve_error(run, request, err, &diag);
        return;
    }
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
    serve_answer(request, &response);
}
