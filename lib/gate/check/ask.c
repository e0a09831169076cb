/* Asks the nodes whether an artifact may run, and verifies the answer.
 *
 * Invariant: a yes is verified only if a recent status proof of it satisfies the whole trust
 * file, and follows the stops that this process knows. Whether an unverified yes is acceptable
 * depends on the gate and the trust file alone, and never on what a node says. A no needs no
 * proof.
 *
 * A call consists of rounds. Each asks a node again, so a revocation ends any wait. An answer
 * that is acceptable but unverified becomes the fallback, which the call returns only if no
 * later round does better. After a node's no, later rounds only look for its proof.
 *
 * A caller may take a timeout for an outage. A call that ends in one therefore reports an
 * objection if a node or a tile server has failed in any other way. */
#include <poll.h>
#include <string.h>
#include <tally/status.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "client/perform.h"
#include "client/reach.h"
#include "client/read/cluster.h"
#include "formats/event/feature.h"
#include "formats/note/trust.h"
#include "formats/receipt/receipt.h"
#include "formats/receipt/trust_chain.h"
#include "gate/check/cache.h"
#include "gate/check/gate_internal.h"
#include "gate/check/known_stops.h"
#include "gate/check/result.h"
#include "gate/check/witnessed.h"
#include "governance/eligibility/mismatch.h"

/* ---- the state of a call --------------------------------------------------------------- */

enum {
    PAUSE_MS_FIRST = 10, /* between rounds; it doubles each time */
    PAUSE_MS_MAX = 1000,
    ROUND_MS_MIN = 250,    /* a round starts only if this much time is left */
    PROOF_MS = 3000,       /* so that a stalled checkpoint does not delay the node's no */
    FETCH_MS_MAX = 5000,   /* the same for a stalled tile server */
    PATIENCE_MS = 1000,    /* for the slower tile servers; each round adds as much */
    NO_FETCH_MS = 1000,    /* the time spent on a witnessed proof of the node's no */
    COSIGN_MS = 2500,      /* for missing cosignatures, which normally take one round trip */
    COSIGN_SHORT_MS = 600, /* the same if the answer counts without them */
    ROUNDS_STALE = 5,      /* another node may have a newer proof */
    ROUNDS_LINKS = 9,      /* another node may prove a change of the members */
};

/* The state of a call in progress. */
struct asking {
    struct cluster cluster;
    const struct tally_gate *gate;
    struct bytes file;         /* the trust file */
    struct trust_chain *chain; /* shared with the memo, so it must not change */
    const struct trust *trust; /* its parsed form */
    const struct tally_question *asked;
    struct gate_seen *seen;
    bool brief;               /* an earlier call waited in vain, so this one only asks a node */
    bool keeps_proof;         /* the caller stores the proof */
    bool lenient;             /* an unverified yes is acceptable */
    bool lacks_quorum;        /* the last proof from a node lacked cosignatures of members */
    struct proof_terms terms; /* of the next round */
    uint32_t max_age_ms;      /* of a proof */
    uint64_t deadline_ms;
    uint64_t cosign_until_ms; /* the end of the wait for cosignatures; 0: it has not begun */
    struct gate_result *fallback; /* the last unverified answer that is acceptable, or NULL */
};

struct round {
    uint32_t number; /* counted from 1 */
    struct gate_reply reply;
    struct gate_result *result; /* first that of the node's proof, if it has a valid one */
    enum tally_err defect;      /* why the node's proof does not verify its answer */
    bool sent_proof;
    bool tolerated;      /* its answer became the fallback */
    uint32_t rounds_max; /* how many rounds the error of this round deserves */
    struct tally_diag why;
};

static uint32_t left_ms(const struct asking *asking, uint32_t limit_ms)
{
    const uint64_t now_ms = clock_monotonic_ms();
    const uint64_t left = now_ms < asking->deadline_ms ? asking->deadline_ms - now_ms : 1;

    return left < limit_ms ? (uint32_t)left : limit_ms;
}

/* ---- a yes that contradicts the trust file --------------------------------------------- */

/* No gate accepts such a yes, but some accept one that only cannot be verified. */

/* Checks that a node which sent no proof belongs to the file's ledger. Errors:
 * TALLY_E_WRONG_LEDGER, TALLY_E_SIGNATURE, TALLY_E_MALFORMED, and those of the client. */
