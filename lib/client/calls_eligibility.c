/* The calls of tally/eligibility.h.
 *
 * A node refuses a request with a field that it does not know as TALLY_E_MALFORMED. These calls
 * then ask an older node what it can answer, unless that could turn a no into a yes. */
#include <string.h>
#include <tally/eligibility.h>

#include "client/perform.h"
#include "client/rpc/rpc.h"
#include "client/rpc/rpc_answer.h"
#include "governance/eligibility/mismatch.h"

static enum tally_err node_too_old(struct tally_diag *diag)
{
    tally_diag_set(diag, "the node's version of tallyd does not support this request; upgrade "
                         "tallyd on every node");
    return TALLY_E_LEVEL;
}

static void discard(struct result *result)
{
    tally_client_result_free(&result->response.append);
}

enum tally_err client_answer_cosigned(struct tally_client *client,
                                      const struct tally_question *question,
                                      uint32_t cosignatures_min,
                                      const struct tally_answer **ret_answer,
                                      struct tally_diag *diag)
{
    const bool needs_new_node = question->base_root != NULL || question->strict;
    struct rpc_request request = {.kind = RPC_CHECK,
                                  .fresh = question->check.proof,
                                  .cosignatures_min = cosignatures_min,
                                  .question = *question};
    struct result *result = NULL;
    enum tally_err err = client_perform(client, &request, 0, &result, diag);

    if (err == TALLY_E_MALFORMED && cosignatures_min > 0) {
        request.cosignatures_min = 0;
        err = client_perform(client, &request, 0, &result, diag);
    }
    if (err == TALLY_E_MALFORMED && !needs_new_node && question->weights_count > 0) {
        request.question.weights_count = 0;
        err = client_perform(client, &request, 0, &result, diag);
    }
    if (err != TALLY_OK) return err == TALLY_E_MALFORMED ? node_too_old(diag) : err;
    if (needs_new_node && result->response.answer.as_of_ms == 0) {
        discard(result);
        return node_too_old(diag);
    }
    *ret_answer = &result->response.answer;
    return TALLY_OK;
}

enum tally_err client_answer(struct tally_client *client, const struct tally_question *question,
                             const struct tally_answer **ret_answer, struct tally_diag *diag)
{
    return client_answer_cosigned(client, question, 0, ret_answer, diag);
}

enum tally_err tally_client_answer(struct tally_client *client,
                                   const struct tally_question *question,
                                   const struct tally_answer **ret_answer,
                                   struct tally_diag *diag)
{
    const enum tally_err err = client_answer(client, question, ret_answer, diag);

    if (err == TALLY_OK && question->strict)
        mismatch_refuse((struct tally_answer *)*ret_answer);
    return err;
}

/* ---- serving artifacts ---- */

static enum tally_err answer_of_live(const struct tally_live_endpoint *from, uint64_t size,
                                     struct arena *arena, struct tally_serving *to)
{
    struct tally_answer *answer = arena_alloc(arena, sizeof *answer);
    struct tally_check_result check = {.answer = from->answer,
                                       .why = from->why,
                                       .warning = from->warning,
                                       .environment = from->environment,
                                       .version = from->version,
                                       .size = size};

    memcpy(check.manifest_root, from->manifest_root, sizeof check.manifest_root);
    to->answer = answer;
    return answer == NULL ? TALLY_E_NO_MEMORY : rpc_answer_of_check(&check, arena, answer);
}

/* Converts the response to a live query into the equivalent page of serving artifacts. */
static enum tally_err serving_of_live(const struct tally_serving_query *query,
                                      struct result *result)
{
    const struct tally_live_result live = result->response.live;
    const bool one_endpoint = query->endpoint != NULL && query->endpoint[0] != '\0';
    struct tally_serving *items =
        arena_zalloc(result->arena, 2 * live.endpoints_count, sizeof *items);
    enum tally_err err = items == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    size_t count = 0;

    for (size_t i = 0; i < live.endpoints_count && err == TALLY_OK; i++) {
        const struct tally_live_endpoint *from = &live.endpoints[i];
        struct tally_serving item = {.subject = from->endpoint,
                                     .name = from->deployment,
                                     .environment = from->environment,
                                     .version = from->version};

        memcpy(item.manifest_root, from->manifest_root, sizeof item.manifest_root);
        if (!query->without_answers)
            err = answer_of_live(from, live.size, result->arena, &item);
        if (from->version[0] != '\0') items[count++] = item;
        if (!one_endpoint || !query->without_answers || from->next_deployment[0] == '\0')
            continue;
        item.how = TALLY_SERVING_ROLLOUT;
        item.name = from->next_deployment;
        item.version = "";
        memcpy(item.manifest_root, from->next_root, sizeof item.manifest_root);
        items[count++] = item;
    }
    result->response.serving =
        (struct tally_serving_result){items, count, live.next, live.size, .partial = true};
    return err;
}

static enum tally_err ask_live(struct tally_client *client,
                               const struct tally_serving_query *query,
                               struct result **ret_result, struct tally_diag *diag)
{
    const struct rpc_request request = {
        .kind = RPC_LIVE,
        .live = {query->environment, query->after, query->endpoint, query->weights}};
    enum tally_err err;

    /* An older node can continue only after a whole endpoint; other positions have a space. */
    if (query->strict || query->next_level ||
        (query->after != NULL && strchr(query->after, ' ') != NULL))
        return TALLY_E_MALFORMED;
    err = client_perform(client, &request, 0, ret_result, diag);
    if (err != TALLY_OK) return err;
    err = serving_of_live(query, *ret_result);
    if (err != TALLY_OK) discard(*ret_result);
    return err;
}

static bool has_answers(const struct tally_serving_query *query,
                        const struct tally_serving_result *result)
{
    for (size_t i = 0; i < result->items_count && !query->without_answers; i++)
        if (result->items[i].answer == NULL ||
            (query->next_level && result->items[i].next_answer == NULL))
            return false;
    return true;
}

enum tally_err tally_client_serving(struct tally_client *client,
                                    const struct tally_serving_query *query,
                                    const struct tally_serving_result **ret_result,
                                    struct tally_diag *diag)
{
    const struct rpc_request request = {.kind = RPC_SERVING, .serving = *query};
    struct result *result = NULL;
    enum tally_err err = client_perform(client, &request, 0, &result, diag);

    if (err == TALLY_E_MALFORMED) err = ask_live(client, query, &result, diag);
    if (err != TALLY_OK) return err == TALLY_E_MALFORMED ? node_too_old(diag) : err;
    if (!has_answers(query, &result->response.serving)) {
        discard(result);
        tally_diag_set(diag,
                       "the node's response lists an artifact without its eligibility answer");
        return TALLY_E_MALFORMED;
    }
    *ret_result = &result->response.serving;
    return TALLY_OK;
}

const char *tally_serving_how_name(enum tally_serving_how how)
{
    static const char *const names[] = {"live", "rollout", "observed", "alias"};

    return (size_t)how < sizeof names / sizeof names[0] ? names[how] : "unknown";
}
