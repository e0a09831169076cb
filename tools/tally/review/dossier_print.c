#include "review/dossier_print.h"

#include <jansson.h>
#include <string.h>

#include "base/text/text.h"
#include "output/out.h"
#include "review/document_view.h"
#include "review/dossier.h"

enum { LINE_SIZE = 1024, TEXT_LINES_MAX = 40, VALUE_MAX = 300 };

/* The label of a line that continues the previous one. */
#define CONTINUED "           "

static void print_limits(struct output *output, const json_t *owner)
{
    const json_t *list = json_object_get(owner, "limits");

    for (size_t i = 0; i < json_array_size(list); i++)
        out_line(output, "  note", "%s", json_string_value(json_array_get(list, i)));
}

void dossier_print_documents(struct output *output, const char *label, const json_t *owner)
{
    const json_t *list = json_object_get(owner, "documents");

    for (size_t i = 0; i < json_array_size(list); i++)
        document_view_print(output->out, label, json_array_get(list, i), TEXT_LINES_MAX);
}

/* ---- inputs -------------------------------------------------------------------------- */

/* Returns how an input is inherited as a suffix, which is empty for a direct one. */
static const char *inherited_text(const json_t *input, char to[LINE_SIZE])
{
    const json_t *way = json_object_get(input, "inherited");
    struct text text = text_begin(to, LINE_SIZE);

    if (out_is(way, "how", "source"))
        text_put(&text, "; inherited from %s", out_text_in(way, "from"));
    else if (out_is(way, "how", "derived"))
        text_put(&text, "; inherited, because %s is derived from it", out_text_in(way, "from"));
    else if (way != NULL)
        text_put(&text, "; inherited, because another record names it for the same content");
    return to;
}

static void print_input(struct output *output, const char *label, const json_t *input)
{
    char inherited[LINE_SIZE];

    out_line(output, label, "%s, %s%s", out_text_in(input, "subject"),
             out_text_in(input, "state"), inherited_text(input, inherited));
}

void dossier_print_inputs(struct output *output, const json_t *facts)
{
    const json_t *sources = json_object_get(facts, "sources"),
                 *data = json_object_get(facts, "data");

    if (json_object_get(facts, "base") != NULL)
        print_input(output, "  base", json_object_get(facts, "base"));
    for (size_t i = 0; i < json_array_size(sources); i++)
        print_input(output, "  source", json_array_get(sources, i));
    if (json_array_size(data) == 0) out_line(output, "  data", "the version names no data set");
    for (size_t i = 0; i < json_array_size(data); i++)
        print_input(output, "  data", json_array_get(data, i));
    if (!out_is(facts, "inputs_incomplete", ""))
        out_line(output, "  note", "%s", out_text_in(facts, "inputs_incomplete"));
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

static void put_artifact(struct text *text, const json_t *result)
{
    const char *artifact = out_text_in(result, "artifact");

    if (out_text_in(result, "version")[0] == '\0') return;
    text_put(text, ", for %s (%s)", out_text_in(result, "version"),
             artifact[0] == '\0'             ? "the same artifact"
             : strcmp(artifact, "copy") == 0 ? "a copy with the same behaviour"
                                             : "the same weights, or a source");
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
    put_artifact(&text, result);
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
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_object_get(json_array_get(list, i), "event"),
                       json_object_get(result, "event")))
            return true;
    return false;
}

static bool is_among_runs(const json_t *facts, const json_t *result)
{
    const json_t *suites = json_object_get(facts, "runs");

    for (size_t i = 0; i < json_array_size(suites); i++)
        if (has_event(json_object_get(json_array_get(suites, i), "runs"), result)) return true;
    return false;
}

