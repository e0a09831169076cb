#include "ledger/replay/walk_compare.h"

#include "base/work.h"
#include "crypto/hash.h"

/* These compare a field of `a` and `b`. The items of a list must have no padding. */
#define SAME(field)       (a->field == b->field)
#define SAME_HASH(field)  hash_equal(&a->field, &b->field)
#define SAME_TEXT(field)  same_text(a->field, b->field)
#define SAME_NAMES(field) same_names(&a->field, &b->field)
#define SAME_LIST(field)  bytes_equal(LIST_BYTES(a->field), LIST_BYTES(b->field))
#define LIST_BYTES(list)  bytes_of((list).items, (list).count * sizeof *(list).items)

static bool same_text(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static bool same_names(const struct names *a, const struct names *b)
{
    if (!SAME(count)) return false;
    for (uint32_t i = 0; i < a->count; i++)
        if (!SAME_TEXT(items[i])) return false;
    return true;
}

bool walk_same_registration(const struct registration *a, const struct registration *b)
{
    _Static_assert(sizeof(void *) != 8 || sizeof *a == 312, "compare each new field");
    return SAME(index) && SAME(kind) && SAME_HASH(root) && SAME_LIST(shared) &&
           SAME_LIST(overlaps) && SAME(named_count) && SAME_LIST(named) && SAME(common_count) &&
           SAME(common_mask) && SAME_HASH(common) && SAME_LIST(keys) && SAME(own_count) &&
           SAME_NAMES(inputs) && SAME_HASH(behaviour) && SAME(shares_results) &&
           SAME_NAMES(authors) && SAME_NAMES(origins) && SAME_TEXT(hosted) &&
           SAME(is_application) && SAME(paired_count) && SAME(retracted_index) &&
           SAME(retraction_is_void) && SAME_NAMES(located_on);
}

/* ---- the test mode ---- */

static void code_findings(struct codec *codec, void *value)
{
    struct content *content = value;

    value_findings(codec, &content->findings);
    if (content->older != NULL) value_grounds(codec, &content->older->grounds);
}

struct encoding {
    struct arena *arena;
    struct bytes value;
    enum tally_err err; /* of the first value that could not be encoded */
};

static enum tally_err copy_value(void *context, const struct entry_key *key, struct bytes value)
{
    struct encoding *to = context;

    (void)key;
    to->value = arena_copy(to->arena, value);
    return to->value.data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static struct bytes encode_findings(struct encoding *to, const struct content *content)
{
    static const struct entry_key unused;
    const struct entries entries = {.put = copy_value, .context = to, .arena = to->arena};

    if (to->err == TALLY_OK) to->err = value_put(&entries, &unused, code_findings, content);
    return to->err == TALLY_OK ? to->value : (struct bytes){0};
}

static bool same_older(const struct older_findings *a, const struct older_findings *b)
{
    if (a == NULL || b == NULL) return a == b;
    return SAME(exist) && SAME(newest_index) && SAME(changed_index) && SAME(reopened_index) &&
           SAME(are_read) && SAME_LIST(members);
}

static bool same_claim(const struct input_claim *a, const struct input_claim *b)
{
    return SAME_TEXT(input) && SAME_TEXT(model) && SAME(index) && SAME(by_maker);
}

static bool same_content(struct encoding *to, const struct content *a, const struct content *b)
{
    if (!SAME(claims_count)) return false;
    for (uint32_t i = 0; i < a->claims_count; i++)
        if (!same_claim(&a->claims[i], &b->claims[i])) return false;
    return SAME_TEXT(first) && SAME_NAMES(versions) && SAME_NAMES(makers) &&
           SAME_LIST(references) && SAME_NAMES(successors) && same_older(a->older, b->older) &&
           bytes_equal(encode_findings(to, a), encode_findings(to, b));
}

static bool same_item(struct encoding *to, const struct provenance_item *a,
                      const struct provenance_item *b)
{
    if (!walk_same_registration(&a->registration, &b->registration)) return false;
    for (uint32_t i = 0; i < a->registration.keys.count; i++)
        if (!SAME(key_numbers[i]) || !same_content(to, &a->contents[i], &b->contents[i]))
            return false;
    return SAME_TEXT(subject) && SAME(link) && SAME(what) && SAME(listed_count) &&
           SAME(contained_count) && SAME(is_source_only) && SAME(is_behind_data) &&
           SAME(carries_subject);
}

static bool same_provenance(struct encoding *to, const struct provenance *a,
                            const struct provenance *b)
{
    if (!SAME(count)) return false;
    for (uint32_t i = 0; i < a->count; i++)
        if (!same_item(to, &a->items[i], &b->items[i])) return false;
    return SAME(declared_count) && SAME(established_count) && SAME(keys_count);
}

enum tally_err walk_check(const struct entries *entries, const struct provenance_query *query,
                          const struct provenance *kept, uint64_t work)
{
    const uint64_t before = work_done();
    struct provenance fresh;
    const enum tally_err err = provenance_walk(entries, query, &fresh);

    if (err != TALLY_OK) return err;
    ASSERT(work_done() - before == work);
    struct encoding encoding = {.arena = entries->arena};
    const bool is_same_walk = same_provenance(&encoding, kept, &fresh);

    if (encoding.err != TALLY_OK) return encoding.err;
    ASSERT(is_same_walk);
    return TALLY_OK;
}
