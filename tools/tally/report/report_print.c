/* Prints a report's rows and their coverage as text, JSON or CSV.
 *
 * The rows wait in a spool until the audit has ended. Only then are they filtered by the scopes
 * and completed with names and documents, because a later record can change each of these. Text
 * from the log is untrusted, so it reaches a stream only through inert_copy(), csv_put_field()
 * or out_json_text(). */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/inert.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/register/contents.h"
#include "log/audit/audit.h"
#include "log/recoveries.h"
#include "output/out.h"
#include "report/csv.h"
#include "report/report.h"
#include "review/document_view.h"

enum { REASON_SIZE = 256, BRIEF_SIZE = LIMIT_SUBJECT_SIZE, TEXT_LINES_MAX = 10 };

/* ---- values as text ---- */

/* Writes the leaves of a value with their paths: "a=1 b.c=2". `brief` truncates long opaque
 * values, such as a compiled policy. */
static void put_flat(FILE *to, const char *path, const json_t *value, bool brief)
{
    char longer[256];
    const char *key;
    json_t *member;

    json_object_foreach((json_t *)value, key, member)
    {
        (void)snprintf(longer, sizeof longer, "%s%s%s", path, path[0] == '\0' ? "" : ".", key);
        put_flat(to, longer, member, brief);
    }
    JSON_EACH (value, item) {
        (void)snprintf(longer, sizeof longer, "%s.%zu", path, item_at);
        put_flat(to, longer, item, brief);
    }
    if (json_is_object(value) || json_is_array(value)) return;
    (void)fprintf(to, "%s%s=", ftell(to) == 0 ? "" : " ", path);
    if (brief && json_string_length(value) > BRIEF_SIZE)
        (void)fprintf(to, "%.32s...", json_string_value(value));
    else if (json_is_string(value))
        (void)fputs(json_string_value(value), to);
    if (json_is_integer(value)) (void)fprintf(to, "%lld", (long long)json_integer_value(value));
    if (json_is_boolean(value)) (void)fputs(json_is_true(value) ? "true" : "false", to);
}

/* A value of a row as one text; free() it. NULL without memory. */
static char *cell_text(const json_t *value, bool brief)
{
    char *text = NULL;
    size_t size;
    FILE *to = open_memstream(&text, &size);

    if (to == NULL) return NULL;
    if (json_is_string(value)) {
        (void)fputs(json_string_value(value), to);
    } else if (json_is_integer(value)) {
        (void)fprintf(to, "%lld", (long long)json_integer_value(value));
    } else if (json_is_object(value)) {
        put_flat(to, "", value, brief);
    } else {
        JSON_EACH (value, member) { /* names, or typed warnings */
            const json_t *name =
                json_is_object(member) ? json_object_get(member, "type") : member;

            (void)fprintf(to, "%s%s", member_at == 0 ? "" : " ", json_string_value(name));
        }
    }
    if (fclose(to) == 0) return text;
    free(text);
    return NULL;
}

/* ---- CSV: RFC 4180 ---- */

enum { COLUMNS_MAX = 32 };

/* Orders the columns for CSV. Columns that a later release added come last, because programs
 * may select columns by position. */
static uint32_t order_csv(const struct report *report, const char *to[COLUMNS_MAX])
{
    const struct report_kind *kind = report->kind;
    uint32_t count = 0;
    bool added = false;
    size_t c = 0;

    for (; kind->columns[c] != NULL; c++) {
        if (kind->csv_last != NULL && strcmp(kind->columns[c], kind->csv_last) == 0) break;
        if (strcmp(kind->columns[c], REPORT_SIGNERS) == 0)
            added = true;
        else
            to[count++] = kind->columns[c];
    }
    if (added) to[count++] = REPORT_SIGNERS;
    if (documents_configured(report->documents.folder) != NULL) {
        to[count++] = "names";
        to[count++] = "documents";
    }
    for (; kind->columns[c] != NULL; c++) to[count++] = kind->columns[c];
    return count;
}

static void print_csv_header(const struct report *report)
{
    FILE *out = report->output->out;
    const char *columns[COLUMNS_MAX];

    if (report->kind->print != NULL) {
        (void)report->kind->print(report, NULL);
        return;
    }
    const uint32_t count = order_csv(report, columns);

    for (uint32_t c = 0; c < count; c++)
        (void)fprintf(out, "%s%s", c == 0 ? "" : ",", columns[c]);
    (void)fputs("\r\n", out);
}

