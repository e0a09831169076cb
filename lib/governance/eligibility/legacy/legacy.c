/* Decides whether an artifact may run at feature levels 1 to 3 (legacy.h). These decisions are
 * recorded in ledgers, so they must not change.
 *
 * The artifact is judged as each version that was approved in the environment, newest first,
 * until one gives a yes. Four steps run in a fixed order, and the first no is the answer: the
 * artifact's status, its inputs, its results and its approval. At level 3 only the assertions
 * of the owning subject end an approval; a second pass turns the others into a warning. */
#include "governance/eligibility/legacy/legacy.h"

#include <stdio.h>
#include <time.h>

#include "base/assert.h"
#include "base/count.h"
#include "crypto/hash.h"
#include "governance/authority/compromise.h"
#include "governance/authority/in_force.h"
#include "governance/policy/policy.h"
#include "governance/state/governance.h"
#include "governance/state/stage.h"
#include "governance/state/subject.h"

/* ---- approved versions ----------------------------------------------------------------- */

/* Iterates over the versions as which an artifact is approved in an environment, at
 * feature levels 1 to 3. All approvals are kept, so approving the same artifact under another
 * name does not displace an earlier approval. */

struct version {
    const char *name;        /* model/<m>/version/<v>; NULL: there is none */
    uint64_t owning_subject; /* owning_subject_of() */
    bool ended;
    struct stage stage; /* in the environment */
};

enum { VERSION_SIZE_MAX = sizeof "model//version/" - 1 + 2 * LIMIT_NAME_SIZE };

/* The result has no name unless the version was registered with this artifact. */
static enum tally_err read_version(const struct entries *entries,
                                   const struct legacy_question *question, const char *name,
                                   struct version *ret_version)
{
    struct subject_state subject_state;
    enum tally_err err = subject_state_of(entries, name, &subject_state);

    *ret_version = (struct version){.name = NULL};
    if (err != TALLY_OK || !subject_state.registered ||
        !hash_equal(&subject_state.manifest_root, &question->root))
        return err;
    ret_version->name = name;
    ret_version->ended = subject_state.ended;
    err = owning_subject_of(entries, name, &ret_version->owning_subject);
    return err == TALLY_OK
               ? stage_get(entries, name, question->environment, &ret_version->stage)
               : err;
}

/* Replace *name with the version approved before it, or with the newest if it is empty. Its
 * data is NULL if there is none. */
static enum tally_err step_back(const struct entries *entries,
                                const struct legacy_question *question, struct bytes *name)
{
    const enum tally_err err =
        name->size == 0 ? approved_get(entries, &question->root, question->environment, name)
                        : approved_before(entries, *name, question->environment, name);

    return err == TALLY_OK && name->size > VERSION_SIZE_MAX
               ? entry_damaged(entries, "name of a version")
               : err;
}

/* Advance to the version that was approved before *version, within the model that the question
 * names. If *version is empty, start with the newest. */
static enum tally_err version_next(const struct entries *entries,
                                   const struct legacy_question *question,
                                   struct version *version)
{
    struct bytes name = text_bytes(version->name);
    enum tally_err err;

    do {
        err = step_back(entries, question, &name);
    } while (err == TALLY_OK && name.data != NULL && question->model != NULL &&
             !subject_same_top((const char *)name.data, question->model));
    *version = (struct version){.name = NULL};
    if (err != TALLY_OK || name.data == NULL) return err;
    return read_version(entries, question, (const char *)name.data, version);
}

/* ---- codes and texts ------------------------------------------------------------------- */

enum tally_err legacy_code(enum legacy_answer answer)
{
    static const enum tally_err codes[LEGACY_ANSWERS] = {
        [LEGACY_APPROVED] = TALLY_OK,
        [LEGACY_UNKNOWN] = TALLY_E_ABSENT,
        [LEGACY_REVOKED] = TALLY_E_REVOKED,
        [LEGACY_QUARANTINED] = TALLY_E_BLOCKED,
        [LEGACY_TAINTED] = TALLY_E_BLOCKED,
        [LEGACY_DATA] = TALLY_E_WITHDRAWN,
        [LEGACY_FAILED] = TALLY_E_FAILED,
        [LEGACY_RETRACTED] = TALLY_E_FAILED,
        [LEGACY_ENDED] = TALLY_E_NOT_APPROVED,
        [LEGACY_NOT_HERE] = TALLY_E_NOT_APPROVED,
        [LEGACY_COMPROMISED] = TALLY_E_IN_DOUBT,
    };

