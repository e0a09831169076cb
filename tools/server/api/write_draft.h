/* write_draft - Builds the event of a request with a confined workflow
 * (client/workflow/remote.h), and evaluates it in a dry run. Nothing is signed or sent. One
 * thread. */
#ifndef API_WRITE_DRAFT_H
#define API_WRITE_DRAFT_H

#include "client/documents/documents_client.h"
#include "client/workflow/warnings.h"
#include "server/api/write_request.h"

struct write_draft {
    /* Set by the caller, which zeroes the other members. */
    const struct documents *store;     /* or NULL */
    struct documents_client documents; /* for workflow_warn_of_store() */
    struct call *call;    /* has the client and the arena, and receives the errors */
    struct json_t *notes; /* an array that receives notes, and errors too long for a diag */
    bool skip_effects;    /* the dry run only decides */

    struct documents limited;               /* `store`, with the time limit of a stop */
    struct event event;                     /* in the arena */
    const struct tally_ask_result *dry_run; /* or NULL */
    uint64_t found;                         /* the index of `event` if "once" found it, or 0 */
    bool asked;                             /* a dry run was tried */
    bool unstored;                          /* a stop lacks its documents */
    struct json_t *companions;              /* of a sidecar; the call keeps them; or NULL */

    /* Private. */
    struct command_remote remote;
    struct command_context context;
    struct workflow_run run;
};

/* Sets draft->event. Errors: those of workflow_make() and draft_encode(). */
TALLY_NODISCARD enum tally_err write_draft_make(struct write_draft *draft,
                                                const struct write_request *request);
/* Sets draft->dry_run. Errors: those of tally_client_ask(). */
TALLY_NODISCARD enum tally_err write_draft_ask(struct write_draft *draft);
/* The same before an event is signed. A stop goes on without its effects, or else without a dry
 * run, after a failure that says nothing about the event. */
TALLY_NODISCARD enum tally_err write_draft_consult(struct write_draft *draft);
/* Adds the warnings for an event that the caller has built to the notes, in place of the three
 * functions above. Errors: those of warnings_tell(). */
TALLY_NODISCARD enum tally_err write_draft_warn(struct write_draft *draft,
                                                const struct warnings_query *query,
                                                struct warnings_objection *ret_objection);
/* Stores the documents that the event commits to, unless a denial is expected. With `later`, it
 * only checks that this is possible. A stop goes on without them, and sets `unstored`. Errors:
 * TALLY_E_INVALID (there is no writable store), TALLY_E_IO, and those of uploads_admit(). */
TALLY_NODISCARD enum tally_err write_draft_store(struct write_draft *draft, bool later);
/* Returns a new array with the kind, the hash and the salt of each of those commitments. */
struct json_t *write_draft_salts(const struct write_draft *draft);
/* Releases the draft and its `notes`, also after an error. */
void write_draft_end(struct write_draft *draft);

/* ---- the member `effects` of a response ------------------------------------------------ */

/* Effects describe what is serving, so only a route with the access level of /v1/status may
 * return them. The next two return a new value. The process stops if memory runs out. */

/* Returns the effects that a dry run predicts. They are unknown without a dry run (NULL), and
 * for an event that is already recorded. `follows` says that earlier events of the same batch
 * were not applied in the dry run, which makes its effects incomplete. */
struct json_t *write_effects_expected(const struct tally_ask_result *dry_run, bool follows);
/* Returns the effects that an event has if the ledger allows it. They are also unknown if the
 * dry run has denied it. */
struct json_t *write_effects_if_allowed(const struct tally_ask_result *dry_run, bool follows);

/* Does a dry run of each event of a batch, and returns an array of write_effects_if_allowed().
 * The effects must not prevent a write, so they are unknown after a failure or a time limit.
 * They are also unknown if the request has `skip_effects`. The call keeps the array. */
struct json_t *write_effects_find(struct call *call, const struct event *events,
                                  uint32_t count);

#endif
