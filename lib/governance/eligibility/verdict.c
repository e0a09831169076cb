/* Finds every reason why one version may not run in one environment at one time, and words it
 * (verdict.h).
 *
 * A version may run exactly if it has no reason. Without an approval, every concern that is in
 * effect is a reason. With one, only binding concerns are, and withdrawn data become one only
 * at their deadline if the artifact had served. The approval itself must not have expired,
 * depend on a compromised key, or have lost a result without a replacement. Every time at
 * which the verdict would change is reported to the inquiry. */
#include "governance/eligibility/verdict.h"

#include <inttypes.h>
#include <string.h>

#include "base/assert.h"
#include "base/scoped.h"
#include "formats/event/feature.h"
#include "governance/authority/in_force.h"
#include "governance/eligibility/adverse.h"
#include "governance/eligibility/legacy/hosted.h"
#include "governance/eligibility/legacy/passes.h"
#include "governance/eligibility/legacy/terms.h"
#include "governance/eligibility/premises.h"
#include "governance/state/application.h"
#include "governance/state/shortlist.h"

/* ---- findings -------------------------------------------------------------------------- */

static void add_cause(struct verdict *verdict, const struct concern *concern)
{
    ASSERT(concern->reason != REASON_NONE);
    verdict->reasons |= UINT32_C(1) << concern->reason;
    if (verdict->causes[concern->reason] == NULL) verdict->causes[concern->reason] = concern;
}

/* The end of the grace period under the policy that is in force at `time_ms`. */
static enum tally_err grace_end(const struct inquiry *inquiry, const struct finding *withdrawal,
                                uint64_t time_ms, uint64_t *ret_end_ms)
{
    uint64_t grace_ms = 0;
    const enum tally_err err = in_force_grace(inquiry->entries, time_ms, &grace_ms);

    if (withdrawal->grace_ms < grace_ms) grace_ms = withdrawal->grace_ms;
    *ret_end_ms = time_after(withdrawal->effective_ms, grace_ms);
    return err;
}

/* When does a binding withdrawal end the approval? 0: never. */
static enum tally_err find_deadline(const struct inquiry *inquiry,
                                    const struct verdict *verdict,
                                    const struct concern *concern, uint64_t *ret_deadline_ms)
{
    const struct finding *withdrawal = concern->finding;
    const struct service *service = &verdict->service;
    const uint64_t next_policy_ms = inquiry->governance.effective_ms;
    const bool had_served =
        service->index != 0 &&
        (service->index < withdrawal->index || service->time_ms < withdrawal->effective_ms);
    uint64_t next_ms = 0;
    enum tally_err err;

    *ret_deadline_ms = had_served ? 0 : time_after(withdrawal->effective_ms, 0);
    if (!had_served || concern->spares_served) return TALLY_OK;
    err = grace_end(inquiry, withdrawal, inquiry->time_ms, ret_deadline_ms);
    if (err != TALLY_OK || next_policy_ms <= inquiry->time_ms) return err;
    /* A policy that is published and not yet in force may shorten the grace period. */
    err = grace_end(inquiry, withdrawal, next_policy_ms, &next_ms);
    if (next_ms < next_policy_ms) next_ms = next_policy_ms;
    *ret_deadline_ms = time_earlier(*ret_deadline_ms, next_ms);
    return err;
}

/* A quarantine under an emergency is binding only in the environment of that emergency. */
static bool is_for_elsewhere(const struct finding *finding, struct bytes environment)
{
    return finding->kind == FINDING_QUARANTINE && finding->label[0] != '\0' &&
           !bytes_equal(text_bytes(finding->label), environment);
}

/* A rollback never blocks a new approval, because that is how it ends. The entries that are
 * read do not depend on the endpoint. */
static enum tally_err judge_rollback(struct inquiry *inquiry, struct verdict *verdict,
                                     struct concern *concern)
{
    const struct finding *rollback = concern->finding;
    const char *place = inquiry->endpoint != NULL ? inquiry->endpoint : "endpoint";
    bool stops = false;

    if (!verdict->stage.approved || verdict->stage.index > rollback->index ||
        concern->item != verdict->concerns.provenance.items)
        return TALLY_OK;
    TRY(adverse_rolls_back(inquiry->entries, rollback, &verdict->registration,
                           verdict->environment, &stops));
    concern->binding = stops && authority_covers(&rollback->authority, place);
    if (!concern->binding) return TALLY_OK;
    concern->reason = REASON_ROLLED_BACK;
    add_cause(verdict, concern);
    return TALLY_OK;
}

