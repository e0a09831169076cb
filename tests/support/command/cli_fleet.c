#include "support/command/cli_fleet.h"

#include <check.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "formats/event/level.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_serving.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/log_dir.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/policy_run.h"

enum { NAME_SIZE = 64, LINE_SIZE = 512 };

static const char policy[] = "name: test\n"
                             "roles: [admin, approver, author, deployer, evaluator]\n"
                             "environments: [production, staging]\n"
                             "rules:\n"
                             "  - id: 1200\n"
                             "    permit: anybody\n"
                             "  - id: 1300\n"
                             "    require: one_approves\n"
                             "    events: [stage.transitioned]\n"
                             "    clauses:\n"
                             "      - approvals: {role: [approver], count: 1}\n"
                             "      - valid_for: 100d\n";

void cli_fleet_as(const char *who, int want, const char *format, ...)
{
    static uint32_t receipts;
    char line[LINE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    const int size = vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    ck_assert(size > 0 && (size_t)size < sizeof line);
    (void)snprintf(line + size, sizeof line - (size_t)size, " --out=receipt%u", receipts++);
    cli_as(who, want, line);
}

void cli_fleet_open(void)
{
    struct ledger_run *run = &ledger_cluster.run;

    cli_people_open_level(LEVEL_NEWEST);
    cli_fleet_as("admin", 0, "environment register --environment=production --kind=production");
    cli_fleet_as("admin", 0, "environment register --environment=staging --kind=staging");
    cli_fleet_as("everyone", 0,
                 "endpoint register --endpoint=e --environment=production --kind=online");
    cli_fleet_as("author", 0, "base register --base=b %064x", 1U);
    cli_fleet_as("author", 0, "dataset register --dataset=d bytes");
    cli_fleet_as("author", 0, "model create --model=a --owner=author --risk-tier=low");
    cli_fleet_as("author", 0, "model create --model=c --owner=author --risk-tier=low");
    policy_run_publish(run, 1, policy_run_compile(run, policy), NULL);
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
}

static const char *folder_of(const char *version, char to[NAME_SIZE])
{
    const char *slash = strchr(version, '/');

    (void)snprintf(to, NAME_SIZE, "%.*s%s", (int)(slash - version), version, slash + 1);
    return to;
}

void cli_fleet_register(const char *version, uint32_t seed, const char *options)
{
    char folder[NAME_SIZE], path[2 * NAME_SIZE];
    const char *slash = strchr(version, '/');

    cli_serving_write(folder_of(version, folder), seed);
    (void)snprintf(path, sizeof path, "%s/README.md", folder);
    cli_run_write_text(path, version);
    cli_fleet_as("author", 0, "register --model=%.*s --version=%s --base=base/b %s %s",
                 (int)(slash - version), version, slash + 1, options, folder);
}

void cli_fleet_approve(const char *version)
{
    cli_fleet_as("author", 0, "request --version=%s --environment=production", version);
    cli_fleet_as("approver", 0, "approve --version=%s --environment=production", version);
    cli_fleet_as("everyone", 0, "promote --version=%s --environment=production", version);
}

void cli_fleet_deploy(const char *version, const char *options)
{
    char folder[NAME_SIZE];

    cli_fleet_as("everyone", 0, "deploy start --endpoint=e --version=%s --deployment=d-%s",
                 version, folder_of(version, folder));
    cli_fleet_as("everyone", 0, "deploy activate --endpoint=e --root=%s %s", folder, options);
}

void cli_fleet_wait(uint32_t days)
{
    ledger_cluster.run.chain.time_ms += UINT64_C(86400000) * days;
}

void cli_fleet_export(void)
{
    struct ledger_run *run = &ledger_cluster.run;
    struct log_dir dir;

    ledger_run_batches(run, NULL, 0, true);
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    log_dir_take(&run->fixture, run->store, &dir);
    cli_run_write("trust", paper_trust_of(&run->fixture, 0), 0644);
    ck_assert_int_eq(mkdir("log", 0755), 0);
    log_dir_write(&dir, "log");
}
