/* The command 'tally signer add'.
 *
 * It compares the ledger with its options, and records only what is missing
 * (admin_batch.h). The service's key file is created after all checks, and before the batch is
 * signed, so the ledger never gets a key whose secret was lost. */
#include <jansson.h>
#include <string.h>

#include "auditor/status/staff.h"
#include "base/os/clock.h"
#include "base/text/duration.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "client/read/validity.h"
#include "client/workflow/defaults/defaults.h"
#include "command/people/admin_batch.h"
#include "command/people/signer_rules.h"
#include "command/shell_word.h"
#include "crypto/keys/key_spec.h"
#include "crypto/keys/public_file.h"
#include "crypto/secret.h"
#include "formats/event/delegation.h"
#include "governance/policy/policy.h"

enum { DAY_MS = 24 * 60 * 60 * 1000, ROLES_MAX = 16 };

struct setup {
    struct cli *cli;
    const char *subject, *name; /* of the service */
    const char *key_file;       /* of its secret key */
    struct key_spec key;        /* secret */
    bool creates_key;
    const char *actor, *responsible; /* as subjects */
    const char *delegation_command;  /* if only another person can grant it; or NULL */
    json_t *roles;
    json_t *already; /* sentences about what the ledger has */
    struct signer_rules rules;
    struct admin_batch batch;
};

#define TEXT(setup, ...) region_printf((setup)->cli->region, __VA_ARGS__)

/* ---- the options ---- */

static enum tally_err read_roles(struct setup *setup)
{
    struct cli *cli = setup->cli;
    const char *roles = cli_text(cli, "roles");
    char role[2 * LIMIT_SUBJECT_SIZE];

    while (text_part(&roles, role, sizeof role)) {
        if (keyfile_name_check(role, NULL) != TALLY_OK)
            return cli_invalid(cli, "--roles: '%.100s' is not the name of a role%s", role,
                               NAME_REMEDY(role));
        (void)out_insert_sorted(setup->roles, role);
    }
    if (json_array_size(setup->roles) <= ROLES_MAX) return TALLY_OK;
    return cli_invalid(cli, "--roles: give at most %d roles", ROLES_MAX);
}

/* A node cannot check the expiry of a delegation to a service that is not yet registered. */
static enum tally_err check_expiry(struct cli *cli)
{
    uint64_t expires_ms = 0;
    const enum tally_err err = cli_time(cli, "expires", &expires_ms);

    options_warn_of_minutes(cli, "expires");
    if (err != TALLY_OK ||
        expires_ms <= clock_wall_ms() + (uint64_t)DELEGATION_DAYS_MAX * DAY_MS)
        return err;
    return cli_invalid(cli, "--expires: a delegation lasts at most %d days",
                       DELEGATION_DAYS_MAX);
}

/* Only the public key is needed, so neither a passphrase nor a token's PIN is asked for. */
static enum tally_err read_key(struct setup *setup)
{
    struct cli *cli = setup->cli;
    const char *path = cli_text(cli, "service-key");
    struct tally_diag diag = {""};
    const char *owner = setup->key.name;
    struct public_file file;
    enum tally_err err;

    setup->key_file = path;
    if (text_ends(path, ".pub")) {
        setup->key_file = TEXT(setup, "%.*s", (int)(strlen(path) - strlen(".pub")), path);
        err = public_file_load(path, &file, &diag);
        if (err == TALLY_OK) setup->key.key = file.key;
        owner = file.name;
        if (err == TALLY_OK && pubkey_is_passkey(pubkey_bytes(&file.key)))
            return cli_invalid(cli, "--service-key: a signer cannot use a passkey");
    } else if (disk_exists(path)) {
        err = key_spec_read(path, &setup->key, &diag);
    } else {
        setup->creates_key = true;
        (void)snprintf(setup->key.name, sizeof setup->key.name, "%s", setup->name);
        err = keyfile_name_check(setup->name, &diag);
        if (err == TALLY_OK) err = key_spec_generate(&setup->key, PUBKEY_ED25519);
    }
    if (err != TALLY_OK) return cli_failf(cli, err, "--service-key: %s", diag.text);
    if (text_same(owner, setup->name)) return TALLY_OK;
    return cli_invalid(cli,
                       "--service-key: the key is named '%s', but the signer requires the "
                       "service's name; create one with 'tally keygen --name=%s'",
                       owner, setup->name);
}

