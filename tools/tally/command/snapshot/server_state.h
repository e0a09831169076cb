/* server_state - Copies the state of a server that it cannot rebuild into a snapshot, and back.
 *
 * SNAPSHOT/server-state/N has the notifier's queues in `notify`, and in `log` the checkpoint
 * with the witnesses' cosignatures, the evidence of conflicts, and the records that a recovery
 * dropped. waiting_state.h and accounts_state.h describe the rest. It has no key, token or
 * configuration. The manifest has N and their digest.
 *
 * Errors name the file: TALLY_E_IO, TALLY_E_NO_MEMORY and those of file_read(). One thread. */
#ifndef SNAPSHOT_SERVER_STATE_H
#define SNAPSHOT_SERVER_STATE_H

#include "auditor/log/snapshot_manifest.h"
#include "auditor/log/source/source.h"
#include "server/serve/settings.h"

/* Makes a new copy, also while the server is running, and names it in the manifest. The copy is
 * durable after export_dir_sync(). Further errors: TALLY_E_NOT_FOUND (the server has never run
 * on this machine), TALLY_E_BUSY (a queue kept changing). */
TALLY_NODISCARD enum tally_err server_state_save(struct output *output,
                                                 const struct server_settings *server,
                                                 const char *snapshot,
                                                 struct snapshot_manifest *manifest,
                                                 struct tally_diag *diag);
/* Writes the path of the copy that the manifest names, and returns `to`. */
const char *server_state_folder(const struct source *snapshot,
                                const struct snapshot_manifest *manifest,
                                char to[DISK_PATH_MAX]);
/* Returns waiting_state_json() of that copy, or NULL if the snapshot has no such events. */
struct json_t *server_state_waiting(const char *snapshot,
                                    const struct snapshot_manifest *manifest);
/* Deletes every copy except number `kept`. What it cannot delete is left for the next call. */
void server_state_prune(const char *snapshot, uint64_t kept);
/* Reads a snapshot's manifest, and verifies the copy that it names, if any. It prints its
 * errors. Further errors: TALLY_E_MALFORMED, TALLY_E_CORRUPT. */
TALLY_NODISCARD enum tally_err server_state_open(struct output *output,
                                                 const struct source *snapshot,
                                                 struct snapshot_manifest *ret_manifest);
/* Further error: TALLY_E_CONFLICT (the folders that a restore fills are not empty). */
TALLY_NODISCARD enum tally_err server_state_check_absent(const struct server_settings *server,
                                                         struct tally_diag *diag);
/* Puts a verified copy, and the snapshot's log up to its checkpoint, into those folders. */
TALLY_NODISCARD enum tally_err server_state_restore(const struct source *snapshot,
                                                    const struct snapshot_manifest *manifest,
                                                    const struct server_settings *server,
                                                    struct tally_diag *diag);

#endif
