/* tally/settings.h - Reads the settings with which the `tally` command reaches a ledger.
 *
 * `tally join` and `tally setup` save them as a context. tally_client_open() uses the context
 * by itself if it gets no URLs, so a program needs this header only for the trust file and the
 * key.
 *
 * Thread-safe while no thread changes the environment. */
#ifndef TALLY_SETTINGS_H
#define TALLY_SETTINGS_H

#include <tally/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Finds a setting such as "TALLY_TRUST" or "TALLY_KEY": the environment variable, or else the
 * value in a context. The result is NULL if there is neither, and stays valid until the process
 * ends.
 *
 * `context` is a name, an absolute folder or "none". If it is NULL, TALLY_CONTEXT applies, or
 * else the current context, unless TALLY_CLUSTER, TALLY_GATEWAY or TALLY_TRUST is set. The name
 * "TALLY_CONTEXT" gives the selected folder or "none". Pass that to later calls, so that all
 * values come from one context.
 *
 * Errors:
 *   TALLY_E_INVALID    The context does not exist, is malformed, or others can change it.
 *   TALLY_E_NO_MEMORY  An allocation failed. */
TALLY_API TALLY_NODISCARD enum tally_err tally_setting(const char *context, const char *name,
                                                       const char **ret_value,
                                                       struct tally_diag *diag);

#ifdef __cplusplus
}
#endif

#endif
