/* The command 'tally show', which says what a version is, whether it may run, and what to do
 * next. Its answers come from the gate of 'tally check', with the same trust file.
 * 'tally list' summarises the same catalog for all versions. */
#include <jansson.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/documents/documents.h"
#include "client/gate/gate.h"
#include "client/read/catalog.h"
#include "client/workflow/workflow.h"
#include "command/options.h"
#include "diff/diff.h"
#include "governance/eligibility/provenance.h"
#include "review/dossier_json.h"
#include "review/dossier_print.h"
#include "review/retractions.h"
#include "status/answer.h"
#include "status/next_steps.h"

struct show {
    struct cli *cli;
    struct tally_gate gate;
    struct history_policy policy;
    struct tally_diag diag;
    char version[LIMIT_SUBJECT_SIZE + 1];
    json_t *model;
    struct dossier *dossier;
    uint32_t inputs_count; /* the declared inputs of the version */
    bool is_retracted;
};

/* ---- reading ---- */

static struct next_steps_query steps_query(struct show *show)
{
    return (struct next_steps_query){.cluster = show->cli->cluster,
                                     .version = show->version,
                                     .is_archived = out_is(show->model, "state", "archived"),
                                     .policy = &show->policy,
                                     .now_ms = clock_wall_ms(),
                                     .arena = show->cli->arena,
                                     .diag = &show->diag};
}

/* Ending a finding cannot restore a retracted version, so it has the steps of a retired one. */
static enum tally_err add_steps(struct show *show, const char *environment,
                                const struct tally_answer *answer, json_t *state)
{
    const struct next_steps_query query = steps_query(show);
    struct tally_answer cause = *answer;

    if (show->is_retracted) cause.reason = "retired";
    return next_steps_add(&query, environment, &cause, state);
}

static enum tally_err add_answer(struct show *show, const char *environment, json_t *state)
{
    const struct tally_question question = {
        .check = {.environment = environment, .version = show->version}};
    struct tally_gate_result *result = NULL;
    enum tally_err err =
        gate_check(show->cli->cluster, &show->gate, &question, NULL, &result, &show->diag);

    if (err == TALLY_OK) show->inputs_count = (uint32_t)result->answer->inputs_count;
    if (err == TALLY_OK) err = catalog_put_answer(state, result->answer);
    if (err == TALLY_OK && json_object_set_new(state, "answer", answer_json(result, NULL)) != 0)
        err = TALLY_E_NO_MEMORY;
    if (err == TALLY_OK) err = add_steps(show, environment, result->answer, state);
    tally_gate_result_free(result);
    return err;
}

static enum tally_err add_lineage_warning(struct show *show, json_t *row)
{
    const struct next_steps_query query = steps_query(show);
    char advice[PROVENANCE_ADVICE_SIZE];
    uint32_t level = 0;
    const enum tally_err err = cluster_level(show->cli->cluster, &level, &show->diag);

    if (err != TALLY_OK || !provenance_advice(show->inputs_count, level, advice)) return err;
    out_putf(row, "lineage_warning", "the version %s", advice);
    return next_steps_add_cause(&query, "long_lineage", row);
}

/* The command works without the document store, and then prints the digest of each reason. */
static enum tally_err add_reasons(struct cli *cli, struct show *show)
{
    const struct records records = {cli->cluster, cli->arena, &show->diag};
    const struct documents *store = NULL;
    struct tally_diag diag = {""};
    struct documents chosen;

    if (show->dossier->retractions_count == 0) return TALLY_OK;
    if (diff_choose_store(cli->cluster.client, cli->context.documents,
                          cli_text(cli, "documents"), &chosen, &store, &diag) == TALLY_OK)
        return dossier_retractions_explain(records, store, show->dossier, cli->region);
    cli_note(cli, "cannot read the reasons for the retractions: %s", diag.text);
    return TALLY_OK;
}

static enum tally_err read_version(struct cli *cli, struct show *show, json_t **ret_row)
{
    json_t *list = NULL, *state = NULL;
    const char *environment = workflow_environment(&cli->context);
    enum tally_err err =
        catalog_read(cli->cluster, show->version, environment, true, &list, &show->diag);

    if (err != TALLY_OK) return err;
    *ret_row = json_array_get(json_object_get(cli_keep(cli, list), "versions"), 0);
    show->model = json_array_get(json_object_get(list, "models"), 0);
    err = dossier_read((struct records){cli->cluster, cli->arena, &show->diag}, show->version,
                       NULL, false, cli->region, &show->dossier);
    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < show->dossier->retractions_count; i++)
        show->is_retracted |= text_same(show->dossier->retractions[i].subject, show->version);
    err = add_reasons(cli, show);
    if (err == TALLY_OK)
        err = history_policy_now(cli->cluster, cli->arena, &show->policy, &show->diag);
    json_object_foreach(json_object_get(*ret_row, "environments"), environment, state)
    {
        if (err == TALLY_OK) err = add_answer(show, environment, state);
    }
    (void)json_object_del(show->model, "environments"); /* these two count only this version */
    (void)json_object_del(show->model, "versions");
    (void)json_object_set(*ret_row, "model", show->model);
    out_put(*ret_row, "facts", dossier_json(show->dossier));
    return err == TALLY_OK ? add_lineage_warning(show, *ret_row) : err;
}

