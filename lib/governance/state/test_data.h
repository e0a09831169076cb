/* test_data - Stores the data on which each result of an artifact was measured (entry.h).
 *
 *   key                 value
 *   'S' list of results a list of struct test_data; item n belongs to result n (results.h)
 *   'S' the same, model u64  such a list with only the `sets` of that model's results, so that
 *                       no other model can enlarge a status proof with names
 *   'S' 32 zeros, 't', hash  the struct test_data of a test, under the hash of its content
 *   'S' 32 zeros, 's', hash  the sources of some data sets, under test_data_hash_sets()
 *
 * From feature level 7 on, an item of the list usually refers to a test. The last two entries
 * never change, and all results with the same data share them.
 *
 * Whether these are training data is decided when it is needed, because the inputs of an
 * artifact can be declared after its evaluation. Status proofs contain the entries, so they
 * keep only the first 8 bytes of each hash. A collision can mark a result as measured on
 * training data, or as of another test if it has no metrics. */
#ifndef GOVERNANCE_STATE_TEST_DATA_H
#define GOVERNANCE_STATE_TEST_DATA_H

#include "governance/state/value.h"

struct result;

enum {
    /* Below feature level 7. Sources are added last, and can use the space that is left. */
    TEST_DATA_PREFIXES_MAX = 80,
    TEST_DATA_WITH_SOURCES_MAX = 160,
    /* From feature level 7 on, of a test and of the sources of its data sets. */
    TEST_DATA_TEST_MAX = 2048,
    TEST_DATA_SOURCES_MAX = 8192,
};

/* Zeros for a result that is not an evaluation. */
struct test_data {
    bool named;     /* the evaluation names a data set */
    bool truncated; /* it has more prefixes than the limit, so it may include any data */
    uint32_t count;
    /* Of manifest roots and content keys (content.h). A result's first is its test digest. */
    struct test_prefix {
        uint64_t prefix;
        uint64_t mask; /* bit n: set n has this content or source; later sets have no bit */
    } *prefixes;
    uint8_t mask_size; /* the stored bytes of each mask */
    struct names sets; /* the data sets that it was measured on; from feature level 6 on */
    bool sets_apart;   /* they are in the model's entry instead */
    /* Unless it is zeros, further prefixes are stored under this hash: those of a result's
     * test, or those of a test's sources. See test_data_load(). */
    struct tally_hash test;
    bool is_large; /* with those, it has more than TEST_DATA_WITH_SOURCES_MAX */
    /* Not stored: */
    uint32_t limit; /* of `count`; 0 stands for the limits below feature level 7 */
    bool is_sorted; /* by prefix */
    bool has_masks; /* below feature level 7, nothing is marked before the first source */
};
/* Add a root or a key. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err test_data_add(struct arena *arena, struct test_data *data,
                                             const struct tally_hash *hash);
bool test_data_has(const struct test_data *data, const struct tally_hash *hash);
/* The same for an own key of a data set that the test set with this number is derived from. */
TALLY_NODISCARD enum tally_err test_data_add_source(struct arena *arena, struct test_data *data,
                                                    uint32_t set, const struct tally_hash *key);
bool test_data_has_source(const struct test_data *data, const struct tally_hash *key);
/* Record that this set has those of the keys that were added. Add its sources first. */
void test_data_mark(struct test_data *data, uint32_t set, struct hashes keys);
/* The mask of the sets that have this key as content, or as a source. */
uint64_t test_data_mask(const struct test_data *data, const struct tally_hash *key,
                        bool source);
/* Add a key of the `named` of the test set with this number (registration.h). */
TALLY_NODISCARD enum tally_err test_data_add_naming(struct arena *arena, struct test_data *data,
                                                    uint32_t set, const struct tally_hash *key);
/* The mask of the sets that have one of these keys in their `named`. */
uint64_t test_data_namers(const struct test_data *data, struct hashes keys);
/* Make searches fast. Later additions keep the order. */
void test_data_sort(struct test_data *data);
void value_test_data(struct codec *codec, struct test_data *data);

/* ---- the entries that results share ---- */

/* The key of the entries about this list of data sets. */
void test_data_hash_sets(const struct names *sets, struct tally_hash *ret_hash);
/* The key of a shared entry of this kind. All of them are in one group (shown.h). */
struct entry_key *test_data_key(char kind, const struct tally_hash *hash,
                                struct entry_key *ret_key);
/* Store the sources of these data sets. It sorts them. */
TALLY_NODISCARD enum tally_err test_data_put_sources(const struct entries *entries,
                                                     const struct names *sets,
                                                     struct test_data *sources);
/* Store the data of a test, unless they are stored already, and replace *data with a reference
 * that keeps the `sets`. The sources of those must be stored, and have `sources_count`
 * prefixes. */
TALLY_NODISCARD enum tally_err test_data_share(const struct entries *entries,
                                               uint32_t sources_count, struct test_data *data);
/* If *data is a reference, give it the prefixes of its test and of that test's sources. */
TALLY_NODISCARD enum tally_err test_data_load(const struct entries *entries,
                                              struct test_data *data);

/* ---- the list of an artifact ---- */

/* The list can be shorter than that of the results; the missing items are zeros. */
struct test_data_list {
    uint32_t count;
    struct test_data *items;
};
TALLY_NODISCARD enum tally_err test_data_get(const struct entries *entries,
                                             const struct tally_hash *root,
                                             struct test_data_list *ret_list);
/* Treat the result with this number as truncated if its data are large. An answer does that for
 * the results of other models, which must not be able to make its status proof too large. */
void test_data_bound(struct test_data_list *list, uint32_t number);
/* The `sets` of the result with this number, whose other data are in `list`. */
TALLY_NODISCARD enum tally_err test_data_get_sets(const struct entries *entries,
                                                  const struct result *result, uint32_t number,
                                                  const struct test_data_list *list,
                                                  struct names *ret_sets);
/* Store the data of the result with this number. */
TALLY_NODISCARD enum tally_err test_data_put(const struct entries *entries,
                                             const struct result *result, uint32_t number,
                                             const struct test_data *data);
/* Give slot `to` the data of `result`, which moves there from slot `from`. Slot `from` must
 * then be stored again or removed with test_data_truncate(). */
TALLY_NODISCARD enum tally_err test_data_move(const struct entries *entries,
                                              const struct result *result, uint32_t from,
                                              uint32_t to);
/* Remove the data of the slots from `count` on, after the list of results has shrunk. */
TALLY_NODISCARD enum tally_err test_data_truncate(const struct entries *entries,
                                                  const struct tally_hash *list,
                                                  uint32_t count);

#endif
