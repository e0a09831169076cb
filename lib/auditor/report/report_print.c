/* Prints a report's rows and their coverage as text, JSON or CSV.
 *
 * The rows wait in a spool until the audit has ended. Only then are they filtered by the scopes
 * and completed with names and documents, because a later record can change each of these. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "auditor/log/audit/audit.h"
#include "auditor/log/recoveries.h"
#include "auditor/report/report.h"
#include "auditor/report/rows/row.h"
#include "auditor/report/rows/row_spool.h"
#include "auditor/report/rows/row_table.h"
#include "auditor/report/summary/summary_kinds.h"
#include "base/scoped.h"
#include "base/text/inert.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "output/out.h"

enum { REASON_SIZE = 256 };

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
    (void)snprintf(
        to, REASON_SIZE,
        "every record %s %s is covered: all %llu records hash to the signed root%s",
        report->has_to ? "before" : "until",
        OUT_TIME_MS(report->has_to ? report->to_ms : report->last_ms),
        (unsigned long long)result->size,
        report->recoveries.count > 0 ? "; this excludes any records that a recovery lost" : "");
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

static json_t *json_filters(const struct model_filter_options *given)
{
    return json_pack("{s:s*, s:o*, s:s*, s:s*, s:s*, s:s*, s:s*}", "owner", given->owner,
                     "attention", given->attention ? json_true() : NULL, "name", given->name,
                     "tier", given->tier, "data_class", given->data_class, "serving",
                     given->serving, "incidents", given->incidents);
}

json_t *report_covers(const struct report *report, const struct source *source,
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
    out_set_text(covers, "reading", report->reading);
    out_set_text(covers, "unseen", report->unseen);
    out_set_text(covers, "omits", report->kind->omits);
    out_put(covers, "recoveries", recoveries_json(&report->recoveries));
    if (report->kind == &report_inventory)
        out_put(covers, "filters", json_filters(&report->filter_options));
    if (report->mirror != NULL) {
        out_put(covers, "state", json_string(report->mirror));
        out_put(covers, "resumed", out_json_number(result->resumed));
    }
    return covers;
}

/* A table is the short form of a report, so only what qualifies its result follows it. */
static bool is_table(const struct report *report)
{
    return !report->csv && !report->output->verbose && report->kind->table_form != NULL;
}

/* States what this run has verified, and what it has taken from the folder of --state. */
static void print_verified(const struct report *report, const struct audit_result *result,
                           FILE *to)
{
    char hex[OUT_HEX_SIZE], replayed[48] = "every record";

    if (result->resumed > 0)
        (void)snprintf(replayed, sizeof replayed, "%llu new records",
                       (unsigned long long)(result->size - result->resumed));
    if (!is_table(report))
        (void)fprintf(
            to, "covers     from size 0 to size %llu: %s replayed, %llu signatures verified\n",
            (unsigned long long)result->size, replayed, (unsigned long long)result->signatures);
    if (result->resumed > 0)
        (void)fprintf(to,
                      "state      this run trusts %s for the first %llu records, which earlier "
                      "runs verified and indexed\n",
                      report->mirror, (unsigned long long)result->resumed);
    if (is_table(report)) return;
    (void)fprintf(to, "root       %s, recomputed from %s; it matches the checkpoint\n",
                  out_hex(result->root.bytes, hex),
                  result->resumed > 0 ? "that state and the new records" : "every record");
}

static void add_filter(struct row_texts *pairs, const char *name, const char *value,
                       struct region *region)
{
    if (value == NULL) return;
    char *pair = region_printf(region, "%s=%s", name, row_shorten(value, region));

    (void)inert_copy(text_bytes(pair), false, pair);
    REGION_APPEND(region, pairs->items, pairs->count, pair);
}

static void print_filters(const struct report *report, FILE *to)
{
    const struct model_filter_options *given = &report->filter_options;
    struct region *region = report->region;
    struct row_texts pairs = {.count = 0};

    add_filter(&pairs, "owner", given->owner, region);
    if (given->attention) add_filter(&pairs, "attention", "true", region);
    add_filter(&pairs, "name", given->name, region);
    add_filter(&pairs, "tier", given->tier, region);
    add_filter(&pairs, "data_class", given->data_class, region);
    add_filter(&pairs, "serving", given->serving, region);
    add_filter(&pairs, "incidents", given->incidents, region);
    if (pairs.count > 0) (void)fprintf(to, "only       %s\n", row_texts_join(&pairs, region));
}

