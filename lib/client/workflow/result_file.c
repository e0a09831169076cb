/* Fills an evaluation or a monitoring report from a tool's result file.
 *
 * result_values.c reads the suite and the metrics without a ledger. This file adds what needs
 * one: the test digest that earlier results use, and whether the file is about this version.
 *
 * Typed options have priority over the file, but must not pass off an incomplete run as a
 * success. A file that seems to be about another model gets a remark, which is recorded so that
 * approvers see it. Below feature level 5, neither the samples nor the model are recorded. */
#include "client/workflow/result_file.h"

#include <ctype.h>
#include <dirent.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "artifact/results/free_text.h"
#include "artifact/results/results.h"
#include "artifact/weights.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/command_context.h"
#include "client/read/history.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/metrics.h"
#include "client/workflow/result_values.h"
#include "client/workflow/workflow.h"
#include "crypto/hash.h"
#include "formats/event/event_leaks.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "formats/event/level.h"
#include "formats/event/miss_phrases.h"

/* ---- the test digest --------------------------------------------------------------------- */

/* Chooses the test digest that an evaluation from a result file records.
 *
 * A ledger may know the file's test under an alias: the digest that an earlier release derived,
 * or that of a run without samples. Only equal digests are compared and clear failures, so the
 * evaluation continues with the digest that is in use. */

/* Where a digest is in use. A higher rank has priority. */
enum rank { RANK_NONE, RANK_MODEL, RANK_RECIPE, RANK_VERSION };

struct use {
    enum rank rank;
    uint64_t index; /* of the record */
    struct tally_hash digest;
};

struct search {
    const struct workflow_run *run;
    const struct results_task *task;
    struct arena *arena;
    char model[LIMIT_SUBJECT_SIZE + 1]; /* its subject */
    struct use same;                    /* the best use of a digest of the task */
    struct use alias;                   /* the best use of another digest of the task */
    struct use other;                   /* the best use of any other digest */
};

static bool is_weak(const struct results_task *task, const struct tally_hash *digest)
{
    return hash_among(digest, task->aliases, task->aliases_weak);
}

static bool is_of_task(const struct results_task *task, const struct tally_hash *digest)
{
    return hash_among(digest, task->aliases, task->aliases_count) ||
           hash_equal(digest, &task->digest);
}

/* `test` is an evaluation or a suite of a recipe. The records of one rank arrive in order. */
static void consider_use(struct search *search, const json_t *test, enum rank rank,
                         uint64_t index)
{
    const json_t *own = search->run->payload;
    struct use use = {.rank = rank, .index = index};

    if (!json_equal(json_object_get(test, "suite"), json_object_get(own, "suite")) ||
        !json_equal(json_object_get(test, "category"), json_object_get(own, "category")) ||
        !out_hash_in(test, "suite_digest", &use.digest))
        return;
    /* A weak digest does not pass to a new version, where easier data could then clear a
     * failure. */
    if (!is_of_task(search->task, &use.digest) ||
        (rank == RANK_MODEL && is_weak(search->task, &use.digest))) {
        if (rank >= search->other.rank) search->other = use;
        return;
    }
    const bool differs = !hash_equal(&use.digest, &search->same.digest);
    /* The first result began the series, and the last recipe replaces the others. */
    const bool better =
        rank > search->same.rank || (rank == RANK_RECIPE && rank == search->same.rank);

    if (differs) search->alias = better ? search->same : use;
    if (better) search->same = use;
}

/* The results that can decide about the digest. */
struct uses {
    const struct search *search;
    struct history retractions, found;
    const struct tally_hash *digest; /* of the results that are being read; NULL: any */
    struct arena *scratch;
};

static bool is_use(void *context, const struct history_event *item)
{
    const struct uses *uses = context;
    const json_t *own = uses->search->run->payload;
    const struct event *event = &item->event;

    if (!out_is(own, "suite", event->judged.suite) ||
        history_is_retracted(&uses->retractions, &event->hash) ||
        (uses->digest != NULL && !hash_equal(uses->digest, &event->judged.suite_digest)))
        return false;
    arena_reset(uses->scratch);
    json_t *payload = event_json_payload(event, uses->scratch);
    const bool same = out_same(payload, own, "category");

    json_decref(payload);
    return same;
}

/* Reads the suite's newest result, and the first one with each digest of the task. */
static enum tally_err read_uses(struct uses *uses, const char *subject, struct tally_diag *diag)
{
    const struct search *search = uses->search;
    const struct results_task *task = search->task;
    uint32_t term = term_of_text(out_text_in(search->run->payload, "suite"));
    struct history_search results = {.subject = subject,
                                     .types = SEARCH_TYPES(EVENT_EVALUATION_RECORDED),
                                     .terms = &(struct event_terms){.count = 1, .items = &term},
                                     .accept = is_use,
                                     .context = uses};

