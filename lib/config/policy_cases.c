/* Reads the test cases of a policy, and turns each into the view that the policy decides on
 * (policy_cases.h).
 *
 * The file is first read into raw structs. A case or a template then inherits each absent key
 * from the template that it names, which must come earlier, so inheritance has no cycles.
 * Every case is decided at the same fixed time, and ages are subtracted from it, so a result
 * never depends on the clock. */
#include "config/policy_cases.h"

#include <stddef.h>
#include <string.h>

#include "base/text/duration.h"
#include "base/text/text.h"
#include "config/metrics_yaml.h"
#include "config/policy_yaml.h"
#include "formats/event/event_types.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_inputs.h"

/* ---- the tables of the file ------------------------------------------------------------ */

struct raw_person {
    struct config_location location;
    struct config_text id, kind, unit, site;
    struct config_texts roles;
    struct config_number active;
};

struct raw_approval {
    struct config_location location;
    struct config_text by, meaning, age;
    struct config_number stale;
};

struct raw_result {
    struct config_location location;
    struct config_text kind, suite, verdict, age, by;
    struct config_text tested_on;
    struct config_number retracted, index, samples;
    struct config_maps metrics;
};

struct raw_licence {
    struct config_location location;
    struct config_text input, licence;
};

struct raw_input {
    struct config_location location;
    struct config_text subject, kind, check, verdict, by;
};

struct raw_field {
    struct config_location location;
    struct config_text name, text;
    struct config_number number;
};

/* A case, or a template, which has the key `template` instead of `case`. */
struct raw_case {
    struct config_location location;
    struct config_text name, from, event, subject, environment, tier, kind, data_class, actor;
    struct config_text base, data, breakglass, requested, expect, environment_kind, valid_for;
    struct config_texts unknown, requesters, authors, evaluators, deployers, owners, states,
        incidents, failed;
    struct config_maps recipe; /* the approvals of the recipe that the event names */
    struct config_maps approvals, more_approvals, results, more_results, fields;
    struct config_text report_kind;
    struct config_maps report_metrics;
    struct config_number report_samples;
    struct config_number breach;
    struct config_maps licences, results_in_use, inputs;
};

struct raw_cases {
    struct config_location location;
    struct config_maps persons, templates, cases;
};

enum { CASE_NAME_SIZE = 200, FAILED_MAX = 64, LICENCE_SIZE = 256, INPUT_ROWS_MAX = 64 };

static const struct config_field person_fields[] = {
    POLICY_YAML_TEXT("id", struct raw_person, id, true),
    POLICY_YAML_WORD("kind", struct raw_person, kind, ACTOR, false),
    POLICY_YAML_TEXT("unit", struct raw_person, unit, false),
    POLICY_YAML_TEXT("site", struct raw_person, site, false),
    POLICY_YAML_TEXTS("roles", struct raw_person, roles, POLICY_NAMES_MAX, false),
    POLICY_YAML_BOOL("active", struct raw_person, active),
};
static const struct config_table person_table = CONFIG_TABLE(person_fields, struct raw_person);

static const struct config_field approval_fields[] = {
    POLICY_YAML_TEXT("by", struct raw_approval, by, true),
    POLICY_YAML_WORD("meaning", struct raw_approval, meaning, MEANING, false),
    POLICY_YAML_TEXT("age", struct raw_approval, age, false),
    POLICY_YAML_BOOL("stale", struct raw_approval, stale),
};
static const struct config_table approval_table =
    CONFIG_TABLE(approval_fields, struct raw_approval);

static const char *const test_data_words[] = {"training_data", "other_data", NULL};
static const char *const result_verdicts[] = {"failed", "inconclusive", "passed", "measured",
                                              NULL};
