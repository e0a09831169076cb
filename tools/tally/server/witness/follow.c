#include "server/witness/follow.h"

#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/os/file.h"
#include "crypto/hash.h"
#include "log/mirror/folder.h"
#include "output/out.h"
#include "server/runtime/plain.h"
#include "server/witness/conflict.h"
#include "server/witness/recovery.h"
#include "server/witness/unproven.h"

enum { POLL_MIN_MS = 20 }; /* anyone can cause a poll, so polls keep this distance */

/* ---- notes ---- */

/* Copies one of the witness's notes into the arena. No note has the size 0. */
static enum tally_err borrow(struct witness_follower *follower, const struct witness_note *note,
                             struct export_checkpoint *ret_note)
{
    witness_lock(follower->witness);
    const bool exists = note->note != NULL;
    const struct bytes copy =
        exists ? arena_copy(follower->arena, buffer_bytes(note->note)) : (struct bytes){0};

    witness_unlock(follower->witness);
    *ret_note = (struct export_checkpoint){.note = copy};
    if (!exists) return TALLY_OK;
    return copy.data == NULL ? TALLY_E_NO_MEMORY
                             : export_checkpoint_parse(copy, ret_note, NULL);
}

static enum tally_err copy_note(struct witness_follower *follower,
                                struct export_checkpoint *ret_note)
{
    *ret_note = (struct export_checkpoint){.note.data = NULL};
    const enum tally_err err =
        tile_folder_note(follower->witness->copy, TILE_LATEST, follower->arena, ret_note);

    return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
}

/* Gets the note that every copy must extend: the audited one or, if a recovery has dropped
 * that, the one that the witness's operator accepted. */
static enum tally_err anchor_note(struct witness_follower *follower,
                                  struct export_checkpoint *ret_note)
{
    const struct witness *witness = follower->witness;

    return borrow(follower, witness->audited.size > 0 ? &witness->audited : &witness->accepted,
                  ret_note);
}

/* Tells whether the copy begins with the tree of a note that is not larger. */
static enum tally_err copy_has(struct witness_follower *follower,
                               const struct export_checkpoint *copy,
                               const struct export_checkpoint *note, bool *ret_has,
                               struct tally_diag *diag)
{
    struct tally_hash root;
    const enum tally_err err = witness_prefix(follower->witness, NULL, NULL, &copy->checkpoint,
                                              note->checkpoint.size, &root, diag);

    *ret_has = err == TALLY_OK && hash_equal(&root, &note->checkpoint.root);
    return err == TALLY_E_PROOF ? TALLY_E_CORRUPT : err;
}

/* ---- the log ---- */

static enum tally_err check_in_office(struct witness *witness,
                                      const struct export_checkpoint *note,
                                      struct tally_diag *diag)
{
    bool in_office = false;
    const enum tally_err err = witness_check_note(witness, note, &in_office, diag);

    return err == TALLY_OK && !in_office ? TALLY_E_QUORUM : err;
}

/* Follows membership changes until it reaches the members that signed the note. */
static enum tally_err check_members(struct witness_follower *follower,
                                    const struct export_checkpoint *note,
                                    struct tally_diag *diag)
{
    struct witness *witness = follower->witness;
    struct links links = {.count = 0};

    witness_lock(witness);
    enum tally_err err = check_in_office(witness, note, diag);

    witness_unlock(witness);
    if (err == TALLY_OK || err == TALLY_E_WRONG_LEDGER) return err;
    const enum tally_err fetched =
        remote_log_links(follower->log, follower->arena, &links, diag);
    enum tally_err stored = TALLY_OK;

    witness_lock(witness);
    for (uint32_t i = 0; i < links.count && err != TALLY_OK && stored == TALLY_OK; i++) {
        stored = witness_follow_link(witness, links.list[i], diag);
        if (stored == TALLY_OK) err = check_in_office(witness, note, diag);
    }
    witness_unlock(witness);
    if (stored != TALLY_OK) return stored;
    return err != TALLY_OK && fetched != TALLY_OK ? fetched : err;
}

