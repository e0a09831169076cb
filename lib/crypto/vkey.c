#include "crypto/vkey.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/fail.h"
#include "base/text/base64.h"
#include "base/text/inert.h"
#include "crypto/hash.h"
#include <stdio.h>
#include <string.h>

#define KEY_MATERIAL_BYTES (1u + SIGN_PUBLIC_BYTES) /* type || public key */

_Static_assert(BASE64_TEXT_SIZE(KEY_MATERIAL_BYTES) == 44, "VKEY_TEXT_MAX counts on it");

/* Unicode's property White_Space, beyond ASCII. The list decides which names are valid, so it
 * must not follow the version of Unicode that utf8proc has. */
static bool is_unicode_space(uint32_t c)
{
    return c == 0x85 || c == 0xA0 || c == 0x1680 || (c >= 0x2000 && c <= 0x200A) ||
           c == 0x2028 || c == 0x2029 || c == 0x202F || c == 0x205F || c == 0x3000;
}

bool vkey_name_valid(const char *name, size_t size)
{
    if (size == 0 || size > LIMIT_KEY_NAME_SIZE) return false;
    for (struct bytes rest = bytes_of(name, size); rest.size > 0;) {
        const uint32_t c = inert_take(&rest);

        if (c == INERT_INVALID || c <= 0x20 || c == 0x7F || c == '+' || is_unicode_space(c))
            return false;
    }
    return true;
}

static bool known(uint8_t type)
{
    return type == VKEY_ED25519 || type == VKEY_COSIGNATURE;
}

static uint32_t key_id(const char *name, size_t name_size,
                       const uint8_t material[KEY_MATERIAL_BYTES])
{
    struct hash_state state;
    struct tally_hash hash;

    hash_begin(&state);
    hash_update(&state, name, name_size);
    hash_update(&state, "\n", 1);
    hash_update(&state, material, KEY_MATERIAL_BYTES);
    hash_finish(&state, &hash);
    struct bytes_reader reader = bytes_reader(hash.bytes, 4);
    return bytes_get_u32(&reader);
}

/* `name_size` was checked by vkey_name_valid(). */
static void fill(const char *name, size_t name_size, const uint8_t material[KEY_MATERIAL_BYTES],
                 struct vkey *ret_vkey)
{
    ASSERT(name_size <= LIMIT_KEY_NAME_SIZE);
    *ret_vkey = (struct vkey){.type = material[0], .id = key_id(name, name_size, material)};
    memcpy(ret_vkey->name, name, name_size);
    memcpy(ret_vkey->public_key, material + 1, SIGN_PUBLIC_BYTES);
}

enum tally_err vkey_make(const char *name, enum vkey_type type,
                         const uint8_t public_key[SIGN_PUBLIC_BYTES], struct vkey *ret_vkey)
{
    const size_t name_size = strlen(name);
    uint8_t material[KEY_MATERIAL_BYTES] = {(uint8_t)type};

    ASSERT(known((uint8_t)type));
    if (!vkey_name_valid(name, name_size)) return TALLY_E_INVALID;
    memcpy(material + 1, public_key, SIGN_PUBLIC_BYTES);
    fill(name, name_size, material, ret_vkey);
    return TALLY_OK;
}

enum tally_err vkey_parse_any(const char *text, size_t size, struct vkey *ret_vkey,
                              struct tally_diag *diag)
{
    uint8_t material[KEY_MATERIAL_BYTES];
    uint8_t id[4];

    /* A name has no '+', so the first one ends it; base64 may contain more of them. */
    const char *plus = size > 0 ? memchr(text, '+', size) : NULL;
    const size_t name_size = plus != NULL ? (size_t)(plus - text) : size;
    const size_t rest = size - name_size;
    if (plus == NULL || rest < 10 || plus[9] != '+' || !bytes_unhex(plus + 1, 8, id, 4))
        return fail(diag, TALLY_E_MALFORMED,
                    "the key is not of the form <name>+<8 hex digits>+<base64>");
    if (!vkey_name_valid(text, name_size))
        return fail(diag, TALLY_E_MALFORMED,
                    "the text before the first '+' is not a valid key name");
    const char *base64 = plus + 10;
    const size_t base64_size = rest - 10;
    struct bytes_reader reader = bytes_reader(id, sizeof id);
    const uint32_t stated = bytes_get_u32(&reader);
    uint8_t first[3] = {0};
    if (base64_size >= 4 && base64_decode(base64, 4, first) && !known(first[0]) &&
        base64_decode(base64, base64_size, NULL)) {
        *ret_vkey = (struct vkey){.type = first[0], .id = stated};
        memcpy(ret_vkey->name, text, name_size);
        return TALLY_OK;
    }
    if (base64_decoded_size(base64, base64_size) != sizeof material ||
        !base64_decode(base64, base64_size, material))
        return fail(diag, TALLY_E_MALFORMED, "the key is not the base64 encoding of %u bytes",
                    KEY_MATERIAL_BYTES);
    struct vkey vkey;
    fill(text, name_size, material, &vkey);
    if (stated != vkey.id)
        return fail(diag, TALLY_E_MALFORMED,
                    "the key id does not match the key; it should be %08x", (unsigned)vkey.id);
    *ret_vkey = vkey;
    return TALLY_OK;
}

enum tally_err vkey_parse(const char *text, size_t size, struct vkey *ret_vkey,
                          struct tally_diag *diag)
{
    struct vkey vkey;
    const enum tally_err err = vkey_parse_any(text, size, &vkey, diag);

    if (err != TALLY_OK) return err;
    if (!known(vkey.type))
        return fail(diag, TALLY_E_MALFORMED, "key type 0x%02x is not supported",
                    (unsigned)vkey.type);
    *ret_vkey = vkey;
    return TALLY_OK;
}

void vkey_format(const struct vkey *vkey, char ret_text[VKEY_TEXT_MAX])
{
    uint8_t material[KEY_MATERIAL_BYTES] = {vkey->type};
    char base64[BASE64_TEXT_SIZE(KEY_MATERIAL_BYTES) + 1] = "";

    ASSERT(known(vkey->type));
    ASSERT(vkey_name_valid(vkey->name, strlen(vkey->name)));
    memcpy(material + 1, vkey->public_key, SIGN_PUBLIC_BYTES);
    base64_encode(material, sizeof material, base64);
    (void)snprintf(ret_text, VKEY_TEXT_MAX, "%s+%08x+%s", vkey->name, (unsigned)vkey->id,
                   base64);
}

bool vkey_clashes(const struct vkey *a, const struct vkey *b)
{
    return (known(a->type) && memcmp(a->public_key, b->public_key, SIGN_PUBLIC_BYTES) == 0) ||
           (a->id == b->id && strcmp(a->name, b->name) == 0);
}
