/* Parses the files of the Trainer of Transformers: trainer_state.json, which has every
 * evaluation of a training, and the *_results.json files of save_metrics(). */
#include <stdio.h>

#include "artifact/results/reader.h"
#include "base/count.h"
#include "base/limits.h"
#include "base/text/text.h"

#define NO_STEP UINT64_MAX

enum { PREFIX_SIZE_MAX = 64 };

static const char remedy[] =
    "save the result of trainer.evaluate() with trainer.save_metrics(), "
    "and use eval_results.json";

struct history {
    struct reader *reader;
    struct elements log;
    uint64_t *steps; /* for each entry of the log; NO_STEP unless it is an evaluation */
    uint64_t last;   /* the step that the training has reached */
    uint32_t end;    /* the index after the summary of the training; 0 without one */
    uint32_t newest; /* the index after the newest evaluation; 0 without one */
};

/* Every evaluation has a prefix, such as "eval", and reports PREFIX_runtime. */
static bool is_prefix(struct elements object, const char *key, size_t size)
{
    char runtime[2 * PREFIX_SIZE_MAX];

    if (size > PREFIX_SIZE_MAX) return false;
    (void)snprintf(runtime, sizeof runtime, "%.*s_runtime", (int)size, key);
    return element_has(object, runtime);
}

/* Speed, memory and sizes, which the Trainer and its example scripts put among the metrics. The
 * script for GLUE appends "_mm" to the keys of a second data set. */
static bool describes_run(struct elements object, const char *key)
{
    static const char *const ends[] = {"_runtime",
                                       "_per_second",
                                       "_per_sec",
                                       "_model_preparation_time",
                                       "_jit_compilation_time",
                                       "_num_tokens"};
    char plain[NUMBER_TEXT_SIZE];

    (void)snprintf(plain, sizeof plain, "%s", key);
    if (text_ends(plain, "_mm")) plain[strlen(plain) - strlen("_mm")] = '\0';
    for (size_t i = 0; i < COUNT(ends); i++)
        if (text_ends(plain, ends[i])) return true;
    if (text_ends(plain, "_samples") &&
        is_prefix(object, plain, strlen(plain) - strlen("_samples")))
        return true;
    return reader_word_in("epoch step total_flos num_input_tokens_seen eval_samples", plain) ||
           text_begins(key, "train_") || strstr(key, "_mem_cpu") != NULL ||
           strstr(key, "_mem_gpu") != NULL;
}

static bool is_metric(struct elements object, const char *key)
{
    if (describes_run(object, key)) return false;
    if (text_begins(key, "eval_") || strcmp(key, "perplexity") == 0) return true;
    for (size_t at = 0; at <= PREFIX_SIZE_MAX && key[at] != '\0'; at++)
        if (key[at] == '_' && is_prefix(object, key, at)) return true;
    return false;
}

static bool has_metric(struct elements object)
{
    for (uint32_t i = 0; i < object.count; i++)
        if (is_metric(object, object.items[i].key)) return true;
    return false;
}

/* An evaluation may have been repeated, but must then have given the same values. */
static bool is_repeated(struct reader *reader, const struct results_task *task,
                        const char *name, const char *text)
{
    const struct number number = number_parse(text);

    if (!number.valid) return false;
    for (uint32_t i = 0; i < task->metrics_count; i++) {
        if (strcmp(task->metrics[i].name, name) != 0) continue;
        if (strcmp(task->metrics[i].number, number.text) != 0)
            reader_fail(reader, TALLY_E_INVALID,
                        "it has different values of %.128s for the same weights; %s", name,
                        remedy);
        return true;
    }
    return false;
}

