/* Reads and prints the state of each endpoint's gates (ledger/views/gate_coverage.h).
 *
 * The list of what serves names the newest record of each observation, so only those records
 * are read, however many renewals precede them. Neighbouring records share a query. */
#include <stdlib.h>

#include "auditor/log/cluster.h"
#include "auditor/status/overview.h"
#include "base/count.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "formats/event/feature.h"
#include "formats/event/observations.h"
#include "output/out.h"

enum { GAP_MAX = 32 }; /* between two records of one query */

/* ---- reading ---- */

struct observation {
    const struct tally_serving *item;
    struct observed_claim claim; /* zeros until its record is read */
};

struct observations {
    struct observation *items; /* by their records */
    uint32_t count, read_count;
};

static int compare_observations(const void *one, const void *other)
{
    const struct observation *a = one, *b = other;

    return (a->item->index > b->item->index) - (a->item->index < b->item->index);
}

static enum tally_err take_claim(void *context, const struct history_event *record)
{
    struct observations *all = context;
    const struct observation key = {.item = &(struct tally_serving){.index = record->index}};
    struct observation *found =
        bsearch(&key, all->items, all->count, sizeof key, compare_observations);

    if (found == NULL) return TALLY_OK;
    all->read_count++;
    /* The gate of a displaced observation no longer renews it. */
    if (!text_same(found->item->name, REPLICA_DISPLACED))
        found->claim = observed_claim_of(&record->event, record->time_ms);
    return TALLY_OK;
}

/* Returns whether every claim is known. */
static bool read_claims(struct cluster cluster, struct observations *all)
{
    if (all->count == 0) return true;
    qsort(all->items, all->count, sizeof *all->items, compare_observations);
    for (uint32_t next = 0; next < all->count;) {
        struct tally_log_query query = {.from = all->items[next].item->index};

        query.to = query.from;
        while (next < all->count && all->items[next].item->index < query.to + GAP_MAX)
            query.to = all->items[next++].item->index + 1;
        if (history_scan_query(cluster, &query, take_claim, all, NULL) != TALLY_OK)
            return false;
    }
    return all->read_count == all->count;
}

struct replica {
    enum gate_state state;
    uint64_t renewed_ms;
};

struct gated_endpoint {
    const char *environment;
    MAP_OF(struct replica) replicas;
};

static void add_observation(struct gated_endpoint *endpoint, const struct observation *one,
                            uint64_t now_ms, struct region *region)
{
    struct replica *replica = REGION_MAP_PUT(region, &endpoint->replicas, one->item->name);
    const enum gate_state state = gate_state_at(&one->claim, now_ms);

    if (state > replica->state) replica->state = state;
    if (state != GATE_STATE_NONE)
        replica->renewed_ms = max_u64(replica->renewed_ms, one->claim.time_ms);
}

void overview_read_gates(struct tally_client *client, uint64_t now_ms, struct region *region,
                         struct overview_serving *serving)
{
    MAP_OF(struct gated_endpoint) endpoints = {0};
    struct observations all = {.count = 0};
    struct gate_summaries *gates = &serving->gates;

    for (uint32_t i = 0; i < serving->count; i++) {
        const struct tally_serving *item = &serving->entries[i].item;

        if (item->how == TALLY_SERVING_ALIAS) continue;
        REGION_MAP_PUT(region, &endpoints, item->subject)->environment = item->environment;
        if (item->how == TALLY_SERVING_OBSERVED)
            REGION_APPEND(region, all.items, all.count, (struct observation){.item = item});
    }
    const struct cluster cluster = cluster_of(client);
    uint32_t level = 0;
    const bool has_level = cluster_level(cluster, &level, NULL) == TALLY_OK;

    serving->has_modes = level_has(level, FEATURE_OBSERVED_GATE_MODE);
    serving->has_gates = has_level && (!serving->has_modes || read_claims(cluster, &all));
    serving->lacks_gates = !serving->has_gates;
    if (!serving->has_gates) return;
    for (uint32_t i = 0; i < all.count; i++)
        add_observation(REGION_MAP_PUT(region, &endpoints, all.items[i].item->subject),
                        &all.items[i], now_ms, region);
    MAP_EACH (&endpoints, endpoint) {
        struct gate_summary summary = gate_summary_begin(map_key(endpoint));

        summary.environment = endpoint->environment;
        MAP_EACH (&endpoint->replicas, replica)
            gate_summary_add(&summary, map_key(replica), replica->state, replica->renewed_ms);
        REGION_APPEND(region, gates->items, gates->count, summary);
    }
    gate_summaries_sort(gates->items, gates->count);
}

/* ---- printing ---- */

static void print_endpoint(struct output *output, const struct gate_summary *one)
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
    if (one->replicas[one->state] == one->replicas_count || one->weakest_replica[0] == '\0')
        return;
    out_line(output, "", "the weakest is the replica %s%s%s", one->weakest_replica,
             one->weakest_renewed_ms == 0 ? "" : ", last renewed ",
             one->weakest_renewed_ms == 0 ? "" : OUT_TIME_MS(one->weakest_renewed_ms));
}

void overview_print_gates(struct output *output, const struct overview_serving *serving,
                          uint32_t max)
{
    const struct gate_summaries *gates = &serving->gates;
    uint32_t others[GATE_STATES] = {0};
    char counts[GATE_COUNTS_TEXT_SIZE];

    if (serving->lacks_gates)
        output_note(output, "the states of the gates are not shown, because the node did not "
                            "return their observations; run the command again");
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
            print_endpoint(output, &gates->items[i]);
        else
            others[gates->items[i].state]++;
    }
    if (gates->count > max)
        out_line(output, "gate", "further endpoints: %s", gate_counts_text(others, counts));
    out_line(output, "", "%s", GATE_COVERAGE_CAVEAT);
}
