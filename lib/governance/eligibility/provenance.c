#include "governance/eligibility/provenance.h"

#include <stdio.h>

#include "base/text/text.h"
#include "base/work.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/eligibility/legacy/hosted.h"
#include "governance/eligibility/provenance_source.h"
#include "governance/state/application.h"
#include "governance/state/hash_index.h"
#include "governance/state/subject.h"

/* A content key that the walk has read. The generations of a data set have most of their keys
 * in common. The keys form a trie, of which each level consumes two bits. */
struct known_key {
    struct tally_hash hash;
    struct content content;
    uint32_t number;
    uint32_t items_count; /* the items up to the last one that has it */
    struct known_key *children[4];
};

struct walk {
    const struct entries *entries;
    uint32_t level;
    struct provenance *provenance;
    const struct found_keys *found;     /* or NULL */
    enum provenance_link link;          /* of the inputs that are being added */
    uint32_t count_max;                 /* no more items are added beyond this count */
    uint32_t direct_count;              /* of the subject and the inputs that it has itself */
    const struct provenance_item *user; /* whose inputs are being added; NULL at first */
    struct known_key *keys;
    struct content_cache cache;
    bool reads_current; /* only the main entry of each key */
    bool left_claim;    /* a claim was not followed, so a weaker link may add inputs */
};

static enum tally_err read_key(struct walk *walk, const struct tally_hash *hash,
                               struct known_key **ret_key)
{
    struct known_key **link = &walk->keys;

    for (uint32_t bit = 0; *link != NULL && !hash_equal(&(*link)->hash, hash); bit += 2)
        link = &(*link)->children[hash->bytes[bit / 8] >> bit % 8 & 3];
    *ret_key = *link;
    if (*link != NULL) return TALLY_OK;
    struct known_key *key = arena_alloc(walk->entries->arena, sizeof *key);

    if (key == NULL) return TALLY_E_NO_MEMORY;
    *key = (struct known_key){.hash = *hash, .number = walk->provenance->keys_count++};
    *ret_key = *link = key;
    if (walk->reads_current) return content_get_current(walk->entries, hash, &key->content);
    return content_get_cached(walk->entries, &walk->cache, hash, &key->content);
}

/* Give the next item those of the keys that it lacks. Its lists have space for them. */
static enum tally_err add_keys(struct walk *walk, struct provenance_item *item,
                               struct hashes keys)
{
    struct hashes *to = &item->registration.keys;

    for (uint32_t i = 0; i < keys.count; i++) {
        struct known_key *key;
        const enum tally_err err = read_key(walk, &keys.items[i], &key);

        if (err != TALLY_OK) return err;
        /* Every user of the provenance visits these lists once for each item. */
        work_compare(1 + key->content.claims_count + key->content.findings.count);
        if (key->items_count > walk->provenance->count) continue;
        key->items_count = walk->provenance->count + 1;
        item->contents[to->count] = key->content;
        item->key_numbers[to->count] = key->number;
        to->items[to->count++] = key->hash;
    }
    return TALLY_OK;
}

static bool is_from_data(const struct walk *walk)
{
    return walk->user != NULL && walk->user->what == ITEM_DATA;
}

static bool is_hosted_version(const struct walk *walk, const struct registration *registration)
{
    return level_has(walk->level, FEATURE_APPLICATIONS) && registration->kind != 0 &&
           registration->hosted != NULL;
}

/* The first item is the version, and the second is its base. A data set also contains what it
 * has in common with others. A hosted version shares the findings of an application with the
 * same root. */
static enum tally_err read_contents(struct walk *walk, const struct registration *registration,
                                    struct provenance_item *item)
{
    const uint32_t position = walk->provenance->count;
    struct arena *arena = walk->entries->arena;
    struct tally_hash root = registration->root;
    struct hashes found = {.count = 0};
    enum tally_err err = TALLY_OK;

    if (walk->found != NULL && position <= 1)
        found = position == 0 ? walk->found->version : walk->found->base;
    const struct hashes contained[] = {registration->keys,
                                       found,
                                       registration->shared,
                                       {is_hosted_version(walk, registration) ? 1 : 0, &root}};
    uint32_t count = registration->overlaps.count;

