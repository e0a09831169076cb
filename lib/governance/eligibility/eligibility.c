/* Answers whether an artifact may run in an environment (eligibility.h). Nodes and the
 * verifier of status proofs run this same code, on the state and on a proof's entries.
 *
 * An artifact can be registered as several versions. Each that is listed there gets a
 * verdict, and a yes is preferred. What the caller adds to the question (a base, a hosted
 * model, strictness, further weight digests) can only turn a yes into a no. Every record that
 * the answer rests on is noted in the inquiry.
 *
 * At feature levels 1 to 3 the legacy rules give the verdict, and the newer state only adds to
 * it. */
#include "governance/eligibility/eligibility.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/hosted.h"
#include "governance/eligibility/candidate.h"
#include "governance/eligibility/hosted.h"
#include "governance/eligibility/legacy/bridge.h"
#include "governance/eligibility/shortlisted.h"
#include "governance/eligibility/warnings.h"

/* ---- weight digests that were not registered ------------------------------------------- */

/* Judges an approved version again, with the weight digests of a question that the
 * registrations of the version and its base do not list.
 *
 * This is a second verdict, and not part of the first, because further inputs can make a
 * release binding, and digests from a caller must never turn a no into a yes. Results live in
 * the inquiry's arena; errors are those of the entries. */

struct unlisted {
    enum reason reason;       /* REASON_NONE: the version may still run */
    struct tally_cause cause; /* set with any other reason */
    const char *why;          /* likewise */
    uint64_t valid_until_ms;  /* 0: no end is known */
};

static enum tally_err find_keys(struct arena *arena,
                                const struct eligibility_question *question,
                                const struct provenance *listed, struct found_keys *ret_found)
{
    /* The first digest of a hosted question is the identifier, on which an application runs. */
    const uint32_t first =
        question->hosted != NULL && listed->items[0].registration.is_application;
    enum tally_err err = TALLY_OK;
    bool of_base = false;

    *ret_found = (struct found_keys){.version.count = 0};
    for (uint32_t i = first; i < question->weights_count && err == TALLY_OK; i++) {
        struct tally_hash key;

        if (hash_is_zero(&question->weights[i])) {
            if (listed->declared_count < 2) break;
            of_base = true;
            continue;
        }
        content_key(&question->weights[i], &key);
        if (!hashes_have(&listed->items[of_base ? 1 : 0].registration.keys, &key))
            err = hashes_add(arena, of_base ? &ret_found->base : &ret_found->version, &key);
    }
    return err;
}

static bool has_finding(const struct concerns *concerns, uint64_t index)
{
    for (uint32_t i = 0; i < concerns->count; i++)
        if (concerns->items[i].finding->index == index) return true;
    return false;
}

/* Every finding blocks a new approval, binding or not. One that the approval escaped only
 * because a digest was not listed therefore counts now. Others can attribute an input at any
 * time, so theirs may not have been there to escape. */
static bool was_escaped(const struct verdict *listed, const struct concern *concern)
{
    const struct finding *finding = concern->finding;

    if (concern->reason == REASON_NONE) return false;
    if (finding_since(finding) >= listed->stage.index) return false;
    if (!concern_in_effect(concern, listed->stage.time_ms)) return false;
    if (!provenance_by_makers(concern->item)) return false;
    return !has_finding(&listed->concerns, finding->index);
}

static void find_reason(struct inquiry *inquiry, const struct verdict *listed,
                        const struct verdict *verdict, struct unlisted *unlisted)
{
    /* Reasons that both verdicts have are for the rules of the ledger's level to decide. */
    const enum reason reason = reason_first(verdict->reasons & ~listed->reasons);

    if (reason < unlisted->reason)
        *unlisted = (struct unlisted){reason, verdict_cause(verdict, reason),
                                      verdict_text(inquiry, verdict, reason), 0};
    for (uint32_t i = 0; i < verdict->concerns.count; i++) {
        const struct concern *concern = &verdict->concerns.items[i];

        if (concern->reason >= unlisted->reason || !was_escaped(listed, concern)) continue;
        unlisted->reason = concern->reason;
        unlisted->cause = concern_cause(concern, reason_word(concern->reason));
        unlisted->why = concern_text(inquiry, &verdict->concerns, concern);
    }
    if (unlisted->reason != REASON_NONE)
        unlisted->why = inquiry_text(
            inquiry, "%s, according to weight digests that were not registered", unlisted->why);
}

static bool is_of_input(const struct verdict *listed, const struct tally_hash *key)
{
    const struct provenance *provenance = &listed->concerns.provenance;

    for (uint32_t i = 1; i < provenance->declared_count; i++)
        if (names_have(&listed->registration.inputs, provenance->items[i].subject) &&
            hashes_have(&provenance->items[i].registration.keys, key))
            return true;
    return false;
}

