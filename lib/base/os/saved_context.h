/* saved_context - Finds and reads contexts, which are folders with the saved settings of one
 * identity on one ledger. docs/reference/contexts.md defines the files and the order.
 *
 * A context that was read is immutable, and stays valid until the process ends. Thread-safe
 * while no thread changes the environment. */
#ifndef OS_SAVED_CONTEXT_H
#define OS_SAVED_CONTEXT_H

#include <tally/err.h>

#define SAVED_CONTEXT_NONE     "none"
#define SAVED_CONTEXT_CURRENT  ".current" /* the file that names the current one */
#define SAVED_CONTEXT_SETTINGS "settings"

enum { SAVED_CONTEXT_NAME_MAX = 64, SAVED_CONTEXT_VALUES = 9 };

struct saved_context {
    const char *folder; /* absolute */
    /* Private. */
    const char *values[SAVED_CONTEXT_VALUES];
    const struct saved_context *earlier;
};

bool saved_context_is_name(const char *text);
/* Writes the name of the current context, or "". Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err saved_context_current(char ret_name[SAVED_CONTEXT_NAME_MAX + 1],
                                                     struct tally_diag *diag);

/* Reads the context that `choice` selects: a name, an absolute folder or SAVED_CONTEXT_NONE. If
 * it is NULL, $TALLY_CONTEXT selects. Without that, it is the current context, unless a
 * variable or, with `names_ledger`, the caller gives an address or a trust file. The result is
 * NULL if no context applies. Errors: TALLY_E_INVALID, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err saved_context_read(const char *choice, bool names_ledger,
                                                  const struct saved_context **ret_context,
                                                  struct tally_diag *diag);

/* Returns the saved value of a variable such as "TALLY_KEY", or NULL. `context` may be NULL. */
const char *saved_context_value(const struct saved_context *context, const char *name);
/* Iterates over the contexts that this process has read, from NULL to NULL. */
const struct saved_context *saved_context_next(const struct saved_context *context);

#endif
