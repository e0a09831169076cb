/* Answers the query of tally_client_live(), which has one row for each live version.
 *
 * Its clients read a list without a denial as "everything may run". So the list also has a row
 * for each rollout, observation and alias that is denied. */
#include "governance/state/serving.h"
#include "ledger/answers/check.h"
#include "ledger/ledger.h"
#include "ledger/storage/entries.h"

static void put_answer(const struct tally_answer *answer, struct tally_live_endpoint *row)
{
    row->environment = answer->check.environment;
    memcpy(row->manifest_root, answer->check.manifest_root, sizeof row->manifest_root);
    row->answer = answer->check.answer;
    row->why = answer->check.why;
    row->warning = answer->check.warning;
}

/* The deployment name is copied into `arena`. */
static enum tally_err put_rollout(const struct endpoint *endpoint, struct arena *arena,
                                  struct tally_live_endpoint *row)
{
    const struct served *rollout = endpoint_find(endpoint, SERVED_ROLLOUT, NULL);

    row->next_deployment = "";
    if (rollout == NULL) return TALLY_OK;
    memcpy(row->next_root, rollout->manifest_root.bytes, sizeof row->next_root);
    row->next_deployment = (const char *)arena_copy(arena, text_bytes(rollout->name)).data;
    return row->next_deployment == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* A named endpoint has one row, for its newest live version, even if nothing is live. */
static enum tally_err list_one(struct store *store, const struct entries *entries,
                               const struct tally_live_query *query, uint64_t now_ms,
                               struct tally_live_result *result)
{
    static const struct served nothing = {.version = "", .name = ""};
    struct tally_live_endpoint *row = arena_zalloc(entries->arena, 1, sizeof *row);
    const char *environment = check_named(query->environment);
    struct tally_question question = {.check.endpoint = query->endpoint};
    struct tally_answer answer;
    struct endpoint endpoint;
    struct tally_hash digest;
    bool wanted = true;
    enum tally_err err =
        row == NULL ? TALLY_E_NO_MEMORY : endpoint_get(entries, query->endpoint, &endpoint);

    if (err != TALLY_OK) return err;
    const struct served *live = endpoint_find(&endpoint, SERVED_LIVE, NULL);
    if (live == NULL) live = &nothing;
    question.check.manifest_root = live->manifest_root.bytes;
    err = ledger_check(store, entries->arena, &question, now_ms, &answer, entries->diag);
    if (err == TALLY_OK && query->weights != NULL) {
        memcpy(digest.bytes, query->weights, sizeof digest.bytes);
        err = eligibility_contains(entries, &live->manifest_root, &digest, &wanted);
    }
    if (err != TALLY_OK) return err;
    put_answer(&answer, row);
    row->endpoint = query->endpoint;
    row->version = live->version;
    row->deployment = live->name;
    wanted = wanted && (environment == NULL || strcmp(environment, row->environment) == 0);
    *result = (struct tally_live_result){row, wanted ? 1 : 0, "", answer.check.size};
    return put_rollout(&endpoint, entries->arena, row);
}

/* The arena of `scratch` holds one endpoint at a time. */
static enum tally_err put_rows(const struct tally_serving_result *page,
                               const struct entries *scratch, struct arena *arena,
                               struct tally_live_result *result)
{
    struct tally_live_endpoint *rows = arena_zalloc(arena, page->items_count, sizeof *rows);
    struct endpoint endpoint = {.count = 0};
    enum tally_err err = rows == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    size_t count = 0;

    for (size_t i = 0; i < page->items_count && err == TALLY_OK; i++) {
        const struct tally_serving *item = &page->items[i];
        const bool live = item->how == TALLY_SERVING_LIVE;

        if (!live && item->answer->check.answer == TALLY_OK) continue;
        if (count == 0 || strcmp(rows[count - 1].endpoint, item->subject) != 0) {
            arena_reset(scratch->arena, 0);
            err = endpoint_get(scratch, item->subject, &endpoint); /* a model has no items */
        }
        struct tally_live_endpoint *row = &rows[count++];

        put_answer(item->answer, row);
        row->endpoint = item->subject;
        row->version = item->version[0] != '\0' ? item->version : item->answer->check.version;
        row->deployment = live ? item->name : "";
        if (err == TALLY_OK) err = put_rollout(&endpoint, arena, row);
    }
    *result = (struct tally_live_result){rows, count, page->next, page->size};
    return err;
}

enum tally_err ledger_live(struct store *store, struct arena *arena,
                           const struct tally_live_query *query, uint64_t now_ms,
                           struct tally_live_result *ret_result, struct tally_diag *diag)
{
    const struct tally_serving_query all = {
        .environment = query->environment, .weights = query->weights, .after = query->after};
    struct entries entries = entries_stored(store, arena, diag);
    struct tally_serving_result page;
    enum tally_err err;

    if (check_named(query->endpoint) != NULL)
        return list_one(store, &entries, query, now_ms, ret_result);
    err = ledger_serving(store, arena, &all, now_ms, &page, diag);
    if (err == TALLY_OK) err = arena_open(0, &entries.arena);
    if (err != TALLY_OK) return err;
    err = put_rows(&page, &entries, arena, ret_result);
    arena_close(entries.arena);
    return err;
}