    return codes[answer];
}

void legacy_text(const struct legacy_result *legacy_result, char ret_text[LEGACY_TEXT_SIZE])
{
    const char *version = legacy_result->version == NULL ? "" : legacy_result->version;
    char cause[2 * sizeof legacy_result->cause.bytes + 1];

    bytes_hex(legacy_result->cause.bytes, sizeof legacy_result->cause.bytes, cause);
#define PUT(...) (void)snprintf(ret_text, LEGACY_TEXT_SIZE, __VA_ARGS__)
    switch (legacy_result->answer) {
    case LEGACY_APPROVED:
        PUT("approved as %s", version);
        return;
    case LEGACY_UNKNOWN:
        PUT("this artifact was never registered as a version");
        return;
    case LEGACY_REVOKED:
        PUT("this artifact is revoked");
        return;
    case LEGACY_QUARANTINED:
        PUT("this artifact is in quarantine");
        return;
    case LEGACY_TAINTED:
        PUT("this artifact is built from a revoked input: %s", cause);
        return;
    case LEGACY_DATA:
        PUT("this artifact was trained on data that are withdrawn or in quarantine: %s", cause);
        return;
    case LEGACY_FAILED:
        PUT("the newest %s test failed%s%.*s",
            policy_word_text(POLICY_WORD_EVIDENCE, legacy_result->result.kind),
            legacy_result->result.suite.size > 0 ? ": " : "",
            (int)legacy_result->result.suite.size,
            (const char *)legacy_result->result.suite.data);
        return;
    case LEGACY_RETRACTED:
        PUT("a %s test that the approvers relied on was retracted",
            policy_word_text(POLICY_WORD_EVIDENCE, legacy_result->result.kind));
        return;
    case LEGACY_ENDED:
        PUT("%s is retired", version);
        return;
    case LEGACY_NOT_HERE:
        PUT("not approved for this environment%s%s", version[0] == '\0' ? "" : " as ", version);
        return;
    case LEGACY_COMPROMISED:
        PUT("a vote for %s was signed with a compromised key", version);
        return;
    case LEGACY_ANSWERS:
        break;
    }
#undef PUT
    UNREACHABLE("enum legacy_answer");
}

static const char *text_in(struct arena *arena, struct bytes text)
{
    const struct bytes copy = arena_copy(arena, text);

    return copy.data == NULL ? "" : (const char *)copy.data;
}

enum tally_err legacy_to_answer(const struct entries *entries,
                                const struct legacy_question *question,
                                const struct legacy_result *legacy_result,
                                struct tally_check_result *to)
{
    const char **approvers =
        arena_alloc(entries->arena, legacy_result->approvers_count * sizeof *approvers);
    char why[LEGACY_TEXT_SIZE];

    if (approvers == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < legacy_result->approvers_count; i++)
        approvers[i] = text_in(entries->arena, legacy_result->approvers[i]);
    legacy_text(legacy_result, why);
    *to = (struct tally_check_result){
        .answer = legacy_code(legacy_result->answer),
        .why = text_in(entries->arena, text_bytes(why)),
        .warning = text_in(entries->arena, text_bytes(legacy_result->warning)),
        .environment = text_in(entries->arena, question->environment),
        .version = legacy_result->version == NULL
                       ? ""
                       : text_in(entries->arena, text_bytes(legacy_result->version)),
        .approvers = approvers,
        .approvers_count = legacy_result->approvers_count,
        .index = legacy_result->stage.index,
        .time_ms = legacy_result->stage.time_ms,
        .policy_version = legacy_result->stage.policy};
    memcpy(to->manifest_root, question->root.bytes, sizeof to->manifest_root);
    return TALLY_OK;
}

/* ---- one question ---------------------------------------------------------------------- */

struct judged {
    struct result result;
    bool retracted; /* also set if the result does not count */
};

struct asking {
    const struct entries *entries;
    const struct legacy_question *question;
    struct compromises compromises;
    struct legacy_result *legacy_result;
    enum assertion_reach reach;
    struct tally_hash weights; /* whose results count; the manifest root up to level 2 */
    uint32_t results_count;
    struct judged *results;
    struct version version; /* the version as which the artifact is evaluated */
    struct consent consent; /* the votes and evidence for that version */
};

/* ---- adverse status assertions --------------------------------------------------------- */

static enum tally_err judge_artifact(struct asking *asking)
{
    struct owner_assertion about;
    const enum tally_err err =
        applicable_assertions(asking->entries, &asking->question->root, asking->reach,
                              asking->version.owning_subject, &about);

