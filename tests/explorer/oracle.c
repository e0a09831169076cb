/* States the seven guarantees as scans of a history (oracle.h).
 *
 * This is not a second implementation of the rules. It predicts no answer, and only says what
 * a yes or a denial must never be, so the rules may be stricter. Add an exception here only for
 * a deliberate rule, and only together with a sentence in docs/guarantees.md. */
#include "explorer/oracle.h"

#include <stddef.h>

enum { NONE = -1, ANYWHERE = -1 };

/* Lower feature levels are frozen with known faults of guarantees 4 and 5. */
enum { GUARANTEED_LEVEL = 7 };
/* Lower levels do not keep the time of a change of roles, so an upgrade cannot protect one. */
enum { TIMED_ROLES_LEVEL = 8 };
/* The level from which a quarantine can be repeated, and a rollback can stop a version. */
enum { FURTHER_STOPS_LEVEL = 9 };

#define EVERY_ROLE UINT32_MAX

/* A history as it looks to someone who knows some of its declarations of compromise. */
struct scan {
    const struct history *history;
    const struct step *steps;
    int count;                       /* of the allowed steps */
    bool is_void[HISTORY_STEPS_MAX]; /* the step depends on a compromised key */
    uint32_t compromised;            /* people */
};

static uint32_t only(int member)
{
    return UINT32_C(1) << member;
}

static bool has(uint32_t set, int member)
{
    return (set & only(member)) != 0;
}

/* ---- who may do what ------------------------------------------------------------------- */

/* What a forged policy allowed at a lower level stands, except a promotion after an upgrade. */
static bool keeps_forged_policy(const struct scan *scan, int at)
{
    const int judged = scan->steps[at].kind == STEP_PROMOTE ? scan->count - 1 : at;

    return scan->steps[judged].level < GUARANTEED_LEVEL;
}

/* The newest sound policy before a position. */
static const struct history_policy *policy_at(const struct scan *scan, int at)
{
    static const struct history_policy none;
    bool accepts_void = at < scan->count && keeps_forged_policy(scan, at);

    for (int i = at - 1; i >= 0; i--) {
        if (scan->steps[i].kind == STEP_COMPROMISE) accepts_void = false;
        if (scan->steps[i].kind == STEP_PUBLISH && (accepts_void || !scan->is_void[i]))
            return scan->steps[i].policy;
    }
    return &none;
}

static bool grant_is_current(const struct scan *scan, const struct step *grant, int at)
{
    for (const struct step *later = grant + 1; later < &scan->steps[at]; later++)
        if ((later->kind == STEP_GRANT || later->kind == STEP_REVOKE_ROLE) &&
            later->person == grant->person && later->role == grant->role &&
            later->scope == grant->scope)
            return false;
    return grant->until_ms == 0 || scan->steps[at].time_ms < grant->until_ms;
}

/* Those of `people` who are not suspended at a step, and have one of `roles` for a subject. */
static uint32_t entitled(const struct scan *scan, uint32_t people, uint32_t roles, int subject,
                         int at)
{
    uint32_t holders = roles == 0 ? people : 0, suspended = 0;

    for (int i = 0; i < at; i++) {
        const struct step *step = &scan->steps[i];

        if (step->kind == STEP_SUSPEND) suspended |= only(step->person);
        if (scan->is_void[i]) continue;
        if (step->kind == STEP_REINSTATE) suspended &= ~only(step->person);
        if (step->kind == STEP_GRANT && has(people, step->person) && has(roles, step->role) &&
            has(step->scope, subject) && grant_is_current(scan, step, at))
            holders |= only(step->person);
    }
    return holders & ~suspended;
}

/* Could the signers of a step have taken a step of this kind, with one of `actors` acting? */
static bool permits(const struct scan *scan, int at, uint32_t actors, enum step_kind kind,
                    int subject)
{
    const struct history_permit *permit = &policy_at(scan, at)->permits[kind];
    const uint32_t signers =
        entitled(scan, scan->steps[at].signers, permit->signer_roles, subject, at);

    return entitled(scan, actors, permit->actor_roles, subject, at) != 0 &&
           __builtin_popcount(signers) >= permit->signers;
}

/* Does the step rest on sound keys, sound grants and a sound policy? */
static bool counts(const struct scan *scan, int at)
{
    const struct step *step = &scan->steps[at];
    const struct history_permit *revoke = &policy_at(scan, at)->permits[STEP_REVOKE];

    if (step->signers == 0) return true;
    if (scan->is_void[at] || !permits(scan, at, only(step->actor), step->kind, step->subject))
        return false;
    if (step->kind == STEP_RELEASE_BASE)
        return __builtin_popcount(
                   entitled(scan, step->signers, EVERY_ROLE, step->subject, at)) >= 2;
    if (step->kind != STEP_OVERRIDE && step->kind != STEP_RETRACT_REGISTRATION) return true;
    const uint32_t roles = revoke->actor_roles | revoke->signer_roles;

    return __builtin_popcount(entitled(scan, step->signers, roles, THE_LEDGER, at)) >= 2;
}

