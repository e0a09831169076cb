/* inventory - An index of the documents that a log names, and of their erasures.
 *
 * Add the allowed events in the order of the log, call inventory_finish(), and then read the
 * entries. An erasure applies to one event's reference to a document (erasure_index.h). The
 * document itself counts as erased only when every reference is erased, because another event
 * may still need it or be under a hold. Memory use is about 300 bytes for each reference.
 * One thread at a time. */
#ifndef DOCUMENTS_INVENTORY_H
#define DOCUMENTS_INVENTORY_H

#include "client/documents/documents.h"
#include "client/read/cluster.h"
#include "formats/event/erasure_index.h"

struct inventory_entry {
    struct document_id id;
    bool erased, withheld; /* withheld: the event has a notice in its place */
    /* The first event that names the document and is not erased, or else the first of all. */
    uint64_t index;
    struct tally_hash event;
    enum event_type type;
    const char *subject, *role;
    struct tally_hash files_root; /* of its first artifact, or zeros */
    uint64_t claimed_time_ms;
};

struct inventory {
    /* Optional, set by the caller: only the documents with these hashes are indexed. */
    const struct tally_hash *only;
    size_t only_count;
    bool current; /* likewise: the log had every record that the ledger has committed */

    /* After inventory_finish(): one entry for each document, sorted by hash. */
    struct inventory_entry *entries;
    uint32_t count;

    struct arena *arena, *scratch;
    struct erasure_index erasures;
};

/* Writes and returns the kind of the commitment to the notice about a withheld document. */
enum { INVENTORY_KIND_SIZE = 32 };
const char *inventory_notice_kind(const struct document_id *id, char to[INVENTORY_KIND_SIZE]);
/* Adds an allowed event to an inventory, which starts zeroed. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err inventory_add(struct inventory *inventory, uint64_t index,
                                             const struct event *event);
void inventory_finish(struct inventory *inventory);
/* Adds a node's records before `to` (0: all), and finishes. Errors: as history_read(). */
TALLY_NODISCARD enum tally_err inventory_read(struct inventory *inventory,
                                              struct cluster cluster, uint64_t to,
                                              struct tally_diag *diag);
/* Returns the entry of a document, or NULL if no allowed event names it. */
const struct inventory_entry *inventory_find(const struct inventory *inventory,
                                             const struct document_id *id);
void inventory_close(struct inventory *inventory);

#endif
