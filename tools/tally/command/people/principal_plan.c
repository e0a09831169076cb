#include "command/people/principal_plan.h"

#include <jansson.h>
#include <string.h>

#include "auditor/status/registered_names.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/duration.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "client/read/validity.h"
#include "client/workflow/defaults/defaults.h"
#include "command/shell_word.h"
#include "formats/event/delegation.h"
#include "governance/policy/policy.h"

enum {
    DAY_MS = 24 * 60 * 60 * 1000,
    SKEW_MS = 10 * 60 * 1000, /* by which this clock may be ahead of the ledger's */
};

#define TEXT(plan, ...) region_printf((plan)->cli->region, __VA_ARGS__)

/* ---- the options ---- */

static enum tally_err read_principal(struct cli *cli, const char *option,
                                     const char **ret_subject)
{
    char subject[LIMIT_SUBJECT_SIZE + 1];

    if (!cli_flag(cli, option)) return TALLY_OK;
    TRY(workflow_subject(&cli->context, option, SUBJECT_PRINCIPAL, cli_text(cli, option),
                         subject));
    *ret_subject = region_strdup(cli->region, subject);
    return TALLY_OK;
}

static enum tally_err read_grants(struct principal_plan *plan)
{
    struct cli *cli = plan->cli;
    const char *roles = cli_text(cli, "roles");
    const char *scopes = plan->is_service ? plan->endpoint : cli_text(cli, "scope");
    /* The other events are the registration, the key, the name and the responsible person. */
    const size_t count_max = BATCH_FILE_EVENTS_MAX - (plan->is_service ? 4 : 3);
    char part[2 * LIMIT_SUBJECT_SIZE];

    while (text_part(&roles, part, sizeof part)) {
        if (keyfile_name_check(part, NULL) != TALLY_OK)
            return cli_invalid(cli, "--roles: '%.100s' is not the name of a role%s", part,
                               NAME_REMEDY(part));
        (void)out_insert_sorted(plan->roles, part);
    }
    if (scopes == NULL) out_push(plan->role_scopes, json_string(""));
    while (text_part(&scopes, part, sizeof part)) {
        if (part[0] == '\0' || !out_insert_sorted(plan->role_scopes, part))
            return cli_invalid(cli, "--scope: '%.100s' is not a subject", part);
    }
    const size_t count = json_array_size(plan->roles) * json_array_size(plan->role_scopes);

    if ((count > 0 || (plan->is_service && !cli_flag(cli, "events"))) && count <= count_max)
        return TALLY_OK;
    return cli_invalid(
        cli, "the options give %zu grants, one for each role and scope; give 1 to %zu", count,
        count_max);
}

/* A node cannot check the expiry of a delegation to a service that is not yet registered. */
static enum tally_err read_expiry(struct principal_plan *plan)
{
    struct cli *cli = plan->cli;

    if (!cli_flag(cli, "expires")) return TALLY_OK;
    options_warn_of_minutes(cli, "expires");
    TRY(cli_time(cli, "expires", &plan->expires_ms));
    if (!plan->is_service ||
        plan->expires_ms <= clock_wall_ms() + (uint64_t)DELEGATION_DAYS_MAX * DAY_MS)
        return TALLY_OK;
    return cli_invalid(cli, "--expires: a delegation lasts at most %d days",
                       DELEGATION_DAYS_MAX);
}

enum tally_err principal_plan_options(struct principal_plan *plan, const char *name_option)
{
    struct cli *cli = plan->cli;
    const char *for_service = cli_first_given(cli, "events", "responsible");

    plan->roles = cli_keep(cli, allocated(json_array()));
    plan->role_scopes = cli_keep(cli, allocated(json_array()));
    plan->already = cli_keep(cli, allocated(json_array()));
    if (!plan->is_service && for_service != NULL)
        return cli_invalid(cli, "--%s applies only to a service; add --kind=service",
                           for_service);
    if (plan->is_service && cli_any(cli, "scope", "events", "expires") &&
        !(cli_flag(cli, "scope") && cli_flag(cli, "events")))
        return cli_invalid(cli, "a service's delegation needs both --scope and --events, such "
                                "as --scope=model/scorer --events=train,evaluate");
    TRY(read_principal(cli, name_option, &plan->subject));
    plan->name = text_last_segment(plan->subject);
    TRY(read_principal(cli, "responsible", &plan->responsible));
    TRY(read_grants(plan));
    return read_expiry(plan);
}