static enum tally_err check_node_ledger(struct cluster cluster, const struct trust *trust,
                                        struct tally_diag *diag)
{
    const struct tally_status_result *status = NULL;
    struct trust_checkpoint found;
    struct tally_diag why = {""};
    enum tally_err err = cluster.calls->status(cluster.client, &status, diag);

    if (err != TALLY_OK) return err;
    if (memcmp(status->ledger_id, trust->ledger_id.bytes, TALLY_HASH_BYTES) != 0) {
        err = fail(&why, TALLY_E_WRONG_LEDGER, "the node belongs to another ledger than %.160s",
                   trust_origin(trust));
    } else if (status->checkpoint.size > 0) {
        err = trust_check_later(trust, status->checkpoint.data, status->checkpoint.size, &found,
                                &why);
    }
    cluster.calls->free_result(status);
    if (err == TALLY_OK || err == TALLY_E_QUORUM) return TALLY_OK;
    return fail(diag, err, "%s", why.text);
}

/* Does the question ask for more than the first feature level with status proofs can prove? */
static bool needs_later_level(const struct tally_question *question)
{
    return question->strict || question->base_root != NULL || question->weights_count > 0;
}

/* Returns an error if the round's yes contradicts the file. That is either its defect, and
 * `why` is unchanged, or TALLY_E_STALE or TALLY_E_PROOF. */
static enum tally_err find_contradiction(const struct asking *asking, struct round *round)
{
    const struct trust *trust = asking->trust;
    struct tally_diag *diag = &round->why;

    if (trust->expires_s != 0 && clock_wall_ms() / 1000 >= trust->expires_s)
        return fail(diag, TALLY_E_STALE,
                    "the trust file has expired; ask the ledger's operator for a new copy");
    if (round->result != NULL && gate_predates_trust_file(asking->chain, round->result))
        return fail(diag, TALLY_E_STALE,
                    "the status proof is older than the checkpoint in the "
                    "trust file; the node is withholding newer records");
    if (round->result != NULL && !trust_needs_outsiders(trust)) {
        const enum tally_err err = known_stops_check(round->result, diag);

        if (err != TALLY_OK) return err;
    }
    switch (round->defect) {
    case TALLY_OK:
    case TALLY_E_QUORUM:
    case TALLY_E_STALE:
    case TALLY_E_TOO_LARGE:
    case TALLY_E_TIMEOUT:
    case TALLY_E_BUSY:
        return TALLY_OK;
    case TALLY_E_LEVEL: /* members have TLS keys only at levels that have status proofs */
        if (round->sent_proof || trust->tls_count == 0) return TALLY_OK;
        if (needs_later_level(asking->asked)) return TALLY_OK;
        return fail(diag, TALLY_E_PROOF,
                    "the node sent no status proof, although the trust file is "
                    "of a feature level that has them; check the node's URL, "
                    "and report this to the ledger's operator");
    default:
        return round->defect;
    }
}

/* ---- the node -------------------------------------------------------------------------- */

static enum tally_err ask_node(const struct asking *asking, bool proof, uint32_t limit_ms,
                               struct gate_reply *reply, struct tally_diag *diag)
{
    const struct cluster cluster = asking->cluster;
    struct tally_question question = *asking->asked;
    const struct tally_answer *answer = NULL;
    enum tally_err err;

    question.check.proof = proof;
    cluster_set_terms(cluster, (struct client_terms){left_ms(asking, limit_ms), true});
    if (proof && cluster.calls->answer_proven != NULL)
        err = cluster.calls->answer_proven(cluster.client, &question, asking->terms, &answer,
                                           diag);
    else
        err = cluster.calls->answer(cluster.client, &question, &answer, diag);
    if (err != TALLY_OK) return err;
    gate_reply_free(reply);
    *reply = (struct gate_reply){answer, cluster.calls->free_result};
    return TALLY_OK;
}

static enum tally_err no_proof(struct tally_diag *diag)
{
    return fail(diag, TALLY_E_LEVEL, "the node that answered sent no status proof");
}

/* Later rounds allow more time for a proof, unless the call can do without it. */
static uint32_t proof_ms(const struct asking *asking, const struct round *round)
{
    const uint64_t now_ms = clock_monotonic_ms();

    if (asking->cosign_until_ms != 0)
        return asking->cosign_until_ms > now_ms ? (uint32_t)(asking->cosign_until_ms - now_ms)
                                                : 1;
    if (round->number == 1) return left_ms(asking, 2 * PROOF_MS) / 2 + 1;
    return asking->lenient ? PROOF_MS / 3 : round->number * PROOF_MS;
}

