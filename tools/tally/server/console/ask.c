#include "server/console/ask.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/limits.h"
#include "base/os/disk.h"
#include "base/text/decimal.h"
#include "base/text/inert.h"
#include "client/build/workflow.h"
#include "cluster/cluster_view.h"
#include "explain/explain.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"
#include "server/api/api_mirror.h"
#include "server/api/reads.h"
#include "server/api/schema.h"
#include "server/console/models.h"
#include "server/console/summaries.h"
#include "status/answer.h"

enum {
    PARAMETERS_MAX = 4,
    LOG_RECORDS_MAX = 500,
    RECORD_ARENA_SIZE = 32 * 1024 * 1024,
    NODES_WAIT_MS = 2000,
    PROVE_WAIT_MS = 4000,
};

static const char type_text[] = "text/plain", type_json[] = "application/json";

/* Returns the value of a query parameter, or "" if it is absent. */
static const char *parameter(const struct call *call, const char *name)
{
    const char *value = http_query(call->request, name);

    return value == NULL ? "" : value;
}

/* Responds with what `write` prints. */
static enum tally_err print(struct call *call, const char *type,
                            enum tally_err (*write)(struct call *call,
                                                    struct tally_client *client, FILE *out))
{
    struct http_response response = {.status = 200, .type = type};
    struct tally_client *client = NULL;
    FILE *out = open_memstream(&response.body, &response.size);

    if (out == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = call_client(call, &client);

    if (err == TALLY_OK) err = write(call, client, out);
    if (fclose(out) != 0 && err == TALLY_OK) err = TALLY_E_NO_MEMORY;
    call->response = response;
    return err;
}

/* ---- the state ----------------------------------------------------------------------- */

static enum tally_err answer_status(struct call *call)
{
    return reads_status(call, false);
}

static enum tally_err answer_strict_status(struct call *call)
{
    return reads_status(call, true);
}

static enum tally_err answer_pending(struct call *call)
{
    return reads_pending(call, true, NULL, NULL);
}

static enum tally_err answer_review(struct call *call)
{
    const char *environment = call_text(call, "environment");

    return reads_pending(call, false, workflow_bare_name(SUBJECT_ENVIRONMENT, environment),
                         call->api->documents);
}

static enum tally_err answer_subject(struct call *call)
{
    const char *subject = call_text(call, "subject");

    return subject != NULL ? reads_subject(call, subject)
                           : call_fail(call, TALLY_E_INVALID,
                                       "the request names no subject; add subject=S");
}

/* A no also has the status 200. */
static enum tally_err answer_check(struct call *call)
{
    static const struct tally_manifest no_files;
    const struct answer_extras extras = {.files = &no_files, .base_files = &no_files};
    struct tally_gate_result *result = NULL;
    enum tally_err err = reads_check(call, &result);

    if (err == TALLY_OK) err = call_json(call, answer_json(result, &extras));
    tally_gate_result_free(result);
    return err;
}

static enum tally_err answer_nodes(struct call *call)
{
    struct cluster_view *view = arena_alloc(call->arena, sizeof *view);
    enum tally_err err =
        view == NULL ? TALLY_E_NO_MEMORY
                     : cluster_view_read(&call->api->settings.cluster, NODES_WAIT_MS, view);

    if (err != TALLY_OK) return err;
    err = nodes_first(&view->nodes) != NULL
              ? call_json(call, cluster_view_json(view))
              : call_fail(call, view->health.err, "%s", health_failed(&view->nodes)->diag.text);
    cluster_view_free(view);
    return err;
}

static enum tally_err answer_names(struct call *call)
{
    struct tally_client *client = NULL;
    json_t *names = NULL;
    enum tally_err err = call_client(call, &client);

    if (err == TALLY_OK)
        err = summaries_names(client, call->api->settings.documents, &names, &call->diag);
    return err == TALLY_OK ? call_json(call, names) : err;
}

static enum tally_err answer_inbox(struct call *call)
{
    struct tally_client *client = NULL;
    json_t *inbox = NULL;
    enum tally_err err = call_client(call, &client);

    if (err == TALLY_OK)
        err = summaries_inbox(client, parameter(call, "principal"), &inbox, &call->diag);
    return err == TALLY_OK ? call_json(call, inbox) : err;
}

static enum tally_err answer_deadlines(struct call *call)
{
    struct tally_client *client = NULL;
    json_t *deadlines = NULL;
    enum tally_err err = call_client(call, &client);

