#include "governance/rules/artifacts/endings.h"

#include "formats/event/level.h"
#include "governance/eligibility/inquiry.h"
#include "governance/rules/artifacts/correct.h"
#include "governance/rules/artifacts/findings.h"
#include "governance/rules/failures.h"

enum { PERSONS_TO_OVERRIDE = 2 };

struct search {
    struct inquiry inquiry;
    struct findings findings; /* on the weights of the event's subject */
};

/* A subject has one quarantine at a time and is revoked once, and a release names its
 * quarantine. Findings under other names do not count here. */
static enum tally_err gather_status(struct search *search, const struct event *event,
                                    struct decide_assertion *assertion)
{
    const struct finding *named = NULL;
    enum tally_err err = findings_of_event(search->inquiry.entries, &search->findings,
                                           &event->bytes_changed.quarantine, &named);

    for (uint32_t i = 0; i < search->findings.count && err == TALLY_OK; i++) {
        const struct finding *finding = &search->findings.items[i];
        bool ended = false;

        if (strcmp(finding->subject, event->subject) != 0) continue;
        err = inquiry_ended(&search->inquiry, finding, ENDING_ENTIRELY, "", &ended);
        if (ended) continue;
        if (finding->kind == FINDING_REVOCATION) assertion->revoked = true;
        if (finding->kind != FINDING_QUARANTINE || err != TALLY_OK) continue;
        if (finding == named) assertion->ends_it = true;
        /* A release in a narrower scope frees the subject itself, and another one may
         * follow. */
        err = inquiry_ended(&search->inquiry, finding, ENDING_IN_SCOPE, "", &ended);
        if (!ended) assertion->again = true;
    }
    return err;
}

static enum tally_err gather_retraction(struct search *search, const struct event *event,
                                        struct facts *facts)
{
    const struct event_ref *ref = event_ref(event, REL_CORRECTS);
    const struct finding *failure = NULL;
    const enum tally_err err = findings_of_event(search->inquiry.entries, &search->findings,
                                                 &ref->event_hash, &failure);

    if (err != TALLY_OK || failure == NULL || failure->kind != FINDING_FAILURE) return err;
    facts->facts.objection.not_own = strcmp(failure->actor, event->actor) != 0;
    /* It is not retracted while it still counts for some version. */
    return inquiry_ended(&search->inquiry, failure, ENDING_ENTIRELY, "",
                         &facts->refs[ref - event->refs].retracted);
}

/* Read the extent of the override. Its `version` is NULL if it should name one and does not. */
static enum tally_err read_override(const struct entries *entries, const struct event *event,
                                    uint32_t level, struct ending *ret_ending)
{
    const char *field = event->correction_recorded.field;
    const struct event_ref *ref = event_ref(event, REL_APPROVES);
    enum tally_err err = TALLY_OK;

    *ret_ending = (struct ending){.extent = ENDING_FOR_SERVED, .version = ""};
    if (strcmp(field, EVENT_OVERRIDE_ENTIRELY) == 0) ret_ending->extent = ENDING_ENTIRELY;
    if (strcmp(field, EVENT_OVERRIDE_FOR_VERSION) != 0) return TALLY_OK;
    *ret_ending = (struct ending){.extent = ENDING_FOR_VERSION};
    if (ref != NULL) err = registered_path_get(entries, &ref->event_hash, &ret_ending->version);
    if (ret_ending->version == NULL) return err;
    const enum event_subject_kind kind = event_subject_kind(ret_ending->version, NULL);

    if (kind != SUBJECT_VERSION && (kind != SUBJECT_DATASET || level < LEVEL_EVIDENCE))
        ret_ending->version = NULL;
    return err;
}

static enum tally_err gather_override(struct search *search, const struct event *event,
                                      struct facts *facts)
{
    const struct entries *entries = search->inquiry.entries;
    const struct ending *override = &facts->override;
    const struct finding *finding = NULL;
    bool ended = false;
    enum tally_err err =
        read_override(entries, event, facts->governance.level, &facts->override);

    facts->facts.objection.answered = true;
    if (err == TALLY_OK)
        err = findings_of_event(entries, &search->findings,
                                &event_ref(event, REL_CORRECTS)->event_hash, &finding);
    if (err != TALLY_OK || finding == NULL || override->version == NULL) return err;
    err = inquiry_ended(&search->inquiry, finding, ENDING_ENTIRELY, "", &ended);
    if (err == TALLY_OK && !ended)
        err = inquiry_ended(&search->inquiry, finding, override->extent, override->version,
                            &ended);
    facts->facts.objection.holds = !ended;
    facts->overrides_failure = finding->kind == FINDING_FAILURE;
    return err;
}

static bool is_override(const struct event *event)
{
    return event->type == EVENT_CORRECTION_RECORDED &&
           (strcmp(event->correction_recorded.field, EVENT_OVERRIDE) == 0 ||
            strcmp(event->correction_recorded.field, EVENT_OVERRIDE_ENTIRELY) == 0 ||
            strcmp(event->correction_recorded.field, EVENT_OVERRIDE_FOR_VERSION) == 0);
}

enum tally_err endings_gather(struct govern *govern, const struct batch *batch,
                              const struct event *event, struct facts *facts)
{
    const bool retracts = event_type_info(event->type)->effect == EFFECT_RETRACTS;
    struct search search;
    enum tally_err err;

    if (event_corrects_registration(event)) return correct_gather(govern, batch, event, facts);
    if (!retracts && !is_override(event) && artifacts_asserted(event) == NULL) return TALLY_OK;
    search.inquiry = inquiry_of(&govern->entries, &facts->governance, govern->time_ms);
    err = findings_of_subject(&govern->entries, event, facts, &search.findings);
    if (err != TALLY_OK) return err;
    if (retracts) return gather_retraction(&search, event, facts);
    if (!is_override(event)) return gather_status(&search, event, &facts->facts.assertion);
    err = gather_override(&search, event, facts);
    return err == TALLY_OK ? artifacts_count_signers(govern, batch, event, facts,
                                                     &facts->facts.objection.persons)
                           : err;
}

void endings_decide(const struct decide_objection *objection, struct failures *failures)
{
    fail_if(failures, objection->not_own, RULE_FAILURE_NOT_YOURS);
    if (objection->corrects) {
        fail_if(failures, objection->persons < PERSONS_TO_OVERRIDE, RULE_CORRECTION_BY_TWO);
        fail_if(failures, !objection->holds, RULE_CORRECTION_TARGET);
    }
    if (!objection->answered) return;
    fail_if(failures, !objection->holds, RULE_OBJECTION_ABSENT);
    fail_if(failures, objection->persons < PERSONS_TO_OVERRIDE, RULE_SET_ASIDE_BY_TWO);
}

enum tally_err endings_change(const struct govern *govern, const struct event *event,
                              const struct facts *facts)
{
    if (facts->facts.objection.corrects) return correct_change(govern, event);
    if (!facts->facts.objection.answered || !facts->overrides_failure) return TALLY_OK;
    return retracted_put(&govern->entries, &event_ref(event, REL_CORRECTS)->event_hash,
                         govern->index);
}
