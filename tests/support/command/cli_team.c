#include "support/command/cli_team.h"

#include <check.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/manifest.h>

#include "base/os/clock.h"
#include "formats/receipt/receipt.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/status_run.h"
#include "support/weights.h"

enum { LINE_SIZE = 512 };

static struct ledger_run *const run = &ledger_cluster.run;

/* ---- commands ---- */

static int run_as(const char *who, const char *line)
{
    const char *with = strchr(who, '+');

    if (with == NULL) return cli_run("%s --key=%s --cluster=u --ack=committed", line, who);
    return cli_run("%s --key=%.*s --with=%s --cluster=u --ack=committed", line,
                   (int)(with - who), who, with + 1);
}

void team_do(const char *who, const char *format, ...)
{
    char line[LINE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    ck_assert_msg(run_as(who, line) == 0, "%s by %s:\n%s%s", line, who, cli_run_out,
                  cli_run_err);
}

void team_denied(const char *who, const char *rule, const char *line)
{
    const int status = run_as(who, line);

    ck_assert_msg(status == TALLY_E_DENIED &&
                      (strstr(cli_run_out, rule) != NULL || strstr(cli_run_err, rule) != NULL),
                  "%s by %s: status %d, not denied by %s\n%s%s", line, who, status, rule,
                  cli_run_out, cli_run_err);
}

void team_wait(uint64_t duration_ms)
{
    run->chain.time_ms += duration_ms;
    ledger_run_batches(run, NULL, 0, true);
}

/* ---- versions ---- */

static void write_model(const char *folder, const char *prefix, unsigned weights,
                        const char *note, const char *config)
{
    char path[128], header[256];

    ck_assert_int_eq(mkdir(folder, 0755), 0);
    (void)snprintf(path, sizeof path, "%s/%smodel.safetensors", folder, prefix);
    (void)snprintf(header, sizeof header,
                   "{\"__metadata__\":{\"note\":\"%s\"},"
                   "\"a\":{\"dtype\":\"F32\",\"shape\":[%u],\"data_offsets\":[0,%u]}}",
                   note, weights, 4 * weights);
    weights_write(path, header, (size_t)4 * weights);
    (void)snprintf(path, sizeof path, "%s/%sconfig.json", folder, prefix);
    cli_run_write_text(path, config);
}

void team_adapter(const char *folder, unsigned weights, const char *note)
{
    write_model(folder, "adapter_", weights, note, "{\"peft_type\": \"LORA\", \"r\": 8}");
}

void team_whole(const char *folder, unsigned weights)
{
    write_model(folder, "", weights, "", "{\"model_type\": \"llama\"}");
}

void team_register(const char *version, const char *folder, const char *options)
{
    const char *slash = strchr(version, '/');

    team_do("ann", "register --model=%.*s --version=%s --base=base/b %s %s",
            (int)(slash - version), version, slash + 1, options, folder);
}

void team_approve(const char *version)
{
    team_do("ann", "request --version=%s --environment=production", version);
    team_do("val", "approve --version=%s", version);
    team_do("ops", "promote --version=%s --environment=production", version);
}

void team_deploy(const char *version, const char *folder)
{
    static unsigned number;

    team_do("ops", "deploy start --endpoint=e --version=%s --deployment=d%u", version,
            number++);
    team_do("ops", "deploy activate --endpoint=e --root=%s", folder);
}

void team_answer(const char *folder, const char *expected)
{
    struct tally_question question = {.check.environment = "production"};
    struct tally_manifest manifest = {0};
    struct tally_answer answer;
    char words[LINE_SIZE];
    int size;

    ck_assert_int_eq(tally_manifest_read_model(folder, NULL, NULL, &manifest, NULL), TALLY_OK);
    question.check.manifest_root = manifest.root.bytes;
    tally_status_free(status_run_verify(run, &question.check));
    ck_assert_int_eq(
        ledger_check(run->store, run->fixture.arena, &question, 0, &answer, NULL, NULL),
        TALLY_OK);
    tally_manifest_free(&manifest);
    size = snprintf(words, sizeof words, "%s",
                    answer.check.answer == TALLY_OK ? "yes" : answer.reason);
    for (size_t i = 0; i < answer.warnings_count && size < LINE_SIZE; i++)
        size +=
            snprintf(words + size, sizeof words - (size_t)size, " %s", answer.warnings[i].type);
    ck_assert_msg(strcmp(words, expected) == 0, "%s: '%s' instead of '%s': %s; %s", folder,
                  words, expected, answer.check.why, answer.check.warning);
    ck_assert_int_eq(cli_run("check --cluster=u --environment=production %s", folder),
                     answer.check.answer);
}

static struct tally_status *prove(const char *folder)
{
    struct tally_check_query query = {.environment = "production"};
    struct tally_manifest manifest = {0};

    ck_assert_int_eq(tally_manifest_read_model(folder, NULL, NULL, &manifest, NULL), TALLY_OK);
    query.manifest_root = manifest.root.bytes;
    struct tally_status *status = status_run_verify(run, &query);

    tally_manifest_free(&manifest);
    return status;
}

struct team_reads team_reads_of(const char *folder)
{
    struct tally_status *status = prove(folder);
    const struct proof_extra *proof = receipt_extra(status->receipt);
    struct team_reads reads = {.count = proof->shown_count};

    for (uint32_t i = 0; i < proof->shown_count; i++) reads.size += proof->shown[i].part.size;
    tally_status_free(status);
    return reads;
}

bool team_proof_has(const char *folder, const char *text)
{
    struct tally_status *status = prove(folder);
    bool found = false;
    const struct proof_extra *proof = receipt_extra(status->receipt);

    for (uint32_t i = 0; i < proof->shown_count && !found; i++) {
        const struct bytes value = proof->shown[i].part;

        found = value.size > 0 && memmem(value.data, value.size, text, strlen(text)) != NULL;
    }
    tally_status_free(status);
    return found;
}

/* ---- the ledger ---- */

static void add_people(void)
{
    static const struct {
        const char *name, *scope, *roles[6];
    } people[] = {
        {"ann", "", {"author", "owner"}},
        {"val", "", {"approver", "validator"}},
        {"eve", "", {"evaluator"}},
        {"eli", "", {"evaluator"}},
        {"ria", "", {"reviewer", "steward"}},
        {"rob", "", {"reviewer", "steward"}},
        {"ops", "", {"deployer", "responder"}},
        {"oda", "--scope=model/other", {"author", "approver", "evaluator", "reviewer"}},
        {"ole", "--scope=model/other", {"author", "approver", "evaluator", "reviewer"}},
    };

    for (size_t i = 0; i < sizeof people / sizeof people[0]; i++) {
        const char *name = people[i].name;

        ck_assert_int_eq(cli_run("keygen --name=%s --out=%s", name, name), 0);
        team_do("admin+everyone", "principal register --principal=%s --kind=human", name);
        team_do("admin+everyone", "key enrol --principal=%s --public-key=%s.pub", name, name);
        for (const char *const *role = people[i].roles; *role != NULL; role++)
            team_do("admin+everyone", "role grant --principal=%s --role=%s %s", name, *role,
                    people[i].scope);
    }
}

void team_open(uint32_t feature_level)
{
    cli_people_open_level(feature_level);
    run->chain.time_ms = clock_wall_ms();
    team_do("admin", "environment register --environment=production --kind=production");
    team_do("admin", "environment register --environment=staging --kind=staging");
    team_do("admin+everyone", "policy publish --policy=default");
    add_people();
    team_whole("base", 100);
    team_do("admin", "endpoint register --endpoint=e --environment=production --kind=online");
    team_do("admin", "endpoint register --endpoint=f --environment=production --kind=online");
    team_do("ria", "base register --base=b base");
    team_do("ria", "dataset register --dataset=d bytes");
    team_do("ann", "model create --model=m --owner=ann --risk-tier=low");
    team_do("ann", "model create --model=copy --owner=ann --risk-tier=low");
    team_do("oda", "model create --model=other --owner=oda --risk-tier=low");
}

void team_close(void)
{
    ledger_run_audit(run);
    cli_people_close();
}
