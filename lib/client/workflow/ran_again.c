#include "client/workflow/ran_again.h"

#include "client/read/history.h"
#include "client/read/old_report.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/offline/offline.h"
#include "formats/event/event_leaks.h"
#include "formats/event/event_same.h"

/* An interrupted attempt that is recorded needs only its receipt. */
static bool completes_attempt(const struct workflow_run *run, const struct event *result)
{
    const char *difference = nullptr;
    struct history_event record;

    return run->before != nullptr &&
           event_compare(run->before->bytes, result->bytes, run->arena, &difference) ==
               TALLY_OK &&
           difference == nullptr &&
           history_event(run->cluster, &run->before->hash, run->arena, &record, nullptr) ==
               TALLY_OK;
}

enum tally_err ran_again_require(struct workflow_run *run)
{
    const char *objection = nullptr;
    struct bytes encoded = {};
    struct event result;

    if (context_flag(run->context, RAN_AGAIN_OPTION) || offline_lacks(run->subject))
        return TALLY_OK;
    /* The caller encodes the event again, and then reports its faults. */
    if (workflow_encode(run, 1, nullptr, &encoded, nullptr) != TALLY_OK) return TALLY_OK;
    (void)!event_screen(&encoded, run->arena, nullptr);
    enum tally_err err = event_decode(encoded, run->arena, &result, nullptr);

    if (err == TALLY_E_MALFORMED) return TALLY_OK;
    if (err == TALLY_OK)
        err = old_report_find(run->cluster, &result, run->arena, &objection, &run->diag);
    if (err != TALLY_OK) return offline_lacks(run->subject) ? TALLY_OK : find_checked(run, err);
    if (objection == nullptr || completes_attempt(run, &result)) return TALLY_OK;
    return context_failf(run->context, TALLY_E_INVALID,
                         OPTION_WORDS(run->context,
                                      "%s; run the test again, and add --" RAN_AGAIN_OPTION
                                      " only if the new report is identical"),
                         objection);
}
