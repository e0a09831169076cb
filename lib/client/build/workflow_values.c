/* Parses option values (subjects, times, files, keys) into the JSON values of an event. */
#include <ctype.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/manifest.h>

#include "artifact/location.h"
#include "base/os/disk.h"
#include "base/text/decimal.h"
#include "base/text/duration.h"
#include "base/text/moment.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/build/defaults/find.h"
#include "client/build/metrics.h"
#include "client/build/register/folder.h"
#include "client/build/register/prompts.h"
#include "client/build/workflow.h"
#include "client/build/workflow_documents.h"
#include "crypto/hash.h"
#include "crypto/keys/keyfile.h"
#include "crypto/keys/public_file.h"

/* ---- subjects ------------------------------------------------------------------------ */

enum tally_err workflow_subject(const struct command_context *context, const char *option,
                                enum event_subject_kind kind, const char *text,
                                char ret_subject[LIMIT_SUBJECT_SIZE + 1])
{
    const bool below_model = kind == SUBJECT_VERSION || kind == SUBJECT_RUN;
    const char *form = event_subject_form(kind);
    const char *slash = strchr(text, '/');
    const char *why = "";
    char subject[2 * LIMIT_SUBJECT_SIZE];

    if (event_subject_fits(kind, event_subject_kind(text, NULL)))
        (void)snprintf(subject, sizeof subject, "%s", text);
    else if (below_model && slash != NULL)
        (void)snprintf(subject, sizeof subject, "model/%.*s/%s/%s", (int)(slash - text), text,
                       event_subject_word(kind), slash + 1);
    else
        (void)snprintf(subject, sizeof subject, "%.*s/%s", (int)strcspn(form, "/"), form, text);
    if (!event_subject_fits(kind, event_subject_kind(subject, &why)))
        return context_failf(
            context, TALLY_E_INVALID, "--%s=%.200s: the value must be %s%s%s", option, text,
            kind == SUBJECT_ANY ? "a subject, such as model/credit-scorer" : form,
            why[0] == '\0' ? "" : ": ", why);
    memcpy(ret_subject, subject, strlen(subject) + 1); /* a subject fits */
    return TALLY_OK;
}

const char *workflow_bare_name(enum event_subject_kind kind, const char *text)
{
    return text != NULL && event_subject_kind(text, NULL) == kind ? strrchr(text, '/') + 1
                                                                  : text;
}

const char *workflow_environment(const struct command_context *context)
{
    return workflow_bare_name(SUBJECT_ENVIRONMENT, context_text(context, "environment"));
}

static enum tally_err subject_value(struct workflow_run *run, const struct event_field *field,
                                    const char *option, const char *text, json_t **ret_value)
{
    char subject[LIMIT_SUBJECT_SIZE + 1];
    const enum tally_err err =
        workflow_subject(run->context, option, field->kind, text, subject);

    if (err == TALLY_OK) *ret_value = json_string(subject);
    return err;
}

/* Checks a name or a text here, because the event's encoder does not know the option. The error
 * code is the encoder's, on which released callers rely. */
static enum tally_err text_value(struct workflow_run *run, const struct event_field *field,
                                 const char *option, const char *text, json_t **ret_value)
{
    struct tally_diag diag = {""};

    if (event_field_check_text(field, text, &diag) == TALLY_OK) {
        *ret_value = json_string(text);
        return TALLY_OK;
    }
    if (field->form == FORM_TEXT) /* it may be too long to repeat */
        return context_failf(run->context, TALLY_E_MALFORMED, "--%s: %s", option, diag.text);
    return context_failf(run->context, TALLY_E_MALFORMED, "--%s=%.200s: %s", option, text,
                         strchr(text, ',') == NULL
                             ? diag.text
                             : "the option accepts one value, not a list; give one value in "
                               "each command");
}

/* ---- enum values --------------------------------------------------------------------- */

/* Returns whether `text` spells the JSON enum value `word`, such as roll-back for ROLL_BACK. */
static bool same_word(const char *text, size_t size, const char *word)
{
    if (strlen(word) != size) return false;
    for (size_t i = 0; i < size; i++) {
        const char c = text[i] == '-' ? '_' : (char)toupper((unsigned char)text[i]);

        if (c != word[i]) return false;
    }
    return true;
}

/* Parses comma-separated enum values, and returns them in the enum's order. Only a list field
 * accepts more than one. */
