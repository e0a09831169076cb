/* What the linked files name, but this module lacks. A function that is missing here too fails
 * the link, so that each omission is a decision. */
#include <errno.h>
#include <sys/statvfs.h>

#include "artifact/formats/inflate.h"
#include "auditor/log/mirror/mirror.h"
#include "base/assert.h"
#include "base/fail.h"
#include "client/documents/documents_client.h"
#include "store/store_sqlite.h"

/* ---- a disk, a network and Zstandard ---- */

int statvfs(const char *path, struct statvfs *ret_status)
{
    errno = ENOSYS;
    return -1;
}

enum tally_err documents_choose(struct documents_client *client, const char *location,
                                const struct tally_hash *ledger_id, struct documents *ret_store,
                                struct tally_diag *diag)
{
    return documents_open(location, ledger_id, ret_store, diag);
}

size_t inflate_zstandard(struct bytes packed, uint8_t *to, size_t to_size)
{
    return 0;
}

/* ---- a mirror: these need a reader, and a call that opens one fails the link ---- */

#define NO_MIRROR UNREACHABLE("the module has no mirror")

enum tally_err mirror_record(struct mirror_reader *reader, uint64_t index, struct arena *arena,
                             struct replay_item *ret_item, struct tally_diag *diag)
{
    NO_MIRROR;
}

enum tally_err mirror_find(struct mirror_reader *reader, const struct mirror_query *query,
                           struct arena *arena, struct mirror_matches *ret_matches,
                           struct tally_diag *diag)
{
    NO_MIRROR;
}

enum tally_err mirror_find_event(struct mirror_reader *reader,
                                 const struct tally_hash *event_hash, uint64_t *ret_index,
                                 struct tally_diag *diag)
{
    NO_MIRROR;
}

enum tally_err mirror_replay_at(struct mirror_reader *reader, uint64_t size,
                                const struct replay_sink *sink,
                                struct ledger_replay **ret_replay, struct tally_diag *diag)
{
    NO_MIRROR;
}

enum tally_err mirror_replay_to(struct mirror_reader *reader, struct ledger_replay *replay,
                                uint64_t size, mirror_visit *visit, void *context,
                                struct tally_diag *diag)
{
    NO_MIRROR;
}

/* ---- a saved replay: report_pass_audit() asks only for a temporary one ---- */

#define NO_SAVED_STATE UNREACHABLE("the module saves no replay")

enum tally_err store_sqlite_open(const char *path, struct store **ret_store,
                                 struct tally_diag *diag)
{
    NO_SAVED_STATE;
}

enum tally_err store_sqlite_open_history(const char *path, struct store **ret_store,
                                         struct tally_diag *diag)
{
    NO_SAVED_STATE;
}

enum tally_err store_sqlite_mark(struct store *store, uint64_t number, struct tally_diag *diag)
{
    NO_SAVED_STATE;
}

uint64_t store_sqlite_marked(const struct store *store)
{
    NO_SAVED_STATE;
}

enum tally_err store_sqlite_seek(struct store *store, uint64_t least, uint64_t most,
                                 struct tally_diag *diag)
{
    NO_SAVED_STATE;
}

/* An audit also calls this for a temporary store that reported damage. */
void store_sqlite_discard(struct store *store)
{
}
