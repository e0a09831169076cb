/* The workflow reads the ledger through a table of calls, in which this file replaces the
 * reads. After the first read without an answer, no further one is sent, so a draft waits for
 * at most one timeout. The calls have no context, so the draft's state is thread-local. */
#include "client/workflow/offline/offline.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/perform.h"
#include "client/read/history.h"
#include "client/read/old_report.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/make.h"
#include "client/workflow/offline/deferred_tests.h"
#include "client/workflow/offline/document_spool.h"
#include "client/workflow/ran_again.h"
#include "client/workflow/register/links.h"
#include "client/workflow/register/prompts.h"
#include "client/workflow/register/register.h"
#include "client/workflow/result_limits.h"
#include "client/workflow/result_model.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/outcome.h"

/* How long a draft waits before it uses remembered facts. The first outlasts an election. */
enum { BRIEF_TIMEOUT_MS = 3000, STALLED_TIMEOUT_MS = 1000 };

struct drafting {
    const struct outbox_home *home;
    const struct workflow *row;
    bool may_queue;
    enum tally_err outage; /* of the read that got no answer, or TALLY_OK */
    bool uses_queued;      /* it has used the facts of a queued registration */
    json_t *model;         /* of offline_defer_model(), or NULL */
    uint64_t documents_max;
};

static _Thread_local struct drafting *drafting;

/* ---- reads ---- */

static enum tally_err watched(enum tally_err err)
{
    if (drafting->may_queue && tally_err_retry(err)) drafting->outage = err;
    return err;
}

static enum tally_err fail_unanswered(struct tally_diag *diag)
{
    return fail(diag, drafting->outage,
                "the ledger does not answer, and an outbox remembers no earlier records");
}

/* Performs a read that no fact can answer. */
#define READ(name, ...)                                                                        \
    (drafting->outage != TALLY_OK ? fail_unanswered(diag)                                      \
                                  : watched(cluster_client_calls.name(__VA_ARGS__, diag)))

static enum tally_err read_event(struct tally_client *client, const uint8_t hash[32],
                                 const struct tally_get_result **ret_result,
                                 struct tally_diag *diag)
{
    return READ(event, client, hash, ret_result);
}

static enum tally_err read_log(struct tally_client *client, const struct tally_log_query *query,
                               const struct tally_log_result **ret_result,
                               struct tally_diag *diag)
{
    return READ(log, client, query, ret_result);
}

static enum tally_err read_search(struct tally_client *client,
                                  const struct tally_log_query *query,
                                  const struct log_filter *filter,
                                  const struct tally_log_result **ret_result,
                                  struct tally_diag *diag)
{
    return READ(search, client, query, filter, ret_result);
}

static enum tally_err read_approvals(struct tally_client *client,
                                     const struct tally_approvals_query *query,
                                     const struct tally_approvals_result **ret_result,
                                     struct tally_diag *diag)
{
    return READ(approvals, client, query, ret_result);
}

static enum tally_err read_ask(struct tally_client *client, const uint8_t *event, size_t size,
                               const struct tally_ask_result **ret_result,
                               struct tally_diag *diag)
{
    return READ(ask, client, event, size, ret_result);
}

static enum tally_err read_check(struct tally_client *client,
                                 const struct tally_check_query *query,
                                 const struct tally_check_result **ret_result,
                                 struct tally_diag *diag)
{
    return READ(check, client, query, ret_result);
}

/* Returns a zeroed result for tally_client_result_free(), or NULL without memory. */
static struct result *new_result(void)
{
    struct arena *arena = NULL;

    if (arena_open(0, &arena) != TALLY_OK) return NULL;
    struct result *result = arena_zalloc(arena, 1, sizeof *result);

    if (result == NULL)
        arena_close(arena);
    else
        result->arena = arena;
    return result;
}

static enum tally_err read_status(struct tally_client *client,
                                  const struct tally_status_result **ret_result,
                                  struct tally_diag *diag)
{
    const enum tally_err err = READ(status, client, ret_result);
    struct fact fact;

    if (drafting->outage == TALLY_OK) return err;
    if (!facts_get(drafting->home, FACTS_LEVEL, &fact))
        return fail(diag, err,
                    "the ledger does not answer, and the outbox does not know its feature "
                    "level; supply the level, or try again later");
    struct result *result = new_result();