/* ---- what the ledger has ---- */

static enum tally_err check_principal(const struct principal_plan *plan)
{
    const uint32_t kind = plan->present.kind;

    if (kind == POLICY_ACTOR_HUMAN && plan->is_service)
        return cli_invalid(plan->cli, "%s is a person; give the service a name of its own",
                           plan->subject);
    if (kind != 0 && kind != POLICY_ACTOR_HUMAN && !plan->is_service)
        return cli_invalid(
            plan->cli,
            "%s is a service or a robot; add --kind=service, or give the person another id",
            plan->subject);
    if (!plan->present.suspended) return TALLY_OK;
    return cli_invalid(plan->cli,
                       "%s was suspended or offboarded; for its return, begin with 'tally "
                       "principal reinstate', and give anybody else another id",
                       plan->subject);
}

static enum tally_err check_key(const struct principal_plan *plan, const struct identity *known)
{
    if (plan->is_service && pubkey_is_passkey(pubkey_bytes(&plan->key)))
        return cli_invalid(plan->cli, "a service cannot use a passkey; give another key");
    if (known->owner == NULL) return TALLY_OK;
    if (!text_same(known->owner, plan->subject))
        return cli_invalid(plan->cli, "the %s belongs to %s; %s needs a key of its own",
                           plan->key_phrase, known->owner, plan->subject);
    if (known->ended_index == 0) return TALLY_OK;
    return cli_invalid(plan->cli,
                       "%s is already registered, and record %llu revoked or replaced the %s; "
                       "give its current key, or add one with 'tally key enrol'",
                       plan->subject, (unsigned long long)known->ended_index, plan->key_phrase);
}

/* A scope may precede its subject, so only a name close to a registered one is suspect. */
static void warn_of_mistyped_scopes(const struct principal_plan *plan, struct cluster cluster)
{
    const char *scopes = plan->endpoint == NULL ? cli_text(plan->cli, "scope") : NULL;
    char scope[2 * LIMIT_SUBJECT_SIZE];

    while (text_part(&scopes, scope, sizeof scope)) {
        struct likeness likeness = {.typed = text_last_segment(scope)};

        if (registered_names_offer(cluster, event_subject_kind(scope, NULL), &likeness) ==
                TALLY_OK &&
            !likeness.exists && likeness.nearest[0] != '\0')
            cli_note(plan->cli,
                     "warning: the scope %s is not registered; did you mean %.*s/%s?", scope,
                     (int)strcspn(scope, "/"), scope, likeness.nearest);
    }
}

enum tally_err principal_plan_read(struct principal_plan *plan)
{
    const struct cluster cluster = cluster_of(plan->batch.submit.client);
    struct cli *cli = plan->cli;
    struct tally_diag diag = {""};
    struct identity known;
    struct tally_hash id;
    enum tally_err err =
        staff_read_one(cluster, plan->subject, cli->region, &plan->present, &diag);

