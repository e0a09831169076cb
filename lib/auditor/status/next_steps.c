/* Each cause, such as a warning, has a set of named values: those of the version, and those of
 * the record that the cause names. The values select the steps of the cause's row, and fill
 * their commands. Every cause gets at least one step. */
#include "auditor/status/next_steps.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/status/nearness.h"
#include "auditor/status/remedies.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "client/read/demands.h"
#include "client/read/search.h"
#include "client/read/validity.h"
#include "crypto/hash.h"
#include "formats/event/event_values.h"
#include "formats/event/feature.h"
#include "formats/event/level.h"
#include "formats/event/outcome.h"
#include "governance/policy/policy_words.h"
#include "output/out.h"

enum { COMMAND_SIZE = 2048, VALUES_MAX = 32 };

struct plan {
    const struct next_steps_query *query;
    struct catalog_state state; /* zeros for a cause without an environment */
    const struct tally_answer *answer;
    struct next_steps *steps;
    /* The next stage of a new approval, with its values; NULL until a cause needs it. */
    const char *stage;
    json_t *stage_values;
};

struct cause {
    const char *word;
    uint64_t index;      /* of its record; 0: it has none */
    const char *place;   /* the endpoint or alias that it is about, or NULL */
    const char *runs_on; /* the version through which it reaches an application, or NULL */
};

/* ---- commands ---- */

static void put_quoted(struct text *text, const char *value)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/";

    if (value[0] != '\0' && value[strspn(value, plain)] == '\0') {
        text_put(text, "%s", value);
        return;
    }
    text_put(text, "'");
    for (; *value != '\0'; value++) {
        if (*value == '\'')
            text_put(text, "'\\''");
        else
            text_put(text, "%c", *value);
    }
    text_put(text, "'");
}

const char *next_steps_fill(const char *command, const json_t *values, struct region *region)
{
    char line[COMMAND_SIZE];
    struct text text = text_begin(line, sizeof line);

    for (const char *word = command; *word != '\0'; word += strspn(word, " ")) {
        const size_t size = strcspn(word, " "), fixed = strcspn(word, " {");
        const json_t *value =
            fixed < size ? json_object_getn(values, word + fixed + 1, size - fixed - 2) : NULL;

        if (fixed == size || value != NULL)
            text_put(&text, "%s%.*s", word == command ? "" : " ", (int)fixed, word);
        if (value != NULL) put_quoted(&text, json_string_value(value));
        word += size;
    }
    return region_strdup(region, line);
}

/* ---- values ---- */

/* A short name that begins with a hyphen would be read as an option. */
static void set_version(json_t *values, const char *name, const char *subject)
{
    if (event_subject_kind(subject, NULL) != SUBJECT_VERSION) return;
    if (text_begins(subject, "model/-"))
        out_set_text(values, name, subject);
    else
        out_putf(values, name, "%.*s%s", CATALOG_SHORT(subject));
}

/* Returns the values that every cause has, or NULL without memory. */
static json_t *values_of(const struct plan *plan)
{
    const char *version = plan->query->version;
    json_t *values = json_pack("{s:s, s:s*}", "version_subject", version, "environment",
                               plan->state.environment);

    set_version(values, "version", version);
    out_putf(values, "model", "%s%.*s%.0s", text_begins(version, "model/-") ? "model/" : "",
             CATALOG_SHORT(version));
    if (plan->answer != NULL)
        out_set_text(values, "root", OUT_HEX(plan->answer->check.manifest_root));
    if (plan->query->is_archived) return values;
    out_set_text(values, "active", "yes");
    if (plan->answer != NULL && plan->answer->recipe != NULL)
        out_set_text(values, "recipe", text_last_segment(plan->answer->recipe));
    return values;
}

static void set_type(json_t *values, enum event_type type)
{
    out_set_text(values, event_type_name(type), "yes");
}

/* An attestation passes only if it is verified and compared with the files. */
static void set_attestation(json_t *values, const char *kind, bool is_signed)
{
    char option[LIMIT_NAME_SIZE + 1];

    if (is_signed) {
        out_set_text(values, "public_key", "PEM");
        out_set_text(values, "dir", "DIR");
    }
    if (text_word_in("oms in_toto slsa", kind, strlen(kind))) return; /* the file tells */
    (void)snprintf(option, sizeof option, "%s", kind);
    for (char *at = option; (at = strchr(at, '_')) != NULL;) *at = '-';
    out_set_text(values, "document", option);
}

/* A test is repeated with the options of its earlier result. The report of a known tool
 * identifies the tests and counts the samples. */
