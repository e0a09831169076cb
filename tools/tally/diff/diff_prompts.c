#include "diff/diff_prompts.h"

#include <jansson.h>

#include "client/read/history.h"
#include "formats/event/prompts.h"
#include "output/out.h"

static const struct event_artifact *artifact_of(const struct event *event)
{
    return event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_BASE_MODEL_REGISTERED
               ? event_artifact(event, event_type_info(event->type)->artifact)
               : NULL;
}

enum tally_err diff_prompts_source(struct cluster cluster, const struct event *registered,
                                   struct arena *arena, const struct event **ret_source,
                                   struct tally_diag *diag)
{
    *ret_source = NULL;
    for (uint32_t i = 0; event_is_prompts(registered) && i < registered->refs_count; i++) {
        const struct event_ref *ref = &registered->refs[i];

        if (ref->rel != REL_MERGES && (ref->rel != REL_BASE || *ret_source != NULL)) continue;
        struct history_event *input = arena_alloc(arena, sizeof *input);
        const enum tally_err err =
            input == NULL ? TALLY_E_NO_MEMORY
                          : history_event(cluster, &ref->event_hash, arena, input, diag);

        if (err != TALLY_OK) return err;
        const struct event_artifact *artifact = artifact_of(&input->event);

        if (artifact != NULL && prompts_are_for(registered, &artifact->manifest_root))
            *ret_source = &input->event;
    }
    return TALLY_OK;
}

static const char *holder_of(const struct diff_side *side)
{
    return side->is_prompts ? side->runs_on->subject : out_text_in(side->dossier, "version");
}

static const struct event_artifact *weights_of(const struct diff_side *side)
{
    return side->is_prompts ? artifact_of(side->runs_on) : side->artifact;
}

/* Do both list primary digests, and does `one` have one that `other` lacks? */
static bool has_other_digest(const struct event_artifact *one,
                             const struct event_artifact *other)
{
    for (uint32_t i = 0; i < one->primary_count && other->primary_count > 0; i++) {
        bool found = false;

        for (uint32_t k = 0; k < other->primary_count; k++)
            found = found || hash_equal(&one->digests[i], &other->digests[k]);
        if (!found) return true;
    }
    return false;
}

static json_t *verdict(const char *state, json_t *text)
{
    return json_pack("{s:s, s:o}", "state", state, "text", text);
}

struct json_t *diff_prompts_weights(const struct diff_side *from, const struct diff_side *to)
{
    if ((from->is_prompts && from->runs_on == NULL) || (to->is_prompts && to->runs_on == NULL))
        return verdict("unknown", json_string("cannot tell which weights the prompts are for"));
    if (from->artifact == NULL)
        return verdict("none",
                       json_sprintf("no weights of its own; it runs on %s", holder_of(to)));
    const struct event_artifact *old = weights_of(from), *new = weights_of(to);

    if (hash_equal(&old->manifest_root, &new->manifest_root))
        return verdict("same", json_sprintf("same weights, those of %s",
                                            holder_of(to->is_prompts ? to : from)));
    const bool differ = has_other_digest(old, new) || has_other_digest(new, old);

    return verdict(
        differ ? "different" : "unknown",
        json_sprintf("%s: those of %s replace those of %s",
                     differ ? "different weights" : "cannot tell whether the weights differ",
                     holder_of(to), holder_of(from)));
}

static json_t *holder_json(const struct diff_side *side)
{
    if (side->artifact == NULL || (side->is_prompts && side->runs_on == NULL)) return NULL;
    const struct event *event = side->is_prompts ? side->runs_on : side->registered;

    return json_pack("{s:s, s:o, s:o}", "version", event->subject, "event",
                     out_json_hex(event->hash.bytes, TALLY_HASH_BYTES), "manifest_root",
                     out_json_hex(weights_of(side)->manifest_root.bytes, TALLY_HASH_BYTES));
}

struct json_t *diff_prompts_runs_on(const struct diff_side *from, const struct diff_side *to)
{
    if (!from->is_prompts && !to->is_prompts) return NULL;
    json_t *old = holder_json(from), *new = holder_json(to);
    const bool unknown = new == NULL || (old == NULL && from->artifact != NULL);
    const bool same = json_equal(json_object_get(old, "manifest_root"),
                                 json_object_get(new, "manifest_root"));

    return json_pack("{s:s, s:o*, s:o*}", "state",
                     unknown ? "unknown"
                     : same  ? "same"
                             : "different",
                     "from", old, "to", new);
}

void diff_prompts_trim(const struct diff_side *from, const struct diff_side *to,
                       const struct json_t *runs_on, struct json_t *files)
{
    json_t *changes = json_object_get(files, "changes");

    if (from->is_prompts == to->is_prompts ||
        (!out_is(runs_on, "state", "same") && json_object_get(runs_on, "files") == NULL))
        return;
    for (size_t i = json_array_size(changes); i > 0; i--)
        if (json_object_get(json_array_get(changes, i - 1), to->is_prompts ? "to" : "from") ==
            NULL)
            (void)json_array_remove(changes, i - 1);
}

void diff_prompts_settle(struct json_t *diff)
{
    json_t *weights = json_object_get(json_object_get(diff, "runs_on"), "weights");

    if (out_is(weights, "state", "same")) (void)json_object_set(diff, "weights", weights);
}
