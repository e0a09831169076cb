#include "ledger/read/search.h"

#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "formats/event/event_terms.h"
#include "ledger/read/record_list.h"

enum {
    /* The work for one page, so that other reads do not wait long. */
    SPANS_MAX = 1024,               /* look-ups in the cache */
    INDEXED_MAX = 4 * SPAN_ENTRIES, /* entries whose terms are indexed */
    SCRATCH_SIZE = 4 * 1024 * 1024, /* beyond this, the records that were read are discarded */
};

struct search {
    struct record_list list;
    struct search_cache *cache;
    struct event_terms types; /* as term_of_type(), ascending; empty: any */
    struct event_terms terms; /* ascending; empty: any */
    bool newest_first;
    bool may_pause; /* a client that sends no filter may take a short page for the last */
    uint32_t spans; /* that were looked up */
    uint32_t limit;
    struct ledger_found *found;
    struct arena *arena;    /* of `types` and `terms` */
    struct arena *postings; /* of the span that is being indexed */
    struct arena *scratch;  /* of `leaf`, which caches its block */
    struct ledger_leaf leaf;
};

/* A posting keeps all bits of this term, so types never match falsely. */
static uint32_t term_of_type(uint32_t type)
{
    return (uint32_t)min_u64(type, UINT16_MAX + 1) * SPAN_ENTRIES;
}

static struct postings view_of(const struct event_terms *terms)
{
    return (struct postings){terms->count, terms->items};
}

static void sort_terms(struct event_terms *terms)
{
    if (terms->count > 1)
        qsort(terms->items, terms->count, sizeof *terms->items, event_terms_compare);
}

/* ---- one span ---- */

static enum tally_err add_record(struct search *search, uint64_t index,
                                 struct event_terms *terms)
{
    struct tally_diag *diag = search->list.diag;
    struct record record;
    struct event event;

    if (arena_used(search->scratch) > SCRATCH_SIZE) {
        arena_reset(search->scratch);
        search->leaf = (struct ledger_leaf){.block = 0};
    }
    enum tally_err err =
        ledger_read_next_leaf(search->list.store, index, search->scratch, &search->leaf, diag);

    if (err == TALLY_OK)
        err = record_decode(search->leaf.record, search->scratch, &record, diag);
    if (err != TALLY_OK || record.kind != RECORD_EVENT) return err;
    err = record_event(&record, search->scratch, &event, diag);
    if (err == TALLY_OK) event_terms_of(&event, search->postings, terms);
    return err;
}

/* Marks the entries with one of the terms, and indexes those that the cache lacks. */
static enum tally_err match_terms(struct search *search, struct span_id id,
                                  struct postings terms, bool matches[SPAN_ENTRIES])
{
    const uint64_t first = id.number * SPAN_ENTRIES;
    const uint32_t count =
        (uint32_t)min_u64(search->list.subject_state.count - first, SPAN_ENTRIES);
    const uint32_t indexed = search_cache_match(search->cache, id, terms, matches);
    struct event_terms added = {0};

    search->spans++;
    if (indexed >= count) return TALLY_OK;
    arena_reset(search->postings);
    for (uint32_t position = indexed; position < count; position++) {
        const uint32_t before = added.count;
        struct list_entry entry;
        enum tally_err err = record_list_at(&search->list, first + position, &entry);

        if (err == TALLY_OK && id.type == 0)
            event_terms_add(&added, search->postings, term_of_type(entry.type));
        else if (err == TALLY_OK && id.type == entry.type)
            err = add_record(search, entry.index, &added);
        if (err != TALLY_OK) return err;
        for (uint32_t i = before; i < added.count; i++)
            added.items[i] = posting_of(added.items[i], position);
    }
    if (added.out_of_memory) return TALLY_E_NO_MEMORY;
    sort_terms(&added);
    postings_match(view_of(&added), terms, matches);
    search_cache_extend(search->cache, id, indexed, count, view_of(&added));
    search->found->indexed += count - indexed;
    return TALLY_OK;
}

static enum tally_err match_span(struct search *search, uint64_t number,
                                 bool matches[SPAN_ENTRIES])
{
    struct span_id id = {.list = search->list.subject_state.list, .number = number};
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < SPAN_ENTRIES; i++) matches[i] = search->types.count == 0;
    if (search->types.count == 0) return TALLY_OK;
    if (search->terms.count == 0)
        return match_terms(search, id, view_of(&search->types), matches);
    for (uint32_t i = 0; i < search->types.count && err == TALLY_OK; i++) {
        id.type = search->types.items[i] / SPAN_ENTRIES;
        if (event_type_info(id.type) != NULL)
            err = match_terms(search, id, view_of(&search->terms), matches);
    }
    return err;
}

/* ---- one page ---- */

static bool must_pause(const struct search *search)
{
    return search->may_pause &&
           (search->spans >= SPANS_MAX ||
            (search->terms.count > 0 && search->found->indexed >= INDEXED_MAX));
}