/* Gets the node's answer, and a proof if the node can make one now. */
static enum tally_err get_reply(const struct asking *asking, struct round *round)
{
    struct tally_diag why = {""};
    enum tally_err err = ask_node(asking, true, proof_ms(asking, round), &round->reply, &why);

    round->sent_proof = err == TALLY_OK && round->reply.answer->check.proof.size > 0;
    if (round->sent_proof) return TALLY_OK;
    if (err == TALLY_OK) err = no_proof(&why);
    const bool not_now = err == TALLY_E_TIMEOUT || err == TALLY_E_BUSY;

    round->defect = err;
    round->why = why;
    if (not_now && asking->cosign_until_ms != 0) return TALLY_E_TIMEOUT;
    if (!not_now && !gate_is_unprovable(err)) return err;
    if (not_now) tally_diag_set(&round->why, "no node sent a status proof: %.220s", why.text);
    if (round->reply.answer != NULL) return TALLY_OK;
    err = ask_node(asking, false, UINT32_MAX, &round->reply, &why);
    /* A timeout must not hide the refusal, because a cache would then answer. */
    if (err == TALLY_E_TIMEOUT && asking->keeps_proof && round->defect != err)
        return round->defect;
    if (err != TALLY_OK) round->why = why;
    return err;
}

/* ---- one round ------------------------------------------------------------------------- */

static struct bytes proof_of(const struct gate_reply *reply)
{
    return bytes_of(reply->answer->check.proof.data, reply->answer->check.proof.size);
}

static void verify_reply(const struct asking *asking, struct round *round)
{
    struct tally_diag why = {""};

    round->defect = gate_result_of_proof(asking->asked, round->reply.answer, asking->file,
                                         cluster_trust_memo(asking->cluster),
                                         proof_of(&round->reply), &round->result, &round->why);
    if (round->defect != TALLY_OK) return;
    round->defect = tally_status_check_age(round->result->status, clock_wall_ms(),
                                           asking->max_age_ms, &why);
    if (round->defect == TALLY_OK) {
        /* A yes that precedes a stop is not merely unverified; see find_contradiction(). */
        if (gate_is_yes(round->result)) return;
        round->defect = known_stops_check(round->result, &round->why);
        if (round->defect != TALLY_OK)
            gate_result_doubt(round->result, round->defect, round->why.text);
        return;
    }
    tally_diag_set(&round->why,
                   "%.150s; either the node is withholding newer records, or this machine's "
                   "clock is wrong",
                   why.text);
    gate_result_doubt(round->result, round->defect, round->why.text);
}

static void replace_result(struct round *round, struct gate_result *result)
{
    gate_result_free(round->result);
    round->result = result;
}

static enum tally_err fetch_witnessed(const struct asking *asking, const struct round *round,
                                      uint32_t limit_ms, struct gate_result **ret_result,
                                      struct tally_diag *diag)
{
    struct witnessed_query query = {
        .file = asking->file,
        .trust = asking->trust,
        .asked = asking->asked,
        .reply = round->reply.answer,
        .proves_endpoint =
            round->result != NULL
                ? level_has(round->result->status->feature_level, FEATURE_ENDPOINT_INDEX)
                : asking->trust->needs_proofs,
        .max_age_ms = asking->max_age_ms,
        .timeout_ms = left_ms(asking, limit_ms),
        .patience_ms = left_ms(asking, 2 * round->number * PATIENCE_MS) / 2,
    };

    if (asking->cluster.calls == &cluster_client_calls && asking->cluster.client != NULL)
        query.certificate = reach_certificate(client_reach(asking->cluster.client));
    const enum tally_err err = witnessed_fetch(&query, asking->seen, ret_result, diag);

    if (err != TALLY_E_PROOF || query.proves_endpoint || asking->asked->check.endpoint == NULL)
        return err;
    /* The ledger may be of a higher level than the node has shown. */
    query.proves_endpoint = true;
    query.timeout_ms = left_ms(asking, limit_ms);
    return witnessed_fetch(&query, asking->seen, ret_result, diag);
}

