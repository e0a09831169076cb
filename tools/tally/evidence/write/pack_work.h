/* pack_work - Holds the records that `tally report pack` has selected so far, for
 * report_pack.c, which selects them, and pack_write.c, which writes them. One thread. */
#ifndef WRITE_PACK_WORK_H
#define WRITE_PACK_WORK_H

#include "evidence/pack/pack.h"
#include "evidence/pack/pack_in_use.h"
#include "evidence/write/prover.h"
#include "formats/event/erasure_index.h"
#include "formats/record/proof_extra.h"
#include "report/report.h"

enum { PACK_CHANGES_MAX = 8 }; /* change requests that precede a version */

struct pack_work {
    struct report *report;
    struct prover *prover;
    uint64_t records[PACK_RECORDS_MAX]; /* in the order in which they were found */
    uint32_t count;
    uint64_t certain;          /* records so far that a version's pack is certain to contain */
    MAP_OF(uint64_t) subjects; /* subject -> how many of them are about it */
    text_set environments;     /* the names of all of them */
    uint64_t *upgrades;        /* a list of the records that set the feature level */
    /* The records of the newest policy, which may not be in force yet, and of the one before
     * it; 0 is the genesis. */
    uint64_t policies[2];
    text_set expanded; /* subjects whose describing records were selected */
    uint8_t *notes;    /* for each record of the log, its enum note */
    uint64_t notes_omitted;
    uint64_t *recoveries; /* the indexes of recoveries and their acknowledgements */
    uint64_t changes[PACK_CHANGES_MAX]; /* the model's latest change requests */
    uint32_t upgrades_count, recoveries_count, changes_count;
    bool changes_used;           /* another version was registered after them */
    bool registered;             /* the pack's version was registered */
    struct tally_hash root;      /* its manifest root from then on */
    MAP_OF(struct bytes) proofs; /* status file -> its content; empty without a proof */
    struct erasure_index erasures;
    struct pack_in_use uses; /* of a version's pack */
    struct arena *item, *other;
    struct proof_extra extra; /* for the newest record: the completeness proof */
    enum tally_err err; /* the first one of the selection, after which nothing is chosen */
    struct tally_diag diag;
};

/* ---- pack_needs.c ---- */

/* As in struct report_kind. */
void pack_needs(struct report *report, struct needs *needs);

/* ---- pack_write.c ---- */

/* Return the version or the environment that the pack is for. */
const char *pack_subject_of(const struct report *report);
/* Add the chain of membership changes, with which a verifier follows an older trust file.
 * Errors: those of source_read_links(). */
TALLY_NODISCARD enum tally_err pack_add_chain(struct pack_work *work,
                                              struct proof_extra *extra);
/* Create the folder with the receipts and the status proofs. Errors: TALLY_E_IO and those of
 * prover_receipt(), with a text in work->diag. */
TALLY_NODISCARD enum tally_err pack_write_files(struct pack_work *work, const char *out);
/* Add the other files to that folder, and the rows to the report. Errors: those of pack_read()
 * and documents_get(), with a text in report->refusal. */
TALLY_NODISCARD enum tally_err pack_write_page(struct report *report, const char *out);

#endif
