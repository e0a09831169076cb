/* Passkeys: the shared test vectors, and the encoding of keys. */
#include <check.h>
#include <jansson.h>
#include <string.h>

#include "formats/record/record.h"
#include "support/authenticator.h"
#include "support/check_main.h"

static json_t *vectors(const char *list)
{
    json_t *all =
        json_load_file("tests/unit/crypto/passkey_vectors.json", JSON_ALLOW_NUL, NULL);
    json_t *rows = json_incref(json_object_get(all, list));

    json_decref(all);
    ck_assert_msg(json_array_size(rows) > 40, "no vectors; run the test in the source folder");
    return rows;
}

static struct bytes text_of(const json_t *row, const char *key)
{
    const json_t *text = json_object_get(row, key);

    return bytes_of(json_string_value(text), json_string_length(text));
}

static struct bytes unhex(const json_t *row, const char *key, struct arena *arena)
{
    const struct bytes text = text_of(row, key);
    uint8_t *data = arena_alloc(arena, text.size / 2 + 1);

    ck_assert(bytes_unhex((const char *)text.data, text.size, data, text.size / 2));
    return bytes_of(data, text.size / 2);
}

START_TEST(signatures)
{
    json_t *rows = vectors("signatures"), *row;
    struct arena *arena;
    size_t i;

    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    json_array_foreach(rows, i, row)
    {
        struct batch_signer signer = {.public_key = unhex(row, "public_key", arena)};
        const bool valid = json_is_true(json_object_get(row, "valid"));
        const enum tally_err err = record_signature_of(
            unhex(row, "signature", arena), unhex(row, "authenticator_data", arena),
            unhex(row, "client_data", arena), arena, signer.signature, &signer.assertion);

        if (err == TALLY_E_MALFORMED && !valid) continue;
        ck_assert_msg(batch_signer_verify(&signer, unhex(row, "message", arena).data, NULL) ==
                          (valid ? TALLY_OK : TALLY_E_SIGNATURE),
                      "%s", text_of(row, "name").data);
    }
    arena_close(arena);
    json_decref(rows);
}
END_TEST

START_TEST(origins)
{
    json_t *rows = vectors("origins"), *row;
    size_t i;

    json_array_foreach(rows, i, row)
    {
        const struct bytes origin = text_of(row, "origin");
        const bool valid = json_is_true(json_object_get(row, "valid"));
        uint8_t key[256] = {PUBKEY_PASSKEY_ED25519};

        memcpy(key + 1 + SIGN_PUBLIC_BYTES, origin.data, origin.size);
        ck_assert_msg(pubkey_type(bytes_of(key, 1 + SIGN_PUBLIC_BYTES + origin.size)) ==
                          (valid ? PUBKEY_PASSKEY_ED25519 : PUBKEY_UNKNOWN),
                      "%s", origin.data);
    }
    json_decref(rows);
}
END_TEST

START_TEST(keys)
{
    const enum pubkey_type type = (enum pubkey_type)_i;
    const struct authenticator one = authenticator_new(type, 1, "https://tally.example:8443");
    const struct bytes key = pubkey_bytes(&one.public_key);
    const struct pubkey plain = pubkey_plain(key);
    const struct pubkey again = pubkey_of_passkey(pubkey_bytes(&plain), pubkey_origin(key));
    struct tally_public_key wrapped;
    struct pubkey changed = one.public_key;

    ck_assert_int_eq(pubkey_type(key), type);
    ck_assert(bytes_equal(pubkey_bytes(&again), key));
    ck_assert(bytes_equal(webauthn_rp_id(pubkey_origin(key)), bytes_of("tally.example", 13)));
    ck_assert_uint_eq(pubkey_origin(pubkey_bytes(&plain)).size, 0);
    ck_assert_int_eq(tally_public_key_parse(key.data, key.size, &wrapped, NULL), TALLY_OK);
    ck_assert(bytes_equal(pubkey_unwrap(wrapped.bytes), key));
    changed.data[20] ^= 1;
    ck_assert_int_eq(pubkey_check(pubkey_bytes(&changed)),
                     type == PUBKEY_PASSKEY_ES256 ? TALLY_E_INVALID : TALLY_OK);
}
END_TEST

START_TEST(rs256_keys)
{
    static const char origin[] = "https://tally.example";
    struct pubkey key = {.size = RS256_BYTES + sizeof origin,
                         .data = {PUBKEY_PASSKEY_RS256, 0x80}};
    struct tally_public_key released;
    struct pubkey_wrapped wrapped;

    memcpy(key.data + 1 + RS256_BYTES, origin, sizeof origin - 1);
    ck_assert_int_eq(pubkey_type(pubkey_bytes(&key)), PUBKEY_UNKNOWN); /* an even modulus */
    key.data[RS256_BYTES] = 1;
    ck_assert_int_eq(pubkey_type(pubkey_bytes(&key)), PUBKEY_PASSKEY_RS256);
    pubkey_wrap(pubkey_bytes(&key), &wrapped);
    ck_assert(bytes_equal(pubkey_unwrap(wrapped.bytes), pubkey_bytes(&key)));
    ck_assert_int_eq(tally_public_key_parse(key.data, key.size, &released, NULL),
                     TALLY_E_INVALID);
    key.data[1] = 0x7f;
    ck_assert_int_eq(pubkey_type(pubkey_bytes(&key)), PUBKEY_UNKNOWN); /* 2047 bits */
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("passkey");
    TCase *tc = tcase_create("all");

    tcase_add_test(tc, signatures);
    tcase_add_test(tc, origins);
    tcase_add_loop_test(tc, keys, PUBKEY_PASSKEY_ES256, PUBKEY_PASSKEY_ED25519 + 1);
    tcase_add_test(tc, rs256_keys);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
