#include "governance/state/content.h"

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
}

enum tally_err content_get(const struct entries *entries, const struct tally_hash *key,
                           struct content *ret_content)
{
    *ret_content = (struct content){.first = ""};
    return value_get(entries, KEY_OF_HASH('W', key), "list of findings about a set of weights",
                     code_content, ret_content);
}

enum tally_err content_put(const struct entries *entries, const struct tally_hash *key,
                           const struct content *content)
{
    return value_put(entries, KEY_OF_HASH('W', key), code_content, content);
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
