/* member - who this ledger is: its name, its members, its root keys, as they are kept (entry.h)
 * in ENTRY_META.
 *
 *   key             value
 *   "identity"      ledger id (32), name size u8, name, encoded Config in force
 *   "former"        the encoded Config before that one
 *   "pending"       waits u8, authorising record u64, encoded Config
 *   "next_member"   u32; absent: nobody came or went, one above the highest
 *   "root"          threshold u8, count u8, the root keys (32 each), the event that set them */
#ifndef ENTRY_MEMBER_H
#define ENTRY_MEMBER_H

#include "governance/state/entry.h"

struct identity {
    struct tally_hash ledger_id;
    struct bytes name;
    struct bytes config; /* encoded */
};
/* *ret_found: genesis was applied. */
TALLY_NODISCARD enum tally_err identity_get(const struct entries *entries, bool *ret_found,
                                            struct identity *ret_identity);
TALLY_NODISCARD enum tally_err identity_put(const struct entries *entries,
                                            const struct identity *identity);

/* Size 0: none. */
TALLY_NODISCARD enum tally_err former_config_get(const struct entries *entries,
                                                 struct bytes *ret_config);
TALLY_NODISCARD enum tally_err former_config_put(const struct entries *entries,
                                                 struct bytes config);
/* The Config that an event authorised, that of record *ret_index, and that is not in force yet.
 * Size 0: none. */
TALLY_NODISCARD enum tally_err pending_config_get(const struct entries *entries,
                                                  struct bytes *ret_config,
                                                  uint64_t *ret_index);
TALLY_NODISCARD enum tally_err pending_config_put(const struct entries *entries,
                                                  struct bytes config, uint64_t index);
/* The id that the next new member gets: *ret_id stays as it is when none was kept. */
TALLY_NODISCARD enum tally_err next_member_get(const struct entries *entries, uint32_t *ret_id);
TALLY_NODISCARD enum tally_err next_member_put(const struct entries *entries, uint32_t id);

struct root_keys {
    uint32_t threshold, count;
    uint8_t keys[LIMIT_GENESIS_SIGNERS][32];
    struct tally_hash set_by; /* event */
};
TALLY_NODISCARD enum tally_err root_keys_get(const struct entries *entries,
                                             struct root_keys *ret_root);
TALLY_NODISCARD enum tally_err root_keys_put(const struct entries *entries,
                                             const struct root_keys *root);

#endif
