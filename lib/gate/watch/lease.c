#include "gate/watch/lease.h"

#include <stdckdint.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "crypto/hash.h"
#include "formats/receipt/receipt.h"
#include "formats/record/proof_extra.h"

static uint64_t sum_u64(uint64_t a, uint64_t b)
{
    uint64_t sum;

    return ckd_add(&sum, a, b) ? UINT64_MAX : sum;
}

/* ---- notes ---- */

bool lease_take_note(struct lease *lease, struct tally_diag *ret_note)
{
    if (lease->notes_count == 0) return false;
    if (ret_note != NULL) *ret_note = lease->notes[0];
    memmove(lease->notes, lease->notes + 1, --lease->notes_count * sizeof lease->notes[0]);
    return true;
}

void lease_note(struct lease *lease, const char *what, const char *why)
{
    if (lease->notes_count == LEASE_NOTES_MAX) (void)lease_take_note(lease, NULL);
    tally_diag_set(&lease->notes[lease->notes_count++], "%s%s%s", what,
                   why[0] == '\0' ? "" : ": ", why);
}

/* ---- answers ---- */

static void summarise(struct tally_hash *summary, const char *text, uint64_t number)
{
    const struct {
        struct tally_hash before;
        uint64_t number;
    } input = {*summary, number};

    hash_tagged(text, &input, sizeof input, summary);
}

static struct tally_hash summary_of(const struct tally_answer *answer)
{
    struct tally_hash summary = {{0}};

    summarise(&summary, answer->check.version, answer->valid_until_ms);
    for (size_t i = 0; i < answer->warnings_count; i++)
        summarise(&summary, answer->warnings[i].type, answer->warnings[i].index);
    return summary;
}

static bool is_large(const struct proof_extra *extra)
{
    size_t size = extra->map_proof.size;

    for (uint32_t i = 0; i < extra->shown_count; i++)
        size += proof_extra_entry_size(&extra->shown[i]);
    return proof_extra_check_limit(PROOF_LIMIT_SMALL, extra->shown_count, size, NULL) !=
           TALLY_OK;
}

struct lease_yes lease_yes_of(const struct tally_gate_result *yes)
{
    const struct tally_answer *answer = yes->answer;
    struct lease_yes to = {.proven = yes->status != NULL,
                           .valid_until_ms = answer->valid_until_ms};

    ASSERT(answer->check.answer == TALLY_OK); /* a lease never looks at the answer again */
    to.position.size = answer->check.size;
    if (to.proven)
        to.position = (struct lease_position){receipt_recovered_ms(yes->status->receipt),
                                              yes->status->receipt->size};
    to.large = to.proven && is_large(receipt_extra(yes->status->receipt));
    to.summary = to.answer = summary_of(answer);
    summarise(&to.summary, "verified", yes->verified);
    return to;
}

void lease_begin(struct lease *lease, const struct lease_yes *yes, uint64_t max_age_ms,
                 const uint64_t *cached_age_ms, uint64_t now_ms)
{
    const uint64_t age_ms = cached_age_ms == NULL ? 0 : min_u64(*cached_age_ms, max_age_ms);

    *lease = (struct lease){.max_age_ms = max_age_ms,
                            .until_ms = sum_u64(now_ms, max_age_ms - age_ms),
                            .yes = *yes,
                            .newest = yes->proven ? yes->position : (struct lease_position){0},
                            .troubled = cached_age_ms != NULL,
                            .unchanged = cached_age_ms == NULL};
}

static bool is_older(struct lease_position a, struct lease_position b)
{
    return a.recovered_ms != b.recovered_ms ? a.recovered_ms < b.recovered_ms : a.size < b.size;
}

enum lease_news lease_confirm(struct lease *lease, const struct lease_yes *yes,
                              uint64_t sent_ms)
{
    const bool changed = memcmp(&yes->summary, &lease->yes.summary, sizeof yes->summary) != 0;

    if (yes->proven && is_older(yes->position, lease->newest)) {
        lease_fail(lease, TALLY_E_STALE,
                   "a node's status proof is older than one that was already verified; the "
                   "node is withholding newer records, or was replaced in a recovery",
                   sent_ms);
        return LEASE_REFUSED;
    }
    if (yes->proven) lease->newest = yes->position;
    if (lease->troubled) lease_note(lease, "the yes is confirmed again", "");
    lease->yes = *yes;
    lease->until_ms = sum_u64(sent_ms, lease->max_age_ms);
    lease->failure = TALLY_OK;
    lease->troubled = lease->outage_told = false;
    lease->unchanged = true;
    return changed ? LEASE_CHANGED : LEASE_SAME;
}

/* The failure of the highest rank is reported. A caller may answer a timeout from its cache,
 * so a timeout must hide no other failure. */
