/* Finds which old text each new text continues, for renamed files and for elements of lists.
 *
 * A pairing only decides what is compared with what, so a poor one makes a diff longer, but
 * hides nothing. Each text is scored against a fixed number of others, which keeps the time
 * nearly proportional to the size of all texts. */
#include <ctype.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/out_values.h"
#include "diff/diff_work.h"

enum {
    NEIGHBOURS = 64,     /* on each side, among the texts that have no equal */
    CHOICES = 4,         /* the best of them, from which a partner is chosen */
    ID_SIZE = 8,         /* hexadecimal digits and a newline */
    PLAIN_SIZE_MAX = 120 /* bytes of a list of plain values that is shown as one value */
};

struct item {
    size_t id, next;   /* equal texts share an id; the next old one with that id, plus 1 */
    uint32_t *phrases; /* a hash of each pair of consecutive words, in order of value */
    size_t phrase_count;
    bool paired;
};

struct matching {
    const json_t *texts[2];
    struct item *items[2];
    json_int_t *from;
    struct arena *arena;
};

struct candidate {
    double score;
    uint32_t distance, old, new;
};

static void pair(struct matching *matching, size_t old, size_t new)
{
    if (matching->items[0][old].paired || matching->items[1][new].paired) return;
    matching->items[0][old].paired = matching->items[1][new].paired = true;
    matching->from[new] = (json_int_t)old;
}

/* ---- equal texts ------------------------------------------------------------------------- */

/* Returns a line for each text of a side, with its id; no data without memory. */
static struct bytes number_texts(struct matching *matching, int side, json_t *ids)
{
    const size_t count = json_array_size(matching->texts[side]);
    char *lines = arena_alloc(matching->arena, count * ID_SIZE + 1);

    for (size_t i = 0; lines != NULL && i < count; i++) {
        const char *text = json_string_value(json_array_get(matching->texts[side], i));
        json_t *id = json_object_get(ids, text);

        if (id == NULL &&
            json_object_set_new_nocheck(
                ids, text, id = json_integer((json_int_t)json_object_size(ids))) != 0)
            return (struct bytes){0};
        matching->items[side][i].id = (size_t)json_integer_value(id);
        (void)snprintf(lines + i * ID_SIZE, ID_SIZE + 1, "%07x\n",
                       (unsigned)matching->items[side][i].id & 0xfffffffU);
    }
    return bytes_of(lines, count * ID_SIZE);
}

/* The line diff pairs those that keep their order, which matters if a text occurs often. */
static bool pair_equal(struct matching *matching, size_t old_count, size_t new_count)
{
    json_t *ids = json_object();
    const struct bytes from = number_texts(matching, 0, ids),
                       to = number_texts(matching, 1, ids);
    size_t *first = arena_zalloc(matching->arena, json_object_size(ids), sizeof *first);
    size_t old = 0, new = 0;

    json_decref(ids);
    if (from.data == NULL || to.data == NULL || first == NULL) return false;
    json_t *hunks = diff_lines.hunks(NULL, from, to);

    if (hunks == NULL) return false;
    JSON_EACH (hunks, hunk) {
        while ((long long)old + 1 < out_number_in(hunk, "from_line"))
            pair(matching, old++, new ++);
        JSON_EACH (json_object_get(hunk, "runs"), run) {
            for (size_t n = strlen(out_text_in(run, "text")) / ID_SIZE; n > 0; n--) {
                if (out_is(run, "op", " ")) pair(matching, old, new);
                old += !out_is(run, "op", "+");
                new += !out_is(run, "op", "-");
            }
        }
    }
    json_decref(hunks);
    while (old < old_count && new < new_count) pair(matching, old++, new ++);
    for (struct item *item = matching->items[0] + old_count; old_count > 0; old_count--) {
        if ((--item)->paired) continue;
        item->next = first[item->id];
        first[item->id] = old_count;
    }
    for (size_t i = 0; i < new_count; i++) {
        size_t *equal = &first[matching->items[1][i].id];

        if (*equal == 0 || matching->items[1][i].paired) continue;
        pair(matching, *equal - 1, i);
        *equal = matching->items[0][*equal - 1].next;
    }
    return true;
}

