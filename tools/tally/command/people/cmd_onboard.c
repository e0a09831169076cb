/* The command 'tally principal onboard'.
 *
 * It compares the ledger with its options, and records only what is missing (admin_batch.h). An
 * id that is taken counts as an earlier attempt only if it has the same key, or has never had
 * one, so the command cannot give a second key, or roles, to somebody else. */
#include <jansson.h>
#include <string.h>

#include "auditor/status/staff.h"
#include "base/os/clock.h"
#include "base/text/duration.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/notes.h"
#include "client/workflow/workflow_documents.h"
#include "command/people/admin_batch.h"
#include "crypto/keys/public_file.h"
#include "governance/policy/policy.h"

/* The registration, the key and the name are the other events. */
enum { GRANTS_MAX = BATCH_FILE_EVENTS_MAX - 3 };

struct onboarding {
    struct cli *cli;
    const char *id;          /* without "principal/" */
    struct workflow_run run; /* has the subject, and stages the name */
    struct public_file key;
    json_t *roles, *scopes; /* sorted; without --scope, the one scope is "" */
    uint64_t expires_ms;    /* 0: never */
    json_t *already;        /* sentences about what the ledger has */
    struct admin_batch batch;
};

#define TEXT(onboarding, ...) region_printf((onboarding)->cli->region, __VA_ARGS__)

/* ---- the options ---- */

static enum tally_err read_grants(struct onboarding *onboarding)
{
    struct cli *cli = onboarding->cli;
    const char *roles = cli_text(cli, "roles"), *scopes = cli_text(cli, "scope");
    char part[2 * LIMIT_SUBJECT_SIZE];

    while (text_part(&roles, part, sizeof part)) {
        if (keyfile_name_check(part, NULL) != TALLY_OK)
            return cli_invalid(cli, "--roles: '%.100s' is not the name of a role%s", part,
                               NAME_REMEDY(part));
        (void)out_insert_sorted(onboarding->roles, part);
    }
    while (text_part(&scopes, part, sizeof part)) {
        if (part[0] == '\0' || !out_insert_sorted(onboarding->scopes, part))
            return cli_invalid(cli, "--scope: '%.100s' is not a subject", part);
    }
    if (!cli_flag(cli, "scope")) out_push(onboarding->scopes, json_string(""));
    const size_t count =
        json_array_size(onboarding->roles) * json_array_size(onboarding->scopes);

    if (count == 0 || count > GRANTS_MAX)
        return cli_invalid(cli,
                           "--roles and --scope give %zu grants, one for each role and scope; "
                           "give 1 to %d",
                           count, GRANTS_MAX);
    if (!cli_flag(cli, "expires")) return TALLY_OK;
    options_warn_of_minutes(cli, "expires");
    return cli_time(cli, "expires", &onboarding->expires_ms);
}

static enum tally_err read_options(struct onboarding *onboarding)
{
    struct cli *cli = onboarding->cli;
    struct tally_diag diag = {""};
    enum tally_err err = workflow_subject(&cli->context, "principal", SUBJECT_PRINCIPAL,
                                          cli_text(cli, "principal"), onboarding->run.subject);

    if (err == TALLY_OK) err = read_grants(onboarding);
    if (err != TALLY_OK) return err;
    onboarding->id = text_last_segment(onboarding->run.subject);
    err = public_file_load(cli_text(cli, "public-key"), &onboarding->key, &diag);
    return err == TALLY_OK ? err : cli_failf(cli, err, "--public-key: %s", diag.text);
}

/* ---- whether the person may join ---- */

/* Sets *ret_enrolled if the key is the person's current one. */
static enum tally_err check_key(struct onboarding *onboarding, bool *ret_enrolled)
{
    struct cli *cli = onboarding->cli;
    const char *path = cli_text(cli, "public-key");
    struct tally_diag diag = {""};
    struct identity known;
    struct tally_hash id;

