#include "ledger/apply/level5_indexes.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "governance/eligibility/verdict.h"
#include "governance/rules/release/endpoints.h"
#include "governance/state/code.h"
#include "governance/state/in_use.h"
#include "governance/state/registration.h"
#include "governance/state/serving.h"
#include "ledger/ledger_internal.h"

/* The state cannot be changed while its keys are visited, so they are collected first. A key
 * may occur twice. */
struct keys {
    struct bytes prefix;
    struct arena *arena;
    struct bytes *items; /* each is followed by a NUL */
    uint32_t count;
};

static void add_pending(void *context, struct bytes key, struct bytes value)
{
    struct keys *keys = context;

    (void)value;
    if (!bytes_begin_with(key, keys->prefix)) return;
    keys->items = arena_grow(keys->arena, keys->items, keys->count, sizeof *keys->items);
    ALLOCATED(keys->items != NULL);
    keys->items[keys->count] = arena_copy(keys->arena, key);
    ALLOCATED(keys->items[keys->count].data != NULL);
    keys->count++;
}

static bool add_stored(void *context, struct bytes key, struct bytes value)
{
    add_pending(context, key, value);
    return true;
}

static int compare_keys(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

/* The keys are sorted, because each node has flushed a different part of them. */
static enum tally_err visit(struct ledger *ledger, struct bytes prefix,
                            enum tally_err (*add)(const struct entries *, struct bytes key),
                            struct tally_diag *diag)
{
    struct keys keys = {.prefix = prefix};
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);
    struct entries entries = entries_pending(ledger->state, arena);

    entries.diag = diag;
    if (err == TALLY_OK) err = arena_open(0, &keys.arena);
    /* A forward scan could skip damaged data without an error. */
    if (err == TALLY_OK)
        err = store_scan_back(ledger->store, STORE_STATE, prefix, add_stored, &keys, diag);
    if (err == TALLY_OK) state_pending(ledger->state, add_pending, &keys);
    if (err == TALLY_OK) state_pending_subjects(ledger->state, add_pending, &keys);
    if (keys.count > 0) qsort(keys.items, keys.count, sizeof *keys.items, compare_keys);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        if (i > 0 && bytes_equal(keys.items[i], keys.items[i - 1])) continue;
        arena_reset(arena, 0);
        err = add(&entries, keys.items[i]);
    }
    arena_close(keys.arena);
    arena_close(arena);
    return err;
}

/* Every registered endpoint has a struct about (governance/state/subject.h). */
static enum tally_err add_endpoint(const struct entries *entries, struct bytes key)
{
    const char *endpoint = (const char *)key.data + 1;
    const enum tally_err err = endpoint_index_build(entries, endpoint);

    return err == TALLY_OK ? versions_in_use_build(entries, endpoint) : err;
}

/* The key is 'x', 0, a manifest root and an environment (governance/state/stage.h). */
static enum tally_err add_approved(const struct entries *entries, struct bytes key)
{
    struct tally_hash root;
    struct names versions;

    if (key.size <= 2 + sizeof root.bytes) return entry_damaged(entries, "approved artifact");
    memcpy(root.bytes, key.data + 2, sizeof root.bytes);
    const char *environment = (const char *)key.data + 2 + sizeof root.bytes;
    enum tally_err err = verdict_versions(entries, &root, text_bytes(environment), &versions);

    for (uint32_t i = 0; i < versions.count && err == TALLY_OK; i++) {
        struct registration version;

        err = registration_get(entries, versions.items[i], &version);
        if (err == TALLY_OK)
            err = approved_artifacts_add(entries, versions.items[i], &version, environment);
    }
    return err;
}

/* Runs name code by the hash of its registration. */
static enum tally_err add_code(const struct entries *entries, struct bytes key)
{
    const char *path = (const char *)key.data + 1;
    struct subject_state code;
    bool found = false;
    enum tally_err err = subject_state_find(entries, path, key.size - 1, &found, &code);

    if (err != TALLY_OK || !code.registered) return err;
    err = registered_path_put(entries, &code.registration, path);
    return err == TALLY_OK ? code_first_add(entries, path, &code.manifest_root) : err;
}

enum tally_err level5_indexes_build(struct ledger *ledger, struct tally_diag *diag)
{
    enum tally_err err = visit(ledger, text_bytes("wendpoint/"), add_endpoint, diag);

    if (err == TALLY_OK) err = visit(ledger, bytes_of("x", 2), add_approved, diag);
    return err == TALLY_OK ? visit(ledger, text_bytes("scode/"), add_code, diag) : err;
}
