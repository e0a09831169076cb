#include "server/api/response.h"

#include <jansson.h>
#include <string.h>

#include "base/alloc.h"
#include "base/text/inert.h"
#include "server/api/read_schemas.h"

static const struct {
    unsigned status;
    enum tally_err err;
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

static const char *problem_title(unsigned status)
{
    for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++)
        if (statuses[i].status == status) return statuses[i].title;
    return "Error";
}

static enum tally_err problem_error(unsigned status)
{
    for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++)
        if (statuses[i].status == status) return statuses[i].err;
    return TALLY_E_INVALID;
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

struct http_response json_response(unsigned status, json_t *object)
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
                                "title", problem_title(status), "status", (int)status, "detail",
                                text, "error", tally_err_name(err), "code", (int)err);
    (void)json_object_update_missing(problem, members);
    json_decref(members);
    struct http_response response = json_response(status, problem);
    if (status == 401)
        http_response_header(&response, "WWW-Authenticate", "Bearer realm=\"tally\"");
    if (status == 503) http_response_header(&response, "Retry-After", "1");
    return response;
}

struct http_response problem_refuse(void *context, unsigned status, const char *text)
{
    (void)context;
    return problem_response(status, problem_error(status), text, NULL);
}

static const struct api_field fields[] = {
    {"type", API_TEXT,
     .text = "This is always about:blank. Programs distinguish problems by `error`."},
    {"title", API_TEXT, .text = "The reason phrase of the HTTP status."},
    {"status", API_NUMBER, .text = "The HTTP status.", .min = 400, .max = 599},
    {"detail", API_TEXT, .text = "The cause, for people. Its wording may change."},
    {"error", API_TEXT, .text = "The name of Tally's error code.", .example = "E_NOT_FOUND"},
    {"code", API_NUMBER,
     .text = "The number of that code, which is the exit status of `tally`."},
    {"remedy", API_TEXT, .text = "What to do, unless `detail` says it.", .optional = true},
    {"failed_rules", API_OBJECT, .text = "The rules that denied an event.", .optional = true,
     .list = true, .schema = &rule_schema},
    {"notes", API_TEXT, .text = "A command's notes and warnings for people.", .optional = true,
     .list = true},
};
const struct api_schema problem_schema = {"Problem", "An error, in the format of RFC 9457.",
                                          API_FIELDS(fields)};
