#include "workflow/activations.h"

#include <string.h>

#include "crypto/hash.h"

/* The newest activation of this artifact, or NULL. */
static struct activation *newest(const struct activations *all, const struct tally_hash *root)
{
    for (uint32_t i = all->count; i > 0; i--)
        if (hash_equal(&all->items[i - 1].manifest_root, root)) return &all->items[i - 1];
    return NULL;
}

/* Make the artifact live. It takes the place of an earlier activation of the same artifact. */
static void add(struct activations *all, struct activation item)
{
    struct activation *earlier = newest(all, &item.manifest_root);

    if (earlier != NULL) earlier->live = false;
    item.live = true;
    all->items[all->count++] = item;
}

static void activate(struct activations *all, const struct event_deployment *said,
                     const char *version)
{
    all->added = all->added || said->mode != 0;
    for (uint32_t i = 0; i < all->count && said->mode == 0; i++) all->items[i].live = false;
    add(all, (struct activation){.deployment = said->deployment,
                                 .version = version,
                                 .model_of = version,
                                 .manifest_root = said->manifest_root});
}

static void roll_back(struct activations *all, const struct event_deployment *said)
{
    struct activation *from = newest(all, &said->manifest_root);
    const struct activation *to = newest(all, &said->to_root);

    if (from == NULL) return;
    from->live = false;
    from->rolled_back = true;
    if (to != NULL && to->live) return; /* it keeps its own deployment */
    add(all, (struct activation){.deployment = said->deployment,
                                 .version = to == NULL ? "" : to->version,
                                 .model_of = to == NULL ? from->model_of : to->model_of,
                                 .manifest_root = said->to_root});
}

enum tally_err activations_read(struct cluster cluster, const char *endpoint,
                                struct arena *arena, struct activations *ret_all,
                                struct tally_diag *diag)
{
    static const enum event_type types[] = {
        EVENT_DEPLOYMENT_STARTED, EVENT_DEPLOYMENT_ACTIVATED, EVENT_DEPLOYMENT_ROLLED_BACK,
        EVENT_DEPLOYMENT_RETIRED, 0};
    const char *started = "";
    struct history history;
    const enum tally_err err =
        history_read_types(cluster, endpoint, types, arena, &history, diag);

    if (err != TALLY_OK) return err;
    *ret_all = (struct activations){
        .items = arena_zalloc(arena, history.count, sizeof *ret_all->items)};
    if (ret_all->items == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < history.count; i++) {
        const struct event *event = &history.events[i].event;
        const struct event_deployment *said = &event->deployment;

        if (event->type == EVENT_DEPLOYMENT_STARTED) {
            started = said->version;
        } else if (event->type == EVENT_DEPLOYMENT_ACTIVATED) {
            activate(ret_all, said, started);
        } else if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK) {
            roll_back(ret_all, said);
        } else {
            struct activation *retired = newest(ret_all, &said->manifest_root);

            if (retired != NULL) retired->live = false;
        }
    }
    return TALLY_OK;
}

static bool same_model(const char *version, const char *other)
{
    const char *end = strrchr(version, '/');

    return end != NULL && strncmp(version, other, (size_t)(end - version) + 1) == 0;
}

const struct activation *activations_before(const struct activations *all,
                                            const struct activation *item)
{
    for (size_t i = (size_t)(item - all->items); i > 0; i--) {
        const struct activation *other = &all->items[i - 1];

        if (hash_equal(&other->manifest_root, &item->manifest_root)) continue;
        if (!all->added || (same_model(item->model_of, other->model_of) &&
                            !newest(all, &other->manifest_root)->rolled_back))
            return other;
    }
    return NULL;
}
