/* snapshot_manifest - The file snapshot.json, in which `tally snapshot save` states what a
 * snapshot contains (docs/reference/recovery.md, "Snapshots").
 *
 * It is not signed, so it guards against mistakes and not against forgery. Thread-safe. */
#ifndef LOG_SNAPSHOT_MANIFEST_H
#define LOG_SNAPSHOT_MANIFEST_H

#include "formats/note/checkpoint.h"
#include "output/output.h"

struct json_t;

struct snapshot_manifest {
    bool exists; /* the file was read */
    /* A quorum confirmed, during the save that wrote this checkpoint, that it was current. */
    bool confirmed;
    /* The snapshot has every record that was committed before this Unix time; 0: unknown. */
    uint64_t current_ms;
    uint64_t documents_missing; /* that the save knew of and was allowed to leave out */
    uint64_t server;    /* the server's state is in the folder server-state/N; 0: absent */
    uint64_t server_ms; /* the Unix time at which that state was copied */
    struct tally_hash server_digest;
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

/* Adds "confirmed", "current_at" and "server_state_at" to a result, and returns it. */
struct json_t *snapshot_manifest_json(const struct snapshot_manifest *manifest,
                                      struct json_t *object);
/* Prints the same facts as lines. */
void snapshot_manifest_print(struct output *output, const struct snapshot_manifest *manifest);
/* Prints a warning unless the snapshot is confirmed. */
void snapshot_manifest_warn(struct output *output, const struct snapshot_manifest *manifest);

#endif
