#include "auditor/review/dossier_print.h"

#include <stdio.h>
#include <string.h>

#include "auditor/compare/letters.h"
#include "auditor/review/input_evidence.h"
#include "auditor/review/subject_state.h"
#include "base/map.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "output/out.h"

enum { LINE_SIZE = 1024, TEXT_LINES_MAX = 40, REASON_LINES_MAX = 12 };

/* The label of a line that continues the previous one. */
#define CONTINUED "           "

void dossier_print_documents(struct output *output, const char *label,
                             const struct document_views *documents)
{
    for (size_t i = 0; i < documents->count; i++)
        document_view_show(output->out, label, &documents->items[i], TEXT_LINES_MAX);
}

/* ---- inputs ------------------------------------------------------------------------------ */

bool dossier_input_has_finding(const struct dossier_input *input)
{
    return !text_same(input->state, SUBJECT_FINE) && !text_same(input->state, SUBJECT_RETIRED);
}

static bool has_failure(const struct dossier_evidence *evidence)
{
    for (size_t i = 0; i < evidence->count; i++)
        if (evidence->items[i].has_failed) return true;
    return false;
}

static void print_input(struct output *output, const char *label,
                        const struct dossier_input *input)
{
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);
    const bool only_failed =
        text_same(input->state, SUBJECT_FINE) && has_failure(&input->evidence);

    text_put(&text, "%s, %s", input->subject, only_failed ? "not stopped" : input->state);
    switch (input->link) {
    case DOSSIER_LINK_DIRECT:
        break;
    case DOSSIER_LINK_SOURCE:
        text_put(&text, "; inherited from %s", input->from);
        break;
    case DOSSIER_LINK_DERIVED:
        text_put(&text, "; inherited, because %s is derived from it", input->from);
        break;
    case DOSSIER_LINK_ATTRIBUTED:
        text_put(&text, "; inherited, because another record names it for the same content");
        break;
    }
    out_line(output, label, "%s", line);
    input_evidence_print(output, "", &input->evidence);
}

/* Inherited inputs without findings that have the same state and similar subjects. */
struct chain {
    const struct dossier_input *nearest, *farthest;
    size_t count;
};

/* Returns what the inputs of one chain share: their state, and the model of a version, or
 * else the subject up to its first digit. NULL: the input always has a line of its own. */
static const char *chain_name(const struct dossier_input *input, struct region *region)
{
    const char *subject = input->subject;
    size_t size = strcspn(subject, "0123456789");

    if (input->link == DOSSIER_LINK_DIRECT) return NULL;
    if (dossier_input_has_finding(input) || has_failure(&input->evidence)) return NULL;
    if (text_begins(subject, "model/")) size = (size_t)(text_last_segment(subject) - subject);
    return region_printf(region, "%s %.*s", input->state, (int)size, subject);
}

/* A long chain takes one line, so the chains are measured before anything is printed. */
static void print_input_list(struct output *output, const char *label,
                             const struct dossier_inputs *inputs)
{
    enum { CHAIN_LINES_MAX = 8 };
    struct region *scratch = region_open();
    MAP_OF(struct chain) chains = {0};

    for (size_t i = 0; i < inputs->count; i++) {
        const struct dossier_input *input = &inputs->items[i];
        const char *name = chain_name(input, scratch);

        if (name == NULL) continue;
        struct chain *chain = REGION_MAP_PUT(scratch, &chains, name);

        if (chain->count == 0) chain->nearest = input;
        chain->farthest = input;
        chain->count++;
    }
    for (size_t i = 0; i < inputs->count; i++) {
        const struct dossier_input *input = &inputs->items[i];
        const char *name = chain_name(input, scratch);
        const struct chain *chain = name == NULL ? NULL : MAP_GET(&chains, name);

        if (chain == NULL || chain->count <= CHAIN_LINES_MAX)
            print_input(output, label, input);
        else if (input == chain->nearest)
            out_line(output, label,
                     "%zu inherited inputs from %s to %s, each %s; --json lists them",
                     chain->count, chain->farthest->subject, input->subject, input->state);
    }
    region_close(scratch);
}

