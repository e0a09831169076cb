/* Makes the rows from what register.c has collected. This waits until the end of the log,
 * because a later record can end an approval, or erase its reason. */
#include <inttypes.h>
#include <stdlib.h>

#include "auditor/report/approvals/collector.h"
#include "auditor/review/document_view.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "ledger/views/service_words.h"

const char *const register_kind_words[] = {
    [REGISTER_APPROVAL] = "approval", [REGISTER_RENEWAL] = "renewal",
    [REGISTER_SERVICE] = "service",   [REGISTER_EMERGENCY] = "emergency",
    [REGISTER_OVERRIDE] = "override",
};
const char *const separation_words[] = {
    [SEPARATION_UNASKED] = "",
    [SEPARATION_YES] = "yes",
    [SEPARATION_NO] = "no",
    [SEPARATION_NOT_KNOWN] = "not known",
};
const char *const register_exception_words[] = {
    [EXCEPTION_EMERGENCY] = "emergency",     [EXCEPTION_OVERRIDE] = "override",
    [EXCEPTION_NO_APPROVAL] = "no_approval", [EXCEPTION_COMPROMISED_KEY] = "compromised_key",
    [EXCEPTION_NOT_ALLOWED] = "not_allowed",
};
const char *const register_end_words[] = {
    [REGISTER_NOT_ENDED] = "",
    [REGISTER_END_ORDINARY] = "ordinary",
    [REGISTER_END_OTHER] = "other",
};

static const struct row_column columns[] = {
    {"time", TIME_AT(struct register_row, time_ms)},
    {"kind", WORD_AT(struct register_row, kind, register_kind_words)},
    {"version", TEXT_AT(struct register_row, version)},
    {"environment", TEXT_AT(struct register_row, environment)},
    {"exceptions", TEXTS_AT(struct register_row, exceptions)},
    {"separation", WORD_AT(struct register_row, separation, separation_words)},
    {"separation_why", TEXT_AT(struct register_row, separation_why)},
    {"authors", TEXTS_AT(struct register_row, authors)},
    {"requesters", TEXTS_AT(struct register_row, requesters)},
    {"reason", TEXT_AT(struct register_row, reason)},
    {"reason_state", TEXT_AT(struct register_row, reason_state)},
    {"approvers", TEXTS_AT(struct register_row, approvers)},
    {"recipe", TEXT_AT(struct register_row, recipe)},
    {"rule", TEXT_AT(struct register_row, rule)},
    {"rules", TEXTS_AT(struct register_row, rules)},
    {"policy", OPTIONAL_NUMBER_AT(struct register_row, policy)},
    {"results", TEXTS_AT(struct register_row, results)},
    {"promoted_by", TEXTS_AT(struct register_row, promoters)},
    {"expires", TIME_AT(struct register_row, expires_ms)},
    {"served_at", TEXTS_AT(struct register_row, served_at)},
    {"served_from", TIME_AT(struct register_row, served_from_ms)},
    {"served_until", TIME_AT(struct register_row, served_until_ms)},
    {"service", TEXTS_AT(struct register_row, service), .has_lines = true},
    {"not_allowed", REFUSALS_AT(struct register_row, not_allowed)},
    {"end", WORD_AT(struct register_row, end, register_end_words), .is_repeat = true},
    {"ended", TEXT_AT(struct register_row, ended)},
    {"ended_at", TIME_AT(struct register_row, ended_ms)},
    {"why", TEXT_AT(struct register_row, why)},
    {"notes", TEXTS_AT(struct register_row, notes), .has_lines = true},
    {"acted_by", TEXTS_AT(struct register_row, by)},
    {"manifest_root", HASH_AT(struct register_row, manifest_root)},
    {"index", OPTIONAL_NUMBER_AT(struct register_row, index)},
    {"request_index", OPTIONAL_NUMBER_AT(struct register_row, request_index)},
};
const struct row_layout register_layout = {ROW_LAYOUT(struct register_row, columns),
                                           .head_count = 4};

/* ---- refusals ---- */

struct refused {
    const struct timeline_period *period;
    struct register_refusal found;
};
struct refused_list {
    size_t count;
    struct refused *items;
};

static int compare_refused(const void *a, const void *b)
{
    const struct refused *one = a, *other = b;
    const uint64_t one_ms = one->found.refusal.from_ms, other_ms = other->found.refusal.from_ms;

    if (one_ms != other_ms) return one_ms < other_ms ? -1 : 1;
    if (one->period != other->period) return one->period < other->period ? -1 : 1;
    return one->found.lacks_approval - other->found.lacks_approval;
}

