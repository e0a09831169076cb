#include "server/console/summaries.h"

#include <jansson.h>
#include <stdio.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "client/read/history.h"
#include "client/read/names.h"
#include "log/cluster.h"
#include "review/review.h"
#include "status/deadlines.h"

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024 };

/* Adds the name of each principal that has one after these events. */
static enum tally_err add_names(const struct history *history, const struct documents *store,
                                struct arena *arena, json_t *found)
{
    struct name_directory names = {0};
    struct erasure_index erasures = {0};
    char name[NAMES_SIZE_MAX + 1];
    enum tally_err err = TALLY_OK;
    const char *principal;
    json_t *unused;

    for (uint32_t i = 0; err == TALLY_OK && i < history->count; i++) {
        const struct history_event *item = &history->events[i];

        err = names_learn(&names, &item->event, item->index, arena);
        if (err == TALLY_OK) err = erasure_index_add(&erasures, item->index, &item->event);
    }
    json_object_foreach(names.newest, principal, unused)
    {
        if (err == TALLY_OK && names_find(&names, &erasures, store, principal, name) &&
            json_object_set_new(found, principal, json_string(name)) != 0)
            err = TALLY_E_NO_MEMORY;
    }
    names_free(&names);
    erasure_index_free(&erasures);
    return err;
}

static enum tally_err read_names(struct tally_client *client, const char *documents,
                                 json_t *found, struct tally_diag *diag)
{
    static const enum event_type types[] = {EVENT_PRINCIPAL_NAMED, EVENT_KEY_REVOKED,
                                            EVENT_ERASURE_REQUESTED, EVENT_ERASURE_EXECUTED, 0};
    struct arena *arena = NULL;
    struct documents store;
    struct history history;
    enum tally_err err = documents_open(documents, NULL, &store, diag);

    if (err == TALLY_OK) err = arena_open(ARENA_SIZE_MAX, &arena);
    if (err == TALLY_OK)
        err = history_read_types(cluster_of(client), "principal", types, arena, &history, diag);
    if (err == TALLY_OK) err = add_names(&history, &store, arena, found);
    arena_close(arena);
    return err;
}

enum tally_err summaries_names(struct tally_client *client, const char *documents,
                               json_t **ret_names, struct tally_diag *diag)
{
    json_t *found = json_object();
    enum tally_err err = found == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    if (err == TALLY_OK && documents != NULL) err = read_names(client, documents, found, diag);
    if (err == TALLY_OK)
        *ret_names = found;
    else
        json_decref(found);
    return err;
}

enum tally_err summaries_inbox(struct tally_client *client, const char *principal,
                               json_t **ret_inbox, struct tally_diag *diag)
{
    char person[LIMIT_SUBJECT_SIZE + 1] = "";
    const struct review_query query = {.person = person, .all = true, .brief = true};

    if (principal[0] != '\0') {
        if (!event_segment_valid(principal))
            return fail(diag, TALLY_E_INVALID,
                        "the chosen principal is not a valid id; choose another one");
        (void)snprintf(person, sizeof person, "principal/%s", principal);
    }
    return review_read(client, &query, ret_inbox, diag);
}

enum tally_err summaries_deadlines(struct tally_client *client, json_t **ret_deadlines,
                                   struct tally_diag *diag)
{
    json_t *list = NULL;
    const enum tally_err err = deadlines_ask(client, clock_wall_ms(), &list, diag);

    if (err == TALLY_OK)
        *ret_deadlines =
            json_pack("{s:i, s:o}", "horizon_days", DEADLINES_HORIZON_DAYS, "deadlines", list);
    return err;
}
