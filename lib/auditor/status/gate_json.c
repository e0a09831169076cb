#include "auditor/status/gate_json.h"

#include <jansson.h>

#include "output/out.h"

static json_t *summary_json(const struct gate_summary *one, bool is_period)
{
    json_t *replicas = json_object();

    for (size_t state = 0; state < GATE_STATES; state++)
        out_put(replicas, gate_state_words[state].key, out_json_number(one->replicas[state]));
    json_t *json =
        json_pack("{s:s, s:s, s:s, s:o, s:o, s:o}", "endpoint", one->endpoint, "environment",
                  one->environment, "state", gate_state_words[one->state].key, "replicas",
                  replicas, "last_renewal", out_json_time_or_null(one->renewed_ms),
                  "without_gate", out_json_texts(one->ungated, one->ungated_count));

    if (!is_period)
        return out_extended(json, json_pack("{s:s?, s:o}", "weakest_replica",
                                            one->weakest_replica, "weakest_last_renewal",
                                            out_json_time_or_null(one->weakest_renewed_ms)));
    json_t *durations = json_object();

    for (size_t state = 0; state < GATE_STATES; state++)
        out_put(durations, gate_state_words[state].key,
                out_json_number(one->durations_ms[state]));
    return out_extended(json, json_pack("{s:o}", "durations_ms", durations));
}

json_t *gate_json(struct gate_summaries summaries, bool is_period)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < summaries.count; i++)
        list = out_extended(list, summary_json(&summaries.items[i], is_period));
    return list;
}
