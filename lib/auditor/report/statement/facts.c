/* Counts the totals of a statement, and lists its exceptions and what went live.
 *
 * Whether an approval or a time of service is an exception is the register's judgement. Only
 * the opening of an emergency and the report of a compromised key come straight from events.
 * A condition counts if it lasted into the period, whenever it began or was reported. */
#include <stdlib.h>
#include <string.h>

#include "auditor/report/needs.h"
#include "auditor/report/statement/phrases.h"
#include "auditor/report/statement/statement.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/outcome.h"
#include "governance/state/registration.h"
#include "ledger/views/undeployed_periods.h"

const struct kind_words exception_kinds[EXCEPTION_KINDS] = {
    [SERVED_WHILE_STOPPED] = {"served_while_stopped", "Served while stopped",
                              "It was forbidden to run, as by a revocation, a quarantine, a "
                              "retirement or a failed test."},
    [SERVED_WITHOUT_APPROVAL] = {"served_without_approval", "Served without an approval",
                                 "It had none there, or only one that was withdrawn or had "
                                 "expired."},
    [AUTHOR_APPROVED] = {"author_approved", "Approved by an author",
                         "An author was an approver, or promoted the version without a vote."},
    [APPROVED_WITH_COMPROMISED_KEY] = {"approved_with_compromised_key",
                                       "Approval with a compromised key",
                                       "It was given or in use in the period, and a key behind "
                                       "it was reported as compromised."},
    [APPROVED_WITH_OVERRIDE] = {"approved_with_override", "Approval with an override",
                                "It was given or in use in the period, and a finding about the "
                                "version or an input was overridden."},
    [OVERRIDE_RECORDED] = {"override", "Override",
                           "Two people overrode a finding, such as a failed test."},
    [EMERGENCY_OPENED] = {"emergency", "Emergency",
                          "A responder was allowed to act without the usual signers. An "
                          "earlier one counts unless it was closed or had expired."},
    [EMERGENCY_USED] = {"emergency_action", "Action under an emergency",
                        "It covered a rollback, a quarantine or a retirement."},
    [KEY_COMPROMISED] = {"key_compromised", "Key reported as compromised",
                         "Somebody other than its owner may have signed with it in the period. "
                         "The report can be later."},
};

const struct kind_words unknown_kinds[UNKNOWN_KINDS] = {
    [UNKNOWN_SEPARATION] = {"separation", "Whether author and approver differed",
                            "Approvals for which the log cannot tell, as when a service "
                            "registered the version without naming a person."},
    [UNKNOWN_REASON] = {"reason", "The reason for a request",
                        "Approvals whose reason is a document that was not supplied, was "
                        "erased or cannot be shown."},
    [UNKNOWN_RUNNING] = {"running", "Whether a version really ran",
                         "Exceptions of the first two kinds that no gate observed for all or "
                         "part of their time, as when its observation was overdue."},
    [UNKNOWN_VERSION] = {"version", "Which version served",
                         "Exceptions and go-lives whose records identify only an artifact."},
    [UNKNOWN_LOST_RECORDS] = {"lost_records", "Whether records were lost",
                              "Disaster recoveries that may have dropped records of the "
                              "period."},
};

const struct event_total event_totals[EVENT_TOTALS] = {
    {"versions_registered", "new version", {EVENT_VERSION_REGISTERED}},
    {"evaluations", "test result", {EVENT_EVALUATION_RECORDED}},
    {"requests", "approval request", {EVENT_APPROVAL_REQUESTED}},
    {"votes", "approving vote", {EVENT_APPROVAL_GRANTED}},
    {"rejections", "rejection", {EVENT_APPROVAL_REJECTED}},
    {"quarantines", "quarantine", {EVENT_VERSION_QUARANTINED}},
    {"versions_revoked", "revoked version", {EVENT_VERSION_REVOKED}},
    {"incidents", "new incident", {EVENT_INCIDENT_OPENED}},
};

