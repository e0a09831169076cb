/* signers - who signs an event beside the one who runs a command: the option --with.
 *
 * Errors are said through cli_fail. One thread. */
#ifndef SUBMIT_SIGNERS_H
#define SUBMIT_SIGNERS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "submit/submit.h"

struct json_t;

#define SIGNERS_WITH                                                                           \
    {                                                                                          \
        .name = "with", .type = CLI_TEXT, .argument = "FILE[,FILE]",                           \
        .text = "keys of others who sign, too: a secret key signs at once, FILE.pub later; "   \
                "FILE:MEANING says as what (default approve)"                                  \
    }

#define SIGNERS_AS_ROOT                                                                        \
    {                                                                                          \
        .name = "as-root", .type = CLI_FLAG,                                                   \
        .text = "the root keys say it, and no policy is asked: --key is one of them, --with "  \
                "the others that must sign"                                                    \
    }

/* Somebody of --with. */
struct signer {
    const char *meaning; /* NULL: the usual one (event/draft.h) */
    bool signs_now;      /* there is a secret key */
    uint8_t public_key[SIGN_PUBLIC_BYTES];
    struct user_key key; /* secret; wiped by signers_close() */
};
struct signers {
    struct submit *submit;
    uint32_t count;
    struct signer items[LIMIT_EVENT_SIGNERS];
};

/* Read the keys of --with, and list in an event of this type all who sign it: the actor with
 * the meaning of the type, the others with approve unless the option says another one. With
 * --as-root the event gets no actor, and all sign with the meaning of the type. Errors: of key
 * files, TALLY_E_INVALID, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err signers_open(struct submit *submit, enum event_type type,
                                            struct json_t *event, struct signers *ret_signers);
/* The same for an event that already lists its signers: --with can only name their secret
 * keys. */
TALLY_NODISCARD enum tally_err signers_open_listed(struct submit *submit,
                                                   struct signers *ret_signers);
/* After submit_draft(): let those sign whose secret keys are here. Errors: as submit_sign. */
TALLY_NODISCARD enum tally_err signers_sign(struct signers *signers);
void signers_close(struct signers *signers); /* zeros, or any that were opened */

/* Open the keys, call submit_draft() and sign. Errors: those of the parts. */
TALLY_NODISCARD enum tally_err signers_draft(struct submit *submit, enum event_type type,
                                             struct json_t *event);
/* The same, and the event is sent. */
TALLY_NODISCARD enum tally_err signers_append(struct submit *submit, enum event_type type,
                                              struct json_t *event);

#endif
