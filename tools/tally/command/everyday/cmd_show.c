/* The command 'tally show', which says what a version is, whether it may run, and what to do
 * next. Its answers come from the gate of 'tally check', with the same trust file. Any other
 * subject has a profile (subjects/profile.h), to which this file adds evidence and periods. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "auditor/diff/diff.h"
#include "auditor/review/dossier_json.h"
#include "auditor/review/dossier_print.h"
#include "auditor/review/input_evidence.h"
#include "auditor/review/jobs.h"
#include "auditor/review/retractions.h"
#include "auditor/review/subject_state.h"
#include "auditor/status/answer.h"
#include "auditor/status/next_steps.h"
#include "auditor/status/service_output.h"
#include "base/fail.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/documents/documents.h"
#include "client/read/catalog_json.h"
#include "client/read/cause_json.h"
#include "client/read/confirmation_output.h"
#include "client/read/mistakes.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/workflow.h"
#include "command/options.h"
#include "command/rehearsed.h"
#include "command/subjects/known.h"
#include "command/subjects/profile.h"
#include "crypto/hash.h"
#include "formats/event/event_values.h"
#include "formats/event/outcome.h"
#include "gate/check/gate.h"
#include "governance/eligibility/provenance.h"
#include "governance/state/subject.h"
#include "ledger/views/service_words.h"

enum { PERIODS_MAX = 20 }; /* the newest service periods that are shown */

/* What the command says about one environment. */
struct show_environment {
    struct catalog_state *state;
    struct tally_gate_result *result; /* the gate's answer, which show_free() releases */
    struct next_steps steps;
};

/* An artifact that is live or observed at the endpoint although it may not run. */
struct show_refusal {
    bool is_observed; /* and not live; `version` is then "" if it is not registered */
    struct tally_hash root;
    const char *version, *environment;
    const char *reason, *why; /* of the node's answer */
    struct tally_cause cause;
    struct confirmation confirmation;
};

/* A data set or a base that is shown in place of a version. */
struct show_input {
    const char *subject; /* NULL if none is shown */
    const char *state;   /* according to its own records */
    struct dossier_act registration;
    struct dossier_evidence evidence;
};

struct show {
    struct cli *cli;
    bool is_rehearsal; /* it then has no `environments` */
    struct tally_gate gate;
    struct history_policy policy;
    struct tally_diag diag;
    char subject[LIMIT_SUBJECT_SIZE + 1]; /* of the version, or of what is shown in its place */

    const struct catalog_model *model;
    const struct catalog_version *version;
    struct review_jobs jobs;
    struct dossier *dossier;
    struct history quarantines; /* the open ones, under any name of its weights */
    struct show_environment *environments;
    size_t environments_count;
    uint32_t inputs_count;           /* the declared inputs of the version */
    const char *lineage_warning;     /* that it has nearly too many of those, or NULL */
    struct next_steps lineage_steps; /* for that warning */
    struct service_page periods;
    struct undeployed_page undeployed;
    const char *endpoint; /* that is shown in place of a version, or NULL */
    struct show_refusal *refusals;
    size_t refusals_count;
    struct show_input input;
    struct profile profile; /* of a subject that is no version */
};

/* ---- reading ---- */

static struct next_steps_query steps_query(struct show *show)
{
    return (struct next_steps_query){.cluster = show->cli->cluster,
                                     .version = show->subject,
                                     .is_archived = show->model->is_archived,
                                     .policy = &show->policy,
                                     .arena = show->cli->arena,
                                     .region = show->cli->region,
                                     .diag = &show->diag};
}

static bool is_retracted(const struct dossier *dossier)
{
    for (size_t i = 0; i < dossier->retractions_count; i++)
        if (text_same(dossier->retractions[i].subject, dossier->version)) return true;
    return false;
}

/* Ending a finding cannot restore a retracted version, so it has the steps of a retired one. */
static enum tally_err find_steps(struct show *show, const struct catalog_state *state,
                                 struct tally_answer cause, struct next_steps *ret_steps)
{
    const struct next_steps_query query = steps_query(show);

