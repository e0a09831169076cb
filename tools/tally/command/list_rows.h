/* list_rows - The two sources of the rows of version_list.h: the file of --list, and the
 * conversions of a version. The results are in cli->arena. Errors are reported. One thread. */
#ifndef COMMAND_LIST_ROWS_H
#define COMMAND_LIST_ROWS_H

#include "artifact/results/csv.h"
#include "cli/cli.h"
#include "client/read/cluster.h"
#include "client/workflow/forms/forms.h"

enum { LIST_ROWS_MAX = 1000 };

struct list_entry {
    const char *version;          /* as the table shows it */
    const char *environments;     /* separated by spaces or commas */
    const struct table_row *line; /* of the file; NULL without one */
    const char *source;           /* the subject of the version that it converts, or NULL */
    const char *origin;           /* a sentence about that conversion, or NULL */
};

struct list_rows {
    struct list_entry *entries;
    uint32_t count;
    struct table table;    /* of the file */
    const char *path;      /* of the file, or "-" if that is a pipe or a descriptor */
    struct forms forms;    /* with --conversions: the versions of the model */
    const char *arguments; /* that select the same rows in the next command */
};

/* Reads the file or the pipe of --list. */
TALLY_NODISCARD enum tally_err list_rows_of_file(struct cli *cli, struct list_rows *ret_rows);
/* Lists the version of --version and its conversions. Without --environment, their open
 * requests must all be for one environment. */
TALLY_NODISCARD enum tally_err list_rows_of_conversions(struct cli *cli, struct cluster cluster,
                                                        struct list_rows *ret_rows);

#endif
