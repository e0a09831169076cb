#include "client/workflow/notes.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/file.h"
#include "base/text/leak.h"
#include "base/text/lines.h"
#include "base/text/text.h"
#include "client/read/names.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/workflow_documents.h"
#include "formats/event/feature.h"

static const struct workflow_option reason[NOTES_OPTIONS] = {
    {.name = NOTES_REASON,
     .argument = "TEXT",
     .text = "why the version should be approved; the text goes into the document store"},
    {.name = NOTES_REASON "-file", .argument = "FILE", .text = "a text file with the reason"},
};
static const struct workflow_option comment[NOTES_OPTIONS] = {
    {.name = NOTES_COMMENT,
     .argument = "TEXT",
     .text = "a comment on the decision; the text goes into the document store"},
    {.name = NOTES_COMMENT "-file", .argument = "FILE", .text = "a text file with the comment"},
};
static const struct workflow_option discussion[NOTES_OPTIONS] = {
    {.name = NOTES_COMMENT,
     .argument = "TEXT",
     .text = "the question or the answer; the text goes into the document store"},
    {.name = NOTES_COMMENT "-file", .argument = "FILE", .text = "a file with that text"},
};

const struct workflow_option *notes_options(enum event_type type)
{
    switch (type) {
    case EVENT_APPROVAL_REQUESTED:
        return reason;
    case EVENT_APPROVAL_COMMENTED:
        return discussion;
    case EVENT_APPROVAL_GRANTED:
    case EVENT_APPROVAL_REJECTED:
    case EVENT_APPROVAL_WITHDRAWN:
    case EVENT_STAGE_TRANSITIONED:
    case EVENT_EVALUATION_RETRACTED:
    case EVENT_VERSION_QUARANTINED:
    case EVENT_VERSION_RELEASED:
    case EVENT_VERSION_REVOKED:
    case EVENT_VERSION_DEPRECATED:
    case EVENT_VERSION_RETIRED:
    case EVENT_BASE_MODEL_STATUS:
    case EVENT_DATASET_QUARANTINED:
    case EVENT_DATASET_RELEASED:
    case EVENT_DEPLOYMENT_FAILED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
    case EVENT_INCIDENT_OPENED:
    case EVENT_INCIDENT_UPDATED:
    case EVENT_INCIDENT_CLOSED:
        return comment;
    default:
        return NULL;
    }
}

const struct event_field *notes_document(const struct workflow *row)
{
    const struct event_message *message = event_payload(row->type);

    if (row->type == EVENT_EVALUATION_RECORDED || row->type == EVENT_MONITORING_REPORTED)
        return NULL; /* a tool writes these reports */
    for (size_t i = 0; i < message->fields_count; i++) {
        const struct event_field *field = &message->fields[i];

        if (!field->document ||
            workflow_word_in("hyper_parameters_digest log_digest", field->name))
            continue;
        /* Where a comment needs no document, it stays a salted one. */
        if (!field->optional || notes_options(row->type) == NULL ||
            text_same(row->name, "release"))
            return field;
    }
    return NULL;
}

/* Stages the text as the event's document if no file is given for that, or else as a salted
 * document beside it. */
static enum tally_err stage_text(struct workflow_run *run, const char *kind,
                                 struct bytes content)
{
    const struct event_field *field = notes_document(run->row);

    if (field == NULL || workflow_has(run, field->name))
        return workflow_commit(run, kind, content);
    return workflow_stage_text(run, field->name, content);
}

/* The bytes are stored as they were given; only the checks skip a byte order mark. A stop must
 * not be refused, so its text loses its credentials instead. */
static enum tally_err commit_text(struct workflow_run *run, const char *kind,
                                  const char *option, struct bytes content)
{
    struct tally_diag diag = {"the text is not UTF-8; save it as plain text in that encoding"};
    struct bytes text = content;
    size_t blank = 0;

    if (content.size > NOTES_SIZE_MAX)
        return context_failf(
            run->context, TALLY_E_TOO_LARGE,
            "--%s: the text is longer than the limit of %d bytes; record a long "
            "document with --commit=FILE",
            option, NOTES_SIZE_MAX);
    if (lines_utf8(&text, &diag) != TALLY_OK || !bytes_utf8(text.data, text.size))
        return context_failf(run->context, TALLY_E_INVALID, "--%s: %s", option, diag.text);
    while (blank < text.size && strchr(" \t\r\n", text.data[blank]) != NULL) blank++;
    if (blank == text.size)
        return context_failf(run->context, TALLY_E_INVALID, "--%s: the text is empty", option);
    if (!event_is_stop(&(struct event){.type = run->row->type}) ||
        context_flag(run->context, LEAK_OPTION))
        return stage_text(run, kind, content);
    char *masked = arena_printf(run->arena, "%.*s", (int)content.size, content.data);

    if (masked == NULL) return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    const char *found = leak_mask(masked);
    if (found != NULL)
        context_note(run->context, "warning: %s in the %s was replaced with '" LEAK_MARKER "'",
                     found, kind);
    return stage_text(run, kind, bytes_of(masked, strlen(masked)));
}

enum tally_err notes_take(struct workflow_run *run)
{
    const struct workflow_option *options = notes_options(run->row->type);

    if (options == NULL && notes_document(run->row) != NULL) options = comment;
    if (options == NULL) return TALLY_OK;
    const char *kind = options[0].name, *text = context_text(run->context, kind);
    const char *path = context_text(run->context, options[1].name);
    uint8_t *data = NULL;
    size_t size = 0;

    if (text != NULL && path != NULL)
        return context_failf(run->context, TALLY_E_INVALID,
                             "give either --%s or --%s, but not both", kind, options[1].name);
    if (text != NULL) return commit_text(run, kind, kind, text_bytes(text));
    if (path == NULL && options == discussion)
        return context_failf(run->context, TALLY_E_INVALID,
                             "the text is missing; give --%s=TEXT or --%s=FILE", kind,
                             options[1].name);
    if (path == NULL) return TALLY_OK;
    enum tally_err err = file_read_input(path, NOTES_SIZE_MAX, &data, &size, &run->diag);
    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    err = commit_text(run, kind, options[1].name, bytes_of(data, size));
    free(data);
    return err;
}

enum tally_err notes_take_name(struct workflow_run *run)
{
    const char *text = context_text(run->context, "name");
    const struct bytes name = text_bytes(text);
    const char *fault = names_fault(run->subject, name);

    if (fault != NULL)
        return context_failf(run->context, TALLY_E_INVALID, "--name is invalid: %s", fault);
    enum tally_err err = find_require_level(run, FEATURE_LEVEL(FEATURE_PRINCIPAL_NAMES),
                                            "'tally principal name'");
    if (err == TALLY_OK) err = workflow_commit(run, NAMES_KIND, name);
    if (err != TALLY_OK) return err;
    const json_t *first = json_array_get(json_object_get(run->event, "commitments"), 0);
    return workflow_set(run, "commitment", json_incref(json_object_get(first, "hash")));
}
