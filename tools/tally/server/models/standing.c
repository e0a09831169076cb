#include "server/models/standing.h"

#include <string.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "client/enforcement/assessment.h"
#include "crypto/hash.h"

enum {
    CONFIRM_MS_EACH = 150, /* so a large store verifies about seven proofs in a second */
    RETRY_MS_EACH = 10,
    MISMATCHES_MAX = 3, /* a node's proof can also cause that error, so others get a turn */
};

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

static bool needs_check(const struct standing *standing)
{
    if (standing->had_yes) return true;
    if (standing->mismatches >= MISMATCHES_MAX) return false;
    if (standing->latest.outcome != TALLY_OUTCOME_NO) return true;
    return !hash_is_zero(&standing->offer) &&
           !hash_equal(&standing->offer, &standing->overruled);
}

static void plan_check(struct standing *standing, struct pace pace, uint64_t sent_ms)
{
    const uint64_t now_ms = clock_boot_ms();

    standing->earliest_ms = now_ms + LEASE_TURN_MS / LEASE_RETRY_TURNS;
    if (standing->leased)
        standing->due_ms = now_ms + confirm_pause_ms(&standing->lease, pace);
    else if (needs_check(standing))
        standing->due_ms =
            now_ms + max_u64(TALLY_ASSESS_REPEAT_MS, RETRY_MS_EACH * pace.questions);
    else
        standing->due_ms = UINT64_MAX;
    /* A question that fails slowly must not keep the others from being asked. */
    if (standing->latest.outcome != TALLY_OUTCOME_YES && standing->due_ms != UINT64_MAX)
        standing->due_ms += min_u64(now_ms - sent_ms, LEASE_TURN_MS);
}

static void bring_forward(struct standing *standing)
{
    if (needs_check(standing))
        standing->due_ms = min_u64(standing->due_ms, standing->earliest_ms);
}

void standing_doubt(struct standing *standing, bool forgets_position)
{
    if (forgets_position) standing->lease.newest = (struct lease_position){0};
    if (standing->leased) bring_forward(standing);
}

/* ---- outcomes ---- */

static void take_no(struct standing *standing, const struct tally_assessment *no)
{
    tally_assessment_update(&standing->latest, no, 0);
    standing->leased = standing->had_yes = false;
    standing->size = standing->latest.size;
    if (no->size >= standing->offer_size) standing->offer = (struct tally_hash){{0}};
}

static void take_failure(struct standing *standing, struct pace pace,
                         struct tally_assessment failure, uint64_t sent_ms)
{
    if (standing->leased) lease_fail(&standing->lease, failure.code, failure.why.text, sent_ms);
    tally_assessment_update(&standing->latest, &failure, pace.max_age_ms);
    standing->size = max_u64(standing->size, failure.size);
}

static bool take_yes(struct standing *standing, struct pace pace,
                     const struct tally_gate_result *result, uint64_t sent_ms)
{
    const struct tally_assessment yes = assessment_of_result(result);
    const struct lease_yes facts = lease_yes_of(result);
    struct lease *lease = &standing->lease;

    /* Only a first answer can come from the cache. */
    if (result->cached && (standing->had_yes || standing->latest.outcome == TALLY_OUTCOME_NO)) {
        take_failure(standing, pace, assessment_of_outage(result->warning, true), sent_ms);
        return false;
    }
    if (!standing->had_yes) {
        lease_begin(lease, &facts, pace.max_age_ms, result->cached ? &result->age_ms : NULL,
                    clock_boot_ms());
    } else if (lease_confirm(lease, &facts, sent_ms) == LEASE_REFUSED) {
        take_failure(standing, pace, assessment_of_error(TALLY_E_STALE, lease->why.text),
                     sent_ms);
        return false;
    }
    tally_assessment_update(&standing->latest, &yes, pace.max_age_ms);
    if (standing->latest.outcome != TALLY_OUTCOME_YES) return false; /* a later no came first */
    standing->yes = yes;
    standing->size = yes.size;
    standing->leased = standing->had_yes = true;
    return true;
}

