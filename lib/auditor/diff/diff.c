/* Reads two versions from a node, and describes how their artifacts differ.
 *
 * What cannot be read is "unknown" with a reason, and never "same". Prompts run on the weights
 * of another subject; if those are two different versions, they are compared as well.
 *
 * No stored format depends on this wording. The page of an evidence pack has its own, and
 * shares only compare/. */
#include "auditor/diff/diff.h"

#include <jansson.h>
#include <string.h>

#include "artifact/file_names.h"
#include "auditor/compare/versions.h"
#include "auditor/diff/diff_work.h"
#include "auditor/log/cluster.h"
#include "base/fail.h"
#include "base/text/encoding.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "client/workflow/register/idle_adapter.h"
#include "client/workflow/register/known_weights.h"
#include "client/workflow/register/unmerged.h"
#include "crypto/hash.h"
#include "output/out.h"
#include "program/allocated.h"

struct comparison {
    struct version_pair pair;
    struct erasure_index erasures[2];
    uint64_t indexes[2]; /* of the records of the registrations */
    bool restricted;     /* the document store is not read */
};

/* Returns {state: "unknown", reason, side}. */
static json_t *unknown_of(const struct comparison *comparison, struct version_gap gap)
{
    const char *reason = gap.state == CONTENT_PRESENT ? "incomplete" /* a list of tensors */
                         : gap.state == CONTENT_MISSING && comparison->restricted
                             ? "restricted"
                             : content_state_word(gap.state);

    return json_pack("{s:s, s:s, s:s}", "state", "unknown", "reason", reason, "side",
                     gap.side == &comparison->pair.sides[SIDE_FROM] ? "from" : "to");
}

/* ---- the content of a file --------------------------------------------------------------- */

/* Compares the content of a file: as bytes, and in a VIEW (diff.h) as a plain text that may
 * have had another name, another encoding and other line ends. */

/* The entries of all `line_ends` of a diff. A file that needs more has no view. */
enum { LINE_ENDS_MAX = 64 * 1024 };

/* Returns a CONTENT. If only the old text is unknown, the new one is still worth reading. */
static json_t *diff_content(const struct version_pair *pair, const struct file_change *change,
                            struct line_method lines)
{
    const struct bytes old = change->texts[SIDE_FROM], new = change->texts[SIDE_TO];
    const bool in_both = change->files[SIDE_FROM] != NULL && change->files[SIDE_TO] != NULL;
    const bool of_old = change->gap.side == &pair->sides[SIDE_FROM];

    if (change->gap.state != CONTENT_PRESENT)
        return json_pack(
            "{s:s, s:s, s:s, s:o*}", "state", "unknown", "reason",
            content_state_word(change->gap.state), "side", of_old ? "from" : "to", "new_text",
            in_both && of_old ? json_stringn((const char *)new.data, new.size) : NULL);
    json_t *content =
        json_pack("{s:s, s:o}", "state", "shown", "hunks", lines.hunks(NULL, old, new));

    if (in_both && faults_ends(change->path, ".json"))
        (void)json_object_update_new(content, compare_json(old, new, lines));
    return content;
}

struct view {
    struct file_change plain;
    json_t *forms[2];
    bool differs; /* from the comparison of the bytes */
};

/* Replaces each line end with "\n" in place. Returns `line_ends`, or NULL if it would have more
 * than *room entries. */
static json_t *unify_line_ends(char *text, size_t *room)
{
    const char last = strchr(text, '\n') == NULL ? '\r' : '\n';
    json_t *ends = json_array(), *run = NULL;
    char *to = text;

    for (const char *at = text; *at != '\0'; at++) {
        const bool both = at[0] == '\r' && at[1] == '\n';
        const char *end = both ? "CRLF" : *at != last ? NULL : last == '\n' ? "LF" : "CR";

        at += both;
        *to++ = (char)(end == NULL ? *at : '\n');
        if (end == NULL) continue;
        if (!out_is(run, "end", end))
            out_push(ends, run = json_pack("{s:s, s:i}", "end", end, "lines", 0));
        if (json_array_size(ends) > *room) {
            json_decref(ends);
            return NULL;
        }
        (void)json_integer_set(json_object_get(run, "lines"), out_number_in(run, "lines") + 1);
    }
    *to = '\0';
    *room -= json_array_size(ends);
    return ends;
}

