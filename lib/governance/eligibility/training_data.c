#include "governance/eligibility/training_data.h"

#include "formats/event/level.h"

static bool has_one_of(const struct test_data *tested, struct hashes keys)
{
    for (uint32_t i = 0; i < keys.count; i++)
        if (test_data_has(tested, &keys.items[i])) return true;
    return false;
}

static bool has_source_in(const struct test_data *tested, struct hashes keys)
{
    for (uint32_t i = 0; i < keys.count; i++)
        if (test_data_has_source(tested, &keys.items[i])) return true;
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

/* A test set that is derived from a source of the training data is another split. */
static bool overlaps_outside_splits(const struct test_data *tested,
                                    const struct registration *source)
{
    const struct tally_hash *keys = source->keys.items;
    uint64_t splits = 0;

    for (uint32_t i = 0; i < source->keys.count; i++)
        if (!hashes_have(&source->overlaps, &keys[i]))
            splits |= test_data_mask(tested, &keys[i], true);
    for (uint32_t i = 0; i < source->keys.count; i++)
        if (test_data_has(tested, &keys[i]) &&
            (test_data_mask(tested, &keys[i], false) & splits) == 0)
            return true;
    return false;
}

/* Two data sets that both overlap a third one need not have a file in common. */
static bool have_common_file(const struct registration *a, const struct registration *b)
{
    for (uint32_t i = 0; i < a->keys.count; i++) {
        const struct tally_hash *key = &a->keys.items[i];

        if (hashes_have(&b->keys, key) &&
            !(hashes_have(&a->overlaps, key) && hashes_have(&b->overlaps, key)))
            return true;
    }
    return false;
}

/* Is one of the training data sets made from the source without having a file of it? It may
 * then have the data of any file. */
static bool is_converted(const struct provenance *provenance,
                         const struct provenance_item *source)
{
    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct registration *data = &provenance->items[i].registration;

        if (provenance_is_training_data(&provenance->items[i]) &&
            names_have(&data->inputs, source->subject) &&
            !have_common_file(data, &source->registration))
            return true;
    }
    return false;
}

static bool is_measured_on(uint32_t level, const struct provenance *provenance,
                           const struct provenance_item *item, const struct test_data *tested)
{
    const struct registration *data = &item->registration;

    if (test_data_has(tested, &data->root) || has_one_of(tested, registration_own(data)))
        return true;
    /* It contains its own data and the files that it lists, even if it also names their data
     * set as one that it only overlaps. */
    if (level >= LEVEL_APPLICATIONS && !item->is_source_only &&
        (has_source_in(tested, registration_own(data)) || has_source_in(tested, data->shared)))
        return true;
    if (level < LEVEL_APPLICATIONS || !item->is_source_only)
        return has_one_of(tested, data->keys) || is_derived(tested, data);
    return overlaps_outside_splits(tested, data) && is_converted(provenance, item);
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

static bool has_training_data(const struct provenance *provenance)
{
    for (uint32_t i = 0; i < provenance->count; i++)
        if (provenance_is_training_data(&provenance->items[i])) return true;
    return false;
}

enum tally_err training_data_find(const struct entries *entries, uint32_t level,
                                  const struct provenance *provenance,
                                  const struct test_data_list *list, uint32_t number,
                                  const char **ret_subject)
{
    *ret_subject = NULL;
    if (number >= list->count || !has_training_data(provenance)) return TALLY_OK;
    struct test_data tested = list->items[number];
    const enum tally_err err = test_data_load(entries, &tested);

    for (uint32_t i = 0; i < provenance->count && err == TALLY_OK && *ret_subject == NULL;
         i++) {
        const struct provenance_item *item = &provenance->items[i];

        if (provenance_is_training_data(item) &&
            is_measured_on(level, provenance, item, &tested))
            *ret_subject = item->subject;
    }
    return err;
}
