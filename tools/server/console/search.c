#include "server/console/search.h"

#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "client/read/newest.h"
#include "crypto/pubkey.h"
#include "formats/event/event_inputs.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"
#include "server/api/document_lookup.h"
#include "server/console/search_reasons.h"
#include "server/console/search_text.h"

/* The work for one page. Making the JSON of a record costs several times as much as reading
 * it, and both cost more for a large record. */
enum { WORK_MAX = 20000, WORK_OF_JSON = 4, BYTES_FOR_EACH_UNIT = 4096 };

struct search {
    struct call *call;
    struct search_text text;
    const char *person; /* principal/<id>, or NULL */
    MAP_OF(bool) keys;  /* the set of the ids of all keys that the person has had, in hex */
    bool only_events, only_denied;
    bool in_reasons; /* the text is compared with reasons, and not with records */
    struct search_reasons reasons;
    uint64_t limit, listed, work;
    struct region *scratch; /* for one record */
    FILE *out;
};

/* ---- the person ---- */

static enum tally_err take_key(void *context, const char *owner, struct bytes key)
{
    struct search *search = context;
    struct tally_hash id;

    if (strcmp(owner, search->person) != 0) return TALLY_OK;
    pubkey_id(key, &id);
    *REGION_MAP_PUT(search->call->region, &search->keys, OUT_HEX(id.bytes)) = true;
    return TALLY_OK;
}

static enum tally_err take_keys(void *search, const struct history_event *item)
{
    return event_each_key(&item->event, take_key, search);
}

static enum tally_err read_keys(struct search *search)
{
    const struct tally_log_query queries[] = {
        {.to = 1}, /* the genesis */
        {.subject = search->person, .type = EVENT_KEY_ENROLLED},
        {.subject = search->person, .type = EVENT_KEY_ROTATED},
    };
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < COUNT(queries) && err == TALLY_OK; i++)
        err = history_scan_query(cluster_of(search->call->client), &queries[i], take_keys,
                                 search, &search->call->diag);
    return err;
}

static bool has_signed(const struct search *search, const struct record *record)
{
    for (uint32_t i = 0; i < record->event.signers_count; i++)
        if (MAP_GET(&search->keys, OUT_HEX(record->event.signers[i].key_id.bytes)) != NULL)
            return true;
    return false;
}

/* ---- one record ---- */

/* Applies the filters other than the text. `event` is NULL if the record has none. */
static bool is_selected(const struct search *search, const struct record *record,
                        const struct event *event)
{
    if (event == NULL) return !search->only_events && search->person == NULL;
    if (search->only_denied && record->event.decision.allowed) return false;
    return search->person == NULL || strcmp(event->actor, search->person) == 0 ||
           has_signed(search, record);
}

/* The record is copied as text, because its numbers can exceed the range of a json_t. */
static enum tally_err print_if_matching(struct search *search, struct bytes bytes,
                                        const struct event *event)
{
    static const struct search_text any_text;
    const struct search_text *text = search->in_reasons ? &any_text : &search->text;
    const bool cosigned =
        event != NULL && search->person != NULL && strcmp(event->actor, search->person) != 0;
    struct bytes json = {0};

    if (text->folded != NULL && !search_text_may_match(text, bytes, event, search->scratch))
        return TALLY_OK;
    search->work += WORK_OF_JSON * (1 + bytes.size / BYTES_FOR_EACH_UNIT);
    const enum tally_err err = record_json_encode(
        bytes, false, rule_name, region_arena(search->scratch), &json, &search->call->diag);
    const char *line = (const char *)json.data;

    if (err != TALLY_OK) return err;
    if (text->folded == NULL || search_text_matches(text, line, search->scratch))
        (void)fprintf(search->out, "%s{\"record\":%s%s}\n", search->listed++ == 0 ? "" : ",",
                      line, cosigned ? ",\"cosigned\":true" : "");
    return TALLY_OK;
}

static enum tally_err visit(void *context, struct bytes bytes, bool *ret_stop)
{
    struct search *search = context;
    struct tally_diag *diag = &search->call->diag;
    struct arena *scratch = region_arena(search->scratch);
    struct record record;
    struct event decoded;

    region_reset(search->scratch);
    enum tally_err err = record_decode(bytes, scratch, &record, diag);
    const struct event *event =
        err == TALLY_OK && record.kind == RECORD_EVENT ? &decoded : NULL;

