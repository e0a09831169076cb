#include "diff/records.h"

#include "formats/event/prompts.h"
#include "governance/rules/subjects.h"

enum tally_err records_of_source(struct records records, const struct event *registered,
                                 const struct event **ret_source)
{
    *ret_source = NULL;
    for (uint32_t i = 0; event_is_prompts(registered) && i < registered->refs_count; i++) {
        const struct event_ref *ref = &registered->refs[i];

        if (ref->rel != REL_MERGES && (ref->rel != REL_BASE || *ret_source != NULL)) continue;
        struct history_event *input = arena_alloc(records.arena, sizeof *input);
        const enum tally_err err = input == NULL
                                       ? TALLY_E_NO_MEMORY
                                       : history_event(records.cluster, &ref->event_hash,
                                                       records.arena, input, records.diag);

        if (err != TALLY_OK) return err;
        const enum event_type type = input->event.type;

        if ((type == EVENT_VERSION_REGISTERED || type == EVENT_BASE_MODEL_REGISTERED) &&
            prompts_are_for(registered, &event_own_artifact(&input->event)->manifest_root))
            *ret_source = &input->event;
    }
    return TALLY_OK;
}

enum tally_err records_of_subject(struct records records, const char *subject,
                                  struct history *ret_history,
                                  const struct event **ret_registered)
{
    const enum tally_err err =
        history_read(records.cluster, subject, 0, records.arena, ret_history, records.diag);

    *ret_registered = NULL;
    for (uint32_t i = 0; err == TALLY_OK && i < ret_history->count; i++) {
        const struct event *event = &ret_history->events[i].event;

        if (event->type == EVENT_VERSION_REGISTERED ||
            event->type == EVENT_BASE_MODEL_REGISTERED ||
            event->type == EVENT_DATASET_REGISTERED)
            *ret_registered = event;
    }
    return err;
}

enum tally_err records_of_run(struct records records, const struct event *registered,
                              struct history *ret_history)
{
    char subject[LIMIT_SUBJECT_SIZE + 1];

    *ret_history = (struct history){0};
    if (!subject_run(registered, subject)) return TALLY_OK;
    return history_read(records.cluster, subject, 0, records.arena, ret_history, records.diag);
}

struct scan {
    history_visit *visit;
    void *context;
    uint32_t count;
};

static enum tally_err visit_counted(void *context, const struct history_event *item)
{
    struct scan *scan = context;

    return ++scan->count > RECORDS_SCAN_MAX ? TALLY_E_TOO_LARGE
                                            : scan->visit(scan->context, item);
}

enum tally_err records_scan(struct records records, const char *subject, enum event_type type,
                            history_visit *visit, void *context, bool *ret_cut)
{
    const struct tally_log_result *first = NULL;
    struct tally_log_query query = {.subject = subject, .type = type, .limit = 1};
    struct scan scan = {visit, context, 0};
    enum tally_err err =
        records.cluster.calls->log(records.cluster.client, &query, &first, records.diag);

    *ret_cut = false;
    if (err != TALLY_OK) return err;
    query.from = first->records_count == 0 ? 0 : first->size;
    records.cluster.calls->free_result(first);
    for (uint64_t part = RECORDS_SCAN_MAX; query.from > 0 && err == TALLY_OK; part *= 2) {
        query.to = query.from;
        query.from = query.to > part ? query.to - part : 0;
        err = history_scan_query(records.cluster, &query, visit_counted, &scan, records.diag);
    }
    *ret_cut = scan.count > RECORDS_SCAN_MAX;
    return *ret_cut ? TALLY_OK : err;
}
