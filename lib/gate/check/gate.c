/* The public entries of a gate: tally/gate.h, tally/hosted.h and the older tally/status.h.
 *
 * Every check goes through gate_decide(), and differs only in the source of its
 * answers: the nodes, the nodes with a cache, or one proof. The cache answers only after a
 * timeout, or if the caller asks for that. A call that has seen a no and then fails removes
 * every cached yes for that artifact and environment first. */
#include "gate/check/gate.h"

#include <string.h>
#include <tally/gate.h>
#include <tally/hosted.h>
#include <tally/loaded.h>

#include "artifact/manifest.h"
#include "base/assert.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/perform.h"
#include "client/workflow/register/differences.h"
#include "crypto/hash.h"
#include "formats/event/content_key.h"
#include "formats/event/hosted.h"
#include "formats/receipt/receipt.h"
#include "gate/check/cache.h"
#include "gate/check/gate_internal.h"
#include "gate/check/kept.h"
#include "gate/check/known_members.h"
#include "gate/check/known_stops.h"
#include "gate/check/last_answer.h"
#include "gate/check/lost_stops.h"
#include "gate/check/result.h"
#include "governance/eligibility/mismatch.h"

/* ---- hosted models --------------------------------------------------------------------- */

_Static_assert(sizeof((struct tally_hosted){0}.identifier) == HOSTED_SIZE_MAX + 1 &&
                   sizeof((struct tally_hosted){0}.digests) ==
                       HOSTED_ASKS_COUNT * sizeof(struct tally_hash),
               "the public structure has the sizes of formats/event/hosted.h");

enum tally_err tally_hosted_read(const char *identifier, const struct tally_hash *files_root,
                                 bool any_prompt, struct tally_hosted *ret_hosted,
                                 struct tally_diag *diag)
{
    struct tally_hosted found = {.movable = ""};
    struct tally_hash *files = &found.digests[HOSTED_ASKS_FILES];
    struct hosted hosted;
    const enum tally_err err = hosted_parse(identifier, &hosted, diag);

    if (err != TALLY_OK) return err;
    if (files_root != NULL && any_prompt)
        return fail(diag, TALLY_E_INVALID,
                    "give either the files of a hosted model or accept any prompt, "
                    "but not both");
    hosted_any_files(files);
    if (files_root != NULL && (hash_is_zero(files_root) || hash_equal(files_root, files)))
        return fail(diag, TALLY_E_INVALID, "no folder has the manifest root that was given");
    if (files_root != NULL)
        *files = *files_root;
    else if (!any_prompt)
        hosted_no_files(files);
    memcpy(found.identifier, hosted.identifier, sizeof found.identifier);
    if (hosted.movable != NULL) found.movable = hosted.movable;
    hosted_digest(hosted.identifier, &found.digests[HOSTED_ASKS_DIGEST]);
    found.digests[HOSTED_ASKS_WEIGHTS] = hosted.weights;
    hosted_root(&found.digests[HOSTED_ASKS_DIGEST], files, &found.root);
    *ret_hosted = found;
    return TALLY_OK;
}

void tally_hosted_ask(const struct tally_hosted *hosted, struct tally_question *question)
{
    question->check.manifest_root = hosted->root.bytes;
    question->weights = hosted->digests;
    question->weights_count = HOSTED_ASKS_COUNT;
}

/* ---- folders --------------------------------------------------------------------------- */

/* Reads a folder once, for everything that a plain check needs. */
enum tally_err tally_gate_read(const char *directory, tally_manifest_progress *progress,
                               void *context, struct tally_manifest *ret_manifest,
                               struct tally_hash *ret_behaviour, struct tally_diag *diag)
{
    return tally_gate_read_staged(directory, NULL, progress, context, ret_manifest,
                                  ret_behaviour, diag);
}

enum tally_err tally_gate_read_staged(const char *directory, struct tally_stage *stage,
                                      tally_manifest_progress *progress, void *context,
                                      struct tally_manifest *ret_manifest,
                                      struct tally_hash *ret_behaviour, struct tally_diag *diag)
{
    const struct manifest_reader reader = {.stage = stage};
    struct weight_digests weights;

    if (ret_behaviour == NULL)
        return manifest_read_with(directory, &reader, progress, context, ret_manifest, diag);
    const enum tally_err err =
        kept_read_folder(directory, stage, progress, context, ret_manifest, &weights, diag);

