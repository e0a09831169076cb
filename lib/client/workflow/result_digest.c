/* Chooses the test digest that an evaluation from a result file records.
 *
 * A ledger may know the file's test under an alias: the digest that an earlier release derived,
 * or that of a run without samples. Only equal digests are compared and clear failures, so the
 * evaluation continues with the digest that is in use. */
#include "client/workflow/result_digest.h"

#include <jansson.h>
#include <string.h>

#include "base/text/out_values.h"
#include "client/read/history.h"
#include "client/workflow/defaults/defaults.h"
#include "crypto/hash.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"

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
        context_routine(context,
                        "the test digest is the one that record %llu has for this test",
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

enum tally_err find_test_digest(struct workflow_run *run, const struct results_task *task)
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
