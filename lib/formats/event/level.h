/* level - Feature levels, which select the rules that apply to a ledger's records.
 *
 * Every replica must decide each record in the same way, also on replay. A change to how events
 * are applied therefore takes effect only from a given level, and the older rule stays in the
 * program for earlier records. A ledger starts at the level in its genesis. Each
 * ledger.upgraded raises the level by one, and needs a signed statement from every voter that
 * its tallyd supports the new level.
 *
 * feature_table.h lists what each level changes, and code asks for a change by its name
 * (feature.h).
 *
 * Pure; thread-safe. */
#ifndef EVENT_LEVEL_H
#define EVENT_LEVEL_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/verify.h>

enum {
    LEVEL_OF_FIRST_RELEASE = 2, /* the highest level that every release supports */
    LEVEL_NEWEST = 9,           /* new ledgers begin with it */
};

/* Does this program support the level? */
static inline bool level_known(uint32_t level)
{
    return level >= 1 && level <= LEVEL_NEWEST;
}

/* Does every program that can run at `level` support an event type that was introduced at level
 * `begins` (event_type_info.level)? The first release supports all types up to its level.
 * If some programs do not support a type, all must treat it as malformed. */
static inline bool level_knows(uint32_t level, uint32_t begins)
{
    return begins <= LEVEL_OF_FIRST_RELEASE || begins <= level;
}

/* The message that a member signs with its peer key to state that its tallyd supports `level`:
 * "tally/level/v1\n", the ledger id, and the level as a u32. */
enum { LEVEL_MESSAGE_BYTES = 15 + TALLY_HASH_BYTES + 4 };
void level_message(const struct tally_hash *ledger_id, uint32_t level,
                   uint8_t ret_message[LEVEL_MESSAGE_BYTES]);

#endif
