/* `tally cluster upgrade`: moves the ledger to the next feature level once every voter supports
 * it. */
#include <jansson.h>

#include "auditor/explain/policy_idle.h"
#include "auditor/status/effects.h"
#include "auditor/status/policy_outlook.h"
#include "auditor/status/serving_list.h"
#include "client/read/history.h"
#include "client/read/search.h"
#include "command/options.h"
#include "formats/event/feature.h"
#include "formats/event/hosted.h"
#include "formats/event/level.h"
#include "formats/event/prompts.h"
#include "governance/eligibility/verdict.h"
#include "submit/members.h"
#include "submit/submit_receipt.h"

enum { ONE_MS = 3000 };

/* Each member's signed statement of support for the next level, in Config order. */
struct voices {
    uint32_t level; /* the next level */
    const struct ledger_config *config;
    json_t *signatures[LIMIT_MEMBERS];
};

static bool take_voice(void *context, struct tally_client *client)
{
    const struct tally_status_result *status = NULL;
    struct voices *voices = context;

    if (tally_client_status(client, &status, NULL) != TALLY_OK) return true;
    for (uint32_t i = 0; i < voices->config->members_count; i++) {
        if (voices->config->members[i].id == status->node_id && voices->signatures[i] == NULL &&
            status->feature_level + 1 == voices->level && status->level_support.size > 0)
            voices->signatures[i] =
                out_json_hex(status->level_support.data, status->level_support.size);
    }
    tally_client_result_free(status);
    return true;
}

/* Returns the voters' statements for the event, or NULL if one is missing. All are required,
 * because a voter that does not support the new level would stop. */
static json_t *support_of(struct cli *cli, const struct voices *voices)
{
    const struct ledger_config *config = voices->config;
    json_t *list = cli_keep(cli, json_array());
    bool missing = false;

    for (uint32_t i = 0; i < config->members_count; i++) {
        const struct ledger_member *member = &config->members[i];

        if (!member->voter) continue;
        if (voices->signatures[i] != NULL) {
            out_push_pack(list, "{s:i, s:O}", "member", (int)member->id, "signature",
                          voices->signatures[i]);
            continue;
        }
        cli_note(cli,
                 "%s has not confirmed that it supports feature level %u; check that it is "
                 "running, is listed in --cluster and has a recent enough tallyd",
                 member->name, (unsigned)voices->level);
        missing = true;
    }
    return missing ? NULL : list;
}

/* ---- answers that the upgrade changes ---- */

struct release {
    const char *number;
    const char *commit; /* the name in the JSON output */
};

struct changes {
    json_t *items;
    json_t *listed;          /* the set of "VERSION ENVIRONMENT" of `items` */
    json_t *applications;    /* versions that need a new registration; NULL: not known */
    json_t *rules;           /* policy rules that begin to apply; NULL: not known */
    json_t *base_stoppers;   /* who gain the power to quarantine a base; NULL: not known */
    struct release outdated; /* the newest one without the next level, or zero */
    bool unknown;            /* the node cannot answer by the rules of a later level */
};

/* An approval is left out if its version is listed as serving in that environment. */
static bool add_change(void *context, const struct tally_serving *item)
{
    const struct changes *changes = context;
    char key[2 * LIMIT_SUBJECT_SIZE];

    if (eligibility_same(item->answer, item->next_answer)) return true;
    (void)snprintf(key, sizeof key, "%s %s", item->answer->check.version, item->environment);
    if (item->how == TALLY_SERVING_APPROVED && json_object_get(changes->listed, key) != NULL)
        return true;
    json_t *change = serving_json(item);

    return json_array_append_new(changes->items, change) == 0 &&
           json_object_set_new(change, "next", serving_answer_json(item->next_answer)) == 0 &&
           json_object_set(changes->listed, key, json_true()) == 0;
}

/* Returns whether the node is too old to be asked what the upgrade changes. */
static bool is_too_old(struct tally_client *client)
{
    const struct tally_serving_query query = {.next_level = true, .without_answers = true};
    const struct tally_serving_result *page = NULL;
    const enum tally_err err = cluster_calls->serving(client, &query, &page, NULL);

    if (err == TALLY_OK) cluster_calls->free_result(page);
    return err == TALLY_E_LEVEL;
}

