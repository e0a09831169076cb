/* seen_stop - What a gate keeps of a no that a stop has caused, so that it notices if a
 * recovery loses that stop (lost_stops.h). A value owns nothing, and may be copied. */
#ifndef GATE_SEEN_STOP_H
#define GATE_SEEN_STOP_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/limits.h"

struct json_t;

enum {
    SEEN_STOP_PREFIX_SIZE = 40,
    SEEN_STOP_NAME_SIZE = SEEN_STOP_PREFIX_SIZE + 32,
    SEEN_STOP_TEXT_SIZE = LIMIT_SUBJECT_SIZE + 1,
};

struct seen_stop {
    /* The question. `input` is the root of the input that is stopped, or zero. */
    struct tally_hash ledger_id, root, input;
    char version[SEEN_STOP_TEXT_SIZE];
    char environment[SEEN_STOP_TEXT_SIZE], endpoint[SEEN_STOP_TEXT_SIZE];
    bool with_digests; /* it had weight digests, on which the stop may depend */

    /* The answer, and its cause. */
    enum tally_err code;
    char reason[32], subject[SEEN_STOP_TEXT_SIZE];
    char label[SEEN_STOP_TEXT_SIZE]; /* as in struct finding */
    struct tally_diag why;
    bool only_at_endpoint; /* it is a rollback that spares the other endpoints */
    uint8_t cause;         /* the detail of a quarantine or a revocation; 0 if it is unknown */
    uint64_t record;       /* 0 if it is unknown */

    /* The place of the answer in the ledger's history. Without a proof, `since_ms` is when the
     * gate got the answer; otherwise it is the time of the newest recovery, or 0. */
    bool proven;
    uint64_t since_ms, size;
};

/* Two values have the same prefix if they are about the same stop, whatever their questions. */
void seen_stop_prefix(const struct seen_stop *stop, char to[SEEN_STOP_PREFIX_SIZE]);
/* Two values have the same name if they are about the same stop and question. The name begins
 * with the prefix, and is safe as the name of a file. */
void seen_stop_name(const struct seen_stop *stop, char to[SEEN_STOP_NAME_SIZE]);

/* Returns a new reference, or NULL without memory. Caches store this form. */
struct json_t *seen_stop_to_json(const struct seen_stop *stop);
/* Returns false if `json`, which may be NULL, is not a stop. */
bool seen_stop_from_json(const struct json_t *json, struct seen_stop *ret_stop);

#endif
