#include "ledger/answers/request_row.h"

#include "formats/event/level.h"
#include "governance/eligibility/eligibility.h"
#include "governance/rules/release/requests.h"

/* Set row->stuck if the request can never complete. row->again tells whether a new request
 * would help, which it does if the version itself has no obstacle. */
static enum tally_err find_end(const struct approval_check *checker,
                               const struct request_subject *subject,
                               struct tally_approval *row)
{
    const struct entries *entries = &checker->govern.entries;
    const bool renewable = checker->governance.level >= LEVEL_ELIGIBILITY;
    const char *obstacle = NULL;
    const struct govern *govern = &checker->govern;
    enum request_end end = REQUEST_END_NONE;
    bool final = false;
    enum tally_err err =
        eligibility_obstacle(entries, row->version, checker->govern.time_ms, &obstacle, &final);

    if (err == TALLY_OK)
        err = requests_end(govern, checker->governance.level, row->version, &subject->request,
                           &end);
    if (err != TALLY_OK) return err;
    if (final)
        row->stuck = obstacle;
    else if (subject->subject_state.ended)
        row->stuck = "the version is retired";
    else if (subject->stage.approved && !renewable)
        row->stuck = "the version is already approved for this environment";
    row->again = row->stuck[0] == '\0';
    if (!row->again) return TALLY_OK;
    if (end == REQUEST_END_SUPERSEDED)
        row->stuck =
            checker->governance.level < LEVEL_EVIDENCE
                ? "the request is older than the last approval or withdrawal"
                : "the request is older than the last approval, withdrawal or rejection";
    else if (end == REQUEST_END_EXPIRED)
        row->stuck = "the request expired";
    else if (end == REQUEST_END_POLICY ||
             !requests_policy_same(govern, &subject->request.policy_digest))
        row->stuck = "the policy changed after the request was made";
    return TALLY_OK;
}

/* Add the request's votes that were not retracted. */
static enum tally_err put_votes(const struct approval_check *checker,
                                const struct tally_hash *name, uint32_t count,
                                struct tally_approval *row, struct tally_vote *votes)
{
    const struct entries *entries = &checker->govern.entries;
    enum tally_err err = TALLY_OK;

    row->votes = votes;
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct tally_vote *vote = &votes[row->votes_count];
        struct approval approval;
        bool retracted = false;

        err = approval_at(entries, name, i, &approval);
        if (err == TALLY_OK) err = retracted_get(entries, &approval.event, &retracted, NULL);
        if (err != TALLY_OK || retracted) continue;
        memcpy(vote->event, approval.event.bytes, sizeof vote->event);
        vote->by = (const char *)arena_copy(entries->arena, approval.by).data;
        vote->time_ms = approval.time_ms;
        vote->lost = "";
        row->votes_count++;
        if (vote->by == NULL) err = TALLY_E_NO_MEMORY;
    }
    return err;
}

enum tally_err request_row_fill(const struct approval_check *checker,
                                const struct tally_hash *name,
                                const struct request_subject *subject,
                                struct tally_approval *row, struct tally_vote *votes)
{
    const struct request *request = &subject->request;

    memcpy(row->request, name->bytes, sizeof row->request);
    memcpy(row->policy_digest, request->policy_digest.bytes, sizeof row->policy_digest);
    row->by =
        (const char *)arena_copy(checker->govern.entries.arena, request->by.items[0]).data;
    row->time_ms = request->time_ms;
    row->expires_ms = request->expires_ms;
    if (row->by == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = find_end(checker, subject, row);
    return err == TALLY_OK ? put_votes(checker, name, request->approvals_count, row, votes)
                           : err;
}