    uses->digest = NULL;
    enum tally_err err =
        search_add(search->run->cluster, &results, 1, search->arena, &uses->found, NULL, diag);

    results.oldest_first = true;
    for (size_t i = 0; i <= task->aliases_count && err == TALLY_OK; i++) {
        uses->digest = i == 0 ? &task->digest : &task->aliases[i - 1];
        term = term_of_digest(uses->digest);
        err = search_add(search->run->cluster, &results, 1, search->arena, &uses->found, NULL,
                         diag);
    }
    return err;
}

static enum tally_err search_results(struct search *search, struct tally_diag *diag)
{
    const struct workflow_run *run = search->run;
    struct uses uses = {.search = search};
    enum tally_err err = history_read(run->cluster, search->model, EVENT_EVALUATION_RETRACTED,
                                      search->arena, &uses.retractions, diag);

    if (err == TALLY_OK) err = arena_open(0, &uses.scratch);
    if (err == TALLY_OK) err = read_uses(&uses, run->subject, diag);
    if (err == TALLY_OK) err = read_uses(&uses, search->model, diag);
    arena_close(uses.scratch);
    for (uint32_t i = 0; err == TALLY_OK && i < uses.found.count; i++) {
        const struct event *event = &uses.found.events[i].event;
        json_t *payload = event_json_payload(event, search->arena);

        consider_use(search, payload,
                     strcmp(event->subject, run->subject) == 0 ? RANK_VERSION : RANK_MODEL,
                     uses.found.events[i].index);
        json_decref(payload);
    }
    return err;
}

/* A recipe names its tests for models that have no result yet. */
static enum tally_err search_recipes(struct search *search, struct tally_diag *diag)
{
    struct history history = {0};
    const enum tally_err err = history_read(search->run->cluster, NULL, EVENT_RECIPE_PROPOSED,
                                            search->arena, &history, diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct event *event = &history.events[i].event;

        if (!recipe_patterns_match(&event->recipe.models, "", strchr(search->model, '/') + 1))
            continue;
        json_t *recipe = event_json_payload(event, search->arena);

        JSON_EACH (json_object_get(recipe, "suites"), suite)
            consider_use(search, suite, RANK_RECIPE, history.events[i].index);
        json_decref(recipe);
    }
    return err;
}

static void explain_digest(const struct search *search)
{
    const struct command_context *context = search->run->context;
    const struct use *same = &search->same, *other = &search->other, *alias = &search->alias;
    const bool is_alias = !hash_equal(&same->digest, &search->task->digest);

    if (is_alias && is_weak(search->task, &same->digest))
        context_note(context,
                     "the test digest is the one that record %llu has, which does not cover "
                     "the questions; check that they are the same, or give them with --tests",
                     (unsigned long long)same->index);
    else if (is_alias)
        context_note(context, "the test digest is the one that record %llu has for this test",
                     (unsigned long long)same->index);
    else if (search->task->samples_not_found)
        context_note(context,
                     "the test digest does not cover the questions, because this run's "
                     "samples_*.jsonl is not beside %s; give the harness's output folder",
                     search->run->report);
    if (other->rank > same->rank) {
        context_note(context,
                     "record %llu has this suite with another test digest, and results of "
                     "different tests are not compared and do not clear each other's failures; "
                     "only if the test is the same, repeat the command with --tests=%s",
                     (unsigned long long)other->index, OUT_HEX(other->digest.bytes));
    } else if (alias->rank != RANK_NONE) {
        context_note(context,
                     "record %llu has this test under another digest; to be compared with that "
                     "record too, repeat the command with --tests=%s",
                     (unsigned long long)alias->index, OUT_HEX(alias->digest.bytes));
    }
}

/* Set `suite_digest`; the category and the suite must be set. A failed look-up is only noted.
 * Errors, reported: TALLY_E_NO_MEMORY. */
static enum tally_err find_test_digest(struct workflow_run *run,
                                       const struct results_task *task)
{
    struct search search = {.run = run, .task = task, .same.digest = task->digest};
    struct tally_diag diag = {""};

    /* A retry must produce the same event. */
    if (run->earlier != NULL && is_of_task(task, &run->before->judged.suite_digest))
        return workflow_set_hash(run, "suite_digest", run->before->judged.suite_digest.bytes);
    (void)find_model(run->subject, search.model);
    enum tally_err err = arena_open(0, &search.arena);

    if (err == TALLY_OK) err = search_results(&search, &diag);
    if (err == TALLY_OK) err = search_recipes(&search, &diag);
    arena_close(search.arena);
    if (err == TALLY_E_NO_MEMORY) return context_fail(run->context, err, NULL);
    if (err != TALLY_OK)
        context_note(
            run->context,
            "warning: cannot look up the test digests of earlier results (%s); if they "
            "have another one, give it with --tests",
            diag.text[0] == '\0' ? tally_err_text(err) : diag.text);
    explain_digest(&search);
    return workflow_set_hash(run, "suite_digest", search.same.digest.bytes);
}

