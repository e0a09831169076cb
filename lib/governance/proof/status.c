#include "governance/proof/status.h"

#include <stdlib.h>

#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/level.h"
#include "governance/authority/in_force.h"
#include "governance/state/governance.h"
#include "governance/state/serving.h"
#include "governance/state/shown.h"

enum tally_err status_question(const struct tally_question *asked, struct arena *arena,
                               struct eligibility_question *ret_question)
{
    const struct tally_check_query *query = &asked->check;
    struct tally_hash *base_root;

    *ret_question =
        (struct eligibility_question){.environment = text_bytes(query->environment),
                                      .endpoint = text_or_null(query->endpoint),
                                      .version = text_or_null(query->version),
                                      .model = text_or_null(query->model),
                                      .strict = asked->strict,
                                      .weights = asked->weights,
                                      .weights_count = (uint32_t)asked->weights_count};
    if (query->manifest_root != NULL)
        memcpy(ret_question->root.bytes, query->manifest_root, TALLY_HASH_BYTES);
    if (asked->base_root == NULL) return TALLY_OK;
    base_root = arena_alloc(arena, sizeof *base_root);
    if (base_root == NULL) return TALLY_E_NO_MEMORY;
    memcpy(base_root->bytes, asked->base_root, TALLY_HASH_BYTES);
    ret_question->base_root = base_root;
    return TALLY_OK;
}

enum tally_err status_resolve(const struct entries *entries,
                              struct eligibility_question *question)
{
    const char *endpoint = question->endpoint, *environment;
    struct governance governance;
    enum tally_err err;

    if (endpoint == NULL) return TALLY_OK;
    err = governance_get(entries, &governance);
    if (err != TALLY_OK) return err;
    /* The tree of a lower level would prove that every endpoint is absent. */
    if (governance.level < LEVEL_ENDPOINTS)
        return fail(entries->diag, TALLY_E_LEVEL,
                    "a status proof covers an endpoint only from feature level %d on, and this "
                    "one is of level %u; give the environment, or run 'tally cluster upgrade'",
                    LEVEL_ENDPOINTS, (unsigned)governance.level);
    err = endpoint_index_environment(entries, endpoint, &environment);
    if (err != TALLY_OK) return err;
    question->environment = text_bytes(environment);
    if (question->model != NULL || question->version != NULL) return TALLY_OK;
    return endpoint_index_model(entries, endpoint, &question->root, &question->model);
}

bool status_outdated(const struct status_answer *answer, uint64_t now_ms)
{
    const uint64_t changes_ms = answer->eligibility.changes_ms;

    return changes_ms != 0 && changes_ms <= now_ms;
}

enum tally_err status_find(const struct entries *entries,
                           const struct eligibility_question *question,
                           struct status_answer *ret_answer)
{
    struct eligibility_question provable = *question;
    struct governance governance = {0};
    struct policy_note note = {.index = 0};
    enum tally_err err = governance_get(entries, &governance);

    *ret_answer = (struct status_answer){.config_version = governance.config};
    if (err == TALLY_OK)
        err = in_force_version(entries, question->time_ms, &ret_answer->policy_version);
    if (err == TALLY_OK && ret_answer->policy_version > 0)
        err = policy_note_get(entries, ret_answer->policy_version, &note);
    ret_answer->policy_digest = note.digest;
    provable.provable = true;
    if (err != TALLY_OK) return err;
    return eligibility_answer(entries, &provable, &ret_answer->eligibility);
}

static const struct shown_entry *find(const struct status_notes *notes, struct bytes key)
{
    for (uint32_t i = 0; i < notes->count; i++) {
        if (bytes_equal(notes->items[i].key, key)) return &notes->items[i];
    }
    return NULL;
}

static enum tally_err note(struct status_notes *notes, const struct entry_key *key,
                           struct arena *arena, const struct shown_entry **ret_entry,
                           struct tally_diag *diag)
{
    struct shown_entry *entry = &notes->items[notes->count];
    struct bytes value = {0};
    enum tally_err err;

    if (notes->from == NULL)
        return fail(diag, TALLY_E_PROOF,
                    "the status proof lacks a state entry that the answer depends on");
    if (notes->count == PROOF_EXTRA_SHOWN_MAX)
        return fail(diag, TALLY_E_TOO_LARGE,
                    "the answer depends on more than %d state entries, which is the limit "
                    "for a status proof",
                    PROOF_EXTRA_SHOWN_MAX);
    entry->key = arena_copy(arena, bytes_of(key->data, key->size));
    if (entry->key.data == NULL) return TALLY_E_NO_MEMORY;
    if (key->family != ENTRY_STATE || !shown(entry->key))
        return fail(diag, TALLY_E_INVALID,
                    "the answer depends on a state entry of type '%c', which a status proof "
                    "cannot contain",
                    key->data[0]);
    err = notes->from->get(notes->from->context, key, arena, &value, diag);
    if (err != TALLY_OK) return err;
    entry->part = shown_part(entry->key, value);
    notes->count++;
    *ret_entry = entry;
    return TALLY_OK;
}

static enum tally_err get(void *context, const struct entry_key *key, struct arena *arena,
                          struct bytes *ret_value, struct tally_diag *diag)
{
    struct status_notes *notes = context;
    const struct shown_entry *entry = find(notes, bytes_of(key->data, key->size));
    const enum tally_err err = entry != NULL ? TALLY_OK : note(notes, key, arena, &entry, diag);

    if (err != TALLY_OK || entry->part.data == NULL) return err;
    *ret_value = shown_value(entry->key, entry->part, arena);
    return ret_value->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

struct entries status_entries(struct status_notes *notes, struct arena *arena,
                              struct tally_diag *diag)
{
    return (struct entries){.get = get, .context = notes, .arena = arena, .diag = diag};
}

struct state_tree_leaf *status_leaves(const struct status_notes *notes, struct arena *arena)
{
    struct state_tree_leaf *leaves = arena_zalloc(arena, notes->count, sizeof *leaves);

    if (leaves == NULL) return NULL;
    for (uint32_t i = 0; i < notes->count; i++)
        shown_leaf(notes->items[i].key, notes->items[i].part, &leaves[i]);
    qsort(leaves, notes->count, sizeof *leaves, state_tree_compare);
    return leaves;
}

/* An absent value differs from an empty one. */
static void hash_field(struct hash_state *state, struct bytes field)
{
    const uint32_t size = field.data == NULL ? UINT32_MAX : (uint32_t)field.size;

    hash_update(state, &size, sizeof size);
    if (field.size > 0) hash_update(state, field.data, field.size);
}

struct tally_hash status_cache_key(const struct status_notes *notes, struct bytes tree,
                                   struct bytes proof)
{
    struct hash_state state;
    struct tally_hash key;

    hash_begin(&state);
    hash_update(&state, "entries", sizeof "entries");
    hash_field(&state, tree);
    hash_field(&state, proof);
    for (uint32_t i = 0; i < notes->count; i++) {
        hash_field(&state, notes->items[i].key);
        hash_field(&state, notes->items[i].part);
    }
    hash_finish(&state, &key);
    return key;
}
