#include "governance/state/recipe.h"

/* ---- recipes ---- */

static void code_recipe(struct codec *codec, void *value)
{
    struct recipe_entry *entry = value;

    value_sized(codec, &entry->proposal, 2);
    value_parties(codec, &entry->by);
    VALUE_NUMBER(codec, entry->approvals_count, 1);
    if (!value_check(codec, entry->approvals_count <= RECIPE_APPROVALS_MAX))
        entry->approvals_count = 0;
    for (uint32_t i = 0; i < entry->approvals_count; i++) {
        struct approval *approval = &entry->approvals[i];
        const char *by = (const char *)approval->by.data; /* it ends with a NUL */

        value_hash(codec, &approval->event);
        value_hash(codec, &approval->key_id);
        VALUE_NUMBER(codec, approval->time_ms, 8);
        VALUE_NUMBER(codec, approval->index, 8);
        value_string(codec, &by);
        if (codec->reads) approval->by = text_bytes(by);
    }
}

enum tally_err recipe_entry_get(const struct entries *entries, const char *path,
                                struct recipe_entry *ret_entry)
{
    *ret_entry = (struct recipe_entry){.approvals_count = 0};
    return value_get(entries, KEY_OF_TEXT('R', path), "recipe", code_recipe, ret_entry);
}

enum tally_err recipe_entry_put(const struct entries *entries, const char *path,
                                const struct recipe_entry *entry)
{
    return value_put(entries, KEY_OF_TEXT('R', path), code_recipe, entry);
}

/* ---- origins ---- */

static void code_step(struct codec *codec, struct origin_step *step)
{
    value_string(codec, &step->actor);
    VALUE_NUMBER(codec, step->signature.line, 4);
    VALUE_NUMBER(codec, step->signature.index, 8);
}

static void code_origin(struct codec *codec, void *value)
{
    struct origin *origin = value;

    code_step(codec, &origin->registered);
    code_step(codec, &origin->completed);
    value_string(codec, &origin->run);
    value_flag(codec, &origin->pickle);
    value_hashes(codec, &origin->code);
    if (value_continues(codec, origin->uninspected)) value_flag(codec, &origin->uninspected);
}

enum tally_err origin_get(const struct entries *entries, const char *path,
                          struct origin *ret_origin)
{
    *ret_origin = (struct origin){.registered.actor = "", .completed.actor = "", .run = ""};
    return value_get(entries, KEY_OF_TEXT('Q', path), "origin of a subject", code_origin,
                     ret_origin);
}

enum tally_err origin_put(const struct entries *entries, const char *path,
                          const struct origin *origin)
{
    return value_put(entries, KEY_OF_TEXT('Q', path), code_origin, origin);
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