    if (err == TALLY_OK)
        behaviour_key(&weights.behaviour, weights.digests, weights.primary_count,
                      ret_behaviour);
    return err;
}

enum tally_err tally_gate_read_strict(const char *directory, struct tally_stage *stage,
                                      tally_manifest_progress *progress, void *context,
                                      struct tally_manifest *ret_manifest,
                                      struct tally_diag *diag)
{
    return kept_read_folder_afresh(directory, stage, progress, context, ret_manifest, diag);
}

enum tally_err tally_client_same_weights(struct tally_client *client, const char *environment,
                                         const char *directory,
                                         const struct tally_manifest *manifest,
                                         struct tally_same_weights *ret_same,
                                         struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, client};

    return same_weights_find(cluster, environment, directory, manifest, kept_attached(manifest),
                             ret_same, diag);
}

/* ---- a gate whose only source is one proof --------------------------------------------- */

static enum tally_err decide_from_proof(void *context, const struct tally_gate *gate,
                                        const struct tally_question *question,
                                        struct gate_result **ret_result,
                                        struct tally_diag *diag)
{
    const struct bytes *proof = context;
    struct tally_status *status = NULL;
    /* Unlike a gate that asks a node, this one requires the outside witnesses even for a no. */
    const enum tally_err err =
        tally_status_verify_at(gate->trust, gate->trust_size, proof->data, proof->size,
                               question, clock_wall_ms(), &status, diag);

    tally_status_free(status);
    if (err != TALLY_OK) return err;
    return gate_result_of_proof(question, NULL, bytes_of(gate->trust, gate->trust_size), NULL,
                                *proof, ret_result, diag);
}

enum tally_err tally_gate_verify(const struct tally_gate *gate, const void *proof,
                                 size_t proof_size, const struct tally_question *question,
                                 struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    struct bytes bytes = bytes_of(proof, proof_size);
    struct gate_result *result = NULL;

    if (gate->trust == NULL)
        return fail(diag, TALLY_E_INVALID,
                    "a status proof can be verified only with a trust file");
    const enum tally_err err =
        gate_decide((struct gate_source){.decide = decide_from_proof, .context = &bytes}, gate,
                    question, &result, diag);

    if (err != TALLY_OK) return err;
    ASSERT(result->status != NULL); /* the proof is the only source */
    gate_result_refuse_mismatch(result);
    *ret_result = &result->public;
    return TALLY_OK;
}

/* ---- a gate that asks the nodes -------------------------------------------------------- */

enum tally_err tally_gate_limit_proof_age(struct tally_client *client, uint64_t max_age_ms,
                                          struct tally_diag *diag)
{
    if (max_age_ms < 1000 || max_age_ms > STATUS_NEW_MS)
        return fail(diag, TALLY_E_INVALID,
                    "the maximum age of a proof is %llu ms; give 1 second to 10 minutes",
                    (unsigned long long)max_age_ms);
    client_set_proof_age_ms(client, (uint32_t)max_age_ms);
    return TALLY_OK;
}

const struct gate_withheld *gate_without_proof(const struct tally_gate *gate, unsigned waivers)
{
    static const struct gate_withheld no_trust = {
        TALLY_E_PROOF,
        {"a yes needs a proof, and there is no trust file to verify one; give the ledger's "
         "trust file, such as that of TALLY_TRUST"}};

    return gate->trust == NULL && (waivers & TALLY_WAIVE_PROOF) == 0 ? &no_trust : NULL;
}

enum tally_err gate_check_cache(const struct tally_gate *gate,
                                const struct tally_check_query *query, struct tally_diag *diag)
{
    if (gate->cache[0] == '\0' || strlen(gate->cache) > CACHE_PATH_MAX)
        tally_diag_set(diag, "the path of the cache must have 1 to %d characters",
                       CACHE_PATH_MAX);
    else if (gate->trust == NULL || gate->max_age_ms == 0)
        tally_diag_set(diag, "a cache requires a trust file and a maximum age above zero");
    else if ((query->endpoint == NULL) == (query->environment == NULL))
        tally_diag_set(diag, "a cache requires exactly one of an environment and an endpoint");
    else
        return TALLY_OK;
    return TALLY_E_INVALID;
}

static enum tally_err check_arguments(struct cluster cluster, const struct tally_gate *gate,
                                      const struct tally_question *question,
                                      struct tally_diag *diag)
{
    if ((gate->needs_proof || gate_proof_age_ms(cluster) != 0) && gate->trust == NULL)
        return fail(diag, TALLY_E_INVALID, "a verified answer requires a trust file");
    if (gate->cache == NULL) return TALLY_OK;
    const enum tally_err err = gate_check_cache(gate, &question->check, diag);

