/* application - Stores the bases behind hosted identifiers, and the applications of a model
 * on the same weights (entry.h). These entries exist from feature level 6 on.
 *
 *   key                                                  value
 *   'E' "hosted-base/", content key in hex, 0, place     the path of a base
 *   'J' 's', 0, model, 0, content key of the weights     struct siblings */
#ifndef GOVERNANCE_STATE_APPLICATION_H
#define GOVERNANCE_STATE_APPLICATION_H

#include "formats/event/hosted.h"
#include "governance/state/cap.h"
#include "governance/state/registration.h"
#include "governance/state/value.h"

/* A hosted subject's identifier, with the content key that all of its spellings share. The keys
 * of its own spelling, if that differs, and of wider names follow. */
struct identifier {
    struct hosted hosted;
    uint32_t count; /* 0: the subject is not hosted */
    /* The first keys, which spellings share. From feature level 7 on, the key of
     * hosted_shortest() is the second if it differs from the first, which older entries use. */
    uint32_t shared_count;
    struct tally_hash keys[5];
};
struct identifier identifier_at(const struct registration *registration, uint32_t level);
/* The same with only the keys that every level has. */
struct identifier identifier_of(const struct registration *registration);

/* A place is an environment, for the base of the newest approval there, or one of these. */
#define PLACE_ANYWHERE   "*" /* the base of the newest approval in any environment */
#define PLACE_REGISTERED "=" /* the first base that has the identifier itself */
/* *ret_base is NULL if there is none. */
TALLY_NODISCARD enum tally_err hosted_base_get(const struct entries *entries,
                                               const struct tally_hash *key, struct bytes place,
                                               const char **ret_base);
TALLY_NODISCARD enum tally_err hosted_base_put(const struct entries *entries,
                                               const struct tally_hash *key, struct bytes place,
                                               const char *base);

enum { SIBLINGS_MAX = 256 }; /* at feature level 6, a longer list has overflowed */
#define SIBLINGS_RECENT_MAX CAP(SIBLINGS_MAX, 3)

/* The applications of a model on the same weights: those that ever had a finding, and the
 * newest others. The oldest is first. */
struct siblings {
    struct names applications;
    bool has_overflowed; /* at feature level 6, so that some with a finding may be missing */
};
TALLY_NODISCARD enum tally_err siblings_get(const struct entries *entries, const char *version,
                                            const struct tally_hash *weights,
                                            struct siblings *ret_siblings);
TALLY_NODISCARD enum tally_err siblings_put(const struct entries *entries, const char *version,
                                            const struct tally_hash *weights,
                                            const struct siblings *siblings);

/* Lists the approved versions of a hosted model, whatever their files are, in an
 * entry that a status proof can contain.
 *
 *   key                                                  value
 *   'E' "hosted/", hosted_digest() in hex, 0, environment   names, the newest approval last
 *
 * From feature level 6 on, the path of an endpoint in place of the environment lists the
 * versions that were deployed there, which approvals of other teams therefore cannot displace.
 *
 * From level 7 on, a model gets a list of its own once the shared one is full. Its key
 * continues with a zero byte and the model's path.
 *
 * Only versions of feature level 5 are hosted, so the entries do not exist below it. */

enum { HOSTED_INDEX_MAX = 32 }; /* below level 7, the oldest version is dropped */
#define HOSTED_VERSIONS_MAX CAP(HOSTED_INDEX_MAX, 3)

TALLY_NODISCARD enum tally_err hosted_index_get(const struct entries *entries,
                                                const struct tally_hash *digest,
                                                struct bytes environment,
                                                struct names *ret_versions);
TALLY_NODISCARD enum tally_err hosted_index_put(const struct entries *entries,
                                                const struct tally_hash *digest,
                                                struct bytes environment,
                                                const struct names *versions);
/* The list of one model, which is its part of the shared list unless *ret_stored. `member` is
 * the path of the model or of one of its versions. */
TALLY_NODISCARD enum tally_err hosted_model_index_get(
    const struct entries *entries, const struct tally_hash *digest, struct bytes environment,
    const char *member, struct names *ret_versions, bool *ret_stored);
TALLY_NODISCARD enum tally_err hosted_model_index_put(const struct entries *entries,
                                                      const struct tally_hash *digest,
                                                      struct bytes environment,
                                                      const char *member,
                                                      const struct names *versions);
/* Notes an approval or a deployment below feature level 7. It does nothing if `identifier` is
 * NULL. */
TALLY_NODISCARD enum tally_err hosted_index_add(const struct entries *entries,
                                                const char *identifier,
                                                struct bytes environment, const char *version);

#endif
