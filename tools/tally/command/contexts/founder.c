#include "command/contexts/founder.h"

#include "base/os/scratch.h"
#include "base/os/setting.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "command/contexts/context_folder.h"
#include "crypto/x509/pem.h"

#define CERT_FILE "reader.pem"

enum { AUTHORITY_SIZE_MAX = 1024 * 1024 };

static enum tally_err fill(struct cli *cli, const struct founder *founder, const char *folder,
                           struct tally_diag *diag)
{
    const char *authority = founder->https == nullptr ? nullptr : setting("TALLY_LOG_CA");
    struct context_content content = {.cluster = founder->cluster,
                                      .trust = founder->trust,
                                      .authority =
                                          pem_file_self_signed(founder->https, cli->arena),
                                      .key = founder->key == nullptr ? nullptr : CONTEXT_KEY,
                                      .cert = founder->cert == nullptr ? nullptr : CERT_FILE};

    if (content.authority.size == 0 && authority != nullptr)
        TRY(disk_read(authority, AUTHORITY_SIZE_MAX, cli->arena, &content.authority, diag));
    if (founder->key != nullptr)
        TRY(context_copy(cli, founder->key, folder, CONTEXT_KEY, diag));
    if (founder->cert != nullptr)
        TRY(context_copy(cli, founder->cert, folder, CERT_FILE, diag));
    return context_write(cli, folder, &content, diag);
}

const char *founder_save(struct cli *cli, const struct founder *founder)
{
    struct tally_diag diag = {""};
    const char *folder = nullptr;

    if (text_same(setting("TALLY_CONTEXT"), SAVED_CONTEXT_NONE)) return nullptr;
    if (context_claim(cli, founder->ledger, &folder, &diag) == TALLY_OK &&
        fill(cli, founder, folder, &diag) == TALLY_OK)
        return folder;
    if (folder != nullptr) scratch_remove(folder);
    cli_note(cli, "warning: no context was saved: %s", diag.text);
    return nullptr;
}
