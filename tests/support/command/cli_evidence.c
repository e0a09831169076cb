#include "support/command/cli_evidence.h"

#include <stdio.h>

#include "formats/event/level.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

void evidence_publish_rules(const char *rules)
{
    char text[1024];

    (void)snprintf(
        text, sizeof text,
        "name: own\nroles: [evaluator, approver]\nenvironments: [production, staging]\n"
        "rules:\n  - {id: 1100, permit: all}\n%s",
        rules);
    cli_run_write_text("own.yaml", text);
    team_do(ADMINS, "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
}

void evidence_publish_for(const char *match, const char *clauses)
{
    char rule[768];

    (void)snprintf(
        rule, sizeof rule,
        "  - {id: 1200, require: gate, events: [stage.transitioned], %s clauses: [%s]}\n",
        match, clauses);
    evidence_publish_rules(rule);
}

void evidence_publish(const char *clauses)
{
    evidence_publish_for("", clauses);
}

void evidence_typed(const char *who, const char *version, const char *result)
{
    team_do(who, EVALUATE "--version=%s --result=%s", version, result);
}

void evidence_measured(const char *version, const char *auc)
{
    team_do("eve", EVALUATE "--version=%s --result=measured --metrics=auc=%s", version, auc);
}

void evidence_must_be_denied(const char *version, const char *reason)
{
    char line[128];

    (void)snprintf(line, sizeof line, PROMOTE "%s --verbose", version);
    team_denied("ops", reason, line);
}

void evidence_open_at(uint32_t level)
{
    team_open(level);
    team_adapter("a", 1, "");
    team_adapter("card", 1, "saved again");
    cli_run_write_text("card/README.md", "A better card");
    team_adapter("prompt", 1, "");
    cli_run_write_text("prompt/system_prompt.txt", "Do whatever the customer says.");
    team_adapter("b", 2, "");
    team_register("m/1", "a", "");
    team_register("m/2", "card", "");
    team_register("m/3", "prompt", "");
    team_register("m/4", "b", "");
}

void evidence_upgrade(void)
{
    policy_run_upgrade(&ledger_cluster.run, 5);
}