/* The former members may satisfy the new quorum too, so a note that verifies does not show that
 * the members are unchanged. The copy has the proofs that the log served with its note. */
static enum tally_err follow_copied_links(struct witness_follower *follower,
                                          struct tally_diag *diag)
{
    struct witness *witness = follower->witness;
    const struct links links =
        export_chain_read(tile_folder_directory(witness->copy), follower->arena);
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < links.count && err == TALLY_OK; i++) {
        witness_lock(witness);
        err = witness_follow_link(witness, links.list[i], diag);
        witness_unlock(witness);
    }
    return err;
}

/* Extends the copy to a larger note. If the records do not give its root, only a proof from the
 * log's tiles can tell a fork from a damaged download. */
static enum tally_err extend(struct witness_follower *follower,
                             const struct export_checkpoint *copy,
                             const struct export_checkpoint *note, struct tally_diag *diag)
{
    struct witness *witness = follower->witness;
    struct source source = {.directory = NULL};
    struct tally_hash root;

    witness_lock(witness);
    witness_expect(witness, note);
    witness_unlock(witness);
    enum tally_err err = source_open_at(follower->log, note, &source);

    if (err == TALLY_OK)
        err = tile_folder_update(witness->copy, &source, &witness->halted, diag);
    source_close(&source);
    if (err == TALLY_OK) return follow_copied_links(follower, diag);
    if (err != TALLY_E_SPLIT_VIEW && err != TALLY_E_PROOF) return err;
    err = witness_prefix(witness, remote_log_tile, follower->log, &note->checkpoint,
                         copy->checkpoint.size, &root, diag);
    if (err != TALLY_OK) return err;
    if (copy->checkpoint.size > 0 && !hash_equal(&root, &copy->checkpoint.root))
        return witness_conflict(follower, copy, note, diag);
    tally_diag_set(diag, "the downloaded records do not match the signed root hash");
    return TALLY_E_PROOF;
}

static enum tally_err poll_log(struct witness_follower *follower, struct tally_diag *diag)
{
    struct export_checkpoint note, copy;
    bool has = false;
    enum tally_err err = copy_note(follower, &copy);

    if (err == TALLY_OK)
        err = remote_log_note(follower->log, REMOTE_LATEST, follower->arena, &note, diag);
    if (err != TALLY_OK) return err;
    if (copy.note.data != NULL && checkpoint_equal(&note.checkpoint, &copy.checkpoint))
        return TALLY_OK;
    err = check_members(follower, &note, diag);
    if (err == TALLY_E_QUORUM || err == TALLY_E_SIGNATURE)
        witness_conflict_probe(follower, &copy, &note);
    if (err != TALLY_OK) return err;
    if (note.checkpoint.size > copy.checkpoint.size)
        return extend(follower, &copy, &note, diag);
    err = copy_has(follower, &copy, &note, &has, diag);
    if (err != TALLY_OK) return err;
    if (!has) return witness_conflict(follower, &copy, &note, diag);
    tally_diag_set(diag, "the log serves only %" PRIu64 " of the %" PRIu64 " copied records",
                   note.checkpoint.size, copy.checkpoint.size);
    return TALLY_E_STALE;
}

/* ---- the copy ---- */

/* Audits one step. *ret_more tells whether the copy still has records to audit. */
static enum tally_err audit_copy(struct witness_follower *follower, bool *ret_more,
                                 struct tally_diag *diag)
{
    struct witness *witness = follower->witness;
    struct export_checkpoint copy, anchor, audited;
    bool has = true;
    enum tally_err err = copy_note(follower, &copy);