static const struct config_field result_fields[] = {
    POLICY_YAML_WORD("kind", struct raw_result, kind, EVIDENCE, true),
    POLICY_YAML_TEXT("suite", struct raw_result, suite, false),
    CONFIG_KEY("verdict", struct raw_result, verdict, CHOICE, .choices = result_verdicts),
    POLICY_YAML_MAPS("metrics", struct raw_result, metrics, metrics_yaml_metric_table,
                     LIMIT_REPEATED, false),
    POLICY_YAML_NUMBER("samples", struct raw_result, samples, 0, UINT32_MAX, false),
    POLICY_YAML_TEXT("age", struct raw_result, age, false),
    POLICY_YAML_TEXT("by", struct raw_result, by, false),
    CONFIG_KEY("tested_on", struct raw_result, tested_on, CHOICE, .choices = test_data_words),
    POLICY_YAML_BOOL("retracted", struct raw_result, retracted),
    POLICY_YAML_NUMBER("index", struct raw_result, index, 0, UINT32_MAX, false),
};
static const struct config_table result_table = CONFIG_TABLE(result_fields, struct raw_result);

static const struct config_field licence_fields[] = {
    CONFIG_KEY("input", struct raw_licence, input, TEXT, .required = true, .min = 1,
               .max = LIMIT_SUBJECT_SIZE),
    CONFIG_KEY("licence", struct raw_licence, licence, TEXT, .min = 1, .max = LICENCE_SIZE),
};
static const struct config_table licence_table =
    CONFIG_TABLE(licence_fields, struct raw_licence);

static const struct config_field input_fields[] = {
    CONFIG_KEY("subject", struct raw_input, subject, TEXT, .required = true, .min = 1,
               .max = LIMIT_SUBJECT_SIZE),
    POLICY_YAML_WORD("kind", struct raw_input, kind, ATTESTATION, false),
    POLICY_YAML_TEXT("check", struct raw_input, check, false),
    POLICY_YAML_WORD("verdict", struct raw_input, verdict, VERDICT, false),
    POLICY_YAML_TEXT("by", struct raw_input, by, false),
};
static const struct config_table input_table = CONFIG_TABLE(input_fields, struct raw_input);

static const struct config_field field_fields[] = {
    POLICY_YAML_TEXT("name", struct raw_field, name, true),
    POLICY_YAML_TEXT("text", struct raw_field, text, false),
    POLICY_YAML_NUMBER("number", struct raw_field, number, 0, UINT32_MAX, false),
};
static const struct config_table field_table = CONFIG_TABLE(field_fields, struct raw_field);

static const char *const reviews[] = {"unreviewed", "none", NULL};
static const char *const verdicts[] = {"allowed", "denied", NULL};
static const char *const environment_kinds[] = {"development", "test", "staging", "production",
                                                NULL};

#define CASE_NAME(word)                                                                        \
    CONFIG_KEY(word, struct raw_case, name, TEXT, .required = true, .min = 1,                  \
               .max = CASE_NAME_SIZE)
#define CASE_CHOICE(word, member, list)                                                        \
    CONFIG_KEY(word, struct raw_case, member, CHOICE, .choices = (list))
#define CASE_PERSONS(word, member)                                                             \
    POLICY_YAML_TEXTS(word, struct raw_case, member, POLICY_PERSONS_MAX, false)
