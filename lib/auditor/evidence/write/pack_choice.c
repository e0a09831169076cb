/* Decides which of the records that concern a pack are required, and how many of the optional
 * ones it takes.
 *
 * Required are the failures and breaches of the interval, its other records unless they are
 * routine, and the stops of a version at any time. A pack that cannot hold them is refused.
 * Automation adds routine records without a limit, so they are optional, and never prevent a
 * pack. The page states these rules (page_omissions.c), so a change needs a new edition. */
#include <string.h>

#include "auditor/evidence/write/pack_work.h"
#include "auditor/report/needs.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "ledger/views/observed_periods.h"
#include "program/region.h"

/* The bits of work->marks. Those from CITED to LINK are classes of optional records. */
enum {
    CHOSEN = 1 << 0,
    CITED = 1 << 1,           /* an evaluation that an answer has read */
    OUTSIDE_FAILURE = 1 << 2, /* before or after the interval; the following ones are in it */
    OWN_NOTE = 1 << 3,
    RESULT = 1 << 4,
    REPORT = 1 << 5,
    OTHER_NOTE = 1 << 6,
    OTHER_RESULT = 1 << 7, /* in a version's pack, of another version */
    OPERATION = 1 << 8,    /* an observation or the anchor of a log segment */
    RENEWAL = 1 << 9,      /* an OPERATION that has proved to repeat its gate's mode */
    LINK = 1 << 10,        /* a deployment of any time that proves service periods */
    ONLY_LINK = 1 << 11,   /* it was chosen for no other reason */
    EVALUATION = 1 << 12,  /* it is known to be one, and need not be read for its type */

    IN_SERIES = RESULT | REPORT | OTHER_RESULT | OPERATION,
};

enum { NEWEST_MAX = 100 };

/* In the order of their choice. LINK is last, because its records get no support, which they
 * would need if a later class referred to one. */
static const struct optional {
    uint16_t mark;
    uint32_t newest; /* the records to keep if it is shortened */
    const char *text;
} classes[] = {
    {OUTSIDE_FAILURE, PACK_CLASS_MAX, "failures outside its interval that no verdict counts"},
    {CITED, PACK_CLASS_MAX, "older evaluations that its verdicts have read"},
    {OWN_NOTE, NEWEST_MAX, "older notes about the version"},
    {RESULT, NEWEST_MAX, "older evaluations that did not fail"},
    {REPORT, NEWEST_MAX, "older monitoring reports without a breach"},
    {OTHER_NOTE, NEWEST_MAX, "older notes"},
    {OTHER_RESULT, NEWEST_MAX, "older evaluations of other versions that did not fail"},
    {OPERATION, NEWEST_MAX, "older observations and anchors of log segments"},
    {RENEWAL, NEWEST_MAX, "older observations in which a gate repeated its mode"},
    {LINK, PACK_CLASS_MAX, "deployments that would prove its service periods"},
};

static uint64_t log_size(const struct pack_work *work)
{
    return work->report->checkpoint->checkpoint.size;
}

bool pack_work_ok(struct pack_work *work, enum tally_err err)
{
    if (work->err == TALLY_OK) work->err = err;
    return work->err == TALLY_OK;
}

bool pack_work_read(struct pack_work *work, uint64_t index, struct arena *arena,
                    struct replay_item *ret_item)
{
    arena_reset(arena);
    return work->err == TALLY_OK && pack_work_ok(work, report_continues(work->report)) &&
           pack_work_ok(work, prover_record(work->prover, index, arena, ret_item, &work->diag));
}

/* ---- required records -------------------------------------------------------------------- */

enum tally_err pack_refuse_size(struct report *report)
{
    return fail(&report->refusal, TALLY_E_TOO_LARGE,
                "the pack would have more than %d records that it must not omit; choose a "
                "shorter interval with --from and --to",
                PACK_RECORDS_MAX);
}

bool pack_is_chosen(const struct pack_work *work, uint64_t index)
{
    ASSERT(index < log_size(work));
    return (work->marks[index] & CHOSEN) != 0;
}