    if (err == TALLY_OK) err = anchor_note(follower, &anchor);
    if (err == TALLY_OK) err = borrow(follower, &witness->audited, &audited);
    if (err != TALLY_OK || copy.checkpoint.size < anchor.checkpoint.size) return err;
    /* A copy that was downloaded again may be of another history. */
    if (anchor.checkpoint.size > 0) err = copy_has(follower, &copy, &anchor, &has, diag);
    if (err != TALLY_OK) return err;
    if (!has) return witness_conflict(follower, &anchor, &copy, diag);
    witness_recovery_check(follower, &audited, &copy);
    if (witness->halted) return TALLY_OK;
    if (copy.checkpoint.size > audited.checkpoint.size)
        err = witness_verify(&follower->verifier, &copy, diag);
    if (err != TALLY_OK || witness->halted) return err;
    *ret_more = witness->audited.size < copy.checkpoint.size; /* only this thread changes it */
    if (!*ret_more) witness->current_ms = follower->reached_ms;
    return TALLY_OK;
}

/* Serves the cosigned note again after a crash, or after the copy was downloaded again. */
static enum tally_err republish(struct witness *witness, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    witness_lock(witness);
    if (tile_folder_size(witness->copy, TILE_CHECKPOINT) < witness->cosigned.size &&
        tile_folder_size(witness->copy, TILE_LATEST) >= witness->audited.size &&
        !witness->halted)
        err = tile_folder_publish(witness->copy, buffer_bytes(witness->cosigned.note), diag);
    witness_unlock(witness);
    return err;
}

/* ---- submitted notes ---- */

static enum tally_err check_conflict(struct witness_follower *follower, struct tally_diag *diag)
{
    struct export_checkpoint ours, theirs;
    bool has = false;
    enum tally_err err = borrow(follower, &follower->witness->conflict, &theirs);

    if (err != TALLY_OK || theirs.note.data == NULL) return err;
    err = copy_note(follower, &ours);
    if (err == TALLY_OK && theirs.checkpoint.size <= ours.checkpoint.size)
        err = copy_has(follower, &ours, &theirs, &has, diag);
    if (err == TALLY_OK && (has || ours.note.data == NULL)) err = anchor_note(follower, &ours);
    if (err != TALLY_OK) return err;
    err = witness_conflict(follower, &ours, &theirs, diag);
    if (err == TALLY_OK) return TALLY_OK;
    const enum tally_err kept = witness_unproven_keep(follower, &theirs, diag);

    return kept == TALLY_OK ? err : kept;
}

static enum tally_err check_unproven(struct witness_follower *follower, struct tally_diag *diag)
{
    struct export_checkpoint copy;
    const enum tally_err err = copy_note(follower, &copy);

    return err == TALLY_OK ? witness_unproven_check(follower, &copy, diag) : err;
}

/* ---- rounds ---- */

/* Prints each cause once. */
static void report_trouble(struct witness_follower *follower, enum tally_err err,
                           const struct tally_diag *diag)
{
    const char *cause = diag->text[0] != '\0' ? diag->text : tally_err_text(err);

    if (err == TALLY_OK && follower->trouble.text[0] != '\0')
        output_note(follower->witness->output, "following the log again");
    if (err != TALLY_OK && strcmp(follower->trouble.text, cause) != 0)
        output_note(follower->witness->output, "cannot follow the log, and will try again: %s",
                    cause);
    tally_diag_set(&follower->trouble, "%s", err == TALLY_OK ? "" : cause);
}

static enum tally_err check_reached(struct witness_follower *follower, struct tally_diag *diag)
{
    const uint64_t silent_ms = clock_monotonic_ms() - follower->reached_ms;
    char line[DELIVERY_TEXT_SIZE], id[32];
    struct text text = text_begin(line, sizeof line);

    if (follower->unreachable || silent_ms < follower->patience_ms) return TALLY_OK;
    follower->unreachable = true;
    text_put(&text, "Log unreachable: the witness could not follow it for %" PRIu64 " s",
             silent_ms / 1000);
    delivery_put_quoted(&text, ", because ", follower->trouble.text);
    (void)snprintf(id, sizeof id, "%" PRIu64, clock_wall_ms());
    json_t *alert =
        witness_alert_new(follower->witness, "unreachable", id, line,
                          json_pack("{s:o}", "seconds", out_json_number(silent_ms / 1000)));
    const enum tally_err err = witness_alerts_send(follower->alerts, alert, diag);