static void print_inputs(struct output *output, const struct dossier *dossier)
{
    if (dossier->base != NULL) print_input(output, "  base", dossier->base);
    print_input_list(output, "  source", &dossier->sources);
    if (dossier->data.count == 0) out_line(output, "  data", "the version names no data set");
    print_input_list(output, "  data", &dossier->data);
    if (dossier->inputs_incomplete != NULL)
        out_line(output, "  note", "%s", dossier->inputs_incomplete);
}

/* Names the nearest data sets that have the version's class. */
static void print_class(struct output *output, const struct dossier *dossier)
{
    enum { NAMED_MAX = 3 };
    size_t count = 0;

    out_line(output, "  class", "the data class is %s", dossier->data_class);
    for (size_t i = 0; i < dossier->data_classes_count; i++) {
        const struct dossier_statement *item = &dossier->data_classes[i];

        if (!text_same(item->value, dossier->data_class)) continue;
        count++;
        if (count > NAMED_MAX) continue;
        if (item->stated_by == NULL || text_same(item->stated_by, item->input))
            out_line(output, "", "%s: %s", item->input, item->value);
        else
            out_line(output, "", "%s: %s, as stated for %s", item->input, item->value,
                     item->stated_by);
    }
    if (count > NAMED_MAX)
        out_line(output, "", "and %zu more; --json lists them", count - NAMED_MAX);
}

/* ---- retracted registrations ------------------------------------------------------------- */

static void print_retracted_subject(struct output *output, const char *version,
                                    const struct dossier_retraction *retraction)
{
    const char *subject = retraction->subject, *content_of = retraction->content_of;

    if (text_same(subject, version))
        out_line(output, "  claim", "the registration of this version was retracted");
    else if (text_same(subject, content_of))
        out_line(output, "  claim", "the input %s was retracted", subject);
    else
        out_line(output, "  claim", "%s, which has content of %s, was retracted", subject,
                 text_same(content_of, version) ? "this version" : content_of);
}

static void print_claims(struct output *output, const struct dossier_retraction *retraction)
{
    if (retraction->model != NULL)
        out_line(output, "", "it claimed to be a version of %s", retraction->model);
    for (size_t i = 0; i < retraction->inputs.count; i++)
        out_line(output, "", "it claimed the input %s", retraction->inputs.items[i]);
    for (size_t i = 0; i < retraction->input_states.count; i++)
        out_line(output, "", "the state of %s", retraction->input_states.items[i]);
    if (retraction->licence != NULL)
        out_line(output, "", "it claimed the licence %s", retraction->licence);
    if (retraction->data_class != NULL)
        out_line(output, "", "it claimed the data class %s", retraction->data_class);
}

static void print_retraction(struct output *output, const char *version,
                             const struct dossier_retraction *retraction)
{
    char signers[LIMIT_EVENT_SIGNERS * LIMIT_SUBJECT_SIZE];
    struct text text = text_begin(signers, sizeof signers);

    for (size_t i = 0; i < retraction->signers.count; i++)
        text_put(&text, "%s%s", i == 0 ? "" : " and ", retraction->signers.items[i]);

    print_retracted_subject(output, version, retraction);
    out_line(output, "", "by %s at %s (record %llu)", signers,
             OUT_TIME_MS(retraction->act.time_ms), (unsigned long long)retraction->index);
    if (retraction->is_void)
        out_line(output, "",
                 "the retraction depends on a compromised key, so the claims apply again");
    print_claims(output, retraction);
    if (retraction->reason != NULL)
        document_view_show(output->out, CONTINUED, retraction->reason, REASON_LINES_MAX);
    else
        out_line(output, "", "reason: tally documents get %s",
                 OUT_HEX(retraction->reason_digest.bytes));
}

/* ---- the origin of the version ----------------------------------------------------------- */

static void print_artifact(struct output *output, const struct dossier *dossier)
{
    const struct event_config *config = dossier->config;
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "%s, %s", OUT_HEX(dossier->manifest_root.bytes), dossier->kind);
    if (config != NULL) text_put(&text, " %s", config->method == NULL ? "" : config->method);
    out_line(output, "  artifact", "%s%s", line,
             dossier->has_pickle ? "; a file can run code when it is loaded" : "");
    if (dossier->hosted != NULL) out_line(output, "  hosted", "%s", dossier->hosted);
    if (dossier->location != NULL)
        out_line(output, "  from", "%s, as its author states", dossier->location);
}

