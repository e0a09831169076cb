#include "governance/state/content.h"

#include <inttypes.h>
#include <stdio.h>

#include "crypto/hash.h"

static void code_older(struct codec *codec, struct older_findings *older)
{
    value_flag(codec, &older->exist);
    VALUE_NUMBER(codec, older->newest_index, 8);
    value_grounds(codec, &older->grounds);
    VALUE_NUMBER(codec, older->changed_index, 8);
    VALUE_NUMBER(codec, older->reopened_index, 8);
}

static void code_content(struct codec *codec, void *value)
{
    struct content *content = value;

    value_string(codec, &content->first);
    value_names(codec, &content->versions);
    value_names(codec, &content->makers);
    VALUE_LIST(codec, content->claims, content->claims_count);
    for (uint32_t i = 0; i < content->claims_count; i++) {
        struct input_claim *claim = &content->claims[i];

        value_string(codec, &claim->input);
        value_string(codec, &claim->model);
        VALUE_NUMBER(codec, claim->index, 8);
        value_flag(codec, &claim->by_maker);
    }
    value_findings(codec, &content->findings);
    const bool has_more = content->older != NULL || content->successors.count > 0;

    if (!value_continues(codec, content->references.count > 0 || has_more)) return;
    value_indexes(codec, &content->references);
    if (!value_continues(codec, has_more)) return;
    uint32_t count = content->older != NULL; /* a list allocates its items */

    VALUE_LIST(codec, content->older, count);
    if (codec->reads && count == 0) content->older = NULL;
    if (value_check(codec, count <= 1) && content->older != NULL)
        code_older(codec, content->older);
    if (count == 0 || value_continues(codec, content->successors.count > 0))
        value_names(codec, &content->successors);
}

enum tally_err content_get_current(const struct entries *entries, const struct tally_hash *key,
                                   struct content *ret_content)
{
    *ret_content = (struct content){.first = ""};
    return value_get(entries, KEY_OF_HASH('W', key), "list of findings about a set of weights",
                     code_content, ret_content);
}

/* ---- findings that are stored apart ---- */

void content_finding_key(uint64_t index, struct tally_hash *ret_key)
{
    uint8_t number[sizeof index];
    struct bytes_writer writer = bytes_writer(number, sizeof number);

    bytes_put_u64(&writer, index);
    hash_tagged("tally/finding/v1", number, sizeof number, ret_key);
}

static enum tally_err get_apart(const struct entries *entries, struct content_cache *cache,
                                uint64_t index, const struct finding **ret_finding)
{
    char name[sizeof "ffffffffffffffff"];
    struct content apart;
    struct tally_hash key;

    (void)snprintf(name, sizeof name, "%" PRIx64, index);
    const struct finding **known = MAP_PUT(entries->arena, &cache->findings, name);

    if (known == NULL) return TALLY_E_NO_MEMORY;
    if (*known == NULL) {
        content_finding_key(index, &key);
        const enum tally_err err = content_get_current(entries, &key, &apart);

        if (err != TALLY_OK) return err;
        *known = findings_at(&apart.findings, index);
    }
    *ret_finding = *known;
    return TALLY_OK;
}

enum tally_err content_add_referred(const struct entries *entries, struct content_cache *cache,
                                    struct content *content)
{
    const uint32_t count = content->references.count;

    if (count == 0) return TALLY_OK;
    const struct findings stored = content->findings;
    struct finding *all = arena_list(entries->arena, stored.count + count, sizeof *all);

    if (all == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t own = 0, referred = 0; own + referred < stored.count + count;) {
        const bool stored_is_next =
            referred == count ||
            (own < stored.count &&
             stored.items[own].index < content->references.items[referred]);
        struct finding *to = &all[own + referred];
        const struct finding *next = NULL;
        enum tally_err err = TALLY_OK;

        if (stored_is_next)
            next = &stored.items[own++];
        else
            err = get_apart(entries, cache, content->references.items[referred++], &next);
        if (err != TALLY_OK) return err;
        if (next == NULL) return entry_damaged(entries, "reference to a finding");
        *to = *next;
    }
    content->findings = (struct findings){stored.count + count, all};
    return TALLY_OK;
}

