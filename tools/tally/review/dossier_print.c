#include "review/dossier_print.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "diff/diff_print.h"
#include "output/out.h"
#include "review/document_view.h"
#include "review/dossier.h"
#include "review/retractions.h"

enum { LINE_SIZE = 1024, TEXT_LINES_MAX = 40 };

/* The label of a line that continues the previous one. */
#define CONTINUED "           "

void dossier_print_documents(struct output *output, const char *label, const json_t *owner)
{
    JSON_EACH (json_object_get(owner, "documents"), item)
        document_view_print(output->out, label, item, TEXT_LINES_MAX);
}

/* ---- inputs -------------------------------------------------------------------------- */

static void print_input(struct output *output, const char *label, const json_t *input)
{
    char inherited[DIFF_LINE_SIZE];

    out_line(output, label, "%s, %s%s", out_text_in(input, "subject"),
             out_text_in(input, "state"), diff_inherited_text(input, inherited));
}

/* Returns what the inputs of one chain share: their state, and the model of a version, or
 * else the subject up to its first digit. NULL: the input always has a line of its own. */
static const char *chain_of(const json_t *input, char name[LIMIT_SUBJECT_SIZE + 1])
{
    const char *subject = out_text_in(input, "subject");
    const size_t size = text_begins(subject, "model/")
                            ? (size_t)(text_last_segment(subject) - subject)
                            : strcspn(subject, "0123456789");

    if (!out_is(input, "state", "fine") && !out_is(input, "state", "retired")) return NULL;
    if (json_object_get(input, "inherited") == NULL) return NULL;
    (void)snprintf(name, LIMIT_SUBJECT_SIZE + 1, "%s %.*s", out_text_in(input, "state"),
                   (int)size, subject);
    return name;
}

/* A long chain of inherited inputs without findings takes one line for each state. */
static void print_input_list(struct output *output, const char *label, const json_t *inputs)
{
    enum { CHAIN_LINES_MAX = 8 };
    char name[LIMIT_SUBJECT_SIZE + 1];
    json_t *chains = json_object();

    JSON_EACH (inputs, input)
        if (chain_of(input, name) != NULL) out_append(chains, name, json_incref(input));
    JSON_EACH (inputs, input) {
        const json_t *chain = json_object_get(chains, chain_of(input, name));
        const size_t count = json_array_size(chain);

        if (count <= CHAIN_LINES_MAX)
            print_input(output, label, input);
        else if (input == json_array_get(chain, 0))
            out_line(output, label,
                     "%zu inherited inputs from %s to %s, each %s; --json lists them", count,
                     out_text_in(json_array_get(chain, count - 1), "subject"),
                     out_text_in(input, "subject"), out_text_in(input, "state"));
    }
    json_decref(chains);
}

static void print_inputs(struct output *output, const json_t *facts)
{
    const json_t *data = json_object_get(facts, "data");

    if (json_object_get(facts, "base") != NULL)
        print_input(output, "  base", json_object_get(facts, "base"));
    print_input_list(output, "  source", json_object_get(facts, "sources"));
    if (json_array_size(data) == 0) out_line(output, "  data", "the version names no data set");
    print_input_list(output, "  data", data);
    if (!out_is(facts, "inputs_incomplete", ""))
        out_line(output, "  note", "%s", out_text_in(facts, "inputs_incomplete"));
}

/* Names the nearest data sets that have the version's class. */
static void print_class(struct output *output, const json_t *facts)
{
    enum { NAMED_MAX = 3 };
    const char *word = out_text_in(facts, "data_class");
    size_t count = 0;

    out_line(output, "  class", "the data class is %s", word);
    JSON_EACH (json_object_get(facts, "data_classes"), item) {
        const char *input = out_text_in(item, "input"), *by = out_text_in(item, "stated_by");

        if (!out_is(item, "data_class", word) || count++ >= NAMED_MAX) continue;
        if (by[0] == '\0' || strcmp(by, input) == 0)
            out_line(output, "", "%s: %s", input, word);
        else
            out_line(output, "", "%s: %s, as stated for %s", input, word, by);
    }
    if (count > NAMED_MAX)
        out_line(output, "", "and %zu more; --json lists them", count - NAMED_MAX);
}