static bool is_named_author(const struct dossier *dossier, const char *principal)
{
    for (size_t i = 0; i < dossier->named_authors_count; i++)
        if (text_same(dossier->named_authors[i].principal, principal)) return true;
    return false;
}

static void print_named_author(struct output *output, const struct dossier_named_author *author)
{
    if (author->named_by == NULL)
        out_line(output, "  author", "%s, for a part in completing a training run",
                 author->principal);
    else
        out_line(output, "  author", "%s, as %s states (not signed by this author)",
                 author->principal, author->named_by);
}

static void print_authors(struct output *output, const struct dossier *dossier)
{
    const struct dossier_act *registration = &dossier->registration;

    out_line(output, "  author", "%s at %s", registration->by,
             OUT_TIME_MS(registration->time_ms));
    for (size_t i = 0; i < dossier->authors.count; i++) {
        const char *author = dossier->authors.items[i];

        if (!text_same(author, registration->by) && !is_named_author(dossier, author))
            out_line(output, "  author", "%s, for a part in making it or a source", author);
    }
    for (size_t i = 0; i < dossier->named_authors_count; i++)
        print_named_author(output, &dossier->named_authors[i]);
}

void dossier_print_origin(struct output *output, const struct dossier *dossier)
{
    print_artifact(output, dossier);
    print_authors(output, dossier);
    print_inputs(output, dossier);
    print_class(output, dossier);
    for (size_t i = 0; i < dossier->retractions_count; i++)
        print_retraction(output, dossier->version, &dossier->retractions[i]);
}

/* ---- results ----------------------------------------------------------------------------- */

/* The ledger's outcome comes first, because a threshold can overrule the recorded verdict. */
static void put_verdict(struct text *text, const struct dossier_result *result)
{
    if (result->outcome != NULL && !text_same(result->outcome, result->recorded))
        text_put(text, "%s (recorded as %s)", result->outcome, result->recorded);
    else if (text_same(result->recorded, "passed"))
        text_put(text, "recorded as passed");
    else
        text_put(text, "%s", result->recorded);
}

/* Says how the artifact of a result under another name relates to the version's. */
static const char *relation_of(const struct dossier_result *result)
{
    if (result->artifact == NULL) return "the same artifact";
    if (text_same(result->artifact, "copy")) return "a copy with the same behaviour";
    return "the same weights, or a source";
}

static void put_metrics(struct text *text, const struct dossier_result *result)
{
    for (size_t i = 0; i < result->metrics_count; i++) {
        const struct dossier_metric *metric = &result->metrics[i];

        text_put(text, "; %s %s", LETTERS(metric->name), DOSSIER_DECIMAL(metric->value));
    }
}

static void print_result(struct output *output, const char *label,
                         const struct dossier_result *result, bool with_metrics)
{
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "%s", result->kind);
    if (result->suite != NULL) text_put(&text, " %s", result->suite);
    text_put(&text, ": ");
    put_verdict(&text, result);
    if (result->version != NULL)
        text_put(&text, ", for %s (%s)", result->version, relation_of(result));
    text_put(&text, ", by %s at %s", result->act.by, OUT_TIME_MS(result->act.time_ms));
    if (with_metrics) put_metrics(&text, result);
    out_line(output, label, "%s", line);

    if (result->samples > 0)
        out_line(output, "", "samples: %llu", (unsigned long long)result->samples);
    if (result->measured_model != NULL)
        out_line(output, "", "measured model: %s", LETTERS(result->measured_model));
    for (size_t i = 0; i < result->signer_identities.count; i++)
        out_line(output, "", "signer: %s", result->signer_identities.items[i]);
    if (result->signer_issuer != NULL)
        out_line(output, "", "issuer: %s", result->signer_issuer);
    if (result->signer_note != NULL)
        out_line(output, "", "no signer is named: %s", result->signer_note);
    if (result->note != NULL) out_line(output, "", "%s", result->note);
    dossier_print_documents(output, CONTINUED, &result->documents);
}

static bool is_same_act(const struct dossier_act *a, const struct dossier_act *b)
{
    return hash_equal(&a->event, &b->event);
}

static bool is_among_runs(const struct dossier_history *history,
                          const struct dossier_result *result)
{
    for (size_t i = 0; i < history->suites_count; i++) {
        const struct dossier_suite *suite = &history->suites[i];

        for (size_t k = 0; k < suite->runs_count; k++)
            if (is_same_act(&suite->runs[k].result.act, &result->act)) return true;
    }
    return false;
}

