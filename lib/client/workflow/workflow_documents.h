/* workflow_documents - Stages the documents of an event that is being built, and stores them.
 *
 * Building an event only stages its documents in memory, so a draft or a refused event leaves
 * nothing in the store. The caller stores them just before the event is signed. One thread. */
#ifndef WORKFLOW_WORKFLOW_DOCUMENTS_H
#define WORKFLOW_WORKFLOW_DOCUMENTS_H

#include "client/documents/documents_client.h"
#include "client/workflow/workflow.h"

/* What is lost without the document: only a copy, the only copy, or a part of a review. */
enum staged_need { NEED_COPY, NEED_ONLY_COPY, NEED_OPTIONAL };

struct workflow_staged {
    struct workflow_staged *next;
    struct document document; /* `data` is NULL if it is too large to be stored */
    const char *name;         /* the path of the file, or the kind of the commitment */
    enum staged_need need;
};

/* Opens the store of the option "documents", or else the one that documents_choose() finds.
 * Errors, not reported: those of that function and of the client. */
TALLY_NODISCARD enum tally_err workflow_store(struct workflow_run *run,
                                              struct documents *ret_store,
                                              struct tally_diag *diag);

/* Opens the ledger's default store, whatever is configured. Errors: likewise. */
TALLY_NODISCARD enum tally_err workflow_default_store(struct workflow_run *run,
                                                      struct documents *ret_store,
                                                      struct tally_diag *diag);
/* Reports the error, if any, that kept the store's server from being read. An event must not be
 * built as if the documents that it could not read were missing. */
TALLY_NODISCARD enum tally_err workflow_store_failure(const struct workflow_run *run);

/* Reads a file or a pipe, and stages it under its SHA-256. A second call for the same path,
 * such as that for a DOCUMENT field, returns the same hash. Errors, reported: those of
 * document_load(). */
TALLY_NODISCARD enum tally_err workflow_stage_file(struct workflow_run *run, const char *path,
                                                   struct tally_hash *ret_hash);
/* Stages a document that the caller has read, and takes ownership of it. `name` is for
 * messages. Errors, reported: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err workflow_stage(struct workflow_run *run, const char *name,
                                              struct document *document);
/* Stages the files of --commit with the salts in FILE.salt, and adds their commitments to the
 * event. Errors, reported: those of document_load_salted(). */
TALLY_NODISCARD enum tally_err workflow_commit_files(struct workflow_run *run);
/* A retry must be identical, and a pending event of an earlier release has fewer documents. */
bool workflow_may_commit(const struct workflow_run *run, const char *kind);
/* Stages `content` with a new salt, and adds a commitment of this kind to the event. A retry
 * reuses the earlier commitment. The user has no copy, so failing to store it is an error even
 * in the default store. Errors, reported: TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err workflow_commit(struct workflow_run *run, const char *kind,
                                               struct bytes content);
/* The same for the document of a field, such as "report_digest". The salt is a line that
 * follows the text, so that nobody can confirm a guess of it. */
TALLY_NODISCARD enum tally_err workflow_stage_text(struct workflow_run *run, const char *field,
                                                   struct bytes content);
/* Returns the content of any document, without such a line. */
struct bytes workflow_text_of(const struct document *document);
/* Like workflow_commit(), for a document made from the files of run->manifest. Its salt is
 * derived from their `list`, run->subject and run->now_ms (docs/spec/formats.md, "Derived
 * salts"). With `optional`, the private store keeps it if the shared one cannot take it. */
TALLY_NODISCARD enum tally_err workflow_commit_derived(struct workflow_run *run,
                                                       const char *kind, struct bytes content,
                                                       struct bytes list, bool optional);

/* Call it for a document that is in `used`. Once for each command, it warns and returns true
 * if approvers read another store that lacks it. With a NULL `id`, it does not ask there. */
bool workflow_warn_of_store(const struct command_context *context, const struct documents *used,
                            const struct tally_hash *ledger_id, const struct document_id *id);
/* Without LEAK_OPTION, replaces each staged document that has a credential with a notice.
 * Errors, reported: TALLY_E_INVALID (it is the only copy, or the run has no event yet). */
TALLY_NODISCARD enum tally_err workflow_screen_staged(struct workflow_run *run);

/* Stores the staged documents. A file that is too large, and a default store that cannot be
 * written, cause only a note. Errors, reported: TALLY_E_INVALID, and those of documents_put().
 * With `stop` (event_is_stop()), it does not fail: it keeps what the store does not take in the
 * private store, for `tally documents upload`, and says so. A remote run gets the error. */
TALLY_NODISCARD enum tally_err workflow_store_staged(struct workflow_run *run, bool stop);
void workflow_drop_staged(struct workflow_run *run);

#endif