/* All copies of a finding have the same endings, so the first one stands for the others. */
static enum tally_err put_apart(const struct entries *entries, const struct finding *finding)
{
    struct content apart;
    struct tally_hash key;

    content_finding_key(finding->index, &key);
    enum tally_err err = content_get_current(entries, &key, &apart);

    if (err != TALLY_OK || findings_at(&apart.findings, finding->index) != NULL) return err;
    err = findings_add(entries->arena, &apart.findings, finding);
    return err == TALLY_OK ? content_put(entries, &key, &apart) : err;
}

enum tally_err content_store_apart(const struct entries *entries, const struct tally_hash *key)
{
    struct content content;
    enum tally_err err = content_get_current(entries, key, &content);
    bool moves = false;

    for (uint32_t i = 0; i < content.findings.count && err == TALLY_OK; i++) {
        const struct finding *finding = &content.findings.items[i];

        if (!finding_stops_data_set(finding)) continue;
        moves = true;
        err = put_apart(entries, finding);
        if (err == TALLY_OK)
            err = indexes_add(entries->arena, &content.references, finding->index);
    }
    if (err != TALLY_OK || !moves) return err;
    return content_put(entries, key, &content);
}

/* ---- older findings ---- */

#define OLDER_KEY(key) KEY_OF_HASH_AND('W', key, 'o', 1)

static void code_findings(struct codec *codec, void *value)
{
    value_findings(codec, value);
}

enum tally_err content_begin_older(struct arena *arena, struct content *content)
{
    if (content->older != NULL) return TALLY_OK;
    content->older = arena_zalloc(arena, 1, sizeof *content->older);
    if (content->older == NULL) return TALLY_E_NO_MEMORY;
    content->older->are_read = true;
    return TALLY_OK;
}

enum tally_err content_add_older(const struct entries *entries, const struct tally_hash *key,
                                 struct content *content)
{
    struct older_findings *older = content->older;
    struct findings findings = {.count = 0};
    enum tally_err err = TALLY_OK;

    if (older == NULL) return TALLY_OK;
    if (older->exist)
        err = value_require(entries, OLDER_KEY(key), "list of older findings", code_findings,
                            &findings);
    older->are_read = true;
    for (uint32_t i = 0; i < findings.count && err == TALLY_OK; i++)
        err = indexes_add(entries->arena, &older->members, findings.items[i].index);
    return err == TALLY_OK ? findings_merge(entries->arena, &content->findings, findings) : err;
}

/* ---- contents ---- */

enum tally_err content_get_cached(const struct entries *entries, struct content_cache *cache,
                                  const struct tally_hash *key, struct content *ret_content)
{
    enum tally_err err = content_get_current(entries, key, ret_content);

    if (err == TALLY_OK) err = content_add_referred(entries, cache, ret_content);
    return err == TALLY_OK ? content_add_older(entries, key, ret_content) : err;
}

enum tally_err content_get(const struct entries *entries, const struct tally_hash *key,
                           struct content *ret_content)
{
    struct content_cache cache = {0};

    return content_get_cached(entries, &cache, key, ret_content);
}

enum tally_err content_put(const struct entries *entries, const struct tally_hash *key,
                           const struct content *content)
{
    struct content stored = *content;
    struct findings older = {.count = 0};
    enum tally_err err = TALLY_OK;

    stored.findings = (struct findings){.count = 0};
    for (uint32_t i = 0; i < content->findings.count && err == TALLY_OK; i++) {
        const struct finding *finding = &content->findings.items[i];

        if (content->older != NULL && indexes_have(&content->older->members, finding->index))
            err = findings_add(entries->arena, &older, finding);
        else if (!indexes_have(&content->references, finding->index))
            err = findings_add(entries->arena, &stored.findings, finding);
    }
    if (err == TALLY_OK && stored.older != NULL && stored.older->are_read) {
        stored.older->exist = older.count > 0;
        if (older.count > 0) err = value_put(entries, OLDER_KEY(key), code_findings, &older);
    }
    return err == TALLY_OK ? value_put(entries, KEY_OF_HASH('W', key), code_content, &stored)
                           : err;
}

