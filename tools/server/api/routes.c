/* A request passes these checks in order, and no handler runs unless all of them pass: the
 * path, the method, the caller's access, the parameters, the type and size of the body, and its
 * schema. A route therefore cannot forget one. The checks before the body need only the head
 * and do not block, so the listener also applies them before it reads a body. */
#include "server/api/routes.h"

#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "auditor/report/moment.h"
#include "base/count.h"
#include "base/text/moment.h"
#include "base/text/text.h"
#include "server/api/key_callers.h"
#include "server/api/key_readers.h"
#include "server/api/resources/resource.h"

static const struct route *const routes[] = {
    &route_check,
    &route_ledger,
    &route_status,
    &route_live,
    &route_pending,
    &route_decided,
    &route_diff,
    &route_subject,
    &route_records,
    &route_record,
    &route_decision,
    &route_receipt,
    &route_document,
    &route_document_batch,
    &route_put_document,
    &route_purge,
    &route_upload,
    &route_command,
    &route_draft,
    &route_dry_run,
    &route_batch,
    &route_rpc,
    &route_upload_dry_run,
    &route_command_dry_run,
    &route_draft_dry_run,
    &route_named_draft,
    &route_named_draft_dry_run,
    &route_batch_dry_run,
    &route_warnings,
    &route_signature_requests,
    &route_request_signatures,
    &route_drop_signature_request,
    &route_health,
    &route_openapi,
    &route_impact,
    &route_stops,
    &route_inventory,
    &route_inventory_csv,
    &route_service_periods,
    RESOURCE_ROUTES,
};

const struct route *route_at(size_t n)
{
    return n < COUNT(routes) ? routes[n] : NULL;
}

bool routes_own(const char *path)
{
    return text_begins(path, "/v1/");
}

static bool has_path(const struct route *route, const char *path)
{
    const size_t fixed = strcspn(route->path, "{");

    if (route->path[fixed] == '\0') return strcmp(route->path, path) == 0;
    return strncmp(route->path, path, fixed) == 0 && path[fixed] != '\0' &&
           (route->slashes || strchr(path + fixed, '/') == NULL);
}

/* Returns the n-th route of this server, or NULL after the last one. */
static const struct route *served_at(const struct api *api, size_t n)
{
    if (n < COUNT(routes) || api->console_queries == NULL) return route_at(n);
    const struct route *query = &api->console_queries[n - COUNT(routes)];

    return query->path == NULL ? NULL : query;
}

/* Sets call->route, or else a problem that lists the methods that the path supports. */
static bool find_route(struct call *call)
{
    char methods[32] = "";
    struct text others = text_begin(methods, sizeof methods);
    const struct http_request *request = call->request;
    const char *method = strcmp(request->method, "HEAD") == 0 ? "GET" : request->method;
    const struct route *route;

    for (size_t i = 0; call->route == NULL && (route = served_at(call->api, i)) != NULL; i++) {
        if ((route->writes && call->api->read_only) || !has_path(route, request->path))
            continue;
        if (strcmp(route->method, method) == 0) call->route = route;
        text_put(&others, "%s%s", others.at == 0 ? "" : ", ",
                 strcmp(route->method, "GET") == 0 ? "GET, HEAD" : route->method);
    }
    if (call->route != NULL) return true;
    const enum tally_err err =
        others.at == 0
            ? call_refuse(call, 404,
                          "the API has no such path; /v1/openapi.json lists its paths")
            : call_refuse(call, 405, "this path needs the method %s", methods);

    (void)call_problem(call, 0, err, NULL);
    if (others.at > 0) http_response_header(&call->response, "Allow", methods);
    return false;
}

static enum tally_err take_parameter(struct call *call, const struct api_field *field,
                                     const char *text)
{
    if (json_object_get(call->parameters, field->name) != NULL)
        return call_fail(call, TALLY_E_INVALID, "the parameter '%s' is given twice",
                         field->name);
    return schema_parse_parameter(field, text, call->parameters, &call->diag);
}

/* A URL's query turns a plus sign into a space, so the last space of an invalid time is taken
 * for that sign. */
static const char *time_parameter(const struct call *call, const char *name)
{
    const char *text = call_text(call, name);
    const char *space = text == NULL ? NULL : strrchr(text, ' ');
    uint64_t time_ms = 0;

    if (space == NULL || moment_parse(text, &time_ms)) return text;
    return region_printf(call->region, "%.*s+%s", (int)(space - text), text, space + 1);
}

enum tally_err routes_read_time(struct call *call, const char *name, bool *ret_has,
                                uint64_t *ret_time_ms)
{
    return report_time_read("", name, time_parameter(call, name), ret_has, ret_time_ms,
                            &call->diag);
}

/* Reads `at` and `on`, which mean the same on every route as in a report. */
static enum tally_err take_moment(struct call *call)
{
    return report_moment_read("", time_parameter(call, "at"), call_text(call, "on"),
                              &call->has_moment, &call->moment_ms, &call->diag);
}

/* The parameter of the path, if there is one, comes first in the table. */
static enum tally_err take_parameters(struct call *call)
{
    const struct http_request *request = call->request;
    const struct route *route = call->route;
    const size_t fixed = strcspn(route->path, "{");
    enum tally_err err = route->path[fixed] == '\0'
                             ? TALLY_OK
                             : take_parameter(call, route->parameters, request->path + fixed);

