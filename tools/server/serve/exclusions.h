/* exclusions - Reads from the nodes whose access has ended: the suspended principals, and the
 * keys whose access links no longer count.
 *
 * It needs no copy of the log, so it is current long before a new server has verified one. The
 * responses are unverified. One thread for each client; a result does not change. */
#ifndef SERVE_EXCLUSIONS_H
#define SERVE_EXCLUSIONS_H

#include <tally/client.h>

#include "program/region.h"
#include "server/console/readers.h"

enum exclusion {
    EXCLUSION_NONE,
    EXCLUSION_UNKNOWN,
    EXCLUSION_SUSPENDED,
    EXCLUSION_OUTDATED, /* the credential is older than a suspension for a compromise */
    EXCLUSION_SIGNER_SUSPENDED,
    EXCLUSION_SIGNER_OUTDATED,
    EXCLUSION_SIGNER_COMPROMISED, /* or it depends on a compromised key */
};

/* Of a person or a signer. */
struct exclusion_entry {
    enum exclusion exclusion; /* of all of its credentials */
    uint64_t spared_from_ms;  /* those that were issued earlier are outdated */
};
typedef MAP_OF(struct exclusion_entry) exclusion_map;

struct exclusions {
    struct region *region; /* owns the maps */
    exclusion_map people;  /* by principal/<id>; only those who were ever suspended */
    exclusion_map signers; /* by the key's id in hex */
    /* Why some of the values are EXCLUSION_UNKNOWN, or TALLY_OK. */
    enum tally_err incomplete;
};

/* Computes a hash that changes whenever exclusions_read() can give another result for the same
 * signers, also after a recovery. It reads a few records. Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err exclusions_version(struct tally_client *client,
                                                  struct tally_hash *ret_version,
                                                  struct tally_diag *diag);
/* The caller closes the result's region, even after an error. The cost grows with the number of
 * suspensions and key changes. Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err exclusions_read(struct tally_client *client,
                                               const struct link_signers *signers,
                                               struct exclusions *ret_exclusions,
                                               struct tally_diag *diag);

/* Judges a credential that was issued at `issued_ms` (formats/event/suspension.h). `name` has
 * no prefix "principal/", and need not be a principal's. */
enum exclusion exclusion_of_person(const struct exclusions *exclusions, const char *name,
                                   uint64_t issued_ms);
/* Returns EXCLUSION_UNKNOWN for a key that was not among the signers. */
enum exclusion exclusion_of_signer(const struct exclusions *exclusions,
                                   const struct tally_hash *key_id, uint64_t issued_ms);

#endif
