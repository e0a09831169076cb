/* stopped_list - Reads all pages of the server's list of stopped versions, GET /v1/stops. */
#ifndef WORKFLOW_STOPPED_LIST_H
#define WORKFLOW_STOPPED_LIST_H

#include "client/documents/documents_client.h"

/* Works like tally_stopped_list() of tally/documents.h. `location` and `ledger_id` are as for
 * documents_ask_server(). One thread for each client. */
TALLY_NODISCARD enum tally_err stopped_list_read(struct documents_client *client,
                                                 const char *location,
                                                 const struct tally_hash *ledger_id,
                                                 const char *model, char **ret_json,
                                                 struct tally_diag *diag);

#endif
