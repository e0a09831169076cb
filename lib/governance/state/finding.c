#include "governance/state/finding.h"

#include <stdlib.h>

#include "base/scoped.h"
#include "base/text/text.h"
#include "base/work.h"

/* ---- sets of records ---- */

/* The position at which the index is, or would be inserted. */
static uint32_t position_of(const struct indexes *indexes, uint64_t index)
{
    uint32_t low = 0, high = indexes->count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;

        if (indexes->items[middle] < index)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool indexes_have(const struct indexes *indexes, uint64_t index)
{
    const uint32_t at = position_of(indexes, index);

    return at < indexes->count && indexes->items[at] == index;
}

enum tally_err indexes_add(struct arena *arena, struct indexes *indexes, uint64_t index)
{
    const uint32_t at = position_of(indexes, index), later = indexes->count - at;

    if (later > 0 && indexes->items[at] == index) return TALLY_OK;
    const enum tally_err err = ARENA_APPEND(arena, indexes->items, indexes->count, index);

    if (err != TALLY_OK) return err;
    memmove(&indexes->items[at + 1], &indexes->items[at], later * sizeof index);
    indexes->items[at] = index;
    return TALLY_OK;
}

void indexes_remove(struct indexes *indexes, uint64_t index)
{
    const uint32_t at = position_of(indexes, index);

    if (at == indexes->count || indexes->items[at] != index) return;
    indexes->count--;
    memmove(&indexes->items[at], &indexes->items[at + 1], (indexes->count - at) * sizeof index);
}

void value_indexes(struct codec *codec, struct indexes *indexes)
{
    VALUE_LIST(codec, indexes->items, indexes->count);
    for (uint32_t i = 0; i < indexes->count; i++) {
        VALUE_NUMBER(codec, indexes->items[i], 8);
        value_check(codec, i == 0 || indexes->items[i - 1] < indexes->items[i]);
    }
}

void value_grounds(struct codec *codec, struct grounds *grounds)
{
    VALUE_LIST(codec, grounds->items, grounds->count);
    for (uint32_t i = 0; i < grounds->count; i++) {
        VALUE_NUMBER(codec, grounds->items[i].line, 4);
        VALUE_NUMBER(codec, grounds->items[i].index, 8);
    }
}

/* ---- authority ---- */

bool authority_covers(const struct authority *authority, const char *subject)
{
    size_t longest = 0;
    bool covered = false;

    work_compare(authority->count);
    for (uint32_t i = 0; i < authority->count; i++) {
        const struct authority_scope *scope = &authority->scopes[i];
        const size_t size = strlen(scope->prefix);

        if (size < longest || strncmp(subject, scope->prefix, size) != 0) continue;
        if (size > 0 && subject[size] != '\0' && subject[size] != '/') continue;
        longest = size;
        covered = scope->covered;
    }
    return covered;
}

/* Coverage changes only at the prefixes of the two. */
bool authority_includes(const struct authority *wider, const struct authority *narrower)
{
    for (uint32_t i = 0; i < wider->count + narrower->count; i++) {
        const char *prefix = i < wider->count ? wider->scopes[i].prefix
                                              : narrower->scopes[i - wider->count].prefix;

        if (authority_covers(narrower, prefix) && !authority_covers(wider, prefix))
            return false;
    }
    return true;
}

enum tally_err authority_widen(struct arena *arena, struct authority *to,
                               const struct authority *other)
{
    struct authority both = {.count = 0};

    if (authority_includes(to, other)) return TALLY_OK;
    for (uint32_t i = 0; i < to->count + other->count; i++) {
        const char *prefix =
            (i < to->count ? to->scopes[i] : other->scopes[i - to->count]).prefix;
        const struct authority_scope scope = {prefix, authority_covers(to, prefix) ||
                                                          authority_covers(other, prefix)};
        bool is_listed = false;

        for (uint32_t k = 0; k < both.count; k++)
            is_listed |= strcmp(both.scopes[k].prefix, prefix) == 0;
        if (!is_listed) TRY(ARENA_APPEND(arena, both.scopes, both.count, scope));
    }
    *to = both;
    return TALLY_OK;
}

void value_authority(struct codec *codec, struct authority *authority)
{
    VALUE_LIST(codec, authority->scopes, authority->count);
    for (uint32_t i = 0; i < authority->count; i++) {
        value_string(codec, &authority->scopes[i].prefix);
        value_flag(codec, &authority->scopes[i].covered);
    }
}

/* ---- kinds ---- */

bool finding_stops_data_set(const struct finding *finding)
{
    return (finding->kind == FINDING_WITHDRAWAL || finding->kind == FINDING_QUARANTINE) &&
           text_begins(finding->subject, "dataset/");
}

bool finding_is_summarised(const struct finding *finding)
{
    if (text_begins(finding->subject, "dataset/")) return finding_stops_data_set(finding);
    return finding->kind <= FINDING_FAILURE || finding->kind == FINDING_ASSESSMENT ||
           finding_is_rollback(finding);
}

/* ---- lists ---- */

struct finding *findings_at(const struct findings *findings, uint64_t index)
{
    work_compare(findings->count);
    for (uint32_t i = 0; i < findings->count; i++)
        if (findings->items[i].index == index) return &findings->items[i];
    return NULL;
}

enum tally_err findings_add(struct arena *arena, struct findings *findings,
                            const struct finding *finding)
{
    return ARENA_APPEND(arena, findings->items, findings->count, *finding);
}

static int compare_findings(const void *a, const void *b)
{
    const uint64_t left = ((const struct finding *)a)->index,
                   right = ((const struct finding *)b)->index;

    return (left > right) - (left < right);
}

enum tally_err findings_merge(struct arena *arena, struct findings *findings,
                              struct findings others)
{
    const uint32_t count = findings->count + others.count;

    if (others.count == 0) return TALLY_OK;
    struct finding *all = arena_list(arena, count, sizeof *all);

    if (all == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++)
        all[i] = i < others.count ? others.items[i] : findings->items[i - others.count];
    qsort(all, count, sizeof *all, compare_findings);
    *findings = (struct findings){count, all};
    return TALLY_OK;
}

void findings_remove(struct findings *findings, uint32_t position)
{
    findings->count--;
    memmove(&findings->items[position], &findings->items[position + 1],
            (findings->count - position) * sizeof *findings->items);
}

/* ---- encoding ---- */

/* In the detail of a failure it means `yields`, and in others `first_index`. */
enum { DETAIL_FLAG = 0x80 };

static bool has_root(const struct finding *finding)
{
    return finding->kind == FINDING_FAILURE || finding->kind == FINDING_BREACH ||
           finding_is_rollback(finding);
}

static void code_finding(struct codec *codec, struct finding *finding)
{
    const uint64_t kind = value_number(codec, finding->kind, 1);
    const bool has_flag = finding->yields || finding->first_index != 0;
    const uint64_t detail =
        value_number(codec, finding->detail | (has_flag ? DETAIL_FLAG : 0), 1);

    value_check(codec, kind != 0 && kind <= FINDING_KIND_LAST);
    if (codec->reads) finding->kind = (enum finding_kind)kind;
    const bool replaces = finding_is_replaceable(finding) && (detail & DETAIL_FLAG) != 0;

    if (codec->reads) {
        finding->yields = kind == FINDING_FAILURE && (detail & DETAIL_FLAG) != 0;
        finding->detail =
            (uint8_t)(finding->yields || replaces ? detail - DETAIL_FLAG : detail);
        finding->miss = "";
    }
    VALUE_NUMBER(codec, finding->index, 8);
    if (replaces) VALUE_NUMBER(codec, finding->first_index, 8);
    value_string(codec, &finding->subject);
    value_string(codec, &finding->actor);
    if (kind == FINDING_BREACH)
        value_long_string(codec, &finding->label); /* the missed threshold */
    else
        value_string(codec, &finding->label);
    if (has_root(finding)) value_hash(codec, &finding->root);
    if (kind == FINDING_STOPPING_ROLLBACK) value_hash(codec, &finding->restored);
    if (kind == FINDING_FAILURE) value_hash(codec, &finding->test_digest);
    if (kind == FINDING_FAILURE) value_long_string(codec, &finding->miss);
    if (kind == FINDING_WITHDRAWAL) {
        VALUE_NUMBER(codec, finding->effective_ms, 8);
        VALUE_NUMBER(codec, finding->grace_ms, 8);
    }
    value_authority(codec, &finding->authority);
    VALUE_LIST(codec, finding->endings, finding->endings_count);
    for (uint32_t i = 0; i < finding->endings_count; i++) {
        struct ending *ending = &finding->endings[i];

        VALUE_NUMBER(codec, ending->extent, 1);
        value_check(codec, ending->extent <= ENDING_IN_SCOPE);
        VALUE_NUMBER(codec, ending->index, 8);
        value_string(codec, &ending->version);
        if (ending->extent == ENDING_IN_SCOPE) value_authority(codec, &ending->authority);
    }
}

void value_findings(struct codec *codec, struct findings *findings)
{
    VALUE_LIST(codec, findings->items, findings->count);
    for (uint32_t i = 0; i < findings->count; i++) code_finding(codec, &findings->items[i]);
}

/* ---- the artifacts of rollbacks --------------------------------------------------------- */

static void code_root(struct codec *codec, void *value)
{
    value_hash(codec, value);
}

enum tally_err rolled_back_get(const struct entries *entries, uint64_t index,
                               struct tally_hash *ret_root)
{
    *ret_root = (struct tally_hash){};
    return value_get(entries, KEY_OF_NUMBER('H', "r", index, 8), "artifact of a rollback",
                     code_root, ret_root);
}

enum tally_err rolled_back_put(const struct entries *entries, uint64_t index,
                               const struct tally_hash *root)
{
    return value_put(entries, KEY_OF_NUMBER('H', "r", index, 8), code_root, root);
}

/* ---- the periods of breaches ------------------------------------------------------------ */

static void code_period(struct codec *codec, void *value)
{
    struct period *period = value;

    VALUE_NUMBER(codec, period->start_ms, 8);
    VALUE_NUMBER(codec, period->end_ms, 8);
}

enum tally_err period_get(const struct entries *entries, uint64_t index,
                          struct period *ret_period)
{
    static const char what[] = "period of a breach";

    *ret_period = (struct period){0, 0};
    const enum tally_err err =
        value_get(entries, KEY_OF_NUMBER('H', "b", index, 8), what, code_period, ret_period);

    if (err != TALLY_OK || ret_period->end_ms != 0) return err;
    return value_get(entries, KEY_OF_TEXT('H', "u"), what, code_period, ret_period);
}

enum tally_err period_put(const struct entries *entries, uint64_t index, struct period period)
{
    return value_put(entries, KEY_OF_NUMBER('H', "b", index, 8), code_period, &period);
}

enum tally_err period_upgrade(const struct entries *entries, uint64_t time_ms)
{
    return value_put(entries, KEY_OF_TEXT('H', "u"), code_period, &(struct period){0, time_ms});
}
