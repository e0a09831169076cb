/* Encodes and decodes a policy, and finds the feature level that it needs (policy.h).
 *
 * A policy has exactly one encoding, so its digest identifies it: the protobuf form is
 * canonical, names and texts are sorted and unique, and rule ids ascend. Decoding makes every
 * check that does not need the ledger's state. The evaluation relies on those checks, and
 * asserts the limits. */
#include "governance/policy/policy.h"

#include <string.h>

#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "event.pb-c.h"
#include "formats/event/canon.h"
#include "formats/event/event_types.h"
#include "formats/event/feature.h"
#include "formats/event/level.h"
#include "policy.pb-c.h"

/* ---- encoding -------------------------------------------------------------------------- */

/* Storage for the messages of one clause. Only one member of the union is used. */
struct clause_messages {
    Tally__PolicyClause clause;
    union {
        Tally__PolicyActorRole actor_role;
        Tally__PolicyApprovals approvals;
        Tally__PolicyRecipe recipe;
        Tally__PolicyEvidence evidence;
        Tally__PolicyInputEvidence input_evidence;
        Tally__PolicyInputs inputs;
        Tally__PolicyField field;
        Tally__PolicyDelay delay;
        Tally__PolicyState state;
        Tally__PolicyOpen open;
        Tally__PolicyValidFor valid_for;
        Tally__PolicyLicences licences;
        Tally__PolicyMonitor monitor;
    };
};

static void put_approvals(const struct policy_approvals *from, struct clause_messages *to)
{
    to->approvals.roles = from->roles;
    to->approvals.count = from->count;
    to->approvals.distinct = (Tally__PolicyDistinct)from->distinct;
    to->approvals.exclude = from->exclude;
    to->approvals.human_only = from->human_only;
    to->approvals.max_age_ms = from->max_age_ms;
    to->approvals.meanings = from->meanings;
}

static void put_evidence(const struct policy_evidence_need *from, struct clause_messages *to)
{
    to->evidence.kind = from->kind;
    to->evidence.suite = (char *)from->suite;
    to->evidence.at_least = from->at_least;
    to->evidence.count = from->count;
    to->evidence.max_age_ms = from->max_age_ms;
    to->evidence.by_roles = from->by_roles;
    to->evidence.exclude_author = from->exclude_author;
    to->evidence.test_data = from->test_data;
}

static void put_input_evidence(const struct policy_input_need *from, struct clause_messages *to)
{
    to->input_evidence.of_data = from->of_data;
    to->input_evidence.kind = from->kind;
    to->input_evidence.at_least = from->at_least;
    to->input_evidence.by_roles = from->by_roles;
}

static void put_recipe(const struct policy_recipe_need *from, struct clause_messages *to)
{
    to->recipe.roles = from->roles;
    to->recipe.count = from->count;
    to->recipe.exclude = from->exclude;
    to->recipe.max_age_ms = from->max_age_ms;
}

/* Returns false if out of memory. */
static bool put_clause(const struct policy_clause *from, struct arena *arena,
                       struct clause_messages *to)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field(&tally__policy_clause__descriptor, from->type);

    tally__policy_clause__init(&to->clause);
    to->clause.clause_case = (Tally__PolicyClause__ClauseCase)from->type;
    /* Both sides are unions, so this sets up the message of any type. */
    to->clause.open = &to->open;
    if (field != NULL) protobuf_c_message_init(field->descriptor, &to->open);
    switch (from->type) {
    case POLICY_CLAUSE_ACTOR_ROLE:
        to->actor_role.roles = from->actor_roles;
        break;
    case POLICY_CLAUSE_APPROVALS:
        put_approvals(&from->approvals, to);
        break;
    case POLICY_CLAUSE_RECIPE:
        put_recipe(&from->recipe, to);
        break;
    case POLICY_CLAUSE_INPUT_EVIDENCE:
        put_input_evidence(&from->input_evidence, to);
        break;
    case POLICY_CLAUSE_EVIDENCE:
        put_evidence(&from->evidence, to);
        to->evidence.n_thresholds = from->evidence.thresholds.count;
        to->evidence.thresholds = thresholds_to_messages(&from->evidence.thresholds, arena);
        return to->evidence.thresholds != NULL;
    case POLICY_CLAUSE_BASE_OK:
    case POLICY_CLAUSE_DATA_OK:
        to->inputs.needed = from->input_needed;
        break;
    case POLICY_CLAUSE_LICENCES:
        to->licences.n_bases = from->licences.base.count;
        to->licences.bases = (char **)from->licences.base.texts;
        to->licences.n_data = from->licences.data.count;
        to->licences.data = (char **)from->licences.data.texts;
        break;
    case POLICY_CLAUSE_MONITOR:
        to->monitor.kind = from->monitor.kind;
        to->monitor.n_thresholds = from->monitor.thresholds.count;
        to->monitor.thresholds = thresholds_to_messages(&from->monitor.thresholds, arena);
        return to->monitor.thresholds != NULL;
    case POLICY_CLAUSE_FIELD:
        to->field.name = (char *)from->field.name;
        to->field.op = (Tally__PolicyOp)from->field.op;
        to->field.number = from->field.number;
        to->field.n_texts = from->field.texts_count;
        to->field.texts = (char **)from->field.texts;
        break;
    case POLICY_CLAUSE_DELAY:
        to->delay.delay_ms = from->delay_ms;
        break;
    case POLICY_CLAUSE_STATE:
        to->state.states = from->state.states;
        to->state.negated = from->state.negated;
        break;
    case POLICY_CLAUSE_OPEN:
        to->open.severity = from->open.severity;
        to->open.breakglass = from->open.severity == 0;
        to->open.negated = from->open.negated;
        break;
    case POLICY_CLAUSE_VALID_FOR:
        to->valid_for.valid_for_ms = from->valid_for_ms;
        break;
    }
    return true;
}

