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

/* The part that only complete terms have. */
static void decode_completion(struct value_reader *reader, struct terms *terms)
{
    terms->complete = value_flag(reader);
    for (uint32_t i = 0; i < terms->requirements.count; i++) {
        struct requirement *clause = &terms->requirements.items[i];

        if (clause->evidence_kind == 0) continue;
        clause->at_least = bytes_get_u8(&reader->bytes);
        clause->exclude_author = value_flag(reader);
        value_names(reader, &clause->by);
        clause->recorder = value_string(reader);
        if (value_flag(reader)) value_hash(reader, &clause->tests);
    }
    for (uint32_t i = 0; i < terms->passes_count; i++) {
        struct approval_pass *pass = &terms->passes[i];

        pass->compared = value_flag(reader);
        if (!pass->compared) continue;
        value_hash(reader, &pass->tests);
        value_metrics(reader, &pass->baseline);
    }
}

static void encode_completion(struct bytes_writer *writer, const struct terms *terms)
{
    bytes_put_u8(writer, terms->complete);
    for (uint32_t i = 0; i < terms->requirements.count; i++) {
        const struct requirement *clause = &terms->requirements.items[i];

        if (clause->evidence_kind == 0) continue;
        bytes_put_u8(writer, clause->at_least);
        bytes_put_u8(writer, clause->exclude_author);
        value_put_names(writer, &clause->by);
        value_put_string(writer, clause->recorder == NULL ? "" : clause->recorder);
        bytes_put_u8(writer, !hash_is_zero(&clause->tests));
        if (!hash_is_zero(&clause->tests)) value_put_hash(writer, &clause->tests);
    }
    for (uint32_t i = 0; i < terms->passes_count; i++) {
        const struct approval_pass *pass = &terms->passes[i];

        bytes_put_u8(writer, pass->compared);
        if (!pass->compared) continue;
        value_put_hash(writer, &pass->tests);
        value_put_metrics(writer, &pass->baseline);
    }
}

static void decode_premises(struct value_reader *reader, struct premises *premises)
{
    struct bytes_reader *bytes = &reader->bytes;

    value_hash(reader, &premises->inputs);
    premises->licensed = value_flag(reader);
    premises->had_predecessor = value_flag(reader);
    premises->unreviewed_breakglass = value_flag(reader);
    premises->tier_max = bytes_get_u8(bytes);
    premises->data_class = bytes_get_u8(bytes);
    premises->states = bytes_get_u32(bytes);
    premises->incidents = bytes_get_u32(bytes);
    premises->requesters = bytes_get_u64(bytes);
    premises->authors = bytes_get_u64(bytes);
    premises->evaluators = bytes_get_u64(bytes);
    premises->deployers = bytes_get_u64(bytes);
    premises->owners = bytes_get_u64(bytes);
    premises->requested_ms = bytes_get_u64(bytes);
    premises->signers = value_list(reader, sizeof *premises->signers, &premises->signers_count);
    for (uint32_t i = 0; i < premises->signers_count; i++) {
        premises->signers[i].principal = value_string(reader);
        value_names(reader, &premises->signers[i].roles);
        premises->signers[i].kind = bytes_get_u8(bytes);
        premises->signers[i].unit = bytes_get_u8(bytes);
        premises->signers[i].site = bytes_get_u8(bytes);
        premises->signers[i].active = value_flag(reader);
    }
    premises->consents =
        value_list(reader, sizeof *premises->consents, &premises->consents_count);
    for (uint32_t i = 0; i < premises->consents_count; i++) {
        premises->consents[i].signer = bytes_get_u8(bytes);
        premises->consents[i].meaning = bytes_get_u8(bytes);
        premises->consents[i].time_ms = bytes_get_u64(bytes);
        if (premises->consents[i].signer >= premises->signers_count) bytes->bad = true;
    }
}

static void encode_premises(struct bytes_writer *writer, const struct premises *premises)
{
    value_put_hash(writer, &premises->inputs);
    bytes_put_u8(writer, premises->licensed);
    bytes_put_u8(writer, premises->had_predecessor);
    bytes_put_u8(writer, premises->unreviewed_breakglass);
    bytes_put_u8(writer, premises->tier_max);
    bytes_put_u8(writer, premises->data_class);
    bytes_put_u32(writer, premises->states);
    bytes_put_u32(writer, premises->incidents);
    bytes_put_u64(writer, premises->requesters);
    bytes_put_u64(writer, premises->authors);
    bytes_put_u64(writer, premises->evaluators);
    bytes_put_u64(writer, premises->deployers);
    bytes_put_u64(writer, premises->owners);
    bytes_put_u64(writer, premises->requested_ms);
    value_put_count(writer, premises->signers_count);
    for (uint32_t i = 0; i < premises->signers_count; i++) {
        value_put_string(writer, premises->signers[i].principal);
        value_put_names(writer, &premises->signers[i].roles);
        bytes_put_u8(writer, premises->signers[i].kind);
        bytes_put_u8(writer, premises->signers[i].unit);
        bytes_put_u8(writer, premises->signers[i].site);
        bytes_put_u8(writer, premises->signers[i].active);
    }
    value_put_count(writer, premises->consents_count);
    for (uint32_t i = 0; i < premises->consents_count; i++) {
        bytes_put_u8(writer, premises->consents[i].signer);
        bytes_put_u8(writer, premises->consents[i].meaning);
        bytes_put_u64(writer, premises->consents[i].time_ms);
    }
}