static bool lists_no_digest(const struct registration *version)
{
    return version->keys.count == 1 && hashes_have(&version->keys, &version->root);
}

/* Would a withdrawal for another version have ended the approval, had this key been listed?
 * A question does not tell which digests are primary, so only those of inputs are exempt. A
 * registration with any digest is exempt too: older clients omit those of checkpoints. */
static enum tally_err find_withdrawal(struct inquiry *inquiry, const struct verdict *listed,
                                      const struct tally_hash *key, struct unlisted *unlisted)
{
    struct registration other;
    struct content content;

    if (!inquiry_has(inquiry, FEATURE_WITHDRAWAL_REACHES_UNLISTED_COPIES) ||
        !lists_no_digest(&listed->registration) || is_of_input(listed, key))
        return TALLY_OK;
    enum tally_err err = content_get_current(inquiry->entries, key, &content);

    for (uint32_t i = 0; err == TALLY_OK && i < content.findings.count; i++) {
        const struct finding *finding = &content.findings.items[i];

        if (finding->kind != FINDING_APPROVAL_WITHDRAWN ||
            finding->index < listed->stage.index ||
            !subject_same_top(finding->subject, listed->version) ||
            !bytes_equal(text_bytes(finding->label), listed->environment))
            continue;
        err = registration_get(inquiry->entries, finding->subject, &other);
        if (registration_behaves_differently(&other, &listed->registration)) continue;
        inquiry_note(inquiry, finding->index);
        unlisted->reason = REASON_NOT_APPROVED;
        unlisted->cause =
            CAUSE(CAUSE_APPROVAL_WITHDRAWN, finding->index, .subject = finding->subject);
        unlisted->why = inquiry_text(
            inquiry, "the approval of %s was withdrawn (record %llu), and %s has its weights",
            finding->subject, (unsigned long long)finding->index, listed->version);
    }
    return err;
}

/* `listed` is the verdict without the digests, and `warnings` receives those that they add. No
 * entry is read if the registrations list every digest. */
static enum tally_err judge_unlisted(struct inquiry *inquiry,
                                     const struct eligibility_question *question,
                                     const struct verdict *listed, struct warnings *warnings,
                                     struct unlisted *ret_unlisted)
{
    struct found_keys found;
    struct verdict verdict;
    enum tally_err err =
        find_keys(inquiry->entries->arena, question, &listed->concerns.provenance, &found);

    *ret_unlisted = (struct unlisted){.reason = REASON_NONE};
    if (err != TALLY_OK || found.version.count + found.base.count == 0) return err;
    inquiry->found = &found;
    err = verdict_find(inquiry, listed->version, listed->environment, &verdict);
    inquiry->found = NULL;
    for (uint32_t i = 0; i < found.version.count && err == TALLY_OK; i++)
        err = find_withdrawal(inquiry, listed, &found.version.items[i], ret_unlisted);
    if (err != TALLY_OK) return err;
    find_reason(inquiry, listed, &verdict, ret_unlisted);
    if (ret_unlisted->reason != REASON_NONE) return TALLY_OK;
    ret_unlisted->valid_until_ms = verdict.valid_until_ms;
    warnings_of_findings(inquiry, &verdict, warnings);
    err = warnings_of_history(inquiry, &verdict, warnings);
    return err == TALLY_OK ? warnings_of_terms(inquiry, &verdict, warnings) : err;
}

/* Finds a version that has one of the question's weight digests, preferring one that is
 * approved in the environment. *ret_version must be "", and stays so if there is none. */
static enum tally_err find_same_weights(const struct entries *entries,
                                        const struct eligibility_question *question,
                                        const char **ret_version)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < question->weights_count && err == TALLY_OK; i++) {
        struct tally_hash key;
        struct content content;

        if (hash_is_zero(&question->weights[i])) break; /* those of the base follow */
        content_key(&question->weights[i], &key);
        err = content_get_current(entries, &key, &content);
        for (uint32_t k = content.versions.count; k > 0 && err == TALLY_OK; k--) {
            const char *version = content.versions.items[k - 1];
            struct stage stage;

            err = stage_get(entries, version, question->environment, &stage);
            if (stage.approved || (*ret_version)[0] == '\0') *ret_version = version;
            if (stage.approved) return err;
        }
    }
    return err;
}

/* ---- reasons --------------------------------------------------------------------------- */