    if (result == NULL) return TALLY_E_NO_MEMORY;
    result->response.status.feature_level = fact.level;
    memcpy(result->response.status.ledger_id, drafting->home->ledger_id.bytes,
           TALLY_HASH_BYTES);
    *ret_result = &result->response.status;
    return TALLY_OK;
}

static void remember_subject(const char *subject, const struct tally_subject_result *result)
{
    struct fact fact = {.queued = false};

    memcpy(fact.registered.bytes, result->registered, TALLY_HASH_BYTES);
    memcpy(fact.root.bytes, result->manifest_root, TALLY_HASH_BYTES);
    (void)facts_put(drafting->home, subject, &fact, NULL);
}

/* A result or a quarantine names the manifest root of its subject. An input is named by the
 * hash of its registration. */
static bool needs_root(const char *subject)
{
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);

    if (drafting->row->type == EVENT_VERSION_QUARANTINED && kind == SUBJECT_BASE) return true;
    return drafting->row != &workflow_register &&
           kind == event_type_info(drafting->row->type)->subject;
}

static enum tally_err read_subject(struct tally_client *client, const char *subject,
                                   const struct tally_subject_result **ret_result,
                                   struct tally_diag *diag)
{
    const enum tally_err err = READ(subject, client, subject, ret_result);
    struct fact fact;

    if (err == TALLY_OK) remember_subject(subject, *ret_result);
    if (err != TALLY_E_NOT_FOUND && drafting->outage == TALLY_OK) return err;
    const bool is_known = facts_get(drafting->home, subject, &fact);

    if (err == TALLY_E_NOT_FOUND) {
        if (is_known && !fact.queued) facts_forget(drafting->home, subject);
        if (!fact.queued || !drafting->may_queue) return err;
        drafting->uses_queued = true;
    }
    if (hash_is_zero(needs_root(subject) ? &fact.root : &fact.registered))
        return fail(diag, err,
                    "the ledger does not answer, and the outbox does not know the %s of %s; "
                    "supply it, or try again later",
                    needs_root(subject) ? "manifest root" : "registration hash", subject);
    struct result *result = new_result();

    if (result == NULL) return TALLY_E_NO_MEMORY;
    memcpy(result->response.subject.registered, fact.registered.bytes, TALLY_HASH_BYTES);
    memcpy(result->response.subject.manifest_root, fact.root.bytes, TALLY_HASH_BYTES);
    result->response.subject.has_manifest_root = !hash_is_zero(&fact.root);
    *ret_result = &result->response.subject;
    return TALLY_OK;
}

bool offline_lacks(const char *subject)
{
    struct fact fact;

    if (drafting == NULL || !drafting->may_queue) return false;
    return drafting->outage != TALLY_OK ||
           (facts_get(drafting->home, subject, &fact) && fact.queued);
}

/* ---- the note ---- */

enum tally_err offline_defer_model(struct workflow_run *run, json_t *model)
{
    json_decref(drafting->model);
    drafting->model = model;
    return model == NULL ? context_fail(run->context, TALLY_E_NO_MEMORY, NULL) : TALLY_OK;
}

/* The searches compare the folder's files with the outputs of runs. NULL without memory. */
static json_t *note_of(const struct workflow_run *run)
{
    const struct tally_manifest *manifest = &run->manifest;
    json_t *ran_again = context_flag(run->context, RAN_AGAIN_OPTION) ? json_true() : NULL;

    if (run->row->type == EVENT_EVALUATION_RECORDED)
        return json_pack("{s:O*, s:o*, s:o}", "model", drafting->model, "ran_again", ran_again,
                         "tests", deferred_tests_json(run));
    if (run->row != &workflow_register)
        return json_pack("{s:O*, s:o*}", "model", drafting->model, "ran_again", ran_again);
    if (register_is_hosted(run->context) || context_text(run->context, PROMPTS_OPTION) != NULL)
        return json_object();
    json_t *files = json_array();

    for (size_t i = 0; i < manifest->files_count && files != NULL; i++) {
        const struct tally_manifest_file *file = &manifest->files[i];

        if (json_array_append_new(files, json_pack("{s:s, s:o, s:s}", "path", file->path,
                                                   "size", out_json_number(file->size),
                                                   "sha256", OUT_HEX(file->digest.bytes))) == 0)
            continue;
        json_decref(files);
        files = NULL;
    }
    return json_pack("{s:o}", "files", files);
}

