/* Implements tally_gate_assess(), which tells an outage from every other lack of an answer.
 *
 * Invariant: fail-open may run an artifact only if no server did anything but stay silent or
 * lack a quorum, no reachable node has a no, the cache knows no no, and it could store one. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/enforcement.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/prompts.h"
#include "gate/check/gate.h"
#include "gate/check/gate_internal.h"
#include "gate/check/known_members.h"
#include "gate/check/last_answer.h"
#include "gate/check/layers.h"
#include "gate/check/lost_stops.h"
#include "gate/enforcement/assessment.h"
#include "gate/enforcement/writable.h"

/* A check that no server has answered. */
struct unanswered {
    struct cluster cluster;
    const struct cache *cache;
    bool watching;
    struct tally_hash other_root;  /* as in struct gate_repeat */
    struct tally_hash polled_root; /* of a node's unproven yes, or zeros */
};

/* ---- the nodes' own state -------------------------------------------------------------- */

/* What the reachable nodes answer without a quorum. */
struct poll {
    struct cluster cluster;
    uint64_t known_size;     /* a node with fewer records has not seen the last yes */
    struct gate_reply worst; /* the newest no, or else a yes */
};

static bool is_worse(const struct tally_check_result *a, const struct tally_check_result *b)
{
    if ((a->answer == TALLY_OK) != (b->answer == TALLY_OK)) return b->answer == TALLY_OK;
    return a->size > b->size;
}

static void take_answer(void *context, const struct tally_answer *answer)
{
    struct poll *poll = context;
    const struct tally_answer *worst = poll->worst.answer;

    if (answer->check.size < poll->known_size ||
        (worst != NULL && !is_worse(&answer->check, &worst->check))) {
        poll->worst.free(answer);
        return;
    }
    gate_reply_free(&poll->worst);
    poll->worst.answer = answer;
}

/* A yes from here is never a result. It only makes the gate compare the files and ask again. */
static enum tally_err decide_from_own_state(void *context, const struct tally_gate *gate,
                                            const struct tally_question *question,
                                            struct gate_result **ret_result,
                                            struct tally_diag *diag)
{
    struct poll *poll = context;
    struct seen_stop stop;

    poll->known_size = last_answer_assess(&(struct cache){gate, question}).size;
    const enum tally_err polled = poll->cluster.calls->poll_nodes(
        poll->cluster.client, question, take_answer, poll, diag);
    const bool has_no =
        poll->worst.answer != NULL && poll->worst.answer->check.answer != TALLY_OK;

    if (polled == TALLY_E_LEVEL && !has_no) {
        gate_reply_free(&poll->worst);
        return polled;
    }
    if (poll->worst.answer == NULL) return fail(diag, TALLY_E_TIMEOUT, "no node answered");
    if (lost_stops_hear(gate, question, poll->worst.answer, &stop))
        lost_stops_keep(gate->cache, &stop);
    const enum tally_err err =
        gate_result_of_reply(question, &poll->worst, TALLY_E_PROOF, "", ret_result);

    gate_reply_free(&poll->worst);
    return err;
}

/* Returns a node's no, which it stores; or else a failure or an outage. */
static struct tally_assessment ask_own_states(struct unanswered *check)
{
    const struct cluster cluster = check->cluster;
    const struct cache *cache = check->cache;
    struct poll poll = {cluster, .worst.free = cluster.calls->free_result};
    const struct gate_source source = {decide_from_own_state, &poll, .has_nodes = true,
                                       .other_root = check->other_root, .memory = &gate_memory};
    struct tally_assessment found = assessment_of_outage("", true);
    struct tally_gate gate = *cache->gate;
    struct gate_result *result = NULL;
    struct tally_diag why = {""};

    if (gate.source == TALLY_CACHE_OFFLINE || cluster.calls->poll_nodes == NULL) return found;
    gate.source = TALLY_CACHE_ONLINE;
    const enum tally_err err = gate_decide(source, &gate, cache->question, &result, &why);

