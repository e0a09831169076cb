#include "client/gate/gate.h"

#include <string.h>

#include "client/gate/ask.h"
#include "client/gate/cache.h"
#include "client/gate/prompts.h"

static enum tally_err check_arguments(const struct tally_gate *gate,
                                      const struct tally_question *question,
                                      struct tally_diag *diag)
{
    const struct tally_check_query *query = &question->check;

    if (gate->needs_proof && gate->trust == NULL)
        tally_diag_set(diag, "a verified answer requires a trust file");
    else if (gate->cache == NULL)
        return TALLY_OK;
    else if (gate->cache[0] == '\0' || strlen(gate->cache) > CACHE_PATH_MAX)
        tally_diag_set(diag, "the path of the cache must have 1 to %d characters",
                       CACHE_PATH_MAX);
    else if (gate->trust == NULL || gate->max_age_ms == 0)
        tally_diag_set(diag, "a cache requires a trust file and a maximum age above zero");
    else if ((query->endpoint == NULL) == (query->environment == NULL))
        tally_diag_set(diag, "a cache requires exactly one of an environment and an endpoint");
    else if (query->manifest_root == NULL)
        tally_diag_set(diag, "a cache requires the artifact's directory or manifest root, "
                             "because only a node can look up the artifact of a version");
    else
        return TALLY_OK;
    return TALLY_E_INVALID;
}

static const char *named(const char *name)
{
    return name == NULL || name[0] == '\0' ? NULL : name;
}

/* A call can fail after it has seen a no, and an answer whose proof is too large may be one. */
static enum tally_err ask_with_cache(struct cluster cluster, const struct tally_gate *gate,
                                     const struct tally_question *question,
                                     struct gate_result **ret_result, struct tally_diag *diag)
{
    struct cache cache = {gate, question};
    struct gate_memory memory = {.is_reversed = cache_is_reversed, .context = &cache};
    struct tally_diag why = {"the nodes are taken to be unreachable"};
    struct gate_result *result = NULL;
    enum tally_err err = gate->source == TALLY_CACHE_OFFLINE
                             ? TALLY_E_TIMEOUT
                             : gate_ask(cluster, gate, question, &memory, &result, &why);

    if (err == TALLY_OK) {
        err = cache_store(&cache, result, diag);
        if (err == TALLY_OK)
            *ret_result = result;
        else
            gate_result_free(result);
        return err;
    }
    if ((err == TALLY_E_TOO_LARGE || memory.saw_no) &&
        cache_forget(&cache, NULL, diag) != TALLY_OK)
        return TALLY_E_IO;
    if (err == TALLY_E_TIMEOUT && gate->source != TALLY_CACHE_ONLINE)
        return cache_load(&cache, why.text, ret_result, diag);
    tally_diag_set(diag, "%s", why.text);
    return err;
}

/* Answers one question, from the nodes or from the cache. */
static enum tally_err decide(const void *context, const struct tally_gate *gate,
                             const struct tally_question *question,
                             struct gate_result **ret_result, struct tally_diag *diag)
{
    const struct cluster cluster = *(const struct cluster *)context;
    struct gate_memory none = {0};

    return gate->cache != NULL ? ask_with_cache(cluster, gate, question, ret_result, diag)
                               : gate_ask(cluster, gate, question, &none, ret_result, diag);
}

enum tally_err gate_confirm(struct cluster cluster, const struct tally_gate *gate,
                            const struct tally_question *question,
                            struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    const struct gate_source source = {decide, &cluster, .has_nodes = true};
    struct tally_question asked = *question;
    struct gate_result *result = NULL;

    asked.check.environment = named(asked.check.environment);
    asked.check.endpoint = named(asked.check.endpoint);
    asked.check.model = named(asked.check.model);
    asked.check.version = named(asked.check.version);
    enum tally_err err = check_arguments(gate, &asked, diag);

    if (err == TALLY_OK) err = gate_prompts_decide(source, gate, &asked, &result, diag);
    if (err == TALLY_OK) *ret_result = &result->public;
    return err;
}

enum tally_err gate_check(struct cluster cluster, const struct tally_gate *gate,
                          const struct tally_question *question,
                          struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    const enum tally_err err = gate_confirm(cluster, gate, question, ret_result, diag);

    if (err == TALLY_OK) gate_result_refuse_mismatch((struct gate_result *)*ret_result);
    return err;
}

enum tally_err tally_gate_check(struct tally_client *client, const struct tally_gate *gate,
                                const struct tally_question *question,
                                struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    return gate_check((struct cluster){&cluster_client_calls, client}, gate, question,
                      ret_result, diag);
}

enum tally_err gate_take_no(const struct tally_gate *gate,
                            const struct tally_question *question,
                            const struct tally_answer *no,
                            struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    const struct cache cache = {gate, question};
    struct gate_reply reply = {no, tally_client_result_free};
    struct gate_result *result = NULL;
    enum tally_err err =
        gate->cache != NULL ? cache_forget(&cache, no->check.environment, diag) : TALLY_OK;

    if (err == TALLY_OK)
        err = gate_result_of_reply(question, &reply, TALLY_E_PROOF,
                                   "a node reported this no without waiting for a proof",
                                   &result);
    gate_reply_free(&reply);
    if (err == TALLY_OK) *ret_result = &result->public;
    return err;
}
