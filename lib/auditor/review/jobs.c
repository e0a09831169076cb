#include "auditor/review/jobs.h"

#include <jansson.h>
#include <string.h>

#include "base/text/inert.h"
#include "base/text/json_tree.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/erasure_index.h"
#include "formats/event/job_document.h"
#include "output/out.h"
#include "wire/http/url.h"

#define CONTINUED "           "

enum { TEXT_SIZE = 300, STEPS_SIZE = 512 };

static const char *const step_words[] = {
    [JOB_OF_RUN] = "run",
    [JOB_OF_REGISTRATION] = "registration",
    [JOB_OF_RESULT] = "result",
    [JOB_OF_REQUEST] = "request",
};

/* ---- the events ---- */

static void add(struct review_jobs *jobs, struct region *region, struct review_job job)
{
    if (!hash_is_zero(&job.act.job)) REGION_APPEND(region, jobs->items, jobs->count, job);
}

static void add_results(struct review_jobs *jobs, struct region *region,
                        const struct dossier *dossier, const struct dossier_results *results,
                        bool only_blocking)
{
    for (size_t i = 0; i < results->count; i++) {
        const struct dossier_result *result = &results->items[i];

        if (only_blocking && !result->blocks) continue;
        add(jobs, region,
            (struct review_job){.act = result->act,
                                .subject = result->version != NULL ? result->version
                                                                   : dossier->version,
                                .step = JOB_OF_RESULT,
                                .suite = result->suite != NULL ? result->suite : result->kind});
    }
}

static enum tally_err add_run(struct review_jobs *jobs, struct region *region,
                              struct records records, const char *subject)
{
    const struct history_search search = {
        .subject = subject, .types = SEARCH_TYPES(EVENT_RUN_STARTED, EVENT_RUN_COMPLETED)};
    struct history history = {0};
    const enum tally_err err = records_add(records, &search, SEARCH_ALL, &history, NULL);

    for (uint32_t i = 0; i < history.count && err == TALLY_OK; i++)
        if (strcmp(history.events[i].event.subject, subject) == 0)
            add(jobs, region,
                (struct review_job){.act = dossier_act_of(&history.events[i], region),
                                    .subject = subject,
                                    .step = JOB_OF_RUN});
    return err;
}

enum tally_err review_jobs_find(struct records records, const struct dossier *dossier,
                                const struct dossier_act *request, struct region *region,
                                struct review_jobs *ret_jobs)
{
    struct review_jobs jobs = {0};
    const enum tally_err err =
        dossier->run == NULL ? TALLY_OK : add_run(&jobs, region, records, dossier->run);

    if (err != TALLY_OK) return err;
    add(&jobs, region,
        (struct review_job){.act = dossier->registration,
                            .subject = dossier->version,
                            .step = JOB_OF_REGISTRATION});
    add_results(&jobs, region, dossier, &dossier->results, false);
    add_results(&jobs, region, dossier, &dossier->other_results, true);
    if (request != NULL)
        add(&jobs, region,
            (struct review_job){
                .act = *request, .subject = dossier->version, .step = JOB_OF_REQUEST});
    *ret_jobs = jobs;
    return TALLY_OK;
}

/* ---- the documents ---- */

/* A URL with a user name could make another host look like the platform. */
static bool is_link(const char *text)
{
    struct http_url url;

    for (const char *at = text; *at != '\0'; at++)
        if ((unsigned char)*at <= ' ' || (unsigned char)*at > '~' || *at == '\\') return false;
    return text_begins(text, "https://") && http_url_parse(text, &url);
}

static void describe(struct review_job *job, const struct document *document,
                     struct region *region)
{
    json_t *facts = document->size > JOB_DOCUMENT_SIZE_MAX
                        ? NULL
                        : json_tree_of(bytes_of(document->data, (size_t)document->size));
    char line[TEXT_SIZE];
    struct text text = text_begin(line, sizeof line);

    for (void *at = json_object_iter(facts); at != NULL;
         at = json_object_iter_next(facts, at)) {
        const char *value = json_string_value(json_object_iter_value(at));

        if (value != NULL)
            text_put(&text, "%s%s %s", line[0] == '\0' ? "" : ", ", json_object_iter_key(at),
                     value);
    }
    if (line[0] == '\0') text_put(&text, "the job document describes no job");
    line[inert_copy(text_bytes(line), false, line)] = '\0';
    if (is_link(out_text_in(facts, "url")))
        job->url = region_strdup(region, out_text_in(facts, "url"));
    job->text = job->url != NULL ? job->url : region_strdup(region, line);
    json_decref(facts);
}

