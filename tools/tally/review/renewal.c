/* Describes the last approval of a requested version in the request's environment,
 * and what has been recorded since.
 *
 * A renewal is `unchanged` only if the approval was not withdrawn, does not depend on a
 * compromised key, and no other version has taken the version's place. An expired approval is
 * still about the same files.
 *
 * Monitoring and nightly evaluations repeat, so records that say the same about one subject
 * share an entry. A single breach therefore stays visible among a year of ordinary reports.
 * Each search is bounded and begins at the newest record. If it is cut, the older records are
 * still searched for those that speak against the version. */

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/event_values.h"
#include "formats/event/outcome.h"
#include "governance/state/subject.h"
#include "output/out.h"
#include "review/dossier_work.h"

enum { ENTRIES_MAX = 64, TEXT_SIZE = 1024 };

struct search {
    struct records records;
    struct arena *scratch; /* for one record */
    const json_t *facts;
    const struct tally_answer *answer; /* whether the version may run there now */
    json_t *approval;
    json_t *subjects; /* the set of those whose incidents concern the version */
    json_t *entries;  /* by what they say */
    json_t *adverse;  /* the set of the keys of those that speak against the version */
    uint64_t from;    /* the index that follows the approval */
    uint64_t oldest;  /* the index of the last record that the current search has read */
};

static bool is_alert(const struct event *event)
{
    return event->type == EVENT_MONITORING_REPORTED &&
           (event->monitoring.outcome == OUTCOME_WARNING ||
            event->monitoring.outcome == OUTCOME_BREACH);
}

static bool is_adverse(struct event event)
{
    event.metrics.count = 0; /* the recorded verdict decides */
    return is_alert(&event) || (event_is_stop(&event) &&
                                (event.type != EVENT_VERSION_RETIRED || event_retires(&event)));
}

/* The records of one entry arrive newest first. */
static enum tally_err add_entry(struct search *search, const struct history_event *item)
{
    static const char *const fields[] = {"category", "suite",     "kind",    "result",
                                         "outcome",  "severity",  "status",  "cause",
                                         "tier",     "risk_tier", "field",   "resolution",
                                         "about",    "owner",     "verdict", "environment"};
    const char *type = event_type_name(item->event.type);
    struct event_value values[32];
    uint32_t count = 0;
    bool breach = false;
    char line[TEXT_SIZE];
    struct text text = text_begin(line, sizeof line);

    arena_reset(search->scratch);
    const enum tally_err err =
        event_values(item->event.bytes, search->scratch, values, COUNT(values), &count);

    if (err != TALLY_OK || item->index < search->from) return err;
    text_put(&text, "%s of %s", type, item->event.subject);
    for (uint32_t i = 0; i < count; i++)
        if (values[i].text != NULL && text_among(values[i].name, fields, COUNT(fields)))
            text_put(&text, ", %s %s", values[i].name, values[i].text);
    /* A report without a verdict is a breach if it misses a threshold of the policy. */
    for (size_t i = 0; i < search->answer->warnings_count; i++)
        breach |= search->answer->warnings[i].index == item->index &&
                  strcmp(search->answer->warnings[i].type, "monitoring_breach") == 0;
    if (breach) text_put(&text, ", a breach that has not ended");
    json_t *repeats = json_object_get(json_object_get(search->entries, line), "count");

    if (repeats != NULL) {
        (void)json_integer_set(repeats, json_integer_value(repeats) + 1);
        return TALLY_OK;
    }
    if (breach || is_adverse(item->event)) out_put(search->adverse, line, json_true());
    json_t *entry = dossier_act(item);
    const int status = json_object_update_new(
        entry, json_pack("{s:s, s:s, s:s, s:I, s:I, s:b}", "type", type, "subject",
                         item->event.subject, "text", line, "index", (json_int_t)item->index,
                         "count", (json_int_t)1, "breach", breach));

    return (status | json_object_set_new(search->entries, line, entry)) == 0
               ? TALLY_OK
               : TALLY_E_NO_MEMORY;
}

static bool concerns(const struct search *search, const struct event *event)
{
    const bool is_report = event->type == EVENT_MONITORING_REPORTED;

    if (event->type == EVENT_DEPLOYMENT_STARTED)
        return out_is(search->facts, "version", event->deployment.version);
    if (event->type == EVENT_INCIDENT_OPENED)
        return json_object_get(search->subjects, event->incident.about) != NULL;
    if (!is_report && event->type != EVENT_DEPLOYMENT_ROLLED_BACK)
        return json_object_get(search->subjects, event->subject) != NULL;
    const char *root = OUT_HEX(
        (is_report ? &event->monitoring.manifest_root : &event->deployment.manifest_root)
            ->bytes);

    return out_is(search->facts, "manifest_root", root) ||
           out_find(json_object_get(search->facts, "same_weights"), "manifest_root", root) !=
               NULL;
}

