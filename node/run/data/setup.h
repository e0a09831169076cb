/* setup - Creates a new node's key, configuration file, member line and data directory,
 * and prepares the node of a drill. */
#ifndef DATA_SETUP_H
#define DATA_SETUP_H

#include <tally/err.h>

#include "config/node_config.h"
#include "formats/event/member_line.h"

struct setup_node {
    const char *name;
    const char *address;         /* the host at which other nodes and clients reach it */
    const char *data;            /* NULL means NAME.data beside the configuration file */
    const char *passphrase_file; /* encrypts the key; NULL means a plain key */
    bool names_passphrase; /* write that path into the configuration, unless it is a pipe */
    bool restricted;       /* admit only the certificates of `tally reader issue` */
};

/* Write a new node's configuration file `path` (NAME.yaml), and its key beside it (NAME.key)
 * unless that exists.
 * Errors: TALLY_E_INVALID, TALLY_E_CONFLICT (the configuration file exists, or a plain key that
 * should be encrypted), TALLY_E_IO, and those of keyfile_node_open. */
TALLY_NODISCARD enum tally_err setup_write(const char *path, const struct setup_node *node,
                                           struct tally_diag *diag);

/* Errors: TALLY_E_CONFLICT (the node's key is not encrypted). */
TALLY_NODISCARD enum tally_err setup_check_encrypted(const struct node_config *config,
                                                     struct tally_diag *diag);

/* Describe the new files and the next steps on stderr. */
void setup_explain(const char *path, const struct node_config *node);

/* Format the member line, which describes a node to `tally setup` and `tally cluster add`.
 *   site     NULL means the node's name
 *   address  NULL means the addresses in the configuration
 * Errors: TALLY_E_INVALID, and those of keyfile_node_open. */
TALLY_NODISCARD enum tally_err setup_line(const struct node_config *config, const char *site,
                                          const char *address, char ret_line[MEMBER_LINE_SIZE],
                                          struct tally_diag *diag);

/* Make the data directory that the section `init` describes, unless there is one.
 *   member  as run_init's join_as
 * Errors: TALLY_E_NOT_FOUND (no genesis or no key), those of run_init. */
TALLY_NODISCARD enum tally_err setup_data(const struct node_config *config, uint32_t member,
                                          struct tally_diag *diag);

/* Turn this process into the throw-away node of `tally snapshot drill`. It lets the public key
 * in `key_path` stand in for the root keys (ledger/apply/drill.h), and has the process killed
 * when its parent ends. Call it before any thread starts. Errors: TALLY_E_INVALID (the
 * configuration has a listener that is not on loopback, has `peers`, or lacks `readers`; the
 * members in the genesis are not examined), and those of keyfile_user_public_load(). */
TALLY_NODISCARD enum tally_err run_drill_begin(const struct node_config *node,
                                               const char *key_path, struct tally_diag *diag);

#endif
