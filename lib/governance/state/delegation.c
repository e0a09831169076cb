#include "governance/state/delegation.h"

#include "governance/state/value.h"

/* A list is a u16 count, followed by strings that include their terminating zero byte. */
static void code_texts(struct codec *codec, const char *const **texts, uint32_t *count)
{
    const char **read = NULL;

    VALUE_NUMBER(codec, *count, 2);
    if (codec->reads) {
        *texts = read = arena_zalloc(codec->arena, *count + 1, sizeof *read);
        if (read == NULL) codec->out_of_memory = codec->in.bad = true;
    }
    for (uint32_t i = 0; i < *count && !codec->in.bad; i++) {
        struct bytes text = text_bytes((*texts)[i]);

        text.size++;
        value_sized(codec, &text, 2);
        value_check(codec, text.size > 0 && text.data[text.size - 1] == 0);
        if (read != NULL) read[i] = (const char *)text.data;
    }
}

static void code_delegations(struct codec *codec, void *value)
{
    struct delegations *delegations = value;
    const uint32_t count = (uint32_t)value_number(codec, delegations->count, 1);

    value_check(codec, count <= DELEGATIONS_MAX);
    for (uint32_t i = 0; i < count && !codec->in.bad; i++) {
        struct delegation *item = &delegations->items[i];

        value_hash(codec, &item->event);
        VALUE_NUMBER(codec, item->index, 8);
        VALUE_NUMBER(codec, item->terms.expires_ms, 8);
        code_texts(codec, &item->terms.scopes, &item->terms.scopes_count);
        code_texts(codec, &item->terms.types, &item->terms.types_count);
    }
    if (codec->reads && bytes_reader_done(&codec->in)) delegations->count = count;
}

enum tally_err delegations_get(const struct entries *entries, const char *service,
                               struct delegations *ret_delegations)
{
    ret_delegations->count = 0;
    return value_get(entries, KEY_OF_TEXT('D', service), "list of delegations",
                     code_delegations, ret_delegations);
}

enum tally_err delegations_put(const struct entries *entries, const char *service,
                               const struct delegations *delegations)
{
    return value_put(entries, KEY_OF_TEXT('D', service), code_delegations, delegations);
}

#define KEYLESS_KEY(person) KEY_OF_PARTS('H', text_bytes("k"), text_bytes(person))

enum tally_err keyless_get(const struct entries *entries, const char *person,
                           uint64_t *ret_index)
{
    *ret_index = 0;
    return entry_read(entries, KEYLESS_KEY(person), "record of an enrolment",
                      entry_decode_number, ret_index, NULL);
}

enum tally_err keyless_put(const struct entries *entries, const char *person, uint64_t index)
{
    return entry_put_number(entries, KEYLESS_KEY(person), index);
}