static bool is_inside(const struct pack_work *work, uint64_t index)
{
    return index >= work->from && index < work->to;
}

/* A shorter interval is the remedy only if the interval has most of the records. */
static enum tally_err refuse_full(const struct pack_work *work)
{
    uint32_t outside = 0;

    for (uint32_t i = 0; i < work->count; i++) outside += !is_inside(work, work->records[i]);
    if (outside < work->count / 2) return pack_refuse_size(work->report);
    return fail(&work->report->refusal, TALLY_E_TOO_LARGE,
                "the pack would have more than %d records that it must not omit, at least %u "
                "of them outside its interval, so a shorter interval may not suffice; %s",
                PACK_RECORDS_MAX, outside,
                work->report->subject == NULL ? "write a pack for each version with --version"
                                              : "list them with 'tally report bundle'");
}

void pack_choose(struct pack_work *work, uint64_t index)
{
    if (work->err != TALLY_OK || pack_is_chosen(work, index)) return;
    if (work->count == PACK_RECORDS_MAX) {
        work->err = refuse_full(work);
        return;
    }
    work->records[work->count++] = index;
    work->marks[index] |= CHOSEN;
}

void pack_choose_listed(struct pack_work *work, const uint64_t *indexes, size_t count)
{
    for (size_t i = 0; i < count; i++) pack_choose(work, indexes[i]);
}

/* Returns the class of a routine record, or 0. */
static uint16_t class_of(enum event_type type, bool allowed)
{
    if (type == EVENT_ANNOTATION_ADDED) return OTHER_NOTE;
    if (!allowed) return 0;
    if (type == EVENT_EVALUATION_RECORDED) return RESULT;
    if (type == EVENT_MONITORING_REPORTED) return REPORT;
    return type == EVENT_DEPLOYMENT_OBSERVED || type == EVENT_OPLOG_ANCHORED ? OPERATION : 0;
}

bool pack_is_routine(enum event_type type, bool allowed)
{
    return class_of(type, allowed) != 0;
}

static void offer_outside(struct pack_work *work, struct mirror_match record)
{
    /* They stop a version or one of its results, or they end such a stop. */
    static const enum event_type stops[] = {EVENT_VERSION_QUARANTINED,
                                            EVENT_VERSION_RELEASED,
                                            EVENT_VERSION_REVOKED,
                                            EVENT_VERSION_RETIRED,
                                            EVENT_VERSION_DEPRECATED,
                                            EVENT_APPROVAL_REJECTED,
                                            EVENT_APPROVAL_WITHDRAWN,
                                            EVENT_EVALUATION_RETRACTED,
                                            EVENT_ATTESTATION_RETRACTED,
                                            EVENT_CORRECTION_RECORDED,
                                            0};

    if (record.allowed && needs_type_listed(stops, record.type))
        pack_choose(work, record.index);
    else if (report_is_adverse(work->report, record.index))
        work->marks[record.index] |= OUTSIDE_FAILURE;
}

void pack_offer(struct pack_work *work, const char *subject, struct mirror_match record)
{
    const char *version = work->report->subject;
    uint16_t mark = class_of(record.type, record.allowed);

    ASSERT(record.index < log_size(work));
    if (mark == RESULT) work->marks[record.index] |= EVALUATION;
    if (!is_inside(work, record.index)) {
        offer_outside(work, record);
        return;
    }
    if (mark == OTHER_NOTE && text_same(version, subject)) mark = OWN_NOTE;
    if (mark == RESULT && version != NULL && !text_same(version, subject)) mark = OTHER_RESULT;
    if (mark == 0) pack_choose(work, record.index);
    work->marks[record.index] |= mark;
    work->has_interval_record = true;
}

void pack_offer_link(struct pack_work *work, uint64_t index)
{
    if (!pack_is_chosen(work, index)) work->marks[index] |= LINK;
}

bool pack_has_link(const struct pack_work *work, uint64_t index)
{
    return (work->marks[index] & (CHOSEN | LINK)) != 0;
}

