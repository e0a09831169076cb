/* Compares the artifacts of two versions, and assembles the diff.
 *
 * A file list is bound to the manifest root, but a weight digest is the registrant's statement,
 * so the text says when "same weights" rests on the digests alone. What cannot be read is
 * "unknown" with a reason, and never "same". Prompts run on the weights of another subject; if
 * those are two different versions, they are compared as well.
 *
 * No stored format depends on these decisions or on their wording. The page of an evidence pack
 * has its own, and shares only compare/. */
#include "diff/diff.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/file_names.h"
#include "artifact/weights/classify.h"
#include "base/fail.h"
#include "base/text/text.h"
#include "client/build/register/contents.h"
#include "client/documents/documents_client.h"
#include "crypto/hash.h"
#include "diff/diff_work.h"
#include "formats/event/prompts.h"
#include "log/cluster.h"
#include "output/out.h"

/* The side before a first version is zeros, apart from its name. */
struct side {
    const char *name; /* "from" or "to" */
    const struct event *registered;
    const struct event_artifact *artifact;
    const char *hosted; /* its identifier, or NULL */
    bool is_prompts;
    const struct event *runs_on; /* of prompts: the registration of the weights, or NULL */
    struct erasure_index erasures;
    struct contents *contents;
    bool restricted;
    enum content_state files_state, tensors_state;
    struct tally_manifest manifest; /* only its files */
    struct content_tensors tensors;
};

/* A path on both sides; a file is NULL on a side that lacks it. */
struct pair {
    const struct side *sides[2];
    const struct tally_manifest_file *files[2];
};

/* Returns {state: "unknown", reason, side} for a part of this side that has this state. */
static json_t *unknown_of(const struct side *side, enum content_state state)
{
    const bool unread = side->restricted && state == CONTENT_MISSING;

    return json_pack("{s:s, s:s, s:s}", "state", "unknown", "reason",
                     unread ? "restricted" : content_state_word(state), "side", side->name);
}

static int by_path(const void *path, const void *file)
{
    return strcmp(path, ((const struct content_tensor_file *)file)->path);
}

static const struct content_tensor_file *tensor_file_of(const struct side *side,
                                                        const char *path)
{
    return side->tensors.count == 0 ? NULL
                                    : bsearch(path, side->tensors.files, side->tensors.count,
                                              sizeof *side->tensors.files, by_path);
}

/* ---- one file ------------------------------------------------------------------------ */

/* If only the old text is unknown, the new one is still worth reading. */
static json_t *content_of(const struct pair *pair, const char *path)
{
    struct bytes texts[2] = {0};

    for (int i = 1; i >= 0; i--) {
        const struct side *side = pair->sides[i];

        if (pair->files[i] == NULL) continue;
        const enum content_state state = contents_text(side->contents, path, &texts[i]);
        if (state == CONTENT_PRESENT) continue;
        json_t *unknown =
            unknown_of(side, tensor_file_of(side, path) != NULL ? CONTENT_BINARY : state);

        if (i == 0 && pair->files[1] != NULL)
            (void)json_object_set_new(unknown, "new_text",
                                      json_stringn((const char *)texts[1].data, texts[1].size));
        return unknown;
    }
    json_t *content = json_pack("{s:s, s:o}", "state", "shown", "hunks",
                                diff_lines.hunks(NULL, texts[0], texts[1]));

    if (pair->files[0] != NULL && pair->files[1] != NULL && faults_ends(path, ".json"))
        (void)json_object_update_new(content, compare_json(texts[0], texts[1], diff_lines));
    return content;
}