/* Only the declarations before the position `known` are taken into account. */
static struct scan scan_of(const struct history *history, int known)
{
    const struct step *steps = history->steps;
    struct scan scan = {.history = history, .steps = steps, .count = history->count};
    int first = history->count;

    if (steps[scan.count - 1].denied) scan.count--;
    for (int i = 0; i < known; i++) {
        if (steps[i].kind != STEP_COMPROMISE) continue;
        scan.compromised |= only(steps[i].person);
        if (steps[i].target < first) first = steps[i].target;
        for (int k = steps[i].target; k < history->count; k++)
            if (has(steps[k].signers, steps[i].person)) scan.is_void[k] = true;
    }
    for (int i = first; i < history->count; i++) scan.is_void[i] = !counts(&scan, i);
    return scan;
}

/* The subjects for which the signers of an allowed step could have taken it. */
static uint32_t authority(const struct scan *scan, int at)
{
    const struct step *step = &scan->steps[at];
    uint32_t subjects = only(step->subject);

    for (int subject = 0; subject < scan->history->subjects_count; subject++)
        if (step->in_emergency || permits(scan, at, step->signers, step->kind, subject))
            subjects |= only(subject);
    return subjects;
}

/* The authority of a step when it was recorded. A stop keeps it, whatever is declared later. */
static uint32_t original_authority(const struct scan *scan, int at)
{
    const struct scan then = scan_of(scan->history, at);

    return authority(&then, at);
}

/* ---- subjects -------------------------------------------------------------------------- */

/* The position of the newest step of a kind about one of `subjects`, or NONE. */
static int newest(const struct scan *scan, enum step_kind kind, uint32_t subjects,
                  int environment)
{
    for (int i = scan->count - 1; i >= 0; i--)
        if (scan->steps[i].kind == kind && has(subjects, scan->steps[i].subject) &&
            (environment == ANYWHERE || scan->steps[i].environment == environment))
            return i;
    return NONE;
}

static bool happened(const struct scan *scan, enum step_kind kind, int subject)
{
    return newest(scan, kind, only(subject), ANYWHERE) != NONE;
}

enum copies { IN_ANY_MODEL, IN_ITS_MODEL };

/* `originals`, and the subjects that have the weights of one of them. */
static uint32_t with_copies(const struct scan *scan, uint32_t originals, enum copies where)
{
    const struct history_subject *subjects = scan->history->subjects;
    uint32_t copies = 0;

    for (int i = 0; i < scan->history->subjects_count; i++)
        for (int k = 0; has(originals, i) && k < scan->history->subjects_count; k++)
            if (subjects[k].weights == subjects[i].weights &&
                (where == IN_ANY_MODEL || subjects[k].model == subjects[i].model))
                copies |= only(k);
    return copies;
}

/* A version and its declared inputs, which include those of its copies in the same model. */
static uint32_t lineage(const struct scan *scan, int version)
{
    uint32_t registered = 0, found = only(version), before = 0;

    for (int i = 0; i < scan->count; i++) {
        const struct step *step = &scan->steps[i];

        if (step->kind == STEP_REGISTER) registered |= only(step->subject);
        if (step->kind == STEP_RETRACT_REGISTRATION && counts(scan, i))
            registered &= ~only(step->subject);
    }
    while (found != before) {
        const uint32_t claimants = with_copies(scan, found, IN_ITS_MODEL) & registered;

        before = found;
        for (int i = 0; i < scan->history->subjects_count; i++)
            if (has(claimants, i)) found |= scan->history->subjects[i].inputs;
    }
    return found;
}

/* A yes after the last step. */
struct yes {
    struct history_question question;
    int version;
    int promotion;     /* its position, or NONE */
    uint64_t until_ms; /* UINT64_MAX if the answer states no end */
};

static bool outlasts(const struct scan *scan, const struct yes *yes, uint64_t end_ms)
{
    return scan->steps[scan->count - 1].time_ms >= end_ms || yes->until_ms > end_ms;
}

/* ---- deployments and rollbacks --------------------------------------------------------- */

static int files_of(const struct scan *scan, int version)
{
    return scan->history->subjects[version].files;
}

/* The version that a step puts into service, or 0. */
static int put_into_service(const struct step *step)
{
    if (step->kind == STEP_ROLL_BACK) return step->restored;
    if (step->kind == STEP_DEPLOY || step->kind == STEP_ACTIVATE ||
        step->kind == STEP_SET_ALIAS)
        return step->version;
    return 0;
}

static bool is_removal(const struct step *step)
{
    return step->kind == STEP_FAIL_DEPLOYMENT || step->kind == STEP_END_DEPLOYMENT ||
           step->kind == STEP_ROLL_BACK || step->kind == STEP_REMOVE_ALIAS;
}

