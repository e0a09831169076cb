/* diff_print - Writes a diff (diff.h) as text for a terminal.
 *
 * Every character that a terminal would hide or act on is written as a marker such as <U+202E>.
 * Each line of a file follows a "|", and long lines are wrapped here, so that a file cannot
 * imitate the program's own lines. One thread. */
#ifndef DIFF_DIFF_PRINT_H
#define DIFF_DIFF_PRINT_H

#include <stdbool.h>

struct json_t;
struct output;

enum diff_form {
    DIFF_REVIEW, /* cut long parts, and name the command that shows them */
    DIFF_FOLDED, /* the same, and only count tensors, null settings and further inputs */
    DIFF_WHOLE,
    DIFF_LINES, /* the same, but show JSON files by line */
};

/* Returns a few texts that state how the weights, the identifier and the files differ. They
 * contain nothing from a document. json_decref() the list. */
struct json_t *diff_summary(const struct json_t *diff);
/* Returns the one of them that compares what prompts run on, or NULL. */
struct json_t *diff_source_summary(const struct json_t *diff);
/* Prints the summary, the tensors, and each file that differs. Without an earlier version, the
 * files come first, and the tensors are only counted unless the output is verbose. */
void diff_print(struct output *output, const struct json_t *diff, enum diff_form form);
/* Prints the members `inputs` and `training`. */
void diff_print_origins(struct output *output, const struct json_t *diff, enum diff_form form);
/* Describes an item of `inputs`, as in "no longer trained on dataset/d"; NULL if it is kept. */
struct json_t *diff_input_change(const struct json_t *input);
/* Does diff_print_origins() print this description? `diff` may be NULL. */
bool diff_prints_change(const struct json_t *diff, const struct json_t *change);

#endif
