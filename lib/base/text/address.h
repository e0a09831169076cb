/* address - Parses listening addresses such as 127.0.0.1:7600 and [::1]:7600.
 *
 * Host names are not resolved. Thread-safe. */
#ifndef TEXT_ADDRESS_H
#define TEXT_ADDRESS_H

#include <stdbool.h>
#include <sys/socket.h>

struct address {
    struct sockaddr_storage socket;
    socklen_t size;
};

/* Returns false if the text is not such an address, or the port is not in 1 to 65535. */
bool address_parse(const char *text, struct address *ret_address);
/* Open a non-blocking listening socket with a backlog of `queue_max`. Returns -1 and sets errno
 * on failure. */
int address_listen(const struct address *address, int queue_max);

#endif
