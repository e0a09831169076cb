/* report_documents - Adds names and documents to the rows of a report.
 *
 * The rows are completed only when they are printed, because a later record may rename a
 * principal or erase a document. Without a document store, a row stays as it is. One thread. */
#ifndef REPORT_REPORT_DOCUMENTS_H
#define REPORT_REPORT_DOCUMENTS_H

#include "client/documents/documents_client.h"
#include "client/read/names.h"

struct json_t;
struct replay_item;

/* Zero it, and set `wanted` and `folder` before the first record. */
struct report_documents {
    bool wanted;
    const char *folder;              /* the value of --documents, or NULL */
    struct documents_client *client; /* NULL: the store must be a folder */
    bool tried, exists;              /* the store was opened; its folder exists */
    struct documents store;
    struct name_directory names;
    struct erasure_index erasures;
    struct arena *scratch;
};

/* Take note of a record. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_documents_learn(struct report_documents *documents,
                                                      const struct replay_item *item);
/* List the documents of an allowed event in its row, for report_documents_complete(). */
void report_documents_list(const struct report_documents *documents,
                           const struct replay_item *item, struct json_t *row);
/* Turn the row's `documents` into views (document_view.h), and add `names` (principal/<id> ->
 * name) if a principal in the row has one. */
void report_documents_complete(const struct report_documents *documents, struct json_t *row);
void report_documents_close(struct report_documents *documents);

/* The types from which report_documents_learn() learns. They end with 0. */
extern const enum event_type report_documents_types[];

#endif
