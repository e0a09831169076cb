#include "governance/rules/artifacts/endpoint_reports.h"

#include "crypto/hash.h"
#include "governance/policy/policy_monitor.h"
#include "governance/rules/artifacts/findings.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/state/content.h"
#include "governance/state/period.h"

/* Values of DeploymentFault and MonitoringOutcome in event.proto. */
enum { FAULT_CAPACITY = 3, FAULT_CANCELLED = 4 };
enum { OUTCOME_BREACH = 3 };
/* How far a reporter's clock may be ahead of the ledger's. */
enum { CLOCK_TOLERANCE_MS = 5 * 60 * 1000 };

/* Judge a monitoring report by its outcome and by the policy. A missed threshold becomes
 * the label of the finding, which is NULL if memory runs out. */
static enum policy_report judge_report(struct arena *arena, const struct event *event,
                                       const struct decide_governed *governed,
                                       struct finding *report)
{
    char text[THRESHOLD_TEXT_SIZE];
    struct threshold_miss miss;
    const enum policy_report judged =
        governed->policy == NULL ? POLICY_REPORT_UNJUDGED
                                 : policy_monitor(governed->policy, governed->view, &miss);

    if (judged == POLICY_REPORT_BREACH) {
        report->label =
            (const char *)arena_copy(arena, text_bytes(threshold_miss_text(&miss, text))).data;
        return judged;
    }
    if (event->monitoring.outcome == METRIC_MEASURED) return judged;
    return event->monitoring.outcome == OUTCOME_BREACH ? POLICY_REPORT_BREACH
                                                       : POLICY_REPORT_WITHIN;
}

/* ---- periods ---- */

/* A report can only be about the past. */
static struct period period_of(const struct event *event, uint64_t time_ms)
{
    const uint64_t from_ms = event->monitoring.from_ms, to_ms = event->monitoring.to_ms;

    return (struct period){from_ms < time_ms ? from_ms : 0, to_ms < time_ms ? to_ms : time_ms};
}

/* Does the report claim a period that is not over? */
static bool is_premature(const struct event *event, uint64_t time_ms)
{
    return event->monitoring.from_ms >= time_ms ||
           event->monitoring.to_ms > time_ms + CLOCK_TOLERANCE_MS;
}

/* Find the record of the breach that stands in the report's series; 0 if there is none. */
static enum tally_err find_breach(const struct entries *entries, const struct hashes *keys,
                                  const struct finding *report, uint64_t *ret_index)
{
    struct content content = {.first = ""};
    const enum tally_err err =
        keys->count == 0 ? TALLY_OK : content_get(entries, &keys->items[0], &content);

    *ret_index = 0;
    for (uint32_t i = 0; i < content.findings.count && err == TALLY_OK; i++) {
        const struct finding *finding = &content.findings.items[i];

        if (finding->kind == FINDING_BREACH && finding->detail == report->detail &&
            hash_equal(&finding->root, &report->root) &&
            strcmp(finding->subject, report->subject) == 0)
            *ret_index = finding->index;
    }
    return err;
}

/* Let the periods decide whether a report replaces or ends the breach of its series. */
static enum tally_err weigh_report(const struct govern *govern, const struct event *event,
                                   const struct hashes *keys, const struct finding *report,
                                   bool is_breach)
{
    const struct entries *entries = &govern->entries;
    struct period own = period_of(event, govern->time_ms), standing = {0, 0};
    uint64_t index;
    enum tally_err err = find_breach(entries, keys, report, &index);

    if (err == TALLY_OK && index != 0) err = period_get(entries, index, &standing);
    if (err != TALLY_OK) return err;
    if (!is_breach) {
        const bool ends = index != 0 && !is_premature(event, govern->time_ms) &&
                          own.start_ms >= standing.start_ms && own.end_ms > standing.end_ms;

        return ends ? findings_attach(entries, keys, report, false) : TALLY_OK;
    }
    /* One breach stands for both, so only a report that is later than both ends it. */
    if (own.start_ms < standing.start_ms) own.start_ms = standing.start_ms;
    if (own.end_ms < standing.end_ms)
        return period_put(entries, index, (struct period){own.start_ms, standing.end_ms});
    err = period_put(entries, report->index, own);
    return err == TALLY_OK ? findings_attach(entries, keys, report, true) : err;
}

/* ---- events ---- */

static enum tally_err add_report(const struct govern *govern, const struct event *event,
                                 const struct facts *facts, struct finding *report)
{
    const struct entries *entries = &govern->entries;
    const enum policy_report judged =
        judge_report(entries->arena, event, &facts->facts.governed, report);
    const bool is_breach = judged == POLICY_REPORT_BREACH;
    struct hashes keys;

    if (report->label == NULL) return TALLY_E_NO_MEMORY;
    if (judged == POLICY_REPORT_UNJUDGED) return TALLY_OK;
    report->kind = FINDING_BREACH;
    report->detail = (uint8_t)event->monitoring.kind;
    report->root = event->monitoring.manifest_root;
    const enum tally_err err = registrations_keys_of(entries, &report->root, &keys);

    if (err != TALLY_OK) return err;
    return facts->governance.level < LEVEL_EVIDENCE
               ? findings_attach(entries, &keys, report, is_breach)
               : weigh_report(govern, event, &keys, report, is_breach);
}

static enum tally_err add_rollback(const struct entries *entries, const struct event *event,
                                   struct finding *report)
{
    struct hashes keys;

    report->kind = FINDING_ROLLBACK;
    report->detail = (uint8_t)event->deployment.cause;
    report->root = event->deployment.manifest_root;
    if (report->detail == FAULT_CAPACITY || report->detail == FAULT_CANCELLED) return TALLY_OK;
    const enum tally_err err = registrations_keys_of(entries, &report->root, &keys);

    return err == TALLY_OK ? findings_attach(entries, &keys, report, true) : err;
}

enum tally_err endpoint_reports_change(const struct govern *govern, const struct event *event,
                                       const struct facts *facts, struct finding *report)
{
    return event->type == EVENT_MONITORING_REPORTED
               ? add_report(govern, event, facts, report)
               : add_rollback(&govern->entries, event, report);
}