#define VIEW_FIELDS                                                                            \
    POLICY_YAML_TEXT("from", struct raw_case, from, false),                                    \
        POLICY_YAML_TEXT("event", struct raw_case, event, false),                              \
        CONFIG_KEY("subject", struct raw_case, subject, TEXT, .min = 1,                        \
                   .max = LIMIT_SUBJECT_SIZE),                                                 \
        POLICY_YAML_TEXT("environment", struct raw_case, environment, false),                  \
        CASE_CHOICE("environment_kind", environment_kind, environment_kinds),                  \
        POLICY_YAML_WORD("tier", struct raw_case, tier, TIER, false),                          \
        POLICY_YAML_WORD("kind", struct raw_case, kind, KIND, false),                          \
        POLICY_YAML_WORD("data_class", struct raw_case, data_class, CLASS, false),             \
        POLICY_YAML_TEXTS("unknown", struct raw_case, unknown, 5, false),                      \
        POLICY_YAML_TEXT("actor", struct raw_case, actor, false),                              \
        CASE_PERSONS("requester", requesters), CASE_PERSONS("author", authors),                \
        CASE_PERSONS("evaluator", evaluators), CASE_PERSONS("deployer", deployers),            \
        CASE_PERSONS("owner", owners),                                                         \
        POLICY_YAML_MAPS("approvals", struct raw_case, approvals, approval_table,              \
                         POLICY_GIVEN_MAX / 2, false),                                         \
        POLICY_YAML_MAPS("more_approvals", struct raw_case, more_approvals, approval_table,    \
                         POLICY_GIVEN_MAX / 2, false),                                         \
        POLICY_YAML_MAPS("recipe", struct raw_case, recipe, approval_table, 32, false),        \
        POLICY_YAML_MAPS("evidence", struct raw_case, results, result_table,                   \
                         POLICY_RESULTS_MAX / 2, false),                                       \
        POLICY_YAML_MAPS("more_evidence", struct raw_case, more_results, result_table,         \
                         POLICY_RESULTS_MAX / 2, false),                                       \
        POLICY_YAML_MAPS("evidence_in_use", struct raw_case, results_in_use, result_table,     \
                         POLICY_RESULTS_MAX, false),                                           \
        POLICY_YAML_MAPS("fields", struct raw_case, fields, field_table, POLICY_FIELDS_MAX,    \
                         false),                                                               \
        POLICY_YAML_MAPS("licences", struct raw_case, licences, licence_table,                 \
                         POLICY_LICENCES_MAX, false),                                          \
        POLICY_YAML_MAPS("inputs", struct raw_case, inputs, input_table, INPUT_ROWS_MAX,       \
                         false),                                                               \
        POLICY_YAML_WORD("report_kind", struct raw_case, report_kind, MONITORING, false),      \
        POLICY_YAML_NUMBER("report_samples", struct raw_case, report_samples, 0, UINT32_MAX,   \
                           false),                                                             \
        POLICY_YAML_MAPS("report_metrics", struct raw_case, report_metrics,                    \
                         metrics_yaml_metric_table, LIMIT_REPEATED, false),                    \
        POLICY_YAML_WORD("base", struct raw_case, base, INPUT, false),                         \
        POLICY_YAML_WORD("data", struct raw_case, data, INPUT, false),                         \
        POLICY_YAML_TEXTS("states", struct raw_case, states, POLICY_WORDS_MAX, false),         \
        POLICY_YAML_TEXTS("incidents", struct raw_case, incidents, POLICY_WORDS_MAX, false),   \
        CASE_CHOICE("breakglass", breakglass, reviews),                                        \
        POLICY_YAML_TEXT("requested", struct raw_case, requested, false)

static const struct config_field case_fields[] = {
    CASE_NAME("case"),
    VIEW_FIELDS,
    CASE_CHOICE("expect", expect, verdicts),
    POLICY_YAML_TEXTS("failed", struct raw_case, failed, FAILED_MAX, false),
    POLICY_YAML_BOOL("breach", struct raw_case, breach),
    POLICY_YAML_TEXT("valid_for", struct raw_case, valid_for, false)};
static const struct config_table case_table = CONFIG_TABLE(case_fields, struct raw_case);
static const struct config_field template_fields[] = {CASE_NAME("template"), VIEW_FIELDS};
static const struct config_table template_table =
    CONFIG_TABLE(template_fields, struct raw_case);

static const struct config_field cases_fields[] = {
    POLICY_YAML_MAPS("persons", struct raw_cases, persons, person_table, POLICY_PERSONS_MAX,
                     true),
    POLICY_YAML_MAPS("templates", struct raw_cases, templates, template_table, POLICY_CASES_MAX,
                     false),
    POLICY_YAML_MAPS("cases", struct raw_cases, cases, case_table, POLICY_CASES_MAX, true),
};
static const struct config_table file_table = CONFIG_TABLE(cases_fields, struct raw_cases);
static const struct config_table persons_table = {cases_fields, 1, sizeof(struct raw_cases)};

/* The size of the member of struct raw_case for each type of key that a case has. */
static const size_t value_sizes[] = {
    [CONFIG_TEXT] = sizeof(struct config_text),
    [CONFIG_CHOICE] = sizeof(struct config_text),
    [CONFIG_NUMBER] = sizeof(struct config_number),
    [CONFIG_BOOL] = sizeof(struct config_number),
    [CONFIG_TEXTS] = sizeof(struct config_texts),
    [CONFIG_MAPS] = sizeof(struct config_maps),
};

/* ---- conversion ------------------------------------------------------------------------ */

/* The time of every decision. It is large enough to subtract any age from it. */
#define NOW_MS (2 * DURATION_MAX_MS)