/* ---- the samples and the measured model -------------------------------------------------- */

enum {
    KIND_ADAPTER = 1, /* of VersionKind in event.proto */
    KIND_HUMAN = 1,   /* of PrincipalKind */
    NAME_SIZE = 64,   /* of each recorded name, so that a remark always fits after two */
    REMARK_SIZE = LIMIT_MEASURED_MODEL_SIZE - 2 * NAME_SIZE - 16,
    FOLDER_MIB_MAX = 2048,
};

/* Take the samples of the selected task. It refuses a --samples that the file contradicts. */
static enum tally_err take_samples(struct workflow_run *run, const struct result_values *file)
{
    const uint64_t samples = file->task->samples;
    const uint64_t typed = context_number(run->context, "samples", samples);

    if (samples == 0 || samples > METRIC_SAMPLES_MAX || file->level < LEVEL_EVIDENCE)
        return TALLY_OK;
    if (typed != samples)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--samples=%" PRIu64 " contradicts %s, which has %" PRIu64
                             " samples; leave the option out",
                             typed, file->path, samples);
    return workflow_set(run, "samples", out_json_number(samples));
}

struct question {
    struct workflow_run *run;
    const struct results *results;
    const char *name;            /* the adapter, or else the model */
    const struct event *version; /* the registration of the evaluated version */
    bool hashed;                 /* the name is a folder, which has `weights` */
    struct weight_digests weights;
    const struct history_event *measured; /* the version of this model that it names, or NULL */
};

static const char *last_segment(const char *name)
{
    const char *last = name;

    for (const char *at = name; *at != '\0'; at++)
        if (strchr("/\\", *at) != NULL && at[1] != '\0') last = at + 1;
    return last;
}

static bool same_last_segment(const char *a, const char *b)
{
    const size_t size = strcspn(last_segment(a), "/\\");

    return size > 0 && size == strcspn(last_segment(b), "/\\") &&
           strncasecmp(last_segment(a), last_segment(b), size) == 0;
}

/* Is it a model's folder, and small enough to hash without keeping the user waiting? */
static bool is_small_model(const char *path)
{
    DIR *folder = opendir(path);
    uint64_t size = 0;
    bool configured = false;

    if (folder == NULL) return false;
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        struct stat info;

        configured |= workflow_word_in("config.json adapter_config.json", entry->d_name);
        if (fstatat(dirfd(folder), entry->d_name, &info, 0) == 0)
            size += (uint64_t)info.st_size;
    }
    (void)closedir(folder);
    return configured && size >> 20 < FOLDER_MIB_MAX;
}

static bool read_weights(const struct question *question, struct weight_digests *ret_weights)
{
    struct tally_manifest manifest;

    if (question->run->context->remote != NULL || !is_small_model(question->name) ||
        weights_read_folder(question->name, NULL, NULL, &manifest, ret_weights, NULL) !=
            TALLY_OK)
        return false;
    tally_manifest_free(&manifest);
    return true;
}

static bool has_primaries(const struct event *registration,
                          const struct weight_digests *weights)
{
    const struct event_artifact *artifact = event_own_artifact(registration);
    uint32_t shared = 0;

    for (uint32_t i = 0; i < artifact->primary_count; i++)
        if (hash_among(&artifact->digests[i], weights->digests, weights->primary_count))
            shared++;
    return shared == weights->primary_count;
}

static bool has_weights(const struct event *registration, const struct weight_digests *weights)
{
    const struct weight_digests followed = weights_follow(weights);

    return has_primaries(registration, weights) || has_primaries(registration, &followed);
}

static const char *skip_word(const char *at, const char *word)
{
    return strncasecmp(at, word, strlen(word)) == 0 ? at + strlen(word) : at;
}

/* Does the name end in MODEL/VERSION, in a spelling such as scorer-v2 or scorer@2? */
static bool names_version(const char *name, const char *subject)
{
    static const char separators[] = "/\\-_:@";
    char model[LIMIT_SUBJECT_SIZE + 1];
    const char *version = last_segment(subject);
    const size_t size = strcspn(find_short_version(subject, model), "/");

    for (const char *at = name; *at != '\0'; at++) {
        if ((at != name && isalnum((unsigned char)at[-1])) ||
            strncasecmp(at, model, size) != 0 || strspn(at + size, separators) == 0)
            continue;
        const char *rest = at + size + strspn(at + size, separators);
        const char *bare = skip_word(skip_word(rest, "version"), "v");

        bare += strspn(bare, separators);
        if ((rest == last_segment(rest) && same_last_segment(rest, version)) ||
            (bare == last_segment(bare) && same_last_segment(bare, version)))
            return true;
    }
    return false;
}

static bool names_base(const struct question *question)
{
    json_t *payload = event_json_payload(question->version, question->run->arena);
    const char *configured = out_text_in(json_object_get(payload, "config"), "base_name");
    const char *base = question->version->version_registered.base;
    const bool named = same_last_segment(question->name, base) ||
                       same_last_segment(question->name, configured);

    json_decref(payload);
    return named;
}

