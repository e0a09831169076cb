/* Encodes the entries about principals, their keys and roles, and the rosters of roles
 * (people.h).
 *
 * Every list has a fixed limit. The rules enforce it before they write, so the encoders assert
 * it; a decoder treats a larger count as corruption. */
#include "governance/state/people.h"

#include "base/assert.h"
#include "base/count.h"
#include "crypto/hash.h"
#include "governance/state/value.h"

/* ---- givers of delegations ------------------------------------------------------------- */

#define GIVER_KEY(person) KEY_OF_PARTS('H', text_bytes("g"), person)

enum tally_err giver_until_get(const struct entries *entries, struct bytes person,
                               uint64_t *ret_until_ms)
{
    *ret_until_ms = 0;
    return entry_read(entries, GIVER_KEY(person), "expiry of a delegation", entry_decode_number,
                      ret_until_ms, NULL);
}

enum tally_err giver_until_put(const struct entries *entries, struct bytes person,
                               uint64_t until_ms)
{
    return entry_put_number(entries, GIVER_KEY(person), until_ms);
}

/* ---- principals ------------------------------------------------------------------------ */

static void code_principal(struct codec *codec, void *value)
{
    struct principal *principal = value;

    VALUE_NUMBER(codec, principal->registered_index, 8);
    VALUE_NUMBER(codec, principal->updated_index, 8);
    VALUE_NUMBER(codec, principal->reinstated_index, 8);
    VALUE_NUMBER(codec, principal->kind, 1);
    value_flag(codec, &principal->suspended);
    value_flag(codec, &principal->had_key);
    value_hash(codec, &principal->suspension);
    value_sized(codec, &principal->unit, 2);
    value_sized(codec, &principal->site, 2);
    value_sized(codec, &principal->responsible, 2);
    VALUE_NUMBER(codec, principal->keys_count, 1);
    if (!value_check(codec, principal->keys_count <= LIMIT_PRINCIPAL_KEYS)) return;
    value_bytes(codec, principal->keys, principal->keys_count * sizeof *principal->keys);
    VALUE_NUMBER(codec, principal->roles_count, 1);
    if (!value_check(codec, principal->roles_count <= PRINCIPAL_ROLES_MAX)) return;
    for (uint32_t i = 0; i < principal->roles_count; i++) {
        struct held_role *role = &principal->roles[i];

        VALUE_NUMBER(codec, role->expires_ms, 8);
        VALUE_NUMBER(codec, role->granted_index, 8);
        value_sized(codec, &role->name, 1);
        value_sized(codec, &role->scope, 2);
        if (codec->reads && !codec->in.bad)
            role->role = role_named((const char *)role->name.data, role->name.size);
    }
}

static bool key_of_principal(const char *subject, struct entry_key *ret_key)
{
    if (strncmp(subject, "principal/", PRINCIPAL_PREFIX_SIZE) != 0) return false;
    const char *id = subject + PRINCIPAL_PREFIX_SIZE;

    entry_key_make('p', id, strlen(id), ret_key);
    return true;
}

enum tally_err principal_get(const struct entries *entries, const char *subject,
                             bool *ret_found, struct principal *ret_principal)
{
    struct entry_key key;
    enum tally_err err = TALLY_OK;

    *ret_found = false;
    if (key_of_principal(subject, &key)) /* a query can give any text */
        err = value_find(entries, &key, "principal", code_principal, ret_principal, ret_found);
    if (!*ret_found) *ret_principal = (struct principal){0};
    return err;
}

enum tally_err principal_put(const struct entries *entries, const char *subject,
                             const struct principal *principal)
{
    struct entry_key key;
    const bool is_principal = key_of_principal(subject, &key);

    ASSERT(is_principal && principal->roles_count <= PRINCIPAL_ROLES_MAX);
    ASSERT(principal->keys_count <= LIMIT_PRINCIPAL_KEYS);
    return value_put(entries, &key, code_principal, principal);
}

