#include "review/document_view.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/inert.h"
#include "base/text/lines.h"
#include "base/text/text.h"
#include "client/workflow/notes.h"
#include "client/workflow/register/contents.h"
#include "output/out.h"

enum { COLUMNS_MAX = 100 }; /* characters of a text on one line */

/* ---- documents ----------------------------------------------------------------------- */

static void add_text(json_t *view, const struct document *document)
{
    struct bytes text = bytes_of(document->data, (size_t)document->size);

    if (lines_utf8(&text, NULL) != TALLY_OK || memchr(text.data, 0, text.size) != NULL ||
        text_begins((const char *)text.data, "%PDF-"))
        return;
    if (text.size > DOCUMENT_VIEW_TEXT_MAX) {
        text.size = DOCUMENT_VIEW_TEXT_MAX;
        out_put(view, "truncated", json_true());
    }
    char *copy = malloc(text.size + 1);

    if (copy == NULL) return;
    out_put(view, "text", json_stringn(copy, inert_copy(text, true, copy)));
    free(copy);
}

struct json_t *document_view(const struct documents *store, const struct event_document *named,
                             bool erased)
{
    struct document document = {0};
    char role[LIMIT_NAME_SIZE + 1];
    const enum tally_err err = erased || store == NULL
                                   ? TALLY_E_NOT_FOUND
                                   : documents_get(store, &named->id, &document, NULL);
    const char *state = erased ? "erased" : documents_state(store, err);

    (void)snprintf(role, sizeof role, "%s", named->role);
    if (!named->id.salted && text_ends(role, "_digest"))
        role[strlen(role) - strlen("_digest")] = '\0';
    json_t *view = json_pack("{s:s, s:o, s:s}", "role", role, "hash",
                             out_json_hash(named->id.hash.bytes), "state", state);
    if (err != TALLY_OK) return view;
    out_put(view, "size", out_json_number(document.size));
    if (workflow_word_in(
            NOTES_REASON " " NOTES_COMMENT " " MODEL_CARD_KIND " rationale purpose", role))
        add_text(view, &document);
    document_free(&document);
    return view;
}

/* Cuts one line from the text. A long line is wrapped here, because a terminal would continue
 * it without the "| ". */
static struct bytes take_line(struct bytes *rest)
{
    const uint8_t *start = rest->data;
    struct bytes after_space = {0};

    for (size_t columns = 0; rest->size > 0; columns++) {
        const struct bytes before = *rest;
        const uint32_t c = inert_take(rest);

        if (c == '\n') return bytes_of(start, (size_t)(before.data - start));
        if (c == ' ') after_space = *rest;
        if (columns < COLUMNS_MAX) continue;
        *rest = after_space.data != NULL ? after_space : before;
        break;
    }
    return bytes_of(start, (size_t)(rest->data - start));
}

static void print_text(FILE *out, const char *label, const json_t *view, size_t lines_max)
{
    struct bytes rest = text_bytes(out_text_in(view, "text"));
    const int width = (int)strlen(label);

    while (rest.size > 0 && strchr(" \n", rest.data[rest.size - 1]) != NULL) rest.size--;
    while (rest.size > 0 && rest.data[0] == '\n') (void)inert_take(&rest);
    for (size_t n = 0; n == 0 || (n < lines_max && rest.size > 0); n++) {
        const struct bytes line = take_line(&rest);

        (void)fprintf(out, "%-*s|%s%.*s\n", width, n == 0 ? label : "",
                      line.size > 0 ? " " : "", (int)line.size, (const char *)line.data);
    }
    if (rest.size > 0 || out_true_in(view, "truncated"))
        (void)fprintf(out, "%*sthe text continues: tally documents get %s\n", width, "",
                      out_text_in(view, "hash"));
}

void document_view_print(FILE *out, const char *label, const struct json_t *view,
                         size_t lines_max)
{
    const char *state = out_text_in(view, "state"), *hash = out_text_in(view, "hash");
    const char *role = out_text_in(view, "role");

    if (json_object_get(view, "text") != NULL)
        print_text(out, label, view, lines_max);
    else if (strcmp(state, "present") == 0)
        (void)fprintf(out, "%s%s: tally documents get %s\n", label, role, hash);
    else if (strcmp(state, "erased") == 0)
        (void)fprintf(out, "%s%s: erased (%s)\n", label, role, hash);
    else if (strcmp(state, DOCUMENTS_OUT_OF_SCOPE) == 0)
        (void)fprintf(
            out, "%s%s: outside your scope; ask for a role or a token that covers it (%s)\n",
            label, role, hash);
    else
        (void)fprintf(out, "%s%s: %s in the document store (%s)\n", label, role, state, hash);
}

