#include "client/workflow/remote.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "artifact/manifest.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "client/workflow/notes.h"
#include "client/workflow/register/prompts.h"
#include "client/workflow/register/register.h"

/* ---- classifying options ----------------------------------------------------------------- */

/* The placeholders of options that are not fields and are never paths. */
static const char plain_arguments[] =
    "PATTERN[,...] NAME ID PROVIDER:ID TEXT HASH HASH|N NUMBER WH DURATION KIND INCIDENT "
    "MODEL/VERSION "
    "MODEL/VERSION[,...] DATASET[,...] SCOPE[,...] TYPE[,...] SELECTOR[,...]"
    " " PROMPTS_ARGUMENT;

static enum remote_form field_form(const struct workflow *row, const struct event_field *field)
{
    const bool has_results =
        row->type == EVENT_EVALUATION_RECORDED || row->type == EVENT_MONITORING_REPORTED;

    switch (field->form) {
    case FORM_HASH:
        if (workflow_word_in("from_root to_root", field->name)) return REMOTE_PLAIN;
        return has_results && strcmp(field->name, "report_digest") == 0 ? REMOTE_REPORT
                                                                        : REMOTE_DIGEST;
    case FORM_KEY:
        return REMOTE_KEY;
    case FORM_BYTES:
    case FORM_ENUM:
    case FORM_SEGMENT:
    case FORM_TEXT:
    case FORM_SUBJECT:
    case FORM_SCOPE:
    case FORM_NUMBER:
    case FORM_TIME:
    case FORM_FLAG:
    case FORM_PART:
        return REMOTE_PLAIN;
    }
    return REMOTE_REFUSED;
}

enum remote_form remote_form(const struct workflow *row, const struct workflow_option *option)
{
    const char *subject = event_subject_word(event_type_info(row->type)->subject);

    if (option->field != NULL) return field_form(row, option->field);
    if (option->flag || strcmp(option->name, subject) == 0) return REMOTE_PLAIN;
    if (option->argument == NULL) return REMOTE_REFUSED;
    if (workflow_word_in(plain_arguments, option->argument)) return REMOTE_PLAIN;
    return workflow_word_in("POLICY RECIPE", option->argument) ||
                   workflow_word_in(NOTES_REASON "-file " NOTES_COMMENT "-file", option->name)
               ? REMOTE_DOCUMENT
               : REMOTE_REFUSED;
}

bool remote_offers(const struct workflow *row)
{
    struct workflow_option option;

    for (size_t n = 0; workflow_option_at(row, n, &option); n++)
        if (option.required && remote_form(row, &option) == REMOTE_REFUSED) return false;
    return true;
}

/* ---- admitting options ------------------------------------------------------------------- */

static bool are_hashes(const char *text, size_t count_max)
{
    for (size_t count = 0; count < count_max; count++) {
        const size_t size = strcspn(text, ",");
        struct tally_hash hash;

        if (!bytes_unhex(text, size, hash.bytes, sizeof hash.bytes)) return false;
        if (text[size] == '\0') return true;
        text += size + 1;
    }
    return false;
}

static enum tally_err admit_digests(const struct workflow_run *run,
                                    const struct workflow_option *option, const char *text)
{
    const struct event_field *field = option->field;
    const bool is_list =
        field != NULL && event_field_is_list(event_payload(run->row->type), field);

    if (are_hashes(text, is_list ? LIMIT_REPEATED : 1) ||
        (field != NULL && workflow_is_none(run->row, field, text)))
        return TALLY_OK;
    return context_failf(run->context, TALLY_E_INVALID,
                         "--%s: the value must be %s (64 lower-case hex digits), because the "
                         "server reads none of its own files",
                         option->name, is_list ? "a comma-separated list of hashes" : "a hash");
}

/* The event's encoder checks the keys themselves. */
static enum tally_err admit_keys(const struct workflow_run *run,
                                 const struct tally_option *given)
{
    size_t count = 1;

    for (const char *c = given->value; *c != '\0'; c++) count += *c == ',' ? 1 : 0;
    if (count <= LIMIT_REPEATED &&
        given->value[strspn(given->value, "0123456789abcdef,")] == '\0')
        return TALLY_OK;
    return context_failf(run->context, TALLY_E_INVALID,
                         "--%s: give each public key in lower-case hex, because the server "
                         "reads none of its own files",
                         given->name);
}

