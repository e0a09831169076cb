#include "governance/eligibility/legacy/legacy.h"

#include <stdio.h>
#include <time.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "governance/authority/compromise.h"
#include "governance/authority/in_force.h"
#include "governance/eligibility/legacy/version.h"
#include "governance/policy/policy.h"
#include "governance/state/governance.h"
#include "governance/state/subject.h"

struct judged {
    struct result result;
    bool retracted; /* or it does not count */
};

struct asking {
    const struct entries *entries;
    const struct standing_question *question;
    struct doubts doubts;
    struct standing *standing;
    enum reach reach;
    struct tally_hash weights; /* whose results count; the manifest root up to level 2 */
    uint32_t results_count;
    struct judged *results;
    struct version version; /* as which they are judged */
    struct consent consent; /* to that */
};

/* ---- adverse status assertions ---- */

static enum tally_err judge_bytes(struct asking *asking)
{
    struct home about;
    const enum tally_err err = words_about(asking->entries, &asking->question->root,
                                           asking->reach, asking->version.house, &about);

    if (about.mark.quarantines > 0) asking->standing->answer = STANDING_QUARANTINED;
    if (about.mark.status == MARK_REVOKED) asking->standing->answer = STANDING_REVOKED;
    return err;
}

/* When must these data be gone? 0: they may stay. */
static enum tally_err find_end(const struct asking *asking, const struct home *about,
                               uint64_t *ret_ms)
{
    uint64_t grace_ms = 0;
    enum tally_err err;

    *ret_ms = 0;
    if (about->mark.withdrawals == 0 && about->mark.quarantines == 0) return TALLY_OK;
    if (asking->question->back) return TALLY_OK;
    *ret_ms = 1; /* at once */
    if (asking->reach != REACH_HOME) return TALLY_OK;
    err = in_force_grace(asking->entries, asking->question->time_ms, &grace_ms);
    *ret_ms = about->withdrawn_ms + grace_ms;
    return err;
}

/* The first of those that are to blame stands for all of them. */
static enum tally_err judge_inputs(struct asking *asking)
{
    struct lineage *lineage = arena_zalloc(asking->entries->arena, 1, sizeof *lineage);
    struct standing *standing = asking->standing;
    enum tally_err err;

    if (lineage == NULL) return TALLY_E_NO_MEMORY;
    err = words_lineage(asking->entries, &asking->question->root, asking->reach,
                        asking->version.house, lineage);
    for (uint32_t i = 0; i < lineage->count && err == TALLY_OK; i++) {
        const struct ancestor *ancestor = &lineage->items[i];
        struct home about;
        uint64_t end_ms = 0;

        err = words_about(asking->entries, &ancestor->root, asking->reach, ancestor->house,
                          &about);
        if (err == TALLY_OK && ancestor->data) err = find_end(asking, &about, &end_ms);
        if (end_ms > asking->question->time_ms &&
            (standing->end_ms == 0 || end_ms < standing->end_ms))
            standing->end_ms = end_ms;
        if (about.mark.status == MARK_REVOKED)
            standing->answer = STANDING_TAINTED;
        else if (end_ms != 0 && end_ms <= asking->question->time_ms)
            standing->answer = STANDING_DATA;
        else
            continue;
        standing->cause = ancestor->root;
        if (standing->answer == STANDING_TAINTED) break;
    }
    return err;
}

/* ---- tests ---- */

static enum tally_err load_results(struct asking *asking)
{
    const struct entries *entries = asking->entries;
    enum tally_err err = results_count(entries, &asking->weights, &asking->results_count);

    asking->results =
        arena_zalloc(entries->arena, asking->results_count, sizeof *asking->results);
    if (err == TALLY_OK && asking->results == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < asking->results_count && err == TALLY_OK; i++)
        err = doubt_result(entries, &asking->doubts, &asking->weights, i,
                           &asking->results[i].result, &asking->results[i].retracted);
    return err;
}

/* Does result `number` count for what is asked about? */
static bool reaches(const struct asking *asking, uint32_t number)
{
    return asking->reach != REACH_HOME ||
           asking->results[number].result.house == asking->version.house;
}

/* Is there a newer pass of the same kind and suite that counts? For a new approval it must be
 * about this exact artifact, so that claiming another model's weights does not inherit its
 * tests. */