static const struct {
    const char *word;
    enum tally_err code;
} outcomes[] = {
    [REASON_UNKNOWN] = {"unknown", TALLY_E_ABSENT},
    [REASON_REVOKED] = {"revoked", TALLY_E_REVOKED},
    [REASON_QUARANTINED] = {"quarantined", TALLY_E_BLOCKED},
    [REASON_INPUT_REVOKED] = {"input_revoked", TALLY_E_BLOCKED},
    [REASON_INPUT_QUARANTINED] = {"input_quarantined", TALLY_E_BLOCKED},
    [REASON_DATA_QUARANTINED] = {"data_quarantined", TALLY_E_WITHDRAWN},
    [REASON_DATA_WITHDRAWN] = {"data_withdrawn", TALLY_E_WITHDRAWN},
    [REASON_EVALUATION_FAILED] = {"evaluation_failed", TALLY_E_FAILED},
    [REASON_RETIRED] = {"retired", TALLY_E_NOT_APPROVED},
    [REASON_ROLLED_BACK] = {"rolled_back", TALLY_E_BLOCKED},
    [REASON_NOT_APPROVED] = {"not_approved", TALLY_E_NOT_APPROVED},
    [REASON_APPROVAL_EXPIRED] = {"approval_expired", TALLY_E_NOT_APPROVED},
    [REASON_KEY_COMPROMISED] = {"key_compromised", TALLY_E_IN_DOUBT},
    [REASON_EVIDENCE_RETRACTED] = {"evidence_retracted", TALLY_E_FAILED},
    [REASON_MODEL_ARCHIVED] = {"model_archived", TALLY_E_NOT_APPROVED},
    [REASON_OTHER_BASE] = {"other_base", TALLY_E_NOT_APPROVED},
    [REASON_WARNING] = {"warning", TALLY_E_WARNING},
    [REASON_NONE] = {"", TALLY_OK},
};

const char *reason_word(enum reason reason)
{
    return outcomes[reason].word;
}

/* ---- one version ----------------------------------------------------------------------- */

/* The first input of a version is its base, or the weights that its prompts are for. NULL if it
 * is not known. */
static const struct provenance_item *base_of(const struct verdict *verdict)
{
    const struct provenance *provenance = &verdict->concerns.provenance;

    return provenance->declared_count > 1 ? &provenance->items[1] : NULL;
}

/* Turn a yes into a no, which has no warnings. */
static void turn_down(struct candidate *candidate, enum reason reason, struct tally_cause cause,
                      const char *why)
{
    ASSERT(reason != REASON_NONE);
    candidate->reason = reason;
    candidate->cause = cause;
    candidate->why = why;
    candidate->warnings.count = 0;
}

/* The caller's own conditions can only turn a yes into a no. */
static void apply_conditions(struct inquiry *inquiry,
                             const struct eligibility_question *question,
                             struct candidate *candidate)
{
    const struct provenance_item *base = base_of(&candidate->verdict);
    const char *version = candidate->verdict.version;
    char given[2 * TALLY_HASH_BYTES + 1];

    if (candidate->reason != REASON_NONE) return;
    if (question->hosted != NULL &&
        !hosted_is_answered(question->hosted, candidate->verdict.registration.hosted)) {
        turn_down(candidate, REASON_NOT_APPROVED,
                  CAUSE(CAUSE_OTHER_VERSION, 0, .subject = version),
                  inquiry_text(inquiry, "%s was not registered as this hosted model", version));
    } else if (question->base_root != NULL &&
               (base == NULL || !hash_equal(question->base_root, &base->registration.root))) {
        bytes_hex(question->base_root->bytes, TALLY_HASH_BYTES, given);
        turn_down(candidate, REASON_OTHER_BASE,
                  CAUSE(reason_word(REASON_OTHER_BASE), 0, .subject = version),
                  inquiry_text(inquiry,
                               "%s is approved on %s, which differs from the given base %s",
                               version, base == NULL ? "" : base->subject, given));
    } else if (question->strict && candidate->warnings.count > 0) {
        candidate->reason = REASON_WARNING;
        candidate->cause = cause_of_strict(&candidate->warnings.causes[0]);
        candidate->why = inquiry_text(
            inquiry, "%s is approved, but it has a warning, which fails a strict check",
            version);
    }
}

static enum tally_err put_approval(struct inquiry *inquiry, const struct verdict *verdict,
                                   struct tally_check_result *check)
{
    const struct terms *terms = &verdict->terms;
    const char **approvers =
        arena_zalloc(inquiry->entries->arena, terms->voters_count, sizeof *approvers);
    enum tally_err err = approvers == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    check->approvers = approvers;
    if (!verdict->stage.approved) return err;
    check->index = verdict->stage.index;
    check->time_ms = verdict->stage.time_ms;
    check->policy_version = verdict->stage.policy;
    for (uint32_t i = 0; i < terms->voters_count && err == TALLY_OK; i++) {
        const struct voter *voter = &terms->voters[i];
        bool compromised = false;

        err = compromise_check_record(inquiry->entries, &inquiry->compromises, voter->index,
                                      &compromised);
        if (!compromised) approvers[check->approvers_count++] = voter->principal;
        inquiry_note(inquiry, voter->index);
    }
    return err;
}

