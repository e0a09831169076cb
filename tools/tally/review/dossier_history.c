/* Finds the other names of a version's weights, and what was decided against any of them. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "output/out.h"
#include "review/dossier_work.h"

enum { NAMES_MAX = 32, SETBACKS_MAX = 32 };

/* ---- other names --------------------------------------------------------------------- */

struct search {
    const struct event *own;
    json_t *found; /* version -> the index of its registration */
};

static enum tally_err take_same(void *context, const struct history_event *item)
{
    const struct search *search = context;

    if (strcmp(item->event.subject, search->own->subject) == 0 ||
        !dossier_same_weights(&item->event, search->own))
        return TALLY_OK;
    return json_object_set_new(search->found, item->event.subject,
                               json_integer((json_int_t)item->index)) == 0
               ? TALLY_OK
               : TALLY_E_NO_MEMORY;
}

/* The node's results can name versions that a bounded search does not reach. */
static void take_judged(const struct search *search, const json_t *results)
{
    for (size_t i = 0; i < json_array_size(results); i++) {
        const char *version = out_text_in(json_array_get(results, i), "version");

        if (version[0] != '\0' && json_object_get(search->found, version) == NULL)
            (void)json_object_set_new(search->found, version, json_integer(0));
    }
}

static enum tally_err find_names(struct dossier_work *work, struct search *search)
{
    if (search->own == NULL) return TALLY_OK;
    const char *version = search->own->subject;
    char model[LIMIT_SUBJECT_SIZE + 1];
    bool cut = false, model_cut = false;
    enum tally_err err =
        dossier_scan(work, NULL, EVENT_VERSION_REGISTERED, take_same, search, &cut);

    if (err != TALLY_OK || !cut) return err;
    (void)snprintf(model, sizeof model, "%.*s",
                   (int)(strchr(version + strlen("model/"), '/') - version), version);
    err = dossier_scan(work, model, EVENT_VERSION_REGISTERED, take_same, search, &model_cut);
    take_judged(search, json_object_get(work->dossier, "results"));
    take_judged(search, json_object_get(work->dossier, "other_results"));
    dossier_append(work->dossier, "limits",
                   json_sprintf("only %d recent versions of %s were searched for the same "
                                "weights, so the history may be incomplete",
                                DOSSIER_SCAN_MAX, model_cut ? "this model" : "other models"));
    return err;
}

static const char *newest_of(json_t *found)
{
    const char *version = NULL, *newest = NULL;
    json_t *index = NULL;

    json_object_foreach(found, version, index)
    {
        if (newest == NULL ||
            json_integer_value(index) > json_integer_value(json_object_get(found, newest)))
            newest = version;
    }
    return newest;
}

static void add_name(struct dossier_work *work, const struct dossier_name *name)
{
    dossier_append(
        work->dossier, "same_weights",
        json_pack("{s:s, s:o}", "version", name->registered->subject, "manifest_root",
                  out_json_hex(event_artifact(name->registered, "adapter")->manifest_root.bytes,
                               TALLY_HASH_BYTES)));
}

/* Appends the other names of the last element of `names`. */
static enum tally_err read_names(struct dossier_work *work, struct dossier_name *names,
                                 size_t *count)
{
    struct search search = {names[*count - 1].registered, json_object()};
    enum tally_err err = find_names(work, &search);

    while (err == TALLY_OK && json_object_size(search.found) > 0 && *count <= NAMES_MAX) {
        const char *version = newest_of(search.found);
        struct dossier_name *name = &names[*count];

        err = dossier_subject(work, version, &name->history, &name->registered);
        (void)json_object_del(search.found, version);
        if (err != TALLY_OK || name->registered == NULL ||
            !dossier_same_weights(name->registered, search.own))
            continue;
        add_name(work, name);
        ++*count;
    }
    if (json_object_size(search.found) > 0)
        dossier_append(
            work->dossier, "limits",
            json_sprintf("the history omits %zu older version%s with the same weights",
                         json_object_size(search.found),
                         json_object_size(search.found) == 1 ? "" : "s"));
    json_decref(search.found);
    return err;
}

