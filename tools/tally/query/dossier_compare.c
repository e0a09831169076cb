/* Compares the dossiers of two versions. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "query/dossier.h"

/* Formats a value as a string that the caller must free(). Returns NULL if memory runs out. */
static char *text_of(const json_t *value)
{
    if (value == NULL) return strdup("none");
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

/* ---- data ---------------------------------------------------------------------------- */

static const char *subject_of(const json_t *input)
{
    return json_string_value(json_object_get(input, "subject"));
}

bool dossier_has_input(const json_t *list, const char *subject)
{
    const json_t *input = NULL;
    size_t i = 0;

    json_array_foreach(list, i, input)
    {
        if (strcmp(subject_of(input), subject) == 0) return true;
    }
    return false;
}

/* Adds the inputs of `list` that the other list lacks. */
static void add_inputs(json_t *changes, const char *what, const json_t *list,
                       const json_t *other)
{
    const json_t *input = NULL;
    size_t i = 0;

    json_array_foreach(list, i, input)
    {
        if (!dossier_has_input(other, subject_of(input)))
            (void)json_array_append_new(changes,
                                        json_sprintf("%s %s", what, subject_of(input)));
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

struct json_t *dossier_compare(const struct json_t *dossier, const struct json_t *other)
{
    const json_t *data = json_object_get(dossier, "data"),
                 *old_data = json_object_get(other, "data");
    json_t *changes = json_array();

    if (same_member(dossier, other, "manifest_root"))
        (void)json_array_append_new(changes,
                                    json_string("none: both versions have the same artifact"));
    add_change(changes, "base", json_object_get(json_object_get(other, "base"), "subject"),
               json_object_get(json_object_get(dossier, "base"), "subject"));
    add_inputs(changes, "trained on", data, old_data);
    add_inputs(changes, "no longer trained on", old_data, data);
    add_inputs(changes, "made from", json_object_get(dossier, "sources"),
               json_object_get(other, "sources"));
    compare_config(changes, json_object_get(other, "config"),
                   json_object_get(dossier, "config"));
    compare_results(changes, json_object_get(other, "results"),
                    json_object_get(dossier, "results"));
    return changes;
}
