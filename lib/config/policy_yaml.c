/* Converts the words, names and durations of policy files, and the clauses of their rules
 * (policy_yaml.h).
 *
 * An invalid value becomes a fault of the config and is converted to zero, so that one run
 * reports all faults. An empty text in a list was reported when the file was read, and is
 * skipped. Lists of texts are sorted, so their order in the file does not change the policy's
 * encoding. A clause has exactly one type. */
#include "config/policy_yaml.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/text/duration.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "config/metrics_yaml.h"
#include "formats/event/event_types.h"

/* ---- single values --------------------------------------------------------------------- */

enum { KNOWN_SIZE = 200, LIKE_SIZE = 64, LIKE_STEPS = 3 };

bool policy_yaml_given(const struct config_text *text)
{
    return text->text != NULL && text->text[0] != '\0';
}

uint32_t policy_yaml_word(enum policy_word kind, const struct config_text *text,
                          uint32_t absent)
{
    return policy_yaml_given(text) ? policy_word_value(kind, text->text) : absent;
}

/* ---- spelling suggestions -------------------------------------------------------------- */

/* The word of a NULL-terminated or counted list that is most like `text`, or NULL when none is
 * near. */
static const char *nearest_word(const char *text, const char *const *words, uint32_t count)
{
    const char *best = NULL;
    size_t least = LIKE_STEPS + 1;

    if (strlen(text) >= LIKE_SIZE) return NULL;
    for (uint32_t i = 0; i < count && words[i] != NULL; i++) {
        if (strlen(words[i]) >= LIKE_SIZE) continue;
        const size_t steps = text_distance(text, words[i], least);
        if (steps >= least) continue;
        least = steps;
        best = words[i];
    }
    return best;
}

/* ---- words and names ------------------------------------------------------------------- */

uint32_t policy_yaml_words(struct config *config, enum policy_word kind,
                           const struct config_texts *texts)
{
    char known[KNOWN_SIZE];
    uint32_t bits = 0;

    if (texts->location.line != 0 && texts->count == 0)
        config_fault(config, texts->location,
                     "the list is empty; omit the key to match any value");
    for (uint32_t i = 0; i < texts->count; i++) {
        const struct config_text *text = &texts->items[i];
        const uint32_t value = policy_word_value(kind, text->text);

        if (text->text[0] == '\0') continue; /* already reported */
        if (value == 0) {
            struct text list = text_begin(known, sizeof known);

            for (uint32_t k = 0; k < POLICY_WORDS_MAX && policy_words[kind][k] != NULL; k++)
                text_put(&list, "%s%s", k == 0 ? "" : ", ", policy_words[kind][k]);
            config_fault(config, text->location, "unknown value '%.60s'; valid values: %s",
                         text->text, known);
        } else if ((bits >> value & 1) != 0) {
            config_fault(config, text->location, "'%s' appears twice", text->text);
        } else {
            bits |= UINT32_C(1) << value;
        }
    }
    return bits;
}

static void unknown_name(struct config *config, const struct policy_yaml_names *names,
                         const struct config_text *text)
{
    const char *like = nearest_word(text->text, names->names, names->count);

    if (like != NULL)
        config_fault(config, text->location,
                     "the %s '%.60s' is not declared; did you mean '%s'?", names->what,
                     text->text, like);
    else
        config_fault(config, text->location,
                     "the %s '%.60s' is not declared; add it to the top-level list '%ss'",
                     names->what, text->text, names->what);
}

uint64_t policy_yaml_bits(struct config *config, const struct policy_yaml_names *names,
                          const struct config_texts *texts)
{
    uint64_t bits = 0;

    if (texts->location.line != 0 && texts->count == 0)
        config_fault(config, texts->location,
                     "the list is empty; name at least one %s, or omit the key", names->what);
    for (uint32_t i = 0; i < texts->count; i++) {
        const struct config_text *text = &texts->items[i];
        uint32_t at = 0;

        if (text->text[0] == '\0') continue;
        while (at < names->count && strcmp(names->names[at], text->text) != 0) at++;
        if (at == names->count)
            unknown_name(config, names, text);
        else if ((bits >> at & 1) != 0)
            config_fault(config, text->location, "'%s' appears twice", text->text);
        else
            bits |= UINT64_C(1) << at;
    }
    return bits;
}

