#include "governance/rules/retraction/retractions.h"

#include <inttypes.h>

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/eligibility/ancestry.h"
#include "governance/rules/artifacts/named_authors.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/rules/authorisation.h"
#include "governance/rules/govern.h"
#include "governance/rules/retraction/obstacles.h"
#include "governance/rules/retraction/rebuild.h"
#include "governance/rules/tentative.h"
#include "governance/state/recipe.h"
#include "governance/state/retraction.h"

/* ---- state changes ---- */

static enum tally_err retract(const struct entries *entries, const struct catalogue *catalogue,
                              struct catalogued *subject, uint64_t index,
                              struct hashes *changed)
{
    subject->registration.retracted_index = index;
    subject->registration.retraction_is_void = false;
    enum tally_err err = registration_put(entries, subject->path, &subject->registration);

    if (err == TALLY_OK) err = retracted_subjects_add(entries, subject->path, index);
    if (err == TALLY_OK) err = catalogue_discount(entries, catalogue, subject);
    return err == TALLY_OK ? rebuild_around(entries, catalogue, subject, index, changed) : err;
}

static enum tally_err put_stated(const struct event *event, const struct facts *facts)
{
    struct arena *arena = facts->entries->arena;
    struct stated_facts stated = {.parties.count = 0};
    const uint32_t sources =
        event->type == EVENT_DATASET_REGISTERED ? event->derived_from.count : 0;
    enum tally_err err =
        names_add_copies(arena, &stated.parties, facts->parties.items, facts->parties.count);

    for (uint32_t i = 0; i < sources && err == TALLY_OK; i++)
        err = names_add(arena, &stated.sources, event->derived_from.items[i]);
    return err == TALLY_OK ? stated_facts_put(facts->entries, event->subject, &stated) : err;
}

enum tally_err retractions_change(const struct event *event, struct facts *facts)
{
    struct catalogue catalogue;
    struct catalogued *subject;

    if (!level_has(facts->governance.level, FEATURE_REGISTRATION_RETRACTION)) return TALLY_OK;
    if (event->type == EVENT_BASE_MODEL_REGISTERED || event->type == EVENT_DATASET_REGISTERED)
        return put_stated(event, facts);
    if (!event_retracts_registration(event)) return TALLY_OK;
    enum tally_err err = catalogue_read(facts->entries, &catalogue);

    if (err == TALLY_OK)
        err = catalogue_find(facts->entries, &catalogue, event->subject, &subject);
    if (err != TALLY_OK) return err;
    return retract(facts->entries, &catalogue, subject, facts->govern->index,
                   &facts->changed_keys);
}

/* Mark the subject's retraction as void if it has come to depend on a compromised key. */
static enum tally_err void_if_compromised(const struct facts *facts, const char *path,
                                          struct names *voided)
{
    const struct entries *entries = facts->entries;
    const struct compromises compromises = compromises_of(&facts->governance);
    struct registration subject;
    enum tally_err err = registration_get(entries, path, &subject);

    if (err != TALLY_OK || subject.retraction_is_void) return err;
    err = compromise_check_record(entries, &compromises, subject.retracted_index,
                                  &subject.retraction_is_void);
    if (err != TALLY_OK || !subject.retraction_is_void) return err;
    err = registration_put(entries, path, &subject);
    return err == TALLY_OK ? ARENA_APPEND(entries->arena, voided->items, voided->count, path)
                           : err;
}

enum tally_err retractions_void(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    struct names retracted, voided = {.count = 0};
    struct catalogue catalogue;

    if (!level_has(facts->governance.level, FEATURE_REGISTRATION_RETRACTION) ||
        event->type != EVENT_KEY_REVOKED || !event->key_revoked.compromised)
        return TALLY_OK;
    enum tally_err err = retracted_subjects(entries, &retracted);

    for (uint32_t i = 0; i < retracted.count && err == TALLY_OK; i++)
        err = void_if_compromised(facts, retracted.items[i], &voided);
    if (err != TALLY_OK || voided.count == 0) return err;
    err = catalogue_read(entries, &catalogue);
    for (uint32_t i = 0; i < voided.count && err == TALLY_OK; i++) {
        struct catalogued *subject;

        err = catalogue_find(entries, &catalogue, voided.items[i], &subject);
        if (err == TALLY_OK)
            err = rebuild_around(entries, &catalogue, subject, facts->govern->index,
                                 &facts->changed_keys);
    }
    return err;
}