/* Returns true if the match is not empty. */
static bool put_match(const struct policy_match *from, Tally__PolicyMatch *to)
{
    tally__policy_match__init(to);
    to->events_low = from->events[0];
    to->events_high = from->events[1];
    to->n_subjects = from->subjects_count;
    to->subjects = (char **)from->subjects;
    to->environments = from->environments;
    to->tier_min = from->tier_min;
    to->tier_max = from->tier_max;
    to->kinds = from->kinds;
    to->data_classes = from->classes;
    to->actor_kinds = from->actors;
    return tally__policy_match__get_packed_size(to) > 0;
}

/* Storage for the messages of one rule. */
struct rule_messages {
    Tally__PolicyRule rule;
    Tally__PolicyMatch match;
    Tally__PolicyClause *pointers[POLICY_CLAUSES_MAX];
    struct clause_messages clauses[POLICY_CLAUSES_MAX];
};

/* Returns false if out of memory. */
static bool put_rule(const struct policy_rule *from, struct arena *arena,
                     struct rule_messages *to)
{
    tally__policy_rule__init(&to->rule);
    to->rule.id = from->id;
    to->rule.name = (char *)from->name;
    to->rule.effect = (Tally__PolicyEffect)from->effect;
    if (put_match(&from->match, &to->match)) to->rule.match = &to->match;
    for (uint32_t i = 0; i < from->clauses_count; i++) {
        if (!put_clause(&from->clauses[i], arena, &to->clauses[i])) return false;
        to->pointers[i] = &to->clauses[i].clause;
    }
    to->rule.n_clauses = from->clauses_count;
    to->rule.clauses = to->pointers;
    return true;
}

struct bytes policy_encode(const struct policy *policy, struct arena *arena)
{
    Tally__Policy encoded = TALLY__POLICY__INIT;
    struct rule_messages *messages = arena_alloc(arena, policy->rules_count * sizeof *messages);
    Tally__PolicyRule **pointers = arena_zalloc(arena, policy->rules_count, sizeof(void *));

    if (messages == NULL || pointers == NULL) return (struct bytes){0};
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        if (!put_rule(&policy->rules[i], arena, &messages[i])) return (struct bytes){0};
        pointers[i] = &messages[i].rule;
    }
    encoded.name = (char *)policy->name;
    encoded.n_roles = policy->roles_count;
    encoded.roles = (char **)policy->roles;
    encoded.n_environments = policy->environments_count;
    encoded.environments = (char **)policy->environments;
    encoded.n_rules = policy->rules_count;
    encoded.rules = pointers;
    encoded.keep_withdrawn_ms = policy->keep_withdrawn_ms;
    return canon_pack(&encoded, arena);
}

/* ---- names and levels ------------------------------------------------------------------ */

static uint64_t name_bit(const char *const *names, uint32_t count, const char *name)
{
    for (uint32_t i = 0; i < count; i++)
        if (strcmp(names[i], name) == 0) return UINT64_C(1) << i;
    return 0;
}

uint64_t policy_role_bit(const struct policy *policy, const char *role)
{
    return name_bit(policy->roles, policy->roles_count, role);
}

uint64_t policy_environment_bit(const struct policy *policy, const char *environment)
{
    return name_bit(policy->environments, policy->environments_count, environment);
}

