#include "governance/state/recipe.h"

/* ---- recipes ---- */

static void decode_recipe(struct value_reader *reader, void *ret)
{
    struct bytes_reader *bytes = &reader->bytes;
    struct recipe_entry *entry = ret;

    entry->proposal = bytes_get_sized(bytes, 2);
    parties_decode(bytes, &entry->by);
    entry->approvals_count = bytes_get_u8(bytes);
    if (entry->approvals_count > RECIPE_APPROVALS_MAX) {
        entry->approvals_count = 0;
        bytes->bad = true;
    }
    for (uint32_t i = 0; i < entry->approvals_count; i++) {
        struct approval *approval = &entry->approvals[i];

        value_hash(reader, &approval->event);
        value_hash(reader, &approval->key_id);
        approval->time_ms = bytes_get_u64(bytes);
        approval->index = bytes_get_u64(bytes);
        approval->by = text_bytes(value_string(reader));
    }
}

static void encode_recipe(struct bytes_writer *writer, const void *from)
{
    const struct recipe_entry *entry = from;

    bytes_put_sized(writer, entry->proposal, 2);
    parties_encode(writer, &entry->by);
    bytes_put_u8(writer, (uint8_t)entry->approvals_count);
    for (uint32_t i = 0; i < entry->approvals_count; i++) {
        const struct approval *approval = &entry->approvals[i];

        value_put_hash(writer, &approval->event);
        value_put_hash(writer, &approval->key_id);
        bytes_put_u64(writer, approval->time_ms);
        bytes_put_u64(writer, approval->index);
        bytes_put(writer, approval->by.data, approval->by.size);
        bytes_put_u8(writer, 0);
    }
}

enum tally_err recipe_entry_get(const struct entries *entries, const char *path,
                                struct recipe_entry *ret_entry)
{
    *ret_entry = (struct recipe_entry){.approvals_count = 0};
    return value_get(entries, KEY_OF_TEXT('R', path), "recipe", decode_recipe, ret_entry);
}

enum tally_err recipe_entry_put(const struct entries *entries, const char *path,
                                const struct recipe_entry *entry)
{
    return value_put(entries, KEY_OF_TEXT('R', path), encode_recipe, entry);
}

/* ---- origins ---- */

static void decode_step(struct value_reader *reader, struct origin_step *step)
{
    step->actor = value_string(reader);
    step->signature.line = bytes_get_u32(&reader->bytes);
    step->signature.index = bytes_get_u64(&reader->bytes);
}

static void decode_origin(struct value_reader *reader, void *ret)
{
    struct origin *origin = ret;

    decode_step(reader, &origin->registered);
    decode_step(reader, &origin->completed);
    origin->run = value_string(reader);
    origin->pickle = value_flag(reader);
    value_hashes(reader, &origin->code);
}

static void encode_step(struct bytes_writer *writer, const struct origin_step *step)
{
    value_put_string(writer, step->actor);
    bytes_put_u32(writer, step->signature.line);
    bytes_put_u64(writer, step->signature.index);
}

static void encode_origin(struct bytes_writer *writer, const void *from)
{
    const struct origin *origin = from;

    encode_step(writer, &origin->registered);
    encode_step(writer, &origin->completed);
    value_put_string(writer, origin->run);
    bytes_put_u8(writer, origin->pickle);
    value_put_hashes(writer, &origin->code);
}

enum tally_err origin_get(const struct entries *entries, const char *path,
                          struct origin *ret_origin)
{
    *ret_origin = (struct origin){.registered.actor = "", .completed.actor = "", .run = ""};
    return value_get(entries, KEY_OF_TEXT('Q', path), "origin of a subject", decode_origin,
                     ret_origin);
}

enum tally_err origin_put(const struct entries *entries, const char *path,
                          const struct origin *origin)
{
    return value_put(entries, KEY_OF_TEXT('Q', path), encode_origin, origin);
}

/* ---- code ---- */

#define CODE_KEY(event) KEY_OF_PARTS('Q', text_bytes(""), hash_bytes(event))

enum tally_err code_root_get(const struct entries *entries, const struct tally_hash *event,
                             struct tally_hash *ret_root)
{
    *ret_root = (struct tally_hash){{0}};
    return entry_read(entries, CODE_KEY(event), "manifest root of code", entry_decode_hash,
                      ret_root, NULL);
}

enum tally_err code_root_put(const struct entries *entries, const struct tally_hash *event,
                             const struct tally_hash *root)
{
    return entry_put(entries, CODE_KEY(event), hash_bytes(root));
}
