/* preview - Prints the dry run of an event, and the warnings about it. One thread. */
#ifndef SUBMIT_PREVIEW_H
#define SUBMIT_PREVIEW_H

#include <tally/client.h>

#include "base/arena.h"
#include "formats/event/event.h"
#include "output/output.h"

struct json_t;

/* Prints the texts of concerns_now() for a vote or a promotion, and otherwise those of
 * warnings_of_event(), as notes. Returns their list, which the caller releases. NULL: another
 * event without warnings, or out of memory. If `failure` says why no node responds, none is
 * asked. */
struct json_t *submit_warn(struct output *output, struct tally_client *client,
                           const struct event *event, const char *documents,
                           struct documents_client *remote, const char *failure);

/* Its two halves. `foreseen` is the event's dry run, or NULL. */
struct json_t *preview_warnings(struct tally_client *client, const struct event *event,
                                const struct tally_ask_result *foreseen, const char *documents,
                                struct documents_client *remote, const char *failure);
void preview_print_warnings(struct output *output, struct json_t *warnings);
/* Do the printed effects report the no that this remark announces? If so, omit it. */
bool preview_effects_say(const struct output *output, const struct tally_ask_result *result,
                         size_t remark);
/* Tells a voter before signing if the server's documents could not be read. `remote` may be
 * NULL. */
void preview_warn_of_documents(struct output *output, const struct event *event,
                               struct documents_client *remote);

/* Returns a new object of effects_json(). The effects that an event had when it was recorded
 * earlier are unknown. NULL: out of memory. */
struct json_t *preview_effects(const struct tally_ask_result *result);
/* Returns a new list of the remarks, or NULL if there are none. */
struct json_t *preview_notes(const struct tally_ask_result *result);

/* All members are borrowed. */
struct preview {
    struct tally_client *client; /* from which the names of a policy's rules are fetched */
    struct arena *arena;
    const struct event *event;
    const struct tally_ask_result *result;
};

/* Prints why the event would be denied. */
void preview_explain(struct output *output, const struct preview *preview);
/* Returns the members of a command's JSON that describe the dry run. NULL: out of memory. */
struct json_t *preview_json(const struct preview *preview);
/* Prints the same as text. Errors, not reported: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err preview_print(struct output *output,
                                             const struct preview *preview);
/* Returns the result of a command with --dry-run, which is OUTPUT_DONE or else TALLY_E_DENIED.
 * The caller has explained a denial with denial_tell(). */
TALLY_NODISCARD enum tally_err preview_status(struct output *output,
                                              const struct preview *preview);

#endif