uint64_t policy_yaml_span(struct config *config, const struct config_text *text)
{
    uint64_t ms = 0;

    if (policy_yaml_given(text) && !duration_parse(text->text, &ms))
        config_fault(config, text->location,
                     "'%.40s' is not a duration; examples are 30d, 24h, 90m, 2s and 1h30m",
                     text->text);
    return ms;
}

const char *const *policy_yaml_sorted(struct config *config, const struct config_texts *texts,
                                      bool (*valid)(const char *text), const char *remedy,
                                      struct arena *arena)
{
    const char **sorted = config_alloc(config, arena, texts->count, sizeof *sorted);

    if (sorted == NULL) return NULL;
    for (uint32_t i = 0; i < texts->count; i++) {
        const struct config_text *text = &texts->items[i];

        if (text->text[0] != '\0' && !valid(text->text))
            config_fault(config, text->location, "'%.60s': %s%s", text->text, remedy,
                         NAME_REMEDY(valid == event_segment_valid ? text->text : NULL));
        for (uint32_t k = 0; k < i; k++)
            if (text->text[0] != '\0' && strcmp(texts->items[k].text, text->text) == 0)
                config_fault(config, text->location, "'%.60s' appears twice", text->text);
        sorted[i] = config_copy(config, arena, text->text);
    }
    qsort(sorted, texts->count, sizeof *sorted, text_compare);
    return sorted;
}

uint32_t policy_yaml_event(struct config *config, const struct config_text *text)
{
    const char *names[POLICY_EVENTS_COUNT];
    const uint32_t number = policy_event_named(text->text);

    if (number < POLICY_EVENTS_COUNT || text->text[0] == '\0') return number;
    for (uint32_t i = 0; i < POLICY_EVENTS_COUNT; i++) names[i] = policy_event(i)->name;
    const char *like = nearest_word(text->text, names, POLICY_EVENTS_COUNT);
    if (like != NULL)
        config_fault(config, text->location, "unknown event type '%.60s'; did you mean '%s'?",
                     text->text, like);
    else
        config_fault(config, text->location,
                     "unknown event type '%.60s'; 'tally events' lists the types", text->text);
    return number;
}

/* ---- the tables of a clause ------------------------------------------------------------ */

static const char *const inputs[] = {"if_any", "needed", NULL};
static const char *const reviews[] = {"unreviewed", NULL};

struct raw_approvals {
    struct config_location location;
    struct config_texts role, exclude, meaning;
    struct config_number count, human_only;
    struct config_text distinct, max_age;
};
static const struct config_field approvals_fields[] = {
    POLICY_YAML_TEXTS("role", struct raw_approvals, role, POLICY_NAMES_MAX, true),
    POLICY_YAML_NUMBER("count", struct raw_approvals, count, 1, POLICY_COUNT_MAX, true),
    POLICY_YAML_WORD("distinct", struct raw_approvals, distinct, DISTINCT, false),
    POLICY_YAML_TEXTS("exclude", struct raw_approvals, exclude, POLICY_WORDS_MAX, false),
    POLICY_YAML_TEXTS("meaning", struct raw_approvals, meaning, POLICY_WORDS_MAX, false),
    POLICY_YAML_TEXT("max_age", struct raw_approvals, max_age, false),
    POLICY_YAML_BOOL("human_only", struct raw_approvals, human_only),
};