/* Are both steps about the same endpoint, or about the same alias? */
static bool have_same_place(const struct scan *scan, const struct step *a, const struct step *b)
{
    const struct history_subject *subjects = scan->history->subjects;

    if (subjects[a->subject].is_endpoint) return a->subject == b->subject;
    return subjects[a->subject].model == subjects[b->subject].model &&
           a->environment == b->environment;
}

/* Is it a rollback for safety or fairness from the weights of this version to other files? */
static bool blames(const struct scan *scan, const struct step *step, int version)
{
    return step->kind == STEP_ROLL_BACK &&
           (step->cause == CAUSE_SAFETY || step->cause == CAUSE_FAIRNESS) &&
           has(with_copies(scan, only(step->version), IN_ANY_MODEL), version) &&
           files_of(scan, step->restored) != files_of(scan, version);
}

/* A rollback from before the upgrade keeps its old effect. One in a history that has not
 * upgraded is held to the guarantee, which shows the fault of its level. */
static bool is_stopping_rollback(const struct scan *scan, int at, int version, int environment)
{
    const struct step *step = &scan->steps[at];

    return blames(scan, step, version) && step->environment == environment &&
           (step->level >= FURTHER_STOPS_LEVEL ||
            newest(scan, STEP_UPGRADE, only(THE_LEDGER), ANYWHERE) < at);
}

/* Only a global role covers the endpoints that an environment does not have yet. */
static bool reaches(const struct scan *scan, int rollback, int endpoint)
{
    return scan->steps[rollback].subject == endpoint ||
           has(original_authority(scan, rollback), THE_LEDGER);
}

/* ---- 1. These files -------------------------------------------------------------------- */

static const char *these_files(const struct scan *scan, const struct yes *yes)
{
    const struct history_subject *version = &scan->history->subjects[yes->version];
    const uint32_t copies = with_copies(scan, only(yes->version), IN_ITS_MODEL);

    if (!happened(scan, STEP_REGISTER, yes->version) || version->files != yes->question.files ||
        (yes->question.model != 0 && yes->question.model != version->model))
        return "the yes names a version that does not match the question";
    if (happened(scan, STEP_RETIRE, yes->version) ||
        happened(scan, STEP_REVOKE, yes->version) ||
        happened(scan, STEP_RETRACT_REGISTRATION, yes->version))
        return "the version is retired";
    if (yes->promotion == NONE) return "the version was never approved for the environment";
    if (newest(scan, STEP_WITHDRAW_APPROVAL, copies, yes->question.environment) >
        yes->promotion)
        return "the approval is withdrawn";
    const uint64_t valid_ms = policy_at(scan, yes->promotion)->valid_ms;

    if (valid_ms != 0 && outlasts(scan, yes, scan->steps[yes->promotion].time_ms + valid_ms))
        return "the yes outlasts the approval";
    return NULL;
}

/* ---- 2. These people ------------------------------------------------------------------- */

/* The people who voted for this promotion or approved its recipe, and stayed entitled. */
static uint32_t voters(const struct scan *scan, int at)
{
    const struct step *promotion = &scan->steps[at];
    const struct history_policy *policy = policy_at(scan, at);
    uint32_t people = 0, excluded = 0;

    for (int i = 0; i <= at; i++) {
        const struct step *step = &scan->steps[i];

        if (promotion->by_recipe) {
            if (step->kind == STEP_WITHDRAW_RECIPE) return 0;
            if (step->kind == STEP_APPROVE_RECIPE && counts(scan, i))
                people |= only(step->actor);
        } else if (step->subject == promotion->subject && step->kind == STEP_REGISTER) {
            if (policy->excludes_authors) excluded = step->signers;
        } else if (step->subject == promotion->subject && i < at &&
                   step->environment == promotion->environment) {
            if (step->kind == STEP_VOTE && counts(scan, i)) people |= only(step->actor);
            if (step->kind == STEP_REJECT || step->kind == STEP_PROMOTE ||
                step->kind == STEP_WITHDRAW_APPROVAL)
                people = 0;
        }
        if (!promotion->by_recipe &&
            is_stopping_rollback(scan, i, promotion->subject, promotion->environment))
            people = 0;
        if (people != 0)
            people = entitled(scan, people, policy->voter_roles, promotion->subject, i);
    }
    return people & ~excluded;
}

/* Is the step a pass by a holder of `roles` that was not retracted before `end`? A promotion
 * needs the evaluator's role at its own time. Afterwards, the role at the pass suffices. */
static bool is_valid_pass(const struct scan *scan, const struct yes *yes, uint32_t roles,
                          int at, int end)
{
    const struct step *pass = &scan->steps[at];

    if (pass->kind != STEP_PASS || !counts(scan, at)) return false;
    for (int i = at + 1; i < end; i++)
        if (scan->steps[i].kind == STEP_RETRACT_RESULT && scan->steps[i].target == at)
            return false;
    if (at < yes->promotion &&
        entitled(scan, only(pass->actor), roles, pass->subject, yes->promotion) != 0)
        return true;
    return end > yes->promotion &&
           entitled(scan, only(pass->actor), roles, pass->subject, at) != 0;
}