/* Takes the matches among the positions [low, high). It changes `next` if the page ends
 * before all of them were examined. */
static enum tally_err collect(struct search *search, uint64_t low, uint64_t high)
{
    struct ledger_found *found = search->found;
    const uint32_t last = search->newest_first ? 0 : SPAN_ENTRIES - 1;
    bool matches[SPAN_ENTRIES], begins_span = true;

    while (low < high) {
        const uint64_t position = search->newest_first ? --high : low++;
        struct list_entry entry;
        enum tally_err err =
            begins_span ? match_span(search, position / SPAN_ENTRIES, matches) : TALLY_OK;

        if (err != TALLY_OK) return err;
        begins_span = position % SPAN_ENTRIES == last;
        const bool pauses = begins_span && must_pause(search);

        if (!matches[position % SPAN_ENTRIES] && !pauses) continue;
        err = record_list_at(&search->list, position, &entry);
        if (err != TALLY_OK) return err;
        if (matches[position % SPAN_ENTRIES]) found->indexes[found->count++] = entry.index;
        if (pauses || found->count == search->limit) {
            found->next = search->newest_first ? entry.index : entry.index + 1;
            break;
        }
    }
    return TALLY_OK;
}

static enum tally_err read_filter(struct search *search, uint32_t type,
                                  const struct log_filter *filter)
{
    struct bytes_reader types = bytes_reader(filter->types.data, filter->types.size),
                        terms = bytes_reader(filter->terms.data, filter->terms.size);

    if (type != 0) event_terms_add(&search->types, search->arena, term_of_type(type));
    for (size_t i = 0; i < filter->types.size / sizeof(uint32_t); i++)
        event_terms_add(&search->types, search->arena, term_of_type(bytes_get_u32(&types)));
    for (size_t i = 0; i < filter->terms.size / sizeof(uint32_t); i++)
        event_terms_add(&search->terms, search->arena, bytes_get_u32(&terms));
    sort_terms(&search->types);
    sort_terms(&search->terms);
    return search->types.out_of_memory || search->terms.out_of_memory ? TALLY_E_NO_MEMORY
                                                                      : TALLY_OK;
}

static enum tally_err search_list(struct search *search, const struct tally_log_query *query,
                                  const struct log_filter *filter, uint64_t to)
{
    uint64_t low = 0, high = 0;
    enum tally_err err = arena_open(0, &search->arena);

    if (err == TALLY_OK) err = arena_open(0, &search->postings);
    if (err == TALLY_OK) err = arena_open(0, &search->scratch);
    if (err == TALLY_OK) err = read_filter(search, query->type, filter);
    if (err == TALLY_OK && query->from > 0)
        err = record_list_find(&search->list, query->from, &low);
    if (err == TALLY_OK) err = record_list_find(&search->list, to, &high);
    if (err == TALLY_OK) err = collect(search, low, high);
    arena_close(search->scratch);
    arena_close(search->postings);
    arena_close(search->arena);
    return err;
}

/* The list of a whole kind of subjects, such as "model", can have most records of the ledger.
 * It is cheaper to skip through it along the list of the type than to index it. */
static bool needs_search(const struct tally_log_query *query, const struct log_filter *filter)
{
    return log_filter_is_set(filter) ||
           (query->type != 0 && strchr(query->subject, '/') != NULL);
}

enum tally_err ledger_search(struct store *store, struct search_cache *cache,
                             const struct tally_log_query *query,
                             const struct log_filter *filter, struct ledger_found *found,
                             struct tally_diag *diag)
{
    struct search search = {.cache = cache,
                            .newest_first = filter->newest_first,
                            .may_pause = log_filter_is_set(filter),
                            .limit = query->limit,
                            .found = found};
    uint64_t to = query->to == 0 ? UINT64_MAX : query->to, size = 0;

    *found = (struct ledger_found){.indexes = found->indexes, .next = query->from};
    if (!needs_search(query, filter))
        return ledger_read_list(store, query->subject, query->type, query->from, to,
                                query->limit, found->indexes, &found->count, &found->next,
                                diag);
    enum tally_err err = ledger_read_size(store, &size, diag);

    to = min_u64(to, size);
    if (err != TALLY_OK || query->from >= to || query->limit == 0) return err;
    if (query->subject[0] == '\0' && query->type == 0) { /* all records, newest first */
        while (to > query->from && found->count < query->limit)
            found->indexes[found->count++] = --to;
        found->next = to;
        return TALLY_OK;
    }
    if (!filter->newest_first) found->next = to;
    if (strlen(query->subject) > LIMIT_SUBJECT_SIZE || query->type > UINT16_MAX)
        return TALLY_OK;
    err = record_list_open(store, query->subject, query->type, &search.list, diag);
    return err == TALLY_OK ? search_list(&search, query, filter, to) : err;
}