    pubkey_id(pubkey_bytes(&plan->key), &id);
    if (err == TALLY_OK) err = identity_read(cluster, &id, cli->region, &known, &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    plan->is_enrolled = known.owner != NULL;
    warn_of_mistyped_scopes(plan, cluster);
    TRY(check_principal(plan));
    return check_key(plan, &known);
}

/* ---- the administrative events ---- */

/* Returns NULL for the root keys. */
static const char *actor_of(const struct principal_plan *plan)
{
    const struct submit *submit = &plan->batch.submit;

    return submit->options.as_root ? NULL : TEXT(plan, "principal/%s", submit->key.name);
}

/* A duration counts from the event's own time, so a repeated command builds the same event. */
static uint64_t expiry_for(const struct principal_plan *plan, enum event_type type,
                           const char *expires)
{
    uint64_t duration_ms = 0;

    if (expires == NULL || !duration_parse(expires, &duration_ms)) return plan->expires_ms;
    return admin_batch_time_ms(&plan->batch, type) + duration_ms;
}

static void add_principal(struct principal_plan *plan)
{
    if (plan->present.kind != 0) {
        out_pushf(plan->already, "%s is registered", plan->subject);
        return;
    }
    admin_batch_add(
        &plan->batch, EVENT_PRINCIPAL_REGISTERED,
        json_pack("{s:s}", "kind",
                  plan->is_service ? "PRINCIPAL_KIND_SERVICE" : "PRINCIPAL_KIND_HUMAN"),
        TEXT(plan, "register the %s %s", plan->is_service ? "service" : "person", plan->name));
}

static void add_key(struct principal_plan *plan, json_t *fields)
{
    if (plan->is_enrolled) {
        out_pushf(plan->already, "the %s is enrolled", plan->key_phrase);
        return;
    }
    json_t *payload =
        json_pack("{s:o}", "public_key", out_json_hex(plan->key.data, plan->key.size));

    admin_batch_add(&plan->batch, EVENT_KEY_ENROLLED,
                    fields == NULL ? payload : out_extended(payload, json_incref(fields)),
                    TEXT(plan, "enrol the %s", plan->key_phrase));
}

static const char *describe_grant(const struct principal_plan *plan, struct identity_role grant)
{
    return TEXT(plan, "the role %s%s%s%s%s", grant.name, grant.scope[0] == '\0' ? "" : " for ",
                grant.scope, grant.expires_ms == 0 ? "" : " until ",
                grant.expires_ms == 0 ? "" : OUT_TIME_MS(grant.expires_ms));
}

static void add_grant(struct principal_plan *plan, struct identity_role wanted)
{
    MAP_EACH (&plan->present.roles, role) {
        const struct identity_role *grant = &role->grant;

        if (role->revoked || !text_same(grant->name, wanted.name) ||
            !text_same(grant->scope, wanted.scope))
            continue;
        if (grant->expires_ms != 0 && grant->expires_ms <= clock_wall_ms()) continue;
        out_pushf(plan->already, "%s has %s", plan->name, describe_grant(plan, *grant));
        return;
    }
    admin_batch_add(
        &plan->batch, EVENT_ROLE_GRANTED,
        json_pack("{s:s, s:s*, s:o*}", "role", wanted.name, "scope", text_or_null(wanted.scope),
                  "expires_ms",
                  wanted.expires_ms == 0 ? NULL : out_json_number(wanted.expires_ms)),
        TEXT(plan, "grant %s", describe_grant(plan, wanted)));
}

/* A change ends the service's delegations, so only --responsible replaces a person. */
static enum tally_err add_responsible(struct principal_plan *plan)
{
    const struct staff_principal *service = &plan->present;
    const char *present = text_or_null(service->responsible);

    if (plan->responsible == NULL)
        plan->responsible = present != NULL ? present : actor_of(plan);
    if (plan->responsible == NULL)
        return cli_invalid(plan->cli, "the root keys cannot be responsible for a service; name "
                                      "a person with --responsible");
    const char *name = text_last_segment(plan->responsible);

    if (text_same(present, plan->responsible)) {
        out_pushf(plan->already, "%s is responsible for %s", name, plan->name);
        return TALLY_OK;
    }
    admin_batch_add(&plan->batch, EVENT_PRINCIPAL_UPDATED,
                    json_pack("{s:s*, s:s*, s:s}", "unit", text_or_null(service->unit), "site",
                              text_or_null(service->site), "responsible", plan->responsible),
                    present == NULL
                        ? TEXT(plan, "make %s responsible for %s", name, plan->name)
                        : TEXT(plan, "make %s responsible for %s, which ends %s's delegations",
                               name, plan->name, text_last_segment(present)));
    return TALLY_OK;
}

enum tally_err principal_plan_add(struct principal_plan *plan, json_t *key_fields)
{
    const uint64_t expires_ms =
        plan->is_service ? 0
                         : expiry_for(plan, EVENT_ROLE_GRANTED, cli_text(plan->cli, "expires"));

