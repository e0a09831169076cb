#include "server/witness/verify.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/inert.h"
#include "crypto/hash.h"
#include "http_server/server.h"
#include "log/mirror/folder.h"
#include "output/out.h"
#include "server/runtime/plain.h"

enum { STEP_RECORDS = 256 * 1024 }; /* between two saves of a long audit */

void witness_verifier_close(struct witness_verifier *verifier)
{
    audit_close(verifier->audit);
    verifier->audit = NULL;
    witness_alerts_discard(verifier->alerts);
}

/* ---- faults ---- */

static enum tally_err compare_tile(void *context, uint32_t level, uint64_t index,
                                   const struct tally_hash *hashes, uint32_t width,
                                   struct tally_diag *diag)
{
    struct tally_hash stored[TILES_WIDTH];
    const enum tally_err err = export_tile_read(context, level, index, width, stored, diag);

    if (err != TALLY_OK) return err;
    return memcmp(stored, hashes, width * sizeof *hashes) == 0 ? TALLY_OK : TALLY_E_CORRUPT;
}

static enum tally_err add_bundle(const char *directory, uint64_t size,
                                 struct tiles_builder *builder, struct tally_diag *diag)
{
    const uint64_t index = builder->size / TILES_WIDTH;
    const uint32_t width = tiles_width(TILES_BUNDLE, index, size);
    struct tally_hash hashes[TILES_WIDTH];
    struct bytes leaves[TILES_WIDTH];
    uint8_t *data = NULL;
    enum tally_err err = export_bundle_read(directory, index, width, &data, leaves, diag);

    if (err == TALLY_OK) hash_leaves(leaves, width, hashes);
    for (uint32_t i = 0; i < width && err == TALLY_OK; i++)
        err = tiles_add(builder, &hashes[i], compare_tile, (void *)directory, diag);
    free(data);
    return err;
}

/* Checks that every file of the copy is what the members signed. Only then is a fault of the
 * audit a fault of the log, and not of this disk. */
static enum tally_err check_copy(const struct source *copy, struct tally_diag *diag)
{
    const struct checkpoint *checkpoint = &copy->checkpoint.checkpoint;
    struct tiles_builder *builder = calloc(1, sizeof *builder);
    enum tally_err err = builder == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    struct tally_hash root;

    while (err == TALLY_OK && builder->size < checkpoint->size)
        err = add_bundle(copy->directory, checkpoint->size, builder, diag);
    if (err == TALLY_OK)
        err = tiles_finish(builder, compare_tile, (void *)copy->directory, diag);
    if (err == TALLY_OK) tiles_root(builder, &root);
    free(builder);
    if (err == TALLY_E_IO || err == TALLY_E_NO_MEMORY) return err;
    return err == TALLY_OK && hash_equal(&root, &checkpoint->root) ? TALLY_OK : TALLY_E_CORRUPT;
}

static void stop_at_fault(struct witness_verifier *verifier)
{
    const struct export_checkpoint *latest = &verifier->source.checkpoint;
    const struct audit_result *result = &verifier->result;
    const bool level = result->err == TALLY_E_LEVEL;
    char line[DELIVERY_TEXT_SIZE], id[64], cause[sizeof result->diag.text];
    struct text text = text_begin(line, sizeof line);

    text_put(&text,
             level ? "Unknown feature level" : "Fault in the log that the members signed");
    if (result->has_index) text_put(&text, ", at record %" PRIu64, result->index);
    text_put(&text, ": ");
    /* The diagnosis may quote the record. */
    (void)inert_copy(bytes_of(result->diag.text, strlen(result->diag.text)), false, cause);
    delivery_put_quoted(&text, "", cause);
    (void)snprintf(id, sizeof id, "%" PRIu64, result->index);
    json_t *data = json_pack("{s:o*, s:s, s:s, s:s%}", "index",
                             result->has_index ? out_json_number(result->index) : NULL, "error",
                             tally_err_name(result->err), "cause", cause, "note",
                             (const char *)latest->note.data, latest->note.size);

    witness_lock(verifier->witness);
    witness_stop(
        verifier->witness,
        witness_alert_new(verifier->witness, level ? "level" : "fault", id, line, data),
        !level);
    witness_unlock(verifier->witness);
}

static enum tally_err failed(struct witness_verifier *verifier, enum tally_err err,
                             struct tally_diag *diag)
{
    const enum tally_err fault = verifier->result.err;

    witness_verifier_close(verifier);
    *diag = verifier->diag.text[0] != '\0' ? verifier->diag : verifier->result.diag;
    if (verifier->witness->halted) return TALLY_OK;
    /* The next audit rebuilds a damaged state. */
    if (fault == TALLY_OK || fault == TALLY_E_IO || fault == TALLY_E_NO_MEMORY ||
        fault == TALLY_E_BUSY || fault == TALLY_E_CORRUPT)
        return err == TALLY_E_CORRUPT ? TALLY_E_IO : err;
    err = check_copy(&verifier->source, diag);
    if (err == TALLY_OK) stop_at_fault(verifier);
    return err;
}

/* ---- auditing ---- */

static enum tally_err on_record(void *context, const struct replay_item *item)
{
    struct witness_verifier *verifier = context;

    if (verifier->witness->halted) return TALLY_E_BUSY;
    return witness_alerts_record(verifier->alerts, audit_replay(verifier->audit), item,
                                 &verifier->diag);
}

static enum tally_err open_audit(struct witness_verifier *verifier)
{
    struct witness *witness = verifier->witness;

    verifier->sink = (struct audit_sink){.context = verifier, .record = on_record};
    verifier->options =
        (struct audit_options){.output = witness->output,
                               .source = &verifier->source,
                               .threads = witness->threads,
                               .sink = &verifier->sink,
                               .state = witness_path(witness, "replay", verifier->state),
                               .step = STEP_RECORDS};
    const enum tally_err err =
        audit_open(&verifier->options, &verifier->result, &verifier->audit);

    if (err == TALLY_OK)
        output_note(witness->output, "auditing from record %" PRIu64, verifier->result.resumed);
    return err;
}

static enum tally_err publish(struct witness *witness, const struct export_checkpoint *latest,
                              struct tally_diag *diag)
{
    witness_lock(witness);
    const enum tally_err err =
        witness_store(witness, "audited", latest, &witness->audited, diag);

    witness_unlock(witness);
    if (witness->server != NULL) http_server_wake(witness->server);
    return err;
}

enum tally_err witness_verify(struct witness_verifier *verifier,
                              const struct export_checkpoint *latest, struct tally_diag *diag)
{
    struct witness *witness = verifier->witness;
    struct tally_diag *why = &verifier->diag;

    /* Only this thread changes the chain's members, so it may read them without the mutex. */
    verifier->source = (struct source){.directory = tile_folder_directory(witness->copy),
                                       .checkpoint = *latest,
                                       .trust = trust_chain_now(witness->chain)};
    why->text[0] = '\0';
    enum tally_err err = verifier->audit == NULL ? open_audit(verifier) : TALLY_OK;

    if (err == TALLY_OK) err = audit_continue(verifier->audit);
    if (err == TALLY_OK)
        err = witness_alerts_commit(verifier->alerts, verifier->result.size, why);
    if (err == TALLY_OK && verifier->result.whole) err = publish(witness, latest, why);
    if (err == TALLY_OK) err = audit_save(verifier->audit);
    return err == TALLY_OK ? TALLY_OK : failed(verifier, err, diag);
}
