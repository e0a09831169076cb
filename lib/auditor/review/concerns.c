#include "auditor/review/concerns.h"

#include <jansson.h>
#include <string.h>

#include "auditor/diff/diff.h"
#include "auditor/log/cluster.h"
#include "auditor/review/dossier_print.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "output/out.h"

enum { REJECTION_TIMEOUT_MS = 2000 };

static const struct {
    const char *word;
    enum review_severity severity;
} kinds_table[] = {
    [CONCERN_FINDING] = {"finding", REVIEW_DANGER},
    [CONCERN_APPROVAL_STOPPED] = {"approval_stopped", REVIEW_DANGER},
    [CONCERN_INPUT_FINDING] = {"input_finding", REVIEW_DANGER},
    [CONCERN_BLOCKING_RESULT] = {"blocking_result", REVIEW_DANGER},
    [CONCERN_FAILED_EVALUATION] = {"failed_evaluation", REVIEW_DANGER},
    [CONCERN_FAILED_DATA_CHECK] = {"failed_data_check", REVIEW_DANGER},
    [CONCERN_MISSED_THRESHOLD] = {"missed_threshold", REVIEW_DANGER},
    [CONCERN_UNMET_REQUIREMENT] = {"unmet_requirement", REVIEW_WARNING},
    [CONCERN_NAMED_WARNING] = {"named_warning", REVIEW_WARNING},
    [CONCERN_OTHER_MODEL] = {"other_model", REVIEW_WARNING},
    [CONCERN_FILES_UNKNOWN] = {"files_unknown", REVIEW_WARNING},
    [CONCERN_CONTENT_UNKNOWN] = {"content_unknown", REVIEW_WARNING},
    [CONCERN_PICKLE] = {"pickle", REVIEW_DANGER},
    [CONCERN_SETBACKS] = {"setbacks", REVIEW_WARNING},
    [CONCERN_OPEN_QUESTIONS] = {"open_questions", REVIEW_WARNING},
    [CONCERN_PROMPTS_CHANGED] = {"prompts_changed", REVIEW_WARNING},
    [CONCERN_RETRACTED_CLAIMS] = {"retracted_claims", REVIEW_WARNING},
    [CONCERN_INCOMPLETE] = {"incomplete", REVIEW_NOTE},
    [CONCERN_DIFFERENCE] = {"difference", REVIEW_NOTE},
};
_Static_assert(COUNT(kinds_table) <= 32, "a set of kinds has 32 bits");

const char *concern_kind_word(enum review_concern_kind kind)
{
    return kinds_table[kind].word;
}

const char *concern_severity_word(enum review_severity severity)
{
    static const char *const words[] = {
        [REVIEW_NOTE] = "note", [REVIEW_WARNING] = "warning", [REVIEW_DANGER] = "danger"};

    return words[severity];
}

/* A list that is being assembled. */
struct assembly {
    const struct review_request *request;
    struct region *region;
    struct review_concerns list;
};

/* Appends a concern with a printf-style text. The result is valid until the next call. */
#define ADD(assembly, kind, ...)                                                               \
    add_concern(assembly, kind, region_printf((assembly)->region, __VA_ARGS__))

static struct review_concern *add_concern(struct assembly *assembly,
                                          enum review_concern_kind kind, const char *text)
{
    struct review_concerns *list = &assembly->list;
    const struct review_concern concern = {
        .kind = kind, .severity = kinds_table[kind].severity, .text = text};

    REGION_APPEND(assembly->region, list->items, list->count, concern);
    return &list->items[list->count - 1];
}

/* Copies a text into the list's region. Returns NULL for NULL and for "". */
static const char *copy(const struct assembly *assembly, const char *text)
{
    return text_or_null(text) == NULL ? NULL : region_strdup(assembly->region, text);
}

static const char *plural(size_t count)
{
    return count == 1 ? "" : "s";
}

/* ---- stops ---- */

/* Returns the requirement that a finding against the version leaves unmet, or NULL. */
static const struct review_demand *finding_of(const struct review_request *request)
{
    for (size_t i = 0; i < request->demands_count; i++)
        if (review_demand_is_finding(&request->demands[i])) return &request->demands[i];
    return NULL;
}