const struct policy_rule *policy_rule_of(const struct policy *policy, uint32_t id)
{
    for (uint32_t i = 0; i < policy->rules_count; i++)
        if (policy->rules[i].id == id) return &policy->rules[i];
    return NULL;
}

bool policy_clause_fits(enum policy_effect effect, enum policy_clause_type type)
{
    if (type == POLICY_CLAUSE_VALID_FOR || type == POLICY_CLAUSE_MONITOR)
        return effect == POLICY_EFFECT_REQUIRE;
    return effect != POLICY_EFFECT_FORBID || type == POLICY_CLAUSE_ACTOR_ROLE ||
           type == POLICY_CLAUSE_FIELD || type == POLICY_CLAUSE_STATE ||
           type == POLICY_CLAUSE_OPEN;
}

static uint32_t clause_level(const struct policy_clause *clause)
{
    switch (clause->type) {
    case POLICY_CLAUSE_EVIDENCE:
        if (thresholds_min_samples(&clause->evidence.thresholds) != 0)
            return FEATURE_LEVEL(FEATURE_SAMPLE_COUNTS);
        if (clause->evidence.thresholds.count > 0) return FEATURE_LEVEL(FEATURE_THRESHOLDS);
        return clause->evidence.test_data != 0 ? FEATURE_LEVEL(FEATURE_TEST_DATA_CLAUSES) : 1;
    case POLICY_CLAUSE_MONITOR:
        if (thresholds_min_samples(&clause->monitor.thresholds) != 0)
            return FEATURE_LEVEL(FEATURE_SAMPLE_COUNTS);
        return FEATURE_LEVEL(FEATURE_MONITORING_THRESHOLDS);
    case POLICY_CLAUSE_STATE:
        return (clause->state.states >> POLICY_STATE_UNTRACED & 1) != 0
                   ? FEATURE_LEVEL(FEATURE_UNTRACED_STATE)
                   : 1;
    case POLICY_CLAUSE_INPUT_EVIDENCE:
        return FEATURE_LEVEL(FEATURE_INPUT_EVIDENCE);
    case POLICY_CLAUSE_RECIPE:
        return FEATURE_LEVEL(FEATURE_RECIPES);
    case POLICY_CLAUSE_LICENCES:
        return FEATURE_LEVEL(FEATURE_LICENCE_CLAUSES);
    case POLICY_CLAUSE_VALID_FOR:
        return FEATURE_LEVEL(FEATURE_APPROVAL_EXPIRY);
    default:
        return 1;
    }
}

uint32_t policy_level(const struct policy *policy)
{
    uint32_t level = policy->keep_withdrawn_ms != 0 ? FEATURE_LEVEL(FEATURE_GRACE_PERIODS) : 1;
    uint64_t events[2] = {0, 0};

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        events[0] |= rule->match.events[0];
        events[1] |= rule->match.events[1];
        for (uint32_t k = 0; k < rule->match.subjects_count; k++)
            if (text_is_below(rule->match.subjects[k], "recipe") &&
                !level_has(level, FEATURE_RECIPES))
                level = FEATURE_LEVEL(FEATURE_RECIPES);
        for (uint32_t k = 0; k < rule->clauses_count; k++)
            if (clause_level(&rule->clauses[k]) > level)
                level = clause_level(&rule->clauses[k]);
    }
    for (uint32_t event = 0; event < POLICY_EVENTS_COUNT; event++) {
        const uint32_t begins = policy_event(event)->level;

        if ((events[event / 64] >> event % 64 & 1) != 0 && !level_knows(level, begins))
            level = begins;
    }
    return level;
}

void policy_digest(struct bytes encoded, struct tally_hash *ret_digest)
{
    hash_sha256(encoded.data, encoded.size, ret_digest);
}

/* ---- decoding -------------------------------------------------------------------------- */