static const char *const facts[] = {"environment", "tier", "kind", "data_class", "actor_kind"};

struct work {
    struct config *config;
    const struct policy *policy;
    struct arena *arena;
    struct policy_yaml_names roles;
    uint32_t persons_count;
    struct policy_person *persons;
};

static void *new_list(struct work *work, size_t count, size_t size)
{
    return config_alloc(work->config, work->arena, count, size);
}

static bool same_given(const struct config_text *a, const struct config_text *b)
{
    return policy_yaml_given(a) && policy_yaml_given(b) && strcmp(a->text, b->text) == 0;
}

static const char *text_or(const struct config_text *text, const char *absent)
{
    return text->text != NULL ? text->text : absent;
}

/* ---- persons --------------------------------------------------------------------------- */

static void put_persons(struct work *work, const struct config_maps *maps)
{
    const struct raw_person *raw = maps->items;

    work->persons = new_list(work, maps->count, sizeof *work->persons);
    if (work->persons == NULL) return;
    work->persons_count = maps->count;
    for (uint32_t i = 0; i < maps->count; i++) {
        work->persons[i] = (struct policy_person){
            .id = text_or(&raw[i].id, ""),
            .unit = text_or(&raw[i].unit, ""),
            .site = text_or(&raw[i].site, ""),
            .roles = policy_yaml_bits(work->config, &work->roles, &raw[i].roles),
            .kind = policy_yaml_word(POLICY_WORD_ACTOR, &raw[i].kind, POLICY_ACTOR_HUMAN),
            .active = raw[i].active.location.line == 0 || raw[i].active.value != 0};
        for (uint32_t k = 0; k < i; k++)
            if (same_given(&raw[i].id, &raw[k].id))
                config_fault(
                    work->config, raw[i].id.location,
                    "'%s' appears twice; list each person once, even one with several keys",
                    raw[i].id.text);
    }
}

/* Return the index of a person; POLICY_NOBODY after a fault or if the text is absent. */
static uint8_t person_of(struct work *work, const struct config_text *text)
{
    if (!policy_yaml_given(text)) return POLICY_NOBODY;
    for (uint32_t i = 0; i < work->persons_count; i++)
        if (strcmp(work->persons[i].id, text->text) == 0) return (uint8_t)i;
    config_fault(work->config, text->location,
                 "unknown person '%.60s'; add an entry to 'persons'", text->text);
    return POLICY_NOBODY;
}

static uint64_t persons_of(struct work *work, const struct config_texts *texts)
{
    uint64_t persons = 0;

    for (uint32_t i = 0; i < texts->count; i++) {
        const uint8_t person = person_of(work, &texts->items[i]);

        if (person != POLICY_NOBODY) persons |= UINT64_C(1) << person;
    }
    return persons;
}

/* ---- lists of facts -------------------------------------------------------------------- */

static uint64_t time_of(struct work *work, const struct config_text *age)
{
    return NOW_MS - policy_yaml_span(work->config, age);
}

/* Append the approvals of one list. `to` has capacity for both lists. */
static void put_approvals(struct work *work, const struct config_maps *maps,
                          struct policy_approval *to, uint32_t *count)
{
    const struct raw_approval *raw = maps->items;

    for (uint32_t i = 0; i < maps->count; i++) {
        const uint8_t person = person_of(work, &raw[i].by);

        if (person == POLICY_NOBODY) continue;
        to[(*count)++] = (struct policy_approval){
            .person = person,
            .meaning =
                policy_yaml_word(POLICY_WORD_MEANING, &raw[i].meaning, POLICY_MEANING_APPROVE),
            .stale = raw[i].stale.value != 0,
            .time_ms = time_of(work, &raw[i].age)};
    }
}

static void put_results(struct work *work, const struct config_maps *maps,
                        struct policy_result *to, uint32_t *count)
{
    const struct raw_result *raw = maps->items;