static enum content_state read_plain(struct contents *contents, struct view *view, int side,
                                     size_t *room, struct arena *arena)
{
    struct bytes file;
    const enum content_state state = contents_bytes(contents, view->plain.path, &file);

    if (state != CONTENT_PRESENT) return state;
    char *text = arena_alloc(arena, ENCODING_DECODED_SIZE(file.size));
    const char *encoding = text == NULL ? NULL : encoding_decode_stored(file, text);

    if (encoding == NULL) return text == NULL ? CONTENT_UNREADABLE : CONTENT_BINARY;
    const bool bom = strncmp(text, "\xef\xbb\xbf", 3) == 0;

    text += bom ? 3 : 0;
    view->forms[side] = json_pack("{s:s, s:b, s:o}", "encoding", encoding, "bom", bom,
                                  "line_ends", unify_line_ends(text, room));
    view->plain.texts[side] = text_bytes(text);
    view->differs |= !bytes_equal(file, view->plain.texts[side]);
    return view->forms[side] == NULL ? CONTENT_TOO_LARGE : CONTENT_PRESENT;
}

/* Moves the old text of each renamed file to the view of its successor. A file without a text
 * is represented by its SHA-256, and is paired only with an equal one. */
static bool find_renames(struct view *views, json_t *changes, struct arena *arena)
{
    const size_t count = json_array_size(changes);
    size_t *places = arena_zalloc(arena, 2 * count, sizeof *places); /* old and new alternate */
    json_t *texts[2] = {json_array(), json_array()};

    for (size_t i = 0; places != NULL && i < count; i++) {
        const struct file_change *plain = &views[i].plain;
        const int side = plain->files[SIDE_FROM] == NULL ? SIDE_TO : SIDE_FROM;

        if (plain->files[!side] != NULL || plain->files[side]->size == 0) continue;
        places[2 * json_array_size(texts[side]) + (size_t)side] = i;
        out_push(texts[side],
                 json_string_nocheck(views[i].forms[side] == NULL
                                         ? OUT_HEX(plain->files[side]->digest.bytes)
                                         : (const char *)plain->texts[side].data));
    }
    const json_int_t *from = diff_match(texts[SIDE_FROM], texts[SIDE_TO], arena);
    bool good = places != NULL && from != NULL;

    for (size_t i = 0; good && i < json_array_size(texts[SIDE_TO]); i++) {
        if (from[i] < 0) continue;
        struct view *old = &views[places[2 * from[i]]], *new = &views[places[2 * i + 1]];

        if ((old->forms[SIDE_FROM] == NULL || new->forms[SIDE_TO] == NULL) &&
            !hash_equal(&old->plain.files[SIDE_FROM]->digest,
                        &new->plain.files[SIDE_TO]->digest))
            continue;
        new->plain.files[SIDE_FROM] = old->plain.files[SIDE_FROM];
        new->plain.texts[SIDE_FROM] = old->plain.texts[SIDE_FROM];
        new->forms[SIDE_FROM] = json_incref(old->forms[SIDE_FROM]);
        new->differs = true;
        old->differs = false;
        good = json_object_set_new(json_array_get(changes, (size_t)(old - views)), "renamed_to",
                                   json_string(new->plain.path)) == 0;
    }
    json_decref(texts[SIDE_FROM]);
    json_decref(texts[SIDE_TO]);
    return good;
}