/* A recipe clause has some of the keys of an approvals clause. */
static const struct config_field recipe_fields[] = {
    POLICY_YAML_TEXTS("role", struct raw_approvals, role, POLICY_NAMES_MAX, true),
    POLICY_YAML_NUMBER("count", struct raw_approvals, count, 1, POLICY_COUNT_MAX, true),
    POLICY_YAML_TEXTS("exclude", struct raw_approvals, exclude, POLICY_WORDS_MAX, false),
    POLICY_YAML_TEXT("max_age", struct raw_approvals, max_age, false),
};

struct raw_evidence {
    struct config_location location;
    struct config_text kind, suite, at_least, max_age, test_data;
    struct config_number count, exclude_author;
    struct config_texts by;
    struct metrics_yaml_limits limits;
};
static const struct config_field evidence_fields[] = {
    POLICY_YAML_WORD("kind", struct raw_evidence, kind, EVIDENCE, true),
    POLICY_YAML_TEXT("suite", struct raw_evidence, suite, false),
    POLICY_YAML_WORD("at_least", struct raw_evidence, at_least, VERDICT, false),
    POLICY_YAML_NUMBER("count", struct raw_evidence, count, 1, POLICY_COUNT_MAX, false),
    POLICY_YAML_TEXT("max_age", struct raw_evidence, max_age, false),
    POLICY_YAML_TEXTS("by", struct raw_evidence, by, POLICY_NAMES_MAX, false),
    POLICY_YAML_BOOL("exclude_author", struct raw_evidence, exclude_author),
    POLICY_YAML_WORD("test_data", struct raw_evidence, test_data, TEST_DATA, false),
    METRICS_YAML_LIMITS(struct raw_evidence, limits, false),
};

static const char *const input_sorts[] = {"data", "base", NULL};
static const char *const input_verdicts[] = {"passed", "inconclusive", NULL};

struct raw_input_evidence {
    struct config_location location;
    struct config_text of, kind, at_least;
    struct config_texts by;
};
static const struct config_field input_evidence_fields[] = {
    CONFIG_KEY("of", struct raw_input_evidence, of, CHOICE, .required = true,
               .choices = input_sorts),
    POLICY_YAML_WORD("kind", struct raw_input_evidence, kind, ATTESTATION, true),
    CONFIG_KEY("at_least", struct raw_input_evidence, at_least, CHOICE,
               .choices = input_verdicts),
    POLICY_YAML_TEXTS("by", struct raw_input_evidence, by, POLICY_NAMES_MAX, false),
};

struct raw_field {
    struct config_location location;
    struct config_text name;
    struct config_number is, is_not, at_least, at_most;
    struct config_texts one_of, none_of;
};
static const struct config_field field_fields[] = {
    POLICY_YAML_TEXT("name", struct raw_field, name, true),
    POLICY_YAML_NUMBER("is", struct raw_field, is, 0, UINT32_MAX, false),
    POLICY_YAML_NUMBER("is_not", struct raw_field, is_not, 0, UINT32_MAX, false),
    POLICY_YAML_NUMBER("at_least", struct raw_field, at_least, 0, UINT32_MAX, false),
    POLICY_YAML_NUMBER("at_most", struct raw_field, at_most, 0, UINT32_MAX, false),
    POLICY_YAML_TEXTS("one_of", struct raw_field, one_of, POLICY_TEXTS_MAX, false),
    POLICY_YAML_TEXTS("none_of", struct raw_field, none_of, POLICY_TEXTS_MAX, false),
};

struct raw_open {
    struct config_location location;
    struct config_text incident, breakglass;
};
static const struct config_field open_fields[] = {
    POLICY_YAML_WORD("incident", struct raw_open, incident, SEVERITY, false),
    CONFIG_KEY("breakglass", struct raw_open, breakglass, CHOICE, .choices = reviews),
};

struct raw_licences {
    struct config_location location;
    struct config_texts base, data;
};
static const struct config_field licences_fields[] = {
    POLICY_YAML_TEXTS("base", struct raw_licences, base, POLICY_LICENCES_MAX, false),
    POLICY_YAML_TEXTS("data", struct raw_licences, data, POLICY_LICENCES_MAX, false),
};

