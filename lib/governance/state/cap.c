#include "governance/state/cap.h"

bool caps_are_small(void)
{
#ifdef TALLY_SMALL_CAPS
    return true;
#else
    return false;
#endif
}
