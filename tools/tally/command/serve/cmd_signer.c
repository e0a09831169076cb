/* `tally signer`: signs events for CI jobs that present their platform's OIDC token. */
#include "base/trap.h"
#include "cli/cli.h"
#include "server/signer/job_signer.h"

static void print_rules(struct cli *cli, const struct signer_config *config)
{
    for (uint32_t i = 0; i < config->issuers_count; i++) {
        const struct job_issuer *issuer = &config->issuers[i];

        cli_line(cli, "issuer", "%s (%s)", issuer->oidc.issuer.text, issuer->platform->name);
        for (uint32_t k = 0; k < issuer->rules_count; k++)
            cli_line(cli, "rule", "line %u signs as %s", issuer->rules[k].line,
                     issuer->rules[k].service);
    }
}

static enum tally_err run(struct cli *cli)
{
    struct signer_config config;
    enum tally_err err = signer_config_load(cli->output, cli_text(cli, "config"), &config);

    if (err == TALLY_OK && cli_flag(cli, "check")) {
        err = job_signer_check(cli->output, &config);
        if (err == TALLY_OK) print_rules(cli, &config);
    } else if (err == TALLY_OK) {
        trap_setup_server();
        err = job_signer_run(cli->output, &config);
    }
    signer_config_close(&config);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT("config", "FILE", "YAML file with the signer's issuers, rules and keys",
                .required = true),
    OPTION_FLAG("check",
                "validate the file and the files that it names, list the rules, and exit"),
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "an address, a certificate or a key is unusable, or a key belongs to "
                      "another principal than its rule's service"},
    {TALLY_E_MALFORMED, "the configuration is invalid or names a path that does not exist, or "
                        "the trust file or a key file is invalid"},
    {TALLY_E_NOT_FOUND, "the configuration file does not exist"},
    {TALLY_E_IO, "an address cannot be bound, or a file cannot be read"},
};
const struct cli_command command_signer = {
    .name = "signer",
    CLI_OPTIONS(options),
    .summary = "sign events for CI jobs that present their platform's OIDC token",
    .description =
        "Prints the signer's URL, which a job uses in place of a key file. The signer holds "
        "the keys of services. It decodes each event, and signs it only if a rule allows it "
        "for the token's job. It keeps no state, and logs each signature and each refusal. On "
        "SIGTERM or SIGINT, it answers the open requests and exits with 0.\n\n"
        "Run it on another machine than 'tally serve'. docs/reference/signer.md describes the "
        "file.",
    .examples = "tally signer --config=signer.yaml --check\n"
                "tally signer --config=signer.yaml",
    CLI_EXITS(exits),
    .run = run,
};
