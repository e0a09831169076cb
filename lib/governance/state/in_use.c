/* Three indexes that the rules keep about what is approved or serves (in_use.h).
 *
 * The approved artifacts are sets under the digests that artifacts can share. The versions in
 * use of a model in an environment form a doubly linked ring, newest first, with one entry for
 * each link, so that a change writes a fixed number of entries. A version is in the ring
 * exactly if its count of uses is not 0. Rollouts and observations are small sets of pairs
 * beside the ring. */
#include "governance/state/in_use.h"

#include "governance/state/stage.h"
#include "governance/state/subject.h"

/* ---- approved artifacts ---------------------------------------------------------------- */

#define RESULTS_KEY(artifact)                                                                  \
    KEY_OF_PARTS('J', text_bytes("a"), hash_bytes(registration_results(artifact)))

struct entry_key *model_weights_key(const char *list, const char *version,
                                    const struct tally_hash *weights, struct entry_key *ret_key)
{
    const char *model = version + strlen("model/");
    const struct bytes parts[] = {text_bytes(list), bytes_of(model, strcspn(model, "/")),
                                  hash_bytes(weights)};

    return entry_key_parts('J', parts, 3, ret_key);
}

static void code_approved(struct codec *codec, void *value)
{
    struct approved_artifacts *approved = value;

    value_hashes(codec, &approved->roots);
    value_names(codec, &approved->environments);
}

static enum tally_err approved_get_at(const struct entries *entries,
                                      const struct entry_key *key,
                                      struct approved_artifacts *ret_approved)
{
    *ret_approved = (struct approved_artifacts){.roots.count = 0};
    return value_get(entries, key, "list of approved artifacts", code_approved, ret_approved);
}

enum tally_err approved_with_results(const struct entries *entries,
                                     const struct registration *artifact,
                                     struct approved_artifacts *ret_approved)
{
    return approved_get_at(entries, RESULTS_KEY(artifact), ret_approved);
}

enum tally_err approved_with_weights(const struct entries *entries, const char *version,
                                     const struct registration *registration,
                                     struct approved_artifacts *ret_approved)
{
    enum tally_err err = TALLY_OK;

    *ret_approved = (struct approved_artifacts){.roots.count = 0};
    for (uint32_t i = 0; i < registration->own_count && err == TALLY_OK; i++) {
        struct approved_artifacts some;

        err = approved_get_at(
            entries, model_weights_key("w", version, &registration->keys.items[i], NEW_KEY),
            &some);
        if (err == TALLY_OK)
            err = hashes_add_all(entries->arena, &ret_approved->roots, some.roots);
        if (err == TALLY_OK)
            err =
                names_add_all(entries->arena, &ret_approved->environments, &some.environments);
    }
    return err;
}

static enum tally_err approved_add_at(const struct entries *entries,
                                      const struct entry_key *key,
                                      const struct tally_hash *root, const char *environment,
                                      uint32_t roots_max)
{
    struct approved_artifacts approved;
    enum tally_err err = approved_get_at(entries, key, &approved);

    if (hashes_have(&approved.roots, root) && names_have(&approved.environments, environment))
        return err;
    if (err == TALLY_OK) err = hashes_add(entries->arena, &approved.roots, root);
    if (err == TALLY_OK) err = names_add(entries->arena, &approved.environments, environment);
    if (approved.roots.count > roots_max)
        approved.roots = (struct hashes){roots_max, approved.roots.items + 1};
    return err == TALLY_OK ? value_put(entries, key, code_approved, &approved) : err;
}

enum tally_err approved_artifacts_add(const struct entries *entries, const char *version,
                                      const struct registration *registration,
                                      const char *environment)
{
    enum tally_err err = approved_add_at(entries, RESULTS_KEY(registration),
                                         &registration->root, environment, UINT32_MAX);

    for (uint32_t i = 0; i < registration->own_count && err == TALLY_OK; i++) {
        err = approved_add_at(
            entries, model_weights_key("w", version, &registration->keys.items[i], NEW_KEY),
            &registration->root, environment, APPROVED_OF_WEIGHTS_MAX);
    }
    return err;
}

