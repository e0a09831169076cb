#include "client/build/defaults/test_digest.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/text/out_values.h"
#include "client/read/history.h"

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
    for (uint32_t i = 0; i < task->aliases_weak; i++)
        if (hash_equal(digest, &task->aliases[i])) return true;
    return false;
}

static bool is_of_task(const struct results_task *task, const struct tally_hash *digest)
{
    for (uint32_t i = 0; i < task->aliases_count; i++)
        if (hash_equal(digest, &task->aliases[i])) return true;
    return hash_equal(digest, &task->digest);
}

/* `test` is an evaluation or a suite of a recipe. The records of one rank arrive in order. */
static void consider(struct search *search, const json_t *test, enum rank rank, uint64_t index)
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

static enum tally_err search_results(struct search *search, struct tally_diag *diag)
{
    const struct workflow_run *run = search->run;
    const char *suite = json_string_value(json_object_get(run->payload, "suite"));
    static const enum event_type types[] = {EVENT_EVALUATION_RECORDED,
                                            EVENT_EVALUATION_RETRACTED, 0};
    struct history history = {0};
    const enum tally_err err =
        history_read_types(run->cluster, search->model, types, search->arena, &history, diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct event *event = &history.events[i].event;

        if (event->type != EVENT_EVALUATION_RECORDED ||
            strcmp(event->judged.suite, suite) != 0 ||
            history_is_retracted(&history, &event->hash))
            continue;
        json_t *payload = history_payload(event, search->arena);

        consider(search, payload,
                 strcmp(event->subject, run->subject) == 0 ? RANK_VERSION : RANK_MODEL,
                 history.events[i].index);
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
        json_t *recipe = history_payload(event, search->arena);
        const json_t *suites = json_object_get(recipe, "suites");

        for (size_t n = 0; n < json_array_size(suites); n++)
            consider(search, json_array_get(suites, n), RANK_RECIPE, history.events[i].index);
        json_decref(recipe);
    }
    return err;
}

static void tell(const struct search *search)
{
    const struct command_context *context = search->run->context;
    const struct use *same = &search->same, *other = &search->other, *alias = &search->alias;
    char hex[2 * TALLY_HASH_BYTES + 1];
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
        bytes_hex(other->digest.bytes, TALLY_HASH_BYTES, hex);
        context_note(context,
                     "record %llu has this suite with another test digest, and results of "
                     "different tests are not compared and do not clear each other's failures; "
                     "only if the test is the same, repeat the command with --tests=%s",
                     (unsigned long long)other->index, hex);
    } else if (alias->rank != RANK_NONE) {
        bytes_hex(alias->digest.bytes, TALLY_HASH_BYTES, hex);
        context_note(context,
                     "record %llu has this test under another digest; to be compared with that "
                     "record too, repeat the command with --tests=%s",
                     (unsigned long long)alias->index, hex);
    }
}

enum tally_err find_test_digest(struct workflow_run *run, const struct results_task *task)
{
    struct search search = {.run = run, .task = task, .same.digest = task->digest};
    const char *name = strchr(run->subject, '/') + 1;
    struct tally_diag diag = {""};

    /* A retry must produce the same event. */
    if (run->earlier != NULL && is_of_task(task, &run->before->judged.suite_digest))
        return workflow_set_hash(run, "suite_digest", run->before->judged.suite_digest.bytes);
    (void)snprintf(search.model, sizeof search.model, "model/%.*s", (int)strcspn(name, "/"),
                   name);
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
    tell(&search);
    return workflow_set_hash(run, "suite_digest", search.same.digest.bytes);
}
