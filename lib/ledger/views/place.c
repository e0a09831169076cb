#include "ledger/views/place.h"

#include "crypto/hash.h"
#include "ledger/answers/check.h"

/* `name` holds the model, the environment and the alias, each followed by a zero. */
static enum tally_err read_alias(const struct entries *entries, struct bytes name,
                                 struct place *place)
{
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

enum tally_err place_read(const struct entries *entries, const struct entry_key *key,
                          struct place *ret_place)
{
    const struct bytes name =
        arena_copy(entries->arena, bytes_of(key->data + 1, key->size - 1));

    *ret_place = (struct place){.subject = (const char *)name.data};
    if (name.data == NULL) return TALLY_E_NO_MEMORY;
    if (key->data[0] == 'j') return read_alias(entries, name, ret_place);
    const enum tally_err err =
        check_environment_of(entries, ret_place->subject, &ret_place->environment);

    return err == TALLY_OK ? endpoint_get(entries, ret_place->subject, &ret_place->served)
                           : err;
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
