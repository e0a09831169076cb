/* tally/loaded.h - Limits a yes to the files that a model server loads.
 *
 * A yes needs a proof, an adapter needs a checked base, and files that change need another
 * check. tally_gate_check() and tally_watch_open() apply these rules. This header has their
 * parts, for a program that loads an adapter or follows files without a watch, and their
 * waivers. docs/reference/check.md specifies the rules. */
#ifndef TALLY_LOADED_H
#define TALLY_LOADED_H

#include <stdbool.h>
#include <stddef.h>
#include <tally/client.h>
#include <tally/err.h>
#include <tally/gate.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The rules that a caller can waive. */
enum tally_waiver {
    TALLY_WAIVE_PROOF = 1, /* A gate without a trust file gives an unverified yes. */
    TALLY_WAIVE_BASE = 2,  /* A watch follows an adapter whose base was not checked. */
};

/* Sets the waivers for the later checks of a client, and for the watches that start from them.
 * `waivers` is 0 or a combination of enum tally_waiver. The client's rules for threads
 * apply. */
TALLY_API void tally_gate_waive(struct tally_client *client, unsigned waivers);

/* Finds the base model that an adapter's configuration names, as a loader does: a folder,
 * which may be relative to the working directory, or else a snapshot in the Hugging Face
 * cache. It writes the absolute path to `to`, which has `to_size` bytes, or "" if the artifact
 * needs no base. The manifest of `artifact` may be NULL. The function is thread-safe.
 *
 * The errors are those of tally_manifest_read_model(), and these:
 *   TALLY_E_NOT_FOUND  The artifact is an adapter, and it names no base that exists here. Or
 *                      `copied` is set, and the base is in the artifact's own folder.
 *   TALLY_E_MALFORMED  Its configuration is not a JSON object. */
TALLY_API TALLY_NODISCARD enum tally_err tally_gate_find_base(
    const struct tally_gate_files *artifact, char *to, size_t to_size, struct tally_diag *diag);

/* Notices when a folder no longer has the files of a manifest. One thread at a time may use
 * it. */
struct tally_changes;

/* Begins to follow the directory of `files`, and copies what it needs. It notices every change
 * since the manifest was read. If the manifest was read from another path, the directory must
 * be a copy that has just been made.
 *
 * Errors:
 *   TALLY_E_INVALID  `files` lacks its directory or its manifest. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_changes_open(const struct tally_gate_files *files, struct tally_changes **ret_changes,
                   struct tally_diag *diag);

/* Returns true if the folder has other files than the manifest, or files that cannot be read.
 * Read and check it again then. Call the function about once a second, but not for a request.
 *
 * It only lists the folder while nothing changes. After a difference, it waits until the folder
 * has been quiet for 3 seconds, or for 30 seconds in all. One call then hashes the files that
 * were touched. Ignored files do not count, and neither does a folder that is empty or gone,
 * because nothing can be loaded from it. */
TALLY_API bool tally_changes_look(struct tally_changes *changes);

/* Frees what tally_changes_open() has allocated. NULL is accepted. */
TALLY_API void tally_changes_close(struct tally_changes *changes);

#ifdef __cplusplus
}
#endif
#endif