static const struct row_column exception_columns[] = {
    {"time", TIME_AT(struct exception, time_ms)},
    {"kind", TEXT_AT(struct exception, key)},
    {"subject", TEXT_AT(struct exception, subject)},
    {"environment", TEXT_AT(struct exception, environment)},
    {"place", TEXT_AT(struct exception, place)},
    {"until", TIME_AT(struct exception, until_ms)},
    {"lasting", TEXT_AT(struct exception, lasting)},
    {"reason", TEXT_AT(struct exception, reason)},
    {"what", TEXT_AT(struct exception, what)},
    {"observed", TEXT_AT(struct exception, observed.text)},
    {"index", OPTIONAL_NUMBER_AT(struct exception, index)},
    {"last_confirmed", TIME_AT(struct exception, observed.confirmed_ms),
     .csv_group = CSV_AFTER_DOCUMENTS},
};
const struct row_layout exception_layout = {ROW_LAYOUT(struct exception, exception_columns)};

static const struct row_column go_live_columns[] = {
    {"time", TIME_AT(struct go_live, time_ms)},
    {"version", TEXT_AT(struct go_live, version)},
    {"environment", TEXT_AT(struct go_live, environment)},
    {"place", TEXT_AT(struct go_live, place)},
    {"how", TEXT_AT(struct go_live, how)},
    {"until", TIME_AT(struct go_live, until_ms)},
    {"why", TEXT_AT(struct go_live, why)},
    {"manifest_root", HASH_AT(struct go_live, manifest_root)},
    {"index", NUMBER_AT(struct go_live, index)},
    {"last_confirmed", TIME_AT(struct go_live, confirmed_ms)},
    {"observation_overdue_since", TIME_AT(struct go_live, overdue_since_ms)},
};
const struct row_layout go_live_layout = {ROW_LAYOUT(struct go_live, go_live_columns)};

static const char *kept(const struct period_facts *facts, const char *text)
{
    return text == NULL ? NULL : region_strdup(facts->report->region, text);
}

/* Copies the texts. */
static void add_exception(struct period_facts *facts, struct exception one)
{
    one.subject = kept(facts, one.subject);
    one.environment = kept(facts, one.environment);
    one.place = kept(facts, one.place);
    one.reason = kept(facts, one.reason);
    one.what = kept(facts, one.what);
    one.brief = kept(facts, one.brief);
    one.observed.text = kept(facts, one.observed.text);
    one.key = exception_kinds[one.kind].key;
    one.position = facts->exceptions_count;
    REGION_APPEND(facts->report->region, facts->exceptions, facts->exceptions_count, one);
    facts->exception_counts[one.kind]++;
}

/* ---- from events ---- */

static void open_emergency(struct period_facts *facts, const struct replay_item *item)
{
    const struct event *event = &item->event;
    struct region *region = facts->report->region;

    if (item->record.index >= facts->size_at_end ||
        !timeline_in_scope(facts->report, NULL, event->environment))
        return;
    *REGION_MAP_PUT(region, &facts->emergencies, OUT_HEX(event->hash.bytes)) =
        (struct emergency){
            .opening = {.time_ms = item->record.time_ms,
                        .kind = EMERGENCY_OPENED,
                        .subject = kept(facts, event->subject),
                        .environment = kept(facts, event->environment),
                        .what = region_printf(region, "opened by %s", out_actor(event->actor)),
                        .index = {true, item->record.index}},
            .until_ms = event->breakglass.expires_ms,
            .review_due_ms = event->breakglass.review_due_ms};
}

static void close_emergency(struct period_facts *facts, const struct replay_item *item)
{
    struct emergency *emergency =
        MAP_GET(&facts->emergencies, OUT_HEX(item->event.breakglass.opening.bytes));

    if (emergency != NULL)
        emergency->until_ms = min_u64(emergency->until_ms, item->record.time_ms);
}

static void add_review(struct period_facts *facts, const struct replay_item *item)
{
    /* By the Finding of proto/event.proto. */
    static const char *const findings[] = {"nothing that this release knows", "justified",
                                           "unjustified", "partly justified"};
    const struct event *event = &item->event;
    struct emergency *emergency =
        MAP_GET(&facts->emergencies, OUT_HEX(event->breakglass.opening.bytes));

    if (emergency == NULL || emergency->review != NULL) return;
    emergency->review = region_printf(
        facts->report->region, "reviewed %s by %s in record %llu, and found %s",
        item->record.time_ms > emergency->review_due_ms ? "late" : "in time",
        out_actor(event->actor), (unsigned long long)item->record.index,
        findings[event->breakglass.finding < COUNT(findings) ? event->breakglass.finding : 0]);
}