    if (is_retracted(show->dossier)) cause.reason = "retired";
    return next_steps_find(&query, state, &cause, ret_steps);
}

/* The gate remembers stops, so a rehearsal reads the steps for the node's unverified answer. */
static enum tally_err rehearse_steps(struct show *show, const struct catalog_state *state,
                                     const struct tally_question *question)
{
    const struct cluster cluster = show->cli->cluster;
    const struct tally_answer *answer = NULL;
    struct next_steps steps = {0};
    enum tally_err err = cluster.calls->answer(cluster.client, question, &answer, &show->diag);

    if (err != TALLY_OK) return err;
    show->inputs_count = (uint32_t)answer->inputs_count;
    err = find_steps(show, state, *answer, &steps);
    cluster.calls->free_result(answer);
    return err;
}

/* The gate's answer replaces the unverified one that the state has from the catalog. */
static enum tally_err add_environment(struct show *show, struct catalog_state *state)
{
    const struct cli *cli = show->cli;
    const struct tally_question question = {
        .check = {.environment = state->environment, .version = show->subject}};

    if (show->is_rehearsal) return rehearse_steps(show, state, &question);
    struct show_environment *environment =
        REGION_PUSH(cli->region, show->environments, show->environments_count);
    enum tally_err err = gate_check(cli->cluster, &show->gate, &question, NULL,
                                    &environment->result, &show->diag);

    if (err != TALLY_OK) return err;
    const struct tally_answer *answer = environment->result->answer;

    environment->state = state;
    show->inputs_count = (uint32_t)answer->inputs_count;
    err = catalog_put_answer(state, answer, region_arena(cli->region));
    if (err == TALLY_OK) err = find_steps(show, state, *answer, &environment->steps);
    return err;
}

static enum tally_err add_lineage_warning(struct show *show)
{
    const struct next_steps_query query = steps_query(show);
    char advice[PROVENANCE_ADVICE_SIZE];
    uint32_t level = 0;
    const enum tally_err err = cluster_level(show->cli->cluster, &level, &show->diag);

    if (err != TALLY_OK || !provenance_advice(show->inputs_count, level, advice)) return err;
    show->lineage_warning = region_printf(show->cli->region, "the version %s", advice);
    return next_steps_of_cause(&query, "long_lineage", &show->lineage_steps);
}

static enum tally_err add_dossier(struct show *show)
{
    struct cli *cli = show->cli;
    const struct records records = {
        .cluster = cli->cluster, .arena = cli->arena, .diag = &show->diag};
    const struct documents *store = NULL;
    struct tally_diag diag = {""};
    struct documents chosen;
    enum tally_err err =
        dossier_read(records, show->subject, NULL, false, cli->region, &show->dossier);

    if (err == TALLY_OK)
        err = review_jobs_find(records, show->dossier, NULL, cli->region, &show->jobs);
    if (err != TALLY_OK || show->dossier->retractions_count + show->jobs.count == 0) return err;
    err = diff_choose_store(cli->cluster.client, cli->context.documents,
                            cli_text(cli, "documents"), &chosen, &store, &diag);
    if (err != TALLY_OK) {
        /* The command works without the store, and then prints the digest of each reason. */
        cli_note(cli, "cannot read the %s: %s",
                 show->dossier->retractions_count > 0 ? "reasons for the retractions"
                                                      : "job documents",
                 diag.text);
        return review_jobs_read(records, NULL, cli->region, &show->jobs);
    }
    err = dossier_retractions_explain(records, store, show->dossier, cli->region);
    return err == TALLY_OK ? review_jobs_read(records, store, cli->region, &show->jobs) : err;
}

static enum tally_err add_quarantines_of(struct show *show, const char *version)
{
    struct cli *cli = show->cli;
    const struct records records = {
        .cluster = cli->cluster, .arena = cli->arena, .diag = &show->diag};
    const struct event *registered = NULL;
    struct history history;

    TRY(records_of_subject(records, version, &history, &registered));
    for (uint32_t i = 0; i < history.count; i++) {
        const struct history_event *item = &history.events[i];

        if (event_quarantines(&item->event) && !find_has_ended(&history, &item->event))
            REGION_APPEND(cli->region, show->quarantines.events, show->quarantines.count,
                          *item);
    }
    return TALLY_OK;
}

