/* question - Parses the eligibility query of 'tally check' and 'tally verify --environment'
 * from the command line, and reads the directories that it names. Errors are reported through
 * cli_fail. */
#ifndef VERIFY_QUESTION_H
#define VERIFY_QUESTION_H

#include <tally/gate.h>
#include <tally/hosted.h>
#include <tally/manifest.h>

#include "base/limits.h"
#include "base/os/disk.h"
#include "cli/cli.h"

/* An artifact that was named by its folder or by its manifest root. */
struct question_artifact {
    const char *directory;          /* NULL: only manifest.root is set */
    struct tally_hash behaviour;    /* the key of `manifest`; zeros: it was not computed */
    struct tally_manifest manifest; /* the question points to its root */
    struct tally_hash listing;      /* of saved roots (artifact/changes.h); or zeros */
    char snapshot[DISK_PATH_MAX];   /* holds `directory` if a hub id was given */
};

/* A parsed query. It contains pointers into itself, so it must not be copied. */
struct question {
    struct tally_question asked;
    struct question_artifact artifact, base;
    struct tally_hosted hosted;   /* with --hosted; `artifact` then has its prompts, if any */
    struct tally_hash other_root; /* of saved roots, as in a gate's result; or zeros */
    /* The subject that --base names instead of files or a root, or "". */
    char base_name[LIMIT_SUBJECT_SIZE + 1];
};

/* The stages that receive the directories while they are read. Each may be NULL. */
struct question_stages {
    struct tally_stage *artifact, *base;
};

/* Parses the options, and reads `directory` (NULL: none) and the directory of --base. With
 * `accept_name`, --base may be a name, and the caller must then call question_find_base().
 * The caller must free the question even after an error. Errors: TALLY_E_INVALID,
 * TALLY_E_NOT_FOUND (--base), and those of folder_read(). */
TALLY_NODISCARD enum tally_err question_read(struct cli *cli, const char *directory,
                                             bool accept_name, struct question_stages stages,
                                             struct question *ret_question);
/* Parses only the options that do not identify files. Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err question_read_names(struct cli *cli,
                                                   struct question *ret_question);
/* Reads a base in place of --base. The question borrows `directory`. Errors: those of
 * folder_read(). */
TALLY_NODISCARD enum tally_err question_read_base(struct cli *cli, const char *directory,
                                                  struct tally_stage *stage,
                                                  struct question *question);
/* Asks a node for the manifest root of `base_name`, if it is set. The response is unverified.
 * Errors: TALLY_E_NOT_FOUND and those of the client. */
TALLY_NODISCARD enum tally_err question_find_base(struct cli *cli, struct question *question);
void question_free(struct question *question);
/* Returns the artifact's files for a gate, which borrow from it. */
struct tally_gate_files question_files(const struct question_artifact *artifact, bool copied);

/* Repeats the query. Returns true if the new answer replaces the earlier one. */
typedef bool question_retry(void *context);
/* Manifest roots that the first release recorded include the files that other programs leave in
 * a directory. If the directory has such files, this function calls `retry` with them included,
 * and keeps them included if `retry` returns true. */
void question_with_leftovers(struct question_artifact *artifact, question_retry *retry,
                             void *context);

/* Is the answer a no because the question names another base? */
bool question_has_other_base(const struct tally_answer *answer);

static inline bool question_is_hosted(const struct question *question)
{
    return question->hosted.identifier[0] != '\0';
}

#define QUESTION_HOSTED(prefix)                                                                \
    OPTION_TEXT("hosted", "PROVIDER:ID",                                                       \
                prefix                                                                         \
                "identifier of a model that runs at a provider; DIR or --root then gives "     \
                "its prompts and settings, if the version has any"),                           \
        OPTION_FLAG("any-prompt", prefix                                                       \
                    "accept the model of --hosted with any approved prompts and settings, "    \
                    "without comparing them")
#define QUESTION_STRICT(prefix)                                                                \
    OPTION_FLAG("strict", prefix "answer no if there is any warning")

#define QUESTION_VERBOSE(prefix)                                                               \
    OPTION_FLAG(                                                                               \
        "verbose", prefix                                                                      \
        "also print hashes, inputs, the approval's record, and the proof's time and policy")

#endif
