/* A refusal stays open while its artifact is not served, because nothing evaluates it then.
 * That time belongs to no period, and the next deployment begins with an evaluation. */
#include "auditor/report/refusals.h"

#include <stdio.h>

#include "auditor/status/answer.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "governance/state/subject.h"
#include "ledger/views/service_words.h"

enum { KEY_SIZE = SERVICE_TEXT_SIZE + LIMIT_SUBJECT_SIZE + OUT_HEX_SIZE + 2 };

static const char *key_of(const char *place, const struct tally_hash *root, const char *detail,
                          char to[KEY_SIZE])
{
    (void)snprintf(to, KEY_SIZE, "%s %s %s", place, OUT_HEX(root->bytes), detail);
    return to;
}

/* Returns the refusal that has not ended, or NULL. `history` may be NULL. */
static struct row_refusal *open_refusal(const struct row_refusals *history)
{
    if (history == NULL) return NULL;
    struct row_refusal *newest = &history->items[history->count - 1];

    return newest->until_ms == UINT64_MAX ? newest : NULL;
}

static bool is_same_refusal(const struct row_refusal *refusal,
                            const struct tally_answer *answer)
{
    return text_same(refusal->reason, answer->reason) &&
           text_same(refusal->why, answer->check.why);
}

static void note_answer(struct refusals *refusals, const char *key,
                        const struct answer_change *change)
{
    const struct tally_answer *answer = change->answer;
    struct region *region = refusals->region;
    struct row_refusal *open = open_refusal(MAP_GET(&refusals->histories, key));

    if (open != NULL && is_same_refusal(open, answer)) return;
    if (open != NULL) open->until_ms = change->time_ms;
    if (answer->check.answer == TALLY_OK) return;
    struct row_refusals *history = REGION_MAP_PUT(region, &refusals->histories, key);
    const struct row_refusal refusal = {.from_ms = change->time_ms,
                                        .until_ms = UINT64_MAX,
                                        .reason = region_strdup(region, answer->reason),
                                        .why = region_strdup(region, answer->check.why),
                                        .cause = answer_keep_cause(region, &answer->cause)};

    REGION_APPEND(region, history->items, history->count, refusal);
}

/* While an observed artifact is not live, its endpoint has one question about it at a time:
 * that of its rollout, or else one without a model. */
void refusals_note(struct refusals *refusals, const struct answer_change *change)
{
    const struct answer_item *item = change->item;
    char key[KEY_SIZE];

    if (item->alias[0] != '\0') {
        note_answer(refusals, key_of(item->alias, &item->root, item->environment, key), change);
        return;
    }
    if (item->model[0] != '\0')
        note_answer(refusals, key_of(item->endpoint, &item->root, item->model, key), change);
    note_answer(refusals, key_of(item->endpoint, &item->root, "", key), change);
    const char **version = REGION_MAP_PUT(refusals->region, &refusals->versions, key);

    if (text_or_null(change->version) != NULL && !text_same(*version, change->version))
        *version = region_strdup(refusals->region, change->version);
}

const char *refusals_version(const struct refusals *refusals,
                             const struct undeployed_period *period)
{
    char key[KEY_SIZE];

    if (period->version != NULL) return period->version;
    const char **version =
        MAP_GET(&refusals->versions, key_of(period->subject, &period->manifest_root, "", key));

    return version == NULL ? NULL : *version;
}

/* Counts the refusals that had ended by this time. */
static size_t count_ended(const struct row_refusals *history, uint64_t time_ms)
{
    size_t low = 0, high = history->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (history->items[middle].until_ms <= time_ms)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct row_refusals cut_history(const struct row_refusals *history, uint64_t from_ms,
                                       uint64_t until_ms, struct region *region)
{
    struct row_refusals parts = {.count = 0};

    if (history == NULL) return parts;
    for (size_t i = count_ended(history, from_ms); i < history->count; i++) {
        struct row_refusal part = history->items[i];

        if (part.from_ms >= until_ms) break;
        part.from_ms = max_u64(part.from_ms, from_ms);
        part.until_ms = min_u64(part.until_ms, until_ms);
        if (part.from_ms < part.until_ms) REGION_APPEND(region, parts.items, parts.count, part);
    }
    return parts;
}

struct row_refusals refusals_within(const struct refusals *refusals,
                                    const struct service_period *period, uint64_t from_ms,
                                    uint64_t until_ms, struct region *region)
{
    char key[KEY_SIZE];

    (void)key_of(period->endpoint, &period->manifest_root, SUBJECT_TOP(period->version), key);
    return cut_history(MAP_GET(&refusals->histories, key), from_ms, until_ms, region);
}

struct row_refusals refusals_within_undeployed(const struct refusals *refusals,
                                               const struct undeployed_period *period,
                                               uint64_t from_ms, uint64_t until_ms,
                                               struct region *region)
{
    char key[KEY_SIZE], place[SERVICE_TEXT_SIZE];

    (void)key_of(undeployed_place_text(period, place), &period->manifest_root,
                 period->kind == UNDEPLOYED_ALIAS ? period->environment : "", key);
    return cut_history(MAP_GET(&refusals->histories, key), from_ms, until_ms, region);
}