struct raw_monitor {
    struct config_location location;
    struct config_text kind;
    struct metrics_yaml_limits limits;
};
static const struct config_field monitor_fields[] = {
    POLICY_YAML_WORD("kind", struct raw_monitor, kind, MONITORING, true),
    METRICS_YAML_LIMITS(struct raw_monitor, limits, true),
};

struct raw_clause {
    struct config_location location;
    struct config_texts actor_role, state, not_state;
    struct raw_approvals approvals, recipe;
    struct raw_evidence evidence;
    struct raw_input_evidence input_evidence;
    struct config_text base_ok, data_ok, delay, valid_for;
    struct raw_field field;
    struct raw_open open, not_open;
    struct raw_licences licences;
    struct raw_monitor monitor;
};

static const struct config_field clause_fields[] = {
    POLICY_YAML_TEXTS("actor_role", struct raw_clause, actor_role, POLICY_NAMES_MAX, false),
    CONFIG_SECTION("approvals", struct raw_clause, approvals, approvals_fields, false),
    CONFIG_SECTION("recipe", struct raw_clause, recipe, recipe_fields, false),
    CONFIG_SECTION("evidence", struct raw_clause, evidence, evidence_fields, false),
    CONFIG_KEY("base_ok", struct raw_clause, base_ok, CHOICE, .choices = inputs),
    CONFIG_KEY("data_ok", struct raw_clause, data_ok, CHOICE, .choices = inputs),
    CONFIG_SECTION("licences", struct raw_clause, licences, licences_fields, false),
    CONFIG_SECTION("monitor", struct raw_clause, monitor, monitor_fields, false),
    CONFIG_SECTION("field", struct raw_clause, field, field_fields, false),
    POLICY_YAML_TEXT("delay", struct raw_clause, delay, false),
    POLICY_YAML_TEXTS("state", struct raw_clause, state, POLICY_WORDS_MAX, false),
    POLICY_YAML_TEXTS("not_state", struct raw_clause, not_state, POLICY_WORDS_MAX, false),
    CONFIG_SECTION("open", struct raw_clause, open, open_fields, false),
    CONFIG_SECTION("not_open", struct raw_clause, not_open, open_fields, false),
    POLICY_YAML_TEXT("valid_for", struct raw_clause, valid_for, false),
    CONFIG_SECTION("input_evidence", struct raw_clause, input_evidence, input_evidence_fields,
                   false),
};
const struct config_table policy_yaml_clause_table =
    CONFIG_TABLE(clause_fields, struct raw_clause);

/* ---- conversion ------------------------------------------------------------------------ */

static void put_approvals(struct config *config, const struct raw_approvals *raw,
                          const struct policy_yaml_names *roles, struct policy_approvals *to)
{
    *to = (struct policy_approvals){
        .roles = policy_yaml_bits(config, roles, &raw->role),
        .count = (uint32_t)raw->count.value,
        .distinct =
            policy_yaml_word(POLICY_WORD_DISTINCT, &raw->distinct, POLICY_DISTINCT_PERSON),
        .exclude = policy_yaml_words(config, POLICY_WORD_EXCLUDE, &raw->exclude),
        .human_only = raw->human_only.location.line == 0 || raw->human_only.value != 0,
        .max_age_ms = policy_yaml_span(config, &raw->max_age),
        .meanings = raw->meaning.location.line == 0
                        ? UINT32_C(1) << POLICY_MEANING_APPROVE
                        : policy_yaml_words(config, POLICY_WORD_MEANING, &raw->meaning)};
    if (policy_yaml_given(&raw->max_age) && to->max_age_ms == 0)
        config_fault(config, raw->max_age.location,
                     "max_age must be greater than zero; omit it to allow any age");
}