static bool add_view(const struct version_pair *pair, const struct view *view, json_t *file)
{
    const struct tally_manifest_file *old = view->plain.files[SIDE_FROM];
    const json_t *content = json_object_get(file, "content");

    if (!view->differs && out_is(content, "json", "")) return true;
    json_t *shown = diff_content(
        pair, &view->plain, (struct line_method){diff_lines.hunks, NULL, diff_align_lists});
    const json_t *keys = json_object_get(shown, "keys");

    if (!view->differs &&
        (keys == NULL || json_equal(keys, json_object_get(content, "keys")))) {
        json_decref(shown);
        return true;
    }
    return json_object_set_new(file, "view", shown) == 0 &&
           json_object_update_new(
               shown,
               json_pack("{s:s*, s:O*, s:O*}", "from_path",
                         old != NULL && out_is(file, "change", "added") ? old->path : NULL,
                         "from", view->forms[SIDE_FROM], "to", view->forms[SIDE_TO])) == 0;
}

/* Adds `view` and `renamed_to` to the [FILE] of the pair's changes, and sets their `utf16`. */
static bool diff_add_views(const struct version_pair *pair, json_t *changes)
{
    struct arena *arena = arena_or_stop();
    struct view *views = arena_zalloc(arena, pair->count, sizeof *views);
    size_t room = LINE_ENDS_MAX;

    for (uint32_t i = 0; views != NULL && i < pair->count; i++) {
        struct file_change *plain = &views[i].plain;

        *plain = pair->changes[i];
        plain->gap.state = CONTENT_PRESENT;
        for (int k = SIDE_TO; k >= SIDE_FROM && plain->gap.state == CONTENT_PRESENT; k--) {
            if (plain->files[k] == NULL) continue;
            plain->gap.state = read_plain(pair->sides[k].contents, &views[i], k, &room, arena);
            plain->gap.side = &pair->sides[k];
            pair->changes[i].utf16[k] =
                text_begins(out_text_in(views[i].forms[k], "encoding"), "UTF-16");
        }
        if (plain->gap.state == CONTENT_PRESENT) continue;
        /* Without the old text, a view is of use only if it decodes the new one. */
        views[i].differs = views[i].forms[SIDE_TO] != NULL &&
                           pair->changes[i].gap.state == CONTENT_BINARY &&
                           pair->changes[i].gap.side == &pair->sides[SIDE_TO];
    }
    bool good = views != NULL && find_renames(views, changes, arena);

    for (uint32_t i = 0; views != NULL && i < pair->count; i++) {
        good = good && add_view(pair, &views[i], json_array_get(changes, i));
        json_decref(views[i].forms[SIDE_FROM]);
        json_decref(views[i].forms[SIDE_TO]);
    }
    arena_close(arena);
    return good;
}

/* ---- the files --------------------------------------------------------------------------- */

static json_t *metadata_of(const struct comparison *comparison,
                           const struct file_change *change)
{
    const char *old = change->headers[SIDE_FROM];
    struct version_gap gap;

    if (old == NULL && change->headers[SIDE_TO] == NULL) return NULL;
    json_t *keys = versions_metadata(&comparison->pair, change, diff_lines, &gap);
    json_t *metadata = keys == NULL ? unknown_of(comparison, gap)
                                    : json_pack("{s:s, s:o}", "state", "shown", "keys", keys);

    if (old != NULL && change->files[SIDE_FROM] == NULL)
        out_put(metadata, "compared_with", json_string(old));
    return metadata;
}

static json_t *entry_of(const struct tally_manifest_file *file)
{
    return file == NULL ? NULL
                        : json_pack("{s:o, s:o}", "size", out_json_number(file->size), "sha256",
                                    out_json_hash(file->digest.bytes));
}

static json_t *change_of(const struct comparison *comparison, const struct file_change *change)
{
    const struct tally_manifest_file *old = change->files[SIDE_FROM],
                                     *new = change->files[SIDE_TO];

    return json_pack("{s:s, s:s, s:o*, s:o*, s:o, s:o*}", "path", change->path, "change",
                     compare_change(old != NULL, new != NULL), "from", entry_of(old), "to",
                     entry_of(new), "content",
                     diff_content(&comparison->pair, change, diff_lines), "metadata",
                     metadata_of(comparison, change));
}