/* These keywords must have the same numbers as in event.proto. */
#define SAME(mine, theirs) _Static_assert((int)(mine) == (int)(theirs), #mine)
SAME(POLICY_TIER_LOW, TALLY__RISK_TIER__RISK_TIER_LOW);
SAME(POLICY_TIER_MEDIUM, TALLY__RISK_TIER__RISK_TIER_MEDIUM);
SAME(POLICY_TIER_HIGH, TALLY__RISK_TIER__RISK_TIER_HIGH);
SAME(POLICY_KIND_ADAPTER, TALLY__VERSION_KIND__VERSION_KIND_ADAPTER);
SAME(POLICY_KIND_QUANTISED, TALLY__VERSION_KIND__VERSION_KIND_QUANTISED);
SAME(POLICY_CLASS_PUBLIC, TALLY__DATA_CLASS__DATA_CLASS_PUBLIC);
SAME(POLICY_CLASS_PERSONAL, TALLY__DATA_CLASS__DATA_CLASS_PERSONAL);
SAME(POLICY_ACTOR_HUMAN, TALLY__PRINCIPAL_KIND__PRINCIPAL_KIND_HUMAN);
SAME(POLICY_ACTOR_ROBOT, TALLY__PRINCIPAL_KIND__PRINCIPAL_KIND_ROBOT);
SAME(POLICY_MEANING_AUTHOR, TALLY__MEANING__MEANING_AUTHOR);
SAME(POLICY_MEANING_EXECUTE, TALLY__MEANING__MEANING_EXECUTE);
SAME(POLICY_EVIDENCE_QUALITY, TALLY__CATEGORY__CATEGORY_QUALITY);
SAME(POLICY_EVIDENCE_ROBUSTNESS, TALLY__CATEGORY__CATEGORY_ROBUSTNESS);
SAME(POLICY_MONITORING_QUALITY, TALLY__MONITORING_KIND__MONITORING_KIND_QUALITY);
SAME(POLICY_MONITORING_AVAILABILITY, TALLY__MONITORING_KIND__MONITORING_KIND_AVAILABILITY);
SAME(POLICY_ATTESTATION_OMS, TALLY__ATTESTATION_KIND__ATTESTATION_KIND_OMS);
SAME(POLICY_ATTESTATION_DATA_QUALITY, TALLY__ATTESTATION_KIND__ATTESTATION_KIND_DATA_QUALITY);
#undef SAME

/* What event_segment_valid() accepts, for diagnostics. */
#define SEGMENT "a path segment (1 to 64 characters from a-z, 0-9, '.', '_' and '-')"

/* The state of one call of policy_decode(). */
struct work {
    struct arena *arena;
    struct policy *policy;
    const Tally__PolicyRule *rule; /* NULL: none yet */
    uint32_t approvals_count;
    struct tally_diag *diag;
};

static enum tally_err malformed(const struct work *work, const char *what)
{
    if (work->rule == NULL)
        tally_diag_set(work->diag, "the policy's %s", what);
    else
        tally_diag_set(work->diag, "rule %u: %s", work->rule->id, what);
    return TALLY_E_MALFORMED;
}

/* Does `bits` name only numbers that the table has? */
static bool bits_known(enum policy_word kind, uint32_t bits)
{
    return (bits & ~policy_word_bits(kind)) == 0;
}

static bool names_known(uint64_t bits, uint32_t count)
{
    return count == POLICY_NAMES_MAX || bits >> count == 0;
}

static bool word_known(enum policy_word kind, uint32_t value)
{
    return strcmp(policy_word_text(kind, value), "?") != 0;
}

/* A list of texts, ascending. Errors: TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
static enum tally_err take_texts(const struct work *work, char *const *from, size_t count,
                                 bool (*valid)(const char *text), const char *what,
                                 const char *const **ret_texts)
{
    const char **texts = arena_zalloc(work->arena, count, sizeof *texts);

    if (texts == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++) {
        if (!valid(from[i]) || (i > 0 && strcmp(from[i - 1], from[i]) >= 0))
            return malformed(work, what);
        texts[i] = from[i];
    }
    *ret_texts = texts;
    return TALLY_OK;
}

static bool text_valid(const char *text)
{
    return text[0] != '\0' && strlen(text) <= LIMIT_NAME_SIZE;
}

/* ---- decoding a match ------------------------------------------------------------------ */

static enum tally_err take_match(const struct work *work, const Tally__PolicyMatch *from,
                                 struct policy_match *to)
{
    if (from == NULL) return TALLY_OK;
    if (protobuf_c_message_get_packed_size(&from->base) == 0)
        return malformed(work, "an empty match must be omitted");
    if (from->n_subjects > POLICY_SUBJECTS_MAX)
        return malformed(work, "the match has more than 8 subject prefixes");
    if (from->events_high >> (POLICY_EVENTS_COUNT - 64) != 0)
        return malformed(work, "the match names an unknown event type");
    if (!names_known(from->environments, work->policy->environments_count) ||
        !bits_known(POLICY_WORD_KIND, from->kinds) ||
        !bits_known(POLICY_WORD_CLASS, from->data_classes) ||
        !bits_known(POLICY_WORD_ACTOR, from->actor_kinds))
        return malformed(
            work,
            "the match names an unknown environment, version kind, data class or actor kind");
    if (from->tier_max > POLICY_TIER_HIGH || from->tier_min > from->tier_max ||
        (from->tier_min == 0) != (from->tier_max == 0))
        return malformed(work, "tier_min..tier_max must be within 1..3");
    *to = (struct policy_match){.events = {from->events_low, from->events_high},
                                .subjects_count = (uint32_t)from->n_subjects,
                                .environments = from->environments,
                                .tier_min = (uint8_t)from->tier_min,
                                .tier_max = (uint8_t)from->tier_max,
                                .kinds = from->kinds,
                                .classes = from->data_classes,
                                .actors = from->actor_kinds};
    return take_texts(work, from->subjects, from->n_subjects, event_scope_valid,
                      "subject prefixes must be valid, unique and sorted", &to->subjects);
}