/* ---- facts ---- */

/* `cause` is NULL if memory ran out. */
static enum tally_err add_cause(struct facts *facts, const char *cause)
{
    if (cause != NULL && facts->failure_text != NULL)
        cause = arena_printf(facts->entries->arena, "%s; %s", facts->failure_text, cause);
    facts->failure_text = cause;
    return cause == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err add_obstacles(struct facts *facts, const struct obstacles *obstacles)
{
    struct arena *arena = facts->entries->arena;
    const uint32_t omitted = obstacles->count - obstacles->listed_count;

    if (obstacles->count == 0) return TALLY_OK;
    return add_cause(
        facts, omitted == 0 ? arena_strdup(arena, obstacles->text)
                            : arena_printf(arena, "%s; and %u more", obstacles->text, omitted));
}

/* A new run or version has read its inputs already. */
static enum tally_err refuse_if_retracted(struct facts *facts, const char *path)
{
    const struct provenance_item *known = provenance_find(&facts->usage.provenance, path);
    struct registration stored = {.index = 0};
    const enum tally_err err =
        known != NULL ? TALLY_OK : registration_get(facts->entries, path, &stored);
    const uint64_t index =
        known != NULL ? known->registration.retracted_index : stored.retracted_index;

    if (err != TALLY_OK || index == 0) return err;
    facts->facts.retraction.uses_retracted = true;
    return add_cause(facts, arena_printf(facts->entries->arena,
                                         "%s was retracted (record %" PRIu64 ")", path, index));
}

/* Each kind of subject and each feature level stores its parties in another entry. */
static enum tally_err find_authors(const struct facts *facts, const char *path,
                                   struct names *ret_authors)
{
    const struct entries *entries = facts->entries;
    const struct inquiry inquiry = facts_inquiry(facts);
    struct stated_facts stated = {.parties.count = 0};
    struct provenance provenance;
    struct origin origin;
    enum tally_err err = provenance_read_current(entries, facts->governance.level, path, NULL,
                                                 NULL, &provenance);

    if (err == TALLY_OK) err = ancestry_authors(&inquiry, &provenance, ret_authors);
    /* Otherwise a false registration could name everybody who may retract it. */
    if (err == TALLY_OK) named_authors_remove(ret_authors);
    if (err == TALLY_OK) err = registrations_add_authors(entries, path, ret_authors);
    if (err == TALLY_OK) err = stated_facts_get(entries, path, &stated);
    if (err == TALLY_OK) err = names_add_all(entries->arena, ret_authors, &stated.parties);
    if (err == TALLY_OK) err = origin_get(entries, path, &origin);
    if (err != TALLY_OK || origin.registered.actor[0] == '\0') return err;
    return names_add(entries->arena, ret_authors, origin.registered.actor);
}

static enum tally_err gather_obstacles(const struct event *event, struct facts *facts)
{
    const struct inquiry now = facts_inquiry(facts);
    struct tentative tentative = {.state = facts->entries};
    const struct entries after = tentative_entries(&tentative);
    struct obstacles uses = {.count = 0}, findings = {.count = 0};
    struct hashes changed = {.count = 0};
    struct catalogue catalogue;
    struct catalogued *subject;
    enum tally_err err = catalogue_read(facts->entries, &catalogue);