/* An answer names only one quarantine, but each needs a release of its own. */
static enum tally_err add_quarantines(struct show *show)
{
    const struct dossier_history *history = &show->dossier->history;

    TRY(add_quarantines_of(show, show->subject));
    for (size_t i = 0; i < history->same_weights_count; i++)
        TRY(add_quarantines_of(show, history->same_weights[i].version));
    history_sort(&show->quarantines);
    return TALLY_OK;
}

/* Reads the catalog of a subject, which may be NULL, for the command's --environment. */
static enum tally_err read_catalog(struct cli *cli, const char *subject,
                                   struct catalog *ret_catalog, struct tally_diag *diag)
{
    const struct catalog_query query = {
        .subject = subject,
        .environment = workflow_environment(&cli->context),
        .with_serving = true,
    };

    return catalog_read(cli->cluster, &query, region_arena(cli->region), ret_catalog, diag);
}

/* Reads the service periods of the endpoint or, without one, those of the version. */
static enum tally_err add_periods(struct show *show)
{
    struct cli *cli = show->cli;
    struct service_reader reader = {
        .cluster = cli->cluster, .region = cli->region, .diag = &show->diag};
    struct service_query query = {.endpoint = show->endpoint,
                                  .environment = workflow_environment(&cli->context),
                                  .limit = PERIODS_MAX};
    const struct tally_hash *root = NULL;

    if (show->endpoint == NULL) {
        root = &show->version->manifest_root;
        query.subject = reader.likely_version = show->subject;
        event_terms_add(&query.roots, region_arena(cli->region), term_of_digest(root));
    }
    const enum tally_err err =
        cluster_tolerate(cli->cluster, service_reader_list(&reader, &query, &show->periods));

    return err == TALLY_OK ? undeployed_page_read(&reader, &query, root, &show->undeployed)
                           : err;
}

/* Removes the observations of this artifact, so that it has one warning however many replicas
 * serve it. Returns whether it has a warning as a live version. */
static bool drop_observations(struct show *show, const struct tally_hash *root)
{
    bool is_live = false;
    size_t kept = 0;

    for (size_t i = 0; i < show->refusals_count; i++) {
        const struct show_refusal each = show->refusals[i];
        const bool is_same = hash_equal(&each.root, root);

        is_live |= is_same && !each.is_observed;
        if (!is_same || !each.is_observed) show->refusals[kept++] = each;
    }
    show->refusals_count = kept;
    return is_live;
}

static void add_if_refused(struct show *show, const struct tally_serving *item)
{
    struct region *region = show->cli->region;
    const bool is_observed = item->how == TALLY_SERVING_OBSERVED;
    struct tally_hash root;

    if (item->how == TALLY_SERVING_ROLLOUT || item->answer->check.answer == TALLY_OK) return;
    memcpy(root.bytes, item->manifest_root, sizeof root.bytes);
    if (drop_observations(show, &root) && is_observed) return;
    const struct show_refusal refusal = {
        .is_observed = is_observed,
        .root = root,
        .version =
            region_strdup(region, is_observed ? item->answer->check.version : item->version),
        .environment = region_strdup(region, item->environment),
        .reason = region_strdup(region, item->answer->reason),
        .why = region_strdup(region, item->answer->check.why),
        .cause = answer_keep_cause(region, &item->answer->cause),
        .confirmation = undeployed_page_confirmation(&show->undeployed, show->endpoint, &root),
    };

    REGION_APPEND(region, show->refusals, show->refusals_count, refusal);
}

static enum tally_err add_refusals(struct show *show)
{
    const struct tally_serving_query query = {.endpoint = show->endpoint};
    struct pages pages = {show->cli->cluster, .diag = &show->diag};

    while (pages_serving(&pages, query))
        for (size_t i = 0; i < pages.serving->items_count; i++)
            add_if_refused(show, &pages.serving->items[i]);
    return pages.err;
}

