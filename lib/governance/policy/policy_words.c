#include "governance/policy/policy_words.h"

#include <stddef.h>
#include <string.h>

#include "base/assert.h"

_Static_assert(POLICY_EVENTS_COUNT < 128, "a rule needs one bit for each event type");

#define WORD(value, name, word)  word,
#define VALUE(value, name, word) value,
/* clang-format off */
#define ALL_TABLES(X) \
    [POLICY_WORD_TIER] = {POLICY_TIER_TABLE(X) 0}, \
    [POLICY_WORD_KIND] = {POLICY_KIND_TABLE(X) 0}, \
    [POLICY_WORD_CLASS] = {POLICY_CLASS_TABLE(X) 0}, \
    [POLICY_WORD_ACTOR] = {POLICY_ACTOR_TABLE(X) 0}, \
    [POLICY_WORD_MEANING] = {POLICY_MEANING_TABLE(X) 0}, \
    [POLICY_WORD_EFFECT] = {POLICY_EFFECT_TABLE(X) 0}, \
    [POLICY_WORD_DISTINCT] = {POLICY_DISTINCT_TABLE(X) 0}, \
    [POLICY_WORD_EXCLUDE] = {POLICY_EXCLUDE_TABLE(X) 0}, \
    [POLICY_WORD_EVIDENCE] = {POLICY_EVIDENCE_TABLE(X) 0}, \
    [POLICY_WORD_VERDICT] = {POLICY_VERDICT_TABLE(X) 0}, \
    [POLICY_WORD_STATE] = {POLICY_STATE_TABLE(X) 0}, \
    [POLICY_WORD_SEVERITY] = {POLICY_SEVERITY_TABLE(X) 0}, \
    [POLICY_WORD_INPUT] = {POLICY_INPUT_TABLE(X) 0}, \
    [POLICY_WORD_OP] = {POLICY_OP_TABLE(X) 0}, \
    [POLICY_WORD_MONITORING] = {POLICY_MONITORING_TABLE(X) 0}, \
    [POLICY_WORD_ATTESTATION] = {POLICY_ATTESTATION_TABLE(X) 0}, \
    [POLICY_WORD_TEST_DATA] = {POLICY_TEST_DATA_TABLE(X) 0},
/* clang-format on */
const char *const policy_words[POLICY_WORDS_COUNT][POLICY_WORDS_MAX] = {ALL_TABLES(WORD)};
static const uint8_t values[POLICY_WORDS_COUNT][POLICY_WORDS_MAX] = {ALL_TABLES(VALUE)};

uint32_t policy_word_value(enum policy_word kind, const char *word)
{
    for (size_t i = 0; policy_words[kind][i] != NULL; i++)
        if (strcmp(policy_words[kind][i], word) == 0) return values[kind][i];
    return 0;
}

const char *policy_word_text(enum policy_word kind, uint32_t value)
{
    for (size_t i = 0; policy_words[kind][i] != NULL; i++)
        if (values[kind][i] == value) return policy_words[kind][i];
    return "?";
}

uint32_t policy_word_bits(enum policy_word kind)
{
    uint32_t bits = 0;

    for (size_t i = 0; policy_words[kind][i] != NULL; i++)
        if (values[kind][i] < 32) bits |= UINT32_C(1) << values[kind][i];
    return bits;
}

const struct event_type_info *policy_event(uint32_t number)
{
    ASSERT(number < POLICY_EVENTS_COUNT);
    for (uint32_t i = 0; i < POLICY_EVENTS_COUNT; i++) { /* most types are in this order */
        const struct event_type_info *info = event_types[(number + i) % POLICY_EVENTS_COUNT];

        if (info->policy == number) return info;
    }
    UNREACHABLE("every number belongs to an event type");
}

uint32_t policy_event_facts(uint32_t number)
{
    return policy_event(number)->facts | FACT_DATA_CLASS | FACT_ACTOR_KIND;
}

bool policy_event_has_inputs_class(uint32_t number)
{
    const enum event_type type = policy_event(number)->type;

    return type >= EVENT_APPROVAL_REQUESTED && type <= EVENT_STAGE_TRANSITIONED;
}

uint32_t policy_event_of(enum event_type type)
{
    return event_type_info(type)->policy;
}

uint32_t policy_event_named(const char *name)
{
    const struct event_type_info *info = event_type_named(name);

    return info == NULL ? POLICY_EVENTS_COUNT : info->policy;
}
