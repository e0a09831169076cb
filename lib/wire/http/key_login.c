#include "wire/http/key_login.h"

#include <stdatomic.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "crypto/keys/key_source.h"
#include "crypto/secret.h"
#include "crypto/sign.h"
#include "wire/http/saved_login.h"

static atomic_bool ignores_saved;

void key_login_ignore_saved(void)
{
    ignores_saved = true;
}

/* The file may hold another key by now, whose owner must not read as the former one. */
void key_login_saved(const struct http_url *url, const char *key_file,
                     char ret_text[CREDENTIAL_TEXT_SIZE])
{
    char saved[HTTP_TOKEN_MAX + 1];
    struct credential credential;
    struct key_spec spec;

    ret_text[0] = '\0';
    if (!ignores_saved && saved_login_read(url, key_file, saved, nullptr) == TALLY_OK &&
        sign_init() == TALLY_OK && credential_verify(saved, &credential) &&
        credential.until_s > clock_wall_ms() / 1000 &&
        key_spec_read(key_file, &spec, nullptr) == TALLY_OK &&
        bytes_equal(pubkey_bytes(&spec.key), pubkey_bytes(&credential.key)))
        memcpy(ret_text, saved, strlen(saved) + 1);
    secret_wipe(&spec, sizeof spec);
    secret_wipe(saved, sizeof saved);
}

bool key_login_is_offered(const struct http_reply *reply, struct tally_hash *ret_ledger_id)
{
    const char *id = http_reply_header(reply, READ_CREDENTIAL_OFFER);

    return id != nullptr && bytes_unhex(id, strlen(id), ret_ledger_id->bytes, TALLY_HASH_BYTES);
}

enum tally_err key_login_renew(const struct http_url *url, const char *key_file,
                               const struct tally_hash *ledger_id,
                               char ret_text[CREDENTIAL_TEXT_SIZE], struct tally_diag *diag)
{
    struct tally_signer signer = {};
    struct key_spec spec;

    /* The path may be the secret itself by mistake, so it is not repeated. */
    if (!disk_exists(key_file))
        return fail(diag, TALLY_E_INVALID,
                    "your key file does not exist; correct --key or TALLY_KEY");
    enum tally_err err = sign_init();

    if (err == TALLY_OK) err = key_spec_read(key_file, &spec, diag);
    if (err == TALLY_OK) {
        key_source_borrow_secret(
            &spec); /* a program may have passed the passphrase for signing */
        err = key_source_open(&spec, key_file, &signer);
    }
    if (err == TALLY_OK)
        err = credential_sign(CREDENTIAL_FOR_READING, ledger_id, url, &signer, ret_text, diag);
    key_source_close(&signer);
    secret_wipe(&spec, sizeof spec);
    if (err == TALLY_OK) (void)!saved_login_write(url, key_file, ret_text, nullptr);
    return err;
}
