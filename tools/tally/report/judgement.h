/* judgement - Reads from a replay's state how the ledger judged an evaluation or a monitoring
 * report. A policy's thresholds can overrule the verdict in the event, so reports must not rely
 * on that verdict. One thread. */
#ifndef REPORT_JUDGEMENT_H
#define REPORT_JUDGEMENT_H

#include "report/report.h"

struct judgement {
    /* The evaluation is a failure, or the report is a breach that has not ended. */
    bool adverse;
    /* The missed threshold as text, or "". Valid until the replay is used again. */
    const char *miss;
};

/* Judge an allowed event while report->replay is set. Other event types are not adverse.
 * Errors: TALLY_E_NO_MEMORY, or TALLY_E_CORRUPT with a text in report->refusal. */
TALLY_NODISCARD enum tally_err judgement_of(struct report *report, const struct event *event,
                                            uint64_t index, struct judgement *ret_judgement);

#endif
