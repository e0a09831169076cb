#include "support/command/cli_serving.h"

#include <check.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/os/clock.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"
#include "support/weights.h"

static const char policy[] = "name: test\n"
                             "keep_withdrawn: 1d\n"
                             "roles: [admin, approver, author, deployer, evaluator]\n"
                             "environments: [production, staging]\n"
                             "rules:\n"
                             "  - id: 1200\n"
                             "    permit: anybody\n";

__attribute__((format(printf, 2, 3))) static void must(const char *who, const char *format, ...)
{
    char line[256];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    cli_as(who, 0, line);
}

void cli_serving_write(const char *folder, unsigned rank)
{
    char path[128], header[128];

    ck_assert_int_eq(mkdir(folder, 0755), 0);
    (void)snprintf(path, sizeof path, "%s/adapter_model.safetensors", folder);
    (void)snprintf(header, sizeof header,
                   "{\"a\":{\"dtype\":\"F32\",\"shape\":[%u],\"data_offsets\":[0,%u]}}", rank,
                   4 * rank);
    weights_write(path, header, (size_t)4 * rank);
    (void)snprintf(path, sizeof path, "%s/adapter_config.json", folder);
    cli_run_write_text(path, "{\"peft_type\": \"LORA\", \"r\": 8}");
}

void cli_serving_approve(const char *model, const char *version, const char *folder)
{
    must("author",
         "register --model=%s --version=%s --base=base/b --trained-on=d --out=%s-%s %s", model,
         version, model, version, folder);
    must("author", "request --version=%s/%s --environment=production", model, version);
    must("everyone", "promote --version=%s/%s --environment=production", model, version);
}

void cli_serving_deploy(const char *endpoint, const char *version, const char *folder,
                        const char *more)
{
    static unsigned number;

    must("everyone", "deploy start --endpoint=%s --version=%s --deployment=d%u", endpoint,
         version, number++);
    must("everyone", "deploy activate --endpoint=%s --root=%s %s", endpoint, folder, more);
}

void cli_serving_ask(int want, const char *line)
{
    const int status = cli_run("%s --cluster=u", line);

    ck_assert_msg(status == want, "%s: %d instead of %d\n%.1500s%s", line, status, want,
                  cli_run_out, cli_run_err);
}

void cli_serving_open(uint32_t feature_level)
{
    cli_serving_open_at(feature_level, clock_wall_ms());
}

void cli_serving_open_at(uint32_t feature_level, uint64_t time_ms)
{
    struct ledger_run *run = &ledger_cluster.run;

    cli_people_open_level(feature_level);
    run->chain.time_ms = time_ms;
    ck_assert_int_eq(mkdir("base", 0755), 0);
    weights_write_honest("base/model.safetensors");
    cli_run_write_text("base/config.json", "{\"model_type\": \"llama\"}");
    cli_serving_write("adapter", 1);
    must("admin", "environment register --environment=production --kind=production");
    must("admin", "environment register --environment=staging --kind=staging");
    must("everyone", "endpoint register --endpoint=e --environment=production --kind=online");
    must("everyone", "endpoint register --endpoint=f --environment=production --kind=online");
    must("author", "base register --base=b base");
    must("author", "dataset register --dataset=d bytes");
    must("author", "model create --model=m --owner=author --risk-tier=low");
    policy_run_publish(run, 1, policy_run_compile(run, policy), NULL);
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    cli_serving_approve("m", "1", "adapter");
}
