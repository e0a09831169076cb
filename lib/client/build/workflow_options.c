/* Derives each command's options from its event's fields. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "client/build/notes.h"
#include "client/build/workflow.h"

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

bool workflow_is_add(const struct event_field *field)
{
    return strcmp(field->name, "mode") == 0;
}

bool workflow_ends(const char *text, const char *ending)
{
    const size_t size = strlen(text), tail = strlen(ending);

    return size >= tail && strcmp(text + size - tail, ending) == 0;
}

/* ---- names of options ---------------------------------------------------------------- */

const char *workflow_option(const char *field, char to[WORKFLOW_OPTION_SIZE])
{
    static const char *const own[][2] = {
        {"key_id", "public-key"},
        {"suite_digest", "tests"},
        {"manifest_root", "root"},
        {"compromised_since", "compromised-since"},
        {"withdrawn", "event"},
        {"from_root", "from"},
        {"to_root", "to"},
        {"mode", "add"},
        {"digest", "file"},
        {"root_keys", "keys"},
        {"root_threshold", "threshold"},
    };
    static const char *const endings[] = {"_digest", "_ms"};
    size_t size = strlen(field);

    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
        if (strcmp(field, own[i][0]) == 0) {
            (void)snprintf(to, WORKFLOW_OPTION_SIZE, "%s", own[i][1]);
            return to;
        }
    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++) {
        const size_t ending = strlen(endings[i]);

        if (size > ending && strcmp(field + size - ending, endings[i]) == 0) size -= ending;
    }
    (void)snprintf(to, WORKFLOW_OPTION_SIZE, "%.*s", (int)size, field);
    for (char *c = to; *c != '\0'; c++)
        if (*c == '_') *c = '-';
    return to;
}

const char *workflow_words(const struct event_message *message, const struct event_field *field,
                           char to[WORKFLOW_WORDS_SIZE])
{
    size_t at = 0;
    const char *word = NULL;

    to[0] = '\0';
    for (size_t n = 0; event_field_value(message, field, n, &word) != NULL; n++) {
        at += (size_t)snprintf(to + at, WORKFLOW_WORDS_SIZE - at, "%s%s", n == 0 ? "" : ", ",
                               word);
        ASSERT(at < WORKFLOW_WORDS_SIZE);
    }
    for (char *c = to; *c != '\0'; c++) *c = *c == '_' ? '-' : (char)tolower((unsigned char)*c);
    return to;
}

/* ---- all options --------------------------------------------------------------------- */

static struct workflow_option option_of(const struct workflow *row,
                                        const struct event_field *field)
{
    const bool is_count = field->form == FORM_NUMBER && !workflow_ends(field->name, "_ms");
    struct workflow_option option = {.required = !field->optional &&
                                                 !workflow_word_in(row->filled, field->name),
                                     .field = field};

    (void)workflow_option(field->name, option.name);
    if (workflow_is_add(field) || field->form == FORM_FLAG) {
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
    if (notes == NULL || n >= NOTES_OPTIONS) return false;
    *ret_option = notes[n];
    return true;
}