/* The content of a folder has priority over its name. */
static bool is_measured(void *context, const struct history_event *item)
{
    const struct question *question = context;

    return question->hashed ? has_weights(&item->event, &question->weights)
                            : names_version(question->name, item->event.subject);
}

/* Sets `version` and the members after it, unless the version is not registered. */
static enum tally_err find_measured_version(struct question *question)
{
    struct workflow_run *run = question->run;
    char model[LIMIT_SUBJECT_SIZE + 1];
    struct history_search versions = {.subject = run->subject,
                                      .types = SEARCH_TYPES(EVENT_VERSION_REGISTERED),
                                      .oldest_first = true};
    struct event_terms terms = {0};
    const enum tally_err err = find_first(run, &versions, &question->measured);

    if (err != TALLY_OK || question->measured == NULL) return err;
    question->version = &question->measured->event;
    question->hashed = event_own_artifact(question->version)->primary_count > 0 &&
                       read_weights(question, &question->weights);
    if (is_measured(question, question->measured)) return TALLY_OK;
    question->measured = NULL;
    versions.subject = find_model(run->subject, model);
    versions.accept = is_measured;
    versions.context = question;
    if (question->hashed) {
        const struct weight_digests followed = weights_follow(&question->weights);

        event_terms_add(&terms, run->arena, term_of_digest(&question->weights.digests[0]));
        event_terms_add(&terms, run->arena, term_of_digest(&followed.digests[0]));
        versions.terms = &terms;
    } else if (strcasestr(question->name, last_segment(model)) == NULL) {
        return TALLY_OK;
    }
    return find_first(run, &versions, &question->measured);
}

/* Say why the measured model may not be the version. The text stays empty without a sign of
 * that. Returns whether the model is recognisably another version or the base. */
static bool put_remark(const struct question *question, struct text *text)
{
    const struct results *results = question->results;
    const bool hashed = question->hashed;

    if (question->measured != NULL) {
        if (&question->measured->event == question->version) return false;
        text_put(text, "%s version %s, not of this version",
                 hashed ? "the weights of" : "the name of",
                 last_segment(question->measured->event.subject));
        return true;
    }
    if (results->adapter[0] == '\0' && names_base(question)) {
        text_put(text, "the name of the base, not of this version");
        return true;
    }
    if (results->adapter[0] == '\0' && results->names_adapters &&
        question->version->version_registered.kind == KIND_ADAPTER)
        text_put(text, "the report names no adapter, but this version is one");
    else if (hashed)
        text_put(text, "a folder with other weights than this version");
    return false;
}

/* Returns true, with a warning, if the name of the tool or the model must not be recorded. */
static bool omits_name(const struct result_values *file, const char *what, const char *name)
{
    if (!file->screens_names || !free_text_in_name(name)) return false;
    context_note(file->context,
                 "warning: %s: the name of the %s may be free text, and is left out; "
                 "--record-names records it",
                 file->path, what);
    return true;
}

/* A path can contain a person's name, and a record is permanent. Only its end is kept. */
static void put_name(const struct result_values *file, struct text *text, const char *name)
{
    const size_t size = strlen(name);
    const char *kept = name;
    char encoded[LIMIT_METRIC_NAME_SIZE + 1];

    if (name[0] == '/' || name[0] == '~' || strchr(name, '\\') != NULL ||
        strstr(name, ":/") != NULL || strstr(name, "../") != NULL)
        kept = last_segment(name);
    if (omits_name(file, "model", kept)) kept = name + size;
    if (size - (size_t)(kept - name) > NAME_SIZE) kept = name + size - NAME_SIZE;
    while (*kept != '\0' &&
           (((unsigned char)*kept & 0xc0) == 0x80 || !result_name_encode(kept, encoded) ||
            strlen(encoded) > NAME_SIZE - (kept == name ? 0 : 3)))
        kept++;
    text_put(text, "%s%s", kept == name ? "" : "...", *kept == '\0' ? "" : encoded);
}

/* No approver may ever see what a service records, so a warning would not be enough. */
static enum tally_err refuse_service(struct workflow_run *run, const char *path,
                                     const char *measured)
{
    char principal[LIMIT_SUBJECT_SIZE + 1];
    struct history history = {0};

    if (run->signer == NULL || run->signer->name == NULL) return TALLY_OK;
    (void)snprintf(principal, sizeof principal, "principal/%s", run->signer->name);
    enum tally_err err = find_history(run, principal, EVENT_PRINCIPAL_REGISTERED, &history);

    if (err == TALLY_OK && history.count == 0)
        err = find_history(run, NULL, EVENT_LEDGER_GENESIS, &history);
    if (err != TALLY_OK || history.count == 0) return err;
    const struct event *event = &history.events[0].event;
    const bool is_genesis = event->type == EVENT_LEDGER_GENESIS;
    uint32_t kind = is_genesis ? KIND_HUMAN : event->principal_registered.kind;

    for (uint32_t i = 0; is_genesis && i < event->genesis.principals_count; i++)
        if (strcmp(event->genesis.principals[i].id, run->signer->name) == 0)
            kind = event->genesis.principals[i].kind;
    if (kind == KIND_HUMAN) return TALLY_OK;
    return context_failf(run->context, TALLY_E_INVALID,
                         "%s seems to be about another model: it names %s; measure the version "
                         "itself under a name of its own, or let a person record this result",
                         path, measured);
}

