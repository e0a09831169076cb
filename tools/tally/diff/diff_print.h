/* diff_print - Writes a diff (diff.h) as text for a terminal.
 *
 * Every character that a terminal would hide or act on is written as a marker such as <U+202E>.
 * Each line of a file follows a "|", and long lines are wrapped here, so that a file cannot
 * imitate the program's own lines. One thread. */
#ifndef DIFF_DIFF_PRINT_H
#define DIFF_DIFF_PRINT_H

#include <stdio.h>

struct json_t;

enum diff_form {
    DIFF_REVIEW, /* cut long parts, and name the command that shows them */
    DIFF_WHOLE,
    DIFF_LINES, /* the same, but show JSON files by line */
};

/* Returns a few texts that state how the weights, the identifier and the files differ. They
 * contain nothing from a document. json_decref() the list. */
struct json_t *diff_summary(const struct json_t *diff);
/* Returns the one of them that compares what prompts run on, or NULL. */
struct json_t *diff_source_summary(const struct json_t *diff);
/* Prints the summary, the tensors, and each file that differs. */
void diff_print(FILE *out, const struct json_t *diff, enum diff_form form);

#endif