enum tally_err candidate_qualify(struct inquiry *inquiry,
                                 const struct eligibility_question *question,
                                 struct candidate *candidate)
{
    struct verdict *verdict = &candidate->verdict;
    struct unlisted unlisted;
    enum tally_err err = warnings_of_history(inquiry, verdict, &candidate->warnings);

    if (err == TALLY_OK) err = warnings_of_terms(inquiry, verdict, &candidate->warnings);
    /* The question's weight digests, too, can only turn a yes into a no. */
    if (err == TALLY_OK)
        err = judge_unlisted(inquiry, question, verdict, &candidate->warnings, &unlisted);
    if (err != TALLY_OK) return err;
    verdict->valid_until_ms = time_earlier(verdict->valid_until_ms, unlisted.valid_until_ms);
    if (unlisted.reason != REASON_NONE)
        turn_down(candidate, unlisted.reason, unlisted.cause, unlisted.why);
    apply_conditions(inquiry, question, candidate);
    return TALLY_OK;
}

/* Derives the rest of a candidate from its verdict. */
static enum tally_err complete_candidate(struct inquiry *inquiry,
                                         const struct eligibility_question *question,
                                         struct candidate *candidate)
{
    const struct verdict *verdict = &candidate->verdict;
    const enum tally_err err = put_approval(inquiry, verdict, &candidate->check);

    if (err != TALLY_OK) return err;
    candidate->reason = reason_first(verdict->reasons);
    candidate->cause = verdict_cause(verdict, candidate->reason);
    candidate->why = verdict_text(inquiry, verdict, candidate->reason);
    if (!candidate->fits && candidate->reason == REASON_NOT_APPROVED) {
        candidate->cause = CAUSE(CAUSE_OTHER_VERSION, 0, .subject = verdict->version);
        candidate->why = inquiry_text(
            inquiry,
            "not approved for this environment as %s; the artifact is registered as %s",
            question->version != NULL ? question->version : question->model, verdict->version);
    }
    if (candidate->reason != REASON_NONE) return TALLY_OK;
    ASSERT(verdict->reasons == 0 && candidate->fits);
    warnings_of_recovery(inquiry, &candidate->warnings);
    warnings_of_findings(inquiry, verdict, &candidate->warnings);
    return candidate_qualify(inquiry, question, candidate);
}

/* `environment` is empty for a version that does not fit the question: its approvals must not
 * count. */
static enum tally_err judge_version(struct inquiry *inquiry,
                                    const struct eligibility_question *question,
                                    const char *version, struct bytes environment,
                                    struct candidate *ret_candidate)
{
    *ret_candidate = (struct candidate){.fits = environment.size > 0};
    const enum tally_err err =
        verdict_find(inquiry, version, environment, &ret_candidate->verdict);

    return err == TALLY_OK ? complete_candidate(inquiry, question, ret_candidate) : err;
}

/* ---- the choice among versions --------------------------------------------------------- */

bool eligibility_accepts(const struct eligibility_question *question, const char *version)
{
    if (question->version != NULL && strcmp(question->version, version) != 0) return false;
    return question->model == NULL || subject_same_top(question->model, version);
}

/* A yes comes first, then a version that is not retired. */
static int rank(const struct candidate *candidate)
{
    if (candidate->reason == REASON_NONE) return 2;
    return (candidate->verdict.reasons & REASON(RETIRED)) == 0 ? 1 : 0;
}

/* Handle the case that no matching version was ever approved in the environment. */
static enum tally_err judge_unapproved(struct inquiry *inquiry,
                                       const struct eligibility_question *question,
                                       const char *first, struct candidate *ret_candidate)
{
    struct registration named = {.index = 0};
    const char *version = first;

    if (question->version != NULL) {
        const enum tally_err err =
            registration_get(inquiry->entries, question->version, &named);

        if (err != TALLY_OK) return err;
        if (named.kind != 0 && hash_equal(&named.root, &question->root))
            version = question->version;
    }
    return judge_version(inquiry, question, version,
                         eligibility_accepts(question, version) ? question->environment
                                                                : text_bytes(""),
                         ret_candidate);
}

/* An artifact that is not a version, such as a base, never gets a yes. A server that loads
 * adapters on it must still learn that it is revoked or in quarantine. `first` is the first
 * subject with its root, whose weights every later one shares. */
