#include "governance/state/auth_chain.h"

#include "governance/state/value.h"

static void code_auth_chain(struct codec *codec, void *value)
{
    struct auth_chain *auth_chain = value;

    VALUE_NUMBER(codec, auth_chain->count, 2);
    if (!value_check(codec, auth_chain->count <= AUTH_CHAIN_MAX)) return;
    for (uint32_t i = 0; i < auth_chain->count; i++) {
        VALUE_NUMBER(codec, auth_chain->items[i].line, 4);
        VALUE_NUMBER(codec, auth_chain->items[i].index, 8);
    }
}

enum tally_err auth_chain_get(const struct entries *entries, enum auth_chain_tag tag,
                              uint64_t index, struct auth_chain *ret_auth_chain)
{
    struct entry_key key;

    ret_auth_chain->count = 0;
    entry_key_numbered((char)tag, NULL, 0, index, 8, &key);
    return value_get(entries, &key, "authorisation chain of a record", code_auth_chain,
                     ret_auth_chain);
}

enum tally_err auth_chain_put(const struct entries *entries, enum auth_chain_tag tag,
                              uint64_t index, const struct auth_chain *auth_chain)
{
    return value_put(entries, KEY_OF_NUMBER((char)tag, "", index, 8), code_auth_chain,
                     auth_chain);
}

enum tally_err key_compromise_get(const struct entries *entries, uint32_t line,
                                  uint64_t *ret_since)
{
    struct entry_key key;

    *ret_since = UINT64_MAX;
    entry_key_numbered('y', NULL, 0, line, 4, &key);
    return entry_read(entries, &key, "report of a key compromise", entry_decode_number,
                      ret_since, NULL);
}

enum tally_err key_compromise_put(const struct entries *entries, uint32_t line, uint64_t since)
{
    return entry_put_number(entries, KEY_OF_NUMBER('y', "", line, 4), since);
}

static void code_compromises(struct codec *codec, void *value)
{
    struct key_compromises *list = value;

    VALUE_LIST(codec, list->items, list->count);
    for (uint32_t i = 0; i < list->count; i++) {
        VALUE_NUMBER(codec, list->items[i].line, 4);
        VALUE_NUMBER(codec, list->items[i].index, 8);
    }
}

enum tally_err key_compromises_get(const struct entries *entries,
                                   struct key_compromises *ret_list)
{
    struct entry_key key;

    *ret_list = (struct key_compromises){.count = 0};
    entry_key_numbered('y', NULL, 0, 0, 4, &key);
    return value_get(entries, &key, "list of key compromises", code_compromises, ret_list);
}

enum tally_err key_compromises_update(const struct entries *entries, uint32_t lines)
{
    struct key_compromises list = {.count = 0};
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i <= lines && err == TALLY_OK; i++) {
        struct auth_chain_item item = {.line = i < lines ? i + 1 : LINE_OF_CONDITIONS};

        err = key_compromise_get(entries, item.line, &item.index);
        if (err == TALLY_OK && item.index != UINT64_MAX)
            err = ARENA_APPEND(entries->arena, list.items, list.count, item);
    }
    if (err != TALLY_OK) return err;
    return value_put(entries, KEY_OF_NUMBER('y', "", 0, 4), code_compromises, &list);
}
