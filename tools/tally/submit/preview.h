/* preview - Prints the result of a dry run: the decision and the effects. */
#ifndef SUBMIT_PREVIEW_H
#define SUBMIT_PREVIEW_H

#include <tally/client.h>

#include "base/arena.h"
#include "formats/event/event.h"
#include "output/output.h"

struct json_t;

/* All members are borrowed. */
struct preview {
    struct tally_client *client; /* from which the names of a policy's rules are fetched */
    struct arena *arena;
    const struct event *event;
    const struct tally_ask_result *result;
};

/* Returns an object of effects_json(). The effects that an event had when it was recorded
 * earlier are unknown. NULL: out of memory. */
struct json_t *preview_effects(const struct tally_ask_result *result);
/* Returns the members of a command's JSON that describe the dry run. NULL: out of memory. */
struct json_t *preview_json(const struct preview *preview);
/* Prints the same as text. Errors, not reported: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err preview_print(struct output *output,
                                             const struct preview *preview);
/* Returns the result of a command with --dry-run, which is OUTPUT_DONE or else TALLY_E_DENIED.
 * It reports a denial with its remedies. */
TALLY_NODISCARD enum tally_err preview_status(struct output *output,
                                              const struct preview *preview);

#endif
