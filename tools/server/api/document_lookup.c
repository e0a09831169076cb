#include "server/api/document_lookup.h"

#include "server/api/erased.h"
#include "server/api/guard.h"

enum tally_err lookup_no_store(struct call *call)
{
    return call_fail(call, TALLY_E_NOT_FOUND,
                     "the server has no document store; start it with --documents=DIR");
}

enum tally_err lookup_require_store(struct call *call)
{
    if (call->api->documents == NULL) return lookup_no_store(call);
    if (documents_respond(call->api->documents, &call->diag) != TALLY_OK) return TALLY_E_IO;
    if (call->api->documents->bucket != NULL || disk_exists(call->api->documents->path))
        return TALLY_OK;
    return call_fail(call, TALLY_E_IO, "the folder of the document store, '%s', is gone",
                     call->api->documents->path);
}

enum tally_err lookup_store_error(struct call *call, enum tally_err err)
{
    if (err == TALLY_E_IO && call->api->documents->bucket != NULL) call->error_status = 503;
    return err;
}

bool lookup_stored(struct call *call, struct document_id *id, enum tally_err *ret_err)
{
    enum tally_err err = TALLY_E_NOT_FOUND;

    for (int salted = 1; salted >= 0 && err == TALLY_E_NOT_FOUND; salted--) {
        id->salted = salted;
        err = documents_probe(call->api->documents, id, &call->diag);
    }
    if (err != TALLY_E_NOT_FOUND) *ret_err = lookup_store_error(call, err);
    return err == TALLY_OK;
}

enum tally_err lookup_locate(struct call *call, struct document_id *id,
                             enum lookup_finding *ret_finding)
{
    enum tally_err err = TALLY_OK;
    bool erased = true;

    *ret_finding = LOOKUP_MISSING;
    if (!lookup_stored(call, id, &err)) return err;
    if (id->salted && call->caller.access < ACCESS_FULL)
        return call_refuse(call, 403, "a salted document needs the access level full");
    err = erased_find(call, id, &erased);
    *ret_finding = erased ? LOOKUP_ERASED : LOOKUP_PRESENT;
    return err;
}

enum tally_err lookup_read(struct call *call, const struct document_id *id,
                           struct document *ret_document, enum lookup_finding *ret_finding)
{
    enum tally_err err = documents_get(call_documents(call), id, ret_document, &call->diag);

    *ret_finding = documents_out_of_scope(call_documents(call), err) ? LOOKUP_OUT_OF_SCOPE
                                                                     : LOOKUP_PRESENT;
    /* Every caller may learn whether the store is complete. */
    if (*ret_finding == LOOKUP_OUT_OF_SCOPE)
        err = documents_verify(call->api->documents, id, &call->diag);
    if (err != TALLY_E_CORRUPT && err != TALLY_E_NOT_FOUND)
        return lookup_store_error(call, err);
    *ret_finding = err == TALLY_E_CORRUPT ? LOOKUP_DAMAGED : LOOKUP_MISSING;
    return TALLY_OK;
}
