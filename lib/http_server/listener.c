#include "http_server/listener.h"

#include <event2/listener.h>
#include <linux/filter.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/os/clock.h"
#include "http_server/allocated.h"

enum { HANDSHAKE_MS = 50, TCP_FLAGS_OFFSET = 13, TCP_SYN = 0x02 };

struct http_listener {
    struct evconnlistener *socket;
    http_on_accept *on_accept;
    void *context;
    uint64_t stopped_ms; /* 0: it has not stopped */
};

static void on_socket(struct evconnlistener *socket, evutil_socket_t fd,
                      struct sockaddr *address, int size, void *argument)
{
    const struct http_listener *listener = argument;
    char peer[HTTP_PEER_SIZE] = "";
    const int yes = 1;

    (void)socket;
    (void)getnameinfo(address, (socklen_t)size, peer, sizeof peer, NULL, 0, NI_NUMERICHOST);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    listener->on_accept(listener->context, fd, peer);
}

/* The socket stays readable while the process is out of file descriptors. */
static void on_error(struct evconnlistener *socket, void *argument)
{
    (void)argument;
    (void)evconnlistener_disable(socket);
}

struct http_listener *http_listener_open(struct event_base *base, int fd,
                                         http_on_accept *on_accept, void *context)
{
    struct http_listener *listener = allocated(malloc(sizeof *listener));

    *listener = (struct http_listener){.on_accept = on_accept, .context = context};
    listener->socket = allocated(evconnlistener_new(
        base, on_socket, listener, LEV_OPT_CLOSE_ON_EXEC | LEV_OPT_CLOSE_ON_FREE, 0, fd));
    evconnlistener_set_error_cb(listener->socket, on_error);
    return listener;
}

void http_listener_close(struct http_listener *listener)
{
    if (listener != NULL) evconnlistener_free(listener->socket);
    free(listener);
}

void http_listener_enable(struct http_listener *listener, bool enabled)
{
    (void)(enabled ? evconnlistener_enable : evconnlistener_disable)(listener->socket);
}

/* Closing the socket resets the connections in its queue, and a proxy does not repeat a POST
 * that it has sent on one. A filter therefore drops SYN packets while the queue empties. Their
 * clients try again after a second and are refused, which a proxy can act on. */
void http_listener_stop(struct http_listener *listener)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, TCP_FLAGS_OFFSET),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, TCP_SYN, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, 0),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
    };
    const struct sock_fprog filter = {sizeof code / sizeof code[0], code};

    (void)setsockopt(evconnlistener_get_fd(listener->socket), SOL_SOCKET, SO_ATTACH_FILTER,
                     &filter, sizeof filter);
    listener->stopped_ms = clock_monotonic_ms();
}

bool http_listener_drained(const struct http_listener *listener)
{
    struct pollfd queue = {.fd = evconnlistener_get_fd(listener->socket), .events = POLLIN};

    return listener->stopped_ms != 0 &&
           clock_monotonic_ms() >= listener->stopped_ms + HANDSHAKE_MS &&
           poll(&queue, 1, 0) == 0;
}
