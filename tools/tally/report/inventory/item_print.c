/* Prints an item of the inventory as CSV rows or as text for people.
 *
 * Both read only the item's JSON, so they cannot state anything that the API does not. The CSV
 * has one row for each use, or for a model without any. Its columns are released. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "output/out.h"
#include "report/csv.h"
#include "report/inventory/model_inventory.h"
#include "review/document_view.h"
#include "status/answer.h"

struct row {
    const json_t *item, *use; /* `use` may be NULL */
    const char *moment;
};
struct column;
typedef void cell_write(FILE *to, const struct row *row, const struct column *column);
struct column {
    const char *name;
    cell_write *write;
    const char *member, *part; /* what they mean depends on `write` */
};

/* ---- CSV values ---- */

/* Spreadsheets recognise "2026-03-01 12:00:00" as a time, but not the form of RFC 3339. */
static void put_time(FILE *to, const char *time)
{
    if (strlen(time) >= strlen("2026-03-01T12:00:00"))
        (void)fprintf(to, "%.10s %.8s", time, time + strlen("2026-03-01T"));
}

static void put_value(FILE *to, const struct column *column, const json_t *value)
{
    if (json_is_boolean(value))
        (void)fputs(json_is_true(value) ? "yes" : "no", to);
    else if (json_is_integer(value))
        (void)fprintf(to, "%lld", (long long)json_integer_value(value));
    else if (json_is_string(value) && strstr(column->name, "_utc") != NULL)
        put_time(to, json_string_value(value));
    else if (json_is_string(value))
        (void)fputs(json_string_value(value), to);
}

static void separate(FILE *to)
{
    if (ftell(to) > 0) (void)fputs("; ", to);
}

/* Writes a member, or its part, or the parts of all its elements. */
static void put_member(FILE *to, const struct column *column, const json_t *object)
{
    const json_t *value = json_object_get(object, column->member);

    for (size_t i = 0; i < (json_is_array(value) ? json_array_size(value) : 1); i++) {
        const json_t *each = json_is_array(value) ? json_array_get(value, i) : value;

        separate(to);
        put_value(to, column,
                  column->part == NULL ? each : json_object_get(each, column->part));
    }
}

/* ---- CSV cells ---- */

static void moment(FILE *to, const struct row *row, const struct column *column)
{
    (void)column;
    put_time(to, row->moment);
}

static void of_model(FILE *to, const struct row *row, const struct column *column)
{
    put_member(to, column, row->item);
}

static void of_use(FILE *to, const struct row *row, const struct column *column)
{
    put_member(to, column, row->use);
}

static void problem(FILE *to, const struct row *row, const struct column *column)
{
    (void)column;
    if (out_true_in(row->use, "serving") && !out_true_in(row->use, "may_run"))
        (void)fputs("SERVES BUT MAY NOT RUN", to);
    else if (out_true_in(row->use, "differs"))
        (void)fputs("ENDPOINT DIFFERS", to);
    else if (out_text_or_null(row->item, "owner_missing") != NULL)
        (void)fputs("OWNER MISSING", to);
    else if (out_true_in(row->use, "monitoring_overdue"))
        (void)fputs("MONITORING OVERDUE", to);
}

static void purpose(FILE *to, const struct row *row, const struct column *column)
{
    const json_t *view = json_object_get(row->item, "purpose");

    put_member(to, column, row->item);
    if (out_true_in(view, "truncated")) (void)fputs(" [truncated]", to);
}

static void put_name(FILE *to, const struct row *row, const char *principal)
{
    const json_t *person = model_inventory_person(row->item, principal);
    const char *state = out_text_in(person, "state");

    separate(to);
    if (strcmp(state, "present") == 0)
        (void)fputs(out_text_in(person, "name"), to);
    else if (person != NULL)
        (void)fprintf(to, "[%s]", strcmp(state, "none") == 0 ? "not recorded" : state);
}

static void owner_name(FILE *to, const struct row *row, const struct column *column)
{
    put_name(to, row, out_text_in(row->item, column->member));
}

static void approver_names(FILE *to, const struct row *row, const struct column *column)
{
    JSON_EACH (json_object_get(row->use, column->member), item)
        put_name(to, row, json_string_value(item));
}

/* `member` is a kind of input, or NULL for those that others attributed. With a `part`, the
 * cell has their licences, in the same order. */
