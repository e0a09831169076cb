/* Adds to a request the dossier of its version, the comparison with the version in use, and the
 * warnings that follow from both. docs/reference/review.md describes each warning. */
#include <jansson.h>
#include <string.h>

#include "artifact/adapter.h"
#include "auditor/diff/diff_print.h"
#include "auditor/review/dossier_compare.h"
#include "auditor/review/dossier_usage.h"
#include "auditor/review/review_work.h"
#include "auditor/review/stopped_prompts.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/event_values.h"

/* ---- the comparison with the version in use ---- */

/* Sets the request's diff to the one from `from`, which may be NULL. */
static enum tally_err set_diff(const struct review_work *work, struct review_request *request,
                               const struct dossier *from)
{
    const bool restricted = !work->query->with_documents;

    json_decref(request->diff);
    request->diff = NULL;
    return dossier_diff_of(work->records, from, request->facts, work->store, restricted,
                           &request->diff);
}

/* Returns the other version with which the request is compared, or NULL. */
static const char *version_to_compare(const struct review_request *request,
                                      const struct dossier_usage *usage)
{
    /* The node knows which version thresholds are compared with. */
    if (request->metrics.version_in_use != NULL) return request->metrics.version_in_use;
    /* An unchanged renewal does not replace a version that is merely approved. */
    if (review_is_unchanged(request) && usage->endpoint == NULL) return NULL;
    return usage->version;
}

/* If another version is in use, adds it and the diff from it. */
static enum tally_err add_active(const struct review_work *work, struct review_request *request,
                                 const struct dossier_usage *usage)
{
    const char *version = version_to_compare(request, usage);
    struct dossier *facts = NULL;

    if (version == NULL) return TALLY_OK;
    enum tally_err err = review_choose_form(work, request, &version);
    const struct dossier_query query = {version, .only_base = work->query->only_concerns};

    if (err == TALLY_OK) err = dossier_read_query(work->records, &query, work->region, &facts);
    if (err == TALLY_OK) err = set_diff(work, request, facts);
    if (err != TALLY_OK) return err;
    struct review_active *active = region_zalloc(work->region, 1, sizeof *active);

    active->facts = facts;
    if (text_same(version, usage->version)) active->endpoint = usage->endpoint;
    active->changes = dossier_changes(facts, request->facts, request->diff, work->region);
    request->active = active;
    return TALLY_OK;
}

static enum tally_err add_comparison(const struct review_work *work,
                                     struct review_request *request)
{
    const struct review_heading *heading = &request->heading;
    struct dossier_usage usage;
    enum tally_err err = dossier_active(work->records, heading->version, heading->environment,
                                        work->region, &usage);

    if (err != TALLY_OK) return err;
    const struct renewal_query renewal = {
        .facts = request->facts,
        .environment = heading->environment,
        .has_approval = request->is_renewal,
        .is_in_use = usage.itself,
        .without_records = work->query->only_concerns,
    };

    err = renewal_read(work->records, &renewal, work->region, &request->last_approval);
    err = cluster_tolerate(work->records.cluster, err);
    if (err == TALLY_OK) err = add_active(work, request, &usage);
    if (err != TALLY_OK) return err;

    /* An unchanged renewal is compared with itself, even if another version is in use too. */
    if (review_is_unchanged(request)) return set_diff(work, request, request->facts);
    if (request->active == NULL) return set_diff(work, request, NULL);
    return TALLY_OK;
}

/* ---- warnings ---- */

static void warn(const struct review_work *work, struct review_request *request,
                 const char *type, const char *text)
{
    review_warn(work, request, (struct review_warning){.type = type, .text = text});
}

static void warn_of_other_source(const struct review_work *work, struct review_request *request)
{
    json_t *summary = diff_source_summary(request->diff);

    if (summary == NULL) return;
    warn(work, request, "other_source",
         region_strdup(work->region, json_string_value(summary)));
    json_decref(summary);
}

/* `side` is the SIDE of the diff on which the requested prompts run. */
static enum tally_err warn_of_unapproved_source(const struct review_work *work,
                                                struct review_request *request,
                                                const json_t *side)
{
    const char *source = out_text_in(side, "version");
    const char *environment = request->heading.environment;
    const struct cluster cluster = work->records.cluster;
    const struct tally_answer *answer = NULL;
    struct tally_hash root;

    if (!text_begins(source, "model/")) return TALLY_OK; /* a base has no approvals */
    if (strcmp(source, request->heading.version) == 0) return TALLY_OK;
    if (!out_hash_in(side, "manifest_root", &root)) return TALLY_OK;
    const struct tally_question question = {
        .check = {.manifest_root = root.bytes, .environment = environment, .version = source}};
    const enum tally_err err =
        cluster.calls->answer(cluster.client, &question, &answer, work->records.diag);

    if (err != TALLY_OK) return err;
    if (answer->check.answer != TALLY_OK)
        warn(work, request, "source_not_approved",
             region_printf(work->region,
                           "%s has no approval that lets it run in %s; approving these prompts "
                           "lets its files run with them",
                           source, environment));
    cluster.calls->free_result(answer);
    return TALLY_OK;
}