/* ---- setbacks ------------------------------------------------------------------------ */

struct setback {
    const struct history_event *item;
    const struct history *history;
};

static bool is_setback(const struct event *event)
{
    return event->type == EVENT_APPROVAL_REJECTED || event->type == EVENT_APPROVAL_WITHDRAWN ||
           event->type == EVENT_VERSION_QUARANTINED || event->type == EVENT_VERSION_REVOKED;
}

static json_t *setback_of(struct dossier_work *work, const struct setback *setback)
{
    const struct event *event = &setback->item->event;
    const struct tally_hash *hash = history_answered(event);
    const struct history_event *ended =
        hash == NULL ? NULL : history_find(setback->history, hash);
    const bool of_request = ended != NULL && ended->event.type == EVENT_APPROVAL_REQUESTED;
    json_t *row = dossier_act(setback->item);

    dossier_set(row, "type",
                event->type == EVENT_APPROVAL_REJECTED     ? "rejected"
                : event->type == EVENT_VERSION_QUARANTINED ? "quarantined"
                : event->type == EVENT_VERSION_REVOKED     ? "revoked"
                : of_request                               ? "request_withdrawn"
                                                           : "approval_withdrawn");
    dossier_set(row, "cause", dossier_word(event, "cause", work->arena));
    if (ended != NULL) dossier_set(row, "environment", ended->event.environment);
    if (strcmp(event->subject, out_text_in(work->dossier, "version")) != 0)
        dossier_set(row, "version", event->subject);
    return row;
}

static int oldest_first(const void *a, const void *b)
{
    const uint64_t one = ((const struct setback *)a)->item->index,
                   other = ((const struct setback *)b)->item->index;

    return one < other ? -1 : one > other;
}

static enum tally_err add_setbacks(struct dossier_work *work, const struct dossier_name *names,
                                   size_t names_count)
{
    struct setback *list = NULL;
    uint32_t count = 0;

    for (const struct dossier_name *name = names; name < names + names_count; name++) {
        for (uint32_t i = 0; i < name->history.count; i++) {
            if (!is_setback(&name->history.events[i].event)) continue;
            list = arena_grow(work->arena, list, count, sizeof *list);
            if (list == NULL) return TALLY_E_NO_MEMORY;
            list[count++] = (struct setback){&name->history.events[i], &name->history};
        }
    }
    const uint32_t omitted = count > SETBACKS_MAX ? count - SETBACKS_MAX : 0;

    if (count > 1) qsort(list, count, sizeof *list, oldest_first);
    (void)json_object_set_new(work->dossier, "setbacks", json_array());
    for (uint32_t i = omitted; i < count; i++)
        dossier_append(work->dossier, "setbacks", setback_of(work, &list[i]));
    if (omitted > 0)
        dossier_append(work->dossier, "limits",
                       json_sprintf("only the newest %d of %u rejections, withdrawals and "
                                    "quarantines are listed",
                                    SETBACKS_MAX, count));
    return TALLY_OK;
}

enum tally_err dossier_history_add(struct dossier_work *work, const struct dossier_name *own,
                                   const struct tally_approvals_result *known)
{
    struct dossier_name names[2 + NAMES_MAX] = {*own};
    size_t count = 1;

    (void)json_object_set_new(work->dossier, "same_weights", json_array());
    enum tally_err err = read_names(work, names, &count);

    if (err == TALLY_OK && work->source != NULL) {
        struct dossier_name *source = &names[count++];

        source->registered = work->source;
        add_name(work, source);
        err = history_read(work->cluster, work->source->subject, 0, work->arena,
                           &source->history, work->diag);
        if (err == TALLY_OK) err = read_names(work, names, &count);
    }
    if (err == TALLY_OK) err = add_setbacks(work, names, count);
    return err == TALLY_OK ? dossier_runs_add(work, names, count, known) : err;
}
