#include "governance/state/retraction.h"

#define RETRACTED_KEY(path) KEY_OF_PARTS('J', text_bytes("retracted"), text_bytes(path))
#define STATED_KEY(path)    KEY_OF_PARTS('J', text_bytes("stated"), text_bytes(path))

enum tally_err retracted_subjects(const struct entries *entries, struct names *ret_subjects)
{
    const struct entry_key *prefix = RETRACTED_KEY("");
    struct entry_keys keys;
    enum tally_err err = entry_keys(entries, prefix, &keys);

    *ret_subjects = (struct names){.count = 0};
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = ARENA_APPEND(entries->arena, ret_subjects->items, ret_subjects->count,
                           (const char *)keys.items[i].data + prefix->size);
    return err;
}

enum tally_err retracted_subjects_add(const struct entries *entries, const char *path,
                                      uint64_t index)
{
    return entry_put_number(entries, RETRACTED_KEY(path), index);
}

static void code_stated(struct codec *codec, void *value)
{
    struct stated_facts *stated = value;

    value_names(codec, &stated->parties);
    value_names(codec, &stated->sources);
}

enum tally_err stated_facts_get(const struct entries *entries, const char *path,
                                struct stated_facts *stated)
{
    return value_get(entries, STATED_KEY(path), "statement of a registration", code_stated,
                     stated);
}

enum tally_err stated_facts_put(const struct entries *entries, const char *path,
                                const struct stated_facts *stated)
{
    return value_put(entries, STATED_KEY(path), code_stated, stated);
}
