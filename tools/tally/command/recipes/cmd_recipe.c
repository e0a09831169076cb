/* tally recipe show, tally recipe list: print recipes from a node's unverified response. */
#include <jansson.h>
#include <string.h>

#include "base/os/clock.h"
#include "client/build/workflow.h"
#include "client/read/history.h"
#include "command/options.h"
#include "crypto/hash.h"
#include "log/cluster.h"
#include "output/out.h"

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024 };

/* The allowed events about recipes. */
struct listing {
    struct cli *cli;
    struct cluster cluster;
    struct arena *arena;
    struct history history;
};

static bool is_about(const struct history_event *item, enum event_type type,
                     const struct history_event *proposal)
{
    return item->event.type == type &&
           strcmp(item->event.subject, proposal->event.subject) == 0;
}

static const char *state_of(const struct listing *listing, const struct history_event *proposal)
{
    for (uint32_t i = 0; i < listing->history.count; i++)
        if (is_about(&listing->history.events[i], EVENT_RECIPE_WITHDRAWN, proposal))
            return "withdrawn";
    return clock_wall_ms() >= proposal->event.recipe.expires_ms ? "expired" : "open";
}

/* Is the event at this position its actor's newest approval of the recipe? */
static bool is_approval(const struct listing *listing, uint32_t position,
                        const struct history_event *proposal)
{
    const struct history_event *events = listing->history.events;

    if (!is_about(&events[position], EVENT_RECIPE_APPROVED, proposal)) return false;
    for (uint32_t i = position + 1; i < listing->history.count; i++)
        if (is_about(&events[i], EVENT_RECIPE_APPROVED, proposal) &&
            strcmp(events[i].event.actor, events[position].event.actor) == 0)
            return false;
    return true;
}

static json_t *recipe_json(const struct listing *listing, const struct history_event *proposal)
{
    const struct event *event = &proposal->event;
    json_t *approvals = json_array();

    for (uint32_t i = 0; i < listing->history.count; i++) {
        const struct history_event *item = &listing->history.events[i];

        if (is_approval(listing, i, proposal))
            (void)json_array_append_new(approvals,
                                        json_pack("{s:s, s:o, s:o}", "by", item->event.actor,
                                                  "index", out_json_number(item->index), "time",
                                                  out_json_time(item->time_ms)));
    }
    return json_pack("{s:s, s:s, s:o, s:s, s:o, s:o}", "recipe", event->subject, "state",
                     state_of(listing, proposal), "proposal",
                     out_json_hex(event->hash.bytes, sizeof event->hash.bytes), "proposed_by",
                     event->actor, "terms", history_payload(event, listing->arena), "approvals",
                     approvals);
}

/* ---- text ---- */

