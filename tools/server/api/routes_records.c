/* The routes that read records and their receipts.
 *
 * They pass on a node's unverified responses, as JSON that is encoded here. An invalid record
 * is the node's fault, and gives TALLY_E_PROOF. A request that waits for records is parked
 * without a worker, and its handler runs again when the log watch (api.h) wakes it. */
#include <inttypes.h>
#include <stdlib.h>
#include <tally/receipt.h>

#include "auditor/log/cluster.h"
#include "base/limits.h"
#include "client/read/decision.h"
#include "client/read/history.h"
#include "client/receipt_renew.h"
#include "formats/record/record.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"
#include "server/api/reads.h"
#include "server/api/routes.h"
#include "server/api/schemas.h"

/* ---- pages ----------------------------------------------------------------------------- */

enum { PAGE_SIZE_MAX = 2 * 1024 * 1024 };

/* Parses the `cursor` of a page. Returns false if it is invalid. */
static bool page_cursor_parse(const char *text, struct tally_log_cursor *ret_cursor)
{
    uint64_t *const parts[] = {&ret_cursor->next, &ret_cursor->recovered_ms,
                               &ret_cursor->first_recovery};

    for (size_t i = 0; i < 3; i++) {
        char *end = NULL;

        if (*text < '0' || *text > '9') return false;
        *parts[i] = strtoull(text, &end, 10);
        if (*parts[i] > INT64_MAX || *end != (i < 2 ? '-' : '\0')) return false;
        text = end + 1;
    }
    return (ret_cursor->recovered_ms == 0) == (ret_cursor->first_recovery == 0);
}

/* Sets the response to a page of records, which ends early once it has about 2 MiB. `cursor` is
 * the position after all of them. `lost_from` is where a recovery moved it back to, or 0. */
static enum tally_err print_page(struct call *call, const struct tally_log_result *page,
                                 struct tally_log_cursor cursor, uint64_t lost_from)
{
    struct arena *arena = call->arena; /* which holds nothing else on this route */
    FILE *file = call_stream(call, "application/json");
    size_t size = 0;

    (void)fputs("{\"records\":[", file);
    for (size_t i = 0; i < page->records_count; i++) {
        const struct bytes bytes = bytes_of(page->records[i].data, page->records[i].size);
        struct record record;
        struct bytes json;

        arena_reset(arena);
        const enum tally_err err =
            size < PAGE_SIZE_MAX
                ? record_json_encode(bytes, false, rule_name, arena, &json, &call->diag)
                : record_decode(bytes, arena, &record, &call->diag);
        if (err != TALLY_OK) return call_blame_node(err);
        if (size >= PAGE_SIZE_MAX) {
            cursor.next = record.index;
            break;
        }
        (void)fprintf(file, "%s%s", i == 0 ? "" : ",", (const char *)json.data);
        size += json.size;
    }
    (void)fprintf(file,
                  "],\"next\":%" PRIu64 ",\"cursor\":\"%" PRIu64 "-%" PRIu64 "-%" PRIu64 "\"",
                  cursor.next, cursor.next, cursor.recovered_ms, cursor.first_recovery);
    if (cursor.first_recovery != 0)
        (void)fprintf(file, ",\"first_recovery\":%" PRIu64, cursor.first_recovery);
    if (lost_from != 0) (void)fprintf(file, ",\"lost_from\":%" PRIu64, lost_from);
    (void)fputs("}\n", file);
    return TALLY_OK;
}

/* ---- records --------------------------------------------------------------------------- */

enum { PAGE_DEFAULT = 100, PAGE_MAX = 500, WAIT_S_MAX = 25 };

#define INDEX NUMBER("index", "The index of the record.", .example = "1")
static const struct route_error no_record[] = {{404, .text = "The record does not exist."},
                                               {0}};

/* The server calls the handler again when the log has grown, and when the wait has ended. */
static enum tally_err park(struct call *call, uint32_t wait_ms)
{
    call->response = http_park(wait_ms);
    return log_watch_extend(call->api, wait_ms, &call->diag);
}

/* A position in a lost log gets a page and not an error, because a client that has only an
 * index would repeat a failed request until the recovered log has grown past it. */
static enum tally_err list_records(struct call *call, struct tally_log_query query,
                                   struct tally_log_cursor cursor)
{
    const uint32_t wait_ms =
        call->request->expired ? 0 : (uint32_t)call_number(call, "wait", 0) * 1000;
    const struct tally_log_result *result = NULL;
    uint64_t lost_from = 0;
    enum tally_err err;