/* Take the model of an evaluation. It refuses --measured-model if the file names one, and a
 * service's result of the base or of another version. Unless
 * the caller is remote, this hashes the model folder that the file names, if it exists here. */
static enum tally_err take_measured_model(struct workflow_run *run,
                                          const struct result_values *file)
{
    const struct results *results = &file->results;
    const bool has_model = results->model[0] != '\0', has_adapter = results->adapter[0] != '\0';
    struct question question = {.run = run,
                                .results = results,
                                .name = has_adapter ? results->adapter : results->model};
    char measured[LIMIT_MEASURED_MODEL_SIZE + 1], remark[REMARK_SIZE + 1] = "";
    struct text text = text_begin(measured, sizeof measured),
                why = text_begin(remark, sizeof remark);

    if (!has_model && !has_adapter) return TALLY_OK;
    if (workflow_has(run, "measured_model"))
        return context_failf(run->context, TALLY_E_INVALID,
                             "%s names the measured model; leave out --measured-model",
                             file->path);
    enum tally_err err = find_measured_version(&question);

    if (err != TALLY_OK) return err;
    const bool is_other = question.version != NULL && put_remark(&question, &why);

    if (has_model) put_name(file, &text, results->model);
    if (has_model && has_adapter) text_put(&text, " + ");
    if (has_adapter) put_name(file, &text, results->adapter);
    if (remark[0] != '\0') text_put(&text, MEASURED_RUN_WARNING "%s)", remark);
    if (is_other && !file->is_failure) err = refuse_service(run, file->path, measured);
    if (err != TALLY_OK) return err;
    if (remark[0] != '\0') {
        context_note(run->context,
                     "%s may be about another model: it names %s; if so, measure the version "
                     "itself, and retract this result",
                     file->path, measured);
    }
    return file->level < LEVEL_EVIDENCE
               ? TALLY_OK
               : workflow_set(run, "measured_model", json_string(measured));
}

/* ---- the file ---------------------------------------------------------------------------- */

struct report {
    struct workflow_run *run;
    struct result_values file;
    enum tally_err (*take_file)(struct report *report);
};

static enum tally_err read_report(struct report *report)
{
    struct results *results = &report->file.results;

    if (out_is(report->run->payload, "report_digest", report->file.path)) {
        if (report->file.select != NULL)
            return context_failf(
                report->file.context, TALLY_E_INVALID,
                "--select needs the content of the report, but --report is only a digest");
        (void)snprintf(results->why, sizeof results->why, "it is a digest, not a file");
        return TALLY_OK;
    }
    const enum tally_err err = result_values_read(&report->file);

    if (err != TALLY_OK) return err;
    if (results->format != RESULTS_OTHER && !hash_is_zero(&results->file_digest) &&
        !workflow_allows(report->run, "report_digest", results->file_digest.bytes))
        return context_failf(report->file.context, TALLY_E_INVALID,
                             "%s changed while it was read; wait until the tool has finished",
                             report->file.path);
    return TALLY_OK;
}

/* Sets the metrics and the tool. After an error the payload is unchanged. */
static enum tally_err take_metrics(struct report *report)
{
    struct workflow_run *run = report->run;
    char tool[LIMIT_METRIC_NAME_SIZE + 1];
    json_t *list = NULL;
    enum tally_err err = result_values_metrics(&report->file, &list);

    if (err == TALLY_OK) err = take_samples(run, &report->file);
    if (err == TALLY_OK && json_array_size(list) > 0)
        err = workflow_set(run, "metrics", json_incref(list));
    json_decref(list);
    if (err == TALLY_OK && report->file.level >= LEVEL_ELIGIBILITY &&
        !workflow_has(run, "tool") && result_name_encode(report->file.results.tool, tool) &&
        !omits_name(&report->file, "tool", report->file.results.tool))
        err = workflow_set(run, "tool", json_string(tool));
    return err;
}

/* ---- a report beside typed values -------------------------------------------------------- */

static void compare_typed(const struct report *report, const struct results_metric *metric)
{
    JSON_EACH (json_object_get(report->run->payload, "metrics"), typed) {
        const char *name = out_text_or_null(typed, "name");

        if (metric->group[0] == '\0' && metric->kind != RESULTS_MISSING &&
            strcmp(name, metric->name) == 0 &&
            !metrics_equal(json_object_get(typed, "value"), metric->number))
            context_note(
                report->run->context,
                "%s has another value of %s than --metrics; the typed value is recorded",
                report->file.path, name);
    }
}

