/* Implements tally/workflow.h and tally/documents.h, which offer the work of `tally` commands
 * to programs. */
#include <tally/documents.h>
#include <tally/workflow.h>

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/decimal.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "client/job/signer_client.h"
#include "client/perform.h"
#include "client/reach.h"
#include "client/read/history.h"
#include "client/terms.h"
#include "client/workflow/erase.h"
#include "client/workflow/make.h"
#include "client/workflow/missing.h"
#include "client/workflow/once.h"
#include "client/workflow/register/by_root.h"
#include "client/workflow/register/register.h"
#include "client/workflow/stopped_list.h"
#include "client/workflow/warnings.h"
#include "client/workflow/workflow.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/secret.h"
#include "crypto/sign.h"
#include "formats/event/roles.h"

enum { ARENA_SIZE_MAX = 64 * 1024 * 1024 };

/* ---- messages ---------------------------------------------------------------------------- */

struct listener {
    const struct tally_workflow *workflow;
    struct tally_diag *diag;
    tally_note *routine; /* or NULL */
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

static void say_routine(void *context, const char *text)
{
    const struct listener *listener = context;

    listener->routine(listener->workflow->context, text);
}

static void show(void *context, uint64_t done, uint64_t total)
{
    const struct tally_workflow *workflow = ((const struct listener *)context)->workflow;

    if (total > 0) workflow->progress(workflow->context, done, total);
}

/* ---- arguments --------------------------------------------------------------------------- */

const struct workflow *workflow_named(const char *name)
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
    *ret_option =
        (struct workflow_option){.flag = workflow_word_in("as-root once detect-races", name)};
    if (workflow_word_in("once detect-races", name)) return once_is_offered(row->type);
    if (workflow_word_in("documents trust", name)) return true;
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
    if (context->remote != NULL && option.flag != (given->value[0] == '\0'))
        return context_failf(context, TALLY_E_INVALID, "--%s must be %s", given->name,
                             option.flag ? "true or false" : "a string or an integer");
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

enum tally_err workflow_check(const struct command_context *context, const struct workflow *row)
{
    const bool takes_directory = event_type_info(row->type)->artifact != NULL;

    for (size_t i = 0; i < context->options_count; i++) {
        const enum tally_err err = check_option(context, row, &context->options[i]);

        if (err != TALLY_OK) return err;
    }
    const enum tally_err err = missing_check(context, row);

    if (err != TALLY_OK) return err;
    if (context->remote == NULL && !register_is_hosted(context) && !takes_directory &&
        context->directory != NULL)
        return context_failf(context, TALLY_E_INVALID, "%s takes no directory", row->name);
    return TALLY_OK;
}

/* ---- the event --------------------------------------------------------------------------- */

/* Names the record that the option "once" found, in place of an event. */
static enum tally_err name_repeated(struct workflow_run *run, char **ret_event)
{
    json_t *found =
        json_pack("{s:o, s:o}", "recorded", out_json_number(run->repeated->index), "event_hash",
                  out_json_hex(run->repeated->event.hash.bytes, TALLY_HASH_BYTES));

    workflow_drop_staged(run);
    *ret_event = found == NULL ? NULL : json_tree_text(found, JSON_COMPACT);
    json_decref(found);
    return *ret_event == NULL ? context_fail(run->context, TALLY_E_NO_MEMORY, NULL) : TALLY_OK;
}

static bool is_stop(const struct workflow_run *run, const struct tally_workflow *workflow)
{
    struct tally_diag diag = {""};
    struct bytes event = {0};

    return workflow_encode(run, workflow->signers_count, NULL, &event, &diag) == TALLY_OK &&
           tally_event_is_stop(event.data, event.size);
}

/* Assigns an event id, so that signing the event again produces the same event. */
static enum tally_err finish(struct workflow_run *run, char **ret_event)
{
    uint8_t random[10], id[EVENT_ID_BYTES];