static enum tally_err read_principal(struct cli *cli, const char *option,
                                     const char **ret_subject)
{
    char subject[LIMIT_SUBJECT_SIZE + 1];

    if (!cli_flag(cli, option)) return TALLY_OK;
    const enum tally_err err = workflow_subject(&cli->context, option, SUBJECT_PRINCIPAL,
                                                cli_text(cli, option), subject);

    if (err == TALLY_OK) *ret_subject = region_strdup(cli->region, subject);
    return err;
}

static enum tally_err read_options(struct setup *setup)
{
    struct cli *cli = setup->cli;
    enum tally_err err = read_principal(cli, "service", &setup->subject);

    if (err != TALLY_OK) return err;
    setup->name = text_last_segment(setup->subject);
    err = read_principal(cli, "responsible", &setup->responsible);
    if (err == TALLY_OK) err = read_roles(setup);
    if (err == TALLY_OK) err = check_expiry(cli);
    if (err == TALLY_OK) err = read_key(setup);
    if (err != TALLY_OK) return err;
    return signer_rules_make(cli, setup->name, setup->key_file, &setup->rules);
}

/* ---- what the ledger lacks ---- */

static enum tally_err plan_principal(struct setup *setup, const struct staff_principal *service)
{
    if (service->kind == POLICY_ACTOR_HUMAN)
        return cli_invalid(setup->cli, "%s is a person; give the service a name of its own",
                           setup->subject);
    if (service->suspended)
        return cli_invalid(setup->cli, "%s is suspended; see 'tally principal reinstate'",
                           setup->subject);
    if (service->kind != 0)
        out_pushf(setup->already, "%s is registered", setup->subject);
    else
        admin_batch_add(&setup->batch, EVENT_PRINCIPAL_REGISTERED,
                        json_pack("{s:s}", "kind", "PRINCIPAL_KIND_SERVICE"),
                        TEXT(setup, "register the service %s", setup->name));
    return TALLY_OK;
}

static enum tally_err plan_key(struct setup *setup, const struct staff_principal *service)
{
    const struct bytes key = pubkey_bytes(&setup->key.key);
    const char *path = cli_text(setup->cli, "service-key");
    struct tally_hash id;

    pubkey_id(key, &id);
    const bool *is_current = MAP_GET(&service->keys, OUT_HEX(id.bytes));

    if (is_current != NULL && !*is_current)
        return cli_invalid(
            setup->cli, "the key in '%s' was revoked or replaced; name another --service-key",
            path);
    if (is_current != NULL) {
        out_pushf(setup->already, "the key in %s is enrolled", path);
        return TALLY_OK;
    }
    /* A command that is repeated in another folder must not add a second key. */
    MAP_EACH (&service->keys, is_valid)
        if (*is_valid && setup->creates_key)
            return cli_invalid(
                setup->cli,
                "%s already has a key, but '%s' does not exist; name that key or "
                "its .pub file, or create another with 'tally keygen'",
                setup->subject, path);
    admin_batch_add(
        &setup->batch, EVENT_KEY_ENROLLED,
        json_pack("{s:o}", "public_key", out_json_hex(key.data, key.size)),
        TEXT(setup, "enrol the %skey in %s", setup->creates_key ? "new " : "", path));
    return TALLY_OK;
}

static void plan_role(struct setup *setup, const struct staff_principal *service,
                      const char *name)
{
    MAP_EACH (&service->roles, role) {
        const struct identity_role *grant = &role->grant;

        if (role->revoked || strcmp(grant->name, name) != 0 || grant->scope[0] != '\0')
            continue;
        if (grant->expires_ms != 0 && grant->expires_ms <= clock_wall_ms()) continue;
        out_pushf(setup->already, "%s has the role %s", setup->name, name);
        return;
    }
    admin_batch_add(&setup->batch, EVENT_ROLE_GRANTED, json_pack("{s:s}", "role", name),
                    TEXT(setup, "grant the role %s", name));
}