/* ---- names --------------------------------------------------------------------------- */

/* Finds the next principal/<id> at or after `from` that is a word of its own in `text`. */
static const char *find_principal(const char *text, const char *from,
                                  char ret_principal[LIMIT_SUBJECT_SIZE + 1])
{
    static const char prefix[] = "principal/";

    for (const char *at = strstr(from, prefix); at != NULL; at = strstr(at + 1, prefix)) {
        const size_t id =
            strspn(at + strlen(prefix), "abcdefghijklmnopqrstuvwxyz0123456789._-");
        const size_t size = strlen(prefix) + id;

        if ((at > text && strchr(" :,(", at[-1]) == NULL) || at[size] == '/' ||
            size > LIMIT_SUBJECT_SIZE)
            continue;
        (void)snprintf(ret_principal, LIMIT_SUBJECT_SIZE + 1, "%.*s", (int)size, at);
        if (event_subject_kind(ret_principal, NULL) == SUBJECT_PRINCIPAL) return at;
    }
    return NULL;
}

typedef void string_visit(json_t *string, json_t *context);

/* Visits the strings of a value, except for the texts of documents and of a diff. */
static void each_string(json_t *value, string_visit *visit, json_t *context)
{
    const char *key;
    json_t *member;

    if (json_is_string(value)) visit(value, context);
    JSON_EACH (value, item) each_string(item, visit, context);
    json_object_foreach(value, key, member)
    {
        const bool is_text = strcmp(key, "text") == 0 && json_object_get(value, "role") != NULL;
        const bool is_diff = json_object_get(value, "weights") != NULL &&
                             workflow_word_in("files weights hosted", key);

        if (!is_text && !is_diff) each_string(member, visit, context);
    }
}

static void collect_people(json_t *string, json_t *people)
{
    const char *text = json_string_value(string);
    char principal[LIMIT_SUBJECT_SIZE + 1];

    for (const char *at = text; (at = find_principal(text, at, principal)) != NULL; at++)
        out_put(people, principal, json_null());
}

const char *document_view_name(struct naming_index *index, const struct documents *store,
                               const char *principal, char ret_name[NAMES_SIZE_MAX + 1])
{
    const struct naming naming = naming_find(index, principal);
    struct document document = {0};

    if (naming.state != NAMING_RECORDED) return naming.state == NAMING_NONE ? "none" : "erased";
    /* The ledger cannot check a name, and `tally append` can commit to any file. */
    const bool valid =
        store != NULL && documents_get(store, &naming.document, &document, NULL) == TALLY_OK &&
        names_fault(principal, bytes_of(document.data, (size_t)document.size)) == NULL;

    if (valid) memcpy(ret_name, document.data, (size_t)document.size + 1);
    document_free(&document);
    return valid ? "present" : "unavailable";
}

struct json_t *document_view_names(struct naming_index *index, const struct documents *store,
                                   const struct json_t *value)
{
    json_t *people = json_object(), *names = json_object(), *unused;
    char name[NAMES_SIZE_MAX + 1];
    const char *principal;

    if (store != NULL) each_string((json_t *)value, collect_people, people);
    json_object_foreach(people, principal, unused)
    {
        if (strcmp(document_view_name(index, store, principal, name), "present") == 0)
            out_put(names, principal, json_string(name));
    }
    json_decref(people);
    return names;
}

static void put_names(json_t *string, json_t *names)
{
    char principal[LIMIT_SUBJECT_SIZE + 1], shown[NAMES_SHOWN_SIZE], *named = NULL;
    const char *text = json_string_value(string), *from = text;
    size_t size;
    FILE *to = open_memstream(&named, &size);

    if (to == NULL) return;
    for (const char *at; (at = find_principal(text, from, principal)) != NULL;) {
        const char *name = out_text_or_null(names, principal);

        (void)fprintf(to, "%.*s%s", (int)(at - from), from, names_show(principal, name, shown));
        from = at + strlen(principal);
    }
    (void)fputs(from, to);
    if (fclose(to) == 0 && from != text) (void)json_string_set(string, named);
    free(named);
}

void document_view_rename(struct json_t *value, const struct json_t *names)
{
    if (json_object_size(names) > 0) each_string(value, put_names, (json_t *)names);
}