static void print_texts(struct cli *cli, const char *label, const char *prefix,
                        const struct recipe_texts *texts)
{
    for (uint32_t i = 0; i < texts->count; i++)
        out_line(cli->output, i == 0 ? label : "", "%s%s", prefix, texts->items[i]);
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
static void print_roots(const struct listing *listing, const char *label, enum event_type type,
                        const struct tally_hash *roots, uint32_t count)
{
    struct history inputs = {0};
    char hex[OUT_HEX_SIZE];
    const bool named = count > 0 && history_read(listing->cluster, NULL, type, listing->arena,
                                                 &inputs, NULL) == TALLY_OK;

    for (uint32_t i = 0; i < count; i++)
        out_line(listing->cli->output, i == 0 ? label : "", "%s%s%s",
                 out_hex(roots[i].bytes, hex), named ? "  " : "",
                 named ? first_registered_as(&inputs, &roots[i]) : "");
}

static void print_suite(struct cli *cli, const struct recipe_suite *suite)
{
    char hex[OUT_HEX_SIZE], text[THRESHOLD_TEXT_SIZE];

    out_line(cli->output, "suite", "%s (%s), recorded by %s", suite->suite,
             policy_word_text(POLICY_WORD_EVIDENCE, suite->category), suite->evaluator);
    out_line(cli->output, "", "tests %s", out_hex(suite->digest.bytes, hex));
    for (uint32_t i = 0; i < suite->thresholds.count; i++)
        out_line(cli->output, "", "%s", threshold_text(&suite->thresholds.items[i], text));
}

static void print_recipe(const struct listing *listing, const struct history_event *proposal)
{
    struct cli *cli = listing->cli;
    const struct event *event = &proposal->event;
    const struct recipe *recipe = &event->recipe;
    char time[OUT_TIME_SIZE], hex[OUT_HEX_SIZE];

    out_line(cli->output, "recipe", "%s, %s", event->subject, state_of(listing, proposal));
    out_line(cli->output, "proposal", "%s by %s", out_hex(event->hash.bytes, hex),
             event->actor);
    out_line(cli->output, "service", "%s", recipe->service);
    print_texts(cli, "models", "model/", &recipe->models);
    out_line(cli->output, "where", "environment/%s, up to the risk tier %s", event->environment,
             policy_word_text(POLICY_WORD_TIER, recipe->tier));
    out_line(cli->output, "expires", "%s", out_time_ms(recipe->expires_ms, time));
    print_roots(listing, "bases", EVENT_BASE_MODEL_REGISTERED, recipe->base_roots,
                recipe->base_roots_count);
    print_roots(listing, "code", EVENT_CODE_REGISTERED, recipe->code_roots,
                recipe->code_roots_count);
    print_roots(listing, "data", EVENT_DATASET_REGISTERED, recipe->data_roots,
                recipe->data_roots_count);
    print_texts(cli, "data", "any content as dataset/", &recipe->datasets);
    print_texts(cli, "", "if it is registered by ", &recipe->registrars);
    for (uint32_t i = 0; i < recipe->suites_count; i++) print_suite(cli, &recipe->suites[i]);
    for (uint32_t i = 0; i < listing->history.count; i++)
        if (is_approval(listing, i, proposal))
            out_line(cli->output, "approved", "by %s at %s",
                     listing->history.events[i].event.actor,
                     out_time_ms(listing->history.events[i].time_ms, time));
}

static void print_row(const struct listing *listing, const struct history_event *proposal)
{
    const struct event *event = &proposal->event;
    char time[OUT_TIME_SIZE];
    uint32_t count = 0;

    for (uint32_t i = 0; i < listing->history.count; i++)
        count += is_approval(listing, i, proposal) ? 1 : 0;
    out_line(listing->cli->output, state_of(listing, proposal),
             "%s for %s in %s until %s, %u approval%s", event->subject, event->recipe.service,
             event->environment, out_time_ms(event->recipe.expires_ms, time), count,
             count == 1 ? "" : "s");
}

/* ---- commands ---- */

static enum tally_err print_one(const struct listing *listing, const char *subject)
{
    const struct history_event *proposal =
        history_newest(&listing->history, EVENT_RECIPE_PROPOSED);

    if (proposal == NULL)
        return cli_failf(listing->cli, TALLY_E_NOT_FOUND,
                         "%s was never proposed; 'tally recipe list' shows the recipes",
                         subject);
    if (cli_flag(listing->cli, "json"))
        return out_json(listing->cli->output, recipe_json(listing, proposal));
    print_recipe(listing, proposal);
    return TALLY_OK;
}

static enum tally_err print_all(const struct listing *listing)
{
    const bool as_json = cli_flag(listing->cli, "json");
    json_t *list = as_json ? json_array() : NULL;

    for (uint32_t i = 0; i < listing->history.count; i++) {
        const struct history_event *item = &listing->history.events[i];

        if (item->event.type != EVENT_RECIPE_PROPOSED) continue;
        if (as_json)
            (void)json_array_append_new(list, recipe_json(listing, item));
        else
            print_row(listing, item);
    }
    if (as_json) return out_json(listing->cli->output, json_pack("{s:o}", "recipes", list));
    if (listing->history.count == 0)
        cli_note(listing->cli, "there is no recipe; 'tally recipe propose' records one");
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    static const enum event_type types[] = {EVENT_RECIPE_PROPOSED, EVENT_RECIPE_APPROVED,
                                            EVENT_RECIPE_WITHDRAWN, 0};
    const bool one = cli_has(cli, "recipe");
    char subject[LIMIT_SUBJECT_SIZE + 1];
    struct listing listing = {.cli = cli};
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};
    enum tally_err err = one ? workflow_subject(&cli->context, "recipe", SUBJECT_RECIPE,
                                                cli_text(cli, "recipe"), subject)
                             : TALLY_OK;

    if (err == TALLY_OK) err = options_open_cluster(cli, true, &client);
    if (err != TALLY_OK) return err;
    listing.cluster = cluster_of(client);
    err = arena_open(ARENA_SIZE_MAX, &listing.arena);
    if (err == TALLY_OK)
        err = history_read_types(listing.cluster, one ? subject : NULL, types, listing.arena,
                                 &listing.history, &diag);
    if (err == TALLY_OK)
        err = one ? print_one(&listing, subject) : print_all(&listing);
    else
        (void)cluster_fail(cli->output, err, &diag);
    arena_close(listing.arena);
    cluster_calls->close(client);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT("recipe", "NAME", "the recipe to show", .required = true),
    CLI_CLUSTER,
    CLI_CA,
    CLI_TIMEOUT,
    CLI_JSON,
};
static const struct cli_exit exits[] = {{TALLY_E_NOT_FOUND, "the recipe was never proposed"}};

const struct cli_command command_recipe_show = {
    .name = "recipe show",
    .arguments = "",
    CLI_OPTIONS(options),
    .summary = "show the terms of a recipe, and who approved it",
    .description =
        "The output is a node's unverified response. It lists every recorded approval. "
        "Whether an approval still counts is decided each time the recipe is used.",
    .examples = "tally recipe show --recipe=customer-lora",
    CLI_EXITS(exits),
    .run = run,
};

const struct cli_command command_recipe_list = {
    .name = "recipe list",
    .arguments = "",
    .options = options + 1,
    .options_count = COUNT(options) - 1,
    .summary = "list the recipes, including withdrawn and expired ones",
    .description =
        "A recipe is open until it expires or is withdrawn. The policy decides how many "
        "approvals an open recipe needs before a service can use it.",
    .examples = "tally recipe list",
    .run = run,
};
