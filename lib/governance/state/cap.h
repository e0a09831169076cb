/* cap - Defines the capacity of a stored list, with a second, tiny value for tests.
 *
 * Generated histories are too short to fill the real lists. The eligibility tests therefore
 * have a program in which cap.c is compiled with TALLY_SMALL_CAPS. It decides events
 * differently from a real node, so nothing else may define that macro.
 *
 * A cap is not a constant expression, so no type can depend on it and no other file needs to be
 * compiled twice. List each cap in tests/eligibility/caps.c. Thread-safe. */
#ifndef GOVERNANCE_STATE_CAP_H
#define GOVERNANCE_STATE_CAP_H

#include <stdbool.h>
#include <stdint.h>

bool caps_are_small(void);

#define CAP(real, small) (caps_are_small() ? (uint32_t)(small) : (uint32_t)(real))

#endif
