/* pack_work - Holds the records that `tally report pack` has selected so far. One thread. */
#ifndef PACK_PACK_WORK_H
#define PACK_PACK_WORK_H

#include "evidence/pack/pack.h"
#include "evidence/pack/pack_in_use.h"
#include "evidence/pack/prover.h"
#include "formats/event/erasure_index.h"
#include "formats/record/proof_extra.h"
#include "report/report.h"

enum { PACK_CHANGES_MAX = 8 }; /* change requests that precede a version */

/* A status proof that waits to be written. */
struct pack_proof {
    struct pack_proof *next;
    char name[PACK_PATH_SIZE];
    struct bytes file;
};

struct pack_work {
    struct report *report;
    struct prover *prover;
    uint64_t records[PACK_RECORDS_MAX]; /* in the order in which they were found */
    uint32_t count;
    uint64_t certain;        /* records so far that a version's pack is certain to contain */
    struct json_t *chosen;   /* their numbers */
    struct json_t *subjects; /* subject -> how many of them are about it */
    struct json_t *environments; /* a list of the names of all of them */
    struct json_t *upgrades;     /* a list of the records that set the feature level */
    struct json_t *expanded;     /* subjects whose describing records were selected */
    uint8_t *notes;              /* for each record of the log, its state in pack_notes.c */
    uint64_t notes_omitted;
    struct json_t *recoveries; /* the indexes of recoveries and their acknowledgements */
    struct json_t *changes;    /* a list of the model's latest change requests */
    bool changes_used;         /* another version was registered after them */
    bool registered;           /* the pack's version was registered */
    struct json_t *proven;     /* the set of the status files that were attempted */
    struct erasure_index erasures;
    struct pack_in_use uses; /* of a version's pack */
    struct pack_proof *proofs;
    struct arena *item, *other;
    struct proof_extra extra; /* for the newest record: the completeness proof */
    struct tally_diag diag;
};

/* Add a record, unless it is chosen already. Errors: TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pack_choose(struct pack_work *work, uint64_t index);

bool pack_is_chosen(const struct pack_work *work, uint64_t index);
/* Add the records that describe a subject. Errors: as pack_choose and prover_record. */
TALLY_NODISCARD enum tally_err pack_choose_subject(struct pack_work *work, const char *subject);

/* Add the chain of membership changes, with which a verifier follows an older trust file.
 * Errors: those of source_read_links(). */
TALLY_NODISCARD enum tally_err pack_add_chain(struct pack_work *work,
                                              struct proof_extra *extra);

/* Add the records on which the answers of `tally check` depend: for the version in every
 * environment, or for the environment. Add the records that set the feature level, on which the
 * meaning of an override depends. Keep a status proof of each answer about a version, if the
 * ledger can give one. Errors: as pack_choose and prover_record. */
TALLY_NODISCARD enum tally_err pack_choose_answers(struct pack_work *work,
                                                   struct ledger_replay *replay);

/* Add the records from which the page finds the version that was in use at each chosen
 * approval. Repeat it after more records are chosen. Errors: as pack_choose_subject. */
TALLY_NODISCARD enum tally_err pack_choose_in_use(struct pack_work *work);

#endif
