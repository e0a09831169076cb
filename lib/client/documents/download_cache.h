/* download_cache - The documents that a rehearsal has asked a server for, and the results of
 * their downloads (documents_client.h).
 *
 * It holds at most DOWNLOAD_CACHE_COUNT results and DOWNLOAD_CACHE_BYTES of content, and evicts
 * nothing. A zeroed struct is empty. One thread at a time. */
#ifndef DOCUMENTS_DOWNLOAD_CACHE_H
#define DOCUMENTS_DOWNLOAD_CACHE_H

#include "base/map.h"
#include "client/documents/document.h"

enum { DOWNLOAD_CACHE_COUNT = 65536, DOWNLOAD_CACHE_BYTES = 2 * DOCUMENT_SIZE_MAX };

/* How much a read asks for, or a result tells. Each level includes the earlier ones. */
enum download_level { DOWNLOAD_NOTHING, DOWNLOAD_STATE, DOWNLOAD_CONTENT };

/* The result of a request for one document. */
struct download {
    enum tally_err err;
    bool out_of_scope, erased; /* the cause of `err` */
    struct tally_diag diag;
    struct document document; /* verified; zeros after an error, and at DOWNLOAD_STATE */
};

struct cached_download {
    struct tally_hash hash;
    enum download_level wanted, known;
    struct download result;
};

struct download_cache {
    MAP_OF(struct cached_download) entries;
    size_t missed; /* the caller resets it, together with `wanted` of each entry */
    uint64_t bytes;
    bool is_full; /* a content did not fit, so nothing more is noted */
    struct arena *arena;
};

/* Returns the result if it is known at this level, or else NULL. */
const struct download *download_cache_find(const struct download_cache *cache,
                                           const struct tally_hash *hash,
                                           enum download_level level);
/* Notes that a document is wanted, unless the cache is full. */
void download_cache_note(struct download_cache *cache, const struct tally_hash *hash,
                         enum download_level level);
/* Returns whether a download can supply what is wanted of an entry. */
bool download_cache_lacks(const struct cached_download *entry);
/* Sets the result of an entry, and takes ownership of its document. */
void download_cache_set(struct download_cache *cache, struct cached_download *entry,
                        enum download_level level, struct download *result);
/* Drops the result for a document that is being stored or deleted. */
void download_cache_forget(struct download_cache *cache, const struct tally_hash *hash);
void download_cache_close(struct download_cache *cache);

#endif
