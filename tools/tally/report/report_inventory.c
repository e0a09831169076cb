/* report inventory: one row for each model. */
#include <jansson.h>
#include <string.h>

#include "report/inventory/model_inventory.h"

static enum tally_err inventory_begin(struct report *report)
{
    struct model_filter filter;
    const enum tally_err err =
        model_filter_read(report->filters, "--", &filter, &report->refusal);

    report->documents.wanted = false; /* the inventory looks up the few that it needs */
    return err == TALLY_OK ? err : output_fail(report->output, err, &report->refusal);
}

static enum tally_err inventory_state(struct report *report)
{
    const char *model = report->scopes[REPORT_MODEL].subject;
    const char *environment = report->scopes[REPORT_ENVIRONMENT].subject;
    const struct report_documents *documents = &report->documents;
    struct model_page page = {.take = report_add};
    struct model_filter filter;
    struct documents store;
    const bool has_store =
        documents_choose(documents->client, documents->folder, replay_ledger_id(report->replay),
                         &store, NULL) == TALLY_OK;
    const enum tally_err err =
        model_filter_read(report->filters, "--", &filter, &report->refusal);

    if (model[0] != '\0') filter.model = model;
    if (environment[0] != '\0') filter.environment = environment + strlen("environment/");
    return err == TALLY_OK
               ? model_inventory_read(report, has_store ? &store : NULL, &filter, &page)
               : err;
}

static enum tally_err inventory_print(const struct report *report, const json_t *row)
{
    if (row == NULL)
        model_inventory_csv_header(report->output->out);
    else if (report->csv)
        return model_inventory_csv(report->output->out, row, report_moment(report));
    else
        model_inventory_print(report->output, row);
    return TALLY_OK;
}

static const enum event_type no_types[] = {0};
const struct report_kind report_inventory = {.command = "report inventory",
                                             .uncut = true,
                                             .needs_mirror = true,
                                             .begin = inventory_begin,
                                             .types = no_types,
                                             .state = inventory_state,
                                             .state_of_moment = true,
                                             .print = inventory_print};
