/* The routes of the model inventory (report/inventory/model_inventory.h). */
#include <jansson.h>
#include <pthread.h>
#include <stdlib.h>

#include "auditor/report/inventory/model_inventory.h"
#include "auditor/report/monitoring.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "output/out.h"
#include "program/region.h"
#include "server/api/guard.h"
#include "server/api/list_cursor.h"
#include "server/api/schemas.h"

enum { USES_MAX = 100 }; /* of an item in a page */

/* ---- schemas ---- */

#define INDEX  NUMBER("index", "The index of its record.")
#define MISSED TEXT("missed_threshold", "The threshold that it missed, or an empty string.")
#define STATE  TEXT("state", "This is present, none, unavailable, erased or out_of_scope.")

SCHEMA(warning_schema, "InventoryWarning", "A warning that accompanies a yes.",
       TEXT("type", "Its identifier."), TEXT("text", "The warning for people."),
       NUMBER("index", "The record that causes it, or 0."), WARNING_FACT_FIELDS);
SCHEMA(input_schema, "InventoryInput", "Something that a version is built from.",
       TEXT("subject", "Its subject."), TEXT("kind", "This is base, dataset or version."),
       TEXT("link", "This is declared, by_maker or by_others."),
       TEXT("licences", "The licences that apply. An empty string is one that is not stated.",
            .list = true));
SCHEMA(evaluation_schema, "InventoryEvaluation", "The newest result of a suite.",
       TEXT("category", "Its category."), TEXT("suite", "The suite."),
       TEXT("result", "This is passed, failed, inconclusive or measured."), MISSED,
       TIME("time", "The time of its record."), INDEX);
SCHEMA(monitoring_schema, "InventoryMonitoring", "A monitoring report.",
       TEXT("kind", "What was monitored."),
       TEXT("outcome", "This is within, warning, breach or measured."),
       TIME("period_end", "The end of its period."), TIME("time", "The time of its record."),
       INDEX);
SCHEMA(breach_schema, "InventoryBreach", "A monitoring breach that has not ended.",
       TEXT("kind", "What was monitored."), TEXT("endpoint", "Where it was reported."), MISSED,
       INDEX);
SCHEMA(use_schema, "InventoryUse", "A version in one place, with the answer of a check.",
       TEXT("how", "This is live, rollout, observed, alias, approved or registered."),
       FLAG("serving", "It is neither only approved nor only registered."),
       TEXT("environment", "The environment; empty if the version is only registered."),
       TEXT("endpoint", "The endpoint, or an empty string."),
       TEXT("alias", "The alias as model/NAME@ALIAS, or an empty string."),
       TEXT("version", "The version; empty if no version has the artifact."),
       {"manifest_root", API_HASH, .text = "The manifest root of the artifact."},
       TIME("since", "The time of its deployment, observation, alias or approval.", OR_NULL),
       TIME("observed", "The time of its newest observation there.", OR_NULL),
       TIME("observed_stopped_since",
            "For a deployment that may not run: since when every known replica has been "
            "reported as stopped.",
            OR_NULL),
       TIME("observation_overdue_since",
            "Since when every observation there is overdue. It is then unknown whether it "
            "runs.",
            OR_NULL),
       TIME("last_confirmed", "The same as `observed`, under the name of other routes.",
            OR_NULL),
       FLAG("differs", "The endpoint serves an artifact that is not deployed there."),
       FLAG("may_run", "The answer; null if the version is only registered.", OR_NULL),
       TEXT("reason", "The identifier of the reason for a no."),
       PART("cause", &cause_schema, "The cause of a no.", OR_NULL),
       TEXT("why", "The answer for people."), TIME("valid_until", "The end of a yes.", OR_NULL),
       LIST("warnings", &warning_schema, "The warnings of a yes."),
       TEXT("checked_version", "The version with this artifact that the answer is about."),
       TEXT("approvers", "Who approved it, or its recipe.", .list = true),
       TEXT("recipe", "The recipe that approved it, or an empty string."),
       TIME("approved", "The time of its approval.", OR_NULL),
       TIME("approval_expires", "The expiry of its approval, which may have passed.", OR_NULL),
       TEXT("tier", "The highest risk tier of its model, its assessments and its sources."),
       TEXT("data_class",
            "The class of its data: public, internal, confidential, personal or unknown."),
       TEXT("hosted", "The identifier of a hosted model, or an empty string."),
       LIST("inputs", &input_schema, "Its lineage."),
       LIST("evaluations", &evaluation_schema, "Its evaluations."),
       PART("monitoring", &monitoring_schema, "The newest report at this endpoint.", OR_NULL),
       TIME("monitoring_due", "When the next report at this endpoint is due.", OR_NULL),
       FLAG("monitoring_overdue", "That time has passed."),
       LIST("breaches", &breach_schema, "The breaches of its weights at any endpoint."),
       TEXT("incidents", "The open incidents that concern this use.", .list = true));
