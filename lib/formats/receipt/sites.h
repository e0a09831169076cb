/* sites - Determines whether events and proofs continue after the loss of each site.
 *
 * Events need a leader with links to a majority of the voters; see topology.h. Proofs also need
 * the cosignatures that the trust file and the publication policy require, from those voters.
 * Learners count for neither. A voter whose site equals its
 * name, which is the default of `tallyd setup`, has no named site and may be at any site.
 * Thread-safe: no shared state. */
#ifndef RECEIPT_SITES_H
#define RECEIPT_SITES_H

#include "formats/event/ledger_config.h"
#include "formats/receipt/topology.h"

struct site_loss {
    char site[LIMIT_NAME_SIZE + 1]; /* "": any site that no voter names */
    uint32_t voters;                /* that name this site; for "", that name none */
    enum site_outcome events, proofs;
};

struct sites {
    uint32_t count;
    struct site_loss losses[LIMIT_MEMBERS]; /* in the order of each site's first voter */
    uint32_t unavailable;                   /* voters that topology_available() lacks */
    bool has_proofs;                        /* the available voters suffice for proofs */
};

/* `stolen_keys` is the number of compromised keys that the genesis tolerates. `topology` is the
 * state of the members, or NULL if all of them and all links work. The voters are those of
 * `config`, and one that `topology` lacks counts as down. If the publication policy is invalid
 * or memory runs out, proofs count as stopped. */
void sites_judge(const struct ledger_config *config, uint32_t stolen_keys,
                 const struct topology *topology, struct sites *ret_sites);

#endif
