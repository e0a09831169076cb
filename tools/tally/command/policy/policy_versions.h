/* policy_versions - The part of 'tally policy explain' that lists the versions of a ledger's
 * policy, or prints one of them. */
#ifndef COMMAND_POLICY_VERSIONS_H
#define COMMAND_POLICY_VERSIONS_H

#include "cli/cli.h"

#define POLICY_EXPLAIN_CHOICES                                                                 \
    "give exactly one of: POLICY and CASES, --index=N, --dry-run=EVENT.json, --history, "      \
    "--version=N, --at=TIME or --on=DATE"

/* Runs the command for --history, --version, --at or --on, and reports its errors. */
enum tally_err policy_versions_run(struct cli *cli);

#endif
