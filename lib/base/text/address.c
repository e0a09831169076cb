#include "base/text/address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PORT_DIGITS_MAX = 5 };

/* Returns 0 if the text is not a port number. */
static uint16_t port_of(const char *text)
{
    const size_t size = strlen(text);

    if (size > PORT_DIGITS_MAX || strspn(text, "0123456789") != size) return 0;
    const unsigned long port = strtoul(text, NULL, 10);
    return port > UINT16_MAX ? 0 : (uint16_t)port;
}

bool address_parse(const char *text, struct address *ret_address)
{
    const char *colon = strrchr(text, ':');
    const uint16_t port = colon == NULL ? 0 : port_of(colon + 1);
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    struct address address = {.size = 0};
    char host[INET6_ADDRSTRLEN];

    if (port == 0) return false;
    const bool bracketed = text[0] == '[' && colon[-1] == ']';
    const size_t size = (size_t)(colon - text) - (bracketed ? 2 : 0);
    if (size >= sizeof host) return false;
    memcpy(host, text + (bracketed ? 1 : 0), size);
    host[size] = '\0';
    if (inet_pton(bracketed ? AF_INET6 : AF_INET, host,
                  bracketed ? (void *)&six.sin6_addr : (void *)&four.sin_addr) != 1)
        return false;
    address.size = bracketed ? sizeof six : sizeof four;
    memcpy(&address.socket, bracketed ? (void *)&six : (void *)&four, address.size);
    *ret_address = address;
    return true;
}

int address_listen(const struct address *address, int queue_max)
{
    const int fd =
        socket(address->socket.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    const int yes = 1;

    if (fd < 0) return -1;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
        bind(fd, (const struct sockaddr *)&address->socket, address->size) == 0 &&
        listen(fd, queue_max) == 0)
        return fd;
    const int why = errno;
    (void)close(fd);
    errno = why;
    return -1;
}
