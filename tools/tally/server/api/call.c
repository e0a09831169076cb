#include "server/api/call.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "client/build/workflow.h"
#include "server/api/response.h"

enum { ARENA_SIZE_MAX = 64 * 1024 * 1024 };

/* A message about an option begins with "--", but a caller has sent a parameter. */
static void keep_error(void *context, enum tally_err err, const char *text)
{
    struct call *call = context;

    if (err == TALLY_OK || call->diag.text[0] != '\0') return;
    tally_diag_set(&call->diag, "%s", strncmp(text, "--", 2) == 0 ? text + 2 : text);
}

void call_begin(struct call *call, struct api *api, const struct caller *caller,
                const struct http_request *request)
{
    *call = (struct call){.api = api,
                          .caller = *caller,
                          .request = request,
                          .parameters = json_object(),
                          .output = {.out = api->output->err,
                                     .err = api->output->err,
                                     .command = "gateway",
                                     .reporter = {.say = keep_error, .context = call}}};
    ALLOCATED(arena_open(ARENA_SIZE_MAX, &call->arena) == TALLY_OK);
}

struct http_response call_end(struct call *call, enum tally_err err)
{
    /* A handler that set no response has failed too: nothing may look like a success. */
    if (err != TALLY_OK || (call->response.status == 0 && call->response.park_ms == 0))
        (void)call_problem(call, 0, err, NULL);
    api_return_client(call->api, call->client);
    json_decref(call->parameters);
    json_decref(call->body);
    arena_close(call->arena);
    return call->response;
}

struct call *call_defer(struct call *call)
{
    struct call *deferred = alloc_or_stop(sizeof *deferred);

    api_return_client(call->api, call->client);
    *deferred = *call;
    deferred->client = NULL;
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

enum tally_err call_client(struct call *call, struct tally_client **ret_client)
{
    if (call->client == NULL &&
        api_take_client(call->api, &call->client, &call->diag) != TALLY_OK)
        return TALLY_E_IO;
    *ret_client = call->client;
    return TALLY_OK;
}

/* ---- input ---- */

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
    const char *text = call_text(call, name);

    if (text == NULL) return false;
    const bool valid = bytes_unhex(text, strlen(text), ret_hash->bytes, TALLY_HASH_BYTES);
    ASSERT(valid);
    return true;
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

/* ---- output ---- */

static enum tally_err set_response(struct call *call, struct http_response response)
{
    http_response_free(&call->response);
    call->response = response;
    return TALLY_OK;
}

enum tally_err call_json(struct call *call, json_t *object)
{
    return object == NULL ? TALLY_E_NO_MEMORY : set_response(call, json_response(200, object));
}

enum tally_err call_bytes(struct call *call, const char *type, struct bytes content)
{
    return set_response(call, http_response_copy(200, type, content));
}

enum tally_err call_fail(struct call *call, enum tally_err err, const char *format, ...)
{
    char text[sizeof call->diag.text];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    tally_diag_set(&call->diag, "%s", text);
    return err;
}

enum tally_err call_problem(struct call *call, unsigned status, enum tally_err err,
                            json_t *members)
{
    if (status == 0)
        status = call->error_status != 0 ? call->error_status : problem_status(err);
    if (status == 500 || status == 502)
        output_note(call->api->output, "a request of %s failed with %s: %s", call->caller.name,
                    tally_err_name(err), call->diag.text);
    /* These messages name the server's files. */
    const char *detail =
        status == 500 ? "the server failed; its log has the cause" : call->diag.text;
    return set_response(call, problem_response(status, err, detail, members));
}
