/* memory - Process-wide memory handling of tallyd. */
#ifndef RUN_MEMORY_H
#define RUN_MEMORY_H

/* Make failed allocations stop the process, as alloc_stop_for_node() describes, including those
 * of RocksDB and Jansson. Call it before the first thread starts. */
void run_memory_guard(void (*report)(const char *line));

#endif
