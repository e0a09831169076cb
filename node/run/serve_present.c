/* Questions about the present, answered from the applied state. */
#include "base/clock.h"
#include "run/run_internal.h"

void serve_present(struct run *run, struct served_request *request)
{
    struct rpc_response response = {.kind = request->rpc.kind};
    struct tally_diag diag = {{0}};
    enum tally_err err;

    if (response.kind == RPC_SERVING ||
        (response.kind == RPC_CHECK &&
         (request->rpc.question.base_root != NULL || request->rpc.question.strict))) {
        serve_error(run, request, TALLY_E_MALFORMED, &diag);
        return;
    }
    if (response.kind == RPC_CHECK && request->rpc.question.check.proof) {
        serve_prove_present(run, request);
        return;
    }
    if (response.kind == RPC_CHECK)
        err = ledger_check(run->store, request->arena, &request->rpc.question.check,
                           &response.answer.check, &diag);
    else if (response.kind == RPC_LIVE)
        err =
            ledger_live(run->store, request->arena, &request->rpc.live, &response.live, &diag);
    else
        err = ledger_approvals(run->store, request->arena, &request->rpc.approvals,
                               clock_wall_ms(), &response.approvals, &diag);
    if (err != TALLY_OK)
        serve_error(run, request, err, &diag);
    else
        serve_answer(request, &response);
}
