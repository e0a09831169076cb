/* callers - Decides who made a request, and which access level it has. Thread-safe.
 *
 * The first of these that a request has decides: a bearer token, a listed client certificate,
 * the proxy's secret. An invalid token therefore gets no access, whatever else is present. */
#ifndef SERVE_CALLERS_H
#define SERVE_CALLERS_H

#include "http_server/bearer.h"
#include "server/serve/settings.h"

struct callers {
    const struct access_settings *settings;
    struct tokens *tokens;             /* or NULL */
    struct http_secrets *plain_tokens; /* or NULL */
};

/* Fills zeroed callers; close them even after an error. `settings` must stay valid. Errors:
 * those of tokens_open() and http_secrets_open(). */
TALLY_NODISCARD enum tally_err callers_open(const struct access_settings *settings,
                                            struct output *output, struct callers *callers,
                                            struct tally_diag *diag);
void callers_close(struct callers *callers);
struct caller callers_identify(const struct callers *callers,
                               const struct http_request *request);

#endif
