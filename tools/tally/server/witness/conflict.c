/* Turns a note that contradicts the witness's copy into a fork proof, and stops the
 * witness.
 *
 * The proof is durable as `fork.tally-fork` before the witness stops, and the stop is durable
 * before its alert is sent. A recovery that the root keys authorised goes to recovery.c. */
#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "log/export/fork.h"
#include "log/mirror/folder.h"
#include "output/out.h"
#include "server/runtime/plain.h"
#include "server/witness/witness_internal.h"

static const char proof_name[] = "fork.tally-fork";

/* A proof and what it establishes. Both live in an arena. */
struct evidence {
    struct bytes proof;
    const struct fork_verdict *verdict;
};

static enum tally_err read_trust(const struct witness *witness, struct arena *arena,
                                 struct bytes *ret_trust, struct tally_diag *diag)
{
    return disk_read_trust(WITNESS_PATH(witness, "trust"), LIMIT_TRUST_FILE_SIZE, arena,
                           ret_trust, diag);
}

static void set_links(struct fork_history *history, struct links links)
{
    history->links = links.list;
    history->links_count = links.count;
}

/* The caller holds the mutex. */
static void stop_at_fork(struct witness *witness, const struct evidence *evidence)
{
    const struct fork_verdict *verdict = evidence->verdict;
    char line[DELIVERY_TEXT_SIZE];
    struct tally_diag diag = {""};
    json_t *data = fork_report_json(verdict);

    if (file_write(WITNESS_PATH(witness, proof_name), evidence->proof, 0644, &diag) != TALLY_OK)
        output_note(witness->output, "cannot store the fork proof: %s", diag.text);
    out_put(data, "proof", json_string(proof_name));
    (void)snprintf(line, sizeof line,
                   "Fork: the members signed two different histories, of %" PRIu64
                   " and %" PRIu64 " records; the proof is %s in the witness's folder",
                   verdict->sides[FORK_FIRST].checkpoint.size,
                   verdict->sides[FORK_SECOND].checkpoint.size, proof_name);
    witness_stop(witness,
                 witness_alert_new(witness, "fork",
                                   OUT_HEX(verdict->sides[FORK_SECOND].checkpoint.root.bytes),
                                   line, data),
                 true);
}

/* ---- notes that the following thread found ---- */

/* Takes a note's tiles from the copy if that has them, and otherwise from the log. */
static struct fork_history *history_of(struct witness_follower *follower,
                                       const struct export_checkpoint *note,
                                       struct tally_diag *diag)
{
    struct witness *witness = follower->witness;
    struct arena *arena = follower->arena;
    struct source *source = arena_zalloc(arena, 1, sizeof *source);
    struct fork_history *history = NULL;
    struct export_checkpoint copy;
    struct tally_hash root;

    if (source == NULL) return NULL;
    if (tile_folder_note(witness->copy, TILE_LATEST, arena, &copy) == TALLY_OK &&
        note->checkpoint.size <= copy.checkpoint.size &&
        witness_prefix(witness, NULL, NULL, &copy.checkpoint, note->checkpoint.size, &root,
                       NULL) == TALLY_OK &&
        hash_equal(&root, &note->checkpoint.root)) {
        history = fork_history_of_export(tile_folder_directory(witness->copy),
                                         copy.checkpoint.size, arena, diag);
    } else {
        source->remote = follower->log;
        source->arena = arena;
        source->checkpoint = *note;
        history = fork_history_of_source(source, arena, diag);
    }
    if (history != NULL) history->note = note->note;
    return history;
}

static enum tally_err prove(struct witness_follower *follower,
                            const struct export_checkpoint *ours,
                            const struct export_checkpoint *theirs,
                            struct evidence *ret_evidence, struct tally_diag *diag)
{
    struct arena *arena = follower->arena;
    struct fork_history *own = history_of(follower, ours, diag);
    struct fork_history *other = history_of(follower, theirs, diag);
    struct bytes trust = {0};
    enum tally_err err = own == NULL || other == NULL
                             ? TALLY_E_NO_MEMORY
                             : read_trust(follower->witness, arena, &trust, diag);

    if (err != TALLY_OK) return err;
    const struct links followed = witness_links(follower->witness, arena);

    /* The log may withhold the changes that the witness has followed, or have other ones. */
    set_links(own, followed);
    err = fork_proof_make(trust, own, other, arena, &ret_evidence->proof,
                          &ret_evidence->verdict, diag);
    if (err != TALLY_E_PROOF) return err;
    set_links(other, followed);
    return fork_proof_make(trust, own, other, arena, &ret_evidence->proof,
                           &ret_evidence->verdict, diag);
}