static void print_authors(struct output *output, const json_t *facts)
{
    const char *first = out_text_in(facts, "registered_by");

    out_line(output, "  author", "%s at %s", first, out_text_in(facts, "registered"));
    JSON_EACH (json_object_get(facts, "authors"), item) {
        const char *author = json_string_value(item);

        if (strcmp(author, first) != 0)
            out_line(output, "  author", "%s, for a part in making it or a source", author);
    }
}

void dossier_print_origin(struct output *output, const json_t *facts)
{
    const json_t *config = json_object_get(facts, "config");

    out_line(output, "  artifact", "%s, %s%s%s%s", out_text_in(facts, "manifest_root"),
             out_text_in(facts, "kind"), config == NULL ? "" : " ",
             out_text_in(config, "method"),
             out_true_in(facts, "pickle") ? "; a file can run code when it is loaded" : "");
    if (!out_is(facts, "hosted", ""))
        out_line(output, "  hosted", "%s", out_text_in(facts, "hosted"));
    if (!out_is(facts, "location", ""))
        out_line(output, "  from", "%s, as its author states", out_text_in(facts, "location"));
    print_authors(output, facts);
    print_inputs(output, facts);
    print_class(output, facts);
    dossier_retractions_print(output, facts);
}

/* ---- results ------------------------------------------------------------------------- */

/* The ledger's outcome comes first, because a threshold can overrule the recorded verdict. */
static void put_verdict(struct text *text, const json_t *result)
{
    const char *recorded = out_text_in(result, "result"),
               *outcome = out_text_in(result, "outcome");

    if (outcome[0] != '\0' && strcmp(outcome, recorded) != 0)
        text_put(text, "%s (recorded as %s)", outcome, recorded);
    else
        text_put(text, "%s%s", strcmp(recorded, "passed") == 0 ? "recorded as " : "", recorded);
}

static void print_detail(struct output *output, const char *label, const json_t *value)
{
    if (json_is_integer(value))
        out_line(output, "", "%s: %lld", label, (long long)json_integer_value(value));
    if (json_is_string(value)) out_line(output, "", "%s: %s", label, json_string_value(value));
}
#define PRINT_DETAIL(type, key, label, ...)                                                    \
    print_detail(output, label, json_object_get(result, key))

/* The metrics are left out if they are in the page's table. */
static void print_result(struct output *output, const char *label, const json_t *result,
                         bool in_table)
{
    const json_t *metrics = in_table ? NULL : json_object_get(result, "metrics"), *value = NULL;
    const char *name = NULL, *suite = out_text_in(result, "suite");
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "%s%s%s: ", out_text_in(result, "kind"), suite[0] == '\0' ? "" : " ",
             suite);
    put_verdict(&text, result);
    if (!out_is(result, "version", ""))
        text_put(&text, ", for %s (%s)", out_text_in(result, "version"),
                 out_is(result, "artifact", "")       ? "the same artifact"
                 : out_is(result, "artifact", "copy") ? "a copy with the same behaviour"
                                                      : "the same weights, or a source");
    text_put(&text, ", by %s at %s", out_text_in(result, "by"), out_text_in(result, "time"));
    json_object_foreach((json_t *)metrics, name, value)
    {
        text_put(&text, "; %s %s", name, json_string_value(value));
    }
    out_line(output, out_true_in(result, "blocks") ? "  failure" : label, "%s", line);
    DOSSIER_RESULT_DETAILS(PRINT_DETAIL);
    if (out_text_in(result, "note")[0] != '\0')
        out_line(output, "", "%s", out_text_in(result, "note"));
    dossier_print_documents(output, CONTINUED, result);
}

static bool has_event(const json_t *list, const json_t *result)
{
    return out_find(list, "event", out_text_in(result, "event")) != NULL;
}

static bool is_among_runs(const json_t *facts, const json_t *result)
{
    JSON_EACH (json_object_get(facts, "runs"), suite)
        if (has_event(json_object_get(suite, "runs"), result)) return true;
    return false;
}