bool pack_is_only_link(const struct pack_work *work, uint64_t index)
{
    return (work->marks[index] & ONLY_LINK) != 0;
}

void pack_cite(struct pack_work *work, uint64_t index)
{
    struct replay_item item;

    if (is_inside(work, index) && report_is_adverse(work->report, index))
        pack_choose(work, index);
    if ((work->marks[index] & EVALUATION) != 0) work->marks[index] |= CITED;
    if (pack_is_chosen(work, index) || (work->marks[index] & CITED) != 0 ||
        !pack_work_read(work, index, work->other, &item))
        return;
    if (item.event.type == EVENT_EVALUATION_RECORDED)
        work->marks[index] |= CITED;
    else
        pack_choose(work, index);
}

void pack_choose_subject(struct pack_work *work, const char *subject)
{
    const char *version = work->report->subject;
    const bool all = version == NULL ? event_subject_kind(subject, NULL) == SUBJECT_VERSION
                                     : strcmp(subject, version) == 0;
    struct mirror_matches matches;

    if (work->err != TALLY_OK ||
        !text_set_add(work->report->region, &work->expanded, subject) ||
        !pack_work_ok(work,
                      prover_find_subject(work->prover, subject, all, &matches, &work->diag)))
        return;
    for (size_t i = 0; i < matches.count; i++) {
        const struct mirror_match record = matches.items[i];

        if (record.allowed && !pack_is_routine(record.type, true) &&
            prover_describes(subject, record.type))
            pack_choose(work, record.index);
        else
            pack_offer(work, subject, record);
    }
}

void pack_choose_adverse(struct pack_work *work)
{
    const struct mirror_matches *adverse = &work->report->adverse;

    for (size_t i = 0; i < adverse->count; i++)
        if ((work->marks[adverse->items[i].index] & IN_SERIES) != 0)
            pack_choose(work, adverse->items[i].index);
}

/* ---- series ------------------------------------------------------------------------------ */

/* A series is the evaluations of a version in one suite, or the reports, observations or
 * anchors of one kind at an endpoint. */
struct series {
    uint64_t failure;        /* its newest failure or breach, or 0 */
    MAP_OF(uint64_t) newest; /* stated outcome -> the newest other record with it */
};

enum { SERIES_NAME_SIZE = LIMIT_SUBJECT_SIZE + LIMIT_NAME_SIZE + OUT_HEX_SIZE + 32 };

/* Writes the name of an event's series, and returns the outcome that it states. */
static uint32_t name_series(const struct event *event, char to[SERIES_NAME_SIZE])
{
    struct text name = text_begin(to, SERIES_NAME_SIZE);

    text_put(&name, "%s %u", event->subject, (unsigned)event->type);
    switch (event->type) {
    case EVENT_EVALUATION_RECORDED:
        text_put(&name, " %u %s", event->judged.kind, event->judged.suite);
        return event->judged.verdict;
    case EVENT_MONITORING_REPORTED:
        text_put(&name, " %u %s", event->monitoring.kind,
                 OUT_HEX(event->monitoring.manifest_root.bytes));
        return event->monitoring.outcome;
    case EVENT_DEPLOYMENT_OBSERVED:
        text_put(&name, " %s", OUT_HEX(event->deployment.manifest_root.bytes));
        return event->deployment.stopped;
    default:
        return 0;
    }
}

static void extend_series(struct pack_work *work, struct series *series, uint32_t outcome,
                          uint64_t index)
{
    char key[16];

    if (report_is_adverse(work->report, index)) {
        series->failure = index;
        return;
    }
    (void)snprintf(key, sizeof key, "%u", outcome);
    uint64_t *newest = REGION_MAP_PUT(work->report->region, &series->newest, key);

    if (*newest < series->failure) pack_choose(work, index);
    *newest = index;
}

struct gate_modes {
    MAP_OF(uint32_t) by_name; /* of a series and a replica */
};

/* Returns whether the replica's previous observation of the artifact in the interval stated the
 * same mode, with no stop of the artifact since. */
