/* The command 'tally signer add'.
 *
 * It compares the ledger with its options, and records only what is missing (principal_plan.h).
 * The service's key file is created after all checks, and before the batch is signed, so
 * the ledger never gets a key whose secret was lost. */
#include <jansson.h>
#include <string.h>

#include "base/scoped.h"
#include "base/text/text.h"
#include "command/people/principal_plan.h"
#include "command/people/signer_rules.h"
#include "crypto/keys/key_spec.h"
#include "crypto/keys/public_file.h"
#include "crypto/secret.h"

struct setup {
    struct cli *cli;
    const char *key_file; /* of the service's secret key */
    struct key_spec key;  /* secret */
    bool creates_key;
    struct signer_rules rules;
    struct principal_plan plan;
};

#define TEXT(setup, ...) region_printf((setup)->cli->region, __VA_ARGS__)

/* ---- the options ---- */

/* Only the public key is needed, so neither a passphrase nor a token's PIN is asked for. */
static enum tally_err read_key(struct setup *setup)
{
    struct cli *cli = setup->cli;
    const char *path = cli_text(cli, "service-key");
    struct tally_diag diag = {""};
    const char *owner = setup->key.name, *name = setup->plan.name;
    struct public_file file;
    enum tally_err err;

    setup->key_file = path;
    if (text_ends(path, ".pub")) {
        setup->key_file = TEXT(setup, "%.*s", (int)(strlen(path) - strlen(".pub")), path);
        err = public_file_load(path, &file, &diag);
        if (err == TALLY_OK) setup->key.key = file.key;
        owner = file.name;
    } else if (disk_exists(path)) {
        err = key_spec_read(path, &setup->key, &diag);
    } else {
        setup->creates_key = true;
        (void)snprintf(setup->key.name, sizeof setup->key.name, "%s", name);
        err = keyfile_name_check(name, &diag);
        if (err == TALLY_OK) err = key_spec_generate(&setup->key, PUBKEY_ED25519);
    }
    if (err != TALLY_OK) return cli_failf(cli, err, "--service-key: %s", diag.text);
    if (text_same(owner, name)) return TALLY_OK;
    return cli_invalid(cli,
                       "--service-key: the key is named '%s', but the signer requires the "
                       "service's name; create one with 'tally keygen --name=%s'",
                       owner, name);
}

static enum tally_err read_options(struct setup *setup)
{
    struct principal_plan *plan = &setup->plan;

    TRY(principal_plan_options(plan, "service"));
    TRY(read_key(setup));
    plan->key = setup->key.key;
    plan->key_phrase = TEXT(setup, "%skey in %s", setup->creates_key ? "new " : "",
                            cli_text(setup->cli, "service-key"));
    return signer_rules_make(setup->cli, plan->name, setup->key_file, &setup->rules);
}

/* ---- the command ---- */

static enum tally_err make_plan(struct setup *setup)
{
    struct principal_plan *plan = &setup->plan;

    TRY(principal_plan_read(plan));
    /* A command that is repeated in another folder must not add a second key. */
    MAP_EACH (&plan->present.keys, is_valid)
        if (*is_valid && setup->creates_key)
            return cli_invalid(
                setup->cli,
                "%s already has a key, but '%s' does not exist; name that key or "
                "its .pub file, or create another with 'tally keygen'",
                plan->subject, setup->key_file);
    TRY(principal_plan_add(plan, NULL));
    TRY(principal_plan_delegate(plan));
    return admin_batch_check(&plan->batch);
}

static enum tally_err report(const struct setup *setup)
{
    struct cli *cli = setup->cli;
    const struct principal_plan *plan = &setup->plan;

    if (cli->output->json) {
        json_t *object = json_pack("{s:s, s:O, s:O}", "service", plan->subject, "signer_rule",
                                   setup->rules.signer, "access_rule", setup->rules.access);

        TRY(out_json(cli->output, out_extended(object, principal_plan_json(plan))));
    } else {
        principal_plan_print(plan);
        if (!admin_batch_waits(&plan->batch)) signer_rules_print(cli, &setup->rules);
    }
    return principal_plan_conclude(plan);
}

static enum tally_err set_up(struct setup *setup)
{
    struct cli *cli = setup->cli;
    struct admin_batch *batch = &setup->plan.batch;
    struct tally_diag diag = {""};
    enum tally_err err = make_plan(setup);

    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "dry-run")) return report(setup);
    if (setup->creates_key) err = key_spec_create(setup->key_file, &setup->key, &diag);
    if (err != TALLY_OK) return cli_failf(cli, err, "--service-key: %s", diag.text);
    err = admin_batch_record(batch);
    if (err == TALLY_E_SIGNERS && admin_batch_waits(batch)) return report(setup);
    return err == TALLY_OK ? report(setup) : err;
}

