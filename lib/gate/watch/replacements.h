/* replacements - Notices that the files of a running gate have changed, and checks the new
 * ones, on its own thread and its own connections.
 *
 * A model server may have loaded any content that its folder has had. A gate therefore keeps
 * following its earlier answers, and adds that of each replacement. One thread at a time may
 * call these functions. */
#ifndef WATCH_REPLACEMENTS_H
#define WATCH_REPLACEMENTS_H

#include <tally/hosted.h>

#include "artifact/changes.h"
#include "gate/check/gate.h"
#include "gate/watch/watch.h"

enum { REPLACEMENTS_MAX = 8 }; /* the contents that one gate follows, including the first */

/* The artifact or the base. A zeroed one is not followed. */
struct replacements_folder {
    /* The path or the hub id under which a model server may load it. */
    const char *name;
    struct changes_origin origin;
};

/* replacements_open() copies everything. */
struct replacements_options {
    struct tally_watch_options watch; /* the files of its gate are not used */
    const struct tally_question *question;
    struct replacements_folder artifact, base;
    unsigned waivers;      /* of tally/loaded.h */
    uint32_t proof_age_ms; /* as in a gate's result */
    const char *base_name; /* in the adapter's configuration, if that chose the base; or NULL */
};

/* The outcome for new files. Its taker may take over `result` and `watch`. */
struct replacement {
    struct tally_diag what; /* says which folder has changed */
    bool was_read;          /* the new files could be hashed */
    struct tally_assessment assessment;
    struct tally_gate_result *result; /* NULL without an answer */
    struct watch *watch;              /* follows a yes; otherwise NULL */
    /* What a later check needs. Without `can_repeat`, none can give a yes. */
    bool can_repeat;
    struct tally_question question;
    struct tally_gate_files artifact, base;

    /* The other fields are private. */
    struct arena *arena;
    struct tally_manifest manifests[2];
    struct tally_hosted hosted;
};

struct replacements;

/* Sets NULL if there is no folder to follow. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err replacements_open(const struct replacements_options *options,
                                                 struct replacements **ret_replacements,
                                                 struct tally_diag *diag);
/* Returns the oldest replacement that has not been taken, or NULL. It does not wait. NULL is
 * accepted. */
struct replacement *replacements_take(struct replacements *all);
/* Returns false if the thread is still reading files or waiting for a node. It then frees
 * everything when it ends. NULL is accepted. */
bool replacements_close(struct replacements *all);

/* Has the folder only returned to the files of this question? */
bool replacement_is_of(const struct replacement *replacement,
                       const struct tally_question *question);
/* Turns a replacement that exceeds REPLACEMENTS_MAX into a failure. */
void replacement_refuse(struct replacement *replacement);
/* NULL is accepted. */
void replacement_free(struct replacement *replacement);

#endif