static json_t *metadata_of(const struct pair *pair)
{
    const json_t *values[2] = {NULL, NULL};

    for (int i = 1; i >= 0; i--) {
        const struct side *side = pair->sides[i];

        if (pair->files[i] == NULL) continue;
        const struct content_tensor_file *file = tensor_file_of(side, pair->files[i]->path);
        const enum content_state state = file != NULL ? file->metadata_state
                                         : side->tensors_state == CONTENT_PRESENT
                                             ? CONTENT_NOT_STORED
                                             : side->tensors_state;
        if (state != CONTENT_PRESENT) return unknown_of(side, state);
        values[i] = file->metadata;
    }
    json_t *keys = compare_metadata(values[0], values[1], diff_lines);

    return keys == NULL ? unknown_of(pair->sides[1], CONTENT_TOO_LARGE)
                        : json_pack("{s:s, s:o}", "state", "shown", "keys", keys);
}

static json_t *entry_of(const struct tally_manifest_file *file)
{
    return file == NULL ? NULL
                        : json_pack("{s:o, s:o}", "size", out_json_number(file->size), "sha256",
                                    out_json_hex(file->digest.bytes, TALLY_HASH_BYTES));
}

static json_t *change_of(const struct pair *pair)
{
    const char *path = pair->files[pair->files[0] == NULL ? 1 : 0]->path;
    const bool has_header = faults_ends(path, ".gguf") || faults_ends(path, ".safetensors") ||
                            tensor_file_of(pair->sides[0], path) != NULL ||
                            tensor_file_of(pair->sides[1], path) != NULL;

    return json_pack("{s:s, s:s, s:o*, s:o*, s:o, s:o*}", "path", path, "change",
                     compare_change(pair->files[0] != NULL, pair->files[1] != NULL), "from",
                     entry_of(pair->files[0]), "to", entry_of(pair->files[1]), "content",
                     content_of(pair, path), "metadata", has_header ? metadata_of(pair) : NULL);
}

/* ---- all files ----------------------------------------------------------------------- */

/* The name of a model's only tensor file often contains the version. Its header is then
 * compared with that of the file that it replaces. */
static void compare_renamed(const struct side *from, const struct side *to, json_t *changes)
{
    if (from->tensors.count != 1 || to->tensors.count != 1) return;
    const struct tally_manifest_file old = {.path = from->tensors.files->path},
                                     new = {.path = to->tensors.files->path};
    json_t *added = NULL, *removed = NULL, *file = NULL;
    size_t i = 0;

    json_array_foreach(changes, i, file)
    {
        const char *path = out_text_in(file, "path");

        if (strcmp(path, old.path) == 0 && json_object_get(file, "to") == NULL) removed = file;
        if (strcmp(path, new.path) == 0 && json_object_get(file, "from") == NULL) added = file;
    }
    if (added == NULL || removed == NULL) return;
    json_t *metadata = metadata_of(&(struct pair){{from, to}, {&old, &new}});

    (void)json_object_set_new(metadata, "compared_with", json_string(old.path));
    (void)json_object_set_new(added, "metadata", metadata);
    (void)json_object_del(removed, "metadata");
}

static json_t *files_of(const struct side *from, const struct side *to)
{
    const struct side *unknown = to->files_state != CONTENT_PRESENT ? to : from;
    const struct tally_manifest *old = &from->manifest, *new = &to->manifest;
    size_t i = 0, k = 0, unchanged = 0;

    if (from->artifact != NULL &&
        hash_equal(&from->artifact->files_root, &to->artifact->files_root))
        return json_pack("{s:s, s:o, s:[]}", "state", "same", "unchanged",
                         out_json_number(to->artifact->file_count), "changes");
    json_t *changes = json_array();

    if (unknown->files_state != CONTENT_PRESENT) {
        json_t *files = unknown_of(unknown, unknown->files_state);

        (void)json_object_set_new(files, "changes", changes);
        return files;
    }
    while (i < old->files_count || k < new->files_count) {
        const int order = i == old->files_count ? 1
                          : k == new->files_count
                              ? -1
                              : strcmp(old->files[i].path, new->files[k].path);
        const struct pair pair = {
            {from, to},
            {order <= 0 ? &old->files[i++] : NULL, order >= 0 ? &new->files[k++] : NULL}};

        if (order == 0 && pair.files[0]->size == pair.files[1]->size &&
            memcmp(&pair.files[0]->digest, &pair.files[1]->digest, TALLY_HASH_BYTES) == 0) {
            unchanged++;
        } else if (json_array_append_new(changes, change_of(&pair)) != 0) {
            json_decref(changes);
            return NULL;
        }
    }
    compare_renamed(from, to, changes);
    return json_pack("{s:s, s:o, s:o}", "state", "different", "unchanged",
                     out_json_number(unchanged), "changes", changes);
}

