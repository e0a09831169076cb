#include "run/data/drill.h"

#include <signal.h>
#include <string.h>
#include <sys/prctl.h>

#include "base/fail.h"
#include "crypto/keys/keyfile.h"
#include "ledger/apply/drill.h"

static bool is_loopback(const char *url)
{
    static const char prefix[] = "tls+tcp://127.";

    if (url == NULL || strncmp(url, prefix, sizeof prefix - 1) != 0) return false;
    const char *rest = url + sizeof prefix - 1;

    return rest[strspn(rest, "0123456789.:")] == '\0';
}

enum tally_err run_drill_begin(const struct node_config *node, const char *key_path,
                               struct tally_diag *diag)
{
    struct vkey key;

    if (!is_loopback(node->peer_listen) || !is_loopback(node->client_listen) ||
        node->peers_count > 0 || node->readers.count == 0)
        return fail(
            diag, TALLY_E_INVALID,
            "the node of a drill must listen on a loopback address, and have readers but no "
            "peers; run 'tally snapshot drill', which starts it");
    enum tally_err err = sign_init();

    if (err == TALLY_OK) err = keyfile_user_public_load(key_path, &key, diag);
    if (err != TALLY_OK) return err;
    drill_set_key(key.public_key);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    return TALLY_OK;
}
