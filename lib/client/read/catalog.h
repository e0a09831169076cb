/* catalog - Lists models and versions with their state in each environment, as JSON.
 *
 * docs/reference/check.md defines the members. The lists are unverified responses. Whether a
 * version may run is always a node's answer, and is never derived from records. One thread. */
#ifndef READ_CATALOG_H
#define READ_CATALOG_H

#include "client/read/cluster.h"

struct json_t;

/* Reads {verified, environments, models, versions} about the model or the version `subject`. If
 * that is NULL, it reads all models, and leaves out `versions`. `environment` is the name of
 * the only one to list, or NULL. `with_serving` takes as long as `tally status`. Release the
 * result with json_decref(). Errors: TALLY_E_NOT_FOUND, TALLY_E_NO_MEMORY, the client's. */
TALLY_NODISCARD enum tally_err catalog_read(struct cluster cluster, const char *subject,
                                            const char *environment, bool with_serving,
                                            struct json_t **ret_list, struct tally_diag *diag);
/* Adds only `request` and `rejection` to `states`, which has an object for each environment of
 * interest. Errors: as above. */
TALLY_NODISCARD enum tally_err catalog_add_reviews(struct cluster cluster, const char *version,
                                                   struct json_t *states,
                                                   struct tally_diag *diag);
/* Sets the `state`, `may_run` and `why` of a version in one environment. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err catalog_put_answer(struct json_t *state,
                                                  const struct tally_answer *answer);

/* The arguments of "%.*s%s" that print the subject of a version as MODEL/VERSION. */
#define CATALOG_SHORT(version)                                                                 \
    (int)strcspn((version) + strlen("model/"), "/"), (version) + strlen("model/"),             \
        strrchr((version), '/')

#endif