static enum tally_err judge_concern(struct inquiry *inquiry, struct verdict *verdict,
                                    uint32_t position)
{
    struct concern *concern = &verdict->concerns.items[position];
    uint64_t *deadline_ms = &verdict->deadlines_ms[position];
    enum tally_err err;

    if (concern->finding->kind == FINDING_STOPPING_ROLLBACK)
        return judge_rollback(inquiry, verdict, concern);
    if (concern->reason == REASON_NONE) return TALLY_OK;
    if (is_for_elsewhere(concern->finding, verdict->environment)) concern->binding = false;
    inquiry_expect(inquiry, concern->finding->effective_ms);
    if (!verdict->stage.approved) {
        if (concern_in_effect(concern, inquiry->time_ms)) add_cause(verdict, concern);
        return TALLY_OK;
    }
    if (!concern->binding) return TALLY_OK;
    if (concern->reason != REASON_DATA_WITHDRAWN) {
        add_cause(verdict, concern);
        return TALLY_OK;
    }
    err = find_deadline(inquiry, verdict, concern, deadline_ms);
    inquiry_expect(inquiry, *deadline_ms);
    if (*deadline_ms != 0 && *deadline_ms <= inquiry->time_ms) add_cause(verdict, concern);
    verdict->valid_until_ms = time_earlier(verdict->valid_until_ms, *deadline_ms);
    return err;
}

/* ---- the approval ---------------------------------------------------------------------- */

/* A result that the approval depends on must still count, or have a replacement. */
static enum tally_err judge_pass(struct inquiry *inquiry, struct verdict *verdict,
                                 const struct approval_pass *ground)
{
    struct remedy remedy = {.found = false};
    struct evidence evidence;
    bool counts = false;
    enum tally_err err = inquiry_pass_counts(inquiry, &ground->event, ground->index, &counts);

    if (err != TALLY_OK || counts) return err;
    if (inquiry_has(inquiry, FEATURE_EVIDENCE_BY_CLAUSES)) {
        err = evidence_open(inquiry, &verdict->concerns.provenance, &verdict->terms, &evidence);
        if (err == TALLY_OK) err = evidence_replaces(&evidence, ground, &remedy);
    } else {
        err = legacy_pass_replaced(inquiry, verdict, ground, &remedy.found);
    }
    if (err != TALLY_OK || remedy.found || verdict->lost_ground != NULL) return err;
    verdict->reasons |= REASON(EVIDENCE_RETRACTED);
    verdict->lost_ground = ground;
    verdict->remedy = remedy;
    return TALLY_OK;
}

/* An artifact of an archived model may only keep running. Service that began later does not
 * count, or an observation would turn the no into a yes. The model's head cannot tell when it
 * was archived, because the removal of an alias still moves it. */
static enum tally_err judge_archived(struct inquiry *inquiry, struct verdict *verdict)
{
    const struct entries *entries = inquiry->entries;
    struct setting model = {.archived_index = 0};
    enum tally_err err = TALLY_OK;

    if (verdict->service.index != 0 && inquiry_has(inquiry, FEATURE_ARCHIVE_TIME))
        err = setting_get(entries, verdict->model, &model);
    const bool began_later =
        model.archived_index != 0 && model.archived_index < verdict->service.index;

    if (verdict->service.index == 0 || began_later) verdict->reasons |= REASON(MODEL_ARCHIVED);
    return err;
}

static enum tally_err judge_approval(struct inquiry *inquiry, struct verdict *verdict)
{
    const struct terms *terms = &verdict->terms;
    bool compromised = false;
    enum tally_err err;

    if (!verdict->stage.approved) {
        verdict->reasons |= REASON(NOT_APPROVED);
        return TALLY_OK;
    }
    err = premises_judge_forged(inquiry, verdict);
    if (err != TALLY_OK) return err;
    inquiry_expect(inquiry, terms->expires_ms);
    if (terms->expires_ms != 0 && terms->expires_ms <= inquiry->time_ms)
        verdict->reasons |= REASON(APPROVAL_EXPIRED);
    verdict->valid_until_ms = time_earlier(verdict->valid_until_ms, terms->expires_ms);
    err = verdict->archived_index != 0 ? judge_archived(inquiry, verdict) : TALLY_OK;
    if (err != TALLY_OK) return err;
    err = compromise_check_record(inquiry->entries, &inquiry->compromises, verdict->stage.index,
                                  &compromised);
    if (compromised) verdict->reasons |= REASON(KEY_COMPROMISED);
    for (uint32_t i = 0; i < terms->passes_count && err == TALLY_OK; i++)
        err = judge_pass(inquiry, verdict, &terms->passes[i]);
    return err;
}

