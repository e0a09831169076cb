#include "governance/rules/release/candidate_lists.h"

#include "crypto/hash.h"
#include "governance/eligibility/shortlisted.h"
#include "governance/state/application.h"
#include "governance/state/in_use.h"

/* What decides whether a version stays in a full list. */
struct listed {
    const char *version;
    uint64_t index;  /* of its latest approval */
    uint64_t end_ms; /* of that approval; 0: retired or withdrawn; UINT64_MAX: never */
    bool is_live;
    struct tally_hash base; /* its manifest root; only shortlists need it */
};

static enum tally_err read_listed(const struct entries *entries, const struct names *versions,
                                  struct bytes environment, struct listed **ret_items)
{
    struct listed *items = arena_zalloc(entries->arena, versions->count, sizeof *items);

    *ret_items = items;
    if (items == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < versions->count; i++) {
        const char *version = versions->items[i];
        struct subject_state state;
        struct stage stage;
        struct terms terms;
        enum tally_err err = subject_state_of(entries, version, &state);

        if (err == TALLY_OK) err = stage_get(entries, version, environment, &stage);
        if (err == TALLY_OK) err = terms_get(entries, version, environment, &terms);
        if (err != TALLY_OK) return err;
        items[i] = (struct listed){
            .version = version, .index = stage.index, .is_live = stage.live > 0};
        if (stage.approved && !state.ended)
            items[i].end_ms = terms.expires_ms == 0 ? UINT64_MAX : terms.expires_ms;
    }
    return TALLY_OK;
}

/* Put the version at the start of the list, unless it is listed. */
static enum tally_err prepend(struct arena *arena, struct names *versions, const char *version)
{
    if (names_have(versions, version)) return TALLY_OK;
    const enum tally_err err = names_add(arena, versions, version);

    if (err != TALLY_OK) return err;
    for (uint32_t i = versions->count - 1; i > 0; i--)
        versions->items[i] = versions->items[i - 1];
    versions->items[0] = version;
    return TALLY_OK;
}

static void drop(struct names *versions, const char *version)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < versions->count; i++)
        if (strcmp(versions->items[i], version) != 0)
            versions->items[kept++] = versions->items[i];
    versions->count = kept;
}

/* ---- the versions of an artifact ------------------------------------------------------- */

static enum tally_err read_base(const struct entries *entries, struct listed *item)
{
    struct registration version, base;
    enum tally_err err = registration_get(entries, item->version, &version);

    if (err != TALLY_OK || version.inputs.count == 0) return err;
    err = registration_get(entries, version.inputs.items[0], &base);
    if (err == TALLY_OK) item->base = base.root;
    return err;
}

/* The approval of the current record comes first, then those that last longest. */
static bool outranks(const struct listed *a, const struct listed *b, uint64_t current_index)
{
    if (a->index == current_index || b->index == current_index || a->end_ms == b->end_ms)
        return a->index > b->index;
    return a->end_ms > b->end_ms;
}

static bool is_displaced(const struct listed *item, const struct listed *all, uint32_t count,
                         uint64_t current_index)
{
    uint32_t ahead = 0;

    for (uint32_t i = 0; i < count && ahead < SHORTLIST_MAX; i++)
        ahead += subject_same_top(all[i].version, item->version) &&
                 hash_equal(&all[i].base, &item->base) &&
                 outranks(&all[i], item, current_index);
    return ahead == SHORTLIST_MAX;
}

static enum tally_err add_to_shortlist(const struct govern *govern, const char *version,
                                       const struct tally_hash *root, struct bytes environment)
{
    const struct entries *entries = &govern->entries;
    struct listed *items = NULL;
    struct shortlist list;
    enum tally_err err = shortlisted_versions(entries, root, environment, NULL, &list);

    if (err == TALLY_OK) err = prepend(entries->arena, &list.versions, version);
    if (err != TALLY_OK || list.versions.count <= SHORTLIST_MAX) return err;
    const uint32_t count = list.versions.count;

    err = read_listed(entries, &list.versions, environment, &items);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) err = read_base(entries, &items[i]);
    list.versions.count = 0;
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        if (!is_displaced(&items[i], items, count, govern->index)) {
            list.versions.items[list.versions.count++] = items[i].version;
            continue;
        }
        list.is_stored = true;
        list.omitted_until_ms = max_u64(list.omitted_until_ms, items[i].end_ms);
        /* An observed artifact stands only for its listed versions. */
        err = in_use_mark(entries, items[i].version, environment, "", false);
    }
    if (err != TALLY_OK || !list.is_stored) return err;
    return shortlist_put(entries, root, environment, &list);
}

/* ---- the versions of a hosted model in an environment ---------------------------------- */

struct addition {
    const struct govern *govern;
    struct tally_hash digest; /* of the identifier */
    struct bytes environment;
    const char *version;
    bool is_approval; /* otherwise the version goes live, and returns as the oldest */
};