/* Does a node answer yes in spite of this no? */
static bool follows_from_files(const struct tally_assessment *no)
{
    return no->code == TALLY_E_WARNING || strcmp(no->reason, "wrong_behaviour") == 0;
}

bool standing_take(struct standing *standing, struct pace pace, struct tally_assessment found,
                   const struct tally_gate_result *result, uint64_t sent_ms)
{
    bool taken = result != NULL;

    standing->checked = true;
    standing->mismatches = found.code == TALLY_E_MISMATCH ? standing->mismatches + 1 : 0;
    if (found.outcome == TALLY_OUTCOME_YES) {
        taken = result != NULL && take_yes(standing, pace, result, sent_ms);
    } else if (found.outcome == TALLY_OUTCOME_NO) {
        if (follows_from_files(&found) && found.size >= standing->offer_size)
            standing->overruled = standing->offer;
        take_no(standing, &found);
    } else {
        take_failure(standing, pace, found, sent_ms);
    }
    plan_check(standing, pace, sent_ms);
    return taken;
}

/* ---- a node's own state ---- */

/* A node may lag, so its no counts only if it has more records than the last answer. */
static bool hear_no(struct standing *standing, const struct tally_answer *answer)
{
    const struct tally_assessment no =
        assessment_of_result(&(struct tally_gate_result){.answer = answer});
    const bool is_known = standing->latest.outcome == TALLY_OUTCOME_NO && !standing->leased &&
                          strcmp(standing->latest.reason, no.reason) == 0;

    if (no.size <= standing->size) {
        if (standing->leased) bring_forward(standing);
        return false;
    }
    standing->overruled = (struct tally_hash){{0}};
    take_no(standing, &no);
    /* The question may have changed with a yes, and a cache gets the proof of the no. */
    if (!is_known) standing->due_ms = min_u64(standing->due_ms, standing->earliest_ms);
    return !is_known;
}

bool standing_hear(struct standing *standing, const struct tally_answer *answer)
{
    if (answer->check.answer != TALLY_OK) return hear_no(standing, answer);
    const struct tally_hash summary =
        lease_yes_of(&(struct tally_gate_result){.answer = answer}).answer;
    const bool changed = !hash_equal(&summary, &standing->offer);

    standing->offer = summary;
    standing->offer_size = answer->check.size;
    if (changed && (!standing->leased || !hash_equal(&summary, &standing->lease.yes.answer)))
        bring_forward(standing);
    return false;
}

/* ---- time ---- */

/* If no confirmation has failed yet, the nodes have only been silent. */
static void end_lease(struct standing *standing, struct pace pace, enum tally_err err,
                      const char *why)
{
    struct tally_assessment end = standing->latest;

    if (err == TALLY_E_ACCESS)
        end = assessment_of_error(err, why);
    else if (end.outcome == TALLY_OUTCOME_YES)
        end = assessment_of_outage(why, pace.has_cache);
    tally_assessment_update(&standing->latest, &end, pace.max_age_ms);
    standing->leased = false;
    bring_forward(standing);
}

const struct tally_assessment *standing_read(struct standing *standing, struct pace pace)
{
    struct tally_diag why = {""};
    uint64_t left_ms = 0;

    if (standing->leased) {
        const enum tally_err err =
            lease_check(&standing->lease, clock_boot_ms(), clock_wall_ms(), &left_ms, &why);

        if (err == TALLY_OK) return &standing->yes;
        end_lease(standing, pace, err, why.text);
    }
    /* The last yes can expire between two checks. */
    if (standing->latest.outcome == TALLY_OUTCOME_OUTAGE)
        tally_assessment_update(&standing->latest, &standing->latest, pace.max_age_ms);
    return &standing->latest;
}
