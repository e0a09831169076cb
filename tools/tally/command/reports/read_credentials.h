/* read_credentials - Reads the files of --authority, --tokens and --accounts for `tally report
 * access`. */
#ifndef REPORTS_READ_CREDENTIALS_H
#define REPORTS_READ_CREDENTIALS_H

#include "auditor/report/report_access.h"
#include "cli/cli.h"

/* The result lives as long as the command. A default file that cannot be read is left out.
 * Errors, printed: those of reader_folder_public(), tokens_list() and accounts_read(). */
TALLY_NODISCARD enum tally_err
read_credentials_load(struct cli *cli, const struct read_credentials **ret_credentials);

#endif
