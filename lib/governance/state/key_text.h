/* key_text - The key of a state entry as a string, for a map (base/map.h). Thread-safe. */
#ifndef GOVERNANCE_STATE_KEY_TEXT_H
#define GOVERNANCE_STATE_KEY_TEXT_H

#include "governance/state/entry.h"

enum { KEY_TEXT_SIZE = 2 * sizeof(struct entry_key) };

/* Different keys give different strings. Returns ret_text. */
static inline const char *key_text(const struct entry_key *key, char ret_text[KEY_TEXT_SIZE])
{
    ret_text[0] = (char)('0' + key->family);
    bytes_hex(key->data, key->size, ret_text + 1);
    return ret_text;
}

#endif
