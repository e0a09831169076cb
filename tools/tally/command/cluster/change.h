/* change - The steps that all commands for a ledger.member_changed event share.
 *
 * Errors are reported through cli_fail. It is not thread-safe. */
#ifndef CLUSTER_CHANGE_H
#define CLUSTER_CHANGE_H

#include "cluster/publication.h"
#include "command/options.h"
#include "submit/members.h"
#include "submit/signers.h"

/* One run of a membership command. */
struct change {
    struct cli *cli;
    struct submit submit;
    struct members now;
    struct ledger_config next; /* the voters and publication policy after the command */
    uint32_t stolen_keys;      /* from the genesis */
    uint32_t moved;            /* the id of a member whose peer URL changes, or 0 */
};

#define CHANGE_OPTIONS                                                                         \
    CLI_CLUSTER, CLI_KEY, SIGNERS_WITH, SIGNERS_AS_ROOT, SUBMIT_OPTIONS, SUBMIT_DRY_RUN,       \
        OPTION_TEXT("policy", "FILE",                                                          \
                    "file with the 'group' and 'quorum' lines of the publication policy to "   \
                    "apply after the change (default: a custom policy in force, or else the "  \
                    "quorum of the trust file)"),                                              \
        OPTION_FLAG("no-wait", "do not wait for the change to take effect"), CLI_CA,           \
        OPTION_DURATION(                                                                       \
            "timeout", "DURATION", 1, 3600,                                                    \
            "time limit (default 30s for a response, 10m for the change to take effect)"),     \
        CLI_JSON

/* Connects, fetches the membership and calls `command`. The receipt is named after `member`,
 * unless --out is given. */
TALLY_NODISCARD enum tally_err change_run(struct cli *cli, const char *member,
                                          enum tally_err (*command)(struct change *change));
/* Fetches the membership again. `next` starts as a copy of it. */
TALLY_NODISCARD enum tally_err change_refresh(struct change *change);
/* Computes the margin of `next`. A member counts as unavailable if it is `moved`, or if the
 * node that supplied `now` did not reach it. */
void change_margin(const struct change *change, struct publication_margin *ret_margin);
/* Signs and appends the change that leads to the voters in `change->next`, and waits for its
 * effect. `action` is the name of a MemberAction. */
TALLY_NODISCARD enum tally_err change_carry_out(struct change *change, const char *action,
                                                const struct ledger_member *member);
/* Checks a member's URL, including its host and port, because a node cannot start if it cannot
 * parse one. Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err change_check_url(struct cli *cli, const char *url);

#endif
