/* Finds the result file that --report names, also in a tool's output folder (result_file.h). */
#include <string.h>
#include <sys/stat.h>

#include "artifact/results/results.h"
#include "base/text/text.h"
#include "client/workflow/result_file.h"

enum { NAMES_SIZE = 640 };

enum tally_err report_path_resolve(const struct command_context *context, const char *path,
                                   bool may_stay, struct arena *arena, const char **ret_path)
{
    struct tally_diag diag = {""};
    char names[NAMES_SIZE];
    struct text text = text_begin(names, sizeof names);
    struct stat info;

    *ret_path = path;
    if (context->remote != NULL || stat(path, &info) != 0 || !S_ISDIR(info.st_mode))
        return TALLY_OK;
    struct output_folder *found = arena_alloc(arena, sizeof *found);
    const enum tally_err err =
        found == NULL ? TALLY_E_NO_MEMORY : output_folder_search(path, found, &diag);

    if (err != TALLY_OK) return context_fail(context, err, &diag);
    if (found->count == 0) {
        context_note(context, "the folder %s has no file named like results*.json or *.eval",
                     path);
        return TALLY_OK;
    }
    if (found->count == 1) {
        *ret_path = found->paths[0];
        context_routine(context, "the report is %s", *ret_path);
        return TALLY_OK;
    }
    for (uint32_t i = 0; i < found->count && i < OUTPUT_FOLDER_SHOWN; i++)
        text_put(&text, "%s%s", i == 0 ? "" : ", ", found->paths[i]);
    if (found->count > OUTPUT_FOLDER_SHOWN)
        text_put(&text, " and %u more", found->count - OUTPUT_FOLDER_SHOWN);
    if (!may_stay)
        return context_failf(
            context, TALLY_E_INVALID,
            "the folder %s has %u result files; give one of them as --report: %s", path,
            found->count, names);
    context_note(context,
                 "the folder %s has %u result files, so none is read; to record metrics, give "
                 "one of them as --report: %s",
                 path, found->count, names);
    return TALLY_OK;
}

/* Return whether the options describe the event without a result file. */
static bool is_typed(const struct workflow_run *run)
{
    const bool monitors = run->row->type == EVENT_MONITORING_REPORTED;
    const char *verdict = context_text(run->context, monitors ? "outcome" : "result");

    return verdict != NULL && strcmp(verdict, "measured") != 0 &&
           (monitors || (context_text(run->context, "suite") != NULL &&
                         context_text(run->context, "tests") != NULL));
}

enum tally_err report_path_take(struct workflow_run *run)
{
    const bool has_results = run->row->type == EVENT_EVALUATION_RECORDED ||
                             run->row->type == EVENT_MONITORING_REPORTED;
    struct tally_hash digest;

    run->report = context_text(run->context, "report");
    if (run->report == NULL || !has_results || context_text(run->context, "metrics") != NULL ||
        context_flag(run->context, "attach") ||
        bytes_unhex(run->report, strlen(run->report), digest.bytes, sizeof digest.bytes))
        return TALLY_OK;
    return report_path_resolve(run->context, run->report, is_typed(run), run->arena,
                               &run->report);
}
