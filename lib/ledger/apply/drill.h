/* drill - The throw-away key that stands in for the root keys in a process of `tallyd drill`.
 *
 * Such a process accepts a recovery that this key signed, and the key then is the ledger's only
 * root key. No other program sets a key, so every other node, auditor and client rejects that
 * recovery and everything that follows it. */
#ifndef APPLY_DRILL_H
#define APPLY_DRILL_H

#include "crypto/sign.h"
#include "formats/event/event.h"

/* Sets the key for the rest of the process. Call it before any thread starts. */
void drill_set_key(const uint8_t key[SIGN_PUBLIC_BYTES]);
/* Returns true if a key is set. */
bool drill_is_running(void);
/* Returns true if a key is set, and the event is a recovery that lists no other root key. */
bool drill_is_recovery(const struct event *event);

#endif
