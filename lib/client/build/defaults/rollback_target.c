#include "client/build/defaults/rollback_target.h"

#include <string.h>

#include "crypto/hash.h"

enum { TRIES_MAX = 32 }; /* targets that are checked */

/* The artifact that an event makes live, or NULL. */
static const struct tally_hash *made_live(const struct event *event)
{
    if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK) return &event->deployment.to_root;
    return event->type == EVENT_DEPLOYMENT_ACTIVATED ? &event->deployment.manifest_root : NULL;
}

/* Was this artifact ever deployed here as a version of the same model as `version`? */
static bool is_same_model(const struct history *history, const struct tally_hash *root,
                          const char *version)
{
    const size_t size = (size_t)(strrchr(version, '/') - version) + 1;

    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;

        if (event->type == EVENT_DEPLOYMENT_STARTED &&
            hash_equal(&event->deployment.manifest_root, root) &&
            strncmp(event->deployment.version, version, size) == 0)
            return true;
    }
    return false;
}

/* The version as which this artifact was last deployed here, or "". */
static const char *version_of(const struct history *history, const struct tally_hash *root)
{
    for (uint32_t i = history->count; i > 0; i--) {
        const struct event *event = &history->events[i - 1].event;

        if (event->type == EVENT_DEPLOYMENT_STARTED &&
            hash_equal(&event->deployment.manifest_root, root))
            return event->deployment.version;
    }
    return "";
}

/* Was this artifact rolled back, and not made live again since? */
static bool is_rolled_back(const struct history *history, const struct tally_hash *root)
{
    for (uint32_t i = history->count; i > 0; i--) {
        const struct event *event = &history->events[i - 1].event;

        if (made_live(event) == NULL) continue;
        if (hash_equal(made_live(event), root)) return false;
        if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK &&
            hash_equal(&event->deployment.manifest_root, root))
            return true;
    }
    return false;
}

static enum tally_err may_run(struct cluster cluster, const char *endpoint,
                              const struct tally_hash *root, bool *ret_may_run,
                              struct tally_diag *diag)
{
    const struct tally_check_query query = {.manifest_root = root->bytes, .endpoint = endpoint};
    const struct tally_check_result *result = NULL;
    const enum tally_err err = cluster.calls->check(cluster.client, &query, &result, diag);

    if (err != TALLY_OK) return err;
    *ret_may_run = result->answer == TALLY_OK;
    cluster.calls->free_result(result);
    return TALLY_OK;
}

enum tally_err rollback_target_find(struct cluster cluster, const struct tally_serving *from,
                                    struct arena *arena, struct rollback_target *ret_target,
                                    struct tally_diag *diag)
{
    static const enum event_type types[] = {
        EVENT_DEPLOYMENT_STARTED, EVENT_DEPLOYMENT_ACTIVATED, EVENT_DEPLOYMENT_ROLLED_BACK, 0};
    struct history history;
    bool earlier = false; /* before the last event that made `from` live */
    bool runs = false;
    uint32_t tries = 0;
    enum tally_err err =
        history_read_types(cluster, from->subject, types, arena, &history, diag);

    *ret_target = (struct rollback_target){.found = false};
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < history.count; i++)
        if (history.events[i].event.deployment.mode != 0) ret_target->same_model = true;
    for (uint32_t i = history.count; i > 0 && !runs && tries < TRIES_MAX; i--) {
        const struct tally_hash *root = made_live(&history.events[i - 1].event);

        if (root == NULL) continue;
        if (memcmp(root->bytes, from->manifest_root, sizeof root->bytes) == 0) {
            earlier = true;
            continue;
        }
        if (!earlier ||
            ((ret_target->same_model || ret_target->found) &&
             (!is_same_model(&history, root, from->version) || is_rolled_back(&history, root))))
            continue;
        tries++;
        err = may_run(cluster, from->subject, root, &runs, diag);
        if (err != TALLY_OK) return err;
        if (ret_target->found && !runs) continue;
        ret_target->skipped = ret_target->found;
        ret_target->found = true;
        ret_target->manifest_root = *root;
        ret_target->version = version_of(&history, root);
    }
    return TALLY_OK;
}