SCHEMA(purpose_schema, "InventoryPurpose",
       "The newest note of the kind `purpose` about a model.", STATE,
       TEXT("text", "The text, if it is present."),
       FLAG("truncated", "The document is longer."),
       {"hash", API_HASH, .text = "The hash of the document.", OR_NULL});
SCHEMA(incident_schema, "InventoryIncident", "An open incident.",
       TEXT("incident", "Its subject."),
       TEXT("about", "The subject that it is about, or an empty string."),
       TEXT("severity", "This is low, medium, high or serious."),
       TIME("opened", "The time at which it was opened."), INDEX);
SCHEMA(person_schema, "InventoryPerson", "The name of a principal.",
       TEXT("principal", "The principal."), STATE, TEXT("name", "The name, if it is present."));
SCHEMA(action_schema, "InventoryAction", "Something that somebody must do about a model.",
       TEXT("cause", "This is refused, ineligible, differs, warning, expiring, "
                     "monitoring_overdue, owner_missing or incident."),
       TEXT("subject", "The version, endpoint, incident or model that it concerns."),
       TEXT("command", "The command to run. Replace the words in capitals."),
       TEXT("purpose", "What the command achieves."),
       TEXT("command_name", "The name of that command, such as request or incident close."),
       TEXT("environment", "The environment that it concerns, or an empty string."));
SCHEMA(model_schema, "InventoryModel", "A row of `tally report inventory --json`.",
       TEXT("model", "Its subject."), TEXT("name", "Its display name."),
       TEXT("status",
            "This is refused, serving, approved, ineligible, registered or empty. A model is "
            "ineligible if it has approvals, but nothing serves and none of its uses may run."),
       FLAG("attention", "It has an action, so the filter `attention` selects it."),
       LIST("actions", &action_schema,
            "What somebody must do about it; at most 100 in a page."),
       TEXT("owner", "Its owner."),
       TEXT("owner_missing",
            "Why nobody can act as its owner: unregistered, suspended or keys_revoked.", MAYBE),
       TEXT("tier", "Its risk tier. A higher one can apply to a use."),
       TIME("created", "The time of its creation."), FLAG("archived", "It is archived."),
       PART("purpose", &purpose_schema, "Its purpose."),
       NUMBER("versions_count", "The number of its versions."),
       NUMBER("serving_count", "The number of its uses that serve."),
       NUMBER("refused_count", "The number of those that may not run."),
       NUMBER("older_approvals", "The number of unlisted older approvals, which may not run."),
       NUMBER("uses_omitted", "The number of uses beyond the first 100. The CSV has them."),
       LIST("uses", &use_schema, "Its uses. Those that serve but may not run come first."),
       LIST("incidents", &incident_schema, "The open incidents that concern it."),
       LIST("people", &person_schema, "Its owner and its approvers."));
SCHEMA(page_schema, "Inventory", "A page of the model inventory.", LIST_FIELDS(&model_schema),
       NUMBER("total", "The number of matching models in all pages."),
       TIME("time", "The moment that the inventory describes."),
       FLAG("verified", "The server verifies the log's checkpoints against a trust file."),
       NUMBER("recoveries", "The number of recoveries, which may have lost records."),
       LIST("unregistered", &use_schema, "What serves but is no version of any model."),
       NUMBER("unregistered_omitted", "The number of such uses beyond the first 100."));

