/* keys - Lists keys of a replay's state, for the views that enumerate subjects. One thread. */
#ifndef VIEWS_KEYS_H
#define VIEWS_KEYS_H

#include "ledger/replay/replay.h"

struct state_keys {
    uint32_t count;
    struct bytes *items; /* ascending; each lacks its tag, and is followed by a zero byte */
};

/* Lists, in the arena, the keys that begin with this tag (state/entry.h) and prefix. After an
 * error the list is empty. Errors: those of replay_scan(), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err state_keys_read(struct ledger_replay *replay, char tag,
                                               struct bytes prefix, struct arena *arena,
                                               struct state_keys *ret_keys,
                                               struct tally_diag *diag);

#endif
