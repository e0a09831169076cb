/* Turns a row of rows.c and a command's options into the JSON of an event.
 *
 * The options are derived from the event's fields, and each value is parsed by the form of its
 * field, so a new field needs no code here. workflow_make() has two phases. The `take` steps
 * read the options and files, on every attempt. The `find` steps ask a node for the rest, and a
 * retry copies their results from the earlier event, so that it is identical and is not
 * recorded twice, unless the options may contradict them. Nothing is signed, sent or stored
 * here. */
#include "client/workflow/workflow.h"
#include "base/text/spelling.h"
#include "client/read/minutes.h"

#include <ctype.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/manifest.h>

#include "artifact/adapter.h"
#include "artifact/location.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/text/decimal.h"
#include "base/text/duration.h"
#include "base/text/leak.h"
#include "base/text/moment.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "client/stops.h"
#include "client/workflow/authors.h"
#include "client/workflow/base_quarantine.h"
#include "client/workflow/compromise_time.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/metrics.h"
#include "client/workflow/notes.h"
#include "client/workflow/once.h"
#include "client/workflow/ran_again.h"
#include "client/workflow/register/data_sources.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/register/register.h"
#include "client/workflow/register/run_output.h"
#include "client/workflow/register/same_weights.h"
#include "client/workflow/register/untuned.h"
#include "client/workflow/remote.h"
#include "client/workflow/result_file.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/keys/public_file.h"
#include "formats/event/draft.h"
#include "formats/event/feature.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"

/* ---- words ------------------------------------------------------------------------------- */

bool workflow_word_in(const char *words, const char *word)
{
    const size_t size = strlen(word);

    for (const char *at = words; at != NULL && *at != '\0'; at += strspn(at, " ")) {
        const size_t length = strcspn(at, " ");

        if (length == size && memcmp(at, word, size) == 0) return true;
        at += length;
    }
    return false;
}

/* Return whether this is the field `mode`, whose only value is offered as the flag --add. */
static bool is_add_flag(const struct event_field *field)
{
    return strcmp(field->name, "mode") == 0;
}

/* ---- names of options -------------------------------------------------------------------- */

const char *workflow_option(const char *field, char to[WORKFLOW_OPTION_SIZE])
{
    static const char *const own[][2] = {
        {"key_id", "public-key"},  {"suite_digest", "tests"},
        {"manifest_root", "root"}, {"withdrawn", "event"},
        {"from_root", "from"},     {"to_root", "to"},
        {"mode", "add"},           {"digest", "file"},
        {"root_keys", "keys"},     {"root_threshold", "threshold"},
    };

    for (size_t i = 0; i < COUNT(own); i++)
        if (strcmp(field, own[i][0]) == 0) field = own[i][1];
    size_t size = strlen(field);

    if (text_ends(field, "_digest") || text_ends(field, "_ms"))
        size -= strlen(strrchr(field, '_'));
    (void)snprintf(to, WORKFLOW_OPTION_SIZE, "%.*s", (int)size, field);
    for (char *c = to; *c != '\0'; c++)
        if (*c == '_') *c = '-';
    return to;
}

const char *workflow_words(const struct event_message *message, const struct event_field *field,
                           char to[WORKFLOW_WORDS_SIZE])
{
    struct text text = text_begin(to, WORKFLOW_WORDS_SIZE);
    const char *word = NULL;

    for (size_t n = 0; event_field_value(message, field, n, &word) != NULL; n++)
        text_put(&text, "%s%s", n == 0 ? "" : ", ", word);
    ASSERT(text.at + 1 < WORKFLOW_WORDS_SIZE);
    for (char *c = to; *c != '\0'; c++) *c = *c == '_' ? '-' : (char)tolower((unsigned char)*c);
    return to;
}

/* ---- the options of a row ---------------------------------------------------------------- */

static struct workflow_option option_of(const struct workflow *row,
                                        const struct event_field *field)
{
    const bool is_count = field->form == FORM_NUMBER && !text_ends(field->name, "_ms");
    struct workflow_option option = {.required = !field->optional &&
                                                 !workflow_word_in(row->filled, field->name),
                                     .field = field};

    (void)workflow_option(field->name, option.name);
    if (is_add_flag(field) || field->form == FORM_FLAG) {
        option.flag = true;
        option.field = NULL;
        option.text =
            field->form == FORM_FLAG
                ? field->text
                : "add it to the other artifacts at the endpoint instead of replacing them";
    }
    if (is_count) {
        option.min = field->min;
        option.max = field->max == 0 ? INT64_MAX : field->max;
    }
    return option;
}

