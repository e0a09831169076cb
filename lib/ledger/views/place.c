#include "ledger/views/place.h"

#include "crypto/hash.h"
#include "governance/eligibility/mismatch.h"
#include "ledger/answers/check.h"
#include "ledger/views/keys.h"

/* `name` holds the model, the environment and the alias, each followed by a zero. */
static enum tally_err read_alias(const struct entries *entries, struct bytes name,
                                 struct place *place)
{
    *place = (struct place){.subject = (const char *)name.data};
    const char *end = place->subject + name.size;
    struct served *target = arena_alloc(entries->arena, sizeof *target);

    if (target == NULL) return TALLY_E_NO_MEMORY;
    place->environment = place->subject + strlen(place->subject) + 1;
    if (place->environment <= end)
        place->alias = place->environment + strlen(place->environment) + 1;
    if (place->alias == NULL || place->alias > end)
        return entry_damaged(entries, "key of an alias");
    if (place->environment[0] == '\0') return TALLY_OK;
    const enum tally_err err =
        alias_get(entries, place->subject, place->environment, place->alias, target);

    if (err == TALLY_OK && target->version[0] != '\0')
        place->served = (struct endpoint){.count = 1, .items = target};
    return err;
}

enum tally_err place_of_endpoint(const struct entries *entries, const char *endpoint,
                                 struct place *ret_place)
{
    *ret_place = (struct place){.subject = endpoint};
    const enum tally_err err = check_environment_of(entries, endpoint, &ret_place->environment);

    return err == TALLY_OK ? endpoint_get(entries, endpoint, &ret_place->served) : err;
}

enum tally_err place_read(const struct entries *entries, const struct entry_key *key,
                          struct place *ret_place)
{
    const struct bytes name =
        arena_copy(entries->arena, bytes_of(key->data + 1, key->size - 1));

    if (name.data == NULL) return TALLY_E_NO_MEMORY;
    return key->data[0] == 'j' ? read_alias(entries, name, ret_place)
                               : place_of_endpoint(entries, (const char *)name.data, ret_place);
}

/* An endpoint that has never served has no entry with the tag 'd', but it has its facts. */
enum tally_err places_read(struct ledger_replay *replay, struct arena *arena,
                           struct places *ret_places, struct tally_diag *diag)
{
    struct entries entries = *replay_entries(replay, diag);
    struct state_keys endpoints, aliases;
    enum tally_err err =
        state_keys_read(replay, 'w', text_bytes("endpoint/"), arena, &endpoints, diag);

    *ret_places = (struct places){.count = 0};
    if (err == TALLY_OK)
        err = state_keys_read(replay, 'j', text_bytes("model/"), arena, &aliases, diag);
    if (err != TALLY_OK) return err;
    struct place *items = arena_zalloc(arena, endpoints.count + aliases.count, sizeof *items);
    uint32_t count = 0;

    if (items == NULL) return TALLY_E_NO_MEMORY;
    entries.arena = arena;
    for (uint32_t i = 0; i < endpoints.count && err == TALLY_OK; i++)
        err =
            place_of_endpoint(&entries, (const char *)endpoints.items[i].data, &items[count++]);
    for (uint32_t i = 0; i < aliases.count && err == TALLY_OK; i++) {
        err = read_alias(&entries, aliases.items[i], &items[count]);
        if (items[count].served.count > 0) count++;
    }
    if (err == TALLY_OK) *ret_places = (struct places){count, items};
    return err;
}

bool served_is_repeat(const struct endpoint *endpoint, const struct served *item)
{
    return item->how == SERVED_OBSERVED &&
           (item != endpoint_find(endpoint, SERVED_OBSERVED, &item->manifest_root) ||
            !mismatch_is(endpoint, true, item));
}

struct tally_serving place_item(const struct place *place, const struct served *served)
{
    struct tally_serving item = {.how = (enum tally_serving_how)served->how,
                                 .subject = place->subject,
                                 .name = place->alias != NULL ? place->alias : served->name,
                                 .environment = place->environment,
                                 .version = served->version,
                                 .index = served->index,
                                 .time_ms = served->time_ms};

    memcpy(item.manifest_root, served->manifest_root.bytes, sizeof item.manifest_root);
    return item;
}

const struct served *place_find(const struct place *place, const struct served *like)
{
    for (uint32_t i = 0; i < place->served.count; i++) {
        const struct served *item = &place->served.items[i];

        if (item->how == like->how && hash_equal(&item->manifest_root, &like->manifest_root) &&
            strcmp(served_label(item), served_label(like)) == 0)
            return item;
    }
    return NULL;
}