static void add_stopped_approval(struct assembly *assembly, const struct review_demand *finding)
{
    const struct review_request *request = assembly->request;
    const struct renewal *last = request->last_approval;

    if (last == NULL || last->stopped == NULL) return;
    if (finding != NULL && text_same(last->stopped, finding->lacks)) return;
    ADD(assembly, CONCERN_APPROVAL_STOPPED, "the version %s not run there: %s",
        request->is_past ? "could" : "may", last->stopped);
}

/* The inputs with findings share one concern, unless `finding` is about the only one. */
static void add_inputs(struct assembly *assembly, const struct review_demand *finding)
{
    const struct dossier *facts = assembly->request->facts;
    const struct dossier_inputs *lists[] = {&facts->sources, &facts->data};
    const bool has_base = facts->base != NULL && dossier_input_has_finding(facts->base);
    const struct dossier_input *first = has_base ? facts->base : NULL;
    struct region *region = assembly->region;
    size_t count = has_base;

    for (size_t i = 0; i < COUNT(lists); i++) {
        for (size_t k = 0; k < lists[i]->count; k++) {
            if (!dossier_input_has_finding(&lists[i]->items[k])) continue;
            if (count++ == 0) first = &lists[i]->items[k];
        }
    }
    if (first == NULL) return;
    if (count == 1 && finding != NULL && text_same(finding->facts.subject, first->subject))
        return;
    const char *more = count == 1 ? ""
                                  : region_printf(region, "; %zu more input%s findings",
                                                  count - 1, count == 2 ? " has" : "s have");
    struct review_concern *concern = ADD(assembly, CONCERN_INPUT_FINDING, "the input %s: %s%s",
                                         first->subject, first->state, more);

    concern->subject = copy(assembly, first->subject);
    concern->count = count;
}

static void name_result(const struct assembly *assembly, struct review_concern *concern,
                        const struct dossier_result *result)
{
    concern->subject = copy(assembly, result->version);
    concern->suite = copy(assembly, result->suite);
    concern->event = result->act.event;
}

static void add_blocking_results(struct assembly *assembly,
                                 const struct dossier_results *results)
{
    for (size_t i = 0; i < results->count; i++) {
        const struct dossier_result *result = &results->items[i];

        if (!result->blocks) continue;
        struct review_concern *concern =
            ADD(assembly, CONCERN_BLOCKING_RESULT, "the %s result%s%s of %s blocks an approval",
                result->kind, result->suite == NULL ? "" : " in ",
                result->suite == NULL ? "" : result->suite, OUT_TIME_MS(result->act.time_ms));

        name_result(assembly, concern, result);
    }
}

static void add_stops(struct assembly *assembly)
{
    const struct dossier *facts = assembly->request->facts;
    const struct review_demand *finding = finding_of(assembly->request);

    if (finding != NULL) {
        struct review_concern *concern = ADD(assembly, CONCERN_FINDING, "%s", finding->lacks);

        concern->record = finding->facts.record;
        concern->has_record = concern->record != 0;
    }
    if (facts == NULL) return;
    add_stopped_approval(assembly, finding);
    add_inputs(assembly, finding);
    add_blocking_results(assembly, &facts->results);
    add_blocking_results(assembly, &facts->other_results);
}

/* ---- results and requirements ---- */

/* A failure can represent its suite without blocking, for example because of its recorder. */
static void add_failed_evaluations(struct assembly *assembly)
{
    const struct dossier_results *results = &assembly->request->facts->results;

    for (size_t i = 0; i < results->count; i++) {
        const struct dossier_result *result = &results->items[i];
        const bool has_failed =
            text_same(result->recorded, "failed") || text_same(result->outcome, "failed");

        if (result->suite == NULL || !has_failed || result->blocks) continue;
        struct review_concern *concern =
            ADD(assembly, CONCERN_FAILED_EVALUATION, "%s failed %s",
                result->version == NULL ? "the version" : result->version, result->suite);

        name_result(assembly, concern, result);
    }
}

static void add_failed_checks_of(struct assembly *assembly, const struct dossier_input *data)
{
    for (size_t i = 0; i < data->evidence.count; i++) {
        const struct dossier_attestation *item = &data->evidence.items[i];

        if (item->check == NULL || !item->has_failed) continue;
        struct review_concern *concern =
            ADD(assembly, CONCERN_FAILED_DATA_CHECK,
                "%s recorded that the data set %s failed the check %s", item->act.by,
                text_last_segment(data->subject), item->check);

        concern->subject = copy(assembly, data->subject);
        concern->suite = copy(assembly, item->check);
        concern->event = item->act.event;
    }
}