    if (err != TALLY_OK && err != TALLY_E_TIMEOUT) return assessment_of_error(err, why.text);
    if (gate_take_objection(cluster, &why))
        found = assessment_of_error(TALLY_E_TIMEOUT, why.text);
    if (err != TALLY_OK) return found;
    if (!check->watching) gate_result_refuse_mismatch(result);
    if (!gate_is_yes(result)) {
        const bool may_fail_open = found.may_fail_open;

        /* Nothing has proven the root that the node supplies for a version. */
        if (cache->question->check.manifest_root == NULL)
            result->question.check.manifest_root = NULL;
        gate_remember(&gate, result);
        found = assessment_of_result(&result->public);
        found.may_fail_open = may_fail_open;
    } else {
        found.valid_until_ms = result->answer.valid_until_ms;
        memcpy(check->polled_root.bytes, result->question.check.manifest_root,
               TALLY_HASH_BYTES);
    }
    gate_result_free(result);
    return found;
}

/* ---- the cache ------------------------------------------------------------------------- */

/* Returns true if the cache has a finding against the base that the question's last yes, which
 * had `yes_size` records, does not reflect. */
static bool find_stop_of_base(const struct cache *cache, uint64_t yes_size,
                              struct tally_assessment *ret_no)
{
    const struct tally_question base = {.check.manifest_root = cache->question->base_root};

    if (base.check.manifest_root == NULL) return false;
    *ret_no = last_answer_assess(&(struct cache){cache->gate, &base});
    if (text_same(ret_no->reason, "rolled_back")) return false; /* it spares derived models */
    return (ret_no->code == TALLY_E_REVOKED || ret_no->code == TALLY_E_BLOCKED) &&
           ret_no->size > yes_size;
}

static bool is_mere_no(const struct tally_assessment *found)
{
    return found->outcome == TALLY_OUTCOME_NO && !layers_assessment_stops(found);
}

/* Returns `last`, what the last answers give, unless the proofs are worse. A process can end
 * after it has stored the proof of a stop, and before it has stored the last answer. */
static struct tally_assessment ask_proofs(const struct cache *cache,
                                          const struct tally_assessment *last)
{
    struct tally_assessment stop = {.reason = "unspecified"};
    struct tally_diag why = {""};
    const enum tally_err err = cache_find_doubt(cache, &stop, &why);

    if (err == TALLY_OK || (is_mere_no(last) && stop.outcome != TALLY_OUTCOME_NO)) return *last;
    struct tally_assessment no = assessment_of_no(err, stop.reason, why.text, 0);

    no.withdrawn = stop.withdrawn;
    return no;
}

/* Returns a stored no, a failure, or else an outage. */
static struct tally_assessment ask_cache(const struct unanswered *check)
{
    struct tally_question question = *check->cache->question;
    const struct cache cache = {check->cache->gate, &question};
    const uint8_t *root = question.check.manifest_root;
    struct tally_diag why = {""};
    struct tally_assessment base;
    struct tally_hash bound;

    /* The answers about prompts are stored under the root of their version. */
    if (root != NULL && question.base_root != NULL) {
        prompts_root((const void *)question.base_root, (const void *)root, &bound);
        question.check.manifest_root = bound.bytes;
        if (!last_answer_exists(&cache) && !hash_equal(&bound, &check->polled_root))
            question.check.manifest_root = root;
    }
    const struct tally_assessment found = last_answer_assess(&cache);
    const bool is_outage = found.outcome == TALLY_OUTCOME_OUTAGE;

    if (root == NULL || (!is_outage && !is_mere_no(&found))) return found;
    if (is_outage && find_stop_of_base(&cache, found.size, &base)) {
        tally_diag_set(&why, "for the base model, %s", base.why.text);
        return assessment_of_no(TALLY_E_BLOCKED,
                                base.code == TALLY_E_REVOKED ? "input_revoked"
                                                             : "input_quarantined",
                                why.text, base.size);
    }
    /* A strict watch removes its own proof for a mismatch, which does not stop it. */
    return check->watching && question.strict ? found : ask_proofs(&cache, &found);
}

static bool had_yes(const struct unanswered *check, const struct tally_assessment *found)
{
    return found->outcome == TALLY_OUTCOME_OUTAGE &&
           (found->size > 0 ||
            memcmp(check->polled_root.bytes, check->cache->question->check.manifest_root,
                   TALLY_HASH_BYTES) == 0);
}

/* Works like ask_cache() for a model with one or two identities. A stop of either counts, and
 * any other no counts unless the other identity had a yes. */
