/* The rules for events that end a finding or correct a registration, from feature level 4 on
 * (endings.h).
 *
 * A failure can be retracted only by its own actor. An override of any finding needs two
 * persons who may revoke versions, and so does a correction of a licence, a class or an
 * environment's kind, because it can permit what the policy denied. An ending that depends on
 * a compromised key does not count, so it can be recorded again. */
#include "governance/rules/artifacts/endings.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/adverse.h"
#include "governance/eligibility/inquiry.h"
#include "governance/rules/artifacts/data_classes.h"
#include "governance/rules/artifacts/findings.h"
#include "governance/rules/artifacts/input_evidence.h"
#include "governance/rules/govern.h"
#include "governance/state/classes.h"
#include "governance/state/data_files.h"
#include "governance/state/licences.h"

/* ---- corrections ----------------------------------------------------------------------- */

/* Set facts->facts.objection, for an event that event_corrects_registration() accepts. */
static enum tally_err gather_correction(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    struct decide_objection *objection = &facts->facts.objection;
    struct stated_licence licence = {.index = 0};
    struct setting environment = {.grade = 0};
    struct stated_class stated = {.index = 0};
    enum tally_err err;

    if (event->correction_recorded.kind != 0)
        err = setting_get(entries, event->subject, &environment);
    else if (event->correction_recorded.data_class != 0)
        err = class_of_subject(entries, event->subject, &stated);
    else
        err = licence_of_subject(entries, event->subject, &licence);
    if (err != TALLY_OK) return err;
    objection->corrects = true;
    objection->holds = hash_equal(&event_ref(event, REL_CORRECTS)->event_hash,
                                  &facts->facts.subject.registration) &&
                       environment.corrections.count < CORRECTIONS_MAX &&
                       stated.corrections_count < CORRECTIONS_MAX &&
                       licence.corrections.count < CORRECTIONS_MAX;
    return artifacts_count_signers(event, facts, &objection->persons);
}

/* If the registration stated no licence, its content that has none gets this one. */
static enum tally_err correct_licence(const struct entries *entries, const char *path,
                                      const struct correction *correction)
{
    struct registration registration;
    struct stated_licence licence;
    struct hashes files = {.count = 0};
    enum tally_err err = licence_of_subject(entries, path, &licence);

    if (err == TALLY_OK) err = registration_get(entries, path, &registration);
    if (err == TALLY_OK) err = data_files_get(entries, path, &files);
    if (err != TALLY_OK) return err;
    licence.index = registration.index;
    licence.subject = path;
    err = ARENA_APPEND(entries->arena, licence.corrections.items, licence.corrections.count,
                       *correction);
    if (err == TALLY_OK) err = licence_put(entries, &licence);
    if (err == TALLY_OK)
        err = licence_put_first(entries, &licence, registration_own(&registration));
    return err == TALLY_OK ? licence_put_first(entries, &licence, files) : err;
}

static enum tally_err apply_correction(const struct govern *govern, const struct event *event)
{
    const struct correction correction = {govern->index, event->correction_recorded.licence,
                                          (uint8_t)event->correction_recorded.kind};
    const struct entries *entries = &govern->entries;
    struct setting environment;

    if (correction.kind == 0) return correct_licence(entries, event->subject, &correction);
    enum tally_err err = setting_get(entries, event->subject, &environment);

    if (err == TALLY_OK)
        err = ARENA_APPEND(entries->arena, environment.corrections.items,
                           environment.corrections.count, correction);
    return err == TALLY_OK ? setting_put(entries, event->subject, &environment) : err;
}

/* ---- releases, retractions and overrides ----------------------------------------------- */

struct search {
    struct inquiry inquiry;
    struct findings findings; /* on the weights of the event's subject */
};

/* Could the event stop a version that an earlier finding of the same kind does not stop? */
static bool stops_more(const struct facts *facts, const struct finding *earlier)
{
    /* The earlier one can be ended by people who never learn of this one. */
    if (level_has(facts->governance.level, FEATURE_FURTHER_STOPS)) return true;
    if (!level_has(facts->governance.level, FEATURE_STRONGER_FINDINGS_ALLOWED)) return false;
    for (uint32_t i = 0; i < earlier->endings_count; i++)
        if (earlier->endings[i].extent == ENDING_FOR_VERSION) return true;
    if (!authority_includes(&earlier->authority, &facts->authority)) return true;
    if (earlier->label[0] == '\0') return false; /* it applies in every environment */
    return !bytes_equal(text_bytes(earlier->label), facts->facts.emergency.only_in);
}

/* A subject gets a further quarantine or revocation only if that stops more, and a release
 * names its quarantine. Findings under other names do not count here. */
static enum tally_err gather_status(struct search *search, const struct event *event,
                                    struct facts *facts)
{
    struct decide_assertion *assertion = &facts->facts.assertion;
    const struct finding *named = NULL;
    enum tally_err err = findings_of_event(search->inquiry.entries, &search->findings,
                                           &event->bytes_changed.quarantine, &named);