/* A failed check is no finding, so without a clause in the policy only this reports it. */
static void add_failed_data_checks(struct assembly *assembly)
{
    const struct dossier_inputs *data = &assembly->request->facts->data;

    for (size_t i = 0; i < data->count; i++) add_failed_checks_of(assembly, &data->items[i]);
}

/* An outcome that is unknown here counts as a miss. */
static bool is_missed(const struct tally_metric *metric)
{
    return metric->outcome[0] != '\0' && !text_same(metric->outcome, "met") &&
           !text_same(metric->outcome, REVIEW_NOT_JUDGED);
}

/* A metric has a row for each of its thresholds, but is one concern. */
static bool is_missed_earlier(const struct review_metrics *metrics, size_t at)
{
    const struct tally_metric *metric = &metrics->items[at];

    for (size_t i = 0; i < at; i++) {
        const struct tally_metric *other = &metrics->items[i];

        if (is_missed(other) && text_same(other->suite, metric->suite) &&
            text_same(other->name, metric->name) && text_same(other->group, metric->group))
            return true;
    }
    return false;
}

static void add_missed_thresholds(struct assembly *assembly)
{
    const struct review_metrics *metrics = &assembly->request->metrics;

    for (size_t i = 0; i < metrics->count; i++) {
        const struct tally_metric *metric = &metrics->items[i];

        if (!is_missed(metric) || is_missed_earlier(metrics, i)) continue;
        struct review_concern *concern =
            ADD(assembly, CONCERN_MISSED_THRESHOLD, "%s%s%s of %s does not meet its threshold",
                metric->name, metric->group[0] == '\0' ? "" : " for ", metric->group,
                metric->suite);

        concern->suite = copy(assembly, metric->suite);
        concern->metric = copy(assembly, metric->name);
    }
}

/* Missing votes are the normal state of a request, and a finding is a stop. */
static void add_unmet_requirements(struct assembly *assembly)
{
    const struct review_request *request = assembly->request;

    for (size_t i = 0; i < request->demands_count; i++) {
        const struct review_demand *demand = &request->demands[i];

        if (demand->lacks == NULL) continue;
        if (review_demand_is_of_votes(demand) || review_demand_is_finding(demand)) continue;
        struct review_concern *concern =
            ADD(assembly, CONCERN_UNMET_REQUIREMENT, "%s", demand->lacks);

        concern->requirement = copy(assembly, demand->text);
    }
}

/* ---- what the diff shows, and what it cannot (diff/diff.h) ---- */

/* Return the old path of a version's only tensor file, or NULL if it has no new one. The entry
 * of the new path then shows how the metadata change. */
static const char *replaced_tensor_file(const json_t *files)
{
    JSON_EACH (json_object_get(files, "changes"), file) {
        const char *path = out_text_or_null(json_object_get(file, "metadata"), "compared_with");

        if (path != NULL) return path;
    }
    return NULL;
}

static bool is_replaced(const json_t *file, const char *replaced)
{
    return replaced != NULL && out_is(file, "path", replaced) &&
           out_is(file, "change", "removed");
}

static bool is_content_unseen(const json_t *file)
{
    const bool holds_tensors = json_object_get(file, "metadata") != NULL;

    if (holds_tensors) return false; /* the weights have a statement of their own */
    if (!out_is(file, "renamed_to", "")) return false; /* it is shown under its new path */
    return out_is(diff_shown_content(file), "state", "unknown");
}

/* `part` is a diff or its `runs_on`, and may be NULL. */
static void add_unseen_in(struct assembly *assembly, const json_t *part, const char *whose)
{
    const json_t *files = json_object_get(part, "files");
    const char *replaced = replaced_tensor_file(files);
    size_t count = 0;

    if (out_is(files, "state", "unknown"))
        ADD(assembly, CONCERN_FILES_UNKNOWN, "this review cannot show which files%s change",
            whose);
    JSON_EACH (json_object_get(files, "changes"), file)
        if (is_content_unseen(file) && !is_replaced(file, replaced)) count++;
    if (count == 0) return;
    struct review_concern *concern = ADD(assembly, CONCERN_CONTENT_UNKNOWN,
                                         "this review cannot show what changes in %zu file%s%s",
                                         count, plural(count), whose);

    concern->count = count;
    /* If no other version is in use, a binary or long file hides no change. */
    if (assembly->request->active == NULL) concern->severity = REVIEW_NOTE;
}

