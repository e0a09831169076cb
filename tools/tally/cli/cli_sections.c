#include "cli/cli_sections.h"

#include <string.h>

#include "base/assert.h"

static const struct cli_section sections[] = {
    {"Try Tally", CLI_SECTION_EVERYDAY, "sandbox start, sandbox stop"},
    {"Everyday commands", CLI_SECTION_EVERYDAY,
     "register, request, pending, approve, promote, check, revoke, verify, status, get, "
     "log, console"},
    {"Register models and their inputs", CLI_SECTION_OTHER,
     "model create, model update, model archive, base register, dataset register, "
     "code register, adapter show, adapter root, change request, run start, run complete, "
     "run fail"},
    {"Evaluate and review", CLI_SECTION_OTHER,
     "diff, evaluate, evaluate retract, assess, attest, annotate, ask, answer, reject, "
     "withdraw"},
    {"Approve versions automatically", CLI_SECTION_OTHER,
     "recipe propose, recipe show, recipe list, recipe approve, recipe withdraw"},
    {"Deploy and monitor", CLI_SECTION_OTHER,
     "exec, environment register, endpoint register, deploy start, deploy activate, deploy "
     "fail, "
     "deploy rollback, deploy retire, alias set, alias remove, observe, monitor, anchor"},
    {"Block or retire models and data", CLI_SECTION_OTHER,
     "quarantine, release, deprecate, retire, base status, dataset quarantine, "
     "dataset release, dataset withdraw, override, correct"},
    {"Handle incidents and emergencies", CLI_SECTION_OTHER,
     "incident open, incident update, incident close, breakglass open, breakglass close, "
     "breakglass review, notify"},
    {"Read and maintain documents", CLI_SECTION_OTHER,
     "documents get, documents check, documents add, documents upload, documents restore, "
     "documents purge"},
    {"Retain and erase data", CLI_SECTION_OTHER,
     "retention set, hold place, hold release, erase request, erase execute"},
    {"Audit the log", CLI_SECTION_OTHER,
     "audit, export, export record, prove, trust update, console link"},
    {"Write reports", CLI_SECTION_OTHER,
     "report inventory, "
     "report pack, report bundle, report live, report changes, report denied, "
     "report derived, report overdue, report access, report breakglass, report compromised, "
     "report compute, report exports, report times"},
    {"Manage people, keys and roles", CLI_SECTION_OTHER,
     "keygen, key passphrase, principal register, principal update, principal name, principal "
     "suspend, "
     "principal reinstate, "
     "organisation register, key invite, key show, key enrol, key rotate, key revoke, "
     "role grant, role revoke, "
     "delegation grant, delegation revoke, delegation list, root rotate"},
    {"Write policies", CLI_SECTION_OTHER,
     "policy check, policy test, policy explain, policy compile, policy publish"},
    {"Set up a ledger", CLI_SECTION_OTHER,
     "setup, serve init, genesis new, genesis sign, genesis seal, trust, trust require, "
     "trust witness, trust documents"},
    {"Restrict who may read", CLI_SECTION_OTHER,
     "reader init, reader issue, reader renew, reader revoke, reader list, reader restrict, "
     "reader open"},
    {"Operate a cluster", CLI_SECTION_OTHER,
     "cluster status, cluster watch, cluster add, cluster promote, cluster remove, "
     "cluster move, cluster transfer, cluster upgrade, snapshot save, snapshot status, "
     "snapshot drill, snapshot restore, cluster recover, cluster acknowledge, bench"},
    {"Run the server", CLI_SECTION_OTHER, "serve, gateway, gateway token"},
    {"Open the log to auditors", CLI_SECTION_OTHER,
     "tiles, witness init, witness run, witness status, witness accept"},
    {"Work with raw events", CLI_SECTION_OTHER,
     "append, sign, outbox, events, events describe, schema"},
    {"Get help", CLI_SECTION_OTHER, "help, man, version"},
    {"Aliases", CLI_SECTION_ALIASES, "set aside"},
};

const struct cli_section *cli_section_at(size_t n)
{
    return n < CLI_COUNT(sections) ? &sections[n] : NULL;
}

const struct cli_command *cli_section_command(const struct cli_section *section, size_t n)
{
    const struct cli_command *command = NULL;
    const char *name = section->commands;

    for (; n > 0; n--) {
        name = strchr(name, ',');
        if (name == NULL) return NULL;
        name += strlen(", ");
    }
    const size_t size = strcspn(name, ",");
    for (size_t i = 0; (command = cli_command_at(i)) != NULL; i++)
        if (strncmp(command->name, name, size) == 0 && command->name[size] == '\0') break;
    ASSERT(command != NULL);
    return command;
}
