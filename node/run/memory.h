/* memory - Process-wide memory handling of tallyd. */
#ifndef RUN_MEMORY_H
#define RUN_MEMORY_H

#include <stdint.h>

/* Make failed allocations stop the process, as alloc_stop_for_node() describes, including those
 * of RocksDB and Jansson. Call it before the first thread starts. */
void run_memory_guard(void);

/* Set the memory budget (store/budget.h), before the first store is opened. From then on, a
 * failed allocation is reported through the log, which never blocks. */
void run_memory_budget(uint64_t mib);
/* Return the resident memory in bytes, or 0 if it is unavailable. Thread-safe. */
uint64_t run_memory_resident(void);
/* Return the allocator's unused pages to the system if the process is near its budget.
 * Thread-safe. */
void run_memory_trim(void);

#endif