    if (run->repeated != NULL) return name_repeated(run, ret_event);
    if (run->unchanged[0] != '\0')
        return context_failf(run->context, TALLY_E_INVALID, "%s", run->unchanged);
    secret_random(random, sizeof random);
    event_id_make(run->now_ms, random, id);
    /* Only a caller that starts again after a conflict can use the shared id of once.h. */
    const bool has_id = context_flag(run->context, "detect-races") &&
                        json_object_get(run->event, "event_id") != NULL;

    *ret_event =
        has_id || json_object_set_new(run->event, "event_id", out_json_hex(id, sizeof id)) == 0
            ? json_tree_text(run->event, JSON_COMPACT)
            : NULL;
    return *ret_event == NULL ? context_fail(run->context, TALLY_E_NO_MEMORY, NULL) : TALLY_OK;
}

/* Pass on the remarks of a dry run. The event does not depend on them, so errors are
 * ignored. */
static void tell_remarks(const struct workflow_run *run, const struct tally_workflow *workflow)
{
    const struct tally_ask_result *result = NULL;
    struct tally_diag diag = {""};
    struct tally_hash ledger_id;
    struct bytes event = {0};
    struct event decoded;

    if (workflow->note == NULL || run->cluster.client == NULL ||
        cluster_ledger_id(run->cluster, &ledger_id, &diag) != TALLY_OK ||
        workflow_encode(run, workflow->signers_count, &ledger_id, &event, &diag) != TALLY_OK ||
        cluster_foresee(run->cluster, event, false, &result, &diag) != TALLY_OK)
        return;
    for (size_t i = 0; i < result->remarks_count; i++)
        context_note(run->context, "%s", result->remarks[i]);
    if (event_decode(event, run->arena, &decoded, NULL) == TALLY_OK)
        warnings_tell_units(run, &decoded, result);
    run->cluster.calls->free_result(result);
}

struct tally_staged {
    struct arena *arena;
    struct workflow_staged *list; /* in the arena */
    bool stop;                    /* their event is a stop */
};

void make_follow_server(struct documents_client *documents, const struct tally_client *client)
{
    documents->address = client_server(client);
    if (documents->address != NULL)
        documents->certificate = reach_certificate(client_reach(client));
}

/* Closes the client. The commands of `tally` exit with TALLY_E_IO if the store's server is
 * unreachable, but a program must be able to tell that another attempt may succeed. */
static enum tally_err close_documents(struct documents_client *client, enum tally_err err)
{
    const bool is_temporary = err == TALLY_E_IO && documents_client_is_down(client);

    documents_client_close(client);
    return is_temporary ? TALLY_E_TIMEOUT : err;
}

/* Moves the documents and their arena into `staged`, or stores them if it is NULL. */
static enum tally_err make(struct tally_client *client, const struct tally_workflow *workflow,
                           const struct make_terms *terms, char **ret_event,
                           struct tally_staged *staged, struct tally_diag *diag)
{
    struct listener listener = {.workflow = workflow, .diag = diag, .routine = terms->routine};
    struct documents_client documents = {.signer = workflow->signers,
                                         .nodes_ca_file = client_ca_file(client)};
    struct command_context context = {.options = workflow->options,
                                      .options_count = workflow->options_count,
                                      .directory = workflow->directory,
                                      .say = say,
                                      .say_routine =
                                          terms->routine == NULL ? NULL : say_routine,
                                      .progress = workflow->progress == NULL ? NULL : show,
                                      .context = &listener,
                                      .documents = &documents};
    struct workflow_run run = {.context = &context,
                               .row = workflow_named(workflow->command),
                               .cluster = {terms->calls, client},
                               .ledger_id = terms->ledger_id,
                               .signer = workflow->signers};