bool workflow_option_at(const struct workflow *row, size_t n,
                        struct workflow_option *ret_option)
{
    const struct event_message *message = event_payload(row->type);

    if (n == 0) {
        *ret_option = (struct workflow_option){.required = true};
        (void)snprintf(ret_option->name, sizeof ret_option->name, "%s",
                       event_subject_word(event_type_info(row->type)->subject));
        return true;
    }
    n--;
    for (const struct workflow_option *more = row->more; more != NULL && more->name[0] != '\0';
         more++)
        if (n-- == 0) {
            *ret_option = *more;
            return true;
        }
    for (size_t i = 0; i < message->fields_count; i++)
        if (!workflow_word_in(row->found, message->fields[i].name) && n-- == 0) {
            *ret_option = option_of(row, &message->fields[i]);
            return true;
        }
    const struct workflow_option *notes = notes_options(row->type);
    const size_t count = notes == NULL ? 0 : NOTES_OPTIONS;

    *ret_option = n < count ? notes[n]
                            : (struct workflow_option){LEAK_OPTION, .flag = true,
                                                       .text = LEAK_OPTION_TEXT};
    return n <= count;
}

/* ---- values: subjects -------------------------------------------------------------------- */

const char *workflow_bare_name(enum event_subject_kind kind, const char *text)
{
    return text != NULL && event_subject_kind(text, NULL) == kind ? strrchr(text, '/') + 1
                                                                  : text;
}

const char *workflow_environment(const struct command_context *context)
{
    return workflow_bare_name(SUBJECT_ENVIRONMENT, context_text(context, "environment"));
}

/* A source of a data set is NAME for a data set, MODEL/VERSION, or a whole subject. */
static enum event_subject_kind kind_of_source(const char *text)
{
    const enum event_subject_kind kind = event_subject_kind(text, NULL);

    if (kind == SUBJECT_BASE || kind == SUBJECT_DATASET) return kind;
    return strchr(text, '/') == NULL ? SUBJECT_DATASET : SUBJECT_VERSION;
}

static enum tally_err subject_value(struct workflow_run *run, const struct event_field *field,
                                    const char *option, const char *text, json_t **ret_value)
{
    char subject[LIMIT_SUBJECT_SIZE + 1];
    const enum event_subject_kind kind =
        strcmp(field->name, "derived_from") == 0 ? kind_of_source(text) : field->kind;
    const enum tally_err err = workflow_subject(run->context, option, kind, text, subject);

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
    if (strchr(text, ',') != NULL)
        return context_failf(run->context, TALLY_E_MALFORMED,
                             "--%s=%.200s: the option accepts one value, not a list; give one "
                             "value in each command",
                             option, text);
    char spelling[LIMIT_SUBJECT_SIZE + 1], remedy[SPELLING_REMEDY_SIZE] = "";
    const bool is_spelled = field->form == FORM_SEGMENT ? spelling_of_name(text, spelling)
                                                        : spelling_of_path(text, spelling);

    if (is_spelled && event_field_check_text(field, spelling, NULL) == TALLY_OK)
        (void)spelling_remedy(spelling, remedy);
    return context_failf(run->context, TALLY_E_MALFORMED, "--%s=%.200s: %s%s", option, text,
                         diag.text, remedy);
}

/* ---- values: enum values ----------------------------------------------------------------- */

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

/* ---- values: times and numbers ----------------------------------------------------------- */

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

/* Emergencies, incidents and observations are ordinarily measured in minutes. */
static void warn_of_minutes(const struct workflow_run *run, const struct event_field *field,
                            const char *option, const char *text)
{
    const bool is_interval = text[0] == '-' || field->duration;
    char doubt[MINUTES_TEXT_SIZE];

    if (run->row->type == EVENT_BREAKGLASS_OPENED || run->row->type == EVENT_OPLOG_ANCHORED ||
        workflow_word_in("occurred_ms observed_ms renew_within_ms to_ms", field->name))
        return;
    if (minutes_doubt(text, is_interval ? MINUTES_INTERVAL : MINUTES_LIFETIME, doubt))
        context_note(run->context, "warning: --%s=%s", option, doubt);
}

/* Parses a count, a duration, a time or a record index. A time in place of an index selects the
 * first record since then. */