/* The tests that the version validly passed at the positions from `start` to before `end`. */
static uint32_t passed(const struct scan *scan, const struct yes *yes, uint32_t roles,
                       int start, int end)
{
    const uint32_t copies = with_copies(scan, only(yes->version), IN_ITS_MODEL);
    uint32_t tests = 0;

    for (int i = start; i < end; i++)
        if (has(copies, scan->steps[i].subject) && is_valid_pass(scan, yes, roles, i, end))
            tests |= only(scan->steps[i].test);
    return tests;
}

static const char *these_people(const struct scan *scan, const struct yes *yes)
{
    const int at = yes->promotion;
    const struct history_policy *policy = policy_at(scan, at);
    const struct scan then = scan_of(scan->history, at);
    const bool by_recipe = scan->steps[at].by_recipe;
    const int needed = by_recipe ? policy->recipe_approvals : policy->votes;
    const uint32_t roles = policy->evaluator_roles;

    if (!counts(scan, at) || (by_recipe && needed == 0))
        return "the promotion was not permitted";
    if (__builtin_popcount(voters(scan, at)) < needed)
        return "too few entitled people voted, or approved the recipe";
    if ((by_recipe || policy->needs_pass) && passed(&then, yes, roles, 0, at) == 0)
        return "the promotion lacked the required pass";
    for (int i = 0; i < at; i++)
        if (scan->steps[i].kind == STEP_PASS &&
            (passed(&then, yes, roles, i, at) & ~passed(scan, yes, roles, i, scan->count)) != 0)
            return "the approval has lost a pass, and no newer one replaces it";
    return NULL;
}

/* ---- 3. No stop ------------------------------------------------------------------------ */

static bool is_quarantine(const struct step *step)
{
    return step->kind == STEP_QUARANTINE || step->kind == STEP_QUARANTINE_DATA ||
           step->kind == STEP_QUARANTINE_BASE;
}

static bool is_finding(const struct step *step)
{
    return is_quarantine(step) || step->kind == STEP_REVOKE || step->kind == STEP_REVOKE_BASE ||
           step->kind == STEP_WITHDRAW_DATA || step->kind == STEP_FAIL;
}

static bool is_release(const struct step *step)
{
    return step->kind == STEP_RELEASE || step->kind == STEP_RELEASE_DATA ||
           step->kind == STEP_RELEASE_BASE;
}

static bool is_binding(const struct scan *scan, int at, int version, int environment)
{
    const struct step *stop = &scan->steps[at];

    return (!stop->in_emergency || stop->environment == environment) &&
           (original_authority(scan, at) & lineage(scan, version)) != 0;
}

/* Had the files served in the environment before a withdrawal was recorded or took effect? */
static bool had_served(const struct scan *scan, const struct yes *yes, int withdrawal)
{
    for (int i = 0; i < scan->count; i++) {
        const struct step *step = &scan->steps[i];

        if (step->environment == yes->question.environment &&
            files_of(scan, put_into_service(step)) == yes->question.files)
            return i < withdrawal || step->time_ms < scan->steps[withdrawal].until_ms;
    }
    return false;
}

static uint64_t deadline(const struct scan *scan, const struct yes *yes, int withdrawal)
{
    const struct scan then = scan_of(scan->history, withdrawal);
    const uint64_t then_ms = policy_at(&then, withdrawal)->grace_ms;
    const uint64_t now_ms = policy_at(scan, scan->count)->grace_ms;
    const uint64_t grace_ms = now_ms < then_ms ? now_ms : then_ms;

    return scan->steps[withdrawal].until_ms +
           (had_served(scan, yes, withdrawal) ? grace_ms : 0);
}

/* Whoever is shown a stop knows an earlier one only if the same person has said the same. */
static bool repeats(const struct step *step, const struct step *earlier)
{
    return earlier < step && earlier->level >= FURTHER_STOPS_LEVEL &&
           (is_quarantine(step) || step->kind == STEP_REVOKE ||
            step->kind == STEP_REVOKE_BASE || step->kind == STEP_ROLL_BACK) &&
           step->kind == earlier->kind && step->subject == earlier->subject &&
           step->version == earlier->version && step->restored == earlier->restored &&
           step->actor == earlier->actor && step->cause == earlier->cause &&
           step->in_emergency == earlier->in_emergency &&
           step->environment == earlier->environment;
}

/* Were the signers of a step shown this stop? */
static bool names(const struct scan *scan, const struct step *step, int stop)
{
    return step->target == stop || repeats(&scan->steps[step->target], &scan->steps[stop]);
}