    if (err == TALLY_OK) err = summaries_deadlines(client, &deadlines, &call->diag);
    return err == TALLY_OK ? call_json(call, deadlines) : err;
}

/* Returns {ledger, records, documents, feature_level}. It must be fast, because every list
 * starts with this request. */
static enum tally_err answer_ledger(struct call *call)
{
    const struct tally_status_result *result = NULL;
    struct tally_client *client = NULL;
    enum tally_err err = call_client(call, &client);

    if (err == TALLY_OK) err = cluster_calls->status(client, &result, &call->diag);
    if (err != TALLY_OK) return err;
    err = call_json(call, json_pack("{s:s, s:I, s:b, s:i}", "ledger", result->ledger, "records",
                                    (json_int_t)result->records, "documents",
                                    call->api->settings.documents != NULL, "feature_level",
                                    (int)result->feature_level));
    cluster_calls->free_result(result);
    return err;
}

/* ---- records ------------------------------------------------------------------------- */

static enum tally_err answer_record(struct call *call)
{
    if (json_object_size(call->parameters) == 1) return reads_record(call);
    return call_fail(call, TALLY_E_INVALID, "give exactly one of 'index' and 'event'");
}

static enum tally_err write_records(struct call *call, const struct tally_bytes *records,
                                    size_t count, FILE *out)
{
    struct arena *arena = NULL;
    enum tally_err err = arena_open(RECORD_ARENA_SIZE, &arena);

    for (size_t i = 0; i < count && err == TALLY_OK; i++) {
        struct bytes json = {0};

        arena_reset(arena, RECORD_ARENA_SIZE);
        err = record_json_encode(bytes_of(records[i].data, records[i].size), false, rule_name,
                                 arena, &json, &call->diag);
        if (err == TALLY_OK) (void)fprintf(out, "%.*s\n", (int)json.size, json.data);
    }
    arena_close(arena);
    return err;
}

/* Writes one record on each line. Only the last list has fewer than LOG_RECORDS_MAX. */
static enum tally_err write_log(struct call *call, struct tally_client *client, FILE *out)
{
    struct tally_log_query query;
    enum tally_err err = reads_log_query(call, &query);

    query.limit = LOG_RECORDS_MAX;
    while (err == TALLY_OK && query.limit > 0 && (query.to == 0 || query.from < query.to)) {
        const struct tally_log_result *page = NULL;

        err = cluster_calls->log(client, &query, &page, &call->diag);
        if (err != TALLY_OK) break;
        const uint32_t count =
            page->records_count < query.limit ? (uint32_t)page->records_count : query.limit;
        const bool end = page->next >= page->size || page->next <= query.from;

        err = write_records(call, page->records, count, out);
        query.limit = end ? 0 : query.limit - count;
        query.from = page->next;
        cluster_calls->free_result(page);
    }
    return err;
}

static enum tally_err answer_log(struct call *call)
{
    return print(call, type_json, write_log);
}

static enum tally_err write_explanation(struct call *call, struct tally_client *client,
                                        FILE *out)
{
    struct mirror_reader *reader = NULL;
    struct output output = call->output;

    (void)client;
    if (json_object_size(call->parameters) == 0)
        return call_fail(call, TALLY_E_INVALID, "the request names no record; add index=N");
    output.out = out;
    output.json = true;
    enum tally_err err = api_mirror(call->api, &reader, &call->diag);

    if (err == TALLY_OK)
        err = explain_mirrored(&output, reader, call->api->settings.cluster.trust_file,
                               call_number(call, "index", 0), &call->diag);
    mirror_reader_close(reader);
    return err;
}

static enum tally_err answer_explain(struct call *call)
{
    const enum tally_err err = print(call, type_json, write_explanation);

