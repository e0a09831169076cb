/* The command 'tally principal onboard'.
 *
 * It compares the ledger with its options, and records only what is missing (principal_plan.h).
 * An id that is taken counts as an earlier attempt only if it has the same key, or has never
 * had one, so the command cannot give a second key, or roles, to somebody else. */
#include <jansson.h>
#include <string.h>

#include "base/scoped.h"
#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/notes.h"
#include "client/workflow/workflow_documents.h"
#include "command/people/principal_plan.h"
#include "crypto/keys/public_file.h"
#include "submit/key_codes.h"

#define GATE_DELEGATION_LIFE "366d" /* without --expires */

struct onboarding {
    struct cli *cli;
    struct workflow_run run; /* has the subject, and stages the name */
    struct public_file key;
    struct principal_plan plan;
};

/* ---- the options ---- */

/* A gate is a service with fixed terms, for which the options stand. */
static enum tally_err read_gate_options(struct cli *cli, struct principal_plan *plan)
{
    const char *fixed = cli_first_given(cli, "roles", "scope", "events");

    TRY(cli_subject(cli, SUBJECT_ENDPOINT, &plan->endpoint));
    if (plan->endpoint == nullptr)
        return cli_flag(cli, "environment")
                   ? cli_invalid(cli, "--environment applies only to a gate; add --endpoint")
                   : TALLY_OK;
    if (fixed != nullptr || text_same(cli_text(cli, "kind"), "human"))
        return cli_invalid(cli,
                           "a gate is a service that only records what runs at its endpoint; "
                           "omit --%s",
                           fixed != nullptr ? fixed : "kind");
    cli_default(cli, "kind", "service");
    cli_default(cli, "roles", "deployer");
    cli_default(cli, "scope", plan->endpoint);
    cli_default(cli, "events", event_type_name(EVENT_DEPLOYMENT_OBSERVED));
    cli_default(cli, "expires", GATE_DELEGATION_LIFE);
    return TALLY_OK;
}

static enum tally_err read_options(struct onboarding *onboarding)
{
    struct cli *cli = onboarding->cli;
    struct principal_plan *plan = &onboarding->plan;

    TRY(read_gate_options(cli, plan));
    const char *kind = cli_text_or(cli, "kind", "human"), *key = cli_text(cli, "public-key");
    struct tally_diag diag = {""};

    plan->is_service = text_same(kind, "service");
    if (!plan->is_service && !text_same(kind, "human"))
        return cli_invalid(cli, "--kind=%s is invalid; use human or service", kind);
    TRY(principal_plan_options(plan, "principal"));
    (void)snprintf(onboarding->run.subject, sizeof onboarding->run.subject, "%s",
                   plan->subject);
    const enum tally_err err = public_file_load(key, &onboarding->key, &diag);

    if (err != TALLY_OK) return cli_failf(cli, err, "--public-key: %s", diag.text);
    plan->key = onboarding->key.key;
    const char *noun = pubkey_is_passkey(pubkey_bytes(&plan->key)) ? "passkey" : "key";

    plan->key_phrase = disk_exists(key) ? region_printf(cli->region, "%s in %s", noun, key)
                                        : region_printf(cli->region, "given %s", noun);
    return TALLY_OK;
}

/* ---- what the ledger lacks ---- */

/* Checks a key that is not enrolled, and leaves the further fields of its event in the run. */
static enum tally_err take_new_key(struct onboarding *onboarding)
{
    struct cli *cli = onboarding->cli;
    struct principal_plan *plan = &onboarding->plan;
    const char *owner = onboarding->key.name;

    MAP_EACH (&plan->present.keys, is_current)
        return cli_invalid(cli,
                           "%s is already registered, and has %s key; give a newcomer another "
                           "id, or add a key for this principal with 'tally key enrol'",
                           plan->subject, *is_current ? "another" : "had another");
    if (!text_same(owner, plan->name))
        return cli_invalid(cli,
                           "the %s is named '%s', so it cannot sign as %s; give "
                           "--principal=%s, or ask for a key with the right name",
                           plan->key_phrase, owner, plan->subject, owner);
    onboarding->run.payload = cli_keep(cli, allocated(json_object()));
    return take_passkey(&onboarding->run);
}