    if (err != TALLY_OK || question->check.manifest_root != NULL) return err;
    return fail(diag, TALLY_E_INVALID,
                "a cache requires the artifact's directory or manifest root, "
                "because only a node can look up the artifact of a version");
}

/* The nodes, during the questions of one check. */
struct nodes {
    struct cluster cluster;
    bool reachable;        /* one answered the last question, if only with an unproven yes */
    bool silent;           /* none responds at all, or the caller wants none to be asked */
    bool outage;           /* the last question went to the cache */
    bool objection;        /* a server failed in a way that is not an outage */
    struct gate_seen seen; /* for the last question */
};

/* Passes on a result, which becomes a no if a recovery has lost a stop that concerns it. */
static enum tally_err keep_lost_stops(const struct tally_gate *gate, struct gate_result *result,
                                      struct gate_result **ret_result)
{
    if (gate->cache != NULL && result->status != NULL &&
        receipt_recovered_ms(result->status->receipt) != 0)
        last_answer_hand_over(gate, result);
    return gate_result_return(result, lost_stops_apply(gate, result), ret_result);
}

static enum tally_err ask_nodes(struct nodes *nodes, const struct tally_gate *gate,
                                const struct tally_question *question,
                                struct gate_result **ret_result, struct tally_diag *diag)
{
    struct gate_result *result = NULL;

    TRY(gate_ask(nodes->cluster, gate, question, &nodes->seen, &result, diag));
    return keep_lost_stops(gate, result, ret_result);
}

/* Answers one question, from the nodes or from the cache. A reachable node is asked even after
 * the check has turned to the cache, because it may know a no.
 *
 * A call can fail after it has seen a no, and an answer whose proof is too large may be one. */
static enum tally_err decide_from_nodes(void *context, const struct tally_gate *gate,
                                        const struct tally_question *question,
                                        struct gate_result **ret_result,
                                        struct tally_diag *diag)
{
    struct nodes *nodes = context;
    struct gate_seen *seen = &nodes->seen;

    nodes->objection |= seen->objection;
    *seen = (struct gate_seen){0};
    if (gate->cache == NULL) return ask_nodes(nodes, gate, question, ret_result, diag);
    const struct cache cache = {gate, question};
    struct tally_diag why = {"the nodes are taken to be unreachable"};
    struct gate_result *result = NULL;
    const bool asks_nodes = !gate_in_outage(gate) || nodes->reachable;
    enum tally_err err = TALLY_E_TIMEOUT;

    if (asks_nodes) err = ask_nodes(nodes, gate, question, &result, &why);
    nodes->reachable = seen->yes || seen->no;
    nodes->outage = err == TALLY_E_TIMEOUT && gate->source != TALLY_CACHE_ONLINE;
    if (err == TALLY_OK)
        return gate_result_return(result, cache_store(&cache, result, diag), ret_result);
    const bool may_be_no = err == TALLY_E_TOO_LARGE || seen->no || seen->mismatch;

    if (may_be_no && cache_forget(&cache, NULL, CACHE_ONE_ENVIRONMENT, diag) != TALLY_OK)
        return TALLY_E_IO;
    if (!nodes->outage) return fail(diag, err, "%s", why.text);
    if (nodes->silent) {
        err = cache_load(&cache, why.text, &result, diag);
    } else {
        err = gate_answer_in_outage(nodes->cluster, &cache, why.text, seen, &result, diag);
        nodes->silent = !seen->response;
    }
    return err == TALLY_OK ? keep_lost_stops(gate, result, ret_result) : err;
}

static enum tally_cache_source next_source(const struct nodes *nodes,
                                           const struct tally_gate *gate, bool cached)
{
    if (!cached && !nodes->outage && !gate_in_outage(gate)) return TALLY_CACHE_ONLINE;
    /* A later question that skipped the servers would take this failure for an outage. */
    if (nodes->objection) return TALLY_CACHE_FALLBACK;
    if (nodes->reachable) return TALLY_CACHE_BRIEF;
    return nodes->silent ? TALLY_CACHE_OFFLINE : TALLY_CACHE_NO_QUORUM;
}

struct tally_question gate_question_normalised(const struct tally_question *question)
{
    struct tally_question to = *question;