    if (err != TALLY_E_BUSY) return err;
    http_response_free(&call->response);
    call->response = http_response_text(503, call->diag.text);
    return TALLY_OK;
}

/* ---- proofs -------------------------------------------------------------------------- */

/* The number of the record that the query names: index=N or event=HASH. */
static enum tally_err find_index(struct call *call, struct tally_client *client,
                                 uint64_t *ret_index)
{
    const struct tally_get_result *result = NULL;
    const char *text = parameter(call, "index");
    uint8_t hash[TALLY_HASH_BYTES];

    if (decimal_parse(text, strlen(text), INT64_MAX, ret_index)) return TALLY_OK;
    text = parameter(call, "event");
    if (!bytes_unhex(text, strlen(text), hash, sizeof hash))
        return call_fail(call, TALLY_E_INVALID,
                         "the request identifies no record; add index=N or event=HASH");
    const enum tally_err err = cluster_calls->event(client, hash, &result, &call->diag);
    if (err == TALLY_OK) *ret_index = result->index;
    cluster_calls->free_result(result);
    return err;
}

/* The query's `cosignatures` is the minimum number of cosignatures in the receipt. */
static enum tally_err answer_receipt(struct call *call)
{
    const struct tally_prove_result *result = NULL;
    struct tally_client *client = NULL;
    const char *text = parameter(call, "cosignatures");
    uint64_t index = 0, cosignatures = 0;
    enum tally_err err = call_client(call, &client);

    (void)decimal_parse(text, strlen(text), LIMIT_MEMBERS, &cosignatures);
    if (err == TALLY_OK) err = find_index(call, client, &index);
    if (err == TALLY_OK)
        err = cluster_calls->prove(client, index, (uint32_t)cosignatures, PROVE_WAIT_MS,
                                   &result, &call->diag);
    if (err != TALLY_OK) return err;
    err = call_bytes(call, type_text, bytes_of(result->proof.data, result->proof.size));
    cluster_calls->free_result(result);
    return err;
}

/* Returns the proof of the count and hash of the records about exactly this subject. */
static enum tally_err answer_story(struct call *call)
{
    const struct tally_subject_result *result = NULL;
    struct tally_client *client = NULL;
    enum tally_err err = call_client(call, &client);

    if (err == TALLY_OK)
        err = tally_client_subject_proof(client, parameter(call, "subject"), &result,
                                         &call->diag);
    if (err != TALLY_OK) return err;
    err = call_bytes(call, type_text, bytes_of(result->proof.data, result->proof.size));
    tally_client_result_free(result);
    return err;
}

/* Writes a consistency proof from the tree of the first `since` records to the newest
 * checkpoint: the proof's hashes, one per line, and a receipt under that checkpoint. */
static enum tally_err write_growth(struct call *call, struct tally_client *client, FILE *out)
{
    struct tally_prove_query asked = {.count = 1, .wait_ms = PROVE_WAIT_MS};
    const struct tally_prove_result *result = NULL;
    const char *text = parameter(call, "since");
    char hex[2 * TALLY_HASH_BYTES + 1];

    (void)decimal_parse(text, strlen(text), INT64_MAX, &asked.since);
    const enum tally_err err = tally_client_prove_many(client, &asked, &result, &call->diag);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < result->growth_count; i++) {
        bytes_hex(result->growth[i].bytes, TALLY_HASH_BYTES, hex);
        (void)fprintf(out, "%s\n", hex);
    }
    (void)fwrite(result->proof.data, 1, result->proof.size, out);
    tally_client_result_free(result);
    return TALLY_OK;
}

static enum tally_err answer_growth(struct call *call)
{
    return print(call, type_text, write_growth);
}

/* Returns the server's trust file, so that the user need not find it. */
static enum tally_err answer_trust(struct call *call)
{
    const char *path = call->api->settings.cluster.trust_file;
    struct bytes trust = {0};
    const enum tally_err err = api_trust(call->api, call->arena, &trust, &call->diag);

    if (err == TALLY_OK) return call_bytes(call, type_text, trust);
    return path == NULL || disk_exists(path) ? err : TALLY_E_NOT_FOUND;
}

/* ---- routing ------------------------------------------------------------------------- */

/* The queries that pages may make. The listed parameters are optional, and are validated and
 * passed on as in a call of the API. An empty one counts as absent, and others are ignored. */