/* Takes nothing from the report, but says where it contradicts what is recorded. */
static void attach(struct report *report)
{
    const struct command_context quiet = {.say = NULL};
    struct result_values *file = &report->file;
    char why[LIMIT_METRIC_NAME_SIZE + 1];
    json_t *list = NULL;

    file->context = &quiet;
    if (read_report(report) == TALLY_OK && file->results.format != RESULTS_OTHER)
        (void)result_values_metrics(file, &list);
    json_decref(list);
    file->context = report->run->context;
    const char *incomplete =
        file->task != NULL ? file->task->incomplete : file->results.incomplete;

    if (incomplete != NULL) {
        (void)result_name_encode(incomplete, why);
        context_note(file->context, "%s is not a complete result: %s", file->path, why);
    }
    for (uint32_t i = 0; file->task != NULL && i < file->task->metrics_count; i++)
        compare_typed(report, &file->task->metrics[i]);
    file->task = NULL;
    file->results = (struct results){.format = RESULTS_OTHER};
}

static enum tally_err check_options(const struct report *report)
{
    struct workflow_run *run = report->run;
    const bool attached = context_flag(run->context, "attach");

    if (report->file.path == NULL && (attached || report->file.select != NULL))
        return context_failf(run->context, TALLY_E_INVALID, "--%s needs --report",
                             attached ? "attach" : "select");
    if (report->file.select != NULL && (attached || workflow_has(run, "metrics")))
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--select reads the metrics from the report, so it cannot be combined with --%s",
            attached ? "attach" : "metrics");
    return TALLY_OK;
}

/* ---- the commands ------------------------------------------------------------------------ */

/* `failures` are the typed verdicts, separated by spaces, that never count as a pass. */
static struct report report_of(struct workflow_run *run, const char *field,
                               const char *failures, const char *remedy)
{
    return (struct report){
        .run = run,
        .file = {.context = run->context,
                 .path = run->report,
                 .suite = context_text(run->context, "suite"),
                 .select = context_text(run->context, "select"),
                 .is_failure = workflow_word_in(failures, out_text_in(run->payload, field)),
                 .screens_names = !context_flag(run->context, "record-names"),
                 .remedy = remedy}};
}

/* `options` begins with "--", and `several` says whether it names more than one. */
static enum tally_err fail_missing(const struct report *report, const char *options,
                                   bool several)
{
    const struct command_context *context = report->run->context;
    const char *verb = several ? "are" : "is", *pronoun = several ? "them" : "it";

    options = OPTION_WORDS(context, options);
    if (report->file.path == NULL)
        return context_failf(context, TALLY_E_INVALID,
                             "%s %s missing; give %s, or give a result file with --report",
                             options, verb, pronoun);
    if (context_flag(context, "attach"))
        return context_failf(context, TALLY_E_INVALID,
                             "%s %s missing, because --attach takes nothing from %s", options,
                             verb, report->file.path);
    return context_failf(
        context, TALLY_E_INVALID,
        "%s %s missing; give %s to attach %s as it is, because it is not a result file: %s",
        options, verb, pronoun, report->file.path, report->file.results.why);
}

/* Name everything that an evaluation still lacks at once. */
static enum tally_err check_complete(const struct report *report)
{
    struct workflow_run *run = report->run;
    const char *lacking[3];
    char options[64];
    struct text text = text_begin(options, sizeof options);
    uint32_t count = 0;

    if (!workflow_has(run, "suite")) lacking[count++] = "--suite";
    if (!workflow_has(run, "suite_digest")) lacking[count++] = "--tests";
    if (!workflow_has(run, "result") && !workflow_has(run, "metrics"))
        lacking[count++] = "--result (or --metrics)";
    for (uint32_t i = 0; i < count; i++)
        text_put(&text, "%s%s", i == 0 ? "" : i + 1 == count ? " and " : ", ", lacking[i]);
    return count == 0 ? TALLY_OK : fail_missing(report, options, count > 1);
}

/* Without a typed verdict, the ledger compares the metrics with the policy's thresholds. */
static enum tally_err default_verdict(const struct report *report, const char *field,
                                      const char *measured)
{
    struct workflow_run *run = report->run;
    char action[64];

    if (workflow_has(run, field)) return TALLY_OK;
    (void)snprintf(action, sizeof action, "leaving out --%s", field);
    if (!workflow_has(run, "metrics")) return fail_missing(report, strchr(action, '-'), false);
    const enum tally_err err = find_require_level(run, LEVEL_ELIGIBILITY, action);

    return err == TALLY_OK ? workflow_set(run, field, json_string(measured)) : err;
}

