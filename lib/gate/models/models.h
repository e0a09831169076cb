/* models - Keeps a checked copy of a model store that has only the models that may run.
 *
 *   models.c        decides each model, and publishes or withdraws it, on the caller's thread
 *   files.c         follows the source, and copies files, on a thread of its own
 *   identities.c    finds the questions about a model, and combines their answers
 *   bases.c         finds, hashes and follows the bases of adapters
 *   served.c        finds the earlier version of a model in the copy
 *   tracker.c       asks the nodes, on further threads
 *
 * A turn touches neither the source nor a node, so nothing that hangs there delays a removal.
 * docs/reference/model-stores.md specifies the behaviour.
 *
 * One thread may call these functions. The others never end, so the process must end with
 * _exit(). */
#ifndef MODELS_MODELS_H
#define MODELS_MODELS_H

#include "gate/check/gate.h"
#include "gate/models/checked_copy.h"
#include "gate/models/tracker.h"

/* All that the fields point to is borrowed for the life of the process. */
struct models_options {
    struct model_source source;
    struct checked_copy copy; /* open */
    struct tracker_options tracker;
    struct tally_question question; /* without a manifest root */
    struct tally_gate_files base;   /* behind its `base_root` */
    /* If the command loads that base by a name that can move: the name, and where it led. */
    const char *base_name, *base_path;
    bool waives_base;                     /* an adapter needs no checked base */
    const struct gate_withheld *withheld; /* why no model may get a yes, or NULL */
};

/* A name in the store. While its source is being replaced, this is the model in the copy. */
struct store_model {
    const char *name;
    struct tally_hash root; /* or zeros */
    struct tally_assessment assessment;
    enum tally_action action; /* TALLY_ACTION_BLOCK unless it is in the copy */
    bool had_yes;             /* since it was added to the copy */
    bool is_faulty;           /* its files cannot be read or copied */
    bool lacks_base;          /* its base cannot be found or read, or has changed */
};

/* The store after a turn. It is valid until the next one. */
struct models_view {
    const struct store_model *models;
    size_t count;
    bool added, removed; /* in this turn; a replacement is both */
    bool busy;           /* a model waits for its first check or for its copy */
    bool started;        /* no model of the first listing does */
    bool has_bases;      /* a model needs a base, which the server may also serve alone */
    /* The folder of the base of the models in the copy. NULL: none has one; "": they differ. */
    const char *base;
    /* The last time that a model in the copy got another base, on the monotonic clock; or 0. */
    uint64_t base_changed_ms;
};

struct model_store;

/* The process stops if a thread cannot be started. */
struct model_store *models_open(const struct models_options *options);
/* Brings the copy up to date with the answers and the mode, and logs each change. Errors:
 * TALLY_E_IO if a model could not be removed, so that the server must be stopped. */
TALLY_NODISCARD enum tally_err models_turn(struct model_store *store,
                                           enum tally_enforcement mode,
                                           struct models_view *ret_view,
                                           struct tally_diag *diag);
/* Removes all models from the copy, as far as it can, and leaves their blobs for the next
 * start. No other function may be called afterwards. */
void models_close(struct model_store *store);

#endif
