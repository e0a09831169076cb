/* pack - records that answer a question, with what proves them: a folder for people and courts.
 *
 *   evidence.html          says in words what the records say
 *   receipts/N.tlog-proof  the receipt of record N (docs/formats.md); that of the newest record
 *                          also proves of which subjects every record is there
 *
 * The page is made of the receipts and of the question alone. Who checks a pack makes the page
 * again, and it must be the same to the byte. One thread. */
#ifndef REPORT_PACK_H
#define REPORT_PACK_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/status.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "cli/cli.h"

struct json_t;

#define PACK_PAGE     "evidence.html"
#define PACK_RECEIPTS "receipts"

enum {
    /* What a page and its pictures are made by. A page says it; whoever changes what is written
     * for the same records adds an edition, and keeps the others: packs are kept for years. */
    PACK_EDITION = 2,
    PACK_RECORDS_MAX = 5000,
    PACK_SUBJECTS_MAX = 64, /* that one file proves to be complete */
    PACK_TEXT_SIZE = 160,
    PACK_PATH_SIZE = sizeof PACK_RECEIPTS + sizeof "/18446744073709551615.tlog-proof",
};

/* What was asked. */
struct pack_question {
    char subject[LIMIT_SUBJECT_SIZE + 1]; /* a version or an environment */
    bool has_from, has_to;
    uint64_t from_ms, to_ms; /* from_ms <= time < to_ms; grounds may be older */
};

struct pack_record {
    uint64_t index;
    struct bytes leaf;
};

struct pack_subject {
    const char *name;
    struct tally_story story; /* over the records that are here */
    bool complete;            /* they are all that the ledger has: proven */
};

struct pack {
    uint32_t edition; /* of its page, from 1 to PACK_EDITION */
    struct pack_question question;
    uint32_t count;
    const struct pack_record *records; /* events, by index */
    uint32_t subjects_count;           /* those that these are about, by their first record */
    struct pack_subject *subjects;
    struct bytes checkpoint; /* the signed note that all receipts have */
    uint64_t size, time_ms;  /* records below it; time of the newest one */
    uint64_t expires_s;      /* of the trust file, since 1970; 0: never */
};

/* "receipts/97.tlog-proof". Returns `to`. */
const char *pack_path(uint64_t index, char to[PACK_PATH_SIZE]);
/* Of two uint64_t, as qsort() asks. */
int pack_compare_numbers(const void *a, const void *b);
/* Can it be proven that all records about this subject are there? Not of people and of the
 * ledger itself: genesis is about many of them. */
bool pack_provable(const char *subject);

/* So many subjects are complete. */
uint32_t pack_count_complete(const struct pack *pack);
/* Whether it is proven that no record is missing, in a few words. Returns `to`. */
const char *pack_tell_complete(const struct pack *pack, char to[PACK_TEXT_SIZE]);

/* Read the receipts of a folder, and believe those that the trust file lets prove something.
 * All but its question and edition is written; it lives in the arena.
 *   faults  gets {file, error, message} for each thing that is wrong; the first one's error is
 *           returned
 * Errors: those of tally_receipt_verify(), TALLY_E_MISMATCH (a file does not belong there, or
 * has another checkpoint than the others), TALLY_E_NOT_FOUND, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err pack_read(struct cli *cli, const char *directory,
                                         struct bytes trust, struct arena *arena,
                                         struct pack *pack, struct json_t *faults);
/* Add one; returns `err`. */
enum tally_err pack_fault(struct json_t *faults, const char *file, enum tally_err err,
                          const char *format, ...) __attribute__((format(printf, 4, 5)));

/* What the page says (page.c); free() its data. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pack_page(struct cli *cli, const struct pack *pack,
                                         struct bytes *ret_page);

/* Is it a folder with a page or receipts? Then `tally verify` takes it for a pack. */
bool pack_is(const char *path);
/* Check every file of a pack, and say what is wrong, or what is proven (pack_verify.c). Errors,
 * said: those of pack_read(), and TALLY_E_MISMATCH (the page says something else),
 * TALLY_E_LEVEL (a newer edition), TALLY_E_STALE (the trust file has expired). */
TALLY_NODISCARD enum tally_err pack_verify(struct cli *cli, const char *directory,
                                           struct bytes trust);

#endif