static json_t *files_of(const struct comparison *comparison)
{
    const struct version_pair *pair = &comparison->pair;

    if (pair->same_files)
        return json_pack("{s:s, s:o, s:[]}", "state", "same", "unchanged",
                         out_json_number(pair->sides[SIDE_TO].artifact->file_count), "changes");
    json_t *changes = json_array();

    if (pair->gap.state != CONTENT_PRESENT) {
        json_t *files = unknown_of(comparison, pair->gap);

        out_put(files, "changes", changes);
        return files;
    }
    for (uint32_t i = 0; i < pair->count; i++)
        out_push(changes, change_of(comparison, &pair->changes[i]));
    if (json_array_size(changes) != pair->count || !diff_add_views(pair, changes)) {
        json_decref(changes);
        return NULL;
    }
    return json_pack("{s:s, s:o, s:o}", "state", "different", "unchanged",
                     out_json_number(pair->unchanged), "changes", changes);
}

/* ---- what prompts run on ----------------------------------------------------------------- */

/* Returns the phrase with which the text for a state of the weights begins. */
static const char *phrase_of(const char *state)
{
    if (strcmp(state, "same") == 0) return "same weights";
    if (strcmp(state, "different") == 0) return "different weights";
    if (strcmp(state, "added") == 0) return "new weights";
    if (strcmp(state, "none") == 0) return "no weights";
    return "cannot tell";
}

/* Releases `qualifier`, which is the string that follows that phrase. */
static json_t *verdict_json(const char *state, json_t *qualifier)
{
    return json_pack("{s:s, s:s+, s:o}", "state", state, "text", phrase_of(state),
                     json_string_value(qualifier), "qualifier", qualifier);
}

static json_t *weights_of_prompts(const struct version_side *from,
                                  const struct version_side *to)
{
    if ((from->is_prompts && from->source == NULL) || to->source == NULL)
        return verdict_json("unknown", json_string(" which weights the prompts are for"));
    if (from->source == NULL)
        return verdict_json("none",
                            json_sprintf(" of its own; it runs on %s", to->source->subject));
    const struct event_artifact *old = event_own_artifact(from->source),
                                *new = event_own_artifact(to->source);

    if (hash_equal(&old->manifest_root, &new->manifest_root))
        return verdict_json(
            "same",
            json_sprintf(", those of %s", (to->is_prompts ? to : from)->source->subject));
    const bool differ =
        old->primary_count > 0 && new->primary_count > 0 && !compare_same_primaries(old, new);

    return verdict_json(differ ? "different" : "unknown",
                        json_sprintf("%s: those of %s replace those of %s",
                                     differ ? "" : " whether the weights differ",
                                     to->source->subject, from->source->subject));
}

static json_t *source_json(const struct event *source)
{
    if (source == NULL) return NULL;
    return json_pack("{s:s, s:o, s:o}", "version", source->subject, "event",
                     out_json_hash(source->hash.bytes), "manifest_root",
                     out_json_hash(event_own_artifact(source)->manifest_root.bytes));
}

/* Returns the member `runs_on`, without a comparison; NULL if the diff has none. */
static json_t *runs_on_of(const struct version_side *from, const struct version_side *to)
{
    if (!from->is_prompts && !to->is_prompts) return NULL;
    json_t *old = source_json(from->source), *new = source_json(to->source);
    const bool unknown = new == NULL || (old == NULL && from->artifact != NULL);
    const bool same = json_equal(json_object_get(old, "manifest_root"),
                                 json_object_get(new, "manifest_root"));

    return json_pack("{s:s, s:o*, s:o*}", "state",
                     unknown ? "unknown"
                     : same  ? "same"
                             : "different",
                     "from", old, "to", new);
}