void dossier_print_results(struct output *output, const struct dossier *dossier, bool has_table)
{
    const size_t omitted = dossier->results_omitted;

    if (dossier->results.count == 0) out_line(output, "  result", "no result is recorded");
    for (size_t i = 0; i < dossier->results.count; i++) {
        const struct dossier_result *result = &dossier->results.items[i];

        print_result(output, result->blocks ? "  failure" : "  result", result, !has_table);
    }
    for (size_t i = 0; i < dossier->other_results.count; i++) {
        const struct dossier_result *other = &dossier->other_results.items[i];

        if (other->blocks)
            print_result(output, "  failure", other, true);
        else if (!is_among_runs(&dossier->history, other))
            print_result(output, "  also", other, true);
    }
    if (omitted > 0)
        out_line(output, "  also", "%zu older %s not shown here; see 'tally log'", omitted,
                 omitted == 1 ? "result is" : "results are");
}

/* ---- history ----------------------------------------------------------------------------- */

static void print_run(struct output *output, const struct dossier_run *run,
                      const struct dossier_run *newest)
{
    const struct dossier_decision *retraction = &run->retraction;

    print_result(output, "  run", &run->result, true);
    if (run->missed != NULL) out_line(output, "", "a miss: %s", run->missed);
    if (!hash_equal(&run->result.suite_digest, &newest->result.suite_digest))
        out_line(output, "", "its tests differ from those of the newest run");
    if (run->is_retracted)
        out_line(output, "", "retracted by %s at %s: %s", retraction->act.by,
                 OUT_TIME_MS(retraction->act.time_ms),
                 retraction->cause == NULL ? "" : retraction->cause);
}

/* Does the suite have a single run, about which the results have said everything? */
static bool repeats_result(const struct dossier *dossier, const struct dossier_suite *suite)
{
    const struct dossier_result *shown = dossier_result_find(dossier, suite->kind, suite->name);
    const struct dossier_run *run = &suite->runs[0];

    if (suite->runs_count > 1 || run->is_retracted) return false;
    if (shown == NULL || !is_same_act(&shown->act, &run->result.act)) return false;
    if (run->missed == NULL) return true;
    /* The results show a miss only if it is a failure. */
    return text_same(run->result.outcome, "failed") ||
           text_same(run->result.recorded, "failed");
}

static void print_suite(struct output *output, const struct dossier_suite *suite)
{
    const struct dossier_run *newest = &suite->runs[suite->runs_count - 1];
    struct region *region = region_open();

    out_line(output, "  history", "%s", dossier_suite_counts(suite, region));
    region_close(region);
    if (suite->omitted > 0)
        out_line(output, "", "%s%zu older %s not shown; see 'tally log'",
                 suite->is_partial ? "at least " : "", suite->omitted,
                 suite->omitted == 1 ? "run is" : "runs are");
    for (size_t i = 0; i < suite->runs_count; i++) print_run(output, &suite->runs[i], newest);
}

static void print_setback(struct output *output, const struct dossier_setback *setback)
{
    static const char *const phrases[] = {
        [DOSSIER_REJECTED] = "rejected",
        [DOSSIER_REQUEST_WITHDRAWN] = "a request was withdrawn",
        [DOSSIER_APPROVAL_WITHDRAWN] = "an approval was withdrawn",
        [DOSSIER_QUARANTINED] = "quarantined",
        [DOSSIER_REVOKED] = "revoked",
    };
    const struct dossier_decision *decision = &setback->decision;
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (setback->version != NULL)
        text_put(&text, "%s, with the same weights: ", setback->version);
    text_put(&text, "%s", phrases[setback->type]);
    if (setback->environment != NULL) text_put(&text, " for %s", setback->environment);
    text_put(&text, " by %s at %s", decision->act.by, OUT_TIME_MS(decision->act.time_ms));
    if (decision->cause != NULL) text_put(&text, ": %s", decision->cause);
    if (setback->is_released)
        text_put(&text, "; released by %s at %s", setback->release.by,
                 OUT_TIME_MS(setback->release.time_ms));
    out_line(output, "  earlier", "%s", line);
}

static bool is_own_rejection(const struct dossier_setback *setback)
{
    return setback->type == DOSSIER_REJECTED && setback->version == NULL;
}