/* The log says nothing about the time after its last record. */
static void add_refused(const struct timeline *timeline, const struct timeline_period *period,
                        enum timeline_no kind, struct region *region, struct refused_list *list)
{
    const struct report *report = timeline->report;
    const bool is_covered = report->has_to && report->to_ms <= report->last_ms;
    const struct row_refusals parts =
        timeline_refusals(timeline, period, kind, report->from_ms,
                          is_covered ? report->to_ms : UINT64_MAX, region);

    for (size_t i = 0; i < parts.count && report->from_ms <= report->last_ms; i++) {
        const struct register_refusal found = {.place = period->place,
                                               .environment = period->environment,
                                               .version = period->version,
                                               .manifest_root = period->root,
                                               .is_only_observed =
                                                   timeline_is_only_observed(period),
                                               .refusal = parts.items[i],
                                               .lacks_approval = kind == TIMELINE_UNAPPROVED};

        REGION_APPEND(region, list->items, list->count, (struct refused){period, found});
    }
}

static struct refused_list list_refused(const struct approval_register *collector,
                                        struct region *region)
{
    const struct timeline *timeline = &collector->timeline;
    struct refused_list list = {.count = 0};

    for (size_t i = 0; i < timeline->count; i++) {
        add_refused(timeline, &timeline->periods[i], TIMELINE_UNAPPROVED, region, &list);
        add_refused(timeline, &timeline->periods[i], TIMELINE_STOPPED, region, &list);
    }
    if (list.count > 1) qsort(list.items, list.count, sizeof *list.items, compare_refused);
    return list;
}

/* A case goes on if its cause changes, or if a replica outlives its deployment. */
static void join_refused(struct refused_list *list, struct region *region)
{
    struct open_case {
        struct register_refusal *found;
        const char *why; /* of its last part */
    };
    MAP_OF(struct open_case) newest = {0};
    size_t count = 0;

    for (size_t i = 0; i < list->count; i++) {
        const struct register_refusal next = list->items[i].found;
        struct open_case *last =
            REGION_MAP_PUT(region, &newest,
                           region_printf(region, "%d %s %s %s", next.lacks_approval, next.place,
                                         next.environment, OUT_HEX(next.manifest_root.bytes)));

        if (last->found == NULL || last->found->refusal.until_ms != next.refusal.from_ms) {
            list->items[count] = list->items[i];
            *last = (struct open_case){&list->items[count++].found, next.refusal.why};
            continue;
        }
        struct row_refusal *refusal = &last->found->refusal;

        refusal->until_ms = next.refusal.until_ms;
        last->found->is_only_observed = last->found->is_only_observed && next.is_only_observed;
        if (!text_same(last->why, next.refusal.why))
            refusal->why = region_printf(region, "%s; then %s", refusal->why, next.refusal.why);
        last->why = next.refusal.why;
    }
    list->count = count;
}

enum tally_err register_each_refusal(struct approval_register *collector,
                                     register_refusal_fn *visit, void *context)
{
    struct region *region = region_open();
    struct refused_list list = list_refused(collector, region);
    enum tally_err err = TALLY_OK;

    join_refused(&list, region);
    for (size_t i = 0; i < list.count && err == TALLY_OK; i++) {
        struct register_refusal *found = &list.items[i].found;

        found->observed = timeline_observed(&collector->timeline, list.items[i].period,
                                            &found->refusal, region);
        err = visit(context, found);
    }
    region_close(region);
    return err;
}

/* ---- the parts of a row ---- */

struct periods {
    size_t count;
    const struct timeline_period **items;
};

struct maker {
    const struct approval_register *collector;
    MAP_OF(struct periods) by_stage;
    struct region *region; /* of one row */
    struct register_row row;
    register_row_fn *visit;
    void *context;
};

static void add_exception(struct maker *maker, enum register_exception exception,
                          const char *note)
{
    maker->row.exception_set |= UINT32_C(1) << exception;
    if (note == NULL) return;
    size_t count = maker->row.notes.count;

    REGION_APPEND(maker->region, maker->row.note_exceptions, count, exception);
    REGION_APPEND(maker->region, maker->row.notes.items, maker->row.notes.count, note);
}

static void note_refusals(struct maker *maker, const struct timeline_period *period,
                          enum register_exception exception, struct row_refusals parts)
{
    for (size_t i = 0; i < parts.count; i++) {
        const struct row_refusal *part = &parts.items[i];
        const char *observed =
            timeline_observed(&maker->collector->timeline, period, part, maker->region).text;

        add_exception(maker, exception,
                      region_printf(maker->region, "at %s, from %s: %s%s%s", period->place,
                                    OUT_TIME_MS(part->from_ms), part->why,
                                    observed == NULL ? "" : "; in that time it was ",
                                    observed == NULL ? "" : observed));
    }
}

