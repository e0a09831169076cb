/* Every record that a node returns is compared again, so its filter only saves work. */
#include "client/read/late.h"

#include <jansson.h>
#include <string.h>
#include <tally/record.h>

#include "base/text/out_values.h"
#include "client/read/newest.h"
#include "formats/event/draft.h"
#include "formats/event/event_same.h"
#include "formats/event/json/event_json.h"
#include "formats/record/record.h"

bool late_is_among(const uint16_t *failed_rules, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(tally_rule(failed_rules[i]).name, "late_event") == 0) return true;
    return false;
}

/* ---- explaining a denial ---- */

/* A record does not name the restriction, so this asks about the same event with a new id. */
static enum tally_err repeat_denial(struct cluster cluster, const struct tally_receipt *receipt,
                                    struct arena *arena,
                                    const struct tally_ask_result **ret_result)
{
    const struct draft_fill fill = {.time_ms = receipt->time_ms};
    struct tally_diag diag = {""};
    struct bytes event = {0};
    struct record record;
    enum tally_err err =
        record_decode(bytes_of(receipt->record, receipt->record_size), arena, &record, &diag);

    if (err != TALLY_OK) return err;
    if (record.kind != RECORD_EVENT || record.event.cut) return TALLY_E_NOT_FOUND;
    json_t *draft = event_json_tree(record.event.event, arena);

    if (draft == NULL) return TALLY_E_NO_MEMORY;
    (void)json_object_del(draft, "event_id");
    err = draft_encode(draft, &fill, arena, &event, &diag);
    json_decref(draft);
    return err == TALLY_OK ? cluster_foresee(cluster, event, false, ret_result, &diag) : err;
}

char *late_explain(struct cluster cluster, const struct tally_receipt *receipt)
{
    const struct tally_ask_result *result = NULL;
    struct arena *arena = NULL;
    struct tally_diag text = {""};

    tally_diag_set(&text,
                   "denied as late: the event was drafted at %s, before a restriction that it "
                   "would lift",
                   OUT_TIME_MS(receipt->claimed_time_ms));
    if (arena_open(0, &arena) == TALLY_OK &&
        repeat_denial(cluster, receipt, arena, &result) == TALLY_OK) {
        if (result->late_restriction_index != 0)
            tally_diag_set(&text,
                           "denied as late: the event was drafted at %s, and would lift the "
                           "restriction of %s in record %llu",
                           OUT_TIME_MS(receipt->claimed_time_ms),
                           OUT_TIME_MS(result->late_restriction_time_ms),
                           (unsigned long long)result->late_restriction_index);
        cluster.calls->free_result(result);
    }
    arena_close(arena);
    return strdup(text.text);
}

/* ---- finding an attempt ---- */

struct late_search {
    const struct event *wanted;
    struct arena *scratch; /* of one record */
    struct late_attempt found;
    struct tally_diag *diag;
};

static enum tally_err take_record(void *context, struct bytes leaf, bool *ret_stop)
{
    struct late_search *search = context;
    const struct event *wanted = search->wanted;
    const char *difference = NULL;
    struct record record;
    struct event event;

    arena_reset(search->scratch);
    enum tally_err err = record_decode(leaf, search->scratch, &record, search->diag);

    if (err != TALLY_OK || record.kind != RECORD_EVENT || record.event.cut) return err;
    err = record_event(&record, search->scratch, &event, search->diag);
    if (err != TALLY_OK) return err;
    if (strcmp(event.subject, wanted->subject) != 0 || strcmp(event.actor, wanted->actor) != 0)
        return TALLY_OK;
    const struct record_decision *decision = &record.event.decision;

    if (!late_is_among(decision->failed_rules, decision->failed_rules_count)) return TALLY_OK;
    err = event_compare(event.bytes, wanted->bytes, search->scratch, &difference);
    if (err != TALLY_OK || difference != NULL) return err;
    search->found = (struct late_attempt){record.index, event.ledger_id};
    *ret_stop = true;
    return TALLY_OK;
}

enum tally_err late_find_attempt(struct cluster cluster, const struct event *wanted,
                                 struct late_attempt *ret_attempt, struct tally_diag *diag)
{
    const bool is_result = wanted->type == EVENT_EVALUATION_RECORDED;
    struct late_search search = {.wanted = wanted, .diag = diag};
    struct newest_query query = {
        .filters = {{.subject = wanted->subject, .type = wanted->type}},
        .filters_count = 1,
        .first_page = 8,
        .visit = take_record,
        .context = &search};
    struct arena *arena = NULL;
    struct event_terms terms = {0};
    uint64_t next = 0;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = arena_open(0, &search.scratch);
    if (err == TALLY_OK && is_result) {
        event_terms_add(&terms, arena, term_of_evaluation(wanted));
        err = newest_encode_list(&terms, arena, &query.filters[0].terms);
    }
    if (err == TALLY_OK) err = newest_read(cluster, &query, &next, diag);
    arena_close(search.scratch);
    arena_close(arena);
    if (err == TALLY_OK) *ret_attempt = search.found;
    return err;
}