static void list_emergencies(struct period_facts *facts)
{
    MAP_EACH (&facts->emergencies, emergency) {
        struct exception one = emergency->opening;
        const bool is_earlier = one.time_ms < facts->start_ms;
        const char *missing = facts->report->last_ms > emergency->review_due_ms
                                  ? "its review is overdue at the end of the log"
                                  : "not yet reviewed at the end of the log";

        if (facts->covers_nothing || (is_earlier && emergency->until_ms <= facts->start_ms))
            continue;
        one.what = region_printf(
            facts->report->region, "%s%s; %s", one.what,
            is_earlier ? " before the period, and neither closed nor expired at its start" : "",
            emergency->review == NULL ? missing : emergency->review);
        add_exception(facts, one);
    }
}

/* A compromise lasts from the record that its report names until that report. */
static void add_compromise(struct period_facts *facts, const struct replay_item *item)
{
    const struct event *event = &item->event;
    const uint64_t since = event->key_revoked.compromised_since;
    const bool is_later = item->record.index >= facts->size_at_end;

    if (item->record.time_ms < facts->report->from_ms ||
        (is_later && since >= facts->size_at_end))
        return;
    add_exception(facts,
                  (struct exception){
                      .time_ms = item->record.time_ms,
                      .kind = KEY_COMPROMISED,
                      .subject = event->subject,
                      .what = region_printf(
                          facts->report->region,
                          "the key %.16s is compromised from record %llu on; reported %sby %s",
                          OUT_HEX(event->key_revoked.key_id.bytes), (unsigned long long)since,
                          is_later ? "after the period " : "", out_actor(event->actor)),
                      .index = {true, item->record.index}});
}

void facts_needs(struct needs *needs)
{
    static const enum event_type types[] = {EVENT_BREAKGLASS_OPENED,
                                            EVENT_BREAKGLASS_CLOSED,
                                            EVENT_BREAKGLASS_REVIEWED,
                                            EVENT_KEY_REVOKED,
                                            EVENT_ENDPOINT_REGISTERED,
                                            EVENT_ENVIRONMENT_REGISTERED,
                                            0};

    needs_types(needs, types, needs->size);
    needs_types(needs, undeployed_endpoint_types, needs->size); /* for the gates */
}

/* All quarantines count alike, and a version that is revoked twice counts once. */
static void add_to_totals(struct period_facts *facts, const struct event *event)
{
    const enum event_type type =
        event_quarantines(event) ? EVENT_VERSION_QUARANTINED : event->type;

    if (type == EVENT_VERSION_REVOKED &&
        !text_set_add(facts->report->region, &facts->revoked, event->subject))
        return;
    for (size_t i = 0; i < EVENT_TOTALS; i++)
        facts->events[i] += needs_type_listed(event_totals[i].types, type);
}

void facts_add(struct period_facts *facts, const struct replay_item *item)
{
    struct report *report = facts->report;
    const struct event *event = &item->event;
    const bool is_inside = report_inside(report, item->record.time_ms);

    if (!report_allowed(item)) {
        facts->denied += is_inside;
        return;
    }
    if (is_inside) add_to_totals(facts, event);
    if (event->type == EVENT_BREAKGLASS_OPENED) open_emergency(facts, item);
    if (event->type == EVENT_BREAKGLASS_CLOSED) close_emergency(facts, item);
    if (event->type == EVENT_BREAKGLASS_REVIEWED) add_review(facts, item);
    if (event->type == EVENT_KEY_REVOKED && event->key_revoked.compromised)
        add_compromise(facts, item);
    if (event->type == EVENT_ENDPOINT_REGISTERED)
        *REGION_MAP_PUT(report->region, &facts->environments, event->subject) =
            kept(facts, event->environment);
    if (event->type == EVENT_ENVIRONMENT_REGISTERED &&
        text_same(environment_kind_word((uint8_t)event->environment_registered.kind),
                  "production"))
        (void)text_set_add(report->region, &facts->productions,
                           text_last_segment(event->subject));
}