static enum tally_err fetch(const struct command_remote *remote, const struct document_id *id,
                            struct document *ret_document)
{
    enum tally_err err =
        remote->store == NULL ? TALLY_E_NOT_FOUND : documents_probe(remote->store, id, NULL);

    if (err == TALLY_OK && remote->vet != NULL) err = remote->vet(remote->context, id);
    return err == TALLY_OK ? documents_get(remote->store, id, ret_document, NULL) : err;
}

/* A document that an option names. */
struct remote_copy {
    struct remote_copy *next;
    const char *digest;
    int fd;
    char path[32];
};

static enum tally_err copy_document(struct workflow_run *run, const struct document *document,
                                    struct tally_option *given)
{
    struct remote_copy *copy = arena_alloc(run->arena, sizeof *copy);

    if (copy == NULL) return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    *copy = (struct remote_copy){run->copies, given->value,
                                 memfd_create("document", MFD_CLOEXEC), ""};
    if (copy->fd >= 0) run->copies = copy;
    if (copy->fd < 0 ||
        !file_write_on(copy->fd, bytes_of(document->data, (size_t)document->size)))
        return context_failf(run->context, TALLY_E_IO, "--%s: cannot copy the document: %s",
                             given->name, strerror(errno));
    (void)snprintf(copy->path, sizeof copy->path, "/proc/self/fd/%d", copy->fd);
    given->value = copy->path;
    return TALLY_OK;
}

void remote_end(struct workflow_run *run)
{
    for (; run->copies != NULL; run->copies = run->copies->next) (void)close(run->copies->fd);
}

bool remote_asks_for_stop(const struct workflow_run *run)
{
    return event_is_stop(&(struct event){.type = run->row->type}) ||
           text_same(context_text(run->context, "result"), "failed") ||
           text_same(context_text(run->context, "outcome"), "breach") ||
           context_text(run->context, "metrics") != NULL;
}

/* Replaces a digest with the path of a copy of its document. */
static enum tally_err admit_document(struct workflow_run *run, bool needed,
                                     struct tally_option *given)
{
    struct document_id id = {.salted = false};
    struct document document;
    enum tally_err err = TALLY_E_NOT_FOUND;

    if (bytes_unhex(given->value, strlen(given->value), id.hash.bytes, TALLY_HASH_BYTES))
        err = fetch(run->context->remote, &id, &document);
    if (err == TALLY_E_NOT_FOUND && !needed) return TALLY_OK;
    if (err != TALLY_OK && !needed && remote_asks_for_stop(run)) {
        context_note(run->context,
                     "warning: the report cannot be read, so only its hash is used");
        return TALLY_OK;
    }
    if (documents_out_of_scope(run->context->remote->store, err))
        return context_failf(run->context, TALLY_E_INVALID,
                             "--%s: the document %s is outside your scope; upload it first",
                             given->name, given->value);
    if (err != TALLY_OK)
        return context_failf(
            run->context, err, "--%s: the document %s is %s", given->name, given->value,
            err == TALLY_E_NOT_FOUND ? "not in the store; upload it first"
                                     : "unreadable; upload it again, or try later");
    err = copy_document(run, &document, given);
    document_free(&document);
    return err;
}

static enum tally_err admit(struct workflow_run *run, struct tally_option *given)
{
    struct workflow_option option;
    enum remote_form form = REMOTE_REFUSED;
    bool known = false;

    if (strcmp(given->name, "once") == 0) return TALLY_OK; /* see workflow_check() */
    for (size_t n = 0; !known && workflow_option_at(run->row, n, &option); n++)
        known = strcmp(option.name, given->name) == 0;
    if (known) form = remote_form(run->row, &option);
    if (form == REMOTE_REFUSED)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--%.64s is available only on the command line", given->name);
    if (form == REMOTE_PLAIN) return TALLY_OK;
    if (form == REMOTE_KEY) return admit_keys(run, given);
    const enum tally_err err = admit_digests(run, &option, given->value);

    if (err != TALLY_OK || form == REMOTE_DIGEST) return err;
    return admit_document(run, form == REMOTE_DOCUMENT, given);
}

