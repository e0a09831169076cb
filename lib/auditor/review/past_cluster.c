#include "auditor/review/past_cluster.h"

#include "base/fail.h"
#include "client/read/search.h"
#include "formats/record/validity.h"
#include "ledger/answers/approvals.h"
#include "ledger/ledger.h"
#include "ledger/storage/entries.h"
#include "ledger/views/validity.h"
#include "program/region.h"

enum { VALIDITY_PAGE = 256 };

static const struct past *past_of(const struct tally_client *client)
{
    return (const struct past *)client;
}

/* ---- responses ---- */

/* The result comes first, so that free_result() finds the rest from its address. */
struct response {
    union {
        struct tally_log_result log;
        struct tally_get_result event;
        struct tally_status_result status;
        struct tally_approvals_result approvals;
        struct tally_answer answer;
        struct tally_serving_result serving;
        struct validity_page validity;
    };
    struct region *region; /* holds the response, and all that it points to */
};

static struct response *response_open(void)
{
    struct region *region = region_open();
    struct response *response = region_zalloc(region, 1, sizeof *response);

    response->region = region;
    return response;
}

static void free_result(const void *result)
{
    const struct response *response = result;

    if (response != NULL) region_close(response->region);
}

/* Returns the result. After an error, it frees the response and returns NULL. */
static const void *response_result(const struct response *response, enum tally_err err)
{
    if (err == TALLY_OK) return response;
    free_result(response);
    return NULL;
}

static struct tally_bytes copy_record(struct response *response, struct tally_bytes record)
{
    const struct bytes copy = region_copy(response->region, bytes_of(record.data, record.size));

    return (struct tally_bytes){copy.data, copy.size};
}

/* ---- the records, from the nodes ---- */

/* `filter` may be NULL. */
static enum tally_err read_page(const struct past *past, struct tally_log_query query,
                                const struct log_filter *filter, struct response *response,
                                struct tally_diag *diag)
{
    const struct cluster nodes = past->nodes;
    const struct tally_log_result *page = NULL;

    if (query.to == 0 || query.to > past->size) query.to = past->size;
    response->log = (struct tally_log_result){.next = query.from, .size = past->size};
    if (query.from >= query.to) return TALLY_OK;
    const enum tally_err err =
        filter == NULL ? nodes.calls->log(nodes.client, &query, &page, diag)
                       : nodes.calls->search(nodes.client, &query, filter, &page, diag);

    if (err != TALLY_OK) return err;
    struct tally_bytes *records =
        region_zalloc(response->region, page->records_count, sizeof *records);
    const bool is_behind = page->size < query.to;

    for (size_t i = 0; i < page->records_count; i++)
        records[i] = copy_record(response, page->records[i]);
    response->log.records = records;
    response->log.records_count = page->records_count;
    response->log.next = page->next;
    nodes.calls->free_result(page);
    if (is_behind) return fail(diag, TALLY_E_BUSY, "the node is still catching up; try again");
    return TALLY_OK;
}

static enum tally_err ask_search(struct tally_client *client,
                                 const struct tally_log_query *query,
                                 const struct log_filter *filter,
                                 const struct tally_log_result **ret_result,
                                 struct tally_diag *diag)
{
    struct response *response = response_open();
    const enum tally_err err = read_page(past_of(client), *query, filter, response, diag);

    *ret_result = response_result(response, err);
    return err;
}

static enum tally_err ask_log(struct tally_client *client, const struct tally_log_query *query,
                              const struct tally_log_result **ret_result,
                              struct tally_diag *diag)
{
    return ask_search(client, query, NULL, ret_result, diag);
}

/* The ledger does not check every reference, so an event can name one that came later. */
static enum tally_err ask_event(struct tally_client *client, const uint8_t event_hash[32],
                                const struct tally_get_result **ret_result,
                                struct tally_diag *diag)
{
    const struct past *past = past_of(client);
    const struct tally_get_result *found = NULL;
    enum tally_err err = past->nodes.calls->event(past->nodes.client, event_hash, &found, diag);

    *ret_result = NULL;
    if (err != TALLY_OK) return err;
    struct response *response = response_open();

    response->event.index = found->index;
    response->event.record = copy_record(response, found->record);
    past->nodes.calls->free_result(found);
    if (response->event.index >= past->size)
        err = fail(diag, TALLY_E_NOT_FOUND, "the event was not recorded yet");
    *ret_result = response_result(response, err);
    return err;
}

/* ---- the state, from the replay ---- */

