/* settings - Completes the options of a client that names no ledger, and implements
 * tally/settings.h. Thread-safe. */
#ifndef CLIENT_SETTINGS_H
#define CLIENT_SETTINGS_H

#include <tally/client.h>

/* Everything is borrowed, or valid until the process ends. */
struct client_settings {
    struct tally_client_options options;
    struct tally_certificate certificate;
};

/* Copies the arguments of tally_client_open_as(), and takes what they lack from the environment
 * and, without URLs, from the context. Errors: TALLY_E_INVALID, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err client_settings_find(const struct tally_client_options *options,
                                                    const struct tally_certificate *certificate,
                                                    struct client_settings *ret_settings,
                                                    struct tally_diag *diag);

#endif