    if (about.assertion.quarantines > 0) asking->legacy_result->answer = LEGACY_QUARANTINED;
    if (about.assertion.status == ASSERTION_REVOKED)
        asking->legacy_result->answer = LEGACY_REVOKED;
    return err;
}

/* Find the time at which this data set ends the approval; 0: never. */
static enum tally_err find_end(const struct asking *asking, const struct owner_assertion *about,
                               uint64_t *ret_ms)
{
    uint64_t grace_ms = 0;
    enum tally_err err;

    *ret_ms = 0;
    if (about->assertion.withdrawals == 0 && about->assertion.quarantines == 0) return TALLY_OK;
    if (asking->question->back) return TALLY_OK;
    *ret_ms = 1; /* immediately */
    if (asking->reach != REACH_OWNER) return TALLY_OK;
    err = in_force_grace(asking->entries, asking->question->time_ms, &grace_ms);
    *ret_ms = about->withdrawn_ms + grace_ms;
    return err;
}

/* If several inputs block the artifact, only the first one is reported. */
static enum tally_err judge_inputs(struct asking *asking)
{
    struct lineage *lineage = arena_zalloc(asking->entries->arena, 1, sizeof *lineage);
    struct legacy_result *legacy_result = asking->legacy_result;
    enum tally_err err;

    if (lineage == NULL) return TALLY_E_NO_MEMORY;
    err = applicable_lineage(asking->entries, &asking->question->root, asking->reach,
                             asking->version.owning_subject, lineage);
    for (uint32_t i = 0; i < lineage->count && err == TALLY_OK; i++) {
        const struct ancestor *ancestor = &lineage->items[i];
        struct owner_assertion about;
        uint64_t end_ms = 0;

        err = applicable_assertions(asking->entries, &ancestor->root, asking->reach,
                                    ancestor->owning_subject, &about);
        if (err == TALLY_OK && ancestor->data) err = find_end(asking, &about, &end_ms);
        if (end_ms > asking->question->time_ms &&
            (legacy_result->end_ms == 0 || end_ms < legacy_result->end_ms))
            legacy_result->end_ms = end_ms;
        if (about.assertion.status == ASSERTION_REVOKED)
            legacy_result->answer = LEGACY_TAINTED;
        else if (end_ms != 0 && end_ms <= asking->question->time_ms)
            legacy_result->answer = LEGACY_DATA;
        else
            continue;
        legacy_result->cause = ancestor->root;
        if (legacy_result->answer == LEGACY_TAINTED) break;
    }
    return err;
}

/* ---- tests ----------------------------------------------------------------------------- */

static enum tally_err load_results(struct asking *asking)
{
    const struct entries *entries = asking->entries;
    enum tally_err err = results_count(entries, &asking->weights, &asking->results_count);

    asking->results =
        arena_zalloc(entries->arena, asking->results_count, sizeof *asking->results);
    if (err == TALLY_OK && asking->results == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < asking->results_count && err == TALLY_OK; i++)
        err =
            compromise_check_result(entries, &asking->compromises, &asking->weights, i,
                                    &asking->results[i].result, &asking->results[i].retracted);
    return err;
}

/* Does result `number` apply to this question? */
static bool reaches(const struct asking *asking, uint32_t number)
{
    return asking->reach != REACH_OWNER ||
           asking->results[number].result.owning_subject == asking->version.owning_subject;
}

/* Is there a newer pass of the same kind and suite that counts? For a new approval it must be
 * about this exact artifact, so that claiming another model's weights does not inherit its
 * tests. */
static bool is_answered(const struct asking *asking, const struct result *failed)
{
    for (uint32_t i = 0; i < asking->results_count; i++) {
        const struct result *other = &asking->results[i].result;
        const bool exact = hash_equal(&other->root, &asking->question->root);
        const bool counts = reaches(asking, i) && (asking->reach == REACH_OWNER || exact);

        if (counts && !asking->results[i].retracted && other->index > failed->index &&
            other->verdict == POLICY_VERDICT_PASSED && other->kind == failed->kind &&
            bytes_equal(other->suite, failed->suite))
            return true;
    }
    return false;
}

static enum tally_err judge_results(struct asking *asking)
{
    for (uint32_t i = 0; i < asking->results_count && !asking->question->back; i++) {
        const struct result *result = &asking->results[i].result;

        if (asking->results[i].retracted || result->verdict != POLICY_VERDICT_FAILED ||
            !reaches(asking, i) || is_answered(asking, result))
            continue;
        asking->legacy_result->answer = LEGACY_FAILED;
        asking->legacy_result->result = *result;
        break;
    }
    return TALLY_OK;
}