static enum tally_err judge_other(struct inquiry *inquiry, const char *first,
                                  struct candidate *candidate)
{
    const uint32_t own = REASON(REVOKED) | REASON(QUARANTINED);
    const uint32_t inherited = REASON(INPUT_REVOKED) | REASON(INPUT_QUARANTINED);
    const struct concern *cause = NULL;
    struct concerns concerns;
    enum tally_err err = concerns_find(inquiry, first, NULL, &concerns);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < concerns.count; i++) {
        const struct concern *concern = &concerns.items[i];
        const uint32_t counted = concern->binding ? own | inherited : own;

        if ((counted & (UINT32_C(1) << concern->reason)) != 0 &&
            (cause == NULL || concern->reason < cause->reason))
            cause = concern;
    }
    if (cause == NULL) return TALLY_OK;
    candidate->reason = cause->reason;
    candidate->cause = concern_cause(cause, reason_word(cause->reason));
    candidate->why = concern_text(inquiry, &concerns, cause);
    return TALLY_OK;
}

static void prefer(struct candidate *best, const struct candidate *next)
{
    if (best->verdict.version == NULL || rank(next) > rank(best)) *best = *next;
}

/* Every version is judged, also after a yes, so that the entries that are read do not depend on
 * the caller's conditions. */
static enum tally_err judge_each(struct inquiry *inquiry,
                                 const struct eligibility_question *question,
                                 const struct names *versions, struct verdicts *verdicts,
                                 struct candidate *best)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < versions->count && err == TALLY_OK; i++) {
        struct candidate next;

        if (!eligibility_accepts(question, versions->items[i])) continue;
        err =
            judge_version(inquiry, question, versions->items[i], question->environment, &next);
        if (err == TALLY_OK)
            err = ARENA_APPEND(inquiry->entries->arena, verdicts->items, verdicts->count,
                               next.verdict);
        prefer(best, &next);
    }
    return err;
}

/* The same for any prompt from feature level 7 on. Whatever the caller's conditions are, no
 * version is chosen after a yes without warnings on the same base. Such a version needs only
 * its verdict, and not the results from which its warnings would follow. */
static enum tally_err judge_prompts(struct inquiry *inquiry,
                                    const struct eligibility_question *question,
                                    const struct names *versions, struct verdicts *verdicts,
                                    struct candidate *best)
{
    struct arena *arena = inquiry->entries->arena;
    struct eligibility_question plain = *question;
    struct hashes settled = {.count = 0}; /* the bases that have such a yes */

    plain.strict = false;
    plain.base_root = NULL;
    for (uint32_t i = 0; i < versions->count; i++) {
        struct candidate next = {.fits = true};

        if (!eligibility_accepts(question, versions->items[i])) continue;
        enum tally_err err =
            verdict_find(inquiry, versions->items[i], question->environment, &next.verdict);

        if (err == TALLY_OK)
            err = ARENA_APPEND(arena, verdicts->items, verdicts->count, next.verdict);
        if (err != TALLY_OK) return err;
        const struct provenance_item *base = base_of(&next.verdict);

        if (base != NULL && hashes_have(&settled, &base->registration.root)) continue;
        err = complete_candidate(inquiry, &plain, &next);
        if (err == TALLY_OK && base != NULL && next.reason == REASON_NONE &&
            next.warnings.count == 0)
            err = hashes_add(arena, &settled, &base->registration.root);
        if (err != TALLY_OK) return err;
        apply_conditions(inquiry, question, &next);
        prefer(best, &next);
    }
    return TALLY_OK;
}

/* Chooses the first version that may run among all of the artifact, if there is one. */
static enum tally_err search_all(struct inquiry *inquiry,
                                 const struct eligibility_question *question,
                                 struct candidate *best)
{
    struct names all;
    enum tally_err err =
        verdict_versions(inquiry->entries, &question->root, question->environment, &all);

    for (uint32_t i = 0; i < all.count && err == TALLY_OK && best->verdict.reasons != 0; i++) {
        struct candidate next;

        if (!eligibility_accepts(question, all.items[i])) continue;
        err = judge_version(inquiry, question, all.items[i], question->environment, &next);
        if (err == TALLY_OK && next.verdict.reasons == 0) *best = next;
    }
    return err;
}

static enum tally_err choose_approved(struct inquiry *inquiry,
                                      const struct eligibility_question *question,
                                      struct candidate *best)
{
    const struct entries *entries = inquiry->entries;
    struct shortlist list = {.is_stored = false};
    struct verdicts verdicts = {.count = 0};
    enum tally_err err =
        inquiry_has(inquiry, FEATURE_SHORTLISTS)
            ? shortlisted_versions(entries, &question->root, question->environment,
                                   question->version, &list)
            : verdict_versions(entries, &question->root, question->environment, &list.versions);