/* ---- from the register ---- */

static struct approval_totals *totals_of(struct period_facts *facts, const char *environment)
{
    return REGION_MAP_PUT(facts->report->region, &facts->by_environment,
                          environment == NULL ? "" : environment);
}

static void count_approval(struct approval_totals *totals, const struct register_row *row)
{
    totals->approvals++;
    totals->renewals += row->kind == REGISTER_RENEWAL;
    if (row->recipe != NULL)
        totals->by_recipe++;
    else if (row->approvers.count > 0)
        totals->by_votes++;
    else
        totals->without_votes++;
    totals->separation[row->separation]++;
}

static const char *artifact_text(struct region *region, const struct tally_hash *root)
{
    return region_printf(region, "artifact %s", OUT_HEX(root->bytes));
}

static const char *service_key(struct region *region, const char *place,
                               const struct tally_hash *root)
{
    return region_printf(region, "%s %s", place, OUT_HEX(root->bytes));
}

/* Joins the first `max` notes about one exception of a row. */
static const char *notes_of(const struct period_facts *facts, const struct register_row *row,
                            enum register_exception about, size_t max, struct region *region)
{
    struct row_texts notes = {.count = 0};
    size_t count = 0;

    if (row->time_ms < facts->report->from_ms)
        REGION_APPEND(region, notes.items, notes.count,
                      "approved before the period, and served in it");
    for (size_t i = 0; i < row->notes.count; i++)
        if (row->note_exceptions[i] == about && count++ < max)
            REGION_APPEND(region, notes.items, notes.count, row->notes.items[i]);
    if (count > max)
        REGION_APPEND(region, notes.items, notes.count,
                      region_printf(region, STATEMENT_EXCEPTIONS " has %zu more", count - max));
    return phrase_append(region, phrase_join(region, &notes, "; "), "; by ",
                         phrase_join(region, &row->by, " and "));
}

static void add_row_as(struct period_facts *facts, const struct register_row *row,
                       enum exception_kind kind, const char *what, const char *brief)
{
    add_exception(facts, (struct exception){.time_ms = row->time_ms,
                                            .kind = kind,
                                            .subject = row->version,
                                            .environment = row->environment,
                                            .what = what,
                                            .brief = brief,
                                            .index = row->index});
}

static void add_row_if(struct period_facts *facts, const struct register_row *row,
                       enum register_exception about, enum exception_kind kind)
{
    enum { PRINTED_MAX = 2 }; /* an approval can rely on many overrides */

    if ((row->exception_set >> about & 1) == 0) return;
    struct region *scratch = region_open();

    add_row_as(facts, row, kind, notes_of(facts, row, about, SIZE_MAX, scratch),
               notes_of(facts, row, about, PRINTED_MAX, scratch));
    region_close(scratch);
}

/* These two exceptions of an approval also concern each later period in which it is in use. */
static enum tally_err take_lasting(void *facts, const struct register_row *row)
{
    add_row_if(facts, row, EXCEPTION_COMPROMISED_KEY, APPROVED_WITH_COMPROMISED_KEY);
    add_row_if(facts, row, EXCEPTION_OVERRIDE, APPROVED_WITH_OVERRIDE);
    return TALLY_OK;
}

/* The times of service come from take_refusal(), which also has those of earlier approvals. */
static enum tally_err take_row(void *context, const struct register_row *row)
{
    struct period_facts *facts = context;

