/* dossier_print - Prints a dossier (dossier.h) as lines of `tally pending` and `tally show`.
 * One thread. */
#ifndef REVIEW_DOSSIER_PRINT_H
#define REVIEW_DOSSIER_PRINT_H

#include <stdbool.h>

struct json_t;
struct output;

/* Print the `documents` of a request or a result. The label includes its padding. */
void dossier_print_documents(struct output *output, const char *label,
                             const struct json_t *owner);
/* Print the artifact, its authors and its inputs. */
void dossier_print_origin(struct output *output, const struct json_t *facts);
/* With `has_table`, the metrics of the deciding results are left to the page's table. */
void dossier_print_results(struct output *output, const struct json_t *facts, bool has_table);
/* Print the runs, and the setbacks other than the version's own rejections. */
void dossier_print_history(struct output *output, const struct json_t *facts);

#endif