    for (uint32_t i = 0; i < maps->count; i++) {
        const bool measured = text_same(raw[i].verdict.text, "measured");

        to[(*count)++] = (struct policy_result){
            .kind = policy_yaml_word(POLICY_WORD_EVIDENCE, &raw[i].kind, 0),
            .suite = text_or(&raw[i].suite, ""),
            .measured = measured,
            .verdict = measured ? POLICY_VERDICT_INCONCLUSIVE
                                : policy_yaml_word(POLICY_WORD_VERDICT, &raw[i].verdict,
                                                   POLICY_VERDICT_PASSED),
            .names_data = policy_yaml_given(&raw[i].tested_on),
            .training_data = text_same(raw[i].tested_on.text, test_data_words[0])
                                 ? "as the case states"
                                 : NULL,
            .retracted = raw[i].retracted.value != 0,
            .by = person_of(work, &raw[i].by),
            .time_ms = time_of(work, &raw[i].age),
            .index = raw[i].index.value,
            .metrics = metrics_yaml_metrics(work->config, &raw[i].metrics, raw[i].samples.value,
                                            work->arena)};
    }
}

static void put_fields(struct work *work, const struct config_maps *maps,
                       struct policy_field *to)
{
    const struct raw_field *raw = maps->items;

    for (uint32_t i = 0; i < maps->count; i++) {
        to[i] = (struct policy_field){.name = text_or(&raw[i].name, ""),
                                      .text = raw[i].text.text,
                                      .number = raw[i].number.value};
        if ((raw[i].text.location.line != 0) == (raw[i].number.location.line != 0))
            config_fault(work->config, raw[i].location,
                         "a field must have either 'number' or 'text'");
        for (uint32_t k = 0; k < i; k++)
            (void)config_check_repeat(work->config, &raw[i].name, &raw[k].name);
    }
}

static void put_licences(struct work *work, const struct config_maps *maps,
                         struct policy_view *view)
{
    const struct raw_licence *raw = maps->items;
    struct policy_licence *to = new_list(work, maps->count, sizeof *to);

    if (to == NULL) return;
    for (uint32_t i = 0; i < maps->count; i++) {
        const char *input = text_or(&raw[i].input, "");
        const enum event_subject_kind kind = event_subject_kind(input, NULL);

        to[i] = (struct policy_licence){.input = input,
                                        .is_data = kind == SUBJECT_DATASET,
                                        .text = text_or(&raw[i].licence, ""),
                                        .stated_by = input};
        if (policy_yaml_given(&raw[i].input) && kind != SUBJECT_DATASET && kind != SUBJECT_BASE)
            config_fault(work->config, raw[i].input.location,
                         "'%.80s' must be base/NAME or dataset/NAME", input);
    }
    view->licences = to;
    view->licences_count = maps->count;
}

/* Add the attestation of one row of `inputs`, if the row has one. */
static void put_attestation(struct work *work, const struct raw_input *raw, uint64_t index,
                            struct policy_attested *to)
{
    const uint8_t by = person_of(work, &raw->by);

    if (!policy_yaml_given(&raw->kind)) {
        if (policy_yaml_given(&raw->check) || policy_yaml_given(&raw->verdict) ||
            policy_yaml_given(&raw->by))
            config_fault(work->config, raw->location, "an attestation needs a 'kind'");
        return;
    }
    to->items[to->count++] = (struct policy_attestation){
        .kind = policy_yaml_word(POLICY_WORD_ATTESTATION, &raw->kind, 0),
        .verdict = policy_yaml_word(POLICY_WORD_VERDICT, &raw->verdict, POLICY_VERDICT_PASSED),
        .check = text_or(&raw->check, ""),
        .recorder = text_or(&raw->by, "somebody"),
        .roles = by == POLICY_NOBODY ? 0 : work->persons[by].roles,
        .index = index};
}

/* The rows with the same subject make one input. Only a promotion examines inputs. */
static void put_inputs(struct work *work, const struct config_maps *maps,
                       struct policy_view *view)
{
    const struct raw_input *raw = maps->items;
    struct policy_attested *inputs = new_list(work, maps->count, sizeof *inputs);
    uint32_t count = 0;

