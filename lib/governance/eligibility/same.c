#include "governance/eligibility/same.h"

#include <string.h>

bool eligibility_same(const struct tally_answer *a, const struct tally_answer *b)
{
    if (a->check.answer != b->check.answer || strcmp(a->reason, b->reason) != 0 ||
        a->valid_until_ms != b->valid_until_ms || a->warnings_count != b->warnings_count)
        return false;
    for (size_t i = 0; i < a->warnings_count; i++)
        if (strcmp(a->warnings[i].type, b->warnings[i].type) != 0 ||
            strcmp(a->warnings[i].text, b->warnings[i].text) != 0)
            return false;
    return true;
}
