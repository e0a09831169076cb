/* member - Stores the ledger's identity, cluster configuration and root keys, in ENTRY_META
 * (entry.h).
 *
 *   key             value
 *   "identity"      ledger id (32), name size u8, name, encoded Config in force
 *   "former"        the encoded Config before that one
 *   "pending"       is pending u8, authorising record u64, encoded Config
 *   "next_member"   u32; absent until the members change, then use the highest id plus one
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
/* Read the Config that record *ret_index authorised and that is not in force yet. Its size is 0
 * if there is none. */
TALLY_NODISCARD enum tally_err pending_config_get(const struct entries *entries,
                                                  struct bytes *ret_config,
                                                  uint64_t *ret_index);
TALLY_NODISCARD enum tally_err pending_config_put(const struct entries *entries,
                                                  struct bytes config, uint64_t index);
/* Read the id for the next new member. *ret_id is unchanged if none is stored. */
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