static void set_repetition(json_t *values, const struct event *event)
{
    const bool has_report = !hash_is_zero(&event->judged.report_digest);

    if (has_report) {
        out_set_text(values, "report", "REPORT");
        (void)json_object_del(values, "metrics");
    }
    if (has_report && !out_is(values, "tool", ""))
        (void)json_object_del(values, "samples");
    else
        out_set_text(values, "tests", "TESTS");
    if (event_ref(event, REL_TESTED_ON) != NULL) out_set_text(values, "tested_on", "DATASET");
    out_set_text(values, "result", "RESULT");
}

static enum tally_err set_payload(json_t *values, const struct event *event,
                                  struct arena *arena)
{
    struct event_value fields[VALUES_MAX];
    uint32_t count = 0;
    const enum tally_err err = event_values(event->bytes, arena, fields, VALUES_MAX, &count);

    for (uint32_t i = 0; i < count; i++) {
        const char *name = fields[i].name;

        if (text_word_in("category suite kind tool verdict", name, strlen(name)))
            out_set_text(values, name, fields[i].text);
        if (strcmp(name, "samples") == 0 && fields[i].number > 0)
            out_set_text(values, name, "N");
    }
    if (event->metrics.count > 0) out_set_text(values, "metrics", "METRICS");
    if (event->type == EVENT_EVALUATION_RECORDED) set_repetition(values, event);
    if (event->type == EVENT_ATTESTATION_ATTACHED)
        set_attestation(values, out_text_in(values, "kind"),
                        !out_is(values, "verdict", "unsigned"));
    if (event->type == EVENT_MONITORING_REPORTED)
        out_set_text(values, "root", OUT_HEX(event->monitoring.manifest_root.bytes));
    return err;
}

static enum tally_err set_record(const struct next_steps_query *query, uint64_t index,
                                 json_t *values)
{
    struct history found = {0};

    if (index == 0) {
        out_set_text(values, "no_record", "yes");
        return TALLY_OK;
    }
    const enum tally_err err =
        search_add_record(query->cluster, index, query->arena, &found, query->diag);

    if (err != TALLY_OK || found.count == 0) return err;
    const struct event *event = &found.events[0].event;

    set_type(values, event->type);
    if (event_sets_base_status(event, STATUS_QUARANTINED))
        out_set_text(values, "base_quarantine", "yes");
    out_putf(values, "record", "%" PRIu64, index);
    out_set_text(values, "hash", OUT_HEX(event->hash.bytes));
    out_set_text(values, "subject", event->subject);
    out_set_text(values, "name", text_last_segment(event->subject));
    set_version(values, "subject_version", event->subject);
    return set_payload(values, event, query->arena);
}

/* ---- the stage of a new approval ---- */

static void set_needed_result(json_t *values, const struct policy_evidence_need *need)
{
    const char *kind = policy_word_text(POLICY_WORD_EVIDENCE, need->kind);

    if (need->kind == POLICY_EVIDENCE_RISK) {
        set_type(values, EVENT_RISK_ASSESSED);
        return;
    }
    if (need->kind > POLICY_EVIDENCE_RISK) {
        set_type(values, EVENT_ATTESTATION_ATTACHED);
        set_attestation(values, kind, need->at_least == POLICY_VERDICT_PASSED);
        return;
    }
    set_type(values, EVENT_EVALUATION_RECORDED);
    out_set_text(values, "category", kind);
    out_set_text(values, "suite", text_or_null(need->suite) != NULL ? need->suite : "SUITE");
    out_set_text(values, "tests", "TESTS");
    out_set_text(values, "result", "RESULT");
    if (need->thresholds.count > 0) out_set_text(values, "metrics", "METRICS");
    if (thresholds_min_samples(&need->thresholds) > 0) out_set_text(values, "samples", "N");
    if (need->test_data != 0) out_set_text(values, "tested_on", "DATASET");
}

static const char *stage_of_request(const struct catalog_state *state)
{
    if (!catalog_has_open_request(state)) return "needs_request";
    if (state->request.approvals_missing > 0) return "needs_vote";
    return state->request.is_unmet ? "needs_more" : "needs_promotion";
}

static enum tally_err choose_stage(struct plan *plan, const struct demands *demands)
{
    const struct next_steps_query *query = plan->query;
    uint32_t level = LEVEL_NEWEST;
    const enum tally_err err =
        demands->was_promoted ? cluster_level(query->cluster, &level, query->diag) : TALLY_OK;
    const bool renewable = level_has(level, FEATURE_APPROVAL_RENEWAL);
    const char *command = renewable ? demands->command : "cluster upgrade";