/* Adds the refusals in the part from_ms <= time < until_ms of a period. */
static void add_refusals(struct maker *maker, const struct timeline_period *period,
                         uint64_t from_ms, uint64_t until_ms)
{
    struct row_refusals *all = &maker->row.not_allowed, parts[TIMELINE_NOS];

    for (enum timeline_no kind = 0; kind < TIMELINE_NOS; kind++)
        parts[kind] = timeline_refusals(&maker->collector->timeline, period, kind, from_ms,
                                        until_ms, maker->region);
    for (size_t i = 0; i < parts[TIMELINE_ANY_NO].count; i++)
        REGION_APPEND(maker->region, all->items, all->count, parts[TIMELINE_ANY_NO].items[i]);
    note_refusals(maker, period, EXCEPTION_NO_APPROVAL, parts[TIMELINE_UNAPPROVED]);
    note_refusals(maker, period, EXCEPTION_NOT_ALLOWED, parts[TIMELINE_STOPPED]);
}

/* Adds the part from_ms <= time < until_ms of a period; UINT64_MAX: it has not ended. */
static void add_service(struct maker *maker, const struct timeline_period *period,
                        uint64_t from_ms, uint64_t until_ms, const char *why)
{
    static const char *const ways[] = {[UNDEPLOYED_ALIAS] = "recorded as the target of",
                                       [UNDEPLOYED_OBSERVED] = "observed, but not live, at"};
    struct register_row *row = &maker->row;
    struct region *region = maker->region;
    const struct timeline *timeline = &maker->collector->timeline;
    struct observed_last last = timeline_last_word(timeline, period);
    char word[SERVICE_TEXT_SIZE];

    if (until_ms == UINT64_MAX && last.confirmed_ms != 0)
        why = observed_last_text(last, timeline->report->last_ms, word);
    else
        last.overdue_from_ms = UINT64_MAX; /* a deployment or an alias needs no renewal */
    if (until_ms == UINT64_MAX) row->served_last = observed_last_join(row->served_last, last);
    const char *text = region_printf(
        region, "%s %s from %s %s%s%s%s",
        period->undeployed == NULL ? "recorded as deployed at" : ways[period->undeployed->kind],
        period->place, OUT_TIME_MS(from_ms), until_ms == UINT64_MAX ? "onwards" : "until ",
        until_ms == UINT64_MAX ? "" : OUT_TIME_MS(until_ms), why == NULL ? "" : ": ",
        why == NULL ? "" : why);

    if (row->service.count == 0) row->served_from_ms = from_ms;
    row->served_until_ms = max_u64(row->served_until_ms, until_ms);
    REGION_APPEND(region, row->service.items, row->service.count, text);
    if (!text_among(period->place, row->served_at.items, row->served_at.count))
        REGION_APPEND(region, row->served_at.items, row->served_at.count, period->place);
}

static int compare_refusals(const void *a, const void *b)
{
    const struct row_refusal *one = a, *other = b;

    if (one->from_ms != other->from_ms) return one->from_ms < other->from_ms ? -1 : 1;
    if (one->until_ms != other->until_ms) return one->until_ms < other->until_ms ? -1 : 1;
    return strcmp(one->why, other->why);
}

/* Lists the service under an approval. Returns the period whose end ended it, or NULL. */
static const struct timeline_period *put_service(struct maker *maker,
                                                 const struct register_entry *entry)
{
    const struct register_row *row = &entry->row;
    const struct periods *periods =
        MAP_GET(&maker->by_stage, STAGE_OF(row->version, row->environment));
    const uint64_t next = entry->next.index == 0 ? UINT64_MAX : entry->next.index;
    const uint64_t next_ms = entry->next.index == 0 ? UINT64_MAX : entry->next.time_ms;
    const struct timeline_period *last = NULL;
    bool lasts = false;

    for (size_t i = 0; periods != NULL && i < periods->count; i++) {
        const struct timeline_period *period = periods->items[i];
        const bool has_ended = period->until.index != 0 && period->until.index < next;
        const uint64_t from_ms = max_u64(period->from.time_ms, row->time_ms);
        const uint64_t until_ms = has_ended ? period->until.time_ms : next_ms;

        if (period->from.index > next || (has_ended && period->until.index < row->index.value))
            continue;
        const char *later = next == UINT64_MAX ? NULL : "continued under the next approval";

        add_service(maker, period, from_ms, until_ms, has_ended ? period->why : later);
        add_refusals(maker, period, from_ms, until_ms);
        /* A replica that has not reported its stop does not undo a replacement. */
        if (!has_ended && !timeline_is_only_observed(period)) lasts = true;
        if (has_ended && period->end != TIMELINE_NO_END &&
            (last == NULL || period->until.index > last->until.index))
            last = period;
    }
    if (maker->row.not_allowed.count > 1)
        qsort(maker->row.not_allowed.items, maker->row.not_allowed.count,
              sizeof(struct row_refusal), compare_refusals);
    return lasts ? NULL : last;
}