/* A script may add its own metrics to those that it has `saved`, as in any flat object. */
static void add_evaluation(struct reader *reader, struct results_task *task,
                           struct elements object, bool saved)
{
    for (uint32_t i = 0; task != NULL && reader->err == TALLY_OK && i < object.count; i++) {
        const struct element item = object.items[i];
        const char *text = item.kind == JSON_KIND_NULL ? "NaN" : element_text(reader, item);

        if (describes_run(object, item.key)) continue;
        if (task->metrics_count > LIMIT_REPEATED) return; /* which no event can hold */
        const bool known = is_metric(object, item.key);
        const bool added =
            saved && item.kind == JSON_KIND_NUMBER && !plain_is_setting(item.key);

        if (saved && known && item.kind == JSON_KIND_OBJECT)
            plain_add_members(reader, task->name, element_open(reader, item),
                              reader_text(reader, "%s/", item.key), "", false);
        else if (!added &&
                 (!known || (item.kind != JSON_KIND_NUMBER && item.kind != JSON_KIND_NULL)))
            reader_ignore(reader, item.key);
        else if (!is_repeated(reader, task, item.key, text))
            reader_add(reader, task, item.key, "", text);
    }
}

/* ---- trainer_state.json -------------------------------------------------------------- */

/* Adds the evaluations at `step` among the entries from `from` to before `to`. */
static void add_step(const struct history *history, struct results_task *task, uint64_t step,
                     uint32_t from, uint32_t to)
{
    struct reader *reader = history->reader;

    for (uint32_t i = from; reader->err == TALLY_OK && i < to; i++)
        if (history->steps[i] == step)
            add_evaluation(reader, task, element_open(reader, history->log.items[i]), false);
}

/* Finds the step of each evaluation, and the end of the training. */
static void scan_log(struct history *history)
{
    struct reader *reader = history->reader;
    struct arena *scratch = NULL;

    history->steps = reader_zalloc(reader, history->log.count, sizeof *history->steps);
    for (uint32_t i = 0; reader->err == TALLY_OK && i < history->log.count; i++) {
        struct reader record = tool_begin_record(reader, &scratch);
        const struct elements entry = element_open(&record, history->log.items[i]);
        const uint64_t step = tool_count(tool_member(&record, entry, "step"));
        const bool is_summary =
            element_has(entry, "train_runtime") && element_has(entry, "total_flos");

        history->steps[i] = !is_summary && has_metric(entry) ? step : NO_STEP;
        if (history->steps[i] != NO_STEP) history->newest = i + 1;
        if (is_summary && step == history->last) history->end = i + 1;
        tool_end_record(reader, &record);
    }
    arena_close(scratch);
}

/* Returns NO_STEP if the file names no best checkpoint. */
static uint64_t find_best(struct reader *reader, struct elements state)
{
    const char *path = element_text_in(reader, state, "best_model_checkpoint");
    const char *dash = strrchr(path, '-');

    if (path[0] == '\0') return NO_STEP;
    return dash == NULL ? 0 : tool_count(tool_real(dash + 1));
}

/* Adds the evaluation that the training made of one checkpoint. */
static void add_checkpoint(const struct history *history, const char *name, uint64_t step,
                           const char *unfinished)
{
    struct reader *reader = history->reader;
    struct results_task *task = reader_task(reader, name);

    if (task == NULL) return;
    add_step(history, task, step, 0, history->log.count);
    task->incomplete = unfinished;
    if (task->metrics_count == 0 && unfinished == NULL)
        task->incomplete = reader_text(reader, "the weights of step %llu were not evaluated",
                                       (unsigned long long)step);
    if (task->metrics_count == 0) return;
    task->remark =
        reader_text(reader, "the metrics are those of step %llu", (unsigned long long)step);
}

