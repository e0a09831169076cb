#include "command/people/new_key.h"

#include "base/fail.h"
#include "crypto/keys/passphrase.h"
#include "crypto/secret.h"

enum tally_err new_key_encrypt(struct key_spec *spec, const char *file, const char *remedy,
                               struct tally_diag *diag)
{
    struct passphrase typed[2] = {0};
    const bool from_file = file != NULL && file[0] != '\0';
    enum tally_err err = from_file ? passphrase_read(file, &typed[0], diag)
                                   : passphrase_ask("New passphrase: ", &typed[0], diag);

    if (!from_file && err == TALLY_OK)
        err = passphrase_ask("Repeat the new passphrase: ", &typed[1], diag);
    if (!from_file && err == TALLY_E_NOT_FOUND)
        err = fail(diag, TALLY_E_INVALID,
                   "there is no terminal on which to ask for the new passphrase; %s", remedy);
    if (!from_file && err == TALLY_OK &&
        !bytes_equal(passphrase_bytes(&typed[0]), passphrase_bytes(&typed[1])))
        err = fail(diag, TALLY_E_INVALID, "the two passphrases differ, so nothing was written");
    if (err == TALLY_OK) err = key_spec_encrypt(spec, passphrase_bytes(&typed[0]));
    secret_wipe(typed, sizeof typed);
    return err;
}