static void inputs(FILE *to, const struct row *row, const struct column *column)
{
    JSON_EACH (json_object_get(row->use, "inputs"), input) {
        const bool by_others = out_is(input, "link", "by_others");
        const json_t *licences = json_object_get(input, "licences");

        if (by_others != (column->member == NULL) ||
            (!by_others && !out_is(input, "kind", column->member)))
            continue;
        separate(to);
        if (column->part == NULL || json_array_size(licences) == 0)
            (void)fputs(column->part == NULL ? out_text_in(input, "subject") : "[none]", to);
        for (size_t k = 0; column->part != NULL && k < json_array_size(licences); k++) {
            const char *text = json_string_value(json_array_get(licences, k));

            (void)fprintf(to, "%s%s", k == 0 ? "" : " and ",
                          text[0] == '\0' ? "[not stated]" : text);
        }
    }
}

/* The suites whose newest result is `member`. */
static void suites(FILE *to, const struct row *row, const struct column *column)
{
    JSON_EACH (json_object_get(row->use, "evaluations"), each) {
        if (!out_is(each, "result", column->member)) continue;
        separate(to);
        (void)fputs(out_text_in(each, "suite"), to);
    }
}

static void last_evaluation(FILE *to, const struct row *row, const struct column *column)
{
    const char *newest = "";

    JSON_EACH (json_object_get(row->use, column->member), each) {
        if (strcmp(out_text_in(each, "time"), newest) > 0) newest = out_text_in(each, "time");
    }
    put_time(to, newest);
}

/* The names are released, and new columns come last. */
static const struct column columns[] = {
    {"as_of_utc", moment, NULL, NULL},
    {"model", of_model, "model", NULL},
    {"name", of_model, "name", NULL},
    {"problem", problem, NULL, NULL},
    {"owner", of_model, "owner", NULL},
    {"owner_name", owner_name, "owner", NULL},
    {"purpose", purpose, "purpose", "text"},
    {"purpose_state", of_model, "purpose", "state"},
    {"tier", of_model, "tier", NULL},
    {"archived", of_model, "archived", NULL},
    {"versions", of_model, "versions_count", NULL},
    {"version", of_use, "version", NULL},
    {"serving", of_use, "serving", NULL},
    {"how", of_use, "how", NULL},
    {"environment", of_use, "environment", NULL},
    {"endpoint", of_use, "endpoint", NULL},
    {"alias", of_use, "alias", NULL},
    {"since_utc", of_use, "since", NULL},
    {"observed_utc", of_use, "observed", NULL},
    {"endpoint_differs", of_use, "differs", NULL},
    {"may_run", of_use, "may_run", NULL},
    {"reason", of_use, "reason", NULL},
    {"why", of_use, "why", NULL},
    {"valid_until_utc", of_use, "valid_until", NULL},
    {"warnings", of_use, "warnings", "type"},
    {"approvers", of_use, "approvers", NULL},
    {"approver_names", approver_names, "approvers", NULL},
    {"recipe", of_use, "recipe", NULL},
    {"approved_utc", of_use, "approved", NULL},
    {"approval_expires_utc", of_use, "approval_expires", NULL},
    {"version_tier", of_use, "tier", NULL},
    {"hosted", of_use, "hosted", NULL},
    {"bases", inputs, "base", NULL},
    {"base_licences", inputs, "base", "licences"},
    {"data_sets", inputs, "dataset", NULL},
    {"data_licences", inputs, "dataset", "licences"},
    {"source_versions", inputs, "version", NULL},
    {"source_licences", inputs, "version", "licences"},
    {"attributed_by_others", inputs, NULL, NULL},
    {"last_evaluation_utc", last_evaluation, "evaluations", NULL},
    {"suites_passed", suites, "passed", NULL},
    {"suites_measured", suites, "measured", NULL},
    {"suites_inconclusive", suites, "inconclusive", NULL},
    {"suites_failed", suites, "failed", NULL},
    {"monitoring_kind", of_use, "monitoring", "kind"},
    {"monitoring_outcome", of_use, "monitoring", "outcome"},
    {"monitored_until_utc", of_use, "monitoring", "period_end"},
    {"open_breaches", of_use, "breaches", "kind"},
    {"open_incidents", of_model, "incidents", "incident"},
    {"incident_severities", of_model, "incidents", "severity"},
    {"older_approvals", of_model, "older_approvals", NULL},
    {"checked_version", of_use, "checked_version", NULL},
    {"manifest_root", of_use, "manifest_root", NULL},
    {"monitoring_due_utc", of_use, "monitoring_due", NULL},
    {"monitoring_overdue", of_use, "monitoring_overdue", NULL},
    {"data_class", of_use, "data_class", NULL},
};

/* Excel reads a file as UTF-8 only if it begins with a byte order mark. */
void model_inventory_csv_header(FILE *out)
{
    (void)fputs("\xef\xbb\xbf", out);
    for (size_t i = 0; i < COUNT(columns); i++)
        (void)fprintf(out, "%s%s", i == 0 ? "" : ",", columns[i].name);
    (void)fputs("\r\n", out);
}