static enum tally_err read_files(const json_t *list, struct arena *arena,
                                 struct tally_manifest *manifest)
{
    struct tally_manifest_file *files =
        arena_zalloc(arena, json_array_size(list) + 1, sizeof *files);

    if (files == NULL) return TALLY_E_NO_MEMORY;
    manifest->files = files;
    JSON_EACH (list, file) {
        struct tally_manifest_file *to = &files[manifest->files_count++];

        to->path = out_text_in(file, "path");
        to->size = (uint64_t)out_number_in(file, "size");
        if (!out_hash_in(file, "sha256", &to->digest)) return TALLY_E_MALFORMED;
    }
    return TALLY_OK;
}

enum tally_err offline_search(struct cluster cluster, const struct event *event,
                              struct bytes note, struct tally_diag *diag)
{
    const struct command_context quiet = {.options_count = 0};
    struct workflow_run run = {.context = &quiet, .cluster = cluster};
    const char *origin = NULL, *refusal = NULL;
    json_t *json = NULL;

    if (event->type != EVENT_VERSION_REGISTERED) return TALLY_OK;
    enum tally_err err = json_tree_parse(note, &json, &run.diag);
    const json_t *files = json_object_get(json, "files");

    (void)snprintf(run.subject, sizeof run.subject, "%s", event->subject);
    run.manifest.root = event_own_artifact(event)->manifest_root;
    if (err == TALLY_OK) err = arena_open(0, &run.arena);
    if (err == TALLY_OK) err = read_files(files, run.arena, &run.manifest);
    if (err == TALLY_OK && files != NULL) err = links_find(&run, event, &origin, &refusal);
    if (err != TALLY_OK)
        err = fail(diag, err == TALLY_E_INVALID ? TALLY_E_MALFORMED : err,
                   "cannot search for inputs that %s does not name: %s", event->subject,
                   run.diag.text[0] != '\0' ? run.diag.text : tally_err_text(err));
    else if (origin != NULL)
        err = fail(diag, TALLY_E_INVALID,
                   "%s was held back, because it does not declare its link to %s; register it "
                   "again",
                   event->subject, origin);
    else if (refusal != NULL)
        err = fail(diag, TALLY_E_INVALID, "%s was held back, because %s", event->subject,
                   refusal);
    arena_close(run.arena);
    json_decref(json);
    return err;
}

/* Only the ledger knows whether metrics miss a threshold. An event that it already has was sent
 * by a process that then ended, so it cannot be held back. */
static enum tally_err find_new_pass(struct workflow_run *run, const struct event *result,
                                    bool *ret_is_pass)
{
    const struct tally_ask_result *forecast = NULL;
    struct history_event recorded;

    *ret_is_pass = result->judged.verdict == RESULT_PASSED && !event_is_stop(result);
    if (result->judged.verdict == RESULT_FAILED ||
        result->judged.verdict == RESULT_INCONCLUSIVE)
        return TALLY_OK;
    enum tally_err err =
        history_event(run->cluster, &result->hash, run->arena, &recorded, &run->diag);

    if (err == TALLY_OK) *ret_is_pass = false;
    if (err != TALLY_E_NOT_FOUND) return err;
    run->diag.text[0] = '\0';
    if (*ret_is_pass) return TALLY_OK;
    err = cluster_foresee(run->cluster, result->bytes, false, &forecast, &run->diag);
    if (err != TALLY_OK) return err;
    *ret_is_pass = !text_same(forecast->miss, MISS_KIND_FAILURE);
    run->cluster.calls->free_result(forecast);
    return TALLY_OK;
}