static void add_unseen(struct assembly *assembly)
{
    const json_t *diff = assembly->request->diff;

    add_unseen_in(assembly, diff, "");
    add_unseen_in(assembly, json_object_get(diff, "runs_on"), " of the source");
}

/* Does a key such as "chat_template" change in this CONTENT or METADATA? */
static bool changes_prompt_key(const json_t *content)
{
    JSON_EACH (json_object_get(content, "keys"), change) {
        const char *key = out_text_in(change, "key");

        if (strstr(key, "template") != NULL || strstr(key, "prompt") != NULL) return true;
    }
    return false;
}

/* Can the changes to this file of a model folder affect the prompts? Only files that are known
 * to hold none are exempt. */
static bool may_change_prompts(const json_t *file)
{
    const json_t *metadata = json_object_get(file, "metadata");

    if (metadata != NULL)
        return out_is(metadata, "state", "unknown") || changes_prompt_key(metadata);
    if (out_is(file, "path", "adapter_config.json"))
        return changes_prompt_key(diff_shown_content(file));
    return !out_is(file, "path", "README.md");
}

static void add_prompt_changes(struct assembly *assembly)
{
    const struct review_request *request = assembly->request;
    const json_t *files = json_object_get(request->diff, "files");
    const char *replaced = replaced_tensor_file(files);
    const bool compares_prompts = json_object_get(request->diff, "runs_on") != NULL;

    if (compares_prompts && !out_is(files, "state", "same")) {
        ADD(assembly, CONCERN_PROMPTS_CHANGED, "the prompts are new or have changed");
        return;
    }
    if (request->active == NULL) return;
    JSON_EACH (json_object_get(files, "changes"), file) {
        if (!may_change_prompts(file) || is_replaced(file, replaced)) continue;
        const char *path = out_text_in(file, "path");
        struct review_concern *concern =
            ADD(assembly, CONCERN_PROMPTS_CHANGED, "%s is %s, which may change the prompts",
                path, out_text_in(file, "change"));

        concern->file = copy(assembly, path);
    }
}

/* ---- warnings and notes ---- */

static void add_named_warnings(struct assembly *assembly)
{
    const struct review_request *request = assembly->request;

    for (size_t i = 0; i < request->warnings_count; i++) {
        const struct review_warning *warning = &request->warnings[i];
        struct review_concern *concern =
            ADD(assembly, CONCERN_NAMED_WARNING, "%s", warning->text);

        concern->type = region_strdup(assembly->region, warning->type);
        concern->suite = copy(assembly, warning->suite);
        concern->has_record = warning->has_index;
        concern->record = warning->index;
        if (warning->cause == NULL) continue;
        concern->subject = copy(assembly, warning->cause->subject);
        concern->suite = copy(assembly, warning->cause->suite);
        concern->has_record = warning->cause->record != 0;
        concern->record = warning->cause->record;
    }
}

static void add_other_models(struct assembly *assembly)
{
    const struct dossier_results *results = &assembly->request->facts->results;

    for (size_t i = 0; i < results->count; i++) {
        const struct dossier_result *result = &results->items[i];

        if (!result->may_be_other_model) continue;
        struct review_concern *concern =
            ADD(assembly, CONCERN_OTHER_MODEL, "the result of %s may be about another model",
                result->suite);

        name_result(assembly, concern, result);
    }
}

static void add_setbacks(struct assembly *assembly)
{
    const size_t count = assembly->request->facts->history.setbacks_count;

    if (count == 0) return;
    struct review_concern *concern =
        ADD(assembly, CONCERN_SETBACKS, "the review lists %zu earlier decision%s against it",
            count, plural(count));

    concern->count = count;
}

static void add_open_questions(struct assembly *assembly)
{
    const size_t count = assembly->request->discussion.unanswered;

    if (count == 0) return;
    struct review_concern *concern =
        ADD(assembly, CONCERN_OPEN_QUESTIONS, "%zu %s no answer yet", count,
            count == 1 ? "question has" : "questions have");

    concern->count = count;
}

static void add_retractions(struct assembly *assembly)
{
    const struct dossier *facts = assembly->request->facts;

    for (size_t i = 0; i < facts->retractions_count; i++) {
        const struct dossier_retraction *retraction = &facts->retractions[i];

        if (retraction->is_void) continue;
        struct review_concern *concern = ADD(
            assembly, CONCERN_RETRACTED_CLAIMS,
            "the claims of %s about content of %s were retracted (record %llu)",
            retraction->subject, retraction->content_of, (unsigned long long)retraction->index);

        concern->subject = copy(assembly, retraction->subject);
        concern->has_record = true;
        concern->record = retraction->index;
    }
}

