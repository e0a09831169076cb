#include "crypto/keys/public_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/lines.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "crypto/keys/keyfile.h"
#include "crypto/secret.h"
#include "crypto/vkey.h"

static const char typed_start[] = "tally-public v2\n";

size_t public_file_format(const char *name, struct bytes key,
                          char ret_text[PUBLIC_FILE_TEXT_MAX])
{
    char line[VKEY_TEXT_MAX], hex[2 * PUBKEY_SIZE_MAX + 1];
    struct vkey vkey;

    ASSERT(keyfile_name_valid(name) && pubkey_type(key) != PUBKEY_UNKNOWN);
    if (pubkey_type(key) != PUBKEY_ED25519) {
        bytes_hex(key.data, key.size, hex);
        return (size_t)snprintf(ret_text, PUBLIC_FILE_TEXT_MAX, "%sname %s\nkey %s\n",
                                typed_start, name, hex);
    }
    const enum tally_err made = vkey_make(name, VKEY_ED25519, key.data, &vkey);
    ASSERT(made == TALLY_OK);
    vkey_format(&vkey, line);
    return (size_t)snprintf(ret_text, PUBLIC_FILE_TEXT_MAX, "%s\n", line);
}

const char *public_code_of(const struct tally_hash *hash, char to[PUBLIC_FILE_CODE_SIZE])
{
    for (size_t group = 0; group < PUBLIC_FILE_CODE_SIZE / 5; group++) {
        if (group > 0) to[5 * group - 1] = ' ';
        bytes_hex(hash->bytes + 2 * group, 2, to + 5 * group);
    }
    return to;
}

const char *public_file_code(const struct public_file *file, char to[PUBLIC_FILE_CODE_SIZE])
{
    struct tally_hash id;

    pubkey_id(pubkey_bytes(&file->key), &id);
    return public_code_of(&id, to);
}

/* Computes the challenge of the file's trial assertion. */
static void public_file_challenge(const struct public_file *file,
                                  struct tally_hash *ret_challenge)
{
    static const char tag[] = "tally/enrol/v1\n";
    struct tally_hash hashes[3] = {file->ledger_id};
    uint8_t message[sizeof tag + sizeof hashes + sizeof file->name];
    const size_t start = sizeof tag - 1, name_size = strlen(file->name);

    pubkey_id(pubkey_bytes(&file->key), &hashes[1]);
    hash_sha256(file->credential_id, file->credential_size, &hashes[2]);
    memcpy(message, tag, start);
    memcpy(message + start, hashes, sizeof hashes);
    memcpy(message + start + sizeof hashes, file->name, name_size);
    hash_sha256(message, start + sizeof hashes + name_size, ret_challenge);
}

/* Removes the first line from `text` if it begins with `start`, and returns the rest of it. */
static bool take_line(struct bytes *text, const char *start, struct bytes *ret_value)
{
    struct bytes rest = *text;

    if (!bytes_skip(&rest, text_bytes(start)) || !lines_take(&rest, ret_value)) return false;
    *text = rest;
    return true;
}

/* Like take_line(), for a value in hex. Returns its size, or 0 if it does not fit `max`. */
static size_t take_hex(struct bytes *text, const char *start, uint8_t *to, size_t max)
{
    struct bytes hex = {0};

    if (!take_line(text, start, &hex) || hex.size > 2 * max) return 0;
    return bytes_unhex((const char *)hex.data, hex.size, to, hex.size / 2) ? hex.size / 2 : 0;
}

/* `text` follows the line of a passkey. */
static enum tally_err parse_trial(struct bytes text, struct public_file *file,
                                  struct tally_diag *diag)
{
    uint8_t authenticator[LIMIT_AUTHENTICATOR_DATA_SIZE], client[LIMIT_CLIENT_DATA_SIZE];
    uint8_t signature[RS256_BYTES];
    const size_t signature_size = pubkey_signature_size(pubkey_bytes(&file->key));
    struct webauthn_assertion assertion = {{authenticator, 0}, {client, 0}, {signature, 0}};
    struct tally_diag detail = {""};
    struct tally_hash challenge;
    const size_t ledger = take_hex(&text, "ledger ", file->ledger_id.bytes, TALLY_HASH_BYTES);

    file->credential_size =
        take_hex(&text, "credential ", file->credential_id, sizeof file->credential_id);
    assertion.authenticator_data.size =
        take_hex(&text, "authenticator-data ", authenticator, sizeof authenticator);
    assertion.client_data.size = take_hex(&text, "client-data ", client, sizeof client);
    if (take_hex(&text, "signature ", signature, sizeof signature) != signature_size ||
        ledger != TALLY_HASH_BYTES || file->credential_size == 0 || text.size > 0)
        return fail(diag, TALLY_E_MALFORMED,
                    "the passkey's file is incomplete or damaged; ask its owner to send "
                    "it again as an attachment");
    if (signature_size == RS256_BYTES) assertion.rs256_signature.size = RS256_BYTES;
    public_file_challenge(file, &challenge);
    const enum tally_err err = pubkey_verify_assertion(pubkey_bytes(&file->key), &challenge,
                                                       &assertion, signature, &detail);
    if (err == TALLY_OK) {
        file->synced = webauthn_has_flag(&assertion, WEBAUTHN_BACKUP_ELIGIBLE);
        file->prefix_fault = webauthn_form_fault(&assertion, false);
        file->json_fault = webauthn_form_fault(&assertion, true);
    }
    if (err != TALLY_E_SIGNATURE) return err;
    return fail(diag, TALLY_E_MALFORMED,
                "the passkey's trial signature is invalid (%.100s); ask its owner for an "
                "unchanged copy",
                detail.text);
}

