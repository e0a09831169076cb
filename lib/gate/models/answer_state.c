#include "gate/models/answer_state.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/inert.h"
#include "crypto/hash.h"
#include "gate/check/layers.h"
#include "gate/enforcement/assessment.h"

enum {
    CONFIRM_MS_EACH = 150, /* so a large store verifies about seven proofs in a second */
    RETRY_MS_EACH = 10,
    MISMATCHES_MAX = 3, /* a node's proof can also cause that error, so others get a turn */
};

/* A strict question's warning concerns only its own identity. */
bool answer_state_is_stop(const struct tally_assessment *found)
{
    return found->code != TALLY_E_WARNING && layers_assessment_stops(found);
}

/* Can a node answer yes in spite of this no? */
static bool follows_from_files(const struct tally_assessment *no)
{
    return no->code == TALLY_E_WARNING || strcmp(no->reason, "wrong_behaviour") == 0;
}

/* ---- the next check ---- */

static uint64_t confirm_pause_ms(const struct lease *lease, struct pace pace)
{
    const uint64_t turn_ms = lease_turn_ms(lease, clock_wall_ms());
    const uint64_t end_ms = lease->yes.valid_until_ms;
    uint64_t pause_ms = pace.max_age_ms / 3;

    if (lease->failure != TALLY_OK) return turn_ms;
    if (!lease->yes.large) pause_ms = min_u64(pause_ms, CONFIRM_MS_EACH * pace.questions);
    if (end_ms != 0)
        pause_ms = min_u64(pause_ms, (end_ms - min_u64(clock_wall_ms(), end_ms)) / 2);
    return max_u64(pause_ms, turn_ms);
}

static bool needs_check(const struct answer_state *state)
{
    if (state->had_yes) return true;
    if (state->mismatches >= MISMATCHES_MAX) return false;
    if (state->latest.outcome != TALLY_OUTCOME_NO) return true;
    return !hash_is_zero(&state->offer) && !hash_equal(&state->offer, &state->overruled);
}

static void plan_check(struct answer_state *state, struct pace pace, uint64_t sent_ms)
{
    const uint64_t now_ms = clock_boot_ms();

    state->earliest_ms = now_ms + LEASE_TURN_MS / LEASE_RETRY_TURNS;
    if (state->leased)
        state->due_ms = now_ms + confirm_pause_ms(&state->lease, pace);
    else if (needs_check(state))
        state->due_ms =
            now_ms + max_u64(TALLY_ASSESS_REPEAT_MS, RETRY_MS_EACH * pace.questions);
    else if (state->has_twin && state->mismatches == 0 && !follows_from_files(&state->latest))
        state->due_ms = now_ms + max_u64(pace.max_age_ms / 3, LEASE_TURN_MS);
    else
        state->due_ms = UINT64_MAX;
    /* A question that fails slowly must not keep the others from being asked. */
    if (state->latest.outcome != TALLY_OUTCOME_YES && state->due_ms != UINT64_MAX)
        state->due_ms += min_u64(now_ms - sent_ms, LEASE_TURN_MS);
}

static void bring_forward(struct answer_state *state)
{
    if (state->mismatches < MISMATCHES_MAX || state->had_yes)
        state->due_ms = min_u64(state->due_ms, state->earliest_ms);
}

void answer_state_retry(struct answer_state *state)
{
    if (state->mismatches == 0) return;
    state->mismatches = 0;
    bring_forward(state);
}

void answer_state_doubt(struct answer_state *state, bool forgets_position)
{
    if (forgets_position) state->lease.newest = (struct lease_position){0};
    if (state->leased) bring_forward(state);
}

/* ---- outcomes ---- */

static struct held_cause hold_cause(const struct tally_cause *cause)
{
    struct held_cause held = {.record = cause->record, .deadline_ms = cause->deadline_ms};

    inert_hold(held.kind, sizeof held.kind, cause->kind);
    inert_hold(held.subject, sizeof held.subject, cause->subject);
    inert_hold(held.suite, sizeof held.suite, cause->suite);
    return held;
}

/* `answer` is NULL for a no that the cache remembers. */
static void take_no(struct answer_state *state, const struct tally_assessment *no,
                    const struct tally_answer *answer)
{
    if (answer_state_is_stop(no) && !answer_state_is_stop(&state->latest))
        state->latest.size = 0; /* no earlier no outweighs it */
    tally_assessment_update(&state->latest, no, 0);
    ASSERT(state->latest.outcome == TALLY_OUTCOME_NO);
    if (state->latest.size == no->size) /* otherwise a newer no outweighs it */
        state->cause =
            answer == NULL ? (struct held_cause){.record = 0} : hold_cause(&answer->cause);
    state->leased = state->had_yes = false;
    state->size = state->latest.size;
    if (no->size >= state->offer_size) state->offer = (struct tally_hash){{0}};
}

static void take_failure(struct answer_state *state, struct pace pace,
                         struct tally_assessment failure, uint64_t sent_ms)
{
    if (state->leased) lease_fail(&state->lease, failure.code, failure.why.text, sent_ms);
    tally_assessment_update(&state->latest, &failure, pace.max_age_ms);
    state->size = max_u64(state->size, failure.size);
}