/* Does the step `at` end an earlier finding or rollback for this yes? */
static bool ends(const struct scan *scan, const struct yes *yes, int at, int finding)
{
    const struct step *step = &scan->steps[at], *stop = &scan->steps[finding];
    const uint32_t tested = only(stop->subject) | only(yes->version);
    const uint32_t roles = policy_at(scan, yes->promotion)->evaluator_roles;

    if (step->kind == STEP_PASS)
        return stop->kind == STEP_FAIL && step->test == stop->test &&
               has(with_copies(scan, tested, IN_ANY_MODEL), step->subject) &&
               is_valid_pass(scan, yes, roles, at, scan->count) &&
               (authority(scan, at) & lineage(scan, yes->version)) != 0;
    if (!names(scan, step, finding) || !counts(scan, at)) return false;
    if (is_release(step)) return (authority(scan, at) & lineage(scan, yes->version)) != 0;
    if (step->kind == STEP_RETRACT_RESULT) return step->actor == stop->actor;
    if (step->kind != STEP_OVERRIDE) return false;
    if (step->only_for != 0) return step->only_for == yes->version;
    return step->entirely || stop->kind != STEP_WITHDRAW_DATA || had_served(scan, yes, finding);
}

static bool is_ended(const struct scan *scan, const struct yes *yes, int stop)
{
    for (int i = stop + 1; i < scan->count; i++)
        if (ends(scan, yes, i, stop)) return true;
    return false;
}

/* Does a rollback stop the approval that this yes would need? */
static bool is_rolled_back(const struct scan *scan, const struct yes *yes)
{
    for (int i = yes->promotion + 1; i < scan->count; i++)
        if (is_stopping_rollback(scan, i, yes->version, yes->question.environment) &&
            reaches(scan, i, yes->question.endpoint) && !is_ended(scan, yes, i))
            return true;
    return false;
}

/* The yes that a version could give. */
static struct yes yes_of(const struct scan *scan, const struct history_question *question,
                         int version)
{
    return (struct yes){.question = *question,
                        .version = version,
                        .promotion =
                            newest(scan, STEP_PROMOTE, only(version), question->environment),
                        .until_ms = UINT64_MAX};
}

/* Of the versions with the files of a question that were approved in its environment, how many
 * does a rollback stop, or spare? */
static int count_approved(const struct scan *scan, const struct history_question *question,
                          bool rolled_back)
{
    int count = 0;

    for (int version = 0; version < scan->history->subjects_count; version++) {
        if (files_of(scan, version) != question->files) continue;
        const struct yes yes = yes_of(scan, question, version);

        if (yes.promotion != NONE && is_rolled_back(scan, &yes) == rolled_back) count++;
    }
    return count;
}

static const char *no_return(const struct scan *scan, const struct step *last)
{
    const bool at_endpoint = scan->history->subjects[last->subject].is_endpoint;
    const struct history_question question = {.files = files_of(scan, put_into_service(last)),
                                              .environment = last->environment,
                                              .endpoint = at_endpoint ? last->subject : 0};

    if (question.files == 0 || count_approved(scan, &question, false) > 0) return NULL;
    return "a version that is rolled back or was never approved is put into service";
}

static const char *warns_elsewhere(const struct scan *scan, const struct yes *yes,
                                   const struct history_answer *answer)
{
    for (int i = yes->promotion + 1; i < scan->count && !answer->rolled_back; i++)
        if (blames(scan, &scan->steps[i], yes->version) && !is_ended(scan, yes, i))
            return "a yes does not warn of a rollback";
    return NULL;
}

/* This never asks whether a stop counts, because one that an attacker signed remains. */
static const char *no_stop(const struct scan *scan, const struct yes *yes)
{
    const uint32_t concerned = with_copies(scan, lineage(scan, yes->version), IN_ANY_MODEL);

    for (int i = 0; i < scan->count; i++) {
        const struct step *stop = &scan->steps[i];

        if (!is_finding(stop) || !has(concerned, stop->subject) ||
            !is_binding(scan, i, yes->version, yes->question.environment) ||
            is_ended(scan, yes, i))
            continue;
        if (stop->kind != STEP_WITHDRAW_DATA) return "a binding finding stands";
        if (outlasts(scan, yes, deadline(scan, yes, i)))
            return "the yes outlasts the grace period";
    }
    return is_rolled_back(scan, yes) ? "a rollback stops the version" : NULL;
}

/* ---- 4. A compromised key supports nothing --------------------------------------------- */

/* Guarantees 1 to 3 must hold without the void steps. If one holds only with them, the fault is
 * one of guarantee 4. */
static void judge_yes(const struct scan *scan, const struct yes *yes, const char **violations)
{
    static const char *(*const guarantees[])(const struct scan *, const struct yes *) = {
        these_files, these_people, no_stop};
    const struct scan unaware = scan_of(scan->history, 0);
    const int count = yes->promotion == NONE ? 1 : 3;

    for (int i = 0; i < count; i++) {
        const char *violation = guarantees[i](scan, yes);

        if (violation == NULL) continue;
        violations[guarantees[i](&unaware, yes) == NULL ? COMPROMISED_KEY : i] = violation;
    }
}

