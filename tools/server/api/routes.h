/* routes - The route table of the HTTP API, which dispatches and validates requests, enforces
 * access levels and generates the OpenAPI description.
 *
 * To add a route, define a struct route beside its handler, declare it here and list it in
 * routes.c. Thread-safe. */
#ifndef API_ROUTES_H
#define API_ROUTES_H

#include "base/count.h"
#include "server/api/call.h"
#include "server/api/schema.h"

enum { ROUTE_BODY_MAX = 2 * 1024 * 1024 };
/* The bytes of a sidecar's command, which can hold a registration's documents in base64. */
enum { ROUTE_COMMAND_MAX = 32 * 1024 * 1024 };

/* An error that is particular to a route. Those of every route are in openapi.c. */
struct route_error {
    unsigned status;
    const char *text;
    const struct api_schema *schema; /* members beyond those of a problem, or NULL */
};

struct route {
    const char *method;
    const char *path; /* its last segment may be a parameter, as in /v1/records/{index} */
    const char *id;   /* OpenAPI's operationId */
    const char *summary, *text;
    enum access access;
    bool writes;      /* a read-only console does not have it */
    bool takes_keys;  /* an enrolled key gives access; see key_callers.h */
    bool takes_stops; /* a caller that may only stop gets as far as its handler */
    bool dry_run;     /* its handler must neither record nor store anything */
    bool asks_nodes;  /* call->client is set before its handler runs */
    bool slashes;     /* the parameter of its path may contain slashes */
    /* It ignores unknown and empty parameters. Its problems name the cause even with the status
     * 500, because only callers with full access get them, and the pages show them. */
    bool of_console;
    const struct api_field *parameters;
    size_t parameters_count;
    const struct api_schema *request; /* of a JSON body, or NULL */
    /* If the parameter of the path is a command, the description also has an operation for each
     * command. Its id begins with `verb`, and the name of its request ends with `noun`. */
    struct {
        const char *verb, *noun;
    } per_command;
    size_t request_max; /* in bytes; 0 selects ROUTE_BODY_MAX */
    /* For a body of raw bytes: sets its limit, or refuses it. */
    enum tally_err (*admit_content)(struct call *call, size_t *ret_size_max);
    const struct api_schema *response; /* of a JSON response, or NULL */
    const char *response_type;         /* of any other response */
    const struct route_error *errors;  /* ends with status 0; or NULL */
    enum tally_err (*handle)(struct call *call);
};
#define ROUTE_PARAMETERS(array) .parameters = (array), .parameters_count = COUNT(array)
#define ROUTE_ERRORS(...)       .errors = ((const struct route_error[]){__VA_ARGS__, {0}})

/* Define a route that needs full access. The arguments after `handler` are the members from
 * `path` to `text`, and then any others by name. */
#define READ_ROUTE(name, handler, ...)                                                         \
    const struct route name = {"GET", __VA_ARGS__, .access = ACCESS_FULL, .handle = (handler)}
#define WRITE_ROUTE(name, handler, ...)                                                        \
    const struct route name = {"POST", __VA_ARGS__, .access = ACCESS_FULL, .writes = true,     \
                               .handle = (handler)}

extern const struct route route_health, route_openapi, route_ledger, route_status, route_live,
    route_diff, route_pending, route_decided, route_subject, route_records, route_record,
    route_receipt, route_check, route_document, route_put_document, route_purge, route_upload,
    route_command, route_draft, route_dry_run, route_batch, route_upload_dry_run,
    route_command_dry_run, route_draft_dry_run, route_batch_dry_run;
extern const struct route route_named_draft, route_named_draft_dry_run, route_warnings;
extern const struct route route_signature_requests, route_request_signatures,
    route_drop_signature_request;
extern const struct route route_impact, route_stops, route_inventory, route_inventory_csv;
extern const struct route route_service_periods, route_document_batch, route_rpc;
extern const struct route route_decision;

/* Returns true if the route with exactly this path has `takes_stops`. */
bool routes_take_stops(const char *path);

/* Deletes the signature requests that no longer wait, and with them their comments. Errors:
 * TALLY_E_IO, and those of the client. */
TALLY_NODISCARD enum tally_err routes_drop_settled(struct call *call);

/* Reads a parameter that is a time as in a report. Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err routes_read_time(struct call *call, const char *name,
                                                bool *ret_has, uint64_t *ret_time_ms);

/* Returns the n-th route, or NULL after the last one. */
const struct route *route_at(size_t n);

/* Does this path belong to the API, whether or not it has a route? */
bool routes_own(const char *path);
/* Returns true and a problem if the head of a request suffices to refuse it. Does not block. */
bool routes_screen(struct api *api, const struct caller *caller,
                   const struct http_request *head, struct http_response *ret_response);
/* Answers a request: it finds the route, checks the caller's access, validates the parameters
 * and the body, and runs the handler. */
struct http_response routes_serve(struct api *api, const struct caller *caller,
                                  const struct http_request *request);

/* Returns a new OpenAPI 3.1 description of the routes. `read_only` omits those that write. */
struct json_t *openapi_describe(bool read_only);

#endif