/* ---- decoding clauses ------------------------------------------------------------------ */

static enum tally_err take_approvals(struct work *work, const Tally__PolicyApprovals *from,
                                     struct policy_approvals *to)
{
    if (++work->approvals_count > POLICY_APPROVALS_MAX)
        return malformed(work, "the policy has more than 256 approvals clauses");
    if (from->roles == 0 || !names_known(from->roles, work->policy->roles_count))
        return malformed(
            work, "an approvals clause must name at least one role, and only known roles");
    if (from->count == 0 || from->count > POLICY_COUNT_MAX)
        return malformed(work, "the count of an approvals clause must be 1 to 16");
    if (from->distinct == TALLY__POLICY_DISTINCT__POLICY_DISTINCT_UNSPECIFIED)
        return malformed(work,
                         "an approvals clause must set 'distinct' to person, org_unit or site");
    if (!bits_known(POLICY_WORD_EXCLUDE, from->exclude))
        return malformed(work, "an approvals clause has an unknown value in 'exclude'");
    if (from->meanings == 0 || !bits_known(POLICY_WORD_MEANING, from->meanings))
        return malformed(work, "an approvals clause must name at least one signature meaning, "
                               "and only known ones");
    *to = (struct policy_approvals){.roles = from->roles,
                                    .count = from->count,
                                    .distinct = (enum policy_distinct)from->distinct,
                                    .exclude = from->exclude,
                                    .human_only = from->human_only != 0,
                                    .max_age_ms = from->max_age_ms,
                                    .meanings = from->meanings};
    return TALLY_OK;
}

static enum tally_err take_evidence(const struct work *work, const Tally__PolicyEvidence *from,
                                    struct policy_evidence_need *to)
{
    if (!word_known(POLICY_WORD_EVIDENCE, from->kind))
        return malformed(work, "an evidence clause names an unknown kind of evidence");
    if (from->suite[0] != '\0' && !event_segment_valid(from->suite))
        return malformed(work, "the suite name must be " SEGMENT);
    if (!word_known(POLICY_WORD_VERDICT, from->at_least))
        return malformed(work, "an evidence clause names an unknown verdict");
    if (from->count == 0 || from->count > POLICY_COUNT_MAX)
        return malformed(work, "the count of an evidence clause must be 1 to 16");
    if (!names_known(from->by_roles, work->policy->roles_count))
        return malformed(work, "an evidence clause names an unknown role");
    if (from->test_data != 0 && (!word_known(POLICY_WORD_TEST_DATA, from->test_data) ||
                                 from->kind > POLICY_EVIDENCE_ROBUSTNESS))
        return malformed(work, "test_data must be not_training or declared, and needs the kind "
                               "of an evaluation");
    *to = (struct policy_evidence_need){.kind = (enum policy_evidence_kind)from->kind,
                                        .suite = from->suite,
                                        .at_least = (enum policy_verdict)from->at_least,
                                        .count = from->count,
                                        .max_age_ms = from->max_age_ms,
                                        .by_roles = from->by_roles,
                                        .test_data = (enum policy_test_data)from->test_data,
                                        .exclude_author = from->exclude_author != 0};
    if (from->n_thresholds > 0 && to->kind > POLICY_EVIDENCE_ROBUSTNESS)
        return malformed(work, "only an evidence clause for evaluations can have thresholds");
    const enum tally_err err = thresholds_from_messages(from->thresholds, from->n_thresholds,
                                                        work->arena, &to->thresholds);
    const char *fault = err == TALLY_OK ? thresholds_fault(&to->thresholds) : NULL;

    return fault != NULL ? malformed(work, fault) : err;
}