static bool has_periods(const struct show *show)
{
    return show->periods.count > 0 || show->undeployed.count > 0 || show->undeployed.is_partial;
}

static enum tally_err read_input(struct show *show, const char *subject)
{
    struct cli *cli = show->cli;
    const struct records records = {
        .cluster = cli->cluster, .arena = cli->arena, .diag = &show->diag};
    const struct event *registered = NULL;
    struct history history;
    enum tally_err err =
        cluster_tolerate(cli->cluster, input_evidence_read(records, subject, cli->region,
                                                           &show->input.evidence));

    if (err == TALLY_OK) err = records_of_subject(records, subject, &history, &registered);
    if (err != TALLY_OK) return err;
    if (registered == NULL)
        return fail(&show->diag, TALLY_E_NOT_FOUND, "%s is not registered", subject);
    show->input.subject = subject;
    show->input.state = subject_state_text(&history, false, cli->region);
    if (text_same(show->input.state, SUBJECT_FINE) && mistakes_have(&history, subject))
        show->input.state = SUBJECT_RETRACTED;
    show->input.registration =
        dossier_act_of(history_find(&history, &registered->hash), cli->region);
    return TALLY_OK;
}

/* Reads what this file adds to the profile of a subject that is no version. */
static enum tally_err read_other_subject(struct show *show, enum event_subject_kind kind)
{
    if (kind == SUBJECT_DATASET || kind == SUBJECT_BASE) return read_input(show, show->subject);
    if (kind != SUBJECT_ENDPOINT) return TALLY_OK;
    show->endpoint = show->subject;
    const enum tally_err err = add_periods(show);

    if (err != TALLY_OK || !has_periods(show)) return err;
    return add_refusals(show);
}

static enum tally_err show_read(struct show *show)
{
    struct cli *cli = show->cli;
    struct catalog catalog;
    enum tally_err err = read_catalog(cli, show->subject, &catalog, &show->diag);

    if (err != TALLY_OK && show->is_rehearsal) { /* these need nothing from the catalog */
        (void)add_dossier(show);
        (void)!history_policy_now(cli->cluster, cli->arena, &show->policy, &show->diag);
    }
    if (err != TALLY_OK) return err;
    show->model = MAP_GET(&catalog.models, SUBJECT_TOP(show->subject));
    show->version = MAP_GET(&catalog.versions, show->subject);
    err = add_dossier(show);
    if (err == TALLY_OK) err = add_quarantines(show);
    if (err == TALLY_OK)
        err = history_policy_now(cli->cluster, cli->arena, &show->policy, &show->diag);
    for (size_t i = 0; i < show->version->states_count && err == TALLY_OK; i++)
        err = cluster_tolerate(cli->cluster, add_environment(show, &show->version->states[i]));
    if (err == TALLY_OK) err = add_lineage_warning(show);
    if (err == TALLY_OK) err = add_periods(show);
    return err;
}

static void show_free(struct show *show)
{
    profile_close(&show->profile);
    for (size_t i = 0; i < show->environments_count; i++)
        tally_gate_result_free(show->environments[i].result);
}

/* ---- output ---- */

static json_t *environment_json(const struct show_environment *environment)
{
    const struct next_steps *steps = &environment->steps;
    json_t *object = catalog_state_json(environment->state);

    out_put(object, "answer", answer_json(environment->result, NULL));
    next_steps_put_json(object, steps);
    if (steps->count > 0) out_set_text(object, "next", steps->items[0].command);
    return object;
}

static const char *cause_of(const struct show *show, const struct history_event *quarantine)
{
    return event_value_text(quarantine->event.bytes, "cause", region_arena(show->cli->region));
}

static json_t *quarantines_json(const struct show *show)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < show->quarantines.count; i++) {
        const struct history_event *item = &show->quarantines.events[i];

        out_push_pack(list, "{s:s, s:o, s:o, s:o, s:s?, s:s?}", "subject", item->event.subject,
                      "index", out_json_number(item->index), "time",
                      out_json_time(item->time_ms), "event",
                      out_json_hash(item->event.hash.bytes), "by",
                      text_or_null(item->event.actor), "cause", cause_of(show, item));
    }
    return list;
}

