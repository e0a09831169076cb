/* Compares the causes of every answer with the log, so that each history tests them.
 *
 * A registry links to the record that a cause names, so that record must be an event that can
 * have this effect, and must be about the cause's subject. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "eligibility/driver.h"
#include "formats/event/feature.h"
#include "governance/eligibility/cause.h"
#include "ledger/read/read.h"

#define RESULTS     "evaluation.recorded attestation.attached "
#define REVOCATIONS "version.revoked base_model.status "
#define QUARANTINES "version.quarantined base_model.status dataset.quarantined "
#define APPROVALS   "stage.transitioned "

static const struct kind {
    const char *name;
    const char *reason; /* NULL: the same as the name */
    const char *types;  /* of its record, each followed by a space; NULL: it has no record */
} kinds[] = {
    {"unknown", NULL, NULL},
    {"revoked", NULL, REVOCATIONS},
    {"input_revoked", NULL, REVOCATIONS},
    {"quarantined", NULL, QUARANTINES},
    {"input_quarantined", NULL, QUARANTINES},
    {"data_quarantined", NULL, QUARANTINES},
    {"data_withdrawn", NULL, "dataset.consent_withdrawn "},
    {"evaluation_failed", NULL, RESULTS},
    {"evidence_retracted", NULL, RESULTS},
    /* The state has only the newest change of a version (docs/spec/eligibility.md). */
    {"retired", NULL, "version.retired version.revoked version.quarantined version.released "},
    {CAUSE_REGISTRATION_RETRACTED, "retired", "correction.recorded "},
    {"rolled_back", NULL, "deployment.rolled_back "},
    {"not_approved", NULL, NULL},
    {CAUSE_NEVER_APPROVED, "not_approved", NULL},
    {CAUSE_OTHER_VERSION, "not_approved", NULL},
    {CAUSE_APPROVAL_WITHDRAWN, "not_approved", "approval.withdrawn "},
    {"approval_expired", NULL, APPROVALS},
    {"key_compromised", NULL, APPROVALS},
    {"model_archived", NULL, "model.archived alias.removed "},
    {"other_base", NULL, NULL},
};

static void require(bool holds, const char *what, const struct tally_cause *cause,
                    const char *text)
{
    if (holds) return;
    (void)fprintf(stderr, "%s: the kind %s, record %" PRIu64 " and subject '%s' for \"%s\"\n",
                  what, cause->kind, cause->record, cause->subject, text);
    exit(EXIT_FAILURE);
}

/* Returns the type of the cause's record. */
static const char *check_record(struct driver *driver, const struct tally_cause *cause,
                                const char *text, struct arena *scratch)
{
    struct event event;

    driver_must(driver, ledger_read_event(driver->run.store, cause->record, scratch, &event,
                                          &driver->diag));
    require(cause->subject[0] == '\0' || text_same(cause->subject, event.subject),
            "the record is about another subject", cause, text);
    return event_type_name(event.type);
}

static void check_no(struct driver *driver, const struct tally_answer *answer,
                     struct arena *scratch)
{
    const struct tally_cause *cause = &answer->cause;
    const char *why = answer->check.why;
    const struct kind *kind = kinds;
    char type[64];

    while (kind < kinds + COUNT(kinds) - 1 && !text_same(kind->name, cause->kind)) kind++;
    require(text_same(kind->name, cause->kind), "the kind is not defined", cause, why);
    require(text_same(kind->reason == NULL ? kind->name : kind->reason, answer->reason),
            "the kind does not belong to the reason", cause, why);
    if (cause->record == 0) {
        require(kind->types == NULL ||
                    !level_has(ledger_level(driver->run.ledger), FEATURE_FINDING_AUTHORITY),
                "the record is missing", cause, why);
        return;
    }
    (void)snprintf(type, sizeof type, "%s ", check_record(driver, cause, why, scratch));
    require(kind->types != NULL && strstr(kind->types, type) != NULL, type, cause, why);
}

void causes_check(struct driver *driver, const struct tally_answer *answer)
{
    const bool is_strict_no = answer->check.answer == TALLY_E_WARNING;
    struct arena *scratch = NULL;

    driver_must(driver, arena_open(0, &scratch));
    for (size_t i = 0; i < answer->warnings_count; i++) {
        const struct tally_warning *warning = &answer->warnings[i];
        const struct tally_cause *cause = &answer->warning_causes[i];

        require(text_same(cause->kind, warning->type) && cause->record == warning->index,
                "the cause is not that of the warning", cause, warning->text);
        if (cause->record != 0) (void)check_record(driver, cause, warning->text, scratch);
    }
    if (answer->check.answer == TALLY_OK)
        require(answer->cause.kind[0] == '\0', "a yes has a cause", &answer->cause, "");
    else if (is_strict_no)
        require(answer->cause.record == answer->warnings[0].index,
                "the record is not that of the first warning", &answer->cause, "");
    else
        check_no(driver, answer, scratch);
    arena_close(scratch);
}
