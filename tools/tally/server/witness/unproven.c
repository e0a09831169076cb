#include "server/witness/unproven.h"

#include <dirent.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "crypto/hash.h"
#include "output/out.h"
#include "server/witness/conflict.h"

enum { NAME_SIZE = 300 };

static int is_note(const struct dirent *entry)
{
    return entry->d_name[0] >= '0' && entry->d_name[0] <= '9' &&
           !file_is_temporary(entry->d_name);
}

/* Returns the number of notes in a folder that may be missing. Free them with free_list(). */
static int list(const struct witness *witness, const char *folder, struct dirent ***ret_entries)
{
    char path[DISK_PATH_MAX];
    const int count = scandir(witness_path(witness, folder, path), ret_entries, is_note, NULL);

    if (count < 0) *ret_entries = NULL;
    return count < 0 ? 0 : count;
}

static void free_list(struct dirent **entries, int count)
{
    for (int i = 0; i < count; i++) free(entries[i]);
    free((void *)entries);
}

static const char *const folders[] = {"pending", "unproven"};

static bool is_full(const struct witness *witness)
{
    int total = 0;

    for (size_t i = 0; i < CLI_COUNT(folders); i++) {
        struct dirent **entries = NULL;
        const int count = list(witness, folders[i], &entries);

        free_list(entries, count);
        total += count;
    }
    return total >= WITNESS_UNPROVEN_MAX;
}

static enum tally_err send_alert(struct witness_follower *follower, const char *id,
                                 const struct export_checkpoint *note, struct tally_diag *diag)
{
    char line[256];

    (void)snprintf(line, sizeof line,
                   "Unproven checkpoint: the members signed %" PRIu64
                   " records, but the log does not serve them; the note is kept as unproven/%s",
                   note->checkpoint.size, id);
    json_t *alert = witness_alert_new(
        follower->witness, "unproven", id, line,
        json_pack("{s:s%}", "note", (const char *)note->note.data, note->note.size));
    const enum tally_err err = witness_alerts_send(follower->alerts, alert, diag);

    json_decref(alert);
    return err;
}

/* The age of a note is that of its file, so a restart does not postpone the alert. The alert
 * comes before the file in unproven/, which prevents a second one. */
enum tally_err witness_unproven_keep(struct witness_follower *follower,
                                     const struct export_checkpoint *note,
                                     struct tally_diag *diag)
{
    const struct witness *witness = follower->witness;
    char id[48], pending[64], unproven[64], root[OUT_HEX_SIZE], path[DISK_PATH_MAX];
    struct stat status;

    (void)snprintf(id, sizeof id, "%" PRIu64 "-%.16s", note->checkpoint.size,
                   out_hex(note->checkpoint.root.bytes, root));
    (void)snprintf(pending, sizeof pending, "pending/%s", id);
    (void)snprintf(unproven, sizeof unproven, "unproven/%s", id);
    const bool alerted = disk_exists(witness_path(witness, unproven, path));

    if (stat(witness_path(witness, pending, path), &status) != 0)
        return alerted || is_full(witness)
                   ? TALLY_OK
                   : export_file_write_synced(witness->folder, pending, note->note, diag);
    const uint64_t stored_ms =
        (uint64_t)status.st_mtim.tv_sec * 1000 + (uint64_t)status.st_mtim.tv_nsec / 1000000;

    if (!alerted && clock_wall_ms() < stored_ms + follower->patience_ms) return TALLY_OK;
    enum tally_err err = alerted ? TALLY_OK : send_alert(follower, id, note, diag);

    if (err == TALLY_OK)
        err = export_file_write_synced(witness->folder, unproven, note->note, diag);
    return err == TALLY_OK ? disk_remove(path, diag) : err;
}

/* Did a recovery drop records of this note? It can then never be compared. */
static bool is_lost(struct witness *witness, const struct export_checkpoint *note)
{
    struct trust_signed by;

    witness_lock(witness);
    const bool lost =
        trust_chain_check(witness->chain, note->note, &by, NULL) == TALLY_OK &&
        trust_chain_covers(witness->chain, note->checkpoint.size - 1, 0, NULL) == TALLY_E_LOST;

    witness_unlock(witness);
    return lost;
}

