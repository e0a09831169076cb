#include "store/budget.h"

#include "base/assert.h"
#include "base/count.h"

enum {
    FIXED = 98 << 20, /* code, stacks and the caches of a constant size */
    RECENT_BLOCKS_MAX = 16 << 20,
    VALUE_CACHE_MIN = 8 << 20,
    VALUE_CACHE_MAX = 64 << 20,
    WRITE_BUFFERS_MAX = 256 << 20, /* the reserved disk space must hold them (core/space.h) */
};

static struct budget chosen;

/* The cache gets a power of two: its minimum, and up to a quarter of the budget's excess over
 * BUDGET_MIB_MIN. */
static size_t value_cache_share(size_t mib)
{
    const size_t most = VALUE_CACHE_MIN + ((mib - BUDGET_MIB_MIN) << 20) / 4;
    size_t size = VALUE_CACHE_MAX;

    while (size > most) size /= 2;
    return size;
}

/* The write buffers count twice, because a scrub replays the write-ahead log into a second
 * set. About an eighth is left for requests and for the allocator's unused memory. */
struct budget budget_divide(size_t mib)
{
    ASSERT(mib >= BUDGET_MIB_MIN);
    const size_t total = mib << 20, recent = (size_t)min_u64(total / 32, RECENT_BLOCKS_MAX);
    const size_t values = value_cache_share(mib), values_index = values / 8;
    const size_t rest = total - FIXED - 2 * recent - values - values_index;
    const size_t write_buffers = (size_t)min_u64(rest / 4, WRITE_BUFFERS_MAX);
    const size_t caches = rest - rest / 8 - 2 * write_buffers;

    return (struct budget){.total = total,
                           .block_cache = caches / 3,
                           .write_buffers = write_buffers,
                           .state_tree = caches - caches / 3,
                           .recent_blocks = recent,
                           .value_cache = values};
}

void budget_set(struct budget budget)
{
    chosen = budget;
}

struct budget budget_get(void)
{
    return chosen.total > 0 ? chosen : budget_divide(BUDGET_MIB_DEFAULT);
}