    if (event != NULL) err = record_event(&record, scratch, &decoded, diag);
    if (err != TALLY_OK) return call_blame_node(err);
    bool selected = is_selected(search, &record, event);

    if (selected && search->in_reasons)
        err = search_reasons_match(search->call, &search->reasons, &search->text, event,
                                   search->scratch, &selected);
    if (err != TALLY_OK) return err;
    if (selected) err = print_if_matching(search, bytes, event);
    search->work += 1 + bytes.size / BYTES_FOR_EACH_UNIT;
    *ret_stop = search->listed >= search->limit || search->work >= WORK_MAX ||
                search_reasons_enough(&search->reasons);
    return err == TALLY_OK ? err : call_blame_node(err);
}

/* ---- the query ---- */

static enum tally_err read_parameters(struct search *search, struct newest_filter *ret_filter)
{
    struct call *call = search->call;
    const char *only = call_text(call, "only"), *type = call_text(call, "type");

    ret_filter->subject = call_text(call, "subject");
    search->only_denied = text_same(only, "denied");
    search->only_events = search->only_denied || text_same(only, "events");
    if (only != NULL && !search->only_events)
        return call_fail(call, TALLY_E_INVALID, "'only' must be events or denied");
    if (ret_filter->subject != NULL && !event_scope_valid(ret_filter->subject))
        return call_fail(call, TALLY_E_INVALID,
                         "'subject' must be a subject such as model/scorer, or its kind");
    if (type != NULL && event_type_named(type) == NULL)
        return call_fail(call, TALLY_E_INVALID,
                         "'type' must be an event type; 'tally events' lists them");
    if (type != NULL) ret_filter->type = (uint32_t)event_type_named(type)->type;
    const enum tally_err err = call_subject(call, "person", SUBJECT_PRINCIPAL, &search->person);

    return err == TALLY_OK ? search_text_read(call, &search->text) : err;
}

static enum tally_err select_requests(struct search *search, struct newest_filter *filter)
{
    if (search->text.folded == NULL || filter->type != 0)
        return call_fail(search->call, TALLY_E_INVALID,
                         "'reasons' needs 'text', and excludes 'type'");
    search->in_reasons = search->only_events = true;
    filter->type = EVENT_APPROVAL_REQUESTED;
    return lookup_require_store(search->call);
}

/* An unknown hash is an empty result, and no error. */
static enum tally_err visit_event(struct search *search, const struct tally_hash *hash)
{
    struct call *call = search->call;
    const struct tally_get_result *found = NULL;
    enum tally_err err = cluster_calls->event(call->client, hash->bytes, &found, &call->diag);
    bool stop = false;

    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    err = visit(search, bytes_of(found->record.data, found->record.size), &stop);
    cluster_calls->free_result(found);
    return err;
}

enum tally_err search_records(struct call *call)
{
    struct search search = {.call = call, .limit = call_number(call, "limit", SEARCH_PAGE_MAX)};
    struct newest_query query = {.filters_count = 1,
                                 .from = call_number(call, "from", 0),
                                 .to = call_number(call, "to", 0),
                                 .visit = visit,
                                 .context = &search};
    struct tally_hash event;
    const bool by_hash = call_hash(call, "event", &event);
    uint64_t next = 0;
    enum tally_err err = read_parameters(&search, &query.filters[0]);

    if (err == TALLY_OK && call_flag(call, "reasons"))
        err = select_requests(&search, &query.filters[0]);
    if (err == TALLY_OK && search.person != NULL) err = read_keys(&search);
    if (err != TALLY_OK) return err;
    if (by_hash && (query.to != 0 || call_text(call, "type") || call_text(call, "subject")))
        return call_fail(call, TALLY_E_INVALID, "'event' excludes 'subject', 'type' and 'to'");
    search.scratch = region_open();
    search.out = call_stream(call, "application/json");
    (void)fputs("{\"records\":[", search.out);
    err = by_hash ? visit_event(&search, &event)
                  : newest_read(cluster_of(call->client), &query, &next, &call->diag);
    (void)fprintf(search.out, "],\"next\":%llu", (unsigned long long)next);
    if (search.in_reasons) {
        (void)fputs(",\"reasons\":", search.out);
        search_reasons_print(&search.reasons, search.out);
    }
    (void)fputs("}\n", search.out);
    region_close(search.scratch);
    return err;
}
