/* The part of submit.h that loads the keys of --key and --with. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "auditor/status/staff.h"
#include "base/fail.h"
#include "base/text/text.h"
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

/* Finds the key with which a principal can sign now. The ledger verifies whose key it is, so
 * the node's response needs no proof. */
static enum tally_err find_only_key(struct cluster cluster, const char *subject,
                                    struct region *region, struct bytes *ret_key,
                                    struct tally_diag *diag)
{
    struct staff_principal principal;
    struct identity identity;
    struct tally_hash id;
    uint32_t count = 0;
    enum tally_err err = staff_read_one(cluster, subject, region, &principal, diag);

    if (err != TALLY_OK) return err;
    if (principal.kind == 0) return fail(diag, TALLY_E_NOT_FOUND, "it is not registered");
    if (principal.suspended)
        return fail(diag, TALLY_E_SIGNERS, "it is suspended; name another signer");
    MAP_EACH (&principal.keys, is_valid)
        if (*is_valid &&
            bytes_unhex(map_key(is_valid), 2 * sizeof id.bytes, id.bytes, sizeof id.bytes))
            count++;
    if (count == 0)
        return fail(diag, TALLY_E_SIGNERS, "it has no valid key; name another signer");
    if (count > 1)
        return fail(diag, TALLY_E_INVALID,
                    "it has %u keys; give the line or the FILE.pub of the key that will sign",
                    count);
    err = identity_read(cluster, &id, region, &identity, diag);
    if (err != TALLY_OK) return err;
    if (pubkey_type(identity.public_key) == PUBKEY_UNKNOWN)
        return fail(diag, TALLY_E_NOT_FOUND, "its key was not found");
    *ret_key = identity.public_key;
    return TALLY_OK;
}

static enum tally_err load_principal(struct output *output, struct tally_client *client,
                                     const char *option, const char *text,
                                     struct signer *signer)
{
    struct region *region = region_open();
    const bool is_bare = !text_begins(text, "principal/");
    const char *subject = is_bare ? region_printf(region, "principal/%s", text) : text;
    struct tally_diag diag = {""};
    struct bytes key = {0};
    const enum tally_err err = find_only_key(cluster_of(client), subject, region, &key, &diag);

    if (err == TALLY_OK) pubkey_wrap(key, &signer->public_key);
    region_close(region);
    if (err == TALLY_OK) return err;
    if (!is_bare) return output_failf(output, err, "--%s=%s: %s", option, text, diag.text);
    return output_failf(output, err, "--%s=%s names no file, so it means principal/%s: %s",
                        option, text, text, diag.text);
}

/* A file keeps its meaning. A folder cannot be a key, and is often named after a person. */
static bool names_principal(const char *text)
{
    struct stat status;

    if (disk_exists(text) && (stat(text, &status) != 0 || !S_ISDIR(status.st_mode)))
        return false;
    return text_begins(text, "principal/") ||
           (keyfile_name_valid(text) && !text_ends(text, ".pub"));
}

enum tally_err signers_load(struct output *output, struct tally_client *client,
                            const char *option, char *text, struct signer *signer)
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
    if (client != NULL && names_principal(text))
        return load_principal(output, client, option, text, signer);
    enum tally_err err = public_file_load(text, &file, &diag);
    const bool may_ask = client != NULL && err == TALLY_E_NOT_FOUND;

    if (err == TALLY_OK) {
        pubkey_wrap(pubkey_bytes(&file.key), &signer->public_key);
        return TALLY_OK;
    }
    if (err == TALLY_E_MALFORMED && disk_exists(text))
        err = keyfile_user_load(text, &signer->key, &other);
    if (err != TALLY_OK)
        return output_failf(
            output, err, "--%s: %s%s", option, err == TALLY_E_INVALID ? other.text : diag.text,
            may_ask ? "; without that file, name the signer as principal/NAME" : "");
    pubkey_wrap(pubkey_unwrap(signer->key.signer.public_key), &signer->public_key);
    signer->signs_now = true;
    return TALLY_OK;
}
