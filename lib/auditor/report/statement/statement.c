/* The pass of `report statement`, and its files.
 *
 * One pass feeds the register and the other collectors. Nothing is written before the whole log
 * has passed the audit, and a failed write removes what was written. */
#include "auditor/report/statement/statement.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auditor/log/source/source.h"
#include "auditor/report/needs.h"
#include "auditor/report/statement/facts.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/text.h"

/* ---- before the records ---- */

static enum tally_err statement_begin(struct report *report)
{
    char why[DISK_OBSTACLE_SIZE];
    const char *out = report->pack_folder;

    if (report->trust_file == NULL)
        return output_failf(report->output, TALLY_E_INVALID,
                            "a statement needs your own trust file to verify the checkpoint's "
                            "signatures; give --trust=FILE or set $TALLY_TRUST");
    if (out == NULL || disk_obstacle(out, file_belongs_to_volume, why) == NULL) return TALLY_OK;
    return output_failf(report->output, TALLY_E_INVALID,
                        "--out=%s already exists; name a new folder or an empty one (%s)", out,
                        why);
}

static bool is_inside(const char *directory, const char *file, bool keep_name)
{
    char top[PATH_MAX], path[PATH_MAX];

    return file_resolve(directory, false, top) && file_resolve(file, keep_name, path) &&
           text_is_below(path, top);
}

static enum tally_err check_source(struct report *report)
{
    const struct source *source = report->source;

    if (source->found.unwitnessed)
        return fail(&report->refusal, TALLY_E_QUORUM, "no statement: " SOURCE_UNWITNESSED);
    if (source->directory == NULL || source->trust_file == NULL ||
        (!is_inside(source->directory, source->trust_file, true) &&
         !is_inside(source->directory, source->trust_file, false)))
        return TALLY_OK;
    return fail(&report->refusal, TALLY_E_INVALID,
                "the trust file %s is inside the export, so whoever made the export could have "
                "chosen it; keep your own copy in another folder, and give that",
                source->trust_file);
}

/* The statement of an export must not depend on a store that this computer happens to have. */
static void choose_documents(struct report *report)
{
    struct report_documents *documents = &report->documents;
    const char *directory = report->source->directory;

    if (directory == NULL || documents_configured(documents->folder) != NULL) return;
    documents->folder = region_printf(report->region, "%s/documents", directory);
    documents->wanted = documents->wanted && disk_exists(documents->folder);
}

/* A server calls no `begin`, so the first of the other calls opens the statement. */
static enum tally_err open_once(struct report *report)
{
    struct period_facts *facts = report->state;

    if (facts->report != NULL) return TALLY_OK;
    if (report->source != NULL) choose_documents(report);
    facts->report = facts->policies.report = report;
    facts->access.region = report->region;
    facts->coverage = (struct gate_coverage){
        .arena = report->arena, .until_ms = report->has_to ? report->to_ms : UINT64_MAX};
    facts->collector = register_open(report);
    return report->source == NULL ? TALLY_OK : check_source(report);
}

/* ---- the pass ---- */

static void need_snapshot_end(void *needs, const struct replay_item *item)
{
    needs_range(needs, item->record.index - 1, item->record.index);
}

static void statement_needs(struct report *report, struct needs *needs)
{
    const struct period_facts *facts = report->state;

    if (!needs_ok(needs, open_once(report))) return;
    register_needs(facts->collector, needs);
    facts_needs(needs);
    needs_types(needs, access_types, needs->size);
    needs_types(needs, policy_times_types, needs->size);
    needs_each(
        needs,
        (struct mirror_query){MIRROR_TYPE, .type = EVENT_LEDGER_RECOVERED, .allowed = true},
        need_snapshot_end, needs);
    needs_range(needs, needs->from, needs->to);
    if (needs->to > 0) needs_range(needs, needs->to - 1, needs->to); /* for `size_at_end` */
}

static enum tally_err statement_record(struct report *report, const struct replay_item *item)
{
    struct period_facts *facts = report->state;
    enum tally_err err = open_once(report);

    if (item->record.index == 0) {
        facts->genesis_ms = item->record.time_ms;
        facts->start_ms = max_u64(report->from_ms, facts->genesis_ms);
        facts->coverage.from_ms = facts->start_ms;
    }
    if (facts->snapshots_count < report->recoveries.count)
        REGION_APPEND(report->region, facts->snapshots_ms, facts->snapshots_count,
                      facts->previous_ms);
    facts->previous_ms = item->record.time_ms;
    if (!report->has_to || item->record.time_ms < report->to_ms)
        facts->size_at_end = item->record.index + 1;
    if (err == TALLY_OK) err = register_record(facts->collector, item);
    if (err == TALLY_OK && item->record.kind == RECORD_EVENT) facts_add(facts, item);
    if (err != TALLY_OK || !report_allowed(item)) return err;
    access_add(&facts->access, item);
    err = gate_coverage_add(&facts->coverage,
                            (struct service_record){item->record.index, item->record.time_ms},
                            &item->event);
    return err == TALLY_OK ? policy_times_add(&facts->policies, item) : err;
}

static enum tally_err statement_state(struct report *report)
{
    struct period_facts *facts = report->state;
    const enum tally_err err = policy_times_begin(&facts->policies, facts->start_ms);

    facts->ledger_id = *replay_ledger_id(report->replay);
    return err == TALLY_OK ? register_state(facts->collector) : err;
}

