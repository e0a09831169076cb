/* The part of submit.h that loads the keys of --key and --with. */
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "client/job/signer_client.h"
#include "crypto/keys/job_key.h"
#include "crypto/keys/public_file.h"
#include "submit/submit.h"

enum tally_err signers_fail(struct output *output, enum tally_err err,
                            const struct tally_diag *diag)
{
    if (err != TALLY_E_ACCESS) return output_fail(output, err, diag);
    output_note(output, "%s", diag->text);
    return err;
}

enum tally_err signers_load_own(const char *path, struct user_key *ret_key,
                                struct tally_diag *diag)
{
    const char *variable = getenv("TALLY_KEY");
    const enum tally_err err = signer_client_load(path, ret_key, diag);

    if (err != TALLY_E_NOT_FOUND && err != TALLY_E_IO) return err;
    const struct tally_diag cause = *diag;

    return fail(diag, err, "cannot read the secret key: %s; correct --key%s", cause.text,
                variable != NULL && strstr(variable, path) != NULL ? " or TALLY_KEY" : "");
}

enum tally_err signers_load(struct output *output, const char *option, char *text,
                            struct signer *signer)
{
    char *colon = strrchr(text, ':');
    const uint8_t meaning = colon == NULL ? 0 : event_meaning_named(colon + 1);
    struct tally_diag diag = {""}, other = {""};
    struct public_file file;

    if (meaning != 0) {
        signer->meaning = event_meaning_name(meaning);
        *colon = '\0';
    }
    if (job_key_is_url(text))
        return output_failf(output, TALLY_E_INVALID,
                            "--%s: a signer for jobs signs only as the actor; give it as --key",
                            option);
    enum tally_err err = public_file_load(text, &file, &diag);
    if (err == TALLY_OK) {
        pubkey_wrap(pubkey_bytes(&file.key), &signer->public_key);
        return TALLY_OK;
    }
    if (err == TALLY_E_MALFORMED) err = keyfile_user_load(text, &signer->key, &other);
    if (err != TALLY_OK)
        return output_failf(output, err, "--%s: %s", option,
                            err == TALLY_E_INVALID ? other.text : diag.text);
    pubkey_wrap(pubkey_unwrap(signer->key.signer.public_key), &signer->public_key);
    signer->signs_now = true;
    return TALLY_OK;
}
