#include "limits/planted.h"

#include <execinfo.h>

#include "base/assert.h"
#include "base/work.h"
#include "governance/rules/govern.h"
#include "ledger/apply/trial.h"
#include "ledger/storage/state.h"
#include "limits/world.h"

enum fault { FAULT_ERROR, FAULT_ASSERTION, FAULT_OVERRUN, FAULTS };
enum { POINTS_MAX = 16384, FRAMES_MAX = 64 };

static struct {
    enum { IDLE, SURVEYS, PLANTS } phase;
    unsigned calls; /* since the rules began with the event */
    struct point {
        uint64_t stack; /* a hash of the return addresses */
        unsigned call;  /* at which its first event reached it */
    } points[POINTS_MAX];
    unsigned points_count;
    unsigned faulty_call;
    enum fault fault;
    bool is_stop, may_be_exempt; /* of the event */
    struct decide_verdict verdict;
    const struct decide_facts *facts; /* of the event; a retrial decides on a copy */
} plan;

static void note_point(void)
{
    void *frames[FRAMES_MAX];
    const int count = backtrace(frames, FRAMES_MAX);
    uint64_t stack = 0;

    for (int i = 0; i < count; i++)
        stack = (stack ^ (uintptr_t)frames[i]) * UINT64_C(0x9e3779b97f4a7c15);
    for (unsigned i = 0; i < plan.points_count; i++)
        if (plan.points[i].stack == stack) return;
    ASSERT(plan.points_count < POINTS_MAX);
    plan.points[plan.points_count++] = (struct point){stack, plan.calls};
}

/* Returns true if the caller must return an error. */
static bool reach_point(void)
{
    if (plan.phase == IDLE) return false;
    plan.calls++;
    if (plan.phase == SURVEYS) note_point();
    if (plan.phase == SURVEYS || plan.calls != plan.faulty_call) return false;
    ASSERT(plan.fault != FAULT_ASSERTION);
    if (plan.fault == FAULT_OVERRUN) work_charge(TRIAL_BATCH_WORK + 1);
    return plan.fault == FAULT_ERROR;
}

/* Whether these events have a budget does not follow from event_is_stop(). */
static bool may_be_exempt(const struct event *event)
{
    return event_type_info(event->type)->subject == SUBJECT_LEDGER ||
           event->type == EVENT_POLICY_PUBLISHED || event->type == EVENT_KEY_ROTATED ||
           event->type == EVENT_RISK_ASSESSED || event->type == EVENT_EVALUATION_RECORDED;
}

/* ---- the functions that the linker replaces ---- */

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)
__typeof__(govern_gather) __real_govern_gather, __wrap_govern_gather;
__typeof__(state_get) __real_state_get, __wrap_state_get;
__typeof__(state_set) __real_state_set, __wrap_state_set;
__typeof__(state_subject) __real_state_subject, __wrap_state_subject;
__typeof__(policy_decide) __real_policy_decide, __wrap_policy_decide;
__typeof__(decide) __real_decide, __wrap_decide;

/* A trial runs the rules again to confirm a fault, and must then meet the same one. */
enum tally_err __wrap_govern_gather(struct govern *govern, const struct batch *batch,
                                    const struct event *event, struct facts *ret_facts)
{
    plan.calls = 0;
    plan.facts = &ret_facts->facts;
    plan.is_stop = event_is_stop(event);
    plan.may_be_exempt = may_be_exempt(event);
    return __real_govern_gather(govern, batch, event, ret_facts);
}

enum tally_err __wrap_state_get(struct ledger_state *state, enum store_family family,
                                struct bytes key, struct arena *arena, struct bytes *ret_value,
                                struct tally_diag *diag)
{
    if (reach_point()) return TALLY_E_CORRUPT;
    return __real_state_get(state, family, key, arena, ret_value, diag);
}

enum tally_err __wrap_state_set(struct ledger_state *state, enum store_family family,
                                struct bytes key, struct bytes value)
{
    return reach_point() ? TALLY_E_CORRUPT : __real_state_set(state, family, key, value);
}

enum tally_err __wrap_state_subject(struct ledger_state *state, struct bytes key,
                                    struct state_subject **ret_subject_state,
                                    struct tally_diag *diag)
{
    if (reach_point()) return TALLY_E_CORRUPT;
    return __real_state_subject(state, key, ret_subject_state, diag);
}

/* A decision cannot return an error, so it fails an assertion instead. */
void __wrap_policy_decide(const struct policy *policy, const struct policy_view *view,
                          struct policy_decision *ret_decision, struct policy_misses *misses)
{
    ASSERT(!reach_point());
    __real_policy_decide(policy, view, ret_decision, misses);
}

void __wrap_decide(const struct decide_facts *facts, const struct event *event,
                   struct decide_verdict *ret_verdict)
{
    ASSERT(!reach_point());
    __real_decide(facts, event, ret_verdict);
    if (facts == plan.facts) plan.verdict = *ret_verdict;
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

/* ---- trials ---- */

const struct decide_verdict *planted_last_verdict(void)
{
    return &plan.verdict;
}

unsigned planted_try_all(json_t *template)
{
    static const char *const names[FAULTS] = {"an error", "an assertion", "an overrun"};
    const enum outcome usual = world_try(template, 0).outcome;
    const unsigned first = plan.points_count;
    unsigned refusals = 0;

    if (usual == OUTCOME_INVALID) return 0;
    plan.phase = SURVEYS;
    ASSERT(world_try_again().outcome == usual);
    plan.phase = PLANTS;
    for (unsigned i = first; i < plan.points_count; i++) {
        plan.faulty_call = plan.points[i].call;
        for (plan.fault = FAULT_ERROR; plan.fault < FAULTS; plan.fault++) {
            const enum outcome outcome = world_try_again().outcome;
            const bool is_exempt =
                plan.fault == FAULT_OVERRUN && usual == OUTCOME_ALLOWED && plan.is_stop;

            refusals += outcome == OUTCOME_REFUSED;
            if (plan.fault == FAULT_OVERRUN && plan.may_be_exempt) continue;
            if (outcome != (is_exempt ? OUTCOME_ALLOWED : OUTCOME_REFUSED))
                world_fail(template, is_exempt ? "a stop was refused" : "a fault was ignored",
                           names[plan.fault]);
        }
    }
    plan.phase = IDLE;
    return refusals;
}
