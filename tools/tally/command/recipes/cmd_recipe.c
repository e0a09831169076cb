/* tally recipe show, tally recipe list: print recipes from a node's unverified response. */
#include <jansson.h>

#include "base/text/text.h"
#include "client/read/mistakes.h"
#include "client/read/validity.h"
#include "client/workflow/workflow.h"
#include "command/options.h"
#include "crypto/hash.h"
#include "formats/event/json/event_json.h"

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024 };

/* ---- JSON ---- */

static json_t *recipe_json(struct cli *cli, const struct validity_item *item)
{
    const struct event *event = &item->record.event;
    const struct recipe_validity *validity = &item->recipe;
    json_t *approvals = json_array();

    for (size_t i = 0; i < validity->approvals_count; i++) {
        const struct recipe_approval *approval = &validity->approvals[i];

        out_push_pack(approvals, "{s:s, s:o, s:o, s:o, s:s*}", "by", approval->by, "index",
                      out_json_number(approval->index), "time",
                      out_json_time(approval->time_ms), "counts",
                      json_boolean(approval->lost[0] == '\0'), "lost",
                      text_or_null(approval->lost));
    }
    return json_pack("{s:s, s:s, s:o, s:s, s:o, s:o, s:o, s:o?}", "recipe", event->subject,
                     "state", recipe_state_name(validity->state), "proposal",
                     out_json_hash(event->hash.bytes), "proposed_by", event->actor, "terms",
                     event_json_payload(event, cli->arena), "approvals", approvals, "approved",
                     json_boolean(validity->accepted && validity->missing == 0),
                     "approvals_missing",
                     validity->accepted ? out_json_number(validity->missing) : NULL);
}

/* ---- text ---- */

static void print_texts(struct cli *cli, const char *label, const char *prefix,
                        const struct recipe_texts *texts)
{
    for (uint32_t i = 0; i < texts->count; i++)
        cli_line(cli, i == 0 ? label : "", "%s%s", prefix, texts->items[i]);
}

static const char *first_registered_as(const struct history *inputs,
                                       const struct tally_hash *root)
{
    for (uint32_t i = 0; i < inputs->count; i++) {
        const struct event *event = &inputs->events[i].event;

        if (event->artifacts_count > 0 && hash_equal(&event->artifacts[0].manifest_root, root))
            return event->subject;
    }
    return "not registered";
}

/* Prints each root with the name under which an event of this type first registered it. If the
 * registrations cannot be read, the root is printed alone. */
static void print_roots(struct cli *cli, const char *label, enum event_type type,
                        const struct tally_hash *roots, uint32_t count)
{
    struct history inputs = {0};
    const bool named =
        count > 0 &&
        history_read(cli->cluster, NULL, type, cli->arena, &inputs, NULL) == TALLY_OK &&
        mistakes_remove(cli->cluster, cli->arena, &inputs, NULL) == TALLY_OK;

    for (uint32_t i = 0; i < count; i++)
        cli_line(cli, i == 0 ? label : "", "%s%s%s", OUT_HEX(roots[i].bytes), named ? "  " : "",
                 named ? first_registered_as(&inputs, &roots[i]) : "");
}

static void print_suite(struct cli *cli, const struct recipe_suite *suite)
{
    char text[THRESHOLD_TEXT_SIZE];

    cli_line(cli, "suite", "%s (%s), recorded by %s", suite->suite,
             policy_word_text(POLICY_WORD_EVIDENCE, suite->category), suite->evaluator);
    cli_line(cli, "", "tests %s", OUT_HEX(suite->digest.bytes));
    for (uint32_t i = 0; i < suite->thresholds.count; i++)
        cli_line(cli, "", "%s", threshold_text(&suite->thresholds.items[i], text));
}

enum { OBSTACLE_SIZE = 96 };

/* Why an open recipe approves no version; otherwise "". */
static const char *obstacle_of(const struct recipe_validity *validity, char to[OBSTACLE_SIZE])
{
    if (validity->state != RECIPE_OPEN || (validity->accepted && validity->missing == 0))
        return "";
    if (!validity->accepted) return "; no rule of the policy in force accepts it";
    (void)snprintf(to, OBSTACLE_SIZE, "; it needs %u more approval%s", validity->missing,
                   validity->missing == 1 ? "" : "s");
    return to;
}