    to.check.environment = text_or_null(to.check.environment);
    to.check.endpoint = text_or_null(to.check.endpoint);
    to.check.model = text_or_null(to.check.model);
    to.check.version = text_or_null(to.check.version);
    return to;
}

void gate_remember(const struct tally_gate *gate, struct gate_result *result)
{
    if (gate_is_yes(result) && (!result->public.verified || result->public.cached)) return;
    const struct last_answer answer = last_answer_of(gate, &result->public);
    struct tally_diag *warning = result->warning.text[0] == '\0' ? &result->warning : NULL;

    (void)!last_answer_store(&(struct cache){gate, &result->question}, &answer, warning);
}

/* An unregistered environment, endpoint or version has no approval. */
void gate_remember_error(const struct cache *cache, enum tally_err err,
                         const struct gate_trace *trace, const char *why)
{
    if (!trace->saw_no && err != TALLY_E_NOT_FOUND) return;
    const struct last_answer no = last_answer_of_error(err, why);

    (void)!last_answer_store(cache, &no, NULL);
}

const struct gate_memory gate_memory = {gate_remember, last_answer_expect, last_answer_exists,
                                        last_answer_find_stop};

/* Compares a yes with the known stops as late as possible. It may come from the cache, or
 * another thread may have verified a stop while the gate read files or waited. */
static enum tally_err decide_after_stops(struct gate_source source,
                                         const struct tally_gate *gate,
                                         const struct tally_question *question,
                                         struct gate_result **ret_result,
                                         struct tally_diag *diag)
{
    enum { ATTEMPTS = 3 };

    for (int attempt = 1;; attempt++) {
        struct gate_result *result = NULL;
        enum tally_err err = gate_decide(source, gate, question, &result, diag);

        if (err != TALLY_OK) return err;
        const bool cached = result->public.cached;
        /* A caller may let an unregistered base run. */
        const bool permits =
            gate_is_yes(result) || (cached && result->answer.check.answer == TALLY_E_ABSENT);

        if (result->status != NULL && permits) err = known_stops_check(result, diag);
        err = gate_result_return(result, err, ret_result);
        if (err != TALLY_E_STALE || cached || attempt == ATTEMPTS) return err;
    }
}

/* States what callers rely on in a yes, whichever layers have produced it. */
static void assert_yes_is_acceptable(const struct tally_gate *gate, bool watching,
                                     const struct gate_result *yes)
{
    ASSERT(IMPLIES(yes->public.verified, gate->trust != NULL));
    ASSERT(IMPLIES(yes->public.verified, yes->status != NULL));
    /* Such a yes can still be unverified, if its proof covers only a part of the question. */
    ASSERT(IMPLIES(gate->needs_proof, yes->status != NULL));
    ASSERT(IMPLIES(gate->cache != NULL, yes->status != NULL));
    /* A caller that confirms a yes asks online, so that the cache cannot renew its lease. */
    ASSERT(IMPLIES(yes->public.cached, gate->source != TALLY_CACHE_ONLINE));
    ASSERT(IMPLIES(yes->question.strict && !watching, !mismatch_is_warned(&yes->answer)));
}

enum tally_err gate_check_again(struct cluster cluster, const struct tally_gate *gate,
                                const struct tally_question *question,
                                struct gate_repeat repeat, struct gate_trace *ret_trace,
                                struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    const bool watching = repeat.watching;
    struct nodes nodes = {cluster, .reachable = gate->source == TALLY_CACHE_BRIEF,
                          .silent = gate->source == TALLY_CACHE_OFFLINE};
    const struct gate_source source = {decide_from_nodes, &nodes, .has_nodes = true,
                                       .other_root = repeat.other_root, .memory = &gate_memory};
    const struct tally_question asked = gate_question_normalised(question);
    struct gate_trace trace = {.outage = false};
    struct gate_result *result = NULL;
    struct tally_diag why = {""};
    enum tally_err err = check_arguments(cluster, gate, &asked, &why);

    (void)gate_take_objection(cluster, NULL); /* that of an earlier call */
    if (err == TALLY_OK) err = decide_after_stops(source, gate, &asked, &result, &why);
    nodes.objection |= gate_take_objection(cluster, &trace.objection) || nodes.seen.objection;
    trace.saw_no = nodes.seen.no || (nodes.seen.mismatch && !watching);
    trace.outage = err == TALLY_E_TIMEOUT && !nodes.objection && !trace.saw_no;
    if (ret_trace != NULL) *ret_trace = trace;
    if (err != TALLY_OK) {
        if (gate->cache != NULL)
            gate_remember_error(&(struct cache){gate, &asked}, err, &trace, why.text);
        return fail(diag, err, "%s", why.text);
    }
    if (!watching) gate_result_refuse_mismatch(result);
    if (gate_is_yes(result) && repeat.withheld != NULL) {
        gate_result_free(result);
        return fail(diag, repeat.withheld->err, "%s", repeat.withheld->why.text);
    }
    if (gate_is_yes(result)) assert_yes_is_acceptable(gate, watching, result);
    if (gate->cache != NULL) gate_remember(gate, result);
    known_members_learn(cluster, gate, result);
    result->public.max_proof_age_ms = gate_proof_age_ms(cluster);
    result->public.waivers = gate_waivers(cluster);
    result->public.next_source = next_source(&nodes, gate, result->public.cached);
    *ret_result = &result->public;
    return TALLY_OK;
}