/* A change ends the service's delegations, so only --responsible replaces a person. */
static void plan_responsible(struct setup *setup, const struct staff_principal *service)
{
    const char *present = text_or_null(service->responsible);

    if (setup->responsible == NULL)
        setup->responsible = present != NULL ? present : setup->actor;
    const char *name = text_last_segment(setup->responsible);

    if (text_same(present, setup->responsible)) {
        out_pushf(setup->already, "%s is responsible for %s", name, setup->name);
        return;
    }
    admin_batch_add(&setup->batch, EVENT_PRINCIPAL_UPDATED,
                    json_pack("{s:s*, s:s*, s:s}", "unit", text_or_null(service->unit), "site",
                              text_or_null(service->site), "responsible", setup->responsible),
                    present == NULL
                        ? TEXT(setup, "make %s responsible for %s", name, setup->name)
                        : TEXT(setup, "make %s responsible for %s, which ends %s's delegations",
                               name, setup->name, text_last_segment(present)));
}

static bool lists_all(const char *const *texts, uint32_t count, const json_t *wanted)
{
    JSON_EACH (wanted, each)
        if (!text_among(json_string_value(each), texts, count)) return false;
    return true;
}

static bool is_enough(const struct setup *setup, const struct validity_item *item,
                      const json_t *wanted)
{
    const struct event *event = &item->record.event;
    const struct event_delegation *terms = &event->delegation_granted;
    const enum delegation_status status = item->delegation.status;

    return status == DELEGATION_ACTIVE && text_same(event->actor, setup->responsible) &&
           lists_all(terms->scopes, terms->scopes_count, json_object_get(wanted, "scopes")) &&
           lists_all(terms->types, terms->types_count, json_object_get(wanted, "types"));
}

static void add_delegation(struct setup *setup, json_t *payload)
{
    struct cli *cli = setup->cli;
    const char *expires = cli_text(cli, "expires");
    uint64_t expires_ms = 0;

    if (!text_same(setup->responsible, setup->actor)) {
        setup->delegation_command = TEXT(
            setup,
            "tally delegation grant --key=FILE --principal=%s --scope=%s --events=%s "
            "--expires=%s",
            setup->name, shell_word(cli->region, cli_text(cli, "scope")),
            shell_word(cli->region, cli_text(cli, "events")), shell_word(cli->region, expires));
        return;
    }
    if (duration_parse(expires, &expires_ms))
        expires_ms += admin_batch_time_ms(&setup->batch, EVENT_DELEGATION_GRANTED);
    else
        (void)!cli_time(cli, "expires",
                        &expires_ms); /* a date, which check_expiry() accepted */
    out_put(payload, "expires_ms", out_json_number(expires_ms));
    admin_batch_add(&setup->batch, EVENT_DELEGATION_GRANTED, json_incref(payload),
                    TEXT(setup, "delegate %s for %s until %s", cli_text(cli, "events"),
                         cli_text(cli, "scope"), OUT_TIME_MS(expires_ms)));
}

static enum tally_err plan_delegation(struct setup *setup, struct cluster cluster)
{
    struct cli *cli = setup->cli;
    struct workflow_run run = {.context = &cli->context,
                               .cluster = cluster,
                               .arena = region_arena(cli->region),
                               .payload = cli_keep(cli, allocated(json_object()))};
    struct tally_diag diag = {""};
    struct validity_list list;
    enum tally_err err = take_delegation(&run);

    if (err != TALLY_OK) return err;
    err = validity_read(cluster, EVENT_DELEGATION_GRANTED, setup->subject, run.arena, &list,
                        &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    for (uint32_t i = list.count; i-- > 0;) {
        const struct history_event *record = &list.items[i].record;

        if (!is_enough(setup, &list.items[i], run.payload)) continue;
        out_pushf(setup->already, "record %llu delegates these events until %s",
                  (unsigned long long)record->index,
                  OUT_TIME_MS(record->event.delegation_granted.expires_ms));
        return TALLY_OK;
    }
    add_delegation(setup, run.payload);
    return TALLY_OK;
}

static enum tally_err plan(struct setup *setup)
{
    static const struct staff_principal absent;
    const struct cluster cluster = cluster_of(setup->batch.submit.client);
    struct tally_diag diag = {""};
    struct staff staff;
    enum tally_err err = staff_read(cluster, setup->cli->region, &staff, &diag);

