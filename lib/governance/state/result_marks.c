#include "governance/state/result_marks.h"

#include "crypto/hash.h"

#define MARK_KEY(name, hash) KEY_OF_PARTS('J', text_bytes(name), hash_bytes(hash))

static const char archive_prefix[] = "archive";

struct tally_hash test_id_of(uint8_t kind, struct bytes suite, const struct tally_hash *digest)
{
    struct hash_state state;
    struct tally_hash id;

    hash_begin(&state);
    hash_update(&state, &kind, 1);
    hash_update(&state, digest->bytes, sizeof digest->bytes);
    hash_update(&state, suite.data, suite.size);
    hash_finish(&state, &id);
    return id;
}

struct tally_hash archive_of(const struct tally_hash *list, const struct tally_hash *test_id)
{
    const struct tally_hash parts[] = {*list, *test_id};
    struct tally_hash name;

    hash_sha256(parts, sizeof parts, &name);
    memcpy(name.bytes, archive_prefix, sizeof archive_prefix);
    return name;
}

bool is_archive(const struct tally_hash *name)
{
    return memcmp(name->bytes, archive_prefix, sizeof archive_prefix) == 0;
}

static void code_list_marks(struct codec *codec, void *value)
{
    struct list_marks *marks = value;

    value_flag(codec, &marks->has_lost);
    VALUE_NUMBER(codec, marks->failed_index, 8);
    VALUE_NUMBER(codec, marks->retracted_index, 8);
    VALUE_NUMBER(codec, marks->missed_count, 4);
    value_names(codec, &marks->parties);
    VALUE_LIST(codec, marks->users, marks->users_count);
    for (uint32_t i = 0; i < marks->users_count; i++) {
        value_string(codec, &marks->users[i].version);
        value_string(codec, &marks->users[i].environment);
    }
}

enum tally_err list_marks_get(const struct entries *entries, const struct tally_hash *list,
                              struct list_marks *ret_marks)
{
    uint32_t count = 0;

    *ret_marks = (struct list_marks){.is_stored = false};
    enum tally_err err = value_find(entries, MARK_KEY("Rl", list), "summary of earlier results",
                                    code_list_marks, ret_marks, &ret_marks->is_stored);

    if (err != TALLY_OK || ret_marks->is_stored) return err;
    err = results_count(entries, list, &count);
    ret_marks->has_lost = count >= RESULTS_OF_ONE_MAX;
    return err;
}

enum tally_err list_marks_put(const struct entries *entries, const struct tally_hash *list,
                              const struct list_marks *marks)
{
    return value_put(entries, MARK_KEY("Rl", list), code_list_marks, marks);
}

static void code_test_marks(struct codec *codec, void *value)
{
    struct test_marks *marks = value;

    value_flag(codec, &marks->is_missed);
    value_metric_ranges(codec, &marks->ranges);
}

enum tally_err test_marks_get(const struct entries *entries, const struct tally_hash *archive,
                              struct test_marks *ret_marks)
{
    *ret_marks = (struct test_marks){.is_missed = false};
    return value_get(entries, MARK_KEY("Rt", archive), "summary of a test", code_test_marks,
                     ret_marks);
}

enum tally_err test_marks_put(const struct entries *entries, const struct tally_hash *archive,
                              const struct test_marks *marks)
{
    return value_put(entries, MARK_KEY("Rt", archive), code_test_marks, marks);
}

static void code_hash(struct codec *codec, void *value)
{
    value_hash(codec, value);
}

static struct entry_key *numbered_key(const char *name, const struct tally_hash *list,
                                      uint64_t number, struct entry_key *ret_key)
{
    const struct entry_key *start = MARK_KEY(name, list);

    return entry_key_numbered('J', start->data + 1, start->size - 1, number, 8, ret_key);
}

enum tally_err missed_test_get(const struct entries *entries, const struct tally_hash *list,
                               uint32_t number, struct tally_hash *ret_test_id)
{
    return value_require(entries, numbered_key("Rm", list, number, NEW_KEY), "test with a miss",
                         code_hash, ret_test_id);
}

enum tally_err missed_test_put(const struct entries *entries, const struct tally_hash *list,
                               uint32_t number, const struct tally_hash *test_id)
{
    return entry_put(entries, numbered_key("Rm", list, number, NEW_KEY), hash_bytes(test_id));
}

enum tally_err former_failure_put(const struct entries *entries, const struct result *failure)
{
    return value_put(entries, numbered_key("Rf", &failure->list, failure->index, NEW_KEY),
                     value_result, failure);
}

enum tally_err former_failure_get(const struct entries *entries, const struct tally_hash *list,
                                  uint64_t index, struct result *ret_failure)
{
    *ret_failure = (struct result){.list = *list, .retractor = ""};
    return value_get(entries, numbered_key("Rf", list, index, NEW_KEY), "earlier failure",
                     value_result, ret_failure);
}

enum tally_err result_put_archived(const struct entries *entries, const struct result *result)
{
    return entry_put(entries, MARK_KEY("Re", &result->event), hash_bytes(&result->list));
}

enum tally_err result_find(const struct entries *entries, const struct tally_hash *list,
                           const struct tally_hash *event, struct result *ret_result,
                           uint32_t *ret_number)
{
    struct tally_hash holder = *list;
    uint32_t count = 0;
    enum tally_err err =
        value_get(entries, MARK_KEY("Re", event), "archive of a result", code_hash, &holder);

    if (err == TALLY_OK) err = results_count(entries, &holder, &count);
    for (*ret_number = 0; *ret_number < count && err == TALLY_OK; ++*ret_number) {
        err = result_get(entries, &holder, *ret_number, ret_result);
        if (err == TALLY_OK && hash_equal(&ret_result->event, event)) return TALLY_OK;
    }
    *ret_result = (struct result){.retractor = ""};
    return err;
}
