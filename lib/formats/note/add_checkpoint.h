/* add_checkpoint - Parses and writes the bodies of the `add-checkpoint` call (C2SP
 * tlog-witness), by which a log asks a witness for a cosignature.
 *
 * A request is the line `old <size>`, a consistency proof with one base64 hash per line, a
 * blank line and a signed checkpoint. The response to it has cosignature lines (status 200;
 * write them with note_put_line()) or the witness's latest size (status 409). A parsed request
 * borrows from the body. Nothing allocates; thread-safe. */
#ifndef NOTE_ADD_CHECKPOINT_H
#define NOTE_ADD_CHECKPOINT_H

#include "base/bytes.h"
#include "base/text/decimal.h"
#include "crypto/vkey.h"
#include "formats/note/cosignature.h"
#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#define ADD_CHECKPOINT_PATH      "add-checkpoint"
#define ADD_CHECKPOINT_SIZE_TYPE "text/x.tlog.size" /* the media type of a 409 response */

enum {
    ADD_CHECKPOINT_BODY_MAX = 64 * 1024, /* bytes of a request or a response */
    ADD_CHECKPOINT_HASHES_MAX = 63,
    ADD_CHECKPOINT_SIZE_TEXT_MAX = DECIMAL_TEXT_MAX + 1, /* bytes of a 409 response */
};

struct add_checkpoint {
    uint64_t old_size; /* below 2^63 */
    uint32_t hashes_count;
    struct tally_hash hashes[TALLY_PROOF_HASHES_MAX]; /* at most ADD_CHECKPOINT_HASHES_MAX */
    struct bytes note;                                /* not empty, and not yet parsed */
};

/* Parse a request. Only its own form is checked, and only the canonical form is accepted.
 *
 *   TALLY_E_TOO_LARGE  over ADD_CHECKPOINT_BODY_MAX bytes or ADD_CHECKPOINT_HASHES_MAX hashes
 *   TALLY_E_MALFORMED  not a request; the diag names the line */
TALLY_NODISCARD enum tally_err add_checkpoint_parse(struct bytes body,
                                                    struct add_checkpoint *ret_request,
                                                    struct tally_diag *diag);
/* Write a request. The limits of its members are asserted. */
void add_checkpoint_put(struct bytes_writer *writer, const struct add_checkpoint *request);

/* Parse the body of a 409 response: a decimal number below 2^63 and a newline. */
bool add_checkpoint_size_parse(struct bytes body, uint64_t *ret_size);
/* Write that body, which has at most ADD_CHECKPOINT_SIZE_TEXT_MAX bytes. */
void add_checkpoint_size_put(struct bytes_writer *writer, uint64_t size);

/* A verified cosignature. */
struct add_checkpoint_cosignature {
    uint8_t bytes[COSIGNATURE_BYTES];
    uint64_t time_s; /* since 1970 */
};
/* Find the newest cosignature of the checkpoint `text` by `key` (VKEY_COSIGNATURE) in the body
 * of a 200 response. All other lines are skipped, whatever their form: a witness may have
 * further keys, of any type.
 *
 *   TALLY_E_NOT_FOUND  none of the first LIMIT_NOTE_SIGNATURES lines has the key's name and id
 *   TALLY_E_SIGNATURE  some have, and none of them verifies */
TALLY_NODISCARD enum tally_err
add_checkpoint_cosignature(struct bytes body, struct bytes text, const struct vkey *key,
                           struct add_checkpoint_cosignature *ret_cosignature);

#endif