#define FILTERS                                                                                \
    TEXT("at",                                                                                 \
         "The state just before this time, in any form that reports accept for --at. A "       \
         "date means the start of that day in UTC. The default is now.",                       \
         MAYBE),                                                                               \
        TEXT("on", "In place of `at`, the state at the end of this day in UTC.", MAYBE),       \
        TEXT("name", "Only models whose name in their subject contains this text.", MAYBE),    \
        TEXT("owner", "Only the models of this principal.", MAYBE),                            \
        TEXT("tier",                                                                           \
             "Only models whose highest tier, with those of their uses, is "                   \
             "low, medium or high.",                                                           \
             MAYBE),                                                                           \
        TEXT("data_class",                                                                     \
             "Only models with a use whose data are public, internal, confidential, "          \
             "personal or unknown.",                                                           \
             MAYBE),                                                                           \
        TEXT("environment", "Only what serves or is approved in this environment.", MAYBE),    \
        TEXT("serving",                                                                        \
             "Only models that serve (yes), do not (no), or serve something that may "         \
             "not run (refused).",                                                             \
             MAYBE),                                                                           \
        TEXT("incidents", "Only models with (open) or without (none) an open incident.",       \
             MAYBE),                                                                           \
        TEXT("max_age",                                                                        \
             "The maximum age of a monitoring report. The default is " MONITORING_MAX_AGE ".", \
             MAYBE),                                                                           \
        FLAG("attention",                                                                      \
             "Only models about which somebody must act. Their `actions` say how.", MAYBE)

/* ---- remembered selections ---- */

/* A filter may have to check every approval of the ledger. The models that it selects are
 * therefore remembered, for later pages and for other callers, until the log grows or a
 * deadline passes.
 *
 * A selection is found by its filter and by the root hash of the records that it covers, so a
 * recovery cannot make it wrong. A new one replaces the oldest. The lock is not held while the
 * inventory is read. */

enum { SELECTIONS_MAX = 16 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the variables below */
static struct kept_selection {
    char *key; /* NULL: the slot is free */
    struct model_selection selection;
} selections[SELECTIONS_MAX];
static size_t oldest;

/* Copies a selection that holds at the report's moment into the report's region. */
static struct model_selection recall(const char *key, struct report *report)
{
    const uint64_t moment_ms = report_moment(report);
    struct model_selection found = {.selected = NULL};

    (void)pthread_mutex_lock(&lock);
    for (size_t i = 0; i < SELECTIONS_MAX && found.selected == NULL; i++) {
        const struct model_selection *kept = &selections[i].selection;

        if (!text_same(key, selections[i].key)) continue;
        if (moment_ms < kept->from_ms || moment_ms >= kept->until_ms) continue;
        found = *kept;
        found.selected = region_alloc(report->region, kept->count * sizeof(bool));
        memcpy(found.selected, kept->selected, kept->count * sizeof(bool));
    }
    (void)pthread_mutex_unlock(&lock);
    return found;
}

/* Keeps copies, which outlive the call. Without memory, nothing is kept. */
static void remember(const char *key, const struct model_selection *selection)
{
    const size_t size = selection->count * sizeof(bool);
    struct kept_selection copy = {NULL, *selection};

    copy.selection.selected = malloc(size + 1);
    if (copy.selection.selected == NULL) return;
    memcpy(copy.selection.selected, selection->selected, size);
    copy.key = strdup(key);
    (void)pthread_mutex_lock(&lock);
    free(selections[oldest].key);
    free(selections[oldest].selection.selected);
    selections[oldest] = copy;
    oldest = (oldest + 1) % SELECTIONS_MAX;
    (void)pthread_mutex_unlock(&lock);
}

/* ---- reading ---- */

struct request {
    struct call *call;
    struct report report;
    struct model_filter filter;
    struct list_cursor cursor;

