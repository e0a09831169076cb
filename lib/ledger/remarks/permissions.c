/* Remarks on what the rules allow, although a signer may expect a denial. The rules of released
 * feature levels never change, so these cases can only be pointed out. */
#include "base/count.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/ancestry.h"
#include "governance/policy/policy_gate.h"
#include "governance/state/data_files.h"
#include "ledger/answers/cautions.h"
#include "ledger/remarks/remarks.h"
#include "ledger/views/records.h"

enum { RECORDS_MAX = 256 }; /* of one type and subject that are read */

enum tally_err remarks_of_cautions(struct remarks *remarks, const struct facts *facts)
{
    struct cautions cautions;
    const enum tally_err err = cautions_find(&remarks->before, facts, &cautions);

    for (uint32_t i = 0; i < cautions.count && err == TALLY_OK; i++)
        remarks_add(remarks, "%s", cautions.items[i].text);
    return err;
}

typedef void record_teller(struct remarks *remarks, const struct records *record);

/* Call `tell` for the allowed events of this type about the event's subject. */
static enum tally_err tell_each(struct remarks *remarks, enum event_type type, uint64_t from,
                                record_teller *tell)
{
    struct records records = {.subject = remarks->event->subject,
                              .type = type,
                              .from = from,
                              .store = remarks->store,
                              .diag = remarks->before.diag};
    enum tally_err err = arena_open(0, &records.scratch);

    for (uint32_t i = 0; i < RECORDS_MAX && records_next(&records, &err); i++)
        if (records.allowed) tell(remarks, &records);
    arena_close(records.scratch);
    return err;
}

static void tell_uninspected(struct remarks *remarks, const struct records *record)
{
    if (event_is_uninspected(&record->event))
        remarks_add(remarks,
                    "the recipe approves %s although its files were not inspected (record "
                    "%llu), so a file may run code when it is loaded; register the folder "
                    "instead of its root, or have people approve the version",
                    record->event.subject, (unsigned long long)record->index);
}

/* Does a rule for this type of event name tiers, or else ask for evidence? */
static bool has_rule(const struct remarks *remarks, enum event_type type, bool for_tiers)
{
    const struct policy *policy = &remarks->govern->policy.policy;

    for (uint32_t i = 0; remarks->govern->policy.version > 0 && i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (!policy_gate_can_match(&rule->match, policy_event_of(type))) continue;
        if (for_tiers && rule->match.tier_max != 0) return true;
        for (uint32_t k = 0; !for_tiers && k < rule->clauses_count; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_EVIDENCE) return true;
    }
    return false;
}

static enum tally_err tell_lower_tier(struct remarks *remarks)
{
    const uint32_t judged = remarks->facts->view.view.tier;
    struct concerns concerns = {.count = 0};
    struct inquiry inquiry;
    uint8_t tier = 0;

    if (remarks->facts->facts.governed.policy == NULL || judged == 0 ||
        !level_has(remarks->facts->governance.level, FEATURE_RELEASE_TIER_REMARK) ||
        !has_rule(remarks, EVENT_VERSION_RELEASED, true))
        return TALLY_OK;
    enum tally_err err = inquiry_open(&remarks->before, remarks->govern->time_ms, &inquiry);

    if (err == TALLY_OK)
        err = concerns_find(&inquiry, remarks->event->subject, NULL, &concerns);
    if (err == TALLY_OK) err = ancestry_applied_tier(&inquiry, &concerns, &tier);
    if (err == TALLY_OK && tier > judged)
        remarks_add(remarks,
                    "the release is judged by the rules for the tier %s, although the tier %s "
                    "applies to the same weights; to keep them stopped, quarantine the version "
                    "with the highest tier",
                    policy_word_text(POLICY_WORD_TIER, judged),
                    policy_word_text(POLICY_WORD_TIER, tier));
    return err;
}

static enum tally_err tell_if_spared(struct remarks *remarks, const char *data_set)
{
    struct concerns concerns = {.count = 0};
    struct inquiry inquiry;
    enum tally_err err = inquiry_open(&remarks->after, remarks->govern->time_ms, &inquiry);

    if (err == TALLY_OK) err = concerns_find(&inquiry, data_set, NULL, &concerns);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < concerns.count; i++)
        if (concerns.items[i].finding->index == remarks->govern->index) return TALLY_OK;
    remarks_add(
        remarks,
        "%s lists a file with these weights, but this event does not stop it; to stop it "
        "too, run 'tally dataset quarantine --dataset=%s'",
        data_set, data_set);
    return TALLY_OK;
}