    add_principal(plan);
    add_key(plan, key_fields);
    JSON_EACH (plan->roles, role)
        JSON_EACH (plan->role_scopes, scope)
            add_grant(plan, (struct identity_role){json_string_value(role),
                                                   json_string_value(scope), expires_ms});
    return plan->is_service ? add_responsible(plan) : TALLY_OK;
}

/* ---- the delegation ---- */

static bool lists_all(const char *const *texts, uint32_t count, const json_t *wanted)
{
    JSON_EACH (wanted, each)
        if (!text_among(json_string_value(each), texts, count)) return false;
    return true;
}

static bool covers(const struct event_delegation *terms, const json_t *wanted)
{
    return lists_all(terms->scopes, terms->scopes_count, json_object_get(wanted, "scopes")) &&
           lists_all(terms->types, terms->types_count, json_object_get(wanted, "types"));
}

static void add_delegation(struct principal_plan *plan, json_t *payload)
{
    struct cli *cli = plan->cli;
    const char *scope = cli_text(cli, "scope"), *events = cli_text(cli, "events");
    const char *expires = cli_text_or(cli, "expires", PLAN_DELEGATION_LIFE);

    if (plan->revocation != NULL || !text_same(plan->responsible, actor_of(plan))) {
        plan->delegation_command = TEXT(
            plan, "tally delegation grant --principal=%s --scope=%s --events=%s --expires=%s",
            plan->name, shell_word(cli->region, scope), shell_word(cli->region, events),
            shell_word(cli->region, expires));
        return;
    }
    const uint64_t latest_ms = admin_batch_time_ms(&plan->batch, EVENT_DELEGATION_GRANTED) +
                               (uint64_t)DELEGATION_DAYS_MAX * DAY_MS - SKEW_MS;
    const uint64_t expires_ms =
        min_u64(expiry_for(plan, EVENT_DELEGATION_GRANTED, expires), latest_ms);

    out_put(payload, "expires_ms", out_json_number(expires_ms));
    struct admin_step *step = admin_batch_add(
        &plan->batch, EVENT_DELEGATION_GRANTED, json_incref(payload),
        TEXT(plan, "delegate %s for %s until %s", events, scope, OUT_TIME_MS(expires_ms)));

    step->is_actors_own = true;
    /* Whoever can see a sequel can record it at once, which matters for wider terms. */
    step->is_sequel = plan->endpoint != NULL;
}

enum tally_err principal_plan_delegate(struct principal_plan *plan)
{
    struct cli *cli = plan->cli;
    struct workflow_run run = {.context = &cli->context,
                               .cluster = cluster_of(plan->batch.submit.client),
                               .arena = region_arena(cli->region),
                               .payload = cli_keep(cli, allocated(json_object()))};
    struct validity_list list;
    struct history revoked;

    if (!cli_flag(cli, "events")) return TALLY_OK;
    TRY(take_delegation(&run));
    enum tally_err err = validity_read(run.cluster, EVENT_DELEGATION_GRANTED, plan->subject,
                                       run.arena, &list, &run.diag);

    if (err == TALLY_OK)
        err = history_read(run.cluster, plan->subject, EVENT_DELEGATION_REVOKED, run.arena,
                           &revoked, &run.diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &run.diag);
    /* A stale command must not undo a stop, so the last revocation counts until somebody has
     * granted the wanted terms again. */
    const struct history_event *stop =
        revoked.count == 0 ? NULL : &revoked.events[revoked.count - 1];

