/* dossier - what there is to know of a version before one approves it, as JSON.
 *
 * A node's word; for people who judge. One thread. */
#ifndef REPORT_DOSSIER_H
#define REPORT_DOSSIER_H

#include <tally/client.h>
#include <tally/err.h>

#include "base/arena.h"

struct json_t;

/* {version, registered_by, registered, event, manifest_root, kind, pickle, config, base
 * {subject, state}, data and sources [{subject, state}], rejections [{by, time, event, cause}],
 * results [{kind, suite, result, by, time, event, metrics}]}; what is absent is left out.
 * json_decref() it. Errors: of the client, TALLY_E_NOT_FOUND, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err dossier_read(struct tally_client *client, const char *version,
                                            struct arena *arena, struct json_t **ret_dossier,
                                            struct tally_diag *diag);
/* Does a list of data or sources have this subject? */
bool dossier_has_input(const struct json_t *list, const char *subject);
/* What is different from another version, as a list of texts: "rank: 8 -> 16". */
struct json_t *dossier_compare(const struct json_t *dossier, const struct json_t *other);
/* The version of the same model that is in use in an environment: live at an endpoint there,
 * else the one that was approved last; this version itself does not count. {version, endpoint},
 * or NULL in *ret_active when there is none. Errors: as history_read. */
TALLY_NODISCARD enum tally_err dossier_active(struct tally_client *client, const char *version,
                                              const char *environment, struct arena *arena,
                                              struct json_t **ret_active,
                                              struct tally_diag *diag);

#endif
