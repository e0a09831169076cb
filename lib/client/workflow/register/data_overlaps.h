/* data_overlaps - The search for the registered data sets that have a file in common with a new
 * one.
 *
 * The ledger itself connects two data sets that have the same data or list the same file
 * (data_listing.h). The search finds the other overlaps in stored file lists, so that the
 * registration can name them. One thread. */
#ifndef REGISTER_DATA_OVERLAPS_H
#define REGISTER_DATA_OVERLAPS_H

#include "base/map.h"
#include "client/read/history.h"
#include "client/workflow/register/data_links.h"
#include "client/workflow/register/data_listing.h"

/* Why `shares_files_with` must name a related data set. A lower value is named first. */
enum overlap_naming {
    NAMING_GIVEN,    /* the user has named it */
    NAMING_FLAGGED,  /* as the next, and it was once withdrawn or quarantined */
    NAMING_NEEDED,   /* the ledger would not connect it */
    NAMING_NEEDLESS, /* the ledger connects it */
};

/* What identifies the data of the new data set. */
struct data_identity {
    struct data_files files;
    struct tally_hash root;    /* of its manifest */
    struct tally_hash primary; /* its primary digest, or zeros */
};

/* How a new data set overlaps the registered ones. */
struct data_overlaps {
    struct arena *arena; /* holds everything below */
    struct data_identity own;
    struct data_lists lists;      /* from which the files of the others were read */
    struct data_listing listing;  /* the files that its registration must list */
    struct history registrations; /* that were found to have one of its files */
    /* By subject: those data sets, the ones that the user has named, and their other names. */
    MAP_OF(enum overlap_naming) related;
    /* The set of the flagged data sets whose files are unknown. */
    MAP_OF(bool) uncompared;
    const char *unread; /* a data set whose file list is needed, and out of reach; or null */
};

/* Compare the files in run->manifest, which have this root, with the ledger. `overlaps` must be
 * zeroed or closed, and must be closed after an error too. Errors, reported:
 * TALLY_E_NO_MEMORY, and those of the client. */
TALLY_NODISCARD enum tally_err data_overlaps_find(struct workflow_run *run,
                                                  const struct tally_hash *root,
                                                  const struct data_links *links,
                                                  struct data_overlaps *overlaps);
/* Add the data sets that the user has named to `related`. Errors, not reported:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err data_overlaps_add_given(struct data_overlaps *overlaps,
                                                       struct event_subjects given);
/* Free everything, and zero the structure. */
void data_overlaps_close(struct data_overlaps *overlaps);

#endif