static enum tally_err add_application(void *applications, const struct history_event *item)
{
    struct hosted hosted;
    const bool on_published_model =
        event_is_hosted(&item->event) &&
        hosted_parse(item->event.hosted, &hosted, NULL) == TALLY_OK && !hosted.is_tuned;

    if (on_published_model || event_is_prompts(&item->event))
        out_push(applications, json_string(item->event.subject));
    return TALLY_OK;
}

/* Only the registration tells that a version is an application, and only from level 6 on. The
 * search reads the log, which the caller may not be allowed to do. */
static json_t *find_applications(struct cli *cli, struct tally_client *client)
{
    json_t *found = cli_keep(cli, json_array());
    const enum tally_err err = history_scan_type(cluster_of(client), EVENT_VERSION_REGISTERED,
                                                 add_application, found, NULL);

    return err == TALLY_OK ? found : NULL;
}

/* From level 7 on, `data_classes` in approval events tests the inputs of the version. */
static bool begins_to_apply(const struct policy_rule *rule)
{
    if (rule->match.classes == 0) return false;
    for (uint32_t event = 0; event < POLICY_EVENTS_COUNT; event++)
        if (policy_idle_can_match(rule, event)) return true;
    return false;
}

static void add_rules(json_t *list, const struct history_policy *policy, bool in_force)
{
    for (uint32_t i = 0; i < policy->policy.rules_count; i++) {
        const struct policy_rule *rule = &policy->policy.rules[i];

        if (begins_to_apply(rule))
            out_push_pack(list, "{s:i, s:s, s:s, s:I, s:b}", "id", rule->id, "name", rule->name,
                          "effect", policy_word_text(POLICY_WORD_EFFECT, rule->effect),
                          "policy_version", (json_int_t)policy->version, "in_force", in_force);
    }
}

/* Searches the policy in force and a newer one that is published. Returns NULL if they cannot
 * be read. */
static json_t *find_rules(struct cli *cli, struct cluster cluster)
{
    const struct history_search published = {.types = SEARCH_TYPES(EVENT_POLICY_PUBLISHED)};
    json_t *found = cli_keep(cli, json_array());
    const struct history_event *newest = NULL;
    struct history_policy policy = {0};
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = history_policy_now(cluster, arena, &policy, NULL);
    if (err == TALLY_OK) add_rules(found, &policy, true);
    if (err == TALLY_OK) err = search_first(cluster, &published, arena, &newest, NULL);
    if (err == TALLY_OK && newest != NULL &&
        newest->event.policy_published.version > policy.version) {
        err = history_policy(cluster, newest->event.policy_published.version, arena, &policy,
                             NULL);
        if (err == TALLY_OK) add_rules(found, &policy, false);
    }
    arena_close(arena);
    return err == TALLY_OK ? found : NULL;
}

static void print_rules(struct output *output, const json_t *rules)
{
    if (rules == NULL)
        out_line(output, "policy",
                 "unknown, because the log could not be read; rules with data_classes begin "
                 "to apply to approval events at level %d",
                 FEATURE_LEVEL(FEATURE_DATA_CLASSES));
    JSON_EACH (rules, rule)
        out_line(output, "policy",
                 "%s %d %s%s begins to apply at level %d, where data_classes tests the "
                 "version's data",
                 out_text_in(rule, "effect"), (int)out_number_in(rule, "id"),
                 out_text_in(rule, "name"),
                 out_true_in(rule, "in_force") ? "" : ", of a policy that is not yet in force,",
                 FEATURE_LEVEL(FEATURE_DATA_CLASSES));
    if (json_array_size(rules) > 0)
        out_line(output, "",
                 "existing approvals stay; for new ones, an unknown class matches require and "
                 "forbid rules, so state the class of each data set after the upgrade with "
                 "'tally correct --data-class'");
}