static json_t *version_json(const struct show *show)
{
    json_t *states = json_object();

    for (size_t i = 0; i < show->environments_count; i++) {
        const struct show_environment *each = &show->environments[i];

        out_put(states, each->state->environment, environment_json(each));
    }
    json_t *object = catalog_version_json(show->version, states);

    out_put(object, "model", catalog_model_json(show->model));
    out_put(object, "facts", dossier_json(show->dossier));
    out_put(object, "open_quarantines", quarantines_json(show));
    review_jobs_put_json(object, &show->jobs);
    out_set_text(object, "lineage_warning", show->lineage_warning);
    next_steps_put_json(object, &show->lineage_steps);
    return object;
}

static json_t *endpoint_json(const struct show *show)
{
    json_t *live = json_array(), *observed = json_array();

    for (size_t i = 0; i < show->refusals_count; i++) {
        const struct show_refusal *each = &show->refusals[i];
        json_t *refusal =
            json_pack("{s:s?, s:s, s:s, s:o, s:s, s:o}", "version", text_or_null(each->version),
                      "environment", each->environment, "reason", each->reason, "cause",
                      cause_json(&each->cause), "why", each->why, "manifest_root",
                      out_json_hash(each->root.bytes));

        (void)confirmation_put_json(refusal, each->confirmation);
        out_push(each->is_observed ? observed : live, refusal);
    }
    return json_pack("{s:s, s:o, s:o}", "endpoint", show->endpoint, "must_stop", live,
                     "observed_must_stop", observed);
}

static json_t *input_json(const struct show_input *input)
{
    json_t *object =
        json_pack("{s:s, s:o, s:s}", "subject", input->subject, "registration",
                  dossier_act_json(&input->registration), "own_state", input->state);

    input_evidence_put_json(object, &input->evidence);
    return object;
}

static json_t *show_json(const struct show *show)
{
    json_t *profile = json_incref(show->profile.json);

    if (show->input.subject != NULL) return out_extended(profile, input_json(&show->input));
    if (profile != NULL && show->endpoint == NULL) return profile;
    json_t *object =
        profile == NULL ? version_json(show) : out_extended(profile, endpoint_json(show));

    out_put(object, "service_periods", service_page_json(&show->periods));
    out_put(object, "has_older_service_periods", json_boolean(show->periods.next != 0));
    out_put(object, "undeployed_periods", undeployed_page_json(&show->undeployed));
    out_put(object, "may_omit_undeployed_periods",
            json_boolean(show->undeployed.next != 0 || show->undeployed.is_partial));
    return object;
}

static void print_endpoint(struct output *output, const struct show *show)
{
    if (!has_periods(show)) out_line(output, "service", "no service period is recorded");
    for (size_t i = 0; i < show->refusals_count; i++) {
        const struct show_refusal *each = &show->refusals[i];
        const struct service_period named = {.version = text_or_null(each->version),
                                             .manifest_root = each->root};
        const char *how = "is still live";
        char name[SERVICE_TEXT_SIZE];

        if (each->is_observed)
            how = confirmation_is_overdue(each->confirmation) ? "was observed"
                                                              : "is still observed";
        out_line(output, "warning", "%s %s but may not run in %s: %s",
                 service_name_text(&named, name), how, each->environment, each->why);
        if (each->confirmation.count > 0)
            out_line(output, "", "%s", CONFIRMATION_TEXT(each->confirmation));
    }
    service_page_print(output, &show->periods);
    service_page_print_stops(output, &show->periods, show->undeployed.observed);
    undeployed_page_print(output, &show->undeployed);
}

static void print_other_subject(struct cli *cli, const struct show *show)
{
    profile_print_facts(cli, &show->profile);
    if (show->input.subject != NULL)
        input_evidence_print(cli->output, "evidence", &show->input.evidence);
    if (show->endpoint != NULL) print_endpoint(cli->output, show);
    profile_print_records(cli, &show->profile);
}

/* The observations of a version at one endpoint. */
struct show_replicas {
    const char *name; /* of one of them */
    struct confirmation confirmation;
};

