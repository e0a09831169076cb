/* The one table of the enforcement modes, and the rules by which an assessment ages. */
#include "gate/enforcement/assessment.h"

#include <stdio.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "governance/eligibility/cause.h"

enum {
    OUTAGE_VALID_MS = 10 * 60 * 1000,
    RECOVERY_MS_MAX = 60 * 1000,
    REPLAY_MS = 15 * 60 * 1000, /* a proof's maximum age, and the tolerated clock skew */
};

_Static_assert(TALLY_OUTCOME_FAILURE == 0, "an assessment whose outcome is not set is no yes");
_Static_assert(TALLY_ENFORCE == 0, "a mode that is not set tolerates nothing");

static bool has_expired(const struct tally_assessment *assessment)
{
    return assessment->valid_until_ms != 0 && clock_wall_ms() >= assessment->valid_until_ms;
}

static bool is_within(const struct tally_assessment *assessment, uint64_t age_ms)
{
    return clock_boot_ms() - assessment->assessed_ms < age_ms;
}

enum tally_action tally_enforcement_decide(enum tally_enforcement mode,
                                           const struct tally_assessment *assessment)
{
    if (assessment->outcome == TALLY_OUTCOME_YES) return TALLY_ACTION_RUN;
    if (mode == TALLY_REPORT) return TALLY_ACTION_TOLERATE;
    if (mode != TALLY_FAIL_OPEN || assessment->outcome != TALLY_OUTCOME_OUTAGE)
        return TALLY_ACTION_BLOCK;
    if (assessment->through_server) return TALLY_ACTION_BLOCK;
    if (!assessment->may_fail_open || has_expired(assessment)) return TALLY_ACTION_BLOCK;
    return is_within(assessment, OUTAGE_VALID_MS) ? TALLY_ACTION_TOLERATE : TALLY_ACTION_BLOCK;
}

const char *tally_enforcement_name(enum tally_enforcement mode)
{
    if (mode == TALLY_REPORT) return "report";
    return mode == TALLY_FAIL_OPEN ? "fail-open" : "enforce";
}

/* ---- new assessments ---- */

struct tally_assessment assessment_of_error(enum tally_err err, const char *why)
{
    struct tally_assessment to = {.code = err, .assessed_ms = clock_boot_ms()};

    tally_diag_set(&to.why, "%s", why[0] != '\0' ? why : tally_err_text(err));
    return to;
}

struct tally_assessment assessment_of_outage(const char *why, bool may_fail_open)
{
    struct tally_assessment to = assessment_of_error(TALLY_E_TIMEOUT, why);

    to.outcome = TALLY_OUTCOME_OUTAGE;
    to.may_fail_open = may_fail_open;
    return to;
}

struct tally_assessment assessment_of_lapse(const char *why, bool may_fail_open)
{
    struct tally_assessment to = assessment_of_outage(why, may_fail_open);

    to.assessed_ms -= RECOVERY_MS_MAX; /* is_within() is right even if this wraps */
    return to;
}

struct tally_assessment assessment_of_no(enum tally_err code, const char *reason,
                                         const char *why, uint64_t size)
{
    struct tally_assessment to = assessment_of_error(code, why);

    to.outcome = TALLY_OUTCOME_NO;
    to.size = size;
    (void)snprintf(to.reason, sizeof to.reason, "%s", reason);
    return to;
}

struct tally_assessment assessment_of_expiry(uint64_t valid_until_ms)
{
    struct tally_diag why;

    tally_diag_set(&why, "the last yes expired at %s, and no node has confirmed a renewal",
                   OUT_TIME_MS(valid_until_ms));
    return assessment_of_no(TALLY_E_STALE, "approval_expired", why.text, 0);
}

struct tally_assessment assessment_of_result(const struct tally_gate_result *result)
{
    const struct tally_answer *answer = result->answer;

    if (answer->check.answer != TALLY_OK) {
        struct tally_assessment no = assessment_of_no(answer->check.answer, answer->reason,
                                                      answer->check.why, answer->check.size);

        no.withdrawn = cause_is_withdrawal(answer);
        no.lost_stop = cause_is_lost_stop(answer);
        return no;
    }
    return (struct tally_assessment){.outcome = TALLY_OUTCOME_YES,
                                     .size = answer->check.size,
                                     .confirmed_ms = clock_wall_ms() -
                                                     (result->cached ? result->age_ms : 0),
                                     .valid_until_ms = answer->valid_until_ms,
                                     .assessed_ms = clock_boot_ms()};
}

/* ---- later assessments ---- */

static bool is_answer(const struct tally_assessment *assessment)
{
    return assessment->outcome == TALLY_OUTCOME_YES || assessment->outcome == TALLY_OUTCOME_NO;
}

/* Can a cluster that is recovering from an outage cause this failure? */
static bool is_recovering(const struct tally_assessment *latest)
{
    if (latest->outcome != TALLY_OUTCOME_FAILURE) return false;
    return latest->code == TALLY_E_BUSY || latest->code == TALLY_E_QUORUM ||
           latest->code == TALLY_E_STALE || latest->code == TALLY_E_TIMEOUT;
}

/* A recovered ledger can have fewer records than the lost one, so a no outweighs a smaller
 * answer only while that could be a replay. The no for a lost stop always comes from the
 * recovered ledger. */
static bool outweighs(const struct tally_assessment *no, const struct tally_assessment *latest)
{
    if (latest->lost_stop) return false;
    return !is_answer(latest) || (latest->size < no->size && is_within(no, REPLAY_MS));
}

void tally_assessment_update(struct tally_assessment *known,
                             const struct tally_assessment *latest, uint64_t max_age_ms)
{
    struct tally_assessment next = *latest;

    if (known->outcome == TALLY_OUTCOME_NO && outweighs(known, latest)) {
        known->may_fail_open = latest->may_fail_open && !is_answer(latest);
        known->through_server = latest->through_server;
        return;
    }
    if (known->outcome == TALLY_OUTCOME_OUTAGE && is_recovering(latest) &&
        is_within(known, min_u64(max_age_ms, RECOVERY_MS_MAX)))
        next = *known;
    if (!is_answer(&next) && next.valid_until_ms == 0)
        next.valid_until_ms = known->valid_until_ms;
    if (!is_answer(&next) && has_expired(&next))
        next = assessment_of_expiry(next.valid_until_ms);
    if (next.confirmed_ms == 0) next.confirmed_ms = known->confirmed_ms;
    *known = next;
}
