/* The command 'tally list', which prints the catalog (client/read/catalog.h) as a table with a
 * column for each environment. A pipe gets every row. A terminal gets the totals, and then the
 * most urgent rows. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/text/spelling.h"
#include "base/text/text.h"
#include "client/read/catalog_json.h"
#include "client/workflow/workflow.h"
#include "command/options.h"
#include "command/rehearsed.h"
#include "command/subjects/known.h"

enum { SCREEN_ROWS = 20 }; /* the rows that a terminal gets without --all */

/* The groups of rows, in their order at a terminal. A row is in the first group that fits. */
enum group { MUST_STOP, MAY_RUN, OTHER, GROUPS };

struct row {
    json_t *cells; /* printing releases them */
    enum group group;
};

struct rows {
    struct row *items;
    size_t count;
};

/* ---- the rows ---- */

/* Returns the newest of the versions that serves in an environment, or else the newest. */
static const char *foremost(const struct catalog *catalog, size_t environment,
                            const struct catalog_names *versions)
{
    for (size_t i = versions->count; i-- > 0;) {
        const struct catalog_version *version = MAP_GET(&catalog->versions, versions->items[i]);

        if (version->states[environment].serving_count > 0) return versions->items[i];
    }
    return versions->items[versions->count - 1];
}

/* Names one of some versions and counts the others, as in "version 7 (+2)". */
static void put_versions(struct text *text, const char *label, const struct catalog *catalog,
                         size_t environment, const struct catalog_names *versions)
{
    if (versions->count == 0) return;
    if (text->at > 0) text_put(text, ", ");
    text_put(text, "%s %s", label, text_last_segment(foremost(catalog, environment, versions)));
    if (versions->count > 1) text_put(text, " (+%zu)", versions->count - 1);
}

static json_t *summary_cell(const struct catalog *catalog, const struct catalog_model *model,
                            size_t environment)
{
    const struct catalog_summary *summary = &model->summaries[environment];
    char cell[2 * LIMIT_SUBJECT_SIZE];
    struct text text = text_begin(cell, sizeof cell);

    put_versions(&text, "version", catalog, environment, &summary->approved);
    put_versions(&text, "must stop: version", catalog, environment, &summary->must_stop);
    return json_string(text.at == 0 ? "-" : cell);
}

static json_t *state_cell(const struct catalog_state *state)
{
    const char *word = state->word == NULL ? "-" : state->word;
    struct confirmation confirmation = {.count = 0};

    for (size_t i = 0; i < state->serving_count; i++) {
        const struct catalog_serving *serving = &state->serving[i];

        if (serving->how != TALLY_SERVING_OBSERVED)
            return json_sprintf("%s, %s", word, tally_serving_how_name(serving->how));
        confirmation_merge(&confirmation, serving->confirmation);
    }
    if (confirmation.count > 0)
        return json_sprintf("%s, %s (last confirmed %s)", word,
                            confirmation_is_overdue(confirmation) ? "overdue" : "observed",
                            OUT_TIME_S(confirmation.last.confirmed_ms / 1000));
    return json_string(text_same(word, "not_approved") ? "-" : word);
}

/* Returns a table for out_table() whose only row has these headings, which it releases, the
 * names of the environments, and a mark that applies to their states. */
static json_t *begin_table(json_t *headings, const struct catalog *catalog)
{
    for (size_t i = 0; i < catalog->environments.count; i++)
        out_push(headings, json_string(catalog->environments.items[i]));
    out_push(headings, json_string("(unverified)"));
    return json_pack("[o]", headings);
}

static int model_order(const void *a, const void *b)
{
    const struct catalog_model *one = a, *other = b;

    return strcmp(one->subject, other->subject);
}

static enum group model_group(const struct catalog *catalog, const struct catalog_model *model)
{
    enum group group = OTHER;

    for (size_t i = 0; i < catalog->environments.count; i++) {
        if (model->summaries[i].must_stop.count > 0) return MUST_STOP;
        if (model->summaries[i].approved.count > 0) group = MAY_RUN;
    }
    return group;
}

static enum group version_group(const struct catalog_version *version)
{
    enum group group = OTHER;

