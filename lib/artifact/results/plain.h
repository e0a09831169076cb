/* plain - What the parsers of plain JSON and of tables share. Unlike a tool's file, such a file
 * does not define what its numbers mean. Internal to lib/artifact/results. One thread. */
#ifndef RESULTS_PLAIN_H
#define RESULTS_PLAIN_H

#include "artifact/results/reader.h"

/* ---- plain_json.c ---- */

/* Return whether a document has the member "metrics" of Tally's own form. */
bool plain_has_form(struct elements document);
/* Return why the members of a document show an incomplete run, or NULL. */
const char *plain_why_incomplete(struct reader *reader, struct elements document);

/* ---- plain_names.c ---- */

bool plain_is_count(const char *name);   /* of samples */
bool plain_is_setting(const char *name); /* of the run, such as the seed */
/* Parse a whole number from 0 on, which may be written as "12.0". */
bool plain_whole_number(const char *written, uint64_t *ret_number);
/* Return why a member or a column with this value shows an incomplete run, or NULL. A JSON
 * Boolean is the text "true" or "false". */
const char *plain_sign(struct reader *reader, const char *name, const char *value);
/* Lower the task's number of samples to `count`. A count of 0 makes the task incomplete. */
void plain_count(struct results_task *task, uint64_t count);
/* Set the measured model, unless the text could contain arguments or credentials. */
void plain_model(struct reader *reader, const char *model);
/* Take sample counts, limits and settings from the names of all metrics. */
void plain_interpret(struct reader *reader);

/* ---- plain_paths.c ---- */

/* Add the numbers of an object under `prefix`, joining the keys of nested objects with "/".
 * Text that is no number is an error if the object is known to hold only metrics (`strict`). */
void paths_add_members(struct reader *reader, const char *suite, struct elements object,
                       const char *prefix, const char *group, bool strict);

/* ---- narrow.c ---- */

/* Remove "NAME=" from the beginning of a selector. Returns the name, or NULL if it has none. */
const char *selector_name(struct reader *reader, const char **at);

#endif
