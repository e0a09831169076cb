#include "report/judgement.h"

#include "governance/rules/artifacts/registrations.h"
#include "governance/state/content.h"
#include "governance/state/registration.h"

enum { RESULT_FAILED = 2 }; /* proto/event.proto */

/* A failure is stored under the own keys of its version, and a breach under those of its
 * artifact. */
static enum tally_err keys_of(const struct entries *entries, const struct event *event,
                              struct hashes *ret_keys)
{
    struct registration registration;

    if (event->type == EVENT_MONITORING_REPORTED)
        return registrations_keys_of(entries, &event->monitoring.manifest_root, ret_keys);
    const enum tally_err err = registration_get(entries, event->subject, &registration);

    *ret_keys = registration_own(&registration);
    if (err != TALLY_OK || ret_keys->count > 0) return err;
    return registrations_keys_of(entries, &event->judged.manifest_root, ret_keys);
}

enum tally_err judgement_of(struct report *report, const struct event *event, uint64_t index,
                            struct judgement *ret_judgement)
{
    const bool evaluates = event->type == EVENT_EVALUATION_RECORDED;
    struct content content = {.first = ""};
    struct hashes keys;

    *ret_judgement = (struct judgement){
        .adverse = evaluates && event->judged.verdict == RESULT_FAILED, .miss = ""};
    if (!evaluates && event->type != EVENT_MONITORING_REPORTED) return TALLY_OK;
    const struct entries *entries = replay_entries(report->replay, &report->refusal);
    enum tally_err err = keys_of(entries, event, &keys);

    if (err == TALLY_OK && keys.count > 0) err = content_get(entries, &keys.items[0], &content);
    const struct finding *finding = findings_at(&content.findings, index);

    if (err == TALLY_OK && finding != NULL)
        *ret_judgement = (struct judgement){true, evaluates ? finding->miss : finding->label};
    return err;
}