static bool repeats_mode(struct region *region, struct gate_modes *modes,
                         const struct event *event, const char *series)
{
    const struct event_deployment *observed = &event->deployment;
    char name[SERIES_NAME_SIZE + LIMIT_SUBJECT_SIZE + 1];

    if (event->type != EVENT_DEPLOYMENT_OBSERVED) return false;
    (void)snprintf(name, sizeof name, "%s %s", series, observed->replica);
    uint32_t *mode = REGION_MAP_PUT(region, &modes->by_name, name);
    const uint32_t previous = *mode;

    *mode = observed_is_renewal(observed) ? observed->gate_mode : 0;
    return *mode != 0 && *mode == previous;
}

/* The records are read in their order, so each page of the log is read once. */
void pack_choose_series(struct pack_work *work)
{
    MAP_OF(struct series) all = {0};
    struct gate_modes modes = {0};
    char name[SERIES_NAME_SIZE];
    struct replay_item item;

    for (uint64_t i = work->from; i < work->to; i++) {
        if ((work->marks[i] & IN_SERIES) == 0) continue;
        if (!pack_work_read(work, i, work->item, &item)) return;
        const uint32_t outcome = name_series(&item.event, name);

        extend_series(work, REGION_MAP_PUT(work->report->region, &all, name), outcome, i);
        if (repeats_mode(work->report->region, &modes, &item.event, name))
            work->marks[i] ^= OPERATION | RENEWAL;
    }
    MAP_EACH (&all, series) {
        MAP_EACH (&series->newest, index)
            if ((work->marks[*index] & OTHER_RESULT) == 0) pack_choose(work, *index);
    }
}

/* ---- optional records -------------------------------------------------------------------- */

/* Counts the records that have a mark, but none of the marks in `without`. */
static uint64_t count_marked(const struct pack_work *work, uint16_t mark, uint16_t without)
{
    const uint64_t size = log_size(work);
    uint64_t count = 0;

    for (uint64_t i = 0; i < size; i++) count += (work->marks[i] & (mark | without)) == mark;
    return count;
}

/* Half of the free space stays free for the records that support these. */
static void choose_class(struct pack_work *work, const struct optional *group)
{
    const uint64_t waiting = count_marked(work, group->mark, CHOSEN);
    const bool takes_all = waiting < PACK_CLASS_MAX && group->mark != RENEWAL;
    const uint64_t wanted = takes_all ? waiting : min_u64(waiting, group->newest);
    const uint64_t space = (PACK_RECORDS_MAX - work->count) / 2;
    uint64_t left = wanted < space ? wanted : space;

    for (uint64_t i = log_size(work); left > 0 && i-- > 0;) {
        if ((work->marks[i] & (group->mark | CHOSEN)) != group->mark) continue;
        pack_choose(work, i);
        if (group->mark == LINK) work->marks[i] |= ONLY_LINK;
        left--;
    }
}

/* A class whose support does not fit is dropped. So are the later ones, because work->expanded
 * then names subjects whose records are no longer chosen. */
void pack_choose_optional(struct pack_work *work,
                          void (*support)(struct pack_work *work, uint32_t first))
{
    for (size_t i = 0; i < COUNT(classes) && work->err == TALLY_OK; i++) {
        const uint32_t fitting = work->count;

        choose_class(work, &classes[i]);
        support(work, fitting);
        if (work->err != TALLY_E_TOO_LARGE) continue;
        while (work->count > fitting) work->marks[work->records[--work->count]] ^= CHOSEN;
        work->report->refusal.text[0] = '\0';
        work->err = TALLY_OK;
        return;
    }
}

void pack_note_omitted(const struct pack_work *work)
{
    uint16_t told = CHOSEN;

    for (size_t i = 0; i < COUNT(classes); i++) {
        const uint64_t count = count_marked(work, classes[i].mark, told);

        told |= classes[i].mark;
        if (count > 0)
            output_note(work->report->output,
                        "the pack omits %llu %s; 'tally report changes' lists them",
                        (unsigned long long)count, classes[i].text);
    }
}