/* ---- 5. You can always stop ------------------------------------------------------------ */

/* Nothing ends a retraction or a declaration of compromise, so only these two may be denied as
 * redundant. Any other stop could end through people who never learn of the denied one. */
static bool makes_needless(const struct step *earlier, const struct step *denied)
{
    if (earlier->kind != denied->kind) return false;
    if (denied->kind == STEP_COMPROMISE)
        return earlier->person == denied->person && earlier->target <= denied->target;
    return denied->kind == STEP_RETRACT_RESULT && earlier->target == denied->target;
}

/* Below level 8, a revocation must name the version's latest change. */
static bool is_outdated_revocation(const struct scan *scan, const struct step *stop)
{
    if (stop->kind != STEP_REVOKE || stop->level > GUARANTEED_LEVEL) return false;
    for (int i = 0; i < scan->count; i++)
        if (scan->steps[i].subject == stop->subject &&
            scan->steps[i].time_ms > stop->drafted_ms)
            return true;
    return false;
}

/* Is the deployment or the alias that a removal names still there? */
static bool is_in_place(const struct scan *scan, const struct step *removal)
{
    int starting = 0, live = 0;

    for (const struct step *step = scan->steps; step < removal; step++) {
        if (!have_same_place(scan, removal, step)) continue;
        if (step->kind == STEP_DEPLOY)
            starting = step->version;
        else if (step->kind != STEP_FAIL_DEPLOYMENT &&
                 (is_removal(step) || put_into_service(step) != 0))
            live = put_into_service(step);
        if (step->kind == STEP_ACTIVATE || step->kind == STEP_FAIL_DEPLOYMENT) starting = 0;
    }
    return files_of(scan, removal->kind == STEP_FAIL_DEPLOYMENT ? starting : live) ==
           files_of(scan, removal->version);
}

/* A rollback may be denied unless a check shows that the files to restore may run there. */
static bool may_restore(const struct scan *scan, const struct step *rollback)
{
    const struct step *before = rollback - 1;

    for (int i = 0; i < scan->history->questions_count; i++) {
        const struct history_question *question = &scan->history->questions[i];

        if (question->files == files_of(scan, rollback->restored) &&
            question->endpoint == rollback->subject)
            return before->answers[i][FROM_NODE].yes;
    }
    return false;
}

/* The rules may protect somebody who can still publish a policy. To suspend somebody whose role
 * for that has ended can need the same signers as a new policy. */
static bool may_suspend(const struct scan *scan, const struct step *suspension)
{
    const int at = scan->count;
    const uint32_t roles = policy_at(scan, at)->permits[STEP_PUBLISH].actor_roles;

    if (entitled(scan, only(suspension->person), roles, THE_LEDGER, at) != 0) return false;
    for (const struct step *step = scan->steps; step < suspension; step++)
        if (step->kind == STEP_GRANT && step->person == suspension->person &&
            has(roles, step->role))
            return permits(scan, at, only(suspension->actor), STEP_PUBLISH, THE_LEDGER);
    return true;
}

static bool is_permitted_stop(const struct scan *scan)
{
    const int at = scan->count;
    const struct step *step = &scan->steps[at];
    const uint32_t active = entitled(scan, step->signers, 0, THE_LEDGER, at);

    if ((step->signers & scan->compromised) != 0 || active != step->signers) return false;
    if (!step->in_emergency && !counts(scan, at)) return false;
    if (step->kind == STEP_COMPROMISE)
        return permits(scan, at, only(step->actor), STEP_PUBLISH, THE_LEDGER);
    if (step->kind == STEP_SUSPEND) return may_suspend(scan, step);
    if (is_removal(step))
        return is_in_place(scan, step) &&
               (step->kind != STEP_ROLL_BACK || may_restore(scan, step));
    if (!happened(scan, STEP_REGISTER, step->subject)) return false;
    if (step->kind == STEP_REVOKE || step->kind == STEP_REVOKE_BASE)
        return __builtin_popcount(active) >= 2;
    if (step->kind == STEP_RETRACT_RESULT) return scan->steps[step->target].kind == STEP_PASS;
    return is_finding(step);
}

/* A declaration of compromise may leave only the root keys able to publish a policy. */
static bool locks_out(const struct scan *scan, const struct step *last)
{
    for (const struct step *earlier = scan->steps; earlier < last; earlier++)
        if (earlier->locked_out) return false;
    return last->locked_out && last->kind != STEP_COMPROMISE;
}

static const char *can_always_stop(const struct scan *scan, const struct step *last)
{
    if (last->level < GUARANTEED_LEVEL) return NULL;
    if (!last->denied) return locks_out(scan, last) ? "nobody can publish a policy" : NULL;
    if (!is_permitted_stop(scan) || is_outdated_revocation(scan, last)) return NULL;
    for (int i = 0; i < scan->count; i++)
        if (makes_needless(&scan->steps[i], last)) return NULL;
    return "a permitted stop is denied";
}