static void print_base_stoppers(struct output *output, const json_t *people)
{
    out_line(output, "bases",
             "from level %d on, one person can quarantine a base, which stops every version "
             "that is built on it, and two people release it; %s",
             FEATURE_LEVEL(FEATURE_BASE_QUARANTINES),
             people == NULL
                 ? "who gains this power is unknown, because the log could not be read"
             : json_array_size(people) == 0 ? "the policy lets nobody do that alone"
                                            : "this power goes to:");
    JSON_EACH (people, person) out_line(output, "", "%s", json_string_value(person));
}

static void print_consequences(struct output *output, uint32_t level,
                               const struct changes *changes)
{
    if (changes->outdated.number != NULL)
        out_line(output, "clients",
                 "release %s (%s) and older ones do not support level %u: their nodes, audits "
                 "and reports stop, and they reject every status proof of that level, so a "
                 "gate that verifies answers refuses every model; upgrade each gate first",
                 changes->outdated.number, changes->outdated.commit, (unsigned)level + 1);
    if (level + 1 != FEATURE_LEVEL(FEATURE_APPLICATIONS)) return;
    if (changes->applications == NULL)
        out_line(output, "versions", "unknown, because the log could not be read");
    else
        out_line(output, "versions",
                 "%zu registered so far as prompts or on a provider's model, which become "
                 "independent applications only by a new registration; --json lists them",
                 json_array_size(changes->applications));
}

static void print_changes(struct output *output, uint32_t level, const struct changes *changes)
{
    if (changes->unknown) {
        out_line(output, "changes",
                 "unknown, because the node's tallyd is too old to answer by the newer rules");
        return;
    }
    if (json_array_size(changes->items) == 0)
        out_line(output, "changes",
                 "none; the result stays the same for everything that is approved or serving");
    JSON_EACH (changes->items, change) {
        serving_print_json(output, "changes", change);
        effects_print_answer(output, "before:", change);
        effects_print_answer(output, "after: ", json_object_get(change, "next"));
    }
    if (level + 1 < LEVEL_NEWEST)
        out_line(output, "rules",
                 "this compares level %u with the newest level of the node; one upgrade leads "
                 "only to level %u, whose effects a run with --key prints",
                 (unsigned)level, (unsigned)level + 1);
}

/* Finds everything serving or approved whose answer differs by the rules of the newest level,
 * and prints the list unless --json is given. */
static enum tally_err list_changes(struct cli *cli, struct tally_client *client,
                                   const struct tally_status_result *status,
                                   struct changes *changes)
{
    /* The releases by the highest level that each supports. */
    static const struct release releases[LEVEL_NEWEST] = {
        [2] = {"0.1.0", "c1f8f20"}, [3] = {"0.2.0", "03c9530"}, [4] = {"0.3.0", "8c4dfcb"},
        [5] = {"0.4.0", "d97317c"}, [6] = {"0.5.0", "fb83f7a"}, [7] = {"0.7.0", "55b3a78"},
        [8] = {"0.8.0", "2e90fe5"},
    };
    struct tally_serving_query query = {.next_level = true};
    enum tally_err err = TALLY_OK;

    if (status->feature_level >= LEVEL_NEWEST) return TALLY_OK;
    changes->outdated = releases[status->feature_level];
    /* A node that supports no later level would answer by the current rules again. */
    changes->unknown = status->level_support.size == 0 || is_too_old(client);
    if (!changes->unknown) err = serving_each(cli->output, client, query, add_change, changes);
    query.after = TALLY_SERVING_APPROVALS;
    if (err == TALLY_OK && !changes->unknown)
        err = serving_each(cli->output, client, query, add_change, changes);
    if (err == TALLY_OK && status->feature_level + 1 == FEATURE_LEVEL(FEATURE_APPLICATIONS))
        changes->applications = find_applications(cli, client);
    if (err == TALLY_OK && !level_has(status->feature_level, FEATURE_DATA_CLASSES))
        changes->rules = find_rules(cli, cluster_of(client));
    const bool opens_quarantines = !level_has(status->feature_level, FEATURE_BASE_QUARANTINES);

