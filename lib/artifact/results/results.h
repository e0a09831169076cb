/* results - Parses the result files of evaluation tools: lm-evaluation-harness, Inspect, MTEB,
 * lighteval, promptfoo, garak, scikit-learn, the Trainer, and plain JSON or CSV tables.
 * docs/reference/result-files.md describes the formats.
 *
 * Numbers stay text, so that they keep the digits that the tool wrote. Everything that a result
 * points to is in the caller's arena. Thread-safe: no shared state. */
#ifndef RESULTS_RESULTS_H
#define RESULTS_RESULTS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/os/disk.h"
#include "crypto/hash.h"

enum {
    RESULTS_JSON_SIZE_MAX = 256 * 1024 * 1024,      /* a JSON file, or one archive entry */
    RESULTS_TABLE_SIZE_MAX = 1024 * 1024,           /* a CSV or TSV file */
    RESULTS_UNPACKED_SIZE_MAX = 2047 * 1024 * 1024, /* all entries read from an archive */
    RESULTS_MEMORY_MAX = 256 * 1024 * 1024,         /* a suitable limit for the arena */
    RESULTS_VALUES_MAX = 16384,                     /* of all tasks in one file */
    RESULTS_COLUMNS_MAX = 512,                      /* keys in a list of JSON records */
    RESULTS_WHY_SIZE = 700,
    RESULTS_NOTES_MAX = 8,
    RESULTS_IGNORED_MAX = 8,
};

enum results_format {
    RESULTS_OTHER, /* a document that is none of the formats, such as a PDF file */
    RESULTS_TABLE,
    RESULTS_JSON,
    RESULTS_TOOL, /* of one of the known tools */
};

enum results_number {
    RESULTS_FINITE,
    RESULTS_NOT_FINITE, /* NaN or an infinity */
    RESULTS_MISSING,    /* an empty cell, null or "N/A" */
};

struct results_metric {
    const char *name;
    const char *group; /* "" for the overall value */
    /* The group as release 0.6.0 named it, such as "F" for "sex=F"; NULL if it is equal. */
    const char *former_group;
    enum results_number kind;
    const char *number; /* if finite, [-]DIGITS[e[-]DIGITS]; otherwise as written */
    bool is_setting;    /* its name shows that it is no measurement; it is not to be recorded */
};

/* The results of one test. */
struct results_task {
    const char *name;         /* as the file has it; "" if it has none */
    struct tally_hash digest; /* of the test; the same for every model */
    bool digest_weak;         /* the file does not describe the test; only names were hashed */
    bool covers_all;          /* it aggregates all other tasks of the file */
    const char *incomplete;   /* why the run does not cover the whole test, or NULL */
    uint64_t samples;         /* that were scored, without repetitions; 0 if unknown */
    const char *model;        /* replaces that of the file if tasks differ in it; or NULL */
    const char *remark;       /* for the user, such as what was left out; or NULL */
    const char
        *text_column;  /* the title of a column of groups that may be free text, or NULL */
    bool name_guessed; /* it is from a column "task", which can also hold a sample's prompt */
    struct results_metric *metrics; /* sorted by name and group, without duplicates */
    uint32_t metrics_count;
    /* Other digests under which a ledger may know this test. The first `aliases_weak` are those
     * of a run whose samples were not logged. */
    const struct tally_hash *aliases;
    uint32_t aliases_count, aliases_weak;
    bool samples_not_found; /* they were logged to another file, which the digest would cover */
};