static void add_notes(struct assembly *assembly)
{
    const struct dossier_texts *limits = &assembly->request->facts->limits;
    const struct review_active *active = assembly->request->active;

    for (size_t i = 0; i < limits->count; i++)
        ADD(assembly, CONCERN_INCOMPLETE, "%s", limits->items[i]);
    for (size_t i = 0; active != NULL && i < active->changes.count; i++) {
        struct review_concern *concern =
            ADD(assembly, CONCERN_DIFFERENCE, "compared with %s: %s", active->facts->version,
                active->changes.items[i]);

        concern->subject = copy(assembly, active->facts->version);
    }
}

static void add_pickle(struct assembly *assembly)
{
    if (assembly->request->facts->has_pickle)
        ADD(assembly, CONCERN_PICKLE, "a file can run code when it is loaded");
}

/* ---- the list ---- */

struct review_concerns concerns_of(const struct review_request *request, struct region *region)
{
    static const struct {
        void (*add)(struct assembly *assembly);
        bool needs_facts;
    } steps[] = {
        {add_stops, false},
        {add_failed_evaluations, true},
        {add_failed_data_checks, true},
        {add_missed_thresholds, false},
        {add_unmet_requirements, false},
        {add_named_warnings, false},
        {add_other_models, true},
        {add_unseen, true},
        {add_pickle, true},
        {add_setbacks, true},
        {add_open_questions, false},
        {add_prompt_changes, true},
        {add_retractions, true},
        {add_notes, true},
    };
    struct assembly assembly = {.request = request, .region = region};

    for (size_t i = 0; i < COUNT(steps); i++)
        if (request->facts != NULL || !steps[i].needs_facts) steps[i].add(&assembly);
    return assembly.list;
}

static void add_line(const struct review_concern *concern, struct dossier_texts *lines,
                     struct region *region)
{
    if (concern->type == NULL)
        dossier_texts_add(lines, region, "%s", concern->text);
    else
        dossier_texts_add(lines, region, "%s: %s", concern->type, concern->text);
}

static void add_lines(const struct review_concerns *concerns, uint32_t kinds,
                      struct dossier_texts *lines, struct region *region)
{
    for (size_t i = 0; i < concerns->count; i++)
        if ((kinds & CONCERN_BIT(concerns->items[i].kind)) != 0)
            add_line(&concerns->items[i], lines, region);
}

struct dossier_texts concerns_lines(const struct review_concerns *concerns, uint32_t kinds,
                                    struct region *region)
{
    struct dossier_texts lines = {0};

    add_lines(concerns, kinds, &lines, region);
    return lines;
}

struct concerns_summary concerns_summarise(const struct review_request *request,
                                           struct region *region)
{
    /* These kinds decide for which versions of a list `tally approve` does not vote. */
    const uint32_t holding = CONCERNS_WARNINGS | CONCERNS_UNSEEN |
                             CONCERN_BIT(CONCERN_OPEN_QUESTIONS) |
                             CONCERN_BIT(CONCERN_PROMPTS_CHANGED);
    const uint32_t shown = holding | CONCERN_BIT(CONCERN_PICKLE) |
                           CONCERN_BIT(CONCERN_FAILED_DATA_CHECK) |
                           CONCERN_BIT(CONCERN_RETRACTED_CLAIMS) |
                           CONCERN_BIT(CONCERN_INCOMPLETE) | CONCERN_BIT(CONCERN_DIFFERENCE);
    const struct review_concerns concerns = concerns_of(request, region);
    struct concerns_summary summary = {0};

    ASSERT(request->facts != NULL);
    for (size_t i = 0; i < concerns.count; i++) {
        const struct review_concern *concern = &concerns.items[i];
        const uint32_t kind = CONCERN_BIT(concern->kind);

        if ((kind & holding) != 0 && concern->severity != REVIEW_NOTE)
            add_line(concern, &summary.warnings, region);
        else if ((kind & shown) != 0)
            add_line(concern, &summary.remarks, region);
    }
    return summary;
}

/* ---- at the moment of a vote or a promotion ---- */

