#include "governance/eligibility/adverse.h"

#include "base/scoped.h"
#include "crypto/hash.h"
#include "formats/event/event.h"
#include "formats/event/feature.h"
#include "governance/eligibility/legacy/reach.h"
#include "governance/state/stage.h"
#include "governance/state/subject.h"

/* clang-format off */
const struct adverse_row adverse_table[ADVERSE_ROWS] = {
    [FINDING_REVOCATION] = {"Revocation", ADVERSE_STOPS, REACH_ALL, ENDS_BY_OVERRIDE,
        .own = REASON_REVOKED, REASON_INPUT_REVOKED, REASON_INPUT_REVOKED},
    [FINDING_QUARANTINE] = {"Quarantine", ADVERSE_STOPS, REACH_ALL,
        ENDS_BY_RELEASE | ENDS_BY_OVERRIDE,
        .own = REASON_QUARANTINED, REASON_INPUT_QUARANTINED, REASON_DATA_QUARANTINED},
    [FINDING_WITHDRAWAL] = {"Withdrawal of data", ADVERSE_STOPS_LATER, REACH_ALL,
        ENDS_BY_OVERRIDE,
        .own = REASON_DATA_WITHDRAWN, REASON_DATA_WITHDRAWN, REASON_DATA_WITHDRAWN},
    [FINDING_FAILURE] = {"Failure", ADVERSE_STOPS, REACH_VERSIONS,
        ENDS_BY_PASS | ENDS_BY_OVERRIDE,
        .own = REASON_EVALUATION_FAILED, REASON_EVALUATION_FAILED, REASON_EVALUATION_FAILED,
        .about_behaviour = true},
    [FINDING_ADVISORY] = {"Advisory", ADVERSE_WARNS, REACH_BASES, ENDS_BY_OVERRIDE,
        .warning = "deprecated"},
    [FINDING_DEPRECATION] = {"Deprecation", ADVERSE_WARNS, REACH_BASES, ENDS_BY_OVERRIDE,
        .warning = "deprecated"},
    [FINDING_ASSESSMENT] = {NULL, ADVERSE_WARNS, REACH_ANCESTORS, .ends = ENDS_BY_OVERRIDE},
    [FINDING_REJECTION] = {"Rejection", ADVERSE_WARNS, REACH_ANCESTORS,
        ENDS_BY_VOTE | ENDS_BY_OVERRIDE, .warning = "rejected", .about_behaviour = true},
    [FINDING_ROLLBACK] = {"Rollback for another cause", ADVERSE_WARNS, REACH_NONE,
        ENDS_BY_APPROVAL, .warning = "rolled_back"},
    [FINDING_BREACH] = {"Monitoring breach", ADVERSE_WARNS, REACH_NONE, ENDS_BY_REPORT,
        .warning = "monitoring_breach"},
    [FINDING_INCIDENT] = {"Incident", ADVERSE_WARNS, REACH_DECLARED, ENDS_BY_CLOSING,
        .warning = "incident"},
    [FINDING_APPROVAL_WITHDRAWN] = {"Withdrawal of an approval", ADVERSE_WARNS_APPLICATIONS,
        REACH_NONE, ENDS_BY_EITHER_APPROVAL, .warning = "approval_withdrawn",
        .about_behaviour = true},
    /* Anyone can register and retire a copy of the weights, so this warning needs an end. The
     * version itself stays retired. */
    [FINDING_RETIREMENT] = {"Retirement for a cause", ADVERSE_WARNS_OTHERS, REACH_NONE,
        ENDS_BY_OVERRIDE, .warning = "weights_retired"},
    [FINDING_STOPPING_ROLLBACK] = {"Rollback for safety or fairness", ADVERSE_STOPS_THERE,
        REACH_NONE, ENDS_BY_APPROVAL | ENDS_BY_OVERRIDE, .warning = "rolled_back"},
    [ADVERSE_ARCHIVING] = {"Archiving", ADVERSE_WARNS_APPLICATIONS, REACH_NONE, 0,
        .warning = "model_archived"},
};
/* clang-format on */

/* A base that has lost its origin by a retraction takes that version's place, or registering
 * the weights as a base would shed their failures and assessments. */
static bool stands_for_version(const struct provenance_item *item)
{
    for (uint32_t i = 0; item->what == ITEM_BASE && i < item->registration.own_count; i++) {
        const struct content *content = &item->contents[i];

        if (content->successors.count > 0 &&
            event_subject_kind(content->first, NULL) == SUBJECT_VERSION &&
            !names_have(&item->registration.inputs, content_origin(content)))
            return true;
    }
    return false;
}