    for (size_t i = 0; i < request->query.count && err == TALLY_OK; i++) {
        const struct http_field *given = &request->query.items[i];
        size_t k = 0;

        while (k < route->parameters_count &&
               strcmp(route->parameters[k].name, given->name) != 0)
            k++;
        if (route->of_console && (k == route->parameters_count || given->value[0] == '\0'))
            continue;
        err = k < route->parameters_count
                  ? take_parameter(call, &route->parameters[k], given->value)
                  : call_fail(call, TALLY_E_INVALID, "%s has no parameter '%.60s'", route->path,
                              given->name);
    }
    for (size_t k = 0; k < route->parameters_count && err == TALLY_OK; k++)
        if (!route->parameters[k].optional &&
            json_object_get(call->parameters, route->parameters[k].name) == NULL)
            err = call_fail(call, TALLY_E_INVALID, "the parameter '%s' is missing",
                            route->parameters[k].name);
    return err == TALLY_OK ? take_moment(call) : err;
}

/* A browser cannot send either type to another origin without asking, and the server never
 * agrees. */
static enum tally_err admit_body(struct call *call, size_t *ret_body_max)
{
    const struct route *route = call->route;
    const char *type = http_header(call->request, "Content-Type");
    const char *wanted =
        route->request != NULL ? "application/json" : "application/octet-stream";

    *ret_body_max = 0;
    if (route->request == NULL && route->admit_content == NULL) return TALLY_OK;
    if (type == NULL || strcspn(type, "; \t") != strlen(wanted) ||
        strncasecmp(type, wanted, strlen(wanted)) != 0)
        return call_refuse(call, 415, "send the body with 'Content-Type: %s'", wanted);
    *ret_body_max = route->request_max == 0 ? ROUTE_BODY_MAX : route->request_max;
    return route->admit_content == NULL ? TALLY_OK : route->admit_content(call, ret_body_max);
}

/* A route that takes keys admits every enrolled one, and limits it by itself. The console's
 * routes know only scopes, and not roles. */
static bool is_by_key(const struct call *call)
{
    return call->route->takes_keys
               ? key_callers_offered(call->api, call->request)
               : !call->route->of_console && call->route->access > ACCESS_NONE &&
                     key_callers_reads(call->api, call->request);
}

static enum tally_err refuse_caller(struct call *call)
{
    return call_refuse(call, caller_refusal_status(&call->caller), "%s", call->caller.refusal);
}

static enum tally_err admit_level(struct call *call)
{
    const struct route *route = call->route;
    const struct caller *caller = &call->caller;

    if (caller->access >= route->access) return TALLY_OK;
    if (caller->may_stop && route->takes_stops) return TALLY_OK; /* the writer decides */
    if (caller->refusal != NULL) return refuse_caller(call);
    if (caller->access == ACCESS_NONE || caller->anonymous)
        return call_refuse(call, 401,
                           "the request has no valid credentials; send 'Authorization: Bearer "
                           "TOKEN' with a current token from 'tally gateway token', or a "
                           "listed client certificate");
    return call_refuse(call, 403, "%s has the access level %s, but %s needs %s", caller->name,
                       access_name(caller->access), route->path, access_name(route->access));
}

/* Returns true and the limit of the body, or false after setting a problem. */
static bool admit(struct call *call, size_t *ret_body_max)
{
    if (!find_route(call)) return false;
    enum tally_err err = is_by_key(call) ? key_callers_admit(call) : admit_level(call);

    if (err == TALLY_OK) err = take_parameters(call);
    if (err == TALLY_OK) err = admit_body(call, ret_body_max);
    if (err == TALLY_OK) return true;
    (void)call_problem(call, 0, err, NULL);
    if (call->route->takes_keys) key_callers_invite(call);
    return false;
}

bool routes_take_stops(const char *path)
{
    for (size_t i = 0; i < COUNT(routes); i++)
        if (routes[i]->takes_stops && strcmp(routes[i]->path, path) == 0) return true;
    return false;
}

bool routes_screen(struct api *api, const struct caller *caller,
                   const struct http_request *head, struct http_response *ret_response)
{
    size_t body_max = 0;
    struct call call;

    const enum tally_err err = call_begin(&call, api, caller, head);
    const bool admitted = err == TALLY_OK && admit(&call, &body_max);
    if (admitted) call.response.status = 100; /* a call without a status has failed */
    *ret_response = call_end(&call, err);
    return !admitted;
}

struct http_response routes_serve(struct api *api, const struct caller *caller,
                                  const struct http_request *request)
{
    size_t body_max = 0;
    struct call call;
    enum tally_err err = call_begin(&call, api, caller, request);

    if (err != TALLY_OK) return call_end(&call, err);
    if (!admit(&call, &body_max)) return call_end(&call, TALLY_OK);
    if (is_by_key(&call)) err = key_readers_confirm(&call);
    if (err == TALLY_OK) err = admit_level(&call);
    if (err != TALLY_OK) return call_end(&call, err);
    if (request->body.size > body_max)
        err = call_fail(&call, TALLY_E_TOO_LARGE,
                        "the body has %zu bytes, but the limit of %s is %zu",
                        request->body.size, call.route->path, body_max);
    if (err == TALLY_OK && call.route->request != NULL)
        err = schema_parse_body(call.route->request, request->body, &call.body, &call.diag);
    if (err == TALLY_OK && call.route->asks_nodes) err = call_client(&call);
    if (err == TALLY_OK) err = call.route->handle(&call);
    /* A caller that may only stop gets its refusal for anything else, even a malformed body. */
    if (err != TALLY_OK && call.caller.access < call.route->access) err = refuse_caller(&call);
    return call_end(&call, err);
}