    /* Of /v1/inventory: */
    json_t *items;                 /* the models */
    json_t *unregistered;          /* the uses of no model */
    uint32_t unregistered_omitted; /* those beyond USES_MAX */
    /* Of /v1/inventory.csv: */
    struct csv csv;
};

static bool is_abandoned(void *context)
{
    return http_abandoned(((const struct request *)context)->call->request);
}

/* An empty list for a misspelt environment would look like an answer. */
static enum tally_err require_environment(struct request *request)
{
    struct call *call = request->call;
    char subject[sizeof "environment/" + LIMIT_SUBJECT_SIZE];
    const struct mirror_query query = {MIRROR_SUBJECT, .text = subject, .allowed = true,
                                       .limit = 1};
    struct mirror_matches found;

    if (request->filter.environment == NULL) return TALLY_OK;
    (void)snprintf(subject, sizeof subject, "environment/%s", request->filter.environment);
    const enum tally_err err =
        mirror_find(call->reader, &query, call->arena, &found, &call->diag);

    return err != TALLY_OK || found.count > 0
               ? err
               : call_fail(call, TALLY_E_NOT_FOUND, "the log does not contain %s", subject);
}

static enum tally_err read_filter(struct call *call, struct model_filter *ret_filter)
{
    const struct model_filter_options options = {
        .name = call_text(call, "name"),
        .tier = call_text(call, "tier"),
        .data_class = call_text(call, "data_class"),
        .serving = call_text(call, "serving"),
        .incidents = call_text(call, "incidents"),
        .attention = call_flag(call, "attention"),
    };
    enum tally_err err = model_filter_parse(&options, "", ret_filter, &call->diag);

    if (err == TALLY_OK)
        err = call_subject(call, "owner", SUBJECT_PRINCIPAL, &ret_filter->owner);
    if (err == TALLY_OK) err = call_environment(call, &ret_filter->environment);
    return err;
}

static enum tally_err read_max_age(struct call *call, struct report *report)
{
    const char *given = call_text(call, "max_age");
    const char *text = given == NULL ? MONITORING_MAX_AGE : given;

    if (duration_parse(text, &report->max_age_ms)) return TALLY_OK;
    return call_fail(call, TALLY_E_INVALID,
                     "max_age=%.64s is not a valid duration; use a form such as 90d or 12h",
                     text);
}

static enum tally_err read_models(struct request *request, struct model_page *page)
{
    struct call *call = request->call;
    struct region *region = request->report.region;
    const struct model_filter *filter = &request->filter;
    const struct merkle_reader tree = mirror_tree(call->reader, &call->diag);
    struct tally_hash root;
    enum tally_err err = merkle_root_at(&tree, replay_size(call->replay), &root);

    if (err != TALLY_OK) return err;
    const char *key = region_printf(region, "%s %llu %s", OUT_HEX(root.bytes),
                                    (unsigned long long)request->report.max_age_ms,
                                    model_filter_key(filter, region));

    page->selection = recall(key, &request->report);
    const bool is_new = page->selection.selected == NULL;

    err = model_inventory_read(&request->report, call_documents(call), filter, page);
    if (err == TALLY_OK && is_new) remember(key, &page->selection);
    if (err != TALLY_OK) call->diag = request->report.refusal;
    return err;
}

/* Later pages take the size and the moment from their cursor. */
static enum tally_err serve(struct call *call,
                            enum tally_err (*respond)(struct request *request))
{
    struct request request = {.call = call};
    enum tally_err err = report_open(&call->output, NULL, &request.report);

    request.report.context = &request;
    request.report.abandoned = is_abandoned;
    if (err == TALLY_OK) err = read_filter(call, &request.filter);
    if (err == TALLY_OK) err = read_max_age(call, &request.report);
    if (err == TALLY_OK) err = list_open(call, &request.cursor);
    if (err == TALLY_OK) err = require_environment(&request);
    request.report.reader = call->reader;
    request.report.replay = call->replay;
    request.report.has_to = true;
    request.report.to_ms = request.cursor.time_ms;
    if (err == TALLY_OK) err = respond(&request);
    report_close(&request.report);
    return err;
}

/* ---- JSON ---- */

static enum tally_err take_item(struct report *report, const struct model_item *item)
{
    struct request *request = report->context;

