#include "command/serve/server_options.h"

#include "base/assert.h"
#include "base/text/duration.h"
#include "command/options.h"

struct http_listen options_listen(const struct cli *cli, const char *default_address)
{
    return (struct http_listen){.address = cli_text_or(cli, "listen", default_address),
                                .certificate = cli_text(cli, "tls-cert"),
                                .key = cli_text(cli, "tls-key"),
                                .public_url = cli_text(cli, "public-url")};
}

struct runtime_settings options_runtime(const struct cli *cli)
{
    return (struct runtime_settings){.monitoring = cli_text(cli, "monitoring"),
                                     .access_log = cli_flag(cli, "access-log")};
}

struct server_settings options_server(struct cli *cli, const char *default_address)
{
    struct server_settings settings = {.runtime = options_runtime(cli),
                                       .listen = options_listen(cli, default_address),
                                       .api.cluster = options_cluster(cli)};

    settings.api.cluster.certificate =
        (struct tally_certificate){cli_text(cli, "cert"), cli_text(cli, "cert-key")};
    settings.api.cluster.timeout_ms = options_timeout_ms(cli, API_TIMEOUT_S);
    return settings;
}

enum tally_err options_period(struct cli *cli, const char *name, const char *longest,
                              uint64_t *ms)
{
    const char *text = cli_text(cli, name);
    uint64_t longest_ms = 0;
    const bool parsed = duration_parse(longest, &longest_ms);

    ASSERT(parsed);
    if (text == NULL || (duration_parse(text, ms) && *ms >= 10 && *ms <= longest_ms))
        return TALLY_OK;
    return cli_invalid(cli,
                       "--%s=%.64s: the value must be a duration from 10ms to %s, such as 10s",
                       name, text, longest);
}