/* ---- the weights ------------------------------------------------------------------------- */

static const struct verdict {
    const char *state, *qualifier;
} verdicts[] = {
    [WEIGHTS_FIRST] = {"added", ""},
    [WEIGHTS_REPLACE_HOSTED] = {"added", ", in place of a hosted model"},
    [WEIGHTS_SAME] = {"same", ""},
    [WEIGHTS_SAME_BY_DIGESTS] = {"same", ", according to the registered digests"},
    [WEIGHTS_SAME_BUT_AUXILIARY] = {"same", ", according to the registered digests, but "
                                            "checkpoints or auxiliary files differ"},
    [WEIGHTS_SAME_IN_OTHER_FILES] =
        {"same", " in different files, according to the registered digests"},
    [WEIGHTS_REARRANGED] = {"different", ": the tensors are arranged differently"},
    [WEIGHTS_DIFFERENT] = {"different", ""},
    [WEIGHTS_OPAQUE] = {"unknown", " whether the weights differ: their registered digests are "
                                   "equal, but their files are not"},
    [WEIGHTS_NO_DIGEST] = {"unknown",
                           " whether the weights differ: a registration has no weight digest"},
    [WEIGHTS_UNIDENTIFIED] =
        {"unknown", " which files hold weights; every file that differs is shown as text"},
};

static json_t *tensors_of(const struct comparison *comparison)
{
    if (comparison->pair.tensors == NULL)
        return unknown_of(comparison, comparison->pair.tensors_gap);
    json_t *tensors = json_pack("{s:s}", "state", "shown");

    (void)json_object_update(tensors, comparison->pair.tensors);
    return tensors;
}

/* Call files_of() first, which finds the texts in UTF-16. */
static json_t *weights_json(const struct comparison *comparison)
{
    const struct version_side *from = &comparison->pair.sides[SIDE_FROM],
                              *to = &comparison->pair.sides[SIDE_TO];

    if (to->hosted != NULL)
        return verdict_json("none",
                            json_string(" are registered, because a provider hosts the model"));
    if (from->is_prompts || to->is_prompts) return weights_of_prompts(from, to);
    const struct verdict verdict = verdicts[versions_judge_weights(&comparison->pair)];
    const bool is_same = strcmp(verdict.state, "same") == 0;
    const bool has_other_base = is_same && strcmp(from->registered->version_registered.base,
                                                  to->registered->version_registered.base) != 0;
    json_t *weights = verdict_json(
        verdict.state,
        json_sprintf("%s%s", verdict.qualifier, has_other_base ? ", on a different base" : ""));

    if (!is_same) out_put(weights, "tensors", tensors_of(comparison));
    return weights;
}

/* Returns the sentence for an approver, or NULL if the registration declares the weights. */
static json_t *warning_of_known(const struct known_weights *known)
{
    const char *holder = known->holder->event.subject;

    if (known->is_declared) return NULL;
    if (known->converted != NULL)
        return json_sprintf("the version is converted from %s, whose weights are identical to "
                            "those of %s, so it contains no fine-tune",
                            known->converted, holder);
    return json_sprintf("the weights are identical to those of %s, which was registered "
                        "earlier; no training or merge has changed them",
                        holder);
}

/* Appends a clause to the phrase of `weights`. Known weights are not called new. */
static void qualify(json_t *weights, const char *joint, const char *clause)
{
    const bool is_known =
        json_object_get(weights, "known") != NULL && out_is(weights, "state", "added");
    json_t *qualifier =
        json_sprintf("%s; %s%s", out_text_in(weights, "qualifier"), joint, clause);

    out_put(weights, "text",
            json_sprintf("%s%s",
                         is_known ? "known weights" : phrase_of(out_text_in(weights, "state")),
                         json_string_value(allocated(qualifier))));
    out_put(weights, "qualifier", qualifier);
}