    for (size_t i = 0; i < version->states_count; i++) {
        const struct catalog_state *state = &version->states[i];

        for (size_t k = 0; k < state->serving_count; k++)
            if (!state->serving[k].may_run) return MUST_STOP;
        if (state->may_run) group = MAY_RUN;
    }
    return group;
}

/* Returns the models in the order of their names. */
static struct rows model_rows(const struct catalog *catalog, struct region *region)
{
    struct catalog_model *sorted = NULL;
    struct rows rows = {.count = 0};
    size_t count = 0;

    MAP_EACH (&catalog->models, model) REGION_APPEND(region, sorted, count, *model);
    if (count > 1) qsort(sorted, count, sizeof *sorted, model_order);
    for (size_t i = 0; i < count; i++) {
        const struct catalog_model *model = &sorted[i];
        json_t *cells =
            json_pack("[ssss]", text_last_segment(model->subject), catalog_model_state(model),
                      model->tier, text_last_segment(model->owner));

        out_pushf(cells, "%zu", model->versions_count);
        for (size_t k = 0; k < catalog->environments.count; k++)
            out_push(cells, summary_cell(catalog, model, k));
        REGION_APPEND(region, rows.items, rows.count,
                      (struct row){cells, model_group(catalog, model)});
    }
    return rows;
}

/* Returns the versions, the oldest first. */
static struct rows version_rows(const struct catalog *catalog, struct region *region)
{
    struct rows rows = {.count = 0};

    MAP_EACH (&catalog->versions, version) {
        if (version->is_hidden) continue;
        json_t *cells = json_array();

        out_pushf(cells, "%.*s%s", CATALOG_SHORT(version->subject));
        out_pushf(cells, "%.10s", OUT_TIME_MS(version->registered_ms)); /* only the date */
        for (size_t i = 0; i < version->states_count; i++)
            out_push(cells, state_cell(&version->states[i]));
        REGION_APPEND(region, rows.items, rows.count,
                      (struct row){cells, version_group(version)});
    }
    return rows;
}

/* ---- printing ---- */

/* Prints a line such as "3 versions: 1 serving that must stop, 2 that may run". */
static void print_counts(struct cli *cli, const struct catalog *catalog, const char *label,
                         const size_t counts[GROUPS])
{
    static const char *const of_models[GROUPS] = {"with a serving version that must stop",
                                                  "with a version that may run",
                                                  "without a version that may run"};
    static const char *const of_versions[GROUPS] = {"serving that must stop", "that may run",
                                                    "that may not run"};
    const char *const *words = catalog->of_all_models ? of_models : of_versions;
    const char *environment = workflow_environment(&cli->context);
    const size_t total = counts[MUST_STOP] + counts[MAY_RUN] + counts[OTHER];

    cli_line(cli, label, "%zu %s%s%s%s", total, catalog->of_all_models ? "model" : "version",
             total == 1 ? "" : "s", environment == NULL ? "" : ", judged only in ",
             environment == NULL ? "" : environment);
    for (enum group group = MUST_STOP; group < GROUPS; group++)
        if (counts[group] > 0) cli_line(cli, "", "%zu %s", counts[group], words[group]);
}

/* Within a group, the models keep their order, and the newest version comes first. */
static void print_screen(struct cli *cli, const struct catalog *catalog, struct rows rows,
                         json_t *table)
{
    const size_t most = cli_flag(cli, "all") ? SIZE_MAX : SCREEN_ROWS;
    size_t all[GROUPS] = {0}, omitted[GROUPS] = {0}, seen = 0;

    for (enum group group = MUST_STOP; group < GROUPS; group++) {
        for (size_t i = 0; i < rows.count; i++) {
            const struct row row = rows.items[catalog->of_all_models ? i : rows.count - 1 - i];

            if (row.group != group) continue;
            all[group]++;
            if (seen++ < most) {
                out_push(table, row.cells);
            } else {
                omitted[group]++;
                json_decref(row.cells);
            }
        }
    }
    print_counts(cli, catalog, "total", all);
    if (!catalog->of_all_models && catalog->versions.map.count > rows.count)
        cli_line(cli, "retracted", "%zu more, which this list leaves out",
                 catalog->versions.map.count - rows.count);
    if (all[MUST_STOP] > 0) cli_line(cli, "next", "'tally status' says why they must stop");
    cli_printf(cli, "\n");
    out_table(cli->output, NULL, table);
    if (seen <= most) return;
    cli_printf(cli, "\n");
    print_counts(cli, catalog, "not shown", omitted);
    cli_line(cli, "next", "add --all to list every row");
}