    if (item->model == NULL) {
        request->unregistered = call_keep(request->call, model_item_uses_json(item));
        request->unregistered_omitted = item->uses_omitted;
        return request->unregistered == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    }
    if (json_array_append_new(request->items, model_item_json(item)) != 0)
        return TALLY_E_NO_MEMORY;
    return TALLY_OK;
}

static enum tally_err respond_json(struct request *request)
{
    const struct mirror_query recovered = {MIRROR_TYPE, .type = EVENT_LEDGER_RECOVERED,
                                           .allowed = true};
    const struct list_cursor *cursor = &request->cursor;
    struct model_page page = {.first = cursor->position,
                              .limit = cursor->limit,
                              .uses_max = USES_MAX,
                              .take = take_item};
    struct call *call = request->call;
    struct mirror_matches recoveries;
    enum tally_err err =
        mirror_find(call->reader, &recovered, call->arena, &recoveries, &call->diag);

    if (err != TALLY_OK) return err;
    request->items = call_keep(call, json_array());
    request->unregistered = call_keep(call, json_array());
    err = read_models(request, &page);
    if (err != TALLY_OK) return err;
    json_t *response = json_object();

    out_put(response, "items", json_incref(request->items));
    out_put(response, "unregistered", json_incref(request->unregistered));
    out_put(response, "unregistered_omitted", out_json_number(request->unregistered_omitted));
    out_put(response, "time", out_json_time(cursor->time_ms));
    out_put(response, "verified", json_boolean(api_has_trust(call->api)));
    out_put(response, "recoveries", out_json_number(recoveries.count));
    out_put(response, "total", out_json_number(page.total));
    return list_respond(call, cursor, page.next, response);
}

static enum tally_err get_inventory(struct call *call)
{
    return serve(call, respond_json);
}

#define UNKNOWN_ENVIRONMENT {404, .text = "The environment is not registered."}

static const struct api_field list_parameters[] = {FILTERS, LIST_PARAMETERS};
READ_ROUTE(
    route_inventory, get_inventory, "/v1/inventory", "getInventory", "List the model inventory",
    "Lists every model, with what serves where and whether it may run. The models that serve "
    "something which may not run come first, and each part is in the order of the names.",
    ROUTE_PARAMETERS(list_parameters), .response = &page_schema,
    ROUTE_ERRORS(UNKNOWN_ENVIRONMENT,
                 {409, .text = "The log lacks records that the cursor covers."}));

/* ---- CSV ---- */

static enum tally_err take_rows(struct report *report, const struct model_item *item)
{
    struct request *request = report->context;

    model_item_csv(&request->csv, item, report_moment(report));
    return TALLY_OK;
}

/* The response is sent only when it is complete, so a failure never looks like a short list. */
static enum tally_err respond_csv(struct request *request)
{
    struct model_page page = {.take = take_rows};
    struct call *call = request->call;
    /* The end of a day is named after that day. */
    const bool ends_day = call_text(call, "on") != NULL;
    const bool for_excel = call_flag(call, "excel");
    char disposition[64];

    request->csv.form = for_excel ? CSV_EXCEL : CSV_RFC_4180;
    request->csv.out =
        call_stream(call, for_excel ? "text/csv; charset=utf-16" : "text/csv; charset=utf-8");
    (void)snprintf(disposition, sizeof disposition,
                   "attachment; filename=\"inventory-%.10s.csv\"",
                   OUT_TIME_MS(request->cursor.time_ms - ends_day));
    http_response_header(&call->response, "Content-Disposition", disposition);
    model_item_csv_header(&request->csv);
    return read_models(request, &page);
}

static enum tally_err get_inventory_csv(struct call *call)
{
    return serve(call, respond_csv);
}

static const struct api_field csv_parameters[] = {
    FILTERS,
    FLAG("excel", "The form that Excel opens correctly in any locale, as with --excel.",
         MAYBE)};
READ_ROUTE(route_inventory_csv, get_inventory_csv, "/v1/inventory.csv", "getInventoryCsv",
           "Download the model inventory",
           "Returns all matching rows, as `tally report inventory --csv` prints them.",
           ROUTE_PARAMETERS(csv_parameters), .response_type = "text/csv",
           ROUTE_ERRORS(UNKNOWN_ENVIRONMENT));
