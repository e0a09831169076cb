#include "server/witness/cosign.h"

#include <stdlib.h>
#include <string.h>

#include "base/os/clock.h"
#include "crypto/hash.h"
#include "formats/note/add_checkpoint.h"
#include "output/out.h"
#include "server/tiles/read.h"
#include "server/witness/conflict.h"

enum { LINE_SIZE = LIMIT_KEY_NAME_SIZE + 128 }; /* of a signature line */

struct call {
    struct witness *witness;
    struct add_checkpoint request;
    struct export_checkpoint note;
    struct tally_diag diag;
};

static struct http_response refuse(unsigned status, const char *text)
{
    return tiles_refuse(NULL, status, text);
}

/* The cause may name a path, so only the witness's operator gets it. */
static struct http_response broken(const struct call *call)
{
    output_note(call->witness->output, "cannot cosign: %s", call->diag.text);
    return refuse(500, "the witness cannot read or write its folder");
}

static struct http_response stopped(const struct witness *witness)
{
    char line[sizeof(struct tally_diag) + 64];

    (void)snprintf(line, sizeof line, "the witness has stopped signing: %s",
                   witness->stopped == NULL ? "the members signed two different histories"
                                            : out_text_in(witness->stopped, "text"));
    return refuse(503, line);
}

static struct http_response wait_for_audit(struct call *call, bool expired, uint32_t wait_ms)
{
    struct witness *witness = call->witness;
    bool in_office = false;

    if (expired) return refuse(503, "the witness has not audited this many records yet");
    if (witness_check_note(witness, &call->note, &in_office, NULL) == TALLY_OK && in_office) {
        witness_conflict_submitted(witness, &call->request, &call->note);
        if (witness->stopped != NULL) return stopped(witness);
        witness_expect(witness, &call->note);
    }
    /* New members may have signed it, so any note is a reason to ask the log. */
    witness->wanted = true;
    (void)pthread_cond_broadcast(&witness->wake);
    return http_park(wait_ms);
}

static struct http_response other_size(uint64_t size)
{
    uint8_t text[ADD_CHECKPOINT_SIZE_TEXT_MAX];
    struct bytes_writer writer = bytes_writer(text, sizeof text);

    add_checkpoint_size_put(&writer, size);
    return http_response_copy(409, ADD_CHECKPOINT_SIZE_TYPE, bytes_of(text, writer.at));
}

/* The thread that follows the log turns the note into evidence. */
static struct http_response other_root(struct call *call, bool in_office)
{
    struct witness *witness = call->witness;

    if (in_office) {
        if (witness_store(witness, "conflict", &call->note, &witness->conflict, &call->diag) !=
            TALLY_OK)
            witness_note_set(&witness->conflict, &call->note);
        witness->wanted = true;
        (void)pthread_cond_broadcast(&witness->wake);
    }
    return refuse(422, "the witness's copy of the log has another root hash at this size");
}

static bool proves(const struct call *call)
{
    const struct add_checkpoint *request = &call->request;
    const struct checkpoint *checkpoint = &call->note.checkpoint;

    if (request->old_size == 0) return request->hashes_count == 0;
    return tally_verify_consistency(request->old_size, &call->witness->cosigned.root,
                                    checkpoint->size, &checkpoint->root, request->hashes,
                                    request->hashes_count) == TALLY_OK;
}

static bool is_vouched(const struct witness *witness, const struct trust *trust,
                       const struct note_line *line)
{
    for (uint32_t i = 0; i < trust->witnesses_count; i++)
        if (note_line_by(line, &trust->witnesses[i].key)) return true;
    /* Other readers may know a log key that the witness's trust file lacks. */
    return bytes_equal(line->name, bytes_of(witness->origin, strlen(witness->origin)));
}

/* Chooses the lines to store and serve. Anyone may submit a note, and one false line by a key
 * that a reader knows would make that reader reject it. */
static enum tally_err choose_lines(struct call *call, struct note *ret_note)
{
    struct witness *witness = call->witness;
    const bool newest = call->note.checkpoint.size == witness->audited.size;
    const struct bytes text = newest ? buffer_bytes(witness->audited.note) : call->note.note;
    const enum tally_err err = note_parse(text.data, text.size, ret_note, &call->diag);
    struct trust_signed by;
    uint32_t kept = 0;

