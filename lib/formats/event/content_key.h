/* content_key - Derives the key under which a ledger stores facts about weights or data. */
#ifndef EVENT_CONTENT_KEY_H
#define EVENT_CONTENT_KEY_H

#include "crypto/hash.h"

/* The key of a weight digest. It cannot equal a manifest root, so an author cannot attach
 * findings to somebody else's artifact by listing its root as a digest. */
static inline void content_key(const struct tally_hash *digest, struct tally_hash *ret_key)
{
    hash_tagged("tally/content/v1", digest->bytes, sizeof digest->bytes, ret_key);
}

#endif
