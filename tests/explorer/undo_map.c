/* Each bucket is a stack of writes, so the newest write of the log is on top of its bucket. */
#include "explorer/undo_map.h"

#include <stdlib.h>
#include <string.h>

#include "program/allocated.h"

enum { BUCKET_BITS = 13 };

struct write {
    struct write *older, *older_in_bucket;
    size_t number; /* how many writes are older */
    size_t bucket, key_size, value_size;
    uint8_t data[]; /* the key, and then the value */
};

struct undo_map {
    struct write *newest, *buckets[1 << BUCKET_BITS];
    size_t writes, hidden;
};

struct undo_map *undo_map_open(void)
{
    struct undo_map *map = calloc(1, sizeof *map);

    ALLOCATED(map != NULL);
    return map;
}

void undo_map_close(struct undo_map *map)
{
    undo_map_keep(map, 0);
    free(map);
}

/* Multiplicative hashing, eight bytes at a time. */
static size_t bucket_of(struct bytes key)
{
    const uint64_t golden_ratio = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t hash = key.size, word;
    size_t at = 0;

    for (; at + sizeof word <= key.size; at += sizeof word) {
        memcpy(&word, key.data + at, sizeof word);
        hash = (hash ^ hash >> 32 ^ word) * golden_ratio;
    }
    for (; at < key.size; at++) hash = (hash ^ key.data[at]) * golden_ratio;
    return hash >> (64 - BUCKET_BITS);
}

static struct bytes key_of(const struct write *write)
{
    return bytes_of(write->data, write->key_size);
}

static const struct write *find(const struct undo_map *map, struct bytes key)
{
    const struct write *write = map->buckets[bucket_of(key)];

    while (write != NULL &&
           (write->number >= map->writes - map->hidden || !bytes_equal(key_of(write), key)))
        write = write->older_in_bucket;
    return write;
}

struct bytes undo_map_get(const struct undo_map *map, struct bytes key)
{
    const struct write *write = find(map, key);

    if (write == NULL) return (struct bytes){0};
    return bytes_of(write->data + write->key_size, write->value_size);
}

void undo_map_put(struct undo_map *map, struct bytes key, struct bytes value)
{
    struct write *write = malloc(sizeof *write + key.size + value.size);
    const size_t bucket = bucket_of(key);

    ALLOCATED(write != NULL);
    *write = (struct write){.older = map->newest,
                            .older_in_bucket = map->buckets[bucket],
                            .number = map->writes,
                            .bucket = bucket,
                            .key_size = key.size,
                            .value_size = value.size};
    memcpy(write->data, key.data, key.size);
    if (value.size > 0) memcpy(write->data + key.size, value.data, value.size);
    map->newest = map->buckets[bucket] = write;
    map->writes++;
}

size_t undo_map_writes(const struct undo_map *map)
{
    return map->writes;
}

void undo_map_keep(struct undo_map *map, size_t writes)
{
    for (; map->writes > writes; map->writes--) {
        struct write *write = map->newest;

        map->newest = write->older;
        map->buckets[write->bucket] = write->older_in_bucket;
        free(write);
    }
}

void undo_map_hide(struct undo_map *map, size_t writes)
{
    map->hidden = writes;
}

void undo_map_keys(const struct undo_map *map, void (*visit)(void *context, struct bytes key),
                   void *context)
{
    for (const struct write *write = map->newest; write != NULL; write = write->older)
        if (find(map, key_of(write)) == write) visit(context, key_of(write));
}