    for (size_t i = 0; i < COUNT(contained); i++) count += contained[i].count;
    work_charge((uint64_t)count * sizeof *item->contents);
    item->registration.keys = (struct hashes){0, arena_zalloc(arena, count, sizeof root)};
    item->contents = arena_zalloc(arena, count, sizeof *item->contents);
    item->key_numbers = arena_zalloc(arena, count, sizeof *item->key_numbers);
    if (item->registration.keys.items == NULL || item->contents == NULL ||
        item->key_numbers == NULL)
        return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < COUNT(contained) && err == TALLY_OK; i++)
        err = add_keys(walk, item, contained[i]);
    item->contained_count = item->registration.keys.count;
    return err == TALLY_OK ? add_keys(walk, item, registration->overlaps) : err;
}

static enum tally_err add_item(struct walk *walk, const char *subject,
                               const struct registration *registration)
{
    struct provenance *provenance = walk->provenance;
    struct arena *arena = walk->entries->arena;
    struct provenance_item item = {.subject = subject,
                                   .link = walk->link,
                                   .registration = *registration,
                                   .listed_count = registration->keys.count};
    enum tally_err err = read_contents(walk, registration, &item);

    if (bytes_begin_with(text_bytes(subject), text_bytes("base/"))) item.what = ITEM_BASE;
    if (bytes_begin_with(text_bytes(subject), text_bytes("dataset/"))) item.what = ITEM_DATA;
    item.is_source_only = is_from_data(walk);
    item.is_behind_data =
        walk->user != NULL && (is_from_data(walk) || walk->user->is_behind_data);
    if (err == TALLY_OK && registration->is_application && registration->hosted != NULL)
        err = legacy_hosted_drop_claims(arena, &item);
    if (err != TALLY_OK) return err;
    uint32_t *position = MAP_PUT(arena, &provenance->positions, subject);

    if (position == NULL) return TALLY_E_NO_MEMORY;
    *position = provenance->count;
    return ARENA_APPEND(arena, provenance->items, provenance->count, item);
}

static enum tally_err add_input(struct walk *walk, const char *subject)
{
    const struct provenance *provenance = walk->provenance;
    struct registration registration;

    if (provenance->count >= walk->count_max) return TALLY_OK;
    const uint32_t *known = MAP_GET(&provenance->positions, subject);

    if (known != NULL) {
        if (!is_from_data(walk) && walk->link != LINK_BY_OTHERS)
            /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): a position has its item */
            provenance->items[*known].is_source_only = false;
        return TALLY_OK;
    }
    const enum tally_err err = registration_get(walk->entries, subject, &registration);

    return err == TALLY_OK ? add_item(walk, subject, &registration) : err;
}

static enum tally_err add_inputs(struct walk *walk, const struct names *subjects)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < subjects->count && err == TALLY_OK; i++)
        err = add_input(walk, subjects->items[i]);
    return err;
}

bool provenance_establishes(const struct provenance *provenance,
                            const struct provenance_item *item, const struct input_claim *claim)
{
    if (subject_same_top(claim->model, item->subject)) return true;
    return claim->by_maker && claim->index < provenance->items[0].registration.index;
}

/* Does a claim about the weights of an item give an input with a link this strong? */
static bool follows(const struct walk *walk, const struct provenance_item *item, bool itself,
                    const struct input_claim *claim)
{
    if (walk->link == LINK_BY_MAKER)
        return provenance_establishes(walk->provenance, item, claim);
    if (subject_same_top(claim->model, item->subject)) return true;
    return walk->link == LINK_BY_OTHERS && (claim->by_maker || itself);
}

/* Add the inputs that a base would have been registered with, had it listed this content. */
static enum tally_err add_origin(struct walk *walk, const struct provenance_item *base,
                                 const struct content *content)
{
    const struct names origins = content_origins(content);
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < origins.count && origins.items[i][0] != '\0' && err == TALLY_OK;
         i++) {
        struct registration first;

        err = registration_get(walk->entries, origins.items[i], &first);
        if (err != TALLY_OK || first.index > base->registration.index) return err;
        err = first.kind != 0 ? add_input(walk, origins.items[i])
                              : add_inputs(walk, &first.inputs);
    }
    return err;
}

/* Add the bases that have a hosted version's identifier or the one that it was tuned from,
 * unless its own base has it, and those that were last approved behind it. */
