#include "report/impact.h"

#include <jansson.h>
#include <stdlib.h>

#include "governance/state/code.h"
#include "governance/state/data_files.h"
#include "report/impact_serving.h"

/* ---- a copy of the entries that provenances read ----
 *
 * Two scans cost far less than several lookups for each version. */

struct impact_entry {
    struct bytes key, value;
};

static bool copy_entry(void *context, struct bytes key, struct bytes value)
{
    struct impact *impact = context;
    const struct impact_entry entry = {arena_copy(impact->arena, key),
                                       arena_copy(impact->arena, value)};

    impact->copied =
        entry.key.data == NULL || entry.value.data == NULL
            ? NULL
            : arena_grow(impact->arena, impact->copied, impact->copied_count, sizeof entry);
    if (impact->copied != NULL) impact->copied[impact->copied_count] = entry;
    impact->copied_count++;
    return impact->copied != NULL;
}

static const char copied_tags[] = {'O', 'W'}; /* ascending: registration.h, content.h */

static enum tally_err copy_entries(struct impact *impact)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < sizeof copied_tags && err == TALLY_OK; i++) {
        err = replay_scan(impact->query.replay, bytes_of(&copied_tags[i], 1), copy_entry,
                          impact, impact->query.diag);
        if (impact->copied_count > 0 && impact->copied == NULL) err = TALLY_E_NO_MEMORY;
    }
    return err;
}

static int compare_entries(const void *a, const void *b)
{
    const struct impact_entry *x = a, *y = b;

    return bytes_compare(x->key, y->key);
}

static enum tally_err get_entry(void *context, const struct entry_key *key, struct arena *arena,
                                struct bytes *ret_value, struct tally_diag *diag)
{
    const struct impact *impact = context;
    const struct impact_entry wanted = {.key = bytes_of(key->data, key->size)}, *found = NULL;

    if (key->family != ENTRY_STATE ||
        memchr(copied_tags, key->data[0], sizeof copied_tags) == NULL) {
        const struct entries *all = replay_entries(impact->query.replay, diag);

        return all->get(all->context, key, arena, ret_value, diag);
    }
    if (impact->copied_count > 0)
        found = bsearch(&wanted, impact->copied, impact->copied_count, sizeof wanted,
                        compare_entries);
    *ret_value = found == NULL ? wanted.value : found->value;
    return TALLY_OK;
}

/* ---- what a finding against the subject reaches ---- */

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct tally_hash));
}

static enum tally_err read_subject(struct impact *impact)
{
    const char *subject = impact->query.subject;
    struct entries entries = impact->entries;
    struct registration registration;
    struct hashes attached = {.count = 0};

    entries.arena = impact->arena;
    if (event_subject_kind(subject, NULL) == SUBJECT_CODE)
        return code_first_get(&entries, subject, &impact->first_code);
    enum tally_err err = registration_get(&entries, subject, &registration);

    if (err == TALLY_OK) err = registration_attached(impact->arena, &registration, &attached);
    if (err == TALLY_OK) err = data_files_get(&entries, subject, &impact->keys);
    if (err == TALLY_OK) err = hashes_add_all(impact->arena, &impact->keys, attached);
    if (err == TALLY_OK && impact->keys.count > 1)
        qsort(impact->keys.items, impact->keys.count, sizeof *impact->keys.items, compare_keys);
    return err;
}

static bool is_reached(const struct impact *impact, const struct provenance_item *item)
{
    const struct registration *registration = &item->registration;

    if (impact->first_code != NULL)
        return provenance_is_ancestor(item) &&
               (names_have(&registration->origins, impact->first_code) ||
                json_object_get(impact->query.ran_code, item->subject) != NULL);
    for (uint32_t i = 0; i < registration->keys.count && impact->keys.count > 0; i++)
        if (bsearch(&registration->keys.items[i], impact->keys.items, impact->keys.count,
                    sizeof *impact->keys.items, compare_keys) != NULL)
            return true;
    return false;
}

const struct provenance_item *impact_find(const struct impact *impact,
                                          const struct provenance *provenance)
{
    const struct provenance_item *found = NULL;

    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];

        if (found != NULL && item->link != found->link) break;
        if (strcmp(item->subject, impact->query.subject) == 0) return item;
        if (found == NULL && is_reached(impact, item)) found = item;
    }
    return found;
}

enum tally_err impact_provenance(struct impact *impact, const char *subject,
                                 struct provenance *ret_provenance)
{
    struct registration registration;

    arena_reset(impact->entries.arena, 0);
    *ret_provenance = (struct provenance){.count = 0};
    const enum tally_err err = registration_get(&impact->entries, subject, &registration);

    return err == TALLY_OK
               ? provenance_read(&impact->entries, subject, &registration, NULL, ret_provenance)
               : err;
}

/* ---- the users ---- */

static enum tally_err add_if_user(struct impact *impact, const char *version)
{
    struct provenance provenance;
    const enum tally_err err = impact_provenance(impact, version, &provenance);

    if (err != TALLY_OK || impact_find(impact, &provenance) == NULL) return err;
    const struct registration *registration = &provenance.items[0].registration;
    const struct impact_user user = {version, registration->index,
                                     impact_serves(impact, version, &registration->root)};

    impact->users = arena_grow(impact->arena, impact->users, impact->count, sizeof user);
    if (impact->users == NULL) return TALLY_E_NO_MEMORY;
    impact->users[impact->count++] = user;
    impact->serving_count += user.serving;
    return TALLY_OK;
}

static int compare_users(const void *a, const void *b)
{
    const struct impact_user *x = a, *y = b;

    if (x->serving != y->serving) return x->serving ? -1 : 1;
    return (x->index < y->index) - (x->index > y->index);
}

bool impact_accepts(const char *subject)
{
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);

    return kind == SUBJECT_BASE || kind == SUBJECT_DATASET || kind == SUBJECT_CODE ||
           kind == SUBJECT_VERSION;
}

enum tally_err impact_open(const struct impact_query *query, struct impact *ret_impact)
{
    struct impact *impact = ret_impact;

    *impact = (struct impact){
        .query = *query, .entries = {.get = get_entry, .context = impact, .diag = query->diag}};
    enum tally_err err = arena_open(0, &impact->arena);

    if (err == TALLY_OK) err = arena_open(0, &impact->entries.arena);
    if (err == TALLY_OK) err = copy_entries(impact);
    if (err == TALLY_OK) err = read_subject(impact);
    if (err == TALLY_OK) err = impact_serving_read(impact);
    for (uint32_t i = 0; i < impact->copied_count && err == TALLY_OK; i++) {
        const char *key = (const char *)impact->copied[i].key.data; /* the copy has a NUL */

        if (key[0] == 'O' && event_subject_kind(key + 1, NULL) == SUBJECT_VERSION &&
            strcmp(key + 1, query->subject) != 0)
            err = add_if_user(impact, key + 1);
    }
    if (err == TALLY_OK && impact->count > 1)
        qsort(impact->users, impact->count, sizeof *impact->users, compare_users);
    return err;
}

void impact_close(struct impact *impact)
{
    json_decref(impact->places);
    arena_close(impact->entries.arena);
    arena_close(impact->arena);
    *impact = (struct impact){.count = 0};
}