/* ---- similar texts ----------------------------------------------------------------------- */

static int by_value(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

/* A character of three or more bytes begins a word, because many such scripts have no spaces. */
static bool find_phrases(const json_t *text, struct arena *arena, struct item *item)
{
    const uint8_t *at = (const uint8_t *)json_string_value(text);
    uint32_t word = 0, before = 0;

    item->phrases = arena_zalloc(arena, json_string_length(text) / 2 + 1, sizeof(uint32_t));
    if (item->phrases == NULL) return false;
    do {
        const bool is_letter = *at >= 0x80 || isalnum(*at);

        if (word != 0 && (!is_letter || *at >= 0xe0)) {
            if (item->phrase_count <= json_string_length(text) / 2)
                item->phrases[item->phrase_count++] = before * 31 + word;
            before = word;
            word = 0;
        }
        if (is_letter) word = (word ^ *at) * 16777619U;
    } while (*at++ != '\0');
    qsort(item->phrases, item->phrase_count, sizeof(uint32_t), by_value);
    return true;
}

/* Returns the share of their phrases that two texts have in common, from 0 to 1. */
static double similarity(const struct item *a, const struct item *b)
{
    size_t common = 0;

    for (size_t i = 0, k = 0; i < a->phrase_count && k < b->phrase_count;) {
        const uint32_t x = a->phrases[i], y = b->phrases[k];

        common += x == y;
        i += x <= y;
        k += y <= x;
    }
    return common == 0 ? 0 : 2.0 * (double)common / (double)(a->phrase_count + b->phrase_count);
}

/* The order is total, because C libraries order ties differently. */
static int best_first(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;

    if (x->score > y->score || x->score < y->score) return x->score > y->score ? -1 : 1;
    if (x->distance != y->distance) return by_value(&x->distance, &y->distance);
    return x->new != y->new ? by_value(&x->new, &y->new) : by_value(&x->old, &y->old);
}

static bool pair_similar(struct matching *matching)
{
    uint32_t *left[2], counts[2] = {0, 0};

    for (int side = 0; side < 2; side++) {
        left[side] = arena_zalloc(matching->arena, json_array_size(matching->texts[side]),
                                  sizeof(uint32_t));
        if (left[side] == NULL) return false;
        JSON_EACH (matching->texts[side], text) {
            if (matching->items[side][text_at].paired) continue;
            if (!find_phrases(text, matching->arena, &matching->items[side][text_at]))
                return false;
            left[side][counts[side]++] = (uint32_t)text_at;
        }
    }
    const size_t count = (size_t)counts[1] * CHOICES;
    struct candidate *best = arena_zalloc(matching->arena, count, sizeof *best);

    if (best == NULL) return false;
    for (size_t i = 0; i < counts[1]; i++) {
        for (size_t k = i > NEIGHBOURS ? i - NEIGHBOURS : 0;
             k < counts[0] && k <= i + NEIGHBOURS; k++) {
            const uint32_t old = left[0][k], new = left[1][i];
            struct candidate one = {
                similarity(&matching->items[0][old], &matching->items[1][new]),
                old > new ? old - new : new - old, old, new};

            for (size_t n = i * CHOICES; one.score >= 0.5 && n < (i + 1) * CHOICES; n++) {
                const struct candidate other = best[n];

                if (best_first(&one, &other) > 0) continue;
                best[n] = one;
                one = other;
            }
        }
    }
    qsort(best, count, sizeof *best, best_first);
    for (size_t i = 0; i < count && best[i].score > 0; i++)
        pair(matching, best[i].old, best[i].new);
    return true;
}

json_int_t *diff_match(const json_t *old, const json_t *new, struct arena *arena)
{
    const size_t old_count = json_array_size(old), new_count = json_array_size(new);
    struct matching matching = {{old, new},
                                {arena_zalloc(arena, old_count, sizeof(struct item)),
                                 arena_zalloc(arena, new_count, sizeof(struct item))},
                                arena_zalloc(arena, new_count, sizeof(json_int_t)),
                                arena};

    if (matching.items[0] == NULL || matching.items[1] == NULL || matching.from == NULL)
        return NULL;
    for (size_t i = 0; i < new_count; i++) matching.from[i] = -1;
    if (old_count == 0 || new_count == 0) return matching.from;
    return pair_equal(&matching, old_count, new_count) && pair_similar(&matching)
               ? matching.from
               : NULL;
}

/* ---- lists ------------------------------------------------------------------------------- */

static json_t *texts_of(const json_t *list)
{
    json_t *texts = json_array();

    JSON_EACH (list, element) {
        char *text = json_dumps(element, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);

        (void)json_array_append_new(texts, json_string_nocheck(text));
        free(text);
    }
    return texts;
}

/* Returns the fewest new indexes without which the old ones ascend, by finding the longest
 * ascending subsequence. ends[n] is the index that ends the best one of length n, plus 1. */
static json_t *moved_of(const json_int_t *from, size_t count, struct arena *arena)
{
    size_t *ends = arena_zalloc(arena, 2 * count + 1, sizeof *ends), longest = 0;

    if (ends == NULL) return NULL;
    size_t *before = ends + count + 1;
    json_t *moved = json_array();

    for (size_t i = 0; i < count; i++) {
        size_t low = 0;

        if (from[i] < 0) continue;
        for (size_t high = longest; low < high;) {
            const size_t middle = (low + high + 1) / 2;

            if (from[ends[middle] - 1] < from[i])
                low = middle;
            else
                high = middle - 1;
        }
        before[i] = ends[low];
        ends[low + 1] = i + 1;
        longest += low == longest;
    }
    for (size_t at = ends[longest], next = 0; at > 0; at = next) {
        next = before[at - 1];
        before[at - 1] = SIZE_MAX;
    }
    for (size_t i = 0; i < count; i++)
        if (from[i] >= 0 && before[i] != SIZE_MAX)
            (void)json_array_append_new(moved, json_integer((json_int_t)i));
    return moved;
}

/* An element without a partner continues the one in its place, if that has none either. Only
 * elements of one type are paired. Returns the number that were paired before. */
static size_t pair_in_place(const json_t *old, const json_t *new, json_int_t *from, bool *taken)
{
    size_t paired = 0, place = 0;

    JSON_EACH (new, element) {
        const json_t *partner = json_array_get(old, (size_t)from[element_at]);

        if (partner == NULL || json_typeof(partner) != json_typeof(element))
            from[element_at] = -1;
        else
            taken[from[element_at]] = true;
        paired += from[element_at] >= 0;
    }
    JSON_EACH (new, element) {
        const json_t *partner = json_array_get(old, place);

        if (from[element_at] < 0 && partner != NULL && !taken[place] &&
            json_typeof(partner) == json_typeof(element)) {
            from[element_at] = (json_int_t)place;
            taken[place] = true;
        }
        if (from[element_at] >= 0) place = (size_t)from[element_at] + 1;
    }
    return paired;
}

json_t *diff_align_lists(const json_t *old, const json_t *new, bool plain)
{
    const size_t count = json_array_size(new);
    struct arena *arena = NULL;

    if ((plain && json_dumpb(old, NULL, 0, 0) <= PLAIN_SIZE_MAX) ||
        arena_open(0, &arena) != TALLY_OK)
        return NULL;
    json_t *texts[2] = {texts_of(old), texts_of(new)}, *list = NULL;
    bool *taken = arena_zalloc(arena, json_array_size(old), sizeof *taken);
    json_int_t *from = taken != NULL && json_array_size(texts[1]) == count
                           ? diff_match(texts[0], texts[1], arena)
                           : NULL;

    if (from != NULL && (pair_in_place(old, new, from, taken) > 0 || !plain))
        list = json_pack("{s:[], s:o}", "from", "moved", moved_of(from, count, arena));
    for (size_t i = 0; list != NULL && i < count; i++)
        (void)json_array_append_new(json_object_get(list, "from"), json_integer(from[i]));
    json_decref(texts[0]);
    json_decref(texts[1]);
    arena_close(arena);
    return list;
}
