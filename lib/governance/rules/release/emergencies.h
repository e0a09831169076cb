/* emergencies - breakglass.*, and what is done under it: for a while, in one environment, the
 * person who opened it may do a few things in the safe direction without what the policy asks
 * for. Others review it later.
 *
 * The rules of the ledger hold on. */
#ifndef GOVERN_EMERGENCIES_H
#define GOVERN_EMERGENCIES_H

#include <stdbool.h>
#include <tally/err.h>

struct event;
struct facts;
struct failures;
struct govern;

enum { EMERGENCY_USES_MAX = 16 };
#define EMERGENCY_MS_MAX        (UINT64_C(24) * 60 * 60 * 1000) /* from opening to expiry */
#define EMERGENCY_REVIEW_MS_MAX (UINT64_C(30) * 24 * 60 * 60 * 1000) /* to the review's date */

struct decide_emergency {
    bool used; /* any event: it names an emergency that is open, for this, by its actor */
    /* breakglass.opened */
    bool environment_known;
    bool too_long;       /* it is over the limits above, or ends before it begins */
    bool open_there;     /* another one is open in this environment */
    bool review_overdue; /* one there was not reviewed in time, or too many are not reviewed */
    /* breakglass.closed, breakglass.reviewed */
    bool known;       /* it names one of this incident that was not reviewed */
    bool over;        /* that is closed, expired or used up */
    bool uses_same;   /* and was used as often as it says */
    bool participant; /* the actor took part in it */
};

TALLY_NODISCARD enum tally_err emergencies_gather(struct govern *govern,
                                                  const struct event *event,
                                                  struct facts *facts);
void emergencies_decide(const struct decide_emergency *emergency, const struct event *event,
                        struct failures *failures);
TALLY_NODISCARD enum tally_err emergencies_change(struct govern *govern,
                                                  const struct event *event,
                                                  struct facts *facts);

#endif