struct results {
    enum results_format format; /* also set after an error */
    const char *tool;           /* its name and version, or "" */
    const char *model;          /* that was measured, as the file names it; or "" */
    const char *adapter;        /* that was loaded on top of it, likewise; or "" */
    bool names_adapters;        /* the tool would have named an adapter, had it loaded one */
    const char *choice;         /* why only one of the tasks is about the version, or NULL */
    bool certain;          /* it is a tool's file, or has "metrics", or "metric" and "value" */
    bool needs_attributes; /* release 0.6.0 could not read the file */
    bool was_unreadable;   /* release 0.7.0 refused its total or its thousands separators */
    /* Why groups of different attributes may not be told apart, and the remedy; or NULL. They
     * must then not be compared. */
    const char *doubt;
    bool is_ambiguous;       /* the doubt is so strong that only a failure may be recorded */
    bool has_other_encoding; /* it is not UTF-8 text; also set after an error */
    struct results_task *tasks;
    uint32_t tasks_count;          /* at least 1, unless the format is RESULTS_OTHER */
    struct tally_hash file_digest; /* of the bytes that were parsed; zero for an archive */
    const char *select_name;       /* how messages name the option --select */
    bool is_selected;              /* the parser has applied the selectors */
    const char *incomplete; /* why the file shows an incomplete run, also after an error */
    /* Remarks on how the file was read, in printable ASCII and without the path. */
    const char *notes[RESULTS_NOTES_MAX];
    const char
        *ignored[RESULTS_IGNORED_MAX];   /* the first members or columns that were not read */
    uint32_t notes_count, ignored_count; /* the latter can exceed its array */
    char why[RESULTS_WHY_SIZE]; /* after an error: the cause and remedy, without the path */
};

/* Parse the regular file at `path`. Its content selects the format. A file that cannot be
 * parsed is an error if its name or its beginning shows that it is meant as results, and
 * otherwise has the format RESULTS_OTHER. Errors: TALLY_E_INVALID, TALLY_E_TOO_LARGE,
 * TALLY_E_NOT_FOUND, TALLY_E_IO.
 *
 * `select` is the value of --select, which may be NULL. It names the values to
 * take from JSON of an unknown format. Call results_narrow() for the other formats.
 * Messages call the option `select_name`, which must outlive the results. */
TALLY_NODISCARD enum tally_err results_read_selected(const char *path, const char *select,
                                                     const char *select_name,
                                                     struct arena *arena,
                                                     struct results *ret_results);
/* The same, but a column of attributes becomes a part of the groups' names only if the rows
 * need it to differ. The server's drafts need that, because a retry with --once must equal the
 * recorded event. */
TALLY_NODISCARD enum tally_err results_read_without_attributes(const char *path,
                                                               const char *select,
                                                               const char *select_name,
                                                               struct arena *arena,
                                                               struct results *ret_results);
/* The same for a failure: a cell such as "*" or "<10", or a total that may be a sum, is a
 * missing value and no error. Bytes that are not UTF-8 are replaced. The results must never be
 * recorded as a pass. */
TALLY_NODISCARD enum tally_err results_read_with_gaps(const char *path, const char *select,
                                                      const char *select_name,
                                                      bool omits_attributes,
                                                      struct arena *arena,
                                                      struct results *ret_results);
/* Return whether a metric of this name is a number of samples. */
bool plain_is_count(const char *name);
/* Keep those metrics of one task, with all their groups, that `select` names. Does nothing if
 * it is NULL or has been applied. Errors, with `why`: TALLY_E_INVALID, TALLY_E_TOO_LARGE. */
TALLY_NODISCARD enum tally_err results_narrow(struct results *results, uint32_t index,
                                              const char *select, struct arena *arena);

/* ---- output folders -------------------------------------------------------------------- */

/* Finds the result files in the output folder of an evaluation tool.
 *
 * Files are recognised by their names, so that a damaged or unfinished result is found too and
 * an older one is not taken in its place. */

enum { OUTPUT_FOLDER_SHOWN = 3 };

struct output_folder {
    uint32_t count; /* of all result files */
    /* The first `count` are set, in descending order of their file names. The names of one
     * tool contain the time of the run, so its newest file comes first. */
    char paths[OUTPUT_FOLDER_SHOWN][DISK_PATH_MAX];
};

/* Search `folder` and its subfolders, except hidden ones. Errors, with the cause in the diag:
 * TALLY_E_IO, TALLY_E_TOO_LARGE. */
TALLY_NODISCARD enum tally_err output_folder_search(const char *folder,
                                                    struct output_folder *ret_found,
                                                    struct tally_diag *diag);

#endif