    if (err != TALLY_OK) return err;
    if (renewable && demands->has_finding) {
        plan->stage = "outside_finding";
        return set_record(query, demands->finding_index, plan->stage_values);
    }
    if (renewable && demands->evidence != NULL) {
        plan->stage = "needs_result";
        set_needed_result(plan->stage_values, demands->evidence);
    } else if (command != NULL) {
        const char *space = strchr(command, ' ');

        plan->stage = "needs_command";
        out_putf(plan->stage_values, "command", "%.*s", (int)strcspn(command, " "), command);
        if (space != NULL) out_set_text(plan->stage_values, "subcommand", space + 1);
    } else {
        plan->stage = stage_of_request(&plan->state);
    }
    return TALLY_OK;
}

static enum tally_err find_stage(struct plan *plan)
{
    const struct next_steps_query *query = plan->query;
    const struct tally_approvals_query asked = {query->version,
                                                .environment = plan->state.environment};
    struct demands demands;

    if (plan->stage != NULL) return TALLY_OK;
    plan->stage_values = values_of(plan);
    if (plan->stage_values == NULL) return TALLY_E_NO_MEMORY;
    if (query->is_archived) {
        plan->stage = "model_archived";
        return TALLY_OK;
    }
    const enum tally_err err = demands_read(query->cluster, &asked, query->policy, query->arena,
                                            &demands, query->diag);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < demands.unmet_count; i++)
        REGION_APPEND(query->region, plan->steps->needs, plan->steps->needs_count,
                      region_strdup(query->region, demands.unmet[i].text));
    return choose_stage(plan, &demands);
}

/* ---- causes ---- */

static bool has_cause(const struct next_steps *steps, const char *cause)
{
    for (size_t i = 0; i < steps->count; i++)
        if (text_same(steps->items[i].cause, cause)) return true;
    return false;
}

static bool has_step(const struct next_steps *steps, const struct next_step *step)
{
    for (size_t i = 0; i < steps->count; i++) {
        const struct next_step *other = &steps->items[i];

        if (!text_same(other->cause, step->cause) || other->index != step->index) continue;
        if (other->is_alternative != step->is_alternative) continue;
        if (text_same(other->command, step->command) &&
            text_same(other->purpose, step->purpose))
            return true;
    }
    return false;
}

/* Adds the steps of a row that apply, and increases *count by their number. */
static void add_steps(const struct plan *plan, const struct cause *cause, const char *row_name,
                      const json_t *values, uint32_t *count)
{
    const struct remedy_row *row = remedies_find(row_name);
    struct region *region = plan->query->region;

    for (size_t i = 0; row != NULL && i < REMEDY_STEPS_MAX && row->steps[i] != NULL; i++) {
        const struct remedy_step *step = row->steps[i];

        if (step->needs != NULL && json_object_get(values, step->needs) == NULL) continue;
        const struct next_step item = {
            .cause = region_strdup(region, cause->word),
            .index = cause->index,
            .command = next_steps_fill(step->command, values, region),
            .purpose = step->purpose,
            .is_alternative = *count > 0,
        };

        ++*count;
        if (has_step(plan->steps, &item)) continue; /* for another replica */
        REGION_APPEND(region, plan->steps->items, plan->steps->count, item);
    }
}

static bool ends_by_approval(const char *word)
{
    const struct remedy_row *row = remedies_find(word);

    return row != NULL && row->by_approval;
}

static enum tally_err add_cause(struct plan *plan, struct cause cause)
{
    const bool by_approval = ends_by_approval(cause.word);
    json_t *values = values_of(plan);
    uint32_t count = 0;

    if (values == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = by_approval ? find_stage(plan) : TALLY_OK;

    /* The rollback of a warning may be too old for an override. */
    if (err == TALLY_OK && (!by_approval || plan->answer->check.answer == TALLY_E_BLOCKED))
        err = set_record(plan->query, cause.index, values);
    out_set_text(values, "place", cause.place);
    if (cause.runs_on != NULL) set_version(values, "runs_on", cause.runs_on);
    if (err == TALLY_OK) {
        if (by_approval) add_steps(plan, &cause, plan->stage, plan->stage_values, &count);
        add_steps(plan, &cause, cause.word, values, &count);
        if (count == 0) add_steps(plan, &cause, "unspecified", values, &count);
    }
    json_decref(values);
    return err;
}

/* Even a yes can have such a place, because a rollback can stop a version at one endpoint. */
static enum tally_err add_refused_places(struct plan *plan)
{
    for (size_t i = 0; i < plan->state.serving_count; i++) {
        const struct catalog_serving *serving = &plan->state.serving[i];
        const struct cause cause = {.word = tally_serving_how_name(serving->how),
                                    .place = text_last_segment(serving->at)};

        if (!serving->may_run) TRY(add_cause(plan, cause));
    }
    return TALLY_OK;
}

/* A stopped version is first taken out of service. One that only lacks an approval may get it
 * instead. */
static enum tally_err add_refusal(struct plan *plan)
{
    const struct tally_answer *answer = plan->answer;
    const struct cause reason = {answer->reason, .index = answer->cause.record};
    const bool approvable = answer->check.answer == TALLY_E_NOT_APPROVED &&
                            ends_by_approval(reason.word) && !plan->query->is_archived;