static enum tally_err take_test(const struct report *report)
{
    struct workflow_run *run = report->run;
    const struct results_task *task = report->file.task;
    enum tally_err err = TALLY_OK;
    char suite[LIMIT_NAME_SIZE + 1];

    if (!workflow_has(run, "suite")) {
        err = result_values_suite(&report->file, context_text(run->context, "category"), suite);
        if (err == TALLY_OK) err = workflow_set(run, "suite", json_string(suite));
    }
    if (err != TALLY_OK || workflow_has(run, "suite_digest")) return err;
    if (task->digest_weak)
        context_note(run->context,
                     "%s does not describe its tests, so the test digest covers only the names "
                     "of the metrics; give the tests with --tests",
                     report->file.path);
    return report->file.results.format == RESULTS_TOOL
               ? find_test_digest(run, task)
               : workflow_set_hash(run, "suite_digest", task->digest.bytes);
}

/* Completes the event of a copy of the run, and asks the ledger whether it is a failure. */
static bool misses_threshold(struct report *copy, const char *field, const char *measured)
{
    struct workflow_run *run = copy->run;
    const struct tally_ask_result *result = NULL;
    struct found_subject version = {.has_root = false};
    struct tally_hash ledger_id;
    struct bytes event = {0};
    enum tally_err err = copy->take_file(copy);

    /* If the task's name gives no suite, try the one that the failure would get. */
    if (err == TALLY_E_INVALID && run->row->type == EVENT_EVALUATION_RECORDED &&
        workflow_has(run, "metrics") && !workflow_has(run, "suite")) {
        copy->file.screens_names = copy->file.is_failure = true;
        err = take_test(copy);
    }
    if (err == TALLY_OK) err = default_verdict(copy, field, measured);
    if (err == TALLY_OK) err = run->row->find(run);
    if (err == TALLY_OK && run->row->type == EVENT_EVALUATION_RECORDED) {
        err = find_registered(run, run->subject, &version);
        if (err == TALLY_OK) err = workflow_set_hash(run, "manifest_root", version.root.bytes);
    }
    if (err == TALLY_OK) err = cluster_ledger_id(run->cluster, &ledger_id, &run->diag);
    if (err == TALLY_OK) err = workflow_encode(run, 1, &ledger_id, &event, &run->diag);
    if (err == TALLY_OK) err = event_screen(&event, run->arena, &run->diag);
    if (err == TALLY_OK) err = cluster_foresee(run->cluster, event, false, &result, &run->diag);
    if (err != TALLY_OK) return false;
    const bool misses = strstr(result->why, MISS_FAILS) != NULL ||
                        strstr(result->why, "counts this report as") != NULL;

    run->cluster.calls->free_result(result);
    return misses;
}

/* A suspicion of free text must not hold up a stop, and only the ledger knows the thresholds.
 * The names therefore go into a dry run, but never into the command's own event. */
static bool turns_out_failed(void *owner)
{
    struct report *report = owner, copy = *report;
    struct workflow_run *run = report->run, trial = *run;
    struct command_context quiet = *run->context;
    const bool evaluates = run->row->type == EVENT_EVALUATION_RECORDED;
    const char *field = evaluates ? "result" : "outcome";

    quiet.say = NULL;
    trial.context = copy.file.context = &quiet;
    trial.event = json_deep_copy(run->event);
    trial.payload = json_object_get(trial.event, event_payload_name(run->row->type));
    (void)json_object_del(trial.payload, "metrics");
    copy.run = &trial;
    copy.file.screens_names = false;
    copy.file.arena = NULL;
    const bool misses =
        trial.payload != NULL &&
        misses_threshold(&copy, field,
                         evaluates ? "RESULT_MEASURED" : "MONITORING_OUTCOME_MEASURED");

    arena_close(copy.file.arena);
    json_decref(trial.event);
    run->approvals = trial.approvals; /* the run owns what the copy has cached */
    run->serving = trial.serving;
    run->copies = trial.copies;
    if (!misses ||
        workflow_set(run, field,
                     json_string(evaluates ? "RESULT_FAILED" : "MONITORING_OUTCOME_BREACH")) !=
            TALLY_OK)
        return false;
    context_note(run->context,
                 "%s misses a threshold, so it is recorded as %s, without the names "
                 "that may be free text; --record-names keeps them",
                 report->file.path, evaluates ? "failed" : "a breach");
    report->file.is_failure = true;
    return true;
}

/* The values of an attached file are not recorded, so they decide nothing. */
static enum tally_err take_screened(struct report *report,
                                    enum tally_err (*take_file)(struct report *report))
{
    report->take_file = take_file;
    report->file.owner = report;
    if (!context_flag(report->run->context, "attach"))
        report->file.turns_out_failed = turns_out_failed;
    return take_file(report);
}

static enum tally_err take_evaluation_file(struct report *report)
{
    struct workflow_run *run = report->run;
    const char *result = out_text_or_null(run->payload, "result");
    const bool attached = context_flag(run->context, "attach");
    enum tally_err err = TALLY_OK;