static bool is_answered(const struct asking *asking, const struct result *failed)
{
    for (uint32_t i = 0; i < asking->results_count; i++) {
        const struct result *other = &asking->results[i].result;
        const bool exact = hash_equal(&other->root, &asking->question->root);
        const bool counts = reaches(asking, i) && (asking->reach == REACH_HOME || exact);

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
        asking->standing->answer = STANDING_FAILED;
        asking->standing->result = *result;
        break;
    }
    return TALLY_OK;
}

/* ---- the approval ---- */

static bool is_listed(const struct consent *consent, const struct tally_hash *event)
{
    for (uint32_t i = 0; i < consent->evidence_count; i++) {
        if (hash_equal(&consent->evidence[i], event)) return true;
    }
    return false;
}

/* A result that the approvers relied on was taken back, and no newer one takes its place. */
static void judge_grounds(struct asking *asking)
{
    struct standing *standing = asking->standing;

    for (uint32_t i = 0; i < asking->results_count; i++) {
        const struct result *result = &asking->results[i].result;

        if (!asking->results[i].retracted || !is_listed(&asking->consent, &result->event) ||
            is_answered(asking, result))
            continue;
        standing->answer = STANDING_RETRACTED;
        standing->result = *result;
        return;
    }
}

/* Read the voters. Up to level 2, one vote by a compromised key invalidates the approval; from
 * level 3 on, the transition's authorisation chain decides. */
static enum tally_err judge_votes(struct asking *asking)
{
    struct standing *standing = asking->standing;
    struct consent *consent = &asking->consent;
    enum tally_err err = consent_get(asking->entries, asking->version.name,
                                     asking->question->environment, consent);

    for (uint32_t i = 0; i < consent->votes_count && err == TALLY_OK; i++) {
        const struct vote *vote = &consent->votes[i];
        bool retracted = false, in_doubt = false;

        err = retracted_get(asking->entries, &vote->event, &retracted, NULL);
        if (err == TALLY_OK)
            err = doubt_record(asking->entries, &asking->doubts, vote->index, &in_doubt);
        if (err != TALLY_OK || retracted || (in_doubt && asking->reach != REACH_BYTES))
            continue;
        standing->approvers[standing->approvers_count++] = vote->by;
        if (in_doubt) standing->answer = STANDING_IN_DOUBT;
    }
    return err;
}

/* A compromise affects everything that depends on the key, including a transition that the
 * attacker signed. */
static enum tally_err judge_transition(struct asking *asking)
{
    bool in_doubt = false;
    const enum tally_err err =
        doubt_record(asking->entries, &asking->doubts, asking->version.stage.index, &in_doubt);

    if (in_doubt) asking->standing->answer = STANDING_IN_DOUBT;
    return err;
}

static enum tally_err judge_approval(struct asking *asking)
{
    struct standing *standing = asking->standing;
    const struct version *version = &asking->version;
    const bool ended = version->ended && !asking->question->back;
    enum tally_err err = TALLY_OK;

    if (ended || !version->stage.approved) {
        standing->answer = ended ? STANDING_ENDED : STANDING_NOT_HERE;
        return TALLY_OK;
    }
    standing->stage = version->stage;
    err = judge_votes(asking);
    if (err != TALLY_OK || asking->reach == REACH_BYTES) return err;
    err = judge_transition(asking);
    if (err == TALLY_OK && standing->answer == STANDING_APPROVED && !asking->question->back)
        judge_grounds(asking);
    return err;
}

/* ---- all of it ---- */

/* The question at the ledger's level, and the tests that it may be about. */
static enum tally_err begin(struct asking *asking)
{
    const struct tally_hash *root = &asking->question->root;
    struct governance governance = {0};
    enum tally_err err = governance_get(asking->entries, &governance);

    *asking->standing = (struct standing){.answer = STANDING_APPROVED};
    asking->doubts = doubts_of(&governance);
    asking->reach = reach_at(governance.level, REACH_ANYWHERE);
    asking->weights = *root;
    if (err == TALLY_OK && asking->reach != REACH_BYTES)
        err = weights_in(asking->entries, root, &asking->weights);
    return err == TALLY_OK ? load_results(asking) : err;
}

typedef enum tally_err judge(struct asking *asking);
static judge *const steps[] = {judge_bytes, judge_inputs, judge_results, judge_approval};
enum { STEPS = sizeof steps / sizeof steps[0] };

static enum tally_err judge_all(struct asking *asking, size_t count)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0;
         i < count && err == TALLY_OK && asking->standing->answer == STANDING_APPROVED; i++)
        err = steps[i](asking);
    return err;
}

