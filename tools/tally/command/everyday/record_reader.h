/* record_reader - The connection and the printing that `tally get` and `tally log` share.
 *
 * Errors are reported through cli_fail. One thread, apart from the prefetch. */
#ifndef EVERYDAY_RECORD_READER_H
#define EVERYDAY_RECORD_READER_H

#include "base/pool.h"
#include "cli/cli.h"
#include "status/denial.h"

enum { RECORD_READER_ARENA_SIZE = 32 * 1024 * 1024 }; /* in bytes */

struct record_reader {
    struct cli *cli;
    struct tally_client *client;
    struct arena *arena; /* for one record */
    struct denial_names names;
    struct pool *pool;        /* NULL until a page is prefetched */
    struct pool_group asking; /* the prefetch, which has sole use of the client */
};

/* The caller must close the reader even after an error. */
TALLY_NODISCARD enum tally_err record_reader_open(struct cli *cli, bool fresh,
                                                  struct record_reader *ret_reader);
/* Makes the further reads linearizable if there is a quorum, and warns otherwise. */
void record_reader_confirm(struct record_reader *reader);
/* Waits for the prefetch. */
void record_reader_wait(struct record_reader *reader);
void record_reader_close(struct record_reader *reader);

TALLY_NODISCARD enum tally_err record_reader_print_json(struct record_reader *reader,
                                                        struct bytes record, bool pretty);
/* Prints the record's index, time and content on one line. */
TALLY_NODISCARD enum tally_err record_reader_print_line(struct record_reader *reader,
                                                        struct bytes bytes);

#endif