static enum tally_err add_hosted_bases(struct walk *walk, const struct registration *version,
                                       const struct identifier *id)
{
    struct registration own = {.index = 0};
    struct tally_hash keys[COUNT(id->keys) + 2];
    uint32_t count = id->count;
    const struct hosted tuned = level_has(walk->level, FEATURE_SHORTEST_HOSTED_SPELLING)
                                    ? hosted_shortest(&id->hosted)
                                    : id->hosted;
    struct hosted shown;
    enum tally_err err = TALLY_OK;

    memcpy(keys, id->keys, sizeof id->keys);
    if (hosted_tuned_from(&id->hosted, &shown)) content_key(&shown.common, &keys[count++]);
    if (strcmp(tuned.identifier, id->hosted.identifier) != 0 &&
        hosted_tuned_from(&tuned, &shown))
        content_key(&shown.common, &keys[count++]);
    if (version->inputs.count > 0)
        err = registration_get(walk->entries, version->inputs.items[0], &own);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        const char *base = NULL;

        if (!hashes_have(&own.keys, &keys[i]))
            err = hosted_base_get(walk->entries, &keys[i], text_bytes(PLACE_REGISTERED), &base);
        if (err == TALLY_OK && base != NULL) err = add_input(walk, base);
    }
    return err == TALLY_OK ? add_inputs(walk, &version->located_on) : err;
}

static enum tally_err add_inputs_of(struct walk *walk, uint32_t position)
{
    /* A copy, because the list moves when it grows. */
    const struct provenance_item item = walk->provenance->items[position];
    const bool itself = position == 0 || (item.what == ITEM_VERSION && item.carries_subject);
    bool is_location = false; /* the bases that others state for it are former ones */

    walk->user = &item;
    enum tally_err err = add_inputs(walk, &item.registration.inputs);
    if (err == TALLY_OK && is_hosted_version(walk, &item.registration)) {
        const struct identifier id = identifier_at(&item.registration, walk->level);

        is_location = item.registration.is_application && id.hosted.movable != NULL;
        err = add_hosted_bases(walk, &item.registration, &id);
    }
    if (position == 0 && walk->link == LINK_DECLARED)
        walk->direct_count = walk->provenance->count;
    for (uint32_t i = 0; item.what != ITEM_DATA && i < item.registration.keys.count; i++) {
        const struct content *content = &item.contents[i];

        if (err == TALLY_OK && item.what == ITEM_BASE && i >= item.listed_count)
            err = add_origin(walk, &item, content);
        for (uint32_t k = 0; k < content->claims_count && err == TALLY_OK; k++) {
            if (!follows(walk, &item, itself, &content->claims[k]))
                walk->left_claim = true;
            else if (!(is_location && text_begins(content->claims[k].input, "base/")))
                err = add_input(walk, content->claims[k].input);
        }
    }
    walk->user = NULL;
    return err;
}

/* Add up to `limit` inputs that can be reached by links at least as strong as `link`. */
static enum tally_err add_all(struct walk *walk, enum provenance_link link, uint32_t limit)
{
    enum tally_err err = TALLY_OK;

    if (link != LINK_DECLARED && !walk->left_claim) return TALLY_OK;
    walk->link = link;
    walk->count_max = walk->provenance->count + limit;
    for (uint32_t i = 0; i < walk->provenance->count && err == TALLY_OK; i++)
        err = add_inputs_of(walk, i);
    return err;
}

static void mark_carriers(const struct walk *walk)
{
    const struct provenance *provenance = walk->provenance;
    struct provenance_item *items = provenance->items;

    for (uint32_t i = 1; i < walk->direct_count; i++) {
        struct hashes weights = registration_own(&items[i].registration);
        struct hash_index index = hash_index_of(walk->entries->arena, &weights);
        const bool is_hosted_base =
            items[0].registration.hosted != NULL && items[i].what == ITEM_BASE;

        if (i > 1 && !is_hosted_base) continue;
        for (uint32_t k = 1; k < provenance->count; k++)
            for (uint32_t key = 0; key < items[k].registration.own_count; key++)
                items[k].carries_subject |=
                    hash_index_has(&index, &items[k].registration.keys.items[key]);
    }
}

static enum tally_err read_all(struct walk walk, const char *subject,
                               const struct registration *registration,
                               struct provenance *ret_provenance)
{
    enum tally_err err;

