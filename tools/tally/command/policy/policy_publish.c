#include "command/policy/policy_publish.h"

#include <jansson.h>
#include <sys/stat.h>

#include "auditor/explain/policy_change.h"
#include "auditor/explain/policy_load.h"
#include "base/scoped.h"
#include "base/text/leak.h"
#include "client/read/history.h"
#include "client/workflow/screen.h"
#include "client/workflow/workflow_documents.h"

#define SOURCE_KIND "policy_source"

/* The workflow reads the file too, which a pipe would not allow. */
static bool is_pipe(const char *path)
{
    struct stat status;

    return stat(path, &status) == 0 && !S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode);
}

enum tally_err policy_publish_take_name(struct cli *cli)
{
    const char *path = cli_text(cli, "file");
    SCOPED(policy_load_close) struct policy_load load = {};

    if (cli_flag(cli, "policy")) return TALLY_OK;
    if (is_pipe(path))
        return cli_usage(cli, "--file is a pipe, so give the policy's name with --policy=NAME");
    TRY(policy_load_open(cli->output, path, &load));
    cli_default(cli, "policy", region_strdup(cli->region, load.file.policy.name));
    return TALLY_OK;
}

/* A retry must be the same event, even if the file's comments have changed. */
static enum tally_err repeat_commitment(struct workflow_run *run)
{
    struct event_documents named;

    if (event_documents(run->before, run->arena, &named) != TALLY_OK)
        return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    const struct event_document *source = event_document(&named, SOURCE_KIND);

    if (source == NULL) return TALLY_OK;
    return workflow_append(
        run->context, workflow_list(run->event, "commitments"),
        json_pack("{s:s, s:s}", "kind", SOURCE_KIND, "hash", OUT_HEX(source->id.hash.bytes)));
}

/* An export loses only the comments without the source, so nothing here refuses the event. */
static enum tally_err attach_source(struct cli *cli, struct workflow_run *run)
{
    const char *path = cli_text(cli, "file");
    SCOPED(document_free) struct document file = {};
    struct screen_finding leak;

    if (run->earlier != NULL) return repeat_commitment(run);
    if (path == NULL || is_pipe(path) || document_load(path, NULL, &file, NULL) != TALLY_OK ||
        file.data == NULL)
        return TALLY_OK;
    if (screen_find(&file, &leak) && !cli_any(cli, LEAK_OPTION)) {
        cli_note(cli, "warning: '%s' is not stored, because %s appears to contain %s", path,
                 leak.place, leak.kind);
        return TALLY_OK;
    }
    return workflow_commit_derived(run, SOURCE_KIND, bytes_of(file.data, (size_t)file.size),
                                   (struct bytes){}, true);
}

enum tally_err policy_publish_prepare(struct cli *cli, struct workflow_run *run)
{
    const struct policy_change_query query = {.cluster = run->cluster,
                                              .trust_file = cli_text(cli, "trust"),
                                              .knows_file = !cli->output->verbose &&
                                                            !cli_flag(cli, "dry-run")};
    struct bytes encoded;
    struct event event;

    TRY(attach_source(cli, run));
    /* A leftover file may hold another policy, which its last signer has recorded. */
    if (run->earlier != NULL && history_event(run->cluster, &run->before->hash, run->arena,
                                              &(struct history_event){}, NULL) == TALLY_OK)
        return TALLY_OK;
    /* The submission reports an event that cannot be encoded. */
    if (cli->output->json || workflow_encode(run, 1, NULL, &encoded, NULL) != TALLY_OK ||
        event_decode(encoded, run->arena, &event, NULL) != TALLY_OK)
        return TALLY_OK;
    const json_t *lines = cli_keep(cli, policy_change_lines(&query, &event));

    JSON_EACH (lines, line) cli_line(cli, NULL, "%s", json_string_value(line));
    (void)fflush(cli->output->out);
    return TALLY_OK;
}