    if (err == TALLY_OK && opens_quarantines) {
        changes->base_stoppers = policy_outlook_base_stoppers(cluster_of(client));
        if (changes->base_stoppers != NULL) cli_keep(cli, changes->base_stoppers);
    }
    if (err != TALLY_OK || cli_flag(cli, "json")) return err;
    print_changes(cli->output, status->feature_level, changes);
    print_rules(cli->output, changes->rules);
    if (opens_quarantines) print_base_stoppers(cli->output, changes->base_stoppers);
    print_consequences(cli->output, status->feature_level, changes);
    return TALLY_OK;
}

/* ---- the command ---- */

static json_t *level_json(struct cli *cli, uint32_t level, bool already,
                          const struct changes *changes, json_t *effects)
{
    return json_pack("{s:i, s:b, s:b, s:O?, s:b, s:s?, s:O?, s:O?, s:O?, s:O*}",
                     "feature_level", (int)level, "already", already, "dry_run",
                     cli_flag(cli, "dry-run"), "changes",
                     changes->unknown ? NULL : changes->items, "only_serving", changes->unknown,
                     "outdated_release", changes->outdated.commit, "to_register_again",
                     changes->applications, "rules_to_apply", changes->rules,
                     "may_quarantine_bases", changes->base_stoppers, "effects", effects);
}

/* `already` is true if the ledger needed no upgrade. `effects` may be NULL. */
static enum tally_err say_level(struct cli *cli, uint32_t level, bool already,
                                const struct changes *changes, json_t *effects)
{
    if (cli_flag(cli, "json"))
        return out_json(cli->output, level_json(cli, level, already, changes, effects));
    cli_line(cli, "level", "the ledger is at feature level %u%s", (unsigned)level,
             already                     ? ", the newest that this program supports"
             : !cli_flag(cli, "dry-run") ? ""
             : changes->unknown ? "; install the new tallyd on every node before you upgrade it"
                                : "; run the command without --dry-run to upgrade it");
    return TALLY_OK;
}

static enum tally_err upgrade(struct cli *cli, struct submit *submit, const struct members *now,
                              struct changes *changes)
{
    struct voices voices = {.level = now->status->feature_level + 1, .config = &now->config};

    cluster_each(&submit->options.cluster, ONE_MS, take_voice, &voices);
    json_t *support = support_of(cli, &voices);

    for (uint32_t i = 0; i < now->config.members_count; i++) json_decref(voices.signatures[i]);
    if (support == NULL)
        return cli_failf(cli, TALLY_E_LEVEL,
                         "the upgrade was not submitted because not every voter has confirmed "
                         "support for feature level %u",
                         (unsigned)voices.level);
    enum tally_err err = list_changes(cli, submit->client, now->status, changes);

    submit->effects_told = voices.level == LEVEL_NEWEST && !changes->unknown;
    submit->extra =
        cli_keep(cli, level_json(cli, now->status->feature_level, false, changes, NULL));
    if (err == TALLY_OK)
        err = signers_append(submit, EVENT_LEDGER_UPGRADED,
                             json_pack("{s:s+, s:{s:i, s:O}}", "subject", "ledger/",
                                       now->status->ledger, "ledger_upgraded", "feature_level",
                                       (int)voices.level, "support", support));
    return err == TALLY_OK ? say_level(cli, voices.level, false, changes, submit->effects)
                           : err;
}

/* Does OUT.pending hold an upgrade that an earlier attempt or another signer has recorded? */
static bool is_recorded(struct submit *submit)
{
    struct record record;

    return submit->resumed && submit->pending.event.type == EVENT_LEDGER_UPGRADED &&
           submit_find_record(submit, &record) && record.event.decision.allowed;
}

/* Saves the receipt of that upgrade. An upgrade cannot be undone, so the repeated command must
 * not begin the next one. It signs nothing, so any key may run it. */
static enum tally_err finish(struct cli *cli, struct submit *submit, uint32_t level,
                             struct changes *changes)
{
    submit->has_own_id = true;
    const enum tally_err err = submit_send(submit);

