/* cap - Defines the capacity of a stored list, with a second, tiny value for tests.
 *
 * Generated histories are too short to fill the real lists. The eligibility tests therefore
 * also compile the rules with TALLY_SMALL_CAPS. Such a program decides events differently from
 * a real node, so nothing else may define that macro. */
#ifndef GOVERNANCE_STATE_CAP_H
#define GOVERNANCE_STATE_CAP_H

#ifdef TALLY_SMALL_CAPS
#define CAP(real, small) (small)
#else
#define CAP(real, small) (real)
#endif

#endif
