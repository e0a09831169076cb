/* changes - What the gates and the tests need of struct tally_changes beyond tally/loaded.h.
 *
 * A *listing* is the digest of the paths and stamps (manifest.h) of a location's files, without
 * the ignored ones. One thread at a time may use an object. */
#ifndef ARTIFACT_CHANGES_H
#define ARTIFACT_CHANGES_H

#include <tally/loaded.h>

enum {
    CHANGES_QUIET_MS = 3000,
    CHANGES_PATIENCE_MS = 30000, /* for a folder that does not become quiet */
};

/* What a location had at the time of its check. */
struct changes_origin {
    /* The files, or NULL if they are not known. Any difference then counts as a change. */
    const struct tally_manifest *manifest;
    bool is_copy;              /* the location is a new copy of the manifest's files */
    struct tally_hash listing; /* only without a manifest; zeros: it is not known either */
};

/* Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err changes_open(const char *location,
                                            const struct changes_origin *origin,
                                            struct tally_changes **ret_changes);
/* Works like tally_changes_look(), at this time of a monotonic clock. */
bool changes_look_at(struct tally_changes *changes, uint64_t now_ms);
/* Returns a copy of the origin's manifest, or NULL. It belongs to `changes`. */
const struct tally_manifest *changes_manifest(const struct tally_changes *changes);
/* For tests: the number of files that have been hashed so far, and whether inodes have proved
 * to be unstable. */
uint64_t changes_hashed(const struct tally_changes *changes);
bool changes_ignores_inodes(const struct tally_changes *changes);

/* Returns a form of a location that does not depend on the working directory, and whose links
 * are not resolved. NULL: no memory. */
struct arena;
const char *changes_anchor(const char *location, struct arena *arena);
/* Returns the listing from the time when a manifest was read, or zeros. */
struct tally_hash changes_listing_of(const struct tally_manifest *manifest);
/* Returns the listing of a location now. */
struct tally_hash changes_listing_now(const char *location);

#endif