/* ---- printing ---- */

static void print_state(struct output *output, const char *environment, const json_t *state)
{
    const json_t *answer = json_object_get(state, "answer"),
                 *request = json_object_get(state, "request");
    const json_t *rejection = json_object_get(state, "rejection");

    out_line(output, NULL, "%s", "");
    out_line(output, out_true_in(state, "may_run") ? "yes" : "no", "%s: %s (%s)", environment,
             out_text_in(state, "why"),
             out_true_in(answer, "verified") ? "verified" : "unverified");
    JSON_EACH (json_object_get(answer, "warnings"), each)
        answer_print_warning(output, "  but", "", out_text_in(each, "type"),
                             out_text_in(each, "text"));
    if (!out_is(answer, "valid_until", ""))
        out_line(output, "  until", "%s", out_text_in(answer, "valid_until"));
    JSON_EACH (json_object_get(state, "serving"), each)
        out_line(output, "  serving", "%s (%s)", out_text_in(each, "at"),
                 out_text_in(each, "how"));
    if (rejection != NULL)
        out_line(output, "  rejected", "by %s: %s", out_text_in(rejection, "by"),
                 out_text_in(rejection, "cause"));
    if (request != NULL)
        out_line(output, "  request", "%s%s",
                 out_is(request, "stuck", "") ? "is open" : "cannot be completed: ",
                 out_text_in(request, "stuck"));
    JSON_EACH (json_object_get(state, "needs"), each)
        out_line(output, "  needs", "%s", json_string_value(each));
    next_steps_print(output, state);
}

static void print(struct cli *cli, const struct dossier *facts, const json_t *row)
{
    const json_t *model = json_object_get(row, "model");
    json_t *states = json_object_get(row, "environments"), *state = NULL;
    const char *version = out_text_in(row, "version"), *environment = NULL;

    cli_line(cli, "version", "%.*s%s", CATALOG_SHORT(version));
    cli_line(cli, "  model", "%s, %s risk, owned by %s", out_text_in(model, "state"),
             out_text_in(model, "tier"), out_text_in(model, "owner"));
    dossier_print_origin(cli->output, facts);
    if (!out_is(row, "lineage_warning", ""))
        cli_line(cli, "  warning", "%s", out_text_in(row, "lineage_warning"));
    next_steps_print(cli->output, row);
    dossier_print_results(cli->output, facts, false);
    json_object_foreach(states, environment, state)
        print_state(cli->output, environment, state);
    if (json_object_size(states) == 0)
        cli_line(cli, "no",
                 "no environment is registered; see 'tally help environment register'");
}

static enum tally_err run(struct cli *cli)
{
    struct show show = {.cli = cli, .diag = {""}};
    struct bytes trust = {0};
    json_t *row = NULL;

    if (strchr(cli->arguments[0], '/') == NULL)
        return cli_invalid(cli, "give MODEL/VERSION; 'tally list %s' shows the versions",
                           cli->arguments[0]);
    enum tally_err err = workflow_subject(&cli->context, "version", SUBJECT_VERSION,
                                          cli->arguments[0], show.version);

    if (err == TALLY_OK && cli_flag(cli, "trust")) err = options_read_trust(cli, &trust);
    if (err == TALLY_OK) err = options_connect(cli, true);
    if (err != TALLY_OK) return err;
    show.gate = (struct tally_gate){.trust = trust.data, .trust_size = trust.size};
    err = read_version(cli, &show, &row);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &show.diag);
    if (cli_flag(cli, "json")) return out_json(cli->output, json_incref(row));
    print(cli, show.dossier, row);
    return TALLY_OK;
}

static const struct cli_option options[] = {
    OPTION_TEXT("environment", "NAME",
                "show only this environment (default: all environments)"),
    CLI_TRUST("trust file against which a yes is verified"),
    CLI_DOCUMENTS,
    CLI_CLUSTER,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_NOT_FOUND, "the version or the environment is not registered"},
};
const struct cli_command command_show = {
    .name = "show",
    .arguments = "MODEL/VERSION",
    CLI_OPTIONS(options),
    .summary = "show a version, whether it may run, and what to do next",
    .description =
        "Each environment has the answer of 'tally check --version', which is marked as "
        "verified or unverified. Everything else is an unverified response from one node. The "
        "exit status is 0 even for a no, so use 'tally check' in scripts.\n\n"
        "A no, a warning and a coming expiry each have a 'next' command, and 'or' marks an "
        "alternative. Replace the words in capitals; KEY is the key file of a second person.",
    .examples = "tally show credit-scorer/7",
    CLI_EXITS(exits),
    .run = run,
};

/* ---- list -------------------------------------------------------------------------------- */

/* The command 'tally list', which prints the catalog (client/read/catalog.h) as a table with a
 * column for each environment. */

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
static void print_list(struct cli *cli, const json_t *list, bool of_model)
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

static enum tally_err run_list(struct cli *cli)
{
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
    enum tally_err err = options_connect(cli, true);

    if (err != TALLY_OK) return err;
    err = catalog_read(cli->cluster, text_or_null(model), workflow_environment(&cli->context),
                       true, &list, &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (cli_flag(cli, "json")) return out_json(cli->output, list);
    print_list(cli, cli_keep(cli, list), model[0] != '\0');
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
