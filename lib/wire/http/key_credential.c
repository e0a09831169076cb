/* The text is the prefix and the base64 of the signed fields, the key and the signature. */
#include "wire/http/key_credential.h"

#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "crypto/keys/signer.h"

static const struct {
    const char *prefix;
    const char tag[24]; /* signed with its NUL */
    uint64_t life_s;
} uses[] = {
    [CREDENTIAL_FOR_DOCUMENTS] = {CREDENTIAL_PREFIX, "tally/documents/v1", CREDENTIAL_LIFE_S},
    [CREDENTIAL_FOR_READING] = {READ_CREDENTIAL_PREFIX, "tally/read/v1",
                                READ_CREDENTIAL_LIFE_S},
};

enum {
    MESSAGE_SIZE = sizeof uses->tag + TALLY_HASH_BYTES + 8 + TALLY_HASH_BYTES,
    ENCODED_MAX = TALLY_HASH_BYTES + 8 + 1 + PUBKEY_P256_BYTES + SIGN_SIGNATURE_BYTES +
                  CREDENTIAL_ORIGIN_SIZE,
};
static_assert(sizeof READ_CREDENTIAL_PREFIX + BASE64_TEXT_SIZE(ENCODED_MAX) <=
              CREDENTIAL_TEXT_SIZE);

/* The origin is hashed, because a signer accepts only short messages. */
static struct bytes message_of(const struct credential *credential, uint8_t to[MESSAGE_SIZE])
{
    struct bytes_writer writer = bytes_writer(to, MESSAGE_SIZE);
    const char *tag = uses[credential->use].tag;
    struct tally_hash origin;

    hash_sha256(credential->origin, strlen(credential->origin), &origin);
    bytes_put(&writer, tag, strlen(tag) + 1);
    bytes_put(&writer, credential->ledger_id.bytes, TALLY_HASH_BYTES);
    bytes_put_u64(&writer, credential->until_s);
    bytes_put(&writer, origin.bytes, TALLY_HASH_BYTES);
    return bytes_of(to, writer.at);
}

static bool can_sign(struct bytes key)
{
    return pubkey_type(key) == PUBKEY_ED25519 || pubkey_type(key) == PUBKEY_P256;
}

enum tally_err credential_sign(enum credential_use use, const struct tally_hash *ledger_id,
                               const struct http_url *url, const struct tally_signer *signer,
                               char ret_text[CREDENTIAL_TEXT_SIZE], struct tally_diag *diag)
{
    struct credential credential = {.use = use,
                                    .ledger_id = *ledger_id,
                                    .until_s = clock_wall_ms() / 1000 + uses[use].life_s};
    const struct bytes key = pubkey_unwrap(signer->public_key);
    uint8_t message[MESSAGE_SIZE], signature[SIGN_SIGNATURE_BYTES], encoded[ENCODED_MAX];
    struct bytes_writer writer = bytes_writer(encoded, sizeof encoded);

    if (!can_sign(key))
        return fail(diag, TALLY_E_INVALID,
                    "a passkey cannot sign a credential; set TALLY_TOKEN");
    (void)snprintf(credential.origin, sizeof credential.origin, "%s://%s",
                   url->tls ? "https" : "http", url->authority);
    const enum tally_err err =
        signer_sign(signer, message_of(&credential, message), signature, diag);
    if (err != TALLY_OK) return err;
    bytes_put(&writer, credential.ledger_id.bytes, TALLY_HASH_BYTES);
    bytes_put_u64(&writer, credential.until_s);
    bytes_put_sized(&writer, key, 1);
    bytes_put(&writer, signature, sizeof signature);
    bytes_put_text(&writer, credential.origin);
    char *rest = stpcpy(ret_text, uses[use].prefix);

    base64_encode(encoded, writer.at, rest);
    rest[BASE64_TEXT_SIZE(writer.at)] = '\0';
    return TALLY_OK;
}

bool credential_verify(const char *text, struct credential *ret_credential)
{
    uint8_t message[MESSAGE_SIZE], encoded[ENCODED_MAX];
    const enum credential_use use = text_begins(text, READ_CREDENTIAL_PREFIX)
                                        ? CREDENTIAL_FOR_READING
                                        : CREDENTIAL_FOR_DOCUMENTS;

    *ret_credential = (struct credential){.use = use};
    if (!text_begins(text, uses[use].prefix)) return false;
    text += strlen(uses[use].prefix);
    const size_t size = base64_decoded_size(text, strlen(text));
    if (size > sizeof encoded || !base64_decode(text, strlen(text), encoded)) return false;
    struct bytes_reader reader = bytes_reader(encoded, size);

    bytes_get_copy(&reader, ret_credential->ledger_id.bytes, TALLY_HASH_BYTES);
    ret_credential->until_s = bytes_get_u64(&reader);
    ret_credential->from_s = ret_credential->until_s - uses[use].life_s;
    const struct bytes key = bytes_get_sized(&reader, 1);
    const uint8_t *signature = bytes_get(&reader, SIGN_SIGNATURE_BYTES);
    if (reader.bad || !can_sign(key)) return false;
    const size_t rest = size - reader.at;
    if (rest >= CREDENTIAL_ORIGIN_SIZE || memchr(encoded + reader.at, 0, rest) != NULL)
        return false;
    memcpy(ret_credential->origin, encoded + reader.at, rest);
    ret_credential->key = pubkey_of(key);
    return pubkey_verify(key, message_of(ret_credential, message), signature) == TALLY_OK;
}