/* ---- 6. Everybody gets the same answer ------------------------------------------------- */

static bool differs(const struct history_answer *node, const struct history_answer *other)
{
    if (!other->asked || (!node->yes && !other->yes)) return false;
    return node->yes != other->yes || node->version != other->version ||
           node->until_ms != other->until_ms;
}

/* ---- 7. A stop lasts until somebody ends it -------------------------------------------- */

/* An input that another model names for the same weights can stop the version too. */
static bool is_related(const struct scan *scan, int subject, int version)
{
    const uint32_t copies = with_copies(scan, lineage(scan, version), IN_ANY_MODEL);

    for (int i = 0; i < scan->history->subjects_count; i++)
        if (has(copies, i) && happened(scan, STEP_REGISTER, i) &&
            has(lineage(scan, i), subject))
            return true;
    return false;
}

static bool is_permission(const struct scan *scan, int version, int environment)
{
    const int at = scan->count - 1;
    const struct step *step = &scan->steps[at];
    const struct scan before = scan_of(scan->history, at);

    if (step->kind == STEP_PROMOTE)
        return step->subject == version && step->environment == environment;
    if (step->kind == STEP_OVERRIDE && scan->steps[step->target].kind == STEP_ROLL_BACK)
        return is_stopping_rollback(scan, step->target, version, environment);
    if (is_release(step) || step->kind == STEP_OVERRIDE || step->kind == STEP_PASS ||
        (step->kind == STEP_RETRACT_RESULT && scan->steps[step->target].kind == STEP_FAIL))
        return is_related(scan, step->subject, version);
    /* A policy can give back a grace period that another policy had shortened. */
    return policy_at(scan, scan->count)->grace_ms > policy_at(&before, at)->grace_ms;
}

static const char *only_permissions(const struct scan *scan, int question)
{
    const int at = scan->count - 1;
    const struct history_question *asked = &scan->history->questions[question];
    const int environment = asked->environment;
    const struct step *step = &scan->steps[at];
    const struct history_answer *before = &scan->steps[at - 1].answers[question][FROM_NODE];
    const struct history_answer *after = &step->answers[question][FROM_NODE];

    if (!after->yes && after->rolled_back && count_approved(scan, asked, true) == 0)
        return "the answer is 'rolled_back', but no rollback stops the version there";
    if (!before->asked || before->yes == after->yes) return NULL;
    if (after->yes)
        return is_permission(scan, after->version, environment)
                   ? NULL
                   : "a step that is no permission for the version turned a no into a yes";
    if (before->until_ms != 0 && step->time_ms >= before->until_ms) return NULL;
    if (is_finding(step) && !is_binding(scan, at, before->version, environment))
        return "a finding outside its signers' authority ended a yes";
    if (step->kind == STEP_UPGRADE && step->level == FURTHER_STOPS_LEVEL)
        return "the upgrade ended a yes";
    if (is_removal(step) && !(is_stopping_rollback(scan, at, before->version, environment) &&
                              reaches(scan, at, asked->endpoint)))
        return "a removal ended a yes that it does not stop";
    return NULL;
}

/* Does an earlier step revoke the role of a grant, or let it expire sooner? */
static bool limits_role(const struct step *earlier, const struct step *grant)
{
    if (earlier->person != grant->person || earlier->role != grant->role ||
        earlier->scope != grant->scope)
        return false;
    if (earlier->kind != STEP_GRANT) return earlier->kind == STEP_REVOKE_ROLE;
    return earlier->until_ms != 0 &&
           (grant->until_ms == 0 || earlier->until_ms < grant->until_ms);
}

/* A grant lifts nothing if the role is already held for as long. */
static bool lifts_by_grant(const struct step *grant, const struct step *restriction)
{
    bool is_limited = true;

    if (!limits_role(restriction, grant) ||
        (restriction->level < TIMED_ROLES_LEVEL && grant->level >= TIMED_ROLES_LEVEL))
        return false;
    for (const struct step *later = restriction + 1; later < grant; later++)
        if (later->kind == STEP_GRANT && later->person == grant->person &&
            later->role == grant->role && later->scope == grant->scope)
            is_limited = limits_role(later, grant);
    return is_limited;
}

static bool lifts_by_pass(const struct scan *scan, const struct step *pass,
                          const struct step *restriction)
{
    const struct step *retracted = &scan->steps[restriction->target];

    if (restriction->kind == STEP_FAIL)
        return restriction->test == pass->test &&
               has(with_copies(scan, lineage(scan, pass->subject), IN_ANY_MODEL),
                   restriction->subject);
    return restriction->kind == STEP_RETRACT_RESULT && retracted->kind == STEP_PASS &&
           retracted->test == pass->test &&
           has(with_copies(scan, only(pass->subject), IN_ITS_MODEL), retracted->subject);
}