static enum tally_err number_value(struct workflow_run *run, const struct event_field *field,
                                   const char *option, const char *text, json_t **ret_value)
{
    const bool is_record = field->form == FORM_PART;
    enum tally_err err = TALLY_OK;
    uint64_t number = 0;

    warn_of_minutes(run, field, option, text);
    if (field->form == FORM_NUMBER && !text_ends(field->name, "_ms")) {
        number = context_number(run->context, option, 0);
    } else if (field->duration) {
        if (!duration_parse(text, &number))
            err = context_failf(run->context, TALLY_E_INVALID,
                                "--%s=%s: the value must be a duration, such as 30d or 12h",
                                option, text);
    } else if (!is_record || !decimal_parse(text, strlen(text), INT64_MAX, &number)) {
        err = time_of(run, option, text, &number);
        if (err == TALLY_OK && is_record)
            err = compromise_time_find(run, text, number, &number);
    }
    if (err != TALLY_OK) return err;
    *ret_value = out_json_number(number);
    if (is_record) *ret_value = json_pack("{s:o}", field->part->fields[0].name, *ret_value);
    return TALLY_OK;
}

/* ---- values: files ----------------------------------------------------------------------- */

/* Computes the SHA-256 of a file that is not stored, or its commitment with FILE.salt. */
static enum tally_err hash_file(struct workflow_run *run, const char *path, bool salted,
                                struct tally_hash *ret_hash)
{
    struct document document;
    const enum tally_err err = salted ? document_load_salted(path, false, &document, &run->diag)
                                      : document_load(path, NULL, &document, &run->diag);

    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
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
    const bool is_served = event_subject_kind(run->subject, NULL) == SUBJECT_ENDPOINT;
    const enum tally_err err = folder_read(run->context, path, NULL, &manifest);

    if (err != TALLY_OK) return err;
    folder_tell(run->context, &manifest);
    *ret_hash = manifest.root;
    if (is_served && folder_with_leftovers(path, &manifest, &whole) &&
        !is_known(run, &manifest.root) && is_known(run, &whole.root))
        *ret_hash = whole.root;
    tally_manifest_free(&whole);
    if (run->manifest.files == NULL && (is_served || run->row->type == EVENT_RUN_COMPLETED))
        run->manifest = manifest; /* for take_served(), and the saved file lists */
    else
        tally_manifest_free(&manifest);
    return TALLY_OK;
}

/* Computes the SHA-256 of a file or the manifest root of a directory, and stages a document. */
static enum tally_err hash_path(struct workflow_run *run, const struct event_field *field,
                                const char *path, struct tally_hash *ret_hash)
{
    struct stat info;

    if (strstr(field->name, "root") != NULL && location_is_virtual(path))
        return hash_directory(run, path, ret_hash);
    if (stat(path, &info) == 0 && S_ISDIR(info.st_mode)) {
        if (run->row->type == EVENT_EVALUATION_RECORDED &&
            text_same(field->name, "suite_digest"))
            return take_test_folder(run, path, ret_hash);
        if (field->document)
            context_routine(run->context,
                            "'%s' is a directory, so it is not put into the document store",
                            path);
        return hash_directory(run, path, ret_hash);
    }
    return field->document ? workflow_stage_file(run, path, ret_hash)
                           : hash_file(run, path, false, ret_hash);
}

/* Reads a public key file, for a field that holds the key or its id. */
static enum tally_err key_value(struct workflow_run *run, const struct event_field *field,
                                const char *path, json_t **ret_value)
{
    struct public_file key;
    struct tally_hash id;
    const enum tally_err err = public_file_load(path, &key, &run->diag);

    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    pubkey_id(pubkey_bytes(&key.key), &id);
    *ret_value = field->form == FORM_KEY ? out_json_hex(key.key.data, key.key.size)
                                         : out_json_hex(id.bytes, sizeof id.bytes);
    return TALLY_OK;
}

