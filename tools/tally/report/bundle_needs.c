/* Selects the records of a bundle from a mirror. It follows every link that report_bundle.c
 * follows, but leaves it to that file to decide which of the records belong to the bundle. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "output/out.h"
#include "report/bundle.h"
#include "report/lineage.h"
#include "report/needs.h"

/* A list that has each text once, and that may grow while it is read. */
struct queue {
    json_t *set, *list;
    size_t next;
};

struct search {
    struct report *report;
    struct needs *needs;
    struct queue subjects; /* whose records may all belong to the bundle */
    struct queue keys;     /* roots and content keys, in hexadecimal */
    struct arena *arena;
};

static void push(struct search *search, struct queue *queue, const char *text)
{
    if (lineage_has(queue->set, text)) return;
    if (lineage_note(queue->set, text, "") != TALLY_OK ||
        json_array_append_new(queue->list, json_string(text)) != 0)
        (void)needs_ok(search->needs, TALLY_E_NO_MEMORY);
}

/* Returns NULL at the end, and after an error. */
static const char *pop(struct search *search, struct queue *queue)
{
    if (!needs_ok(search->needs, report_continues(search->report)) ||
        queue->next == json_array_size(queue->list))
        return NULL;
    arena_reset(search->arena, 0);
    return json_string_value(json_array_get(queue->list, queue->next++));
}

static void push_subject(void *context, const struct replay_item *item)
{
    struct search *search = context;

    push(search, &search->subjects, item->event.subject);
}

static enum tally_err push_origin(struct report *report, const char *subject, const char *how)
{
    struct search *search = report->state;

    (void)how;
    push(search, &search->subjects, subject);
    return TALLY_OK;
}

/* Follows a record that may be in the bundle to its incident, its recipe or its test data. */
static void follow_member(void *context, const struct replay_item *item)
{
    struct search *search = context;
    const struct event *event = &item->event;
    char recipe[LIMIT_SUBJECT_SIZE + 1];

    if (item->record.kind != RECORD_EVENT) return;
    if (event->type == EVENT_INCIDENT_OPENED) push_subject(search, item);
    if (event_recipe(event) != NULL) {
        (void)snprintf(recipe, sizeof recipe, RECIPE_PREFIX "%s", event_recipe(event));
        push(search, &search->subjects, recipe);
    }
    for (uint32_t i = 0; i < event->refs_count; i++)
        if (event->type == EVENT_EVALUATION_RECORDED && event->refs[i].rel == REL_TESTED_ON)
            needs_event(search->needs, &event->refs[i].event_hash, push_subject, search);
}

static void follow_origins(void *context, const struct replay_item *item)
{
    struct search *search = context;

    lineage_need_references(search->needs, &item->event, push_subject, search);
    (void)needs_ok(search->needs, lineage_each_origin(search->report, item, push_origin));
}

/* Most records of a subject lead nowhere, and are not read here. */
static void follow_subject(struct search *search, const char *subject)
{
    const struct mirror_query query = {MIRROR_SUBJECT, .text = subject, .allowed = true};
    const struct mirror_matches matches = needs_find(search->needs, query, search->arena);

    for (size_t i = 0; i < matches.count; i++) {
        const enum event_type type = matches.items[i].type;
        needs_visit *visit = bundle_has_origins(type) ? follow_origins : NULL;

        if (type == EVENT_EVALUATION_RECORDED || type == EVENT_STAGE_TRANSITIONED)
            visit = follow_member;
        needs_record(search->needs, matches.items[i].index, visit, search);
    }
}

/* Follows an event about the version to the events that refer to it. */
static void follow_own(void *context, const struct replay_item *item)
{
    struct search *search = context;
    const struct mirror_query query = {MIRROR_INPUT_HASH, .hash = &item->event.hash,
                                       .allowed = true};

    follow_member(search, item);
    needs_each(search->needs, query, follow_member, search);
}

/* ---- the version's artifact ---- */

/* Queues the root and the content keys of a registered subject: all, or only its own. */
static void push_keys(struct search *search, const char *subject, bool all)
{
    const struct entries *entries = replay_entries(search->report->replay, search->needs->diag);
    struct registration registration;
    char hex[OUT_HEX_SIZE];

    if (!needs_ok(search->needs, registration_get(entries, subject, &registration)) ||
        registration.index == 0)
        return;
    push(search, &search->keys, out_hex(registration.root.bytes, hex));
    for (uint32_t i = 0; i < (all ? registration.keys.count : registration.own_count); i++)
        push(search, &search->keys, out_hex(registration.keys.items[i].bytes, hex));
}

/* A subject that has the version's weights passes them on to later ones with its root. */
static void follow_twin(void *context, const struct replay_item *item)
{
    struct search *search = context;
    const struct mirror_query results = {MIRROR_SUBJECT, .text = item->event.subject,
                                         .type = EVENT_EVALUATION_RECORDED, .allowed = true};
    bool shares = false;

    if (!needs_ok(search->needs,
                  bundle_has_weights_of(search->report, item->event.subject, &shares)) ||
        !shares)
        return;
    push_keys(search, item->event.subject, false);
    needs_each(search->needs, results, follow_member, search);
}

/* Adds the registrations and the deployments of a root or a content key. */
static void follow_key(struct search *search, const char *hex)
{
    struct tally_hash key;
    const struct mirror_query query = {MIRROR_INPUT_HASH, .hash = &key, .allowed = true};

    (void)bytes_unhex(hex, strlen(hex), key.bytes, sizeof key.bytes);
    const struct mirror_matches matches = needs_find(search->needs, query, search->arena);

    for (size_t i = 0; i < matches.count; i++) {
        const enum event_type type = matches.items[i].type;

        if (event_type_info(type)->artifact != NULL)
            needs_record(search->needs, matches.items[i].index, follow_twin, search);
        else if (bundle_is_deployment(type))
            needs_record(search->needs, matches.items[i].index, NULL, NULL);
    }
}

/* ---- the search ---- */

static void follow_state(struct search *search)
{
    json_t *subjects = json_object(), *records = json_object(), *unused;
    const char *key;

    (void)needs_ok(search->needs, bundle_inputs(search->report, subjects, records));
    json_object_foreach(subjects, key, unused) push(search, &search->subjects, key);
    json_object_foreach(records, key, unused)
        needs_record(search->needs, strtoull(key, NULL, 10), follow_member, search);
    json_decref(subjects);
    json_decref(records);
}

void bundle_needs(struct report *report, struct needs *needs)
{
    struct search search = {.report = report,
                            .needs = needs,
                            .subjects = {.set = json_object(), .list = json_array()},
                            .keys = {.set = json_object(), .list = json_array()}};
    const struct mirror_query own = {MIRROR_SUBJECT, .text = report->subject};
    const struct mirror_query incidents = {MIRROR_INPUT_SUBJECT, .text = report->subject,
                                           .type = EVENT_INCIDENT_OPENED, .allowed = true};
    const char *next;

    report->state = &search;
    (void)needs_ok(needs, arena_open(0, &search.arena));
    needs_each(needs, own, follow_own, &search);
    needs_each(needs, incidents, follow_member, &search);
    follow_state(&search);
    push_keys(&search, report->subject, true);
    while ((next = pop(&search, &search.keys)) != NULL) follow_key(&search, next);
    while ((next = pop(&search, &search.subjects)) != NULL) follow_subject(&search, next);
    report->state = NULL;
    arena_close(search.arena);
    json_decref(search.subjects.set);
    json_decref(search.subjects.list);
    json_decref(search.keys.set);
    json_decref(search.keys.list);
}