    if (err != TALLY_OK || newest) return err;
    if (trust_chain_check(witness->chain, text, &by, &call->diag) != TALLY_OK)
        return TALLY_E_SIGNATURE;
    for (uint32_t i = 0; i < ret_note->lines_count; i++)
        if (is_vouched(witness, by.trust, &ret_note->lines[i]))
            ret_note->lines[kept++] = ret_note->lines[i];
    ret_note->lines_count = kept;
    return TALLY_OK;
}

/* Stores the note with our line, and then returns the line. */
static struct http_response sign(struct call *call)
{
    struct witness *witness = call->witness;
    uint8_t cosignature[COSIGNATURE_BYTES], line[LINE_SIZE];
    uint8_t *space = malloc(LIMIT_NOTE_SIZE);
    struct export_checkpoint cosigned = call->note;
    struct bytes_writer writer = bytes_writer(space, space == NULL ? 0 : LIMIT_NOTE_SIZE);
    struct note note;
    enum tally_err err = choose_lines(call, &note);

    if (err == TALLY_OK) {
        cosignature_sign(&witness->key, note.text, clock_wall_ms() / 1000, cosignature);
        note_put_cosigned(&writer, &note, &witness->vkey, cosignature, sizeof cosignature);
        err = export_checkpoint_parse(bytes_of(space, writer.bad ? 0 : writer.at), &cosigned,
                                      NULL);
    }
    if (err != TALLY_OK) {
        free(space);
        return refuse(400, "the note has no space for another signature");
    }
    err = witness_store(witness, "cosigned", &cosigned, &witness->cosigned, &call->diag);
    if (err == TALLY_OK) err = tile_folder_publish(witness->copy, cosigned.note, &call->diag);
    free(space);
    if (err != TALLY_OK) return broken(call);
    witness->cosignatures++;
    writer = bytes_writer(line, sizeof line);
    note_put_line(&writer, &witness->vkey, cosignature, sizeof cosignature);
    return http_response_copy(200, TILES_TEXT, bytes_of(line, writer.at));
}

static struct http_response judge(struct call *call, bool expired, uint32_t wait_ms)
{
    struct witness *witness = call->witness;
    const struct checkpoint *checkpoint = &call->note.checkpoint;
    const struct checkpoint audited = {.size = witness->audited.size,
                                       .root = witness->audited.root};
    struct tally_hash root;
    bool in_office = false;

    if (witness->stopped != NULL || witness->conflict.note != NULL) return stopped(witness);
    /* The copy is smaller than the audited tree while it is downloaded again. */
    if (checkpoint->size > audited.size ||
        tile_folder_size(witness->copy, TILE_LATEST) < audited.size)
        return wait_for_audit(call, expired, wait_ms);
    if (witness_check_note(witness, &call->note, &in_office, &call->diag) != TALLY_OK)
        return refuse(403, call->diag.text);
    if (checkpoint->size == 0) return refuse(400, "a ledger is never empty");
    if (call->request.old_size > checkpoint->size)
        return refuse(400, "the old size is larger than the size of the checkpoint");
    if (witness_prefix(witness, NULL, NULL, &audited, checkpoint->size, &root, &call->diag) !=
        TALLY_OK)
        return broken(call);
    if (!hash_equal(&root, &checkpoint->root)) return other_root(call, in_office);
    if (call->request.old_size != witness->cosigned.size)
        return other_size(witness->cosigned.size);
    return proves(call) ? sign(call) : refuse(422, "the consistency proof does not verify");
}

struct http_response witness_cosign(struct witness *witness, const struct http_request *request,
                                    uint32_t wait_ms)
{
    struct call call = {.witness = witness};

    if (add_checkpoint_parse(request->body, &call.request, &call.diag) != TALLY_OK ||
        export_checkpoint_parse(call.request.note, &call.note, &call.diag) != TALLY_OK)
        return refuse(400, call.diag.text);
    if (!bytes_equal(call.note.checkpoint.origin,
                     bytes_of(witness->origin, strlen(witness->origin))))
        return refuse(404, "the witness does not follow the log with this origin");
    witness_lock(witness);
    const struct http_response response = judge(&call, request->expired, wait_ms);

    witness_unlock(witness);
    return response;
}
