#include "formats/event/event_same.h"

#include <jansson.h>

#include "base/text/out_values.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"

static bool agree(const json_t *a, const json_t *b, const char *key)
{
    const json_t *in_a = json_object_get(a, key), *in_b = json_object_get(b, key);

    return in_a == in_b || json_equal(in_a, in_b) != 0;
}

/* Does the list `all` have every item of the list `some`? An absent list is empty. */
static bool includes(const json_t *all, const json_t *some)
{
    JSON_EACH (some, item)
        if (!out_has(all, item)) return false;
    return true;
}

/* Does `all` have every name and value of `some`, in any group? */
static bool includes_values(const json_t *all, const json_t *some)
{
    JSON_EACH (some, wanted) {
        bool found = false;

        JSON_EACH (all, item)
            found = found || (agree(item, wanted, "name") && agree(item, wanted, "value"));
        if (!found) return false;
    }
    return true;
}

/* A job that runs its tests in parallel can list the same metrics in another order. The names
 * that the groups of one report get depend on the release and on the policy. */
static bool are_same_metrics(const json_t *earlier, const json_t *wanted)
{
    const json_t *before = json_object_get(earlier, "metrics"),
                 *now = json_object_get(wanted, "metrics");

    if (json_object_get(wanted, "report_digest") != NULL)
        return includes_values(before, now) && includes_values(now, before);
    return includes(before, now) && includes(now, before);
}

/* If the earlier list has every wanted item, its further items are no difference. */
static void ignore_further_items(json_t *earlier, const json_t *wanted, const char *key)
{
    json_t *given = json_object_get(wanted, key);

    if (!includes(json_object_get(earlier, key), given)) return;
    (void)(given == NULL ? json_object_del(earlier, key)
                         : json_object_set(earlier, key, given));
}

/* Compares what the user stated, and not what the command looked up at the time. */
static bool is_same_payload(enum event_type type, json_t *earlier, const json_t *wanted)
{
    if (type == EVENT_STAGE_TRANSITIONED)
        return agree(earlier, wanted, "environment") && agree(earlier, wanted, "recipe") &&
               (json_object_get(wanted, "request") == NULL ||
                agree(earlier, wanted, "request"));
    ignore_further_items(earlier, wanted, "shares_files_with");
    ignore_further_items(earlier, wanted, "authors");
    json_t *now = json_object_get(wanted, "metrics");

    if (now != NULL && are_same_metrics(earlier, wanted))
        (void)json_object_set(earlier, "metrics", now);
    return json_equal(earlier, wanted) != 0;
}

static bool are_same_artifacts(const json_t *earlier, const json_t *wanted)
{
    for (size_t i = 0; i < json_array_size(wanted); i++) {
        const json_t *a = json_array_get(earlier, i), *b = json_array_get(wanted, i);

        if (!agree(a, b, "role") || !agree(a, b, "manifest_root")) return false;
    }
    return json_array_size(earlier) == json_array_size(wanted);
}

/* Removes from the comparison what a client derives itself, and another release or an earlier
 * state of the ledger derives differently. */
static void ignore_derived(enum event_type type, json_t *earlier, json_t *wanted)
{
    const json_t *artifact = json_array_get(json_object_get(wanted, "artifacts"), 0);
    const char *name = event_payload_name(type);

    /* Earlier releases miss some pickles in the same files. */
    if (type == EVENT_VERSION_REGISTERED && out_number_in(artifact, "file_count") > 0 &&
        !out_true_in(json_object_get(earlier, name), "pickle"))
        (void)json_object_del(json_object_get(wanted, name), "pickle");
    if (type != EVENT_EVALUATION_RECORDED) return;
    /* If the user names no test data, the client does. */
    JSON_EACH (json_object_get(wanted, "refs"), ref)
        if (out_is(ref, "rel", "REL_TESTED_ON")) return;
    json_t *refs = json_object_get(earlier, "refs");

    for (size_t i = json_array_size(refs); i > 0; i--)
        if (out_is(json_array_get(refs, i - 1), "rel", "REL_TESTED_ON"))
            (void)json_array_remove(refs, i - 1);
}

/* Returns the first key of `a` whose value `b` does not share, or NULL. */
static const char *differing_key(json_t *a, const json_t *b)
{
    for (void *at = json_object_iter(a); at != NULL; at = json_object_iter_next(a, at))
        if (!agree(a, b, json_object_iter_key(at))) return json_object_iter_key(at);
    return NULL;
}

/* Names a field in which two payloads differ. Never returns NULL. */
static const char *other_value(json_t *earlier, json_t *wanted, struct arena *arena)
{
    const char *key = differing_key(wanted, earlier);

    if (key == NULL) key = differing_key(earlier, wanted);
    const char *text = key == NULL ? NULL : arena_printf(arena, "another value of '%s'", key);

    return text == NULL ? "other values" : text;
}

static const char *difference_of(enum event_type type, const json_t *earlier,
                                 const json_t *wanted, struct arena *arena)
{
    const char *name = event_payload_name(type);
    const json_t *before = json_object_get(earlier, "refs"),
                 *now = json_object_get(wanted, "refs");

    if (json_object_get(wanted, name) == NULL) return "another type";
    if (!agree(earlier, wanted, "subject")) return "another subject";
    if (!are_same_artifacts(json_object_get(earlier, "artifacts"),
                            json_object_get(wanted, "artifacts")))
        return "other files";
    if (!includes(before, now) || !includes(now, before)) return "other inputs";
    if (!is_same_payload(type, json_object_get(earlier, name), json_object_get(wanted, name)))
        return other_value(json_object_get(earlier, name), json_object_get(wanted, name),
                           arena);
    if (!agree(earlier, wanted, "actor") || !agree(earlier, wanted, "on_behalf_of"))
        return "another actor";
    return NULL;
}

enum tally_err event_compare(struct bytes recorded, struct bytes wanted, struct arena *arena,
                             const char **ret_difference)
{
    struct event event;
    enum tally_err err = event_decode(wanted, arena, &event, NULL);

    if (err == TALLY_OK) err = event_decode(recorded, arena, &event, NULL);
    if (err != TALLY_OK) return err;
    json_t *a = event_json_tree(recorded, arena), *b = event_json_tree(wanted, arena);

    if (a == NULL || b == NULL) {
        err = TALLY_E_NO_MEMORY;
    } else {
        ignore_derived(event.type, a, b);
        *ret_difference = difference_of(event.type, a, b, arena);
    }
    json_decref(a);
    json_decref(b);
    return err;
}