    make_follow_server(&documents, client);
    if (run.row == NULL)
        return context_failf(&context, TALLY_E_INVALID,
                             "'%s' is not a command that records an event", workflow->command);
    if (workflow->signers_count == 0 || run.signer->name == NULL ||
        run.signer->public_key == NULL)
        return context_failf(
            &context, TALLY_E_INVALID,
            "no signer was given; the first signer needs a name and a public key");
    enum tally_err err = arena_open(ARENA_SIZE_MAX, &run.arena);
    if (err == TALLY_OK && run.row == &workflow_register)
        err = by_root_take(&context, run.arena);
    if (err == TALLY_OK) err = workflow_check(&context, run.row);
    documents.trust_file = context_text(&context, "trust");
    signer_client_use_store(run.signer, context_text(&context, "documents"), &documents);
    if (context_flag(&context, "as-root")) documents.signer = NULL;
    if (err == TALLY_OK) err = sign_init();
    if (err == TALLY_OK) err = workflow_begin(&run);
    if (err == TALLY_OK) err = workflow_make(&run);
    if (err == TALLY_OK && !context_flag(&context, "detect-races")) data_set_accept_races(&run);
    const bool stop = err == TALLY_OK && run.staged != NULL && is_stop(&run, workflow);
    if (err == TALLY_OK && terms->built != NULL) err = terms->built(&run, stop);
    if (err == TALLY_OK && staged == NULL && run.unchanged[0] == '\0')
        err = workflow_store_staged(&run, stop);
    if (err == TALLY_OK) err = finish(&run, ret_event);
    if (err == TALLY_OK && run.repeated == NULL) tell_remarks(&run, workflow);
    if (err == TALLY_OK && staged != NULL) {
        *staged = (struct tally_staged){run.arena, run.staged, stop};
        run.arena = NULL;
        run.staged = NULL;
    }
    workflow_end(&run);
    err = close_documents(&documents, err);
    arena_close(run.arena);
    return err;
}

enum tally_err tally_workflow_make(struct tally_client *client,
                                   const struct tally_workflow *workflow, char **ret_event,
                                   struct tally_diag *diag)
{
    return make(client, workflow, &(struct make_terms){.calls = &cluster_client_calls},
                ret_event, NULL, diag);
}

enum tally_err tally_workflow_stage_with(struct tally_client *client,
                                         const struct tally_workflow *workflow,
                                         tally_note *routine, char **ret_event,
                                         struct tally_staged **ret_staged,
                                         struct tally_diag *diag)
{
    const struct make_terms terms = {.calls = &cluster_client_calls, .routine = routine};

    return make_with(client, workflow, &terms, ret_event, ret_staged, diag);
}

enum tally_err make_with(struct tally_client *client, const struct tally_workflow *workflow,
                         const struct make_terms *terms, char **ret_event,
                         struct tally_staged **ret_staged, struct tally_diag *diag)
{
    if (ret_staged == NULL) return make(client, workflow, terms, ret_event, NULL, diag);
    struct tally_staged *staged = calloc(1, sizeof *staged);

