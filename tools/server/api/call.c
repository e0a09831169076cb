/* A call fails closed: unless its handler returns TALLY_OK and has set a response, the caller
 * gets a problem, whatever was written before. problem_status() is the only mapping from errors
 * to statuses. A status below 500 blames the request, so an unknown error has status 502.
 *
 * Under /v1, the detail of status 500 is only logged, because it can name server files. */
#include "server/api/call.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/log/mirror/mirror.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/text/inert.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/terms.h"
#include "client/workflow/workflow.h"
#include "program/allocated.h"
#include "program/region.h"
#include "server/api/guard.h"
#include "server/api/routes.h"
#include "server/api/schemas.h"

/* ---- problems -------------------------------------------------------------------------- */

static const struct status_row {
    unsigned status;
    enum tally_err err; /* of a refusal that has only this status */
    const char *title;
} statuses[] = {
    {400, TALLY_E_MALFORMED, "Bad Request"},
    {401, TALLY_E_ACCESS, "Unauthorized"},
    {403, TALLY_E_ACCESS, "Forbidden"},
    {404, TALLY_E_NOT_FOUND, "Not Found"},
    {405, TALLY_E_INVALID, "Method Not Allowed"},
    {408, TALLY_E_TIMEOUT, "Request Timeout"},
    {409, TALLY_E_CONFLICT, "Conflict"},
    {410, TALLY_E_NOT_FOUND, "Gone"},
    {411, TALLY_E_MALFORMED, "Length Required"},
    {413, TALLY_E_TOO_LARGE, "Content Too Large"},
    {414, TALLY_E_TOO_LARGE, "URI Too Long"},
    {415, TALLY_E_INVALID, "Unsupported Media Type"},
    {422, TALLY_E_DENIED, "Unprocessable Content"},
    {429, TALLY_E_BUSY, "Too Many Requests"},
    {431, TALLY_E_TOO_LARGE, "Request Header Fields Too Large"},
    {500, TALLY_E_IO, "Internal Server Error"},
    {502, TALLY_E_PROOF, "Bad Gateway"},
    {503, TALLY_E_BUSY, "Service Unavailable"},
    {504, TALLY_E_TIMEOUT, "Gateway Timeout"},
    {507, TALLY_E_IO, "Insufficient Storage"},
};

static struct status_row status_row(unsigned status)
{
    for (size_t i = 0; i < COUNT(statuses); i++)
        if (statuses[i].status == status) return statuses[i];
    return (struct status_row){status, TALLY_E_INVALID, "Error"};
}

unsigned problem_status(enum tally_err err)
{
    switch (err) {
    case TALLY_E_INVALID:
    case TALLY_E_MALFORMED:
    case TALLY_E_SIGNATURE:
    case TALLY_E_MISMATCH:
    case TALLY_E_UNKNOWN_KEY:
    case TALLY_E_WRONG_LEDGER:
    case TALLY_E_SIGNERS:
    case TALLY_E_LEVEL:
        return 400;
    case TALLY_E_NOT_FOUND:
        return 404;
    case TALLY_E_CONFLICT:
        return 409;
    case TALLY_E_TOO_LARGE:
        return 413;
    case TALLY_E_DENIED:
    case TALLY_E_NOT_APPROVED:
    case TALLY_E_REVOKED:
    case TALLY_E_BLOCKED:
    case TALLY_E_ABSENT:
    case TALLY_E_WITHDRAWN:
    case TALLY_E_FAILED:
    case TALLY_E_IN_DOUBT:
    case TALLY_E_WARNING:
        return 422;
    case TALLY_OK:
    case TALLY_E_IO:
    case TALLY_E_NO_MEMORY:
    case TALLY_E_CORRUPT:
    case TALLY_E_FAULT:
        return 500;
    case TALLY_E_BUSY:
    case TALLY_E_NOT_LEADER:
    case TALLY_E_QUORUM:
        return 503;
    case TALLY_E_TIMEOUT:
        return 504;
    default: /* the nodes refused the gateway, or their response does not verify */
        return 502;
    }
}

unsigned call_status(const struct call *call, enum tally_err err)
{
    const bool is_too_old =
        err == TALLY_E_LEVEL && call->client != nullptr && client_met_too_old(call->client);

    return is_too_old ? 503 : problem_status(err);
}

/* Returns a response with `object` as its body, and releases the object. */
static struct http_response json_response(unsigned status, json_t *object)
{
    char *text = json_dumps(object, JSON_COMPACT);

    json_decref(object);
    ALLOCATED(text != NULL);
    const size_t size = strlen(text);
    text[size] = '\n';
    return (struct http_response){.status = status,
                                  .type = status < 400 ? "application/json" : PROBLEM_TYPE,
                                  .body = text,
                                  .size = size + 1};
}