static void stop_locked(struct witness *witness, const struct evidence *evidence)
{
    witness_lock(witness);
    if (witness->stopped == NULL) stop_at_fork(witness, evidence);
    witness_unlock(witness);
}

enum tally_err witness_conflict(struct witness_follower *follower,
                                const struct export_checkpoint *ours,
                                const struct export_checkpoint *theirs, struct tally_diag *diag)
{
    struct witness *witness = follower->witness;
    struct evidence evidence = {.verdict = NULL};

    witness_lock(witness);
    if (witness->conflict.note == NULL) witness_keep_conflict(witness, theirs);
    witness_unlock(witness);
    const enum tally_err err = prove(follower, ours, theirs, &evidence, diag);

    if (err != TALLY_OK) return err;
    const struct fork_verdict *verdict = evidence.verdict;

    if (!verdict->authorised) {
        stop_locked(witness, &evidence);
        return TALLY_OK;
    }
    if (checkpoint_equal(&verdict->sides[verdict->recovered_side].checkpoint,
                         &theirs->checkpoint))
        return witness_recovery_dropped(follower, evidence.proof, verdict, theirs, diag);
    /* The copy already continues from the recovery that dropped the other note's records. */
    witness_lock(witness);
    const enum tally_err removed = witness_forget_conflict(witness, theirs, diag);

    witness_unlock(witness);
    return removed;
}

void witness_conflict_probe(struct witness_follower *follower,
                            const struct export_checkpoint *ours,
                            const struct export_checkpoint *theirs)
{
    struct evidence evidence = {.verdict = NULL};
    struct tally_diag diag = {""};

    if (ours->note.data != NULL &&
        prove(follower, ours, theirs, &evidence, &diag) == TALLY_OK &&
        !evidence.verdict->authorised)
        stop_locked(follower->witness, &evidence);
}

/* ---- submitted notes, and restarts ---- */

void witness_conflict_submitted(struct witness *witness, const struct add_checkpoint *request,
                                const struct export_checkpoint *note)
{
    const struct witness_note *ours =
        request->old_size == witness->cosigned.size ? &witness->cosigned : &witness->audited;
    struct merkle_proof consistency = {.count = request->hashes_count};
    struct evidence evidence = {.verdict = NULL};
    struct tally_hash prefix;
    struct arena *arena = NULL;
    struct bytes trust = {0};

    memcpy(consistency.hashes, request->hashes, consistency.count * sizeof prefix);
    if (request->old_size != ours->size ||
        !fork_prefix_of(&consistency, ours->size, &note->checkpoint, &prefix) ||
        hash_equal(&prefix, &ours->root) || arena_open(0, &arena) != TALLY_OK)
        return;
    struct fork_history own = {.note = buffer_bytes(ours->note)};
    struct fork_history other = {.note = note->note, .consistency = &consistency};
    const struct links followed = witness_links(witness, arena);

    set_links(&own, followed);
    set_links(&other, followed);
    /* Without tiles there is no verdict across a recovery, so any verdict is a fork. */
    if (read_trust(witness, arena, &trust, NULL) == TALLY_OK &&
        fork_proof_make(trust, &own, &other, arena, &evidence.proof, &evidence.verdict, NULL) ==
            TALLY_OK)
        stop_at_fork(witness, &evidence);
    arena_close(arena);
}

enum tally_err witness_conflict_resume(struct witness *witness, struct tally_diag *diag)
{
    struct evidence evidence = {.verdict = NULL};
    struct arena *arena = NULL;
    struct bytes trust = {0};
    char path[DISK_PATH_MAX];

    if (witness->stopped != NULL || !disk_exists(witness_path(witness, proof_name, path)))
        return TALLY_OK;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = read_trust(witness, arena, &trust, NULL);
    if (err == TALLY_OK)
        err = disk_read(path, LIMIT_PROOF_FILE_SIZE, arena, &evidence.proof, NULL);
    if (err == TALLY_OK)
        err = fork_proof_verify(trust, evidence.proof, arena, &evidence.verdict, NULL);
    if (err == TALLY_OK) stop_locked(witness, &evidence);
    arena_close(arena);
    if (err == TALLY_OK || err == TALLY_E_NO_MEMORY) return err;
    return fail(diag, TALLY_E_CORRUPT,
                "the witness has seen a fork, but its proof '%s' is damaged", path);
}
