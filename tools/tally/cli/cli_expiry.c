#include "cli/cli_expiry.h"

#include "base/os/clock.h"
#include "output/expiring.h"

enum { INTERVAL_MS = 10 * 60 * 1000 };

void cli_expiry_warn(struct cli *cli)
{
    if (clock_monotonic_ms() < cli->expiry_look_ms) return;
    const struct expiring expiring = {.files = {[EXPIRY_TRUST] = cli_text_if_any(cli, "trust"),
                                                [EXPIRY_NODES_CA] = cli_text_if_any(cli, "ca")},
                                      .reads_nodes =
                                          cli_has(cli, "cluster") || cli_has(cli, "from-log")};

    cli->expiry_look_ms = clock_monotonic_ms() + INTERVAL_MS;
    expiring_warn(cli->output, &expiring, false);
}