/* A trust file can require more cosignatures than the nodes wait for before they publish a
 * checkpoint. On a busy ledger every new proof lacks them, so later rounds ask the node to
 * wait. */
static void await_cosignatures(struct asking *asking, struct round *round, uint32_t wait_ms)
{
    asking->terms.cosignatures_min = trust_members_needed(asking->trust);
    if (asking->cosign_until_ms == 0) asking->cosign_until_ms = clock_monotonic_ms() + wait_ms;
    if (clock_monotonic_ms() < asking->cosign_until_ms) round->rounds_max = UINT32_MAX;
}

/* After a no, later rounds only look for its proof. */
static bool has_no(const struct asking *asking)
{
    return asking->fallback != NULL && !gate_is_yes(asking->fallback);
}

static void keep_fallback(struct asking *asking, struct round *round,
                          struct gate_result *result)
{
    ASSERT(IMPLIES(gate_is_yes(result), asking->lenient));
    ASSERT(IMPLIES(gate_is_yes(result), !has_no(asking))); /* a node's no is final */
    gate_result_free(asking->fallback);
    asking->fallback = result;
    round->tolerated = true;
}

static enum tally_err take_unproven_no(struct asking *asking, struct round *round)
{
    struct gate_result *no = NULL;
    const enum tally_err err =
        gate_result_of_reply(asking->asked, &round->reply, round->defect, round->why.text, &no);

    ASSERT(IMPLIES(err == TALLY_OK, !gate_is_yes(no)));
    if (err != TALLY_OK || round->defect != TALLY_E_QUORUM) {
        round->result = no;
        return err;
    }
    await_cosignatures(asking, round, asking->keeps_proof ? COSIGN_MS : COSIGN_SHORT_MS);
    keep_fallback(asking, round, no);
    return TALLY_E_QUORUM;
}

/* The node's no is final, so it must not carry a proof from which a caller computes a yes. If
 * the witnesses have seen the same no, their proof is more useful, because it verifies offline.
 * A gate with a cache needs the node's proof, which dates the no correctly. */
static enum tally_err take_no(struct asking *asking, struct round *round)
{
    struct gate_result *witnessed = NULL;

    asking->seen->no = true;
    if (round->result != NULL && gate_is_yes(round->result)) {
        replace_result(round, NULL);
        round->defect = TALLY_E_PROOF;
        tally_diag_set(&round->why, "the node answered no, but sent a status proof of a yes; "
                                    "report this to the ledger's operator");
    }
    if (round->result == NULL) return take_unproven_no(asking, round);
    if (!asking->asked->check.proof || !trust_needs_outsiders(asking->trust) ||
        asking->gate->cache != NULL ||
        fetch_witnessed(asking, round, NO_FETCH_MS, &witnessed, NULL) != TALLY_OK)
        return TALLY_OK;
    if (strcmp(witnessed->answer.reason, round->result->answer.reason) == 0)
        replace_result(round, witnessed);
    else
        gate_result_free(witnessed);
    return TALLY_OK;
}

/* Returns true if the node's answer or its proof says that the artifact is not deployed. */
static bool node_warns_of_mismatch(const struct round *round)
{
    if (mismatch_is_warned(round->reply.answer)) return true;
    return round->result != NULL && mismatch_is_warned(&round->result->answer);
}

static enum tally_err take_witnessed_yes(const struct asking *asking, struct round *round)
{
    const struct cache cache = {asking->gate, asking->asked};
    const struct tally_diag defect = round->why;
    struct gate_result *witnessed = NULL;
    struct tally_diag why = {"the tile server did not answer"};
    const enum tally_err err =
        asking->brief ? TALLY_E_TIMEOUT
                      : fetch_witnessed(asking, round, FETCH_MS_MAX, &witnessed, &why);

