#include "command/contexts/restore.h"

#include <stdlib.h>

#include "auditor/log/cluster.h"
#include "base/fail.h"
#include "base/os/saved_context.h"
#include "base/scoped.h"
#include "command/options.h"
#include "crypto/keys/key_source.h"
#include "crypto/keys/key_spec.h"
#include "crypto/keys/public_file.h"
#include "crypto/secret.h"

enum key_state { KEY_UNKNOWN, KEY_VALID, KEY_ENDED };

struct rotation {
    struct cli *cli;
    struct cluster_options cluster;
    struct key_spec old, new; /* secret */
    enum key_state old_state, new_state;
    bool is_new;
    struct tally_diag diag;
};

enum tally_err restore_unlock(const char *key_file, struct tally_diag *diag)
{
    struct user_key key = {};
    enum tally_err err = keyfile_user_load(key_file, &key, diag);

    if (err == TALLY_OK) err = key_source_unlock(&key.signer, (struct bytes){}, diag);
    keyfile_user_wipe(&key);
    return err;
}

static enum tally_err read_state(struct tally_client *client, const struct key_spec *spec,
                                 enum key_state *ret_state, struct tally_diag *diag)
{
    const struct tally_key_result *key = nullptr;
    struct tally_hash id;

    pubkey_id(pubkey_bytes(&spec->key), &id);
    const enum tally_err err = tally_client_key(client, id.bytes, &key, diag);

    *ret_state = key == nullptr ? KEY_UNKNOWN : key->revoked ? KEY_ENDED : KEY_VALID;
    tally_client_result_free(key);
    return err == TALLY_E_UNKNOWN_KEY ? TALLY_OK : err;
}

static enum tally_err read_states(struct rotation *rotation, const char *key_file,
                                  struct tally_diag *diag)
{
    struct tally_client *client = nullptr;
    const struct tally_client_options options = cluster_client(&rotation->cluster, true);
    struct tally_certificate reader = rotation->cluster.certificate;

    if (reader.cert_file == nullptr) reader.key_file = key_file;
    enum tally_err err = tally_client_open_as(&options, &reader, &client, diag);

    if (err == TALLY_OK) err = read_state(client, &rotation->old, &rotation->old_state, diag);
    if (err == TALLY_OK) err = read_state(client, &rotation->new, &rotation->new_state, diag);
    tally_client_close(client);
    return err;
}

/* After an earlier rotation, only the new key can read. */
static enum tally_err prepare(struct rotation *rotation, const char *folder,
                              const char *old_file, const char *new_file)
{
    const struct saved_context *context = nullptr;
    struct tally_diag *diag = &rotation->diag;

    TRY(saved_context_read(folder, false, &context, diag));
    rotation->cluster = (struct cluster_options){
        .urls = saved_context_value(context, "TALLY_CLUSTER"),
        .trust_file = saved_context_value(context, "TALLY_TRUST"),
        .timeout_ms = options_timeout_ms(rotation->cli, CLUSTER_TIMEOUT_S),
        .certificate = {saved_context_value(context, "TALLY_CERT"),
                        saved_context_value(context, "TALLY_CERT_KEY")}};
    TRY(key_spec_read(old_file, &rotation->old, diag));
    TRY(key_spec_read(new_file, &rotation->new, diag));
    const enum tally_err err = read_states(rotation, old_file, diag);

    return err == TALLY_E_ACCESS && !rotation->is_new &&
                   read_states(rotation, new_file, nullptr) == TALLY_OK
               ? TALLY_OK
               : err;
}

static enum tally_err rotate(const struct rotation *rotation, const char *folder,
                             const char *old_file, const char *new_file)
{
    struct region *region = rotation->cli->region;
    const struct output *output = rotation->cli->output;
    const char *with = cli_text(rotation->cli, "with");
    const char *const words[] = {
        "tally",
        "key",
        "rotate",
        region_printf(region, "--context=%s", folder),
        region_printf(region, "--principal=%s", rotation->old.name),
        region_printf(region, "--key=%s", old_file),
        region_printf(region, "--public-key=%s.pub", new_file),
        region_printf(region, "--with=%s", with == nullptr ? "" : with)};

    return (enum tally_err)cli_main((int)COUNT(words) - (with == nullptr ? 1 : 0), words,
                                    output->json ? output->err : output->out, output->err);
}

enum tally_err restore_rotate(struct cli *cli, const char *folder, const char *new_file,
                              bool is_new)
{
    static const char *const foreign[] = {
        "TALLY_CLUSTER",    "TALLY_GATEWAY",   "TALLY_TRUST",   "TALLY_CA",
        "TALLY_CERT",       "TALLY_CERT_KEY",  "TALLY_LOG_CA",  "TALLY_TOKEN",
        "TALLY_TOKEN_FILE", "TALLY_DOCUMENTS", "TALLY_RECEIPTS"};
    const char *old_file = cli_text(cli, "restore");
    struct rotation rotation = {.cli = cli, .is_new = is_new};

    for (size_t i = 0; i < COUNT(foreign); i++) (void)unsetenv(foreign[i]);
    enum tally_err err =
        cli_status(cli, prepare(&rotation, folder, old_file, new_file), &rotation.diag);

    if (err == TALLY_OK && rotation.new_state == KEY_UNKNOWN)
        err = rotate(&rotation, folder, old_file, new_file);
    else if (err == TALLY_OK &&
             (rotation.old_state != KEY_ENDED || rotation.new_state != KEY_VALID))
        err = cli_failf(cli, TALLY_E_CONFLICT,
                        "the key in %s is already in the ledger, so it cannot replace your "
                        "copy; choose a new context with --context=NAME",
                        folder);
    else if (err == TALLY_OK && !cli->output->json)
        cli_line(cli, nullptr,
                 "The ledger has already replaced the copy with this context's key.");
    secret_wipe(&rotation, sizeof rotation);
    return err;
}