static enum tally_err plan_name(struct onboarding *onboarding)
{
    struct cli *cli = onboarding->cli;
    struct admin_batch *batch = &onboarding->plan.batch;
    struct workflow_run *run = &onboarding->run;
    struct history names;
    enum tally_err err = history_read(run->cluster, run->subject, EVENT_PRINCIPAL_NAMED,
                                      run->arena, &names, &run->diag);

    if (err != TALLY_OK) return cluster_fail(cli->output, err, &run->diag);
    if (names.count > 0) {
        out_pushf(onboarding->plan.already,
                  "%s has a name, which 'tally principal name' changes", onboarding->plan.name);
        return TALLY_OK;
    }
    run->event = cli_keep(cli, allocated(json_object()));
    run->payload = cli_keep(cli, allocated(json_object()));
    run->before = admin_batch_earlier(batch, EVENT_PRINCIPAL_NAMED);
    run->earlier = run->before == NULL ? NULL : run->event; /* which reuses the commitment */
    err = notes_take_name(run);
    if (err != TALLY_OK) return err;
    const struct admin_step *step =
        admin_batch_add(batch, EVENT_PRINCIPAL_NAMED, json_incref(run->payload),
                        "record the name, of which the ledger gets only a salted hash");

    out_put(step->draft, "commitments",
            json_incref(json_object_get(run->event, "commitments")));
    return workflow_screen_staged(run);
}

/* The actor registers the endpoint alone and at once. If that waited with the other events, the
 * batch of a second gate for the same endpoint would be denied. */
static enum tally_err plan_endpoint(struct onboarding *onboarding)
{
    struct cli *cli = onboarding->cli;
    struct principal_plan *plan = &onboarding->plan;
    struct workflow_run *run = &onboarding->run;
    const char *wanted = nullptr;
    struct history found;

    TRY(cli_subject(cli, SUBJECT_ENVIRONMENT, &wanted));
    if (wanted != nullptr) wanted = text_last_segment(wanted);
    const enum tally_err err =
        history_read(run->cluster, plan->endpoint, EVENT_ENDPOINT_REGISTERED, run->arena,
                     &found, &run->diag);

    if (err != TALLY_OK) return cluster_fail(cli->output, err, &run->diag);
    if (found.count > 0) {
        const char *present = found.events[0].event.environment;

        if (wanted != nullptr && !text_same(wanted, present))
            return cli_invalid(
                cli, "%s is in %s, and not in %s; a gate there needs another endpoint",
                plan->endpoint, present, wanted);
        out_pushf(plan->already, "%s is registered in %s", plan->endpoint, present);
        return TALLY_OK;
    }
    if (wanted == nullptr)
        return cli_invalid(cli, "%s is not registered; add --environment=NAME to register it",
                           plan->endpoint);
    struct admin_step *step = admin_batch_add(
        &plan->batch, EVENT_ENDPOINT_REGISTERED,
        json_pack("{s:s, s:s}", "environment", wanted, "kind", "ENDPOINT_KIND_ONLINE"),
        region_printf(cli->region, "register %s in %s", plan->endpoint, wanted));

    out_set_text(step->draft, "subject", plan->endpoint);
    step->is_actors_own = !cli_flag(cli, "as-root");
    return TALLY_OK;
}

static enum tally_err make_plan(struct onboarding *onboarding)
{
    struct principal_plan *plan = &onboarding->plan;

    TRY(principal_plan_read(plan));
    if (!plan->is_enrolled) TRY(take_new_key(onboarding));
    if (plan->endpoint != nullptr) TRY(plan_endpoint(onboarding));
    TRY(principal_plan_add(plan, onboarding->run.payload));
    if (cli_flag(onboarding->cli, "name")) TRY(plan_name(onboarding));
    TRY(principal_plan_delegate(plan));
    return admin_batch_check(&plan->batch);
}

/* ---- the result ---- */

