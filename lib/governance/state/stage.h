/* stage - Stores approval requests, votes, and the stage of each version in each environment
 * (entry.h).
 *
 *   key                                  value
 *   'q' request (event hash)             struct request
 *   'q' request, number u16              struct approval
 *   'q' repetition (event hash), 0 u8    the request that it repeated (32)
 *   'c' approval (event hash)            the request (32), number u16
 *   'c' request, principal               the number of its comments on the request, u64
 *   'x' version, 0, environment          struct stage
 *   'x' 0, manifest root, environment    the version with this artifact that was approved
 *                                        there last
 *   'X' version, 0, environment          the version with this artifact approved before it
 *   'V' version, 0, environment          struct consent: the votes and the evidence */
#ifndef ENTRY_STAGE_H
#define ENTRY_STAGE_H

#include "governance/state/people.h"

enum request_state { REQUEST_OPEN, REQUEST_REJECTED, REQUEST_WITHDRAWN, REQUEST_DONE };

/* An approval request. A vote for it commits to all of these fields. */
struct request {
    struct tally_hash name; /* the hash of the event that opened it; its key */
    enum request_state state;
    uint64_t list; /* list number of its subject, which identifies the subject */
    uint64_t time_ms, expires_ms;
    struct tally_hash manifest_root, policy_digest; /* zeros: no policy was in force */
    struct bytes environment;
    struct parties by;
    uint32_t approvals_count;
    uint32_t evidence_count;
    const struct tally_hash *evidence; /* events */
    bool has_counted;                  /* it was promoted at feature level 7 or later */
    uint32_t counted; /* 1 << number, for each vote that counted for that promotion */
};
enum { REQUEST_APPROVALS_MAX = 32 };
/* Is it known that the request's promotion did not count vote `number`? */
static inline bool request_vote_uncounted(const struct request *request, uint32_t number)
{
    return request->has_counted && (request->counted >> number & 1) == 0;
}
/* Read the request that this event opened or repeated. */
TALLY_NODISCARD enum tally_err request_get(const struct entries *entries,
                                           const struct tally_hash *name, bool *ret_found,
                                           struct request *ret_request);
TALLY_NODISCARD enum tally_err request_put(const struct entries *entries,
                                           const struct request *request);
/* Make the hash of the event that repeated a request another name of that request. */
TALLY_NODISCARD enum tally_err repetition_put(const struct entries *entries,
                                              const struct tally_hash *event,
                                              const struct request *request);

/* What the review of a request shows about the version, apart from its results. */
struct reviewed {
    uint8_t tier;             /* 0: it was not kept, as below feature level 6 */
    struct tally_hash inputs; /* premises_inputs_digest() */
    uint8_t data_class;       /* the highest that is stated for its data; or 0 */
};

struct approval {
    struct tally_hash event, key_id; /* the key that the approver signed with */
    uint64_t time_ms, index;
    struct bytes by; /* principal/<id> */
    struct reviewed reviewed;
};
/* Read vote `number` of a request. A missing vote is TALLY_E_CORRUPT. */
TALLY_NODISCARD enum tally_err approval_at(const struct entries *entries,
                                           const struct tally_hash *request, uint32_t number,
                                           struct approval *ret_approval);
/* Read the vote that this event cast or, if the same person voted again, the newer vote. */
TALLY_NODISCARD enum tally_err approval_get(const struct entries *entries,
                                            const struct tally_hash *event, bool *ret_found,
                                            struct tally_hash *ret_request,
                                            struct approval *ret_approval);
TALLY_NODISCARD enum tally_err approval_put(const struct entries *entries,
                                            const struct tally_hash *request, uint32_t number,
                                            const struct approval *approval);

/* Read or store how many comments a principal has written about a request. */
enum { REQUEST_COMMENTS_MAX = 50 };
TALLY_NODISCARD enum tally_err comments_get(const struct entries *entries,
                                            const struct tally_hash *request, const char *by,
                                            uint64_t *ret_count);
TALLY_NODISCARD enum tally_err comments_put(const struct entries *entries,
                                            const struct tally_hash *request, const char *by,
                                            uint64_t count);

/* A version in an environment; zeros when nothing happened there. After a withdrawal `index`
 * still names the record of the last approval. */
struct stage {
    bool approved;
    uint32_t live;                /* endpoints that serve it */
    struct tally_hash transition; /* the event that approved it; of its record: */
    uint64_t index, time_ms;
    uint64_t policy; /* version that decided it; 0: none was in force */
    /* The newest request; zeros: none. Once one is carried out, this is that request up to
     * feature level 3, and zeros from level 4 on. */
    struct tally_hash request;
};
TALLY_NODISCARD enum tally_err stage_get(const struct entries *entries, const char *version,
                                         struct bytes environment, struct stage *ret_stage);
TALLY_NODISCARD enum tally_err stage_put(const struct entries *entries, const char *version,
                                         struct bytes environment, const struct stage *stage);
/* Decode a stage entry found by a scan. The version and the environment borrow from `key`.
 * Returns false if the encoding is invalid. */
bool stage_read(struct bytes key, struct bytes value, struct bytes *ret_version,
                struct bytes *ret_environment, struct stage *ret_stage);
/* The votes and the evidence of a request at the time of the promotion. */
struct consent {
    uint32_t votes_count, evidence_count;
    struct vote {
        struct tally_hash event;
        uint64_t index;
        struct bytes by; /* principal/<id> */
    } votes[REQUEST_APPROVALS_MAX];
    const struct tally_hash *evidence; /* events */
};
/* Zeros if the version was never promoted through a request. */
TALLY_NODISCARD enum tally_err consent_get(const struct entries *entries, const char *version,
                                           struct bytes environment,
                                           struct consent *ret_consent);
TALLY_NODISCARD enum tally_err consent_put(const struct entries *entries, const char *version,
                                           struct bytes environment,
                                           const struct consent *consent);
/* Read the version with this artifact that was approved in the environment last; its data is
 * NULL if there is none. */
TALLY_NODISCARD enum tally_err approved_get(const struct entries *entries,
                                            const struct tally_hash *root,
                                            struct bytes environment,
                                            struct bytes *ret_version);
TALLY_NODISCARD enum tally_err approved_put(const struct entries *entries,
                                            const struct tally_hash *root,
                                            struct bytes environment, const char *version);
/* Read the version that was approved before one returned by approved_get() or by this
 * function. */
TALLY_NODISCARD enum tally_err approved_before(const struct entries *entries,
                                               struct bytes version, struct bytes environment,
                                               struct bytes *ret_version);

#endif