    round->why = why;
    if (err == TALLY_E_TIMEOUT && round->defect != TALLY_OK && round->defect != err)
        tally_diag_set(&round->why, "%.120s; also, %s", defect.text, why.text);
    if (err == TALLY_OK || err == TALLY_E_QUORUM || err == TALLY_E_STALE ||
        err == TALLY_E_TIMEOUT)
        round->rounds_max = UINT32_MAX;
    if (err != TALLY_OK) return err;
    replace_result(round, witnessed);
    if (!gate_is_yes(witnessed)) {
        if (witnessed->answer.check.size > round->reply.answer->check.size) return TALLY_OK;
        return witnessed_not_yet(asking->trust, "the newest cosigned checkpoint says no",
                                 &round->why);
    }
    if (gate_predates_trust_file(asking->chain, witnessed))
        return witnessed_not_yet(
            asking->trust, "the newest cosigned checkpoint is older than the trust file's",
            &round->why);
    if (asking->gate->cache != NULL && cache_is_reversed(&cache, witnessed))
        return witnessed_not_yet(asking->trust,
                                 "the newest cosigned checkpoint is older than a cached no",
                                 &round->why);
    if (known_stops_check(witnessed, NULL) != TALLY_OK)
        return witnessed_not_yet(asking->trust,
                                 "the newest cosigned checkpoint is older than a verified stop",
                                 &round->why);
    if (asking->asked->strict &&
        mismatch_is_warned(&witnessed->answer) != mismatch_is_warned(round->reply.answer))
        return witnessed_not_yet(asking->trust,
                                 "the tile server disagrees on whether it is deployed there",
                                 &round->why);
    if (!asking->keeps_proof) gate_result_add_details(witnessed, &round->reply);
    return TALLY_OK;
}

/* Keeps a yes whose proof has a defect that the gate tolerates, in case no round does better.
 * Returns the defect. */
static enum tally_err take_unverified_yes(struct asking *asking, struct round *round)
{
    const enum tally_err defect = round->defect;
    const struct bytes proof = proof_of(&round->reply);
    struct gate_result *yes = NULL;
    enum tally_err err = TALLY_OK;

    if (defect == TALLY_E_QUORUM)
        await_cosignatures(asking, round, asking->lenient ? COSIGN_SHORT_MS : COSIGN_MS);
    if (defect == TALLY_E_STALE) round->rounds_max = ROUNDS_STALE;
    if (defect == TALLY_E_TIMEOUT || defect == TALLY_E_BUSY)
        round->rounds_max = asking->lenient ? 2 : UINT32_MAX;
    if (!asking->lenient) return defect;
    if (asking->keeps_proof && !round->sent_proof) return defect; /* there is none to keep */
    cluster_set_terms(asking->cluster,
                      (struct client_terms){left_ms(asking, UINT32_MAX), false});
    if (!round->sent_proof)
        err = check_node_ledger(asking->cluster, asking->trust, &round->why);
    if (err == TALLY_OK)
        err = gate_result_of_reply(asking->asked, &round->reply, defect, round->why.text, &yes);
    if (err == TALLY_OK && asking->keeps_proof) err = gate_result_keep_proof(yes, proof);
    if (err != TALLY_OK) {
        gate_result_free(yes);
        round->rounds_max = 1;
        return err;
    }
    keep_fallback(asking, round, yes);
    return defect;
}

/* A proof of feature level 3 names no inputs and at most one warning, so the node adds them. */
static enum tally_err add_legacy_details(struct asking *asking, struct round *round)
{
    if (ask_node(asking, false, PROOF_MS, &round->reply, NULL) != TALLY_OK) return TALLY_OK;
    if (round->reply.answer->check.answer == TALLY_OK) {
        gate_result_add_details(round->result, &round->reply);
        return TALLY_OK;
    }
    replace_result(round, NULL);
    round->defect =
        fail(&round->why, TALLY_E_STALE, "the answer changed after its proof was made");
    return take_no(asking, round);
}

static enum tally_err take_yes(struct asking *asking, struct round *round)
{
    enum tally_err err = find_contradiction(asking, round);

    asking->seen->yes = true;
    /* A strict check refuses this yes, so the cache must not answer if the call fails. */
    if (asking->asked->strict && node_warns_of_mismatch(round)) asking->seen->mismatch = true;
    if (err == TALLY_E_SIGNATURE) round->rounds_max = ROUNDS_LINKS;
    if (err == TALLY_E_STALE) round->rounds_max = ROUNDS_STALE;
    if (err != TALLY_OK) return err;
    if (trust_needs_outsiders(asking->trust))
        err = take_witnessed_yes(asking, round);
    else if (round->defect != TALLY_OK)
        return take_unverified_yes(asking, round);
    else if (!level_has(round->result->status->feature_level, FEATURE_COMPLETE_STATUS_PROOFS) &&
             !asking->keeps_proof)
        err = add_legacy_details(asking, round);
    if (err != TALLY_OK || !gate_is_yes(round->result)) return err;
    if (round->result->public.verified || !asking->trust->needs_proofs) return TALLY_OK;
    /* The proof is valid, but it does not cover the whole question. */
    round->rounds_max = 1;
    round->why = round->result->unverified;
    return round->result->defect;
}

