/* request_licences - Lists the licences of a version's inputs, for 'tally pending'. */
#ifndef REVIEW_REQUEST_LICENCES_H
#define REVIEW_REQUEST_LICENCES_H

#include <tally/client.h>

struct output;
struct json_t;

/* Add "licences" to a dossier: [{input, licence, stated_by}], where the last two are absent if
 * no licence is recorded. The list is empty if the node is too old. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err request_licences_add(const struct tally_approvals_result *result,
                                                    struct json_t *dossier);
/* Print one line for each of them. */
void request_licences_print(struct output *output, const struct json_t *dossier);

#endif