static void print_list(struct cli *cli, const struct catalog *catalog)
{
    const bool models = catalog->of_all_models;
    const struct rows rows =
        models ? model_rows(catalog, cli->region) : version_rows(catalog, cli->region);
    json_t *table =
        begin_table(models ? json_pack("[sssss]", "MODEL", "STATE", "TIER", "OWNER", "VERSIONS")
                           : json_pack("[ss]", "VERSION", "REGISTERED"),
                    catalog);

    if (rows.count > 0 && isatty(fileno(cli->output->out)) == 1) {
        print_screen(cli, catalog, rows, table);
    } else {
        for (size_t i = 0; i < rows.count; i++) out_push(table, rows.items[i].cells);
        out_table(cli->output, NULL, table);
    }
    (void)fflush(cli->output->out);
    if (rows.count > 0) return;
    if (models)
        cli_note(cli, "there is no model; add one with 'tally model create'");
    else if (catalog->versions.map.count > 0)
        cli_note(cli, "every version of the model is retracted; add one with 'tally register'");
    else
        cli_note(cli, "the model has no version; add one with 'tally register'");
}

/* ---- the command ---- */

static enum tally_err list(struct cli *cli, const void *context, bool is_rehearsal)
{
    const struct catalog_query *query = context;
    struct tally_diag diag = {""};
    struct catalog catalog;
    const enum tally_err err =
        catalog_read(cli->cluster, query, region_arena(cli->region), &catalog, &diag);

    if (err == TALLY_E_NOT_FOUND && !is_rehearsal && query->subject != NULL &&
        catalog.models.map.count == 0)
        return known_refuse(cli, query->subject);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (is_rehearsal) return TALLY_OK;
    if (cli_flag(cli, "json")) return out_json(cli->output, catalog_json(&catalog));
    print_list(cli, &catalog);
    return TALLY_OK;
}

static enum tally_err run_list(struct cli *cli)
{
    char model[LIMIT_SUBJECT_SIZE + 1] = "";

    if (cli->arguments_count > 0) {
        const char *name = workflow_bare_name(SUBJECT_MODEL, cli->arguments[0]);

        if (!event_segment_valid(name) && strchr(name, '/') == NULL)
            return cli_invalid(cli, "'%s' is not the name of a model%s", name,
                               NAME_REMEDY(name));
        if (!event_segment_valid(name))
            return cli_invalid(
                cli, "'%s' is not the name of a model; for a version, use 'tally show'", name);
        (void)snprintf(model, sizeof model, "model/%s", name);
    }
    const enum tally_err err = options_connect(cli, true);

    if (err != TALLY_OK) return err;
    const struct catalog_query query = {.subject = text_or_null(model),
                                        .environment = workflow_environment(&cli->context),
                                        .with_serving = true};

    return rehearsed_run(cli, list, &query);
}

static const struct cli_option list_options[] = {
    OPTION_TEXT("environment", "NAME",
                "list only this environment (default: all environments)"),
    OPTION_FLAG("all", "at a terminal, list every row and not only the first 20"),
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
        "there, preferring one that is recorded as serving, and how many others may. "
        "For a version, it has the state, and only 'approved' "
        "means that the version may run. A version that only gates report is 'observed', or "
        "'overdue' if they have all missed two renewals. Retracted versions are left out. The "
        "output is an "
        "unverified response from one node; 'tally show MODEL/VERSION' checks one version.\n\n"
        "At a terminal, the totals come first, and then the rows with a serving version that "
        "must stop. A pipe gets only the table, with every row.",
    .examples = "tally list\ntally list credit-scorer",
    CLI_EXITS(list_exits),
    .run = run_list,
};
