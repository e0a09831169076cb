/* replica - What `tally exec` needs beyond tally/replica.h, whose rules for threads apply. */
#ifndef REPLICA_REPLICA_H
#define REPLICA_REPLICA_H

#include <tally/replica.h>

/* The variable in which `tally exec` tells its command which folder it records. */
#define REPLICA_OBSERVED_DIR "TALLY_OBSERVED_DIR"

/* What a gate knows about the artifacts of its replica. */
struct replica_answers {
    bool tolerated; /* one runs without a yes */
    /* These have gained a yes since they were observed, and are recorded again. */
    const struct tally_hash *approved;
    size_t approved_count;
    struct tally_replica_modes *modes; /* NULL: it states no mode */
};

/* Works like tally_replica_record_gated(). */
TALLY_NODISCARD enum tally_err replica_record(struct tally_client *client,
                                              const struct tally_replica *replica,
                                              struct tally_replica_memory *memory,
                                              struct replica_answers answers,
                                              struct tally_replica_result *ret_result,
                                              struct tally_diag *diag);

#endif
