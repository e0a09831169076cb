#include "governance/state/content.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/text/text.h"
#include "crypto/hash.h"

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
    if (!value_continues(codec, content->references_count > 0)) return;
    VALUE_LIST(codec, content->references, content->references_count);
    for (uint32_t i = 0; i < content->references_count; i++)
        VALUE_NUMBER(codec, content->references[i], 8);
}

/* Read a content without the findings that it refers to. */
static enum tally_err get_stored(const struct entries *entries, const struct tally_hash *key,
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
        const enum tally_err err = get_stored(entries, &key, &apart);

        if (err != TALLY_OK) return err;
        *known = findings_at(&apart.findings, index);
    }
    *ret_finding = *known;
    return TALLY_OK;
}

/* Merge the findings that the content refers to into its list, in the order of their records.
 */
static enum tally_err resolve(const struct entries *entries, struct content_cache *cache,
                              struct content *content)
{
    const struct findings stored = content->findings;
    const uint32_t count = stored.count + content->references_count;
    struct finding *all = arena_list(entries->arena, count, sizeof *all);

    if (all == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t own = 0, referred = 0; own + referred < count;) {
        const bool stored_is_next =
            referred == content->references_count ||
            (own < stored.count && stored.items[own].index < content->references[referred]);
        struct finding *to = &all[own + referred];
        const struct finding *next = NULL;
        enum tally_err err = TALLY_OK;

        if (stored_is_next)
            next = &stored.items[own++];
        else
            err = get_apart(entries, cache, content->references[referred++], &next);
        if (err != TALLY_OK) return err;
        if (next == NULL) return entry_damaged(entries, "reference to a finding");
        *to = *next;
    }
    content->findings = (struct findings){count, all};
    return TALLY_OK;
}

static int compare_indexes(const void *a, const void *b)
{
    const uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

static bool refers_to(const struct content *content, uint64_t index)
{
    return content->references_count > 0 &&
           bsearch(&index, content->references, content->references_count, sizeof index,
                   compare_indexes) != NULL;
}

/* All copies of a finding have the same endings, so the first one stands for the others. */
static enum tally_err put_apart(const struct entries *entries, const struct finding *finding)
{
    struct content apart;
    struct tally_hash key;

    content_finding_key(finding->index, &key);
    enum tally_err err = get_stored(entries, &key, &apart);

    if (err != TALLY_OK || findings_at(&apart.findings, finding->index) != NULL) return err;
    err = findings_add(entries->arena, &apart.findings, finding);
    return err == TALLY_OK ? content_put(entries, &key, &apart) : err;
}

enum tally_err content_store_apart(const struct entries *entries, const struct tally_hash *key)
{
    struct content content;
    enum tally_err err = get_stored(entries, key, &content);
    const uint32_t former_count = content.references_count;

    for (uint32_t i = 0; i < content.findings.count && err == TALLY_OK; i++) {
        const struct finding *finding = &content.findings.items[i];
        const bool is_stop =
            finding->kind == FINDING_WITHDRAWAL || finding->kind == FINDING_QUARANTINE;

        if (!is_stop || !text_begins(finding->subject, "dataset/")) continue;
        err = put_apart(entries, finding);
        if (err == TALLY_OK)
            err = ARENA_APPEND(entries->arena, content.references, content.references_count,
                               finding->index);
    }
    if (err != TALLY_OK || content.references_count == former_count) return err;
    qsort(content.references, content.references_count, sizeof *content.references,
          compare_indexes);
    return content_put(entries, key, &content);
}

/* ---- contents ---- */

enum tally_err content_get_cached(const struct entries *entries, struct content_cache *cache,
                                  const struct tally_hash *key, struct content *ret_content)
{
    const enum tally_err err = get_stored(entries, key, ret_content);

    if (err != TALLY_OK || ret_content->references_count == 0) return err;
    return resolve(entries, cache, ret_content);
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
    enum tally_err err = TALLY_OK;

    if (content->references_count > 0) {
        stored.findings = (struct findings){.count = 0};
        for (uint32_t i = 0; i < content->findings.count && err == TALLY_OK; i++)
            if (!refers_to(content, content->findings.items[i].index))
                err =
                    findings_add(entries->arena, &stored.findings, &content->findings.items[i]);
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
    err = content_get(entries, root, &content);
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
