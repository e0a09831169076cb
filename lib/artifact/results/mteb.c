/* Parses the file that MTEB writes for one task. Each split is a task, and its subsets are
 * groups. */
#include <math.h>

#include "artifact/results/reader.h"
#include "base/limits.h"
#include "base/text/text.h"

/* Objects of metrics, which MTEB itself joins with "_" when it loads an old file. */
static const char families[] = "cos_sim cosine euclidean manhattan dot max similarity";
static const char not_metrics[] = "hf_subset languages mteb_version evaluation_time v_measures "
                                  "scores_per_experiment previous_results_model_meta";

struct subset {
    const char *name;
    struct elements scores;
};

struct split {
    struct reader *reader;
    const char *task, *revision, *name;
    struct subset *subsets;
    uint32_t count;
    uint64_t values; /* of all subsets */
};

/* A threshold of a pair classification is a setting that the evaluation chose. */
static bool is_metric(const char *key)
{
    return !reader_word_in(not_metrics, key) && !text_ends(key, "_threshold");
}

static void add_subset(struct split *split, const char *name, struct elements scores)
{
    struct reader *reader = split->reader;

    if (name[0] == '\0')
        reader_fail(reader, TALLY_E_INVALID,
                    "it looks like a result of MTEB, but scores of the split %.60s name no "
                    "subset in 'hf_subset'; use the file as MTEB wrote it",
                    split->name);
    READER_APPEND(reader, split->subsets, split->count, (struct subset){name, scores});
    for (uint32_t i = 0; i < scores.count; i++)
        if (reader_word_in(families, scores.items[i].key))
            split->values += element_open(reader, scores.items[i]).count;
        else if (is_metric(scores.items[i].key))
            split->values++;
}

/* MTEB has no average precision for more than two classes, and no normalised AUC for a score
 * that is the same for all queries. It then writes NaN or null although nothing failed. */
static void add_score(struct reader *reader, struct results_task *task, const char *name,
                      const char *group, struct element value)
{
    const char *text = value.kind == JSON_KIND_NULL ? "NaN" : element_text(reader, value);
    const bool optional = reader_word_in("ap ap_weighted ap_stderr", name) ||
                          text_begins(name, "nauc_") || text_begins(name, "nAUC_");

    if (!is_metric(name)) return;
    if (value.kind != JSON_KIND_NUMBER && value.kind != JSON_KIND_NULL &&
        strcmp(name, "main_score") != 0)
        reader_ignore(reader, name);
    else if (!optional || !isnan(tool_real(text)))
        reader_add(reader, task, name, group, text[0] == '\0' ? "NaN" : text);
    else if (group[0] != '\0')
        reader_add(reader, task, name, group, "");
}

static void add_scores(struct reader *reader, struct results_task *task, struct elements scores,
                       const char *group)
{
    for (uint32_t i = 0; reader->err == TALLY_OK && i < scores.count; i++) {
        const struct element item = scores.items[i];

        if (item.kind != JSON_KIND_OBJECT || !reader_word_in(families, item.key)) {
            add_score(reader, task, item.key, group, item);
            continue;
        }
        const struct elements family = element_open(reader, item);

        for (uint32_t n = 0; reader->err == TALLY_OK && n < family.count; n++)
            add_score(reader, task,
                      reader_text(reader, "%s_%s",
                                  strcmp(item.key, "cos_sim") == 0 ? "cosine" : item.key,
                                  family.items[n].key),
                      group, family.items[n]);
    }
}

/* The overall value is the mean of the subsets' main scores, as in MTEB's get_score(). */
static void add_groups(const struct split *split, struct results_task *task)
{
    struct reader *reader = split->reader;
    const bool all_fit = split->values < LIMIT_REPEATED,
               groups_fit = split->count < LIMIT_REPEATED;
    bool has_main = false;
    double sum = 0;

    for (uint32_t i = 0; i < split->count; i++)
        has_main |= element_get(split->subsets[i].scores, "main_score").kind != JSON_KIND_BAD;
    for (uint32_t i = 0; reader->err == TALLY_OK && i < split->count; i++) {
        const struct elements scores = split->subsets[i].scores;
        const char *group = reader_text(reader, "subset=%.200s", split->subsets[i].name);

        sum += tool_member(reader, scores, "main_score");
        if (all_fit || !has_main)
            add_scores(reader, task, scores, group);
        else if (groups_fit)
            add_score(reader, task, "main_score", group, element_get(scores, "main_score"));
    }
    if (!has_main) return;
    reader_add(reader, task, "main_score", "", tool_number(reader, sum / split->count));
    if (!all_fit)
        task->remark = reader_text(
            reader,
            "its %u subsets have more scores than an event holds, so only %s is recorded",
            split->count, groups_fit ? "main_score" : "the mean of main_score");
}

