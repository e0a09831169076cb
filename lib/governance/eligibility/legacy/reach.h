/* reach - Decides what a finding reaches at feature levels 4 and 5. Pure. */
#ifndef GOVERNANCE_ELIGIBILITY_LEGACY_REACH_H
#define GOVERNANCE_ELIGIBILITY_LEGACY_REACH_H

#include "governance/eligibility/adverse.h"

/* As adverse_reaches(). `itself`: the item is the first of its provenance. */
bool legacy_reaches(const struct inquiry *inquiry, const struct provenance_item *item,
                    bool itself, const struct finding *finding);

#endif