static enum tally_err enum_value(struct workflow_run *run, const struct event_field *field,
                                 const char *option, const char *text, json_t **ret_value)
{
    const bool is_list = event_field_is_list(run->fields, field);
    const char *word = NULL, *name = NULL;
    json_t *list = json_array();
    char words[WORKFLOW_WORDS_SIZE];
    size_t wanted = 1;

    for (const char *c = text; *c != '\0'; c++) wanted += *c == ',' ? 1 : 0;
    for (size_t n = 0; (name = event_field_value(run->fields, field, n, &word)) != NULL; n++)
        for (const char *at = text; *at != '\0'; at += at[0] == ',' ? 1 : 0) {
            const size_t size = strcspn(at, ",");

            if (same_word(at, size, word)) (void)json_array_append_new(list, json_string(name));
            at += size;
        }
    if (json_array_size(list) != wanted || (wanted > 1 && !is_list)) {
        json_decref(list);
        return context_failf(run->context, TALLY_E_INVALID,
                             "--%s=%.200s: the value must be %s %s", option, text,
                             is_list ? "a comma-separated list of" : "one of",
                             workflow_words(run->fields, field, words));
    }
    *ret_value = is_list ? list : json_incref(json_array_get(list, 0));
    if (!is_list) json_decref(list);
    return TALLY_OK;
}

/* ---- times and numbers --------------------------------------------------------------- */

static enum tally_err time_of(struct workflow_run *run, const char *option, const char *text,
                              uint64_t *ret_time_ms)
{
    const bool back = text[0] == '-';
    uint64_t span_ms = 0;

    *ret_time_ms = 0;
    if (strcmp(text, "0") == 0) return TALLY_OK;
    if (moment_parse(text, ret_time_ms)) return TALLY_OK;
    if (!duration_parse(text + (back || text[0] == '+' ? 1 : 0), &span_ms) ||
        (back && span_ms >= run->now_ms))
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--%s=%s: the value must be a time, such as 2026-03-01T12:00Z or "
            "2026-03-01T13:00+01:00, or an offset from now, such as 30d, 12h or -2h",
            option, text);
    *ret_time_ms = back ? run->now_ms - span_ms : run->now_ms + span_ms;
    return TALLY_OK;
}

static enum tally_err time_value(struct workflow_run *run, const char *option, const char *text,
                                 json_t **ret_value)
{
    uint64_t time_ms = 0;
    const enum tally_err err = time_of(run, option, text, &time_ms);

    if (err == TALLY_OK) *ret_value = out_json_number(time_ms);
    return err;
}

/* Parses a record index, or a time that selects the first record since then. */
static enum tally_err record_value(struct workflow_run *run, const struct event_field *field,
                                   const char *option, const char *text, json_t **ret_value)
{
    enum tally_err err = TALLY_OK;
    uint64_t index = 0, time_ms = 0;

    if (!decimal_parse(text, strlen(text), INT64_MAX, &index)) {
        err = time_of(run, option, text, &time_ms);
        if (err == TALLY_OK) err = find_since(run, time_ms, &index);
    }
    if (err == TALLY_OK)
        *ret_value = json_pack("{s:o}", field->part->fields[0].name, out_json_number(index));
    return err;
}

static enum tally_err span_value(struct workflow_run *run, const char *option, const char *text,
                                 json_t **ret_value)
{
    uint64_t span_ms = 0;

    if (!duration_parse(text, &span_ms))
        return context_failf(run->context, TALLY_E_INVALID,
                             "--%s=%s: the value must be a duration, such as 30d or 12h",
                             option, text);
    *ret_value = out_json_number(span_ms);
    return TALLY_OK;
}

/* ---- files --------------------------------------------------------------------------- */

/* Computes the SHA-256 of a file that is not stored, or its commitment with FILE.salt. */
static enum tally_err hash_file(const struct command_context *context, const char *path,
                                bool salted, struct tally_hash *ret_hash)
{
    struct tally_diag diag = {""};
    struct document document;
    const enum tally_err err = salted ? document_load_salted(path, false, &document, &diag)
                                      : document_load(path, NULL, &document, &diag);

    if (err != TALLY_OK) return context_fail(context, err, &diag);
    *ret_hash = document.id.hash;
    document_free(&document);
    return TALLY_OK;
}