void dossier_print_results(struct output *output, const json_t *facts, bool has_table)
{
    const json_t *results = json_object_get(facts, "results");
    const json_int_t omitted = out_number_in(facts, "results_omitted");

    if (json_array_size(results) == 0) out_line(output, "  result", "no result is recorded");
    JSON_EACH (results, result) print_result(output, "  result", result, has_table);
    JSON_EACH (json_object_get(facts, "other_results"), other) {
        if (out_true_in(other, "blocks") || !is_among_runs(facts, other))
            print_result(output, "  also", other, false);
    }
    if (omitted > 0)
        out_line(output, "  also", "%lld older %s not shown here; see 'tally log'",
                 (long long)omitted, omitted == 1 ? "result is" : "results are");
}

/* ---- history ------------------------------------------------------------------------- */

static void print_attempt(struct output *output, const json_t *run, const json_t *newest)
{
    const json_t *retracted = json_object_get(run, "retracted");
    json_t *plain = json_copy((json_t *)run);

    (void)json_object_del(plain, "blocks"); /* the results have a line for that */
    print_result(output, "  run", plain, false);
    json_decref(plain);
    if (!out_is(run, "missed", ""))
        out_line(output, "", "a miss: %s", out_text_in(run, "missed"));
    if (!out_is(run, "suite_digest", out_text_in(newest, "suite_digest")))
        out_line(output, "", "its tests differ from those of the newest run");
    if (retracted != NULL)
        out_line(output, "", "retracted by %s at %s: %s", out_text_in(retracted, "by"),
                 out_text_in(retracted, "time"), out_text_in(retracted, "cause"));
}

/* A suite's only run is not repeated if the results have said everything about it. */
static void print_suite(struct output *output, const json_t *facts, const json_t *suite)
{
    const json_t *runs = json_object_get(suite, "runs");
    const size_t count = json_array_size(runs);
    const json_t *newest = json_array_get(runs, count - 1);
    const long long omitted = out_number_in(suite, "omitted"),
                    misses = out_number_in(suite, "misses");

    if (count == 1 && has_event(json_object_get(facts, "results"), newest) &&
        json_object_get(newest, "retracted") == NULL &&
        (misses == 0 || out_is(newest, "outcome", "failed") ||
         out_is(newest, "result", "failed")))
        return;
    out_line(output, "  history", "%s %s: %lld run%s, %lld miss%s%s",
             out_text_in(suite, "kind"), out_text_in(suite, "suite"),
             (long long)count + omitted, count == 1 ? "" : "s", misses, misses == 1 ? "" : "es",
             out_true_in(suite, "partial") ? ", apart from older runs that were not searched"
                                           : "");
    if (omitted > 0)
        out_line(output, "", "%lld older %s not shown; see 'tally log'", omitted,
                 omitted == 1 ? "run is" : "runs are");
    for (size_t i = 0; i < count; i++) print_attempt(output, json_array_get(runs, i), newest);
}

static void print_setback(struct output *output, const json_t *setback)
{
    const char *what = out_is(setback, "type", "request_withdrawn") ? "a request was withdrawn"
                       : out_is(setback, "type", "approval_withdrawn")
                           ? "an approval was withdrawn"
                           : out_text_in(setback, "type");
    const json_t *released = json_object_get(setback, "released");
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (!out_is(setback, "version", ""))
        text_put(&text, "%s, with the same weights: ", out_text_in(setback, "version"));
    text_put(&text, "%s", what);
    if (!out_is(setback, "environment", ""))
        text_put(&text, " for %s", out_text_in(setback, "environment"));
    text_put(&text, " by %s at %s", out_text_in(setback, "by"), out_text_in(setback, "time"));
    if (!out_is(setback, "cause", "")) text_put(&text, ": %s", out_text_in(setback, "cause"));
    if (released != NULL)
        text_put(&text, "; released by %s at %s", out_text_in(released, "by"),
                 out_text_in(released, "time"));
    out_line(output, "  earlier", "%s", line);
}

void dossier_print_history(struct output *output, const json_t *facts)
{
    JSON_EACH (json_object_get(facts, "runs"), suite) print_suite(output, facts, suite);
    JSON_EACH (json_object_get(facts, "setbacks"), each)
        if (!has_event(json_object_get(facts, "rejections"), each)) print_setback(output, each);
    JSON_EACH (json_object_get(facts, "limits"), item)
        out_line(output, "  note", "%s", json_string_value(item));
}