static void print_setbacks(struct output *output, const struct dossier_history *history)
{
    for (size_t i = 0; i < history->setbacks_count; i++)
        if (!is_own_rejection(&history->setbacks[i]))
            print_setback(output, &history->setbacks[i]);
}

void dossier_print_history(struct output *output, const struct dossier *dossier)
{
    const struct dossier_history *history = &dossier->history;

    for (size_t i = 0; i < history->suites_count; i++)
        if (!repeats_result(dossier, &history->suites[i]))
            print_suite(output, &history->suites[i]);
    print_setbacks(output, history);
    dossier_print_limits(output, dossier);
}

void dossier_print_limits(struct output *output, const struct dossier *dossier)
{
    for (size_t i = 0; i < dossier->limits.count; i++)
        out_line(output, "  note", "%s", dossier->limits.items[i]);
}

/* ---- the folded form --------------------------------------------------------------------- */

/* Prints the nearest inputs with findings and the first direct ones, and counts the others. */
static void print_folded_inputs(struct output *output, const char *label,
                                const struct dossier_inputs *inputs)
{
    enum { FINDINGS_MAX = 8, DIRECT_MAX = 3 };
    size_t findings = 0, direct = 0, folded = 0;

    for (size_t i = 0; i < inputs->count; i++) {
        const struct dossier_input *input = &inputs->items[i];

        if (dossier_input_has_finding(input)) {
            if (++findings <= FINDINGS_MAX) print_input(output, label, input);
        } else if (input->link == DOSSIER_LINK_DIRECT && ++direct <= DIRECT_MAX) {
            print_input(output, label, input);
        } else {
            folded++;
        }
    }
    if (findings > FINDINGS_MAX)
        out_line(output, label, "%zu more with findings", findings - FINDINGS_MAX);
    if (folded > 0) out_line(output, label, "%zu more without findings", folded);
}

/* Prints one line for each licence, with its first input. */
static void print_folded_licences(struct output *output, const struct dossier *dossier)
{
    struct region *scratch = region_open();
    MAP_OF(size_t) counts = {0};

    for (int prints = 0; prints < 2; prints++) {
        for (size_t i = 0; i < dossier->licences_count; i++) {
            const struct dossier_statement *item = &dossier->licences[i];
            const char *licence = item->value == NULL ? "none is recorded" : item->value;
            size_t *count = REGION_MAP_PUT(scratch, &counts, licence);

            if (prints && *count == 1)
                out_line(output, "  licence", "%s: %s", item->input, licence);
            else if (prints && *count > 1)
                out_line(output, "  licence", "%s and %zu more: %s", item->input, *count - 1,
                         licence);
            *count = prints ? 0 : *count + 1;
        }
    }
    region_close(scratch);
}

static void print_folded_result(struct output *output, struct dossier_result result,
                                bool with_metrics)
{
    result.documents.count = 0;
    print_result(output, result.blocks ? "  failure" : "  result", &result, with_metrics);
}

void dossier_print_folded(struct output *output, const struct dossier *dossier, bool has_table)
{
    print_artifact(output, dossier);
    print_authors(output, dossier);
    if (dossier->base != NULL) print_input(output, "  base", dossier->base);
    print_folded_inputs(output, "  source", &dossier->sources);
    if (dossier->data.count == 0) out_line(output, "  data", "the version names no data set");
    print_folded_inputs(output, "  data", &dossier->data);
    if (dossier->inputs_incomplete != NULL)
        out_line(output, "  note", "%s", dossier->inputs_incomplete);
    out_line(output, "  class", "the data class is %s", dossier->data_class);
    for (size_t i = 0; i < dossier->retractions_count; i++)
        print_retraction(output, dossier->version, &dossier->retractions[i]);
    print_folded_licences(output, dossier);

    if (dossier->results.count == 0) out_line(output, "  result", "no result is recorded");
    for (size_t i = 0; i < dossier->results.count; i++)
        print_folded_result(output, dossier->results.items[i], !has_table);
    for (size_t i = 0; i < dossier->other_results.count; i++)
        if (dossier->other_results.items[i].blocks)
            print_folded_result(output, dossier->other_results.items[i], true);
    print_setbacks(output, &dossier->history);
    dossier_print_limits(output, dossier);
}