static enum tally_err add_unmerged(const struct origins *origins,
                                   const struct version_side *side, json_t *weights)
{
    struct unmerged found;
    const enum tally_err err = unmerged_find(origins, &side->manifest, &side->tensors, &found);

    if (err != TALLY_OK || found.holder == NULL) return err;
    out_put(weights, "known",
            json_pack("{s:s, s:o}", "subject", found.holder, "warning",
                      json_string(found.warning)));
    qualify(weights, "they include those of ", found.holder);
    return TALLY_OK;
}

/* Says in `weights` that an adapter changes nothing. Saved modules may be all that is trained,
 * so they prevent the warning. */
static enum tally_err add_idle(struct records records, const struct version_side *side,
                               json_t *weights)
{
    struct idle_adapter idle;
    const enum tally_err err = idle_adapter_find(&side->tensors, records.arena, &idle);

    if (err != TALLY_OK || idle.text == NULL) return err;
    if (!idle.has_modules) out_set_text(weights, "idle", idle.text);
    qualify(weights, "",
            idle.has_modules ? idle.text : "the adapter's matrices change nothing");
    return TALLY_OK;
}

/* Says in `weights` whose weights the version has, if they were registered before it. */
static enum tally_err add_known(struct records records, const struct comparison *comparison,
                                json_t *weights)
{
    const struct origins origins = {.cluster = records.cluster,
                                    .arena = records.arena,
                                    .diag = records.diag,
                                    .version = comparison->pair.sides[SIDE_TO].registered,
                                    .before = comparison->indexes[SIDE_TO]};
    struct known_weights known;
    const enum tally_err err = known_weights_find(&origins, &known);

    if (err != TALLY_OK) return err;
    if (known.holder == NULL)
        return add_unmerged(&origins, &comparison->pair.sides[SIDE_TO], weights);
    const char *holder = known.holder->event.subject;

    out_put(weights, "known",
            json_pack("{s:s, s:o*}", "subject", holder, "warning", warning_of_known(&known)));
    if (out_is(weights, "state", "same") && !text_begins(holder, "base/")) return TALLY_OK;
    qualify(weights,
            known.converted != NULL ? "they are converted from those of "
                                    : "they are those of ",
            holder);
    return TALLY_OK;
}

/* ---- the diff ---------------------------------------------------------------------------- */

/* Reads the registration that a SIDE or a dossier names, with the erasures of its documents. */
static enum tally_err open_side(struct records records, const struct documents *store,
                                const json_t *named, struct erasure_index *erasures,
                                uint64_t *ret_index, struct version_side *side)
{
    const char *version = out_text_in(named, "version");
    const struct event *registered = NULL;
    struct history history;
    struct tally_hash hash;
    enum tally_err err = records_of_subject(records, version, &history, &registered);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++)
        err = erasure_index_add(erasures, history.events[i].index, &history.events[i].event);
    if (err != TALLY_OK) return err;
    if (registered == NULL || !out_hash_in(named, "event", &hash) ||
        !hash_equal(&hash, &registered->hash) || event_artifact(registered, "adapter") == NULL)
        return fail(records.diag, TALLY_E_NOT_FOUND,
                    "the node that answered has no registration of %s", version);
    for (uint32_t i = 0; i < history.count; i++)
        if (hash_equal(&history.events[i].event.hash, &hash))
            *ret_index = history.events[i].index;
    err = versions_open_side(registered, store, erasures, side);
    return err == TALLY_OK && side->is_prompts && side->contents != NULL
               ? records_of_source(records, registered, &side->source)
               : err;
}

/* `from` may be NULL. Close the comparison even after an error. */
static enum tally_err open_comparison(struct records records, const struct diff_query *query,
                                      const json_t *from, const json_t *to,
                                      struct comparison *comparison)
{
    const struct documents *store = query->restricted ? NULL : query->store;
    const json_t *named[2] = {from, to};
    enum tally_err err = TALLY_OK;

