/* report inventory: one row for each model. */
#include <jansson.h>
#include <stdlib.h>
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

static enum tally_err add_item(struct report *report, json_t *item)
{
    struct output output = *report->output;
    char *text = NULL;
    size_t size = 0;
    enum tally_err err = TALLY_OK;

    if (output.json) return report_add_json(report, item);
    output.out = allocated(open_memstream(&text, &size));
    if (report->csv)
        err = model_inventory_csv(output.out, item, report_moment(report));
    else
        model_inventory_print(&output, item);
    ALLOCATED(fclose(output.out) == 0);
    if (err == TALLY_OK) err = report_add_printed(report, bytes_of(text, size));
    free(text);
    json_decref(item);
    return err;
}

static enum tally_err inventory_state(struct report *report)
{
    const char *model = report->scopes[REPORT_MODEL].subject;
    const char *environment = report->scopes[REPORT_ENVIRONMENT].subject;
    const struct report_documents *documents = &report->documents;
    struct model_page page = {.take = add_item};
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

static const enum event_type no_types[] = {0};
const struct report_kind report_inventory = {.command = "report inventory",
                                             .uncut = true,
                                             .needs_mirror = true,
                                             .begin = inventory_begin,
                                             .types = no_types,
                                             .state = inventory_state,
                                             .state_of_moment = true,
                                             .print_csv_header = model_inventory_csv_header};
