/* Recognises the names of sample counts, settings and limits in plain JSON and in tables. */
#include <stdlib.h>

#include "artifact/results/plain.h"

static const char limits[] =
    "limit max_samples max_eval_samples max_test_samples max_predict_samples max_examples "
    "max_instances max_eval_instances sample_limit limit_samples";

bool plain_is_count(const char *name)
{
    return reader_word_in("n count support samples n_samples num_samples sample_count "
                          "sample_size eval_samples n_examples num_examples anzahl",
                          name);
}

bool plain_is_setting(const char *name)
{
    return reader_word_in(limits, name) || strncmp(name, "Unnamed: ", 9) == 0 ||
           reader_word_in("seed random_seed random_state epoch epochs num_epochs "
                          "num_train_epochs step global_step max_steps batch_size "
                          "eval_batch_size lr learning_rate weight_decay num_fewshot n_shot "
                          "temperature top_p max_tokens max_new_tokens max_length timestamp "
                          "version schema_version model id run_id job_id index level_0",
                          name);
}

bool plain_whole_number(const char *written, uint64_t *ret_number)
{
    enum results_number kind;
    char number[NUMBER_TEXT_SIZE];

    if (!number_parse(written, &kind, number) || kind != RESULTS_FINITE) return false;
    const char *end = number + strspn(number, "0123456789");

    if (*end != '\0' && strcmp(end, "e0") != 0) return false;
    *ret_number = strtoull(number, NULL, 10);
    return true;
}

static bool is_positive(const char *written)
{
    enum results_number kind;
    char number[NUMBER_TEXT_SIZE];

    return number_parse(written, &kind, number) && kind == RESULTS_FINITE && number[0] > '0';
}

const char *plain_sign(struct reader *reader, const char *name, const char *value)
{
    if (reader_word_in(limits, name) && is_positive(value))
        return reader_text(reader, "'%s' is set, which limits the number of samples", name);
    if ((reader_word_in("partial dry_run fast_dev_run interrupted aborted incomplete", name) &&
         reader_word_in("true", value)) ||
        (reader_word_in("complete completed finished", name) &&
         reader_word_in("false", value)) ||
        (reader_word_in("status state", name) &&
         reader_word_in("error crashed cancelled canceled aborted killed interrupted timeout "
                        "started running partial incomplete",
                        value)))
        return reader_text(reader, "'%s' is '%s'", name, value);
    return NULL;
}

void plain_count(struct results_task *task, uint64_t count)
{
    if (count == 0)
        task->incomplete = "it has no samples";
    else if (task->samples == 0 || count < task->samples)
        task->samples = count;
}

void plain_model(struct reader *reader, const char *model)
{
    if (strchr(model, '=') == NULL && strstr(model, "://") == NULL)
        reader->results->model = model;
}

/* The counts of groups are not added up, because groups can overlap. */
void plain_interpret(struct reader *reader)
{
    const struct results *results = reader->results;

    for (uint32_t i = 0; reader->err == TALLY_OK && i < results->tasks_count; i++) {
        struct results_task *task = &results->tasks[i];

        for (uint32_t j = 0; j < task->metrics_count; j++) {
            struct results_metric *metric = &task->metrics[j];
            uint64_t count = 0;

            metric->is_setting =
                !results->certain && reader->select == NULL && plain_is_setting(metric->name);
            if (task->incomplete == NULL)
                task->incomplete = plain_sign(reader, metric->name, metric->number);
            if (metric->group[0] == '\0' && plain_is_count(metric->name) &&
                plain_whole_number(metric->number, &count))
                plain_count(task, count);
        }
    }
}
