/* gate_internal - The layers of a gate, from the outside in:
 *
 *   assess.c      tells an outage from other failures, for the enforcement modes
 *   gate.c        checks the arguments, and chooses the nodes, the cache or one proof
 *   identities.c  asks about both identities of an Ollama model
 *   gate_files.c  compares the files behind a yes with their registration, and may ask again
 *   ask.c         asks the nodes one question, and verifies their answer
 *   lost_stops.c  turns an answer into a no if a recovery has lost a stop that concerns it
 *   outage.c      answers from the cache, unless a node's own state has a later no
 *
 * The client's rules for threads apply. */
#ifndef GATE_GATE_INTERNAL_H
#define GATE_GATE_INTERNAL_H

#include "client/proof_age.h"
#include "client/read/cluster.h"
#include "gate/check/result.h"

/* What a call has seen, even if it fails. */
struct gate_seen {
    bool no;       /* a server gave or proved a no */
    bool yes;      /* a node gave a yes, with or without a proof */
    bool mismatch; /* that yes has a warning which a strict check refuses, but not its watch */
    bool response; /* a node responded when it was asked for its own state */
    /* A tile server failed other than by being unreachable, so a timeout is not an outage. */
    bool objection;
};

/* Works like tally_gate_check() without the files, but neither fills the cache nor answers from
 * it. The names in `question` are NULL or not empty. */
TALLY_NODISCARD enum tally_err gate_ask(struct cluster cluster, const struct tally_gate *gate,
                                        const struct tally_question *question,
                                        struct gate_seen *seen, struct gate_result **ret_result,
                                        struct tally_diag *diag);

/* Works like cache_load(), but first asks the reachable nodes for their own state. A later no
 * of theirs is the result, and removes the cached yes. Errors: those of cache_load() and
 * cache_forget(), and TALLY_E_NO_MEMORY. */
struct cache;
TALLY_NODISCARD enum tally_err gate_answer_in_outage(struct cluster cluster,
                                                     const struct cache *cache,
                                                     const char *outage, struct gate_seen *seen,
                                                     struct gate_result **ret_result,
                                                     struct tally_diag *diag);

/* Store a no or a verified yes, or an error that amounts to a no, as the question's last answer
 * (last_answer.h). The gate has a cache. A failure only sets the result's warning. */
struct gate_trace;
void gate_remember(const struct tally_gate *gate, struct gate_result *result);
void gate_remember_error(const struct cache *cache, enum tally_err err,
                         const struct gate_trace *trace, const char *why);

/* Checks the arguments that a gate with a cache needs, except the root. Errors:
 * TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err gate_check_cache(const struct tally_gate *gate,
                                                const struct tally_check_query *query,
                                                struct tally_diag *diag);

/* Returns the question with NULL for each empty name. */
struct tally_question gate_question_normalised(const struct tally_question *question);

static inline bool gate_take_objection(struct cluster cluster, struct tally_diag *ret_why)
{
    return cluster.client != NULL && cluster.calls->take_objection != NULL &&
           cluster.calls->take_objection(cluster.client, ret_why);
}

static inline bool gate_has_real_client(struct cluster cluster)
{
    return cluster.calls == &cluster_client_calls && cluster.client != NULL;
}

/* Returns the client's own limit on the age of a server's proof, or 0. */
static inline uint32_t gate_proof_age_ms(struct cluster cluster)
{
    return gate_has_real_client(cluster) ? client_proof_age_ms(cluster.client) : 0;
}

static inline unsigned gate_waivers(struct cluster cluster)
{
    return gate_has_real_client(cluster) ? client_waivers(cluster.client) : 0;
}

/* Returns true if the answers pass through a Tally server, whose yes needs a proof. */
static inline bool gate_uses_server(struct cluster cluster)
{
    return cluster.calls == &cluster_client_calls && client_server(cluster.client) != NULL;
}

/* Returns true if the gate does not wait for the servers before it reads its cache. */
static inline bool gate_in_outage(const struct tally_gate *gate)
{
    return gate->source == TALLY_CACHE_OFFLINE || gate->source == TALLY_CACHE_BRIEF ||
           gate->source == TALLY_CACHE_NO_QUORUM;
}

/* Does the gate answer from its cache after this error from the nodes? */
static inline bool gate_turns_to_cache(const struct tally_gate *gate, enum tally_err err)
{
    return gate->cache != NULL && gate->source != TALLY_CACHE_ONLINE && err == TALLY_E_TIMEOUT;
}

/* Does the trust file forbid an unverified yes? */
bool gate_requires_verified(const struct tally_gate *gate);

/* The functions for the last answers in a gate's cache (last_answer.h). */
struct tally_assessment;
struct gate_memory {
    void (*remember)(const struct tally_gate *gate, struct gate_result *no);
    void (*expect)(const struct cache *cache);
    bool (*exists)(const struct cache *cache);
    bool (*find_stop)(const struct cache *cache, uint64_t size,
                      struct tally_assessment *ret_stop);
};
extern const struct gate_memory gate_memory;

/* Where the answers come from. */
struct gate_source {
    /* Answers one question, without looking at the gate's files. */
    enum tally_err (*decide)(void *context, const struct tally_gate *gate,
                             const struct tally_question *question,
                             struct gate_result **ret_result, struct tally_diag *diag);
    void *context;
    bool has_nodes;               /* `decide` also answers for a gate without a trust file */
    struct tally_hash other_root; /* as in struct gate_repeat */
    /* NULL for a single proof, which stores nothing. */
    const struct gate_memory *memory;
};

/* Answers the question with the gate's files. If that gives no yes and the artifact may be
 * prompts for the base, it also asks about that version, whose question is then in the result.
 * Errors: those of `decide` and of weights_read(); TALLY_E_INVALID if the files are not those
 * of the question. */
TALLY_NODISCARD enum tally_err gate_prompts_decide(struct gate_source source,
                                                   const struct tally_gate *gate,
                                                   const struct tally_question *question,
                                                   struct gate_result **ret_result,
                                                   struct tally_diag *diag);
/* The same for both identities of an Ollama model (layers.h). It also fails with TALLY_E_PROOF
 * if the gate needs a proof, and has one for only one of them. */
TALLY_NODISCARD enum tally_err gate_decide(struct gate_source source,
                                           const struct tally_gate *gate,
                                           const struct tally_question *question,
                                           struct gate_result **ret_result,
                                           struct tally_diag *diag);

#endif
