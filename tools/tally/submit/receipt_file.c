#include "submit/receipt_file.h"

#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/lines.h"
#include "base/text/redact.h"
#include "formats/receipt/receipt.h"

enum content { REPLACEABLE, SAME_RECORD, MUST_STAY };

static bool read_extra(struct bytes file, struct arena *arena, struct proof_extra *ret_extra)
{
    struct tlogproof proof;

    return tlogproof_parse(file.data, file.size, &proof, NULL) == TALLY_OK &&
           receipt_read_extra(&proof, arena, ret_extra, NULL) == TALLY_OK;
}

static bool is_key_or_trust_file(const char *text)
{
    return redact_find(text) != NULL || strstr(text, "# tally ledger ") != NULL;
}

/* A status proof is not a receipt: a newer one must replace it, above all if it says no. */
static enum content compare(const char *path, struct bytes proof)
{
    struct proof_extra there, ours;
    enum content content = REPLACEABLE;
    struct arena *arena = NULL;
    uint8_t *data = NULL;
    size_t size = 0;
    const enum tally_err err = file_read(path, LIMIT_PROOF_FILE_SIZE, &data, &size, NULL);

    if (err == TALLY_E_IO || arena_open(0, &arena) != TALLY_OK ||
        (err == TALLY_OK && is_key_or_trust_file((const char *)data)))
        content = MUST_STAY; /* an unreadable file may be a receipt */
    else if (err == TALLY_OK && lines_tidy(data, &size, true, NULL) == TALLY_OK &&
             read_extra(bytes_of(data, size), arena, &there) && there.shown_count == 0)
        content = read_extra(proof, arena, &ours) && bytes_equal(ours.record, there.record)
                      ? SAME_RECORD
                      : MUST_STAY;
    arena_close(arena);
    if (data != NULL) explicit_bzero(data, size);
    free(data);
    return content;
}

static enum tally_err refuse(const char *path, struct tally_diag *diag)
{
    tally_diag_set(diag,
                   "'%.90s' already exists and may be a key, a trust file or another record's "
                   "receipt, which are "
                   "never overwritten; move it away, or choose another --out",
                   path);
    return TALLY_E_CONFLICT;
}

enum tally_err receipt_file_create(const char *path, struct bytes receipt,
                                   struct tally_diag *diag)
{
    const enum tally_err err = file_create(path, receipt, 0644, diag);

    if (err != TALLY_E_CONFLICT) return err;
    const enum content content = compare(path, receipt);
    if (content == REPLACEABLE) return file_write(path, receipt, 0644, diag);
    return content == SAME_RECORD ? TALLY_OK : refuse(path, diag);
}

enum tally_err receipt_file_refresh(const char *path, struct bytes proof,
                                    struct tally_diag *diag)
{
    const enum tally_err err =
        disk_exists(path) ? TALLY_E_CONFLICT : file_create(path, proof, 0644, diag);

    if (err != TALLY_E_CONFLICT) return err;
    return compare(path, proof) == MUST_STAY ? refuse(path, diag)
                                             : file_write(path, proof, 0644, diag);
}

bool receipt_file_must_stay(const char *path)
{
    return disk_exists(path) && compare(path, bytes_of("", 0)) == MUST_STAY;
}

bool receipt_file_holds(const char *path, struct bytes proof)
{
    return compare(path, proof) == SAME_RECORD;
}
