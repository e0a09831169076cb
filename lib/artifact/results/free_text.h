/* free_text - Tests that tell the names in a result file from the text of its samples, which
 * must stay out of the log. docs/reference/result-files.md, "Free text", has the rules.
 *
 * A name is *declared* if the file's format says that it is one, and is otherwise *guessed*. A
 * declared name passes unless it looks like text. A guessed one passes only if it looks like a
 * name. Nothing here allocates. Thread-safe: no shared state. */
#ifndef RESULTS_FREE_TEXT_H
#define RESULTS_FREE_TEXT_H

#include <stdbool.h>

/* Does a name of any kind contain a sentence or an e-mail address? */
bool free_text_in_name(const char *name);

/* These return whether a guessed name may be a sample's text, or identify a person. */

/* `title` is that of the label's column, and may be "". */
bool free_text_in_guessed_label(const char *title, const char *label);
/* The parts of the name that the user has typed in `select` pass. It may be NULL. */
bool free_text_in_guessed_metric(const char *name, const char *select);
bool free_text_in_guessed_suite(const char *name);

#endif