static void read_document(struct review_job *job, const struct documents *store,
                          struct region *region)
{
    const struct document_id id = {.hash = job->act.job, .salted = true};
    struct document document = {0};

    job->state = document_view_state_word(DOCUMENT_VIEW_UNREADABLE);
    if (store == NULL) return;
    const enum tally_err err = documents_get(store, &id, &document, NULL);

    job->state = documents_state(store, err);
    if (err != TALLY_OK) return;
    describe(job, &document, region);
    document_free(&document);
}

static enum tally_err add_erasures(struct records records, const char *subject,
                                   struct erasure_index *erasures)
{
    const struct history_search search = {
        .subject = subject,
        .types = SEARCH_TYPES(EVENT_ERASURE_REQUESTED, EVENT_ERASURE_EXECUTED)};
    struct history history = {0};
    enum tally_err err = records_add(records, &search, SEARCH_ALL, &history, NULL);

    if (err == TALLY_OK) err = records_add_later_erasures(records, subject, &history);
    for (uint32_t i = 0; i < history.count && err == TALLY_OK; i++)
        err = erasure_index_add(erasures, history.events[i].index, &history.events[i].event);
    return err;
}

enum tally_err review_jobs_read(struct records records, const struct documents *store,
                                struct region *region, struct review_jobs *jobs)
{
    struct erasure_index erasures = {0};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < jobs->count && err == TALLY_OK; i++) {
        struct review_job *job = &jobs->items[i];

        if (i == 0 || strcmp(job->subject, jobs->items[i - 1].subject) != 0)
            err = add_erasures(records, job->subject, &erasures);
        if (err != TALLY_OK) break;
        if (erasure_index_find(&erasures, &job->act.event, &job->act.job, NULL))
            job->state = document_view_state_word(DOCUMENT_VIEW_ERASED);
        else
            read_document(job, store, region);
    }
    erasure_index_free(&erasures);
    return err;
}

/* ---- output ---- */

void review_jobs_put_json(struct json_t *object, const struct review_jobs *jobs)
{
    if (jobs->count == 0) return;
    json_t *list = json_array();

    for (size_t i = 0; i < jobs->count; i++) {
        const struct review_job *job = &jobs->items[i];
        json_t *item = json_object();

        out_put(item, "step", json_string(step_words[job->step]));
        out_set_text(item, "suite", job->suite);
        out_put(item, "event", out_json_hash(job->act.event.bytes));
        out_put(item, "by", json_string(job->act.by));
        out_put(item, "hash", out_json_hash(job->act.job.bytes));
        out_put(item, "state", json_string(job->state));
        out_set_text(item, "url", job->url);
        out_set_text(item, "text", job->text);
        out_push(list, item);
    }
    out_put(object, "jobs", list);
}

static bool are_alike(const struct review_job *a, const struct review_job *b)
{
    return text_same(a->act.by, b->act.by) && text_same(a->state, b->state) &&
           text_same(a->text, b->text);
}

/* Writes "the run, the registration, the result of nightly" for the jobs like the first. */
static const char *steps_of(const struct review_job *jobs, size_t count, char to[STEPS_SIZE])
{
    struct text text = text_begin(to, STEPS_SIZE);
    const struct review_job *last = NULL;

    for (size_t i = 0; i < count; i++) {
        const struct review_job *job = &jobs[i];

        if (!are_alike(job, jobs)) continue;
        if (last != NULL && last->step == job->step && text_same(last->suite, job->suite))
            continue;
        text_put(&text, "%sthe %s", last == NULL ? "" : ", ", step_words[job->step]);
        if (job->suite != NULL) text_put(&text, " of %s", job->suite);
        last = job;
    }
    return to;
}

void review_jobs_print(struct output *output, const struct review_jobs *jobs)
{
    for (size_t i = 0; i < jobs->count; i++) {
        const struct review_job *job = &jobs->items[i];
        char steps[STEPS_SIZE];
        size_t first = 0;

        while (!are_alike(&jobs->items[first], job)) first++;
        if (first < i) continue;
        out_line(output, "  job", "of %s, as %s states:", steps_of(job, jobs->count - i, steps),
                 out_actor(job->act.by));
        if (job->text != NULL)
            out_line(output, NULL, CONTINUED "%s", job->text);
        else if (text_same(job->state, DOCUMENTS_OUT_OF_SCOPE))
            out_line(output, NULL, CONTINUED "the job document is outside your scope");
        else
            out_line(output, NULL, CONTINUED "the job document is %s", job->state);
    }
}
