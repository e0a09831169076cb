#include "governance/state/policy_conditions.h"

#include "crypto/hash.h"

#define COUNT_KEY           KEY_OF_TEXT('J', "conditions")
#define CONDITION_KEY(line) KEY_OF_NUMBER('J', "condition", line, 4)
#define OUTCOMES_KEY(hash)  KEY_OF_PARTS('J', text_bytes("outcomes"), hash_bytes(hash))

/* ---- conditions ---- */

static void code_condition(struct codec *codec, void *value)
{
    struct policy_condition *condition = value;

    VALUE_NUMBER(codec, condition->honest, 8);
    VALUE_LIST(codec, condition->items, condition->count);
    for (uint32_t i = 0; i < condition->count; i++) {
        VALUE_NUMBER(codec, condition->items[i].version, 8);
        VALUE_NUMBER(codec, condition->items[i].kind, 1);
        VALUE_NUMBER(codec, condition->items[i].instead, 8);
        value_grounds(codec, &condition->items[i].grounds);
    }
}

enum tally_err policy_conditions_last(const struct entries *entries, uint32_t *ret_line)
{
    uint64_t count = 0;
    const enum tally_err err = entry_read(entries, COUNT_KEY, "number of policy conditions",
                                          entry_decode_number, &count, NULL);

    *ret_line = LINE_OF_CONDITIONS + (uint32_t)count;
    return err;
}

enum tally_err policy_condition_get(const struct entries *entries, uint32_t line,
                                    struct policy_condition *ret_condition)
{
    *ret_condition = (struct policy_condition){.count = 0};
    return value_require(entries, CONDITION_KEY(line), "policy condition", code_condition,
                         ret_condition);
}

enum tally_err policy_condition_put(const struct entries *entries, uint32_t line,
                                    const struct policy_condition *condition)
{
    return value_put(entries, CONDITION_KEY(line), code_condition, condition);
}

static void hash_pair(struct hash_state *state, uint32_t small, uint64_t large)
{
    uint8_t data[sizeof small + sizeof large];
    struct bytes_writer writer = bytes_writer(data, sizeof data);

    bytes_put_number(&writer, small, sizeof small);
    bytes_put_number(&writer, large, sizeof large);
    hash_update(state, data, sizeof data);
}

static void hash_outcomes(const struct policy_condition *condition, struct tally_hash *ret_hash)
{
    struct hash_state state;

    hash_begin(&state);
    for (uint32_t i = 0; i < condition->count; i++) {
        const struct policy_outcome *outcome = &condition->items[i];

        hash_pair(&state, outcome->kind, outcome->version);
        hash_pair(&state, outcome->grounds.count, outcome->instead);
        for (uint32_t k = 0; k < outcome->grounds.count; k++)
            hash_pair(&state, outcome->grounds.items[k].line, outcome->grounds.items[k].index);
    }
    hash_finish(&state, ret_hash);
}

enum tally_err policy_condition_add(const struct entries *entries,
                                    const struct policy_condition *condition,
                                    uint32_t *ret_line)
{
    struct tally_hash hash;
    uint64_t known = 0;

    hash_outcomes(condition, &hash);
    enum tally_err err = entry_read(entries, OUTCOMES_KEY(&hash), "line of a policy condition",
                                    entry_decode_number, &known, NULL);

    *ret_line = (uint32_t)known;
    if (err != TALLY_OK || known != 0) return err;
    err = policy_conditions_last(entries, ret_line);
    const uint32_t line = ++*ret_line;

    if (err == TALLY_OK) err = entry_put_number(entries, COUNT_KEY, line - LINE_OF_CONDITIONS);
    if (err == TALLY_OK) err = entry_put_number(entries, OUTCOMES_KEY(&hash), line);
    return err == TALLY_OK ? policy_condition_put(entries, line, condition) : err;
}

/* ---- terms ---- */

/* With an `index` of 0, it is the prefix of the keys of all records. */
static struct entry_key *terms_key(uint32_t line, uint64_t policy, uint64_t index,
                                   struct entry_key *ret_key)
{
    static const char name[] = "other terms";
    uint8_t data[sizeof name + sizeof line + sizeof policy + sizeof index];
    struct bytes_writer writer = bytes_writer(data, sizeof data);

    bytes_put(&writer, name, sizeof name);
    bytes_put_number(&writer, line, sizeof line);
    bytes_put_number(&writer, policy, sizeof policy);
    if (index != 0) bytes_put_number(&writer, index, sizeof index);
    return entry_key_make('J', data, writer.at, ret_key);
}

static void code_other_terms(struct codec *codec, void *value)
{
    struct other_terms *other = value;

    value_string(codec, &other->version);
    value_string(codec, &other->environment);
    value_code_terms(codec, &other->terms);
}

enum tally_err other_terms_put(const struct entries *entries, uint32_t line, uint64_t policy,
                               const struct other_terms *other)
{
    return value_put(entries, terms_key(line, policy, other->terms.changed_index, NEW_KEY),
                     code_other_terms, other);
}

enum tally_err other_terms_list(const struct entries *entries, uint32_t line, uint64_t policy,
                                struct other_terms **ret_items, uint32_t *ret_count)
{
    struct entry_keys keys;
    enum tally_err err = entry_keys(entries, terms_key(line, policy, 0, NEW_KEY), &keys);

    *ret_items = NULL;
    *ret_count = 0;
    for (uint32_t i = 0; err == TALLY_OK && i < keys.count; i++) {
        const struct bytes key = keys.items[i];
        struct other_terms other = {.version = NULL};

        err = value_require(entries, KEY_OF_BYTES('J', key.data + 1, key.size - 1),
                            "entry with the terms of another policy", code_other_terms, &other);
        if (err == TALLY_OK) err = ARENA_APPEND(entries->arena, *ret_items, *ret_count, other);
    }
    return err;
}
