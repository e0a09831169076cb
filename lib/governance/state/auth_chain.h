/* auth_chain - Stores the authorisation chain of each record, and the start of each key
 * compromise (entry.h). authority/compromise.h explains how they are used.
 *
 *   key               value
 *   'y' record u64    struct auth_chain
 *   'Y' record u64    struct auth_chain of a release from quarantine below feature level 4
 *   'y' line u32      u64: the first record that a compromised key of this rotation chain
 *                     may have signed
 *   'y' 0 u32         struct key_compromises, from the first compromise at feature level 7
 * on */
#ifndef STATE_AUTH_CHAIN_H
#define STATE_AUTH_CHAIN_H

#include "governance/state/entry.h"

enum { AUTH_CHAIN_MAX = 256 };
struct auth_chain_item {
    uint32_t line;  /* a key rotation chain; see struct ledger_key */
    uint64_t index; /* the newest record that it signed and that this record depends on */
};
/* A higher line stands for a policy condition (policy_conditions.h), and this one for all of
 * them (authority/grounds.c). */
#define LINE_OF_CONDITIONS UINT32_C(0x80000000)
struct auth_chain {
    uint32_t count;
    struct auth_chain_item items[AUTH_CHAIN_MAX]; /* sorted by `line`, without duplicates */
};
/* The state tree of level 3 contains every key with the tag 'y' but no chain of a release, so a
 * release below level 4 has a tag that only level 4 adds to the tree. */
enum auth_chain_tag { CHAIN_OF_RECORD = 'y', CHAIN_OF_EARLY_RELEASE = 'Y' };
/* Empty for records that have none, such as genesis. */
TALLY_NODISCARD enum tally_err auth_chain_get(const struct entries *entries,
                                              enum auth_chain_tag tag, uint64_t index,
                                              struct auth_chain *ret_auth_chain);
TALLY_NODISCARD enum tally_err auth_chain_put(const struct entries *entries,
                                              enum auth_chain_tag tag, uint64_t index,
                                              const struct auth_chain *auth_chain);

/* Read the record from which the keys of this rotation chain count as compromised; UINT64_MAX
 * if they do not. */
TALLY_NODISCARD enum tally_err key_compromise_get(const struct entries *entries, uint32_t line,
                                                  uint64_t *ret_since);
TALLY_NODISCARD enum tally_err key_compromise_put(const struct entries *entries, uint32_t line,
                                                  uint64_t since);

/* All compromised rotation chains, each with the record from which it counts as compromised. */
struct key_compromises {
    uint32_t count; /* 0: they are not listed, so each must be looked up */
    struct auth_chain_item *items;
};
TALLY_NODISCARD enum tally_err key_compromises_get(const struct entries *entries,
                                                   struct key_compromises *ret_list);
/* Store the list again from the entries of the rotation chains 1 to `lines`, and from that of
 * LINE_OF_CONDITIONS. */
TALLY_NODISCARD enum tally_err key_compromises_update(const struct entries *entries,
                                                      uint32_t lines);

#endif