    *comparison = (struct comparison){.restricted = query->restricted};
    for (int i = SIDE_TO; i >= SIDE_FROM && named[i] != NULL && err == TALLY_OK; i--)
        err = open_side(records, store, named[i], &comparison->erasures[i],
                        &comparison->indexes[i], &comparison->pair.sides[i]);
    return err == TALLY_OK ? versions_compare(&comparison->pair, records.arena) : err;
}

static void close_comparison(struct comparison *comparison)
{
    versions_close(&comparison->pair);
    erasure_index_free(&comparison->erasures[SIDE_FROM]);
    erasure_index_free(&comparison->erasures[SIDE_TO]);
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
    return json_pack("{s:s, s:s*, s:s*}", "state", text_same(from, to) ? "same" : "different",
                     "from", from, "to", to);
}

/* Adds `files` and `weights` to `runs_on` if its sides are different versions. */
static enum tally_err compare_sources(struct records records, const struct diff_query *query,
                                      json_t *runs_on)
{
    const json_t *old = json_object_get(runs_on, "from"), *new = json_object_get(runs_on, "to");
    struct comparison sources;

    if (!out_is(runs_on, "state", "different") ||
        !text_begins(out_text_in(old, "version"), "model/") ||
        !text_begins(out_text_in(new, "version"), "model/"))
        return TALLY_OK;
    enum tally_err err = open_comparison(records, query, old, new, &sources);

    if (err == TALLY_OK &&
        (json_object_set_new(runs_on, "files", files_of(&sources)) != 0 ||
         json_object_set_new(runs_on, "weights", weights_json(&sources)) != 0))
        err = TALLY_E_NO_MEMORY;
    close_comparison(&sources);
    return err;
}

enum tally_err diff_read(struct records records, const struct diff_query *query,
                         struct json_t **ret_diff)
{
    struct comparison own;
    const struct version_side *from = &own.pair.sides[SIDE_FROM],
                              *to = &own.pair.sides[SIDE_TO];
    enum tally_err err = open_comparison(records, query, query->from, query->to, &own);
    json_t *diff = NULL, *runs_on = err == TALLY_OK ? runs_on_of(from, to) : NULL;

    if (runs_on != NULL) err = compare_sources(records, query, runs_on);
    if (err == TALLY_OK) {
        json_t *of_sources = json_object_get(runs_on, "weights");

        if (out_is(runs_on, "state", "same") || of_sources != NULL)
            versions_keep_prompt_files(&own.pair);
        json_t *files = files_of(&own);

        diff = json_pack("{s:o*, s:o, s:o, s:o, s:o*, s:O*}", "from", name_of(query->from),
                         "to", name_of(query->to), "files", files, "weights",
                         out_is(of_sources, "state", "same") ? json_incref(of_sources)
                                                             : weights_json(&own),
                         "hosted", hosted_of(from->hosted, to->hosted), "runs_on", runs_on);
        err = diff == NULL ? TALLY_E_NO_MEMORY : diff_add_inputs(records, query, diff);
    }
    if (err == TALLY_OK) err = add_known(records, &own, json_object_get(diff, "weights"));
    if (err == TALLY_OK) err = add_idle(records, to, json_object_get(diff, "weights"));
    if (err == TALLY_OK) err = diff_add_training(records, query, diff);
    json_decref(runs_on);
    close_comparison(&own);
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
    struct tally_hash ledger_id;
    enum tally_err err = cluster_ledger_id(cluster_of(client), &ledger_id, diag);

    if (err != TALLY_OK) return err;
    err = documents_choose(remote, place, &ledger_id, space, diag);
    *ret_store = err == TALLY_OK ? space : NULL;
    return space->configured ? err : TALLY_OK;
}

const json_t *diff_shown_content(const json_t *file)
{
    return json_object_get(file, json_object_get(file, "view") == NULL ? "content" : "view");
}
