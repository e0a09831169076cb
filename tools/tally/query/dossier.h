/* dossier - Collects, as JSON, the facts about a version that an approver needs.
 *
 * The facts are unverified responses of a node. One thread. */
#ifndef QUERY_DOSSIER_H
#define QUERY_DOSSIER_H

#include <tally/client.h>
#include <tally/err.h>

#include "base/arena.h"

struct event;
struct json_t;

/* {version, registered_by, registered, event, manifest_root, kind, pickle, config, base
 * {subject, state}, data and sources [{subject, state}], rejections [{by, time, event, cause}],
 * results and other_results [{kind, suite, result, by, time, event, metrics, version, and the
 * fields of struct tally_version_result}], results_omitted, authors, licences}; what is absent
 * is left out. `results` has one result for each kind and suite, judged for `environment`,
 * which may be NULL. `data` and `sources` include inherited inputs, and `sources` the other
 * bases of those. json_decref() it. Errors: of the client, TALLY_E_NOT_FOUND,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err dossier_read(struct tally_client *client, const char *version,
                                            const char *environment, struct arena *arena,
                                            struct json_t **ret_dossier,
                                            struct tally_diag *diag);
/* Return a text or enum field of a payload, the latter in lower case; NULL if it is absent. */
const char *dossier_word(const struct event *event, const char *field, struct arena *arena);
/* Return whether a list of data sets or sources contains this subject. */
bool dossier_has_input(const struct json_t *list, const char *subject);
/* Return the differences from another version as a list of texts, such as "rank: 8 -> 16". */
struct json_t *dossier_compare(const struct json_t *dossier, const struct json_t *other);
/* Find the other version of the same model that is in use in an environment: the one that is
 * live at an endpoint there, or else the last approved one that may run. *ret_active is
 * {version, endpoint}, or NULL if there is none. Errors: as history_read. */
TALLY_NODISCARD enum tally_err dossier_active(struct tally_client *client, const char *version,
                                              const char *environment, struct arena *arena,
                                              struct json_t **ret_active,
                                              struct tally_diag *diag);

#endif
