/* Checks the public key file of a passkey before the key is enrolled. */
#include <string.h>

#include "base/text/out_values.h"
#include "client/build/defaults/find.h"
#include "crypto/keys/public_file.h"
#include "formats/event/level.h"

static enum tally_err check_ledger(struct workflow_run *run, const char *path,
                                   const struct public_file *file)
{
    const struct tally_status_result *status = NULL;
    struct tally_diag diag = {""};
    struct tally_hash ledger_id;
    char theirs[OUT_HEX_SIZE], ours[OUT_HEX_SIZE];

    if (run->ledger_id != NULL) {
        ledger_id = *run->ledger_id;
    } else {
        const enum tally_err err =
            run->cluster.calls->status(run->cluster.client, &status, &diag);

        if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
        memcpy(ledger_id.bytes, status->ledger_id, TALLY_HASH_BYTES);
        run->cluster.calls->free_result(status);
    }
    if (memcmp(&ledger_id, &file->ledger_id, sizeof ledger_id) == 0) return TALLY_OK;
    return context_failf(run->context, TALLY_E_INVALID,
                         "%s: the passkey was created for ledger %.16s, but this is ledger "
                         "%.16s; invite the person to a console of this ledger",
                         path, out_hex(file->ledger_id.bytes, theirs),
                         out_hex(ledger_id.bytes, ours));
}

/* A passkey whose trial assertion the ledger would refuse could never sign. */
static enum tally_err check_level(struct workflow_run *run, const char *path,
                                  const struct public_file *file)
{
    uint32_t level = 0;

    if (file->json_fault != NULL) {
        const enum tally_err err = find_level(run, &level);

        if (err != TALLY_OK) return err;
    }
    if (level >= LEVEL_AUTHENTICATORS)
        return context_failf(run->context, TALLY_E_MALFORMED,
                             "%s: the passkey's trial signature is invalid (%s); ask its owner "
                             "to use another browser or device",
                             path, file->json_fault);
    if (pubkey_type(pubkey_bytes(&file->key)) == PUBKEY_PASSKEY_RS256)
        return find_require_level(run, LEVEL_AUTHENTICATORS, "an RS256 passkey");
    if (file->prefix_fault != NULL)
        return find_require_level(run, LEVEL_AUTHENTICATORS,
                                  "the client data of this passkey's browser or device");
    return find_require_level(run, LEVEL_TYPED_KEYS, "a passkey");
}

enum tally_err take_passkey(struct workflow_run *run)
{
    const char *path = context_text(run->context, "public-key");
    const char *principal = workflow_bare_name(SUBJECT_PRINCIPAL, run->subject);
    char code[PUBLIC_FILE_CODE_SIZE];
    struct tally_diag diag = {""};
    struct public_file file;

    if (run->context->remote != NULL) return TALLY_OK; /* the option is not a path */
    enum tally_err err = public_file_load(path, &file, &diag);
    if (err != TALLY_OK) return context_fail(run->context, err, &diag);
    const struct bytes origin = pubkey_origin(pubkey_bytes(&file.key));
    if (origin.size == 0) return TALLY_OK;
    if (file.credential_size == 0)
        return context_failf(run->context, TALLY_E_INVALID,
                             "%s only names a passkey, and cannot be enrolled; use the file "
                             "that the page of 'tally key invite' saved",
                             path);
    if (strcmp(file.name, principal) != 0)
        return context_failf(run->context, TALLY_E_INVALID,
                             "%s: the passkey was created for the principal %s, not %s; check "
                             "--principal, or send a new link from 'tally key invite'",
                             path, file.name, principal);
    err = check_ledger(run, path, &file);
    if (err == TALLY_OK) err = check_level(run, path, &file);
    if (err != TALLY_OK) return err;
    context_note(run->context, "the passkey has the code %s, and signs only at %.*s",
                 public_file_code(&file, code), (int)origin.size, (const char *)origin.data);
    return workflow_set(run, "credential_id",
                        out_json_hex(file.credential_id, file.credential_size));
}
