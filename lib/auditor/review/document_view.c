#include "auditor/review/document_view.h"

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/scoped.h"
#include "base/text/encoding.h"
#include "base/text/inert.h"
#include "base/text/text.h"
#include "client/workflow/notes.h"
#include "client/workflow/register/contents.h"
#include "output/out.h"

enum { COLUMNS_MAX = 100 }; /* characters of a text on one line */

static const char *const state_words[] = {
    [DOCUMENT_VIEW_PRESENT] = "present",
    [DOCUMENT_VIEW_ERASED] = "erased",
    [DOCUMENT_VIEW_MISSING] = "missing",
    [DOCUMENT_VIEW_DAMAGED] = "damaged",
    [DOCUMENT_VIEW_OUT_OF_SCOPE] = DOCUMENTS_OUT_OF_SCOPE,
    [DOCUMENT_VIEW_UNREADABLE] = "unreadable",
};

const char *document_view_state_word(enum document_view_state state)
{
    return state_words[state];
}

/* ---- reading ---- */

static enum document_view_state state_named(const char *word)
{
    for (size_t i = 0; i < COUNT(state_words); i++)
        if (strcmp(word, state_words[i]) == 0) return (enum document_view_state)i;
    return DOCUMENT_VIEW_UNREADABLE;
}

/* The document in a field such as `rationale_digest` has the role "rationale". */
static const char *role_of(const struct event_document *named, struct arena *arena)
{
    size_t size = strnlen(named->role, LIMIT_NAME_SIZE);

    if (!named->id.salted && text_ends(named->role, "_digest")) size -= strlen("_digest");
    return arena_printf(arena, "%.*s", (int)size, named->role);
}

static bool is_prose(const char *role)
{
    static const char *const roles[] = {NOTES_REASON, NOTES_COMMENT, MODEL_CARD_KIND,
                                        "rationale", "purpose"};

    return text_among(role, roles, COUNT(roles));
}

/* A binary document gets no text. */
static enum tally_err add_text(struct document_view *view, const struct document *document,
                               struct arena *arena)
{
    /* In UTF-16 too, this much of a document gives more text than is shown. */
    constexpr size_t decoded_max = 2 * DOCUMENT_VIEW_TEXT_MAX + 8;
    struct bytes file = bytes_of(document->data, (size_t)document->size);

    if (encoding_of_mark(file) == nullptr && memchr(file.data, 0, file.size) != nullptr)
        return TALLY_OK;
    if (file.size > decoded_max) file.size = decoded_max;
    SCOPED(scoped_free) char *decoded = malloc(ENCODING_DECODED_SIZE(file.size));

    if (decoded == nullptr) return TALLY_E_NO_MEMORY;
    (void)encoding_decode(file, decoded);
    struct bytes text = text_bytes(decoded);

    (void)bytes_skip(&text, text_bytes("\xef\xbb\xbf"));
    if (bytes_begin_with(text, text_bytes("%PDF-"))) return TALLY_OK;
    if (text.size > DOCUMENT_VIEW_TEXT_MAX) {
        text.size = DOCUMENT_VIEW_TEXT_MAX;
        view->truncated = true;
    }
    char *copy = arena_alloc(arena, text.size + 1);

    if (copy == NULL) return TALLY_E_NO_MEMORY;
    (void)inert_copy(text, true, copy);
    view->text = copy;
    return TALLY_OK;
}

struct document_view *document_view_read(const struct documents *store,
                                         const struct event_document *named, bool erased,
                                         struct arena *arena)
{
    struct document_view *view = arena_zalloc(arena, 1, sizeof *view);
    const char *role = role_of(named, arena);
    struct document document = {0};

    if (view == NULL || role == NULL) return NULL;
    view->role = role;
    view->hash = named->id.hash;
    if (erased || store == NULL) {
        view->state = erased ? DOCUMENT_VIEW_ERASED : DOCUMENT_VIEW_MISSING;
        return view;
    }
    enum tally_err err = documents_get(store, &named->id, &document, NULL);

    view->state = state_named(documents_state(store, err));
    if (err != TALLY_OK) return view;
    view->size = document.size;
    if (is_prose(role)) err = add_text(view, &document, arena);
    document_free(&document);
    return err == TALLY_OK ? view : NULL;
}

/* ---- JSON ---- */

struct json_t *document_view_json(const struct document_view *view)
{
    if (view == NULL) return NULL;
    json_t *object = json_object();

    out_put(object, "role", json_string(view->role));
    out_put(object, "hash", out_json_hash(view->hash.bytes));
    out_put(object, "state", json_string(state_words[view->state]));
    if (view->state == DOCUMENT_VIEW_PRESENT)
        out_put(object, "size", out_json_number(view->size));
    if (view->truncated) out_put(object, "truncated", json_true());
    if (view->text != NULL) out_put(object, "text", json_string(view->text));
    return object;
}

struct json_t *document_views_json(const struct document_views *views)
{
    json_t *list = json_array();

    for (size_t i = 0; i < views->count; i++)
        out_push(list, document_view_json(&views->items[i]));
    return list;
}

/* ---- text ---- */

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

static void print_text(FILE *out, const char *label, const struct document_view *view,
                       size_t lines_max)
{
    struct bytes rest = text_bytes(view->text);
    const int width = (int)strlen(label);

    while (rest.size > 0 && strchr(" \n", rest.data[rest.size - 1]) != NULL) rest.size--;
    while (rest.size > 0 && rest.data[0] == '\n') (void)inert_take(&rest);
    for (size_t n = 0; n == 0 || (n < lines_max && rest.size > 0); n++) {
        const struct bytes line = take_line(&rest);

        (void)fprintf(out, "%-*s|%s%.*s\n", width, n == 0 ? label : "",
                      line.size > 0 ? " " : "", (int)line.size, (const char *)line.data);
    }
    if (rest.size > 0 || view->truncated)
        (void)fprintf(out, "%*sthe text continues: tally documents get %s\n", width, "",
                      OUT_HEX(view->hash.bytes));
}

void document_view_show(FILE *out, const char *label, const struct document_view *view,
                        size_t lines_max)
{
    const char *hash = OUT_HEX(view->hash.bytes);

    if (view->text != NULL) {
        print_text(out, label, view, lines_max);
        return;
    }
    (void)fprintf(out, "%s%s: ", label, view->role);
    switch (view->state) {
    case DOCUMENT_VIEW_PRESENT:
        (void)fprintf(out, "tally documents get %s\n", hash);
        break;
    case DOCUMENT_VIEW_ERASED:
        (void)fprintf(out, "erased (%s)\n", hash);
        break;
    case DOCUMENT_VIEW_OUT_OF_SCOPE:
        (void)fprintf(
            out, "outside your scope; ask for a role or a token that covers it (%s)\n", hash);
        break;
    case DOCUMENT_VIEW_MISSING:
    case DOCUMENT_VIEW_DAMAGED:
    case DOCUMENT_VIEW_UNREADABLE:
        (void)fprintf(out, "%s in the document store (%s)\n", state_words[view->state], hash);
        break;
    }
}
