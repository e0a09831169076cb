/* publication - Chooses the publication policy for a membership, and determines how many voters
 * or which sites may fail before receipts stop.
 *
 * `stolen_keys` is always the number of compromised node keys that the genesis tolerates.
 * Thread-safe: no shared state. */
#ifndef CLUSTER_PUBLICATION_H
#define CLUSTER_PUBLICATION_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>

#include "formats/receipt/sites.h"
#include "output/output.h"

struct json_t;

/* Writes the default publication policy, which is the quorum of the trust file. If that quorum
 * needs every voter, the default is a majority instead, because a membership change needs a
 * published checkpoint, and a failed voter could otherwise never be replaced. */
void publication_default(const struct ledger_config *config, uint32_t stolen_keys,
                         char ret_policy[LEDGER_PUBLICATION_SIZE]);
/* Returns whether the Config's policy is neither the default nor a plain majority. */
bool publication_is_custom(const struct ledger_config *config, uint32_t stolen_keys);
/* Returns whether the Config's policy parses and names only its voters. */
bool publication_is_valid(const struct ledger_config *config);

/* The effect of failed voters on receipts that must satisfy the ledger's trust file. */
struct publication_margin {
    uint32_t voters, stolen_keys;
    uint32_t needed;   /* cosignatures that the trust file requires */
    uint32_t failures; /* receipts continue if any set of this many voters fails */
    /* One line without a full stop if a setting lets one failure stop receipts; otherwise
     * "". */
    char warning[256];
    struct sites sites;
    bool witnessed; /* proofs also need a tile server and outside witnesses */
};
/* `topology` is as for sites_judge(), and affects only `sites`. */
void publication_margin(const struct ledger_config *config, uint32_t stolen_keys,
                        const struct topology *topology, struct publication_margin *ret_margin);
/* Returns whether this is a valid trust file that requires outside witnesses. */
bool publication_is_witnessed(struct bytes trust_file);
/* Withdraws the promise that proofs survive the loss of a site, because the ledger does not
 * record the sites of tile servers and witnesses. */
void publication_require_witnesses(struct publication_margin *margin);
/* Prints the margin for people. */
void publication_print(struct output *output, const struct publication_margin *margin);
/* The same after a change. Without --verbose, it prints only the warning unless the loss of a
 * site could stop a cluster of several voters, or receipts tolerate compromised keys. */
void publication_print_risks(struct output *output, const struct publication_margin *margin);
/* Return the margin, or its sites, as a new JSON object, or NULL if memory runs out. */
struct json_t *publication_json(const struct publication_margin *margin);
struct json_t *publication_sites_json(const struct publication_margin *margin);

/* Reads `stolen_keys` from a node's first record. Errors: those of tally_client_log(), and
 * TALLY_E_MALFORMED. */
TALLY_NODISCARD enum tally_err publication_stolen_keys(struct tally_client *client,
                                                       uint32_t *ret_stolen_keys,
                                                       struct tally_diag *diag);

#endif