static struct register_ending ending_of_service(const struct timeline_period *last)
{
    static const char *const words[] = {[TIMELINE_REPLACED] = "replaced",
                                        [TIMELINE_ROLLED_BACK] = "rolled_back",
                                        [TIMELINE_TAKEN_DOWN] = "taken_down"};

    if (last == NULL) return (struct register_ending){.word = NULL};
    return (struct register_ending){words[last->end], last->why, last->until.time_ms,
                                    last->end == TIMELINE_REPLACED};
}

static void keep_earlier(struct register_ending *kept, struct register_ending other)
{
    if (other.word == NULL) return;
    if (kept->word == NULL || (other.time_ms != 0 && other.time_ms < kept->time_ms))
        *kept = other;
}

/* A decision against the version shows whenever it was made. Otherwise the first end counts, so
 * that the approval of a replaced version can expire unremarked. */
static struct register_ending choose_ending(struct maker *maker,
                                            const struct register_entry *entry,
                                            const struct timeline_period *last)
{
    const bool is_retired = entry->retirement.word != NULL;
    struct register_ending ending = ending_of_service(last);

    if (entry->stop.word != NULL) return entry->stop;
    if (entry->withdrawal.word != NULL) return entry->withdrawal;
    if (is_retired && !entry->retirement.is_ordinary) return entry->retirement;
    if (last != NULL && last->end == TIMELINE_ROLLED_BACK) return ending;
    /* An ordinary retirement says why the version was taken down. */
    if (is_retired && last != NULL && last->end == TIMELINE_TAKEN_DOWN &&
        (entry->lapse.word == NULL || entry->lapse.time_ms > ending.time_ms))
        return entry->retirement;
    keep_earlier(&ending, entry->retirement);
    keep_earlier(&ending, entry->lapse);
    if (ending.word != NULL || entry->next.index == 0) return ending;
    return (struct register_ending){
        "renewed",
        region_printf(maker->region, "renewed by record %" PRIu64, entry->next.index),
        entry->next.time_ms, true};
}

static void put_reason(struct maker *maker, const struct register_entry *entry)
{
    struct report_documents *documents = &maker->collector->report->documents;
    const struct event_document *reason =
        MAP_GET(&maker->collector->reasons, OUT_HEX(entry->request.bytes));

    if (reason == NULL) return;
    maker->row.reason_state = "not_read";
    if (!documents->exists) return;
    const bool is_erased = erasure_index_find(&documents->naming.erasures, &entry->request,
                                              &reason->id.hash, NULL);
    const struct document_view *view =
        document_view_read(&documents->store, reason, is_erased, region_arena(maker->region));

    ALLOCATED(view != NULL);
    maker->row.reason = view->text;
    maker->row.reason_state = document_view_state_word(view->state);
}

static void put_approval(struct maker *maker, const struct register_entry *entry)
{
    struct register_row *row = &maker->row;
    const struct register_ending ending =
        choose_ending(maker, entry, put_service(maker, entry));

    put_reason(maker, entry);
    if (ending.word == NULL) return;
    row->end = ending.is_ordinary ? REGISTER_END_ORDINARY : REGISTER_END_OTHER;
    row->ended = ending.word;
    row->why = ending.why;
    row->ended_ms = ending.time_ms;
}

/* ---- rows ---- */

static enum tally_err give_row(struct maker *maker)
{
    struct register_row *row = &maker->row;

    if (row->served_until_ms == UINT64_MAX) row->served_until_ms = 0;
    for (int i = 0; i < REGISTER_EXCEPTIONS; i++)
        if ((row->exception_set >> i & 1) != 0)
            REGION_APPEND(maker->region, row->exceptions.items, row->exceptions.count,
                          register_exception_words[i]);
    const enum tally_err err = maker->visit(maker->context, row);

    region_reset(maker->region);
    return err;
}