/* The documents of a row as one text; free() it. NULL without memory. */
static char *documents_cell(const json_t *row)
{
    json_t *by_role = json_object();

    JSON_EACH (json_object_get(row, "documents"), view) {
        const char *role = out_text_in(view, "role");
        const bool has_text =
            json_object_get(view, "text") != NULL && strcmp(role, MODEL_CARD_KIND) != 0;

        out_append(by_role, role,
                   json_incref(json_object_get(view, has_text ? "text" : "state")));
    }
    char *text = cell_text(by_role, false);
    json_decref(by_role);
    return text;
}

static enum tally_err print_csv_row(const struct report *report, const json_t *row)
{
    FILE *out = report->output->out;
    const char *columns[COLUMNS_MAX];
    const uint32_t count = order_csv(report, columns);

    for (uint32_t c = 0; c < count; c++) {
        char *text = strcmp(columns[c], "documents") == 0
                         ? documents_cell(row)
                         : cell_text(json_object_get(row, columns[c]), false);

        if (text == NULL) return TALLY_E_NO_MEMORY;
        csv_put_field(out, c, text);
        free(text);
    }
    (void)fputs("\r\n", out);
    return TALLY_OK;
}

/* ---- JSON ---- */

/* Prints a value as out_json() would print it inside a document, at this indentation. */
static enum tally_err put_json(FILE *out, const json_t *value, const char *indentation)
{
    char *text = value == NULL ? NULL : json_dumps(value, JSON_INDENT(2));
    char *line = text;

    if (text == NULL) return TALLY_E_NO_MEMORY;
    for (char *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        *end = '\0';
        out_json_text(out, line);
        (void)fprintf(out, "\n%s", indentation);
    }
    out_json_text(out, line);
    free(text);
    return TALLY_OK;
}

/* ---- text ---- */

/* Like cell_text(), for one line of a terminal. */
static char *line_text(const json_t *value)
{
    char *text = cell_text(value, true);

    if (text != NULL) (void)inert_copy(text_bytes(text), false, text);
    return text;
}

static enum tally_err print_row(const struct report *report, const json_t *row)
{
    FILE *out = report->output->out;

    for (uint32_t c = 0; report->kind->columns[c] != NULL; c++) {
        const char *name = report->kind->columns[c];
        char *text = line_text(json_object_get(row, name));

        if (text == NULL) return TALLY_E_NO_MEMORY;
        if (text[0] != '\0' && c < report->kind->head)
            (void)fprintf(out, "%s%s", c == 0 ? "" : "  ", text);
        else if (text[0] != '\0')
            (void)fprintf(out, "    %-13s %s\n", name, text);
        free(text);
        if (c + 1 == report->kind->head) (void)fputc('\n', out);
    }
    JSON_EACH (json_object_get(row, "documents"), view) {
        char label[LIMIT_NAME_SIZE + 8];

        (void)snprintf(label, sizeof label, "    %-13s ",
                       json_object_get(view, "text") != NULL ? out_text_in(view, "role")
                                                             : "document");
        document_view_print(out, label, view, TEXT_LINES_MAX);
    }
    return TALLY_OK;
}

/* ---- coverage ---- */

/* Returns why the report may be incomplete, or NULL if it is complete. Record times never
 * decrease, so once a record is at or after the end of the interval, no later record lies
 * inside it. */
static const char *incomplete(const struct report *report, const struct source *source,
                              char to[REASON_SIZE])
{
    if (source->trust == NULL)
        return "no trust file (--trust) was given, so the checkpoint's signatures were not "
               "verified";
    if (source->found.unwitnessed) return SOURCE_UNWITNESSED;
    if (report->has_to && report->last_ms >= report->to_ms) return NULL;
    if (report->output->unconfirmed != NULL) {
        (void)snprintf(to, REASON_SIZE, "unconfirmed: newer records may exist, because %s",
                       report->output->unconfirmed);
        return to;
    }
    if (!report->has_to) return NULL;
    (void)snprintf(
        to, REASON_SIZE,
        "the log ends at %s, before the end of the interval, so more records may follow",
        OUT_TIME_MS(report->last_ms));
    return to;
}