/* ---- what prompts run on ----------------------------------------------------------------- */

static const char *holder_of(const struct side *side)
{
    return side->is_prompts ? side->runs_on->subject : side->registered->subject;
}

static const struct event_artifact *weights_of(const struct side *side)
{
    return side->is_prompts ? compare_artifact(side->runs_on) : side->artifact;
}

static json_t *verdict_json(const char *state, json_t *text)
{
    return json_pack("{s:s, s:o}", "state", state, "text", text);
}

static json_t *weights_of_prompts(const struct side *from, const struct side *to)
{
    if ((from->is_prompts && from->runs_on == NULL) || (to->is_prompts && to->runs_on == NULL))
        return verdict_json("unknown",
                            json_string("cannot tell which weights the prompts are for"));
    if (from->artifact == NULL)
        return verdict_json(
            "none", json_sprintf("no weights of its own; it runs on %s", holder_of(to)));
    const struct event_artifact *old = weights_of(from), *new = weights_of(to);

    if (hash_equal(&old->manifest_root, &new->manifest_root))
        return verdict_json("same", json_sprintf("same weights, those of %s",
                                                 holder_of(to->is_prompts ? to : from)));
    const bool differ =
        old->primary_count > 0 && new->primary_count > 0 && !compare_same_primaries(old, new);

    return verdict_json(
        differ ? "different" : "unknown",
        json_sprintf("%s: those of %s replace those of %s",
                     differ ? "different weights" : "cannot tell whether the weights differ",
                     holder_of(to), holder_of(from)));
}

static json_t *holder_json(const struct side *side)
{
    if (side->artifact == NULL || (side->is_prompts && side->runs_on == NULL)) return NULL;
    const struct event *event = side->is_prompts ? side->runs_on : side->registered;

    return json_pack("{s:s, s:o, s:o}", "version", event->subject, "event",
                     out_json_hex(event->hash.bytes, TALLY_HASH_BYTES), "manifest_root",
                     out_json_hex(weights_of(side)->manifest_root.bytes, TALLY_HASH_BYTES));
}

/* Returns the member `runs_on`, without a comparison; NULL if the diff has none. */
static json_t *runs_on_of(const struct side *from, const struct side *to)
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

/* Removes from `files` those that the other version has, or may have, through its source. */
static void trim_files(const struct side *from, const struct side *to, const json_t *runs_on,
                       json_t *files)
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

/* ---- the weights ------------------------------------------------------------------------- */

static json_t *incomplete(const struct side *side)
{
    return json_pack("{s:s, s:s, s:s}", "state", "unknown", "reason", "incomplete", "side",
                     side->name);
}

static json_t *tensors_of(const struct side *from, const struct side *to)
{
    if (to->tensors_state != CONTENT_PRESENT) return unknown_of(to, to->tensors_state);
    if (from->tensors_state != CONTENT_PRESENT) return unknown_of(from, from->tensors_state);
    if (!to->tensors.complete) return incomplete(to);
    if (from->artifact != NULL && !from->tensors.complete) return incomplete(from);
    json_t *compared = compare_tensors(&from->tensors, &to->tensors);

    if (compared == NULL) return incomplete(to);
    json_t *tensors = json_pack("{s:s}", "state", "shown");

    (void)json_object_update_new(tensors, compared);
    return tensors;
}

static bool has_weight_files(const struct side *side)
{
    return side->tensors.count > 0 || !hash_is_zero(&side->artifact->weights);
}

