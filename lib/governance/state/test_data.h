/* test_data - Stores the data on which each result of an artifact was measured (entry.h).
 *
 *   key                 value
 *   'S' list of results a list of struct test_data; item n belongs to result n (results.h)
 *   'S' the same, model u64  such a list with only the `sets` of that model's results, so that
 *                       no other model can enlarge a status proof with names
 *
 * Whether these are training data is decided when it is needed, because the inputs of an
 * artifact can be declared after its evaluation. Status proofs contain the entry, so it keeps
 * only the first 8 bytes of each hash. A collision can mark a result as measured on
 * training data, or as of another test if it has no metrics. */
#ifndef GOVERNANCE_STATE_TEST_DATA_H
#define GOVERNANCE_STATE_TEST_DATA_H

#include "governance/state/value.h"

struct result;

/* Sources are added last, and can use the space that the others leave. */
enum { TEST_DATA_PREFIXES_MAX = 80, TEST_DATA_WITH_SOURCES_MAX = 160 };

/* Zeros for a result that is not an evaluation. */
struct test_data {
    bool named;     /* the evaluation names a data set */
    bool truncated; /* it has more prefixes than the limit, so it may include any data */
    uint32_t count;
    /* Of manifest roots and content keys (content.h), the test digest first. */
    uint64_t *prefixes;
    /* For each prefix, bit n: set n has this content or source. Only the first 64 sets have a
     * bit. Each mask is stored in `mask_size` bytes; 0 and NULL if there is no source. */
    uint64_t *masks;
    uint8_t mask_size;
    struct names sets; /* the data sets that it was measured on; from feature level 6 on */
    bool sets_apart;   /* they are in the model's entry instead */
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
void value_test_data(struct codec *codec, struct test_data *data);

/* The list can be shorter than that of the results; the missing items are zeros. */
struct test_data_list {
    uint32_t count;
    struct test_data *items;
};
TALLY_NODISCARD enum tally_err test_data_get(const struct entries *entries,
                                             const struct tally_hash *root,
                                             struct test_data_list *ret_list);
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