    pubkey_id(pubkey_bytes(&onboarding->key.key), &id);
    const enum tally_err err =
        identity_read(onboarding->run.cluster, &id, cli->region, &known, &diag);

    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (known.owner != NULL && !text_same(known.owner, onboarding->run.subject))
        return cli_invalid(cli,
                           "the key in '%s' belongs to %s; ask the newcomer for a key of "
                           "their own, from 'tally keygen --name=%s --out=%s'",
                           path, known.owner, onboarding->id, onboarding->id);
    if (known.owner != NULL && known.ended_index != 0)
        return cli_invalid(cli,
                           "%s is already registered, and record %llu revoked or replaced the "
                           "key in '%s'; use 'tally key enrol' and 'tally role grant'",
                           onboarding->run.subject, (unsigned long long)known.ended_index,
                           path);
    *ret_enrolled = known.owner != NULL;
    return TALLY_OK;
}

static enum tally_err check_person(struct onboarding *onboarding,
                                   const struct staff_principal *person, bool *ret_enrolled)
{
    struct cli *cli = onboarding->cli;
    const char *subject = onboarding->run.subject;

    if (person->kind != 0 && person->kind != POLICY_ACTOR_HUMAN)
        return cli_invalid(cli, "%s is a service or a robot; give the person another id",
                           subject);
    if (person->suspended)
        return cli_invalid(cli,
                           "%s was suspended or offboarded; if this person returns, begin with "
                           "'tally principal reinstate', and give anybody else another id",
                           subject);
    const enum tally_err err = check_key(onboarding, ret_enrolled);

    if (err != TALLY_OK || *ret_enrolled) return err;
    MAP_EACH (&person->keys, is_current)
        return cli_invalid(cli,
                           "%s is already registered, and has %s key; give a newcomer another "
                           "id, or add a key for this person with 'tally key enrol'",
                           subject, *is_current ? "another" : "had another");
    if (text_same(onboarding->key.name, onboarding->id)) return TALLY_OK;
    return cli_invalid(cli,
                       "the key in '%s' is named '%s', so it cannot sign as %s; give "
                       "--principal=%s, or ask for a key with the right name",
                       cli_text(cli, "public-key"), onboarding->key.name, subject,
                       onboarding->key.name);
}

/* ---- what the ledger lacks ---- */

static enum tally_err plan_key(struct onboarding *onboarding)
{
    struct workflow_run *run = &onboarding->run;
    const struct bytes key = pubkey_bytes(&onboarding->key.key);

    run->payload =
        cli_keep(onboarding->cli,
                 allocated(json_pack("{s:o}", "public_key", out_json_hex(key.data, key.size))));
    const enum tally_err err = take_passkey(run);

    if (err == TALLY_OK)
        admin_batch_add(&onboarding->batch, EVENT_KEY_ENROLLED, json_incref(run->payload),
                        TEXT(onboarding, "enrol the %s in %s",
                             pubkey_is_passkey(key) ? "passkey" : "key",
                             cli_text(onboarding->cli, "public-key")));
    return err;
}

static const char *describe_grant(struct onboarding *onboarding, struct identity_role grant)
{
    return TEXT(onboarding, "the role %s%s%s%s%s", grant.name,
                grant.scope[0] == '\0' ? "" : " for ", grant.scope,
                grant.expires_ms == 0 ? "" : " until ",
                grant.expires_ms == 0 ? "" : OUT_TIME_MS(grant.expires_ms));
}

static void plan_grant(struct onboarding *onboarding, const struct staff_principal *person,
                       struct identity_role wanted)
{
    MAP_EACH (&person->roles, role) {
        const struct identity_role *grant = &role->grant;

        if (role->revoked || !text_same(grant->name, wanted.name) ||
            !text_same(grant->scope, wanted.scope))
            continue;
        if (grant->expires_ms != 0 && grant->expires_ms <= clock_wall_ms()) continue;
        out_pushf(onboarding->already, "%s has %s", onboarding->id,
                  describe_grant(onboarding, *grant));
        return;
    }
    admin_batch_add(
        &onboarding->batch, EVENT_ROLE_GRANTED,
        json_pack("{s:s, s:s*, s:o*}", "role", wanted.name, "scope", text_or_null(wanted.scope),
                  "expires_ms",
                  wanted.expires_ms == 0 ? NULL : out_json_number(wanted.expires_ms)),
        TEXT(onboarding, "grant %s", describe_grant(onboarding, wanted)));
}