/* Is the version live, or is its approval the newest current one of its model? */
static bool is_needed(const struct listed *items, uint32_t count, uint32_t position,
                      uint64_t time_ms)
{
    const struct listed *item = &items[position];

    if (item->is_live) return true;
    for (uint32_t i = position + 1; i < count; i++)
        if (items[i].end_ms > time_ms && subject_same_top(items[i].version, item->version))
            return false;
    return item->end_ms > time_ms;
}

/* Add the version to a list. *ret_dropped is the one that made room for it, or NULL. */
static enum tally_err insert(const struct addition *addition, struct names *versions,
                             const char **ret_dropped)
{
    const struct entries *entries = &addition->govern->entries;
    struct listed *items = NULL;
    uint32_t position = 0;

    *ret_dropped = NULL;
    if (addition->is_approval) drop(versions, addition->version);
    enum tally_err err = addition->is_approval
                             ? names_add(entries->arena, versions, addition->version)
                             : prepend(entries->arena, versions, addition->version);

    if (err != TALLY_OK || versions->count <= HOSTED_VERSIONS_MAX) return err;
    err = read_listed(entries, versions, addition->environment, &items);
    if (err != TALLY_OK) return err;
    /* The newest approval stays, because it can state the base behind a movable identifier. */
    const uint32_t newest = versions->count - 1;

    while (position < newest &&
           is_needed(items, versions->count, position, addition->govern->time_ms))
        position++;
    *ret_dropped = items[position < newest ? position : 0].version;
    drop(versions, *ret_dropped);
    return TALLY_OK;
}

/* Store the list of the model of `member`, before the shared list changes. */
static enum tally_err put_model_list(const struct addition *addition, const char *member)
{
    const struct entries *entries = &addition->govern->entries;
    const bool adds = subject_same_top(member, addition->version);
    const char *dropped = NULL;
    struct names versions;
    bool is_stored = false;
    enum tally_err err = hosted_model_index_get(
        entries, &addition->digest, addition->environment, member, &versions, &is_stored);

    if (err == TALLY_OK && adds) err = insert(addition, &versions, &dropped);
    if (err != TALLY_OK || (is_stored && !adds)) return err;
    return hosted_model_index_put(entries, &addition->digest, addition->environment, member,
                                  &versions);
}

static enum tally_err add_to_hosted(const struct addition *addition)
{
    const struct entries *entries = &addition->govern->entries;
    const char *dropped = NULL;
    struct names shared;
    enum tally_err err =
        hosted_index_get(entries, &addition->digest, addition->environment, &shared);

    if (err == TALLY_OK && shared.count >= HOSTED_VERSIONS_MAX)
        err = put_model_list(addition, addition->version);
    if (err == TALLY_OK) err = insert(addition, &shared, &dropped);
    if (err == TALLY_OK && dropped != NULL && !subject_same_top(dropped, addition->version))
        err = put_model_list(addition, dropped);
    if (err != TALLY_OK) return err;
    return hosted_index_put(entries, &addition->digest, addition->environment, &shared);
}

enum tally_err candidate_lists_approve(const struct event *event, const struct facts *facts)
{
    const struct registration *version = &facts->usage.provenance.items[0].registration;
    struct addition addition = {.govern = facts->govern,
                                .environment = text_bytes(event->environment),
                                .version = event->subject,
                                .is_approval = true};
    const enum tally_err err =
        add_to_shortlist(facts->govern, event->subject, &version->root, addition.environment);

    if (err != TALLY_OK || version->hosted == NULL) return err;
    hosted_digest(version->hosted, &addition.digest);
    return add_to_hosted(&addition);
}

/* ---- the versions of a hosted model at an endpoint ------------------------------------- */

/* The list never drops a deployed version, so only the endpoint's own limit bounds it. */
static enum tally_err add_to_endpoint(const struct addition *addition, const char *path,
                                      const struct endpoint *endpoint)
{
    const struct entries *entries = &addition->govern->entries;
    struct names before, after = {.count = 0};
    enum tally_err err =
        hosted_index_get(entries, &addition->digest, text_bytes(path), &before);

    if (err == TALLY_OK) err = names_add(entries->arena, &before, addition->version);
    for (uint32_t i = 0; i < endpoint->count && err == TALLY_OK; i++)
        if (names_have(&before, endpoint->items[i].version))
            err = names_add(entries->arena, &after, endpoint->items[i].version);
    if (err != TALLY_OK) return err;
    return hosted_index_put(entries, &addition->digest, text_bytes(path), &after);
}

enum tally_err candidate_lists_deploy(const struct facts *facts, const char *path,
                                      const struct served *item)
{
    struct addition addition = {
        .govern = facts->govern, .environment = facts->environment, .version = item->version};
    struct registration version;

    if (item->how == SERVED_OBSERVED) return TALLY_OK;
    enum tally_err err = registration_get(facts->entries, item->version, &version);

    if (err != TALLY_OK || version.hosted == NULL) return err;
    hosted_digest(version.hosted, &addition.digest);
    err = add_to_endpoint(&addition, path, &facts->endpoint);
    if (err != TALLY_OK || item->how != SERVED_LIVE) return err;
    return add_to_hosted(&addition);
}