static enum tally_err write_row(FILE *out, const struct row *row)
{
    for (size_t i = 0; i < COUNT(columns); i++) {
        char *text = NULL;
        size_t size;
        FILE *to = open_memstream(&text, &size);

        if (to == NULL) return TALLY_E_NO_MEMORY;
        columns[i].write(to, row, &columns[i]);
        const bool written = fclose(to) == 0;

        if (written) csv_put_field(out, i, text);
        free(text);
        if (!written) return TALLY_E_NO_MEMORY;
    }
    (void)fputs("\r\n", out);
    return TALLY_OK;
}

enum tally_err model_inventory_csv(FILE *out, const json_t *item, uint64_t moment_ms)
{
    const json_t *uses = json_object_get(item, "uses");
    struct row row = {.item = item, .moment = OUT_TIME_MS(moment_ms)};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; err == TALLY_OK && (i == 0 || i < json_array_size(uses)); i++) {
        row.use = json_array_get(uses, i);
        err = write_row(out, &row);
    }
    return err;
}

/* ---- text ---- */

enum { TEXT_LINES_MAX = 10, PERSON_SIZE = NAMES_SHOWN_SIZE + 32, LINE_SIZE = 1024 };

/* Returns `text`, or "" if the member is empty. */
static const char *if_set(const json_t *object, const char *name, const char *text)
{
    return out_text_in(object, name)[0] == '\0' ? "" : text;
}

static const char *person(const json_t *item, const char *principal, char to[PERSON_SIZE])
{
    const json_t *found = model_inventory_person(item, principal);
    const char *state = out_text_in(found, "state");

    if (strcmp(state, "present") == 0)
        return names_show(principal, out_text_in(found, "name"), to);
    if (strcmp(state, "none") == 0) return principal;
    (void)snprintf(to, PERSON_SIZE, "%s (name %s)", principal, state);
    return to;
}

static void print_purpose(struct output *output, const json_t *purpose)
{
    const char *state = out_text_in(purpose, "state");

    if (strcmp(state, "present") == 0)
        document_view_print(output->out, "  purpose  ", purpose, TEXT_LINES_MAX);
    else if (strcmp(state, "unavailable") == 0)
        out_line(output, "  purpose", "unavailable: the document store cannot supply the text");
    else if (strcmp(state, DOCUMENTS_OUT_OF_SCOPE) == 0)
        out_line(output, "  purpose", "outside your scope");
    else
        out_line(output, "  purpose", "%s",
                 strcmp(state, "erased") == 0 ? state : "not recorded");
}

static void print_approval(struct output *output, const json_t *item, const json_t *use)
{
    const char *expires = out_text_in(use, "approval_expires");
    char name[PERSON_SIZE];

    if (out_text_in(use, "approved")[0] == '\0') return;
    out_line(output, "", "approved    %s%s%s; %s%s", out_text_in(use, "approved"),
             if_set(use, "recipe", " by "), out_text_in(use, "recipe"),
             expires[0] == '\0' ? "no expiry" : "expiry ", expires);
    JSON_EACH (json_object_get(use, "approvers"), each)
        out_line(output, "", "approver    %s%s", person(item, json_string_value(each), name),
                 if_set(use, "recipe", ", of the recipe"));
}

static void print_input(struct output *output, const json_t *input)
{
    const char *kind = out_text_in(input, "kind"), *link = out_text_in(input, "link");
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    JSON_EACH (json_object_get(input, "licences"), each)
        text_put(&text, "%s%s", each_at == 0 ? "; licence " : " and ",
                 json_string_length(each) == 0 ? "not stated" : json_string_value(each));
    out_line(output, "", "%-11s %s%s%s",
             strcmp(kind, "dataset") == 0 ? "data"
             : strcmp(kind, "base") == 0  ? kind
                                          : "source",
             out_text_in(input, "subject"),
             strcmp(link, "by_maker") == 0    ? " (attributed by a maker of the weights)"
             : strcmp(link, "by_others") == 0 ? " (attributed by others)"
                                              : "",
             line);
}

static void print_results(struct output *output, const json_t *use)
{
    const json_t *evaluations = json_object_get(use, "evaluations");
    const json_t *report = json_object_get(use, "monitoring");

    JSON_EACH (evaluations, each) {
        out_line(output, "", "evaluation  %s (%s): %s, %s%s%s", out_text_in(each, "suite"),
                 out_text_in(each, "category"), out_text_in(each, "result"),
                 out_text_in(each, "time"), if_set(each, "missed_threshold", "; "),
                 out_text_in(each, "missed_threshold"));
    }
    if (json_array_size(evaluations) == 0 && out_text_in(use, "version")[0] != '\0')
        out_line(output, "", "evaluation  none");
    if (json_is_object(report))
        out_line(output, "", "monitoring  %s: %s, for the period until %s",
                 out_text_in(report, "kind"), out_text_in(report, "outcome"),
                 out_text_in(report, "period_end"));
    else if (out_text_in(use, "endpoint")[0] != '\0')
        out_line(output, "", "monitoring  none");
    if (out_true_in(use, "monitoring_overdue"))
        out_line(output, "  !!", "OVERDUE     a monitoring report was due at %s",
                 out_text_in(use, "monitoring_due"));
    JSON_EACH (json_object_get(use, "breaches"), each) {
        out_line(output, "", "breach      %s at %s has not ended%s%s",
                 out_text_in(each, "kind"), out_text_in(each, "endpoint"),
                 if_set(each, "missed_threshold", "; "), out_text_in(each, "missed_threshold"));
    }
}

