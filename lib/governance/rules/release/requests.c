#include "governance/rules/release/requests.h"

#include "crypto/hash.h"
#include "formats/event/level.h"
#include "governance/rules/release/twins.h"
#include "governance/state/terms.h"

/* From feature level 4 on, an approval or its withdrawal ends every older request. Otherwise
 * the votes on a second old request could renew the approval or bring it back. From level 5 on,
 * so do a request that replaces it, and a rejection or a withdrawal for a version with the same
 * behaviour. `index` is that of the request's record. */
static enum tally_err is_superseded(const struct entries *entries, uint32_t level,
                                    const char *version, const struct request *request,
                                    uint64_t index, bool *ret_superseded)
{
    struct terms terms = {.changed_index = 0};
    struct stage stage = {.approved = false};
    uint64_t refusal = 0;
    enum tally_err err;

    *ret_superseded = false;
    if (level < LEVEL_ELIGIBILITY) return TALLY_OK;
    if (level < LEVEL_EVIDENCE) {
        err = terms_get(entries, version, request->environment, &terms);
        *ret_superseded = index < terms.changed_index;
        return err;
    }
    /* An approval and its withdrawal both clear stage.request. */
    err = stage_get(entries, version, request->environment, &stage);
    *ret_superseded = !hash_equal(&stage.request, &request->name);
    if (err != TALLY_OK || *ret_superseded) return err;
    err = twins_newest_finding(entries, version, request->environment,
                               1U << FINDING_REJECTION | 1U << FINDING_APPROVAL_WITHDRAWN,
                               &refusal);
    *ret_superseded = refusal > index;
    return err;
}

/* A policy that was published after the request invalidates it, even if it has the same content
 * as an older one. */
static enum tally_err is_outdated(const struct govern *govern, uint32_t level, uint64_t index,
                                  bool *ret_outdated)
{
    struct policy_note published = {.index = 0};
    enum tally_err err = TALLY_OK;

    if (level >= LEVEL_STATUS_PROOFS && govern->policy.version > 0)
        err = policy_note_get(&govern->entries, govern->policy.version, &published);
    *ret_outdated = published.index > index;
    return err;
}

enum tally_err requests_end(const struct govern *govern, uint32_t level, const char *version,
                            const struct request *request, enum request_end *ret_end)
{
    struct event_position position = {.index = 0};
    bool found = false, superseded = false, outdated = false;
    enum tally_err err = TALLY_OK;

    *ret_end = REQUEST_END_CLOSED;
    if (request->state != REQUEST_OPEN) return TALLY_OK;
    if (level >= LEVEL_STATUS_PROOFS)
        err = event_position_get(&govern->entries, &request->name, &found, &position);
    if (err == TALLY_OK)
        err = is_superseded(&govern->entries, level, version, request, position.index,
                            &superseded);
    if (err == TALLY_OK && found) err = is_outdated(govern, level, position.index, &outdated);
    if (superseded)
        *ret_end = REQUEST_END_SUPERSEDED;
    else if (request->expires_ms != 0 && govern->time_ms >= request->expires_ms)
        *ret_end = REQUEST_END_EXPIRED;
    else
        *ret_end = outdated ? REQUEST_END_POLICY : REQUEST_END_NONE;
    return err;
}

bool requests_policy_same(const struct govern *govern, const struct tally_hash *digest)
{
    return govern->policy.version > 0 ? hash_equal(digest, &govern->policy.digest)
                                      : hash_is_zero(digest);
}