/* ---- the ring of versions in use ------------------------------------------------------- */

struct list {
    const struct entries *entries;
    enum in_use_list which;
    struct bytes model, environment;
};

/* The name "" stands for the link of the model, which closes the list to a ring. */
struct link {
    uint32_t uses; /* 0: the version is not in the list */
    const char *newer, *older;
};

static struct list list_of(const struct entries *entries, enum in_use_list which,
                           const char *version, struct bytes environment)
{
    const size_t kind = strcspn(version, "/");
    const size_t size =
        version[kind] == '\0' ? kind : kind + 1 + strcspn(version + kind + 1, "/");

    return (struct list){entries, which, bytes_of(version, size), environment};
}

static struct entry_key *key_of_link(const struct list *list, const char *name,
                                     struct entry_key *ret_key)
{
    const uint8_t which = (uint8_t)list->which;
    const struct bytes parts[] = {bytes_of(&which, 1),
                                  name[0] == '\0' ? list->model : text_bytes(name),
                                  list->environment};

    return entry_key_parts('L', parts, 3, ret_key);
}

static void code_link(struct codec *codec, void *value)
{
    struct link *link = value;

    VALUE_NUMBER(codec, link->uses, 4);
    value_string(codec, &link->newer);
    value_string(codec, &link->older);
}

static enum tally_err link_get(const struct list *list, const char *name, struct link *ret_link)
{
    *ret_link = (struct link){0, "", ""};
    return value_get(list->entries, key_of_link(list, name, NEW_KEY), "list of versions in use",
                     code_link, ret_link);
}

static enum tally_err link_put(const struct list *list, const char *name, struct link link)
{
    return value_put(list->entries, key_of_link(list, name, NEW_KEY), code_link, &link);
}

/* Make two links neighbours. */
static enum tally_err join_links(const struct list *list, const char *newer, const char *older)
{
    struct link link;
    enum tally_err err = link_get(list, newer, &link);

    link.older = older;
    if (err == TALLY_OK) err = link_put(list, newer, link);
    if (err == TALLY_OK) err = link_get(list, older, &link);
    link.newer = newer;
    return err == TALLY_OK ? link_put(list, older, link) : err;
}

enum tally_err in_use_add(const struct entries *entries, enum in_use_list which,
                          const char *version, struct bytes environment)
{
    const struct list list = list_of(entries, which, version, environment);
    struct link own, head;

    if (version[0] == '\0' || environment.size == 0) return TALLY_OK;
    enum tally_err err = link_get(&list, version, &own);
    if (err == TALLY_OK && own.uses > 0) err = join_links(&list, own.newer, own.older);
    if (err == TALLY_OK) err = link_get(&list, "", &head);
    own.uses = which == IN_USE_SERVING ? own.uses + 1 : 1;
    if (err == TALLY_OK) err = link_put(&list, version, own);
    if (err == TALLY_OK) err = join_links(&list, version, head.older);
    return err == TALLY_OK ? join_links(&list, "", version) : err;
}

enum tally_err in_use_remove(const struct entries *entries, enum in_use_list which,
                             const char *version, struct bytes environment)
{
    const struct list list = list_of(entries, which, version, environment);
    struct link own;

    if (version[0] == '\0' || environment.size == 0) return TALLY_OK;
    enum tally_err err = link_get(&list, version, &own);
    if (err != TALLY_OK || own.uses == 0) return err;
    if (--own.uses > 0) return link_put(&list, version, own);
    err = join_links(&list, own.newer, own.older);
    return err == TALLY_OK ? link_put(&list, version, (struct link){0, "", ""}) : err;
}

enum tally_err in_use_next(const struct entries *entries, enum in_use_list which,
                           const char *version, struct bytes environment, const char **cursor)
{
    const struct list list = list_of(entries, which, version, environment);
    struct link link;
    const enum tally_err err = link_get(&list, *cursor, &link);

    *cursor = link.older;
    return err;
}