static void print_interval(const struct report *report, FILE *to)
{
    (void)fprintf(to, "interval   from %s to %s%s",
                  report->has_from ? OUT_TIME_MS(report->from_ms) : "genesis",
                  report->has_to ? "before " : "",
                  report->has_to ? OUT_TIME_MS(report->to_ms) : "the end of the log");
    if (!is_table(report))
        (void)fprintf(to, ": %llu record%s", (unsigned long long)report->inside,
                      report->inside == 1 ? "" : "s");
    (void)fputc('\n', to);
}

/* Prints the coverage after the rows. CSV has no field for it, so there it goes to standard
 * error. */
static void print_covers(const struct report *report, const struct source *source,
                         const struct audit_result *result, FILE *to)
{
    char reason[REASON_SIZE];
    const char *why = incomplete(report, source, reason);

    if (report->kind->document == NULL)
        (void)fprintf(to, "rows       %llu\n", (unsigned long long)report->printed);
    for (size_t i = 0; i < REPORT_SCOPES; i++)
        if (report->scopes[i].subject[0] != '\0')
            (void)fprintf(to, "only       %s\n", report->scopes[i].subject);
    print_filters(report, to);
    if (report->unseen != NULL) {
        out_line(&(struct output){.out = to}, "reading", "%s", report->reading);
        out_line(&(struct output){.out = to}, "unseen", "%s", report->unseen);
    }
    if (report->of_moment)
        (void)fprintf(to, "moment     %s%s\n", OUT_TIME_MS(report_moment(report)),
                      report->has_to ? "" : ", now");
    if (report->has_from || report->has_to) print_interval(report, to);
    print_verified(report, result, to);
    if (source->trust != NULL && !is_table(report)) {
        (void)fprintf(to, "checkpoint signed %s %s%s; cosigned by",
                      source->found.unwitnessed ? "by the members in" : "as",
                      source->trust_file, source->found.unwitnessed ? "" : " requires");
        for (uint32_t i = 0; i < source->trust->witnesses_count; i++) {
            if ((source->found.witnesses >> i & 1) != 0)
                (void)fprintf(to, " %s", source->trust->witnesses[i].name);
        }
        (void)fputc('\n', to);
    }
    recoveries_print(to, &report->recoveries);
    if (source->client == NULL && !report->has_to)
        (void)fputs("copy       no quorum confirmed that this copy of the log has the newest "
                    "records\n",
                    to);
    if (report->kind->omits != NULL) (void)fprintf(to, "omits      %s\n", report->kind->omits);
    if (why == NULL)
        (void)fprintf(to, "complete   %s\n", proof_of(report, result, reason));
    else
        (void)fprintf(to, "unproven   %s\n", why);
}

/* ---- JSON inside a document ---- */

#define ROW_INDENTATION "    "

/* Prints JSON text as out_json() would print it at this indentation. It overwrites `text`. */
static void put_json_text(FILE *out, char *text, const char *indentation)
{
    char *line = text;

    for (char *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        *end = '\0';
        out_json_text(out, line);
        (void)fprintf(out, "\n%s", indentation);
    }
    out_json_text(out, line);
}

/* Likewise for a value, which it releases. */
static enum tally_err put_json(FILE *out, json_t *value, const char *indentation)
{
    char *text = value == NULL ? NULL : json_dumps(value, JSON_INDENT(2));

    json_decref(value);
    if (text == NULL) return TALLY_E_NO_MEMORY;
    put_json_text(out, text, indentation);
    free(text);
    return TALLY_OK;
}

/* ---- rows ---- */

/* The fields of a CSV file depend only on the options, and not on whether a folder exists. */
static bool csv_has_store(const struct report *report)
{
    return documents_configured(report->documents.folder) != NULL;
}

static void print_csv_header(const struct report *report)
{
    struct csv csv = {.out = report->output->out, .form = report->csv_form};

    if (report->kind->layout == NULL)
        report->kind->print_csv_header(&csv);
    else
        row_print_csv_header(&csv, report->kind->layout, csv_has_store(report));
}