static void decode_terms(struct value_reader *reader, void *ret)
{
    struct bytes_reader *bytes = &reader->bytes;
    struct terms *terms = ret;
    struct requirements *required = &terms->requirements;

    terms->changed_index = bytes_get_u64(bytes);
    terms->expires_ms = bytes_get_u64(bytes);
    terms->tier = bytes_get_u8(bytes);
    terms->by_kind = bytes_get_u8(bytes) != 0;
    terms->recipe = value_string(reader);
    terms->voters = value_list(reader, sizeof *terms->voters, &terms->voters_count);
    for (uint32_t i = 0; i < terms->voters_count; i++) {
        terms->voters[i].principal = value_string(reader);
        terms->voters[i].index = bytes_get_u64(bytes);
    }
    terms->passes = value_list(reader, sizeof *terms->passes, &terms->passes_count);
    for (uint32_t i = 0; i < terms->passes_count; i++) {
        value_hash(reader, &terms->passes[i].event);
        terms->passes[i].index = bytes_get_u64(bytes);
        terms->passes[i].kind = bytes_get_u8(bytes);
        terms->passes[i].suite = value_string(reader);
        terms->passes[i].requirement = bytes_get_u16(bytes);
    }
    required->items = value_list(reader, sizeof *required->items, &required->count);
    for (uint32_t i = 0; i < required->count; i++) {
        required->items[i].fingerprint = bytes_get_u64(bytes);
        required->items[i].type = bytes_get_u8(bytes);
        required->items[i].count = bytes_get_u8(bytes);
        required->items[i].span_ms = bytes_get_u64(bytes);
        required->items[i].evidence_kind = bytes_get_u8(bytes);
        required->items[i].suite = value_string(reader);
        required->items[i].test_data = bytes_get_u8(bytes);
        value_thresholds(reader, &required->items[i].thresholds);
    }
    for (uint32_t i = 0; i < terms->passes_count; i++)
        if (terms->passes[i].requirement > required->count) bytes->bad = true;
    if (!value_ends(reader)) decode_completion(reader, terms);
    if (!value_ends(reader)) decode_premises(reader, &terms->premises);
}

static void encode_terms(struct bytes_writer *writer, const void *from)
{
    const struct terms *terms = from;
    const struct requirements *required = &terms->requirements;

    bytes_put_u64(writer, terms->changed_index);
    bytes_put_u64(writer, terms->expires_ms);
    bytes_put_u8(writer, terms->tier);
    bytes_put_u8(writer, terms->by_kind);
    value_put_string(writer, terms_automatic(terms) ? terms->recipe : "");
    value_put_count(writer, terms->voters_count);
    for (uint32_t i = 0; i < terms->voters_count; i++) {
        value_put_string(writer, terms->voters[i].principal);
        bytes_put_u64(writer, terms->voters[i].index);
    }
    value_put_count(writer, terms->passes_count);
    for (uint32_t i = 0; i < terms->passes_count; i++) {
        value_put_hash(writer, &terms->passes[i].event);
        bytes_put_u64(writer, terms->passes[i].index);
        bytes_put_u8(writer, terms->passes[i].kind);
        value_put_string(writer, terms->passes[i].suite);
        bytes_put_u16(writer, terms->passes[i].requirement);
    }
    value_put_count(writer, required->count);
    for (uint32_t i = 0; i < required->count; i++) {
        bytes_put_u64(writer, required->items[i].fingerprint);
        bytes_put_u8(writer, required->items[i].type);
        bytes_put_u8(writer, required->items[i].count);
        bytes_put_u64(writer, required->items[i].span_ms);
        bytes_put_u8(writer, required->items[i].evidence_kind);
        value_put_string(writer, required->items[i].suite);
        bytes_put_u8(writer, required->items[i].test_data);
        value_put_thresholds(writer, &required->items[i].thresholds);
    }
    if (terms->complete) encode_completion(writer, terms);
    if (terms_have_premises(terms)) encode_premises(writer, &terms->premises);
}

enum tally_err terms_get(const struct entries *entries, const char *version,
                         struct bytes environment, struct terms *ret_terms)
{
    *ret_terms = (struct terms){.changed_index = 0};
    return value_get(entries, TERMS_KEY(version, environment),
                     "entry with the terms of an approval", decode_terms, ret_terms);
}

enum tally_err terms_put(const struct entries *entries, const char *version,
                         struct bytes environment, const struct terms *terms)
{
    return value_put(entries, TERMS_KEY(version, environment), encode_terms, terms);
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