/* Return whether the ledger has this artifact. The run's subject must be an endpoint. */
static bool is_known(struct workflow_run *run, const struct tally_hash *root)
{
    const struct tally_check_query query = {.manifest_root = root->bytes,
                                            .endpoint = run->subject};
    const struct tally_check_result *result = NULL;
    bool known;

    if (run->cluster.calls->check(run->cluster.client, &query, &result, NULL) != TALLY_OK)
        return false;
    known = result->answer != TALLY_E_ABSENT;
    run->cluster.calls->free_result(result);
    return known;
}

/* Computes the manifest root of a directory. An older release may have included the leftovers
 * when it recorded the artifact that an endpoint serves. */
static enum tally_err hash_directory(struct workflow_run *run, const char *path,
                                     struct tally_hash *ret_hash)
{
    struct tally_manifest manifest = {0}, whole = {0};
    const enum tally_err err = folder_read(run->context, path, NULL, &manifest);

    if (err != TALLY_OK) return err;
    folder_tell(run->context, &manifest);
    *ret_hash = manifest.root;
    if (event_subject_kind(run->subject, NULL) == SUBJECT_ENDPOINT &&
        folder_with_leftovers(path, &manifest, &whole) && !is_known(run, &manifest.root) &&
        is_known(run, &whole.root))
        *ret_hash = whole.root;
    if (run->row->type == EVENT_DEPLOYMENT_ACTIVATED)
        prompts_find_rollout(run, &manifest, ret_hash);
    tally_manifest_free(&whole);
    tally_manifest_free(&manifest);
    return TALLY_OK;
}

/* Computes the SHA-256 of a file or the manifest root of a directory, and stages a document. */
static enum tally_err hash_path(struct workflow_run *run, const struct event_field *field,
                                const char *path, struct tally_hash *ret_hash)
{
    const struct document *document = NULL;
    struct stat info;

    if (strstr(field->name, "root") != NULL && location_is_virtual(path))
        return hash_directory(run, path, ret_hash);
    if (stat(path, &info) == 0 && S_ISDIR(info.st_mode)) {
        if (field->document)
            context_note(run->context,
                         "'%s' is a directory, so it is not put into the document store", path);
        return hash_directory(run, path, ret_hash);
    }
    if (!field->document) return hash_file(run->context, path, false, ret_hash);
    const enum tally_err err = workflow_stage_file(run, path, &document);
    if (err == TALLY_OK) *ret_hash = document->id.hash;
    return err;
}

static enum tally_err public_key(const struct command_context *context, const char *path,
                                 struct public_file *ret_key)
{
    struct tally_diag diag = {""};
    const enum tally_err err = public_file_load(path, ret_key, &diag);

    return err == TALLY_OK ? TALLY_OK : context_fail(context, err, &diag);
}

/* Parse a hash in hex, or compute it from the file, key or version that the text names. */
static enum tally_err hash_value(struct workflow_run *run, const struct event_field *field,
                                 const char *option, const char *text, json_t **ret_value)
{
    struct tally_hash hash;
    struct public_file key;
    enum tally_err err = TALLY_OK;

    if (bytes_unhex(text, strlen(text), hash.bytes, sizeof hash.bytes)) {
        *ret_value = json_string(text);
        return TALLY_OK;
    }
    if (strcmp(field->name, "commitments") == 0) {
        char salt[DISK_PATH_MAX + 8];

        (void)snprintf(salt, sizeof salt, "%s.salt", text);
        err = hash_file(run->context, text, disk_exists(salt), &hash);
    } else if (workflow_word_in("from_root to_root", field->name)) {
        char subject[LIMIT_SUBJECT_SIZE + 1];

        err = workflow_subject(run->context, option, SUBJECT_VERSION, text, subject);
        if (err == TALLY_OK) err = find_root(run, subject, &hash);
    } else if (workflow_ends(field->name, "key_id")) {
        err = public_key(run->context, text, &key);
        if (err == TALLY_OK) pubkey_id(pubkey_bytes(&key.key), &hash);
    } else if (workflow_ends(field->name, "digest") || workflow_ends(field->name, "root")) {
        err = hash_path(run, field, text, &hash);
    } else {
        err = context_failf(
            run->context, TALLY_E_INVALID,
            "--%s=%.200s: the value must be the hash of an event (64 lower-case hex digits)",
            option, text);
    }
    if (err == TALLY_OK) *ret_value = out_json_hex(hash.bytes, sizeof hash.bytes);
    return err;
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(json_string_value(*(json_t *const *)a),
                  json_string_value(*(json_t *const *)b));
}