bool adverse_reaches(const struct inquiry *inquiry, const struct provenance *provenance,
                     const struct provenance_item *item, const struct finding *finding)
{
    const struct adverse_row *row = &adverse_table[finding->kind];
    const bool itself = item == provenance->items;

    if (!inquiry_has(inquiry, FEATURE_ADVERSE_TABLE))
        return legacy_reaches(inquiry, item, itself, finding);
    if (provenance_runs_on(provenance, item) && row->record != NULL) return true;
    if (row->effect == ADVERSE_WARNS_APPLICATIONS) return false;
    if (row->effect == ADVERSE_WARNS_OTHERS)
        return itself && strcmp(finding->subject, item->subject) != 0;
    switch (row->reach) {
    case REACH_ANCESTORS:
        if (itself || provenance_is_ancestor(item)) return true;
        return provenance_by_makers(item) && stands_for_version(item);
    case REACH_BASES:
        return itself || (item->link == LINK_DECLARED && adverse_of_base(item, finding));
    case REACH_DECLARED:
        return item->link == LINK_DECLARED;
    case REACH_VERSIONS:
        return item->what == ITEM_VERSION || stands_for_version(item);
    case REACH_ALL:
        return true;
    case REACH_NONE:
        break;
    }
    return itself;
}

enum reason adverse_reason(const struct provenance *provenance,
                           const struct provenance_item *item, const struct finding *finding)
{
    const struct adverse_row *row = &adverse_table[finding->kind];

    if (row->effect > ADVERSE_STOPS_LATER) return REASON_NONE;
    if (item == provenance->items) return row->own;
    return item->what == ITEM_DATA ? row->of_data : row->of_input;
}

enum tally_err adverse_rolls_back(const struct entries *entries, const struct finding *finding,
                                  const struct registration *version, struct bytes environment,
                                  bool *ret_stops)
{
    struct registration rolled_back;

    *ret_stops = finding->kind == FINDING_STOPPING_ROLLBACK &&
                 bytes_equal(text_bytes(finding->label), environment) &&
                 !hash_equal(&finding->restored, &version->root);
    if (!*ret_stops || hash_equal(&finding->root, &version->root)) return TALLY_OK;
    TRY(content_registration(entries, finding->subject, &finding->root, &rolled_back));
    *ret_stops = !registration_behaves_differently(&rolled_back, version);
    return TALLY_OK;
}

/* Read the stage of a subject. A retired version does not count as approved. */
static enum tally_err read_stage(struct inquiry *inquiry, const char *subject,
                                 struct bytes environment, struct stage *stage)
{
    struct subject_state state = {.ended = false};

    if (environment.size == 0 || event_subject_kind(subject, NULL) != SUBJECT_VERSION)
        return TALLY_OK;
    enum tally_err err = stage_get(inquiry->entries, subject, environment, stage);

    if (err == TALLY_OK) err = subject_state_of(inquiry->entries, subject, &state);
    if (state.ended) stage->approved = false;
    inquiry_note(inquiry, stage->index);
    return err;
}

enum tally_err adverse_answered(struct inquiry *inquiry, const struct concerns *concerns,
                                const struct concern *concern, struct bytes environment,
                                uint64_t approved_index, bool *ret_answered)
{
    const struct finding *finding = concern->finding;
    const bool either = adverse_ends_by(finding, ENDS_BY_EITHER_APPROVAL);
    struct stage weights = {.index = 0}, named = {.index = 0};
    enum tally_err err = TALLY_OK;

    *ret_answered = either && !bytes_equal(environment, text_bytes(finding->label));
    if (*ret_answered) return TALLY_OK;
    if (!either && !adverse_ends_by(finding, ENDS_BY_APPROVAL)) return TALLY_OK;
    if (concern->item != concerns->provenance.items)
        err = read_stage(inquiry, concern->item->subject, environment, &weights);
    if (err == TALLY_OK && either)
        err = read_stage(inquiry, finding->subject, environment, &named);
    if (weights.index > finding->index || named.index > finding->index)
        *ret_answered = true;
    else if (weights.approved) /* an application then has the warning exactly if they do */
        *ret_answered = either;
    else
        *ret_answered = approved_index > finding->index;
    return err;
}
