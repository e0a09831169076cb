/* A selection is found by its filter and by the root hash of the records that it covers, so a
 * recovery cannot make it wrong. A new one replaces the oldest. The lock is not held while the
 * inventory is read. */
#include "server/api/selections.h"

#include <jansson.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "log/mirror/mirror.h"
#include "output/out.h"

enum { SELECTIONS_MAX = 16 };

struct selections {
    pthread_mutex_t lock;
    struct kept_selection {
        json_t *key; /* NULL: the place is free */
        struct model_selection selection;
    } kept[SELECTIONS_MAX];
    size_t oldest;
};

struct selections *selections_open(void)
{
    struct selections *selections = alloc_or_stop(sizeof *selections);

    *selections = (struct selections){.lock = PTHREAD_MUTEX_INITIALIZER};
    return selections;
}

static void free_kept(struct kept_selection *kept)
{
    json_decref(kept->key);
    free(kept->selection.selected);
}

void selections_close(struct selections *selections)
{
    for (size_t i = 0; i < SELECTIONS_MAX; i++) free_kept(&selections->kept[i]);
    free(selections);
}

/* Copies a selection that holds at the report's moment into the report's arena. */
static struct model_selection recall(struct selections *selections, const json_t *key,
                                     struct report *report)
{
    const uint64_t moment_ms = report_moment(report);
    struct model_selection found = {.selected = NULL};

    (void)pthread_mutex_lock(&selections->lock);
    for (size_t i = 0; i < SELECTIONS_MAX && found.selected == NULL; i++) {
        const struct model_selection *kept = &selections->kept[i].selection;

        if (!json_equal(key, selections->kept[i].key) || moment_ms < kept->from_ms ||
            moment_ms >= kept->until_ms)
            continue;
        found = *kept;
        found.selected = arena_alloc(report->arena, kept->count * sizeof(bool));
        if (found.selected != NULL)
            memcpy(found.selected, kept->selected, kept->count * sizeof(bool));
    }
    (void)pthread_mutex_unlock(&selections->lock);
    return found;
}

/* Without memory, nothing is remembered. */
static void remember(struct selections *selections, const json_t *key,
                     const struct model_selection *selection)
{
    struct kept_selection copy = {json_deep_copy(key), *selection};

    copy.selection.selected = calloc(selection->count + 1, sizeof(bool));
    if (copy.key == NULL || copy.selection.selected == NULL) {
        free_kept(&copy);
        return;
    }
    memcpy(copy.selection.selected, selection->selected, selection->count * sizeof(bool));
    (void)pthread_mutex_lock(&selections->lock);
    free_kept(&selections->kept[selections->oldest]);
    selections->kept[selections->oldest] = copy;
    selections->oldest = (selections->oldest + 1) % SELECTIONS_MAX;
    (void)pthread_mutex_unlock(&selections->lock);
}

enum tally_err selections_read(struct selections *selections, struct report *report,
                               const struct documents *store, const struct model_filter *filter,
                               struct model_page *page)
{
    const struct merkle_reader tree = mirror_tree(report->reader, &report->refusal);
    struct tally_hash root;
    enum tally_err err = merkle_root_at(&tree, replay_size(report->replay), &root);

    if (err != TALLY_OK) return err;
    json_t *key = json_pack("[o, s?, s?, s?, s?, i, i, i, b]",
                            out_json_hex(root.bytes, TALLY_HASH_BYTES), filter->model,
                            filter->owner, filter->name, filter->environment, (int)filter->tier,
                            (int)filter->serving, (int)filter->incidents, filter->attention);

    page->selection = recall(selections, key, report);
    const bool is_new = page->selection.selected == NULL;

    err = model_inventory_read(report, store, filter, page);
    if (err == TALLY_OK && is_new) remember(selections, key, &page->selection);
    json_decref(key);
    return err;
}