static enum tally_err take_input_evidence(const struct work *work,
                                          const Tally__PolicyInputEvidence *from,
                                          struct policy_input_need *to)
{
    if (!word_known(POLICY_WORD_ATTESTATION, from->kind))
        return malformed(work, "an input_evidence clause names an unknown kind of attestation");
    if (from->kind == POLICY_ATTESTATION_DATA_QUALITY && from->of_data == 0)
        return malformed(work, "only data can have the attestation data_quality");
    if (from->at_least != POLICY_VERDICT_PASSED &&
        from->at_least != POLICY_VERDICT_INCONCLUSIVE)
        return malformed(
            work, "the verdict of an input_evidence clause must be passed or inconclusive");
    if (!names_known(from->by_roles, work->policy->roles_count))
        return malformed(work, "an input_evidence clause names an unknown role");
    *to = (struct policy_input_need){.of_data = from->of_data != 0,
                                     .kind = (enum policy_attestation_kind)from->kind,
                                     .at_least = (enum policy_verdict)from->at_least,
                                     .by_roles = from->by_roles};
    return TALLY_OK;
}

static enum tally_err take_recipe(const struct work *work, const Tally__PolicyRecipe *from,
                                  struct policy_recipe_need *to)
{
    if (from->roles == 0 || !names_known(from->roles, work->policy->roles_count))
        return malformed(work,
                         "a recipe clause must name at least one role, and only known roles");
    if (from->count == 0 || from->count > POLICY_COUNT_MAX)
        return malformed(work, "the count of a recipe clause must be 1 to 16");
    if (!bits_known(POLICY_WORD_EXCLUDE, from->exclude))
        return malformed(work, "a recipe clause has an unknown value in 'exclude'");
    *to =
        (struct policy_recipe_need){from->roles, from->count, from->exclude, from->max_age_ms};
    return TALLY_OK;
}

static bool operands_fit(const Tally__PolicyField *field)
{
    const bool compares_texts = field->op == TALLY__POLICY_OP__POLICY_OP_ONE_OF ||
                                field->op == TALLY__POLICY_OP__POLICY_OP_NONE_OF;

    if (!compares_texts) return field->n_texts == 0;
    return field->n_texts > 0 && field->n_texts <= POLICY_TEXTS_MAX && field->number == 0;
}

static enum tally_err take_field(const struct work *work, const Tally__PolicyField *from,
                                 struct policy_field_need *to)
{
    if (!event_segment_valid(from->name))
        return malformed(work, "the name of a field must be " SEGMENT);
    if (from->op == TALLY__POLICY_OP__POLICY_OP_UNSPECIFIED)
        return malformed(work, "a field clause has no comparison");
    if (!operands_fit(from))
        return malformed(work, "a field clause needs 1 to 16 strings for one_of and none_of, "
                               "and a number for any other comparison");
    *to = (struct policy_field_need){.name = from->name,
                                     .op = (enum policy_op)from->op,
                                     .number = from->number,
                                     .texts_count = (uint32_t)from->n_texts};
    return take_texts(
        work, from->texts, from->n_texts, text_valid,
        "the strings of a field clause must have 1 to 64 characters and be unique and sorted",
        &to->texts);
}

static enum tally_err take_licences(const struct work *work, const Tally__PolicyLicences *from,
                                    struct policy_clause *to)
{
    static const char what[] = "licences must have 1 to 64 characters and be unique and sorted";

    if (from->n_bases + from->n_data == 0 || from->n_bases > POLICY_LICENCES_MAX ||
        from->n_data > POLICY_LICENCES_MAX)
        return malformed(work, "a licences clause needs 1 to 64 licences for base or data");
    to->licences.base.count = (uint32_t)from->n_bases;
    to->licences.data.count = (uint32_t)from->n_data;
    const enum tally_err err = take_texts(work, from->bases, from->n_bases, text_valid, what,
                                          &to->licences.base.texts);
    if (err != TALLY_OK) return err;
    return take_texts(work, from->data, from->n_data, text_valid, what,
                      &to->licences.data.texts);
}

static enum tally_err take_monitor(const struct work *work, const Tally__PolicyMonitor *from,
                                   struct policy_monitor *to)
{
    const enum tally_err err = thresholds_from_messages(from->thresholds, from->n_thresholds,
                                                        work->arena, &to->thresholds);

    if (err != TALLY_OK) return err;
    const char *fault = thresholds_fault(&to->thresholds);

    if (fault != NULL) return malformed(work, fault);
    if (!word_known(POLICY_WORD_MONITORING, from->kind) || from->n_thresholds == 0)
        return malformed(work,
                         "a monitor clause needs a known kind and at least one threshold");
    for (uint32_t i = 0; i < to->thresholds.count; i++)
        if (threshold_is_relative(to->thresholds.items[i].kind))
            return malformed(work, "a monitor clause may not have max_drop or max_rise");
    to->kind = (enum policy_monitoring)from->kind;
    return TALLY_OK;
}