static void plan_grants(struct onboarding *onboarding, const struct staff_principal *person)
{
    const char *expires = cli_text(onboarding->cli, "expires");
    uint64_t duration_ms = 0;

    if (expires != NULL && duration_parse(expires, &duration_ms))
        onboarding->expires_ms =
            admin_batch_time_ms(&onboarding->batch, EVENT_ROLE_GRANTED) + duration_ms;
    JSON_EACH (onboarding->roles, role)
        JSON_EACH (onboarding->scopes, scope)
            plan_grant(onboarding, person,
                       (struct identity_role){json_string_value(role), json_string_value(scope),
                                              onboarding->expires_ms});
}

static enum tally_err plan_name(struct onboarding *onboarding)
{
    struct cli *cli = onboarding->cli;
    struct admin_batch *batch = &onboarding->batch;
    struct workflow_run *run = &onboarding->run;
    struct history names;
    enum tally_err err = history_read(run->cluster, run->subject, EVENT_PRINCIPAL_NAMED,
                                      run->arena, &names, &run->diag);

    if (err != TALLY_OK) return cluster_fail(cli->output, err, &run->diag);
    if (names.count > 0) {
        out_pushf(onboarding->already, "%s has a name, which 'tally principal name' changes",
                  onboarding->id);
        return TALLY_OK;
    }
    run->event = cli_keep(cli, allocated(json_object()));
    run->payload = cli_keep(cli, allocated(json_object()));
    run->before = admin_batch_earlier(batch, EVENT_PRINCIPAL_NAMED);
    run->earlier = run->before == NULL ? NULL : run->event; /* which reuses the commitment */
    err = notes_take_name(run);
    if (err != TALLY_OK) return err;
    admin_batch_add(batch, EVENT_PRINCIPAL_NAMED, json_incref(run->payload),
                    "record the name, of which the ledger gets only a salted hash");
    out_put(batch->steps[batch->steps_count - 1].draft, "commitments",
            json_incref(json_object_get(run->event, "commitments")));
    return workflow_screen_staged(run);
}

static enum tally_err plan(struct onboarding *onboarding)
{
    struct cli *cli = onboarding->cli;
    const char *subject = onboarding->run.subject;
    struct staff_principal person;
    struct tally_diag diag = {""};
    bool enrolled = false;
    enum tally_err err =
        staff_read_one(onboarding->run.cluster, subject, cli->region, &person, &diag);

    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    err = check_person(onboarding, &person, &enrolled);
    if (err != TALLY_OK) return err;
    if (person.kind != 0)
        out_pushf(onboarding->already, "%s is registered", subject);
    else
        admin_batch_add(&onboarding->batch, EVENT_PRINCIPAL_REGISTERED,
                        json_pack("{s:s}", "kind", "PRINCIPAL_KIND_HUMAN"),
                        TEXT(onboarding, "register the person %s", onboarding->id));
    if (enrolled)
        out_pushf(onboarding->already, "the key in %s is enrolled",
                  cli_text(cli, "public-key"));
    else
        err = plan_key(onboarding);
    if (err != TALLY_OK) return err;
    plan_grants(onboarding, &person);
    return cli_flag(cli, "name") ? plan_name(onboarding) : TALLY_OK;
}

/* ---- the result ---- */

/* Returns the URL of the ledger's server, or NULL if the command knows of none. */
static const char *server_of(struct onboarding *onboarding)
{
    struct documents store;

    if (workflow_store(&onboarding->run, &store, NULL) != TALLY_OK || store.server == NULL)
        return NULL;
    return region_strdup(onboarding->cli->region, store.path);
}

