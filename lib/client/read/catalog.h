/* catalog - A list of models and versions, with their state in each environment.
 *
 * It consists of unverified responses, and lives in the caller's arena. Whether a version may
 * run is always a node's answer, and is never derived from records. catalog_json.h makes the
 * released JSON. One thread. */
#ifndef READ_CATALOG_H
#define READ_CATALOG_H

#include "base/map.h"
#include "client/read/cluster.h"
#include "formats/event/observed_claim.h"

/* A list of names or subjects. */
struct catalog_names {
    const char **items;
    size_t count;
};

/* An endpoint or an alias at which a version serves. */
struct catalog_serving {
    enum tally_serving_how how;
    const char *at; /* the subject of the endpoint, or the name of the alias */
    bool may_run;   /* the artifact may run there, if only as another version */
    uint64_t index; /* of the record that put it into this state */
    /* These are "" and zeros unless it is an observation. */
    const char *replica;
    struct observed_claim claim;
    struct confirmation confirmation;
};

/* A request for approval. */
struct catalog_request {
    uint32_t approvals_missing; /* the votes that it lacks */
    bool is_unmet;              /* some requirement of the policy is not met */
    const char *stuck;          /* why it can never be completed; NULL if it can be */
};

/* The newest rejection since the version was last approved in the environment. */
struct catalog_rejection {
    const char *by;    /* principal/<id> */
    const char *cause; /* the word that the event states, or NULL */
};

/* The state of a version in one environment. */
struct catalog_state {
    const char *environment; /* its name */
    /* "approved", "requested", "rejected" or the reason of a no; NULL without an answer. */
    const char *word;
    bool may_run;    /* the answer is a yes */
    const char *why; /* the text of the answer */
    struct tally_cause cause;
    struct catalog_serving *serving;
    size_t serving_count;
    bool has_request, has_rejection;
    struct catalog_request request;
    struct catalog_rejection rejection;
};

struct catalog_version {
    const char *subject;
    struct tally_hash manifest_root;
    uint64_t registered_ms;
    struct catalog_state *states; /* one for each environment of the catalog, in its order */
    size_t states_count;
    bool is_hidden; /* lists leave it out: it is retracted, and need not be stopped anywhere */
};

/* The listed versions of a model in one environment, the oldest first. */
struct catalog_summary {
    struct catalog_names approved;  /* those that may run */
    struct catalog_names must_stop; /* those that serve although they may not run */
};

struct catalog_model {
    const char *subject;
    const char *owner; /* principal/<id> */
    const char *tier;  /* the word for its risk tier */
    bool is_archived;
    size_t versions_count;             /* of the catalog's versions that are not hidden */
    struct catalog_summary *summaries; /* one for each environment of the catalog */
};

struct catalog {
    struct catalog_names environments;       /* their names, the oldest first */
    MAP_OF(struct catalog_model) models;     /* by subject, the oldest first */
    MAP_OF(struct catalog_version) versions; /* likewise */
    bool of_all_models; /* the versions then have only what the summaries need */
};

struct catalog_query {
    const char *subject;     /* a model or a version; NULL: all models */
    const char *environment; /* the name of the only one to list; NULL: all */
    bool with_serving;       /* this takes as long as `tally status` */
};

/* Read a catalog. On success, it has the query's subject and the model of that. After an error,
 * it has what was read so far. Errors: TALLY_E_NOT_FOUND, TALLY_E_NO_MEMORY, the client's. */
TALLY_NODISCARD enum tally_err catalog_read(struct cluster cluster,
                                            const struct catalog_query *query,
                                            struct arena *arena, struct catalog *ret_catalog,
                                            struct tally_diag *diag);
/* Fill only the request and the rejection in the states of a version, whose `subject` and
 * environments the caller has set. Errors: TALLY_E_NO_MEMORY, those of the client. */
TALLY_NODISCARD enum tally_err catalog_add_reviews(struct cluster cluster,
                                                   const struct catalog_version *version,
                                                   struct arena *arena,
                                                   struct tally_diag *diag);
/* Set `word`, `may_run` and `why` from an answer. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err catalog_put_answer(struct catalog_state *state,
                                                  const struct tally_answer *answer,
                                                  struct arena *arena);
/* Is there a request that can still be completed? */
bool catalog_has_open_request(const struct catalog_state *state);
/* Return "active" or "archived". */
const char *catalog_model_state(const struct catalog_model *model);

/* The arguments of "%.*s%s" that print the subject of a version as MODEL/VERSION. */
#define CATALOG_SHORT(version)                                                                 \
    (int)strcspn((version) + strlen("model/"), "/"), (version) + strlen("model/"),             \
        strrchr((version), '/')

#endif
