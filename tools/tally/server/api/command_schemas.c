#include "server/api/command_schemas.h"

#include <ctype.h>
#include <jansson.h>
#include <string.h>

#include "base/text/text.h"

const char *command_identifier(const char *prefix, const struct workflow *row,
                               const char *suffix, char to[COMMAND_IDENTIFIER_SIZE])
{
    struct text text = text_begin(to, COMMAND_IDENTIFIER_SIZE);

    text_put(&text, "%s", prefix);
    for (const char *c = row->name; *c != '\0'; c++)
        if (*c != ' ')
            text_put(&text, "%c",
                     c == row->name || c[-1] == ' ' ? toupper((unsigned char)*c) : *c);
    text_put(&text, "%s", suffix);
    return to;
}

/* ---- options ------------------------------------------------------------------------- */

static json_t *describe_words(const struct workflow *row, const struct event_field *field)
{
    char words[WORKFLOW_WORDS_SIZE], word[WORKFLOW_WORDS_SIZE];
    const char *rest = workflow_words(event_payload(row->type), field, words);
    json_t *list = json_array();

    while (text_part(&rest, word, sizeof word))
        (void)json_array_append_new(list, json_string(word + strspn(word, " ")));
    if (workflow_is_none(row, field, "none") && !workflow_word_in(words, "none"))
        (void)json_array_append_new(list, json_string("none"));
    return json_pack("{s:s, s:o}", "type", "string", "enum", list);
}

/* The gateway accepts a string or an integer for each of these options. If `exact` is set, the
 * schema has only the type that suits the option. */
static json_t *describe_plain(const struct workflow *row, const struct workflow_option *option,
                              bool exact)
{
    const struct event_field *field = option->field;

    if (exact && option->max > 0)
        return json_pack("{s:s, s:s, s:I, s:o*}", "type", "integer", "format", "int64",
                         "minimum", (json_int_t)option->min, "maximum",
                         option->max >= INT64_MAX ? NULL
                                                  : json_integer((json_int_t)option->max));
    if (exact && field != NULL && field->form == FORM_ENUM &&
        !event_field_is_list(event_payload(row->type), field))
        return describe_words(row, field);
    json_t *text = json_pack("{s:s, s:i}", "type", "string", "minLength", 1);

    return exact ? text : json_pack("{s:[o, {s:s}]}", "anyOf", text, "type", "integer");
}

static json_t *describe_value(const struct workflow *row, const struct workflow_option *option,
                              bool exact)
{
    const struct event_field *field = option->field;
    const enum remote_form form = remote_form(row, option);

    if (option->flag) return json_pack("{s:s}", "type", "boolean");
    if (form == REMOTE_PLAIN) return describe_plain(row, option, exact);
    const char *pattern = "^[0-9a-f]{64}$";

    if (form == REMOTE_KEY)
        pattern = "^[0-9a-f,]+$";
    else if (field != NULL && event_field_is_list(event_payload(row->type), field))
        pattern = "^([0-9a-f]{64}(,[0-9a-f]{64})*|none)$";
    else if (field != NULL && workflow_is_none(row, field, "none"))
        pattern = "^([0-9a-f]{64}|none)$";
    return json_pack("{s:s, s:s}", "type", "string", "pattern", pattern);
}

static json_t *describe_option(const struct workflow *row, const struct workflow_option *option,
                               bool exact)
{
    const struct event_field *field = option->field;
    const enum remote_form form = remote_form(row, option);
    const char *what = field != NULL ? field->text : option->text;
    char line[2 * WORKFLOW_WORDS_SIZE], words[WORKFLOW_WORDS_SIZE];
    struct text text = text_begin(line, sizeof line);
    json_t *schema = describe_value(row, option, exact);

    text_put(&text, "%s: %s.", option->name, what == NULL ? "the subject of the event" : what);
    if (field != NULL && field->form == FORM_ENUM && json_object_get(schema, "enum") == NULL)
        text_put(&text, " Values: %s.", workflow_words(event_payload(row->type), field, words));
    if (field != NULL && event_field_is_list(event_payload(row->type), field))
        text_put(&text, " Separate several values with commas.");
    if (form == REMOTE_DOCUMENT) text_put(&text, " Give the SHA-256 of an uploaded document.");
    if (form == REMOTE_REPORT) text_put(&text, " The gateway reads it if it was uploaded.");
    (void)json_object_set_new(schema, "description", json_string(line));
    return schema;
}

/* Adds the schema of a command's options to `components`, and returns a reference. */
static json_t *describe_command(const struct workflow *row, bool exact, json_t *components)
{
    json_t *properties = json_object(), *required = json_array();
    char name[WRITE_NAME_SIZE], component[COMMAND_IDENTIFIER_SIZE];
    struct workflow_option option;

    for (size_t n = 0; workflow_option_at(row, n, &option); n++) {
        if (remote_form(row, &option) == REMOTE_REFUSED) continue;
        (void)json_object_set_new(properties, option.name,
                                  describe_option(row, &option, exact));
        if (option.required) (void)json_array_append_new(required, json_string(option.name));
    }
    (void)json_object_set_new(
        components, command_identifier("", row, exact ? "Arguments" : "Options", component),
        json_pack("{s:s, s:s, s:s++, s:o, s:o, s:b}", "type", "object", "x-tally-command",
                  write_command_name(row, name), "description",
                  "The options of the command to ", write_command_summary(row), ".",
                  "properties", properties, "required", required, "additionalProperties", 0));
    return schema_reference(component);
}

static json_t *describe_options(json_t *components)
{
    json_t *choices = json_array();
    const struct workflow *row;

    for (size_t n = 0; (row = write_command_at(n)) != NULL; n++)
        (void)json_array_append_new(choices, describe_command(row, false, components));
    return json_pack("{s:o}", "anyOf", choices);
}

const struct api_schema options_schema = {
    "Options",
    "The options of the command, which must match the schema with that x-tally-command. No "
    "option names a file.",
    .build = describe_options};

/* ---- requests ------------------------------------------------------------------------ */

static json_t *narrow(const struct workflow *row, json_t *request, json_t *components)
{
    json_t *properties = json_object_get(request, "properties");
    json_t *options = describe_command(row, true, components);
    const json_t *own = json_object_get(
        components, strrchr(json_string_value(json_object_get(options, "$ref")), '/') + 1);

    (void)json_object_set_new(properties, "options", options);
    if (event_type_info(row->type)->artifact == NULL)
        (void)json_object_del(properties, "artifact");
    else if (json_object_get(json_object_get(own, "properties"), "hosted") == NULL)
        (void)json_array_append_new(json_object_get(request, "required"),
                                    json_string("artifact"));
    (void)json_object_set_new(request, "description",
                              json_sprintf("A request to %s.", write_command_summary(row)));
    return request;
}

json_t *command_request_describe(const struct workflow *row, const struct api_schema *general,
                                 const char *suffix, json_t *components)
{
    char name[COMMAND_IDENTIFIER_SIZE];

    json_decref(schema_describe(general, true, components));
    if (json_object_get(components, command_identifier("", row, suffix, name)) == NULL)
        (void)json_object_set_new(
            components, name,
            narrow(row, json_deep_copy(json_object_get(components, general->name)),
                   components));
    return schema_reference(name);
}