/* The context of a run whose options were admitted. */
struct confined {
    struct command_context context, given;
    const struct remote_copy *copies;
};

/* Passes a message on, with a document's digest in place of its path. */
static void say(void *context, enum tally_err err, const char *text)
{
    const struct confined *confined = context;
    char line[1024];

    for (const struct remote_copy *copy = confined->copies; copy != NULL; copy = copy->next) {
        const char *path = strstr(text, copy->path);
        const char *rest = path == NULL ? NULL : path + strlen(copy->path);

        if (rest == NULL || (*rest >= '0' && *rest <= '9')) continue;
        (void)snprintf(line, sizeof line, "%.*s%s%s", (int)(path - text), text, copy->digest,
                       rest);
        text = line;
        break;
    }
    confined->given.say(confined->given.context, err, text);
}

/* An inspection holds only for the registration that it was made for. */
static enum tally_err admit_inspection(const struct workflow_run *run)
{
    const struct command_context *context = run->context;
    const struct remote_artifact *artifact = context->remote->artifact;
    const char *withhold = context_text(context, "withhold"), *needed = "version";

    if (artifact == NULL || artifact->inspection == NULL) return TALLY_OK;
    if (run->row->type == EVENT_BASE_MODEL_REGISTERED)
        needed = "base";
    else if (run->row->type != EVENT_VERSION_REGISTERED)
        return context_failf(context, TALLY_E_INVALID,
                             "only a version or a base takes 'inspection'");
    else if (register_is_hosted(context) || context_text(context, PROMPTS_OPTION) != NULL)
        needed = "prompts";
    if (!text_same(artifact->inspection->describes, needed))
        return context_failf(context, TALLY_E_INVALID,
                             "'inspection' was made for another kind of registration; use "
                             "'tally adapter root --describe=%s'",
                             needed);
    if (withhold != NULL && !text_same(withhold, artifact->inspection->withhold))
        return context_failf(context, TALLY_E_INVALID,
                             "'inspection' may contain the texts that 'withhold' names; give "
                             "the same value to 'tally adapter root --withhold'");
    return TALLY_OK;
}

bool remote_takes_tests(const struct workflow *row)
{
    return row->type == EVENT_EVALUATION_RECORDED;
}

enum tally_err remote_admit(struct workflow_run *run)
{
    const struct command_context *context = run->context;
    const bool wanted = event_type_info(run->row->type)->artifact != NULL;
    const size_t count = context->options_count;
    struct confined *confined = arena_alloc(run->arena, sizeof *confined);
    struct tally_option *options = arena_zalloc(run->arena, count, sizeof *options);

    if (confined == NULL || options == NULL)
        return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    const bool is_optional = remote_takes_tests(run->row) || register_is_hosted(context);

    if (context->directory != NULL ||
        (wanted != (context->remote->artifact != NULL) && !is_optional))
        return context_failf(context, TALLY_E_INVALID, "%s %s", run->row->name,
                             wanted ? "needs an artifact: a list of files or a manifest root"
                                    : "takes no artifact");
    enum tally_err err = workflow_check(context, run->row);

    if (err == TALLY_OK) err = admit_inspection(run);
    for (size_t i = 0; err == TALLY_OK && i < count; i++) {
        options[i] = run->context->options[i];
        if (options[i].value != NULL) err = admit(run, &options[i]);
    }
    if (err != TALLY_OK) return err;
    confined->given = *run->context;
    confined->copies = run->copies;
    confined->context = (struct command_context){.options = options,
                                                 .options_count = count,
                                                 .remote = run->context->remote,
                                                 .documents = run->context->documents,
                                                 .say = say,
                                                 .context = confined};
    run->context = &confined->context;
    run->policy = NULL;
    run->recipe = NULL;
    return TALLY_OK;
}

enum tally_err remote_file(const struct workflow_run *run, const char *path,
                           struct document *ret_document)
{
    const struct tally_manifest_file *file = manifest_find(&run->manifest, path);

    *ret_document = (struct document){0};
    if (file == NULL || fetch(run->context->remote, &(struct document_id){file->digest, false},
                              ret_document) != TALLY_E_IO)
        return TALLY_OK;
    return context_failf(run->context, TALLY_E_IO,
                         "the document store cannot be read, so it is unknown whether %s was "
                         "uploaded; try again later",
                         path);
}
