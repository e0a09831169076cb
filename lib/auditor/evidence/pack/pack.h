/* pack - Reads and verifies an evidence pack: a folder of records with their proofs.
 *
 * A pack contains evidence.html, which describes the records in prose, and
 * receipts/N.tlog-proof, the receipt of each record N (docs/spec/formats.md). The receipt
 * of the ledger's newest record also proves for which subjects the pack is complete.
 *
 * It also has status proofs, which give its verdict, the documents that its records name, a
 * diff file (pack_hunks.h) and instructions for its reader. Its records include all recoveries,
 * the versions that were in use when its version was approved, and the policy that was in force
 * when it was written. It may omit routine records, and its page says so. edition_table.h lists
 * how older packs differ.
 *
 * The page is generated only from those files and the question. A verifier generates it again,
 * and the result must be identical byte for byte. One thread. */
#ifndef PACK_PACK_H
#define PACK_PACK_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/manifest.h>
#include <tally/status.h>

#include "auditor/evidence/pack/edition.h"
#include "auditor/evidence/pack/pack_findings.h"
#include "base/arena.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "base/os/disk.h"
#include "ledger/replay/replay.h"
#include "output/output.h"
#include "program/region.h"

#define PACK_PAGE      "evidence.html"
#define PACK_DIFF      "diff.json"
#define PACK_GUIDE     "how-to-verify.txt"
#define PACK_RECEIPTS  "receipts"
#define PACK_STATUS    "status"
#define PACK_DOCUMENTS "documents"

enum {
    PACK_RECORDS_MAX = 60000,
    PACK_CLASS_MAX = 5000,    /* the writer shortens a class with so many optional records */
    PACK_SUBJECTS_MAX = 64,   /* that one file proves to be complete */
    PACK_ENDPOINTS_MAX = 512, /* whose newest deployment that file proves in addition */
    PACK_TEXT_SIZE = 160,
    PACK_PATH_SIZE = sizeof PACK_STATUS + 3 * (LIMIT_NAME_SIZE + 1) + sizeof ".tlog-proof",
    PACK_FILE_SIZE = DISK_PATH_MAX + PACK_PATH_SIZE,
};

/* The subject and the interval that the pack was requested for. */
struct pack_question {
    char subject[LIMIT_SUBJECT_SIZE + 1]; /* a version or an environment */
    bool has_from, has_to;
    uint64_t from_ms, to_ms; /* from_ms <= time < to_ms; supporting records may be older */
};

/* What a verdict makes of a result, in ascending order of precedence. */
enum pack_use { PACK_UNUSED, PACK_RELIED_ON, PACK_ENDED_FAILURE, PACK_FAILURE };

struct pack_record {
    uint64_t index;
    struct bytes leaf;
    const struct replay_item *item; /* decoded, once all receipts are verified */
    enum pack_use use;              /* the highest one, from edition 3 and feature level 4 on */
    /* What the status proofs tell, if pack_finds_stops() holds. */
    bool misses_limit;   /* a result misses a limit of its version's newest approval */
    const char *only_in; /* the environment to which an emergency limits a quarantine */
};

struct pack_subject {
    const char *name;
    struct tally_story story; /* computed over the records in the pack */
    bool complete;            /* proven: the pack has all its records */
    uint64_t ledger_records;  /* proven: the ledger had so many about it; 0: unknown */
    uint64_t head_index;      /* proven: the newest record that changed it; 0: unknown */
    /* Of a version whose registration is in the pack, or NULL. The two differ if the version
     * is more than its files. */
    const uint8_t *root, *files_root;
};

/* The answer of `tally check` for a version in an environment, from a verified status proof. It
 * is as of the pack's `time_ms`. */
struct pack_verdict {
    const char *file, *version, *environment;
    const char *reason; /* that of the answer, or "unspecified"; "" for a yes */
    /* Its sentences are in today's words, so the page must not use them. It has no inputs at
     * feature level 3. */
    const struct tally_answer *answer;
    bool expired; /* a yes that has ended by this machine's clock; the page must not use it */
    /* From edition 3 and feature level 4 on: how the ledger judges the version's results. */
    uint8_t tier; /* RiskTier of its approval, or as inherited; 0: the proof does not tell */
    uint32_t ancestors_count, ancestor_kinds;
    const char *const *ancestors; /* as in struct policy_view */
    /* From edition 5 on: the word for the class of its data; NULL: the proof does not tell. */
    const char *data_class;
    uint8_t judged_class; /* by which the policy's rules match it today */
    bool judged_as_unknown;
    /* Its approval keeps the rules that matched then. Set from feature level 7 on. */
    uint64_t approval_index; /* or 0 */
    uint8_t approved_class;
    bool approved_as_unknown;
    const struct pack_terms *terms; /* from edition 5 on; NULL: the proof does not tell */
    const struct pack_eligibility *eligibility; /* likewise, if pack_finds_stops() holds */
    const struct pack_outcome *outcome;         /* likewise, from edition 7 on */
};