    if (err == TALLY_OK)
        err = catalogue_find(facts->entries, &catalogue, event->subject, &subject);
    if (err == TALLY_OK) err = obstacles_of_use(facts->entries, &catalogue, subject, &uses);
    if (err == TALLY_OK)
        err = retract(&after, &catalogue, subject, facts->govern->index, &changed);
    if (err == TALLY_OK)
        err = obstacles_of_findings(&now, &after, &catalogue, changed, &findings);
    for (uint32_t i = 0; i < findings.endings.count && err == TALLY_OK; i++)
        err = authorisation_add_ending(facts, findings.endings.items[i]);
    facts->facts.retraction.in_use = uses.count > 0;
    facts->facts.retraction.ends_finding = findings.count > 0;
    if (err == TALLY_OK) err = add_obstacles(facts, &uses);
    return err == TALLY_OK ? add_obstacles(facts, &findings) : err;
}

enum tally_err retractions_gather_signers(const struct event *event, struct facts *facts)
{
    struct decide_retraction *retraction = &facts->facts.retraction;
    struct registration subject;
    struct names authors;
    uint32_t persons = 0;

    if (!event_retracts_registration(event)) return TALLY_OK;
    enum tally_err err = artifacts_count_signers(event, facts, &persons);

    if (err == TALLY_OK) err = registration_get(facts->entries, event->subject, &subject);
    if (err != TALLY_OK) return err;
    retraction->lacks_signers = persons < PERSONS_TO_OVERRIDE;
    retraction->wrong_target =
        subject.index == 0 ||
        !hash_equal(&event_ref(event, REL_CORRECTS)->event_hash, &facts->subject.registration);
    if (!registration_counts(&subject)) return refuse_if_retracted(facts, event->subject);
    if (retraction->lacks_signers || retraction->wrong_target) return TALLY_OK;
    err = find_authors(facts, event->subject, &authors);
    if (err == TALLY_OK) err = artifacts_count_others(event, facts, &authors, &persons);
    retraction->by_authors = persons == 0;
    return err;
}

/* Only signers who have the authority can make the nodes read every registration. */
static enum tally_err gather_retraction(const struct event *event, struct facts *facts)
{
    const struct decide_retraction *retraction = &facts->facts.retraction;
    const enum tally_err err = retractions_gather_signers(event, facts);

    if (err != TALLY_OK || retraction->uses_retracted || retraction->lacks_signers ||
        retraction->wrong_target)
        return err;
    return gather_obstacles(event, facts);
}

enum tally_err retractions_gather(const struct event *event, struct facts *facts)
{
    enum tally_err err = TALLY_OK;

    if (!level_has(facts->governance.level, FEATURE_REGISTRATION_RETRACTION)) return TALLY_OK;
    if (event_retracts_registration(event)) return gather_retraction(event, facts);
    if (event_corrects_registration(event)) return refuse_if_retracted(facts, event->subject);
    if (event->type == EVENT_DATASET_REGISTERED)
        for (uint32_t i = 0; i < event->derived_from.count && err == TALLY_OK; i++)
            err = refuse_if_retracted(facts, event->derived_from.items[i]);
    if (event->type == EVENT_RUN_STARTED || event->type == EVENT_VERSION_REGISTERED)
        for (uint32_t i = 0; i < facts->registration.inputs.count && err == TALLY_OK; i++)
            err = refuse_if_retracted(facts, facts->registration.inputs.items[i]);
    return err;
}

void retractions_decide(const struct decide_retraction *retraction, struct failures *failures)
{
    deny_if(failures, retraction->uses_retracted, RULE_SUBJECT_RETRACTED);
    deny_if(failures, retraction->lacks_signers, RULE_CORRECTION_BY_TWO);
    deny_if(failures, retraction->wrong_target, RULE_CORRECTION_TARGET);
    deny_if(failures, retraction->by_authors, RULE_RETRACTION_BY_AUTHORS);
    deny_if(failures, retraction->in_use, RULE_RETRACTION_IN_USE);
    deny_if(failures, retraction->ends_finding, RULE_RETRACTION_ENDS_FINDING);
}