/* Describes the proof that no record is missing. It cannot cover events that were never
 * submitted to the ledger. */
static const char *proof_of(const struct report *report, const struct audit_result *result,
                            char to[REASON_SIZE])
{
    (void)snprintf(to, REASON_SIZE,
                   "every record %s %s is covered: all %llu records hash to the signed root%s",
                   report->has_to ? "before" : "until",
                   OUT_TIME_MS(report->has_to ? report->to_ms : report->last_ms),
                   (unsigned long long)result->size,
                   json_array_size(report->recoveries) > 0
                       ? "; this excludes any records that a recovery lost"
                       : "");
    return to;
}

static json_t *json_cosigners(const struct source *source)
{
    json_t *list = json_array();

    for (uint32_t i = 0; source->trust != NULL && i < source->trust->witnesses_count; i++) {
        if ((source->found.witnesses >> i & 1) != 0)
            out_push(list, json_string(source->trust->witnesses[i].name));
    }
    return list;
}

static json_t *json_covers(const struct report *report, const struct source *source,
                           const struct audit_result *result)
{
    char reason[REASON_SIZE], proof[REASON_SIZE];
    const char *why = incomplete(report, source, reason);
    const struct checkpoint *checkpoint = &source->checkpoint.checkpoint;

    json_t *covers = json_pack(
        "{s:i, s:o, s:s%, s:o, s:b, s:o, s:o, s:s?, s:o, s:o, s:o, s:o, s:s?, s:s?, "
        "s:b, s:s?, s:s?}",
        "from_size", 0, "to_size", out_json_number(result->size), "origin",
        (const char *)checkpoint->origin.data, checkpoint->origin.size, "root",
        out_json_hash(result->root.bytes), "root_is_the_checkpoints", true, "signatures",
        out_json_number(result->signatures), "newest_record", out_json_time(report->last_ms),
        "trust_file", source->trust_file, "cosigners", json_cosigners(source), "from",
        report->has_from ? out_json_time(report->from_ms) : json_null(), "to",
        report->has_to ? out_json_time(report->to_ms) : json_null(), "moment",
        report->of_moment ? out_json_time(report_moment(report)) : json_null(), "model",
        text_or_null(report->scopes[REPORT_MODEL].subject), "environment",
        text_or_null(report->scopes[REPORT_ENVIRONMENT].subject), "complete", why == NULL,
        "reason", why, "proven_by", why == NULL ? proof_of(report, result, proof) : NULL);

    out_put(covers, "current", json_boolean(source_is_current(source)));
    (void)json_object_set(covers, "recoveries", report->recoveries);
    if (report->filters != NULL) (void)json_object_set(covers, "filters", report->filters);
    if (report->mirror != NULL) {
        out_put(covers, "state", json_string(report->mirror));
        out_put(covers, "resumed", out_json_number(result->resumed));
    }
    return covers;
}

/* States what this run has verified, and what it has taken from the folder of --state. */
static void print_verified(const struct report *report, const struct audit_result *result,
                           FILE *to)
{
    char hex[OUT_HEX_SIZE], replayed[48] = "every record";

    if (result->resumed > 0)
        (void)snprintf(replayed, sizeof replayed, "%llu new records",
                       (unsigned long long)(result->size - result->resumed));
    (void)fprintf(
        to, "covers     from size 0 to size %llu: %s replayed, %llu signatures verified\n",
        (unsigned long long)result->size, replayed, (unsigned long long)result->signatures);
    if (result->resumed > 0)
        (void)fprintf(to,
                      "state      this run trusts %s for the first %llu records, which earlier "
                      "runs verified and indexed\n",
                      report->mirror, (unsigned long long)result->resumed);
    (void)fprintf(to, "root       %s, recomputed from %s; it matches the checkpoint\n",
                  out_hex(result->root.bytes, hex),
                  result->resumed > 0 ? "that state and the new records" : "every record");
}

/* Prints the coverage after the rows. CSV has no field for it, so there it goes to standard
 * error. */