/* Evaluate the artifact as this version. Assertions by other subjects cannot end its
 * approval. */
static enum tally_err judge_as(struct asking *asking, const struct version *version)
{
    asking->version = *version;
    *asking->standing =
        (struct standing){.answer = STANDING_APPROVED, .version = version->name};
    if (asking->reach != REACH_BYTES)
        asking->reach = version->stage.approved ? REACH_HOME : REACH_ANYWHERE;
    return judge_all(asking, STEPS);
}

/* As the newest version that stands; else the newest that has not ended says why not. */
static enum tally_err judge_versions(struct asking *asking)
{
    struct version next = {.name = NULL}, best = {.name = NULL};
    enum tally_err err = TALLY_OK;

    if (asking->question->version != NULL) {
        err = version_named(asking->entries, asking->question, &best);
        return err == TALLY_OK ? judge_as(asking, &best) : err;
    }
    for (;;) {
        err = version_next(asking->entries, asking->question, &next);
        if (err != TALLY_OK || next.name == NULL) break;
        err = judge_as(asking, &next);
        if (err != TALLY_OK || asking->standing->answer == STANDING_APPROVED) return err;
        if (best.name == NULL || (best.ended && !next.ended)) best = next;
    }
    return err == TALLY_OK ? judge_as(asking, &best) : err;
}

/* People have to do something by then. */
static void warn_of_end(struct standing *standing)
{
    const time_t end = (time_t)(standing->end_ms / 1000);
    struct tm date;

    (void)gmtime_r(&end, &date);
    (void)snprintf(standing->warning, sizeof standing->warning,
                   "the artifact may run only until %04d-%02d-%02d: its training data are "
                   "withdrawn or in quarantine",
                   date.tm_year + 1900, date.tm_mon + 1, date.tm_mday);
}

/* What would stop a new approval, and does not end this one. */
static enum tally_err add_warning(struct asking *asking)
{
    struct standing *const found = asking->standing;
    char text[STANDING_TEXT_SIZE];
    enum tally_err err;

    if (found->end_ms != 0) {
        warn_of_end(found);
        return TALLY_OK;
    }
    asking->standing = arena_zalloc(asking->entries->arena, 1, sizeof *asking->standing);
    if (asking->standing == NULL) return TALLY_E_NO_MEMORY;
    asking->reach = REACH_ANYWHERE;
    err = judge_all(asking, STEPS - 1);
    if (err != TALLY_OK || asking->standing->answer == STANDING_APPROVED) return err;
    standing_text(asking->standing, text);
    (void)snprintf(found->warning, sizeof found->warning, "%.150s", text);
    return TALLY_OK;
}

enum tally_err standing_find(const struct entries *entries,
                             const struct standing_question *question,
                             struct standing *ret_standing)
{
    struct asking asking = {.entries = entries, .question = question, .standing = ret_standing};
    bool known = false;
    enum tally_err err = begin(&asking);

    if (err == TALLY_OK) err = lineage_known(entries, &question->root, &known);
    if (err == TALLY_OK && !known) ret_standing->answer = STANDING_UNKNOWN;
    if (err != TALLY_OK || !known) return err;
    err = judge_versions(&asking);
    if (err != TALLY_OK || ret_standing->answer != STANDING_APPROVED ||
        asking.reach != REACH_HOME)
        return err;
    return add_warning(&asking);
}

enum tally_err standing_failed(const struct entries *entries, const struct tally_hash *root,
                               bool *ret_failed)
{
    const struct standing_question question = {.root = *root};
    struct standing *standing = arena_alloc(entries->arena, sizeof *standing);
    struct asking asking = {.entries = entries, .question = &question, .standing = standing};
    enum tally_err err;

    if (standing == NULL) return TALLY_E_NO_MEMORY;
    err = begin(&asking);
    if (err == TALLY_OK) err = judge_results(&asking);
    *ret_failed = standing->answer != STANDING_APPROVED;
    return err;
}

enum tally_err standing_obstacle(const struct entries *entries, const struct tally_hash *root,
                                 struct standing *ret_standing)
{
    const struct standing_question question = {.root = *root};
    struct asking asking = {
        .entries = entries, .question = &question, .standing = ret_standing};
    const enum tally_err err = begin(&asking);

    return err == TALLY_OK && asking.reach != REACH_BYTES ? judge_all(&asking, STEPS - 1) : err;
}
