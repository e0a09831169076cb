/* workflow - Builds an event from a command's options, driven by a table of commands.
 *
 * Each row of the table names the event type that its command records, and the payload fields
 * that the command looks up in the ledger. Every other field becomes an option, with the name,
 * help, allowed values and checks from formats/event/event_fields.h. The parser of `tally`, its
 * help and manual page, the table of commands in the docs and tally_workflow_make() all read
 * the same rows. The lookups are only a convenience: the ledger validates every event.
 *
 * A retry passes the event of the earlier attempt. Its looked-up fields are reused, so the same
 * options produce the same event. A stop (stop_is_rebuilt()) keeps only that attempt's time and
 * salts, and looks up what there is to stop now.
 *
 * Read the table in rows.c first, then workflow_make(). One thread. */
#ifndef WORKFLOW_WORKFLOW_H
#define WORKFLOW_WORKFLOW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/event.h>
#include <tally/manifest.h>

#include "base/arena.h"
#include "client/command_context.h"
#include "client/read/cluster.h"
#include "formats/event/event.h"
#include "formats/event/event_fields.h"
#include "formats/event/event_types.h"

struct data_files;
struct history_event;
struct json_t;
struct tally_approvals_result;
struct workflow_run;
struct workflow_staged;

enum { WORKFLOW_OPTION_SIZE = 48, WORKFLOW_WORDS_SIZE = 512 };

struct workflow_option {
    char name[WORKFLOW_OPTION_SIZE];
    bool required, flag;
    uint64_t min, max;               /* the range of a number; max is 0 for text */
    const char *argument;            /* the placeholder in help: "FILE" */
    const char *text;                /* one line, without a full stop */
    const struct event_field *field; /* its field, which supplies both texts; or NULL */
};

/* One command. Lists of field names are separated by single spaces. */
struct workflow {
    const char *name; /* of the command: "dataset quarantine" */
    enum event_type type;
    const char *found;  /* fields that are always looked up; they have no option */
    const char *filled; /* fields that are looked up if their option is absent */
    /* The field that refers to the earlier event which this one resolves, and that event's
     * type. Without the option, the command looks up the subject's only unresolved event of
     * that type. */
    const char *answers_field;
    enum event_type answers;
    const struct workflow_option *more; /* other options; the last has no name */
    /* Sets fields from the options in `more`, on every attempt; or NULL. */
    enum tally_err (*take)(struct workflow_run *run);
    /* Looks up the fields named above, unless a retry reuses them; or NULL. */
    enum tally_err (*find)(struct workflow_run *run);
    const char *summary; /* one line, without a full stop */
    const char *text;    /* further help, or NULL */
    const char *example; /* the options and arguments of an example */
};

/* Encode the policy in `file` into the arena. If `file` is NULL, encode the variant of the
 * built-in policy `name` for this feature level. `context` is the command's context. The
 * callback reports its errors. */
typedef enum tally_err workflow_policy(void *context, const char *file, const char *name,
                                       uint32_t level, struct arena *arena,
                                       struct bytes *ret_policy);

/* Fill run->payload from the YAML file of a recipe. The callback reports its errors. */
typedef enum tally_err workflow_recipe(struct workflow_run *run, const char *file);

/* The state of building one event. */
struct workflow_run {
    const struct command_context *context;
    const struct workflow *row;
    struct cluster cluster;
    struct arena *arena;
    const struct tally_signer *signer;  /* the actor; `sign` is not used */
    const struct event *before;         /* the event of an earlier attempt, or NULL */
    workflow_policy *policy;            /* NULL: only compiled policies are accepted */
    workflow_recipe *recipe;            /* NULL: only recipes in JSON are accepted */
    const struct tally_hash *ledger_id; /* NULL: a node is asked if it is needed */
    bool explains_denial;               /* the caller does, so no note predicts one */
    bool releases_several;              /* the caller accepts a list for --quarantine */

    char subject[LIMIT_SUBJECT_SIZE + 1]; /* set by workflow_begin() */

    struct json_t *event;                 /* the result of workflow_make() */
    struct json_t *payload;               /* the event's payload */
    struct tally_manifest manifest;       /* of the registered directory, if any */
    const struct data_files *test_folder; /* the data files of --tests=DIR, or NULL */
    bool tests_are_files;                 /* the test digest can be a file's or a folder's */
    struct workflow_staged *staged;       /* the event's documents (workflow_documents.h) */
    char next[1024];                      /* the suggested next step; "": the usual one */
    char unchanged[128];                  /* why nothing needs recording, or "" */
    const struct history_event *repeated; /* the same event that --once found, or NULL */
    const char *stop;       /* why the ledger would deny a repeated promotion, or NULL */
    struct json_t *sources; /* that a local command would declare; or NULL */
    bool outdated;          /* see workflow_make() */

    struct tally_diag diag;             /* of a failed call, until it is reported */
    const char *report;                 /* --report, after report_path_take(); or NULL */
    uint64_t now_ms;                    /* the time that the event claims */
    const struct event_message *fields; /* of the payload */
    struct json_t *earlier;             /* `before`, when it is of this type and subject */
    bool completes;                     /* `earlier` is an allowed stop that fits the options */
    const struct tally_approvals_result *approvals; /* a cached query result, or NULL */
    const struct tally_serving_result *serving;     /* a cached query result, or NULL */
    struct remote_copy *copies;                     /* see remote.h */
};