static enum tally_err run(struct cli *cli)
{
    struct setup *setup = region_zalloc(cli->region, 1, sizeof *setup);
    struct principal_plan *plan = &setup->plan;

    setup->cli = plan->cli = cli;
    plan->is_service = true;
    enum tally_err err = read_options(setup);

    if (err == TALLY_OK) {
        err = admin_batch_open(cli, plan->subject, "signer-add", &plan->batch);
        if (err == TALLY_OK) err = set_up(setup);
        admin_batch_close(&plan->batch);
    }
    secret_wipe(&setup->key, sizeof setup->key);
    return err;
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    CLI_KEY,
    SIGNERS_WITH,
    OPTION_TEXT("service", "NAME", "the service that the jobs act as", .required = true),
    OPTION_TEXT("service-key", "FILE",
                "the service's key, which is created unless it exists; or its FILE.pub",
                .required = true),
    OPTION_TEXT("roles", "ROLE[,...]", "the service's roles, such as author,evaluator",
                .required = true),
    OPTION_TEXT("scope", "SCOPE[,...]",
                "the subjects of the delegation and the rule, such as model/scorer,dataset",
                .required = true),
    OPTION_TEXT(
        "events", "TYPE[,...]",
        "event types, or the tasks train, evaluate, release, deploy, monitor and retire",
        .required = true),
    OPTION_TEXT("expires", "WHEN", "the end of the delegation, such as 90d or 2027-12-31",
                .required = true),
    OPTION_TEXT(
        "responsible", "NAME",
        "the person who is responsible for the service (default: the present one, or else "
        "you)"),
    OPTION_TEXT("platform", "NAME", "github, gitlab or kubernetes", .required = true),
    OPTION_TEXT("claims", "NAME=VALUE[,...]", "the claims that a job's token must have",
                .required = true),
    OPTION_TEXT("authors", "NAME[,...]",
                "the authors of what the jobs register, for tokens that name no starter"),
    SUBMIT_TRUST,
    OPTION_FLAG("dry-run", "print the events and the rules, and change nothing"),
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID,
     "an option is invalid, or does not suit what the ledger has of the service"},
    SUBMIT_TIMED_OUT,
    {TALLY_E_CONFLICT, "the pending file contains other events"},
    SUBMIT_NOT_COSIGNED,
    {TALLY_E_DENIED, "the rules deny an event, and the output names them"},
    {TALLY_E_SIGNERS, "a signature or the responsible person's delegation is missing, and the "
                      "output names the next command"},
};
const struct cli_command command_signer_add = {
    .name = "signer add",
    CLI_OPTIONS(options),
    .summary = "set up a service for CI jobs, and print the signer's rule",
    .description =
        "Registers the service, enrols its key, grants its roles, names the responsible person "
        "and grants the delegation. It then prints a rule for the file of 'tally signer', and "
        "a "
        "rule for 'access.oidc' in the server's file. The signer looks for a relative key path "
        "beside its file.\n\n"
        "Both rules refuse the jobs of pull requests and merge requests.\n\n"
        "The administrative events form one batch, so the second administrator signs once. "
        "With "
        "--with=NAME, the command leaves the batch on the server and in "
        "SERVICE.signer-add.pending, for 'tally sign'. "
        "Repeat it afterwards, for the delegation and the rules. A passkey cannot sign several "
        "events at "
        "once.\n\n"
        "The command records only what the ledger lacks, so it is safe to repeat. It records "
        "nothing if a node would deny one of the events. It does not extend a current "
        "delegation; 'tally delegation grant' does.\n\n"
        "The responsible person counts as an author of what the service trains, so a policy "
        "that "
        "excludes authors does not count that person's vote. Only that person can grant the "
        "delegation. If it is not you, the command prints the line for that person to run.",
    .examples =
        "tally signer add --key=alice --with=bob --service=trainer --service-key=trainer "
        "--roles=author,evaluator --scope=model/scorer --events=train,evaluate,release "
        "--expires=90d --platform=github --claims=repository_id=74,repository_owner_id=65,"
        "workflow_ref=acme/scorer/.github/workflows/release.yml@refs/heads/main",
    CLI_EXITS(exits),
    .run = run,
};
