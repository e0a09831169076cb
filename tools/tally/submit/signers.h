/* signers - Handles an event's additional signers, which the --with option names.
 *
 * Errors are reported through output_fail. It is not thread-safe. */
#ifndef SUBMIT_SIGNERS_H
#define SUBMIT_SIGNERS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "crypto/pubkey.h"
#include "submit/submit.h"

struct json_t;

/* One signer from --with. */
struct signer {
    const char *meaning; /* NULL: the default meaning (formats/event/draft.h) */
    bool signs_now;      /* the secret key is available */
    struct pubkey_wrapped public_key;
    struct user_key key; /* secret; wiped by signers_close() */
};
/* Loads the key of --key like keyfile_user_load(). If the file cannot be read, `diag`, which
 * must not be NULL, also says where its path came from. */
TALLY_NODISCARD enum tally_err signers_load_own(const char *path, struct user_key *ret_key,
                                                struct tally_diag *diag);
/* Opens one FILE or FILE:MEANING of `option` into a zeroed struct, and may shorten `text`. A
 * public key lists a signer; a secret key also signs. Errors: those of loading key files. */
TALLY_NODISCARD enum tally_err signers_load(struct output *output, const char *option,
                                            char *text, struct signer *signer);

struct signers {
    struct submit *submit;
    uint32_t count;
    struct signer items[LIMIT_EVENT_SIGNERS];
};

/* Loads the keys of --with and lists all signers in the event. The actor signs with the meaning
 * of the event type; the others sign with `approve` unless --with gives another meaning. With
 * --as-root the event has no actor, and everyone signs with the meaning of the type. Errors:
 * those of loading key files, TALLY_E_INVALID, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err signers_open(struct submit *submit, enum event_type type,
                                            struct json_t *event, struct signers *ret_signers);
/* Like signers_open(), for an event that already lists its signers. --with may then name only
 * their secret keys. */
TALLY_NODISCARD enum tally_err signers_open_listed(struct submit *submit,
                                                   struct signers *ret_signers);
/* Signs with every available secret key, after submit_draft(). Errors: as for submit_sign(). */
TALLY_NODISCARD enum tally_err signers_sign(struct signers *signers);
void signers_close(struct signers *signers); /* also accepts a zeroed struct */

/* Loads the keys, calls submit_draft() and signs. It releases `event`. Errors: those of
 * these steps, and TALLY_E_NO_MEMORY if `event` is NULL. */
TALLY_NODISCARD enum tally_err signers_draft(struct submit *submit, enum event_type type,
                                             struct json_t *event);
/* Calls signers_draft(), then sends the event. */
TALLY_NODISCARD enum tally_err signers_append(struct submit *submit, enum event_type type,
                                              struct json_t *event);

#endif
