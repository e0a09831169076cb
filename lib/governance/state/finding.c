#include "governance/state/finding.h"

/* ---- authority ---- */

bool authority_covers(const struct authority *authority, const char *subject)
{
    size_t longest = 0;
    bool covered = false;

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

void value_authority(struct codec *codec, struct authority *authority)
{
    VALUE_LIST(codec, authority->scopes, authority->count);
    for (uint32_t i = 0; i < authority->count; i++) {
        value_string(codec, &authority->scopes[i].prefix);
        value_flag(codec, &authority->scopes[i].covered);
    }
}

/* ---- lists ---- */

struct finding *findings_at(const struct findings *findings, uint64_t index)
{
    for (uint32_t i = 0; i < findings->count; i++)
        if (findings->items[i].index == index) return &findings->items[i];
    return NULL;
}

enum tally_err findings_add(struct arena *arena, struct findings *findings,
                            const struct finding *finding)
{
    return ARENA_APPEND(arena, findings->items, findings->count, *finding);
}

void findings_remove(struct findings *findings, uint32_t position)
{
    findings->count--;
    memmove(&findings->items[position], &findings->items[position + 1],
            (findings->count - position) * sizeof *findings->items);
}

/* ---- encoding ---- */

enum { DETAIL_YIELDS = 0x80 };

static bool has_root(enum finding_kind kind)
{
    return kind == FINDING_FAILURE || kind == FINDING_ROLLBACK || kind == FINDING_BREACH;
}

static void code_finding(struct codec *codec, struct finding *finding)
{
    const uint64_t kind = value_number(codec, finding->kind, 1);
    const uint64_t detail =
        value_number(codec, finding->detail | (finding->yields ? DETAIL_YIELDS : 0), 1);

    value_check(codec, kind != 0 && kind <= FINDING_KIND_LAST);
    if (codec->reads) {
        finding->kind = (enum finding_kind)kind;
        finding->yields = kind == FINDING_FAILURE && (detail & DETAIL_YIELDS) != 0;
        finding->detail = (uint8_t)(finding->yields ? detail - DETAIL_YIELDS : detail);
        finding->miss = "";
    }
    VALUE_NUMBER(codec, finding->index, 8);
    value_string(codec, &finding->subject);
    value_string(codec, &finding->actor);
    if (kind == FINDING_BREACH)
        value_long_string(codec, &finding->label); /* the missed threshold */
    else
        value_string(codec, &finding->label);
    if (has_root(finding->kind)) value_hash(codec, &finding->root);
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