/* Returns true if the node's answer or its proof is a no. */
static bool node_says_no(const struct round *round)
{
    if (round->reply.answer->check.answer != TALLY_OK) return true;
    return round->result != NULL && !gate_is_yes(round->result);
}

static enum tally_err run_round(struct asking *asking, struct round *round)
{
    const enum tally_err err = get_reply(asking, round);

    if (err != TALLY_OK) return err;
    if (round->sent_proof) verify_reply(asking, round);
    if (round->defect == TALLY_E_WRONG_LEDGER) return round->defect;
    if (node_says_no(round)) return take_no(asking, round);
    return has_no(asking) ? TALLY_E_STALE : take_yes(asking, round);
}

/* ---- the call -------------------------------------------------------------------------- */

/* Records a defect of the node's reply that the round's timeout would hide. A new proof often
 * lacks cosignatures for a moment, so that counts only if no later round gets them. */
static void note_hidden_defect(struct asking *asking, const struct round *round)
{
    if (round->sent_proof) asking->lacks_quorum = round->defect == TALLY_E_QUORUM;
    if (round->defect == TALLY_E_QUORUM)
        asking->terms.cosignatures_min = trust_members_needed(asking->trust);
    else if (round->defect != TALLY_OK && round->defect != TALLY_E_TIMEOUT)
        asking->seen->objection = true;
}

/* A timeout does not replace the error of an earlier round: the deadline may have caused it,
 * and it would let a caller answer from its cache. */
static enum tally_err run_rounds(struct asking *asking, struct gate_result **ret_result,
                                 struct tally_diag *diag)
{
    enum tally_err reported = TALLY_OK;
    uint32_t pause_ms = PAUSE_MS_FIRST;

    for (uint32_t number = 1;; number++) {
        struct round round = {.number = number, .rounds_max = 1};
        const bool objected = asking->seen->objection;
        const enum tally_err err = run_round(asking, &round);

        if (err == TALLY_E_TIMEOUT) note_hidden_defect(asking, &round);
        asking->terms.earlier_size_min = 0;
        gate_reply_free(&round.reply);
        if (gate_result_return(round.result, err, ret_result) == TALLY_OK) return TALLY_OK;
        if (err != TALLY_E_TIMEOUT && !round.tolerated && !has_no(asking)) {
            gate_result_free(asking->fallback);
            asking->fallback = NULL;
        }
        if (err != TALLY_E_TIMEOUT || reported == TALLY_OK ||
            (reported == err && asking->seen->objection && !objected)) {
            reported = err;
            tally_diag_set(diag, "%s", round.why.text);
        }
        if (err == TALLY_E_TIMEOUT && asking->brief) break;
        if (number >= round.rounds_max || left_ms(asking, UINT32_MAX) < pause_ms + ROUND_MS_MIN)
            break;
        if (err != TALLY_E_QUORUM || number > 1) cluster_next_node(asking->cluster);
        (void)poll(NULL, 0, (int)pause_ms);
        pause_ms = 2 * pause_ms < PAUSE_MS_MAX ? 2 * pause_ms : PAUSE_MS_MAX;
    }
    ASSERT(reported != TALLY_OK); /* the caller would read a result that was never set */
    if (asking->fallback == NULL) return reported;
    *ret_result = asking->fallback;
    asking->fallback = NULL;
    return TALLY_OK;
}

static enum tally_err ask_without_trust(const struct asking *asking,
                                        struct gate_result **ret_result,
                                        struct tally_diag *diag)
{
    struct gate_reply reply = {0};
    struct gate_result *result = NULL;

    if (gate_uses_server(asking->cluster))
        return fail(diag, TALLY_E_INVALID,
                    "a check through a server requires the ledger's trust file; give one, as "
                    "with --trust or TALLY_TRUST");
    enum tally_err err = ask_node(asking, asking->keeps_proof, UINT32_MAX, &reply, diag);