static bool holds_weights(const struct side *side, const json_t *file)
{
    const char *path = out_text_in(file, "path");
    struct tally_hash digest;

    return out_hash_in(json_object_get(file, side->name), "sha256", &digest) &&
           (faults_are_weights(path) || tensor_file_of(side, path) != NULL ||
            compare_hashes_meet(side->artifact->digests, side->artifact->digests_count, &digest,
                                1));
}

/* The kinds of the files that differ. */
struct changed {
    bool unseen;    /* the content of one is not shown */
    bool auxiliary; /* a checkpoint, a trainer's state or the like */
    bool weights;   /* any other file with weights */
    bool opaque;    /* such a file whose tensors are not listed */
};

static struct changed changed_of(const struct side *from, const struct side *to,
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
        changed.opaque |= (in_from && tensor_file_of(from, path) == NULL) ||
                          (in_to && tensor_file_of(to, path) == NULL);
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

static struct verdict verdict_of(const struct side *from, const struct side *to,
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
    if (compare_same_primaries(old, new)) return with_equal_digests(changed, files, tensors);
    /* The digest of a folder without weights covers its other files. */
    if (!are_known && are_listed && !changed.unseen)
        return (struct verdict){"unknown", "cannot tell which files hold weights; every file "
                                           "that differs is shown as text"};
    return (struct verdict){"different", "different weights"};
}

static json_t *weights_json(const struct side *from, const struct side *to, const json_t *files)
{
    if (to->hosted != NULL)
        return json_pack("{s:s, s:s}", "state", "none", "text",
                         "no weights are registered, because a provider hosts the model");
    if (from->is_prompts || to->is_prompts) return weights_of_prompts(from, to);
    json_t *tensors = tensors_of(from, to);
    const struct verdict verdict = verdict_of(from, to, files, tensors);
    const bool is_same = strcmp(verdict.state, "same") == 0;
    json_t *weights =
        json_pack("{s:s, s:s+, s:O*}", "state", verdict.state, "text", verdict.text,
                  is_same && strcmp(from->registered->version_registered.base,
                                    to->registered->version_registered.base) != 0
                      ? ", on a different base"
                      : "",
                  "tensors", is_same ? NULL : tensors);

    json_decref(tensors);
    return weights;
}

/* ---- the diff ---------------------------------------------------------------------------- */

/* Reads the registration that a SIDE or a dossier names, with the erasures of its documents. */
static enum tally_err side_open(struct records records, const struct diff_query *query,
                                const json_t *named, struct side *side)
{
    const char *version = out_text_in(named, "version");
    struct history history;
    enum tally_err err = records_of_subject(records, version, &history, &side->registered);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++)
        err = erasure_index_add(&side->erasures, history.events[i].index,
                                &history.events[i].event);
    if (err != TALLY_OK) return err;
    struct tally_hash hash;

    if (side->registered != NULL && out_hash_in(named, "event", &hash) &&
        hash_equal(&hash, &side->registered->hash))
        side->artifact = event_artifact(side->registered, "adapter");
    if (side->artifact == NULL)
        return fail(records.diag, TALLY_E_NOT_FOUND,
                    "the node that answered has no registration of %s", version);
    side->is_prompts = event_is_prompts(side->registered);
    if (event_is_hosted(side->registered)) side->hosted = side->registered->hosted;
    if (side->hosted != NULL && hash_is_zero(&side->artifact->files_root))
        return TALLY_OK; /* it has no files */
    side->restricted = query->restricted;
    err = records_of_source(records, side->registered, &side->runs_on);
    if (err == TALLY_OK)
        err = contents_open(side->registered, query->restricted ? NULL : query->store,
                            &side->erasures, &side->contents);
    if (err != TALLY_OK) return err;
    side->files_state =
        contents_files(side->contents, &side->manifest.files, &side->manifest.files_count);
    side->tensors_state = contents_tensors(side->contents, &side->tensors);
    return TALLY_OK;
}

static void side_close(struct side *side)
{
    contents_close(side->contents);
    erasure_index_free(&side->erasures);
}

