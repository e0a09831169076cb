#include "governance/state/content.h"

#include "crypto/hash.h"

static void decode_content(struct value_reader *reader, void *ret)
{
    struct content *content = ret;

    content->first = value_string(reader);
    value_names(reader, &content->versions);
    value_names(reader, &content->makers);
    content->claims = value_list(reader, sizeof *content->claims, &content->claims_count);
    for (uint32_t i = 0; i < content->claims_count; i++) {
        struct input_claim *claim = &content->claims[i];

        claim->input = value_string(reader);
        claim->model = value_string(reader);
        claim->index = bytes_get_u64(&reader->bytes);
        claim->by_maker = value_flag(reader);
    }
    value_findings(reader, &content->findings);
}

static void encode_content(struct bytes_writer *writer, const void *from)
{
    const struct content *content = from;

    value_put_string(writer, content->first);
    value_put_names(writer, &content->versions);
    value_put_names(writer, &content->makers);
    value_put_count(writer, content->claims_count);
    for (uint32_t i = 0; i < content->claims_count; i++) {
        const struct input_claim *claim = &content->claims[i];

        value_put_string(writer, claim->input);
        value_put_string(writer, claim->model);
        bytes_put_u64(writer, claim->index);
        bytes_put_u8(writer, claim->by_maker ? 1 : 0);
    }
    value_put_findings(writer, &content->findings);
}

enum tally_err content_get(const struct entries *entries, const struct tally_hash *key,
                           struct content *ret_content)
{
    *ret_content = (struct content){.first = ""};
    return value_get(entries, KEY_OF_HASH('W', key), "list of findings about a set of weights",
                     decode_content, ret_content);
}

enum tally_err content_put(const struct entries *entries, const struct tally_hash *key,
                           const struct content *content)
{
    return value_put(entries, KEY_OF_HASH('W', key), encode_content, content);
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

    if (root != NULL) value_put_hash(&writer, root);
    value_put_hash(&writer, &test->digest);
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

static void decode_passes(struct value_reader *reader, void *ret)
{
    struct passes *passes = ret;

    passes->items = value_list(reader, sizeof *passes->items, &passes->count);
    for (uint32_t i = 0; i < passes->count; i++) {
        struct pass *pass = &passes->items[i];

        value_hash(reader, &pass->event);
        pass->index = bytes_get_u64(&reader->bytes);
        pass->actor = value_string(reader);
        value_authority(reader, &pass->authority);
    }
    if (value_ends(reader)) return;
    for (uint32_t i = 0; i < passes->count; i++) {
        struct pass *pass = &passes->items[i];

        if (!value_flag(reader)) continue;
        value_result(reader, &pass->result);
        value_metrics(reader, &pass->metrics);
        value_test_data(reader, &pass->data);
    }
}

static void encode_passes(struct bytes_writer *writer, const void *from)
{
    const struct passes *passes = from;

    value_put_count(writer, passes->count);
    for (uint32_t i = 0; i < passes->count; i++) {
        const struct pass *pass = &passes->items[i];

        value_put_hash(writer, &pass->event);
        bytes_put_u64(writer, pass->index);
        value_put_string(writer, pass->actor);
        value_put_authority(writer, &pass->authority);
    }
    if (passes->count == 0 || !passes->items[passes->count - 1].result.has_roles) return;
    for (uint32_t i = 0; i < passes->count; i++) {
        const struct pass *pass = &passes->items[i];

        bytes_put_u8(writer, pass->result.has_roles);
        if (!pass->result.has_roles) continue;
        value_put_result(writer, &pass->result);
        value_put_metrics(writer, &pass->metrics);
        value_put_test_data(writer, &pass->data);
    }
}

enum tally_err passes_get(const struct entries *entries, const struct tally_hash *root,
                          const struct test *test, struct passes *ret_passes)
{
    *ret_passes = (struct passes){.count = 0};
    return value_get(entries, key_of_test(root, test, NEW_KEY),
                     "list of passing results of a test", decode_passes, ret_passes);
}

enum tally_err passes_put(const struct entries *entries, const struct tally_hash *root,
                          const struct test *test, const struct passes *passes)
{
    return value_put(entries, key_of_test(root, test, NEW_KEY), encode_passes, passes);
}
