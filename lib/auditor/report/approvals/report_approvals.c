/* The report `approvals`: it prints the rows of the register (register.h). */
#include "auditor/report/approvals/register.h"

struct approvals {
    struct approval_register *collector; /* NULL until it is needed */
};

static struct approval_register *collector_of(struct report *report)
{
    struct approvals *approvals = report->state;

    if (approvals->collector == NULL) approvals->collector = register_open(report);
    return approvals->collector;
}

static void approvals_needs(struct report *report, struct needs *needs)
{
    register_needs(collector_of(report), needs);
}

static enum tally_err approvals_record(struct report *report, const struct replay_item *item)
{
    return register_record(collector_of(report), item);
}

static enum tally_err approvals_state(struct report *report)
{
    return register_state(collector_of(report));
}

static enum tally_err add_row(void *report, const struct register_row *row)
{
    return report_add(report, row);
}

static enum tally_err approvals_end(struct report *report)
{
    return register_each_row(collector_of(report), add_row, report);
}

static void approvals_close(struct report *report)
{
    const struct approvals *approvals = report->state;

    if (approvals != NULL) register_close(approvals->collector);
}

const struct report_kind report_approvals = {
    .command = "report approvals",
    .layout = &register_layout,
    .omits =
        "service that was neither recorded nor observed, and emergencies without an action",
    .uncut = true,
    .applies_scopes = true,
    .state_size = sizeof(struct approvals),
    .needs = approvals_needs,
    .record = approvals_record,
    .state = approvals_state,
    .state_of_start = true,
    .end = approvals_end,
    .close = approvals_close,
};
