/* root_holders - Collects the signatures of the root keys in `tally setup --root-keys`.
 *
 * Every root key signs the genesis, and the ledger's id depends on those signatures. While one
 * is missing, the directory has two files instead of the genesis:
 *
 *   ledger.draft           goes from one holder to the next
 *   ledger.draft.original  stays, so that no other genesis can come back in its place
 *
 * The functions belong to the command's thread, and print their errors. */
#ifndef SETUP_ROOT_HOLDERS_H
#define SETUP_ROOT_HOLDERS_H

#include "cli/cli.h"
#include "crypto/vkey.h"
#include "formats/record/genesis.h"

#define DRAFT_FILE     "ledger.draft"
#define DRAFT_ORIGINAL DRAFT_FILE ".original"

enum { ROOT_PATH_SIZE = 512 };

struct root_holders {
    uint32_t count, threshold;
    struct root_holder {
        char public_path[ROOT_PATH_SIZE + 4];
        char secret_path[ROOT_PATH_SIZE]; /* empty if the key is held elsewhere */
        struct vkey key;
    } items[LIMIT_GENESIS_SIGNERS];
};

/* Reads and checks --root-keys and --root-threshold. Without them, the count is 0. */
TALLY_NODISCARD enum tally_err root_holders_read(struct cli *cli,
                                                 struct root_holders *ret_holders);
/* Adds a key: FILE.pub if it is held elsewhere, or else its key file. */
TALLY_NODISCARD enum tally_err root_holders_add(struct cli *cli, struct root_holders *holders,
                                                const char *path);
/* Returns the holder of a public key, or NULL. */
const struct root_holder *root_holders_find(const struct root_holders *holders,
                                            const uint8_t key[SIGN_PUBLIC_BYTES]);

/* Replaces a genesis that was just built, and its file, with the draft. Returns
 * TALLY_E_CONFLICT unless both describe the same ledger. */
TALLY_NODISCARD enum tally_err root_holders_resume(struct cli *cli, struct genesis *genesis,
                                                   struct bytes *file);
/* Adds the missing signatures of the keys that are held here. */
TALLY_NODISCARD enum tally_err root_holders_sign(struct cli *cli,
                                                 const struct root_holders *holders,
                                                 struct genesis *genesis, struct bytes *file);
/* Prints who must still sign, and how. Returns TALLY_E_SIGNERS. */
TALLY_NODISCARD enum tally_err root_holders_ask(struct cli *cli,
                                                const struct root_holders *holders,
                                                const struct genesis *genesis);

#endif