    if (err == TALLY_OK) err = judge_each(inquiry, question, &list.versions, &verdicts, best);
    if (err != TALLY_OK || question->version != NULL ||
        !shortlisted_needs_others(&list, &verdicts, inquiry->time_ms))
        return err;
    return search_all(inquiry, question, best);
}

static enum tally_err choose_hosted(struct inquiry *inquiry,
                                    const struct eligibility_question *question,
                                    struct candidate *best)
{
    struct hosted_relatives relatives;
    enum tally_err err = hosted_relatives(inquiry, question, &relatives);

    if (err != TALLY_OK) return err;
    err = inquiry_has(inquiry, FEATURE_ANY_PROMPT_STOPS_AT_YES)
              ? judge_prompts(inquiry, question, &relatives.versions, &relatives.verdicts, best)
              : judge_each(inquiry, question, &relatives.versions, &relatives.verdicts, best);
    if (err != TALLY_OK) return err;
    if (best->reason == REASON_NONE || best->reason == REASON_WARNING) {
        hosted_warn_stopped(inquiry, &relatives, &best->warnings);
        apply_conditions(inquiry, question, best);
    } else if (relatives.is_partial) {
        best->why = inquiry_text(inquiry,
                                 "%s; only recent approvals of this hosted model were "
                                 "considered, and --version asks about an older one",
                                 best->why);
    }
    if (best->verdict.version != NULL) return TALLY_OK;
    best->why = relatives.why;
    return relatives.first[0] == '\0' ? TALLY_OK : judge_other(inquiry, relatives.first, best);
}

/* A retracted version explains a no only if the artifact has no other registration. */
static enum tally_err choose_unapproved(struct inquiry *inquiry,
                                        const struct eligibility_question *question,
                                        const struct content *artifact, struct candidate *best)
{
    const char *origin = content_origin(artifact);

    if (!inquiry_has(inquiry, FEATURE_REGISTRATION_RETRACTION))
        return judge_unapproved(inquiry, question, artifact->versions.items[0], best);
    if (text_begins(origin, "model/")) return judge_unapproved(inquiry, question, origin, best);
    for (uint32_t i = 0; i < artifact->versions.count; i++) {
        const char *name = artifact->versions.items[i];
        struct registration version;
        const enum tally_err err = registration_get(inquiry->entries, name, &version);

        if (err != TALLY_OK) return err;
        if (registration_counts(&version))
            return judge_unapproved(inquiry, question, name, best);
    }
    if (origin[0] != '\0' && question->version == NULL)
        return judge_other(inquiry, origin, best);
    return judge_unapproved(inquiry, question, artifact->versions.items[0], best);
}

enum tally_err candidate_choose(struct inquiry *inquiry,
                                const struct eligibility_question *question,
                                struct candidate *ret_best)
{
    struct content artifact;
    enum tally_err err = content_get_current(inquiry->entries, &question->root, &artifact);

    *ret_best = (struct candidate){.reason = REASON_UNKNOWN,
                                   .cause = cause_of_kind(reason_word(REASON_UNKNOWN)),
                                   .why = "this artifact was never registered as a version"};
    if (err != TALLY_OK) return err;
    const bool by_identifier = question->any_prompt || artifact.versions.count == 0;

    if (question->hosted != NULL && by_identifier)
        return choose_hosted(inquiry, question, ret_best);
    if (artifact.first[0] == '\0') return TALLY_OK;
    if (artifact.versions.count == 0) return judge_other(inquiry, artifact.first, ret_best);
    err = choose_approved(inquiry, question, ret_best);
    if (err != TALLY_OK || ret_best->verdict.version != NULL) return err;
    return choose_unapproved(inquiry, question, &artifact, ret_best);
}

/* ---- the answer ------------------------------------------------------------------------ */

static enum tally_err put_inputs(struct arena *arena, const struct verdict *verdict,
                                 struct tally_answer *answer)
{
    const struct provenance *provenance = &verdict->concerns.provenance;
    struct tally_input *inputs =
        arena_zalloc(arena, provenance->declared_count, sizeof *inputs);

    if (inputs == NULL) return TALLY_E_NO_MEMORY;
    answer->inputs = inputs;
    for (uint32_t i = 1; i < provenance->declared_count; i++) {
        struct tally_input *input = &inputs[answer->inputs_count++];

        input->subject = provenance->items[i].subject;
        memcpy(input->manifest_root, provenance->items[i].registration.root.bytes,
               sizeof input->manifest_root);
    }
    if (answer->inputs_count > 0) answer->base = inputs[0];
    return TALLY_OK;
}

