/* level - Feature levels, which select the rules that apply to a ledger's records.
 *
 * Every replica must decide each record in the same way, also on replay. A change to how events
 * are applied therefore takes effect only from a given level, and the older rule stays in the
 * program for earlier records. A ledger starts at the level in its genesis. Each
 * ledger.upgraded raises the level by one, and needs a signed statement from every voter that
 * its tallyd supports the new level.
 *
 *   level 1   root keys sign only the genesis
 *   level 2   root keys can sign events for the ledger (lib/governance/rules/people/roots.c)
 *   level 3   findings end approvals of the same model; votes are checked when they are given;
 *             status proofs; members have keys for TLS, and one log key
 *   level 4   findings have an authority; thresholds, recipes; P-256 keys; passkeys
 *   level 5   one definition of evidence; hosted models and prompts; status proofs cover
 *             endpoints; the ledger records who may read; RS256 passkeys; a passkey's client
 *             data is parsed as JSON
 *   level 6   independent applications, and one table of what each adverse record reaches
 *   level 7   an answer reads current facts, so age alone neither enlarges it nor fills a list
 *
 * Pure; thread-safe. */
#ifndef EVENT_LEVEL_H
#define EVENT_LEVEL_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/verify.h>

enum {
    LEVEL_ROOT_KEYS = 2,
    LEVEL_STATUS_PROOFS = 3,
    LEVEL_ELIGIBILITY = 4,
    LEVEL_TYPED_KEYS = 4,
    LEVEL_ENDPOINTS = 5,
    LEVEL_EVIDENCE = 5,
    LEVEL_READERS = 5,
    LEVEL_AUTHENTICATORS = 5,
    LEVEL_APPLICATIONS = 6,
    LEVEL_AGEING = 7,
    LEVEL_NEWEST = LEVEL_AGEING, /* new ledgers begin with it */
};

/* Does this program support the level? */
static inline bool level_known(uint32_t level)
{
    return level >= 1 && level <= LEVEL_NEWEST;
}

/* Does every program that can run at `level` support an event type that was introduced at level
 * `begins` (event_type_info.level)? The first release supports all types up to LEVEL_ROOT_KEYS.
 * If some programs do not support a type, all must treat it as malformed. */
static inline bool level_knows(uint32_t level, uint32_t begins)
{
    return begins <= LEVEL_ROOT_KEYS || begins <= level;
}

/* The message that a member signs with its peer key to state that its tallyd supports `level`:
 * "tally/level/v1\n", the ledger id, and the level as a u32. */
enum { LEVEL_MESSAGE_BYTES = 15 + TALLY_HASH_BYTES + 4 };
void level_message(const struct tally_hash *ledger_id, uint32_t level,
                   uint8_t ret_message[LEVEL_MESSAGE_BYTES]);

#endif