    *ret_staged = NULL;
    if (staged == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = make(client, workflow, terms, ret_event, staged, diag);
    if (staged->list != NULL)
        *ret_staged = staged;
    else
        tally_staged_free(staged);
    return err;
}

enum tally_err tally_workflow_stage(struct tally_client *client,
                                    const struct tally_workflow *workflow, char **ret_event,
                                    struct tally_staged **ret_staged, struct tally_diag *diag)
{
    return tally_workflow_stage_with(client, workflow, NULL, ret_event, ret_staged, diag);
}

void tally_staged_free(struct tally_staged *staged)
{
    if (staged == NULL) return;
    workflow_drop_staged(&(struct workflow_run){.staged = staged->list});
    arena_close(staged->arena);
    free(staged);
}

void tally_event_free(char *event)
{
    free(event);
}

/* ---- documents --------------------------------------------------------------------------- */

/* A run that has only what the functions for documents need. */
struct store_run {
    struct tally_workflow workflow;
    struct tally_option folder;
    struct listener listener;
    struct documents_client documents;
    struct command_context context;
    struct workflow_run run;
};

static struct workflow_run *run_for(const struct tally_documents *store,
                                    const struct tally_documents_user *user,
                                    struct tally_diag *diag, struct store_run *to)
{
    *to = (struct store_run){
        .workflow = {.note = store->note, .context = store->context},
        .folder = {"documents", store->folder},
        .listener = {.workflow = &to->workflow, .diag = diag},
        .context = {.options = &to->folder,
                    .options_count = 1,
                    .say = say,
                    .context = &to->listener,
                    .documents = &to->documents},
        .run = {.context = &to->context, .cluster = {&cluster_client_calls, store->client}},
    };
    if (user != NULL)
        to->documents =
            (struct documents_client){.trust_file = user->trust_file, .signer = user->signer};
    to->documents.nodes_ca_file = client_ca_file(store->client);
    make_follow_server(&to->documents, store->client);
    to->run.ledger_id = (const struct tally_hash *)store->ledger_id;
    return &to->run;
}

enum tally_err tally_staged_store_as(const struct tally_documents *store,
                                     const struct tally_documents_user *user,
                                     const struct tally_staged *staged, struct tally_diag *diag)
{
    struct store_run own;
    struct workflow_run *run = run_for(store, user, diag, &own);

    run->staged = staged == NULL ? NULL : staged->list;
    const enum tally_err err = workflow_store_staged(run, staged != NULL && staged->stop);
    return close_documents(&own.documents, err);
}

enum tally_err tally_staged_store(const struct tally_documents *store,
                                  const struct tally_staged *staged, struct tally_diag *diag)
{
    return tally_staged_store_as(store, NULL, staged, diag);
}

enum tally_err tally_document_read_as(const struct tally_documents *store,
                                      const struct tally_documents_user *user,
                                      const uint8_t hash[32], uint8_t **ret_data,
                                      size_t *ret_size, struct tally_diag *diag)
{
    struct document document;
    struct documents opened;
    struct store_run own;
    enum tally_err err = workflow_store(run_for(store, user, diag, &own), &opened, diag);

    if (err == TALLY_OK)
        err = documents_find(&opened, (const struct tally_hash *)hash, &document, diag);
    err = close_documents(&own.documents, err);
    if (err != TALLY_OK) return err;
    *ret_data = document.data;
    *ret_size = (size_t)document.size;
    document.data = NULL;
    document_free(&document);
    return TALLY_OK;
}

enum tally_err tally_document_read(const struct tally_documents *store, const uint8_t hash[32],
                                   uint8_t **ret_data, size_t *ret_size,
                                   struct tally_diag *diag)
{
    return tally_document_read_as(store, NULL, hash, ret_data, ret_size, diag);
}

void tally_document_free(uint8_t *data)
{
    free(data);
}

enum tally_err tally_stopped_list(const struct tally_documents *store,
                                  const struct tally_documents_user *user, const char *model,
                                  char **ret_json, struct tally_diag *diag)
{
    struct store_run own;
    const struct workflow_run *run = run_for(store, user, diag, &own);
    const enum tally_err err =
        stopped_list_read(&own.documents, store->folder, run->ledger_id, model, ret_json, diag);

    documents_client_close(&own.documents);
    return err;
}

enum tally_err tally_documents_erase_as(const struct tally_documents *store,
                                        const struct tally_documents_user *user,
                                        const uint8_t *hashes, size_t count,
                                        struct tally_diag *diag)
{
    struct store_run own;
    struct workflow_run *run = run_for(store, user, diag, &own);
    uint32_t deleted;

    if (store->client == NULL)
        return context_failf(run->context, TALLY_E_INVALID, "erasing documents needs a client");
    const enum tally_err err =
        erase_documents(run, NULL, (const struct tally_hash *)hashes, count, &deleted);
    return close_documents(&own.documents, err);
}

enum tally_err tally_documents_erase(const struct tally_documents *store, const uint8_t *hashes,
                                     size_t count, struct tally_diag *diag)
{
    return tally_documents_erase_as(store, NULL, hashes, count, diag);
}
