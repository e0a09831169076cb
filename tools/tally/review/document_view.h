/* document_view - Describes documents and names as JSON for `tally pending` and the reports,
 * and writes that JSON as text. Every text in a view is inert (base/text/inert.h). One
 * thread. */
#ifndef REVIEW_DOCUMENT_VIEW_H
#define REVIEW_DOCUMENT_VIEW_H

#include <stdio.h>

#include "client/documents/documents.h"
#include "client/read/names.h"
#include "ledger/views/naming.h"

struct json_t;

enum { DOCUMENT_VIEW_TEXT_MAX = 64 * 1024 };

/* Return {role, hash, state, size, text, truncated}, or NULL without memory. `state` is
 * one of documents_state(), or "erased"; an erased document is never read.
 * Only a present one has a `size`. A reason, comment, purpose, rationale or model card also has
 * `text`, unless it is binary; `truncated` marks a text that was cut at DOCUMENT_VIEW_TEXT_MAX
 * bytes. A NULL store is empty. */
struct json_t *document_view(const struct documents *store, const struct event_document *named,
                             bool erased);
/* Print a view below `label`, which includes its padding: at most `lines_max` lines of its
 * text, or else the command that opens it, or why it is not available. The lines of a text
 * begin with "| ", so that they cannot pass for the program's own output. */
void document_view_print(FILE *out, const char *label, const struct json_t *view,
                         size_t lines_max);

/* Read a principal's name from the store, which may be NULL. Returns "present", or else "none",
 * "erased" or "unavailable" (the document is missing or is no valid name). */
const char *document_view_name(struct naming_index *index, const struct documents *store,
                               const char *principal, char ret_name[NAMES_SIZE_MAX + 1]);
/* Return a new object that maps each principal/<id> in a string of `value` to its name, if that
 * is present. The texts of documents are not searched. */
struct json_t *document_view_names(struct naming_index *index, const struct documents *store,
                                   const struct json_t *value);
/* Rewrite those strings for people, so that each principal of `names` (principal/<id> -> name)
 * reads "Ada Example (p7f3)". The value of an option, as in --subject=principal/p7f3, stays. */
void document_view_rename(struct json_t *value, const struct json_t *names);

#endif
