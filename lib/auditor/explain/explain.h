/* explain - Explains a recorded decision, or predicts one, by replaying the ledger's log. */
#ifndef EXPLAIN_EXPLAIN_H
#define EXPLAIN_EXPLAIN_H

#include <stdint.h>
#include <tally/effects.h>
#include <tally/err.h>

#include "auditor/log/mirror/mirror.h"
#include "output/output.h"

struct json_t;

struct explain_options {
    struct source_options log;
    uint32_t threads;         /* of the audit */
    const char *key_file;     /* of a draft's signer, public or secret; NULL: its actor's key */
    const char *own_key_file; /* used instead for a draft without an actor; or NULL */
    const char *state; /* the folder of a mirror to extend and read; NULL: audit the log */
    /* Prints a draft's effects, or adds them to `object` if that is not NULL. Errors, not
     * reported: TALLY_E_NO_MEMORY. */
    enum tally_err (*show_effects)(struct output *output, const struct tally_effects *effects,
                                   struct json_t *object);
};

/* Both functions read the log and print the explanation. Errors,
 * reported: those of source_open() and of audit_run() or the mirror, and TALLY_E_NOT_FOUND
 * (the log is too short). */

/* Explain the decision on record `index`. */
TALLY_NODISCARD enum tally_err explain_record(struct output *output,
                                              const struct explain_options *options,
                                              uint64_t index);
/* Likewise from a mirror, as JSON. `trust_file` is the one that its source had, or NULL.
 * Errors: TALLY_E_NOT_FOUND (reported), and those of the reader (in `diag`). */
TALLY_NODISCARD enum tally_err explain_mirrored(struct output *output,
                                                struct mirror_reader *reader,
                                                const char *trust_file, uint64_t index,
                                                struct tally_diag *diag);
/* Explain the decision that the event in this file (EVENT.json or FILE.pending) would get if it
 * were appended next with all required signatures. Further errors: those of the file and of
 * replay_dry_run. */
TALLY_NODISCARD enum tally_err explain_draft(struct output *output,
                                             const struct explain_options *options,
                                             const char *path);

#endif
