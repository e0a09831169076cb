/* key_readers - Gives an enrolled key the access to the ledger that its roles allow.
 *
 * A principal with a current role has full access, unless it is a service whose roles cover
 * only endpoints. Any other, and a suspended person, can only check and deliver signed stops.
 * Such a service also lists what serves at its endpoints, and records its replicas there.
 *
 * Each request asks the nodes for the size of the log, and looks the key up again if that has
 * changed. While they do not respond, the last result applies, but it gives full access only if
 * the server knows of no later record. Thread-safe. */
#ifndef API_KEY_READERS_H
#define API_KEY_READERS_H

#include "server/api/call.h"

/* Sets the name and the access of a caller that key_callers_admit() has admitted. Errors:
 * those of key_callers_confirm(). */
TALLY_NODISCARD enum tally_err key_readers_confirm(struct call *call);

#endif