static const struct question {
    const char *path;
    enum tally_err (*answer)(struct call *call);
    struct api_field parameters[PARAMETERS_MAX];
    models_answer *model; /* in place of `answer` */
} questions[] = {
    {"/api/check", answer_check,
     .parameters = {{"root", .type = API_HASH}, {.name = "environment"}, {.name = "version"}}},
    {"/api/deadlines", .answer = answer_deadlines},
    {"/api/diff", reads_diff, .parameters = {{.name = "from"}, {.name = "to"}}},
    {"/api/explain", answer_explain, .parameters = {{"index", .type = API_NUMBER}}},
    {"/api/fresh-log", answer_log,
     .parameters = {{.name = "subject"}, {.name = "type"}, {"from", .type = API_NUMBER}}},
    {"/api/growth", .answer = answer_growth},
    {"/api/inbox", .answer = answer_inbox},
    {"/api/inherited", .model = models_inherited},
    {"/api/ledger", .answer = answer_ledger},
    {"/api/log", answer_log,
     .parameters = {{.name = "subject"},
                    {.name = "type"},
                    {"from", .type = API_NUMBER},
                    {"to", API_NUMBER, .min = 1}}},
    {"/api/names", .answer = answer_names},
    {"/api/nodes", .answer = answer_nodes},
    {"/api/pending", answer_pending, .parameters = {{.name = "principal"}}},
    {"/api/receipt", .answer = answer_receipt},
    {"/api/record", answer_record,
     .parameters = {{"index", .type = API_NUMBER}, {"event", .type = API_HASH}}},
    {"/api/records", .model = models_records},
    {"/api/review", answer_review,
     .parameters = {{.name = "version"}, {.name = "environment"}, {.name = "principal"}}},
    {"/api/states", .model = models_states},
    {"/api/status", answer_status, .parameters = {{.name = "environment"}}},
    {"/api/story", .answer = answer_story},
    {"/api/strict-status", .answer = answer_strict_status},
    {"/api/subject", answer_subject, .parameters = {{.name = "subject"}}},
    {"/api/trust", .answer = answer_trust},
    {"/api/version", .model = models_version},
};

static const struct question *question_at(const char *path)
{
    for (size_t i = 0; i < COUNT(questions); i++)
        if (strcmp(path, questions[i].path) == 0) return &questions[i];
    return NULL;
}

static enum tally_err write_model(struct call *call, struct tally_client *client, FILE *out)
{
    struct models_source source = {.cluster = cluster_of(client), .diag = &call->diag};
    enum tally_err err = arena_open(0, &source.arena);

    if (err == TALLY_OK)
        err = question_at(call->request->path)->model(&source, call->request, out);
    arena_close(source.arena);
    return err;
}

static enum tally_err answer(struct call *call)
{
    const struct question *question = question_at(call->request->path);

    if (question == NULL)
        return call_fail(call, TALLY_E_NOT_FOUND, "the console has no such API path");
    for (size_t i = 0; i < PARAMETERS_MAX && question->parameters[i].name != NULL; i++) {
        const struct api_field *field = &question->parameters[i];
        const char *text = parameter(call, field->name);
        json_t *value = NULL;

        if (text[0] == '\0') continue;
        const enum tally_err err =
            schema_parse_parameter(field, bytes_of(text, strlen(text)), &value, &call->diag);

        if (err != TALLY_OK) return err;
        if (json_object_set_new(call->parameters, field->name, value) != 0)
            return TALLY_E_NO_MEMORY;
    }
    if (question->answer != answer_trust && call_client(call, &call->client) != TALLY_OK)
        return TALLY_E_IO;
    return question->model != NULL ? print(call, type_json, write_model)
                                   : question->answer(call);
}

static void refuse(struct call *call, enum tally_err err)
{
    const bool late = err == TALLY_E_TIMEOUT || err == TALLY_E_BUSY;
    char message[OUTPUT_MESSAGE_SIZE], line[OUTPUT_MESSAGE_SIZE + 1];

    (void)output_describe(err, call->diag.text, message);
    (void)inert_copy(bytes_of(message, strlen(message)), false, message);
    (void)snprintf(line, sizeof line, "%s\n", message);
    http_response_free(&call->response);
    call->response = http_response_text(err == TALLY_E_NOT_FOUND ? 404
                                        : late                   ? 504
                                                                 : 400,
                                        line);
}

struct http_response ask(struct api *api, const struct http_request *request)
{
    struct call call;

    call_begin(&call, api, &(struct caller){ACCESS_FULL, .name = "a console user"}, request);
    const enum tally_err err = answer(&call);

    if (err != TALLY_OK) refuse(&call, err);
    return call_end(&call, TALLY_OK);
}
