/* document_lookup - Reads a document for a caller, within its scope and the ledger's erasures.
 *
 * Errors are the store's and those of erased.h and guard.h. After
 * an error, a finding means nothing. The thread of the call. */
#ifndef API_DOCUMENT_LOOKUP_H
#define API_DOCUMENT_LOOKUP_H

#include "client/documents/documents.h"
#include "server/api/call.h"

/* What the server may say about a document. Only a batch omits or postpones one. */
enum lookup_finding {
    LOOKUP_PRESENT,
    LOOKUP_MISSING,
    LOOKUP_ERASED,
    LOOKUP_DAMAGED,
    LOOKUP_OUT_OF_SCOPE,
    LOOKUP_OMITTED,
    LOOKUP_POSTPONED,
};

/* Fails the call with TALLY_E_NOT_FOUND, because the server has no store. */
enum tally_err lookup_no_store(struct call *call);
/* Call this before the functions below. A store whose folder has vanished, such as a share that
 * is not mounted, is not empty, and gives TALLY_E_IO. */
TALLY_NODISCARD enum tally_err lookup_require_store(struct call *call);
/* Returns `err`. A bucket's failure gets the status 503, after which a client asks for no other
 * document. */
enum tally_err lookup_store_error(struct call *call, enum tally_err err);
/* Finds the form in which the store has the document with id->hash. A plain document can have
 * the hash of a commitment, and must not hide the salted one. A failing store sets *ret_err. */
bool lookup_stored(struct call *call, struct document_id *id, enum tally_err *ret_err);
/* The first step of every read, which completes `id`. The ledger must confirm that the
 * document is not erased. */
TALLY_NODISCARD enum tally_err lookup_locate(struct call *call, struct document_id *id,
                                             enum lookup_finding *ret_finding);
/* The second step; free the document with document_free(). For LOOKUP_DAMAGED and
 * LOOKUP_OUT_OF_SCOPE, the call's diag has the cause. */
TALLY_NODISCARD enum tally_err lookup_read(struct call *call, const struct document_id *id,
                                           struct document *ret_document,
                                           enum lookup_finding *ret_finding);

#endif
