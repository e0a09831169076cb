/* Decides whether the metrics of an Inspect log cover the whole test. Inspect reports success
 * even if it left most samples out of a metric. Older releases do not count those samples, and
 * a reducer hides an epoch without a score, so the samples are examined too. */
#include <stdlib.h>

#include "artifact/results/inspect.h"

/* ---- samples ------------------------------------------------------------------------- */

static bool is_nan(struct element value)
{
    return value.kind == JSON_KIND_NUMBER && bytes_equal(value.text, bytes_of("NaN", 3));
}

/* Some releases write NaN as null. Older model graders give "incorrect" if the grader named no
 * grade. */
static bool is_unscored(struct reader *reader, struct elements score)
{
    static const char no_grade[] = "Grade not found in model output";
    const struct element value = element_get(score, "value");

    return is_nan(value) || value.kind == JSON_KIND_NULL ||
           reader_word_in("grader_failed scoring_failed",
                          element_text(reader, element_get(score, "reason"))) ||
           strncmp(element_text(reader, element_get(score, "explanation")), no_grade,
                   sizeof no_grade - 1) == 0;
}

static const char *fault_of(struct reader *reader, struct elements sample,
                            struct elements scores)
{
    const struct elements limit = element_enter(reader, sample, "limit");

    if (element_is_set(element_get(sample, "error"))) return "ended with an error";
    if (element_is_set(element_get(sample, "invalidation"))) return "were invalidated";
    if (strcmp(element_text(reader, element_get(limit, "type")), "operator") == 0)
        return "were stopped by the operator";
    for (uint32_t i = 0; i < scores.count; i++)
        if (is_unscored(reader, element_open(reader, scores.items[i]))) return "are unscored";
    return NULL;
}

/* Hashes a model's name without its provider. */
static void hash_model(const char *name, struct tally_hash *ret_hash)
{
    const char *slash = strrchr(name, '/'), *bare = slash == NULL ? name : slash + 1;

    hash_sha256(bare, strlen(bare), ret_hash);
}

static void parse_sample(struct reader *reader, struct bytes json, struct inspect_sample *to)
{
    const struct elements sample = element_open_document(reader, json);
    const struct elements scores = element_enter(reader, sample, "scores");
    const struct elements fallbacks = element_enter(reader, sample, "model_fallbacks");
    struct hash_state state;

    hash_begin(&state);
    element_hash_members(reader, &state, sample, "id epoch", "");
    if (!element_is_set(element_get(sample, "id")))
        hash_update(&state, &to->order, sizeof to->order);
    hash_finish(&state, &to->key);
    inspect_sample_digest(reader, sample, &to->digest);
    legacy_inspect_sample(reader, sample, &to->legacy);
    to->fault = fault_of(reader, sample, scores);
    to->scores = scores.count;
    if (fallbacks.count > 0)
        hash_model(element_text(reader,
                                element_get(element_open(reader, fallbacks.items[0]), "model")),
                   &to->fell_back_from);
}

void inspect_add_sample(struct reader *reader, struct inspect_samples *samples,
                        struct bytes json)
{
    struct arena *const arena = reader->arena;
    struct inspect_sample sample = {.order = samples->count};

    if (samples->scratch == NULL &&
        arena_open(RESULTS_MEMORY_MAX, &samples->scratch) != TALLY_OK)
        (void)reader_allocated(reader, NULL);
    if (reader->err != TALLY_OK) return;
    arena_reset(samples->scratch, RESULTS_MEMORY_MAX);
    reader->arena = samples->scratch;
    parse_sample(reader, json, &sample);
    reader->arena = arena;
    struct inspect_sample *items = reader_allocated(
        reader, arena_grow(arena, samples->items, samples->count, sizeof sample));

    if (items == NULL) return;
    samples->items = items;
    items[samples->count++] = sample;
}

static int compare_samples(const void *first, const void *second)
{
    const struct inspect_sample *a = first, *b = second;
    const int order = memcmp(&a->key, &b->key, sizeof a->key);

    return order != 0 ? order : a->order < b->order ? -1 : a->order > b->order;
}

void inspect_settle_samples(struct inspect_samples *samples)
{
    struct inspect_sample *items = samples->items;
    uint32_t kept = 0;

    if (samples->count > 0) qsort(items, samples->count, sizeof *items, compare_samples);
    for (uint32_t i = 0; i < samples->count; i++)
        if (i + 1 == samples->count || !hash_equal(&items[i].key, &items[i + 1].key))
            items[kept++] = items[i];
    samples->count = kept;
}

