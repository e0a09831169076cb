/* csv - Reads a table in any of the forms in which spreadsheets save CSV. Thread-safe. */
#ifndef RESULTS_CSV_H
#define RESULTS_CSV_H

#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"

struct table_row {
    const char **cells; /* without surrounding white space */
    uint32_t count;
    uint32_t line;        /* or the number of a JSON record; from 1 */
    const char **written; /* of a JSON record: the cells, with Booleans as text; or NULL */
};

struct table {
    struct table_row *rows; /* the first is the header; all have the same number of cells */
    uint32_t count;
    char separator; /* 0 if the table comes from JSON */
};

/* Splits the contents of a file, which a NUL must follow, into a table in the arena. The table
 * may have no rows. Errors: TALLY_E_INVALID, TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err csv_parse(struct bytes file, struct arena *arena,
                                         struct table *ret_table, struct tally_diag *diag);

#endif
