/* finding_summary - Stores which findings still matter to one approval, so that an answer need
 * not judge the others again (entry.h, eligibility/current_findings.h).
 *
 * The entries exist from feature level 7 on. Only the first kind is in status proofs.
 *
 *   key                                                value
 *   'W' root, 's', version's record u64, environment   struct finding_summary
 *   'J' "fp" or "fr", 0, record u64                    keys of the failures that a pass cleared
 *   'J' "ff" 0, content key                            the followers of that content
 *   'J' "ft" 0, version                                struct summary_update */
#ifndef GOVERNANCE_STATE_FINDING_SUMMARY_H
#define GOVERNANCE_STATE_FINDING_SUMMARY_H

#include "governance/state/cap.h"
#include "governance/state/finding.h"
#include "governance/state/registration.h"

struct finding_summary {
    uint64_t index;            /* it covers the findings up to this record; 0: there is none */
    struct tally_hash context; /* current_findings_context() */
    struct grounds grounds;    /* of the passes and endings that it relies on */
    struct indexes listed;     /* the covered findings that an answer must still judge */
    uint32_t omitted_effects;  /* concern_effect() of the open ones that are not listed */
    /* Those listed findings that can move to the older findings, with the keys of each. */
    struct findings copies;
    struct hashes *copies_keys;
};
TALLY_NODISCARD enum tally_err finding_summary_get(const struct entries *entries,
                                                   const struct registration *version,
                                                   struct bytes environment,
                                                   struct finding_summary *ret_summary);
TALLY_NODISCARD enum tally_err finding_summary_put(const struct entries *entries,
                                                   const struct registration *version,
                                                   struct bytes environment,
                                                   const struct finding_summary *summary);

/* May an answer ignore this record, given that it is a finding that summaries cover? */
static inline bool finding_summary_skips(const struct finding_summary *summary, uint64_t index)
{
    return index <= summary->index && !indexes_have(&summary->listed, index);
}

/* Where a clearing pass was found: in a struct passes, or among the results of an artifact. */
enum pass_store { AMONG_PASSES, AMONG_RESULTS };
/* The content keys of the failures that some summary has treated as cleared by this pass. */
TALLY_NODISCARD enum tally_err cleared_keys_get(const struct entries *entries,
                                                enum pass_store store, uint64_t pass,
                                                struct hashes *ret_keys);
TALLY_NODISCARD enum tally_err cleared_keys_add(const struct entries *entries,
                                                enum pass_store store, uint64_t pass,
                                                const struct tally_hash *key);

/* The followers of a content key are the versions whose summaries are updated as soon as its
 * findings change. A full list drops its oldest version, which is then updated later. */
#define FOLLOWERS_MAX CAP(32, 2)
TALLY_NODISCARD enum tally_err followers_get(const struct entries *entries,
                                             const struct tally_hash *key,
                                             struct names *ret_versions);
TALLY_NODISCARD enum tally_err followers_add(const struct entries *entries,
                                             const struct tally_hash *key, const char *version);

/* The last update of a version's summaries; zeros if there was none. */
struct summary_update {
    uint64_t time_ms;
    uint32_t key_compromises; /* as in struct governance */
};
TALLY_NODISCARD enum tally_err summary_update_get(const struct entries *entries,
                                                  const char *version,
                                                  struct summary_update *ret_update);
TALLY_NODISCARD enum tally_err summary_update_put(const struct entries *entries,
                                                  const char *version,
                                                  struct summary_update update);

#endif
