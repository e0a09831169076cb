/* caller_workers - Counts the workers that relay requests for each caller.
 *
 * The nodes see only the server's address, so their limits on one client cannot keep a caller
 * from crowding out the others. Anonymous callers are told apart by address. Thread-safe. */
#ifndef API_CALLER_WORKERS_H
#define API_CALLER_WORKERS_H

#include <sys/queue.h>

#include "server/api/call.h"

/* Once all callers together have CALLER_WORKERS_SHARED, each gets only one. The server's other
 * workers then remain for stops and for further callers. */
enum { CALLER_WORKERS_MAX = 16, CALLER_WORKERS_SHARED = 48 };

/* Private. It must stay in place between the two calls. */
struct caller_worker {
    const struct call *call;
    LIST_ENTRY(caller_worker) link;
};

/* Returns false if the caller is at its limit. Otherwise the worker counts until
 * caller_workers_leave(), and the call must not end or be deferred before that. */
bool caller_workers_enter(struct caller_worker *worker, const struct call *call);
void caller_workers_leave(struct caller_worker *worker);

#endif
