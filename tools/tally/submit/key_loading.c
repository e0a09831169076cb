/* The part of submit.h that loads the keys of --key and --with. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "auditor/status/staff.h"
#include "base/fail.h"
#include "base/scoped.h"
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

struct valid_keys {
    struct bytes *items;
    uint32_t count;
};

/* Finds the keys with which a principal can sign now. The ledger verifies whose key it is, so
 * the node's response needs no proof. */
static enum tally_err find_keys(struct cluster cluster, const char *subject,
                                struct region *region, struct valid_keys *keys,
                                struct tally_diag *diag)
{
    struct staff_principal principal;
    struct identity identity;
    struct tally_hash id;

    TRY(staff_read_one(cluster, subject, region, &principal, diag));
    if (principal.kind == 0)
        return fail(diag, TALLY_E_NOT_FOUND,
                    "it is not registered; 'tally principal list' names those who are");
    if (principal.suspended)
        return fail(diag, TALLY_E_SIGNERS, "it is suspended; name another signer");
    MAP_EACH (&principal.keys, is_valid) {
        if (!*is_valid ||
            !bytes_unhex(map_key(is_valid), 2 * sizeof id.bytes, id.bytes, sizeof id.bytes))
            continue;
        TRY(identity_read(cluster, &id, region, &identity, diag));
        if (pubkey_type(identity.public_key) == PUBKEY_UNKNOWN)
            return fail(diag, TALLY_E_NOT_FOUND, "its key was not found");
        REGION_APPEND(region, keys->items, keys->count, identity.public_key);
    }
    if (keys->count == 0)
        return fail(diag, TALLY_E_SIGNERS, "it has no valid key; name another signer");
    if (keys->count > 1) /* an event lists keys, and not people */
        return fail(diag, TALLY_E_INVALID,
                    "it has %u keys; give the line or the FILE.pub of the key that will sign",
                    keys->count);
    return TALLY_OK;
}

/* Only an Ed25519 key has a form of one line. */
static void note_choice(struct output *output, const char *option, const char *name,
                        struct bytes key)
{
    char line[PUBLIC_FILE_TEXT_MAX], code[PUBLIC_FILE_CODE_SIZE];
    struct tally_hash id;

    pubkey_id(key, &id);
    (void)public_code_of(&id, code);
    if (pubkey_type(key) != PUBKEY_ED25519 || !keyfile_name_valid(name)) {
        output_note(output, "for the key %s, give its FILE.pub", code);
        return;
    }
    (void)public_file_format(name, key, line);
    text_cut_end(line);
    output_note(output, "for the key %s, give --%s=%s", code, option, line);
}

static enum tally_err load_principal(struct output *output, struct tally_client *client,
                                     const char *option, const char *text,
                                     struct signer *signer)
{
    struct region *region = region_open();
    const bool is_bare = !text_begins(text, "principal/");
    const char *subject = is_bare ? region_printf(region, "principal/%s", text) : text;
    struct tally_diag diag = {""};
    struct valid_keys keys = {};
    const enum tally_err err = find_keys(cluster_of(client), subject, region, &keys, &diag);

    if (err == TALLY_OK)
        pubkey_wrap(keys.items[0], &signer->public_key);
    else if (!is_bare)
        (void)output_failf(output, err, "--%s=%s: %s", option, text, diag.text);
    else
        (void)output_failf(output, err, "--%s=%s names no file, so it means principal/%s: %s",
                           option, text, text, diag.text);
    for (uint32_t i = 0; keys.count > 1 && i < keys.count; i++)
        note_choice(output, option, text_last_segment(subject), keys.items[i]);
    region_close(region);
    return err;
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