static enum tally_err give_service(struct maker *maker, const struct refused *refused)
{
    const struct register_refusal *from = &refused->found;

    if (!from->lacks_approval) return TALLY_OK;
    maker->row = (struct register_row){.time_ms = from->refusal.from_ms,
                                       .kind = REGISTER_SERVICE,
                                       .version = from->version,
                                       .environment = from->environment,
                                       .manifest_root = from->manifest_root};
    add_service(maker, refused->period, from->refusal.from_ms, from->refusal.until_ms, NULL);
    add_refusals(maker, refused->period, from->refusal.from_ms, from->refusal.until_ms);
    return give_row(maker);
}

static int compare_override(const void *index, const void *override)
{
    const uint64_t one = *(const uint64_t *)index;
    const uint64_t other = ((const struct register_override *) override)->index;

    return (one > other) - (one < other);
}

static const struct register_override *override_at(const struct approval_register *collector,
                                                   uint64_t index)
{
    return bsearch(&index, collector->overrides, collector->overrides_count,
                   sizeof *collector->overrides, compare_override);
}

const char *register_overridden(const struct approval_register *collector, uint64_t index)
{
    const struct register_override *override = override_at(collector, index);

    return override == NULL ? NULL : override->subject;
}

/* An override has no environment, and one of a base or of data can concern any model. */
static enum tally_err give_override(struct maker *maker)
{
    const struct approval_register *collector = maker->collector;
    const char *model = collector->report->scopes[REPORT_MODEL].subject;
    const struct register_override *override = override_at(collector, maker->row.index.value);

    if (override == NULL) return TALLY_OK;
    if (model[0] != '\0' && maker->row.version != NULL && !override->concerns_a_row &&
        !text_is_below(maker->row.version, model))
        return TALLY_OK;
    add_exception(maker, EXCEPTION_OVERRIDE, override->note);
    return give_row(maker);
}

static enum tally_err give_entry(struct maker *maker, const struct register_entry *entry)
{
    struct register_row *row = &maker->row;

    *row = entry->row;
    if (row->kind == REGISTER_OVERRIDE) return give_override(maker);
    if (register_is_approval(row)) put_approval(maker, entry);
    /* An override had no effect on a version that was out of use by then. */
    const uint64_t used_until_ms =
        row->ended_ms == 0 ? UINT64_MAX : max_u64(row->ended_ms, row->served_until_ms);

    for (size_t i = 0; i < entry->marks_count; i++) {
        const struct register_mark *mark = &entry->marks[i];

        if (mark->exception != EXCEPTION_OVERRIDE || mark->time_ms <= used_until_ms)
            add_exception(maker, mark->exception, mark->note);
    }
    return give_row(maker);
}

enum tally_err register_each_row(struct approval_register *collector, register_row_fn *visit,
                                 void *context)
{
    struct region *region = region_open();
    const struct refused_list refused = list_refused(collector, region);
    const struct register_entries *entries = &collector->entries;
    struct maker maker = {collector, .region = region_open(), .visit = visit,
                          .context = context};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < collector->timeline.count; i++) {
        const struct timeline_period *period = &collector->timeline.periods[i];

        if (period->version == NULL) continue;
        struct periods *periods = REGION_MAP_PUT(
            region, &maker.by_stage, STAGE_OF(period->version, period->environment));

        REGION_APPEND(region, periods->items, periods->count, period);
    }
    for (size_t i = 0, k = 0; (i < entries->count || k < refused.count) && err == TALLY_OK;) {
        if (k == refused.count ||
            (i < entries->count &&
             entries->items[i]->row.time_ms <= refused.items[k].found.refusal.from_ms))
            err = give_entry(&maker, entries->items[i++]);
        else
            err = give_service(&maker, &refused.items[k++]);
    }
    region_close(maker.region);
    region_close(region);
    return err;
}

enum tally_err register_each_earlier(struct approval_register *collector,
                                     register_row_fn *visit, void *context)
{
    const struct report *report = collector->report;
    struct maker maker = {collector, .region = region_open(), .visit = visit,
                          .context = context};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < collector->lasting.count && err == TALLY_OK; i++) {
        const struct register_entry *entry = collector->lasting.items[i];

        maker.row = entry->row;
        for (size_t k = 0; k < entry->marks_count; k++) {
            const struct register_mark *mark = &entry->marks[k];

            if (mark->exception != EXCEPTION_EMERGENCY &&
                (!report->has_to || mark->time_ms < report->to_ms))
                add_exception(&maker, mark->exception, mark->note);
        }
        err = give_row(&maker);
    }
    region_close(maker.region);
    return err;
}
