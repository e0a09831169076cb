#include "console/visitors.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "console/secure.h"

enum { LOOK_MS = 1000, REST_MS = 100 };

struct visitor {
    bool here;       /* this field and the next two are guarded by the lock */
    int fd;          /* its socket */
    uint64_t end_ms; /* the deadline; 0: none */
    BIO *stream;
};

static struct {
    pthread_mutex_t lock;
    struct secure *secure;
    visitors_serve *serve;
    void *context;
    struct visitor slots[VISITORS_MAX];
} all = {.lock = PTHREAD_MUTEX_INITIALIZER};

void visitor_within(struct visitor *visitor, uint64_t ms)
{
    pthread_mutex_lock(&all.lock);
    visitor->end_ms = ms == 0 ? 0 : clock_monotonic_ms() + ms;
    pthread_mutex_unlock(&all.lock);
}

size_t visitor_read(struct visitor *visitor, char *to, size_t size)
{
    size_t got = 0;

    return BIO_read_ex(visitor->stream, to, size, &got) == 1 ? got : 0;
}

bool visitor_write(struct visitor *visitor, const char *data, size_t size)
{
    for (size_t sent = 0; size > 0; data += sent, size -= sent)
        if (BIO_write_ex(visitor->stream, data, size, &sent) != 1) return false;
    return true;
}

static void *run(void *argument)
{
    struct visitor *visitor = argument;

    visitor->stream = BIO_new_socket(visitor->fd, BIO_NOCLOSE);
    if (visitor->stream != NULL && all.secure != NULL)
        visitor->stream = secure_begin(all.secure, visitor->stream);
    if (visitor->stream != NULL) all.serve(all.context, visitor);
    BIO_free_all(visitor->stream); /* also shuts down TLS */
    ERR_clear_error();
    pthread_mutex_lock(&all.lock);
    (void)close(visitor->fd);
    visitor->here = false;
    pthread_mutex_unlock(&all.lock);
    return NULL;
}

/* Shuts down the connections that are past their deadline, which unblocks their threads.
 * Returns a free slot, or NULL. */
static struct visitor *sweep(void)
{
    const uint64_t now_ms = clock_monotonic_ms();
    struct visitor *empty = NULL;

    pthread_mutex_lock(&all.lock);
    for (size_t i = 0; i < VISITORS_MAX; i++) {
        struct visitor *visitor = &all.slots[i];

        if (!visitor->here)
            empty = visitor;
        else if (visitor->end_ms != 0 && visitor->end_ms <= now_ms)
            (void)shutdown(visitor->fd, SHUT_RDWR);
    }
    pthread_mutex_unlock(&all.lock);
    return empty;
}

/* Returns false if no connection could be accepted. */
static bool let_in(int listener, struct visitor *visitor)
{
    const int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC), yes = 1;
    pthread_t thread;

    if (fd < 0) return false;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    *visitor = (struct visitor){.here = true, .fd = fd};
    if (pthread_create(&thread, NULL, run, visitor) == 0) return pthread_detach(thread) == 0;
    visitor->here = false;
    (void)close(fd);
    return false;
}

void visitors_run(int listener, struct secure *secure, visitors_serve *serve,
                  void (*idle)(void *context), void *context)
{
    struct pollfd waiting = {.fd = listener, .events = POLLIN};
    uint64_t looked_ms = 0;

    all.secure = secure;
    all.serve = serve;
    all.context = context;
    (void)signal(SIGPIPE, SIG_IGN); /* a disconnecting browser must not end the process */
    for (;;) {
        struct visitor *empty = sweep();

        if (clock_monotonic_ms() - looked_ms >= LOOK_MS) {
            looked_ms = clock_monotonic_ms();
            idle(context);
        }
        if (empty == NULL)
            (void)poll(NULL, 0, REST_MS);
        else if (poll(&waiting, 1, LOOK_MS) > 0 && !let_in(listener, empty))
            (void)poll(NULL, 0, REST_MS);
    }
}
