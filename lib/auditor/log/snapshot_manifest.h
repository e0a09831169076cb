/* snapshot_manifest - The file snapshot.json, in which `tally snapshot save` states what a
 * snapshot contains (docs/reference/recovery.md, "Snapshots").
 *
 * It is not signed, so it guards against mistakes and not against forgery. Thread-safe. */
#ifndef LOG_SNAPSHOT_MANIFEST_H
#define LOG_SNAPSHOT_MANIFEST_H

#include "client/documents/inventory.h"
#include "formats/note/checkpoint.h"
#include "output/output.h"

struct json_t;

enum { SNAPSHOT_LOST_MAX = 256 };

struct snapshot_manifest {
    bool exists; /* the file was read */
    /* A quorum confirmed, during the save that wrote this checkpoint, that it was current. */
    bool confirmed;
    /* The snapshot has every record that was committed before this Unix time; 0: unknown. */
    uint64_t current_ms;
    uint64_t documents_missing; /* that the save knew of and was allowed to leave out */
    /* Those of them whose loss the operator has acknowledged. */
    struct tally_hash lost[SNAPSHOT_LOST_MAX];
    uint32_t lost_count;
    uint64_t server;    /* the server's state is in the folder server-state/N; 0: absent */
    uint64_t server_ms; /* the Unix time at which that state was copied */
    struct tally_hash server_digest;
    bool has_waiting; /* that state has the events that wait for a signature, unlike in 0.6.0 */
};

/* Reads the manifest of the snapshot whose checkpoint is given. A missing file gives a zeroed
 * struct, and one for another checkpoint is not `confirmed`. Errors: TALLY_E_MALFORMED,
 * TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err snapshot_manifest_read(const char *directory,
                                                      const struct checkpoint *checkpoint,
                                                      struct snapshot_manifest *ret_manifest,
                                                      struct tally_diag *diag);
/* Replaces the manifest durably. Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err snapshot_manifest_write(const char *directory,
                                                       const struct checkpoint *checkpoint,
                                                       const struct snapshot_manifest *manifest,
                                                       struct tally_diag *diag);

/* Is this a document that a snapshot must have, and that the store lacks? */
bool snapshot_needs(const struct documents *store, const struct inventory_entry *entry);
/* Takes the number of the documents that a store lacks, and returns how many of them are not
 * acknowledged as lost. */
uint64_t snapshot_unacknowledged(const struct snapshot_manifest *manifest,
                                 const struct inventory *inventory,
                                 const struct documents *store, uint64_t missing);
/* Returns how many of those the save knew of, and was allowed to leave out. */
static inline uint64_t snapshot_tolerated(const struct snapshot_manifest *manifest)
{
    return manifest->documents_missing - manifest->lost_count;
}

/* Adds "confirmed", "current_at", "server_state_at" and "documents_lost" to a result, and
 * returns it. */
struct json_t *snapshot_manifest_json(const struct snapshot_manifest *manifest,
                                      struct json_t *object);
/* Prints the same facts as lines. */
void snapshot_manifest_print(struct output *output, const struct snapshot_manifest *manifest);
/* The same after a command's work. Without --verbose, it prints only the lost documents. */
void snapshot_manifest_print_losses(struct output *output,
                                    const struct snapshot_manifest *manifest);
/* Prints a warning unless the snapshot is confirmed. */
void snapshot_manifest_warn(struct output *output, const struct snapshot_manifest *manifest);

#endif