/* *ret_settled tells whether the copy has turned out to contain the note's tree. */
static enum tally_err examine(struct witness_follower *follower,
                              const struct export_checkpoint *copy,
                              const struct export_checkpoint *note, bool *ret_settled,
                              struct tally_diag *diag)
{
    struct tally_hash root;

    *ret_settled = false;
    if (note->checkpoint.size > copy->checkpoint.size)
        return witness_unproven_keep(follower, note, diag);
    const enum tally_err err = witness_prefix(follower->witness, NULL, NULL, &copy->checkpoint,
                                              note->checkpoint.size, &root, diag);

    if (err != TALLY_OK) return err == TALLY_E_PROOF ? TALLY_E_CORRUPT : err;
    *ret_settled = hash_equal(&root, &note->checkpoint.root);
    if (*ret_settled) return TALLY_OK;
    return is_lost(follower->witness, note) ? witness_unproven_keep(follower, note, diag)
                                            : witness_conflict(follower, copy, note, diag);
}

static enum tally_err examine_folder(struct witness_follower *follower,
                                     const struct export_checkpoint *copy, const char *folder,
                                     struct tally_diag *diag)
{
    struct witness *witness = follower->witness;
    struct dirent **entries = NULL;
    const int count = list(witness, folder, &entries);
    enum tally_err err = TALLY_OK;

    for (int i = 0; i < count && err == TALLY_OK && !witness->halted; i++) {
        char name[NAME_SIZE], path[DISK_PATH_MAX];
        struct export_checkpoint note;
        struct bytes text = {0};
        bool in_office = false, settled = false;

        (void)snprintf(name, sizeof name, "%s/%s", folder, entries[i]->d_name);
        if (disk_read(witness_path(witness, name, path), LIMIT_NOTE_SIZE, follower->arena,
                      &text, NULL) != TALLY_OK ||
            export_checkpoint_parse(text, &note, NULL) != TALLY_OK)
            continue;
        /* A damaged file must not pass for a conflict. */
        witness_lock(witness);
        const bool usable = note.checkpoint.size > copy->checkpoint.size ||
                            witness_check_note(witness, &note, &in_office, NULL) == TALLY_OK;

        witness_unlock(witness);
        if (usable) err = examine(follower, copy, &note, &settled, diag);
        if (err == TALLY_OK && settled) err = disk_remove(path, diag);
    }
    free_list(entries, count);
    return err;
}

/* Takes a note that arrived before the last poll began, and that the log should thus have
 * had. */
static bool take_expected(struct witness_follower *follower, size_t slot,
                          struct witness_note *ret_note)
{
    struct witness_expected *expected = &follower->witness->expected[slot];

    witness_lock(follower->witness);
    const bool due = expected->note.note != NULL && expected->seen_ms < follower->polled_ms;

    if (due) {
        *ret_note = expected->note;
        expected->note = (struct witness_note){.note = NULL};
    }
    witness_unlock(follower->witness);
    return due;
}

enum tally_err witness_unproven_check(struct witness_follower *follower,
                                      const struct export_checkpoint *copy,
                                      struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < WITNESS_EXPECTED_MAX && err == TALLY_OK; i++) {
        struct witness_note taken = {.note = NULL};
        struct export_checkpoint note;
        bool settled = false;

        if (follower->witness->halted || !take_expected(follower, i, &taken)) continue;
        err = export_checkpoint_parse(buffer_bytes(taken.note), &note, diag);
        if (err == TALLY_OK) err = examine(follower, copy, &note, &settled, diag);
        witness_note_set(&taken, NULL);
    }
    for (size_t i = 0; i < CLI_COUNT(folders) && err == TALLY_OK; i++)
        err = examine_folder(follower, copy, folders[i], diag);
    return err;
}
