/* Every record that a node returns is compared again, so its filter only saves work. */
#include "client/read/late.h"

#include <string.h>

#include "base/limits.h"
#include "client/read/newest.h"
#include "client/stops.h"
#include "formats/event/event_same.h"
#include "formats/record/record.h"
#include "governance/rule_table/rules.h"

/* The rest of a record is for signatures, and for what a client adds after this search. */
enum { NEVER_TRUNCATED_SIZE = LIMIT_DENIED_LEAF_SIZE / 2 };

struct late_search {
    const struct event *wanted;
    bool for_truncated;
    struct arena *scratch; /* of one record */
    struct late_attempt found;
    struct tally_diag *diag;
};

static bool is_late(const struct record_decision *decision)
{
    for (uint32_t i = 0; i < decision->failed_rules_count; i++)
        if (decision->failed_rules[i] == RULE_LATE_EVENT) return true;
    return false;
}

static bool is_newer_run(const struct event *result, const struct event *wanted)
{
    return result->type == wanted->type && result->judged.kind == wanted->judged.kind &&
           strcmp(result->judged.suite, wanted->judged.suite) == 0 &&
           !(event_is_stop(result) && stop_is_stated(result));
}

static enum tally_err take_record(void *context, struct bytes leaf, bool *ret_stop)
{
    struct late_search *search = context;
    const struct event *wanted = search->wanted;
    const char *difference = NULL;
    struct record record;
    struct event event;

    arena_reset(search->scratch);
    enum tally_err err = record_decode(leaf, search->scratch, &record, search->diag);

    if (err != TALLY_OK || record.kind != RECORD_EVENT) return err;
    err = record_event(&record, search->scratch, &event, search->diag);
    if (err != TALLY_OK) return err;
    if (strcmp(event.subject, wanted->subject) != 0 || strcmp(event.actor, wanted->actor) != 0)
        return TALLY_OK;
    if (record.event.decision.allowed) {
        *ret_stop = search->for_truncated && is_newer_run(&event, wanted);
        return TALLY_OK;
    }
    if (!is_late(&record.event.decision) || record.event.cut != search->for_truncated)
        return TALLY_OK;
    if (!record.event.cut)
        err = event_compare(event.bytes, wanted->bytes, search->scratch, &difference);
    if (err != TALLY_OK || difference != NULL) return err;
    search->found = (struct late_attempt){record.index, event.ledger_id, record.event.cut};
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
    if (err == TALLY_OK && search.found.index == 0 && is_result &&
        wanted->bytes.size > NEVER_TRUNCATED_SIZE) {
        search.for_truncated = true;
        query.filters[0].terms = (struct bytes){0}; /* a truncated record has none */
        err = newest_read(cluster, &query, &next, diag);
    }
    arena_close(search.scratch);
    arena_close(arena);
    if (err == TALLY_OK) *ret_attempt = search.found;
    return err;
}
