#include "governance/state/giver.h"

static void giver_key(struct bytes person, struct entry_key *ret_key)
{
    const struct bytes parts[] = {text_bytes("g"), person};

    entry_key_parts('H', parts, 2, ret_key);
}

enum tally_err giver_until_get(const struct entries *entries, struct bytes person,
                               uint64_t *ret_until_ms)
{
    struct entry_key key;

    *ret_until_ms = 0;
    giver_key(person, &key);
    return entry_read(entries, &key, "expiry of a delegation", entry_decode_number,
                      ret_until_ms, NULL);
}

enum tally_err giver_until_put(const struct entries *entries, struct bytes person,
                               uint64_t until_ms)
{
    struct entry_key key;

    giver_key(person, &key);
    return entry_put_number(entries, &key, until_ms);
}
