#include "client/older/eligibility.h"

#include <string.h>

#include "client/older/wording.h"
#include "client/perform.h"

enum tally_err older_answer(struct tally_check_result check, struct arena *arena,
                            struct tally_answer *ret_answer)
{
    struct tally_warning *warning = arena_alloc(arena, sizeof *warning);

    if (warning == NULL) return TALLY_E_NO_MEMORY;
    *warning = (struct tally_warning){.type = "unspecified", .text = check.warning};
    *ret_answer = (struct tally_answer){.check = check,
                                        .reason = check.answer == TALLY_OK ? "" : "unspecified",
                                        .model = "",
                                        .base = {.subject = ""},
                                        .warnings = warning,
                                        .warnings_count = check.warning[0] == '\0' ? 0 : 1,
                                        .same_weights = "",
                                        .recipe = "",
                                        .hosted = ""};
    return wording_read_causes(arena, ret_answer);
}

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
    return answer == NULL ? TALLY_E_NO_MEMORY : older_answer(check, arena, answer);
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

enum tally_err older_serving(struct tally_client *client,
                             const struct tally_serving_query *query,
                             struct result **ret_result, struct tally_diag *diag)
{
    const struct rpc_request request = {
        .kind = RPC_LIVE,
        .live = {query->environment, query->after, query->endpoint, query->weights}};

    /* An older node can continue only after a whole endpoint; other positions have a space. */
    if (query->strict || query->next_level ||
        (query->after != NULL && strchr(query->after, ' ') != NULL))
        return TALLY_E_MALFORMED;
    enum tally_err err = client_perform(client, &request, 0, ret_result, diag);
    if (err != TALLY_OK) return err;
    err = serving_of_live(query, *ret_result);
    if (err != TALLY_OK) client_result_free(*ret_result);
    return err;
}