static bool take_yes(struct answer_state *state, struct pace pace,
                     const struct tally_gate_result *result, uint64_t sent_ms)
{
    const struct tally_assessment yes = assessment_of_result(result);
    const struct lease_yes facts = lease_yes_of(result);
    struct lease *lease = &state->lease;

    /* Only a first answer can come from the cache. */
    if (result->cached && (state->had_yes || state->latest.outcome == TALLY_OUTCOME_NO)) {
        take_failure(state, pace, assessment_of_outage(result->warning, true), sent_ms);
        return false;
    }
    if (!state->had_yes) {
        lease_begin(lease, &facts, pace.max_age_ms, result->cached ? &result->age_ms : NULL,
                    clock_boot_ms());
    } else if (lease_confirm(lease, &facts, sent_ms) == LEASE_REFUSED) {
        take_failure(state, pace, assessment_of_error(TALLY_E_STALE, lease->why.text), sent_ms);
        return false;
    }
    tally_assessment_update(&state->latest, &yes, pace.max_age_ms);
    if (state->latest.outcome != TALLY_OUTCOME_YES) return false; /* a later no came first */
    state->yes = yes;
    state->cause = (struct held_cause){.record = 0};
    state->size = yes.size;
    state->leased = state->had_yes = true;
    return true;
}

/* A twin's yes relies on the absence of a stop, so a lesser no is more than a refusal. An
 * unproven answer must not put it in the place of a stop or of a failed check. */
static bool needs_proof(const struct answer_state *state, const struct tally_assessment *no)
{
    if (!state->has_twin || state->had_yes || answer_state_is_stop(no)) return false;
    return state->latest.outcome == TALLY_OUTCOME_FAILURE ||
           answer_state_is_stop(&state->latest);
}

bool answer_state_take(struct answer_state *state, struct pace pace,
                       struct tally_assessment found, const struct tally_gate_result *result,
                       uint64_t sent_ms)
{
    bool taken = result != NULL;

    state->checked = true;
    state->mismatches = found.code == TALLY_E_MISMATCH ? state->mismatches + 1 : 0;
    if (found.outcome == TALLY_OUTCOME_YES) {
        taken = result != NULL && take_yes(state, pace, result, sent_ms);
    } else if (result != NULL && result->lacks_required_proof && needs_proof(state, &found)) {
        take_failure(state, pace, assessment_of_error(TALLY_E_PROOF, result->unverified),
                     sent_ms);
        taken = false;
    } else if (found.outcome == TALLY_OUTCOME_NO) {
        if (follows_from_files(&found) && found.size >= state->offer_size)
            state->overruled = state->offer;
        take_no(state, &found, result == NULL ? NULL : result->answer);
    } else {
        take_failure(state, pace, found, sent_ms);
    }
    plan_check(state, pace, sent_ms);
    return taken;
}

/* ---- a node's own state ---- */

/* A node may lag, so its no counts only if it has more records than the last answer. */
static bool hear_no(struct answer_state *state, const struct tally_answer *answer)
{
    const struct tally_assessment no =
        assessment_of_result(&(struct tally_gate_result){.answer = answer});
    const bool is_known = state->latest.outcome == TALLY_OUTCOME_NO && !state->leased &&
                          strcmp(state->latest.reason, no.reason) == 0 &&
                          answer_state_is_stop(&state->latest) == answer_state_is_stop(&no);

    if (no.size <= state->size || needs_proof(state, &no)) {
        if (!is_known && !follows_from_files(&state->latest)) bring_forward(state);
        return false;
    }
    state->overruled = (struct tally_hash){{0}};
    take_no(state, &no, answer);
    /* The question may have changed with a yes, and a cache gets the proof of the no. */
    if (!is_known) bring_forward(state);
    return !is_known;
}

bool answer_state_hear(struct answer_state *state, const struct tally_answer *answer)
{
    if (answer->check.answer != TALLY_OK) return hear_no(state, answer);
    const struct tally_hash summary =
        lease_yes_of(&(struct tally_gate_result){.answer = answer}).answer;
    const bool changed = !hash_equal(&summary, &state->offer);

    state->offer = summary;
    state->offer_size = answer->check.size;
    if (changed && needs_check(state) &&
        (!state->leased || !hash_equal(&summary, &state->lease.yes.answer)))
        bring_forward(state);
    return false;
}

/* ---- time ---- */

uint32_t answer_state_timeout_ms(const struct answer_state *state)
{
    return state->leased ? lease_timeout_ms(&state->lease, clock_boot_ms()) : LEASE_TURN_MS;
}

/* If no confirmation has failed yet, an outage is presumed. */
static void end_lease(struct answer_state *state, struct pace pace, enum tally_err err,
                      const char *why)
{
    struct tally_assessment end = state->latest;

    if (lease_is_refusal(err))
        end = assessment_of_error(err, why);
    else if (end.outcome == TALLY_OUTCOME_YES)
        end = assessment_of_lapse(why, pace.may_fail_open);
    tally_assessment_update(&state->latest, &end, pace.max_age_ms);
    state->leased = false;
    bring_forward(state);
}

const struct tally_assessment *answer_state_read(struct answer_state *state, struct pace pace)
{
    struct tally_diag why = {""};
    uint64_t left_ms = 0;

    if (state->leased) {
        const enum tally_err err =
            lease_check(&state->lease, clock_boot_ms(), clock_wall_ms(), &left_ms, &why);

        if (err == TALLY_OK) return &state->yes;
        end_lease(state, pace, err, why.text);
    }
    /* The last yes can expire between two checks. */
    if (state->latest.outcome == TALLY_OUTCOME_OUTAGE)
        tally_assessment_update(&state->latest, &state->latest, pace.max_age_ms);
    ASSERT(state->latest.outcome != TALLY_OUTCOME_YES); /* no yes outlasts its lease */
    return &state->latest;
}
