/* recorded - Asks a ledger which authorities and revocations of readers it records.
 *
 * The answers come without proofs. One thread. */
#ifndef READERS_RECORDED_H
#define READERS_RECORDED_H

#include "client/read/history.h"
#include "command/readers/reader_folder.h"
#include "log/cluster.h"
#include "output/output.h"

enum { RECORDED_TIMEOUT_S = 5 }; /* for commands that also work without the ledger */

struct recorded {
    bool restricted;          /* the ledger restricts reading; may be set despite an error */
    struct bytes authorities; /* PEM; size 0: none, or unknown */
    struct history events;
};

/* The result lives in the arena. Errors: those of the client and of history_read(). */
TALLY_NODISCARD enum tally_err recorded_read(struct tally_client *client, struct arena *arena,
                                             struct recorded *ret_recorded,
                                             struct tally_diag *diag);
/* The same with a client of its own. Without URLs, the result is empty. */
TALLY_NODISCARD enum tally_err recorded_ask(const struct cluster_options *options, bool fresh,
                                            struct arena *arena, struct recorded *ret_recorded,
                                            struct tally_diag *diag);

bool recorded_revokes(const struct recorded *recorded, uint64_t serial);
/* Is `serial` among `serials`, of 8 bytes each? */
bool recorded_has_serial(struct bytes serials, uint64_t serial);
/* Does one of the PEM `certificates` have this result of authority_label()? */
bool recorded_has_label(struct bytes certificates, const char *label);
/* Is the ledger known to admit only other authorities than that of the folder? */
bool recorded_excludes(const struct recorded *recorded, const struct reader_folder *folder);
/* Warn if that holds for the ledger of $TALLY_CLUSTER. Silent if no node answers. */
void recorded_warn(struct output *output, const struct reader_folder *folder);

#endif
