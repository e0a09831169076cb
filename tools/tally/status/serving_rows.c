#include "status/serving_rows.h"

#include <jansson.h>
#include <string.h>

#include "client/read/history.h"
#include "governance/eligibility/mismatch.h"
#include "log/cluster.h"
#include "output/out.h"
#include "status/serving_list.h"

struct listing {
    struct arena *arena;
    json_t *rows;
    struct served *items; /* one for each row */
    uint32_t count;
};

static bool add_row(void *context, const struct tally_serving *item)
{
    struct listing *listing = context;
    struct served served = {
        .how = (enum served_how)item->how, .version = "", .name = "", .index = item->index};
    json_t *row = serving_json(item);

    memcpy(served.manifest_root.bytes, item->manifest_root, TALLY_HASH_BYTES);
    listing->items = arena_grow(listing->arena, listing->items, listing->count, sizeof served);
    if (listing->items != NULL) listing->items[listing->count++] = served;
    return json_array_append_new(listing->rows, row) == 0 && listing->items != NULL &&
           json_object_set_new(row, "differs", json_false()) == 0;
}

/* Only an endpoint that has nothing but observations needs a query. */
static enum tally_err find_deployed(struct tally_client *client, const char *subject,
                                    const struct endpoint *endpoint, bool *ret_ever,
                                    struct tally_diag *diag)
{
    struct history started = {.count = 0};
    struct arena *arena = NULL;

    *ret_ever = endpoint_count(endpoint, SERVED_OBSERVED) < endpoint->count;
    if (*ret_ever) return TALLY_OK;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK)
        err = history_read(cluster_of(client), subject, EVENT_DEPLOYMENT_STARTED, arena,
                           &started, diag);
    *ret_ever = started.count > 0;
    arena_close(arena);
    return err;
}

/* Returns 0, or -1 without memory. */
static int mark_row(json_t *row, uint64_t index, bool strict)
{
    const char *endpoint = out_text_in(row, "endpoint"), *earlier = out_text_in(row, "warning");
    json_t *text = json_sprintf("%s" MISMATCH_TEXT, endpoint);

    if (text == NULL) return -1;
    int status =
        json_object_set_new(row, "warning",
                            json_sprintf("%s%s%s", earlier, earlier[0] == '\0' ? "" : "; ",
                                         json_string_value(text)));

    status |= json_array_append_new(json_object_get(row, "warnings"),
                                    json_pack("{s:s, s:o, s:o}", "type", MISMATCH_WARNING,
                                              "text", text, "index", out_json_number(index)));
    status |= json_object_set_new(row, "differs", json_true());
    if (!strict || !json_is_true(json_object_get(row, "may_run"))) return status;
    return status |
           json_object_update_new(
               row,
               json_pack("{s:b, s:i, s:s, s:o, s:n, s:n}", "may_run", 0, "status",
                         (int)TALLY_E_WARNING, "reason", "warning", "why",
                         json_sprintf("%s is approved, but it has a warning, which fails a "
                                      "strict check",
                                      out_text_in(row, "version")),
                         "valid_until", "valid_until_ms"));
}

static const char *endpoint_of(const struct listing *listing, uint32_t n)
{
    return out_text_in(json_array_get(listing->rows, n), "endpoint");
}

/* The rows of one endpoint are consecutive. */
static enum tally_err mark_rows(struct tally_client *client, const struct listing *listing,
                                bool strict, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;
    uint32_t end = 0;

    for (uint32_t first = 0; first < listing->count && err == TALLY_OK; first = end) {
        const char *subject = endpoint_of(listing, first);
        bool ever = false;

        while (end < listing->count && strcmp(endpoint_of(listing, end), subject) == 0) end++;
        const struct endpoint endpoint = {end - first, &listing->items[first]};

        err = find_deployed(client, subject, &endpoint, &ever, diag);
        for (uint32_t i = first; i < end && err == TALLY_OK; i++)
            if (mismatch_is(&endpoint, ever, &listing->items[i]) &&
                mark_row(json_array_get(listing->rows, i), listing->items[i].index, strict) !=
                    0)
                err = TALLY_E_NO_MEMORY;
    }
    return err;
}

enum tally_err serving_rows_read(struct output *output, struct tally_client *client,
                                 struct tally_serving_query query, json_t *rows)
{
    struct listing listing = {.rows = rows};
    struct tally_diag diag = {""};
    enum tally_err err = arena_open(0, &listing.arena);

    if (err != TALLY_OK) return output_fail(output, err, NULL);
    err = serving_each(output, client, query, add_row, &listing);
    if (err == TALLY_OK) {
        err = mark_rows(client, &listing, query.strict, &diag);
        if (err != TALLY_OK) err = cluster_fail(output, err, &diag);
    }
    arena_close(listing.arena);
    return err;
}
