/* overlaps - Finds the registered data sets that have a file in common with a new one.
 *
 * The ledger connects data sets that list the same file, and a registration lists only
 * OVERLAPS_LISTED_MAX files. The search therefore prefers files that earlier registrations
 * list. It compares the other files with stored file lists, and names each data set that no
 * listed file connects. One thread. */
#ifndef REGISTER_OVERLAPS_H
#define REGISTER_OVERLAPS_H

#include "artifact/data_files.h"
#include "client/build/workflow.h"

enum { OVERLAPS_LISTED_MAX = 64 };

/* The JSON objects are sets of subjects; the caller creates and releases them. */
struct overlaps {
    struct data_files files;   /* of the new data set */
    struct tally_hash primary; /* its primary digest, or zeros */
    struct tally_hash root;
    struct json_t *flagged; /* data sets that were ever withdrawn or quarantined */

    bool *listed;              /* for each of `files`: the registration must list it */
    struct json_t *related;    /* all that have a file in common with it */
    struct json_t *to_name;    /* those that the registration must name */
    struct json_t *uncompared; /* those of `flagged` that may have one, as far as is known */
};

/* Fill in the second group of members. Errors, reported: those of the client,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err overlaps_find(struct workflow_run *run,
                                             struct overlaps *overlaps);

#endif