    report->file.may_attach = workflow_has(run, "metrics") ||
                              (result != NULL && strcmp(result, "RESULT_MEASURED") != 0);
    if (attached)
        attach(report);
    else
        err = read_report(report);
    if (err == TALLY_OK) err = find_level(run, &report->file.level);
    if (err != TALLY_OK) return err;
    if (report->file.results.format == RESULTS_OTHER) {
        if (!attached && !workflow_has(run, "metrics") && workflow_has(run, "result"))
            context_note(run->context, "no metrics were read from %s: %s", report->file.path,
                         report->file.results.why);
        return find_require_level(run, LEVEL_ELIGIBILITY, "--report without a result file");
    }
    if (workflow_has(run, "metrics"))
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--metrics cannot be combined with the metrics in %s; leave it out, or add "
            "--attach to record the typed values in place of the file's",
            report->file.path);
    err = take_metrics(report);
    if (err == TALLY_OK) err = take_test(report);
    if (err == TALLY_OK) err = take_measured_model(run, &report->file);
    if (report->file.level < LEVEL_ELIGIBILITY)
        (void)json_object_del(run->payload, "report_digest");
    return err;
}

/* A released node would only report that such an event is malformed. */
static enum tally_err check_typed_level(struct workflow_run *run, const char *field)
{
    if (workflow_has(run, "samples"))
        return find_require_level(run, LEVEL_EVIDENCE, "--samples");
    if (workflow_has(run, "measured_model"))
        return find_require_level(run, LEVEL_EVIDENCE, "--measured-model");
    if (workflow_has(run, "tool")) return find_require_level(run, LEVEL_ELIGIBILITY, "--tool");
    if (!text_ends(out_text_in(run->payload, field), "_MEASURED")) return TALLY_OK;
    return find_require_level(run, LEVEL_ELIGIBILITY, "the verdict 'measured'");
}

enum tally_err take_evaluation(struct workflow_run *run)
{
    struct report report = report_of(run, "result", "RESULT_FAILED RESULT_INCONCLUSIVE",
                                     "--result=failed or --result=inconclusive");
    enum tally_err err = check_typed_level(run, "result");

    if (err == TALLY_OK) err = check_options(&report);
    if (err == TALLY_OK && report.file.path != NULL)
        err = take_screened(&report, take_evaluation_file);
    if (err == TALLY_OK) err = check_complete(&report);
    if (err == TALLY_OK) err = default_verdict(&report, "result", "RESULT_MEASURED");
    arena_close(report.file.arena);
    return err;
}

/* Reports the faults of a file that is certainly meant as results, and ignores all others. */
static void say_as_note(void *context, enum tally_err err, const char *text)
{
    const struct report *report = context;

    if (report->file.results.certain || report->file.results.incomplete != NULL)
        context_note(report->run->context, "%s%s",
                     err == TALLY_OK ? "" : "no metrics are recorded: ", text);
}

/* With a typed outcome the report may be any file. It must then neither cause an error, nor
 * have its content copied into the ledger because it happens to be a table. */
static enum tally_err take_monitoring_file(struct report *report)
{
    struct workflow_run *run = report->run;
    const char *outcome = out_text_or_null(run->payload, "outcome");
    const bool typed = report->file.select == NULL && outcome != NULL &&
                       strcmp(outcome, "MONITORING_OUTCOME_MEASURED") != 0;
    const struct command_context notes = {.say = say_as_note, .context = report};
    enum tally_err err = find_level(run, &report->file.level);

    if (err != TALLY_OK || (typed && report->file.level < LEVEL_ELIGIBILITY)) return err;
    if (typed) report->file.context = &notes;
    err = read_report(report);
    if (err == TALLY_OK && report->file.results.format != RESULTS_OTHER) {
        if (!typed || report->file.results.certain)
            err = take_metrics(report);
        else
            context_note(run->context,
                         "no metrics are recorded; to read them from %s, leave out --outcome",
                         report->file.path);
    }
    report->file.context = run->context;
    return typed ? TALLY_OK : err;
}

enum tally_err take_monitoring(struct workflow_run *run)
{
    struct report report =
        report_of(run, "outcome", "MONITORING_OUTCOME_BREACH", "--outcome=breach");
    enum tally_err err = check_typed_level(run, "outcome");

    if (err == TALLY_OK) err = take_version(run);
    if (err == TALLY_OK) err = check_options(&report);
    if (err == TALLY_OK &&
        (workflow_has(run, "metrics") || context_flag(run->context, "attach")))
        attach(&report);
    else if (err == TALLY_OK)
        err = take_screened(&report, take_monitoring_file);
    if (err == TALLY_OK)
        err = default_verdict(&report, "outcome", "MONITORING_OUTCOME_MEASURED");
    arena_close(report.file.arena);
    return err;
}