static enum tally_err take(void *context, const struct history_event *item)
{
    struct search *search = context;
    const struct event *event = &item->event;

    search->oldest = item->index;
    if (!concerns(search, event)) return TALLY_OK;
    out_put(search->subjects, event->subject, json_true());
    /* The review has sections of their own for the steps of a request. */
    if (event->type == EVENT_DEPLOYMENT_STARTED || event->type == EVENT_APPROVAL_REQUESTED ||
        event->type == EVENT_APPROVAL_GRANTED || event->type == EVENT_APPROVAL_COMMENTED)
        return TALLY_OK;
    return add_entry(search, item);
}

/* `what` names the records for a reader. */
static enum tally_err scan(struct search *search, struct history_search query, const char *what)
{
    bool cut = false;
    const enum tally_err err = records_scan(search->records, query, take, search, &cut);

    if (cut)
        dossier_limit(search->approval,
                      "only the newest %d records of %s were searched; see 'tally log'",
                      RECORDS_SCAN_MAX, what);
    return err;
}

static enum tally_err scan_type(struct search *search, enum event_type type,
                                struct event_terms terms, uint64_t from)
{
    const struct history_search query = {
        .types = SEARCH_TYPES(type), .terms = &terms, .from = from};

    return scan(search, query, event_type_name(type));
}

static enum tally_err scan_subject(struct search *search, const char *subject)
{
    uint32_t verdicts[] = {term_of_text(TERM_FAILED), term_of_text(TERM_INCONCLUSIVE)};
    struct history_search query = {.subject = subject, .from = search->from};
    bool cut = false;

    if (subject[0] == '\0' || json_object_get(search->subjects, subject)) return TALLY_OK;
    out_put(search->subjects, subject, json_true());
    enum tally_err err = records_scan(search->records, query, take, search, &cut);

    if (err != TALLY_OK || !cut) return err;
    dossier_limit(search->approval,
                  "passed and measured results of %s before record %llu were not searched; see "
                  "'tally log'",
                  subject, (unsigned long long)search->oldest);
    query.to = search->oldest;
    query.types = SEARCH_RESULTS;
    query.other_types = true;
    err = scan(search, query, subject);
    query.other_types = false;
    query.terms = &(struct event_terms){.count = COUNT(verdicts), .items = verdicts};
    return err == TALLY_OK ? scan(search, query, "failed or inconclusive results") : err;
}

/* Takes the open breaches before this index that their reports do not state. */
static enum tally_err add_unstated(struct search *search, uint64_t to)
{
    const struct records records = search->records;
    struct history reports = {0};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < search->answer->warnings_count && err == TALLY_OK; i++)
        if (strcmp(search->answer->warnings[i].type, "monitoring_breach") == 0 &&
            search->answer->warnings[i].index < to)
            err = search_add_record(records.cluster, search->answer->warnings[i].index,
                                    records.arena, &reports, records.diag);
    for (uint32_t i = reports.count; i > 0 && err == TALLY_OK; i--)
        if (!is_alert(&reports.events[i - 1].event)) err = take(search, &reports.events[i - 1]);
    return err;
}

static enum tally_err scan_reports(struct search *search)
{
    struct event_terms terms =
        records_root_terms(search->records, search->facts, term_of_digest);
    struct history_search query = {.types = SEARCH_TYPES(EVENT_MONITORING_REPORTED),
                                   .terms = &terms,
                                   .from = search->from};
    bool cut = false;
    enum tally_err err = records_scan(search->records, query, take, search, &cut);

    if (err != TALLY_OK || !cut) return err;
    dossier_limit(search->approval,
                  "monitoring reports before record %llu were searched only for stated "
                  "warnings and breaches, and for open breaches; see 'tally log'",
                  (unsigned long long)search->oldest);
    query.to = search->oldest;
    terms = records_root_terms(search->records, search->facts, term_of_alert);
    err = scan(search, query, "monitoring warnings and breaches");
    return err == TALLY_OK ? add_unstated(search, query.to) : err;
}

static struct event_terms subject_terms(const struct search *search)
{
    struct event_terms terms = {0};
    const char *subject = NULL;
    json_t *unused = NULL;

    json_object_foreach(search->subjects, subject, unused)
    {
        event_terms_add(&terms, search->records.arena, term_of_text(subject));
    }
    return terms;
}

/* The order of the types matters, because a deployment adds its endpoint to the subjects, and
 * the opening of an incident adds that incident. Both can precede the approval. */
static enum tally_err scan_operation(struct search *search, const char *version)
{
    enum tally_err err =
        scan_type(search, EVENT_DEPLOYMENT_STARTED, *SEARCH_TERM(term_of_text(version)), 0);

