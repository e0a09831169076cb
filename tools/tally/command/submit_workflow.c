#include "command/submit_workflow.h"

#include <jansson.h>
#include <string.h>

#include "artifact/file_list.h"
#include "client/build/register/register_hosted.h"
#include "client/read/history.h"
#include "command/options.h"
#include "explain/builtin_policies.h"
#include "log/cluster.h"
#include "output/out.h"
#include "submit/recipe_file.h"

/* Compiles a policy for the library, which has no YAML parser. */
static enum tally_err compile_policy(void *context, const char *file, const char *name,
                                     uint32_t level, struct arena *arena,
                                     struct bytes *ret_policy)
{
    struct policy_load load;
    enum tally_err err = file != NULL ? policy_load_open(context, file, &load)
                                      : builtin_policy_open(context, name, level, &load);

    if (err == TALLY_OK) {
        *ret_policy = arena_copy(arena, load.file.encoded);
        if (ret_policy->data == NULL) err = output_fail(context, TALLY_E_NO_MEMORY, NULL);
    }
    policy_load_close(&load);
    return err;
}

static void list_files(struct submit_workflow *made)
{
    if (made->run.manifest.files_count == 0) return;
    made->submit.files = file_list_of(&made->run.manifest, made->submit.arena);
    if (made->submit.files.size == 0)
        output_note(
            made->submit.output,
            "the artifact has too many files, so no file list is written next to the receipt");
}

enum tally_err submit_workflow_open(struct cli *cli, const struct workflow *row, uint32_t skip,
                                    struct submit_workflow *ret_made)
{
    struct submit *submit = &ret_made->submit;
    struct workflow_run *run = &ret_made->run;

    memset(ret_made, 0, sizeof *ret_made);
    run->context = &cli->context;
    run->row = row;
    if (event_type_info(row->type)->artifact != NULL && cli->arguments_count == 0 &&
        !register_is_hosted(run->context)) {
        cli_note(cli, "the argument %s is missing; only --hosted makes it optional",
                 row == &workflow_register ? "DIR" : "DIR|ROOT");
        return (enum tally_err)CLI_USAGE;
    }
    enum tally_err err = workflow_begin(run);
    if (err != TALLY_OK) return err;
    options_name_receipt(cli, run->subject, row->type, skip, ret_made->out);
    err = options_open_submit(cli, submit);
    if (err != TALLY_OK) return err;
    submit->may_pass_over = submit->out == ret_made->out;
    ret_made->signer = (struct tally_signer){.name = submit->key.name,
                                             .public_key = submit->key.signer.public_key};
    run->cluster = cluster_of(submit->client);
    run->arena = submit->arena;
    run->signer = &ret_made->signer;
    run->before = submit->has_pending ? &submit->pending.event : NULL;
    run->policy = compile_policy;
    run->recipe = recipe_file_read;
    run->ledger_id = submit->has_ledger_id ? &submit->ledger_id : NULL;
    submit->run = run;
    err = workflow_make(run);
    if (err == TALLY_OK) list_files(ret_made);
    return err;
}

void submit_workflow_close(struct submit_workflow *made)
{
    workflow_end(&made->run);
    submit_close(&made->submit);
}

enum tally_err submit_workflow_unchanged(struct cli *cli, const struct workflow_run *run)
{
    if (cli_flag(cli, "json"))
        return out_json(
            cli->output,
            json_pack("{s:b, s:s, s:o*}", "sent", 0, "unchanged", run->unchanged, "recorded",
                      run->repeated == NULL ? NULL : out_json_number(run->repeated->index)));
    out_line(cli->output, "unchanged", "%s; nothing was recorded", run->unchanged);
    return TALLY_OK;
}
