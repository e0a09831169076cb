#include "pending/pending.h"

#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/lines.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "crypto/keys/job_key.h"
#include "formats/event/event_leaks.h"

static const char magic[] = "tally-pending v1\n";
enum {
    MAGIC_SIZE = sizeof magic - 1,
    SIGNER_SIZE_MAX = PUBKEY_SIZE_MAX + RS256_BYTES + LIMIT_ASSERTION_SIZE + 16,
    FILE_SIZE_MAX = MAGIC_SIZE + LIMIT_EVENT_SIZE + LIMIT_EVENT_SIGNERS * SIGNER_SIZE_MAX + 64,
};

bool pending_is(struct bytes file)
{
    return bytes_begin_with(file, text_bytes(magic));
}

static const struct event_signer *required(const struct event *event,
                                           const struct tally_hash *key_id)
{
    for (uint32_t i = 0; i < event->signers_count; i++)
        if (hash_equal(&event->signers[i].key_id, key_id)) return &event->signers[i];
    return NULL;
}

static bool signed_by(const struct pending *pending, const struct tally_hash *key_id)
{
    for (uint32_t i = 0; i < pending->signers_count; i++)
        if (hash_equal(&pending->signers[i].key_id, key_id)) return true;
    return false;
}

/* Verifies one signature from a file and adds it to `pending`. */
static enum tally_err take_signer(struct pending *pending, const struct batch_signer *signer,
                                  struct tally_diag *diag)
{
    const struct event_signer *want = required(&pending->event, &signer->key_id);
    uint8_t message[BATCH_MESSAGE_BYTES];
    struct tally_diag reason = {""};

    if (want == NULL || want->meaning != signer->meaning || signed_by(pending, &signer->key_id))
        return fail(
            diag, TALLY_E_SIGNERS,
            "the file contains a duplicate signature, or one that the event does not require");
    batch_message(&pending->event.ledger_id, signer->meaning, 1, &pending->event.hash, message);
    const enum tally_err err = batch_signer_verify(signer, message, &reason);
    if (err == TALLY_E_SIGNATURE)
        tally_diag_set(diag, "a signature in the file does not verify%s%s",
                       reason.text[0] == '\0' ? "" : ": ", reason.text);
    if (err != TALLY_OK) return err;
    pending->signers[pending->signers_count++] = *signer;
    return TALLY_OK;
}

enum tally_err pending_new(struct bytes event, struct arena *arena, struct pending *ret_pending,
                           struct tally_diag *diag)
{
    *ret_pending = (struct pending){.arena = arena};
    const enum tally_err err = event_decode(event, arena, &ret_pending->event, diag);
    if (err != TALLY_OK) return err;
    if (ret_pending->event.type == EVENT_LEDGER_GENESIS)
        return fail(diag, TALLY_E_INVALID,
                    "a genesis event cannot be appended; see 'tally help genesis'");
    ASSERT(ret_pending->event.signers_count <= LIMIT_EVENT_SIGNERS);
    return TALLY_OK;
}

enum tally_err pending_parse(struct bytes file, struct arena *arena,
                             struct pending *ret_pending, struct tally_diag *diag)
{
    const struct bytes *events = NULL;
    const struct batch_signer *signers = NULL;
    uint32_t events_count = 0, signers_count = 0;

    if (!pending_is(file))
        return fail(diag, TALLY_E_MALFORMED,
                    "not a .pending file: it does not begin with '%.*s'%s", MAGIC_SIZE - 1,
                    magic, lines_spoiled(file));
    enum tally_err err =
        batch_split(bytes_of(file.data + MAGIC_SIZE, file.size - MAGIC_SIZE), arena, &events,
                    &events_count, &signers, &signers_count, diag);
    if (err != TALLY_OK) return err;
    if (events_count != 1)
        return fail(diag, TALLY_E_MALFORMED,
                    "the file contains %u events, and only a file with exactly one can be used "
                    "here; sign it with 'tally sign', and repeat the command that created it",
                    events_count);
    err = pending_new(events[0], arena, ret_pending, diag);
    for (uint32_t i = 0; i < signers_count && err == TALLY_OK; i++)
        err = take_signer(ret_pending, &signers[i], diag);
    return err;
}

