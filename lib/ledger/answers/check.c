/* Answers a client's question whether an artifact may run, with or without a status proof. */
#include "ledger/answers/check.h"

#include "formats/event/event_types.h"
#include "formats/event/level.h"
#include "governance/eligibility/mismatch.h"
#include "governance/proof/status.h"
#include "governance/state/governance.h"
#include "governance/state/serving.h"
#include "ledger/answers/consistent.h"
#include "ledger/answers/proven.h"
#include "ledger/storage/entries.h"
#include "ledger/storage/locators.h"

/* ---- the question ---- */

enum tally_err check_environment_of(const struct entries *entries, const char *endpoint,
                                    const char **ret_environment)
{
    struct about about;
    const enum tally_err err = about_get(entries, endpoint, strlen(endpoint), &about);

    if (err != TALLY_OK) return err;
    if (about.environment.size == 0) {
        tally_diag_set(entries->diag, "%s is not registered", endpoint);
        return TALLY_E_NOT_FOUND;
    }
    *ret_environment = (const char *)arena_copy(entries->arena, about.environment).data;
    return *ret_environment == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err check_model_of(const struct entries *entries, const struct endpoint *endpoint,
                              const struct served *served, const char **ret_model)
{
    if (served->how == SERVED_OBSERVED)
        return endpoint_model(entries, endpoint, &served->manifest_root, ret_model);
    *ret_model = subject_top(entries->arena, served->version);
    return *ret_model == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Use the query's manifest root, or else that of its version. */
static enum tally_err find_root(const struct entries *entries,
                                const struct tally_check_query *query,
                                struct tally_hash *ret_root)
{
    struct subject_state subject_state;
    bool found;
    enum tally_err err;

    if (query->manifest_root != NULL) {
        memcpy(ret_root->bytes, query->manifest_root, sizeof ret_root->bytes);
        return TALLY_OK;
    }
    err = subject_state_find(entries, query->version, strlen(query->version), &found,
                             &subject_state);
    *ret_root = subject_state.manifest_root;
    if (err != TALLY_OK || subject_state.registered) return err;
    tally_diag_set(entries->diag, "%s is not registered", query->version);
    return TALLY_E_NOT_FOUND;
}

/* Do the work of status_resolve() below LEVEL_ENDPOINTS, where its entries do not exist. */
static enum tally_err resolve_unproven(const struct entries *entries,
                                       struct eligibility_question *question)
{
    const char *environment = NULL;
    struct endpoint served;
    enum tally_err err = check_environment_of(entries, question->endpoint, &environment);

    question->environment = text_bytes(environment);
    if (err != TALLY_OK || question->model != NULL || question->version != NULL) return err;
    err = endpoint_get(entries, question->endpoint, &served);
    return err == TALLY_OK ? endpoint_model(entries, &served, &question->root, &question->model)
                           : err;
}

/* Fill in the fields that the client omitted: the root of a version, and the environment and
 * deployed model of an endpoint. The time stays 0. Whatever a verifier needs to do the same is
 * read through `provable`. */
static enum tally_err resolve(const struct entries *entries, const struct entries *provable,
                              const struct tally_question *asked,
                              struct eligibility_question *to)
{
    struct governance governance;
    enum tally_err err = status_question(asked, entries->arena, to);

    if (err == TALLY_OK) err = find_root(entries, &asked->check, &to->root);
    if (err == TALLY_OK && to->endpoint != NULL) {
        err = governance_get(entries, &governance);
        if (err == TALLY_OK)
            err = governance.level < LEVEL_ENDPOINTS ? resolve_unproven(entries, to)
                                                     : status_resolve(provable, to);
    }
    return err == TALLY_OK ? eligibility_environment(entries, to->environment) : err;
}

/* ---- mismatches ---- */

enum tally_err check_ever_deployed(struct store *store, const struct entries *stored,
                                   const char *endpoint, bool *ret_ever)
{
    enum tally_err err = TALLY_OK;
    uint64_t from = 0;

    *ret_ever = false;
    while (!*ret_ever && err == TALLY_OK) {
        struct locator locator;
        uint64_t index = 0;
        uint32_t count = 0;

        err = ledger_read_list(store, endpoint, EVENT_DEPLOYMENT_STARTED, from, UINT64_MAX, 1,
                               &index, &count, &from, stored->diag);
        if (err != TALLY_OK || count == 0) break;
        err = locators_get(stored, index, &locator);
        *ret_ever = err == TALLY_OK && locator.allowed;
    }
    return err;
}

/* Whatever a verifier needs for the same warning is read through `provable`. */
static enum tally_err warn_of_mismatch(struct store *store, const struct entries *entries,
                                       const struct entries *provable,
                                       const struct eligibility_question *question,
                                       struct tally_answer *answer)
{
    struct governance governance;
    bool mismatch = false;

    if (question->endpoint == NULL) return TALLY_OK;
    enum tally_err err = governance_get(entries, &governance);

    if (err != TALLY_OK) return err;
    const bool indexed = governance.level >= LEVEL_ENDPOINTS;

    err = mismatch_would_be(indexed ? provable : entries, question, &mismatch);
    if (mismatch) err = check_ever_deployed(store, entries, question->endpoint, &mismatch);
    if (!mismatch) return err;
    if (indexed) err = endpoint_index_read_marker(provable, question->endpoint);
    return err == TALLY_OK ? mismatch_warn(question->endpoint, NULL, entries->arena, answer)
                           : err;
}

/* ---- without a proof ---- */

struct asking {
    struct store *store;
    const struct tally_question *asked; /* NULL: `question` is complete */
    struct eligibility_question question;
    uint64_t now_ms;
    struct tally_answer *answer;
    uint64_t changes_ms;
};

static enum tally_err read_answer(const struct entries *entries, const struct applied *applied,
                                  void *context)
{
    struct asking *asking = context;
    struct eligibility_question *question = &asking->question;
    struct eligibility found;
    enum tally_err err = TALLY_OK;

    if (asking->asked != NULL) err = resolve(entries, entries, asking->asked, question);
    question->time_ms = asking->now_ms > applied->time_ms ? asking->now_ms : applied->time_ms;
    if (err == TALLY_OK) err = eligibility_answer(entries, question, &found);
    if (err == TALLY_OK && asking->asked != NULL)
        err = warn_of_mismatch(asking->store, entries, entries, question, &found.answer);
    if (err != TALLY_OK) return err;
    *asking->answer = found.answer;
    asking->answer->check.size = applied->size;
    asking->changes_ms = found.changes_ms;
    return TALLY_OK;
}

enum tally_err check_answer(struct store *store, struct arena *arena,
                            const struct eligibility_question *question,
                            struct tally_answer *ret_answer, struct tally_diag *diag)
{
    struct asking asking = {
        .question = *question, .now_ms = question->time_ms, .answer = ret_answer};

    return consistent_read(store, arena, read_answer, &asking, diag);
}

enum tally_err ledger_check(struct store *store, struct arena *arena,
                            const struct tally_question *question, uint64_t now_ms,
                            struct tally_answer *ret_answer, struct tally_diag *diag)
{
    uint64_t changes_ms;

    return ledger_check_until(store, arena, question, now_ms, ret_answer, &changes_ms, diag);
}

enum tally_err ledger_check_until(struct store *store, struct arena *arena,
                                  const struct tally_question *question, uint64_t now_ms,
                                  struct tally_answer *ret_answer, uint64_t *ret_changes_ms,
                                  struct tally_diag *diag)
{
    struct asking asking = {
        .store = store, .asked = question, .now_ms = now_ms, .answer = ret_answer};
    const enum tally_err err = consistent_read(store, arena, read_answer, &asking, diag);

    *ret_changes_ms = asking.changes_ms;
    return err;
}

/* ---- with a proof ---- */

struct proving {
    struct store *store;
    const struct tally_question *asked;
    uint64_t checkpoint_ms;
    struct status_notes notes;
    struct status_answer found;
};

static enum tally_err read_proven(const struct entries *stored, const struct applied *applied,
                                  void *context)
{
    struct proving *proving = context;
    const struct entries noted = status_entries(&proving->notes, stored->arena, stored->diag);
    struct eligibility_question question;
    struct status_answer unlimited;
    enum tally_err err;

    (void)applied;
    proving->notes.from = stored;
    proving->notes.count = 0;
    err = resolve(stored, &noted, proving->asked, &question);
    question.time_ms = proving->checkpoint_ms;
    if (err == TALLY_OK) err = status_find(&noted, &question, &proving->found);
    if (err == TALLY_OK)
        err = warn_of_mismatch(proving->store, stored, &noted, &question,
                               &proving->found.eligibility.answer);
    /* A verifier that asks about the environment does not know the model that is deployed at
     * the endpoint, so the proof must also answer the question without it. */
    if (err == TALLY_OK && question.model != NULL &&
        check_named(proving->asked->check.model) == NULL) {
        question.model = NULL;
        err = status_find(&noted, &question, &unlimited);
    }
    proving->notes.from = NULL;
    return err;
}

enum tally_err ledger_prove_check(struct store *store, struct state_tree *state_tree,
                                  struct arena *arena, const struct tally_question *question,
                                  uint64_t size, uint64_t now_ms,
                                  struct tally_answer *ret_answer,
                                  struct proof_extra *ret_extra, struct tally_diag *diag)
{
    const struct entries stored = entries_stored(store, arena, diag);
    struct proving *proving = arena_alloc(arena, sizeof *proving); /* too large to zero */
    struct locator locator;
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (proving != NULL) err = locators_get(&stored, size - 1, &locator);
    if (err != TALLY_OK) return err;
    proving->store = store;
    proving->asked = question;
    proving->checkpoint_ms = locator.time_ms;
    err = consistent_read(store, arena, read_proven, proving, diag);
    if (err != TALLY_OK) return err;
    if (status_outdated(&proving->found, now_ms)) {
        tally_diag_set(diag, "the answer may have changed since this checkpoint");
        return TALLY_E_BUSY;
    }
    *ret_answer = proving->found.eligibility.answer;
    ret_answer->check.size = size;
    return ledger_prove_notes(state_tree, size, &proving->notes, arena, ret_extra, diag);
}