    for (uint32_t i = list.count; i-- > 0;) {
        const struct history_event *record = &list.items[i].record;

        if (!covers(&record->event.delegation_granted, run.payload)) continue;
        if (stop != NULL && record->index > stop->index) stop = NULL;
        if (list.items[i].delegation.status != DELEGATION_ACTIVE ||
            !text_same(record->event.actor, plan->responsible))
            continue;
        out_pushf(plan->already, "record %llu delegates these events until %s",
                  (unsigned long long)record->index,
                  OUT_TIME_MS(record->event.delegation_granted.expires_ms));
        return TALLY_OK;
    }
    if (stop != NULL)
        plan->revocation =
            TEXT(plan, "%s revoked a delegation of %s at %s", out_actor(stop->event.actor),
                 plan->name, OUT_TIME_MS(stop->time_ms));
    add_delegation(plan, run.payload);
    return TALLY_OK;
}

/* ---- the result ---- */

void principal_plan_print(const struct principal_plan *plan)
{
    struct cli *cli = plan->cli;

    const struct admin_batch *batch = &plan->batch;
    const bool is_detailed = cli->output->verbose || cli_flag(cli, "dry-run");
    /* The repetition that grants a service's delegation is expected to find the rest. */
    const bool is_expected =
        batch->steps_count == 1 && batch->steps[0].type == EVENT_DELEGATION_GRANTED;

    if (is_detailed || !is_expected)
        JSON_EACH (plan->already, each) cli_line(cli, "already", "%s", json_string_value(each));
    admin_batch_print(batch);
    if (is_detailed && cli_flag(cli, "events") && plan->endpoint == NULL)
        cli_line(cli, "votes",
                 "%s counts as an author of what %s trains, and cannot approve its recipes",
                 text_last_segment(plan->responsible), plan->name);
}

json_t *principal_plan_json(const struct principal_plan *plan)
{
    const bool dry_run = cli_flag(plan->cli, "dry-run");
    const bool waits = admin_batch_waits(&plan->batch);

    return out_extended(json_pack("{s:s*, s:b, s:b, s:O, s:s*, s:s*}", "responsible",
                                  plan->responsible, "dry_run", dry_run, "complete",
                                  !dry_run && !waits && plan->delegation_command == NULL,
                                  "already", plan->already, "revocation", plan->revocation,
                                  "next", waits ? NULL : plan->delegation_command),
                        admin_batch_json(&plan->batch));
}

/* The last signature records the batch, but the delegation only if that waits with it. */
static void tell_of_delegation(const struct principal_plan *plan)
{
    struct cli *cli = plan->cli;
    const struct admin_batch *batch = &plan->batch;
    const bool waits = admin_batch_waits(batch);

    if (plan->delegation_command != NULL) {
        if (plan->revocation != NULL)
            cli_note(cli,
                     "warning: %s, so this command grants none; grant one only if the reason "
                     "for the revocation no longer applies",
                     plan->revocation);
        cli_note(cli,
                 "the delegation is missing, and only %s can grant it, with their key in "
                 "TALLY_KEY or --key",
                 text_last_segment(plan->responsible));
        cli_note(cli, "%s: %s", waits ? "after the signatures" : "next",
                 plan->delegation_command);
    } else if (waits && !admin_batch_has_left_sequel(batch) &&
               batch->steps[batch->steps_count - 1].type == EVENT_DELEGATION_GRANTED) {
        cli_note(cli,
                 "after the signatures, repeat your command, which then grants the delegation; "
                 "until then, %s cannot work unattended",
                 plan->name);
    } else if (plan->is_service && !cli_flag(cli, "events")) {
        cli_note(cli,
                 "this command grants no delegation, which %s needs to record events "
                 "unattended; to grant one, repeat it with --scope and --events",
                 plan->name);
    }
}

enum tally_err principal_plan_conclude(const struct principal_plan *plan)
{
    tell_of_delegation(plan);
    if (cli_flag(plan->cli, "dry-run")) {
        cli_note(plan->cli, "this was a dry run, so nothing was changed");
        return TALLY_OK;
    }
    if (admin_batch_waits(&plan->batch) || plan->delegation_command != NULL)
        return TALLY_E_SIGNERS;
    return plan->batch.unwitnessed ? TALLY_E_QUORUM : TALLY_OK;
}
