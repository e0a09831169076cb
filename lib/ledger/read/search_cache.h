/* search_cache - An in-memory inverted index of the lists of records.
 *
 * It indexes spans of consecutive entries of a list, by their types or by the terms of their
 * records. A list only grows, so an indexed entry never becomes stale. A cache serves one
 * ledger. At its size limit it drops arbitrary spans, and without memory it stores nothing.
 * Thread-safe. */
#ifndef READ_SEARCH_CACHE_H
#define READ_SEARCH_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A posting is a 32-bit term whose lowest byte is replaced by a position in the span. */
enum { SPAN_ENTRIES = 256 };
static inline uint32_t posting_of(uint32_t term, uint32_t position)
{
    return term - term % SPAN_ENTRIES + position;
}

struct span_id {
    uint64_t list, number; /* its first entry is number * SPAN_ENTRIES of that list */
    uint32_t type; /* of the records whose terms are indexed; 0: the types are indexed */
};

/* Ascending numbers, which are borrowed. */
struct postings {
    uint32_t count;
    const uint32_t *items;
};

/* Set `matches` at the position of each posting that has one of the terms. */
void postings_match(struct postings postings, struct postings terms,
                    bool matches[SPAN_ENTRIES]);

struct search_cache;
enum { SEARCH_CACHE_SIZE = 128 * 1024 * 1024 }; /* the limit in a node */

/* `size_max` is in bytes. Returns NULL without memory. */
struct search_cache *search_cache_open(size_t size_max);
/* NULL is accepted. */
void search_cache_close(struct search_cache *cache);
/* Call postings_match() for a span, and return how many of its first entries are indexed. */
uint32_t search_cache_match(struct search_cache *cache, struct span_id id,
                            struct postings terms, bool matches[SPAN_ENTRIES]);
/* Add the postings of the positions [from, to). Nothing happens unless exactly the positions
 * before `from` are indexed. */
void search_cache_extend(struct search_cache *cache, struct span_id id, uint32_t from,
                         uint32_t to, struct postings added);

#endif