static const char *why_samples(struct reader *reader, struct elements spec,
                               const struct inspect_samples *samples)
{
    const char *first = NULL;
    struct tally_hash model;
    uint32_t scores = 0, count = 0;

    hash_model(element_text(reader, element_get(spec, "model")), &model);
    for (uint32_t i = 0; i < samples->count; i++)
        if (samples->items[i].scores > scores) scores = samples->items[i].scores;
    for (uint32_t i = 0; i < samples->count; i++) {
        const struct inspect_sample *sample = &samples->items[i];
        const char *fault = sample->fault;

        if (fault == NULL && sample->scores < scores) fault = "are unscored";
        if (fault == NULL && hash_equal(&sample->fell_back_from, &model))
            fault = "were answered by a fallback model";
        if (first == NULL) first = fault;
        count += fault != NULL && strcmp(fault, first) == 0 ? 1 : 0;
    }
    return first == NULL
               ? NULL
               : reader_text(reader, "%u of %u samples %s", count, samples->count, first);
}

/* ---- the header ---------------------------------------------------------------------- */

/* A score counts samples after their epochs were reduced, and otherwise every epoch. A sample
 * for which the scorer returned nothing is in neither of its counts. Lowers task->samples. */
static const char *why_score(struct reader *reader, struct elements score,
                             unsigned long long distinct, unsigned long long epochs,
                             struct results_task *task)
{
    const unsigned long long scored = element_count(reader, score, "scored_samples"),
                             unscored = element_count(reader, score, "unscored_samples");
    const bool reduced = scored + unscored <= distinct;
    const unsigned long long planned = reduced ? distinct : distinct * epochs;
    const unsigned long long all = scored + unscored > planned ? scored + unscored : planned;
    const char *name = element_text(reader, element_get(score, "name"));

    if (!element_is_set(element_get(score, "scored_samples")))
        return unscored == 0
                   ? NULL
                   : reader_text(reader, "%llu samples are unscored by %.40s", unscored, name);
    if ((reduced ? scored : scored / epochs) < task->samples)
        task->samples = reduced ? scored : scored / epochs;
    return scored >= all ? NULL
                         : reader_text(reader, "only %llu of %llu samples were scored by %.40s",
                                       scored, all, name);
}

static const char *why_results(struct reader *reader, struct elements spec,
                               struct elements results, struct results_task *task)
{
    const struct elements scores = element_enter(reader, results, "scores");
    const struct elements stops =
        element_enter(reader, element_enter(reader, results, "early_stopping"), "early_stops");
    unsigned long long epochs = element_count(reader, element_enter(reader, spec, "config"),
                                              "epochs"),
                       all = element_count(reader, element_enter(reader, spec, "dataset"),
                                           "samples"),
                       completed = element_count(reader, results, "completed_samples");
    const unsigned long long planned = element_count(reader, results, "total_samples"),
                             logged = element_count(reader, results, "logged_samples");
    const char *why = NULL;

    if (epochs == 0) epochs = 1;
    all = all * epochs > planned ? all * epochs : planned;
    if (element_is_set(element_get(results, "logged_samples")) && logged < completed)
        completed = logged;
    task->samples = completed / epochs;
    if (stops.count > 0)
        why =
            reader_text(reader, "early stopping skipped %u of %llu samples", stops.count, all);
    else if (completed < all)
        why = reader_text(reader, "only %llu of %llu samples were completed", completed, all);
    else if (scores.count == 0)
        why = "no sample was scored";
    for (uint32_t i = 0; i < scores.count; i++) {
        const char *lack = why_score(reader, element_open(reader, scores.items[i]),
                                     all / epochs, epochs, task);

        if (why == NULL) why = lack;
    }
    return why;
}

void inspect_coverage(struct reader *reader, struct elements log,
                      const struct inspect_samples *samples, struct results_task *task)
{
    const struct elements spec = element_enter(reader, log, "eval");
    const char *status = element_text(reader, element_get(log, "status"));
    const char *why = why_results(reader, spec, element_enter(reader, log, "results"), task);

    if (strcmp(status, "success") != 0)
        why = reader_text(reader, "the run has the status '%.20s'",
                          status[0] == '\0' ? "started" : status);
    else if (element_is_set(element_get(log, "invalidated")))
        why = "samples were invalidated";
    if (why == NULL) {
        why = why_samples(reader, spec, samples);
        if (why != NULL) task->samples = 0; /* the header's count is wrong */
    }
    task->incomplete = why;
}