/* `text` follows the first line. */
static enum tally_err parse_typed(struct bytes text, struct public_file *file,
                                  struct tally_diag *diag)
{
    struct bytes name = {0}, hex = {0};
    const bool lines = take_line(&text, "name ", &name) && take_line(&text, "key ", &hex) &&
                       name.size <= LIMIT_NAME_SIZE;

    if (lines) memcpy(file->name, name.data, name.size);
    if (!lines || strlen(file->name) != name.size || !keyfile_name_valid(file->name))
        return fail(diag, TALLY_E_MALFORMED,
                    "a public key file must continue with the lines 'name NAME' and "
                    "'key HEX'; ask the key's owner for a new copy");
    enum tally_err err = TALLY_E_INVALID;

    if (hex.size <= 2 * sizeof file->key.data &&
        bytes_unhex((const char *)hex.data, hex.size, file->key.data, hex.size / 2)) {
        file->key.size = (uint16_t)(hex.size / 2);
        err = pubkey_check(pubkey_bytes(&file->key));
    }
    if (err == TALLY_OK && text.size > 0) {
        if (pubkey_is_passkey(pubkey_bytes(&file->key))) return parse_trial(text, file, diag);
        return fail(diag, TALLY_E_MALFORMED,
                    "the file must end after its line 'key HEX'; ask the key's owner "
                    "for a new copy");
    }
    if (err != TALLY_E_INVALID) return err;
    return fail(diag, TALLY_E_MALFORMED,
                "the key is damaged, or of a type that this version does not support; "
                "ask the key's owner for a new copy");
}

static enum tally_err parse_vkey(struct bytes text, struct public_file *file,
                                 struct tally_diag *diag)
{
    struct vkey vkey;

    if (text.size == 0 || text.data[text.size - 1] != '\n')
        return fail(diag, TALLY_E_MALFORMED, "this is not a user's public key file");
    const enum tally_err err = vkey_parse((const char *)text.data, text.size - 1, &vkey, diag);
    if (err != TALLY_OK) return err;
    memcpy(file->name, vkey.name, sizeof file->name);
    file->key = pubkey_of_ed25519(vkey.public_key);
    return TALLY_OK;
}

enum tally_err public_file_parse(struct bytes text, struct public_file *ret_file,
                                 struct tally_diag *diag)
{
    struct public_file file = {.name = ""};
    const enum tally_err err = bytes_skip(&text, text_bytes(typed_start))
                                   ? parse_typed(text, &file, diag)
                                   : parse_vkey(text, &file, diag);

    if (err == TALLY_OK) *ret_file = file;
    return err;
}

/* Parses a text as an editor or a chat may have left it. */
static enum tally_err parse_untidy(struct bytes untidy, struct public_file *ret_file,
                                   struct tally_diag *diag)
{
    uint8_t text[PUBLIC_FILE_SIZE_MAX + 1]; /* lines_tidy() may add a newline */
    size_t size = untidy.size;

    if (size > PUBLIC_FILE_SIZE_MAX) return fail(diag, TALLY_E_MALFORMED, "it is too long");
    memcpy(text, untidy.data, size);
    enum tally_err err = lines_tidy(text, &size, true, diag);

    if (err == TALLY_OK) err = public_file_parse(bytes_of(text, size), ret_file, diag);
    secret_wipe(text, sizeof text);
    return err;
}

/* The test is loose, so that a damaged line is not reported as a missing file. */
static bool is_text(const char *path)
{
    return (path[strcspn(path, "+/")] == '+' || text_begins(path, "tally-public ")) &&
           !text_ends(path, ".pub") && !disk_exists(path);
}

/* The message omits the text, which may be a secret key. It also omits the parser's detail,
 * whose checksum would make a changed key look intact. */
static enum tally_err load_text(const char *text, struct public_file *ret_file,
                                struct tally_diag *diag)
{
    const enum tally_err err =
        parse_untidy(text_bytes(text + strspn(text, " \t\r\n")), ret_file, NULL);

    if (err != TALLY_E_MALFORMED) return err;
    return fail(diag, err,
                "the key's line is cut or changed, and no file has that name; ask the key's "
                "owner to send the whole line again, which has the form NAME+8 digits+44 "
                "characters");
}

enum tally_err public_file_load(const char *path, struct public_file *ret_file,
                                struct tally_diag *diag)
{
    struct tally_diag detail = {""};
    uint8_t *data = NULL;
    size_t size = 0;

    if (is_text(path)) return load_text(path, ret_file, diag);
    enum tally_err err = file_read_input(path, PUBLIC_FILE_SIZE_MAX, &data, &size, diag);

    if (err == TALLY_E_TOO_LARGE)
        return fail(diag, TALLY_E_MALFORMED, "%s: the file is too large to be a key file",
                    path);
    if (err != TALLY_OK) return err;
    err = parse_untidy(bytes_of(data, size), ret_file, &detail);
    secret_wipe(data, size); /* the user may have named a secret key file */
    free(data);
    if (err != TALLY_OK) tally_diag_set(diag, "%s: %s", path, detail.text);
    return err;
}