struct pack {
    const char *directory;
    const char *prefix; /* its path below the folder that the user gave, with a "/"; or NULL */
    struct bytes trust;
    struct region *region;          /* for the whole pack */
    struct arena *scratch;          /* for one file while it is read */
    struct pack_findings *findings; /* of the caller */
    uint32_t edition;               /* of its page, or PACK_EDITION_UNKNOWN */
    struct pack_question question;
    uint32_t count;
    struct pack_record *records; /* events, by index */
    uint32_t subjects_count;     /* their subjects, ordered by first record */
    struct pack_subject *subjects;
    struct bytes checkpoint; /* the signed note that all receipts have */
    struct tally_hash ledger_id;
    uint64_t size, time_ms; /* records below it; time of the newest one */
    uint64_t expires_s;     /* of the trust file, since 1970; 0: never */
    uint32_t verdicts_count;
    struct pack_verdict *verdicts; /* by file name */
    uint32_t documents_count;
    const struct pack_document *documents; /* by record; see pack_documents.h */
    struct pack_hunks *hunks;              /* of the caller; see pack_hunks.h */
    const struct pack_service *service;    /* NULL below edition 5; see pack_service.h */
    const struct pack_account *account;    /* NULL below edition 6; see pack_account.h */
    const struct pack_history *history;    /* of a version, from edition 7 on; or NULL */
};

/* Does the pack's edition have this behaviour? */
static inline bool pack_has(const struct pack *pack, enum edition_difference difference)
{
    return edition_has(pack->edition, difference);
}

/* Does the page begin with what ran in the pack's interval, and with the stops of that time? */
static inline bool pack_has_account(const struct pack *pack)
{
    return pack_has(pack, EDITION_ACCOUNT) &&
           (pack->question.has_from || pack->question.has_to);
}

/* From edition 7 on, a version's pack without an interval has the stops of its whole life. */
static inline bool pack_finds_stops(const struct pack *pack)
{
    return pack_has_account(pack) ||
           (pack_has(pack, EDITION_PAST_APPROVAL) &&
            event_subject_kind(pack->question.subject, NULL) == SUBJECT_VERSION);
}

/* The content of PACK_GUIDE. It is verified, so changing it needs a new edition. */
extern const char pack_guide[];

/* The path of a file in a pack's folder. It lives until the end of the enclosing block. */
#define PACK_FILE(directory, name) pack_file_path(directory, name, (char[PACK_FILE_SIZE]){""})
const char *pack_file_path(const char *directory, const char *name, char to[PACK_FILE_SIZE]);
/* "receipts/97.tlog-proof". Returns `to`. */
const char *pack_path(uint64_t index, char to[PACK_PATH_SIZE]);
#define PACK_PATH(index) pack_path(index, (char[PACK_PATH_SIZE]){""})
/* "status/scorer@2@production.tlog-proof" for model/scorer/version/2. Returns `to`. */
const char *pack_verdict_path(const char *version, const char *environment,
                              char to[PACK_PATH_SIZE]);
/* Return whether the pack's verdict covers this version in the environment with this name. */
bool pack_asks(const struct pack *pack, const char *version, const char *environment);
/* Compare two uint64_t for qsort(). */
int pack_compare_numbers(const void *a, const void *b);
/* Return whether completeness can be proven for this subject. It cannot for principals,
 * organisations, policies or the ledger itself, because the genesis event concerns many of
 * them. */
bool pack_provable(const char *subject);

/* Return how many records about a subject the pack is proven to lack. */
static inline uint64_t pack_count_omitted(const struct pack_subject *subject)
{
    return subject->ledger_records > subject->story.records
               ? subject->ledger_records - subject->story.records
               : 0;
}
/* Return the number of subjects that are proven complete. */
uint32_t pack_count_complete(const struct pack *pack);
/* Summarise whether the pack is proven complete. The text is part of the evidence page, so
 * changing it needs a new edition. Returns `to`. */
const char *pack_tell_complete(const struct pack *pack, char to[PACK_TEXT_SIZE]);

/* Read the receipts in a folder and verify them against the trust file. The function fills the
 * records and subjects of a new `pack`. The caller sets `directory`, `trust`, `region`,
 * `findings` and, if it is known, `edition`. Each problem adds a fault, and the first gives the
 * error. Errors: those of tally_receipt_verify(), TALLY_E_MISMATCH (a file does not belong to
 * the pack, or has a different checkpoint), TALLY_E_NOT_FOUND, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err pack_read(struct output *output, struct pack *pack);
/* Continue with the status proofs and the documents, once the receipts, the edition and the
 * question are known. Errors: as pack_read(). */
TALLY_NODISCARD enum tally_err pack_read_attachments(struct pack *pack);
/* The part of it that reads the status proofs (pack_verdicts.c). */
TALLY_NODISCARD enum tally_err pack_read_verdicts(struct pack *pack);
/* Return the record with this index, or NULL if the pack lacks it. */
struct pack_record *pack_record_at(const struct pack *pack, uint64_t index);
/* Return the highest use that a verdict makes of the result in this record. */
enum pack_use pack_use_of(const struct pack *pack, uint64_t index);

/* Generate the page (page.c); the caller frees its data. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pack_page(const struct pack *pack, struct bytes *ret_page);

/* A model's folder that must have the files of the pack's version, or of one of the versions in
 * an environment's pack. */
struct pack_model {
    const char *directory; /* NULL: nothing is compared */
    const struct tally_manifest *manifest;
};
/* Verify the pack in or below a folder, and print the faults or what was proven
 * (pack_verify.c). `output->trust` must be set. Errors, reported: those of pack_locate() and
 * pack_read(), TALLY_E_MISMATCH (the page or the model does not match the records),
 * TALLY_E_LEVEL (a newer edition), TALLY_E_STALE (the trust file has expired). */
TALLY_NODISCARD enum tally_err pack_verify(struct output *output, const char *directory,
                                           struct bytes trust, struct pack_model model);

#endif