static void print_serving(struct output *output, const struct catalog_state *state,
                          struct region *region)
{
    MAP_OF(struct show_replicas) endpoints = {0};

    for (size_t i = 0; i < state->serving_count; i++) {
        const struct catalog_serving *serving = &state->serving[i];

        if (serving->how != TALLY_SERVING_OBSERVED) {
            out_line(output, "  serving", "%s (%s)", serving->at,
                     tally_serving_how_name(serving->how));
            continue;
        }
        struct show_replicas *replicas = REGION_MAP_PUT(region, &endpoints, serving->at);

        replicas->name = serving->replica;
        confirmation_merge(&replicas->confirmation, serving->confirmation);
    }
    MAP_EACH (&endpoints, replicas) {
        const struct confirmation confirmation = replicas->confirmation;
        const char *which = confirmation.count == 1
                                ? replicas->name
                                : region_printf(region, "%u replicas", confirmation.count);

        out_line(output, confirmation_is_overdue(confirmation) ? "  unknown" : "  serving",
                 "%s (observed%s%s, %s)", map_key(replicas), which[0] == '\0' ? "" : " at ",
                 which, CONFIRMATION_TEXT(confirmation));
    }
}

static void print_environment(struct output *output, const struct show_environment *environment,
                              struct region *region)
{
    const struct catalog_state *state = environment->state;
    const struct tally_answer *answer = environment->result->answer;

    out_line(output, NULL, "%s", "");
    out_line(output, state->may_run ? "yes" : "no", "%s: %s (%s)", state->environment,
             state->why, environment->result->verified ? "verified" : "unverified");
    for (size_t i = 0; i < answer->warnings_count; i++)
        answer_print_warning(output, "  but", "", answer->warnings[i].type,
                             answer->warnings[i].text);
    if (answer->valid_until_ms != 0)
        out_line(output, "  until", "%s", OUT_TIME_MS(answer->valid_until_ms));

    print_serving(output, state, region);
    if (state->has_rejection)
        out_line(output, "  rejected", "by %s: %s", state->rejection.by,
                 state->rejection.cause == NULL ? "" : state->rejection.cause);
    if (catalog_has_open_request(state))
        out_line(output, "  request", "is open");
    else if (state->has_request)
        out_line(output, "  request", "cannot be completed: %s", state->request.stuck);
    next_steps_print(output, &environment->steps);
}

static void print_quarantine(struct output *output, const struct show *show,
                             const struct history_event *item)
{
    const struct event *event = &item->event;
    const char *cause = cause_of(show, item);

    out_line(output, "quarantine", "%.*s%s since %s, by %s%s%s (record %llu)",
             CATALOG_SHORT(event->subject), OUT_TIME_MS(item->time_ms),
             text_last_segment(out_actor(event->actor)), cause == NULL ? "" : ": ",
             cause == NULL ? "" : cause, (unsigned long long)item->index);
    out_line(output, "", "event %s", OUT_HEX(event->hash.bytes));
}

static void print_answers(struct output *output, const struct show *show)
{
    for (uint32_t i = 0; i < show->quarantines.count; i++)
        print_quarantine(output, show, &show->quarantines.events[i]);
    for (size_t i = 0; i < show->environments_count; i++)
        print_environment(output, &show->environments[i], show->cli->region);
    if (show->environments_count == 0)
        out_line(output, "no",
                 "no environment is registered; see 'tally help environment register'");
}

/* A terminal gets the answers first. A pipe keeps the released order. */
static void print_version(struct output *output, const struct show *show)
{
    const bool is_terminal = isatty(fileno(output->out)) == 1;
    const struct catalog_model *model = show->model;

    out_line(output, "version", "%.*s%s", CATALOG_SHORT(show->subject));
    out_line(output, "  model", "%s, %s risk, owned by %s", catalog_model_state(model),
             model->tier, model->owner);
    if (is_terminal) {
        print_answers(output, show);
        out_line(output, NULL, "%s", "");
        out_line(output, "details", "%.*s%s", CATALOG_SHORT(show->subject));
    }
    dossier_print_origin(output, show->dossier);
    review_jobs_print(output, &show->jobs);
    if (show->lineage_warning != NULL)
        out_line(output, "  warning", "%s", show->lineage_warning);
    next_steps_print(output, &show->lineage_steps);
    dossier_print_results(output, show->dossier, false);
    dossier_print_limits(output, show->dossier);
    service_page_print(output, &show->periods);
    service_page_print_stops(output, &show->periods, show->undeployed.observed);
    undeployed_page_print(output, &show->undeployed);
    if (!is_terminal) print_answers(output, show);
}