struct http_response problem_response(unsigned status, enum tally_err err, const char *detail,
                                      json_t *members)
{
    char text[1024];

    (void)snprintf(text, sizeof text, "%s", detail[0] == '\0' ? tally_err_text(err) : detail);
    (void)inert_copy(bytes_of(text, strlen(text)), false, text);
    json_t *problem = json_pack("{s:s, s:s, s:i, s:s, s:s, s:i}", "type", "about:blank",
                                "title", status_row(status).title, "status", (int)status,
                                "detail", text, "error", tally_err_name(err), "code", (int)err);
    (void)json_object_update_missing(problem, members);
    json_decref(members);
    struct http_response response = json_response(status, problem);
    if (status == 401)
        http_response_header(&response, "WWW-Authenticate", "Bearer realm=\"tally\"");
    if (status == 503 && err != TALLY_E_LEVEL)
        http_response_header(&response, "Retry-After", "1");
    return response;
}

struct http_response problem_refuse(void *context, unsigned status, const char *text)
{
    (void)context;
    return problem_response(status, status_row(status).err, text, NULL);
}

SHARED_SCHEMA(problem_schema, "Problem", "An error, in the format of RFC 9457.",
              TEXT("type",
                   "This is always about:blank. Programs distinguish problems by `error`."),
              TEXT("title", "The reason phrase of the HTTP status."),
              NUMBER("status", "The HTTP status.", .min = 400, .max = 599),
              TEXT("detail", "The cause, for people. Its wording may change."),
              TEXT("error", "The name of Tally's error code.", .example = "E_NOT_FOUND"),
              NUMBER("code", "The number of that code, which is the exit status of `tally`."),
              TEXT("remedy", "What to do, unless `detail` says it.", MAYBE),
              LIST("failed_rules", &rule_schema, "The rules that denied an event.", MAYBE),
              TEXT("notes", "A command's notes and warnings for people.", MAYBE, .list = true));

/* ---- call ------------------------------------------------------------------------------ */

enum { ARENA_SIZE_MAX = 64 * 1024 * 1024 };

/* A message about an option begins with "--", but a caller has sent a parameter. */
static void keep_error(void *context, enum tally_err err, const char *text)
{
    struct call *call = context;

    if (err == TALLY_OK || call->diag.text[0] != '\0') return;
    tally_diag_set(&call->diag, "%s", text_begins(text, "--") ? text + 2 : text);
}

enum tally_err call_begin(struct call *call, struct api *api, const struct caller *caller,
                          const struct http_request *request)
{
    *call = (struct call){.api = api,
                          .caller = *caller,
                          .request = request,
                          .region = region_open(),
                          .parameters = json_object(),
                          .kept = json_array(),
                          .output = {.out = api->output->err,
                                     .err = api->output->err,
                                     .command = "gateway",
                                     .reporter = {.say = keep_error, .context = call}}};
    return arena_open(ARENA_SIZE_MAX, &call->arena);
}

/* Returns false if a write to the call's stream has failed. */
static bool close_stream(struct call *call)
{
    if (call->stream == NULL) return true;
    const bool complete = ferror(call->stream) == 0, closed = fclose(call->stream) == 0;

    call->stream = NULL;
    return complete && closed;
}

struct http_response call_end(struct call *call, enum tally_err err)
{
    if (!close_stream(call) && err == TALLY_OK) err = TALLY_E_NO_MEMORY;
    /* A handler that set no response has failed too: nothing may look like a success. */
    if (err != TALLY_OK || (call->response.status == 0 && call->response.park_ms == 0))
        (void)call_problem(call, 0, err, NULL);
    call_release_client(call);
    guard_close(call->guard);
    if (call->ledger != NULL) cluster_calls->free_result(call->ledger);
    replay_close(call->replay);
    mirror_reader_close(call->reader);
    json_decref(call->kept);
    json_decref(call->parameters);
    json_decref(call->body);
    region_close(call->region);
    arena_close(call->arena);
    return call->response;
}

struct call *call_defer(struct call *call)
{
    struct call *deferred = alloc_or_stop(sizeof *deferred);

    ASSERT(call->stream == NULL); /* it would write to the call's old address */
    call_release_client(call);
    *deferred = *call;
    deferred->output.reporter.context = deferred;
    *call = (struct call){.api = call->api, .response.status = 202}; /* which is discarded */
    http_defer(deferred->request);
    return deferred;
}

void call_answer(struct call *deferred, enum tally_err err)
{
    http_answer(deferred->request, call_end(deferred, err));
    free(deferred);
}

