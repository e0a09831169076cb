#include "client/read/releases.h"

#include "base/fail.h"
#include "base/scoped.h"
#include "formats/event/outcome.h"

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
    const enum tally_err err = releases_query_undone(cluster, query, arena, ret_undone, diag);
    const bool is_release = type == EVENT_VERSION_RELEASED || type == EVENT_DATASET_RELEASED;

    /* A node that refuses another type predates feature level 9, so it has no such record. */
    return err == TALLY_E_INVALID && !is_release ? TALLY_OK : err;
}

static enum tally_err remove_undone(struct cluster cluster, struct event like,
                                    struct arena *arena, struct history *history,
                                    struct tally_diag *diag)
{
    struct history undone;
    uint32_t kept = 0;

    TRY(releases_read_undone(cluster, like.type, like.subject, arena, &undone, diag));
    for (uint32_t i = 0; i < history->count; i++)
        if (history_find(&undone, &history->events[i].event.hash) == NULL)
            history->events[kept++] = history->events[i];
    history->count = kept;
    return TALLY_OK;
}

/* Returns the event at this position among those that pass the test, or NULL. */
static const struct event *nth_event(const struct history *history,
                                     bool test(const struct event *), uint32_t position)
{
    for (uint32_t i = 0; i < history->count; i++)
        if (test(&history->events[i].event) && position-- == 0)
            return &history->events[i].event;
    return NULL;
}

enum tally_err releases_remove_undone(struct cluster cluster, struct arena *arena,
                                      struct history *history, struct tally_diag *diag)
{
    const struct event *release = nth_event(history, event_releases, 0);

    if (release != NULL) TRY(remove_undone(cluster, *release, arena, history, diag));
    const struct event *further = nth_event(history, event_quarantines, 1);

    if (further != NULL) TRY(remove_undone(cluster, *further, arena, history, diag));
    further = nth_event(history, event_revokes, 1);
    return further == NULL ? TALLY_OK : remove_undone(cluster, *further, arena, history, diag);
}