/* With `current`, skip the versions that have ended or whose approval was withdrawn. */
static enum tally_err find_newest(const struct list *list, const char *except, bool current,
                                  const char **ret_version)
{
    struct link link;
    enum tally_err err = link_get(list, "", &link);

    while (err == TALLY_OK && link.older[0] != '\0') {
        struct subject_state state = {.ended = false};
        struct stage stage = {.approved = true};
        const char *version = link.older;

        if (current) err = subject_state_of(list->entries, version, &state);
        if (err == TALLY_OK && current)
            err = stage_get(list->entries, version, list->environment, &stage);
        if (err == TALLY_OK && stage.approved && !state.ended && strcmp(version, except) != 0) {
            *ret_version = version;
            break;
        }
        if (err == TALLY_OK) err = link_get(list, version, &link);
    }
    return err;
}

enum tally_err in_use_find(const struct entries *entries, const char *version,
                           struct bytes environment, const char **ret_version)
{
    struct list list = list_of(entries, IN_USE_SERVING, version, environment);

    *ret_version = NULL;
    if (environment.size == 0) return TALLY_OK;
    const enum tally_err err = find_newest(&list, version, false, ret_version);
    list.which = IN_USE_APPROVED;
    if (err != TALLY_OK || *ret_version != NULL) return err;
    return find_newest(&list, version, true, ret_version);
}

/* ---- rollouts and observations --------------------------------------------------------- */

struct pairs {
    uint32_t count;
    struct pair {
        const char *name, *endpoint;
    } *items;
};

static void code_pairs(struct codec *codec, void *value)
{
    struct pairs *pairs = value;

    VALUE_LIST(codec, pairs->items, pairs->count);
    for (uint32_t i = 0; i < pairs->count; i++) {
        value_string(codec, &pairs->items[i].name);
        value_string(codec, &pairs->items[i].endpoint);
    }
}

static enum tally_err pairs_get(const struct entries *entries, const struct entry_key *key,
                                struct pairs *ret_pairs)
{
    *ret_pairs = (struct pairs){.count = 0};
    return value_get(entries, key, "set of versions in use", code_pairs, ret_pairs);
}

/* Add or remove a pair. *ret_changed: it is the first or was the last one with its name. */
static enum tally_err pairs_set(const struct entries *entries, const struct entry_key *key,
                                struct pair pair, bool present, bool *ret_changed)
{
    struct pairs pairs;
    uint32_t kept = 0, namesakes = 0;
    const enum tally_err err = pairs_get(entries, key, &pairs);

    *ret_changed = false;
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < pairs.count; i++) {
        const bool named = strcmp(pairs.items[i].name, pair.name) == 0;

        if (named && strcmp(pairs.items[i].endpoint, pair.endpoint) == 0) continue;
        namesakes += named;
        pairs.items[kept++] = pairs.items[i];
    }
    if (present == (kept < pairs.count)) return TALLY_OK;
    *ret_changed = namesakes == 0;
    pairs.count = kept;
    if (present && ARENA_APPEND(entries->arena, pairs.items, pairs.count, pair) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    return value_put(entries, key, code_pairs, &pairs);
}

#define MODEL_KEY(list) KEY_OF_PARTS('H', text_bytes("m"), (list)->model, (list)->environment)

static struct entry_key *key_of_artifact(const struct tally_hash *root,
                                         struct entry_key *ret_key)
{
    uint8_t name[1 + TALLY_HASH_BYTES] = {'r'};

    memcpy(name + 1, root->bytes, TALLY_HASH_BYTES);
    return entry_key_make('H', name, sizeof name, ret_key);
}

enum tally_err in_use_mark(const struct entries *entries, const char *version,
                           struct bytes environment, const char *endpoint, bool serves)
{
    const struct list list = list_of(entries, IN_USE_SERVING, version, environment);
    bool changed;

    return pairs_set(entries, MODEL_KEY(&list), (struct pair){version, endpoint}, serves,
                     &changed);
}

