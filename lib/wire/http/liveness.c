/* Decides how long a call goes on (struct http_liveness).
 *
 * A quiet connection alone does not tell a silent server from one that is working on the
 * request, so a second connection asks. Progress includes the kernel's counters, because a
 * slow upload can stay in the socket's buffer for many seconds, and a TLS record reaches the
 * transport only when it is complete. */
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/ioctl.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "wire/http/transport.h"

enum {
    TICK_MS = 50,
    STALE_PROBES = 2,              /* after which a kept connection is replaced */
    REPEATED_BODY_MAX = 256 * 1024 /* a larger one is not sent again once it has arrived */
};

static uint64_t deadline_ms(const struct http_exchange *exchange)
{
    const struct http_progress *progress = &exchange->progress;
    const uint32_t rate = exchange->call->liveness.bytes_per_ms;

    return exchange->timeout_ms +
           (rate == 0
                ? progress->began_ms
                : min_u64(progress->began_ms + progress->moved / rate, progress->moved_ms));
}

uint32_t http_exchange_wait_ms(const struct http_exchange *exchange)
{
    const struct http_call *call = exchange->call;
    const uint64_t now_ms = clock_monotonic_ms(), end_ms = deadline_ms(exchange);
    const bool ticks = call->liveness.health_url != NULL || call->cancelled != NULL;

    return end_ms <= now_ms ? 0
                            : (uint32_t)min_u64(end_ms - now_ms, ticks ? TICK_MS : INT32_MAX);
}

static void note_progress(struct http_progress *progress, int fd, uint64_t moved)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof info;
    int unsent = 0;

    (void)getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size);
    (void)ioctl(fd, SIOCOUTQ, &unsent);
    const uint64_t by_kernel = info.tcpi_bytes_acked + info.tcpi_bytes_received;

    if (moved == progress->moved && by_kernel == progress->by_kernel &&
        unsent == progress->unsent)
        return;
    progress->moved = moved;
    progress->by_kernel = by_kernel;
    progress->unsent = unsent;
    progress->moved_ms = progress->alive_ms = clock_monotonic_ms();
    progress->answered_probes = 0;
    progress->probe_failed = false;
}

/* A refused connection is an answer too, because a server that is shutting down still finishes
 * its requests. The probe has no credentials. */
static bool answers_probe(const struct http_call *call, uint32_t timeout_ms)
{
    const struct http_call probe = {.method = "HEAD",
                                    .url = call->liveness.health_url,
                                    .ca_file = call->ca_file,
                                    .proxy = call->proxy,
                                    .timeout_ms = timeout_ms,
                                    .cancelled = call->cancelled};
    struct http_reply reply;
    const enum tally_err err = http_call(&probe, &reply, NULL);

    if (err == TALLY_OK) free(reply.body);
    return err != TALLY_E_TIMEOUT;
}

/* A firewall can drop a kept connection without telling either end. */
static bool is_stale(const struct http_exchange *exchange)
{
    const struct http_progress *progress = &exchange->progress;

    return progress->reused && !progress->has_reply &&
           progress->answered_probes >= STALE_PROBES &&
           (exchange->call->body.size <= REPEATED_BODY_MAX || progress->unsent > 0);
}

/* After a probe, the transport runs once more, because the reply may have come meanwhile. */
static bool is_alive(struct http_exchange *exchange)
{
    const struct http_liveness *liveness = &exchange->call->liveness;
    struct http_progress *progress = &exchange->progress;
    const uint32_t quiet_ms = liveness->quiet_ms == 0 ? HTTP_QUIET_MS : liveness->quiet_ms;
    const uint64_t now_ms = clock_monotonic_ms();

    exchange->silent = progress->probe_failed;
    exchange->stale = is_stale(exchange);
    if (exchange->silent || exchange->stale) return false;
    if (now_ms < progress->alive_ms + quiet_ms ||
        now_ms + HTTP_PROBE_MS > deadline_ms(exchange))
        return true;
    progress->probe_failed = !answers_probe(exchange->call, HTTP_PROBE_MS);
    progress->answered_probes += progress->probe_failed ? 0 : 1;
    progress->alive_ms = clock_monotonic_ms();
    return true;
}

bool http_exchange_goes_on(struct http_exchange *exchange, int fd, uint64_t sent,
                           uint64_t received)
{
    const struct http_call *call = exchange->call;
    const bool watched = call->liveness.health_url != NULL;

    exchange->progress.has_reply = received > 0;
    if (watched && fd >= 0) note_progress(&exchange->progress, fd, sent + received);
    if (fd < 0) exchange->progress.alive_ms = clock_monotonic_ms();
    if (call->cancelled != NULL && *call->cancelled) return false;
    return (!watched || is_alive(exchange)) && clock_monotonic_ms() < deadline_ms(exchange);
}
