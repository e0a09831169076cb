/* The map is a hash trie whose root is the first node. Each level consumes the top two bits of
 * the key's hash, so the map never has to rehash, which an arena could not afford. The hash is
 * seeded with the root's address, so that no fixed set of keys makes the trie deep. */
#include "base/map.h"

#include <string.h>

struct map_node {
    struct map_node *children[4];
    struct map_node *next; /* in the order of insertion */
    const char *key;
    uint64_t hash;
    max_align_t value[];
};

static const struct map_node *node_of(const void *value)
{
    return (const void *)((const char *)value - offsetof(struct map_node, value));
}

static uint64_t mix(uint64_t hash, uint64_t word)
{
    hash = (hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    hash = (hash ^ hash >> 32) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 32;
}

static uint64_t hash_of(const struct map_node *root, const char *key)
{
    const size_t size = strlen(key);
    uint64_t hash = (uintptr_t)root, word;
    size_t at = 0;

    for (; size - at >= sizeof word; at += sizeof word) {
        memcpy(&word, key + at, sizeof word);
        hash = mix(hash, word);
    }
    return mix(hash, bytes_little((const uint8_t *)key + at, size - at));
}

/* Returns the link that leads to the key's node, or at which that node belongs. */
static struct map_node **find_link(struct map_node **link, const char *key, uint64_t hash)
{
    for (uint64_t path = hash; *link != NULL; path <<= 2) {
        if ((*link)->hash == hash && strcmp((*link)->key, key) == 0) break;
        link = &(*link)->children[path >> 62];
    }
    return link;
}

void *map_get(const struct map *map, const char *key)
{
    struct map_node *root = map->first;
    struct map_node *node = *find_link(&root, key, hash_of(root, key));

    return node == NULL ? NULL : node->value;
}

void *map_put(struct arena *arena, struct map *map, const char *key, size_t value_size)
{
    const uint64_t hash = hash_of(map->first, key);
    struct map_node **link = find_link(&map->first, key, hash);

    if (*link != NULL) return (*link)->value;
    struct map_node *node = arena_zalloc(arena, 1, sizeof *node + value_size);

    if (node == NULL) return NULL;
    node->key = arena_strdup(arena, key);
    if (node->key == NULL) return NULL;
    node->hash = map->first == NULL ? hash_of(node, key) : hash;
    if (map->last != NULL) map->last->next = node;
    *link = map->last = node;
    map->count++;
    return node->value;
}

void *map_next(const struct map *map, const void *value)
{
    struct map_node *node = value == NULL ? map->first : node_of(value)->next;

    return node == NULL ? NULL : node->value;
}

const char *map_key(const void *value)
{
    return node_of(value)->key;
}