    for (uint32_t i = 0; inputs != NULL && i < maps->count; i++) {
        const char *subject = text_or(&raw[i].subject, "");
        const enum event_subject_kind kind = event_subject_kind(subject, NULL);
        uint32_t at = 0;

        if (subject[0] != '\0' && kind != SUBJECT_DATASET && kind != SUBJECT_BASE)
            config_fault(work->config, raw[i].subject.location,
                         "'%.80s' must be base/NAME or dataset/NAME", subject);
        while (at < count && strcmp(inputs[at].subject, subject) != 0) at++;
        if (at == count)
            inputs[count++] = (struct policy_attested){
                .subject = subject,
                .is_data = kind == SUBJECT_DATASET,
                .items = new_list(work, maps->count, sizeof *inputs->items)};
        if (inputs[at].items == NULL) return;
        put_attestation(work, &raw[i], i + 1, &inputs[at]);
    }
    for (uint32_t i = 0; i < count; i++) policy_input_sort(&inputs[i]);
    view->inputs = inputs;
    if (view->event == policy_event_of(EVENT_STAGE_TRANSITIONED)) view->inputs_count = count;
}

static void put_recipe(struct work *work, const struct config_maps *maps,
                       struct policy_view *view)
{
    const struct raw_approval *raw = maps->items;
    struct policy_recipe_approval *to = new_list(work, maps->count, sizeof *to);

    if (to == NULL) return;
    for (uint32_t i = 0; i < maps->count; i++)
        to[i] =
            (struct policy_recipe_approval){.person = person_of(work, &raw[i].by),
                                            .roles = raw[i].stale.value != 0 ? 0 : UINT64_MAX,
                                            .time_ms = time_of(work, &raw[i].age)};
    view->by_recipe = maps->location.line != 0;
    view->recipe_approvals = to;
    view->recipe_approvals_count = maps->count;
}

static bool has_field(const struct policy_view *view, const char *name)
{
    for (uint32_t i = 0; i < view->fields_count; i++)
        if (strcmp(view->fields[i].name, name) == 0) return true;
    return false;
}

static void put_lists(struct work *work, const struct raw_case *raw, struct policy_view *view)
{
    struct policy_approval *approvals =
        new_list(work, raw->approvals.count + raw->more_approvals.count, sizeof *approvals);
    struct policy_result *results =
        new_list(work, raw->results.count + raw->more_results.count, sizeof *results);
    struct policy_field *fields = new_list(work, raw->fields.count, sizeof *fields);
    struct policy_result *baselines =
        new_list(work, raw->results_in_use.count, sizeof *baselines);

    if (approvals == NULL || results == NULL || fields == NULL || baselines == NULL) return;
    put_approvals(work, &raw->approvals, approvals, &view->approvals_count);
    put_approvals(work, &raw->more_approvals, approvals, &view->approvals_count);
    put_results(work, &raw->results, results, &view->results_count);
    put_results(work, &raw->more_results, results, &view->results_count);
    put_results(work, &raw->results_in_use, baselines, &view->baselines_count);
    if (raw->results_in_use.location.line != 0) view->version_in_use = "that version";
    view->baselines = baselines;
    put_fields(work, &raw->fields, fields);
    view->approvals = approvals;
    view->results = results;
    view->fields = fields;
    view->fields_count = raw->fields.count;
    view->keeps_tier = view->event == policy_event_of(EVENT_MODEL_UPDATED) &&
                       has_field(view, "owner") && !has_field(view, "risk_tier");
    put_licences(work, &raw->licences, view);
    put_inputs(work, &raw->inputs, view);
    if (config_result(work->config) == TALLY_OK && policy_view_valid(view))
        policy_apply_limits(work->policy, view, results);
}

/* ---- cases ----------------------------------------------------------------------------- */

static uint32_t unknown_facts(struct work *work, const struct config_texts *texts)
{
    uint32_t bits = 0;

    for (uint32_t i = 0; i < texts->count; i++) {
        uint32_t at = 0;

        while (at < 5 && strcmp(facts[at], texts->items[i].text) != 0) at++;
        if (at == 5 && texts->items[i].text[0] != '\0')
            config_fault(work->config, texts->items[i].location,
                         "'%.40s' must be one of environment, tier, kind, data_class, "
                         "actor_kind",
                         texts->items[i].text);
        else if (at < 5)
            bits |= UINT32_C(1) << at;
    }
    return bits;
}

static void require_key(struct work *work, const struct raw_case *raw,
                        const struct config_text *value, const char *key)
{
    if (value->location.line == 0)
        config_fault(work->config, raw->location,
                     "the case needs '%s', directly or from the template that 'from' names",
                     key);
}

