#include "host_memory.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "formats/stops/stop_memory.h"

/* The items of a JSON array. */
struct list {
    FILE *stream; /* NULL unless the host has asked for the report */
    char *text;
    size_t size;
    bool has_items;
};

static struct list stops, depends;

static void list_begin(struct list *list)
{
    list->stream = open_memstream(&list->text, &list->size);
    if (list->stream == NULL) abort();
}

static void list_add(struct list *list, const struct stop_position *position, uint64_t key)
{
    if (list->stream == NULL) return;
    /* A key is a string, because the JSON numbers of many hosts have only 53 bits. */
    (void)fprintf(list->stream,
                  "%s{\"key\":\"%" PRIu64 "\",\"recovered_ms\":%" PRIu64 ",\"size\":%" PRIu64
                  "}",
                  list->has_items ? "," : "", key, position->recovered_ms, position->size);
    list->has_items = true;
}

static bool list_end(struct list *list)
{
    return fflush(list->stream) == 0 && !ferror(list->stream);
}

void host_memory_begin(void)
{
    list_begin(&stops);
    list_begin(&depends);
}

bool host_memory_print(void)
{
    return list_end(&stops) && list_end(&depends) &&
           printf("{\"stops\":[%s],\"depends\":[%s]}\n", stops.text, depends.text) > 0 &&
           fflush(stdout) == 0;
}

enum tally_err stop_memory_add(const struct stop_position *position, uint64_t key)
{
    list_add(&stops, position, key);
    return TALLY_OK;
}

bool stop_memory_is_ahead(const struct stop_position *proof)
{
    (void)proof;
    return depends.stream != NULL;
}

/* The host compares the key after the run, so it includes the stops of concurrent runs. */
bool stop_memory_refuses(const struct stop_position *proof, uint64_t key)
{
    list_add(&depends, proof, key);
    return false;
}
