/* Answers a question during an outage, from the cache and from the nodes' own state.
 *
 * Invariant: the cache gives no yes while a reachable node has a no in a later state. A node
 * without a quorum can neither confirm nor prove an answer, so its yes counts for nothing. It
 * may also lag, so its no counts only if it has more records than the cached proof. A node
 * that is too old to be asked may have such a no, so the cache does not answer beside it. */
#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "gate/check/cache.h"
#include "gate/check/gate_internal.h"
#include "governance/eligibility/mismatch.h"

/* What the nodes answered from their own state. */
struct own_states {
    struct gate_reply no;   /* the one with the most records */
    uint64_t mismatch_size; /* the most records of a node that warned of a mismatch */
};

static void take_answer(void *context, const struct tally_answer *answer)
{
    struct own_states *states = context;
    const struct tally_answer *no = states->no.answer;
    const bool is_newer = no == NULL || answer->check.size > no->check.size;

    if (mismatch_is_warned(answer))
        states->mismatch_size = max_u64(states->mismatch_size, answer->check.size);
    if (answer->check.answer == TALLY_OK || !is_newer) {
        states->no.free(answer);
        return;
    }
    gate_reply_free(&states->no);
    states->no.answer = answer;
}

/* Returns true if a node's no replaces the cached answer, which may be NULL.
 *
 * A cached no usually stays, because it is verified. But callers let an unknown base model run,
 * and a revocation must reach the other environments. If the cache has no answer, nothing shows
 * whether the node lags, so only a revocation counts, which is meant to be final. */
static bool overrules(const struct tally_answer *no, const struct gate_result *cached)
{
    if (no == NULL) return false;
    if (cached == NULL) return no->check.answer == TALLY_E_REVOKED;
    const struct tally_check_result *before = &cached->answer.check;
    const bool is_same = no->check.answer == before->answer &&
                         cache_scope_of(no) == cache_scope_of(&cached->answer);

    if (no->check.size <= before->size || is_same) return false;
    return before->answer == TALLY_OK || before->answer == TALLY_E_ABSENT ||
           cache_scope_of(no) == CACHE_EVERYWHERE;
}

/* Returns true if a strict check would accept the cached yes, but not that of a node. */
static bool hides_mismatch(const struct own_states *states, const struct gate_result *cached)
{
    if (cached == NULL || !cached->question.strict) return false;
    if (!gate_is_yes(cached) || mismatch_is_warned(&cached->answer)) return false;
    return states->mismatch_size > cached->answer.check.size;
}

static enum tally_err take_no(const struct cache *cache, struct gate_reply *no,
                              struct gate_result **ret_result, struct tally_diag *diag)
{
    ASSERT(no->answer->check.answer !=
           TALLY_OK); /* a yes from this source counts for nothing */
    const enum tally_err err =
        cache_forget(cache, no->answer->check.environment, cache_scope_of(no->answer), diag);

    if (err != TALLY_OK) return err;
    return gate_result_of_reply(cache->question, no, TALLY_E_PROOF,
                                "a node reported this no from its own state during an outage",
                                ret_result);
}

enum tally_err gate_answer_in_outage(struct cluster cluster, const struct cache *cache,
                                     const char *outage, struct gate_seen *seen,
                                     struct gate_result **ret_result, struct tally_diag *diag)
{
    struct own_states states = {.no.free = cluster.calls->free_result};
    struct gate_result *cached = NULL;

    /* The nodes come first, because a cached yes can end while they are asked. */
    struct tally_diag unasked = {""};
    const enum tally_err polled =
        cluster.calls->poll_nodes == NULL
            ? TALLY_E_TIMEOUT
            : cluster.calls->poll_nodes(cluster.client, cache->question, take_answer, &states,
                                        &unasked);
    enum tally_err err = cache_load(cache, outage, &cached, diag);

    seen->response = polled != TALLY_E_TIMEOUT;
    if (overrules(states.no.answer, cached)) {
        seen->no = true;
        err = take_no(cache, &states.no, ret_result, diag);
    } else if (hides_mismatch(&states, cached)) {
        seen->no = true;
        err = cache_forget(cache, NULL, CACHE_ONE_ENVIRONMENT, diag);
        if (err == TALLY_OK) err = cache_load(cache, outage, ret_result, diag);
    } else if (polled == TALLY_E_LEVEL) {
        err = fail(diag, polled, "%s", unasked.text);
    } else if (err == TALLY_OK) {
        *ret_result = cached;
        cached = NULL;
    }
    gate_result_free(cached);
    gate_reply_free(&states.no);
    return err;
}