static void put_recipe(struct config *config, const struct raw_approvals *raw,
                       const struct policy_yaml_names *roles, struct policy_recipe_need *to)
{
    struct policy_approvals same;

    put_approvals(config, raw, roles, &same);
    *to = (struct policy_recipe_need){same.roles, same.count, same.exclude, same.max_age_ms};
}

static void put_evidence(struct config *config, const struct raw_evidence *raw,
                         const struct policy_yaml_names *roles, struct arena *arena,
                         struct policy_evidence_need *to)
{
    const char *suite = config_copy(config, arena, raw->suite.text);

    *to = (struct policy_evidence_need){
        .kind = policy_yaml_word(POLICY_WORD_EVIDENCE, &raw->kind, 0),
        .suite = suite,
        .at_least =
            policy_yaml_word(POLICY_WORD_VERDICT, &raw->at_least, POLICY_VERDICT_PASSED),
        .count = raw->count.location.line == 0 ? 1 : (uint32_t)raw->count.value,
        .max_age_ms = policy_yaml_span(config, &raw->max_age),
        .by_roles = policy_yaml_bits(config, roles, &raw->by),
        .test_data = policy_yaml_word(POLICY_WORD_TEST_DATA, &raw->test_data, 0),
        .exclude_author = raw->exclude_author.value != 0};
    if (suite[0] != '\0' && !event_segment_valid(suite))
        config_fault(config, raw->suite.location,
                     "'%.60s': a name may contain only a-z 0-9 . _ -%s", suite,
                     NAME_REMEDY(suite));
    if (to->test_data != 0 && to->kind > POLICY_EVIDENCE_ROBUSTNESS)
        config_fault(config, raw->test_data.location,
                     "only evaluations have test data; remove 'test_data' from this clause");
    if (suite[0] != '\0' && to->count > 1)
        config_fault(config, raw->count.location,
                     "a single suite counts once, not %u times; remove 'suite' or 'count'",
                     to->count);
    if (policy_yaml_given(&raw->max_age) && to->max_age_ms == 0)
        config_fault(config, raw->max_age.location,
                     "max_age must be greater than zero; omit it to allow any age");
    if (raw->limits.metrics.count > 0 && to->kind > POLICY_EVIDENCE_ROBUSTNESS)
        config_fault(config, raw->limits.metrics.location,
                     "only evaluations have metrics; remove 'metrics' from this clause");
    to->thresholds = metrics_yaml_thresholds(config, &raw->limits, true, arena);
}

/* `tally attest` records these kinds without a signature, so they are never passed. */
static bool is_plain_document(enum policy_attestation_kind kind)
{
    return kind >= POLICY_ATTESTATION_MODEL_CARD && kind <= POLICY_ATTESTATION_CONFORMITY;
}

static void put_input_evidence(struct config *config, const struct raw_input_evidence *raw,
                               const struct policy_yaml_names *roles,
                               struct policy_input_need *to)
{
    const enum policy_attestation_kind kind =
        policy_yaml_word(POLICY_WORD_ATTESTATION, &raw->kind, 0);
    const enum policy_verdict usual =
        is_plain_document(kind) ? POLICY_VERDICT_INCONCLUSIVE : POLICY_VERDICT_PASSED;

    *to = (struct policy_input_need){
        .of_data = text_same(raw->of.text, "data"),
        .kind = kind,
        .at_least = policy_yaml_word(POLICY_WORD_VERDICT, &raw->at_least, usual),
        .by_roles = policy_yaml_bits(config, roles, &raw->by)};
    if (kind == POLICY_ATTESTATION_DATA_QUALITY && text_same(raw->of.text, "base"))
        config_fault(config, raw->of.location,
                     "only data can have the attestation data_quality; write 'of: data'");
}

static bool field_text_valid(const char *text)
{
    return strlen(text) <= LIMIT_NAME_SIZE;
}