static void print_recipe(struct cli *cli, const struct validity_item *item)
{
    const struct event *event = &item->record.event;
    const struct recipe *recipe = &event->recipe;
    const struct recipe_validity *validity = &item->recipe;
    char obstacle[OBSTACLE_SIZE];

    cli_line(cli, "recipe", "%s, %s%s", event->subject, recipe_state_name(validity->state),
             obstacle_of(validity, obstacle));
    cli_line(cli, "proposal", "%s by %s", OUT_HEX(event->hash.bytes), event->actor);
    cli_line(cli, "service", "%s", recipe->service);
    print_texts(cli, "models", "model/", &recipe->models);
    cli_line(cli, "where", "environment/%s, up to the risk tier %s", event->environment,
             policy_word_text(POLICY_WORD_TIER, recipe->tier));
    cli_line(cli, "expires", "%s", OUT_TIME_MS(recipe->expires_ms));
    print_roots(cli, "bases", EVENT_BASE_MODEL_REGISTERED, recipe->base_roots,
                recipe->base_roots_count);
    print_roots(cli, "code", EVENT_CODE_REGISTERED, recipe->code_roots,
                recipe->code_roots_count);
    print_roots(cli, "data", EVENT_DATASET_REGISTERED, recipe->data_roots,
                recipe->data_roots_count);
    print_texts(cli, "data", "any content as dataset/", &recipe->datasets);
    print_texts(cli, "", "if it is registered by ", &recipe->registrars);
    for (uint32_t i = 0; i < recipe->suites_count; i++) print_suite(cli, &recipe->suites[i]);
    for (size_t i = 0; i < validity->approvals_count; i++) {
        const struct recipe_approval *approval = &validity->approvals[i];

        cli_line(
            cli, "approved", "by %s at %s%s%s", approval->by, OUT_TIME_MS(approval->time_ms),
            approval->lost[0] == '\0' ? "" : "; it does not count, because ", approval->lost);
    }
    cli_note(cli, "a recipe also approves versions whose files were not inspected for pickles; "
                  "the review of such a version says so");
}

/* The approvals of an open recipe are counted without those that are known to be lost. */
static void print_row(struct cli *cli, const struct validity_item *item)
{
    const struct event *event = &item->record.event;
    const struct recipe_validity *validity = &item->recipe;
    char obstacle[OBSTACLE_SIZE];
    uint32_t count = 0;

    for (size_t i = 0; i < validity->approvals_count; i++)
        count += validity->state != RECIPE_OPEN || validity->approvals[i].lost[0] == '\0';
    cli_line(cli, recipe_state_name(validity->state),
             "%s for %s in %s until %s, %u approval%s%s", event->subject, event->recipe.service,
             event->environment, OUT_TIME_MS(event->recipe.expires_ms), count,
             count == 1 ? "" : "s", obstacle_of(validity, obstacle));
}

/* ---- commands ---- */

static enum tally_err print_all(struct cli *cli, const struct validity_list *recipes)
{
    const bool as_json = cli_flag(cli, "json");
    json_t *list = as_json ? json_array() : NULL;

    for (uint32_t i = 0; i < recipes->count; i++) {
        if (as_json)
            out_push(list, recipe_json(cli, &recipes->items[i]));
        else
            print_row(cli, &recipes->items[i]);
    }
    if (as_json) return cli_json(cli, "{s:o}", "recipes", list);
    if (recipes->count == 0)
        cli_note(cli, "there is no recipe; 'tally recipe propose' records one");
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    const char *subject = NULL;
    struct validity_list recipes;
    struct tally_diag diag = {""};
    enum tally_err err = cli_subject(cli, SUBJECT_RECIPE, &subject);

    if (err == TALLY_OK) err = options_connect(cli, true);
    if (err != TALLY_OK) return err;
    err = validity_read(cli->cluster, EVENT_RECIPE_PROPOSED, subject, cli->arena, &recipes,
                        &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (subject == NULL) return print_all(cli, &recipes);
    if (recipes.count == 0)
        return cli_failf(cli, TALLY_E_NOT_FOUND,
                         "%s was never proposed; 'tally recipe list' shows the recipes",
                         subject);
    if (cli_flag(cli, "json")) return out_json(cli->output, recipe_json(cli, recipes.items));
    print_recipe(cli, recipes.items);
    return TALLY_OK;
}

static const struct cli_option options[] = {
    OPTION_TEXT("recipe", "NAME", "the recipe to show", .required = true),
    CLI_CLUSTER,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {{TALLY_E_NOT_FOUND, "the recipe was never proposed"}};

const struct cli_command command_recipe_show = {
    .name = "recipe show",
    CLI_OPTIONS(options),
    .summary = "show the terms of a recipe, and who approved it",
    .description =
        "The output is a node's unverified response. It lists each person's newest approval, "
        "says why one no longer counts, and says how many more the policy requires.",
    .examples = "tally recipe show customer-lora",
    CLI_EXITS(exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run,
};

const struct cli_command command_recipe_list = {
    .name = "recipe list",
    .options = options + 1,
    .options_count = COUNT(options) - 1,
    .summary = "list the recipes, including withdrawn and expired ones",
    .description =
        "A recipe is open until it expires or is withdrawn. The policy decides how many "
        "approvals an open recipe needs before a service can use it.",
    .examples = "tally recipe list",
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run,
};
