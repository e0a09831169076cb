/* The conditions are tested from the cheapest to the most expensive, so a ledger without old
 * approvals pays for one list, which the node need not judge. */
#include "auditor/status/replaced_approvals.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/status/overview.h"
#include "auditor/status/recent_service.h"
#include "auditor/status/serving_list.h"
#include "base/count.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "formats/record/serving_position.h"
#include "governance/state/subject.h"
#include "output/out.h"

enum { EXAMINED_MAX = 256, PRINTED_MAX = 20 };

struct approval {
    struct replaced_approval listed;
    struct tally_hash root;
    uint64_t index; /* of its record */
    uint32_t rank;  /* among the candidates of its succession, from the newest */
};

struct approvals {
    uint32_t count;
    struct approval *items;
};

/* The approvals of one model in one environment. */
struct succession {
    const char *model;
    MAP_OF(bool) serving; /* the versions that can be a successor */
    struct approvals approvals;
    const char *successor; /* the one of them that was registered last */
    MAP_OF(bool) newer;    /* the versions that were registered after it */
    struct region *region;
};

struct survey {
    const struct observation_reader *reader;
    struct region *region;
    MAP_OF(struct succession) successions;
    struct recent_service recent;
};

/* ---- candidates ---- */

enum { KEY_SIZE = 2 * (LIMIT_SUBJECT_SIZE + 1) };

static const char *key_of(const char *version, const char *environment, char to[KEY_SIZE])
{
    (void)snprintf(to, KEY_SIZE, "%s %s", SUBJECT_TOP(version), environment);
    return to;
}

static void add_if_successor(struct survey *survey, const struct overview_entry *entry)
{
    const struct tally_serving *item = &entry->item;
    const char *version = serving_version(item);
    char key[KEY_SIZE];

    if (item->how == TALLY_SERVING_ROLLOUT || !overview_may_run(entry) || version[0] == '\0')
        return;
    if (confirmation_is_overdue(entry->confirmation)) return;
    struct succession *succession = REGION_MAP_PUT(survey->region, &survey->successions,
                                                   key_of(version, item->environment, key));

    succession->model = region_strdup(survey->region, SUBJECT_TOP(version));
    succession->region = survey->region;
    (void)REGION_MAP_PUT(survey->region, &succession->serving, version);
}

static void add_approval(struct survey *survey, const struct tally_serving *item)
{
    struct region *region = survey->region;
    struct recent_service *recent = &survey->recent;
    char key[KEY_SIZE];
    struct succession *succession =
        MAP_GET(&survey->successions, key_of(item->version, item->environment, key));

    if (item->time_ms < recent->since_ms) recent->from = max_u64(recent->from, item->index);
    if (succession == nullptr) return;
    struct approval approval = {
        .listed = {.version = region_strdup(region, item->version),
                   .environment = region_strdup(region, item->environment),
                   .approved_ms = item->time_ms},
        .index = item->index};

    memcpy(approval.root.bytes, item->manifest_root, sizeof approval.root.bytes);
    REGION_APPEND(region, succession->approvals.items, succession->approvals.count, approval);
}

static enum tally_err read_approvals(struct survey *survey)
{
    const struct tally_serving_query query = {.after = SERVING_CURRENT_APPROVALS,
                                              .without_answers = true};
    struct pages pages = {survey->reader->cluster, .diag = survey->reader->diag};

    while (pages_serving(&pages, query))
        for (size_t i = 0; i < pages.serving->items_count; i++)
            add_approval(survey, &pages.serving->items[i]);
    return pages.err;
}

static enum tally_err take_registration(void *context, const struct history_event *item,
                                        bool *ret_stop)
{
    struct succession *succession = context;
    const bool *serving = MAP_GET(&succession->serving, item->event.subject);

    *ret_stop = serving != nullptr;
    if (*ret_stop)
        succession->successor = map_key(serving);
    else
        (void)REGION_MAP_PUT(succession->region, &succession->newer, item->event.subject);
    return TALLY_OK;
}

static int by_rank_then_newest(const void *one, const void *other)
{
    const struct approval *a = one, *b = other;

    if (a->rank != b->rank) return a->rank < b->rank ? -1 : 1;
    return (a->index < b->index) - (a->index > b->index);
}

static void sort_approvals(struct approvals approvals)
{
    if (approvals.count > 1)
        qsort(approvals.items, approvals.count, sizeof *approvals.items, by_rank_then_newest);
}

/* Adds the approvals that meet the conditions on the order of versions. */
static enum tally_err add_candidates(const struct survey *survey, struct succession *succession,
                                     struct approvals *candidates)
{
    const struct approvals all = succession->approvals;
    const struct history_search registrations = {
        succession->model, SEARCH_TYPES(EVENT_VERSION_REGISTERED), .context = succession};
    const uint64_t since_ms = survey->recent.since_ms;
    bool follows_successor = false;
    uint32_t rank = 0;