static void put_field(struct config *config, const struct raw_field *raw, struct arena *arena,
                      struct policy_field_need *to)
{
    const struct config_number *const numbers[] = {&raw->is, &raw->is_not, &raw->at_least,
                                                   &raw->at_most};
    const struct config_texts *const texts[] = {&raw->one_of, &raw->none_of};
    const char *name = config_copy(config, arena, raw->name.text);
    uint32_t found = 0;

    *to = (struct policy_field_need){.name = name};
    if (name[0] != '\0' && !event_segment_valid(name))
        config_fault(config, raw->name.location,
                     "'%.60s': a name may contain only a-z 0-9 . _ -%s", name,
                     NAME_REMEDY(name));
    for (uint32_t i = 0; i < 4; i++) {
        if (numbers[i]->location.line == 0) continue;
        found++;
        to->op = (enum policy_op)(POLICY_OP_IS + i);
        to->number = numbers[i]->value;
    }
    for (uint32_t i = 0; i < 2; i++) {
        if (texts[i]->location.line == 0) continue;
        found++;
        to->op = (enum policy_op)(POLICY_OP_ONE_OF + i);
        if (texts[i]->count == 0)
            config_fault(config, texts[i]->location, "the list must not be empty");
        to->texts_count = texts[i]->count;
        to->texts = policy_yaml_sorted(config, texts[i], field_text_valid,
                                       "a value may have at most 64 characters", arena);
    }
    if (found != 1)
        config_fault(config, raw->location,
                     "a field clause needs exactly one of is, is_not, at_least, at_most (for "
                     "numbers), one_of and none_of (for strings)");
}

static void put_licence_list(struct config *config, const struct config_texts *raw,
                             struct arena *arena, struct policy_licence_list *to)
{
    if (raw->location.line != 0 && raw->count == 0)
        config_fault(config, raw->location,
                     "the list must not be empty; omit it to accept every licence");
    to->count = raw->count;
    to->texts = policy_yaml_sorted(config, raw, field_text_valid,
                                   "a licence may have at most 64 characters", arena);
}

static void put_open(struct config *config, const struct raw_open *raw, bool negated,
                     struct policy_clause *to)
{
    if (policy_yaml_given(&raw->incident) == policy_yaml_given(&raw->breakglass))
        config_fault(config, raw->location,
                     "the clause needs exactly one of 'incident: <severity>' and 'breakglass: "
                     "unreviewed'");
    to->open.severity = policy_yaml_word(POLICY_WORD_SEVERITY, &raw->incident, 0);
    to->open.negated = negated;
}

/* Determine the clause's type. It is a fault unless exactly one is given. */
static enum policy_clause_type type_of(struct config *config, const struct raw_clause *raw)
{
    const struct {
        struct config_location location;
        enum policy_clause_type type;
    } kinds[] = {
        {raw->actor_role.location, POLICY_CLAUSE_ACTOR_ROLE},
        {raw->approvals.location, POLICY_CLAUSE_APPROVALS},
        {raw->recipe.location, POLICY_CLAUSE_RECIPE},
        {raw->evidence.location, POLICY_CLAUSE_EVIDENCE},
        {raw->input_evidence.location, POLICY_CLAUSE_INPUT_EVIDENCE},
        {raw->base_ok.location, POLICY_CLAUSE_BASE_OK},
        {raw->data_ok.location, POLICY_CLAUSE_DATA_OK},
        {raw->licences.location, POLICY_CLAUSE_LICENCES},
        {raw->monitor.location, POLICY_CLAUSE_MONITOR},
        {raw->field.location, POLICY_CLAUSE_FIELD},
        {raw->delay.location, POLICY_CLAUSE_DELAY},
        {raw->state.location, POLICY_CLAUSE_STATE},
        {raw->not_state.location, POLICY_CLAUSE_STATE},
        {raw->open.location, POLICY_CLAUSE_OPEN},
        {raw->not_open.location, POLICY_CLAUSE_OPEN},
        {raw->valid_for.location, POLICY_CLAUSE_VALID_FOR},
    };
    enum policy_clause_type type = 0;
    struct config_location first = {0, 0};