static void print_use(struct output *output, const json_t *item, const json_t *use)
{
    const char *version = out_text_in(use, "version");
    const bool yes = out_true_in(use, "may_run"), serving = out_true_in(use, "serving");
    char label[16];

    (void)snprintf(label, sizeof label, "  %s",
                   out_text_in(use, "environment")[0] == '\0' ? "newest"
                                                              : out_text_in(use, "how"));
    out_line(output, label, "%s%s%s%s%s%s%s",
             version[0] != '\0' ? version : out_text_in(use, "manifest_root"),
             if_set(use, "endpoint", " at "), out_text_in(use, "endpoint"),
             if_set(use, "alias", " as "), out_text_in(use, "alias"),
             if_set(use, "environment", " in "), out_text_in(use, "environment"));
    if (json_is_boolean(json_object_get(use, "may_run")))
        out_line(output, serving && !yes ? "  !!" : "", "%-11s %s%s%s",
                 yes       ? "may run"
                 : serving ? "MAY NOT RUN"
                           : "may not run",
                 out_text_in(use, "why"), if_set(use, "valid_until", ", until "),
                 out_text_in(use, "valid_until"));
    else if (!out_is(use, "why", ""))
        out_line(output, "", "ended       %s", out_text_in(use, "why"));
    if (out_true_in(use, "differs"))
        out_line(output, "  !!",
                 "DIFFERS     the endpoint serves an artifact that is not deployed there");
    JSON_EACH (json_object_get(use, "warnings"), each) {
        answer_print_warning(output, "", "warning     ", out_text_in(each, "type"),
                             out_text_in(each, "text"));
    }
    if (out_text_in(use, "observed")[0] != '\0')
        out_line(output, "", "observed    %s", out_text_in(use, "observed"));
    print_approval(output, item, use);
    if (version[0] != '\0' && !out_is(use, "tier", out_text_in(item, "tier")))
        out_line(output, "", "tier        %s, by an assessment or a source",
                 out_text_in(use, "tier"));
    if (out_text_in(use, "hosted")[0] != '\0')
        out_line(output, "", "hosted      %s", out_text_in(use, "hosted"));
    JSON_EACH (json_object_get(use, "inputs"), each) print_input(output, each);
    out_line(output, "", "data class  %s", out_text_in(use, "data_class"));
    print_results(output, use);
}

void model_inventory_print(struct output *output, const json_t *item)
{
    const char *model = out_text_in(item, "model");
    const json_int_t older = out_number_in(item, "older_approvals");
    char name[PERSON_SIZE];

    out_line(output, NULL, "%s%s%s", model[0] == '\0' ? "artifacts of no model" : model,
             out_true_in(item, "archived") ? "  archived" : "",
             out_is(item, "status", "refused") ? "  SERVES BUT MAY NOT RUN" : "");
    if (model[0] != '\0') {
        out_line(output, "  name", "%s", out_text_in(item, "name"));
        out_line(output, "  owner", "%s", person(item, out_text_in(item, "owner"), name));
        if (out_text_or_null(item, "owner_missing") != NULL)
            out_line(output, "  !!", "OWNER MISSING (%s)", out_text_in(item, "owner_missing"));
        out_line(output, "  tier", "%s", out_text_in(item, "tier"));
        print_purpose(output, json_object_get(item, "purpose"));
        out_line(output, "  versions", "%lld",
                 (long long)out_number_in(item, "versions_count"));
    }
    JSON_EACH (json_object_get(item, "incidents"), each) {
        out_line(output, "  incident", "%s%s%s, severity %s, open since %s",
                 out_text_in(each, "incident"), if_set(each, "about", " about "),
                 out_text_in(each, "about"), out_text_in(each, "severity"),
                 out_text_in(each, "opened"));
    }
    JSON_EACH (json_object_get(item, "uses"), each) print_use(output, item, each);
    if (older > 0)
        out_line(output, "  older", "approvals of versions that may not run, not listed: %lld",
                 (long long)older);
    (void)fputc('\n', output->out);
}