static void advise_binding(json_t *steps, const char *id)
{
    out_pushf(
        steps,
        "if %s signs in with the company's provider, the operator binds that account, so "
        "that a suspension ends its access ('tally account bind --principal=%s --sub=SUB')",
        id, id);
}

/* Returns sentences that tell the newcomer how to begin. */
static json_t *first_steps(struct onboarding *onboarding)
{
    struct cli *cli = onboarding->cli;
    const struct bytes origin = pubkey_origin(pubkey_bytes(&onboarding->key.key));
    const char *id = onboarding->id, *server = server_of(onboarding);
    json_t *steps = cli_keep(cli, allocated(json_array()));

    if (origin.size > 0) {
        out_pushf(steps, "%s opens %.*s, and signs there with the passkey", id,
                  (int)origin.size, (const char *)origin.data);
        out_pushf(steps,
                  "a passkey gives no read access; if the console is restricted, %s signs in "
                  "with the company's provider, or needs a link from 'tally console link'",
                  id);
        advise_binding(steps, id);
        return steps;
    }
    out_pushf(steps,
              "%s needs a copy of the trust file, and sets TALLY_TRUST to it, TALLY_KEY to the "
              "secret key, and TALLY_CLUSTER to %s",
              id, server != NULL ? server : cli_text(cli, "cluster"));
    if (server != NULL)
        out_pushf(
            steps,
            "a key gives no read access; if the server is restricted, %s runs 'tally "
            "login' with the company's provider, sets TALLY_CERT to a reader certificate "
            "('tally reader issue %s --access=full'), or sets TALLY_TOKEN to a token from the "
            "server's operator; 'tally help console link' explains access to the console",
            id, id);
    else
        out_pushf(steps,
                  "a key gives no read access; if the nodes are restricted, %s sets TALLY_CERT "
                  "to a reader certificate ('tally reader issue %s --access=full')",
                  id, id);
    if (server != NULL) advise_binding(steps, id);
    out_pushf(steps, "'tally whoami' then shows the roles, and 'tally pending' what is due");
    return steps;
}

static enum tally_err report(struct onboarding *onboarding)
{
    struct cli *cli = onboarding->cli;
    const struct admin_batch *batch = &onboarding->batch;
    const bool dry_run = cli_flag(cli, "dry-run"), waits = admin_batch_waits(batch);
    json_t *steps = first_steps(onboarding);

    if (cli->output->json) {
        json_t *object =
            json_pack("{s:s, s:b, s:b, s:O, s:O}", "principal", onboarding->run.subject,
                      "dry_run", dry_run, "complete", !dry_run && !waits, "already",
                      onboarding->already, "newcomer", steps);
        const enum tally_err err =
            out_json(cli->output, out_extended(object, admin_batch_json(batch)));

        if (err != TALLY_OK) return err;
    } else {
        JSON_EACH (onboarding->already, each)
            cli_line(cli, "already", "%s", json_string_value(each));
        admin_batch_print(batch);
        if (waits) submit_print_missing(cli->output, &batch->file.signing);
        JSON_EACH (steps, each)
            cli_line(cli, dry_run || waits ? "afterwards" : "newcomer", "%s",
                     json_string_value(each));
    }
    if (dry_run) cli_note(cli, "this was a dry run, so nothing was changed");
    if (waits) return TALLY_E_SIGNERS;
    return batch->unwitnessed ? TALLY_E_QUORUM : TALLY_OK;
}

/* ---- the command ---- */

static enum tally_err onboard(struct onboarding *onboarding)
{
    struct admin_batch *batch = &onboarding->batch;

    onboarding->run.cluster = cluster_of(batch->submit.client);
    onboarding->run.ledger_id = &batch->submit.ledger_id;
    enum tally_err err = plan(onboarding);