    for (uint32_t i = 0; i < search->findings.count && err == TALLY_OK; i++) {
        const struct finding *finding = &search->findings.items[i];
        bool ended = false;

        if (strcmp(finding->subject, event->subject) != 0) continue;
        err = inquiry_ended(&search->inquiry, finding, ENDING_ENTIRELY, "", &ended);
        if (ended) continue;
        if (finding->kind == FINDING_REVOCATION &&
            !(event_revokes(event) && stops_more(facts, finding)))
            assertion->revoked = true;
        if (finding->kind != FINDING_QUARANTINE || err != TALLY_OK) continue;
        if (finding == named) assertion->ends_it = true;
        if (stops_more(facts, finding)) continue;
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
    struct attestation of_input;
    enum tally_err err = findings_of_event(search->inquiry.entries, &search->findings,
                                           &ref->event_hash, &failure);

    if (err == TALLY_OK) err = input_evidence_named_failure(event, facts, &of_input);
    if (err != TALLY_OK) return err;
    if (failure == NULL && of_input.index != 0) {
        facts->facts.objection.not_own = strcmp(of_input.recorder, event->actor) != 0;
        return TALLY_OK;
    }
    if (failure == NULL || failure->kind != FINDING_FAILURE) {
        /* The retraction of a pass counts whichever key is compromised. */
        if (inquiry_has(&search->inquiry, FEATURE_FULL_CHAIN_ALLOWS_STOPS))
            facts->facts.trust.too_deep = false;
        return TALLY_OK;
    }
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

    if (kind == SUBJECT_VERSION) return err;
    if (kind == SUBJECT_DATASET && level_has(level, FEATURE_DATA_SET_OVERRIDES)) return err;
    ret_ending->version = NULL; /* no other subject can be exempted */
    return err;
}

/* A failed check of data has no finding, so its override can only retract it for everybody. */
static enum tally_err gather_override_of_input(const struct event *event, struct facts *facts)
{
    struct attestation failure;
    bool ended = false;
    enum tally_err err = input_evidence_named_failure(event, facts, &failure);

    if (err != TALLY_OK || failure.index == 0 || facts->override.extent == ENDING_FOR_VERSION)
        return err;
    err =
        compromise_check_retracted(facts->entries, &facts->compromises, &failure.event, &ended);
    facts->facts.objection.holds = !ended;
    facts->overrides_failure = true;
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
    if (err != TALLY_OK || override->version == NULL) return err;
    if (finding == NULL) return gather_override_of_input(event, facts);
    if (inquiry_has(&search->inquiry, FEATURE_ADVERSE_TABLE) &&
        !adverse_ends_by(finding, ENDS_BY_OVERRIDE))
        return TALLY_OK;
    err = inquiry_ended(&search->inquiry, finding, ENDING_ENTIRELY, "", &ended);
    if (err == TALLY_OK && !ended)
        err = inquiry_ended(&search->inquiry, finding, override->extent, override->version,
                            &ended);
    facts->facts.objection.holds = !ended;
    facts->overrides_failure = finding->kind == FINDING_FAILURE;
    return err;
}

bool endings_is_override(const struct event *event)
{
    if (event->type != EVENT_CORRECTION_RECORDED) return false;
    const char *field = event->correction_recorded.field;

    return strcmp(field, EVENT_OVERRIDE) == 0 || strcmp(field, EVENT_OVERRIDE_ENTIRELY) == 0 ||
           strcmp(field, EVENT_OVERRIDE_FOR_VERSION) == 0;
}

enum tally_err endings_gather(const struct event *event, struct facts *facts)
{
    const bool retracts = event_type_info(event->type)->effect == EFFECT_RETRACTS;
    struct search search;
    enum tally_err err;

    if (!level_has(facts->governance.level, FEATURE_FINDING_AUTHORITY)) return TALLY_OK;
    if (event_corrects_registration(event)) return gather_correction(event, facts);
    if (!retracts && !endings_is_override(event) && artifacts_asserted(event) == NULL)
        return TALLY_OK;
    search.inquiry = facts_inquiry(facts);
    err = findings_of_subject(facts->entries, event, facts, &search.findings);
    if (err != TALLY_OK) return err;
    if (retracts) return gather_retraction(&search, event, facts);
    if (!endings_is_override(event)) return gather_status(&search, event, facts);
    err = gather_override(&search, event, facts);
    return err == TALLY_OK
               ? artifacts_count_signers(event, facts, &facts->facts.objection.persons)
               : err;
}

void endings_decide(const struct decide_objection *objection, struct failures *failures)
{
    deny_if(failures, objection->not_own, RULE_FAILURE_NOT_YOURS);
    if (objection->corrects) {
        deny_if(failures, objection->persons < PERSONS_TO_OVERRIDE, RULE_CORRECTION_BY_TWO);
        deny_if(failures, !objection->holds, RULE_CORRECTION_TARGET);
    }
    if (!objection->answered) return;
    deny_if(failures, !objection->holds, RULE_OBJECTION_ABSENT);
    deny_if(failures, objection->persons < PERSONS_TO_OVERRIDE, RULE_SET_ASIDE_BY_TWO);
}

enum tally_err endings_change(const struct event *event, const struct facts *facts)
{
    if (facts->facts.objection.corrects && event_stated_class(event) != 0)
        return data_classes_change(event, facts);
    if (facts->facts.objection.corrects) return apply_correction(facts->govern, event);
    if (!facts->facts.objection.answered || !facts->overrides_failure) return TALLY_OK;
    return retracted_put(facts->entries, &event_ref(event, REL_CORRECTS)->event_hash,
                         facts->govern->index);
}
