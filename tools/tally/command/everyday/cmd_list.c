/* The command 'tally list', which prints the catalog (client/read/catalog.h) as a table with a
 * column for each environment. */
#include <jansson.h>
#include <string.h>

#include "base/text/text.h"
#include "client/build/workflow.h"
#include "client/read/catalog.h"
#include "command/options.h"
#include "log/cluster.h"
#include "output/out.h"

/* Names the newest of some versions, as in "version 7 (+2)". */
static void put_newest(struct text *text, const char *label, const json_t *versions)
{
    const size_t count = json_array_size(versions);

    if (count == 0) return;
    text_put(text, "%s%s %s", text->at == 0 ? "" : ", ", label,
             text_last_segment(json_string_value(json_array_get(versions, count - 1))));
    if (count > 1) text_put(text, " (+%zu)", count - 1);
}

/* `state` is that of a version, or the summary of a model. */
static json_t *state_cell(const json_t *state)
{
    const json_t *serving = json_array_get(json_object_get(state, "serving"), 0);
    char cell[2 * LIMIT_SUBJECT_SIZE] = "";
    struct text text = text_begin(cell, sizeof cell);

    if (serving != NULL)
        text_put(&text, "%s, %s", out_text_in(state, "state"), out_text_in(serving, "how"));
    else if (!out_is(state, "state", "not_approved"))
        text_put(&text, "%s", out_text_in(state, "state"));
    put_newest(&text, "version", json_object_get(state, "approved"));
    put_newest(&text, "must stop: version", json_object_get(state, "must_stop"));
    return json_string(cell[0] == '\0' ? "-" : cell);
}

static json_t *cells_of(const json_t *row, const json_t *environments)
{
    const char *version = out_text_or_null(row, "version");
    json_t *cells =
        version != NULL
            ? json_pack("[o, o]", json_sprintf("%.*s%s", CATALOG_SHORT(version)),
                        json_sprintf("%.10s", out_text_in(row, "registered")))
            : json_pack("[s, s, s, s, o]", text_last_segment(out_text_in(row, "model")),
                        out_text_in(row, "state"), out_text_in(row, "tier"),
                        text_last_segment(out_text_in(row, "owner")),
                        json_sprintf("%lld", out_number_in(row, "versions")));

    JSON_EACH (environments, name)
        out_push(cells, state_cell(json_object_get(json_object_get(row, "environments"),
                                                   json_string_value(name))));
    return cells;
}

/* Models are sorted by name, and versions stay oldest first. */
static void print(struct cli *cli, const json_t *list, bool of_model)
{
    json_t *environments = json_object_get(list, "environments"),
           *table = of_model
                        ? json_pack("[[ss]]", "VERSION", "REGISTERED")
                        : json_pack("[[sssss]]", "MODEL", "STATE", "TIER", "OWNER", "VERSIONS");

    (void)json_array_extend(json_array_get(table, 0), environments);
    JSON_EACH (json_object_get(list, of_model ? "versions" : "models"), row) {
        const char *name = text_last_segment(out_text_in(row, "model"));
        size_t at = json_array_size(table);

        while (!of_model && at > 1 &&
               strcmp(name,
                      json_string_value(json_array_get(json_array_get(table, at - 1), 0))) < 0)
            at--;
        (void)json_array_insert_new(table, at, cells_of(row, environments));
    }
    const bool empty = json_array_size(table) == 1;

    out_table(cli->output, NULL, table);
    (void)fflush(cli->output->out);
    cli_note(cli, "%s",
             !empty ? "this list is unverified; 'tally show MODEL/VERSION' checks one version"
             : of_model ? "the model has no version; add one with 'tally register'"
                        : "there is no model; add one with 'tally model create'");
}

static enum tally_err run(struct cli *cli)
{
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};
    char model[LIMIT_SUBJECT_SIZE + 1] = "";
    json_t *list = NULL;

    if (cli->arguments_count > 0) {
        const char *name = workflow_bare_name(SUBJECT_MODEL, cli->arguments[0]);

        if (!event_segment_valid(name))
            return cli_invalid(
                cli, "'%s' is not the name of a model; for a version, use 'tally show'", name);
        (void)snprintf(model, sizeof model, "model/%s", name);
    }
    enum tally_err err = options_open_cluster(cli, true, &client);

    if (err != TALLY_OK) return err;
    err = catalog_read(cluster_of(client), text_or_null(model),
                       workflow_environment(&cli->context), true, &list, &diag);
    cluster_calls->close(client);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (cli_flag(cli, "json")) return out_json(cli->output, list);
    print(cli, list, model[0] != '\0');
    json_decref(list);
    return TALLY_OK;
}

static const struct cli_option options[] = {
    OPTION_TEXT("environment", "NAME",
                "list only this environment (default: all environments)"),
    CLI_CLUSTER,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_NOT_FOUND, "the model or the environment is not registered"},
};
const struct cli_command command_list = {
    .name = "list",
    .arguments = "[MODEL]",
    CLI_OPTIONS(options),
    .summary = "list the models, or the versions of one model",
    .description =
        "Each environment has a column. For a model, it names the newest version that may run "
        "there, and how many others may. For a version, it has the state, and only 'approved' "
        "means that the version may run. The output is an unverified response from one node.",
    .examples = "tally list\ntally list credit-scorer",
    CLI_EXITS(exits),
    .run = run,
};