static struct tally_contents contents_of(const struct registration *registration)
{
    const uint32_t skipped = registration->paired_count;

    return (struct tally_contents){skipped == 0 ? registration->keys.items
                                                : registration->keys.items + skipped,
                                   registration->keys.count - skipped};
}

/* The member `warning` is one text, which holds as many warnings as fit. */
static const char *join_warnings(struct inquiry *inquiry, const struct warnings *warnings)
{
    char joined[512];
    struct text text = text_begin(joined, sizeof joined);

    for (uint32_t i = 0; i < warnings->count; i++)
        text_put(&text, "%s%s", i == 0 ? "" : "; ", warnings->items[i].text);
    return inquiry_text(inquiry, "%s", joined);
}

static enum tally_err put_answer(struct inquiry *inquiry,
                                 const struct eligibility_question *question,
                                 const struct candidate *candidate, struct tally_answer *answer)
{
    const struct verdict *verdict = &candidate->verdict;
    struct tally_check_result *check = &answer->check;
    const enum tally_err err =
        cause_copy(inquiry->entries->arena, candidate->cause, &answer->cause);

    if (err != TALLY_OK) return err;
    ASSERT((answer->cause.kind[0] == '\0') == (candidate->reason == REASON_NONE));
    *check = candidate->check;
    check->answer = outcomes[candidate->reason].code;
    check->why = candidate->why;
    check->warning = join_warnings(inquiry, &candidate->warnings);
    check->environment = inquiry_text(inquiry, "%.*s", (int)question->environment.size,
                                      (const char *)question->environment.data);
    check->version = inquiry_text(
        inquiry, "%s", candidate->fits && verdict->version != NULL ? verdict->version : "");
    memcpy(check->manifest_root, question->root.bytes, sizeof check->manifest_root);
    answer->reason = outcomes[candidate->reason].word;
    answer->as_of_ms = inquiry->time_ms;
    if (candidate->reason == REASON_NONE) {
        const struct provenance_item *base = base_of(verdict);

        answer->valid_until_ms = time_earlier(
            verdict->valid_until_ms, question->strict ? candidate->warnings.stale_ms : 0);
        answer->contents = contents_of(&verdict->registration);
        answer->behaviour = verdict->registration.behaviour;
        if (base != NULL) answer->base_contents = contents_of(&base->registration);
    }
    answer->model = inquiry_text(inquiry, "%s", question->model == NULL ? "" : question->model);
    answer->recipe = terms_automatic(&verdict->terms) ? verdict->terms.recipe : "";
    answer->hosted = "";
    if (candidate->fits && verdict->registration.hosted != NULL)
        answer->hosted = verdict->registration.hosted;
    answer->warnings = candidate->warnings.items;
    answer->warning_causes = candidate->warnings.causes;
    answer->warnings_count = candidate->warnings.count;
    if (candidate->reason == REASON_UNKNOWN && !question->provable && question->hosted == NULL)
        return find_same_weights(inquiry->entries, question, &answer->same_weights);
    return candidate->fits ? put_inputs(inquiry->entries->arena, verdict, answer) : TALLY_OK;
}

