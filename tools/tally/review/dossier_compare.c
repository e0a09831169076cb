/* Compares the dossiers of two versions. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "output/out.h"
#include "review/dossier_work.h"

/* Formats a value as a string that the caller must free(). Returns NULL if memory runs out. */
static char *text_of(const json_t *value)
{
    char number[DOSSIER_DECIMAL_SIZE];

    if (value == NULL) return strdup("none");
    if (json_is_object(value)) { /* the only objects of a configuration are decimals */
        dossier_decimal(value, number);
        return strdup(number);
    }
    return json_is_string(value) ? strdup(json_string_value(value))
                                 : json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
}

static void add_change(json_t *changes, const char *what, const json_t *before,
                       const json_t *after)
{
    char *old = NULL, *new = NULL;

    if (before == after || (before != NULL && after != NULL && json_equal(before, after)))
        return;
    old = text_of(before);
    new = text_of(after);
    if (old != NULL && new != NULL)
        (void)json_array_append_new(changes, json_sprintf("%s: %s -> %s", what, old, new));
    free(old);
    free(new);
}

/* ---- configuration ------------------------------------------------------------------- */

/* Compares the members of both configurations, except digests and hints, which do not help a
 * reader. */
static void compare_config(json_t *changes, const json_t *before, const json_t *after)
{
    json_t *all = json_object();
    const char *key = NULL;
    json_t *value = NULL;

    (void)json_object_update(all, (json_t *)before);
    (void)json_object_update(all, (json_t *)after);
    json_object_foreach(all, key, value)
    {
        if (strcmp(key, "raw_digest") == 0 || strncmp(key, "base_", 5) == 0) continue;
        add_change(changes, key, json_object_get(before, key), json_object_get(after, key));
    }
    json_decref(all);
}

/* ---- inputs -------------------------------------------------------------------------- */

json_t *dossier_input_change(const json_t *input)
{
    const char *subject = out_text_in(input, "subject"), *change = out_text_in(input, "change");
    const char *kind = out_text_in(input, "kind");
    const char *verb = strcmp(kind, "data") == 0   ? "trained on"
                       : strcmp(kind, "base") == 0 ? "built on"
                                                   : "made from";

    if (strcmp(change, "added") == 0) return json_sprintf("%s %s", verb, subject);
    if (strcmp(change, "removed") == 0) return json_sprintf("no longer %s %s", verb, subject);
    if (strcmp(change, "unknown") != 0) return NULL;
    return json_sprintf("does not name %s, but may still depend on it: %s", subject,
                        out_text_in(input, "reason"));
}

/* The versions' own bases are left out, because a line of their own compares them. */
static void add_inputs(json_t *changes, const json_t *items, const json_t *base,
                       const json_t *old_base)
{
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *input = json_array_get(items, i),
                     *name = json_object_get(input, "subject");

        if (!json_equal(name, base) && !json_equal(name, old_base))
            (void)json_array_append_new(changes, dossier_input_change(input));
    }
}

/* ---- results ------------------------------------------------------------------------- */

static bool same_member(const json_t *a, const json_t *b, const char *key)
{
    const char *left = json_string_value(json_object_get(a, key));
    const char *right = json_string_value(json_object_get(b, key));

    return strcmp(left == NULL ? "" : left, right == NULL ? "" : right) == 0;
}

/* A missed threshold overrules the verdict that was recorded. */
static const json_t *verdict_of(const json_t *result)
{
    const json_t *outcome = json_object_get(result, "outcome");

    return json_is_string(outcome) && strcmp(json_string_value(outcome), "failed") == 0
               ? outcome
               : json_object_get(result, "result");
}

static void compare_result(json_t *changes, const json_t *before, const json_t *after)
{
    const char *suite = json_string_value(json_object_get(after, "suite"));
    const char *kind = json_string_value(json_object_get(after, "kind"));
    json_t *metrics = json_object_get(after, "metrics"), *value = NULL;
    const char *name = NULL;
    char what[256];

    (void)snprintf(what, sizeof what, "%s%s%s", kind, suite == NULL ? "" : " ",
                   suite == NULL ? "" : suite);
    add_change(changes, what, verdict_of(before), verdict_of(after));
    if (!same_member(before, after, "suite_digest")) {
        (void)json_array_append_new(
            changes, json_sprintf("%s: the tests differ, so no metric is compared", what));
        return;
    }
    json_object_foreach(metrics, name, value)
    {
        const json_t *old = json_object_get(json_object_get(before, "metrics"), name);

        (void)snprintf(what, sizeof what, "%s of %s", name, suite == NULL ? kind : suite);
        if (old != NULL) add_change(changes, what, old, value);
    }
}

/* Compares the results that both versions have. Whether a missing result matters is left to the
 * policy. */
static void compare_results(json_t *changes, const json_t *before, const json_t *after)
{
    const json_t *old = NULL, *new = NULL;
    size_t i = 0, k = 0;

    json_array_foreach(after, i, new)
    {
        json_array_foreach(before, k, old)
        {
            if (same_member(old, new, "kind") && same_member(old, new, "suite"))
                compare_result(changes, old, new);
        }
    }
}

struct json_t *dossier_compare(const struct json_t *dossier, const struct json_t *other,
                               const struct json_t *inputs)
{
    const json_t *base = json_object_get(json_object_get(dossier, "base"), "subject"),
                 *old_base = json_object_get(json_object_get(other, "base"), "subject");
    json_t *changes = json_array();

    add_change(changes, "base", old_base, base);
    add_inputs(changes, json_object_get(inputs, "items"), base, old_base);
    compare_config(changes, json_object_get(other, "config"),
                   json_object_get(dossier, "config"));
    compare_results(changes, json_object_get(other, "results"),
                    json_object_get(dossier, "results"));
    return changes;
}
