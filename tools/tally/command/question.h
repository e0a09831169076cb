/* question - the question of 'tally check' and 'tally verify --environment', from the command
 * line, together with the folders that it is about. Errors are reported through cli_fail. */
#ifndef COMMAND_QUESTION_H
#define COMMAND_QUESTION_H

#include <tally/eligibility.h>
#include <tally/manifest.h>

#include "base/limits.h"
#include "cli/cli.h"

/* An artifact that was named by its folder or by its manifest root. */
struct question_artifact {
    const char *directory;          /* NULL: only manifest.root is set */
    struct tally_manifest manifest; /* the question points to its root */
};

/* It points into itself, so it must not be copied. */
struct question {
    struct tally_question asked;
    struct question_artifact artifact, base;
    char environment[LIMIT_SUBJECT_SIZE + 1], endpoint[LIMIT_SUBJECT_SIZE + 1];
    char model[LIMIT_SUBJECT_SIZE + 1], version[LIMIT_SUBJECT_SIZE + 1];
};

/* Take the options, and read `directory` (NULL: none) and the folder of --base. Free the
 * question after an error too. Errors: TALLY_E_INVALID, and those of folder_read(). */
TALLY_NODISCARD enum tally_err question_read(struct cli *cli, const char *directory,
                                             struct question *ret_question);
void question_free(struct question *question);

/* Asks the question again. True: this answer replaces the earlier one. */
typedef bool question_retry(void *context);
/* The first release counted the files that other programs leave in a folder. If the folder has
 * such files, call `retry` with them included, and keep them included if it returns true. */
void question_with_leftovers(struct question_artifact *artifact, question_retry *retry,
                             void *context);

/* Is the answer a no because the question names another base? */
bool question_has_other_base(const struct tally_answer *answer);

#define QUESTION_BASE(prefix)                                                                  \
    {                                                                                          \
        .name = "base", .type = CLI_TEXT, .argument = "DIR|ROOT",                              \
        .text = prefix "directory or manifest root of the base model; the answer is no "       \
                       "unless it is the approved base"                                        \
    }
#define QUESTION_STRICT(prefix)                                                                \
    {                                                                                          \
        .name = "strict", .type = CLI_FLAG, .text = prefix "answer no if there is any warning" \
    }

#endif