/* A finding reaches a file of a data set only once a second registration lists that file. */
static enum tally_err tell_listing(struct remarks *remarks)
{
    struct registration version;
    const char *previous = "";
    enum tally_err err = registration_get(&remarks->before, remarks->event->subject, &version);

    for (uint32_t i = 0; err == TALLY_OK && i < version.own_count; i++) {
        const char *data_set = "";

        err = data_file_first_get(&remarks->before, &version.keys.items[i], &data_set);
        if (err != TALLY_OK || data_set[0] == '\0' || text_same(data_set, previous)) continue;
        previous = data_set;
        err = tell_if_spared(remarks, data_set);
    }
    return err;
}

static void tell_survivor(struct remarks *remarks, const struct records *record)
{
    const bool releases = record->event.type == EVENT_VERSION_RELEASED;

    if (releases || text_begins(record->event.correction_recorded.field, EVENT_OVERRIDE))
        remarks_add(remarks,
                    "the retraction does not undo the later %s in record %llu, although the "
                    "policy requires evidence for it; if it rested on this result, record the "
                    "finding again",
                    releases ? "release" : "override", (unsigned long long)record->index);
}

static enum tally_err tell_survivors(struct remarks *remarks)
{
    static const enum event_type types[] = {EVENT_VERSION_RELEASED, EVENT_CORRECTION_RECORDED};
    const struct event_ref *result = event_ref(remarks->event, REL_CORRECTS);
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < COUNT(types) && result != NULL && err == TALLY_OK; i++) {
        uint64_t index = 0;

        if (!has_rule(remarks, types[i], false)) continue;
        err = ledger_read_event_index(remarks->store, &result->event_hash, &index,
                                      remarks->before.diag);
        if (err == TALLY_OK) err = tell_each(remarks, types[i], index, tell_survivor);
    }
    return err;
}

/* From feature level 8 on, the rules deny such a change. */
static enum tally_err tell_fewer_signers(struct remarks *remarks)
{
    const struct policy *policy = remarks->facts->facts.governed.policy;
    struct policy_decision decision;

    if (policy == NULL || remarks->facts->facts.governed.too_many ||
        level_has(remarks->facts->governance.level, FEATURE_MEMBERS_NEED_QUORUM))
        return TALLY_OK;
    struct policy_view view = remarks->facts->view.view;

    view.event = policy_event_of(EVENT_POLICY_PUBLISHED);
    view.subject = arena_printf(remarks->before.arena, "policy/%s", policy->name);
    if (view.subject == NULL) return TALLY_E_NO_MEMORY;
    policy_decide(policy, &view, &decision, NULL);
    if (decision.approvals_missing > 0)
        remarks_add(remarks, "this change of the members lacks approvals that a new policy "
                             "would need; to require them, add ledger.member_changed to the "
                             "rule that asks for them");
    return TALLY_OK;
}

enum tally_err remarks_of_permissions(struct remarks *remarks)
{
    switch (remarks->event->type) {
    case EVENT_STAGE_TRANSITIONED: {
        const enum tally_err err = remarks_of_cautions(remarks, remarks->facts);

        if (err != TALLY_OK || event_recipe(remarks->event) == NULL) return err;
        return tell_each(remarks, EVENT_VERSION_REGISTERED, 0, tell_uninspected);
    }
    case EVENT_RECIPE_APPROVED:
        if (level_has(remarks->facts->governance.level, FEATURE_RECIPES_NEED_INSPECTION))
            return TALLY_OK;
        remarks_add(remarks, "the recipe also approves versions whose files were not inspected "
                             "for pickles; make sure that its service registers the folder");
        return TALLY_OK;
    case EVENT_VERSION_QUARANTINED:
    case EVENT_VERSION_REVOKED:
        return tell_listing(remarks);
    case EVENT_VERSION_RELEASED:
        return tell_lower_tier(remarks);
    case EVENT_EVALUATION_RETRACTED:
    case EVENT_ATTESTATION_RETRACTED:
        return tell_survivors(remarks);
    case EVENT_LEDGER_MEMBER_CHANGED:
        return tell_fewer_signers(remarks);
    default:
        return TALLY_OK;
    }
}
