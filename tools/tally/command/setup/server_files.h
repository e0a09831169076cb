/* server_files - Writes a folder with everything that `tally serve` needs on its machine.
 *
 *   server.yaml           the configuration, with paths relative to the folder
 *   ledger.trust          a copy of the trust file
 *   tokens                a token file without tokens
 *   reader.pem            the reader certificate, if there is an authority
 *   https.crt, https.key  copies of the HTTPS certificate and its key, if they are given
 *   log-ca.crt            a copy of $TALLY_LOG_CA, if that is set, for production with HTTPS
 *   NAME.pub              copies of the keys that may sign access links
 *
 * The functions belong to the command's thread. */
#ifndef SETUP_SERVER_FILES_H
#define SETUP_SERVER_FILES_H

#include "base/bytes.h"
#include "cli/cli.h"

#define SERVER_FOLDER "server" /* the default path */

/* All members are borrowed. */
struct server_files {
    const char *folder;
    const char *url;               /* at which people reach the server */
    const char *certificate, *key; /* paths, or both NULL */
    const char *cluster;           /* the nodes' URLs, separated by commas */
    const char *linkers;           /* paths of public keys, separated by commas; or NULL */
    const char *authority;         /* the folder that issues the reader certificate, or NULL */
    struct bytes trust;
    bool production; /* see `tally help serve init` */
    bool is_open;    /* the ledger is known to let anyone read */
};

/* Checks the folder, the URL, the certificate and the keys, and writes nothing.
 * Errors: TALLY_E_INVALID, TALLY_E_CONFLICT (the folder exists), those of reading a key. */
TALLY_NODISCARD enum tally_err server_files_check(const struct server_files *files,
                                                  struct tally_diag *diag);
/* Call it after server_files_check(). After an error the folder is removed.
 * Errors: TALLY_E_IO, TALLY_E_NO_MEMORY, and those of reader_folder.h. */
TALLY_NODISCARD enum tally_err server_files_write(const struct server_files *files,
                                                  struct tally_diag *diag);
/* Prints the steps that start the server. */
void server_files_print_steps(const struct server_files *files, struct output *output);

/* Rows of a table of struct cli_option. */
#define SERVER_FILES_TLS                                                                       \
    OPTION_TEXT(                                                                               \
        "tls-cert", "FILE",                                                                    \
        "PEM file with the server's HTTPS certificate and its chain, to copy into the "        \
        "server's folder"),                                                                    \
        OPTION_TEXT("tls-key", "FILE", "PEM file with the private key of that certificate")

#endif