typedef enum tally_err value_maker(struct workflow_run *run, const struct event_field *field,
                                   const char *option, const char *text, json_t **ret_value);

/* Converts each comma-separated item to a hex value, and sorts the values as the event format
 * requires. */
static enum tally_err list_value(struct workflow_run *run, const struct event_field *field,
                                 const char *option, const char *text, value_maker *make,
                                 json_t **ret_value)
{
    json_t *items[LIMIT_REPEATED], *list = json_array();
    char one[DISK_PATH_MAX];
    enum tally_err err = TALLY_OK;
    size_t count = 0;

    while (err == TALLY_OK && count < LIMIT_REPEATED && text_part(&text, one, sizeof one)) {
        err = make(run, field, option, one, &items[count]);
        count += err == TALLY_OK ? 1 : 0;
    }
    qsort(items, count, sizeof items[0], compare_texts);
    for (size_t i = 0; i < count; i++) (void)json_array_append_new(list, items[i]);
    *ret_value = list;
    if (err != TALLY_OK) json_decref(list);
    return err;
}

static enum tally_err key_value(struct workflow_run *run, const struct event_field *field,
                                const char *option, const char *path, json_t **ret_value)
{
    struct public_file key;

    if (run->context->remote != NULL) { /* the key in hex, which the event's encoder checks */
        *ret_value = json_string(path);
        return *ret_value == NULL ? context_fail(run->context, TALLY_E_NO_MEMORY, NULL)
                                  : TALLY_OK;
    }
    const enum tally_err err = public_key(run->context, path, &key);

    (void)field;
    (void)option;
    if (err == TALLY_OK) *ret_value = out_json_hex(key.key.data, key.key.size);
    return err;
}

/* ---- any field ----------------------------------------------------------------------- */

static enum tally_err value_of(struct workflow_run *run, const struct event_field *field,
                               const char *option, const char *text, json_t **ret_value)
{
    value_maker *const make = field->form == FORM_KEY ? key_value : hash_value;

    switch (field->form) {
    case FORM_HASH:
    case FORM_KEY:
        return event_field_is_list(run->fields, field)
                   ? list_value(run, field, option, text, make, ret_value)
                   : make(run, field, option, text, ret_value);
    case FORM_ENUM:
        return enum_value(run, field, option, text, ret_value);
    case FORM_SUBJECT:
        return event_field_is_list(run->fields, field)
                   ? list_value(run, field, option, text, subject_value, ret_value)
                   : subject_value(run, field, option, text, ret_value);
    case FORM_TIME:
        return time_value(run, option, text, ret_value);
    case FORM_NUMBER:
        if (strcmp(field->name, "delay_ms") == 0)
            return span_value(run, option, text, ret_value);
        if (workflow_ends(field->name, "_ms")) return time_value(run, option, text, ret_value);
        *ret_value = out_json_number(context_number(run->context, option, 0));
        return TALLY_OK;
    case FORM_PART:
        return field->part == &event_part_metric
                   ? metrics_parse(run, option, text, ret_value)
                   : record_value(run, field, option, text, ret_value);
    case FORM_SEGMENT:
        if (strcmp(field->name, "environment") == 0)
            text = workflow_bare_name(SUBJECT_ENVIRONMENT, text);
        if (strcmp(field->name, "recipe") == 0) text = workflow_bare_name(SUBJECT_RECIPE, text);
        return text_value(run, field, option, text, ret_value);
    case FORM_TEXT:
    case FORM_SCOPE:
        return text_value(run, field, option, text, ret_value);
    case FORM_FLAG:
        *ret_value = json_true();
        return TALLY_OK;
    case FORM_BYTES:
        break;
    }
    *ret_value = json_string(text);
    return TALLY_OK;
}

enum tally_err workflow_value(struct workflow_run *run, const struct event_field *field,
                              const char *option, const char *text, json_t **ret_value)
{
    const enum tally_err err = value_of(run, field, option, text, ret_value);

    if (err != TALLY_OK) return err;
    return *ret_value == NULL ? context_fail(run->context, TALLY_E_NO_MEMORY, NULL) : TALLY_OK;
}