/* ---- the command ---- */

/* The context is a struct show with the subject and the gate. */
static enum tally_err read_and_print(struct cli *cli, const void *context, bool is_rehearsal)
{
    SCOPED(show_free) struct show show = *(const struct show *)context;
    const enum event_subject_kind kind = event_subject_kind(show.subject, NULL);

    show.is_rehearsal = is_rehearsal;
    if (kind != SUBJECT_VERSION)
        TRY(cluster_tolerate(cli->cluster, profile_read(cli, show.subject, &show.profile)));
    const enum tally_err err =
        kind == SUBJECT_VERSION ? show_read(&show) : read_other_subject(&show, kind);

    if (is_rehearsal) return err;
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &show.diag);
    if (cli_flag(cli, "json")) return out_json(cli->output, show_json(&show));
    if (kind == SUBJECT_VERSION)
        print_version(cli->output, &show);
    else
        print_other_subject(cli, &show);
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    const char *argument = cli->arguments[0], *subject = NULL;
    struct show show = {.cli = cli, .diag = {""}};
    struct bytes trust = {0};

    if (cli_flag(cli, "trust")) TRY(options_read_trust(cli, &trust));
    TRY(options_connect(cli, true));
    show.gate = (struct tally_gate){.trust = trust.data, .trust_size = trust.size};
    TRY(known_find(cli, argument, false, &subject));
    if (event_subject_kind(subject, NULL) == SUBJECT_NONE)
        return cli_invalid(cli,
                           "'%s' lacks the name of a subject; 'tally log %s' lists the "
                           "records below it",
                           argument, subject);
    (void)snprintf(show.subject, sizeof show.subject, "%s", subject);
    return rehearsed_run(cli, read_and_print, &show);
}

static const struct cli_option options[] = {
    OPTION_TEXT("environment", "NAME",
                "show only this environment (default: all environments)"),
    CLI_TRUST("trust file against which a yes is verified"),
    CLI_DOCUMENTS,
    CLI_CLUSTER,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the argument is no subject, or several subjects have that name"},
    {TALLY_E_NOT_FOUND, "the subject or the environment is not registered"},
};
const struct cli_command command_show = {
    .name = "show",
    .arguments = "SUBJECT",
    CLI_OPTIONS(options),
    .summary = "show a version and whether it may run, or any other subject",
    .description =
        "SUBJECT is MODEL/VERSION, a subject such as base/llama, or a name that only one "
        "subject has, such as alice. For anything but a version, the command shows its state, "
        "its main facts and its five latest allowed events.\n\n"
        "For a version, it lists the open quarantines. Each environment has the answer of "
        "'tally check --version', which is marked as "
        "verified or unverified. Everything else is an unverified response from one node. The "
        "exit status is 0 even for a no, so use 'tally check' in scripts.\n\n"
        "A no, a warning and a coming expiry each have a 'next' command, and 'or' marks an "
        "alternative. Replace the words in capitals; KEY is the key file of a second "
        "person.\n\n"
        "The table 'service' has the 20 newest periods in which the version was live, as "
        "deployers recorded them. With the argument endpoint/NAME, the command shows that "
        "table, for all versions at the endpoint, and warns of live versions that may not run."
        "\n\nWith the argument dataset/NAME or base/NAME, it also shows the quality checks, "
        "documents and signatures that 'tally attest' recorded for that input.",
    .examples = "tally show credit-scorer/7\ntally show endpoint/scoring\ntally show "
                "dataset/loans-2025\ntally show alice",
    CLI_EXITS(exits),
    .run = run,
};
