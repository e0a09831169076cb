#include "client/workflow/metric_names.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/text/text.h"

enum { NAME_SIZE = LIMIT_METRIC_NAME_SIZE + 1, TYPO_SIZE_MIN = 5 };

/* ---- similar names ----------------------------------------------------------------------- */

/* Reduces "PSI score (30 days)" to "psi": the letters and digits in lower case, without a
 * remark in parentheses and without later words that add no meaning. */
static void reduce(const char *name, char to[NAME_SIZE])
{
    size_t size = 0;

    for (const char *at = name; *at != '\0' && (*at != '(' || size == 0);) {
        size_t word = 0;

        while (isalnum((unsigned char)at[word])) word++;
        if (size == 0 || !text_word_in("score value index metric pct percent", at, word))
            for (size_t i = 0; i < word && size < NAME_SIZE - 1; i++)
                to[size++] = (char)tolower((unsigned char)at[i]);
        at += word > 0 ? word : 1;
    }
    to[size] = '\0';
}

/* One letter is added, two are swapped, or a vowel replaces another. Other differences of one
 * character usually mean another metric, as in top1 and top5, or eval_tpr and eval_fpr. */
static bool is_typo(const char *longer, const char *shorter)
{
    if (strlen(shorter) < TYPO_SIZE_MIN) return false;
    for (; *shorter != '\0' && *longer == *shorter; shorter++) longer++;
    if (!isalpha((unsigned char)*longer)) return false;
    if (strcmp(longer + 1, shorter) == 0) return true;
    if (!isalpha((unsigned char)*shorter)) return false;
    if (longer[0] == shorter[1] && longer[1] == shorter[0])
        return strcmp(longer + 2, shorter + 2) == 0;
    return strchr("aeiouy", *longer) != NULL && strchr("aeiouy", *shorter) != NULL &&
           strcmp(longer + 1, shorter + 1) == 0;
}

static bool is_similar(const char *first, const char *second)
{
    char a[NAME_SIZE], b[NAME_SIZE];

    reduce(first, a);
    reduce(second, b);
    return a[0] != '\0' && (strcmp(a, b) == 0 || is_typo(a, b) || is_typo(b, a));
}

/* ---- the list ---------------------------------------------------------------------------- */

/* As in group_values_means(), "ACC" can be "acc,none". */
static bool equals_in_any_case(const char *wanted, const char *name)
{
    return strncasecmp(name, wanted, strlen(wanted)) == 0 &&
           (name[strlen(wanted)] == '\0' || strcmp(name + strlen(wanted), ",none") == 0);
}

static const char *metric_of(const char *wanted, char to[NAME_SIZE])
{
    (void)snprintf(to, NAME_SIZE, "%.*s", (int)group_values_metric_size(wanted), wanted);
    return to;
}

/* Returns whether the policy has a use for a metric under the name that it has. */
static bool is_wanted(struct wanted_names wanted, const char *name)
{
    char metric[NAME_SIZE];

    for (uint32_t i = 0; i < wanted.count; i++)
        if (group_values_means(wanted.items[i], name) ||
            group_values_means(metric_of(wanted.items[i], metric), name))
            return true;
    return false;
}

/* Returns whether the policy also has the name in another case. */
static bool has_rival(struct wanted_names wanted, const char *name)
{
    char metric[NAME_SIZE];

    for (uint32_t i = 0; i < wanted.count; i++) {
        const char *other = strlen(wanted.items[i]) == strlen(name)
                                ? wanted.items[i]
                                : metric_of(wanted.items[i], metric);

        if (strcasecmp(other, name) == 0 && strcmp(other, name) != 0) return true;
    }
    return false;
}

/* Returns whether the list has the metric `name`, which may require a change of case. */
static bool respell(struct wanted_names wanted, const char *name, struct group_values *values)
{
    const char *found = NULL;
    bool is_ambiguous = has_rival(wanted, name);

    for (uint32_t i = 0; i < values->count; i++) {
        const char *other = values->items[i].metric.name;

        if (group_values_means(name, other)) return true;
        if (!equals_in_any_case(name, other)) continue;
        is_ambiguous |= found != NULL && strcmp(found, other) != 0;
        found = other;
    }
    char *spelled = found == NULL || is_ambiguous ? NULL : arena_strdup(values->arena, found);

    if (spelled == NULL) return false;
    for (size_t i = 0; name[i] != '\0'; i++) spelled[i] = name[i];
    context_note(values->context, "%s: '%s' is read as '%s', as the policy spells it",
                 values->path, found, spelled);
    for (uint32_t i = 0; i < values->count; i++)
        if (strcmp(values->items[i].metric.name, found) == 0)
            values->items[i].metric.name = spelled;
    return true;
}

static const char *find_similar(struct wanted_names wanted, const char *name,
                                const struct group_values *values)
{
    const char *previous = "";

    for (uint32_t i = 0; i < values->count; i++) {
        const char *other = values->items[i].metric.name;

        if (strcmp(other, previous) != 0 &&
            (equals_in_any_case(name, other) || is_similar(name, other)) &&
            !is_wanted(wanted, other))
            return other;
        previous = other;
    }
    return NULL;
}

struct near_name metric_names_respell(struct wanted_names wanted, struct group_values *values)
{
    struct near_name near = {0};
    char metric[NAME_SIZE];

    /* A name that is respelled for one limit is no near miss of another. */
    for (int pass = 0; pass < 2; pass++)
        for (uint32_t i = 0; near.found == NULL && i < wanted.count; i++) {
            const char *name = wanted.items[i];

            if (respell(wanted, name, values) ||
                respell(wanted, metric_of(name, metric), values) || pass == 0)
                continue;
            const char *found = find_similar(wanted, name, values);

            if (found == NULL) found = find_similar(wanted, metric, values);
            if (found != NULL) near = (struct near_name){name, found};
        }
    return near;
}

enum tally_err metric_names_refuse(const struct group_values *values, struct near_name near)
{
    return context_failf(values->context, TALLY_E_INVALID,
                         "%s has the metric '%s', but the policy limits '%s'; use the policy's "
                         "spelling for exactly one metric, or leave '%s' out if it is another",
                         values->path, near.found, near.wanted, near.found);
}
