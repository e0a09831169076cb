/* server_options - The command-line options that every command with an HTTP server shares. */
#ifndef SERVE_SERVER_OPTIONS_H
#define SERVE_SERVER_OPTIONS_H

#include "cli/cli.h"
#include "server/serve/settings.h"

/* Reads --listen, --tls-cert, --tls-key and --public-url. */
struct http_listen options_listen(const struct cli *cli, const char *default_address);
/* Reads the options of RUNTIME_OPTIONS. */
struct runtime_settings options_runtime(const struct cli *cli);
/* Returns the settings of a server without parts or access, from the options above and those
 * of options_cluster(). */
struct server_settings options_server(struct cli *cli, const char *default_address);
/* Reads a duration from 10 ms to `longest`, such as "1h". Leaves *ms as it is if the option is
 * absent. Errors, printed: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err options_period(struct cli *cli, const char *name,
                                              const char *longest, uint64_t *ms);

/* Rows of a table of struct cli_option, for struct runtime_settings. */
#define RUNTIME_OPTIONS                                                                        \
    OPTION_TEXT("monitoring", "ADDRESS:PORT",                                                  \
                "serve /livez, /readyz and /metrics at this address, over HTTP and without "   \
                "credentials"),                                                                \
        OPTION_FLAG("access-log", "log one line for each request")

/* Rows of a table of struct cli_option, for the fields of struct http_server_options. */
#define HTTP_OPTION_LISTEN(address)                                                            \
    OPTION_TEXT("listen", "ADDRESS:PORT",                                                      \
                "address to listen on (default " address "); serving other machines requires " \
                "--tls-cert")
#define HTTP_OPTION_TLS_CERT                                                                   \
    OPTION_TEXT("tls-cert", "FILE",                                                            \
                "serve HTTPS with this PEM certificate chain; the file is reloaded when it "   \
                "changes",                                                                     \
                .alias = "certificate")
#define HTTP_OPTION_TLS_KEY                                                                    \
    OPTION_TEXT("tls-key", "FILE", "private key of the certificate, in PEM format",            \
                .alias = "certificate-key")
#define HTTP_OPTION_PUBLIC_URL                                                                 \
    OPTION_TEXT("public-url", "URL",                                                           \
                "URL at which users reach this server through a reverse proxy, such as "       \
                "https://acme.example/tally/")
#define HTTP_OPTION_PROXY_SECRET                                                               \
    OPTION_TEXT("proxy-secret-file", "FILE",                                                   \
                "serve only requests whose X-Tally-Proxy-Secret header equals a line in this " \
                "file, and log their X-Forwarded-User header")

#endif
