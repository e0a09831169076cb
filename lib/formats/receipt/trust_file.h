/* trust_file - Builds a ledger's trust file from its membership configuration.
 *
 * Thread-safe: no shared state. */
#ifndef RECEIPT_TRUST_FILE_H
#define RECEIPT_TRUST_FILE_H

#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "formats/event/ledger_config.h"
#include "formats/note/trust.h"

/* Write the `group` and `quorum` lines that any k of the n voters satisfy, where k = floor((n +
 * f) / 2) + 1 and f is the number of compromised keys. Any two quorums then share an
 * uncompromised member; f = 0 gives a majority. Errors: TALLY_E_INVALID (f is not below n). */
TALLY_NODISCARD enum tally_err trust_file_policy(const struct ledger_config *config,
                                                 uint32_t stolen_keys,
                                                 char ret_policy[LEDGER_PUBLICATION_SIZE],
                                                 struct tally_diag *diag);
/* Return the threshold of that policy, or `voters` if they are too few. */
uint32_t trust_file_needed(uint32_t voters, uint32_t stolen_keys);

/* Build the trust file of the ledger `name` from the members' log and cosignature keys and
 * `policy` (lines as above; config->publication is the policy for publication). The caller adds
 * root keys, a checkpoint and an expiry. Errors: TALLY_E_MALFORMED (the policy does not parse,
 * or names an unknown member). */
TALLY_NODISCARD enum tally_err trust_file_make(const char *name,
                                               const struct tally_hash *ledger_id,
                                               const struct ledger_config *config,
                                               const char *policy, struct trust *ret_trust,
                                               struct tally_diag *diag);

/* Build the trust file of the publication policy of `config`, with the ledger, root keys,
 * checkpoint and expiry of `known`. trust_update() accepts the result as `now`. Errors: as
 * above. */
TALLY_NODISCARD enum tally_err trust_file_describe(const struct trust *known,
                                                   const struct ledger_config *config,
                                                   struct trust *ret_trust,
                                                   struct tally_diag *diag);

/* Write a ledger's trust file. It has a `log` line for `log_key` (or, if that is NULL, for each
 * member's log key), a `witness` line for each voter, and `policy`. The policy may contain only
 * `group` and `quorum` lines, so that it cannot add keys. `writer` needs space for
 * TRUST_TEXT_MAX bytes. trust_parse() may still reject the result. Errors: TALLY_E_MALFORMED
 * (the policy is too long or has other lines, or a key name is invalid). */
TALLY_NODISCARD enum tally_err trust_put_members(struct bytes_writer *writer,
                                                 const char *origin, const uint8_t *log_key,
                                                 const struct ledger_config *config,
                                                 const char *policy, struct tally_diag *diag);

#endif
