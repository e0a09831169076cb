#include "auditor/report/needs.h"

#include <stdlib.h>

#include "program/allocated.h"

bool needs_type_listed(const enum event_type *types, enum event_type type)
{
    for (size_t i = 0; types != NULL && types[i] != 0; i++)
        if (types[i] == type) return true;
    return false;
}

void needs_open(struct mirror_reader *reader, uint64_t size, struct tally_diag *diag,
                struct needs *ret_needs)
{
    *ret_needs = (struct needs){.reader = reader, .size = size, .to = size, .diag = diag};
    ret_needs->bits = calloc((size_t)(size / 8) + 1, 1);
    if (ret_needs->bits == NULL) ret_needs->err = TALLY_E_NO_MEMORY;
}

void needs_close(struct needs *needs)
{
    free(needs->bits);
}

bool needs_ok(struct needs *needs, enum tally_err err)
{
    if (needs->err == TALLY_OK) needs->err = err;
    return needs->err == TALLY_OK;
}

bool needs_has(const struct needs *needs, uint64_t index)
{
    return (needs->bits[index / 8] >> index % 8 & 1) != 0;
}

void needs_range(struct needs *needs, uint64_t from, uint64_t to)
{
    for (uint64_t i = from; i < to && i < needs->size && needs->err == TALLY_OK; i++)
        needs->bits[i / 8] |= (uint8_t)(1U << i % 8);
}

struct mirror_matches needs_find(struct needs *needs, struct mirror_query query,
                                 struct arena *arena)
{
    struct mirror_matches matches = {.count = 0};

    if (query.to == 0) query.to = needs->size;
    if (needs->err != TALLY_OK ||
        !needs_ok(needs, mirror_find(needs->reader, &query, arena, &matches, needs->diag)))
        matches.count = 0;
    return matches;
}

void needs_record(struct needs *needs, uint64_t index, needs_visit *visit, void *context)
{
    needs_range(needs, index, index + 1);
    if (visit != NULL) needs_walk(needs, index, index + 1, visit, context);
}

static bool is_skipped(const struct needs *needs, const struct mirror_match *match)
{
    return match->allowed && (match->index < needs->from || match->index >= needs->to) &&
           needs_type_listed(needs->interval_types, match->type);
}

void needs_each(struct needs *needs, struct mirror_query query, needs_visit *visit,
                void *context)
{
    struct arena *arena = arena_or_stop();
    const struct mirror_matches matches = needs_find(needs, query, arena);

    for (size_t i = 0; i < matches.count; i++)
        if (!is_skipped(needs, &matches.items[i]))
            needs_record(needs, matches.items[i].index, visit, context);
    arena_close(arena);
}

void needs_query(struct needs *needs, struct mirror_query query)
{
    needs_each(needs, query, NULL, NULL);
}

void needs_types(struct needs *needs, const enum event_type *types, uint64_t to)
{
    for (size_t i = 0; types[i] != 0 && to > 0; i++)
        needs_query(needs, (struct mirror_query){MIRROR_TYPE, .type = types[i], .allowed = true,
                                                 .to = to});
}

void needs_event(struct needs *needs, const struct tally_hash *hash, needs_visit *visit,
                 void *context)
{
    struct tally_diag diag = {""};
    uint64_t index = 0;

    if (needs->err != TALLY_OK) return;
    const enum tally_err err = mirror_find_event(needs->reader, hash, &index, &diag);

    if (err == TALLY_E_NOT_FOUND) return;
    if (needs_ok(needs, err))
        needs_record(needs, index, visit, context);
    else
        *needs->diag = diag;
}

void needs_walk(struct needs *needs, uint64_t from, uint64_t to, needs_visit *visit,
                void *context)
{
    struct arena *arena = arena_or_stop();

    for (uint64_t i = from; i < to && i < needs->size && needs->err == TALLY_OK; i++) {
        struct replay_item item;

        if (!needs_has(needs, i)) continue;
        if (needs_ok(needs, mirror_record(needs->reader, i, arena, &item, needs->diag)))
            visit(context, &item);
        arena_reset(arena);
    }
    arena_close(arena);
}
