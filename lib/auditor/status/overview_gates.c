/* Classifies and prints the state of each endpoint's gates (ledger/views/gate_coverage.h).
 *
 * A gate vouches only for the artifact that its observation names. An endpoint that serves any
 * other artifact therefore has no known gate, whatever its replicas claim. */
#include "auditor/status/overview.h"
#include "auditor/status/serving_list.h"
#include "base/count.h"
#include "base/text/text.h"
#include "formats/event/feature.h"
#include "formats/event/observations.h"
#include "output/out.h"

/* ---- classifying ---- */

struct replica {
    enum gate_state state;
    uint64_t renewed_ms;
};

struct artifact {
    bool has_gate;
    MAP_OF(bool) names; /* the versions as which it serves, or else its manifest root */
};

struct gated_endpoint {
    const char *environment;
    MAP_OF(struct replica) replicas;
    MAP_OF(struct artifact) artifacts; /* by manifest root in hexadecimal */
};

/* The gate of a displaced observation no longer renews it. */
enum gate_state overview_gate_state(const struct overview_entry *entry, uint64_t now_ms)
{
    if (text_same(entry->item.name, REPLICA_DISPLACED)) return GATE_STATE_NONE;
    return gate_state_at(&entry->claim, now_ms);
}

static void add_entry(struct gated_endpoint *endpoint, const struct overview_entry *entry,
                      uint64_t now_ms, struct region *region)
{
    const struct tally_serving *item = &entry->item;
    const char *root = OUT_HEX(item->manifest_root), *version = serving_version(item);
    struct artifact *artifact = REGION_MAP_PUT(region, &endpoint->artifacts, root);

    endpoint->environment = item->environment;
    (void)REGION_MAP_PUT(region, &artifact->names, version[0] != '\0' ? version : root);
    if (item->how != TALLY_SERVING_OBSERVED) return;
    struct replica *replica = REGION_MAP_PUT(region, &endpoint->replicas, item->name);
    const enum gate_state state = overview_gate_state(entry, now_ms);

    if (state > replica->state) replica->state = state;
    if (state == GATE_STATE_NONE) return;
    replica->renewed_ms = max_u64(replica->renewed_ms, entry->claim.time_ms);
    artifact->has_gate = true;
}

static struct gate_summary summary_of(const struct gated_endpoint *endpoint,
                                      struct region *region)
{
    struct gate_summary summary = gate_summary_begin(map_key(endpoint));

    summary.environment = endpoint->environment;
    MAP_EACH (&endpoint->replicas, replica)
        gate_summary_add(&summary, map_key(replica), replica->state, replica->renewed_ms);
    MAP_EACH (&endpoint->artifacts, artifact) {
        if (artifact->has_gate) continue;
        MAP_EACH (&artifact->names, name)
            REGION_APPEND(region, summary.ungated, summary.ungated_count, map_key(name));
    }
    if (summary.ungated_count > 0 && summary.state != GATE_STATE_NONE) {
        summary.state = GATE_STATE_NONE;
        summary.weakest_replica = nullptr;
        summary.weakest_renewed_ms = 0;
    }
    return summary;
}

void overview_add_gates(struct overview_serving *serving, struct region *region)
{
    MAP_OF(struct gated_endpoint) endpoints = {0};
    struct gate_summaries *gates = &serving->gates;

    serving->has_modes = level_has(serving->observations.level, FEATURE_OBSERVED_GATE_MODE);
    serving->has_gates = serving->has_claims;
    if (!serving->has_gates) return;
    for (uint32_t i = 0; i < serving->count; i++) {
        const struct overview_entry *entry = &serving->entries[i];

        if (entry->item.how != TALLY_SERVING_ALIAS)
            add_entry(REGION_MAP_PUT(region, &endpoints, entry->item.subject), entry,
                      serving->observations.now_ms, region);
    }
    MAP_EACH (&endpoints, endpoint) {
        const struct gate_summary summary = summary_of(endpoint, region);

        REGION_APPEND(region, gates->items, gates->count, summary);
    }
    gate_summaries_sort(gates->items, gates->count);
}

/* ---- printing ---- */

static void print_state(struct output *output, const struct gate_summary *one)
{
    const bool is_renewed = one->renewed_ms != 0;
    char counts[GATE_COUNTS_TEXT_SIZE];

    if (one->replicas_count == 0) {
        out_line(output, "gate", "%s  %s", one->endpoint, gate_state_words[one->state].text);
        return;
    }
    out_line(output, "gate", "%s  %s  (replicas: %s%s%s)", one->endpoint,
             gate_state_words[one->state].text, gate_counts_text(one->replicas, counts),
             is_renewed ? "; last renewal " : "",
             is_renewed ? OUT_TIME_MS(one->renewed_ms) : "");
    if (one->replicas[one->state] == one->replicas_count) return;
    if (text_or_null(one->weakest_replica) == nullptr) return;
    out_line(output, "", "the weakest is the replica %s%s%s", one->weakest_replica,
             one->weakest_renewed_ms == 0 ? "" : ", last renewed ",
             one->weakest_renewed_ms == 0 ? "" : OUT_TIME_MS(one->weakest_renewed_ms));
}

static void print_endpoint(struct output *output, const struct gate_summary *one, uint32_t max)
{
    print_state(output, one);
    for (uint32_t i = 0; i < one->ungated_count && i < max; i++)
        out_line(output, "", "no gate reports %s", one->ungated[i]);
    if (one->ungated_count > max) out_line(output, "", "and %u more", one->ungated_count - max);
}

void overview_print_gates(struct output *output, const struct overview_serving *serving,
                          uint32_t max)
{
    const struct gate_summaries *gates = &serving->gates;
    uint32_t others[GATE_STATES] = {0};
    char counts[GATE_COUNTS_TEXT_SIZE];

    if (gates->count == 0) return;
    /* The result keeps the lines that scripts know from these levels. */
    if (!serving->has_modes) {
        output_note(output,
                    "no gate known at any endpoint, because gates state their modes only from "
                    "feature level %d on",
                    FEATURE_LEVEL(FEATURE_OBSERVED_GATE_MODE));
        return;
    }
    for (uint32_t i = 0; i < gates->count; i++) {
        if (i < max)
            print_endpoint(output, &gates->items[i], max);
        else
            others[gates->items[i].state]++;
    }
    if (max > 0 && gates->count > max)
        out_line(output, "gate", "further endpoints: %s", gate_counts_text(others, counts));
}
