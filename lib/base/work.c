#include "base/work.h"

_Thread_local struct work_meter work_meter = {.limit = WORK_UNLIMITED};

void work_limit(uint64_t limit)
{
    work_meter.limit = limit;
    work_charge(0);
}
