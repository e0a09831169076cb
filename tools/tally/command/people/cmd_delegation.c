/* The command 'tally delegation list'. */
#include <jansson.h>

#include "client/read/delegations.h"
#include "client/workflow/workflow.h"
#include "command/options.h"
#include "command/subjects/known.h"

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024 };

static void print_item(struct cli *cli, const struct validity_item *item)
{
    const struct event *event = &item->record.event;
    const struct event_delegation *terms = &event->delegation_granted;
    char text[DELEGATIONS_TEXT_SIZE];

    cli_line(cli, "service", "%s", event->subject);
    cli_line(cli, "  giver", "%s", event->actor);
    cli_line(cli, "  status", "%s%s%s", delegation_status_name(item->delegation.status),
             item->delegation.since_ms == 0 ? "" : " since ",
             item->delegation.since_ms == 0 ? "" : OUT_TIME_MS(item->delegation.since_ms));
    cli_line(cli, "  expires", "%s", OUT_TIME_MS(terms->expires_ms));
    cli_line(cli, "  scope", "%s", delegations_join(terms->scopes, terms->scopes_count, text));
    cli_line(cli, "  events", "%s", delegations_join(terms->types, terms->types_count, text));
    cli_line(cli, "  record", "%llu, event %s", (unsigned long long)item->record.index,
             OUT_HEX(event->hash.bytes));
}

static enum tally_err run(struct cli *cli)
{
    const char *service = NULL;
    struct validity_list list;
    struct tally_diag diag = {""};
    enum tally_err err = cli_subject(cli, SUBJECT_PRINCIPAL, &service);

    if (err == TALLY_OK) err = options_connect(cli, true);
    if (err == TALLY_OK) err = known_require(cli, SUBJECT_PRINCIPAL);
    if (err != TALLY_OK) return err;
    err = validity_read(cli->cluster, EVENT_DELEGATION_GRANTED, service, cli->arena, &list,
                        &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    json_t *rows = cli_flag(cli, "json") ? json_array() : NULL;
    uint32_t shown = 0;

    for (uint32_t i = 0; i < list.count; i++) {
        if (delegation_has_ended(list.items[i].delegation.status) && !cli_flag(cli, "all"))
            continue;
        shown++;
        if (rows == NULL)
            print_item(cli, &list.items[i]);
        else
            out_push(rows, delegations_json(&list.items[i]));
    }
    if (cli_flag(cli, "json")) return cli_json(cli, "{s:o}", "delegations", rows);
    if (shown == 0)
        cli_note(cli, "there is no current delegation%s",
                 list.count == 0 ? "" : "; --all lists those that have ended");
    return TALLY_OK;
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    OPTION_TEXT("principal", "NAME", "list only the delegations to this service or robot"),
    OPTION_FLAG("all", "also list the delegations that have ended"),
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {{TALLY_E_NOT_FOUND, "the principal is not registered"}};
const struct cli_command command_delegation_list = {
    .name = "delegation list",
    CLI_OPTIONS(options),
    .summary = "list the delegations to services and robots",
    .description =
        "Shows each delegation with its giver, scope, event types and expiry. Its status is "
        "active or service_suspended, or, if its giver could no longer grant it, "
        "giver_suspended, giver_without_key or giver_not_permitted. A delegation that has "
        "ended has the status expired, revoked, giver_replaced or compromised. The "
        "output is an unverified response from one node; 'tally report access' proves it.",
    .examples = "tally delegation list ci",
    CLI_EXITS(exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run,
};