    if (err == TALLY_OK) err = admin_batch_check(batch);
    if (err != TALLY_OK) return err;
    if (cli_flag(onboarding->cli, "dry-run")) return report(onboarding);
    err = workflow_store_staged(&onboarding->run, false);
    if (err == TALLY_OK) err = admin_batch_record(batch);
    if (err == TALLY_E_SIGNERS && admin_batch_waits(batch)) return report(onboarding);
    return err == TALLY_OK ? report(onboarding) : err;
}

static enum tally_err run(struct cli *cli)
{
    struct onboarding *onboarding = region_zalloc(cli->region, 1, sizeof *onboarding);

    onboarding->cli = cli;
    onboarding->run = (struct workflow_run){.context = &cli->context,
                                            .row = workflow_named("principal name"),
                                            .arena = region_arena(cli->region)};
    onboarding->roles = cli_keep(cli, allocated(json_array()));
    onboarding->scopes = cli_keep(cli, allocated(json_array()));
    onboarding->already = cli_keep(cli, allocated(json_array()));
    enum tally_err err = read_options(onboarding);

    if (err != TALLY_OK) return err;
    err = admin_batch_open(cli, onboarding->run.subject, "onboard", &onboarding->batch);
    if (err == TALLY_OK) err = onboard(onboarding);
    workflow_drop_staged(&onboarding->run);
    admin_batch_close(&onboarding->batch);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT("principal", "NAME", "id of the person, such as p7f3", .required = true),
    OPTION_TEXT(
        "public-key", "FILE.pub",
        "the person's public key, from 'tally keygen' or the page of 'tally key invite'",
        .required = true),
    OPTION_TEXT("roles", "ROLE[,...]", "the person's roles, such as approver,deployer",
                .required = true),
    OPTION_TEXT("scope", "SCOPE[,...]",
                "limit each role to these subjects, such as model/scorer (default: all)"),
    OPTION_TEXT("expires", "WHEN",
                "the end of the roles, such as 365d or 2027-12-31 (default: never)"),
    OPTION_TEXT("name", "TEXT",
                "the name as people write it, which goes to the document store"),
    OPTION_FLAG("dry-run", "print the events, and change nothing"),
    CLI_CLUSTER,
    CLI_KEY,
    SIGNERS_WITH,
    SIGNERS_AS_ROOT,
    CLI_DOCUMENTS,
    SUBMIT_TRUST,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "an option is invalid, the id is taken or suspended, or the key belongs "
                      "to somebody else"},
    SUBMIT_TIMED_OUT,
    {TALLY_E_CONFLICT, "the pending file contains other events"},
    SUBMIT_NOT_COSIGNED,
    {TALLY_E_DENIED, "the rules deny an event, and the output names them"},
    {TALLY_E_SIGNERS, "a signature is missing, and the output names the signer's command"},
};
const struct cli_command command_principal_onboard = {
    .name = "principal onboard",
    CLI_OPTIONS(options),
    .summary = "register a person who joins, with a key and roles",
    .description =
        "Registers the person, enrols the key or passkey, grants the roles and records the "
        "name. The output ends with what the newcomer does next. The id can never be removed "
        "from the ledger, so use a random one.\n\n"
        "The events form one batch, so the second administrator signs once. With "
        "--with=FILE.pub, the batch waits on the server, and the command prints the 'tally "
        "sign' command that records it. Without a server, pass on the file "
        "NAME.onboard.pending, which is in $TALLY_RECEIPTS or the working directory.\n\n"
        "The command records only what the ledger lacks, so it is safe to repeat, and it "
        "changes no current role or name. It records nothing if a node would deny one of the "
        "events. It refuses an id that is suspended or has had another key, and a key that "
        "belongs to somebody else.",
    .examples = "tally principal onboard p7f3 --public-key=p7f3.pub --roles=approver,deployer "
                "--key=alice --with=bob.pub",
    CLI_EXITS(exits),
    .run = run,
};