/* Set run->subject from run->context and run->row. This and workflow_make() can replace the
 * row with one of another type (base_quarantine.h). A remote context also needs run->arena.
 * Errors, reported: TALLY_E_INVALID, and those of remote_admit(). */
TALLY_NODISCARD enum tally_err workflow_begin(struct workflow_run *run);
/* Build run->event; nothing is signed or sent. Errors, reported: TALLY_E_INVALID,
 * TALLY_E_NOT_FOUND, TALLY_E_NO_MEMORY, and those of files and of the client. If run->outdated
 * is set, the error is not reported: run->before is of no use, so start again without it. */
TALLY_NODISCARD enum tally_err workflow_make(struct workflow_run *run);
/* Encode a copy of run->event into the arena, with run->signer and the signers after it. A NULL
 * `ledger_id` stands for any ledger. Errors, not reported: those of draft_encode(). */
TALLY_NODISCARD enum tally_err workflow_encode(const struct workflow_run *run,
                                               size_t signers_count,
                                               const struct tally_hash *ledger_id,
                                               struct bytes *ret_event,
                                               struct tally_diag *diag);
void workflow_end(struct workflow_run *run); /* also after an error, or if zeroed */

/* ---- rows -------------------------------------------------------------------------------- */

extern const struct workflow workflow_register; /* which reads a folder: register.c */
/* Return the n-th row of the table in rows.c, or NULL after the last. */
const struct workflow *workflow_row(size_t n);
size_t workflow_rows_count(void);
/* Return the row with this name, which may be workflow_register; or NULL. */
const struct workflow *workflow_named(const char *name);
/* Repeat the checks that the command-line parser of `tally` makes. Errors, reported:
 * TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err workflow_check(const struct command_context *context,
                                              const struct workflow *row);

/* Get the n-th option of a row. The subject comes first, then the options in `more`, the
 * fields, those of notes.h, and LEAK_OPTION. Returns false after the last option. */
bool workflow_option_at(const struct workflow *row, size_t n,
                        struct workflow_option *ret_option);
/* Write the name of a field's option, such as "report" for report_digest. Returns `to`. */
const char *workflow_option(const char *field, char to[WORKFLOW_OPTION_SIZE]);
/* Write the allowed values of a FORM_ENUM field, such as "low, medium, high". Returns `to`. */
const char *workflow_words(const struct event_message *message, const struct event_field *field,
                           char to[WORKFLOW_WORDS_SIZE]);
/* Return whether `text` is "none", which leaves out a field that the command would fill. */
bool workflow_is_none(const struct workflow *row, const struct event_field *field,
                      const char *text);
bool workflow_word_in(const char *words, const char *word); /* `words` may be NULL */

/* Return whether the reads for this command may be in a scope (client/terms.h). An erasure
 * cannot be undone, so each of its reads is linearizable. */
bool workflow_shares_barrier(const struct workflow *row);

/* ---- values ------------------------------------------------------------------------------ */

/* Expand a bare name or a full subject to a subject of this kind. For a version,
 * "credit-scorer/7" becomes model/credit-scorer/version/7. Errors, reported:
 * TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err workflow_subject(const struct command_context *context,
                                                const char *option,
                                                enum event_subject_kind kind, const char *text,
                                                char ret_subject[LIMIT_SUBJECT_SIZE + 1]);
/* Return the last segment of `text` if it is a subject of this kind ("production" for
 * environment/production), and otherwise `text` itself, which may be NULL. */
const char *workflow_bare_name(enum event_subject_kind kind, const char *text);
/* Return the bare name that --environment gives, or NULL if the option is absent. */
const char *workflow_environment(const struct command_context *context);
/* Parse the text of an option into the value of its field. Errors, reported: TALLY_E_INVALID,
 * TALLY_E_NO_MEMORY, and those of files. */
TALLY_NODISCARD enum tally_err workflow_value(struct workflow_run *run,
                                              const struct event_field *field,
                                              const char *option, const char *text,
                                              struct json_t **ret_value);

/* ---- for the callbacks ------------------------------------------------------------------- */

bool workflow_has(const struct workflow_run *run, const char *field);
/* Put a question to the person. Returns false unless the answer is yes, and also if nobody can
 * be asked. */
bool workflow_ask(const struct workflow_run *run, const char *question);
/* Is the payload's field absent, or does it have this hash? */
bool workflow_allows(const struct workflow_run *run, const char *field, const uint8_t hash[32]);

/* Return the list in this member, which is added if it is absent; NULL without memory. */
struct json_t *workflow_list(struct json_t *object, const char *key);
/* These take ownership of `value`. If it is NULL, memory has run out. Errors, reported:
 * TALLY_E_NO_MEMORY.
 *
 * Set a member of any object, or append to any list. */
TALLY_NODISCARD enum tally_err workflow_put(struct workflow_run *run, struct json_t *object,
                                            const char *key, struct json_t *value);
TALLY_NODISCARD enum tally_err workflow_append(const struct command_context *context,
                                               struct json_t *list, struct json_t *value);
/* Set a field of the payload. */
TALLY_NODISCARD enum tally_err workflow_set(struct workflow_run *run, const char *field,
                                            struct json_t *value);
TALLY_NODISCARD enum tally_err workflow_set_hash(struct workflow_run *run, const char *field,
                                                 const uint8_t hash[32]);
/* The same, unless an option has set the field. */
TALLY_NODISCARD enum tally_err workflow_default(struct workflow_run *run, const char *field,
                                                struct json_t *value);

#endif
