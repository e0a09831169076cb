/* remote - Confines a workflow whose options come from another machine, such as a caller of the
 * gateway.
 *
 * Such options must never name a file of this machine. If the command context has a `remote`,
 * workflow_begin() calls remote_admit() before any code of the row runs. That function accepts
 * an option only if remote_form() knows what it holds, so a new kind of option is refused until
 * it is classified here. The only paths that the row then sees are those of verified copies of
 * documents, which are anonymous files in memory. One thread. */
#ifndef WORKFLOW_REMOTE_H
#define WORKFLOW_REMOTE_H

#include "artifact/weights.h"
#include "client/documents/documents.h"
#include "client/workflow/workflow.h"

struct remote_document {
    const char *kind; /* one of CONTENTS_KINDS */
    struct bytes content;
};

/* What a caller has read from the files with description_make(). Its texts may be NULL. */
struct remote_inspection {
    const char *describes;                            /* "version", "base" or "prompts" */
    const char *adapter, *whole, *merged, *quantised; /* as in struct kind_view */
    const char *config_file, *config; /* the path, and the event's `config` as JSON */
    const char *withhold;             /* the option with which the documents were made */
    const struct remote_document *documents;
    size_t documents_count;
    struct tally_hash fingerprint; /* of the whole inspection */
};

/* A caller's description of a folder. */
struct remote_artifact {
    struct tally_manifest manifest; /* only `root` is set if the caller listed no files */
    struct weight_digests weights;  /* `count` is 0 if the caller gave none */
    bool pickle;
    const struct remote_inspection *inspection; /* or NULL */
    bool is_draft; /* the caller compares the event with its own encoding, and signs it */
};

/* What the server may put into an event only if its caller accepts it. */
enum remote_addition {
    REMOTE_ADDS_UNINSPECTED = 1 << 0, /* that alias, and the kind that file names indicate */
    REMOTE_ADDS_LINKS = 1 << 1,       /* test data, and other names of overlapping data */
    REMOTE_ADDS_HEAD = 1 << 2,        /* the expected head of a data set's registration */
};

struct command_remote {
    const struct documents *store;          /* or NULL */
    const struct remote_artifact *artifact; /* replaces the directory; or NULL */
    /* Decides whether a stored document may be used. It returns
     * TALLY_E_NOT_FOUND for a document that must count as absent. May be NULL. */
    enum tally_err (*vet)(void *context, const struct document_id *id);
    void *context;
    /* Only the artifact is elsewhere, so the options may name files; see register/by_root.h. */
    bool local_caller;
    unsigned refused; /* of enum remote_addition */
};

static inline bool remote_may_add(const struct command_context *context,
                                  enum remote_addition addition)
{
    return context->remote == NULL || (context->remote->refused & addition) == 0;
}

/* Returns whether the options come from another machine. */
static inline bool remote_is_confined(const struct command_context *context)
{
    return context->remote != NULL && !context->remote->local_caller;
}

/* What a remote caller may give as the value of an option. */
enum remote_form {
    REMOTE_REFUSED,
    REMOTE_PLAIN,    /* the same as on the command line, where it is never a path */
    REMOTE_DIGEST,   /* hashes in hex */
    REMOTE_KEY,      /* public keys in hex */
    REMOTE_REPORT,   /* a SHA-256; the document is read if the store has it */
    REMOTE_DOCUMENT, /* the SHA-256 of a document that the store must have */
};
enum remote_form remote_form(const struct workflow *row, const struct workflow_option *option);
/* Returns false if the row requires an option that is refused. */
bool remote_offers(const struct workflow *row);

/* Returns whether the row's artifact is the folder of its tests, which is optional. */
bool remote_takes_tests(const struct workflow *row);

/* Checks the options, and replaces run->context with the confined one, which lives in
 * run->arena. Errors, reported: TALLY_E_INVALID, TALLY_E_NO_MEMORY, and those of
 * documents_get(). */
TALLY_NODISCARD enum tally_err remote_admit(struct workflow_run *run);
/* Returns whether the row and the options make a stop, whatever a report says. */
bool remote_asks_for_stop(const struct workflow_run *run);
/* Closes the copies of the documents that the options name. */
void remote_end(struct workflow_run *run);

/* Reads the listed file with this path from the store. `data` stays NULL if the artifact has no
 * such file, or if it was not uploaded. Free the result with document_free(). Errors, reported:
 * TALLY_E_IO. */
TALLY_NODISCARD enum tally_err remote_file(const struct workflow_run *run, const char *path,
                                           struct document *ret_document);

#endif