static void put_view(struct work *work, const struct raw_case *raw, struct policy_view *view)
{
    const char *why = NULL;

    *view = (struct policy_view){
        .event = policy_yaml_given(&raw->event) ? policy_yaml_event(work->config, &raw->event)
                                                : POLICY_EVENTS_COUNT,
        .subject = text_or(&raw->subject, ""),
        .environment = text_or(&raw->environment, ""),
        .environment_kind = text_or(&raw->environment_kind, ""),
        .tier = policy_yaml_word(POLICY_WORD_TIER, &raw->tier, 0),
        .kind = policy_yaml_word(POLICY_WORD_KIND, &raw->kind, 0),
        .data_class = policy_yaml_word(POLICY_WORD_CLASS, &raw->data_class, 0),
        .unknown = unknown_facts(work, &raw->unknown),
        .persons_count = work->persons_count,
        .persons = work->persons,
        .actor = person_of(work, &raw->actor),
        .requesters = persons_of(work, &raw->requesters),
        .authors = persons_of(work, &raw->authors),
        .evaluators = persons_of(work, &raw->evaluators),
        .deployers = persons_of(work, &raw->deployers),
        .owners = persons_of(work, &raw->owners),
        .base = policy_yaml_word(POLICY_WORD_INPUT, &raw->base, 0),
        .data = policy_yaml_word(POLICY_WORD_INPUT, &raw->data, 0),
        .states = policy_yaml_words(work->config, POLICY_WORD_STATE, &raw->states),
        .incidents = policy_yaml_words(work->config, POLICY_WORD_SEVERITY, &raw->incidents),
        .unreviewed_breakglass = text_same(raw->breakglass.text, reviews[0]),
        .requested_ms = policy_yaml_given(&raw->requested) ? time_of(work, &raw->requested) : 0,
        .now_ms = NOW_MS};
    require_key(work, raw, &raw->event, "event");
    require_key(work, raw, &raw->actor, "actor");
    require_key(work, raw, &raw->subject, "subject");
    if (view->subject[0] != '\0' && event_subject_kind(view->subject, &why) == SUBJECT_NONE)
        config_fault(work->config, raw->subject.location, "'%.80s' is not a valid subject: %s",
                     view->subject, why);
    put_recipe(work, &raw->recipe, view);
    view->report_kind = policy_yaml_word(POLICY_WORD_MONITORING, &raw->report_kind, 0);
    view->report_metrics = metrics_yaml_metrics(work->config, &raw->report_metrics,
                                                raw->report_samples.value, work->arena);
    put_lists(work, raw, view);
}

/* The ids of the rules that a case expects to fail. */
static void put_failed(struct work *work, const struct config_texts *texts,
                       struct policy_case *to)
{
    uint16_t *ids = new_list(work, texts->count, sizeof *ids);

    if (ids == NULL) return;
    for (uint32_t i = 0; i < texts->count; i++) {
        const char *name = texts->items[i].text;
        uint32_t at = to->failed_count;
        uint16_t id = strcmp(name, "no_permit") == 0 ? POLICY_RULE_NO_PERMIT : 0;

        for (uint32_t k = 0; id == 0 && k < work->policy->rules_count; k++)
            if (strcmp(work->policy->rules[k].name, name) == 0) id = work->policy->rules[k].id;
        if (id == 0) {
            config_fault(work->config, texts->items[i].location,
                         "the policy has no rule '%.60s'", name);
            continue;
        }
        to->failed_count++;
        for (; at > 0 && ids[at - 1] > id; at--) ids[at] = ids[at - 1];
        ids[at] = id;
    }
    to->failed = ids;
}

/* Copy every key that `to` lacks from the template that it names, which must be among the first
 * `count`. */
static void inherit(struct work *work, const struct raw_case *templates, uint32_t count,
                    struct raw_case *to)
{
    uint32_t at = 0;

    if (!policy_yaml_given(&to->from)) return;
    while (at < count && !same_given(&templates[at].name, &to->from)) at++;
    if (at == count) {
        config_fault(work->config, to->from.location,
                     "the template '%.60s' is not defined before this entry", to->from.text);
        return;
    }
    for (size_t i = 1; i < template_table.count; i++) { /* skip the name */
        const struct config_field *field = &template_table.fields[i];
        uint8_t *into = (uint8_t *)to + field->offset;

        if (((const struct config_location *)(const void *)into)->line == 0)
            memcpy(into, (const uint8_t *)&templates[at] + field->offset,
                   value_sizes[field->type]);
    }
}