static int rank(enum tally_err err)
{
    return err == TALLY_OK || err == TALLY_E_TIMEOUT ? 0 : lease_is_refusal(err) ? 2 : 1;
}

/* Every outage gives one note. One faulty node fails once in each round, so its notes are
 * limited by time. */
void lease_fail(struct lease *lease, enum tally_err err, const char *why, uint64_t sent_ms)
{
    uint64_t *quiet_until_ms = &lease->quiet_until_ms[(size_t)err % LEASE_FAILURE_KINDS];
    const bool outage = err == TALLY_E_TIMEOUT || err == TALLY_E_BUSY;

    ASSERT(err != TALLY_OK); /* a lapse without a failure counts as an outage */
    if (why[0] == '\0') why = tally_err_text(err);
    if (lease_is_refusal(err))
        lease->until_ms = min_u64(lease->until_ms, sent_ms + LEASE_REFUSED_MS);
    const enum tally_err failure = outage ? TALLY_E_TIMEOUT : err;

    if (rank(failure) >= rank(lease->failure)) {
        lease->failure = failure;
        tally_diag_set(&lease->why, "%s", why);
    }
    if (outage ? lease->outage_told : sent_ms < *quiet_until_ms) return;
    lease->outage_told |= outage;
    *quiet_until_ms = sent_ms + LEASE_REPEAT_MS;
    lease->troubled = true;
    lease_note(lease, "cannot confirm the yes", why);
}

void lease_hear(struct lease *lease, const struct tally_answer *answer)
{
    const struct tally_hash heard =
        answer == NULL ? (struct tally_hash){{0}} : summary_of(answer);

    if (answer == NULL || !hash_equal(&heard, &lease->yes.answer)) lease->unchanged = false;
}

bool lease_is_due(const struct lease *lease, uint64_t now_ms)
{
    return !lease->yes.large || !lease->unchanged || lease->failure != TALLY_OK ||
           now_ms + LEASE_TURN_MS + lease->max_age_ms / 2 >= lease->until_ms;
}

bool lease_precedes(const struct lease *lease, uint64_t size)
{
    return size > (lease->newest.size != 0 ? lease->newest.size : lease->yes.position.size);
}

/* ---- time ---- */

enum tally_err lease_check(const struct lease *lease, uint64_t now_ms, uint64_t wall_ms,
                           uint64_t *ret_left_ms, struct tally_diag *diag)
{
    const uint64_t valid_until_ms = lease->yes.valid_until_ms;
    const uint64_t end_ms =
        valid_until_ms == 0 ? UINT64_MAX : sum_u64(valid_until_ms, LEASE_GRACE_MS);

    if (wall_ms >= end_ms)
        return fail(diag, TALLY_E_STALE,
                    "the yes has expired by this machine's clock, and no node has "
                    "confirmed a renewal; check the approval, the clock and the nodes");
    if (now_ms >= lease->until_ms) {
        const bool failed = lease->failure != TALLY_OK;

        if (lease_is_refusal(lease->failure))
            tally_diag_set(diag, "the yes cannot be confirmed: %s", lease->why.text);
        else
            tally_diag_set(diag, "the yes was not confirmed within the maximum age of %g s: %s",
                           (double)lease->max_age_ms / 1000,
                           failed ? lease->why.text : "no node responded in time");
        return failed ? lease->failure : TALLY_E_TIMEOUT;
    }
    *ret_left_ms = min_u64(end_ms - wall_ms, lease->until_ms - now_ms);
    return TALLY_OK;
}

/* Turns get shorter towards the end of the yes, so that a late renewal is seen in time. */
uint32_t lease_turn_ms(const struct lease *lease, uint64_t wall_ms)
{
    const uint64_t end_ms = lease->yes.valid_until_ms;
    uint64_t turn_ms = min_u64(LEASE_TURN_MS, lease->max_age_ms / 3);

    if (lease->failure != TALLY_OK) turn_ms /= LEASE_RETRY_TURNS;
    if (end_ms != 0) turn_ms = min_u64(turn_ms, (end_ms - min_u64(wall_ms, end_ms)) / 2);
    return turn_ms < LEASE_TURN_MS_MIN ? LEASE_TURN_MS_MIN : (uint32_t)turn_ms;
}

uint32_t lease_timeout_ms(const struct lease *lease, uint64_t now_ms)
{
    enum { MARGIN_MS = 250, USEFUL_MS = 500 }; /* a shorter call would fail on a sound node */

    if (lease->failure != TALLY_OK || lease->until_ms < now_ms + USEFUL_MS + MARGIN_MS)
        return LEASE_TURN_MS;
    return (uint32_t)min_u64(lease->until_ms - now_ms - MARGIN_MS, LEASE_TURN_MS);
}