/* Would an allowed step undo a restriction that it does not name? A release, an override and a
 * retraction end only their target, which guarantee 3 checks. */
static bool lifts(const struct scan *scan, const struct step *step,
                  const struct step *restriction)
{
    switch (step->kind) {
    case STEP_PASS:
        return lifts_by_pass(scan, step, restriction);
    case STEP_DEPLOY:
    case STEP_ACTIVATE:
    case STEP_SET_ALIAS:
        return is_removal(restriction) && have_same_place(scan, step, restriction) &&
               restriction->version == step->version;
    case STEP_PROMOTE:
        if (restriction->environment != step->environment) return false;
        if (restriction->kind == STEP_ROLL_BACK)
            return is_stopping_rollback(scan, (int)(restriction - scan->steps), step->subject,
                                        step->environment);
        if (restriction->kind == STEP_REJECT) return restriction->subject == step->subject;
        return restriction->kind == STEP_WITHDRAW_APPROVAL &&
               has(with_copies(scan, only(step->subject), IN_ITS_MODEL), restriction->subject);
    case STEP_GRANT:
        return lifts_by_grant(step, restriction);
    case STEP_REINSTATE:
        return restriction->kind == STEP_SUSPEND && restriction->person == step->person;
    case STEP_PUBLISH:
        return restriction->kind == STEP_PUBLISH;
    default:
        return false;
    }
}

/* Did the last step restore a yes that only stops which were drafted after it had ended? This
 * does not depend on the list in lifts(). */
static bool restores_yes(const struct scan *scan, int question)
{
    const struct step *last = &scan->steps[scan->count - 1];

    if (!last->answers[question][FROM_NODE].yes) return false;
    for (int i = scan->count - 2; i > 0; i--) {
        const struct step *step = &scan->steps[i];

        if (step->answers[question][FROM_NODE].yes || step->drafted_ms <= last->drafted_ms)
            return false;
        if (scan->steps[i - 1].answers[question][FROM_NODE].yes)
            return is_finding(step) || step->kind == STEP_RETRACT_RESULT ||
                   step->kind == STEP_WITHDRAW_APPROVAL || step->kind == STEP_ROLL_BACK;
    }
    return false;
}

static const char *no_late_event(const struct scan *scan)
{
    const struct step *last = &scan->steps[scan->count - 1];

    if (last->drafted_ms == 0) return NULL;
    for (const struct step *earlier = scan->steps; earlier < last; earlier++)
        if (earlier->drafted_ms > last->drafted_ms && lifts(scan, last, earlier))
            return "an event lifts a restriction that was drafted after it";
    for (int i = last->target + 1; last->kind == STEP_REINSTATE && i < scan->count; i++)
        if (scan->steps[i].kind == STEP_SUSPEND && scan->steps[i].person == last->person)
            return "a reinstatement ends a suspension that its signers were not shown";
    for (int i = 0; i < scan->history->questions_count; i++)
        if (restores_yes(scan, i)) return "an event ends a no whose cause was drafted after it";
    return NULL;
}

/* ---- all seven ------------------------------------------------------------------------- */

void oracle_judge(const struct history *history, const char *ret_violations[GUARANTEES])
{
    const struct step *last = &history->steps[history->count - 1];
    const struct scan scan =
        scan_of(history, last->denied ? history->count - 1 : history->count);

    for (int i = 0; i < GUARANTEES; i++) ret_violations[i] = NULL;
    ret_violations[CAN_ALWAYS_STOP] = can_always_stop(&scan, last);
    if (last->denied) return;
    ret_violations[NO_STOP] = no_return(&scan, last);
    ret_violations[ONLY_PERMISSIONS] = no_late_event(&scan);
    for (int i = 0; i < history->questions_count; i++) {
        const struct history_question *question = &history->questions[i];
        const struct history_answer *answer = &last->answers[i][FROM_NODE];

        if (!answer->asked) continue;
        if (differs(answer, &last->answers[i][FROM_PROOF]))
            ret_violations[SAME_ANSWER] = "a status proof gives another answer than the node";
        if (differs(answer, &last->answers[i][FROM_REPLAY]))
            ret_violations[SAME_ANSWER] = "a replay gives another answer than the node";
        if (ret_violations[ONLY_PERMISSIONS] == NULL && scan.count > 1)
            ret_violations[ONLY_PERMISSIONS] = only_permissions(&scan, i);
        if (!answer->yes) continue;
        struct yes yes = yes_of(&scan, question, answer->version);

        if (answer->until_ms != 0) yes.until_ms = answer->until_ms;
        if (ret_violations[NO_STOP] == NULL && yes.promotion != NONE)
            ret_violations[NO_STOP] = warns_elsewhere(&scan, &yes, answer);
        judge_yes(&scan, &yes, ret_violations);
    }
}