    if (approvable) TRY(add_cause(plan, reason));
    TRY(add_refused_places(plan));
    return approvable ? TALLY_OK : add_cause(plan, reason);
}

/* A yes can also end with the grace period of withdrawn data, which no renewal extends. */
static enum tally_err add_expiry(struct plan *plan)
{
    const struct next_steps_query *query = plan->query;
    const uint64_t end_ms = plan->answer->valid_until_ms;
    const uint64_t now_ms = plan->answer->as_of_ms; /* by the node's clock */
    struct validity_list approvals = {.count = 0};
    enum tally_err err = TALLY_OK;

    if (end_ms == 0 ||
        now_ms < nearness_begins_ms(plan->answer->check.time_ms, end_ms, NEARNESS_MS_MAX))
        return TALLY_OK;
    if (has_cause(plan->steps, "data_withdrawal"))
        err = validity_read(query->cluster, EVENT_STAGE_TRANSITIONED, query->version,
                            query->arena, &approvals, query->diag);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < approvals.count; i++)
        if (approvals.items[i].deadline.kind == DEADLINE_GRACE &&
            strcmp(approvals.items[i].record.event.environment, plan->state.environment) == 0)
            return TALLY_OK;
    return add_cause(plan, (struct cause){.word = "expiring"});
}

static enum tally_err add_yes(struct plan *plan)
{
    const struct tally_answer *answer = plan->answer;
    enum tally_err err = add_refused_places(plan);

    for (size_t i = 0; i < answer->warnings_count && err == TALLY_OK; i++) {
        const struct tally_cause *warning = &answer->warning_causes[i];

        err = add_cause(plan, (struct cause){warning->kind, .index = warning->record,
                                             .runs_on = text_or_null(warning->runs_on)});
    }
    if (err == TALLY_OK) err = add_expiry(plan);
    if (err != TALLY_OK || plan->stage != NULL || plan->query->is_archived) return err;
    if (!catalog_has_open_request(&plan->state)) return TALLY_OK;
    return add_cause(plan, (struct cause){.word = "requested"});
}

enum tally_err next_steps_find(const struct next_steps_query *query,
                               const struct catalog_state *state,
                               const struct tally_answer *answer, struct next_steps *ret_steps)
{
    struct plan plan = {.query = query, .state = *state, .answer = answer, .steps = ret_steps};

    *ret_steps = (struct next_steps){0};
    const enum tally_err err =
        answer->check.answer == TALLY_OK ? add_yes(&plan) : add_refusal(&plan);

    json_decref(plan.stage_values);
    return err;
}

enum tally_err next_steps_of_cause(const struct next_steps_query *query, const char *cause,
                                   struct next_steps *ret_steps)
{
    struct plan plan = {.query = query, .steps = ret_steps};

    *ret_steps = (struct next_steps){0};
    return add_cause(&plan, (struct cause){.word = cause});
}

/* ---- output ---- */

void next_steps_print(struct output *output, const struct next_steps *steps)
{
    for (size_t i = 0; i < steps->needs_count; i++)
        out_line(output, "  needs", "%s", steps->needs[i]);
    for (size_t i = 0; i < steps->count; i++) {
        const struct next_step *step = &steps->items[i];

        out_line(output, step->is_alternative ? "  or" : "  next", "%s", step->command);
        out_line(output, "", "  %s [%s]", step->purpose, step->cause);
    }
}

static json_t *step_json(const struct next_step *step)
{
    json_t *object = json_object();

    out_put(object, "cause", json_string(step->cause));
    if (step->index != 0) out_put(object, "index", out_json_number(step->index));
    out_put(object, "command", json_string(step->command));
    out_put(object, "purpose", json_string(step->purpose));
    out_put(object, "alternative", json_boolean(step->is_alternative));
    return object;
}

void next_steps_put_json(json_t *object, const struct next_steps *steps)
{
    if (steps->needs_count > 0)
        out_put(object, "needs", out_json_texts(steps->needs, steps->needs_count));
    for (size_t i = 0; i < steps->count; i++)
        out_append(object, "steps", step_json(&steps->items[i]));
}
