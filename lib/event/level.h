/* level - the feature level of a ledger: which rules decide its records.
 *
 * A replica must decide every record as all others do, and as it did in the past. So a rule
 * that changes what apply makes of an event holds from a level on, and the older rule stays in
 * the program for the records before. A ledger begins at the level of its genesis and goes up
 * by one with each ledger.upgraded, which needs the word of every voter that its tallyd knows
 * the next level.
 *
 *   level 1   root keys sign the genesis, and nothing after it
 *   level 2   root keys speak for the ledger (lib/governance/rules/people/roots.c)
 *   level 3   findings end approvals of the same model; votes are checked when they are given;
 *             status proofs; members have keys for TLS, and one log key
 *   level 4   eligibility as docs/eligibility.md defines it
 *
 * Pure; thread-safe. */
#ifndef EVENT_LEVEL_H
#define EVENT_LEVEL_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/verify.h>

enum {
    LEVEL_ROOT_KEYS = 2,
    LEVEL_STANDING = 3,
    LEVEL_ELIGIBILITY = 4,
    LEVEL_NEWEST = LEVEL_ELIGIBILITY, /* new ledgers begin with it */
};

/* Does this program know the rules of the level? */
static inline bool level_known(uint32_t level)
{
    return level >= 1 && level <= LEVEL_NEWEST;
}

/* Do all programs that take part at `level` know a type of event that begins with `begins`
 * (event_type_info.level)? Those of the first release know all up to LEVEL_ROOT_KEYS. What some
 * of them do not know is malformed for all. */
static inline bool level_knows(uint32_t level, uint32_t begins)
{
    return begins <= LEVEL_ROOT_KEYS || begins <= level;
}

/* What a member signs with its peer key to say that its tallyd knows `level`:
 * "tally/level/v1\n", the ledger id, the level as u32. */
enum { LEVEL_MESSAGE_BYTES = 15 + TALLY_HASH_BYTES + 4 };
void level_message(const struct tally_hash *ledger_id, uint32_t level,
                   uint8_t ret_message[LEVEL_MESSAGE_BYTES]);

#endif
