#include "server/console/serving.h"

#include <jansson.h>

#include "auditor/status/overview.h"
#include "auditor/status/serving_list.h"
#include "base/text/text.h"
#include "output/out.h"

static enum tally_err read_serving(struct call *call, struct overview_serving *ret_serving)
{
    return overview_read_serving(&call->output, call->client, (struct tally_serving_query){0},
                                 call->region, ret_serving);
}

static enum tally_err send_brief(struct call *call, struct overview_serving *serving,
                                 struct overview_refused refused,
                                 const struct overview_notices *notices)
{
    struct tally_answer *answers = region_zalloc(call->region, serving->count, sizeof *answers);

    for (uint32_t i = 0; i < serving->count; i++) {
        answers[i] = *serving->entries[i].item.answer;
        answers[i].inputs_count = 0;
        serving->entries[i].item.answer = &answers[i];
    }
    json_t *json = overview_json(serving, notices);

    if (json == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < serving->count; i++)
        (void)json_object_del(json_array_get(json_object_get(json, "serving"), i), "inputs");
    (void)json_object_del(json, "live");
    out_put(json, "refused", out_json_number(serving->refused_count));
    out_put(json, "refused_models", out_json_number(refused.models));
    out_put(json, "refused_unregistered", out_json_number(refused.unregistered_artifacts));
    return call_json(call, json);
}

enum tally_err console_serving(struct call *call)
{
    const char *model = call_text(call, "model");
    struct overview_serving serving;
    const enum tally_err err = read_serving(call, &serving);
    uint32_t kept = 0;

    if (err != TALLY_OK) return err;
    const struct overview_refused refused = overview_count_refused(&serving, call->region);

    for (uint32_t i = 0; model != NULL && i < serving.count; i++)
        if (text_is_below(serving_version(&serving.entries[i].item), model))
            serving.entries[kept++] = serving.entries[i];
    serving.count = kept;
    return send_brief(call, &serving, refused, NULL);
}

enum tally_err console_overview(struct call *call)
{
    struct overview_serving serving;
    struct overview_notices notices;
    enum tally_err err = read_serving(call, &serving);

    if (err != TALLY_OK) return err;
    overview_add_gates(&serving, call->region);
    overview_read_notices(&call->output, call->client, "", call->region, &notices);
    err = send_brief(call, &serving, overview_count_refused(&serving, call->region), &notices);
    overview_close_notices(&notices);
    return err;
}
