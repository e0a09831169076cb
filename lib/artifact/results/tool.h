/* tool - The parsers for MTEB, lighteval, promptfoo, garak, scikit-learn and the Trainer, and
 * the helpers that they share. Internal to lib/artifact/results; errors are as in reader.h. */
#ifndef RESULTS_TOOL_H
#define RESULTS_TOOL_H

#include "artifact/results/reader.h"

/* ---- tool.c ---- */

/* Parse a JSON document with the parser of its tool. Returns false if it has none. */
bool tool_read_json(struct reader *reader, struct elements document);

/* Declare that the file is this tool's. `version` may be "". */
void tool_begin(struct reader *reader, const char *name, const char *version);
/* Return the value of a number's text; NaN unless it is finite. */
double tool_real(const char *written);
/* tool_real() of a member; NaN if it is absent. */
double tool_member(struct reader *reader, struct elements object, const char *key);
/* Return a whole number from 0 to 2^53 as it is, and 0 for any other value. */
uint64_t tool_count(double value);
/* Return a text that reader_add() reads as the shortest number that is this double. */
const char *tool_number(struct reader *reader, double value);
bool tool_ends(const char *text, const char *end);
/* Return `name`, or "" if it may be an address or a command, which can contain credentials. */
const char *tool_public_name(const char *name);
/* Return a reader for one record of a long file, whose memory the next call reuses. *scratch
 * is NULL at first, and the caller closes it. Pass the result to tool_end_record(). */
struct reader tool_begin_record(struct reader *reader, struct arena **scratch);
void tool_end_record(struct reader *reader, const struct reader *record);

/* ---- one file for each tool. Each returns false for a file of another format. ---- */

bool mteb_read(struct reader *reader, struct elements document);
bool lighteval_read(struct reader *reader, struct elements document);
bool promptfoo_read(struct reader *reader, struct elements document);
bool trainer_read(struct reader *reader, struct elements document);
bool garak_read(struct reader *reader, struct bytes text);
bool sklearn_read_json(struct reader *reader, struct elements document);
bool sklearn_read_table(struct reader *reader, const struct table *table);
/* `text` ends with a NUL. */
bool sklearn_read_text(struct reader *reader, struct bytes text);

#endif
