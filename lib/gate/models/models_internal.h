/* models_internal - The state that the turns of a store share with its thread for files. */
#ifndef MODELS_MODELS_INTERNAL_H
#define MODELS_MODELS_INTERNAL_H

#include <pthread.h>

#include "gate/models/models.h"

enum { IDENTITIES_MAX = 16 };

/* A manifest root under which the ledger may know a model. */
struct identity {
    struct tally_hash root;
    struct followed *followed;
    bool has_leftovers; /* as in a root of release 0.1.0; only the last identity can */
    const char *base;   /* of prompts, from served_describe_base(); or NULL */
};

enum model_age {
    MODEL_CURRENT,  /* the source has these files */
    MODEL_OUTDATED, /* it has others under this name, which are another model */
    MODEL_DELETED,
};

enum model_copy { MODEL_ABSENT, MODEL_ASSEMBLED, MODEL_PUBLISHED };

/* One state of the files under a name. A name has at most one current and one published
 * model.
 *
 * One model of a name can be the subject of its note (served.h). If that model is
 * outdated and not in the copy, a *restored* model takes its place, whose files are the copy's.
 * That one is published while the current one may not be, and ends with a lasting no. */
struct model {
    /* These do not change once the model is listed, apart from the stamp. */
    struct region *region; /* owns this structure */
    uint64_t number;
    bool is_initial; /* it is from the first listing */
    bool is_restored;
    struct source_entry entry;
    struct source_files files;

    /* The thread for files writes these, under the lock. */
    struct model *next;
    enum model_age source;
    struct identity identities[IDENTITIES_MAX];
    size_t identities_count;
    struct model_base *base;  /* of the identities (bases.h); NULL for Ollama, or without one */
    uint64_t base_changed_ms; /* of the last base that it has lost, or 0 */

    /* Only the thread for files uses these. */
    struct tally_gate_files *noted_bases;
    size_t noted_bases_count;

    /* Turns write these, under the lock. */
    bool wanted;  /* it belongs in the copy */
    bool refused; /* it is blocked by a no after which its blobs are not worth keeping */
    bool had_yes;
    char logged[640]; /* identifies its last line in the log */

    /* Both write these, under the lock. */
    enum model_copy copy;
    bool is_noted;
    enum tally_err fault; /* why it cannot be read or copied */
    struct tally_diag fault_why;
    uint64_t retry_ms; /* after a fault, on the monotonic clock */
};

struct model_store {
    struct models_options options;
    struct tracker *tracker;
    struct region *view;           /* belongs to the turns */
    struct model_base *given_base; /* of --base, or NULL; belongs to the thread for files */

    pthread_mutex_t lock;   /* guards the rest; only names in the copy change under it */
    pthread_cond_t changed; /* `has_work` was set */
    struct model *models;
    bool listed;               /* all models of the first listing are among them */
    bool has_work, is_tidying; /* the thread for files */
};

enum { STORE_RETRY_MS = 60 * 1000 }; /* after an error of a file system */

/* The pthread function of the thread for files. Its argument is the store. */
void *models_run_files(void *context);

/* Begins to follow each identity of the model that is not followed yet. Only the thread for
 * files may call it, without the lock. */
void identities_add(struct model_store *store, struct model *model);
/* Gives a model that is not in the copy a new base and new identities, if its base is stale.
 * It is called like identities_add(). */
void identities_renew_base(struct model_store *store, struct model *model);
/* Returns the one of these answers that decides. `is_published`: the model is in the copy. */
const struct known *identities_decide(const struct known *answers, size_t count,
                                      bool is_published);
/* Returns `old`, the answer about a folder with its leftovers, if it replaces `usual`. */
const struct known *identities_fall_back(const struct known *usual, const struct known *old);

#endif