static void begin_row(struct report *report)
{
    if (report->output->json)
        (void)fprintf(report->output->out, "%s\n" ROW_INDENTATION,
                      report->printed == 0 ? "" : ",");
    report->printed++;
}

/* Prints a row of a kind that formats its rows itself. */
static void print_formatted(struct report *report, struct bytes entry)
{
    FILE *out = report->output->out;

    begin_row(report);
    if (report->output->json)
        put_json_text(out, (char *)region_copy(report->of_row, entry).data, ROW_INDENTATION);
    else
        (void)fwrite(entry.data, 1, entry.size, out);
}

/* Prints a row of a kind that has a layout, unless a filter excludes it. */
static enum tally_err print_structure(struct report *report, struct bytes entry)
{
    FILE *out = report->output->out;
    struct report_documents *documents = &report->documents;
    struct row row = {.layout = report->kind->layout, .region = report->of_row};
    const enum tally_err err =
        row_spool_decode(entry, row.layout, row.region, &row.members, &report->refusal);

    if (err != TALLY_OK) return err;
    if (!report->kind->uncut && !report_scope_has(report, &row)) return TALLY_OK;
    if (documents->exists) row_read_store(&row, &documents->naming, &documents->store);

    begin_row(report);
    if (report->output->json) return put_json(out, row_json(&row), ROW_INDENTATION);
    if (report->csv)
        row_print_csv(&(struct csv){.out = out, .form = report->csv_form}, &row,
                      csv_has_store(report));
    else
        row_print(out, &row);
    return TALLY_OK;
}

static enum tally_err print_entry(void *context, uint64_t number, struct bytes entry)
{
    struct report *report = context;
    enum tally_err err = TALLY_OK;

    (void)number;
    if (report->kind->layout == NULL)
        print_formatted(report, entry);
    else
        err = print_structure(report, entry);
    region_reset(report->of_row);
    return table_check(&report->table, err, &report->refusal);
}

static enum tally_err each_entry(struct report *report, spool_visit_fn *visit, void *context)
{
    const enum tally_err err = spool_each(&report->rows, visit, context, &report->refusal);

    return err == TALLY_OK ? spool_each(&report->further, visit, context, &report->refusal)
                           : err;
}

/* ---- the summary for a terminal ---- */

struct summarising {
    struct report *report;
    struct summary *summary;
};

static enum tally_err summarise_entry(void *context, uint64_t number, struct bytes entry)
{
    const struct summarising *work = context;
    struct report *report = work->report;
    struct row row = {.layout = report->kind->layout, .region = report->of_row};
    const enum tally_err err =
        row_spool_decode(entry, row.layout, row.region, &row.members, &report->refusal);

    (void)number;
    if (err == TALLY_OK && (report->kind->uncut || report_scope_has(report, &row)))
        summary_add_row(work->summary, report->kind, &row);
    region_reset(report->of_row);
    return table_check(&report->table, err, &report->refusal);
}

/* A long report scrolls out of sight, so the answer is repeated after its rows. */
static enum tally_err print_summarised(struct report *report, const struct source *source)
{
    struct summary summary = summary_of_kind(report->kind, report->region);
    char reason[REASON_SIZE];
    const char *why = incomplete(report, source, reason);
    enum tally_err err = TALLY_OK;

    if (report->summary != NULL)
        summary = *report->summary;
    else
        err = each_entry(report, summarise_entry, &(struct summarising){report, &summary});
    if (err != TALLY_OK) return err;
    summary_print_answer(report->output, &summary);
    if (summary.rows == 0) return TALLY_OK;
    if (why != NULL) out_line(report->output, "unproven", "%s", why);
    summary_print_groups(report->output, &summary);
    (void)fputc('\n', report->output->out);
    err = each_entry(report, print_entry, report);
    if (err != TALLY_OK) return err;
    (void)fputc('\n', report->output->out);
    summary_print_answer(report->output, &summary);
    return TALLY_OK;
}

static bool is_summarised(const struct report *report)
{
    const int fd = fileno(report->output->out);

    return !report->csv && summary_exists(report->kind) && fd >= 0 && isatty(fd) == 1;
}

/* ---- the table ---- */

struct tabulating {
    struct report *report;
    struct row_table *table;
    struct summary *summary;
};

