/* Completes the event of `tally correct`. */
#include <jansson.h>

#include "client/build/defaults/find.h"
#include "formats/event/level.h"
#include "governance/policy/licence.h"

enum tally_err take_correction(struct workflow_run *run)
{
    const enum event_subject_kind subject = event_subject_kind(run->subject, NULL);
    const bool is_environment = subject == SUBJECT_ENVIRONMENT;
    const char *field = is_environment ? "kind" : "licence";

    if (!is_environment && subject != SUBJECT_BASE && subject != SUBJECT_DATASET)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--subject=%s: only base/NAME, dataset/NAME and environment/NAME "
                             "can be corrected",
                             run->subject);
    if (workflow_has(run, is_environment ? "licence" : "kind"))
        return context_failf(run->context, TALLY_E_INVALID,
                             "a correction of %s takes --%s, and not --%s", run->subject, field,
                             is_environment ? "licence" : "kind");
    if (!workflow_has(run, field))
        return context_failf(run->context, TALLY_E_INVALID,
                             "a correction of %s takes --%s, which is missing", run->subject,
                             field);
    return workflow_set(run, "field", json_string(field));
}

enum tally_err find_corrected(struct workflow_run *run)
{
    const char *licence = context_text(run->context, "licence");
    json_t *refs = json_array();
    enum tally_err err = find_require_level(run, LEVEL_EVIDENCE, "'tally correct'");

    if (err == TALLY_OK) err = find_refer(run, "REL_CORRECTS", run->subject, refs);
    if (err == TALLY_OK && licence != NULL) {
        if (!licence_valid(licence))
            context_note(run->context,
                         "warning: '%s' is not an SPDX expression, so a policy accepts it only "
                         "if it lists exactly this text",
                         licence);
        context_note(
            run->context,
            "a corrected licence applies to new runs and approvals; existing approvals "
            "stay, unless you quarantine or revoke what they were built from");
    }
    return find_set_refs(run, err, refs);
}
