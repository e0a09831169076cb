#include "client/workflow/register/untuned.h"

#include "artifact/adapter_values.h"
#include "base/scoped.h"
#include "client/workflow/register/idle_adapter.h"
#include "client/workflow/register/unmerged.h"

enum tally_err untuned_check_values(struct workflow_run *run)
{
    const struct command_context *context = run->context;

    if (context->remote != nullptr || context->directory == nullptr ||
        run->repeated != nullptr || run->earlier != nullptr)
        return TALLY_OK;
    const enum tally_err err =
        adapter_values_check(context->directory, &run->manifest, &run->diag);

    return err == TALLY_OK ? err : context_fail(context, err, &run->diag);
}

static void close_contents(struct contents **contents)
{
    contents_close(*contents);
}

enum tally_err untuned_tell(struct workflow_run *run, const struct origins *origins,
                            bool may_be_copy)
{
    SCOPED(close_contents) struct contents *contents = nullptr;
    struct content_tensors tensors;
    struct idle_adapter idle;
    struct unmerged unmerged = {};

    TRY(contents_open_staged(origins->version, run->staged, &contents));
    (void)contents_tensors(contents, &tensors);
    TRY(idle_adapter_find(&tensors, origins->arena, &idle));
    if (idle.text != nullptr)
        context_note(
            run->context,
            "%s%s; approvers will be told so; if you expected a trained adapter, check "
            "the step that wrote the files",
            idle.has_modules ? "" : NOTE_WARNING_LABEL, idle.text);
    if (may_be_copy) TRY(unmerged_find(origins, &run->manifest, &tensors, &unmerged));
    if (unmerged.holder != nullptr)
        context_note(run->context,
                     NOTE_WARNING_LABEL "%s; approvers will be told so; register only the "
                                        "trained weights, or merge them first",
                     unmerged.warning);
    return TALLY_OK;
}