static enum tally_err ask_status(struct tally_client *client,
                                 const struct tally_status_result **ret_result,
                                 struct tally_diag *diag)
{
    struct response *response = response_open();
    const enum tally_err err =
        ledger_read_level(past_of(client)->store, &response->status.feature_level, diag);

    *ret_result = response_result(response, err);
    return err;
}

static enum tally_err read_event(void *client, uint64_t index, struct arena *arena,
                                 struct event *ret_event, struct tally_diag *diag)
{
    struct history found = {0};
    const enum tally_err err =
        search_add_record(past_of(client)->nodes, index, arena, &found, diag);

    if (err != TALLY_OK) return err;
    if (found.count == 0)
        return fail(diag, TALLY_E_BUSY, "the node has no event in record %llu; try again",
                    (unsigned long long)index);
    *ret_event = found.events[0].event;
    return TALLY_OK;
}

static enum tally_err ask_approvals(struct tally_client *client,
                                    const struct tally_approvals_query *query,
                                    const struct tally_approvals_result **ret_result,
                                    struct tally_diag *diag)
{
    const struct past *past = past_of(client);
    const struct approvals_replayed replayed = {{read_event, client}, past->request};
    struct response *response = response_open();
    const enum tally_err err =
        ledger_approvals_replayed(past->store, &replayed, region_arena(response->region), query,
                                  past->time_ms, &response->approvals, diag);

    *ret_result = response_result(response, err);
    return err;
}

static enum tally_err ask_answer(struct tally_client *client,
                                 const struct tally_question *question,
                                 const struct tally_answer **ret_answer,
                                 struct tally_diag *diag)
{
    const struct past *past = past_of(client);
    struct response *response = response_open();
    const enum tally_err err =
        ledger_check(past->store, region_arena(response->region), question, past->time_ms,
                     &response->answer, NULL, diag);

    *ret_answer = response_result(response, err);
    return err;
}

static enum tally_err ask_serving(struct tally_client *client,
                                  const struct tally_serving_query *query,
                                  const struct tally_serving_result **ret_result,
                                  struct tally_diag *diag)
{
    const struct past *past = past_of(client);
    struct response *response = response_open();
    const enum tally_err err = ledger_serving(past->store, region_arena(response->region),
                                              query, past->time_ms, &response->serving, diag);

    *ret_result = response_result(response, err);
    return err;
}

/* Replaces the response's page of records by the list of those that no longer counted. */
static enum tally_err keep_undone(const struct past *past, struct response *response,
                                  struct tally_diag *diag)
{
    const struct entries entries =
        entries_stored(past->store, region_arena(response->region), diag);
    const struct tally_log_result page = response->log;
    struct validity *items = NULL;
    size_t count = 0;

    for (size_t i = 0; i < page.records_count; i++) {
        const struct validity item = {.record = page.records[i]};
        struct history_event decoded;
        bool undone = false;
        enum tally_err err = history_decode(&item.record, entries.arena, &decoded, diag);

        if (err == TALLY_E_NOT_FOUND) continue; /* it was denied */
        if (err == TALLY_OK)
            err = record_is_undone(&entries, &decoded.event, decoded.index, past->time_ms,
                                   &undone);
        if (err != TALLY_OK) return err;
        if (undone) REGION_APPEND(response->region, items, count, item);
    }
    response->validity = (struct validity_page){.items = items, .items_count = count};
    if (page.next < page.size) response->validity.next = page.next;
    return TALLY_OK;
}

static enum tally_err ask_validity(struct tally_client *client,
                                   const struct validity_query *query,
                                   const struct validity_page **ret_page,
                                   struct tally_diag *diag)
{
    const struct past *past = past_of(client);
    const struct tally_log_query records = {
        .from = query->from,
        .subject = query->subject,
        .type = query->type,
        .limit = VALIDITY_PAGE,
    };
    struct response *response = response_open();
    enum tally_err err = read_page(past, records, NULL, response, diag);

    if (err == TALLY_OK) err = keep_undone(past, response, diag);
    *ret_page = response_result(response, err);
    return err;
}

struct cluster past_cluster(struct past *past)
{
    static const struct cluster_calls calls = {
        .log = ask_log,
        .search = ask_search,
        .event = ask_event,
        .status = ask_status,
        .approvals = ask_approvals,
        .answer = ask_answer,
        .serving = ask_serving,
        .validity = ask_validity,
        .free_result = free_result,
    };

    return (struct cluster){&calls, (struct tally_client *)past};
}