    *ret_provenance = (struct provenance){.count = 0};
    walk.provenance = ret_provenance;
    walk.count_max = 1;
    err = registration == NULL ? add_input(&walk, subject)
                               : add_item(&walk, subject, registration);
    /* Declared inputs are never cut off: leaving one out could give a wrong yes. */
    if (err == TALLY_OK) err = add_all(&walk, LINK_DECLARED, INT32_MAX);
    ret_provenance->declared_count = ret_provenance->count;
    if (err == TALLY_OK && ret_provenance->items[0].registration.is_application)
        mark_carriers(&walk);
    if (err == TALLY_OK)
        err = add_all(&walk, LINK_BY_MAKER,
                      level_has(walk.level, FEATURE_LONG_LINEAGES) ? INT32_MAX
                                                                   : PROVENANCE_BY_MAKER_MAX);
    ret_provenance->established_count = ret_provenance->count;
    return err == TALLY_OK ? add_all(&walk, LINK_BY_OTHERS, PROVENANCE_BY_OTHERS_MAX) : err;
}

static _Thread_local struct provenance_source current_source;

void provenance_use_source(struct provenance_source source)
{
    current_source = source;
}

enum tally_err provenance_walk(const struct entries *entries,
                               const struct provenance_query *query,
                               struct provenance *ret_provenance)
{
    const struct walk walk = {
        .entries = entries, .level = query->level, .reads_current = query->reads_current};

    return read_all(walk, query->subject, query->registration, ret_provenance);
}

static enum tally_err read_from_source(struct walk walk, const char *subject,
                                       const struct registration *registration,
                                       struct provenance *ret_provenance)
{
    const struct provenance_query query = {walk.level, subject, registration,
                                           walk.reads_current};

    if (current_source.read == NULL || walk.found != NULL)
        return read_all(walk, subject, registration, ret_provenance);
    return current_source.read(current_source.context, walk.entries, &query, ret_provenance);
}

enum tally_err provenance_read(const struct entries *entries, uint32_t level,
                               const char *subject, const struct registration *registration,
                               const struct found_keys *found,
                               struct provenance *ret_provenance)
{
    const struct walk walk = {.entries = entries, .level = level, .found = found};

    return read_from_source(walk, subject, registration, ret_provenance);
}

enum tally_err provenance_read_current(const struct entries *entries, uint32_t level,
                                       const char *subject,
                                       const struct registration *registration,
                                       const struct found_keys *found,
                                       struct provenance *ret_provenance)
{
    const struct walk walk = {
        .entries = entries, .level = level, .found = found, .reads_current = true};

    return read_from_source(walk, subject, registration, ret_provenance);
}

const struct provenance_item *provenance_find(const struct provenance *provenance,
                                              const char *subject)
{
    const uint32_t *position = MAP_GET(&provenance->positions, subject);

    work_compare(1);
    return position == NULL ? NULL : &provenance->items[*position];
}

uint32_t provenance_counted(const struct provenance *provenance, uint32_t level)
{
    return (level_has(level, FEATURE_LONG_LINEAGES) ? provenance->established_count
                                                    : provenance->declared_count) -
           1;
}

static uint32_t limit_at(uint32_t level)
{
    return level_has(level, FEATURE_LONG_LINEAGES) ? PROVENANCE_INPUTS_MAX
                                                   : PROVENANCE_DECLARED_MAX;
}

bool provenance_advice(uint32_t inputs_count, uint32_t level,
                       char ret_text[PROVENANCE_ADVICE_SIZE])
{
    const uint32_t limit = limit_at(level);

    if (inputs_count < limit - limit / 4) return false;
    (void)snprintf(
        ret_text, PROVENANCE_ADVICE_SIZE,
        "has %u of at most %u inputs, counting the inputs of its inputs; before the limit is "
        "reached, %s",
        inputs_count, limit,
        !level_has(level, FEATURE_LONG_LINEAGES)
            ? "an admin must raise it with 'tally cluster upgrade'"
            : "start a new lineage: train from a base instead of the last version, and export "
              "the data again instead of deriving them from the last edition");
    return true;
}

/* The inputs that a subject names itself must all fit into the claims about its weights, or a
 * copy of those weights would lose some. */
bool provenance_too_long(const struct provenance *provenance, uint32_t level)
{
    _Static_assert((int)PROVENANCE_DECLARED_MAX <= (int)CONTENT_CLAIMS_MAX, "claims fit");
    return provenance_counted(provenance, level) > limit_at(level) ||
           provenance->items[0].registration.inputs.count > PROVENANCE_DECLARED_MAX;
}

bool provenance_covered(const struct provenance *provenance, const struct authority *authority)
{
    for (uint32_t i = 0; i < provenance->declared_count; i++)
        if (authority_covers(authority, provenance->items[i].subject)) return true;
    return false;
}