    while ((err = cursor_read(cluster_of(call->client), &query, &cursor, &result,
                              &call->diag)) == TALLY_E_LOST)
        lost_from = cursor.next;
    if (err != TALLY_OK) return err;
    const bool at_end =
        lost_from == 0 && result->records_count == 0 && result->next >= result->size;
    if (at_end && call->request->crowded)
        err = call_fail(call, TALLY_E_BUSY,
                        "half of the server's connections are already waiting for records; try "
                        "again, or raise --connections");
    else if (at_end && wait_ms > 0)
        err = park(call, wait_ms);
    else
        err = print_page(call, result, cursor, lost_from);
    cluster_calls->free_result(result);
    return err;
}

enum tally_err reads_log_query(struct call *call, struct tally_log_query *ret_query)
{
    const char *type = call_text(call, "type");
    const struct event_type_info *info = type == NULL ? NULL : event_type_named(type);

    *ret_query = (struct tally_log_query){.from = call_number(call, "from", 0),
                                          .to = call_number(call, "to", 0),
                                          .subject = call_text(call, "subject"),
                                          .type = info == NULL ? 0 : (uint32_t)info->type};
    if (type == NULL || info != NULL) return TALLY_OK;
    return call_fail(call, TALLY_E_INVALID,
                     "unknown event type '%.60s'; 'tally events' lists the types", type);
}

static enum tally_err get_records(struct call *call)
{
    struct tally_log_query query;
    const enum tally_err err = reads_log_query(call, &query);

    if (err != TALLY_OK) return err;
    /* Nothing could match an invalid subject, so the caller would wait in vain. */
    if (query.subject != NULL && !event_scope_valid(query.subject))
        return call_fail(
            call, TALLY_E_INVALID,
            "'subject' must be a subject or its first segments, such as model/credit-scorer");
    query.limit = (uint32_t)call_number(call, "limit", PAGE_DEFAULT);
    const char *text = call_text(call, "cursor");
    struct tally_log_cursor cursor = {.next = query.from, .recovered_ms = UINT64_MAX};

    if (text != NULL && (query.from != 0 || !page_cursor_parse(text, &cursor)))
        return call_fail(call, TALLY_E_INVALID,
                         "'cursor' must be that of an earlier page, and replaces 'from'");
    return list_records(call, query, cursor);
}

static const struct api_field records_parameters[] = {
    NUMBER("from", "The first index to consider. The default is 0.", MAYBE),
    TEXT("subject", "List only events about this subject and those below it.", MAYBE,
         .example = "model"),
    TEXT("type", "List only events of this type.", MAYBE, .example = "version.registered"),
    NUMBER("limit", "The maximum number of records. The default is 100.", MAYBE, .min = 1,
           .max = PAGE_MAX),
    NUMBER("wait", "Wait up to this many seconds for a first record.", MAYBE,
           .max = WAIT_S_MAX),
    TEXT("cursor", "Continue after the page with this `cursor`, instead of `from`.", MAYBE,
         .example = "1-0-0"),
};
SCHEMA(records, "Records", "One page of the log.",
       LIST("records", &record_schema, "The records, in order. Denied events are included."),
       NUMBER("next", "The `from` of the request that continues this one."),
       TEXT("cursor",
            "The `cursor` of the request that continues this one. Unlike `next`, it stays "
            "valid across a disaster recovery.",
            MAYBE),
       NUMBER("first_recovery",
              "The index of the log's first disaster recovery, if it has one. A larger `from` "
              "that was stored before a recovery may skip records.",
              MAYBE),
       NUMBER("lost_from",
              "Present if a recovery has replaced the log that the caller followed. Discard "
              "the earlier records from this index on; the page continues there.",
              MAYBE));
READ_ROUTE(route_records, get_records, "/v1/records", "listRecords",
           "List records, or wait for new ones",
           "To follow the log, repeat the request with `wait`, and with the `cursor` of the "
           "previous page. A page can be short or empty although more records follow. The end "
           "is reached when the position no longer changes.",
           .asks_nodes = true, ROUTE_PARAMETERS(records_parameters), .response = &records);

enum tally_err reads_record(struct call *call)
{
    const struct tally_get_result *result = NULL;
    struct tally_hash event;
    struct bytes json;
    enum tally_err err =
        call_hash(call, "event", &event)
            ? tally_client_get_event(call->client, event.bytes, &result, &call->diag)
            : tally_client_get(call->client, call_number(call, "index", 0), &result,
                               &call->diag);

    if (err != TALLY_OK) return err;
    err = record_json_encode(bytes_of(result->record.data, result->record.size), false,
                             rule_name, call->arena, &json, &call->diag);
    tally_client_result_free(result);
    return err == TALLY_OK ? call_bytes(call, "application/json", json) : call_blame_node(err);
}

static const struct api_field record_parameters[] = {INDEX};
READ_ROUTE(route_record, reads_record, "/v1/records/{index}", "getRecord", "Get one record",
           "The record is an unverified response. Its receipt proves it.", .asks_nodes = true,
           ROUTE_PARAMETERS(record_parameters), .response = &record_schema,
           .errors = no_record);

