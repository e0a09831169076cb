/* follow - The state that the tile server shares with its /status route, and the hooks for a
 * copy that is not served. tile_server.c implements it. Thread-safe once it has started. */
#ifndef TILES_FOLLOW_H
#define TILES_FOLLOW_H

#include <pthread.h>

#include "log/mirror/follow.h"
#include "server/tiles/cosigning.h"

struct tiles_follow {
    struct output *output;
    struct source_options log; /* the nodes */
    struct mirror *mirror;
    struct tile_folder *folder; /* of the mirror */
    bool has_token;             /* readers must authenticate */
    struct cosigning_options witnesses;

    struct follower *follower; /* set it once it has started */
    atomic_bool
        witnessed; /* `checkpoint` waits for outside witnesses, so it can be far behind */
    struct tally_hash digest; /* cosigning_digest() of the last trust file */
    pthread_mutex_t lock;     /* the copying thread holds it to change the next member */
    /* If not NULL, it gets each new note and publishes `checkpoint` in place of the loop. */
    struct cosigning *cosigning;
};

/* Returns the hooks for a copy that is not served now, but may be after a restart. They only
 * record whether the nodes restrict readers. */
struct follower_hooks tiles_follow_unserved(struct tile_folder *folder);

#endif