    if (row->kind == REGISTER_EMERGENCY)
        add_row_if(facts, row, EXCEPTION_EMERGENCY, EMERGENCY_USED);
    if (row->kind == REGISTER_OVERRIDE)
        add_row_if(facts, row, EXCEPTION_OVERRIDE, OVERRIDE_RECORDED);
    if (!register_is_approval(row)) return TALLY_OK;
    count_approval(&facts->totals, row);
    if (row->rule != NULL)
        ++*REGION_MAP_PUT(facts->report->region, &facts->rules_applied, row->rule);
    count_approval(totals_of(facts, row->environment), row);
    if (row->separation == SEPARATION_NO)
        add_row_as(facts, row, AUTHOR_APPROVED, row->separation_why, NULL);
    facts->unknown_counts[UNKNOWN_SEPARATION] += row->separation == SEPARATION_NOT_KNOWN;
    facts->unknown_counts[UNKNOWN_REASON] += row->reason_state != NULL && row->reason == NULL;
    return take_lasting(facts, row);
}

static enum tally_err take_refusal(void *context, const struct register_refusal *one)
{
    struct period_facts *facts = context;
    const struct row_refusal *refusal = &one->refusal;
    const uint64_t until_ms = min_u64(refusal->until_ms, facts->end_ms);
    const char *lasting = facts->covers_end ? "at least until the end of the period"
                                            : "still at the end of the log";

    if (facts->covers_nothing || refusal->from_ms > until_ms) return TALLY_OK;
    (void)text_set_add(facts->report->region, &facts->refused,
                       service_key(facts->report->region, one->place, &one->manifest_root));
    facts->unknown_counts[UNKNOWN_VERSION] += one->version == NULL;
    facts->unknown_counts[UNKNOWN_RUNNING] +=
        one->observed.time.unobserved_ms > 0 || one->observed.was_overdue ||
        !(one->observed.was_running || one->observed.was_stopped);
    add_exception(
        facts, (struct exception){
                   .time_ms = refusal->from_ms,
                   .kind = one->lacks_approval ? SERVED_WITHOUT_APPROVAL : SERVED_WHILE_STOPPED,
                   .subject = one->version != NULL
                                  ? one->version
                                  : artifact_text(facts->report->region, &one->manifest_root),
                   .environment = one->environment,
                   .place = one->place,
                   .until_ms = until_ms,
                   .duration_ms = until_ms - refusal->from_ms,
                   .lasting = refusal->until_ms > facts->end_ms ||
                                      (facts->covers_end && until_ms == facts->end_ms)
                                  ? lasting
                                  : NULL,
                   .reason = refusal->reason,
                   .what = refusal->why,
                   .observed = one->observed,
                   .is_only_observed = one->is_only_observed,
                   .index = {refusal->cause.record != 0, refusal->cause.record}});
    return TALLY_OK;
}

/* ---- what went live ---- */

static void count_go_live(struct region *region, struct approval_totals *totals,
                          const struct go_live *one)
{
    totals->go_lives++;
    (void)text_set_add(region, &totals->live_versions,
                       one->version != NULL ? one->version : OUT_HEX(one->manifest_root.bytes));
}

static const char *way_of(const struct timeline_period *period)
{
    if (timeline_is_only_observed(period)) return "observation";
    if (period->deployed == NULL) return "alias";
    return period->deployed->start == SERVICE_RESTORED ? "rollback" : "deployment";
}

static void set_end(const struct period_facts *facts, const struct timeline_period *period,
                    struct go_live *one)
{
    const struct observed_last last =
        timeline_last_word(register_timeline(facts->collector), period);

    one->until_ms = period->until.time_ms;
    one->why = period->why;
    one->confirmed_ms = last.confirmed_ms;
    one->overdue_since_ms =
        observed_is_overdue(last, facts->report->last_ms) ? last.overdue_from_ms : 0;
}

static void add_go_live(struct period_facts *facts, const struct timeline_period *period,
                        bool has_exception)
{
    struct region *region = facts->report->region;
    struct go_live one = {.time_ms = period->from.time_ms,
                          .version = period->version,
                          .environment = period->environment,
                          .place = period->place,
                          .how = way_of(period),
                          .manifest_root = period->root,
                          .index = period->from.index,
                          .has_exception = has_exception};

    set_end(facts, period, &one);
    REGION_APPEND(region, facts->go_lives, facts->go_lives_count, one);
    count_go_live(region, &facts->totals, &one);
    count_go_live(region, totals_of(facts, one.environment), &one);
    facts->unknown_counts[UNKNOWN_VERSION] += one.version == NULL;
}

