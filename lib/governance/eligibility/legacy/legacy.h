/* legacy - Decides whether an artifact may run in an environment, at feature levels 1 to 3.
 *
 * The answer is either yes, with the approved version, or the first reason against it. It is
 * computed from the state entries alone; the manifest root is enough, and no version name is
 * needed.
 *
 * Order    Findings about the artifact come first, then findings about its inputs, then the
 *          approval. Otherwise a user who sees "not approved" would request an approval that
 *          the artifact cannot get.
 * Levels   At level 3, an assertion ends an existing approval only if it is by the owning
 *          subject (inputs.h); any other assertion is a warning. Withdrawn data end an
 *          approval after a grace period (30 days unless the policy sets another), during which
 *          two people can override the withdrawal.
 * Errors   Those of the entries. The rules call these functions to decide events, so no name in
 *          an event causes an error.
 * Threads  The entries are only read. Thread-safe if each thread has its own arena. */
#ifndef LEGACY_LEGACY_H
#define LEGACY_LEGACY_H

#include "governance/eligibility/concerns.h"
#include "governance/eligibility/legacy/inputs.h"
#include "governance/state/legacy/assertion.h"
#include "governance/state/stage.h"

struct legacy_question {
    struct tally_hash root;
    struct bytes environment; /* its name */
    const char *version;      /* only as model/<m>/version/<v>; NULL: as any version */
    const char *model; /* only as a version of this model or version's model; NULL: any */
    uint64_t time_ms;  /* the current ledger time */
    bool back;         /* a rollback: at level 3, ignore tests, withdrawn data and retirement */
};

struct legacy_result {
    enum reason answer;      /* DATA_WITHDRAWN includes data in quarantine */
    const char *version;     /* the approved or requested version; NULL: none is known */
    struct stage stage;      /* how it was approved; zeros: it is not */
    struct tally_hash cause; /* the manifest root of the input that blocks it; else zeros */
    struct result result;    /* the test that failed or was retracted */
    uint32_t approvers_count;
    struct bytes approvers[REQUEST_APPROVALS_MAX]; /* principal/<id> */
    uint64_t end_ms;   /* of a yes: when withdrawn data end the approval; 0: never */
    char warning[160]; /* of a yes: a warning that does not end the approval, or "" */
};

/* Describe the answer, as in "approved as model/m/version/1" or "the newest safety test
 * failed". Returns NULL without memory. */
const char *legacy_text(struct arena *arena, const struct legacy_result *result);

/* Did a test of these weights fail, under any name, without a newer pass? From feature level 3
 * on, such a failure blocks every new approval. */
TALLY_NODISCARD enum tally_err legacy_failed(const struct entries *entries,
                                             const struct tally_hash *root, bool *ret_failed);

/* Find the reason that blocks a new approval of this artifact, regardless of who recorded it;
 * REASON_NONE means that there is none. Requires feature level 3. */
TALLY_NODISCARD enum tally_err legacy_obstacle(const struct entries *entries,
                                               const struct tally_hash *root,
                                               struct legacy_result *ret_result);

/* Answer the question. Pointers in *ret_result refer to the entries' arena. */
TALLY_NODISCARD enum tally_err legacy_find(const struct entries *entries,
                                           const struct legacy_question *question,
                                           struct legacy_result *ret_result);

#endif
