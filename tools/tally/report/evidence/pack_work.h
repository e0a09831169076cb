/* pack_work - Holds the records that `tally report pack` has selected so far. One thread. */
#ifndef EVIDENCE_PACK_WORK_H
#define EVIDENCE_PACK_WORK_H

#include "formats/record/proof_extra.h"
#include "log/prover.h"
#include "report/evidence/pack.h"
#include "report/report.h"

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
    struct arena *item, *other;
    struct proof_extra extra; /* for the newest record: the completeness proof */
    struct tally_diag diag;
};

/* Add a record, unless it is chosen already. Errors: TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pack_choose(struct pack_work *work, uint64_t index);

bool pack_is_chosen(const struct pack_work *work, uint64_t index);
/* Like pack_choose(), but a note waits for pack_choose_notes(). */
TALLY_NODISCARD enum tally_err pack_offer(struct pack_work *work,
                                          const struct replay_item *item);
/* Add the waiting notes or, if they do not fit, the newest of them. Errors: as pack_choose. */
TALLY_NODISCARD enum tally_err pack_choose_notes(struct pack_work *work);

/* Add the records on which the answers of `tally check` depend: for the version in every
 * environment, or for the environment. Add the records that set the feature level, on which the
 * meaning of an override depends. Errors: as pack_choose and prover_record. */
TALLY_NODISCARD enum tally_err pack_choose_answers(struct pack_work *work,
                                                   struct ledger_replay *replay);

#endif