static enum tally_err take_open(const struct work *work, const Tally__PolicyOpen *from,
                                struct policy_clause *to)
{
    if ((from->severity != 0) == (from->breakglass != 0))
        return malformed(work, "an open clause must name either an incident severity or "
                               "break-glass, but not both");
    if (from->severity != 0 && !word_known(POLICY_WORD_SEVERITY, from->severity))
        return malformed(work, "an open clause names an unknown severity");
    to->open.severity = from->severity;
    to->open.negated = from->negated != 0;
    return TALLY_OK;
}

static enum tally_err take_clause(struct work *work, const Tally__PolicyClause *from,
                                  struct policy_clause *to)
{
    to->type = (enum policy_clause_type)from->clause_case;
    switch (from->clause_case) {
    case TALLY__POLICY_CLAUSE__CLAUSE_ACTOR_ROLE:
        to->actor_roles = from->actor_role->roles;
        if (to->actor_roles == 0 || !names_known(to->actor_roles, work->policy->roles_count))
            return malformed(
                work, "an actor_role clause must name at least one role, and only known roles");
        return TALLY_OK;
    case TALLY__POLICY_CLAUSE__CLAUSE_APPROVALS:
        return take_approvals(work, from->approvals, &to->approvals);
    case TALLY__POLICY_CLAUSE__CLAUSE_RECIPE:
        return take_recipe(work, from->recipe, &to->recipe);
    case TALLY__POLICY_CLAUSE__CLAUSE_EVIDENCE:
        return take_evidence(work, from->evidence, &to->evidence);
    case TALLY__POLICY_CLAUSE__CLAUSE_INPUT_EVIDENCE:
        return take_input_evidence(work, from->input_evidence, &to->input_evidence);
    case TALLY__POLICY_CLAUSE__CLAUSE_BASE_OK:
    case TALLY__POLICY_CLAUSE__CLAUSE_DATA_OK: /* the same type in the oneof's union */
        to->input_needed = from->data_ok->needed != 0;
        return TALLY_OK;
    case TALLY__POLICY_CLAUSE__CLAUSE_LICENCES:
        return take_licences(work, from->licences, to);
    case TALLY__POLICY_CLAUSE__CLAUSE_MONITOR:
        return take_monitor(work, from->monitor, &to->monitor);
    case TALLY__POLICY_CLAUSE__CLAUSE_FIELD:
        return take_field(work, from->field, &to->field);
    case TALLY__POLICY_CLAUSE__CLAUSE_DELAY:
        to->delay_ms = from->delay->delay_ms;
        return to->delay_ms == 0 ? malformed(work, "a delay must not be zero") : TALLY_OK;
    case TALLY__POLICY_CLAUSE__CLAUSE_STATE:
        to->state.states = from->state->states;
        to->state.negated = from->state->negated != 0;
        if (to->state.states == 0 || !bits_known(POLICY_WORD_STATE, to->state.states))
            return malformed(
                work, "a state clause must name at least one state, and only known states");
        return TALLY_OK;
    case TALLY__POLICY_CLAUSE__CLAUSE_OPEN:
        return take_open(work, from->open, to);
    case TALLY__POLICY_CLAUSE__CLAUSE_VALID_FOR:
        to->valid_for_ms = from->valid_for->valid_for_ms;
        return to->valid_for_ms == 0 ? malformed(work, "valid_for must not be zero") : TALLY_OK;
    case TALLY__POLICY_CLAUSE__CLAUSE__NOT_SET:
    case _TALLY__POLICY_CLAUSE__CLAUSE__CASE_IS_INT_SIZE:
        break;
    }
    return malformed(work, "a clause is empty");
}

/* ---- decoding rules -------------------------------------------------------------------- */

static enum tally_err take_rule(struct work *work, const Tally__PolicyRule *from,
                                struct policy_rule *to)
{
    struct policy_clause *clauses = NULL;