static struct entry_key *key_of_role(struct bytes principal, const struct held_role *role,
                                     struct entry_key *ret_key)
{
    const struct bytes parts[] = {principal, role->name, role->scope};
    struct hash_state state;
    struct tally_hash hash;

    hash_begin(&state);
    for (size_t i = 0; i < COUNT(parts); i++) {
        hash_update(&state, parts[i].data, parts[i].size);
        hash_update(&state, "", 1);
    }
    hash_finish(&state, &hash);
    return entry_key_make('Z', hash.bytes, sizeof hash.bytes, ret_key);
}

enum tally_err role_since_get(const struct entries *entries, struct bytes principal,
                              const struct held_role *role, uint64_t *ret_index)
{
    *ret_index = 0;
    return entry_read(entries, key_of_role(principal, role, NEW_KEY), "start of a role grant",
                      entry_decode_number, ret_index, NULL);
}

enum tally_err role_since_put(const struct entries *entries, struct bytes principal,
                              const struct held_role *role, uint64_t index)
{
    return entry_put_number(entries, key_of_role(principal, role, NEW_KEY), index);
}

enum tally_err role_renewed_get(const struct entries *entries, uint64_t grant,
                                uint64_t *ret_renewed)
{
    *ret_renewed = 0;
    return entry_read(entries, KEY_OF_NUMBER('Z', "", grant, 8), "renewal of a role grant",
                      entry_decode_number, ret_renewed, NULL);
}

enum tally_err role_renewed_put(const struct entries *entries, uint64_t grant, uint64_t renewed)
{
    return entry_put_number(entries, KEY_OF_NUMBER('Z', "", grant, 8), renewed);
}

/* ---- keys ------------------------------------------------------------------------------ */

/* An entry begins with its Ed25519 key. That of a typed key begins with zeros instead, has this
 * flag in its state byte, and has the key's size and the key before the principal. The size
 * is one byte; for a key of over 255 bytes, that byte is 0 and a u16 follows. */
enum { KEY_TYPED = 0x80 };

static bool decode_key(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    struct ledger_key *key = ret;

    key->public_key.size = SIGN_PUBLIC_BYTES;
    bytes_get_copy(&reader, key->public_key.data, SIGN_PUBLIC_BYTES);
    key->line = bytes_get_u32(&reader);
    key->enrolled_index = bytes_get_u64(&reader);
    uint8_t ends = bytes_get_u8(&reader);
    key->revoked_index = bytes_get_u64(&reader);
    if (ends >= KEY_TYPED) {
        ends -= KEY_TYPED;
        key->public_key.size = bytes_get_u8(&reader);
        if (key->public_key.size == 0) key->public_key.size = bytes_get_u16(&reader);
        if (key->public_key.size > sizeof key->public_key.data) return false;
        bytes_get_copy(&reader, key->public_key.data, key->public_key.size);
    }
    key->revoked = ends >= 1;
    key->rotated = ends == 2;
    const size_t rest = reader.size - reader.at;
    if (rest > LIMIT_SUBJECT_SIZE) return false;
    bytes_get_copy(&reader, key->principal, rest);
    key->principal[rest] = '\0';
    return bytes_reader_done(&reader) && ends <= 2;
}

enum tally_err key_get(const struct entries *entries, const uint8_t key_id[32], bool *ret_found,
                       struct ledger_key *ret_key)
{
    struct entry_key key;

    entry_key_make('k', key_id, 32, &key);
    return entry_read(entries, &key, "key", decode_key, ret_key, ret_found);
}

