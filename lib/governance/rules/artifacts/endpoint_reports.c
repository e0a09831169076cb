#include "governance/rules/artifacts/endpoint_reports.h"

#include "governance/policy/policy_monitor.h"
#include "governance/rules/artifacts/findings.h"
#include "governance/rules/artifacts/registrations.h"

/* Values of DeploymentFault and MonitoringOutcome in event.proto. */
enum { FAULT_CAPACITY = 3, FAULT_CANCELLED = 4 };
enum { OUTCOME_BREACH = 3 };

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

/* An endpoint's report is about an artifact, not about the event's subject. */
enum tally_err endpoint_reports_change(const struct entries *entries, const struct event *event,
                                       const struct facts *facts, struct finding *report)
{
    struct hashes keys;
    bool adds;
    enum tally_err err;

    if (event->type == EVENT_MONITORING_REPORTED) {
        const enum policy_report judged =
            judge_report(entries->arena, event, &facts->facts.governed, report);

        if (report->label == NULL) return TALLY_E_NO_MEMORY;
        if (judged == POLICY_REPORT_UNJUDGED) return TALLY_OK;
        report->kind = FINDING_BREACH;
        report->detail = (uint8_t)event->monitoring.kind;
        report->root = event->monitoring.manifest_root;
        adds = judged == POLICY_REPORT_BREACH;
    } else {
        report->kind = FINDING_ROLLBACK;
        report->detail = (uint8_t)event->deployment.cause;
        report->root = event->deployment.manifest_root;
        adds = true;
        if (report->detail == FAULT_CAPACITY || report->detail == FAULT_CANCELLED)
            return TALLY_OK;
    }
    err = registrations_keys_of(entries, &report->root, &keys);
    return err == TALLY_OK ? findings_attach(entries, &keys, report, adds) : err;
}
