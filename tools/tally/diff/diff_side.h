/* diff_side - One version of a diff, and the functions that compare two of them.
 *
 * It is private to diff*.c. diff.h describes the results, which the caller releases with
 * json_decref(). A function returns NULL without memory. One thread. */
#ifndef DIFF_DIFF_SIDE_H
#define DIFF_DIFF_SIDE_H

#include "client/build/register/contents.h"
#include "formats/event/event.h"

/* The side before a first version is zeros, apart from its name. */
struct diff_side {
    const char *name; /* "from" or "to" */
    const struct json_t *dossier;
    const struct event *registered;
    const struct event_artifact *artifact;
    const char *hosted; /* its identifier, or NULL */
    bool is_prompts;
    const struct event *runs_on; /* of prompts: the registration of the weights, or NULL */
    struct erasure_index erasures;
    struct contents *contents;
    bool restricted;
    enum content_state files_state, tensors_state;
    struct tally_manifest manifest; /* only its files */
    struct content_tensors tensors;
};

/* Returns {state: "unknown", reason, side} for a part of this side that has this state. */
struct json_t *diff_unknown(const struct diff_side *side, enum content_state state);
/* Returns the side's tensor file with this path, or NULL. */
const struct content_tensor_file *diff_tensor_file(const struct diff_side *side,
                                                   const char *path);

struct json_t *diff_files(const struct diff_side *from, const struct diff_side *to);
/* `files` is the result of diff_files(). */
struct json_t *diff_weights(const struct diff_side *from, const struct diff_side *to,
                            const struct json_t *files);

#endif