static void add_open_question(const struct review_message *question, struct dossier_texts *list,
                              struct region *region)
{
    const struct document_view *comment = question->comment;
    const char *sentence =
        region_printf(region, "the question of %s in record %llu has no answer yet",
                      question->act.by, (unsigned long long)question->index);

    if (comment == NULL || text_or_null(comment->text) == NULL)
        dossier_texts_add(list, region, "%s", sentence);
    else
        dossier_texts_add(list, region, "%s: %s", sentence, comment->text);
}

static void add_request(const struct review_request *request, struct dossier_texts *list,
                        struct region *region)
{
    const struct review_discussion *discussion = &request->discussion;
    const struct review_concerns concerns = concerns_of(request, region);
    const uint32_t kinds = CONCERNS_WARNINGS | CONCERN_BIT(CONCERN_PICKLE) |
                           CONCERN_BIT(CONCERN_RETRACTED_CLAIMS) |
                           CONCERN_BIT(CONCERN_INCOMPLETE);

    add_lines(&concerns, kinds, list, region);
    for (size_t i = 0; i < discussion->count; i++)
        if (discussion->items[i].kind == REVIEW_OPEN_QUESTION)
            add_open_question(&discussion->items[i], list, region);
}

struct dossier_texts concerns_unknown(const char *cause, struct region *region)
{
    struct dossier_texts list = {0};

    dossier_texts_add(&list, region, "cannot read the warnings and the open questions: %s",
                      cause);
    return list;
}

/* A rejection is a stop, so it waits for no search and no document, and briefly for a node. */
static struct dossier_texts at_rejection(struct tally_client *client, const struct event *event,
                                         struct region *region)
{
    const struct cluster cluster = cluster_of(client);
    const struct client_terms terms = cluster_terms(cluster);
    const struct review_query query = {.version = event->subject, .without_facts = true};
    struct tally_diag diag = {"out of memory"};
    struct dossier_texts list = {0};
    struct review *review = NULL;

    if (terms.timeout_ms > REJECTION_TIMEOUT_MS)
        cluster_set_terms(cluster, (struct client_terms){REJECTION_TIMEOUT_MS, terms.fresh});
    const enum tally_err err = review_read(client, &query, &review, &diag);

    cluster_set_terms(cluster, terms);
    if (err != TALLY_OK) return concerns_unknown(diag.text, region);

    /* The event names its request, but no environment. */
    for (size_t i = 0; i < review->requests_count; i++) {
        const struct review_request *request = &review->requests[i];

        if (hash_equal(&request->heading.act.event, &event->transition.request))
            add_request(request, &list, region);
    }
    review_close(review);
    return list;
}

/* `query` chooses the document store. */
static struct dossier_texts read_now(struct tally_client *client, const struct event *event,
                                     struct review_query query, struct region *region)
{
    if (event->type == EVENT_APPROVAL_REJECTED) return at_rejection(client, event, region);
    query.version = event->subject;
    query.environment = event->environment;
    query.unrequested = true;
    query.only_concerns = true;
    struct tally_diag diag = {"out of memory"};
    struct dossier_texts list = {0};
    struct review *review = NULL;
    enum tally_err err = review_read(client, &query, &review, &diag);

    /* The document store may be at fault, and most warnings do not need it. */
    if (err != TALLY_OK && err != TALLY_E_TIMEOUT) {
        dossier_texts_add(&list, region, "the warnings may be incomplete: %s", diag.text);
        query.with_documents = false;
        err = review_read(client, &query, &review, &diag);
    }
    if (err != TALLY_OK) return concerns_unknown(diag.text, region);
    for (size_t i = 0; i < review->requests_count; i++)
        add_request(&review->requests[i], &list, region);
    review_close(review);
    return list;
}

bool concerns_apply(const struct event *event)
{
    return event->type == EVENT_APPROVAL_GRANTED || event->type == EVENT_APPROVAL_REJECTED ||
           event->type == EVENT_STAGE_TRANSITIONED;
}

struct dossier_texts concerns_now(struct tally_client *client, const struct event *event,
                                  const char *documents, struct documents_client *remote,
                                  struct region *region)
{
    const struct review_query query = {
        .with_documents = true, .documents = documents, .documents_client = remote};

    return read_now(client, event, query, region);
}

struct dossier_texts concerns_now_in(struct tally_client *client, const struct event *event,
                                     const struct documents *store, struct region *region)
{
    const struct review_query query = {.with_documents = store != NULL, .store = store};

    return read_now(client, event, query, region);
}