    sort_approvals(all);
    if (all.count < 2 || all.items[all.count - 2].listed.approved_ms >= since_ms)
        return TALLY_OK;
    TRY(search_each(survey->reader->cluster, &registrations, take_registration,
                    survey->reader->diag));
    for (uint32_t i = 1; i < all.count; i++) {
        const struct replaced_approval *next = &all.items[i - 1].listed;
        struct approval approval = all.items[i];

        follows_successor |= text_same(next->version, succession->successor);
        if (!follows_successor || next->approved_ms >= since_ms) continue;
        if (MAP_GET(&succession->newer, approval.listed.version) != nullptr) continue;
        approval.listed.successor = succession->successor;
        approval.rank = rank++;
        REGION_APPEND(survey->region, candidates->items, candidates->count, approval);
    }
    return TALLY_OK;
}

/* ---- the list ---- */

static enum tally_err add_if_in_force(struct survey *survey, const struct approval *approval,
                                      struct approvals *in_force)
{
    const struct cluster cluster = survey->reader->cluster;
    const char *version = approval->listed.version;
    const struct tally_question question = {
        .check = {.version = version, .environment = approval->listed.environment}};
    const struct tally_answer *answer = nullptr;

    TRY(cluster.calls->answer(cluster.client, &question, &answer, survey->reader->diag));
    if (answer->check.answer == TALLY_OK && text_same(answer->check.version, version)) {
        REGION_APPEND(survey->region, in_force->items, in_force->count, *approval);
        recent_service_ask(&survey->recent, version, &approval->root);
    }
    cluster.calls->free_result(answer);
    return TALLY_OK;
}

static enum tally_err read_replaced(struct survey *survey, struct replaced_approvals *replaced)
{
    struct approvals candidates = {.count = 0}, in_force = {.count = 0};

    if (survey->successions.map.count == 0) return TALLY_OK;
    TRY(read_approvals(survey));
    MAP_EACH (&survey->successions, succession)
        TRY(cluster_tolerate(survey->reader->cluster,
                             add_candidates(survey, succession, &candidates)));
    /* A model with many approvals must not use up the limit of the others. */
    sort_approvals(candidates);
    const uint32_t examined = (uint32_t)min_u64(candidates.count, EXAMINED_MAX);

    replaced->unexamined = candidates.count - examined;
    for (uint32_t i = 0; i < examined; i++)
        TRY(cluster_tolerate(survey->reader->cluster,
                             add_if_in_force(survey, &candidates.items[i], &in_force)));
    TRY(recent_service_read(&survey->recent));
    for (uint32_t i = 0; i < in_force.count; i++)
        if (!recent_service_has(&survey->recent, &in_force.items[i].root))
            REGION_APPEND(survey->region, replaced->items, replaced->count,
                          in_force.items[i].listed);
    return TALLY_OK;
}

struct replaced_approvals replaced_approvals_read(const struct overview_serving *serving,
                                                  struct region *region)
{
    constexpr uint64_t idle_ms = REPLACED_DAYS * UINT64_C(86400000);
    const struct observation_reader *reader = &serving->observations;
    struct replaced_approvals replaced = {.is_known = true};
    struct survey survey = {reader, region,
                            .recent = {reader, region, .since_ms = reader->now_ms - idle_ms}};

    if (!serving->has_claims) return (struct replaced_approvals){.is_known = false};
    for (uint32_t i = 0; i < serving->count; i++)
        add_if_successor(&survey, &serving->entries[i]);
    if (read_replaced(&survey, &replaced) == TALLY_OK) return replaced;
    return (struct replaced_approvals){.is_known = false};
}

/* ---- output ---- */

#define COMMAND_FORMAT "tally withdraw %.*s%s --approval --environment=%s"
#define CAVEAT                                                                                 \
    "a gate that records nothing could still serve such a version; a withdrawal stops it, "    \
    "and "                                                                                     \
    "prevents a rollback to it"

void replaced_approvals_json(const struct replaced_approvals *replaced, json_t *status)
{
    if (!replaced->is_known) return;
    json_t *list = json_array();

    for (uint32_t i = 0; i < replaced->count; i++) {
        const struct replaced_approval *one = &replaced->items[i];

        out_push_pack(
            list, "{s:s, s:s, s:o, s:s, s:o}", "version", one->version, "environment",
            one->environment, "approved", out_json_time(one->approved_ms), "successor",
            one->successor, "withdraw",
            json_sprintf(COMMAND_FORMAT, CATALOG_SHORT(one->version), one->environment));
    }
    out_put(status, "replaced_approvals", list);
    out_put(status, "replaced_approvals_unexamined", out_json_number(replaced->unexamined));
    if (replaced->count > 0) out_put(status, "replaced_approvals_caveat", json_string(CAVEAT));
}

void replaced_approvals_print(struct output *output, const struct replaced_approvals *replaced)
{
    if (replaced->count == 0) return;
    output_note(output,
                "these versions are still approved, although they were replaced and are not "
                "recorded as serving in the last %d days; to withdraw the approvals, run:",
                REPLACED_DAYS);
    for (uint32_t i = 0; i < replaced->count && i < PRINTED_MAX; i++)
        output_note(output, "  " COMMAND_FORMAT, CATALOG_SHORT(replaced->items[i].version),
                    replaced->items[i].environment);
    if (replaced->count > PRINTED_MAX)
        output_note(output, "  and %u more, which --json lists", replaced->count - PRINTED_MAX);
    if (replaced->unexamined > 0)
        output_note(output, "older approvals that were not examined: %u", replaced->unexamined);
    output_note(output, CAVEAT);
}