enum tally_err content_registration(const struct entries *entries, const char *subject,
                                    const struct tally_hash *root,
                                    struct registration *ret_registration)
{
    struct content content;
    enum tally_err err = registration_get(entries, subject, ret_registration);

    if (err != TALLY_OK || hash_equal(&ret_registration->root, root)) return err;
    *ret_registration = (struct registration){.root = *root};
    err = content_get_current(entries, root, &content);
    if (err != TALLY_OK || content.first[0] == '\0') return err;
    return registration_get(entries, content.first, ret_registration);
}

/* ---- tests ---- */

/* `root` is NULL for the key of the test alone. */
static struct entry_key *key_of_test(const struct tally_hash *root, const struct test *test,
                                     struct entry_key *ret_key)
{
    uint8_t name[2 * TALLY_HASH_BYTES + 1 + LIMIT_NAME_SIZE];
    struct bytes_writer writer = bytes_writer(name, sizeof name);

    if (root != NULL) bytes_put(&writer, root->bytes, TALLY_HASH_BYTES);
    bytes_put(&writer, test->digest.bytes, TALLY_HASH_BYTES);
    bytes_put_u8(&writer, test->kind);
    bytes_put(&writer, test->suite, strnlen(test->suite, LIMIT_NAME_SIZE));
    return entry_key_make(root == NULL ? 'F' : 'P', name, writer.at, ret_key);
}

enum tally_err test_has_failed(const struct entries *entries, const struct test *test,
                               bool *ret_failed)
{
    struct bytes value;
    const enum tally_err err = entry_get(entries, key_of_test(NULL, test, NEW_KEY), &value);

    *ret_failed = value.data != NULL;
    return err;
}

enum tally_err test_put_failed(const struct entries *entries, const struct test *test)
{
    static const uint8_t failed = 1;

    return entry_put(entries, key_of_test(NULL, test, NEW_KEY),
                     bytes_of(&failed, sizeof failed));
}

static void code_passes(struct codec *codec, void *value)
{
    struct passes *passes = value;

    VALUE_LIST(codec, passes->items, passes->count);
    for (uint32_t i = 0; i < passes->count; i++) {
        struct pass *pass = &passes->items[i];

        value_hash(codec, &pass->event);
        VALUE_NUMBER(codec, pass->index, 8);
        value_string(codec, &pass->actor);
        value_authority(codec, &pass->authority);
    }
    if (!value_continues(codec, passes->count > 0 &&
                                    passes->items[passes->count - 1].result.has_roles))
        return;
    for (uint32_t i = 0; i < passes->count; i++) {
        struct pass *pass = &passes->items[i];

        if (!value_optional(codec, pass->result.has_roles)) continue;
        value_result(codec, &pass->result);
        value_metrics(codec, &pass->metrics);
        value_test_data(codec, &pass->data);
    }
}

enum tally_err passes_get(const struct entries *entries, const struct tally_hash *root,
                          const struct test *test, struct passes *ret_passes)
{
    *ret_passes = (struct passes){.count = 0};
    return value_get(entries, key_of_test(root, test, NEW_KEY),
                     "list of passing results of a test", code_passes, ret_passes);
}

enum tally_err passes_put(const struct entries *entries, const struct tally_hash *root,
                          const struct test *test, const struct passes *passes)
{
    return value_put(entries, key_of_test(root, test, NEW_KEY), code_passes, passes);
}
