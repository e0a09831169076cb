#include "witness/conflict.h"

#include <inttypes.h>
#include <jansson.h>

#include "cli/out.h"

enum tally_err auditor_conflict(struct auditor_follower *follower,
                                const struct export_checkpoint *ours,
                                const struct export_checkpoint *theirs, struct tally_diag *diag)
{
    struct auditor *auditor = follower->auditor;
    char line[256], root[OUT_HEX_SIZE];

    (void)diag;
    (void)snprintf(line, sizeof line,
                   "Fork: the members signed a history of %" PRIu64
                   " records that contradicts the witness's copy of %" PRIu64 " records",
                   theirs->checkpoint.size, ours->checkpoint.size);
    json_t *data =
        json_pack("{s:s%, s:s%}", "ours", (const char *)ours->note.data, ours->note.size,
                  "theirs", (const char *)theirs->note.data, theirs->note.size);

    auditor_lock(auditor);
    auditor_stop(auditor,
                 auditor_alert_new(auditor, "fork",
                                   out_hex(theirs->checkpoint.root.bytes, root), line, data),
                 true);
    auditor_unlock(auditor);
    return TALLY_OK;
}