    if (from->id < POLICY_RULE_ID_MIN || from->id > POLICY_RULE_ID_MAX)
        return malformed(work, "the rule id must be 1024 to 65535");
    if (!event_segment_valid(from->name))
        return malformed(work, "the rule name must be " SEGMENT);
    if (from->effect == TALLY__POLICY_EFFECT__POLICY_EFFECT_UNSPECIFIED)
        return malformed(work, "the effect must be permit, require or forbid");
    if (from->n_clauses > POLICY_CLAUSES_MAX)
        return malformed(work, "the rule has more than 8 clauses");
    if (from->n_clauses == 0 && from->effect == TALLY__POLICY_EFFECT__POLICY_EFFECT_REQUIRE)
        return malformed(work, "a require rule must have at least one clause");
    clauses = arena_zalloc(work->arena, from->n_clauses, sizeof *clauses);
    if (clauses == NULL) return TALLY_E_NO_MEMORY;
    *to = (struct policy_rule){.id = (uint16_t)from->id,
                               .name = from->name,
                               .effect = (enum policy_effect)from->effect,
                               .clauses_count = (uint32_t)from->n_clauses,
                               .clauses = clauses};
    enum tally_err err = take_match(work, from->match, &to->match);
    for (size_t i = 0; err == TALLY_OK && i < from->n_clauses; i++) {
        err = take_clause(work, from->clauses[i], &clauses[i]);
        if (err == TALLY_OK && !policy_clause_fits(to->effect, clauses[i].type))
            err = malformed(
                work,
                !policy_clause_fits(POLICY_EFFECT_PERMIT, clauses[i].type)
                    ? "only a require rule may have valid_for or monitor"
                    : "a forbid rule may have only actor_role, field, state and open clauses");
    }
    return err;
}

static enum tally_err take_rules(struct work *work, const Tally__Policy *from)
{
    struct policy_rule *rules = arena_zalloc(work->arena, from->n_rules, sizeof *rules);

    if (rules == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < from->n_rules; i++) {
        work->rule = from->rules[i];
        const enum tally_err err = take_rule(work, from->rules[i], &rules[i]);
        if (err != TALLY_OK) return err;
        if (i > 0 && rules[i - 1].id >= rules[i].id)
            return malformed(work, "rule ids must be unique and in ascending order");
        for (size_t k = 0; k < i; k++)
            if (strcmp(rules[k].name, rules[i].name) == 0)
                return malformed(work, "another rule has the same name");
    }
    work->policy->rules = rules;
    work->policy->rules_count = (uint32_t)from->n_rules;
    return TALLY_OK;
}

enum tally_err policy_decode(struct bytes bytes, struct arena *arena, struct policy *ret_policy,
                             struct tally_diag *diag)
{
    struct policy policy = {0};
    struct work work = {.arena = arena, .policy = &policy, .diag = diag};
    ProtobufCMessage *message = NULL;

    if (bytes.size > POLICY_SIZE_MAX)
        return fail(diag, TALLY_E_TOO_LARGE, "the policy has %zu bytes, but the limit is %d",
                    bytes.size, POLICY_SIZE_MAX);
    enum tally_err err = canon_unpack(&tally__policy__descriptor, bytes, arena, &message, diag);
    if (err != TALLY_OK) return err;
    const Tally__Policy *from = (const Tally__Policy *)message;
    if (!event_segment_valid(from->name)) return malformed(&work, "name must be " SEGMENT);
    if (from->n_roles > POLICY_NAMES_MAX || from->n_environments > POLICY_NAMES_MAX)
        return malformed(&work, "lists of roles and environments are limited to 64 names each");
    if (from->n_rules > POLICY_RULES_MAX)
        return malformed(&work, "list of rules is limited to 256 rules");
    policy.name = from->name;
    policy.keep_withdrawn_ms = from->keep_withdrawn_ms;
    policy.roles_count = (uint32_t)from->n_roles;
    policy.environments_count = (uint32_t)from->n_environments;
    err =
        take_texts(&work, from->roles, from->n_roles, event_segment_valid,
                   "roles must be unique and sorted, and each must be " SEGMENT, &policy.roles);
    if (err == TALLY_OK)
        err = take_texts(&work, from->environments, from->n_environments, event_segment_valid,
                         "environments must be unique and sorted, and each must be " SEGMENT,
                         &policy.environments);
    if (err == TALLY_OK) err = take_rules(&work, from);
    if (err == TALLY_OK) *ret_policy = policy;
    return err;
}

enum tally_err policy_decode_at(struct bytes bytes, uint32_t level, struct arena *arena,
                                struct policy *ret_policy, struct tally_diag *diag)
{
    struct policy policy;
    const enum tally_err err = policy_decode(bytes, arena, &policy, diag);

    if (err != TALLY_OK) return err;
    if (policy_level(&policy) > level)
        return fail(diag, TALLY_E_MALFORMED,
                    "the policy %s needs feature level %u, but the ledger begins at level %u",
                    policy.name, policy_level(&policy), level);
    *ret_policy = policy;
    return TALLY_OK;
}