static bool knows_server(struct onboarding *onboarding)
{
    struct documents store;

    return workflow_store(&onboarding->run, &store, NULL) == TALLY_OK && store.server != NULL;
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
    const char *id = onboarding->plan.name;
    const bool has_server = knows_server(onboarding);
    json_t *steps = cli_keep(cli, allocated(json_array()));

    if (onboarding->plan.endpoint != nullptr) {
        out_pushf(steps,
                  "under a context from 'tally join --endpoint', %s records what it runs", id);
        return steps;
    }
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
    if (!has_server) {
        out_pushf(steps,
                  "%s needs a copy of the trust file, and sets TALLY_TRUST to it, TALLY_KEY to "
                  "the secret key, and TALLY_CLUSTER to %s",
                  id, cli_text(cli, "cluster"));
        out_pushf(steps,
                  "a key gives no read access; if the nodes are restricted, %s sets TALLY_CERT "
                  "to a reader certificate ('tally reader issue %s --access=full')",
                  id, id);
    } else {
        out_pushf(steps,
                  "unless %s has joined, send the link from 'tally invite'; the key gives read "
                  "access if "
                  "the server has access.enrolled_keys",
                  id);
    }
    if (has_server && !onboarding->plan.is_service) advise_binding(steps, id);
    if (cli_flag(cli, "roles"))
        out_pushf(steps,
                  "'tally whoami' then shows the roles, and 'tally pending' what is due");
    return steps;
}

static enum tally_err report(struct onboarding *onboarding)
{
    struct cli *cli = onboarding->cli;
    const struct principal_plan *plan = &onboarding->plan;
    const struct admin_batch *batch = &plan->batch;
    const bool is_later = cli_flag(cli, "dry-run") || admin_batch_waits(batch);
    json_t *steps = first_steps(onboarding);
    json_t *object = cli_keep(
        cli, allocated(json_pack("{s:s, s:O}", "principal", plan->subject, "newcomer", steps)));

    if (!cli->output->json) principal_plan_print(plan);
    /* The request for signatures has already given the code. */
    for (uint32_t i = 0; i < batch->steps_count; i++)
        if (cli->output->json || !admin_batch_waits(batch))
            key_codes_tell(cli->output, &batch->events[i], object);
    if (cli->output->json)
        TRY(out_json(cli->output,
                     out_extended(json_incref(object), principal_plan_json(plan))));
    else
        JSON_EACH (steps, each)
            if (cli->output->verbose)
                cli_line(cli, is_later ? "afterwards" : "newcomer", "%s",
                         json_string_value(each));
            else if (each_at == 0 && !is_later && plan->endpoint == nullptr)
                cli_next(cli, "%s", json_string_value(each));
    return principal_plan_conclude(plan);
}

/* ---- the command ---- */

static enum tally_err onboard(struct onboarding *onboarding)
{
    struct admin_batch *batch = &onboarding->plan.batch;

    onboarding->run.cluster = cluster_of(batch->submit.client);
    onboarding->run.ledger_id = &batch->submit.ledger_id;
    TRY(make_plan(onboarding));
    if (cli_flag(onboarding->cli, "dry-run")) return report(onboarding);
    TRY(workflow_store_staged(&onboarding->run, false));
    const enum tally_err err = admin_batch_record(batch);

    if (err == TALLY_E_SIGNERS && admin_batch_waits(batch)) return report(onboarding);
    return err == TALLY_OK ? report(onboarding) : err;
}

static enum tally_err run(struct cli *cli)
{
    struct onboarding *onboarding = region_zalloc(cli->region, 1, sizeof *onboarding);
    struct principal_plan *plan = &onboarding->plan;

    onboarding->cli = plan->cli = cli;
    onboarding->run = (struct workflow_run){.context = &cli->context,
                                            .row = workflow_named("principal name"),
                                            .arena = region_arena(cli->region)};
    TRY(read_options(onboarding));
    enum tally_err err = admin_batch_open(cli, plan->subject, "onboard", &plan->batch);

