/* The command 'tally list', which prints the catalog (client/read/catalog.h) as a table with a
 * column for each environment. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/text.h"
#include "client/read/catalog_json.h"
#include "client/workflow/workflow.h"
#include "command/options.h"

/* Names the newest of some versions, as in "version 7 (+2)". */
static void put_newest(struct text *text, const char *label,
                       const struct catalog_names *versions)
{
    if (versions->count == 0) return;
    if (text->at > 0) text_put(text, ", ");
    text_put(text, "%s %s", label, text_last_segment(versions->items[versions->count - 1]));
    if (versions->count > 1) text_put(text, " (+%zu)", versions->count - 1);
}

static json_t *summary_cell(const struct catalog_summary *summary)
{
    char cell[2 * LIMIT_SUBJECT_SIZE];
    struct text text = text_begin(cell, sizeof cell);

    put_newest(&text, "version", &summary->approved);
    put_newest(&text, "must stop: version", &summary->must_stop);
    return json_string(text.at == 0 ? "-" : cell);
}

static json_t *state_cell(const struct catalog_state *state)
{
    const char *word = state->word == NULL ? "-" : state->word;

    if (state->serving_count > 0)
        return json_sprintf("%s, %s", word, tally_serving_how_name(state->serving[0].how));
    return json_string(text_same(word, "not_approved") ? "-" : word);
}

/* Returns a table for out_table() whose only row has these headings, which it releases, and the
 * names of the environments. */
static json_t *begin_table(json_t *headings, const struct catalog *catalog)
{
    for (size_t i = 0; i < catalog->environments.count; i++)
        out_push(headings, json_string(catalog->environments.items[i]));
    return json_pack("[o]", headings);
}

static int model_order(const void *a, const void *b)
{
    const struct catalog_model *one = a, *other = b;

    return strcmp(one->subject, other->subject);
}

/* Prints the models in the order of their names, and returns their number. */
static size_t print_models(struct cli *cli, const struct catalog *catalog)
{
    json_t *table = begin_table(
        json_pack("[sssss]", "MODEL", "STATE", "TIER", "OWNER", "VERSIONS"), catalog);
    struct catalog_model *sorted = NULL;
    size_t count = 0;

    MAP_EACH (&catalog->models, model) REGION_APPEND(cli->region, sorted, count, *model);
    if (count > 1) qsort(sorted, count, sizeof *sorted, model_order);
    for (size_t i = 0; i < count; i++) {
        const struct catalog_model *model = &sorted[i];
        json_t *cells =
            json_pack("[ssss]", text_last_segment(model->subject), catalog_model_state(model),
                      model->tier, text_last_segment(model->owner));

        out_pushf(cells, "%zu", model->versions_count);
        for (size_t k = 0; k < catalog->environments.count; k++)
            out_push(cells, summary_cell(&model->summaries[k]));
        out_push(table, cells);
    }
    out_table(cli->output, NULL, table);
    return count;
}

/* Prints the versions, the oldest first, and returns their number. */
static size_t print_versions(struct cli *cli, const struct catalog *catalog)
{
    json_t *table = begin_table(json_pack("[ss]", "VERSION", "REGISTERED"), catalog);
    size_t count = 0;

    MAP_EACH (&catalog->versions, version) {
        if (version->is_hidden) continue;
        json_t *cells = json_array();

        out_pushf(cells, "%.*s%s", CATALOG_SHORT(version->subject));
        out_pushf(cells, "%.10s", OUT_TIME_MS(version->registered_ms)); /* only the date */
        for (size_t i = 0; i < version->states_count; i++)
            out_push(cells, state_cell(&version->states[i]));
        out_push(table, cells);
        count++;
    }
    out_table(cli->output, NULL, table);
    return count;
}

static void print_list(struct cli *cli, const struct catalog *catalog)
{
    const size_t count =
        catalog->of_all_models ? print_models(cli, catalog) : print_versions(cli, catalog);

    (void)fflush(cli->output->out);
    if (count > 0)
        cli_note(cli, "this list is unverified; 'tally show MODEL/VERSION' checks one version");
    else if (catalog->of_all_models)
        cli_note(cli, "there is no model; add one with 'tally model create'");
    else
        cli_note(cli, "the model has no version; add one with 'tally register'");
}

static enum tally_err run_list(struct cli *cli)
{
    struct tally_diag diag = {""};
    char model[LIMIT_SUBJECT_SIZE + 1] = "";
    struct catalog catalog;

    if (cli->arguments_count > 0) {
        const char *name = workflow_bare_name(SUBJECT_MODEL, cli->arguments[0]);

        if (!event_segment_valid(name))
            return cli_invalid(
                cli, "'%s' is not the name of a model; for a version, use 'tally show'", name);
        (void)snprintf(model, sizeof model, "model/%s", name);
    }
    enum tally_err err = options_connect(cli, true);

    if (err != TALLY_OK) return err;
    const struct catalog_query query = {.subject = text_or_null(model),
                                        .environment = workflow_environment(&cli->context),
                                        .with_serving = true};

    err = catalog_read(cli->cluster, &query, region_arena(cli->region), &catalog, &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (cli_flag(cli, "json")) return out_json(cli->output, catalog_json(&catalog));
    print_list(cli, &catalog);
    return TALLY_OK;
}

static const struct cli_option list_options[] = {
    OPTION_TEXT("environment", "NAME",
                "list only this environment (default: all environments)"),
    CLI_CLUSTER,
    CLI_CLIENT,
};
static const struct cli_exit list_exits[] = {
    {TALLY_E_NOT_FOUND, "the model or the environment is not registered"},
};
const struct cli_command command_list = {
    .name = "list",
    .arguments = "[MODEL]",
    CLI_OPTIONS(list_options),
    .summary = "list the models, or the versions of one model",
    .description =
        "Each environment has a column. For a model, it names the newest version that may run "
        "there, and how many others may. For a version, it has the state, and only 'approved' "
        "means that the version may run. Retracted versions are left out. The output is an "
        "unverified response from one node.",
    .examples = "tally list\ntally list credit-scorer",
    CLI_EXITS(list_exits),
    .run = run_list,
};