enum tally_err key_put(const struct entries *entries, const uint8_t key_id[32],
                       const struct ledger_key *key)
{
    static const uint8_t zeros[SIGN_PUBLIC_BYTES];
    const bool typed = key->public_key.size > SIGN_PUBLIC_BYTES;
    uint8_t value[32 + 4 + 8 + 1 + 8 + 3 + PUBKEY_SIZE_MAX + LIMIT_SUBJECT_SIZE];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    bytes_put(&writer, typed ? zeros : key->public_key.data, SIGN_PUBLIC_BYTES);
    bytes_put_u32(&writer, key->line);
    bytes_put_u64(&writer, key->enrolled_index);
    bytes_put_u8(&writer, (uint8_t)((key->revoked ? 1 : 0) + (key->rotated ? 1 : 0) +
                                    (typed ? KEY_TYPED : 0)));
    bytes_put_u64(&writer, key->revoked ? key->revoked_index : 0);
    if (typed) {
        const uint16_t size = key->public_key.size;

        bytes_put_u8(&writer, size > UINT8_MAX ? 0 : (uint8_t)size);
        if (size > UINT8_MAX) bytes_put_u16(&writer, size);
        bytes_put(&writer, key->public_key.data, key->public_key.size);
    }
    bytes_put(&writer, key->principal, strlen(key->principal));
    ASSERT(!writer.bad);
    return entry_put(entries, KEY_OF_BYTES('k', key_id, 32), bytes_of(value, writer.at));
}

enum tally_err passkey_index_get(const struct entries *entries,
                                 const struct tally_hash *plain_id, uint64_t *ret_index)
{
    *ret_index = 0;
    return entry_read(entries, KEY_OF_HASH('A', plain_id), "passkey index", entry_decode_number,
                      ret_index, NULL);
}

enum tally_err passkey_index_put(const struct entries *entries,
                                 const struct tally_hash *plain_id, uint64_t index)
{
    return entry_put_number(entries, KEY_OF_HASH('A', plain_id), index);
}

/* ---- rosters --------------------------------------------------------------------------- */

static void code_roster(struct codec *codec, void *value)
{
    struct roster *roster = value;

    VALUE_NUMBER(codec, roster->count, 1);
    if (!value_check(codec, roster->count <= ROSTER_MAX)) return;
    for (uint32_t i = 0; i < roster->count; i++) value_sized(codec, &roster->persons[i], 1);
}

enum tally_err roster_get(const struct entries *entries, struct bytes role,
                          struct roster *ret_roster)
{
    ret_roster->count = 0;
    return value_get(entries, KEY_OF_BYTES('z', role.data, role.size), "roster of a role",
                     code_roster, ret_roster);
}

enum tally_err roster_put(const struct entries *entries, struct bytes role,
                          const struct roster *roster)
{
    ASSERT(roster->count <= ROSTER_MAX);
    return value_put(entries, KEY_OF_BYTES('z', role.data, role.size), code_roster, roster);
}

static void code_holder(struct codec *codec, void *value)
{
    value_sized(codec, value, 1);
}

enum tally_err earlier_holders_next(const struct entries *entries, struct bytes role,
                                    struct bytes *cursor)
{
    const struct entry_key *key = KEY_OF_PARTS('z', role, *cursor);

    *cursor = text_bytes("");
    return value_get(entries, key, "earlier holder of a role", code_holder, cursor);
}

enum tally_err earlier_holders_add(const struct entries *entries, struct bytes role,
                                   struct bytes person)
{
    const struct entry_key *key = KEY_OF_PARTS('z', role, person);
    struct bytes link = {0}, first = text_bytes("");
    enum tally_err err = entry_get(entries, key, &link);

    if (err != TALLY_OK || link.data != NULL) return err;
    err = earlier_holders_next(entries, role, &first);
    if (err == TALLY_OK) err = value_put(entries, key, code_holder, &first);
    if (err != TALLY_OK) return err;
    return value_put(entries, KEY_OF_PARTS('z', role, text_bytes("")), code_holder, &person);
}

/* ---- parties --------------------------------------------------------------------------- */

void value_parties(struct codec *codec, struct parties *parties)
{
    VALUE_NUMBER(codec, parties->count, 1);
    if (!value_check(codec, parties->count <= PARTIES_MAX)) parties->count = 0;
    ASSERT(parties->count <= PARTIES_MAX);
    for (uint32_t i = 0; i < parties->count; i++) value_sized(codec, &parties->items[i], 2);
}
