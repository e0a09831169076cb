/* names - The directory that maps principal ids to people's names.
 *
 * The event principal.named commits to a salted document that holds only the name. The newest
 * such event of a principal counts. If its document is erased, missing or invalid, the
 * principal has no name; an older name is never used instead. The same holds if a key of its
 * actor is later declared compromised since that record or an earlier one. A name is always
 * shown with the id, as in "Ada Example (p7f3)". One thread. */
#ifndef READ_NAMES_H
#define READ_NAMES_H

#include "base/limits.h"
#include "client/documents/documents.h"
#include "formats/event/erasure_index.h"

struct json_t;

#define NAMES_KIND "name" /* the kind of the commitment */
enum {
    NAMES_SIZE_MAX = 200, /* bytes of a name */
    NAMES_SHOWN_SIZE = NAMES_SIZE_MAX + LIMIT_SUBJECT_SIZE + 4,
};

/* A zeroed struct is an empty directory. */
struct name_directory {
    /* principal/<id> -> the `event` and `document` in hex, and the `actor` and `index` */
    struct json_t *newest;
};

/* Returns NULL if the principal (principal/<id>) may have this name, and otherwise a static
 * reason. A valid name is one line of inert UTF-8 that does not look like an id. */
const char *names_fault(const char *principal, struct bytes name);

/* Updates the directory with an allowed event; pass them in the order of the log. Only
 * principal.named and key.revoked have an effect. `index` is that of the
 * record. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err names_learn(struct name_directory *names,
                                           const struct event *event, uint64_t index,
                                           struct arena *arena);
/* Returns the actor that recorded the principal's name, or NULL. */
const char *names_actor(const struct name_directory *names, const char *principal);
/* Reads the principal's name from the store, which may be NULL. False: there is none. */
bool names_find(const struct name_directory *names, const struct erasure_index *erasures,
                const struct documents *store, const char *principal,
                char ret_name[NAMES_SIZE_MAX + 1]);
/* Writes "Ada Example (p7f3)", or `principal` itself if `name` is NULL. Returns `to`. */
const char *names_show(const char *principal, const char *name, char to[NAMES_SHOWN_SIZE]);
void names_free(struct name_directory *names);

#endif
