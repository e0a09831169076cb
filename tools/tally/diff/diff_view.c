/* Compares the content of a file: as bytes, and in a VIEW (diff.h) as a plain text that may
 * have had another name, another encoding and other line ends. */
#include <jansson.h>
#include <string.h>

#include "artifact/file_names.h"
#include "base/text/encoding.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "diff/diff_work.h"
#include "output/out.h"

/* The entries of all `line_ends` of a diff. A file that needs more has no view. */
enum { LINE_ENDS_MAX = 64 * 1024 };

/* If only the old text is unknown, the new one is still worth reading. */
json_t *diff_content(const struct version_pair *pair, const struct file_change *change,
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
        if (!out_is(run, "end", end) &&
            (json_array_size(ends) == *room ||
             json_array_append_new(
                 ends, run = json_pack("{s:s, s:i}", "end", end, "lines", 0)) != 0)) {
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
    const char *encoding = text == NULL ? NULL : encoding_decode(file, text);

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

bool diff_add_views(const struct version_pair *pair, json_t *changes)
{
    struct arena *arena = NULL;

    if (arena_open(0, &arena) != TALLY_OK) return false;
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