void dossier_print_results(struct output *output, const json_t *facts, bool has_table)
{
    const json_t *results = json_object_get(facts, "results"),
                 *others = json_object_get(facts, "other_results");
    const json_int_t omitted = out_number_in(facts, "results_omitted");

    if (json_array_size(results) == 0) out_line(output, "  result", "no result is recorded");
    for (size_t i = 0; i < json_array_size(results); i++)
        print_result(output, "  result", json_array_get(results, i), has_table);
    for (size_t i = 0; i < json_array_size(others); i++) {
        const json_t *other = json_array_get(others, i);

        if (out_true_in(other, "blocks") || !is_among_runs(facts, other))
            print_result(output, "  also", other, false);
    }
    if (omitted > 0)
        out_line(output, "  also", "%lld older results are not shown here; see 'tally log'",
                 (long long)omitted);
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
    out_line(output, "  history", "%s %s: %lld run%s, %lld miss%s", out_text_in(suite, "kind"),
             out_text_in(suite, "suite"), (long long)count + omitted, count == 1 ? "" : "s",
             misses, misses == 1 ? "" : "es");
    if (omitted > 0)
        out_line(output, "", "the oldest %lld are not shown; see 'tally log'", omitted);
    for (size_t i = 0; i < count; i++) print_attempt(output, json_array_get(runs, i), newest);
}

static void print_setback(struct output *output, const json_t *setback)
{
    const char *what = out_is(setback, "type", "request_withdrawn") ? "a request was withdrawn"
                       : out_is(setback, "type", "approval_withdrawn")
                           ? "an approval was withdrawn"
                           : out_text_in(setback, "type");
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (!out_is(setback, "version", ""))
        text_put(&text, "%s, with the same weights: ", out_text_in(setback, "version"));
    text_put(&text, "%s", what);
    if (!out_is(setback, "environment", ""))
        text_put(&text, " for %s", out_text_in(setback, "environment"));
    text_put(&text, " by %s at %s", out_text_in(setback, "by"), out_text_in(setback, "time"));
    if (!out_is(setback, "cause", "")) text_put(&text, ": %s", out_text_in(setback, "cause"));
    out_line(output, "  earlier", "%s", line);
}

void dossier_print_history(struct output *output, const json_t *facts)
{
    const json_t *suites = json_object_get(facts, "runs"),
                 *setbacks = json_object_get(facts, "setbacks");

    for (size_t i = 0; i < json_array_size(suites); i++)
        print_suite(output, facts, json_array_get(suites, i));
    for (size_t i = 0; i < json_array_size(setbacks); i++)
        if (!has_event(json_object_get(facts, "rejections"), json_array_get(setbacks, i)))
            print_setback(output, json_array_get(setbacks, i));
    print_limits(output, facts);
}

/* ---- a diff -------------------------------------------------------------------------- */

static void print_changed_inputs(struct output *output, const json_t *inputs)
{
    const json_t *items = json_object_get(inputs, "items");
    char inherited[LINE_SIZE];

    if (out_is(inputs, "state", "same")) out_line(output, "  inputs", "the same are recorded");
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *input = json_array_get(items, i);
        json_t *change = dossier_input_change(input);

        if (change != NULL)
            out_line(output, "  changes", "%s%s", json_string_value(change),
                     out_is(input, "change", "added") ? inherited_text(input, inherited) : "");
        else if (json_object_get(input, "inherited") != NULL &&
                 !json_equal(json_object_get(input, "inherited"),
                             json_object_get(input, "was_inherited")))
            out_line(output, "  inputs", "still depends on %s%s", out_text_in(input, "subject"),
                     inherited_text(input, inherited));
        json_decref(change);
    }
    if (!out_is(inputs, "reason", ""))
        out_line(output, "  inputs", "cannot tell whether others differ: %s",
                 out_text_in(inputs, "reason"));
}

static const char *value_in(const json_t *object, const char *key, const char *absent)
{
    return json_object_get(object, key) == NULL ? absent : out_text_in(object, key);
}

static void print_keys(struct output *output, const json_t *part)
{
    const json_t *keys = json_object_get(part, "keys");

    for (size_t i = 0; i < json_array_size(keys); i++) {
        const json_t *key = json_array_get(keys, i);
        const char *name = out_text_in(key, "key"), *from = value_in(key, "from", "(absent)"),
                   *to = value_in(key, "to", "(absent)");
        const bool cut =
            strlen(name) > VALUE_MAX || strlen(from) > VALUE_MAX || strlen(to) > VALUE_MAX;

        out_line(output, "", "  %.*s: %.*s -> %.*s%s", VALUE_MAX, name, VALUE_MAX, from,
                 VALUE_MAX, to, cut ? " (shortened; see --json)" : "");
    }
    if (out_number_in(part, "keys_omitted") > 0)
        out_line(output, "", "  %lld more keys differ", out_number_in(part, "keys_omitted"));
}