static void read_state(struct reader *reader, struct elements state)
{
    struct history history = {.reader = reader,
                              .log = element_enter(reader, state, "log_history"),
                              .last = tool_count(tool_member(reader, state, "global_step"))};
    const uint64_t best = find_best(reader, state);
    const unsigned long long planned = tool_count(tool_member(reader, state, "max_steps"));
    const unsigned long long last = history.last;

    scan_log(&history);
    if (history.newest == 0)
        reader_fail(reader, TALLY_E_INVALID, "the Trainer's state has no evaluation; %s",
                    remedy);
    if (reader->err != TALLY_OK) return;
    /* After the training, the Trainer evaluates the same weights that it saves. */
    if (history.end > 0 && history.newest > history.end) {
        add_step(&history, reader_task(reader, ""), last, history.end, history.log.count);
        return;
    }
    const char *unfinished =
        history.end > 0 || last >= planned
            ? NULL
            : reader_text(reader, "the training had reached only step %llu of %llu", last,
                          planned);

    if (best == NO_STEP || best == last) {
        add_checkpoint(&history, "", last, unfinished);
        return;
    }
    add_checkpoint(&history, "best", best, unfinished);
    add_checkpoint(&history, "last", last, unfinished);
    reader->results->choice =
        reader_text(reader,
                    "it does not say whether the saved weights are those of the best "
                    "checkpoint (step %llu, "
                    "after load_best_model_at_end) or of the last one (step %llu)",
                    (unsigned long long)best, last);
}

/* ---- eval_results.json and all_results.json ------------------------------------------ */

/* With --select, a file with further members is plain JSON, so that they can be selected. */
static bool is_saved_metrics(const struct reader *reader, struct elements document)
{
    static const char speed[] = "_samples_per_second";
    bool timed = (element_has(document, "eval_runtime") && has_metric(document)) ||
                 (element_has(document, "eval_loss") && element_has(document, "epoch"));

    for (uint32_t i = 0; i < document.count; i++) {
        const char *key = document.items[i].key;

        if (reader_word_in("metrics groups suite tool tests incomplete", key)) return false;
        if (reader->select != NULL && !describes_run(document, key) &&
            !is_metric(document, key))
            return false;
        timed |= text_ends(key, speed) && is_prefix(document, key, strlen(key) - strlen(speed));
    }
    return timed;
}

bool trainer_has_count(struct reader *reader, struct elements document)
{
    for (uint32_t i = 0; i < document.count; i++) {
        const char *key = document.items[i].key;

        if (text_ends(key, "_samples") && !text_begins(key, "train_") &&
            is_prefix(document, key, strlen(key) - strlen("_samples")) &&
            element_has(document, reader_text(reader, "%s_per_second", key)))
            return true;
    }
    return element_has(document, "eval_samples") && element_has(document, "eval_runtime");
}

void trainer_count(struct reader *reader, struct results_task *task, struct elements document)
{
    bool counted = true;

    /* The count must hold for every metric, so with several data sets it is the smallest. */
    for (uint32_t i = 0; i < document.count; i++) {
        const char *key = document.items[i].key;

        if (!text_ends(key, "_runtime") || text_begins(key, "train_")) continue;
        const char *name =
            reader_text(reader, "%.*s_samples", (int)(strlen(key) - strlen("_runtime")), key);
        uint64_t count = 0;

        if (plain_whole_number(element_text_in(reader, document, name), &count))
            plain_count(task, count);
        else
            counted = false;
    }
    if (!counted) task->samples = 0;
}

static void read_saved_metrics(struct reader *reader, struct elements document)
{
    struct results_task *task = reader_task(reader, "");

    if (task == NULL) return;
    add_evaluation(reader, task, document, true);
    if (task->metrics_count == 0)
        reader_fail(reader, TALLY_E_INVALID,
                    "it has the Trainer's statistics of a run, but no evaluation; %s", remedy);
    task->incomplete = plain_why_incomplete(reader, document);
    trainer_count(reader, task, document);
}

bool trainer_read(struct reader *reader, struct elements document)
{
    const bool is_state = element_get(document, "log_history").kind != JSON_KIND_BAD &&
                          element_get(document, "global_step").kind != JSON_KIND_BAD;

    if (!is_state && !is_saved_metrics(reader, document)) return false;
    tool_begin(reader, "transformers Trainer", "");
    if (is_state)
        read_state(reader, document);
    else
        read_saved_metrics(reader, document);
    return true;
}