/* Record times never decrease, so a record at or after the period's end proves that no later
 * record lies in the period. */
static enum tally_err statement_end(struct report *report)
{
    struct period_facts *facts = report->state;

    facts->covers_end = report->has_to && report->last_ms >= report->to_ms;
    facts->end_ms = facts->covers_end ? report->to_ms : report->last_ms;
    const uint64_t until_ms = facts->end_ms + (facts->covers_end ? 0 : 1);

    facts->covers_nothing = facts->start_ms >= until_ms;
    policy_times_end(&facts->policies, facts->start_ms, facts->end_ms);
    facts->roles = role_times_list(&facts->access, &facts->policies, facts->start_ms, until_ms);
    return facts_end(facts);
}

static void statement_close(struct report *report)
{
    const struct period_facts *facts = report->state;

    if (facts != NULL) register_close(facts->collector);
}

/* ---- the files ---- */

struct row statement_row(const struct period_facts *facts, const struct row_layout *layout,
                         const void *members, struct region *region)
{
    struct report_documents *documents = &facts->report->documents;
    struct row row = {.layout = layout, .members = members, .region = region};

    if (documents->exists) row_read_store(&row, &documents->naming, &documents->store);
    return row;
}

struct csv_file {
    const struct period_facts *facts;
    const struct row_layout *layout;
    struct csv csv;
    struct region *region;
};

static struct csv_file csv_begin(const struct period_facts *facts,
                                 const struct row_layout *layout, FILE *to)
{
    struct csv_file file = {facts, layout, {.out = to}, region_open()};

    row_print_csv_header(&file.csv, layout, facts->report->documents.exists);
    return file;
}

static void csv_add(struct csv_file *file, const void *members)
{
    const struct row row = statement_row(file->facts, file->layout, members, file->region);

    row_print_csv(&file->csv, &row, file->facts->report->documents.exists);
    region_reset(file->region);
}

static enum tally_err add_approval(void *file, const struct register_row *row)
{
    csv_add(file, row);
    return TALLY_OK;
}

static enum tally_err write_approvals(struct period_facts *facts, FILE *to)
{
    struct csv_file file = csv_begin(facts, &register_layout, to);
    const enum tally_err err = register_each_row(facts->collector, add_approval, &file);

    region_close(file.region);
    return err;
}

static enum tally_err write_exceptions(struct period_facts *facts, FILE *to)
{
    struct csv_file file = csv_begin(facts, &exception_layout, to);

    for (size_t i = 0; i < facts->exceptions_count; i++) csv_add(&file, &facts->exceptions[i]);
    region_close(file.region);
    return TALLY_OK;
}

static enum tally_err write_page(struct period_facts *facts, FILE *to)
{
    return statement_write_words(facts, true, to);
}

static const struct {
    const char *name;
    enum tally_err (*write)(struct period_facts *facts, FILE *to);
} files[] = {{STATEMENT_APPROVALS, write_approvals},
             {STATEMENT_EXCEPTIONS, write_exceptions},
             {STATEMENT_JSON, statement_write_json},
             {STATEMENT_PAGE, write_page}};

static const char *path_of(struct report *report, size_t number)
{
    return region_printf(report->region, "%s/%s", report->pack_folder, files[number].name);
}

static enum tally_err fail_write(struct report *report, const char *path)
{
    return fail(&report->refusal, TALLY_E_IO, "cannot write %s: %s%s", path, strerror(errno),
                file_remedy(errno));
}

/* Increments *created once the file exists. */
static enum tally_err write_file(struct report *report, size_t *created)
{
    const char *path = path_of(report, *created);
    FILE *file = fopen(path, "wbx");

    if (file == NULL) return fail_write(report, path);
    const enum tally_err err = files[(*created)++].write(report->state, file);
    const bool has_failed = ferror(file) != 0;

    return (fclose(file) != 0 || has_failed) && err == TALLY_OK ? fail_write(report, path)
                                                                : err;
}

static enum tally_err write_files(struct report *report)
{
    const char *out = report->pack_folder;
    const bool is_new = !disk_exists(out);
    enum tally_err err = TALLY_OK;
    size_t created = 0;

    if (is_new && mkdir(out, 0755) != 0) return fail_write(report, out);
    while (err == TALLY_OK && created < COUNT(files)) err = write_file(report, &created);
    if (err == TALLY_OK) {
        output_note(report->output, "open or print %s/" STATEMENT_PAGE, out);
        return TALLY_OK;
    }
    while (created > 0) (void)unlink(path_of(report, --created));
    if (is_new) (void)rmdir(out);
    return err;
}

static enum tally_err statement_print(struct report *report)
{
    FILE *out = report->output->out;
    const enum tally_err err = report->pack_folder == NULL ? TALLY_OK : write_files(report);

    if (err != TALLY_OK) return err;
    if (report->output->json) return statement_write_json(report->state, out);
    return report->pack_folder == NULL ? statement_write_words(report->state, false, out)
                                       : TALLY_OK;
}

const struct report_kind report_statement = {.command = "report statement",
                                             .uncut = true,
                                             .applies_scopes = true,
                                             .state_size = sizeof(struct period_facts),
                                             .begin = statement_begin,
                                             .needs = statement_needs,
                                             .record = statement_record,
                                             .state = statement_state,
                                             .state_of_start = true,
                                             .end = statement_end,
                                             .print = statement_print,
                                             .close = statement_close};
