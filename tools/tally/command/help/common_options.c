/* common_options - The table behind cli_common_at(). No two entries have the same name. */
#include "cli/cli_common.h"
#include "command/options.h"
#include "command/workflow_command.h"
#include "log/audit/audit.h"
#include "submit/signers.h"
#include "submit/submit.h"

static const struct cli_option common[] = {
    /* connecting */
    CLI_CLUSTER,
    CLI_CA,
    CLI_TIMEOUT,
    /* recording an event */
    WORKFLOW_KEY,
    SIGNERS_WITH,
    SIGNERS_AS_ROOT,
    WORKFLOW_COMMIT,
    WORKFLOW_DRAFT,
    SUBMIT_DENIAL,
    SUBMIT_DRY_RUN,
    SUBMIT_ACK,
    SUBMIT_RECEIPT,
    SUBMIT_TRUST,
    /* others */
    CLI_DOCUMENTS,
    AUDIT_JOBS,
    CLI_JSON,
};

const struct cli_option *cli_common_at(size_t n)
{
    return n < CLI_COUNT(common) ? &common[n] : NULL;
}
