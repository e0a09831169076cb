/* visitors - Accepts and manages browser connections over TCP or TLS.
 *
 * Each connection has its own thread, up to VISITORS_MAX. A connection is closed when it misses
 * the deadline set with visitor_within(). Anyone who can reach the port can occupy all the
 * slots, which affects only the console's readers. */
#ifndef CONSOLE_VISITORS_H
#define CONSOLE_VISITORS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { VISITORS_MAX = 128 }; /* a browser opens six connections */

struct secure;
struct visitor;

/* Serve one connection on its own thread. The connection is closed when this returns. */
typedef void visitors_serve(void *context, struct visitor *visitor);

/* Accept connections on a socket from address_listen() until the process exits. `secure` is
 * NULL without TLS. `idle` is called each second. */
_Noreturn void visitors_run(int listener, struct secure *secure, visitors_serve *serve,
                            void (*idle)(void *context), void *context);

/* Set the connection's deadline to `ms` from now; 0 removes the deadline. */
void visitor_within(struct visitor *visitor, uint64_t ms);
/* Read up to `size` bytes. Returns their number, or 0 if the connection has closed. */
size_t visitor_read(struct visitor *visitor, char *to, size_t size);
/* Returns false if the connection has closed. */
bool visitor_write(struct visitor *visitor, const char *data, size_t size);

#endif