enum tally_err pending_read(const char *path, struct arena *arena, struct pending *ret_pending,
                            struct tally_diag *diag)
{
    struct tally_diag detail = {""};
    struct bytes file = {0};
    enum tally_err err = disk_read(path, FILE_SIZE_MAX, arena, &file, diag);

    if (err != TALLY_OK) return err;
    err = pending_parse(file, arena, ret_pending, &detail);
    if (err != TALLY_OK) tally_diag_set(diag, "%s: %s", path, detail.text);
    return err;
}

struct bytes pending_batch(const struct pending *pending, struct arena *arena)
{
    return batch_encode(&pending->event.bytes, 1, pending->signers, pending->signers_count,
                        arena);
}

struct bytes pending_encode(const struct pending *pending, struct arena *arena)
{
    const struct bytes batch = pending_batch(pending, arena);

    if (batch.data == NULL) return batch;
    uint8_t *file = arena_alloc(arena, MAGIC_SIZE + batch.size);
    if (file == NULL) return (struct bytes){0};
    memcpy(file, magic, MAGIC_SIZE);
    memcpy(file + MAGIC_SIZE, batch.data, batch.size);
    return bytes_of(file, MAGIC_SIZE + batch.size);
}

static enum tally_err store(const char *path, const struct pending *pending, bool replace,
                            struct arena *arena, struct tally_diag *diag)
{
    const struct bytes data = pending_encode(pending, arena);

    if (data.data == NULL) return TALLY_E_NO_MEMORY;
    return replace ? file_write(path, data, 0600, diag) : file_create(path, data, 0600, diag);
}

enum tally_err pending_write(const char *path, const struct pending *pending,
                             struct arena *arena, struct tally_diag *diag)
{
    return store(path, pending, true, arena, diag);
}

enum tally_err pending_create(const char *path, const struct pending *pending,
                              struct arena *arena, struct tally_diag *diag)
{
    return store(path, pending, false, arena, diag);
}

enum tally_err pending_sign(struct pending *pending, const struct tally_signer *key,
                            bool *ret_added, struct tally_diag *diag)
{
    struct tally_hash key_id;

    pubkey_id(pubkey_unwrap(key->public_key), &key_id);
    const struct event_signer *want = required(&pending->event, &key_id);
    if (want == NULL)
        return fail(diag, TALLY_E_SIGNERS,
                    "this key (key id %s) is not one of the event's required_signers",
                    OUT_HEX(key_id.bytes));
    if (ret_added != NULL) *ret_added = false;
    if (signed_by(pending, &key_id)) return TALLY_OK;
    struct job_key_batch whole = {key, &pending->event.bytes, 1};
    const struct tally_signer signer = job_key_for_batch(&whole);
    enum tally_err err = event_is_stop(&pending->event)
                             ? TALLY_OK
                             : event_screen(&pending->event.bytes, pending->arena, diag);
    if (err == TALLY_OK)
        err = batch_sign_by(&pending->event.bytes, 1, &pending->event.ledger_id, want->meaning,
                            &signer, &pending->signers[pending->signers_count], diag);
    if (err != TALLY_OK) return err;
    struct bytes *public_key = &pending->signers[pending->signers_count].public_key;
    *public_key = arena_copy(pending->arena, *public_key); /* the key may be closed first */
    if (public_key->data == NULL) return TALLY_E_NO_MEMORY;
    pending->signers_count++;
    if (ret_added != NULL) *ret_added = true;
    return TALLY_OK;
}

uint32_t pending_missing(const struct pending *pending,
                         struct event_signer ret_missing[LIMIT_EVENT_SIGNERS])
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < pending->event.signers_count; i++)
        if (!signed_by(pending, &pending->event.signers[i].key_id))
            ret_missing[count++] = pending->event.signers[i];
    return count;
}