enum tally_err in_use_observe(const struct entries *entries, const struct tally_hash *root,
                              const char *environment, const char *endpoint, bool observed,
                              bool *ret_changed)
{
    return pairs_set(entries, key_of_artifact(root, NEW_KEY),
                     (struct pair){environment, endpoint}, observed, ret_changed);
}

enum tally_err in_use_observed(const struct entries *entries, const struct tally_hash *root,
                               struct names *ret_environments)
{
    struct pairs pairs;

    *ret_environments = (struct names){.count = 0};
    enum tally_err err = pairs_get(entries, key_of_artifact(root, NEW_KEY), &pairs);

    for (uint32_t i = 0; i < pairs.count && err == TALLY_OK; i++)
        err = names_add(entries->arena, ret_environments, pairs.items[i].name);
    return err;
}

/* ---- all versions in use --------------------------------------------------------------- */

struct search {
    struct list list;
    const char *except;
    uint32_t limit, options;
    bool approved_serves; /* a version that was ever approved in the environment does */
    struct names *found;
};

static enum tally_err add_serving(struct search *search, const char *version)
{
    const struct entries *entries = search->list.entries;
    struct stage stage = {.index = 0};
    const enum tally_err err =
        search->approved_serves ? TALLY_OK
                                : stage_get(entries, version, search->list.environment, &stage);

    search->approved_serves |= stage.index != 0;
    if (err != TALLY_OK || strcmp(version, search->except) == 0) return err;
    return names_add(entries->arena, search->found, version);
}

/* Add a version that is being rolled out or is observed. */
static enum tally_err add_marked(struct search *search, const struct pair *mark)
{
    const bool is_observation = mark->endpoint[0] == '\0';

    if (is_observation && (search->options & IN_USE_WITHOUT_RETIRED) != 0) {
        struct subject_state version;
        const enum tally_err err = subject_state_of(search->list.entries, mark->name, &version);

        if (err != TALLY_OK || version.ended) return err;
    }
    return add_serving(search, mark->name);
}

static enum tally_err find_serving(struct search *search)
{
    struct pairs pairs = {.count = 0};
    struct link link;
    enum tally_err err = link_get(&search->list, "", &link);

    while (err == TALLY_OK && link.older[0] != '\0' && search->found->count < search->limit) {
        err = add_serving(search, link.older);
        if (err == TALLY_OK) err = link_get(&search->list, link.older, &link);
    }
    if (err == TALLY_OK)
        err = pairs_get(search->list.entries, MODEL_KEY(&search->list), &pairs);
    for (uint32_t i = 0;
         i < pairs.count && err == TALLY_OK && search->found->count < search->limit; i++)
        err = add_marked(search, &pairs.items[i]);
    return err;
}

/* Add the version that find_newest() gives, unless the search has reached its limit. */
static enum tally_err add_newest(struct search *search, bool current)
{
    const char *newest = NULL;

    if (search->found->count >= search->limit) return TALLY_OK;
    const enum tally_err err = find_newest(&search->list, search->except, current, &newest);

    if (err != TALLY_OK || newest == NULL) return err;
    return names_add(search->list.entries->arena, search->found, newest);
}

enum tally_err in_use_find_all(const struct entries *entries, const char *version,
                               struct bytes environment, uint32_t limit, uint32_t options,
                               struct names *ret_versions)
{
    struct search search = {.list = list_of(entries, IN_USE_SERVING, version, environment),
                            .except = version,
                            .limit = limit,
                            .options = options,
                            .found = ret_versions};
    const bool with_former = (options & IN_USE_WITH_FORMER) != 0;

    *ret_versions = (struct names){.count = 0};
    if (environment.size == 0) return TALLY_OK;
    enum tally_err err = find_serving(&search);

    /* Observing a version that nobody approved must not remove the comparison. */
    if (search.approved_serves) return err;
    search.list.which = IN_USE_APPROVED;
    if (err == TALLY_OK) err = add_newest(&search, true);
    if (err == TALLY_OK && with_former) err = add_newest(&search, false);
    return err;
}