    for (size_t i = 0; i < COUNT(kinds); i++) {
        const struct config_location location = kinds[i].location;
        const bool later = location.line > first.line ||
                           (location.line == first.line && location.column > first.column);

        if (location.line == 0) continue;
        if (type != 0)
            config_fault(
                config, later ? location : first,
                "this list entry contains a second clause; start a new entry with '-'");
        if (type == 0 || !later) first = location;
        type = kinds[i].type;
    }
    if (type == 0 && raw->location.line != 0)
        config_fault(config, raw->location, "the clause is empty");
    return type;
}

void policy_yaml_clause(struct config *config, const struct config_maps *clauses,
                        uint32_t index, const struct policy_yaml_names *roles,
                        struct arena *arena, struct policy_clause *ret_clause,
                        struct config_location *ret_location)
{
    const struct raw_clause *raw = (const struct raw_clause *)clauses->items + index;

    *ret_clause = (struct policy_clause){.type = type_of(config, raw)};
    *ret_location = raw->location;
    switch (ret_clause->type) {
    case POLICY_CLAUSE_ACTOR_ROLE:
        ret_clause->actor_roles = policy_yaml_bits(config, roles, &raw->actor_role);
        return;
    case POLICY_CLAUSE_APPROVALS:
        put_approvals(config, &raw->approvals, roles, &ret_clause->approvals);
        return;
    case POLICY_CLAUSE_RECIPE:
        put_recipe(config, &raw->recipe, roles, &ret_clause->recipe);
        return;
    case POLICY_CLAUSE_EVIDENCE:
        put_evidence(config, &raw->evidence, roles, arena, &ret_clause->evidence);
        return;
    case POLICY_CLAUSE_INPUT_EVIDENCE:
        put_input_evidence(config, &raw->input_evidence, roles, &ret_clause->input_evidence);
        return;
    case POLICY_CLAUSE_BASE_OK:
        ret_clause->input_needed = text_same(raw->base_ok.text, inputs[1]);
        return;
    case POLICY_CLAUSE_DATA_OK:
        ret_clause->input_needed = text_same(raw->data_ok.text, inputs[1]);
        return;
    case POLICY_CLAUSE_LICENCES:
        if (raw->licences.base.location.line == 0 && raw->licences.data.location.line == 0)
            config_fault(config, raw->licences.location,
                         "a licences clause needs 'base', 'data' or both");
        put_licence_list(config, &raw->licences.base, arena, &ret_clause->licences.base);
        put_licence_list(config, &raw->licences.data, arena, &ret_clause->licences.data);
        return;
    case POLICY_CLAUSE_MONITOR:
        ret_clause->monitor.kind =
            policy_yaml_word(POLICY_WORD_MONITORING, &raw->monitor.kind, 0);
        ret_clause->monitor.thresholds =
            metrics_yaml_thresholds(config, &raw->monitor.limits, false, arena);
        return;
    case POLICY_CLAUSE_FIELD:
        put_field(config, &raw->field, arena, &ret_clause->field);
        return;
    case POLICY_CLAUSE_DELAY:
        ret_clause->delay_ms = policy_yaml_span(config, &raw->delay);
        return;
    case POLICY_CLAUSE_STATE:
        ret_clause->state.negated = raw->not_state.location.line != 0;
        ret_clause->state.states =
            policy_yaml_words(config, POLICY_WORD_STATE,
                              ret_clause->state.negated ? &raw->not_state : &raw->state);
        return;
    case POLICY_CLAUSE_OPEN:
        put_open(config, raw->not_open.location.line != 0 ? &raw->not_open : &raw->open,
                 raw->not_open.location.line != 0, ret_clause);
        return;
    case POLICY_CLAUSE_VALID_FOR:
        ret_clause->valid_for_ms = policy_yaml_span(config, &raw->valid_for);
        return;
    }
}