static void print_covers(const struct report *report, const struct source *source,
                         const struct audit_result *result, FILE *to)
{
    char reason[REASON_SIZE];
    const char *why = incomplete(report, source, reason);

    (void)fprintf(to, "rows       %llu\n", (unsigned long long)report->printed);
    for (size_t i = 0; i < REPORT_SCOPES; i++)
        if (report->scopes[i].subject[0] != '\0')
            (void)fprintf(to, "only       %s\n", report->scopes[i].subject);
    char *filters = json_object_size(report->filters) > 0 ? line_text(report->filters) : NULL;

    if (filters != NULL) (void)fprintf(to, "only       %s\n", filters);
    free(filters);
    if (report->of_moment)
        (void)fprintf(to, "moment     %s%s\n", OUT_TIME_MS(report_moment(report)),
                      report->has_to ? "" : ", now");
    if (report->has_from || report->has_to)
        (void)fprintf(to, "interval   from %s to before %s: %llu records\n",
                      report->has_from ? OUT_TIME_MS(report->from_ms) : "genesis",
                      report->has_to ? OUT_TIME_MS(report->to_ms) : "the end",
                      (unsigned long long)report->inside);
    print_verified(report, result, to);
    if (source->trust != NULL) {
        (void)fprintf(to, "checkpoint signed %s %s%s; cosigned by",
                      source->found.unwitnessed ? "by the members in" : "as",
                      source->trust_file, source->found.unwitnessed ? "" : " requires");
        for (uint32_t i = 0; i < source->trust->witnesses_count; i++) {
            if ((source->found.witnesses >> i & 1) != 0)
                (void)fprintf(to, " %s", source->trust->witnesses[i].name);
        }
        (void)fputc('\n', to);
    }
    recoveries_print(to, report->recoveries);
    if (source->client == NULL && !report->has_to)
        (void)fputs("copy       no quorum confirmed that this copy of the log has the newest "
                    "records\n",
                    to);
    if (why == NULL)
        (void)fprintf(to, "complete   %s\n", proof_of(report, result, reason));
    else
        (void)fprintf(to, "unproven   %s\n", why);
}

/* ---- the whole report ---- */

static enum tally_err print_in_format(const struct report *report, json_t *row)
{
    if (report->output->json) {
        (void)fputs(report->printed == 0 ? "\n    " : ",\n    ", report->output->out);
        return put_json(report->output->out, row, "    ");
    }
    if (report->kind->print != NULL) return report->kind->print(report, row);
    if (report->csv) return print_csv_row(report, row);
    document_view_rename(row, json_object_get(row, "names"));
    return print_row(report, row);
}

static enum tally_err print_entry(void *context, uint64_t number, struct bytes entry)
{
    struct report *report = context;
    json_t *row = json_loadb((const char *)entry.data, entry.size, JSON_ALLOW_NUL, NULL);
    enum tally_err err = TALLY_OK;

    (void)number;
    if (row == NULL) return TALLY_E_NO_MEMORY;
    if (report->kind->uncut || report_scope_has(report, row)) {
        report_documents_complete(&report->documents, row);
        err = print_in_format(report, row);
        report->printed++;
    }
    json_decref(row);
    return table_check(&report->table, err, &report->refusal);
}

static enum tally_err print_json(struct report *report, const struct source *source,
                                 const struct audit_result *result)
{
    FILE *out = report->output->out;

    (void)fprintf(out, "{\n  \"report\": \"%s\",\n  \"ok\": true,\n  \"rows\": [",
                  report->kind->command);
    enum tally_err err = spool_each(&report->rows, print_entry, report, &report->refusal);
    if (err != TALLY_OK) return err;
    (void)fprintf(out, "%s],\n  \"covers\": ", report->printed == 0 ? "" : "\n  ");
    json_t *covers = json_covers(report, source, result);
    err = put_json(out, covers, "  ");
    json_decref(covers);
    if (report->output->unconfirmed != NULL) (void)fputs(",\n  \"unconfirmed\": true", out);
    if (err == TALLY_OK) (void)fputs("\n}\n", out);
    return err;
}

enum tally_err report_print(struct report *report, const struct source *source,
                            const struct audit_result *result)
{
    struct output *output = report->output;
    const bool csv = report->csv;
    enum tally_err err;

    if (output->json) {
        err = print_json(report, source, result);
    } else {
        if (csv) print_csv_header(report);
        err = spool_each(&report->rows, print_entry, report, &report->refusal);
        if (err == TALLY_OK)
            print_covers(report, source, result, csv ? output->err : output->out);
    }
    return err == TALLY_OK ? err : output_fail(output, err, &report->refusal);
}