/* ---- the decision on a request --------------------------------------------------------- */

static enum tally_err get_decision(struct call *call)
{
    struct tally_decision decision;
    const enum tally_err err = tally_client_decision(
        call->client, call_number(call, "index", 0), 0, &decision, &call->diag);

    return err == TALLY_OK ? call_json(call, decision_json(&decision)) : err;
}

SCHEMA(decision_schema, "RequestDecision", "What has become of a request for approval.",
       TEXT("state", "`open`, `ready` (every requirement for a promotion is met), `approved` "
                     "(promoted), `rejected`, `withdrawn`, `expired` (a new request is needed) "
                     "or `stopped`."),
       TEXT("why", "A sentence about the state. For an open request, it says what is missing."),
       NUMBER("index", "The record of the promotion, rejection or withdrawal; otherwise 0."),
       NUMBER("size", "The number of records that the node had applied."));
READ_ROUTE(route_decision, get_decision, "/v1/decisions/{index}", "getRequestDecision",
           "Get the decision on a request for approval",
           "The result is an unverified response. While the state is `open`, wait with "
           "`/v1/records`, the version as `subject` and `size` as `from`, and then ask again.",
           .asks_nodes = true, ROUTE_PARAMETERS(record_parameters),
           .response = &decision_schema,
           ROUTE_ERRORS({404, .text = "The record is not an allowed request for approval."}));

/* ---- receipts -------------------------------------------------------------------------- */

/* Waiting for more cosignatures than there are members would look like a temporary failure. */
static enum tally_err check_members(struct call *call, uint32_t wanted)
{
    const enum tally_err err = call_ledger(call);

    if (err != TALLY_OK || wanted <= call->ledger->members_count) return err;
    return call_fail(call, TALLY_E_INVALID,
                     "'cosignatures' must not exceed the number of members, which is %zu",
                     call->ledger->members_count);
}

/* Replaces the members' receipt with one that satisfies the server's whole trust file. */
static enum tally_err add_witnesses(struct call *call, struct bytes *receipt)
{
    struct tally_diag why = {""};
    struct bytes trust = {0};
    enum tally_err err = api_trust(call->api, call->arena, &trust, &call->diag);

    if (err != TALLY_OK) return err;
    if (tally_receipt_verify(trust.data, trust.size, receipt->data, receipt->size, NULL,
                             &(enum tally_verdict){TALLY_VERDICT_NONE}, NULL, NULL) == TALLY_OK)
        return TALLY_OK;
    err = receipt_renew_wait(trust, NULL, cluster_certificate(&call->api->settings.cluster),
                             NULL, *receipt, 0, call->arena, receipt, &why);
    return err == TALLY_OK ? TALLY_OK
                           : call_fail(call, err == TALLY_E_SPLIT_VIEW ? err : TALLY_E_QUORUM,
                                       "recorded, not yet witnessed: %s", why.text);
}

static enum tally_err get_receipt(struct call *call)
{
    const struct tally_prove_query query = {
        .index = call_number(call, "index", 0),
        .count = 1,
        .cosignatures_min = (uint32_t)call_number(call, "cosignatures", 0),
        .wait_ms = call->api->settings.cluster.timeout_ms / 2};
    const struct tally_prove_result *result = NULL;
    enum tally_err err =
        query.cosignatures_min > 1 ? check_members(call, query.cosignatures_min) : TALLY_OK;

    if (err == TALLY_OK)
        err = tally_client_prove_many(call->client, &query, &result, &call->diag);
    if (err != TALLY_OK) return err;
    struct bytes receipt = bytes_of(result->proof.data, result->proof.size);

    if (call_flag(call, "witnessed")) err = add_witnesses(call, &receipt);
    if (err == TALLY_OK) err = call_bytes(call, route_receipt.response_type, receipt);
    tally_client_result_free(result);
    return err;
}

static const struct api_field receipt_parameters[] = {
    INDEX,
    NUMBER("cosignatures",
           "Wait until this many members have cosigned. The default is a majority.", MAYBE,
           .max = LIMIT_MEMBERS),
    FLAG("witnessed",
         "Include the cosignatures of the outside witnesses that the server's trust file "
         "requires, or fail if the log does not have them yet.",
         MAYBE),
};
READ_ROUTE(route_receipt, get_receipt, "/v1/receipts/{index}", "getReceipt",
           "Get the receipt of a record",
           "The result is a .tlog-proof file. Verify it against your own trust file, for "
           "example with `tally verify`.",
           .asks_nodes = true, ROUTE_PARAMETERS(receipt_parameters),
           .response_type = "text/plain; charset=utf-8", .errors = no_record);