/* Approving prompts also lets the files of their source run. */
static enum tally_err warn_of_source(const struct review_work *work,
                                     struct review_request *request)
{
    const json_t *runs_on = json_object_get(request->diff, "runs_on");

    if (runs_on == NULL || out_is(runs_on, "state", "same")) return TALLY_OK;
    if (json_object_get(request->diff, "from") != NULL) warn_of_other_source(work, request);
    return warn_of_unapproved_source(work, request, json_object_get(runs_on, "to"));
}

/* Repeats the warning that the author got at the registration. */
static enum tally_err warn_of_base(const struct review_work *work,
                                   struct review_request *request)
{
    const struct dossier *facts = request->facts;
    const struct event *registered = NULL;
    struct history history;

    if (facts->base == NULL || facts->config == NULL) return TALLY_OK;
    const char *base = facts->base->subject;
    const char *named = facts->config->base_name;

    if (named == NULL || !adapter_base_differs(base, named)) return TALLY_OK;
    const enum tally_err err = records_of_subject(work->records, base, &history, &registered);

    if (err != TALLY_OK) return err;
    if (registered != NULL) {
        /* A base can also be known by the hub id in its registration. */
        const char *id = event_value_text(registered->bytes, "name", work->records.arena);

        if (id != NULL && !adapter_base_differs(id, named)) return TALLY_OK;
    }
    warn(work, request, "other_base",
         region_printf(
             work->region,
             "the configuration calls the base '%s', but %s looks like a different model",
             named, base));
    return TALLY_OK;
}

static void warn_of_weights(const struct review_work *work, struct review_request *request)
{
    const json_t *weights = json_object_get(request->diff, "weights");
    const char *known = out_text_or_null(json_object_get(weights, "known"), "warning");
    const char *idle = out_text_or_null(weights, "idle");

    if (known != NULL) warn(work, request, "known_weights", region_strdup(work->region, known));
    if (idle != NULL) warn(work, request, "idle_adapter", region_strdup(work->region, idle));
}

/* Returns the version whose prompts run in the environment now, or NULL. */
static const char *version_in_use(const struct review_request *request)
{
    if (review_is_unchanged(request)) return request->heading.version;
    if (request->active != NULL) return request->active->facts->version;
    return NULL;
}

static enum tally_err warn_of_stopped_prompts(const struct review_work *work,
                                              struct review_request *request)
{
    const struct documents *readable = work->query->with_documents ? work->store : NULL;
    struct stopped_prompts found;
    const enum tally_err err = stopped_prompts_find(
        work->records, readable, request->facts, version_in_use(request), work->region, &found);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < found.count; i++) {
        const struct review_warning warning = {
            .type = "stopped_prompts",
            .text = found.items[i].text,
            .has_index = true,
            .index = found.items[i].index,
        };

        review_warn(work, request, warning);
    }
    return TALLY_OK;
}

static void warn_of_misses(const struct review_work *work, struct review_request *request)
{
    const struct dossier_history *history = &request->facts->history;

    for (size_t i = 0; i < history->suites_count; i++) {
        const struct dossier_suite *suite = &history->suites[i];

        if (!suite->passed_after_misses) continue;
        const struct review_warning warning = {
            .type = "passed_after_misses",
            .text = dossier_suite_warning(suite, work->region),
            .suite = suite->name,
        };

        review_warn(work, request, warning);
    }
}

enum tally_err review_add_facts(const struct review_work *work, struct review_request *request)
{
    static review_step *const steps[] = {add_comparison, warn_of_source, warn_of_base,
                                         review_add_likely_origin, warn_of_stopped_prompts};
    const struct review_heading *heading = &request->heading;
    const struct dossier_query query = {
        .version = heading->version,
        .environment = heading->environment,
        .with_history = true,
        /* The node warns of findings against inputs, but not of compromised records. */
        .only_base = work->query->only_concerns && work->authorities == NULL,
        .counts_runs = work->query->summarised && !work->query->only_concerns,
        .known = work->known,
    };
    enum tally_err err =
        dossier_read_query(work->records, &query, work->region, &request->facts);

    for (size_t i = 0; i < COUNT(steps) && err == TALLY_OK; i++)
        err = cluster_tolerate(work->records.cluster, steps[i](work, request));
    if (err == TALLY_OK) warn_of_weights(work, request);
    if (err == TALLY_OK) warn_of_misses(work, request);
    return err;
}
