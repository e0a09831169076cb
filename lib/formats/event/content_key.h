/* content_key - Derives the keys under which a ledger stores facts about contents. */
#ifndef EVENT_CONTENT_KEY_H
#define EVENT_CONTENT_KEY_H

#include <string.h>

#include "crypto/hash.h"

/* The key of a weight digest. It cannot equal a manifest root, so an author cannot attach
 * findings to somebody else's artifact by listing its root as a digest. */
static inline void content_key(const struct tally_hash *digest, struct tally_hash *ret_key)
{
    hash_tagged("tally/content/v1", digest->bytes, sizeof digest->bytes, ret_key);
}

/* The key of the pair of some weights, given by their key, and the files of an application. */
static inline void application_key(const struct tally_hash *weights,
                                   const struct tally_hash *files, struct tally_hash *ret_key)
{
    const struct tally_hash parts[] = {*weights, *files};

    hash_tagged("tally/application/v1", parts, sizeof parts, ret_key);
}

/* The key of a behaviour digest: H("tally/behaviour-key/v1" || 0x00 || digest || the distinct
 * primary weight digests in ascending order). Registrations with different primary weights
 * therefore never share a key, whatever they state. A zero `digest` (none) gives zeros. */
static inline void behaviour_key(const struct tally_hash *digest,
                                 const struct tally_hash *primary, uint32_t primary_count,
                                 struct tally_hash *ret_key)
{
    static const char tag[] = "tally/behaviour-key/v1";
    struct hash_state state;

    if (hash_is_zero(digest)) {
        *ret_key = *digest;
        return;
    }
    hash_begin(&state);
    hash_update(&state, tag, sizeof tag);
    for (const struct tally_hash *next = digest, *last = NULL; next != NULL; last = next) {
        hash_update(&state, next->bytes, sizeof next->bytes);
        next = NULL;
        for (uint32_t i = 0; i < primary_count; i++)
            if ((last == NULL || memcmp(&primary[i], last, sizeof *last) > 0) &&
                (next == NULL || memcmp(&primary[i], next, sizeof *next) < 0))
                next = &primary[i];
    }
    hash_finish(&state, ret_key);
}

#endif
