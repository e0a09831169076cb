/* call - One request to the HTTP API: its validated input, and the response that its handler
 * builds. Errors are RFC 9457 problems.
 *
 * A handler returns TALLY_OK after it has set a response, or else an error, which becomes a
 * problem with the text of `diag`. One thread. */
#ifndef API_CALL_H
#define API_CALL_H

#include <tally/err.h>

#include "formats/event/event_types.h"
#include "http_server/message.h"
#include "program/region.h"
#include "server/api/api.h"
#include "server/api/schema.h"
#include "server/api/tokens.h"
#include "wire/http/key_credential.h"

struct json_t;
struct ledger_replay;
struct mirror_reader;

struct call {
    struct api *api;
    const struct route *route;
    struct caller caller;
    struct json_t *parameters; /* of the path and the query, by name */
    struct json_t *body;       /* valid for the route's request schema; or NULL */
    bool has_moment;           /* the parameter `at` or `on` names a time, */
    uint64_t moment_ms;        /* which is this one, in milliseconds since 1970 */
    const struct http_request *request;
    struct arena *arena;   /* lives as long as the call, and has a size limit */
    struct region *region; /* likewise, but without the limit */
    struct tally_diag diag;
    unsigned error_status; /* replaces the usual status of the error in `diag`; or 0 */
    /* For code that is shared with commands. Its reporter keeps the first error in `diag`, and
     * drops notes. */
    struct output output;
    struct http_response response; /* its status is 0 until one is set; or http_park() */
    struct credential key;         /* set by key_callers_admit() */
    struct tally_hash ledger_id;   /* set by writer_require() */
    struct tally_client *client;   /* NULL until call_client(), unless the route `asks_nodes` */
    bool has_erasures;             /* private; see erased.h */

    /* The end of the call releases these. Each is NULL until the named function sets it. */
    const struct tally_status_result *ledger; /* call_ledger() */
    struct mirror_reader *reader;             /* list_open(), or the handler */
    struct ledger_replay *replay;             /* list_open(), or the handler */
    struct json_t *kept;                      /* private; see call_keep() */
    FILE *stream;                             /* private; see call_stream() */
    struct guard *guard;                      /* private; see guard.h */
};

/* Initialises a call, which must not be moved. Call call_end() after an error too. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err call_begin(struct call *call, struct api *api,
                                          const struct caller *caller,
                                          const struct http_request *request);
/* Releases the call, and returns its response, or a problem if `err` is an error. */
struct http_response call_end(struct call *call, enum tally_err err);

/* Moves the call to the heap and gives up its client, so that the handler can pass it to
 * another thread and return TALLY_OK. That thread ends the call with call_answer(). */
struct call *call_defer(struct call *call);
void call_answer(struct call *deferred, enum tally_err err);

/* Sets `client`, which the call keeps until its end. Its reads share a barrier
 * (client/terms.h), and see everything that was acknowledged before the request arrived.
 * Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err call_client(struct call *call);
/* Gives up `client`, if the call has one. */
void call_release_client(struct call *call);
/* Sets `ledger` with a new read. Errors: those of the client. */
TALLY_NODISCARD enum tally_err call_ledger(struct call *call);
/* Returns `value`, which may be NULL, and releases it at the end of the call. */
struct json_t *call_keep(struct call *call, struct json_t *value);

/* These read a parameter or, failing that, a member of the body. */
const char *call_text(const struct call *call, const char *name); /* NULL if it is absent */
uint64_t call_number(const struct call *call, const char *name, uint64_t absent);
bool call_flag(const struct call *call, const char *name);
/* Returns false if the value, which has the type API_HASH, is absent. */
bool call_hash(const struct call *call, const char *name, struct tally_hash *ret_hash);
/* Reads a subject of this kind, which may be abbreviated as on the command line. *ret_subject
 * is in the arena, or NULL if the value is absent. Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err call_subject(struct call *call, const char *name,
                                            enum event_subject_kind kind,
                                            const char **ret_subject);
/* The same for `environment`, whose name is returned without "environment/". */
TALLY_NODISCARD enum tally_err call_environment(struct call *call, const char **ret_name);

/* Sets a response with status 200, and releases `object`. Errors: TALLY_E_NO_MEMORY (`object`
 * is NULL). */
TALLY_NODISCARD enum tally_err call_json(struct call *call, struct json_t *object);
/* The same, unless `err` is an error: then it only releases the object, and returns `err`. */
TALLY_NODISCARD enum tally_err call_result(struct call *call, enum tally_err err,
                                           struct json_t *object);
/* Sets a response with status 200 and a copy of `content`. Returns TALLY_OK. */
enum tally_err call_bytes(struct call *call, const char *type, struct bytes content);
/* Sets a response with status 200, and returns the stream that receives its body. The call
 * closes the stream, and fails if a write has failed. It must not be deferred. */
FILE *call_stream(struct call *call, const char *type);

/* Sets `diag`, and returns `err`. */
enum tally_err call_fail(struct call *call, enum tally_err err, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Likewise for an error that has this status, whatever its usual one is. Returns the error that
 * belongs to the status. No argument may point into `diag`. */
enum tally_err call_refuse(struct call *call, unsigned status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Returns the error for a node's response that cannot be decoded, which is not the caller's
 * fault. */
static inline enum tally_err call_blame_node(enum tally_err err)
{
    return err == TALLY_E_NO_MEMORY ? err : TALLY_E_PROOF;
}
/* Sets a problem with the text of `diag`, and returns TALLY_OK. A `status` of 0 selects the
 * usual one for `err`. `members` (NULL: none) is an object with further members, and is
 * released. */
enum tally_err call_problem(struct call *call, unsigned status, enum tally_err err,
                            struct json_t *members);

/* ---- problems; these functions are thread-safe ----------------------------------------- */

#define PROBLEM_TYPE "application/problem+json"

extern const struct api_schema problem_schema;

/* Returns the usual HTTP status of an error. It is never below 400, even for TALLY_OK. */
unsigned problem_status(enum tally_err err);
/* The same for an error of this call. Nodes that are too old are no fault of the request, so
 * their TALLY_E_LEVEL has status 503. */
unsigned call_status(const struct call *call, enum tally_err err);
/* Returns a problem. `detail` may contain any bytes; "" selects the text of `err`. `members`
 * (NULL: none) is an object with further members, and is released. */
struct http_response problem_response(unsigned status, enum tally_err err, const char *detail,
                                      struct json_t *members);
/* Formats the HTTP server's own refusals; see `refuse` in http_server/server.h. */
struct http_response problem_refuse(void *context, unsigned status, const char *text);

#endif