static json_t *name_of(const json_t *dossier)
{
    if (dossier == NULL) return NULL;
    return json_pack("{s:s, s:s, s:s}", "version", out_text_in(dossier, "version"), "event",
                     out_text_in(dossier, "event"), "manifest_root",
                     out_text_in(dossier, "manifest_root"));
}

static json_t *hosted_of(const char *from, const char *to)
{
    if (from == NULL && to == NULL) return NULL;
    return json_pack("{s:s, s:s*, s:s*}", "state",
                     from != NULL && to != NULL && strcmp(from, to) == 0 ? "same" : "different",
                     "from", from, "to", to);
}

/* Adds `files` and `weights` to `runs_on` if its sides are different versions. */
static enum tally_err compare_sources(struct records records, const struct diff_query *query,
                                      json_t *runs_on)
{
    const json_t *old = json_object_get(runs_on, "from"), *new = json_object_get(runs_on, "to");
    struct side from = {.name = "from"}, to = {.name = "to"};

    if (!out_is(runs_on, "state", "different") ||
        !text_begins(out_text_in(old, "version"), "model/") ||
        !text_begins(out_text_in(new, "version"), "model/"))
        return TALLY_OK;
    enum tally_err err = side_open(records, query, old, &from);

    if (err == TALLY_OK) err = side_open(records, query, new, &to);
    if (err == TALLY_OK) {
        json_t *files = files_of(&from, &to);

        if (json_object_update_new(runs_on, json_pack("{s:o, s:o}", "files", files, "weights",
                                                      weights_json(&from, &to, files))) != 0)
            err = TALLY_E_NO_MEMORY;
    }
    side_close(&from);
    side_close(&to);
    return err;
}

enum tally_err diff_read(struct tally_client *client, const struct diff_query *query,
                         struct arena *arena, struct json_t **ret_diff, struct tally_diag *diag)
{
    const struct records records = {cluster_of(client), arena, diag};
    struct side from = {.name = "from"}, to = {.name = "to"};
    json_t *diff = NULL;
    enum tally_err err = side_open(records, query, query->to, &to);

    if (err == TALLY_OK && query->from != NULL)
        err = side_open(records, query, query->from, &from);
    json_t *runs_on = err == TALLY_OK ? runs_on_of(&from, &to) : NULL;

    if (runs_on != NULL) err = compare_sources(records, query, runs_on);
    if (err == TALLY_OK) {
        json_t *files = files_of(&from, &to), *of_sources = json_object_get(runs_on, "weights");

        trim_files(&from, &to, runs_on, files);
        diff = json_pack("{s:o*, s:o, s:o, s:o, s:o*, s:O*}", "from", name_of(query->from),
                         "to", name_of(query->to), "files", files, "weights",
                         out_is(of_sources, "state", "same") ? json_incref(of_sources)
                                                             : weights_json(&from, &to, files),
                         "hosted", hosted_of(from.hosted, to.hosted), "runs_on", runs_on);
        err = diff == NULL ? TALLY_E_NO_MEMORY : diff_add_inputs(records, query, diff);
    }
    if (err == TALLY_OK) err = diff_add_training(records, query, diff);
    json_decref(runs_on);
    side_close(&from);
    side_close(&to);
    if (err == TALLY_OK)
        *ret_diff = diff;
    else
        json_decref(diff);
    return err;
}

enum tally_err diff_choose_store(struct tally_client *client, struct documents_client *remote,
                                 const char *place, struct documents *space,
                                 const struct documents **ret_store, struct tally_diag *diag)
{
    const struct tally_status_result *status = NULL;
    struct tally_hash ledger_id;
    enum tally_err err = cluster_calls->status(client, &status, diag);

    if (err != TALLY_OK) return err;
    memcpy(ledger_id.bytes, status->ledger_id, sizeof ledger_id.bytes);
    cluster_calls->free_result(status);
    err = documents_choose(remote, place, &ledger_id, space, diag);
    *ret_store = err == TALLY_OK ? space : NULL;
    return space->configured ? err : TALLY_OK;
}
