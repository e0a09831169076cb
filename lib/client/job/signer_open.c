/* Implements the functions of tally/event.h that open and close a signer, which is a key file
 * or a signer for jobs. */
#include <tally/event.h>

#include "client/documents/documents_client.h"
#include "client/job/signer_client.h"
#include "crypto/keys/job_key.h"
#include "crypto/keys/key_source.h"

enum tally_err tally_signer_open_passphrase(const char *key_file, const void *passphrase,
                                            size_t passphrase_size,
                                            struct tally_signer *ret_signer,
                                            struct tally_diag *diag)
{
    struct user_key key = {.name = ""};
    enum tally_err err = sign_init();

    if (err == TALLY_OK) err = signer_client_load(key_file, &key, diag);
    if (err == TALLY_OK && job_key_of(&key.signer) == NULL)
        err = key_source_unlock(&key.signer, bytes_of(passphrase, passphrase_size), diag);
    if (err == TALLY_OK)
        *ret_signer = key.signer;
    else
        keyfile_user_wipe(&key);
    return err;
}

enum tally_err tally_signer_open(const char *key_file, struct tally_signer *ret_signer,
                                 struct tally_diag *diag)
{
    return tally_signer_open_passphrase(key_file, NULL, 0, ret_signer, diag);
}

void tally_signer_use_documents(const struct tally_signer *signer, const char *documents,
                                const char *urls, const char *trust_file)
{
    const struct documents_client client = {.address = urls, .trust_file = trust_file};

    signer_client_use_store(signer, documents, &client);
}

enum tally_err tally_signer_flush(const struct tally_signer *signer, struct tally_diag *diag)
{
    return signer_client_finish(signer, diag) ? TALLY_OK : TALLY_E_IO;
}

void tally_signer_close(struct tally_signer *signer)
{
    key_source_close(signer);
}