/* Parse a hash in hex, or compute it from the file, key or version that the text names. */
static enum tally_err hash_value(struct workflow_run *run, const struct event_field *field,
                                 const char *option, const char *text, json_t **ret_value)
{
    struct tally_hash hash;
    enum tally_err err = TALLY_OK;

    if (bytes_unhex(text, strlen(text), hash.bytes, sizeof hash.bytes)) {
        *ret_value = json_string(text);
        return TALLY_OK;
    }
    if (strcmp(field->name, "commitments") == 0) {
        char salt[DISK_PATH_MAX + 8];

        (void)snprintf(salt, sizeof salt, "%s.salt", text);
        err = hash_file(run, text, disk_exists(salt), &hash);
    } else if (workflow_word_in("from_root to_root", field->name)) {
        char subject[LIMIT_SUBJECT_SIZE + 1];

        err = workflow_subject(run->context, option, SUBJECT_VERSION, text, subject);
        if (err == TALLY_OK) err = find_root(run, subject, &hash);
    } else if (text_ends(field->name, "key_id")) {
        return key_value(run, field, text, ret_value);
    } else if (text_ends(field->name, "digest") || text_ends(field->name, "root")) {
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

/* ---- values: any field ------------------------------------------------------------------- */

static enum tally_err value_of(struct workflow_run *run, const struct event_field *field,
                               const char *option, const char *text, json_t **ret_value)
{
    switch (field->form) {
    case FORM_HASH:
        return hash_value(run, field, option, text, ret_value);
    case FORM_KEY:
        if (run->context->remote != NULL) break; /* in hex, which the event's encoder checks */
        return key_value(run, field, text, ret_value);
    case FORM_ENUM:
        return enum_value(run, field, option, text, ret_value);
    case FORM_SUBJECT:
        return subject_value(run, field, option, text, ret_value);
    case FORM_TIME:
    case FORM_NUMBER:
    case FORM_PART:
        if (field->part == &event_part_metric)
            return metrics_parse(run, option, text, ret_value);
        return number_value(run, field, option, text, ret_value);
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

/* Converts each comma-separated item, and sorts the values as the event format requires. A
 * repeated item stays, so that the event's encoder refuses it. */
static enum tally_err list_value(struct workflow_run *run, const struct event_field *field,
                                 const char *option, const char *text, json_t *list)
{
    char one[DISK_PATH_MAX];

    for (size_t count = 0; text_part(&text, one, sizeof one); count++) {
        json_t *item = NULL;
        size_t at = 0;

        if (count == LIMIT_REPEATED)
            return context_failf(run->context, TALLY_E_INVALID,
                                 "--%s has more than %d items; give fewer", option,
                                 LIMIT_REPEATED);
        const enum tally_err err = value_of(run, field, option, one, &item);

        if (err != TALLY_OK) return err;
        while (item != NULL && at < count &&
               strcmp(json_string_value(json_array_get(list, at)), json_string_value(item)) < 0)
            at++;
        if (json_array_insert_new(list, at, item) != 0)
            return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    }
    return TALLY_OK;
}

enum tally_err workflow_value(struct workflow_run *run, const struct event_field *field,
                              const char *option, const char *text, json_t **ret_value)
{
    const bool is_list =
        (field->form == FORM_HASH || field->form == FORM_KEY || field->form == FORM_SUBJECT) &&
        event_field_is_list(run->fields, field);
    json_t *list = is_list ? json_array() : NULL;
    const enum tally_err err = is_list ? list_value(run, field, option, text, list)
                                       : value_of(run, field, option, text, ret_value);

    if (err != TALLY_OK) {
        json_decref(list);
        return err;
    }
    if (is_list) *ret_value = list;
    return *ret_value == NULL ? context_fail(run->context, TALLY_E_NO_MEMORY, NULL) : TALLY_OK;
}

/* ---- the payload ------------------------------------------------------------------------- */

bool workflow_ask(const struct workflow_run *run, const char *question)
{
    const struct command_context *context = run->context;

    if (context->ask == NULL) return false;
    cluster_scope_renew(run->cluster); /* the ledger moves on while the person thinks */
    return context->ask(context->context, question);
}

bool workflow_has(const struct workflow_run *run, const char *field)
{
    return json_object_get(run->payload, field) != NULL;
}

bool workflow_allows(const struct workflow_run *run, const char *field, const uint8_t hash[32])
{
    return !workflow_has(run, field) || out_is(run->payload, field, OUT_HEX(hash));
}

json_t *workflow_list(json_t *object, const char *key)
{
    if (json_object_get(object, key) == NULL)
        (void)json_object_set_new(object, key, json_array());
    return json_object_get(object, key);
}

enum tally_err workflow_put(struct workflow_run *run, json_t *object, const char *key,
                            json_t *value)
{
    if (json_object_set_new(object, key, value) == 0) return TALLY_OK;
    return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
}

enum tally_err workflow_append(const struct command_context *context, json_t *list,
                               json_t *value)
{
    if (json_array_append_new(list, value) == 0) return TALLY_OK;
    return context_fail(context, TALLY_E_NO_MEMORY, NULL);
}

enum tally_err workflow_set(struct workflow_run *run, const char *field, json_t *value)
{
    return workflow_put(run, run->payload, field, value);
}

enum tally_err workflow_default(struct workflow_run *run, const char *field, json_t *value)
{
    if (!workflow_has(run, field)) return workflow_set(run, field, value);
    json_decref(value);
    return TALLY_OK;
}

enum tally_err workflow_set_hash(struct workflow_run *run, const char *field,
                                 const uint8_t hash[32])
{
    return workflow_set(run, field, out_json_hex(hash, TALLY_HASH_BYTES));
}

bool workflow_is_none(const struct workflow *row, const struct event_field *field,
                      const char *text)
{
    return field->optional && workflow_word_in(row->filled, field->name) &&
           strcmp(text, "none") == 0;
}

/* Set the payload fields that the options give. */
static enum tally_err take_options(struct workflow_run *run)
{
    for (size_t i = 0; i < run->fields->fields_count; i++) {
        const struct event_field *field = &run->fields->fields[i];
        char option[WORKFLOW_OPTION_SIZE];
        json_t *value = NULL;

        if (workflow_word_in(run->row->found, field->name)) continue;
        if (strcmp(field->name, "incident") == 0) continue; /* see find_incident() */
        const char *text = context_text(run->context, workflow_option(field->name, option));
        if (text == NULL || workflow_is_none(run->row, field, text)) continue;
        enum tally_err err = TALLY_OK;
        if (strcmp(option, "report") == 0) text = run->report;
        if (is_add_flag(field)) {
            err =
                find_require_level(run, FEATURE_LEVEL(FEATURE_SEVERAL_LIVE_VERSIONS), "--add");
            text = "add";
        }
        if (err == TALLY_OK) err = workflow_value(run, field, option, text, &value);
        if (err == TALLY_OK) err = workflow_set(run, field->name, value);
        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

/* Add the artifact that the subject is registered with, from a directory or a manifest root. */
static enum tally_err take_artifact(struct workflow_run *run)
{
    const char *role = event_type_info(run->row->type)->artifact;
    const char *text = run->context->directory;
    uint8_t root[TALLY_HASH_BYTES];

    if (role == NULL) return TALLY_OK;
    if (register_is_hosted(run->context)) return register_hosted(run, role);
    if (run->context->remote != NULL) return workflow_described(run, role);
    if (!bytes_unhex(text, strlen(text), root, sizeof root))
        return run->row->type == EVENT_BASE_MODEL_REGISTERED ? workflow_base_folder(run, role)
                                                             : workflow_folder(run, role, NULL);
    return workflow_put(run, run->event, "artifacts",
                        json_pack("[{s:s, s:s}]", "role", role, "manifest_root", text));
}

/* ---- fields that are looked up ----------------------------------------------------------- */

/* Reuses the values that an earlier attempt looked up, so that the event is identical. */
static enum tally_err find_again(struct workflow_run *run)
{
    static const char *const around[] = {"expected_head", "refs"};
    const json_t *payload = json_object_get(run->earlier, event_payload_name(run->row->type));
    int status = 0;

    for (size_t i = 0; i < run->fields->fields_count; i++) {
        const char *field = run->fields->fields[i].name;
        json_t *value = json_object_get(payload, field);
        char option[WORKFLOW_OPTION_SIZE];

        /* An option with the value "none" is given, but sets no field. */
        if (value != NULL && !workflow_has(run, field) &&
            (workflow_word_in(run->row->found, field) ||
             (workflow_word_in(run->row->filled, field) &&
              context_text(run->context, workflow_option(field, option)) == NULL)))
            status |= json_object_set(run->payload, field, value);
    }
    for (size_t i = 0; i < COUNT(around); i++) {
        json_t *value = json_object_get(run->earlier, around[i]);

        if (value != NULL) status |= json_object_set(run->event, around[i], value);
    }
    return status == 0 ? TALLY_OK : context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
}

/* Finds the subject's only event that the row's event type resolves, and has not resolved. */
static enum tally_err find_answered(struct workflow_run *run)
{
    const char *field = run->row->answers_field;
    char option[WORKFLOW_OPTION_SIZE], nothing[320];
    struct find_choice choice = {0};
    const struct history_search search = {
        run->subject, .types = SEARCH_TYPES(run->row->answers, run->row->type)};
    struct history history = {0};
    enum tally_err err = find_more(run, &search, SEARCH_ALL, &history, NULL);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < history.count; i++) {
        const struct event *event = &history.events[i].event;

        if (event->type == run->row->answers && strcmp(event->subject, run->subject) == 0 &&
            !history_is_answered(&history, &event->hash, run->row->type))
            find_add(&choice, &history.events[i]);
    }
    (void)workflow_option(field, option);
    (void)snprintf(nothing, sizeof nothing, "there is no open %s event",
                   event_type_name(run->row->answers));
    err = find_choose(run, &choice, option, nothing);
    return err == TALLY_OK ? workflow_set_hash(run, field, choice.items[0]->event.hash.bytes)
                           : err;
}

/* Look up the subject's manifest root and newest change, if the event needs them. */
static enum tally_err find_root_and_head(struct workflow_run *run)
{
    const bool wants_root = workflow_word_in(run->row->found, "manifest_root") &&
                            !workflow_has(run, "manifest_root");
    const bool wants_head = event_type_info(run->row->type)->head == HEAD_CLAIMED;
    struct found_subject found;

    if (!wants_root && !wants_head) return TALLY_OK;
    enum tally_err err = find_registered(run, run->subject, &found);

    if (err == TALLY_OK && wants_root)
        err = workflow_set_hash(run, "manifest_root", found.root.bytes);
    if (err != TALLY_OK || !wants_head) return err;
    return workflow_put(run, run->event, "expected_head",
                        out_json_hex(found.head.bytes, TALLY_HASH_BYTES));
}

static enum tally_err find_in_ledger(struct workflow_run *run)
{
    const struct workflow *row = run->row;
    enum tally_err err = TALLY_OK;

    if (row->answers_field != NULL && !workflow_has(run, row->answers_field))
        err = find_answered(run);
    if (err == TALLY_OK && row->find != NULL) err = row->find(run);
    if (err == TALLY_OK) err = find_emergency(run);
    return err == TALLY_OK ? find_root_and_head(run) : err;
}

static void say_unless_absent(void *context, enum tally_err err, const char *text)
{
    const struct command_context *outer = context;

    if (err != TALLY_E_NOT_FOUND && outer->say != NULL) outer->say(outer->context, err, text);
}

static void say_routine_outside(void *outer, const char *text)
{
    context_routine(outer, "%s", text);
}

/* A new event would lose the signatures of the others, and the ledger accepts the earlier one
 * although its subject's head has moved. */
static bool keeps_signatures(const struct workflow_run *run)
{
    uint32_t level = 0;

    return run->before->signers_count > 1 &&
           cluster_level(run->cluster, &level, NULL) == TALLY_OK &&
           level_has(level, FEATURE_OVERTAKEN_ENDINGS);
}

/* Does an earlier attempt that waits for signatures end the deployment that was looked up now?
 * It then stays valid, whatever else has changed at its endpoint. */
static bool ends_same_deployment(const struct workflow_run *run)
{
    const enum event_type type = run->row->type;
    uint32_t level = 0;

    return (type == EVENT_DEPLOYMENT_FAILED || type == EVENT_DEPLOYMENT_RETIRED) &&
           !run->completes && run->before->signers_count > 1 &&
           json_equal(run->payload, json_object_get(run->earlier, event_payload_name(type))) &&
           cluster_level(run->cluster, &level, NULL) == TALLY_OK &&
           level_has(level, FEATURE_OVERTAKEN_REMOVALS);
}

/* Looks up what a retried stop ends now. The earlier attempt's values are used only if that
 * attempt is recorded and has left nothing to stop, so that the command gets its receipt. */
static enum tally_err find_stop_again(struct workflow_run *run)
{
    const struct command_context *context = run->context;
    struct command_context quiet = *context;
    enum tally_err err = find_completes(run);

    if (err != TALLY_OK) return err;
    /* These name no other target than their options do, and their own record has moved their
     * subject's head. */
    if ((run->row->type == EVENT_VERSION_REVOKED || run->row->type == EVENT_VERSION_RETIRED ||
         run->row->type == EVENT_ALIAS_REMOVED) &&
        (run->completes || keeps_signatures(run)))
        return find_again(run);
    quiet.say = say_unless_absent;
    quiet.say_routine = say_routine_outside;
    quiet.progress = NULL;
    quiet.context = (void *)context;
    run->context = &quiet;
    err = find_in_ledger(run);
    run->context = context;
    if (err == TALLY_OK && ends_same_deployment(run))
        return workflow_put(run, run->event, "expected_head",
                            json_incref(json_object_get(run->earlier, "expected_head")));
    if (err != TALLY_E_NOT_FOUND) return err;
    run->outdated = !run->completes;
    return run->completes ? find_again(run) : err;
}

/* A waiting release of a base has the same event type as a stop of that base. */
static bool sets_other_status(const struct workflow_run *run)
{
    return run->row->type == EVENT_BASE_MODEL_STATUS &&
           !out_is(json_object_get(run->earlier, "base_model_status"), "status",
                   out_text_in(run->payload, "status"));
}

static enum tally_err find_all(struct workflow_run *run)
{
    bool differs = true;

    if (run->earlier == NULL || sets_other_status(run)) return find_in_ledger(run);
    if (stop_is_rebuilt(run->before)) return find_stop_again(run);
    const enum tally_err err = find_may_differ(run, &differs);

    if (err != TALLY_OK) return err;
    return differs ? find_in_ledger(run) : find_again(run);
}

/* ---- one event --------------------------------------------------------------------------- */

/* Returns the hub id that names the subject of 'tally base status', or NULL. */
static const char *hub_id_of_subject(const struct workflow_run *run)
{
    const char *text = context_text(run->context, "base");

    if (run->row->type != EVENT_BASE_MODEL_STATUS || text == NULL) return NULL;
    return find_is_hub_id(text, false) ? text : NULL;
}

enum tally_err workflow_begin(struct workflow_run *run)
{
    const enum event_subject_kind kind = event_type_info(run->row->type)->subject;
    const char *option = event_subject_word(kind);
    const enum tally_err err = remote_is_confined(run->context) ? remote_admit(run) : TALLY_OK;

    if (err != TALLY_OK) return err;
    if (run->row == &workflow_register) return register_subject(run);
    if (base_quarantine_begin(run)) return TALLY_OK;
    const char *id = hub_id_of_subject(run);

    /* This subject only names the receipt, until workflow_make() can ask a node. */
    if (id != NULL && adapter_base_subject(id, run->subject, sizeof run->subject))
        return TALLY_OK;
    return workflow_subject(run->context, option, kind, context_text(run->context, option),
                            run->subject);
}

static enum tally_err begin_event(struct workflow_run *run)
{
    const bool by_root =
        run->row->type == EVENT_ROOT_ROTATED || context_flag(run->context, "as-root");

    run->now_ms = clock_wall_ms();
    run->fields = event_payload(run->row->type);
    if (run->before != NULL && run->before->type == run->row->type &&
        strcmp(run->before->subject, run->subject) == 0) { /* this is a retry */
        run->earlier = event_json_tree(run->before->bytes, run->arena);
        run->now_ms = run->before->claimed_time_ms;
        if (run->earlier == NULL) return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    }
    run->payload = json_object();
    run->event = json_pack("{s:s, s:o, s:O, s:s*}", "subject", run->subject, "claimed_time_ms",
                           out_json_number(run->now_ms), event_payload_name(run->row->type),
                           run->payload, "actor", by_root ? "" : NULL);
    return run->event == NULL ? context_fail(run->context, TALLY_E_NO_MEMORY, NULL) : TALLY_OK;
}

/* Earlier releases miss some pickles. Repeating a registration that one of them has recorded
 * must still succeed. */
static void keep_recorded_flag(struct workflow_run *run)
{
    struct history_event record;
    const struct event *recorded = run->repeated == NULL ? NULL : &run->repeated->event;

    if (!workflow_has(run, "pickle")) return;
    if (recorded == NULL && run->earlier != NULL && !run->before->version_registered.pickle &&
        history_event(run->cluster, &run->before->hash, run->arena, &record, NULL) == TALLY_OK)
        recorded = run->before;
    if (recorded == NULL || recorded->version_registered.pickle) return;
    (void)json_object_del(run->payload, "pickle");
    context_note(run->context,
                 "warning: the existing registration of %s does not say that a file can run "
                 "code (pickle); tell its approvers",
                 run->subject);
}

static enum tally_err make_event(struct workflow_run *run)
{
    const char *id = hub_id_of_subject(run);
    enum tally_err err = id == NULL ? base_quarantine_settle(run)
                                    : find_base(run, id, TALLY_E_INVALID, run->subject);

    if (err == TALLY_OK) err = begin_event(run);
    if (err == TALLY_OK && run->row == &workflow_register) {
        err = authors_take(run);
        if (err == TALLY_OK) err = register_make(run);
        if (err == TALLY_OK) err = once_find(run);
        if (err == TALLY_OK) keep_recorded_flag(run);
        if (err == TALLY_OK) err = untuned_check_values(run);
        if (err == TALLY_OK) err = same_weights_tell(run, NULL);
        return err == TALLY_OK ? workflow_screen_staged(run) : err;
    }
    run->tests_are_files = context_text(run->context, "tests") != NULL;
    if (err == TALLY_OK) err = report_path_take(run);
    if (err == TALLY_OK) err = take_options(run);
    if (err == TALLY_OK && run->row->type == EVENT_RUN_COMPLETED &&
        run->context->remote == NULL && !context_flag(run->context, "dry-run"))
        run_output_save(run);
    if (err == TALLY_OK && run->row->take != NULL) err = run->row->take(run);
    if (err == TALLY_OK && strstr(out_text_in(run->payload, "cause"), "_FAIRNESS") != NULL &&
        run->row->type != EVENT_APPROVAL_REJECTED)
        err =
            find_require_level(run, FEATURE_LEVEL(FEATURE_FAIRNESS_CAUSE), "--cause=fairness");
    if (err == TALLY_OK) err = notes_take(run);
    if (err == TALLY_OK) err = take_artifact(run);
    if (err == TALLY_OK) err = workflow_commit_files(run);
    if (err == TALLY_OK) err = find_incident(run);
    if (err == TALLY_OK) err = find_all(run);
    if (err == TALLY_OK) err = data_sources_recall(run);
    if (err == TALLY_OK) err = once_find(run);
    if (err == TALLY_OK && run->row->type == EVENT_DATASET_REGISTERED && run->repeated == NULL)
        err = data_set_take(run);
    if (err == TALLY_OK && run->row->type == EVENT_EVALUATION_RECORDED && run->repeated == NULL)
        err = find_test_data(run);
    if (err == TALLY_OK && run->row->type == EVENT_EVALUATION_RECORDED && run->repeated == NULL)
        err = ran_again_require(run);
    return err == TALLY_OK ? workflow_screen_staged(run) : err;
}

bool workflow_shares_barrier(const struct workflow *row)
{
    return row->type != EVENT_ERASURE_REQUESTED && row->type != EVENT_ERASURE_EXECUTED;
}

enum tally_err workflow_make(struct workflow_run *run)
{
    if (!workflow_shares_barrier(run->row)) return make_event(run);
    cluster_draft_stop(run->cluster, stop_is_possible(run->row->type));
    cluster_scope_begin(run->cluster);
    const enum tally_err err = make_event(run);

    cluster_scope_end(run->cluster);
    cluster_draft_stop(run->cluster, false);
    return err;
}

enum tally_err workflow_encode(const struct workflow_run *run, size_t signers_count,
                               const struct tally_hash *ledger_id, struct bytes *ret_event,
                               struct tally_diag *diag)
{
    static const struct tally_hash any_ledger = {{1}};
    const struct draft_fill fill = {.ledger_id = ledger_id == NULL ? &any_ledger : ledger_id,
                                    .signers = run->signer,
                                    .signers_count =
                                        run->signer == NULL ? 0 : (uint32_t)signers_count,
                                    .time_ms = run->now_ms,
                                    .omits_job = true};
    json_t *draft = json_deep_copy(run->event);
    const enum tally_err err = draft == NULL
                                   ? TALLY_E_NO_MEMORY
                                   : draft_encode(draft, &fill, run->arena, ret_event, diag);

    json_decref(draft);
    return err;
}

void workflow_end(struct workflow_run *run)
{
    workflow_drop_staged(run);
    remote_end(run);
    json_decref(run->payload);
    json_decref(run->event);
    json_decref(run->earlier);
    json_decref(run->sources);
    tally_manifest_free(&run->manifest);
    if (run->approvals != NULL) run->cluster.calls->free_result(run->approvals);
    if (run->serving != NULL) run->cluster.calls->free_result(run->serving);
}
