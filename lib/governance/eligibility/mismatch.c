#include "governance/eligibility/mismatch.h"

#include <stdio.h>

bool mismatch_is(const struct endpoint *endpoint, bool ever_deployed, const struct served *item)
{
    return ever_deployed && item->how == SERVED_OBSERVED &&
           endpoint_find(endpoint, SERVED_LIVE, &item->manifest_root) == NULL &&
           endpoint_find(endpoint, SERVED_ROLLOUT, &item->manifest_root) == NULL;
}

enum tally_err mismatch_warn(const char *endpoint, const struct served *item,
                             struct arena *arena, struct tally_answer *answer)
{
    const char *earlier = answer->check.warning, *separator = earlier[0] == '\0' ? "" : "; ";
    const size_t at = strlen(earlier) + strlen(separator), count = answer->warnings_count;
    const size_t size = at + strlen(endpoint) + sizeof MISMATCH_TEXT;
    struct tally_warning *warnings = arena_zalloc(arena, count + 1, sizeof *warnings);
    char *joined = arena_alloc(arena, size);

    if (warnings == NULL || joined == NULL) return TALLY_E_NO_MEMORY;
    (void)snprintf(joined, size, "%s%s%s" MISMATCH_TEXT, earlier, separator, endpoint);
    for (size_t i = 0; i < count; i++) warnings[i] = answer->warnings[i];
    warnings[count] = (struct tally_warning){MISMATCH_WARNING, joined + at, item->index};
    answer->warnings = warnings;
    answer->warnings_count = count + 1;
    answer->check.warning = joined;
    return TALLY_OK;
}
