/* genesis_build - Builds an unsigned genesis file from the YAML of `tally genesis new`, and the
 * trust file from a signed genesis. */
#ifndef SUBMIT_GENESIS_BUILD_H
#define SUBMIT_GENESIS_BUILD_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "config/config.h"
#include "formats/note/trust.h"
#include "formats/record/genesis.h"

/* Interprets the YAML and loads the public keys that it names. Every error in the YAML is added
 * to `config` with its position.
 *   stolen_keys  the number of compromised node keys that verification must tolerate
 *   readers      the readers' authority as PEM, or empty; recorded from level 5 on
 *   leader_site  the site whose voters should lead, or NULL
 *   founder      accept a policy that can be changed only after the root keys have added one
 *                more person with the roles of the first principal
 *   *ret_policy  the name of the policy if it must still be published, otherwise NULL
 * Errors: TALLY_E_MALFORMED (see config_faults()), TALLY_E_INVALID (see the diag),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err genesis_build(struct config *config, uint32_t stolen_keys,
                                             struct bytes readers, const char *leader_site,
                                             bool founder, uint64_t time_ms,
                                             struct arena *arena, struct bytes *ret_file,
                                             const char **ret_policy, struct tally_diag *diag);

/* The trust data for a fully signed genesis. It is allocated in the arena. */
struct genesis_trust {
    struct tally_hash ledger_id;
    const struct trust *trust;
    struct bytes text; /* of the trust file */
};
/* Errors: TALLY_E_INVALID, TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err genesis_trust_make(const struct genesis *genesis,
                                                  struct arena *arena,
                                                  struct genesis_trust *ret_trust,
                                                  struct tally_diag *diag);

#endif
