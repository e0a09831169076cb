#include "governance/eligibility/training_data.h"

#include <inttypes.h>

static bool has_one_of(const struct test_data *tested, struct hashes keys)
{
    for (uint32_t i = 0; i < keys.count; i++)
        if (test_data_has(tested, &keys.items[i])) return true;
    return false;
}

/* Are the test data derived from a data set that this one contains entirely? */
static bool is_derived(const struct test_data *tested, const struct registration *data)
{
    for (uint32_t i = 0; i < data->keys.count; i++)
        if (!hashes_have(&data->overlaps, &data->keys.items[i]) &&
            test_data_has_source(tested, &data->keys.items[i]))
            return true;
    return false;
}

/* Is one of the training data sets made from the source without having a file of it? It may
 * then have the data of any file. */
static bool is_converted(const struct provenance *provenance,
                         const struct provenance_item *source)
{
    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct registration *data = &provenance->items[i].registration;
        bool converted = provenance_is_training_data(&provenance->items[i]) &&
                         names_have(&data->inputs, source->subject);

        for (uint32_t k = 0; k < data->keys.count && converted; k++)
            converted = !hashes_have(&source->registration.keys, &data->keys.items[k]);
        if (converted) return true;
    }
    return false;
}

static bool is_measured_on(uint32_t level, const struct provenance *provenance,
                           const struct provenance_item *item, const struct test_data *tested)
{
    const struct registration *data = &item->registration;

    if (test_data_has(tested, &data->root) || has_one_of(tested, registration_own(data)))
        return true;
    if (level < LEVEL_APPLICATIONS || !item->is_source_only)
        return has_one_of(tested, data->keys) || is_derived(tested, data);
    /* Test data that are derived from a source of the training data are another split. */
    return has_one_of(tested, data->keys) && !is_derived(tested, data) &&
           is_converted(provenance, item);
}

const char *training_data_of(uint32_t level, const struct provenance *provenance,
                             const struct test_data_list *list, uint32_t number)
{
    for (uint32_t i = 0; i < provenance->count && number < list->count; i++) {
        const struct provenance_item *item = &provenance->items[i];

        if (provenance_is_training_data(item) &&
            is_measured_on(level, provenance, item, &list->items[number]))
            return item->subject;
    }
    return NULL;
}

/* ---- the warning ---- */

/* Is there a newer result of the same model, category and suite that counts? If that is on
 * training data too, it has its own warning. */
static enum tally_err is_replaced(struct inquiry *inquiry, const struct test_data_list *list,
                                  const struct result *older, bool *ret_replaced)
{
    enum tally_err err = TALLY_OK;

    *ret_replaced = false;
    for (uint32_t i = list->count; i > 0 && err == TALLY_OK && !*ret_replaced; i--) {
        struct result newer;

        err = result_get(inquiry->entries, &older->list, i - 1, &newer);
        if (err == TALLY_OK && newer.index > older->index && newer.kind == older->kind &&
            newer.owning_subject == older->owning_subject &&
            bytes_equal(newer.suite, older->suite))
            err = inquiry_pass_counts(inquiry, &newer.event, newer.index, ret_replaced);
    }
    return err;
}

static enum tally_err warn_of(struct inquiry *inquiry, const struct verdict *verdict,
                              const struct test_data_list *list, uint32_t number,
                              struct warnings *warnings)
{
    const char *data = training_data_of(inquiry->governance.level,
                                        &verdict->concerns.provenance, list, number);
    bool counts = false, replaced = false;
    struct result result;
    enum tally_err err;

    if (data == NULL) return TALLY_OK;
    err = result_get(inquiry->entries, registration_results(&verdict->registration), number,
                     &result);
    if (err == TALLY_OK)
        err = inquiry_pass_counts(inquiry, &result.event, result.index, &counts);
    if (err == TALLY_OK && counts) err = is_replaced(inquiry, list, &result, &replaced);
    if (err != TALLY_OK || !counts || replaced) return err;
    WARNINGS_PRINTF(inquiry, warnings, "tested_on_training_data", result.index,
                    "the %s evaluation %.*s was measured on %s, on which the version "
                    "was trained (record %" PRIu64 ")",
                    policy_word_text(POLICY_WORD_EVIDENCE, result.kind), (int)result.suite.size,
                    (const char *)result.suite.data, data, result.index);
    return TALLY_OK;
}

enum tally_err training_data_warn(struct inquiry *inquiry, const struct verdict *verdict,
                                  struct warnings *warnings)
{
    const struct provenance *provenance = &verdict->concerns.provenance;
    struct test_data_list list = {.count = 0};
    bool trained = false;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < provenance->count; i++)
        trained = trained || provenance_is_training_data(&provenance->items[i]);
    if (trained)
        err = test_data_get(inquiry->entries, registration_results(&verdict->registration),
                            &list);
    for (uint32_t i = 0; i < list.count && err == TALLY_OK; i++)
        err = warn_of(inquiry, verdict, &list, i, warnings);
    return err;
}
