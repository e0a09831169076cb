/* Implements tally/workflow.h, which builds the events of `tally` commands for programs. */
#include <tally/workflow.h>

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/decimal.h"
#include "client/workflow/out_values.h"
#include "client/workflow/workflow.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/secret.h"
#include "crypto/sign.h"
#include "formats/event/roles.h"

enum { ARENA_SIZE_MAX = 64 * 1024 * 1024 };

/* ---- messages ----------------------------------------------------------------------- */

struct listener {
    const struct tally_workflow *workflow;
    struct tally_diag *diag;
};

static void say(void *context, enum tally_err err, const char *text)
{
    const struct listener *listener = context;
    const struct tally_workflow *workflow = listener->workflow;
    const bool fits = strlen(text) < sizeof listener->diag->text;

    if (err != TALLY_OK) tally_diag_set(listener->diag, "%s", text);
    if (workflow->note != NULL && (err == TALLY_OK || !fits))
        workflow->note(workflow->context, text);
}

static void show(void *context, uint64_t done, uint64_t total)
{
    const struct tally_workflow *workflow = ((const struct listener *)context)->workflow;

    if (total > 0) workflow->progress(workflow->context, done, total);
}

/* ---- arguments ----------------------------------------------------------------------- */

static const struct workflow *row_named(const char *name)
{
    const struct workflow *row = &workflow_register;

    for (size_t n = 0; row != NULL && strcmp(row->name, name) != 0; n++) row = workflow_row(n);
    return row;
}

static bool find_option(const struct workflow *row, const char *name,
                        struct workflow_option *ret_option)
{
    for (size_t n = 0; workflow_option_at(row, n, ret_option); n++)
        if (strcmp(ret_option->name, name) == 0) return true;
    *ret_option = (struct workflow_option){.flag = strcmp(name, "as-root") == 0};
    if (strcmp(name, "documents") == 0) return true;
    if (row == &workflow_register) return false;
    return ret_option->flag ? role_may(ROLE_ADMIN, (uint32_t)row->type)
                            : strcmp(name, "commit") == 0;
}

static enum tally_err check_option(const struct command_context *context,
                                   const struct workflow *row, const struct tally_option *given)
{
    struct workflow_option option;
    uint64_t number = 0;

    if (given->value == NULL) return TALLY_OK;
    if (!find_option(row, given->name, &option))
        return context_failf(context, TALLY_E_INVALID, "--%s: no such option", given->name);
    for (const struct tally_option *other = context->options; other < given; other++)
        if (other->value != NULL && strcmp(other->name, given->name) == 0)
            return context_failf(context, TALLY_E_INVALID, "--%s is given twice", given->name);
    if (option.flag != (given->value[0] == '\0'))
        return context_failf(context, TALLY_E_INVALID, "--%s %s value", given->name,
                             option.flag ? "takes no" : "needs a");
    if (option.max > 0 &&
        (!decimal_parse(given->value, strlen(given->value), option.max, &number) ||
         number < option.min))
        return context_failf(context, TALLY_E_INVALID,
                             "--%s=%s: the value must be a whole number from %llu to %llu",
                             given->name, given->value, (unsigned long long)option.min,
                             (unsigned long long)option.max);
    return TALLY_OK;
}

/* Repeats the checks that the command-line parser of `tally` makes. */
static enum tally_err check(const struct command_context *context, const struct workflow *row)
{
    const bool takes_directory = event_type_info(row->type)->artifact != NULL;
    struct workflow_option option;

    for (size_t i = 0; i < context->options_count; i++) {
        const enum tally_err err = check_option(context, row, &context->options[i]);

        if (err != TALLY_OK) return err;
    }
    for (size_t n = 0; workflow_option_at(row, n, &option); n++)
        if (option.required && context_text(context, option.name) == NULL)
            return context_failf(context, TALLY_E_INVALID, "--%s is missing", option.name);
    if (takes_directory != (context->directory != NULL))
        return context_failf(context, TALLY_E_INVALID, "%s %s directory", row->name,
                             takes_directory ? "needs a" : "takes no");
    return TALLY_OK;
}

/* ---- the event ----------------------------------------------------------------------- */

/* Assigns an event id, so that signing the event again produces the same event. */
static enum tally_err finish(struct workflow_run *run, char **ret_event)
{
    uint8_t random[10], id[EVENT_ID_BYTES];

    if (run->unchanged[0] != '\0')
        return context_failf(run->context, TALLY_E_INVALID, "%s", run->unchanged);
    const enum tally_err err = workflow_store_staged(run);
    if (err != TALLY_OK) return err;
    secret_random(random, sizeof random);
    event_id_make(run->now_ms, random, id);
    *ret_event = json_object_set_new(run->event, "event_id", out_json_hex(id, sizeof id)) == 0
                     ? json_dumps(run->event, JSON_COMPACT)
                     : NULL;
    return *ret_event == NULL ? context_fail(run->context, TALLY_E_NO_MEMORY, NULL) : TALLY_OK;
}

enum tally_err tally_workflow_make(struct tally_client *client,
                                   const struct tally_workflow *workflow, char **ret_event,
                                   struct tally_diag *diag)
{
    struct listener listener = {.workflow = workflow, .diag = diag};
    const struct command_context context = {.options = workflow->options,
                                            .options_count = workflow->options_count,
                                            .directory = workflow->directory,
                                            .say = say,
                                            .progress =
                                                workflow->progress == NULL ? NULL : show,
                                            .context = &listener};
    struct workflow_run run = {.context = &context,
                               .row = row_named(workflow->command),
                               .cluster = {&cluster_client_calls, client},
                               .signer = workflow->signers};

    if (run.row == NULL)
        return context_failf(&context, TALLY_E_INVALID,
                             "'%s' is not a command that records an event", workflow->command);
    if (workflow->signers_count == 0 || run.signer->name == NULL ||
        run.signer->public_key == NULL)
        return context_failf(
            &context, TALLY_E_INVALID,
            "no signer was given; the first signer needs a name and a public key");
    enum tally_err err = check(&context, run.row);
    if (err == TALLY_OK) err = sign_init();
    if (err == TALLY_OK) err = arena_open(ARENA_SIZE_MAX, &run.arena);
    if (err == TALLY_OK) err = workflow_begin(&run);
    if (err == TALLY_OK) err = workflow_make(&run);
    if (err == TALLY_OK) err = finish(&run, ret_event);
    workflow_end(&run);
    arena_close(run.arena);
    return err;
}

void tally_event_free(char *event)
{
    free(event);
}