    if (err != TALLY_OK) return err;
    if (level < LEVEL_NEWEST)
        cli_note(cli,
                 "the upgrade was recorded earlier, so this command only saves its receipt; "
                 "a further run upgrades to the next level");
    changes->unknown = level < LEVEL_NEWEST;
    return say_level(cli, level, level >= LEVEL_NEWEST, changes, NULL);
}

static enum tally_err dry_run(struct cli *cli, struct changes *changes)
{
    const struct tally_status_result *status = NULL;
    struct tally_diag diag = {""};
    enum tally_err err = options_connect(cli, true);

    if (err != TALLY_OK) return err;
    err = cluster_calls->status(cli->cluster.client, &status, &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    const uint32_t level = status->feature_level;

    err = list_changes(cli, cli->cluster.client, status, changes);
    cluster_calls->free_result(status);
    return err == TALLY_OK ? say_level(cli, level, level >= LEVEL_NEWEST, changes, NULL) : err;
}

static enum tally_err run(struct cli *cli)
{
    struct changes changes = {
        cli_keep(cli, json_array()), .listed = cli_keep(cli, json_object()),
        .rules = cli_keep(cli, json_array()), .base_stoppers = cli_keep(cli, json_array())};
    struct members now = {.status = NULL};
    struct submit submit;

    if (cli_flag(cli, "dry-run")) return dry_run(cli, &changes);
    enum tally_err err = options_open_quiet(cli, "ledger", EVENT_LEDGER_UPGRADED, 0, &submit);

    if (err == TALLY_OK) err = members_ask(&submit, &now);
    if (err == TALLY_OK && is_recorded(&submit))
        err = submit_status(&submit, finish(cli, &submit, now.status->feature_level, &changes));
    else if (err == TALLY_OK)
        err = now.status->feature_level >= LEVEL_NEWEST
                  ? say_level(cli, now.status->feature_level, true, &changes, NULL)
                  : submit_status(&submit, upgrade(cli, &submit, &now, &changes));
    members_free(&now);
    submit_close(&submit);
    return err;
}

static const char *const without_key[] = {"dry-run", NULL};
static const struct cli_option options[] = {
    CLI_CLUSTER,
    OPTION_TEXT("key", "FILE",
                "secret key of a principal with the admin role; not needed with --dry-run",
                .unless = without_key, .variable = "TALLY_KEY"),
    OPTION_FLAG("dry-run",
                "list the 'tally check' results that would change, and record nothing"),
    SIGNERS_WITH,
    SIGNERS_AS_ROOT,
    SUBMIT_RECEIPT,
    SUBMIT_TRUST,
    SUBMIT_ACK,
    SUBMIT_DENIAL,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_TIMEOUT, "the operation did not finish in time; run the same command again"},
    SUBMIT_DENIED,
    {TALLY_E_SIGNERS, "signatures are missing; the output names the signers' command"},
    {TALLY_E_LEVEL, "a voter does not support the next feature level"},
};
const struct cli_command command_cluster_upgrade = {
    .name = "cluster upgrade",
    .needs_nodes = true,
    CLI_OPTIONS(options),
    .summary = "upgrade the ledger to the next feature level",
    .description =
        "A newer tallyd keeps applying the rules of the ledger's current feature level until "
        "every voter runs it and you run this command. The command collects a signed statement "
        "of support from each node in --cluster, and records a ledger.upgraded event with the "
        "statements of all voters. An upgrade cannot be undone: afterwards, an older tallyd "
        "refuses to start on this ledger.\n\n"
        "Before upgrading, the command lists every serving artifact and every approved version "
        "whose 'tally check' result or warnings differ by the rules of the newest level. It "
        "also names the policy rules that begin to apply, the people who gain the power to "
        "quarantine a base, and the releases that stop working, and counts the versions that "
        "need a new "
        "registration. It does not ask for confirmation, so run it with --dry-run first.",
    .examples = "tally cluster upgrade --dry-run\n"
                "tally cluster upgrade --key=admin --with=admin2 --ack=committed",
    CLI_EXITS(exits),
    .run = run,
};
