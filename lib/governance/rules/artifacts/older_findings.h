/* older_findings - Chooses the findings of a content key that are stored as its older findings
 * (state/content.h), from feature level 7 on. No finding is lost by that. Errors are those of
 * the entries. */
#ifndef ARTIFACTS_OLDER_FINDINGS_H
#define ARTIFACTS_OLDER_FINDINGS_H

#include "governance/eligibility/inquiry.h"
#include "governance/state/cap.h"
#include "governance/state/content.h"

/* The findings that summaries cover and that stay in the main entry of their key. */
#define RECENT_FINDINGS_MAX CAP(8, 2)

/* Move findings to the older ones, and bring back those whose endings no longer count. */
TALLY_NODISCARD enum tally_err older_findings_update(const struct inquiry *inquiry,
                                                     const struct tally_hash *key);
/* Does a content from content_get_current() need that although its findings have not changed?
 * It can after an upgrade or a key compromise. */
TALLY_NODISCARD enum tally_err older_findings_outdated(const struct inquiry *inquiry,
                                                       const struct content *content,
                                                       bool *ret_outdated);

#endif