    if (err != TALLY_OK) return cluster_fail(setup->cli->output, err, &diag);
    const struct staff_principal *service = MAP_GET(&staff.principals, setup->name);

    if (service == NULL) service = &absent;
    setup->actor = TEXT(setup, "principal/%s", setup->batch.submit.key.name);
    err = plan_principal(setup, service);
    if (err == TALLY_OK) err = plan_key(setup, service);
    if (err != TALLY_OK) return err;
    JSON_EACH (setup->roles, role) plan_role(setup, service, json_string_value(role));
    plan_responsible(setup, service);
    return plan_delegation(setup, cluster);
}

/* ---- the result ---- */

static enum tally_err print_json(const struct setup *setup, bool is_complete)
{
    const bool waits = admin_batch_waits(&setup->batch);
    json_t *object = json_pack(
        "{s:s, s:s, s:b, s:b, s:O, s:s*, s:O, s:O}", "service", setup->subject, "responsible",
        setup->responsible, "dry_run", cli_flag(setup->cli, "dry-run"), "complete", is_complete,
        "already", setup->already, "next", waits ? NULL : setup->delegation_command,
        "signer_rule", setup->rules.signer, "access_rule", setup->rules.access);

    return out_json(setup->cli->output, out_extended(object, admin_batch_json(&setup->batch)));
}

static void print_text(const struct setup *setup)
{
    struct cli *cli = setup->cli;
    const struct admin_batch *batch = &setup->batch;

    JSON_EACH (setup->already, each) cli_line(cli, "already", "%s", json_string_value(each));
    admin_batch_print(batch);
    cli_line(cli, "votes",
             "%s counts as an author of what %s trains, and cannot approve its recipes",
             text_last_segment(setup->responsible), setup->name);
    if (admin_batch_waits(batch))
        submit_print_missing(cli->output, &batch->file.signing);
    else
        signer_rules_print(cli, &setup->rules);
}

static enum tally_err report(const struct setup *setup)
{
    struct cli *cli = setup->cli;
    const bool dry_run = cli_flag(cli, "dry-run"), waits = admin_batch_waits(&setup->batch);
    const bool is_complete = !dry_run && !waits && setup->delegation_command == NULL;
    const enum tally_err err = cli->output->json ? print_json(setup, is_complete) : TALLY_OK;

    if (!cli->output->json) print_text(setup);
    if (err != TALLY_OK) return err;
    if (setup->delegation_command != NULL && !waits) {
        cli_note(cli, "the delegation is missing, because only %s can grant it",
                 text_last_segment(setup->responsible));
        cli_note(cli, "next: %s", setup->delegation_command);
    }
    if (dry_run) {
        cli_note(cli, "this was a dry run, so nothing was changed");
        return TALLY_OK;
    }
    if (!is_complete) return TALLY_E_SIGNERS;
    return setup->batch.unwitnessed ? TALLY_E_QUORUM : TALLY_OK;
}

/* ---- the command ---- */

static enum tally_err set_up(struct setup *setup)
{
    struct cli *cli = setup->cli;
    struct tally_diag diag = {""};
    enum tally_err err = plan(setup);

    if (err == TALLY_OK) err = admin_batch_check(&setup->batch);
    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "dry-run")) return report(setup);
    if (setup->creates_key) err = key_spec_create(setup->key_file, &setup->key, &diag);
    if (err != TALLY_OK) return cli_failf(cli, err, "--service-key: %s", diag.text);
    err = admin_batch_record(&setup->batch);
    if (err == TALLY_E_SIGNERS && admin_batch_waits(&setup->batch)) return report(setup);
    return err == TALLY_OK ? report(setup) : err;
}

static enum tally_err run(struct cli *cli)
{
    struct setup *setup = region_zalloc(cli->region, 1, sizeof *setup);

    setup->cli = cli;
    setup->roles = cli_keep(cli, allocated(json_array()));
    setup->already = cli_keep(cli, allocated(json_array()));
    enum tally_err err = read_options(setup);

    if (err == TALLY_OK) {
        err = admin_batch_open(cli, setup->subject, "signer-add", &setup->batch);
        if (err == TALLY_OK) err = set_up(setup);
        admin_batch_close(&setup->batch);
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
        "--with=FILE.pub, the command leaves the batch on the server and in "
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