static const char *name_of(const json_t *part)
{
    return out_is(part, "what", "hyper_parameters") ? "hyper-parameters"
                                                    : out_text_in(part, "what");
}

static void print_part(struct output *output, const json_t *part)
{
    if (out_is(part, "state", "unknown")) {
        out_line(output, "", "%s: %s -> %s", name_of(part),
                 value_in(part, "from", "(not recorded)"),
                 value_in(part, "to", "(not recorded)"));
    } else if (out_is(part, "what", "hyper_parameters")) {
        out_line(output, "", "the hyper-parameters differ%s%s",
                 out_is(part, "reason", "") ? ":" : " as files, but ",
                 out_text_in(part, "reason"));
        print_keys(output, part);
    } else {
        out_line(output, "", "%s: %s -> %s", name_of(part), value_in(part, "from", "(none)"),
                 value_in(part, "to", "(none)"));
    }
}

/* The parts that are the same share one line, and so do those that neither run records. */
static void print_parts(struct output *output, const json_t *training)
{
    const json_t *parts = json_object_get(training, "parts");
    char lines[2][LINE_SIZE];
    struct text same = text_begin(lines[0], LINE_SIZE),
                neither = text_begin(lines[1], LINE_SIZE);

    for (size_t i = 0; i < json_array_size(parts); i++) {
        const json_t *part = json_array_get(parts, i);

        if (out_is(part, "state", "same"))
            text_put(&same, "%s%s", same.at == 0 ? "" : ", ", name_of(part));
        else if (out_is(part, "from", "") && out_is(part, "to", ""))
            text_put(&neither, "%s%s", neither.at == 0 ? "" : ", ", name_of(part));
        else if (json_object_get(training, "from") == NULL && out_is(part, "from", ""))
            out_line(output, "", "%s: %s", name_of(part), out_text_in(part, "to"));
        else
            print_part(output, part);
    }
    if (same.at > 0) out_line(output, "", "the same: %s", lines[0]);
    if (neither.at > 0 && json_object_get(training, "from") != NULL)
        out_line(output, "", "cannot tell, because neither run records it: %s", lines[1]);
}

static void print_training(struct output *output, const json_t *training)
{
    const json_t *from = json_object_get(training, "from"),
                 *to = json_object_get(training, "to");
    const json_t *missing = json_object_get(training, "missing"),
                 *reproduced = json_object_get(training, "reproduced");
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (to == NULL)
        out_line(output, "  training", "cannot tell: %s", out_text_in(training, "reason"));
    else if (from == NULL)
        out_line(output, "  training", "%s; %s", out_text_in(to, "subject"),
                 out_text_in(training, "reason"));
    else if (out_is(from, "subject", out_text_in(to, "subject")))
        out_line(output, "  training", "the same run, %s", out_text_in(to, "subject"));
    else
        out_line(output, "  training", "%s -> %s", out_text_in(from, "subject"),
                 out_text_in(to, "subject"));
    print_parts(output, training);
    for (size_t i = 0; to != NULL && i < json_array_size(missing); i++)
        text_put(&text, "%s%s", i == 0 ? "" : ", ",
                 json_string_value(json_array_get(missing, i)));
    if (text.at > 0) out_line(output, "", "missing to repeat the run: %s", line);
    for (size_t i = 0; i < json_array_size(reproduced); i++) {
        const json_t *run = json_array_get(reproduced, i);

        out_line(output, "  repeated",
                 "%s, who is not an author, recorded %s with the same inputs and weights at %s",
                 out_text_in(run, "by"), out_text_in(run, "run"), out_text_in(run, "time"));
    }
    print_limits(output, training);
}

void dossier_print_diff(struct output *output, const json_t *diff)
{
    if (json_object_get(diff, "from") != NULL)
        print_changed_inputs(output, json_object_get(diff, "inputs"));
    if (json_object_get(diff, "training") != NULL)
        print_training(output, json_object_get(diff, "training"));
}

bool dossier_prints_change(const json_t *diff, const json_t *change)
{
    const json_t *items = json_object_get(json_object_get(diff, "inputs"), "items");
    bool found = false;

    for (size_t i = 0; i < json_array_size(items) && !found; i++) {
        json_t *text = dossier_input_change(json_array_get(items, i));

        found = json_equal(text, change);
        json_decref(text);
    }
    return found;
}
