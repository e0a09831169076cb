#include "server/api/openapi.h"

#include <jansson.h>
#include <string.h>

#include "base/alloc.h"
#include "base/count.h"
#include "server/api/call.h"
#include "server/api/routes.h"
#include "server/api/write_schemas.h"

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
    {502, .text = "The nodes refused the server, or their response does not verify."},
    {503, .text = "The server or the ledger is busy. Send the request again."},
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
        (void)json_object_set_new(
            responses, status, json_pack("{s:s+}", "$ref", "#/components/responses/", status));
    }
    for (const struct route_error *error = route->errors; error != NULL && error->status != 0;
         error++) {
        (void)snprintf(status, sizeof status, "%u", error->status);
        (void)json_object_set_new(responses, status, describe_error(error, schemas));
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
        (void)json_array_append_new(
            list, json_pack("{s:s, s:s, s:s, s:b, s:o}", "name", field->name, "in",
                            i == 0 && strchr(route->path, '{') != NULL ? "path" : "query",
                            "description", field->text, "required", !field->optional, "schema",
                            schema));
    }
    return list;
}

static json_t *describe_body(const struct route *route, json_t *schemas)
{
    if (route->request != NULL)
        return json_pack(
            "{s:b, s:o}", "required", true, "content",
            content_of("application/json", schema_describe(route->request, true, schemas)));
    if (route->admit_content == NULL) return NULL;
    return json_pack("{s:b, s:o}", "required", true, "content",
                     content_of("application/octet-stream",
                                json_pack("{s:s, s:s}", "type", "string", "format", "binary")));
}

static json_t *describe_route(const struct route *route, json_t *schemas)
{
    json_t *parameters = describe_parameters(route, schemas),
           *body = describe_body(route, schemas);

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
    json_t *request =
        command_request_describe(row, route->request, route->per_command.noun, schemas);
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
        (void)json_object_set_new(paths, path,
                                  describe_command(route, row, responses, schemas));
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
            (void)json_object_set_new(paths, route->path, json_object());
        (void)json_object_set_new(json_object_get(paths, route->path), method,
                                  describe_route(route, schemas));
        if (route->per_command.verb != NULL) add_commands(route, paths, schemas);
    }
    (void)json_object_set_new(
        responses, "Failure",
        describe_error(&(struct route_error){.text = "The request failed."}, schemas));
    for (size_t i = 0; i < COUNT(common_errors); i++) {
        (void)snprintf(status, sizeof status, "%u", common_errors[i].status);
        (void)json_object_set_new(responses, status,
                                  describe_error(&common_errors[i], schemas));
    }
    return json_pack(
        "{s:s, s:{s:s, s:s, s:s}, s:[{s:[]}, {s:[]}], s:o, s:{s:{s:{s:s, s:s}, s:{s:s}}, s:o, "
        "s:o}}",
        "openapi", "3.1.0", "info", "title", "Tally HTTP API", "version", "1", "description",
        "The API of `tally gateway`. x-tally-access is the access level that a route needs. "
        "Responses may gain members in later releases.",
        "security", "token", "certificate", "paths", paths, "components", "securitySchemes",
        "token", "type", "http", "scheme", "bearer", "certificate", "type", "mutualTLS",
        "responses", responses, "schemas", schemas);
}

/* The route needs no credentials, so each description is generated only once. */
static enum tally_err get_openapi(struct call *call)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static char *texts[2];
    char **text = &texts[call->api->read_only];

    (void)pthread_mutex_lock(&lock);
    if (*text == NULL) {
        json_t *description = openapi_describe(call->api->read_only);

        *text = json_dumps(description, JSON_COMPACT);
        json_decref(description);
        ALLOCATED(*text != NULL);
    }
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