static enum tally_err tabulate_entry(void *context, uint64_t number, struct bytes entry)
{
    const struct tabulating *work = context;
    struct report *report = work->report;
    struct report_documents *documents = &report->documents;
    struct row row = {.layout = report->kind->layout, .region = report->of_row};
    enum tally_err err =
        row_spool_decode(entry, row.layout, row.region, &row.members, &report->refusal);

    (void)number;
    if (err == TALLY_OK && (report->kind->uncut || report_scope_has(report, &row))) {
        if (documents->exists) row_read_people(&row, &documents->naming, &documents->store);
        summary_add_row(work->summary, report->kind, &row);
        err = row_table_add(work->table, report, &row, &report->refusal);
        report->printed++;
    }
    region_reset(report->of_row);
    return table_check(&report->table, err, &report->refusal);
}

/* A long table scrolls out of sight, so at a terminal the answer follows it. */
static enum tally_err print_table(struct report *report)
{
    SCOPED(row_table_close) struct row_table table = {.form = report->kind->table_form};
    struct summary summary = summary_of_kind(report->kind, report->region);

    TRY(each_entry(report, tabulate_entry, &(struct tabulating){report, &table, &summary}));
    TRY(row_table_print(&table, report->output->out, &report->refusal));
    if (report->printed > 0) (void)fputc('\n', report->output->out);
    if (is_summarised(report)) summary_print_answer(report->output, &summary);
    return TALLY_OK;
}

/* ---- the whole report ---- */

static enum tally_err print_rows(struct report *report, const struct source *source)
{
    if (report->csv) print_csv_header(report);
    if (is_table(report)) return print_table(report);
    return is_summarised(report) ? print_summarised(report, source)
                                 : each_entry(report, print_entry, report);
}

static enum tally_err print_json_rows(struct report *report, const char *key,
                                      struct spool *spool)
{
    FILE *out = report->output->out;

    report->printed = 0;
    (void)fprintf(out, "  \"%s\": [", key);
    const enum tally_err err = spool_each(spool, print_entry, report, &report->refusal);

    if (err == TALLY_OK) (void)fprintf(out, "%s],\n", report->printed == 0 ? "" : "\n  ");
    return err;
}

static enum tally_err print_json(struct report *report, const struct source *source,
                                 const struct audit_result *result)
{
    FILE *out = report->output->out;

    (void)fprintf(out, "{\n  \"report\": \"%s\",\n  \"ok\": true,\n", report->kind->command);
    enum tally_err err = print_json_rows(report, "rows", &report->rows);

    if (err == TALLY_OK && report->kind->further_key != NULL)
        err = print_json_rows(report, report->kind->further_key, &report->further);
    if (err != TALLY_OK) return err;
    (void)fputs("  \"covers\": ", out);
    err = put_json(out, report_covers(report, source, result), "  ");
    if (report->output->unconfirmed != NULL) (void)fputs(",\n  \"unconfirmed\": true", out);
    if (err == TALLY_OK) (void)fputs("\n}\n", out);
    return err;
}

/* The document has a format of its own, so its coverage goes to standard error. */
static enum tally_err print_document(struct report *report, const struct source *source,
                                     const struct audit_result *result)
{
    char reason[REASON_SIZE];
    struct output *output = report->output;
    json_t *document = report->kind->document(report, incomplete(report, source, reason));
    const enum tally_err err = put_json(output->out, document, "");

    if (err != TALLY_OK) return err;
    (void)fputc('\n', output->out);
    if (!output->json) print_covers(report, source, result, output->err);
    return TALLY_OK;
}

enum tally_err report_print(struct report *report, const struct source *source,
                            const struct audit_result *result)
{
    struct output *output = report->output;
    const bool csv = report->csv;
    enum tally_err err;

    if (report->kind->print != NULL) {
        err = report->kind->print(report);
    } else if (report->kind->document != NULL) {
        err = print_document(report, source, result);
    } else if (output->json) {
        err = print_json(report, source, result);
    } else {
        err = print_rows(report, source);
        if (err == TALLY_OK)
            print_covers(report, source, result, csv ? output->err : output->out);
    }
    return err == TALLY_OK ? err : output_fail(output, err, &report->refusal);
}
