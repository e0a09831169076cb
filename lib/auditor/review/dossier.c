/* Reads the dossier of a version from a node.
 *
 * A dossier has the version's own records, and what the node's views know of its inputs and
 * results. Only the history of its weights under other names needs a search of the ledger. Each
 * search is bounded by RECORDS_SCAN_MAX, and a list that may be incomplete says so, because an
 * approver must not take silence for absence. */
#include "auditor/review/dossier.h"

#include <jansson.h>

#include "auditor/review/dossier_work.h"
#include "base/fail.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/register/description.h"
#include "crypto/hash.h"
#include "formats/event/event_values.h"
#include "formats/event/job_document.h"
#include "formats/event/json/event_json.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/input_classes.h"
#include "governance/rules/subjects.h"

/* ---- copying into the dossier's region --------------------------------------------------- */

const char *dossier_text(const struct dossier_work *work, const char *text)
{
    if (text_or_null(text) == NULL) return NULL;
    return region_strdup(work->region, text);
}

struct dossier_texts dossier_texts_of(const struct dossier_work *work, const char *const *texts,
                                      size_t count)
{
    struct dossier_texts copy = {0};

    for (size_t i = 0; i < count; i++) dossier_texts_add(&copy, work->region, "%s", texts[i]);
    return copy;
}

const char *dossier_word(const struct dossier_work *work, const struct event *event,
                         const char *field)
{
    const char *word = event_value_text(event->bytes, field, work->records.arena);

    return word == NULL ? "" : region_strdup(work->region, word);
}

const char *dossier_other_name(const struct dossier_work *work, const struct event *event)
{
    if (text_same(event->subject, work->dossier->version)) return NULL;
    return region_strdup(work->region, event->subject);
}

static struct tally_hash job_of(const struct event *event, struct region *region)
{
    struct event_documents named = {0};

    if (event->commitments_count > 0)
        ALLOCATED(event_documents(event, region_arena(region), &named) == TALLY_OK);
    const struct event_document *job = event_document(&named, JOB_DOCUMENT_KIND);

    return job == NULL ? (struct tally_hash){{0}} : job->id.hash;
}

struct dossier_act dossier_act_of(const struct history_event *item, struct region *region)
{
    return (struct dossier_act){
        .by = region_strdup(region, item->event.actor),
        .time_ms = item->time_ms,
        .event = item->event.hash,
        .job = job_of(&item->event, region),
    };
}

struct dossier_decision dossier_decision_of(const struct dossier_work *work,
                                            const struct history_event *item)
{
    return (struct dossier_decision){
        .act = dossier_act_of(item, work->region),
        .cause = text_or_null(dossier_word(work, &item->event, "cause")),
    };
}

/* ---- the version's own records ----------------------------------------------------------- */

static enum tally_err add_registration(struct dossier_work *work)
{
    const struct history_event *item =
        history_newest(&work->own.history, EVENT_VERSION_REGISTERED);
    struct dossier *dossier = work->dossier;
    struct event_registration details;
    char run[LIMIT_SUBJECT_SIZE + 1];

    if (item == NULL || event_artifact(&item->event, "adapter") == NULL)
        return fail(work->records.diag, TALLY_E_NOT_FOUND,
                    "the subject is not a registered version");
    const struct event *event = &item->event;
    const enum tally_err err = event_registration(event, region_arena(work->region), &details);

    if (err != TALLY_OK) return err;
    dossier->version = region_strdup(work->region, event->subject);
    dossier->registration = dossier_act_of(item, work->region);
    dossier->manifest_root = event_artifact(event, "adapter")->manifest_root;
    dossier->kind = dossier_word(work, event, "kind");
    if (subject_run(event, run)) dossier->run = region_strdup(work->region, run);
    dossier->hosted = dossier_text(work, event->hosted);
    dossier->location = text_or_null(details.location);
    dossier->has_pickle = event->version_registered.pickle;
    dossier->config = details.config;
    if (event_is_uninspected(event))
        dossier_limit(work,
                      "the registration does not show that the files were inspected, so "
                      "the kind may be wrong%s",
                      dossier->has_pickle ? "" : ", and a file may run code when it is loaded");
    return TALLY_OK;
}

/* Prompts run with the configuration of the version that they are for. */
static enum tally_err add_source(struct dossier_work *work)
{
    const struct event *source = NULL;
    struct event_registration details;
    enum tally_err err = records_of_source(work->records, work->own.registered, &source);

    if (err != TALLY_OK) return err;
    if (source == NULL || source->type != EVENT_VERSION_REGISTERED) return TALLY_OK;
    work->source = source;
    err = event_registration(source, region_arena(work->region), &details);
    if (err == TALLY_OK && details.config != NULL) {
        work->dossier->config = details.config;
        work->dossier->inherits_config = true;
    }
    return err;
}

