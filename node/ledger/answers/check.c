/* May these bytes run there, now? The question of a client, answered from the entries. */
#include <stdio.h>
#include <tally/client.h>

#include "governance/eligibility/legacy/standing.h"
#include "governance/proof/status.h"
#include "ledger/ledger_internal.h"

/* ---- the question ---- */

/* Decoding gives "" for what was not named. */
static const char *named(const char *text)
{
    return text == NULL || text[0] == '\0' ? NULL : text;
}

/* An endpoint is in an environment. */
static enum tally_err put_environment(const struct entries *entries,
                                      const struct tally_check_query *query,
                                      struct bytes *ret_environment)
{
    struct about about;
    enum tally_err err;

    if (named(query->endpoint) == NULL) {
        *ret_environment = text_bytes(query->environment);
        return TALLY_OK;
    }
    err = about_get(entries, query->endpoint, strlen(query->endpoint), &about);
    *ret_environment = about.environment;
    if (err != TALLY_OK || about.environment.size > 0) return err;
    tally_diag_set(entries->diag, "%s is not registered", query->endpoint);
    return TALLY_E_NOT_FOUND;
}

/* A version has bytes. */
static enum tally_err put_root(const struct entries *entries,
                               const struct tally_check_query *query,
                               struct tally_hash *ret_root)
{
    struct topic topic;
    bool found;
    enum tally_err err;

    if (query->manifest_root != NULL) {
        memcpy(ret_root->bytes, query->manifest_root, sizeof ret_root->bytes);
        return TALLY_OK;
    }
    err = topic_find(entries, query->version, strlen(query->version), &found, &topic);
    *ret_root = topic.manifest_root;
    if (err != TALLY_OK || topic.registered) return err;
    tally_diag_set(entries->diag, "%s is not registered", query->version);
    return TALLY_E_NOT_FOUND;
}

enum tally_err ledger_check(struct store *store, struct arena *arena,
                            const struct tally_check_query *query,
                            struct tally_check_result *ret_result, struct tally_diag *diag)
{
    const struct entries entries = entries_stored(store, arena, diag);
    struct standing *standing = arena_alloc(arena, sizeof *standing);
    struct standing_question question = {.version = named(query->version),
                                         .model = named(query->model)};
    struct applied applied = {0};
    enum tally_err err = standing == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    if (err == TALLY_OK) err = put_environment(&entries, query, &question.environment);
    if (err == TALLY_OK) err = put_root(&entries, query, &question.root);
    if (err == TALLY_OK) err = ledger_read_applied(store, &applied, diag);
    question.time_ms = applied.time_ms;
    if (err == TALLY_OK) err = standing_place(&entries, question.environment);
    if (err == TALLY_OK) err = standing_find(&entries, &question, standing);
    if (err == TALLY_OK) err = standing_tell(&entries, &question, standing, ret_result);
    if (err == TALLY_OK) ret_result->size = applied.size;
    return err;
}

/* ---- with a proof ---- */

enum tally_err ledger_prove_check(struct store *store, struct map *map, struct arena *arena,
                                  const struct tally_check_query *query, uint64_t size,
                                  struct tally_check_result *ret_result,
                                  struct proof_extra *ret_extra, struct tally_diag *diag)
{
    const struct entries stored = entries_stored(store, arena, diag);
    struct status_answer *answer = arena_alloc(arena, sizeof *answer);
    struct status_notes *notes = arena_zalloc(arena, 1, sizeof *notes);
    struct standing_question question = {.version = named(query->version),
                                         .model = named(query->model)};
    struct locator locator;
    struct entries entries;
    enum tally_err err = answer == NULL || notes == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    if (err == TALLY_OK) err = put_environment(&stored, query, &question.environment);
    if (err == TALLY_OK) err = put_root(&stored, query, &question.root);
    if (err == TALLY_OK) err = standing_place(&stored, question.environment);
    if (err == TALLY_OK) err = locators_get(&stored, size - 1, &locator);
    if (err != TALLY_OK) return err;
    question.time_ms = locator.time_ms;
    notes->from = &stored;
    entries = status_entries(notes, arena, diag);
    err = status_find(&entries, &question, answer);
    if (err == TALLY_OK)
        err = standing_tell(&entries, &question, &answer->standing, ret_result);
    if (err != TALLY_OK) return err;
    ret_result->size = size;
    return ledger_prove_notes(map, size, notes, arena, ret_extra, diag);
}