/* ---- the complete verdict -------------------------------------------------------------- */

/* The record that ended a version or a model; 0 if it has not ended. */
static enum tally_err find_end(struct inquiry *inquiry, const char *subject,
                               uint64_t *ret_index)
{
    struct subject_state subject_state;
    enum tally_err err;

    if (subject == NULL) return TALLY_E_NO_MEMORY;
    err = subject_state_of(inquiry->entries, subject, &subject_state);
    *ret_index = err == TALLY_OK && subject_state.ended ? subject_state.head_index : 0;
    inquiry_note(inquiry, *ret_index);
    return err;
}

static enum tally_err read_state(struct inquiry *inquiry, struct verdict *verdict)
{
    const struct entries *entries = inquiry->entries;
    const struct bytes environment = verdict->environment;
    enum tally_err err = registration_get(entries, verdict->version, &verdict->registration);

    verdict->model = subject_top(entries->arena, verdict->version);
    if (err == TALLY_OK) err = find_end(inquiry, verdict->version, &verdict->retired_index);
    if (verdict->retired_index != 0) verdict->reasons |= REASON(RETIRED);
    /* A rollback ignores a retirement, but must not restore a retracted version. */
    if (verdict->registration.retracted_index != 0) verdict->reasons |= REASON(NOT_APPROVED);
    if (err == TALLY_OK) err = find_end(inquiry, verdict->model, &verdict->archived_index);
    if (err != TALLY_OK || environment.size == 0) return err;
    err = stage_get(entries, verdict->version, environment, &verdict->stage);
    if (err == TALLY_OK)
        err = terms_get(entries, verdict->version, environment, &verdict->terms);
    verdict->terms.approved = verdict->stage.approved;
    if (err == TALLY_OK && inquiry_has(inquiry, FEATURE_EVIDENCE_BY_CLAUSES) &&
        verdict->stage.approved)
        err = legacy_terms_complete(entries, verdict->version, &verdict->registration,
                                    verdict->stage.policy, &verdict->terms);
    if (err == TALLY_OK)
        err = service_get(entries, &verdict->registration.root, environment, &verdict->service);
    inquiry_note(inquiry, verdict->stage.index);
    inquiry_note(inquiry, verdict->terms.changed_index);
    inquiry_note(inquiry, verdict->service.index);
    return err;
}

/* A movable identifier serves one model, whichever base an older approval states. An approval
 * in another environment must not hide the newest one in this environment, so both count. */
static enum tally_err read_location(const struct inquiry *inquiry, struct verdict *verdict)
{
    const struct entries *entries = inquiry->entries;
    struct registration *version = &verdict->registration;
    const struct identifier id = identifier_at(version, inquiry->governance.level);
    const struct bytes places[] = {verdict->environment, text_bytes(PLACE_ANYWHERE)};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; id.hosted.movable != NULL && i < COUNT(places) && err == TALLY_OK; i++) {
        const char *base = NULL;

        err = hosted_base_get(entries, &id.keys[0], places[i], &base);
        if (err == TALLY_OK && base == NULL && i == 0)
            err = legacy_hosted_base(entries, version->hosted, verdict->environment, &base);
        if (err == TALLY_OK && base != NULL && !names_have(&version->inputs, base))
            err = names_add(entries->arena, &version->located_on, base);
        if (err != TALLY_OK || id.shared_count == 1) continue;
        err = hosted_base_get(entries, &id.keys[1], places[i], &base);
        if (err == TALLY_OK && base != NULL && !names_have(&version->inputs, base))
            err = names_add(entries->arena, &version->located_on, base);
    }
    return err;
}

enum tally_err verdict_find(struct inquiry *inquiry, const char *version,
                            struct bytes environment, struct verdict *ret_verdict)
{
    struct verdict *verdict = ret_verdict;
    enum tally_err err;