static void add_rejections(struct dossier_work *work)
{
    struct dossier *dossier = work->dossier;

    for (uint32_t i = 0; i < work->own.history.count; i++) {
        const struct history_event *item = &work->own.history.events[i];

        if (item->event.type != EVENT_APPROVAL_REJECTED) continue;
        REGION_APPEND(work->region, dossier->rejections, dossier->rejections_count,
                      dossier_decision_of(work, item));
    }
}

/* ---- what the node's views know ---------------------------------------------------------- */

static struct dossier_statement statement_of(const struct dossier_work *work, const char *input,
                                             const char *value, const char *stated_by)
{
    struct dossier_statement statement = {
        .input = region_strdup(work->region, input),
        .value = dossier_text(work, value),
    };

    if (statement.value != NULL) statement.stated_by = dossier_text(work, stated_by);
    return statement;
}

static void add_licences(struct dossier_work *work)
{
    struct dossier *dossier = work->dossier;

    for (size_t i = 0; i < work->known->licences_count; i++) {
        const struct tally_input_licence *item = &work->known->licences[i];

        REGION_APPEND(work->region, dossier->licences, dossier->licences_count,
                      statement_of(work, item->input, item->licence, item->stated_by));
    }
}

static void add_classes(struct dossier_work *work)
{
    struct dossier *dossier = work->dossier;

    for (size_t i = 0; i < work->known->classes_count; i++) {
        const struct tally_input_class *item = &work->known->classes[i];

        REGION_APPEND(work->region, dossier->data_classes, dossier->data_classes_count,
                      statement_of(work, item->input, item->data_class, item->stated_by));
    }
    dossier->data_class = dossier_text(work, work->known->data_class);
}

static void add_authors(struct dossier_work *work)
{
    const struct tally_approvals_result *known = work->known;
    struct dossier *dossier = work->dossier;

    dossier->authors = dossier_texts_of(work, known->authors, known->authors_count);
    for (size_t i = 0; i < known->named_authors_count; i++) {
        const struct dossier_named_author author = {
            .principal = region_strdup(work->region, known->named_authors[i].principal),
            .named_by = dossier_text(work, known->named_authors[i].named_by)};

        REGION_APPEND(work->region, dossier->named_authors, dossier->named_authors_count,
                      author);
    }
}

/* Adds what the node's eligibility answer is based on, which the version's own records lack. */
static enum tally_err add_known(struct dossier_work *work, const struct dossier_query *asked)
{
    const struct cluster cluster = work->records.cluster;
    const struct tally_approvals_query query = {.version = work->dossier->version,
                                                .environment = asked->environment};
    enum tally_err err = TALLY_OK;

    work->known = asked->known;
    if (asked->known == NULL)
        err =
            cluster.calls->approvals(cluster.client, &query, &work->known, work->records.diag);
    if (err != TALLY_OK) return err;
    add_authors(work);
    add_licences(work);
    add_classes(work);
    err = dossier_inputs_add(work, asked->only_base);
    if (err == TALLY_OK) err = dossier_retractions_add(work);
    if (err == TALLY_OK) err = dossier_results_add(work);
    if (err == TALLY_OK && asked->with_history) err = dossier_history_add(work);
    if (asked->known == NULL) cluster.calls->free_result(work->known);
    work->known = NULL;
    return err;
}

enum tally_err dossier_read(struct records records, const char *version,
                            const char *environment, bool with_history, struct region *region,
                            struct dossier **ret_dossier)
{
    const struct dossier_query query = {version, environment, .with_history = with_history};

    return dossier_read_query(records, &query, region, ret_dossier);
}

enum tally_err dossier_read_query(struct records records, const struct dossier_query *query,
                                  struct region *region, struct dossier **ret_dossier)
{
    struct dossier *dossier = region_zalloc(region, 1, sizeof *dossier);
    struct dossier_work work = {.records = records,
                                .region = region,
                                .dossier = dossier,
                                .counts_runs = query->counts_runs};
    enum tally_err err =
        records_of_subject(records, query->version, &work.own.history, &work.own.registered);

    *ret_dossier = NULL;
    if (err == TALLY_OK) err = add_registration(&work);
    if (err == TALLY_OK) err = cluster_tolerate(records.cluster, add_source(&work));
    if (err == TALLY_OK) err = add_known(&work, query);
    if (err != TALLY_OK) return err;
    add_rejections(&work);
    *ret_dossier = dossier;
    return TALLY_OK;
}