static void check_names(struct work *work, const struct config_maps *maps)
{
    const struct raw_case *raw = maps->items;

    for (uint32_t i = 0; i < maps->count; i++)
        for (uint32_t k = 0; k < i; k++)
            if (same_given(&raw[i].name, &raw[k].name)) {
                config_fault(work->config, raw[i].name.location,
                             "the name '%.80s' is already used at line %u", raw[i].name.text,
                             raw[k].location.line);
                break;
            }
}

static void put_case(struct work *work, const struct raw_case *raw, struct policy_case *to)
{
    put_view(work, raw, &to->view);
    to->location = raw->location;
    to->name = text_or(&raw->name, "");
    to->expected = raw->expect.location.line != 0;
    to->allowed = text_same(raw->expect.text, verdicts[0]);
    to->has_valid_for = policy_yaml_given(&raw->valid_for);
    if (to->has_valid_for && strcmp(raw->valid_for.text, "unlimited") != 0)
        to->valid_for_ms = policy_yaml_span(work->config, &raw->valid_for);
    if (to->has_valid_for &&
        (!to->allowed || to->view.event != policy_event_of(EVENT_STAGE_TRANSITIONED)))
        config_fault(work->config, raw->valid_for.location,
                     "only an allowed stage.transitioned has a lifetime; remove 'valid_for'");
    to->has_breach = raw->breach.location.line != 0;
    to->breach = raw->breach.value != 0;
    if (to->has_breach && (to->view.report_kind == 0 ||
                           to->view.event != policy_event_of(EVENT_MONITORING_REPORTED)))
        config_fault(work->config, raw->breach.location,
                     "'breach' needs the event monitoring.reported and a 'report_kind'");
    if (to->allowed && raw->failed.count > 0)
        config_fault(
            work->config, raw->failed.location,
            "a case that is expected to be allowed has no failed rules; remove 'failed'");
    put_failed(work, &raw->failed, to);
}

static void put_cases(struct work *work, const struct raw_cases *raw,
                      struct policy_cases *ret_cases)
{
    struct raw_case *templates = new_list(work, raw->templates.count, sizeof *templates);
    struct policy_case *cases = new_list(work, raw->cases.count, sizeof *cases);

    if (templates == NULL || cases == NULL) return;
    check_names(work, &raw->templates);
    check_names(work, &raw->cases);
    for (uint32_t i = 0; i < raw->templates.count; i++) {
        templates[i] = ((const struct raw_case *)raw->templates.items)[i];
        inherit(work, templates, i, &templates[i]);
    }
    for (uint32_t i = 0; i < raw->cases.count; i++) {
        struct raw_case whole = ((const struct raw_case *)raw->cases.items)[i];

        inherit(work, templates, raw->templates.count, &whole);
        put_case(work, &whole, &cases[i]);
    }
    if (config_result(work->config) == TALLY_OK)
        *ret_cases =
            (struct policy_cases){work->persons_count, raw->cases.count, work->persons, cases};
}

static enum tally_err read_file(struct config *config, const struct config_table *table,
                                const struct policy *policy, struct arena *arena,
                                struct policy_cases *ret_cases)
{
    struct work work = {.config = config,
                        .policy = policy,
                        .arena = arena,
                        .roles = {"role", policy->roles_count, policy->roles}};
    struct raw_cases raw;

    if (config_read(config, table, &raw) == TALLY_E_NO_MEMORY) return TALLY_E_NO_MEMORY;
    if (config_refused_list(config)) return TALLY_E_MALFORMED;
    put_persons(&work, &raw.persons);
    put_cases(&work, &raw, ret_cases);
    return config_result(config);
}

enum tally_err policy_cases_read(struct config *config, const struct policy *policy,
                                 struct arena *arena, struct policy_cases *ret_cases)
{
    return read_file(config, &file_table, policy, arena, ret_cases);
}

enum tally_err policy_persons_read(struct config *config, const struct policy *policy,
                                   struct arena *arena, struct policy_cases *ret_cases)
{
    return read_file(config, &persons_table, policy, arena, ret_cases);
}