enum tally_err call_client(struct call *call)
{
    if (call->client != NULL) return TALLY_OK;
    if (api_take_client(call->api, &call->client, &call->diag) != TALLY_OK) return TALLY_E_IO;
    client_scope_begin(call->client);
    return TALLY_OK;
}

void call_release_client(struct call *call)
{
    if (call->client == NULL) return;
    client_scope_end(call->client);
    api_return_client(call->api, call->client);
    call->client = NULL;
}

enum tally_err call_ledger(struct call *call)
{
    const enum tally_err err = call_client(call);

    if (call->ledger != NULL) cluster_calls->free_result(call->ledger);
    call->ledger = NULL;
    return err == TALLY_OK ? cluster_calls->status(call->client, &call->ledger, &call->diag)
                           : err;
}

json_t *call_keep(struct call *call, json_t *value)
{
    (void)json_array_append_new(call->kept, value);
    return value;
}

/* ---- input ----------------------------------------------------------------------------- */

static const json_t *value_of(const struct call *call, const char *name)
{
    const json_t *value = json_object_get(call->parameters, name);

    return value != NULL ? value : json_object_get(call->body, name);
}

const char *call_text(const struct call *call, const char *name)
{
    return json_string_value(value_of(call, name));
}

uint64_t call_number(const struct call *call, const char *name, uint64_t absent)
{
    const json_t *value = value_of(call, name);

    return value == NULL ? absent : (uint64_t)json_integer_value(value);
}

bool call_flag(const struct call *call, const char *name)
{
    return json_is_true(value_of(call, name));
}

bool call_hash(const struct call *call, const char *name, struct tally_hash *ret_hash)
{
    const bool valid = out_hash_in(call->parameters, name, ret_hash) ||
                       out_hash_in(call->body, name, ret_hash);

    ASSERT(valid || call_text(call, name) == NULL);
    return valid;
}

enum tally_err call_subject(struct call *call, const char *name, enum event_subject_kind kind,
                            const char **ret_subject)
{
    const char *text = call_text(call, name);

    *ret_subject = NULL;
    if (text == NULL) return TALLY_OK;
    char *subject = arena_alloc(call->arena, LIMIT_SUBJECT_SIZE + 1);
    if (subject == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err =
        workflow_subject(&call->output.reporter, name, kind, text, subject);
    if (err == TALLY_OK) *ret_subject = subject;
    return err;
}

enum tally_err call_environment(struct call *call, const char **ret_name)
{
    const enum tally_err err = call_subject(call, "environment", SUBJECT_ENVIRONMENT, ret_name);

    if (*ret_name != NULL) *ret_name += strlen("environment/");
    return err;
}

/* ---- output ---------------------------------------------------------------------------- */

static enum tally_err set_response(struct call *call, struct http_response response)
{
    (void)close_stream(call);
    http_response_free(&call->response);
    call->response = response;
    return TALLY_OK;
}

enum tally_err call_json(struct call *call, json_t *object)
{
    return object == NULL ? TALLY_E_NO_MEMORY : set_response(call, json_response(200, object));
}

enum tally_err call_result(struct call *call, enum tally_err err, json_t *object)
{
    if (err == TALLY_OK) return call_json(call, object);
    json_decref(object);
    return err;
}

enum tally_err call_bytes(struct call *call, const char *type, struct bytes content)
{
    return set_response(call, http_response_copy(200, type, content));
}

FILE *call_stream(struct call *call, const char *type)
{
    (void)set_response(call, (struct http_response){.status = 200, .type = type});
    call->stream = open_memstream(&call->response.body, &call->response.size);
    ALLOCATED(call->stream != NULL);
    return call->stream;
}

enum tally_err call_fail(struct call *call, enum tally_err err, const char *format, ...)
{
    char text[sizeof call->diag.text];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    return fail(&call->diag, err, "%s", text);
}

enum tally_err call_refuse(struct call *call, unsigned status, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(call->diag.text, sizeof call->diag.text, format, arguments);
    va_end(arguments);
    call->error_status = status;
    return status_row(status).err;
}

enum tally_err call_problem(struct call *call, unsigned status, enum tally_err err,
                            json_t *members)
{
    if (status == 0)
        status = call->error_status != 0 ? call->error_status : call_status(call, err);
    if (status == 500 || status == 502)
        output_note(call->api->output, "a request of %s failed with %s: %s", call->caller.name,
                    tally_err_name(err), call->diag.text);
    const bool hidden = status == 500 && err != TALLY_E_FAULT &&
                        (call->route == NULL || !call->route->of_console);
    const char *detail = hidden ? "the server failed; its log has the cause" : call->diag.text;

    if (!hidden && json_is_string(json_object_get(members, "detail"))) /* too long for a diag */
        detail = json_string_value(json_object_get(members, "detail"));
    return set_response(call, problem_response(status, err, detail, members));
}