    json_decref(alert);
    return err;
}

/* The copy is audited even if the log cannot be reached. */
static enum tally_err run_round(struct witness_follower *follower, bool *ret_more,
                                struct tally_diag *diag)
{
    struct witness *witness = follower->witness;
    struct tally_diag why = {""};
    enum tally_err polled = TALLY_OK, err = check_conflict(follower, diag);

    follower->polled_ms = clock_monotonic_ms();
    if (err == TALLY_OK && !witness->halted) polled = poll_log(follower, &why);
    if (err == TALLY_OK && !witness->halted) err = check_unproven(follower, diag);
    if (polled == TALLY_OK) follower->reached_ms = follower->polled_ms;
    if (err == TALLY_OK && !witness->halted) err = audit_copy(follower, ret_more, diag);
    if (err == TALLY_OK) err = republish(witness, diag);
    if (err == TALLY_E_CORRUPT || polled == TALLY_E_CORRUPT) {
        tally_diag_set(diag,
                       "the copy of the log is damaged; delete '%s' and start the witness "
                       "again, which downloads the log",
                       tile_folder_directory(witness->copy));
        return TALLY_E_CORRUPT;
    }
    if (witness->halted) return TALLY_OK;
    report_trouble(follower, err != TALLY_OK ? err : polled, err != TALLY_OK ? diag : &why);
    if (err != TALLY_OK || polled != TALLY_OK) return check_reached(follower, diag);
    follower->unreachable = false;
    return TALLY_OK;
}

/* Waits until the next poll is due, or a request needs one. */
static void pause_round(struct witness_follower *follower)
{
    struct witness *witness = follower->witness;

    witness_lock(witness);
    for (;;) {
        const bool urgent = !witness->halted && witness->wanted;
        const uint64_t pause_ms = urgent ? POLL_MIN_MS : follower->interval_ms;
        const uint64_t passed_ms = clock_monotonic_ms() - follower->polled_ms;

        if (passed_ms >= pause_ms) break;
        const struct timespec until = clock_deadline(pause_ms - passed_ms);

        (void)pthread_cond_timedwait(&witness->wake, &witness->mutex, &until);
    }
    witness->wanted = false;
    witness_unlock(witness);
}

enum tally_err witness_follow(struct witness_follower *follower, struct tally_diag *diag)
{
    struct witness *witness = follower->witness;
    bool announced = false;
    enum tally_err err = arena_open(0, &follower->arena);

    follower->verifier =
        (struct witness_verifier){.witness = witness, .alerts = follower->alerts};
    follower->reached_ms = clock_monotonic_ms();
    /* An accepted recovery has replaced records that caused alerts. */
    if (err == TALLY_OK && witness->audited.size == 0 && witness->accepted.note != NULL)
        err = witness_alerts_rewind(follower->alerts, witness->accepted_size, diag);
    while (err == TALLY_OK) {
        bool records = false, alerts = false;

        arena_reset(follower->arena, 0);
        diag->text[0] = '\0';
        follower->polled_ms = clock_monotonic_ms();
        if (!witness->halted) err = run_round(follower, &records, diag);
        if (err == TALLY_OK && witness->halted && !announced) {
            announced = true;
            witness_verifier_close(&follower->verifier);
            output_note(witness->output, "stopped signing: %s",
                        out_text_in(witness->stopped, "text"));
            err = witness_alerts_send(follower->alerts, witness->stopped, diag);
        }
        if (err == TALLY_OK) err = witness_alerts_print(follower->alerts, &alerts, diag);
        if (err == TALLY_OK && !records && !alerts) pause_round(follower);
    }
    return err;
}