static struct tally_assessment ask_cache_for_both(const struct unanswered *check)
{
    const struct cache *cache = check->cache;
    const struct tally_assessment first = ask_cache(check);
    struct prompt_identity other = {.question = *cache->question};
    const bool has_layers = layers_identify(cache->gate, cache->question, &other);
    const struct cache other_cache = {cache->gate, &other.question};
    struct unanswered again = *check;

    if (!has_layers && hash_is_zero(&check->other_root)) return first;
    if (first.outcome != TALLY_OUTCOME_OUTAGE && !is_mere_no(&first)) return first;
    if (!has_layers) other.question.check.manifest_root = check->other_root.bytes;
    again.cache = &other_cache;
    const struct tally_assessment second = ask_cache(&again);

    if (second.outcome != TALLY_OUTCOME_OUTAGE && !is_mere_no(&second)) return second;
    if (!has_layers || had_yes(check, &first)) return first;
    if (had_yes(&again, &second)) return second;
    return is_mere_no(&second) && first.code != TALLY_E_NOT_APPROVED ? second : first;
}

static enum tally_err check_trust(const struct tally_gate *gate, struct tally_diag *diag)
{
    struct trust_chain *chain = NULL;
    const enum tally_err err =
        trust_chain_open(bytes_of(gate->trust, gate->trust_size), &chain, diag);

    if (err != TALLY_OK) return err;
    const uint64_t expires_s = trust_chain_now(chain)->expires_s;

    trust_chain_close(chain);
    if (expires_s == 0 || clock_wall_ms() / 1000 < expires_s) return TALLY_OK;
    return fail(diag, TALLY_E_STALE,
                "the trust file has expired; ask the ledger's operator for a new copy");
}

/* `outage` is the check's message. */
static struct tally_assessment assess_outage(struct unanswered *check, const char *outage)
{
    const struct cache *cache = check->cache;
    struct tally_diag why = {""};

    if (cache->gate->cache == NULL) return assessment_of_outage(outage, false);
    enum tally_err err = check_trust(cache->gate, &why);

    if (err == TALLY_OK) err = writable_check(cache->gate->cache, &why);
    if (err != TALLY_OK) return assessment_of_error(err, why.text);
    const struct tally_assessment polled = ask_own_states(check);
    struct tally_assessment stored = ask_cache_for_both(check);

    if (stored.outcome == TALLY_OUTCOME_NO) {
        stored.may_fail_open = polled.may_fail_open;
        return stored;
    }
    if (polled.outcome != TALLY_OUTCOME_OUTAGE) return polled;
    if (stored.outcome != TALLY_OUTCOME_OUTAGE) return stored;
    if (stored.valid_until_ms == 0) stored.valid_until_ms = polled.valid_until_ms;
    tally_diag_set(&stored.why, "%s", outage);
    return stored;
}

/* ---- a version without its root -------------------------------------------------------- */

/* The cache is ordered by root, and only a node can look up that of a version. The file
 * version-HASH keeps it. A wrong one gives no yes, because a proof covers both. */

static void name_version(const struct cache *cache, char to[DISK_PATH_MAX])
{
    struct tally_hash hash;

    hash_tagged(cache->question->check.version, NULL, 0, &hash);
    (void)snprintf(to, DISK_PATH_MAX, "%.*s/version-%.32s", CACHE_PATH_MAX, cache->gate->cache,
                   OUT_HEX(hash.bytes));
}

static bool read_root(const char *path, struct tally_hash *ret_root)
{
    uint8_t *data = NULL;
    size_t size = 0;
    const bool found = file_read(path, OUT_HEX_SIZE, &data, &size, NULL) == TALLY_OK &&
                       bytes_unhex((const char *)data, size, ret_root->bytes, TALLY_HASH_BYTES);

    free(data);
    return found;
}

/* Asks the nodes by the version's name, and stores the answer. Only a verified answer shows the
 * root, so any other no is stored under the name. */
static enum tally_err look_up_version(struct cluster cluster, const struct cache *cache,
                                      const char *path, struct gate_trace *trace,
                                      struct tally_gate_result **ret_result,
                                      struct tally_diag *diag)
{
    struct tally_question question = *cache->question;
    struct tally_gate uncached = *cache->gate;
    struct tally_gate_result *found = NULL;

