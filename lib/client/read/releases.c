#include "client/read/releases.h"

#include "base/fail.h"
#include "base/scoped.h"

static enum tally_err add_release(const struct validity *item, enum event_type type,
                                  struct arena *arena, struct history *undone,
                                  struct tally_diag *diag)
{
    struct history_event release;
    const enum tally_err err = history_decode(&item->record, arena, &release, diag);

    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) return err;
    if (err == TALLY_E_NOT_FOUND || release.event.type != type)
        return fail(diag, TALLY_E_MALFORMED,
                    "the node's response lists a record that the request did not ask for");
    return ARENA_APPEND(arena, undone->events, undone->count, release);
}

enum tally_err releases_query_undone(struct cluster cluster, struct validity_query query,
                                     struct arena *arena, struct history *ret_undone,
                                     struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    *ret_undone = (struct history){0};
    do {
        const struct validity_page *page = NULL;

        TRY(cluster.calls->validity(cluster.client, &query, &page, diag));
        for (size_t i = 0; i < page->items_count && err == TALLY_OK; i++)
            err = add_release(&page->items[i], (enum event_type)query.type, arena, ret_undone,
                              diag);
        query.from = page->next > query.from ? page->next : 0;
        cluster.calls->free_result(page);
    } while (err == TALLY_OK && query.from != 0);
    return err;
}

enum tally_err releases_read_undone(struct cluster cluster, enum event_type type,
                                    const char *subject, struct arena *arena,
                                    struct history *ret_undone, struct tally_diag *diag)
{
    const struct validity_query query = {.type = type, .subject = subject};

    return releases_query_undone(cluster, query, arena, ret_undone, diag);
}

enum tally_err releases_remove_undone(struct cluster cluster, struct arena *arena,
                                      struct history *history, struct tally_diag *diag)
{
    const struct history_event *release = history_newest(history, EVENT_VERSION_RELEASED);
    struct history undone;
    uint32_t kept = 0;

    if (release == NULL) release = history_newest(history, EVENT_DATASET_RELEASED);
    if (release == NULL) return TALLY_OK;
    const enum tally_err err = releases_read_undone(
        cluster, release->event.type, release->event.subject, arena, &undone, diag);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < history->count; i++)
        if (history_find(&undone, &history->events[i].event.hash) == NULL)
            history->events[kept++] = history->events[i];
    history->count = kept;
    return TALLY_OK;
}
