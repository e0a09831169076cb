/* Warns of the records that a version rests on and that have survived a key compromise.
 *
 * It reads only the subjects that the version rests on, and the incidents.
 * The repairs need the whole log, so a warning refers to the report. */
#include <inttypes.h>

#include "auditor/compromise/remote.h"
#include "auditor/review/review_work.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "governance/state/subject.h"

enum { RESULTS_MAX = 256, WARNINGS_MAX = 16 };

struct basis {
    struct records records;
    struct region *region;
    uint64_t since;
    MAP_OF(bool) subjects;      /* that the version rests on */
    MAP_OF(bool) followed;      /* the hashes of the references that were looked up */
    struct history history;     /* the events of the model and the openings of incidents */
    struct history of_subjects; /* all events; sorted once, when they are complete */
};

static void add_subject(struct basis *basis, const char *subject)
{
    *REGION_MAP_PUT(basis->region, &basis->subjects, subject) = true;
}

static enum tally_err read_events(struct basis *basis, struct history_search search,
                                  uint32_t most)
{
    return records_add(basis->records, &search, most, &basis->history, NULL);
}

/* Adds the run, the code and the test data that an event names. */
static enum tally_err follow_references(struct basis *basis, const struct event *event)
{
    const struct records records = basis->records;

    if (event->type == EVENT_VERSION_REGISTERED && event->version_registered.run[0] != '\0')
        add_subject(basis,
                    region_printf(basis->region, "%s/run/%s", SUBJECT_TOP(event->subject),
                                  event->version_registered.run));
    for (uint32_t i = 0; i < event->refs_count; i++) {
        const struct event_ref *ref = &event->refs[i];
        struct history_event named;

        if (ref->rel != REL_TESTED_ON && ref->rel != REL_PRODUCED_BY) continue;
        bool *followed =
            REGION_MAP_PUT(basis->region, &basis->followed, OUT_HEX(ref->event_hash.bytes));

        if (*followed) continue;
        *followed = true;
        const enum tally_err err = history_event(records.cluster, &ref->event_hash,
                                                 records.arena, &named, records.diag);

        if (err == TALLY_OK) add_subject(basis, named.event.subject);
        if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) return err;
    }
    return TALLY_OK;
}

static enum tally_err follow_subject(struct basis *basis, const struct history *history,
                                     const char *subject)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < history->count && err == TALLY_OK; i++)
        if (text_same(history->events[i].event.subject, subject))
            err = follow_references(basis, &history->events[i].event);
    return err;
}

static void add_events(struct basis *basis, const struct history *history)
{
    for (uint32_t i = 0; i < history->count; i++)
        REGION_APPEND(basis->region, basis->of_subjects.events, basis->of_subjects.count,
                      history->events[i]);
}

/* A reference names an earlier record, so the records before a compromise lead to no forged
 * registration. */
static enum tally_err read_subject(struct basis *basis, const char *subject)
{
    const struct history_search results = {subject, SEARCH_RESULTS, .from = basis->since};
    struct history_search others = results;
    struct history own = {0};

    if (event_subject_kind(subject, NULL) == SUBJECT_MODEL)
        return read_events(
            basis,
            (struct history_search){
                subject, .types = SEARCH_TYPES(EVENT_MODEL_CREATED, EVENT_MODEL_UPDATED,
                                               EVENT_MODEL_ARCHIVED, EVENT_ANNOTATION_ADDED)},
            SEARCH_ALL);
    others.other_types = true;
    enum tally_err err = records_add(basis->records, &others, SEARCH_ALL, &own, NULL);

    if (err == TALLY_OK && event_subject_kind(subject, NULL) == SUBJECT_VERSION)
        err = records_add(basis->records, &results, RESULTS_MAX, &own, NULL);
    if (err == TALLY_OK) err = follow_subject(basis, &basis->history, subject);
    if (err == TALLY_OK) err = follow_subject(basis, &own, subject);
    add_events(basis, &own);
    return err;
}

static bool is_about_basis(void *context, const struct history_event *item)
{
    struct basis *basis = context;

    if (MAP_GET(&basis->subjects, item->event.incident.about) == NULL) return false;
    add_subject(basis, item->event.subject);
    return true;
}

static bool note_policy(void *basis, const struct history_event *item)
{
    add_subject(basis, item->event.subject);
    return false; /* read_subject() reads it */
}

static enum tally_err read_basis(struct basis *basis, const struct review_request *request)
{
    const struct dossier *facts = request->facts;
    const struct history_search incidents = {.types = SEARCH_TYPES(EVENT_INCIDENT_OPENED),
                                             .accept = is_about_basis,
                                             .context = basis};
    const struct history_search policies = {.types = SEARCH_TYPES(EVENT_POLICY_PUBLISHED),
                                            .from = basis->since,
                                            .accept = note_policy,
                                            .context = basis};

    add_subject(basis, SUBJECT_TOP(facts->version));
    add_subject(basis, facts->version);
    add_subject(basis,
                region_printf(basis->region, "environment/%s", request->heading.environment));
    if (facts->base != NULL) add_subject(basis, facts->base->subject);
    for (size_t i = 0; i < facts->sources.count; i++)
        add_subject(basis, facts->sources.items[i].subject);
    for (size_t i = 0; i < facts->data.count; i++)
        add_subject(basis, facts->data.items[i].subject);
    enum tally_err err = read_events(basis, incidents, SEARCH_ALL);

    if (err == TALLY_OK) err = read_events(basis, policies, SEARCH_ALL);
    MAP_EACH (&basis->subjects, each)
        if (err == TALLY_OK) err = read_subject(basis, map_key(each));
    add_events(basis, &basis->history);
    history_sort(&basis->of_subjects);
    return err;
}

/* The model's tier and owner decide what the version needs, so they are never left out. */
static void add_warnings(const struct review_work *work, struct review_request *request,
                         const struct survivors *list)
{
    struct review_warning warning = {.type = "compromised_record", .has_index = true};
    size_t omitted = 0;

    for (size_t i = 0; i < list->count; i++) {
        const struct survivor *each = &list->items[i];

        if (i >= WARNINGS_MAX && event_subject_kind(each->subject, NULL) != SUBJECT_MODEL) {
            omitted++;
            continue;
        }
        warning.index = each->index;
        warning.text = region_printf(
            work->region,
            "record %" PRIu64 " %s on a compromised key, and is still in force: %s; 'tally "
            "report compromised' shows the repair",
            each->index, each->link == RELIANCE_POLICY ? "may rest" : "rests", each->effect);
        review_warn(work, request, warning);
    }
    if (omitted == 0) return;
    review_warn(work, request,
                (struct review_warning){
                    warning.type,
                    .text = region_printf(
                        work->region, "'tally report compromised' lists %zu more of this kind",
                        omitted)});
}

enum tally_err review_add_compromises(const struct review_work *work,
                                      struct review_request *request)
{
    if (work->authorities == NULL || request->facts == NULL) return TALLY_OK;
    struct basis basis = {work->records, region_open(),
                          .since = authorities_since(work->authorities)};
    const struct survivors_source source = {work->records.cluster, basis.region,
                                            work->records.diag};
    /* A decided review must not depend on the clock. */
    const uint64_t now_ms = work->asked != NULL ? work->asked->time_ms : clock_wall_ms();
    struct survivors list = {0};
    enum tally_err err = read_basis(&basis, request);

    if (err == TALLY_OK)
        err = survivors_among(source, work->authorities, &basis.of_subjects, now_ms, &list);
    if (err == TALLY_OK) add_warnings(work, request, &list);
    region_close(basis.region);
    return err;
}
