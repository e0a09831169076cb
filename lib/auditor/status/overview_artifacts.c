/* Joins the entries that are one artifact at one place, and prints a line for each.
 *
 * Only entries with the same answer are joined, so that no line hides a no or a warning. */
#include <string.h>

#include "auditor/status/overview.h"
#include "auditor/status/serving_list.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "client/read/confirmation_output.h"
#include "output/out.h"

enum { REPLICAS_NAMED_MAX = 10 }; /* of one artifact in one state */

/* ---- joining ---- */

static const char *key_of(const struct overview_entry *entry, struct region *region)
{
    const struct tally_serving *item = &entry->item;
    const struct tally_answer *answer = item->answer;

    return region_printf(region, "%s %s %s %s %s %llu %s; %s", item->subject,
                         item->how == TALLY_SERVING_ALIAS ? item->name : "", item->environment,
                         OUT_HEX(item->manifest_root), serving_version(item),
                         (unsigned long long)answer->valid_until_ms,
                         overview_may_run(entry) ? "" : answer->check.why,
                         answer->check.warning == nullptr ? "" : answer->check.warning);
}

struct overview_artifacts overview_artifacts_of(const struct overview_serving *serving,
                                                struct region *region)
{
    struct overview_artifacts all = {};

    for (uint32_t i = 0; i < serving->count; i++) {
        const struct overview_entry *entry = &serving->entries[i];
        struct overview_artifact *artifact =
            REGION_MAP_PUT(region, &all.by_key, key_of(entry, region));

        if (artifact->first == nullptr) artifact->first = entry;
        if (entry->item.how == TALLY_SERVING_OBSERVED) {
            /* NOLINTNEXTLINE(bugprone-sizeof-expression): the items are pointers */
            REGION_APPEND(region, artifact->replicas, artifact->replicas_count, entry);
            confirmation_merge(&artifact->confirmation, entry->confirmation);
        } else if (artifact->deployed == nullptr || entry->item.how == TALLY_SERVING_LIVE) {
            artifact->deployed = entry;
        }
    }
    return all;
}

const char *overview_artifact_name(const struct overview_artifact *artifact,
                                   struct region *region)
{
    const struct tally_serving *item = &artifact->first->item;
    const char *version = serving_version(item);

    if (version[0] == '\0') return region_strdup(region, OUT_HEX(item->manifest_root));
    return region_printf(region, "%.*s%s", CATALOG_SHORT(version));
}

/* ---- printing ---- */

static enum gate_state state_of(const struct overview_serving *serving,
                                const struct overview_entry *replica)
{
    return overview_gate_state(replica, serving->observations.now_ms);
}

/* Writes a phrase such as "live, 2 replicas: 1 fail-open, 1 enforcing". */
static void put_service(struct text *text, const struct overview_serving *serving,
                        const struct overview_artifact *artifact)
{
    const struct overview_entry *deployed = artifact->deployed;
    const bool shows_gates = serving->has_gates && serving->has_modes;
    uint32_t counts[GATE_STATES] = {};
    char words[GATE_COUNTS_TEXT_SIZE];

    if (deployed != nullptr && deployed->item.how == TALLY_SERVING_ALIAS) return;
    text_put(text, "%s",
             tally_serving_how_name(deployed == nullptr ? TALLY_SERVING_OBSERVED
                                                        : deployed->item.how));
    if (artifact->replicas_count == 0) {
        if (shows_gates) text_put(text, ", %s", gate_state_words[GATE_STATE_NONE].text);
        return;
    }
    const struct overview_entry *one = artifact->replicas[0];

    if (deployed != nullptr) text_put(text, ", observed");
    if (artifact->replicas_count > 1)
        text_put(text, " at %zu replicas", artifact->replicas_count);
    else if (one->item.name[0] != '\0')
        text_put(text, " at replica %s", one->item.name);
    for (size_t i = 0; i < artifact->replicas_count; i++)
        counts[state_of(serving, artifact->replicas[i])]++;
    if (shows_gates && artifact->replicas_count > 1)
        text_put(text, " (%s)", gate_counts_text(counts, words));
    else if (shows_gates && counts[GATE_STATE_OVERDUE] == 0) /* the confirmation says that */
        text_put(text, ", %s", gate_state_words[state_of(serving, one)].text);
    if (artifact->confirmation.count > 0)
        text_put(text, ", %s", CONFIRMATION_TEXT(artifact->confirmation));
}

/* Names the replicas in one state, if somebody may have to act on them. */
static void print_replicas(struct output *output, const struct overview_serving *serving,
                           const struct overview_artifact *artifact, enum gate_state state)
{
    char line[OUTPUT_MESSAGE_SIZE];
    struct text names = text_begin(line, sizeof line);
    size_t count = 0;

    for (size_t i = 0; i < artifact->replicas_count; i++) {
        const char *name = artifact->replicas[i]->item.name;

        if (state_of(serving, artifact->replicas[i]) != state || name[0] == '\0') continue;
        if (count++ < REPLICAS_NAMED_MAX)
            text_put(&names, "%s%s", count == 1 ? "" : ", ", name);
    }
    if (count > REPLICAS_NAMED_MAX)
        text_put(&names, " and %zu more, which --verbose lists", count - REPLICAS_NAMED_MAX);
    const bool is_fine = overview_may_run(artifact->first) &&
                         (state == GATE_STATE_ENFORCING || count == artifact->replicas_count);

    if (count > 0 && !is_fine)
        out_line(output, "", "%s: %s", gate_state_words[state].text, line);
}

static void print_artifact(struct output *output, const struct overview_serving *serving,
                           const struct overview_artifact *artifact, struct region *region)
{
    const struct tally_serving *item = &artifact->first->item;
    const bool is_alias = item->how == TALLY_SERVING_ALIAS;
    char line[OUTPUT_MESSAGE_SIZE];
    struct text service = text_begin(line, sizeof line);

    put_service(&service, serving, artifact);
    out_line(output, overview_may_run(artifact->first) ? "yes" : "no", "%s%s  %s  %s%s%s",
             is_alias ? "alias " : "", is_alias ? item->name : text_last_segment(item->subject),
             overview_artifact_name(artifact, region), item->environment, is_alias ? "" : "  ",
             line);
    overview_print_answer(output, item->answer);
    for (int state = GATE_STATES - 1; state >= 0 && artifact->replicas_count > 1; state--)
        print_replicas(output, serving, artifact, (enum gate_state)state);
}

void overview_print_artifacts(struct output *output, const struct overview_serving *serving,
                              struct region *region)
{
    const struct overview_artifacts all = overview_artifacts_of(serving, region);

    MAP_EACH (&all.by_key, artifact) print_artifact(output, serving, artifact, region);
    overview_print_gates(output, serving, 0);
}