    if (asking->keeps_proof && gate_is_unprovable(err) &&
        ask_node(asking, false, UINT32_MAX, &reply, NULL) != TALLY_OK)
        return err;
    if (reply.answer == NULL) return err;
    const struct bytes proof = proof_of(&reply);

    if (asking->keeps_proof && proof.size == 0 && reply.answer->check.answer == TALLY_OK)
        err = err != TALLY_OK ? err : no_proof(diag);
    else
        err = gate_result_of_reply(asking->asked, &reply, TALLY_E_NOT_FOUND,
                                   "there is no trust file", &result);
    if (err == TALLY_OK && asking->keeps_proof && proof.size > 0)
        err = gate_result_keep_proof(result, proof);
    gate_reply_free(&reply);
    return gate_result_return(result, err, ret_result);
}

/* States the invariant at the top of this file, for a yes that is about to be returned. */
static void assert_yes_is_acceptable(const struct asking *asking, const struct gate_result *yes)
{
    ASSERT(IMPLIES(asking->trust->needs_proofs, yes->public.verified));
    if (asking->lenient) return;
    ASSERT(yes->status != NULL);
    ASSERT(IMPLIES(trust_needs_outsiders(asking->trust), !yes->status->receipt->unwitnessed));
}

static enum tally_err ask_with_trust(struct asking *asking, struct gate_result **ret_result,
                                     struct tally_diag *diag)
{
    struct tally_diag why = {""};
    enum tally_err err = trust_memo_parse(cluster_trust_memo(asking->cluster), asking->file,
                                          &asking->chain, diag);

    if (err != TALLY_OK) return err;
    asking->trust = trust_chain_now(asking->chain);
    asking->lenient = !asking->gate->needs_proof && asking->gate->cache == NULL &&
                      !asking->trust->needs_proofs && !trust_needs_outsiders(asking->trust) &&
                      gate_proof_age_ms(asking->cluster) == 0 &&
                      !gate_uses_server(asking->cluster);
    /* A client that checks repeatedly accepts an earlier checkpoint, because it may have
     * verified its signatures already. A stored proof needs the newest checkpoint, because it
     * expires and is compared with other proofs. */
    if (trust_memo_has_checkpoint(cluster_trust_memo(asking->cluster)) && !asking->keeps_proof)
        asking->terms.earlier_size_min = max_u64(asking->trust->checkpoint_size, 1);
    /* A stored proof needs every link, because it may be verified with an older trust file. */
    if (!asking->keeps_proof) {
        asking->terms.known_config = asking->trust->config_version;
        asking->terms.known_recovery_ms = trust_chain_recovered_ms(asking->chain);
    }
    err = run_rounds(asking, ret_result, &why);
    if (err == TALLY_OK && gate_is_yes(*ret_result))
        assert_yes_is_acceptable(asking, *ret_result);
    if (err == TALLY_OK)
        (*ret_result)->public.lacks_required_proof =
            asking->trust->needs_proofs && !(*ret_result)->public.verified;
    else
        tally_diag_set(diag, "%s", why.text);
    gate_result_free(asking->fallback);
    trust_chain_close(asking->chain);
    return err;
}

enum tally_err gate_ask(struct cluster cluster, const struct tally_gate *gate,
                        const struct tally_question *question, struct gate_seen *seen,
                        struct gate_result **ret_result, struct tally_diag *diag)
{
    const struct client_terms usual = cluster_terms(cluster);
    const bool brief = gate->cache != NULL && gate_in_outage(gate);
    const uint32_t own_age_ms = gate_proof_age_ms(cluster);
    struct asking asking = {
        .cluster = cluster,
        .file = bytes_of(gate->trust, gate->trust_size),
        .asked = question,
        .gate = gate,
        .seen = seen,
        .brief = brief,
        .keeps_proof = question->check.proof || gate->cache != NULL,
        .max_age_ms = own_age_ms != 0 ? own_age_ms : STATUS_NEW_MS,
        .deadline_ms =
            clock_monotonic_ms() + min_u64(usual.timeout_ms, brief ? PROOF_MS : UINT32_MAX),
    };
    const enum tally_err err = gate->trust == NULL
                                   ? ask_without_trust(&asking, ret_result, diag)
                                   : ask_with_trust(&asking, ret_result, diag);

    seen->objection = err == TALLY_E_TIMEOUT && (seen->objection || asking.lacks_quorum);
    cluster_set_terms(cluster, usual);
    return err;
}
