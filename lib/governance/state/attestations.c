#include "governance/state/attestations.h"

#include "crypto/hash.h"
#include "governance/state/value.h"

#define RECORD_KEY(index)  KEY_OF_NUMBER('J', "attested", index, 8)
#define COUNT_KEY(list)    KEY_OF_PARTS('J', text_bytes("series"), hash_bytes(&(list)->name))
#define NUMBER_KEY(series) KEY_OF_PARTS('J', text_bytes("series-number"), hash_bytes(series))

static struct entry_key *newest_key(const struct attestation_list *list, uint64_t number,
                                    struct entry_key *ret_key)
{
    const struct entry_key *count = COUNT_KEY(list);

    return entry_key_numbered('J', count->data + 1, count->size - 1, number, 4, ret_key);
}

static void code_attestation(struct codec *codec, void *value)
{
    struct attestation *attestation = value;

    VALUE_NUMBER(codec, attestation->index, 8);
    VALUE_NUMBER(codec, attestation->previous_index, 8);
    value_hash(codec, &attestation->event);
    VALUE_NUMBER(codec, attestation->kind, 1);
    VALUE_NUMBER(codec, attestation->verdict, 1);
    value_string(codec, &attestation->check);
    value_string(codec, &attestation->recorder);
    (void)value_check(codec, attestation->previous_index < attestation->index);
}

enum tally_err attestation_get(const struct entries *entries, uint64_t index,
                               struct attestation *ret_attestation)
{
    *ret_attestation = (struct attestation){.index = 0};
    return value_get(entries, RECORD_KEY(index), "attestation of an input", code_attestation,
                     ret_attestation);
}

enum tally_err attestation_list_get(const struct entries *entries, const char *subject,
                                    uint8_t kind, struct attestation_list *ret_list)
{
    struct hash_state state;

    *ret_list = (struct attestation_list){.count = 0};
    hash_begin(&state);
    hash_update(&state, &kind, sizeof kind);
    hash_update(&state, subject, strlen(subject));
    hash_finish(&state, &ret_list->name);
    return entry_read(entries, COUNT_KEY(ret_list), "number of an input's attestations",
                      entry_decode_number, &ret_list->count, NULL);
}

enum tally_err attestation_list_newest(const struct entries *entries,
                                       const struct attestation_list *list, uint64_t number,
                                       uint64_t *ret_index)
{
    *ret_index = 0;
    return entry_read(entries, newest_key(list, number, NEW_KEY), "series of attestations",
                      entry_decode_number, ret_index, NULL);
}

static void name_series(const struct attestation_list *list,
                        const struct attestation *attestation, struct tally_hash *ret_series)
{
    struct hash_state state;

    hash_begin(&state);
    hash_update(&state, list->name.bytes, sizeof list->name.bytes);
    hash_update(&state, &attestation->verdict, sizeof attestation->verdict);
    hash_update(&state, attestation->check, strlen(attestation->check) + 1);
    hash_update(&state, attestation->recorder, strlen(attestation->recorder));
    hash_finish(&state, ret_series);
}

/* Find the number of the attestation's series, which is added to the list if it is new. */
static enum tally_err find_series(const struct entries *entries,
                                  const struct attestation_list *list,
                                  const struct attestation *attestation, uint64_t *ret_number)
{
    struct tally_hash series;
    uint64_t stored = 0;

    name_series(list, attestation, &series);
    enum tally_err err = entry_read(entries, NUMBER_KEY(&series), "series of attestations",
                                    entry_decode_number, &stored, NULL);

    *ret_number = stored == 0 ? list->count : stored - 1;
    if (err != TALLY_OK || stored != 0) return err;
    err = entry_put_number(entries, NUMBER_KEY(&series), list->count + 1);
    return err == TALLY_OK ? entry_put_number(entries, COUNT_KEY(list), list->count + 1) : err;
}

enum tally_err attestation_add(const struct entries *entries, const char *subject,
                               struct attestation attestation)
{
    struct attestation_list list;
    uint64_t number = 0;
    enum tally_err err = attestation_list_get(entries, subject, attestation.kind, &list);

    if (err == TALLY_OK) err = find_series(entries, &list, &attestation, &number);
    if (err == TALLY_OK)
        err = attestation_list_newest(entries, &list, number, &attestation.previous_index);
    if (err == TALLY_OK)
        err = value_put(entries, RECORD_KEY(attestation.index), code_attestation, &attestation);
    if (err != TALLY_OK) return err;
    return entry_put_number(entries, newest_key(&list, number, NEW_KEY), attestation.index);
}