/* ---- the approval ---------------------------------------------------------------------- */

/* Detect a result that the approvers relied on and that was retracted without a newer pass. */
static void judge_evidence(struct asking *asking)
{
    struct legacy_result *legacy_result = asking->legacy_result;

    for (uint32_t i = 0; i < asking->results_count; i++) {
        const struct result *result = &asking->results[i].result;

        if (!asking->results[i].retracted ||
            !hash_among(&result->event, asking->consent.evidence,
                        asking->consent.evidence_count) ||
            is_answered(asking, result))
            continue;
        legacy_result->answer = LEGACY_RETRACTED;
        legacy_result->result = *result;
        return;
    }
}

/* Read the voters. Up to level 2, one vote by a compromised key invalidates the approval; from
 * level 3 on, the transition's authorisation chain decides. */
static enum tally_err judge_votes(struct asking *asking)
{
    struct legacy_result *legacy_result = asking->legacy_result;
    struct consent *consent = &asking->consent;
    enum tally_err err = consent_get(asking->entries, asking->version.name,
                                     asking->question->environment, consent);

    for (uint32_t i = 0; i < consent->votes_count && err == TALLY_OK; i++) {
        const struct vote *vote = &consent->votes[i];
        bool retracted = false, compromised = false;

        err = retracted_get(asking->entries, &vote->event, &retracted, NULL);
        if (err == TALLY_OK)
            err = compromise_check_record(asking->entries, &asking->compromises, vote->index,
                                          &compromised);
        if (err != TALLY_OK || retracted || (compromised && asking->reach != REACH_ARTIFACT))
            continue;
        legacy_result->approvers[legacy_result->approvers_count++] = vote->by;
        if (compromised) legacy_result->answer = LEGACY_COMPROMISED;
    }
    return err;
}

/* A compromise affects everything that depends on the key, including a transition that the
 * attacker signed. */
static enum tally_err judge_transition(struct asking *asking)
{
    bool compromised = false;
    const enum tally_err err = compromise_check_record(
        asking->entries, &asking->compromises, asking->version.stage.index, &compromised);

    if (compromised) asking->legacy_result->answer = LEGACY_COMPROMISED;
    return err;
}

static enum tally_err judge_approval(struct asking *asking)
{
    struct legacy_result *legacy_result = asking->legacy_result;
    const struct version *version = &asking->version;
    const bool ended = version->ended && !asking->question->back;
    enum tally_err err = TALLY_OK;

    if (ended || !version->stage.approved) {
        legacy_result->answer = ended ? LEGACY_ENDED : LEGACY_NOT_HERE;
        return TALLY_OK;
    }
    legacy_result->stage = version->stage;
    err = judge_votes(asking);
    if (err != TALLY_OK || asking->reach == REACH_ARTIFACT) return err;
    err = judge_transition(asking);
    if (err == TALLY_OK && legacy_result->answer == LEGACY_APPROVED && !asking->question->back)
        judge_evidence(asking);
    return err;
}

/* ---- the complete evaluation ----------------------------------------------------------- */

/* Initialise the query for the ledger's feature level, and load the relevant test results. */
static enum tally_err begin_asking(struct asking *asking)
{
    const struct tally_hash *root = &asking->question->root;
    struct governance governance = {0};
    enum tally_err err = governance_get(asking->entries, &governance);

    *asking->legacy_result = (struct legacy_result){.answer = LEGACY_APPROVED};
    asking->compromises = compromises_of(&governance);
    asking->reach = reach_at(governance.level, REACH_ANYWHERE);
    asking->weights = *root;
    if (err == TALLY_OK && asking->reach != REACH_ARTIFACT)
        err = weights_in(asking->entries, root, &asking->weights);
    return err == TALLY_OK ? load_results(asking) : err;
}

typedef enum tally_err judge(struct asking *asking);
static judge *const steps[] = {judge_artifact, judge_inputs, judge_results, judge_approval};
enum { STEPS = COUNT(steps) };

static enum tally_err judge_all(struct asking *asking, size_t count)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0;
         i < count && err == TALLY_OK && asking->legacy_result->answer == LEGACY_APPROVED; i++)
        err = steps[i](asking);
    return err;
}

/* Evaluate the artifact as this version. Assertions by other subjects cannot end its
 * approval. */