enum tally_err gate_check(struct cluster cluster, const struct tally_gate *gate,
                          const struct tally_question *question, struct gate_trace *ret_trace,
                          struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    return gate_check_again(cluster, gate, question, (struct gate_repeat){.watching = false},
                            ret_trace, ret_result, diag);
}

enum tally_err tally_gate_check(struct tally_client *client, const struct tally_gate *gate,
                                const struct tally_question *question,
                                struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, client};
    const struct gate_repeat first = {.withheld =
                                          gate_without_proof(gate, gate_waivers(cluster))};

    return gate_check_again(cluster, gate, question, first, NULL, ret_result, diag);
}

/* ---- older calls ----------------------------------------------------------------------- */

/* The calls of tally/status.h that ask a node. They are narrower forms of the gate. */

enum tally_err tally_client_answer_witnessed(struct tally_client *client, const void *trust,
                                             size_t trust_size,
                                             const struct tally_question *question,
                                             const struct tally_answer **ret_answer,
                                             struct tally_diag *diag)
{
    const struct tally_gate gate = {.trust = trust != NULL ? trust : "",
                                    .trust_size = trust_size};
    struct tally_gate_result *found = NULL;
    enum tally_err err = tally_gate_check(client, &gate, question, &found, diag);

    if (err != TALLY_OK) return err;
    /* The caller frees the answer like that of a node, so it is decoded like one. */
    struct rpc_response response = {.kind = RPC_CHECK, .answer = *found->answer};
    struct buffer *encoded = NULL;
    struct result *copy = NULL;

    if (question->check.proof) response.answer.check.proof = found->proof;
    err = rpc_response_encode(&response, &encoded, diag);
    if (err == TALLY_OK) err = client_result_new(buffer_bytes(encoded), &copy, diag);
    if (err == TALLY_OK) *ret_answer = &copy->response.answer;
    buffer_release(encoded);
    tally_gate_result_free(found);
    return err;
}

/* The public struct comes first, so a pointer to it can be cast to this struct. */
struct cache_result {
    struct tally_cache_result public;
    struct tally_gate_result *found;
};

void tally_cache_result_free(struct tally_cache_result *result)
{
    if (result != NULL) tally_gate_result_free(((struct cache_result *)result)->found);
}

enum tally_err tally_cache_answer(struct tally_client *client, const struct tally_cache *cache,
                                  const struct tally_question *question,
                                  struct tally_cache_result **ret_result,
                                  struct tally_diag *diag)
{
    const struct tally_gate gate = {.trust = cache->trust,
                                    .trust_size = cache->trust_size,
                                    .cache = cache->directory != NULL ? cache->directory : "",
                                    .max_age_ms = cache->max_age_ms,
                                    .source = cache->source};
    struct tally_gate_result *found = NULL;
    enum tally_err err = tally_gate_check(client, &gate, question, &found, diag);

    if (err != TALLY_OK) return err;
    const struct gate_result *whole = (const struct gate_result *)found;
    struct cache_result *to = arena_alloc(whole->arena, sizeof *to);

    if (to != NULL && found->verified) {
        *to = (struct cache_result){
            {found->status, found->proof, found->cached, found->age_ms, found->warning}, found};
        *ret_result = &to->public;
        return TALLY_OK;
    }
    err = to == NULL ? TALLY_E_NO_MEMORY : whole->defect; /* a no without a usable proof */
    tally_diag_set(diag, "%s", found->unverified);
    tally_gate_result_free(found);
    return err;
}