    trace->outage =
        uncached.source == TALLY_CACHE_OFFLINE || uncached.source == TALLY_CACHE_NO_QUORUM;
    if (trace->outage)
        return fail(diag, TALLY_E_TIMEOUT,
                    "the cache has no proof for this version, and the nodes are taken to be "
                    "unreachable");
    uncached.cache = NULL;
    uncached.needs_proof = question.check.proof = true;
    enum tally_err err = gate_check(cluster, &uncached, &question, trace, &found, diag);

    if (err != TALLY_OK) {
        gate_remember_error(cache, err, trace, diag->text);
        return err;
    }
    struct gate_result *result = (struct gate_result *)found;
    const uint8_t *root = result->question.check.manifest_root;

    err = lost_stops_apply(cache->gate, result);
    if (err != TALLY_OK) return gate_result_return(result, err, &result);
    err = cache_store(&(struct cache){cache->gate, &result->question}, result, diag);
    gate_remember(cache->gate, result);
    known_members_learn(cluster, cache->gate, result);
    if (!gate_is_yes(result)) {
        const struct last_answer no = last_answer_of(cache->gate, found);

        (void)!last_answer_store(cache, &no, &result->warning);
    }
    if (err != TALLY_OK) return gate_result_return(result, err, &result);
    if (found->verified)
        (void)!file_write(path, text_bytes(OUT_HEX(root)), 0644, &result->warning);
    *ret_result = found;
    return TALLY_OK;
}

/* ---- the call -------------------------------------------------------------------------- */

enum tally_err gate_assess(struct cluster cluster, const struct tally_gate *gate,
                           const struct tally_question *question, struct gate_repeat repeat,
                           struct tally_assessment *ret_assessment,
                           struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    struct tally_question asked = gate_question_normalised(question);
    const struct cache cache = {gate, &asked};
    struct gate_trace trace = {.outage = false};
    struct tally_diag why = {""};
    char path[DISK_PATH_MAX] = "";
    struct tally_hash root;
    enum tally_err err;

    known_members_recall(cluster, gate);
    if (gate->cache != NULL && asked.check.manifest_root == NULL &&
        asked.check.version != NULL) {
        err = gate_check_cache(gate, &asked.check, &why);
        if (err != TALLY_OK) {
            *ret_assessment = assessment_of_error(err, why.text);
            return fail(diag, err, "%s", why.text);
        }
        name_version(&cache, path);
        if (read_root(path, &root)) asked.check.manifest_root = root.bytes;
    }
    if (path[0] != '\0' && asked.check.manifest_root == NULL)
        err = look_up_version(cluster, &cache, path, &trace, ret_result, &why);
    else
        err = gate_check_again(cluster, gate, &asked, repeat, &trace, ret_result, &why);
    if (err == TALLY_OK) {
        *ret_assessment = assessment_of_result(*ret_result);
        return TALLY_OK;
    }
    const bool objected = err == TALLY_E_TIMEOUT && trace.objection.text[0] != '\0';

    if (trace.outage)
        *ret_assessment =
            assess_outage(&(struct unanswered){cluster, &cache, .watching = repeat.watching,
                                               .other_root = repeat.other_root},
                          why.text);
    else if (trace.saw_no)
        *ret_assessment = assessment_of_no(err, "unspecified", why.text, 0);
    else
        *ret_assessment = assessment_of_error(err, objected ? trace.objection.text : why.text);
    if (ret_assessment->outcome == TALLY_OUTCOME_OUTAGE && repeat.withheld != NULL)
        *ret_assessment = assessment_of_error(repeat.withheld->err, repeat.withheld->why.text);
    ret_assessment->through_server = gate_uses_server(cluster);
    ASSERT(ret_assessment->outcome != TALLY_OUTCOME_YES); /* only a result gives a yes */
    /* Fail-open runs the artifact on these two fields. */
    if (ret_assessment->outcome == TALLY_OUTCOME_OUTAGE && ret_assessment->may_fail_open) {
        ASSERT(gate->cache != NULL);
        ASSERT(!trace.saw_no);
    }
    return fail(diag, err, "%s", why.text);
}

enum tally_err tally_gate_assess(struct tally_client *client, const struct tally_gate *gate,
                                 const struct tally_question *question,
                                 struct tally_assessment *ret_assessment,
                                 struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, client};
    const struct gate_repeat first = {.withheld =
                                          gate_without_proof(gate, gate_waivers(cluster))};

    return gate_assess(cluster, gate, question, first, ret_assessment, ret_result, diag);
}