/* Says why the pass must not be sent. The text stays empty if it may be. */
static enum tally_err object_to_pass(struct workflow_run *run, const struct event *pass,
                                     const json_t *note, struct text *objection)
{
    const json_t *model = json_object_get(note, "model");
    const char *repeat = NULL;
    char remark[LIMIT_MEASURED_MODEL_SIZE + 1] = "";
    struct text text = text_begin(remark, sizeof remark);
    struct result_spelling spelling = {.is_missed = false};
    bool is_other = false;
    enum tally_err err =
        model == NULL ? TALLY_OK : result_model_compare(run, model, &text, &is_other);

    if (err == TALLY_OK && !is_other) err = result_limits_spelling(run, pass, &spelling);
    if (err == TALLY_OK && !out_true_in(note, "ran_again"))
        err = old_report_find(run->cluster, pass, run->arena, &repeat, &run->diag);
    if (repeat != NULL)
        text_put(objection, "%s; run the test again", repeat);
    else if (spelling.near.found != NULL)
        text_put(objection,
                 "it has the metric '%s', but the policy limits '%s'; record it again%s",
                 spelling.near.found, spelling.near.wanted,
                 spelling.is_missed ? " now, because a value misses a limit" : "");
    else if (is_other)
        text_put(objection, "its report has %s; measure the version itself", remark);
    else if (err == TALLY_OK)
        err = deferred_tests_check(run, pass, json_object_get(note, "tests"), objection);
    return err;
}

enum tally_err offline_check_result(struct cluster cluster, const struct event *result,
                                    struct bytes note, const struct tally_signer *signer,
                                    bool *ret_is_pass, struct tally_diag *diag)
{
    const struct command_context quiet = {.options_count = 0};
    struct workflow_run run = {.context = &quiet, .cluster = cluster, .signer = signer};
    struct tally_diag why = {""};
    struct text objection = text_begin(why.text, sizeof why.text);
    json_t *json = NULL;
    enum tally_err err = arena_open(0, &run.arena);

    *ret_is_pass = false;
    (void)snprintf(run.subject, sizeof run.subject, "%s", result->subject);
    if (err == TALLY_OK) err = find_new_pass(&run, result, ret_is_pass);
    if (err == TALLY_OK && *ret_is_pass) err = json_tree_parse(note, &json, &run.diag);
    if (err == TALLY_OK && *ret_is_pass) err = object_to_pass(&run, result, json, &objection);
    if (err != TALLY_OK)
        err = fail(diag, err == TALLY_E_INVALID ? TALLY_E_MALFORMED : err,
                   "cannot check the result of %s: %s", result->subject,
                   run.diag.text[0] != '\0' ? run.diag.text : tally_err_text(err));
    else if (why.text[0] != '\0')
        err = fail(diag, TALLY_E_INVALID, "the result of %s was held back, because %s",
                   result->subject, why.text);
    arena_close(run.arena);
    json_decref(json);
    return err;
}

/* ---- drafting ---- */

static enum tally_err mark_if_offline(struct workflow_run *run, bool stop)
{
    if (drafting->outage == TALLY_OK && !drafting->uses_queued && drafting->model == NULL)
        return TALLY_OK;
    /* Other events must not take all the space from the documents of stops. */
    const uint64_t reserve =
        stop ? min_u64(drafting->documents_max, UINT64_MAX - drafting->documents_max) : 0;
    const enum tally_err err =
        document_spool_add(drafting->home, run, drafting->documents_max + reserve, &run->diag);

    if (err != TALLY_OK && !stop)
        return context_failf(run->context, err, "cannot keep the event's documents: %s",
                             run->diag.text);
    if (err != TALLY_OK)
        context_note(run->context,
                     "warning: cannot keep the stop's documents (%s); supply them later with "
                     "'tally documents add' or 'tally annotate'",
                     run->diag.text);
    if (run->row == &workflow_register)
        context_note(
            run->context,
            "%s is drafted offline, so the outbox searches for its links before it sends it",
            run->subject);
    workflow_drop_staged(run);
    return workflow_put(run, run->event, OFFLINE_MEMBER, note_of(run));
}

