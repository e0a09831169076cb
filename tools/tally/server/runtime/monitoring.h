/* monitoring - The listener for probes and Prometheus: /livez, /readyz and /metrics.
 *
 * It serves plain HTTP on any address and needs no credentials, so that a load balancer or a
 * kubelet can probe it by IP address. It must therefore disclose no records. A process has at
 * most one. Thread-safe. */
#ifndef RUNTIME_MONITORING_H
#define RUNTIME_MONITORING_H

#include <stdatomic.h>
#include <stdio.h>

#include "http_server/server.h"
#include "output/expiring.h"

/* What the listener reports. It calls one function at a time. */
struct monitored {
    /* Returns NULL, or a static sentence that says why requests should go to another replica.
     * It may take a few seconds. */
    const char *(*unready)(void *context);
    void (*metrics)(void *context, FILE *out); /* see metrics.h */
    void *context;
    struct expiring expiring; /* reported in the metrics, and in the log */
};

/* Binds the listener; the caller runs it. `monitored` is copied. Readiness fails once
 * `stopping` is set. Errors: those of http_server_open(). */
TALLY_NODISCARD enum tally_err monitoring_open(const char *address,
                                               const struct monitored *monitored,
                                               const atomic_bool *stopping,
                                               struct http_server **ret_server,
                                               struct tally_diag *diag);
/* Waits for a running function of `monitored`, and calls none afterwards. */
void monitoring_detach(void);

/* Returns a response with the metrics of `monitored`, for a server that also has them on its
 * main listener. `type` is a static string. */
struct http_response monitoring_metrics(const struct monitored *monitored, const char *type);

#endif