    if (err == TALLY_OK) err = onboard(onboarding);
    workflow_drop_staged(&onboarding->run);
    admin_batch_close(&plan->batch);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT("principal", "NAME", "id of the person or service, such as p7f3",
                .required = true),
    OPTION_TEXT("public-key", "LINE|FILE.pub",
                "the line that 'tally join' printed, or the file from 'tally keygen' or the "
                "page of 'tally key invite'",
                .required = true),
    OPTION_TEXT("roles", "ROLE[,...]",
                "the roles, such as approver,deployer; a service without any can only check",
                .unless = (const char *const[]){"kind", "endpoint", nullptr}),
    OPTION_TEXT("kind", "WORD", "human or service (default: human)"),
    OPTION_TEXT("endpoint", "NAME",
                "register a gate, a service that may only record what runs at this endpoint"),
    OPTION_TEXT("environment", "NAME",
                "with --endpoint: its environment, in which the command registers a new one"),
    OPTION_TEXT("scope", "SCOPE[,...]",
                "limit a person's roles (default: all), or a service's delegation, to these "
                "subjects, such as model/scorer"),
    OPTION_TEXT("events", "TYPE[,...]",
                "what a service may record unattended: event types, or the tasks train, "
                "evaluate, release, deploy, monitor and retire"),
    OPTION_TEXT("expires", "WHEN",
                "the end of a person's roles (default: never), or of a service's delegation "
                "(default: " PLAN_DELEGATION_LIFE ", for a gate " GATE_DELEGATION_LIFE
                "), such as 365d or 2027-12-31"),
    OPTION_TEXT("responsible", "NAME",
                "the person who is responsible for a service (default: the present one, or "
                "else you)"),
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
    {TALLY_E_MALFORMED, "the key's line or file is damaged"},
    SUBMIT_TIMED_OUT,
    {TALLY_E_CONFLICT, "the pending file contains other events"},
    SUBMIT_NOT_COSIGNED,
    {TALLY_E_DENIED, "the rules deny an event, and the output names them"},
    {TALLY_E_SIGNERS, "a signature or the responsible person's delegation is missing, and the "
                      "output names the next command"},
};
const struct cli_command command_principal_onboard = {
    .name = "principal onboard",
    CLI_OPTIONS(options),
    .summary = "register a person or a service, with a key and roles",
    .description =
        "Registers the newcomer, enrols the key or passkey, grants the roles and records the "
        "name. It prints the key's code; compare that with the key's owner by telephone. The "
        "id "
        "can never be removed from the ledger, so use a random one for a person.\n\n"
        "The events form one batch, so the second administrator signs once. With "
        "--with=NAME, the batch waits on the server, and the command prints the 'tally "
        "sign' command that records it. Without a server, pass on the file "
        "NAME.onboard.pending, which is in $TALLY_RECEIPTS or the working directory.\n\n"
        "A service also gets a responsible person, and with --scope and --events a delegation. "
        "That person counts as an author of what the service trains, and alone can grant the "
        "delegation. If it is you, repeat the command after the second signature; otherwise "
        "the "
        "command prints the line for that person to run.\n\n"
        "A gate gets the role deployer at its endpoint, and a delegation for "
        "deployment.observed there. You sign it in advance, so the second administrator's "
        "'tally sign HASH' completes the gate.\n\n"
        "The command records only what the ledger lacks, so it is safe to repeat, and it "
        "changes no current role, name or delegation. It warns if it restores a revoked role. "
        "It records nothing if a node would deny one of the "
        "events. It refuses an id that is suspended or has had another key, and a key that "
        "belongs to somebody else.",
    .examples = "tally principal onboard p7f3 --public-key=p7f3.pub --roles=approver,deployer "
                "--key=alice --with=bob\n"
                "tally principal onboard registry --public-key=registry.pub --kind=service "
                "--roles=author,evaluator --scope=model/scorer --events=train,evaluate "
                "--key=alice --with=bob\n"
                "tally principal onboard chat-gate --public-key=chat-gate.pub --endpoint=chat "
                "--environment=production --key=alice --with=bob",
    CLI_EXITS(exits),
    .run = run,
};
