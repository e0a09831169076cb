/* The description is generated from the route table and its schemas, so it cannot differ from
 * what the dispatcher enforces. The exception is the options of each command. Their schemas
 * come from its workflow row and only describe, because the workflow checks them. */

#include <ctype.h>
#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/missing.h"
#include "client/workflow/once.h"
#include "output/out.h"
#include "program/allocated.h"
#include "server/api/routes.h"
#include "server/api/write_request.h"

/* ---- commands -------------------------------------------------------------------------- */

enum { COMMAND_IDENTIFIER_SIZE = 2 * WRITE_NAME_SIZE };

/* Writes the command's name in camel case between two words, as in "recordModelCreate", and
 * returns `to`. */
static const char *command_identifier(const char *prefix, const struct workflow *row,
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

static json_t *describe_words(const struct workflow *row, const struct event_field *field)
{
    char words[WORKFLOW_WORDS_SIZE], word[WORKFLOW_WORDS_SIZE];
    const char *rest = workflow_words(event_payload(row->type), field, words);
    json_t *list = json_array();

    while (text_part(&rest, word, sizeof word))
        out_push(list, json_string(word + strspn(word, " ")));
    if (workflow_is_none(row, field, "none") && !workflow_word_in(words, "none"))
        out_push(list, json_string("none"));
    return json_pack("{s:s, s:o}", "type", "string", "enum", list);
}

/* The gateway accepts a string or an integer for each plain option. If `exact` is set, the
 * schema has only the type that suits the option. */
static json_t *describe_value(const struct workflow *row, const struct workflow_option *option,
                              bool exact)
{
    const struct event_field *field = option->field;
    const enum remote_form form = remote_form(row, option);

    if (option->flag) return json_pack("{s:s}", "type", "boolean");
    const bool is_list = field != NULL && event_field_is_list(event_payload(row->type), field);

    if (form != REMOTE_PLAIN) {
        const char *pattern = "^[0-9a-f]{64}$";

        if (form == REMOTE_KEY)
            pattern = "^[0-9a-f,]+$";
        else if (is_list)
            pattern = "^([0-9a-f]{64}(,[0-9a-f]{64})*|none)$";
        else if (field != NULL && workflow_is_none(row, field, "none"))
            pattern = "^([0-9a-f]{64}|none)$";
        return json_pack("{s:s, s:s}", "type", "string", "pattern", pattern);
    }
    if (exact && option->max > 0)
        return json_pack("{s:s, s:s, s:I, s:o*}", "type", "integer", "format", "int64",
                         "minimum", (json_int_t)option->min, "maximum",
                         option->max >= INT64_MAX ? NULL
                                                  : json_integer((json_int_t)option->max));
    if (exact && field != NULL && field->form == FORM_ENUM && !is_list)
        return describe_words(row, field);
    json_t *text = json_pack("{s:s, s:i}", "type", "string", "minLength", 1);

    return exact ? text : json_pack("{s:[o, {s:s}]}", "anyOf", text, "type", "integer");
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
    out_put(schema, "description", json_string(line));
    return schema;
}

/* Adds the schema of a command's options to `components`, and returns a reference. */
static json_t *describe_own_options(const struct workflow *row, bool exact, json_t *components)
{
    json_t *properties = json_object(), *required = json_array();
    char name[WRITE_NAME_SIZE], component[COMMAND_IDENTIFIER_SIZE];
    struct workflow_option option;

    for (size_t n = 0; workflow_option_at(row, n, &option); n++) {
        if (remote_form(row, &option) == REMOTE_REFUSED) continue;
        out_put(properties, option.name, describe_option(row, &option, exact));
        if (missing_is_required_remotely(row, &option))
            out_push(required, json_string(option.name));
    }
    if (once_is_offered(row->type)) {
        option = (struct workflow_option){"once", .flag = true, .text = ONCE_TEXT};
        out_put(properties, option.name, describe_option(row, &option, exact));
    }
    out_put_pack(components,
                 command_identifier("", row, exact ? "Arguments" : "Options", component),
                 "{s:s, s:s, s:s++, s:o, s:o, s:b}", "type", "object", "x-tally-command",
                 write_command_name(row, name), "description", "The options of the command to ",
                 write_command_summary(row), ".", "properties", properties, "required",
                 required, "additionalProperties", 0);
    return schema_reference(component);
}

static json_t *describe_options(json_t *components)
{
    json_t *choices = json_array();
    const struct workflow *row;

    for (size_t n = 0; (row = write_command_at(n)) != NULL; n++)
        out_push(choices, describe_own_options(row, false, components));
    return json_pack("{s:o}", "anyOf", choices);
}

/* The options of any command, in every form that the gateway accepts. */
const struct api_schema options_schema = {
    "Options",
    "The options of the command, which must match the schema with that x-tally-command. No "
    "option names a file.",
    .build = describe_options};

/* Narrows `general`, a request with the members `options` and `artifact`, to one command. Adds
 * the result to `components`, under the command's name followed by `suffix`, and returns a new
 * reference object. */
static json_t *describe_request(const struct workflow *row, const struct api_schema *general,
                                const char *suffix, json_t *components)
{
    char name[COMMAND_IDENTIFIER_SIZE];

    json_decref(schema_describe(general, true, components));
    if (json_object_get(components, command_identifier("", row, suffix, name)) != NULL)
        return schema_reference(name);
    json_t *request = json_deep_copy(json_object_get(components, general->name));
    json_t *properties = json_object_get(request, "properties");
    json_t *options = describe_own_options(row, true, components);
    const json_t *own =
        json_object_get(components, strrchr(out_text_or_null(options, "$ref"), '/') + 1);

    out_put(properties, "options", options);
    const bool registers = event_type_info(row->type)->artifact != NULL;

    if (!registers && !remote_takes_tests(row)) (void)json_object_del(properties, "artifact");
    if (registers && json_object_get(json_object_get(own, "properties"), "hosted") == NULL)
        out_append(request, "required", json_string("artifact"));
    out_putf(request, "description", "A request to %s.", write_command_summary(row));
    out_put(components, name, request);
    return schema_reference(name);
}

/* ---- routes ---------------------------------------------------------------------------- */

static const struct route_error common_errors[] = {
    {400, .text = "The request is malformed or invalid."},
    {401, .text = "The request has no valid credentials."},
    {403, .text = "The caller lacks access, or the Host or Origin header is not accepted."},
    {404, .text = "The path does not exist."},
    {413, .text = "The request is too large."},
    {414, .text = "The URL is too long."},
    {415, .text = "The body has the wrong content type."},
    {431, .text = "The headers are too long."},
    {500, .text = "The server failed, for example because a file cannot be read."},
    {502, .text = "The nodes refused the server, or their response does not verify. "
                  "A submitted event may have been recorded."},
    {503, .text = "The server or the ledger is busy. Send the request again. With `code` 26, "
                  "the nodes are too old for the server, and must be upgraded first."},
    {504, .text = "No node answered in time. Send the same request again."},
};

static json_t *content_of(const char *type, json_t *schema)
{
    return json_pack("{s%:{s:o*}}", type, strcspn(type, ";"), "schema", schema);
}

static json_t *describe_error(const struct route_error *error, json_t *schemas)
{
    json_t *schema = schema_describe(&problem_schema, false, schemas);

    if (error->schema != NULL)
        schema = json_pack("{s:[o, o]}", "allOf", schema,
                           schema_describe(error->schema, false, schemas));
    return json_pack("{s:s, s:o}", "description", error->text, "content",
                     content_of(PROBLEM_TYPE, schema));
}

static json_t *describe_responses(const struct route *route, json_t *schemas)
{
    json_t *content =
        route->response != NULL
            ? content_of("application/json", schema_describe(route->response, false, schemas))
            : content_of(route->response_type, NULL);
    json_t *responses = json_pack("{s:{s:s, s:o}}", "200", "description",
                                  "The request succeeded.", "content", content);
    char status[16];

    for (size_t i = 0; i < COUNT(common_errors); i++) {
        if (common_errors[i].status == 415 && route->request == NULL &&
            route->admit_content == NULL)
            continue;
        (void)snprintf(status, sizeof status, "%u", common_errors[i].status);
        out_put_pack(responses, status, "{s:s+}", "$ref", "#/components/responses/", status);
    }
    for (const struct route_error *error = route->errors; error != NULL && error->status != 0;
         error++) {
        (void)snprintf(status, sizeof status, "%u", error->status);
        out_put(responses, status, describe_error(error, schemas));
    }
    return responses;
}

static json_t *describe_parameters(const struct route *route, json_t *schemas)
{
    json_t *list = route->parameters_count == 0 ? NULL : json_array();

    for (size_t i = 0; i < route->parameters_count; i++) {
        const struct api_field *field = &route->parameters[i];
        json_t *schema = schema_describe_field(field, true, schemas);

        (void)json_object_del(schema, "description");
        out_push_pack(list, "{s:s, s:s, s:s, s:b, s:o}", "name", field->name, "in",
                      i == 0 && strchr(route->path, '{') != NULL ? "path" : "query",
                      "description", field->text, "required", !field->optional, "schema",
                      schema);
    }
    return list;
}

static json_t *describe_route(const struct route *route, json_t *schemas)
{
    json_t *parameters = describe_parameters(route, schemas), *body = NULL;

    if (route->request != NULL)
        body = content_of("application/json", schema_describe(route->request, true, schemas));
    else if (route->admit_content != NULL)
        body = content_of("application/octet-stream",
                          json_pack("{s:s, s:s}", "type", "string", "format", "binary"));
    if (body != NULL) body = json_pack("{s:b, s:o}", "required", true, "content", body);

    return json_pack("{s:s, s:s, s:s, s:s, s:o*, s:o*, s:o*, s:o}", "operationId", route->id,
                     "summary", route->summary, "description", route->text, "x-tally-access",
                     access_name(route->access), "security",
                     route->access == ACCESS_NONE ? json_array() : NULL, "parameters",
                     parameters, "requestBody", body, "responses",
                     describe_responses(route, schemas));
}

/* The errors that are plain problems share one response, which keeps the description small. */
static json_t *describe_command(const struct route *route, const struct workflow *row,
                                const json_t *responses, json_t *schemas)
{
    json_t *request = describe_request(row, route->request, route->per_command.noun, schemas);
    char id[COMMAND_IDENTIFIER_SIZE];

    return json_pack(
        "{s:{s:s, s:s++, s:[s], s:s, s:{s:b, s:o}, s:{s:O, s:O*, s:{s:s}}}}", "post",
        "operationId", command_identifier(route->per_command.verb, row, "", id), "summary",
        route->summary, ": ", write_command_summary(row), "tags", "commands", "x-tally-access",
        access_name(route->access), "requestBody", "required", true, "content",
        content_of("application/json", request), "responses", "200",
        json_object_get(responses, "200"), "422", json_object_get(responses, "422"), "default",
        "$ref", "#/components/responses/Failure");
}

/* Adds a path for each command, which OpenAPI prefers to the path with the parameter. */
static void add_commands(const struct route *route, json_t *paths, json_t *schemas)
{
    json_t *responses = describe_responses(route, schemas);
    const struct workflow *row;
    char name[WRITE_NAME_SIZE], path[2 * WRITE_NAME_SIZE];

    for (size_t n = 0; (row = write_command_at(n)) != NULL; n++) {
        (void)snprintf(path, sizeof path, "%.*s%s", (int)strcspn(route->path, "{"), route->path,
                       write_command_name(row, name));
        out_put(paths, path, describe_command(route, row, responses, schemas));
    }
    json_decref(responses);
}

json_t *openapi_describe(bool read_only)
{
    json_t *paths = json_object(), *schemas = json_object(), *responses = json_object();
    const struct route *route;
    char status[16];

    for (size_t n = 0; (route = route_at(n)) != NULL; n++) {
        const char *method = strcmp(route->method, "GET") == 0   ? "get"
                             : strcmp(route->method, "PUT") == 0 ? "put"
                                                                 : "post";

        if (read_only && route->writes) continue;
        if (json_object_get(paths, route->path) == NULL)
            out_put(paths, route->path, json_object());
        out_put(json_object_get(paths, route->path), method, describe_route(route, schemas));
        if (route->per_command.verb != NULL) add_commands(route, paths, schemas);
    }
    out_put(responses, "Failure",
            describe_error(&(struct route_error){.text = "The request failed."}, schemas));
    for (size_t i = 0; i < COUNT(common_errors); i++) {
        (void)snprintf(status, sizeof status, "%u", common_errors[i].status);
        out_put(responses, status, describe_error(&common_errors[i], schemas));
    }
    return json_pack(
        "{s:s, s:{s:s, s:s, s:s}, s:[{s:s}], s:[{s:[]}, {s:[]}], s:o, "
        "s:{s:{s:{s:s, s:s}, s:{s:s}}, s:o, s:o}}",
        "openapi", "3.1.0", "info", "title", "Tally HTTP API", "version", "1", "description",
        "The API of `tally gateway`. x-tally-access is the access level that a route needs. "
        "Responses may gain members in later releases.",
        "servers", "url", "/", "security", "token", "certificate", "paths", paths, "components",
        "securitySchemes", "token", "type", "http", "scheme", "bearer", "certificate", "type",
        "mutualTLS", "responses", responses, "schemas", schemas);
}

/* The route needs no credentials, so each description is generated only once. */
static enum tally_err get_openapi(struct call *call)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static char *texts[2];
    char **text = &texts[call->api->read_only];

    (void)pthread_mutex_lock(&lock);
    if (*text == NULL)
        *text =
            json_dumps(call_keep(call, openapi_describe(call->api->read_only)), JSON_COMPACT);
    ALLOCATED(*text != NULL);
    (void)pthread_mutex_unlock(&lock);
    return call_bytes(call, "application/json", bytes_of(*text, strlen(*text)));
}

const struct route route_openapi = {
    "GET",
    "/v1/openapi.json",
    "getOpenApi",
    "Get this description",
    "It contains nothing about the ledger.",
    .access = ACCESS_NONE,
    .response_type = "application/json",
    .handle = get_openapi,
};
