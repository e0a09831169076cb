/* Compares the weights of two versions.
 *
 * A file list is bound to the manifest root, but a weight digest is the registrant's statement.
 * The text therefore says so whenever "same weights" rests on the digests alone. */
#include <jansson.h>
#include <string.h>

#include "artifact/faults_internal.h"
#include "artifact/weights/classify.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "diff/diff.h"
#include "diff/diff_prompts.h"
#include "diff/diff_side.h"
#include "output/out.h"

/* ---- tensors ------------------------------------------------------------------------- */

static json_t *incomplete(const struct diff_side *side)
{
    return json_pack("{s:s, s:s, s:s}", "state", "unknown", "reason", "incomplete", "side",
                     side->name);
}

static json_t *tensors_of(const struct diff_side *from, const struct diff_side *to)
{
    if (to->tensors_state != CONTENT_PRESENT) return diff_unknown(to, to->tensors_state);
    if (from->tensors_state != CONTENT_PRESENT) return diff_unknown(from, from->tensors_state);
    if (!to->tensors.complete) return incomplete(to);
    if (from->artifact != NULL && !from->tensors.complete) return incomplete(from);
    json_t *compared = compare_tensors(&from->tensors, &to->tensors);

    if (compared == NULL) return incomplete(to);
    json_t *tensors = json_pack("{s:s}", "state", "shown");

    (void)json_object_update_new(tensors, compared);
    return tensors;
}

/* ---- the verdict --------------------------------------------------------------------- */

static bool has_digest(const struct event_artifact *artifact, uint32_t count,
                       const struct tally_hash *digest)
{
    for (uint32_t i = 0; i < count; i++)
        if (memcmp(&artifact->digests[i], digest, sizeof *digest) == 0) return true;
    return false;
}

static bool has_primary_of(const struct event_artifact *one, const struct event_artifact *other)
{
    for (uint32_t i = 0; i < other->primary_count; i++)
        if (!has_digest(one, one->primary_count, &other->digests[i])) return false;
    return true;
}

static bool has_weight_files(const struct diff_side *side)
{
    static const struct tally_hash none;

    return side->tensors.count > 0 || memcmp(&side->artifact->weights, &none, sizeof none) != 0;
}

static bool holds_weights(const struct diff_side *side, const json_t *file)
{
    const char *path = out_text_in(file, "path");
    struct tally_hash digest;

    return out_hash_in(json_object_get(file, side->name), "sha256", &digest) &&
           (faults_are_weights(path) || diff_tensor_file(side, path) != NULL ||
            has_digest(side->artifact, side->artifact->digests_count, &digest));
}

/* The kinds of the files that differ. */
struct changed {
    bool unseen;    /* the content of one is not shown */
    bool auxiliary; /* a checkpoint, a trainer's state or the like */
    bool weights;   /* any other file with weights */
    bool opaque;    /* such a file whose tensors are not listed */
};

static struct changed changed_of(const struct diff_side *from, const struct diff_side *to,
                                 const json_t *files)
{
    struct changed changed = {0};
    const json_t *file = NULL;
    size_t i = 0;

    json_array_foreach(json_object_get(files, "changes"), i, file)
    {
        const char *path = out_text_in(file, "path");
        const bool in_from = holds_weights(from, file), in_to = holds_weights(to, file);

        changed.unseen |= json_object_get(json_object_get(file, "content"), "hunks") == NULL;
        if (!in_from && !in_to) continue;
        if (classify_is_checkpoint(path) || classify_is_auxiliary(&to->manifest, path)) {
            changed.auxiliary = true;
            continue;
        }
        changed.weights = true;
        changed.opaque |= (in_from && diff_tensor_file(from, path) == NULL) ||
                          (in_to && diff_tensor_file(to, path) == NULL);
    }
    return changed;
}

struct verdict {
    const char *state, *text;
};

/* A weight digest ignores paths, so equal digests allow two files to be exchanged. A file that
 * is not shown can hold weights under any name. */
static struct verdict with_equal_digests(struct changed changed, const json_t *files,
                                         const json_t *tensors)
{
    if (json_object_get(files, "reason") != NULL ||
        (changed.unseen && !changed.weights && !changed.auxiliary))
        return (struct verdict){"same", "same weights, according to the registered digests"};
    if (!changed.weights)
        return (struct verdict){
            "same", changed.auxiliary ? "same weights, according to the registered "
                                        "digests, but checkpoints or auxiliary files differ"
                                      : "same weights"};
    if (changed.opaque || json_object_get(tensors, "reason") != NULL)
        return (struct verdict){"unknown",
                                "cannot tell whether the weights differ: their "
                                "registered digests are equal, but their files are not"};
    if (json_array_size(json_object_get(tensors, "changes")) > 0 ||
        out_number_in(tensors, "other_values") > 0)
        return (struct verdict){"different",
                                "different weights: the tensors are arranged differently"};
    return (struct verdict){
        "same", "same weights in different files, according to the registered digests"};
}

static struct verdict verdict_of(const struct diff_side *from, const struct diff_side *to,
                                 const json_t *files, const json_t *tensors)
{
    if (from->artifact == NULL) return (struct verdict){"added", "new weights"};
    if (from->hosted != NULL)
        return (struct verdict){"added", "new weights, in place of a hosted model"};
    if (hash_equal(&from->artifact->manifest_root, &to->artifact->manifest_root))
        return (struct verdict){"same", "same weights"};
    const struct event_artifact *old = from->artifact, *new = to->artifact;
    const struct changed changed = changed_of(from, to, files);
    const bool are_listed = json_object_get(files, "reason") == NULL;
    const bool are_known = has_weight_files(from) || has_weight_files(to);

    if (old->primary_count == 0 || new->primary_count == 0) {
        if (are_known && memcmp(&old->weights, &new->weights, sizeof old->weights) == 0)
            return with_equal_digests(changed, files, tensors);
        return (struct verdict){"unknown", "cannot tell whether the weights differ: a "
                                           "registration has no weight digest"};
    }
    if (has_primary_of(old, new) && has_primary_of(new, old))
        return with_equal_digests(changed, files, tensors);
    /* The digest of a folder without weights covers its other files. */
    if (!are_known && are_listed && !changed.unseen)
        return (struct verdict){"unknown", "cannot tell which files hold weights; every file "
                                           "that differs is shown as text"};
    return (struct verdict){"different", "different weights"};
}

static const char *base_of(const struct diff_side *side)
{
    return out_text_in(json_object_get(side->dossier, "base"), "subject");
}

struct json_t *diff_weights(const struct diff_side *from, const struct diff_side *to,
                            const struct json_t *files)
{
    if (to->hosted != NULL)
        return json_pack("{s:s, s:s}", "state", "none", "text",
                         "no weights are registered, because a provider hosts the model");
    if (from->is_prompts || to->is_prompts) return diff_prompts_weights(from, to);
    json_t *tensors = tensors_of(from, to);
    const struct verdict verdict = verdict_of(from, to, files, tensors);
    const bool is_same = strcmp(verdict.state, "same") == 0;
    json_t *weights = json_pack(
        "{s:s, s:s+, s:O*}", "state", verdict.state, "text", verdict.text,
        is_same && strcmp(base_of(from), base_of(to)) != 0 ? ", on a different base" : "",
        "tensors", is_same ? NULL : tensors);

    json_decref(tensors);
    return weights;
}
