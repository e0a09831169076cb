#include "governance/state/terms.h"

#include "crypto/hash.h"

#define TERMS_KEY(version, environment) KEY_OF_PARTS('T', text_bytes(version), environment)

enum tally_err terms_add_pass(struct arena *arena, struct terms *terms,
                              const struct approval_pass *pass)
{
    if (pass->suite == NULL) return TALLY_E_NO_MEMORY;
    return ARENA_APPEND(arena, terms->passes, terms->passes_count, *pass);
}

bool terms_depend_on(const struct terms *terms, uint8_t kind, struct bytes suite)
{
    for (uint32_t i = 0; i < terms->passes_count; i++)
        if (terms->passes[i].kind == kind &&
            bytes_equal(suite, text_bytes(terms->passes[i].suite)))
            return true;
    return false;
}

/* A string for which NULL is stored as "". */
static void code_text(struct codec *codec, const char **text)
{
    value_string(codec, codec->reads || *text != NULL ? text : &(const char *){""});
}

/* The part that only complete terms have. */
static void code_completion(struct codec *codec, struct terms *terms)
{
    value_flag(codec, &terms->complete);
    for (uint32_t i = 0; i < terms->requirements.count; i++) {
        struct requirement *clause = &terms->requirements.items[i];

        if (clause->evidence_kind == 0) continue;
        VALUE_NUMBER(codec, clause->at_least, 1);
        value_flag(codec, &clause->exclude_author);
        value_names(codec, &clause->by);
        code_text(codec, &clause->recorder);
        if (value_optional(codec, !hash_is_zero(&clause->tests)))
            value_hash(codec, &clause->tests);
    }
    for (uint32_t i = 0; i < terms->passes_count; i++) {
        struct approval_pass *pass = &terms->passes[i];

        value_flag(codec, &pass->compared);
        if (!pass->compared) continue;
        value_hash(codec, &pass->tests);
        value_metrics(codec, &pass->baseline);
    }
}

static void code_premises(struct codec *codec, struct premises *premises)
{
    value_hash(codec, &premises->inputs);
    value_flag(codec, &premises->licensed);
    value_flag(codec, &premises->had_predecessor);
    value_flag(codec, &premises->unreviewed_breakglass);
    VALUE_NUMBER(codec, premises->tier_max, 1);
    VALUE_NUMBER(codec, premises->data_class, 1);
    VALUE_NUMBER(codec, premises->states, 4);
    VALUE_NUMBER(codec, premises->incidents, 4);
    VALUE_NUMBER(codec, premises->requesters, 8);
    VALUE_NUMBER(codec, premises->authors, 8);
    VALUE_NUMBER(codec, premises->evaluators, 8);
    VALUE_NUMBER(codec, premises->deployers, 8);
    VALUE_NUMBER(codec, premises->owners, 8);
    VALUE_NUMBER(codec, premises->requested_ms, 8);
    VALUE_LIST(codec, premises->signers, premises->signers_count);
    for (uint32_t i = 0; i < premises->signers_count; i++) {
        value_string(codec, &premises->signers[i].principal);
        value_names(codec, &premises->signers[i].roles);
        VALUE_NUMBER(codec, premises->signers[i].kind, 1);
        VALUE_NUMBER(codec, premises->signers[i].unit, 1);
        VALUE_NUMBER(codec, premises->signers[i].site, 1);
        value_flag(codec, &premises->signers[i].active);
    }
    VALUE_LIST(codec, premises->consents, premises->consents_count);
    for (uint32_t i = 0; i < premises->consents_count; i++) {
        VALUE_NUMBER(codec, premises->consents[i].signer, 1);
        VALUE_NUMBER(codec, premises->consents[i].meaning, 1);
        VALUE_NUMBER(codec, premises->consents[i].time_ms, 8);
        value_check(codec, premises->consents[i].signer < premises->signers_count);
    }
}

void value_code_terms(struct codec *codec, void *value)
{
    struct terms *terms = value;
    struct requirements *required = &terms->requirements;

    VALUE_NUMBER(codec, terms->changed_index, 8);
    VALUE_NUMBER(codec, terms->expires_ms, 8);
    VALUE_NUMBER(codec, terms->tier, 1);
    VALUE_NUMBER(codec, terms->by_kind, 1);
    code_text(codec, &terms->recipe);
    VALUE_LIST(codec, terms->voters, terms->voters_count);
    for (uint32_t i = 0; i < terms->voters_count; i++) {
        value_string(codec, &terms->voters[i].principal);
        VALUE_NUMBER(codec, terms->voters[i].index, 8);
    }
    VALUE_LIST(codec, terms->passes, terms->passes_count);
    for (uint32_t i = 0; i < terms->passes_count; i++) {
        value_hash(codec, &terms->passes[i].event);
        VALUE_NUMBER(codec, terms->passes[i].index, 8);
        VALUE_NUMBER(codec, terms->passes[i].kind, 1);
        value_string(codec, &terms->passes[i].suite);
        VALUE_NUMBER(codec, terms->passes[i].requirement, 2);
    }
    VALUE_LIST(codec, required->items, required->count);
    for (uint32_t i = 0; i < required->count; i++) {
        VALUE_NUMBER(codec, required->items[i].fingerprint, 8);
        VALUE_NUMBER(codec, required->items[i].type, 1);
        VALUE_NUMBER(codec, required->items[i].count, 1);
        VALUE_NUMBER(codec, required->items[i].span_ms, 8);
        VALUE_NUMBER(codec, required->items[i].evidence_kind, 1);
        if (required->items[i].evidence_kind == 0)
            value_long_string(codec, &required->items[i].suite); /* a list of licences, or "" */
        else
            value_string(codec, &required->items[i].suite);
        VALUE_NUMBER(codec, required->items[i].test_data, 1);
        value_thresholds(codec, &required->items[i].thresholds);
    }
    for (uint32_t i = 0; i < terms->passes_count; i++)
        value_check(codec, terms->passes[i].requirement <= required->count);
    if (value_continues(codec, terms->complete)) code_completion(codec, terms);
    if (!value_continues(codec, terms_have_premises(terms))) return;
    code_premises(codec, &terms->premises);
    if (value_continues(codec, terms->of_level_7)) value_flag(codec, &terms->of_level_7);
    if (!value_continues(codec, terms->premises.is_classed)) return;
    value_flag(codec, &terms->premises.is_classed);
    VALUE_NUMBER(codec, terms->premises.applied_class, 1);
}

enum tally_err terms_get(const struct entries *entries, const char *version,
                         struct bytes environment, struct terms *ret_terms)
{
    *ret_terms = (struct terms){.changed_index = 0};
    return value_get(entries, TERMS_KEY(version, environment),
                     "entry with the terms of an approval", value_code_terms, ret_terms);
}

enum tally_err terms_put(const struct entries *entries, const char *version,
                         struct bytes environment, const struct terms *terms)
{
    return value_put(entries, TERMS_KEY(version, environment), value_code_terms, terms);
}

enum tally_err transition_environment_get(const struct entries *entries,
                                          const struct tally_hash *event,
                                          struct bytes *ret_environment)
{
    return entry_get(entries, KEY_OF_HASH('C', event), ret_environment);
}

enum tally_err transition_environment_put(const struct entries *entries,
                                          const struct tally_hash *event,
                                          struct bytes environment)
{
    return entry_put(entries, KEY_OF_HASH('C', event), environment);
}
