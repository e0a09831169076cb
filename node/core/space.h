/* space - Decides how a node reacts to low disk space.
 *
 * RocksDB 7.8 aborts the process if the disk fills during a flush, compaction or open. A node
 * therefore reserves disk space in a file named `ballast`, which is as large as all write
 * buffers. As free space falls, the node:
 * - stops being the leader;
 * - deletes the reserve so that the write buffers can be flushed, and accepts no blocks until
 *   there is enough space to restore it;
 * - stops writing altogether, if that space is used up too.
 *
 * The functions are pure and not thread-safe. run/data/space.c queries the file system and
 * carries out the decisions. */
#ifndef CORE_SPACE_H
#define CORE_SPACE_H

#include <stdbool.h>
#include <stdint.h>

#define SPACE_MIB (UINT64_C(1) << 20)

/* Sizes in bytes. Thresholds refer to the space available to unprivileged users, excluding the
 * reserve. */
#define SPACE_BALLAST_SIZE (256 * SPACE_MIB) /* the largest write buffers: store/budget.c */
#define SPACE_NONE_BELOW   (32 * SPACE_MIB)  /* without the reserve: stop writing */
#define SPACE_FULL_BELOW   (128 * SPACE_MIB) /* release the reserve; accept no blocks */
#define SPACE_LOW_BELOW    (256 * SPACE_MIB) /* must not lead */
#define SPACE_GOOD_FROM    (384 * SPACE_MIB) /* may lead again */
/* The space needed to open the database: all write buffers plus a margin. */
#define SPACE_OPEN_SIZE (SPACE_BALLAST_SIZE + SPACE_FULL_BELOW)
/* The space needed by a node that has no reserve yet. */
#define SPACE_WHOLE_SIZE (SPACE_BALLAST_SIZE + SPACE_GOOD_FROM)

_Static_assert(SPACE_NONE_BELOW < SPACE_FULL_BELOW && SPACE_FULL_BELOW < SPACE_LOW_BELOW &&
                   SPACE_LOW_BELOW < SPACE_GOOD_FROM,
               "between two states there is room");

enum space_state {
    SPACE_GOOD,
    SPACE_LOW,  /* accepts blocks but does not lead */
    SPACE_FULL, /* accepts no blocks; the reserve was released */
};

enum space_act {
    SPACE_KEEP,
    SPACE_RELEASE, /* delete the reserve */
    SPACE_RESTORE, /* recreate the reserve */
    SPACE_END,     /* stop all writes, including votes */
};

struct space {
    enum space_state state;
    bool ballast; /* the complete reserve exists; the caller updates this */
};

/* Update the state for `available` free bytes, and return the action to take. */
enum space_act space_look(struct space *space, uint64_t available);
/* Like space_look(), but before the database is opened, which may flush all write buffers at
 * once. Returns false and changes nothing if there is too little space to open it. */
bool space_begin(struct space *space, uint64_t available, enum space_act *ret_act);

#endif
