#include "governance/rules/retraction/catalogue.h"

#include <stdlib.h>

#include "base/work.h"
#include "crypto/hash.h"
#include "governance/state/recipe.h"
#include "governance/state/subject.h"

static enum tally_err read_output(const struct entries *entries, struct catalogued *run)
{
    struct subject_state state;
    struct origin origin;
    enum tally_err err = subject_state_of(entries, run->path, &state);

    if (err != TALLY_OK || !state.has_bytes) return err;
    err = origin_get(entries, run->path, &origin);
    run->registration.root = state.manifest_root;
    run->registration.index =
        max_u64(run->registration.index, origin.completed.signature.index);
    return err;
}

static int compare_ages(const void *a, const void *b)
{
    const uint64_t left = ((const struct catalogued *)a)->registration.index,
                   right = ((const struct catalogued *)b)->registration.index;

    return (left > right) - (left < right);
}

enum tally_err catalogue_read(const struct entries *entries, struct catalogue *ret_catalogue)
{
    struct catalogue *all = ret_catalogue;
    struct entry_keys keys;
    enum tally_err err = entry_keys(entries, KEY_OF_TEXT('O', ""), &keys);

    *all = (struct catalogue){.items =
                                  arena_zalloc(entries->arena, keys.count, sizeof *all->items)};
    if (all->items == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        const char *path = (const char *)keys.items[i].data + 1;
        const enum event_subject_kind kind = event_subject_kind(path, NULL);

        if (path[0] == '\0' || kind == SUBJECT_CODE) continue; /* "": a list of shared keys */
        struct catalogued *subject = &all->items[all->count++];

        *subject = (struct catalogued){.path = path, .kind = kind, .counts = true};
        err = registration_get(entries, path, &subject->registration);
        if (err == TALLY_OK && kind == SUBJECT_RUN) err = read_output(entries, subject);
    }
    if (err != TALLY_OK) return err;
    qsort(all->items, all->count, sizeof *all->items, compare_ages);
    for (uint32_t i = 0; i < all->count; i++) {
        uint32_t *position = MAP_PUT(entries->arena, &all->positions, all->items[i].path);

        if (position == NULL) return TALLY_E_NO_MEMORY;
        *position = i;
    }
    for (uint32_t i = 0; i < all->count && err == TALLY_OK; i++)
        if (!registration_counts(&all->items[i].registration))
            err = catalogue_discount(entries, all, &all->items[i]);
    return err;
}

enum tally_err catalogue_find(const struct entries *entries, const struct catalogue *catalogue,
                              const char *path, struct catalogued **ret_subject)
{
    const uint32_t *position = MAP_GET(&catalogue->positions, path);

    *ret_subject = &catalogue->items[position == NULL ? 0 : *position];
    return position == NULL ? entry_damaged(entries, "name of a registration") : TALLY_OK;
}

enum tally_err catalogue_discount(const struct entries *entries,
                                  const struct catalogue *catalogue, struct catalogued *subject)
{
    struct catalogued *run;
    struct origin origin;
    enum tally_err err = origin_get(entries, subject->path, &origin);

    subject->counts = false;
    if (err != TALLY_OK || origin.run[0] == '\0') return err;
    err = catalogue_find(entries, catalogue, origin.run, &run);
    if (err == TALLY_OK) run->counts = false;
    return err;
}

bool catalogued_is_among(const struct catalogued *subject, uint32_t count,
                         struct hash_index *contents)
{
    work_compare(1 + count);
    for (uint32_t i = 0; i < count; i++)
        if (hash_index_has(contents, &subject->registration.keys.items[i])) return true;
    return hash_index_has(contents, &subject->registration.root);
}

enum tally_err catalogued_add_to(const struct catalogued *subject, struct hash_index *contents)
{
    const struct registration *registration = &subject->registration;
    const enum tally_err err = hash_index_add_all(contents, registration_own(registration));

    if (err != TALLY_OK || hash_is_zero(&registration->root)) return err;
    return hash_index_add(contents, &registration->root);
}