static enum tally_err judge_as(struct asking *asking, const struct version *version)
{
    asking->version = *version;
    *asking->legacy_result =
        (struct legacy_result){.answer = LEGACY_APPROVED, .version = version->name};
    if (asking->reach != REACH_ARTIFACT)
        asking->reach = version->stage.approved ? REACH_OWNER : REACH_ANYWHERE;
    return judge_all(asking, STEPS);
}

/* Answer as the newest version that is eligible. If there is none, the newest version that is
 * not retired gives the reason. */
static enum tally_err judge_versions(struct asking *asking)
{
    struct version next = {.name = NULL}, best = {.name = NULL};
    enum tally_err err = TALLY_OK;

    if (asking->question->version != NULL) {
        err = read_version(asking->entries, asking->question, asking->question->version, &best);
        return err == TALLY_OK ? judge_as(asking, &best) : err;
    }
    for (;;) {
        err = version_next(asking->entries, asking->question, &next);
        if (err != TALLY_OK || next.name == NULL) break;
        err = judge_as(asking, &next);
        if (err != TALLY_OK || asking->legacy_result->answer == LEGACY_APPROVED) return err;
        if (best.name == NULL || (best.ended && !next.ended)) best = next;
    }
    return err == TALLY_OK ? judge_as(asking, &best) : err;
}

/* Warn of the deadline, because people must act before it. */
static void warn_of_end(struct legacy_result *legacy_result)
{
    const time_t end = (time_t)(legacy_result->end_ms / 1000);
    struct tm date;

    (void)gmtime_r(&end, &date);
    (void)snprintf(legacy_result->warning, sizeof legacy_result->warning,
                   "the artifact may run only until %04d-%02d-%02d: its training data are "
                   "withdrawn or in quarantine",
                   date.tm_year + 1900, date.tm_mon + 1, date.tm_mday);
}

/* Warn of a finding that would block a new approval but does not end this one. */
static enum tally_err add_warning(struct asking *asking)
{
    struct legacy_result *const found = asking->legacy_result;
    char text[LEGACY_TEXT_SIZE];
    enum tally_err err;

    if (found->end_ms != 0) {
        warn_of_end(found);
        return TALLY_OK;
    }
    asking->legacy_result =
        arena_zalloc(asking->entries->arena, 1, sizeof *asking->legacy_result);
    if (asking->legacy_result == NULL) return TALLY_E_NO_MEMORY;
    asking->reach = REACH_ANYWHERE;
    err = judge_all(asking, STEPS - 1);
    if (err != TALLY_OK || asking->legacy_result->answer == LEGACY_APPROVED) return err;
    legacy_text(asking->legacy_result, text);
    (void)snprintf(found->warning, sizeof found->warning, "%.150s", text);
    return TALLY_OK;
}

enum tally_err legacy_find(const struct entries *entries,
                           const struct legacy_question *question,
                           struct legacy_result *ret_result)
{
    struct asking asking = {
        .entries = entries, .question = question, .legacy_result = ret_result};
    bool known = false;
    enum tally_err err = begin_asking(&asking);

    if (err == TALLY_OK) err = lineage_known(entries, &question->root, &known);
    if (err == TALLY_OK && !known) ret_result->answer = LEGACY_UNKNOWN;
    if (err != TALLY_OK || !known) return err;
    err = judge_versions(&asking);
    if (err != TALLY_OK || ret_result->answer != LEGACY_APPROVED || asking.reach != REACH_OWNER)
        return err;
    return add_warning(&asking);
}

enum tally_err legacy_failed(const struct entries *entries, const struct tally_hash *root,
                             bool *ret_failed)
{
    const struct legacy_question question = {.root = *root};
    struct legacy_result *legacy_result = arena_alloc(entries->arena, sizeof *legacy_result);
    struct asking asking = {
        .entries = entries, .question = &question, .legacy_result = legacy_result};
    enum tally_err err;

    if (legacy_result == NULL) return TALLY_E_NO_MEMORY;
    err = begin_asking(&asking);
    if (err == TALLY_OK) err = judge_results(&asking);
    *ret_failed = legacy_result->answer != LEGACY_APPROVED;
    return err;
}

enum tally_err legacy_obstacle(const struct entries *entries, const struct tally_hash *root,
                               struct legacy_result *ret_result)
{
    const struct legacy_question question = {.root = *root};
    struct asking asking = {
        .entries = entries, .question = &question, .legacy_result = ret_result};
    const enum tally_err err = begin_asking(&asking);

    return err == TALLY_OK && asking.reach != REACH_ARTIFACT ? judge_all(&asking, STEPS - 1)
                                                             : err;
}
