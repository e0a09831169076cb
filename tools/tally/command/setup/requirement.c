#include "command/setup/requirement.h"

#include "formats/event/level.h"
#include "output/out.h"

void requirement_print(struct output *output, bool required, uint32_t level)
{
    if (required)
        out_line(output, "answers",
                 "must be verified (a check never accepts an unverified yes)");
    else if (level != 0 && level < LEVEL_STATUS_PROOFS)
        out_line(output, "answers",
                 "unverified (feature level %u has no status proofs; run 'tally trust require' "
                 "after the upgrade to level %d)",
                 (unsigned)level, LEVEL_STATUS_PROOFS);
    else
        out_line(output, "answers",
                 "may be unverified (forbid that with 'tally trust require')");
}