/* Other events name a head or a policy, which would be out of date. */
static bool can_queue(const struct tally_workflow *workflow, const struct workflow *row)
{
    const struct command_context context = {.options = workflow->options,
                                            .options_count = workflow->options_count};

    return row != NULL && !context_flag(&context, "once") &&
           (row->type == EVENT_VERSION_REGISTERED || row->type == EVENT_EVALUATION_RECORDED ||
            row->type == EVENT_VERSION_QUARANTINED || row->type == EVENT_DATASET_QUARANTINED ||
            (row->type == EVENT_BASE_MODEL_STATUS &&
             text_same(context_text(&context, "status"), "quarantined")));
}

/* Asks for the feature level, and remembers it. Errors: TALLY_E_WRONG_LEDGER, and those of
 * tally_client_status(). */
static enum tally_err probe(struct tally_client *client, const struct offline_terms *terms,
                            uint32_t timeout_ms, struct tally_diag *diag)
{
    const struct client_terms usual = client_terms(client);
    const struct tally_status_result *status = NULL;

    if (usual.timeout_ms > timeout_ms)
        client_set_terms(client, (struct client_terms){timeout_ms, usual.fresh});
    enum tally_err err = tally_client_status(client, &status, diag);

    client_set_terms(client, usual);
    if (err != TALLY_OK) return err;
    if (memcmp(status->ledger_id, terms->home->ledger_id.bytes, TALLY_HASH_BYTES) == 0)
        (void)facts_put(terms->home, FACTS_LEVEL,
                        &(struct fact){.level = status->feature_level}, NULL);
    else
        err = TALLY_E_WRONG_LEDGER;
    tally_client_result_free(status);
    return err;
}

/* `probed` is the result of probe(). */
static enum tally_err draft(struct tally_client *client, const struct tally_workflow *workflow,
                            const struct offline_terms *terms, enum tally_err probed,
                            char **ret_event, struct tally_staged **ret_staged,
                            struct tally_diag *diag)
{
    const struct workflow *row = workflow_named(workflow->command);
    struct drafting own = {terms->home,
                           row,
                           terms->may_queue && can_queue(workflow, row),
                           TALLY_OK,
                           false,
                           NULL,
                           terms->documents_max};
    struct drafting *const outer = drafting; /* a callback may draft too */
    struct cluster_calls calls = cluster_client_calls;
    struct make_terms make = {&calls, &terms->home->ledger_id, terms->routine, NULL};

    if (tally_err_retry(probed) && !own.may_queue) return probed;
    tally_diag_set(diag, "%s", "");
    if (probed != TALLY_E_WRONG_LEDGER) {
        calls.status = read_status;
        calls.subject = read_subject;
        calls.event = read_event;
        calls.log = read_log;
        calls.search = read_search;
        calls.approvals = read_approvals;
        calls.ask = read_ask;
        calls.check = read_check;
        make.built = mark_if_offline;
    }
    drafting = &own;
    (void)watched(probed);
    const enum tally_err err = make_with(client, workflow, &make, ret_event, ret_staged, diag);

    json_decref(own.model);
    drafting = outer;
    return err;
}

enum tally_err offline_draft(struct tally_client *client, const struct tally_workflow *workflow,
                             const struct offline_terms *terms, char **ret_event,
                             struct tally_staged **ret_staged, struct tally_diag *diag)
{
    const uint32_t whole_ms = client_terms(client).timeout_ms;
    const uint32_t brief_ms = terms->is_stalled ? STALLED_TIMEOUT_MS : BRIEF_TIMEOUT_MS;
    /* A command that needs no read must not wait for the ledger. */
    const enum tally_err probed =
        can_queue(workflow, workflow_named(workflow->command)) &&
                (terms->may_queue || !terms->is_stalled)
            ? probe(client, terms, terms->may_queue ? brief_ms : whole_ms, diag)
            : TALLY_OK;
    const enum tally_err err =
        draft(client, workflow, terms, probed, ret_event, ret_staged, diag);

    /* A draft that lacks a fact needs the ledger, which may only be slow. */
    if (!tally_err_retry(probed) || err != probed || !terms->may_queue || terms->is_stalled ||
        whole_ms <= brief_ms || probe(client, terms, whole_ms - brief_ms, NULL) != TALLY_OK)
        return err;
    return draft(client, workflow, terms, TALLY_OK, ret_event, ret_staged, diag);
}