/* If a deployment in the period takes the place of an observation, that is the go-live. */
static bool is_go_live(const struct report *report, const struct timeline_period *period)
{
    return report_inside(report, period->from.time_ms) &&
           !(timeline_is_only_observed(period) &&
             period->undeployed->end == UNDEPLOYED_DEPLOYED &&
             report_inside(report, period->until.time_ms));
}

/* An observation that closely follows its artifact's service there is a restart, or a replica
 * that outlives its deployment. It is no go-live, and a restart continues the previous one. */
static void list_go_lives(struct period_facts *facts)
{
    struct previous {
        uint64_t ended_ms;
        size_t observed; /* 1 + the position of its go-live, if that is an observation */
    };
    const struct timeline *timeline = register_timeline(facts->collector);
    struct region *region = facts->report->region;
    MAP_OF(struct previous) services = {0}; /* by service_key() */

    for (size_t i = 0; i < timeline->count; i++) {
        const struct timeline_period *period = &timeline->periods[i];
        const char *key = service_key(region, period->place, &period->root);
        struct previous *previous = REGION_MAP_PUT(region, &services, key);
        const bool is_observed = timeline_is_only_observed(period);

        if (is_observed && previous->ended_ms != 0 &&
            period->from.time_ms <= previous->ended_ms + GATE_GAP_MAX_MS) {
            if (previous->observed != 0)
                set_end(facts, period, &facts->go_lives[previous->observed - 1]);
        } else {
            const bool is_listed = is_go_live(facts->report, period);

            if (is_listed) add_go_live(facts, period, MAP_GET(&facts->refused, key) != NULL);
            previous->observed = is_listed && is_observed ? facts->go_lives_count : 0;
        }
        previous->ended_ms = max_u64(previous->ended_ms, period->until.time_ms);
    }
}

/* ---- the end ---- */

/* The lost records followed the snapshot's last one, and preceded the recovery. */
bool facts_may_have_lost(const struct period_facts *facts, size_t position)
{
    const struct report *report = facts->report;

    return facts->snapshots_ms[position] < (report->has_to ? report->to_ms : UINT64_MAX) &&
           report->recoveries.items[position].time_ms >= report->from_ms;
}

static enum tally_err list_gates(struct period_facts *facts)
{
    struct report *report = facts->report;
    struct gate_summaries all = {.count = 0};
    const enum tally_err err = gate_coverage_finish(&facts->coverage, report->last_ms, &all);

    for (uint32_t i = 0; i < all.count; i++) {
        struct gate_summary one = all.items[i];
        const char **environment = MAP_GET(&facts->environments, one.endpoint);

        one.environment = environment == NULL ? "" : *environment;
        if (!timeline_in_scope(report, NULL, one.environment)) continue;
        REGION_APPEND(report->region, facts->gates.items, facts->gates.count, one);
    }
    return err;
}

/* The order is total, because qsort() differs between C libraries. */
static int compare_exceptions(const void *one, const void *other)
{
    const struct exception *a = one, *b = other;

    if (a->time_ms != b->time_ms) return a->time_ms < b->time_ms ? -1 : 1;
    return (a->position > b->position) - (a->position < b->position);
}

enum tally_err facts_end(struct period_facts *facts)
{
    list_emergencies(facts);
    enum tally_err err = register_each_row(facts->collector, take_row, facts);

    if (err == TALLY_OK) err = register_each_earlier(facts->collector, take_lasting, facts);
    if (err == TALLY_OK) err = register_each_refusal(facts->collector, take_refusal, facts);
    if (err == TALLY_OK) err = list_gates(facts);
    list_go_lives(facts);
    for (size_t i = 0; i < facts->report->recoveries.count; i++)
        facts->unknown_counts[UNKNOWN_LOST_RECORDS] += facts_may_have_lost(facts, i);
    if (facts->exceptions_count > 1)
        qsort(facts->exceptions, facts->exceptions_count, sizeof *facts->exceptions,
              compare_exceptions);
    return err;
}