static int compare_indexes(const void *a, const void *b)
{
    const uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

/* Sort the record indexes and remove duplicates and zeros (0 means no record). */
static void put_records(struct inquiry *inquiry, struct eligibility *eligibility)
{
    uint64_t *records = inquiry->records, last = 0;

    if (inquiry->records_count == 0) return;
    qsort(records, inquiry->records_count, sizeof *records, compare_indexes);
    for (uint32_t i = 0; i < inquiry->records_count; i++) {
        if (records[i] == last) continue;
        last = records[i];
        records[eligibility->records_count++] = last;
    }
    eligibility->records = records;
}

enum tally_err eligibility_answer(const struct entries *entries,
                                  const struct eligibility_question *asked,
                                  struct eligibility *ret_eligibility)
{
    const struct eligibility_question read = hosted_question(asked), *question = &read;
    struct eligibility found = {.answer = {.base.subject = "", .same_weights = ""}};
    struct candidate best;
    struct inquiry inquiry;
    enum tally_err err = inquiry_open(entries, question->time_ms, &inquiry);

    if (err != TALLY_OK) return err;
    inquiry.endpoint = question->endpoint;
    inquiry.with_history = question->with_history && !question->provable;
    if (question->next_level) inquiry.governance.level = LEVEL_NEWEST;
    err = !level_has(inquiry.governance.level, FEATURE_FINDING_AUTHORITY)
              ? bridge_choose(&inquiry, question, &best)
              : candidate_choose(&inquiry, question, &best);
    if (err == TALLY_OK) err = put_answer(&inquiry, question, &best, &found.answer);
    if (err != TALLY_OK) return err;
    put_records(&inquiry, &found);
    found.changes_ms = inquiry.changes_ms;
    *ret_eligibility = found;
    return inquiry.out_of_memory ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- smaller queries ------------------------------------------------------------------- */

enum tally_err eligibility_environment(const struct entries *entries, struct bytes environment)
{
    struct setting setting;
    const enum tally_err err = setting_of_environment(entries, environment, &setting);

    if (err != TALLY_OK || setting.grade != 0) return err;
    return fail(entries->diag, TALLY_E_NOT_FOUND, "the environment '%.*s' is not registered",
                (int)environment.size, (const char *)environment.data);
}

enum tally_err eligibility_review(const struct entries *entries, const char *version,
                                  struct bytes environment, uint64_t time_ms,
                                  const struct tally_warning **ret_warnings,
                                  const struct tally_cause **ret_causes, size_t *ret_count)
{
    struct warnings warnings = {.count = 0};
    struct inquiry inquiry;
    struct verdict verdict;
    enum tally_err err = inquiry_open(entries, time_ms, &inquiry);

    if (err == TALLY_OK) err = verdict_find(&inquiry, version, environment, &verdict);
    if (err == TALLY_OK) err = warnings_of_history(&inquiry, &verdict, &warnings);
    if (err == TALLY_OK) warnings_of_relatives(&inquiry, &verdict, &warnings);
    if (err == TALLY_OK && lists_no_digest(&verdict.registration))
        warnings_add(&inquiry, &warnings,
                     CAUSE("no_weight_digests", verdict.registration.index, .subject = version),
                     "the registration lists no weight digests, so findings against the same "
                     "weights under another name do not appear here; only a check of the files "
                     "can find them");
    if (err == TALLY_OK) hosted_warn_approvers(&inquiry, &verdict, &warnings);
    *ret_warnings = warnings.items;
    if (ret_causes != NULL) *ret_causes = warnings.causes;
    *ret_count = warnings.count;
    return inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}

enum tally_err eligibility_obstacle_find(const struct entries *entries, const char *version,
                                         uint64_t time_ms, struct obstacle *ret_obstacle)
{
    const uint32_t final = REASON(REVOKED) | REASON(INPUT_REVOKED);
    struct inquiry inquiry;
    struct verdict verdict;
    enum tally_err err = inquiry_open(entries, time_ms, &inquiry);

    *ret_obstacle = (struct obstacle){.input = "", .suite = ""};
    if (err == TALLY_OK) err = verdict_find(&inquiry, version, text_bytes(""), &verdict);
    if (err != TALLY_OK) return err;
    if (!level_has(inquiry.governance.level, FEATURE_FINDING_AUTHORITY))
        return bridge_obstacle(entries, &verdict.registration.root, ret_obstacle);
    uint32_t reasons = verdict.reasons & ~(REASON(RETIRED) | REASON(NOT_APPROVED));

    if (reasons == 0) return TALLY_OK;
    ret_obstacle->is_final = (reasons & final) != 0;
    if (ret_obstacle->is_final) reasons &= final;
    const enum reason reason = reason_first(reasons);
    const struct concern *concern = verdict.causes[reason];

    ret_obstacle->record = verdict_cause(&verdict, reason).record;
    if (concern != NULL && concern->item != verdict.concerns.provenance.items)
        ret_obstacle->input = concern->item->subject;
    if (reason == REASON_EVALUATION_FAILED) {
        ASSERT(concern != NULL); /* only a finding gives this reason */
        ret_obstacle->text = concern_denial_text(&inquiry, &verdict.concerns, concern);
        ret_obstacle->suite = concern->finding->label;
    } else {
        ret_obstacle->text = verdict_text(&inquiry, &verdict, reason);
    }
    return inquiry.out_of_memory ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err eligibility_contains(const struct entries *entries,
                                    const struct tally_hash *root,
                                    const struct tally_hash *digest, bool *ret_contains)
{
    struct tally_hash key;
    struct content artifact;
    enum tally_err err = content_get_current(entries, root, &artifact);

    *ret_contains = false;
    content_key(digest, &key);
    for (uint32_t i = 0; i < artifact.versions.count && err == TALLY_OK && !*ret_contains;
         i++) {
        struct registration registration;

        err = registration_get(entries, artifact.versions.items[i], &registration);
        *ret_contains = err == TALLY_OK && hashes_have(&registration.keys, &key);
    }
    return err;
}
