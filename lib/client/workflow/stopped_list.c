#include "client/workflow/stopped_list.h"

#include <jansson.h>
#include <string.h>

#include "base/fail.h"
#include "base/limits.h"
#include "base/text/json_tree.h"
#include "base/text/text.h"

enum { CURSOR_SIZE = 256, PAGE_TIMEOUT_MS = 30000 };

/* Appends a page's items to the list, and replaces the cursor. It is "" after the last page. */
static enum tally_err take_page(const json_t *page, json_t *list, char cursor[CURSOR_SIZE],
                                struct tally_diag *diag)
{
    json_t *items = json_object_get(page, "items"), *size = json_object_get(page, "size");
    const json_t *next = json_object_get(page, "next");
    const char *text = json_is_string(next) ? json_string_value(next) : "";
    const bool continues =
        text[0] != '\0' && strlen(text) < CURSOR_SIZE && strcmp(text, cursor) != 0;

    if (!json_is_array(items) || !json_is_integer(size) || !(continues || json_is_null(next)))
        return fail(diag, TALLY_E_MALFORMED,
                    "the server's response is not a page of stopped versions");
    memcpy(cursor, text, strlen(text) + 1);
    if (json_array_extend(json_object_get(list, "items"), items) != 0 ||
        json_object_set(list, "size", size) != 0)
        return TALLY_E_NO_MEMORY;
    return TALLY_OK;
}

static void put_parameter(struct text *route, const char *name, const char *value)
{
    if (value == NULL) return;
    text_put(route, "&%s=", name);
    text_put_percent(route, value, strlen(value), "-._");
}

/* A wrong address gets 404 too, which must not seem to say that the model has no versions. */
static bool has_route(struct documents_client *client, const char *location,
                      const struct tally_hash *ledger_id)
{
    json_t *page = NULL;
    const enum tally_err err =
        documents_ask_server(client, location, ledger_id, "stops?limit=1", NULL, &page, NULL);

    json_decref(page);
    return err == TALLY_OK;
}

enum tally_err stopped_list_read(struct documents_client *client, const char *location,
                                 const struct tally_hash *ledger_id, const char *model,
                                 char **ret_json, struct tally_diag *diag)
{
    char cursor[CURSOR_SIZE] = "", route[3 * (LIMIT_SUBJECT_SIZE + CURSOR_SIZE) + 64];

    if (model != NULL && strlen(model) > LIMIT_SUBJECT_SIZE)
        return fail(diag, TALLY_E_INVALID, "the name of the model is too long");
    json_t *list = json_pack("{s:[]}", "items");
    enum tally_err err = list == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    client->timeout_ms = PAGE_TIMEOUT_MS;
    while (err == TALLY_OK) {
        struct text text = text_begin(route, sizeof route);
        struct documents_outcome outcome;
        json_t *page = NULL;

        text_put(&text, "stops?limit=500");
        put_parameter(&text, "model", model);
        put_parameter(&text, "cursor", text_or_null(cursor));
        err = documents_ask_server_noting(client, location, ledger_id, route, NULL, &page,
                                          &outcome, diag);
        if (err == TALLY_E_IO && outcome.is_down)
            err = TALLY_E_TIMEOUT;
        else if (err == TALLY_E_IO && outcome.status == 404 && model != NULL &&
                 has_route(client, location, ledger_id))
            err = fail(diag, TALLY_E_NOT_FOUND, "%s is not registered", model);
        if (err == TALLY_OK) err = take_page(page, list, cursor, diag);
        json_decref(page);
        if (cursor[0] == '\0') break;
    }
    char *made = err == TALLY_OK ? json_tree_text(list, JSON_COMPACT) : NULL;

    json_decref(list);
    if (made == NULL) return err == TALLY_OK ? TALLY_E_NO_MEMORY : err;
    *ret_json = made;
    return TALLY_OK;
}