    *verdict = (struct verdict){.version = version, .environment = environment};
    if (strlen(version) > VERSION_SIZE_MAX)
        return entry_damaged(inquiry->entries, "name of a version");
    err = read_state(inquiry, verdict);
    if (err == TALLY_OK && inquiry_has(inquiry, FEATURE_APPLICATIONS) &&
        verdict->stage.approved)
        err = read_location(inquiry, verdict);
    if (err == TALLY_OK)
        err = concerns_of_approval(inquiry, version, &verdict->registration, environment,
                                   &verdict->terms, &verdict->concerns);
    if (err != TALLY_OK) return err;
    verdict->deadlines_ms = arena_zalloc(inquiry->entries->arena, verdict->concerns.count,
                                         sizeof *verdict->deadlines_ms);
    if (verdict->deadlines_ms == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < verdict->concerns.count && err == TALLY_OK; i++)
        err = judge_concern(inquiry, verdict, i);
    if (err == TALLY_OK) err = judge_approval(inquiry, verdict);
    if (err != TALLY_OK || verdict->reasons != 0) return err;
    ASSERT(verdict->stage.approved);
    ASSERT(verdict->valid_until_ms == 0 || verdict->valid_until_ms > inquiry->time_ms);
    return TALLY_OK;
}

enum tally_err verdict_versions(const struct entries *entries, const struct tally_hash *root,
                                struct bytes environment, struct names *ret_versions)
{
    struct bytes name;
    enum tally_err err = approved_get(entries, root, environment, &name);

    *ret_versions = (struct names){.count = 0};
    while (err == TALLY_OK && name.data != NULL) {
        if (name.size > VERSION_SIZE_MAX || names_have(ret_versions, (const char *)name.data))
            return entry_damaged(entries, "name of a version");
        err = names_add(entries->arena, ret_versions, (const char *)name.data);
        if (err == TALLY_OK) err = approved_before(entries, name, environment, &name);
    }
    return err;
}

uint32_t verdict_against_deployment(const struct verdict *verdict)
{
    return verdict->reasons | (verdict->archived_index != 0 ? REASON(MODEL_ARCHIVED) : 0);
}

uint32_t verdict_against_rollback(const struct verdict *verdict)
{
    uint32_t ignored = REASON(EVALUATION_FAILED) | REASON(EVIDENCE_RETRACTED) |
                       REASON(RETIRED) | REASON(APPROVAL_EXPIRED);

    if (verdict->service.index != 0)
        ignored |= REASON(DATA_WITHDRAWN) | REASON(DATA_QUARANTINED);
    return verdict->reasons & ~ignored;
}

/* ---- causes ---------------------------------------------------------------------------- */

/* The withdrawal of another version's approval can cover this one. Returns the version that
 * the withdrawal names, or NULL if its finding has ended or was replaced. */
static const char *withdrawn_version(const struct verdict *verdict)
{
    const struct provenance_item *item = verdict->concerns.provenance.items;

    for (uint32_t i = 0; i < item->registration.keys.count; i++) {
        const struct finding *finding =
            findings_at(&item->contents[i].findings, verdict->terms.changed_index);

        if (finding != NULL) return finding->subject;
    }
    return NULL;
}

static struct tally_cause finding_cause(const struct verdict *verdict,
                                        const struct concern *concern)
{
    struct tally_cause cause = concern_cause(concern, reason_word(concern->reason));

    cause.deadline_ms = verdict->deadlines_ms[concern - verdict->concerns.items];
    return cause;
}

struct tally_cause verdict_cause(const struct verdict *verdict, enum reason reason)
{
    const char *kind = reason_word(reason), *version = verdict->version;
    const uint64_t retracted_index = verdict->registration.retracted_index;

    if (reason == REASON_NONE) return cause_of_kind(kind);
    if (verdict->causes[reason] != NULL) return finding_cause(verdict, verdict->causes[reason]);
    switch (reason) {
    case REASON_RETIRED:
        if (retracted_index != 0)
            return CAUSE(CAUSE_REGISTRATION_RETRACTED, retracted_index, .subject = version);
        return CAUSE(kind, verdict->retired_index, .subject = version);
    case REASON_APPROVAL_EXPIRED:
        return CAUSE(kind, verdict->stage.index, .subject = version,
                     .deadline_ms = verdict->terms.expires_ms);
    case REASON_KEY_COMPROMISED:
        return CAUSE(kind, verdict->stage.index, .subject = version);
    case REASON_EVIDENCE_RETRACTED:
        /* The terms do not keep the subject of the result, which can be a copy. */
        return CAUSE(kind, verdict->lost_ground->index, .suite = verdict->lost_ground->suite);
    case REASON_MODEL_ARCHIVED:
        return CAUSE(kind, verdict->archived_index, .subject = verdict->model);
    default:
        break;
    }
    if (verdict->terms.changed_index == 0)
        return CAUSE(CAUSE_NEVER_APPROVED, 0, .subject = version);
    return CAUSE(CAUSE_APPROVAL_WITHDRAWN, verdict->terms.changed_index,
                 .subject = withdrawn_version(verdict));
}