static void hash_split(const struct split *split, struct tally_hash *ret_digest)
{
    struct tally_hash *names = reader_zalloc(split->reader, split->count, sizeof *names);

    if (names == NULL) return;
    for (uint32_t i = 0; i < split->count; i++)
        hash_sha256(split->subsets[i].name, strlen(split->subsets[i].name), &names[i]);
    struct hash_state state = element_hash_begin("tally/tests/mteb/1");

    element_hash_text(&state, reader_text(split->reader, "%.200s", split->task));
    element_hash_text(&state, reader_text(split->reader, "%.200s", split->revision));
    element_hash_text(&state, split->name);
    element_hash_set(&state, names, split->count);
    hash_finish(&state, ret_digest);
}

static void add_split(const struct split *split)
{
    struct reader *reader = split->reader;
    struct results_task *task =
        reader_task(reader, strcmp(split->name, "test") == 0
                                ? split->task
                                : reader_text(reader, "%.200s.%s", split->task, split->name));

    if (task == NULL) return;
    if (split->count == 1 && strcmp(split->subsets[0].name, "default") == 0)
        add_scores(reader, task, split->subsets[0].scores, "");
    else
        add_groups(split, task);
    if (task->metrics_count == 0)
        task->incomplete = reader_text(reader, "the split %.60s has no scores", split->name);
    if (split->revision[0] != '\0') hash_split(split, &task->digest);
}

/* Since 1.11, a split is a list with an object for each subset. */
static void find_subsets(struct split *split, struct element list)
{
    struct reader *reader = split->reader;
    const struct elements entries = element_open(reader, list);

    if (list.kind != JSON_KIND_ARRAY)
        reader_fail(
            reader, TALLY_E_INVALID,
            "it looks like a result of MTEB, but the scores of the split %.60s are not a "
            "list; use the file as MTEB wrote it",
            split->name);
    for (uint32_t i = 0; reader->err == TALLY_OK && i < entries.count; i++) {
        const struct elements scores = element_open(reader, entries.items[i]);

        add_subset(split, element_text_in(reader, scores, "hf_subset"), scores);
    }
}

/* Before 1.11, a split holds either the scores, or an object for each subset. */
static void find_old_subsets(struct split *split, struct element object)
{
    struct reader *reader = split->reader;
    const struct elements members = element_open(reader, object);

    for (uint32_t i = 0; reader->err == TALLY_OK && i < members.count; i++) {
        const struct element item = members.items[i];

        if (item.kind == JSON_KIND_OBJECT && is_metric(item.key) &&
            !reader_word_in(families, item.key))
            add_subset(split, item.key, element_open(reader, item));
    }
    if (split->count == 0) add_subset(split, "default", members);
}

bool mteb_read(struct reader *reader, struct elements document)
{
    const bool old = element_has(document, "mteb_dataset_name");

    if (!old && (element_get(document, "scores").kind == JSON_KIND_BAD ||
                 (element_get(document, "mteb_version").kind == JSON_KIND_BAD &&
                  (element_get(document, "dataset_revision").kind == JSON_KIND_BAD ||
                   element_get(document, "task_name").kind == JSON_KIND_BAD))))
        return false;
    const struct elements splits = old ? document : element_enter(reader, document, "scores");
    const struct split common = {
        .reader = reader,
        .task = element_text_in(reader, document, old ? "mteb_dataset_name" : "task_name"),
        .revision = element_text_in(reader, document, "dataset_revision"),
    };

    tool_begin(reader, "mteb", element_text_in(reader, document, "mteb_version"));
    for (uint32_t i = 0; reader->err == TALLY_OK && i < splits.count; i++) {
        struct split split = common;

        split.name = splits.items[i].key;
        if (!old)
            find_subsets(&split, splits.items[i]);
        else if (splits.items[i].kind == JSON_KIND_OBJECT)
            find_old_subsets(&split, splits.items[i]);
        else
            continue;
        add_split(&split);
    }
    if (reader->results->tasks_count == 0)
        reader_fail(reader, TALLY_E_INVALID,
                    "it is a result of MTEB without scores; repeat the run");
    return true;
}