    if (err == TALLY_OK) err = scan_reports(search);
    if (err == TALLY_OK)
        err = scan_type(search, EVENT_DEPLOYMENT_ROLLED_BACK,
                        records_root_terms(search->records, search->facts, term_of_digest),
                        search->from);
    if (err == TALLY_OK)
        err = scan_type(search, EVENT_INCIDENT_OPENED, subject_terms(search), 0);
    if (err == TALLY_OK)
        err = scan_type(search, EVENT_INCIDENT_UPDATED, subject_terms(search), search->from);
    if (err == TALLY_OK)
        err = scan_type(search, EVENT_INCIDENT_CLOSED, subject_terms(search), search->from);
    return err;
}

static enum tally_err scan_all(struct search *search, const char *environment)
{
    static const char *const lists[][2] = {
        {"same_weights", "version"}, {"sources", "subject"}, {"data", "subject"}};
    const char *version = out_text_in(search->facts, "version"),
               *base = out_text_in(json_object_get(search->facts, "base"), "subject"),
               *place = arena_printf(search->records.arena, "environment/%s", environment);
    const struct history_search model = {
        .subject = SUBJECT_TOP(version),
        .types = SEARCH_TYPES(EVENT_MODEL_UPDATED, EVENT_MODEL_ARCHIVED),
        .from = search->from};
    enum tally_err err = scan_subject(search, version);

    if (err == TALLY_OK) err = scan_subject(search, base);
    for (size_t i = 0; i < COUNT(lists); i++)
        JSON_EACH (json_object_get(search->facts, lists[i][0]), item)
            if (err == TALLY_OK) err = scan_subject(search, out_text_in(item, lists[i][1]));
    if (json_object_set_new(search->subjects, model.subject, json_true()) != 0 ||
        json_object_set_new(search->subjects, place, json_true()) != 0)
        return TALLY_E_NO_MEMORY;
    if (err == TALLY_OK) err = scan_operation(search, version);
    return err == TALLY_OK ? scan(search, model, model.subject) : err;
}

/* Returns the newest adverse entry, or else the newest one. */
static json_t *next_entry(const struct search *search)
{
    json_t *keys = json_object_size(search->adverse) > 0 ? search->adverse : search->entries;
    json_t *newest = NULL, *unused = NULL;
    const char *key = NULL;

    json_object_foreach(keys, key, unused)
    {
        json_t *entry = json_object_get(search->entries, key);

        if (out_number_in(entry, "index") > out_number_in(newest, "index")) newest = entry;
    }
    return newest;
}

/* Sets `since`, oldest first. */
static void add_since(struct search *search)
{
    json_t *since = json_array(), *entries = search->entries;

    while (json_object_size(entries) > 0 && json_array_size(since) < ENTRIES_MAX) {
        json_t *entry = next_entry(search);
        size_t at = 0;

        JSON_EACH (since, listed)
            at += out_number_in(listed, "index") < out_number_in(entry, "index");
        if (json_array_insert(since, at, entry) != 0) break;
        (void)json_object_del(search->adverse, out_text_in(entry, "text"));
        (void)json_object_del(entries, out_text_in(entry, "text"));
    }
    if (json_object_size(entries) > 0)
        dossier_limit(search->approval, "%zu further entries are not listed; see 'tally log'",
                      json_object_size(entries));
    out_put(search->approval, "since", since);
}

static bool is_for_environment(void *request, const struct history_event *item)
{
    return out_is(request, "environment", item->event.environment);
}

enum tally_err renewal_add(struct records records, bool in_use, struct json_t *request)
{
    const char *environment = out_text_in(request, "environment");
    const struct history_event *last = NULL;
    const struct tally_answer *answer = NULL;
    const struct history_search approvals = {.subject = out_text_in(request, "version"),
                                             .types = SEARCH_TYPES(EVENT_STAGE_TRANSITIONED),
                                             .accept = is_for_environment,
                                             .context = request};
    enum tally_err err =
        search_first(records.cluster, &approvals, records.arena, &last, records.diag);

    if (err == TALLY_OK && last != NULL) err = dossier_check(records, &last->event, &answer);
    if (last == NULL || err != TALLY_OK) return err;
    const bool unchanged =
        in_use && out_true_in(request, "renewal") && answer->check.answer != TALLY_E_IN_DOUBT;
    struct search search = {.records = records,
                            .facts = json_object_get(request, "facts"),
                            .answer = answer,
                            .approval = dossier_act(last),
                            .subjects = json_object(),
                            .entries = json_object(),
                            .adverse = json_object(),
                            .from = last->index + 1};

    out_set_text(search.approval, "recipe", last->event.transition.recipe);
    if (answer->check.answer != TALLY_OK)
        out_set_text(search.approval, "stopped", answer->check.why);
    out_put(search.approval, "unchanged", json_boolean(unchanged));
    err = arena_open(0, &search.scratch);
    if (err == TALLY_OK) err = scan_all(&search, environment);
    arena_close(search.scratch);
    records.cluster.calls->free_result(answer);
    add_since(&search);
    json_decref(search.subjects);
    json_decref(search.entries);
    json_decref(search.adverse);
    out_put(request, "last_approval", search.approval);
    return err;
}