/* ---- texts ----------------------------------------------------------------------------- */

static const char *cause_text(struct inquiry *inquiry, const struct verdict *verdict,
                              const struct concern *cause)
{
    const char *text = concern_text(inquiry, &verdict->concerns, cause);
    const uint64_t deadline_ms = verdict->deadlines_ms[cause - verdict->concerns.items];

    if (deadline_ms == 0) return text;
    if (deadline_ms <= cause->finding->effective_ms)
        return inquiry_text(inquiry,
                            "%s; there is no grace period, because the artifact had not served "
                            "in this environment",
                            text);
    return inquiry_text(inquiry, "%s; the grace period ended at %s", text,
                        inquiry_date(inquiry, deadline_ms));
}

static const char *withdrawal_text(struct inquiry *inquiry, const struct verdict *verdict)
{
    const char *named = withdrawn_version(verdict), *with = "";

    if (named != NULL && strcmp(named, verdict->version) != 0)
        with = inquiry_text(inquiry, " with that of %s, which has the same behaviour", named);
    return inquiry_text(inquiry,
                        "not approved for this environment: the approval of %s was withdrawn%s "
                        "(record %" PRIu64 ")",
                        verdict->version, with, verdict->terms.changed_index);
}

const char *verdict_text(struct inquiry *inquiry, const struct verdict *verdict,
                         enum reason reason)
{
    const char *version = verdict->version;
    const struct approval_pass *ground = verdict->lost_ground;

    if (reason == REASON_NONE && terms_automatic(&verdict->terms))
        return inquiry_text(inquiry, "approved automatically as %s, by %s", version,
                            verdict->terms.recipe);
    if (reason == REASON_NONE) return inquiry_text(inquiry, "approved as %s", version);
    if (verdict->causes[reason] != NULL)
        return cause_text(inquiry, verdict, verdict->causes[reason]);
    switch (reason) {
    case REASON_RETIRED:
        if (verdict->registration.retracted_index != 0)
            return inquiry_text(inquiry, "%s was retracted (record %" PRIu64 ")", version,
                                verdict->registration.retracted_index);
        return inquiry_text(inquiry, "%s is retired", version);
    case REASON_APPROVAL_EXPIRED:
        return inquiry_text(inquiry, "the approval of %s expired at %s", version,
                            inquiry_date(inquiry, verdict->terms.expires_ms));
    case REASON_KEY_COMPROMISED:
        return inquiry_text(inquiry, "the approval of %s depends on a compromised key",
                            version);
    case REASON_EVIDENCE_RETRACTED:
        return inquiry_text(inquiry,
                            "a %s test that the approvers of %s relied on (record %" PRIu64
                            ") was retracted, or depends on a compromised key%s",
                            policy_word_text(POLICY_WORD_EVIDENCE, ground->kind), version,
                            ground->index, remedy_text(inquiry, &verdict->remedy));
    case REASON_MODEL_ARCHIVED:
        return inquiry_text(
            inquiry, "the model of %s is archived, and the artifact %s", version,
            verdict->service.index == 0 ? "has never served in this environment"
                                        : "began to serve in this environment only afterwards");
    default:
        break;
    }
    if (verdict->terms.changed_index == 0)
        return inquiry_text(inquiry, "not approved for this environment as %s", version);
    return withdrawal_text(inquiry, verdict);
}

/* ---- comparing answers ----------------------------------------------------------------- */

bool eligibility_same(const struct tally_answer *a, const struct tally_answer *b)
{
    if (a->check.answer != b->check.answer || strcmp(a->reason, b->reason) != 0 ||
        a->valid_until_ms != b->valid_until_ms || a->warnings_count != b->warnings_count)
        return false;
    for (size_t i = 0; i < a->warnings_count; i++)
        if (strcmp(a->warnings[i].type, b->warnings[i].type) != 0 ||
            strcmp(a->warnings[i].text, b->warnings[i].text) != 0)
            return false;
    return true;
}
