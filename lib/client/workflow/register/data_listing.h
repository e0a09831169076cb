/* data_listing - The choice of the files that the registration of a data set lists.
 *
 * The ledger connects data sets that list the same file, but a registration lists at most
 * EVENT_DATA_FILES_LISTED_MAX files. A larger data set therefore chooses, in this order:
 *
 *  1. Files that return from a flagged data set, which is one that was ever withdrawn or
 *     quarantined. A generation loses an inherited exemption if it lists a withdrawn file that
 *     no source of it lists. It must therefore list such a file if it is new, and should not if
 *     a source has it.
 *  2. One file of each earlier registration, so that the ledger connects the two.
 *  3. Other files, by their rank.
 *
 * Invariant: a choice is never undone, so add all sources first, and then take the steps in
 * that order. Errors, not reported: TALLY_E_NO_MEMORY. One thread. */
#ifndef REGISTER_DATA_LISTING_H
#define REGISTER_DATA_LISTING_H

#include "client/workflow/register/data_files.h"

/* What the sources of the new data set say about a file. A lower rank is listed first. */
enum file_rank {
    FILE_LISTED_BY_SOURCE,
    FILE_NOT_IN_SOURCE,
    FILE_IN_SOURCE,
    FILE_IN_SOURCE_AND_FLAGGED, /* a flagged data set lists it */
    FILE_RANKS_COUNT,
};

struct data_listing {
    struct data_files files; /* all data files of the new data set */
    enum file_rank *ranks;   /* for each file */
    bool *is_listed;         /* for each file */
    uint32_t listed_count;
    bool has_source; /* data_listing_add_source() was called */
};

/* Begin a listing in the arena, in which no file is chosen yet. */
TALLY_NODISCARD enum tally_err data_listing_begin(struct data_files files, struct arena *arena,
                                                  struct data_listing *ret_listing);
/* Return whether there is space for every file, so that ranks do not matter. */
bool data_listing_fits_all(const struct data_listing *listing);
/* Rank the files that the registration of a source has. */
TALLY_NODISCARD enum tally_err data_listing_add_source(struct data_listing *listing,
                                                       const struct data_lists *lists,
                                                       const struct event *source);

/* Step 1, for the artifact of one flagged data set. */
void data_listing_add_flagged(struct data_listing *listing,
                              const struct event_artifact *flagged);

enum listing_result {
    LISTING_CONNECTS,       /* both registrations list a common file */
    LISTING_IS_FULL,        /* the other lists a common file, for which there is no space */
    LISTING_NO_COMMON_FILE, /* the other lists none, but may have one that it does not list */
};
/* Step 2, for the artifact of one registration. */
enum listing_result data_listing_connect(struct data_listing *listing,
                                         const struct event_artifact *other);

/* Step 3. */
void data_listing_fill(struct data_listing *listing);

#endif
