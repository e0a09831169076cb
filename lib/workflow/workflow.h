/* workflow - events that each follow from a few options, from one table.
 *
 * What it is    A row says which event its command makes and what of it is found by asking the
 * ledger. Everything else is an option for each field of the type's payload, with the name, the
 * help, the words and the checks that event/event_fields.h has for it. The parser of `tally`,
 * its help and manual page, docs/governance.md and tally_workflow_make() read the same rows.
 * What is found is a convenience: the ledger decides.
 * Again         With an event of an earlier try what was found then is taken, so that the same
 * options end with the same event.
 * Read first    workflow_rows.c and workflow_rows_using.c, then workflow_make(). One thread. */
#ifndef WORKFLOW_WORKFLOW_H
#define WORKFLOW_WORKFLOW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/event.h>
#include <tally/manifest.h>

#include "base/arena.h"
#include "event/event.h"
#include "event/event_fields.h"
#include "event/event_types.h"
#include "workflow/cluster.h"
#include "workflow/talk.h"

struct json_t;
struct tally_approvals_result;
struct workflow_run;

enum { WORKFLOW_OPTION_SIZE = 48, WORKFLOW_WORDS_SIZE = 512 };

struct workflow_option {
    char name[WORKFLOW_OPTION_SIZE];
    bool required, flag;
    uint64_t min, max;               /* of a number; max 0: it is a text */
    const char *argument;            /* what the value is, in help: "FILE" */
    const char *text;                /* one line, without a full stop */
    const struct event_field *field; /* that it is for, and which says the two; or NULL */
};

/* Lists of names are words between single spaces. */
struct workflow {
    const char *name;     /* of the command: "dataset quarantine" */
    const char *alias_of; /* the documented name, if `name` is only an alias; or NULL */
    enum event_type type;
    const char *found;  /* payload fields that the command finds; they have no option */
    const char *filled; /* those that it finds when their option is not given */
    /* The field that names the event which this one answers, and the type of that event: the
     * newest of the subject that no event of this type has answered is found. */
    const char *answers_field;
    enum event_type answers;
    const struct workflow_option *more; /* options that are no fields; ends without a name */
    /* Sets fields from the options in `more`, in every try; or NULL. */
    enum tally_err (*take)(struct workflow_run *run);
    /* Finds what is named above, unless an earlier try did; NULL: nothing is left to find. */
    enum tally_err (*find)(struct workflow_run *run);
    const char
        *next; /* what comes next, with {subject} and values of options {name}; or NULL */
    const char *summary; /* one line, without a full stop */
    const char *text;    /* what else is to be known; "" if nothing is */
    const char *example; /* own options and arguments of an example */
};

/* The policy of a file, encoded into the arena. If `file` is NULL, it is the edition of the
 * installed policy `name` for this feature level. `context` is that of the talk. Errors are
 * said. */
typedef enum tally_err workflow_policy(void *context, const char *file, const char *name,
                                       uint32_t level, struct arena *arena,
                                       struct bytes *ret_policy);

/* One event in the making. */
struct workflow_run {
    const struct talk *talk;
    const struct workflow *row;
    struct cluster cluster;
    struct arena *arena;
    const struct tally_signer *signer; /* who acts; `sign` is not used */
    const struct event *before;        /* of an earlier try, or NULL */
    workflow_policy *policy;           /* NULL: only compiled ones are known */

    char subject[LIMIT_SUBJECT_SIZE + 1]; /* of workflow_begin() */

    struct json_t *event;           /* what workflow_make() made */
    struct json_t *payload;         /* of it */
    struct tally_manifest manifest; /* of the directory that it registers, if there is one */
    char next[1024];                /* what comes next; "": as the row says */
    char unchanged[128];            /* why there is nothing to record; "": there is */

    uint64_t now_ms;                    /* the time that the event claims */
    const struct event_message *fields; /* of the payload */
    struct json_t *earlier;             /* `before`, when it is of this type and subject */
    const struct tally_approvals_result *approvals; /* that find asked for, or NULL */
    const struct tally_serving_result *serving;     /* the same */
};

/* Take talk and row, and find the subject. Errors, said: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err workflow_begin(struct workflow_run *run);
/* Take all that is given, and make the event; nothing is signed or sent. Errors are said:
 * TALLY_E_INVALID, TALLY_E_NOT_FOUND, of files and of the client, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err workflow_make(struct workflow_run *run);
void workflow_end(struct workflow_run *run); /* also after an error, and of zeros */

/* ---- rows ---------------------------------------------------------------------------- */

/* The last of each table has no name. */
extern const struct workflow workflow_rows_making[], workflow_rows_using[];
extern const struct workflow workflow_register; /* which reads a folder: register.c */
/* The n-th of the tables; NULL behind the last one. */
const struct workflow *workflow_row(size_t n);
size_t workflow_rows_count(void);

/* The n-th option of a row: its subject, those that are no fields, the fields. False behind the
 * last one. */
bool workflow_option_at(const struct workflow *row, size_t n,
                        struct workflow_option *ret_option);
/* The option that is for a field: "report" for report_digest. Returns `to`. */
const char *workflow_option(const char *field, char to[WORKFLOW_OPTION_SIZE]);
/* "low, medium, high", the words for a field of FORM_ENUM. Returns `to`. */
const char *workflow_words(const struct event_message *message, const struct event_field *field,
                           char to[WORKFLOW_WORDS_SIZE]);
/* Is it the field `mode`, whose only value is offered as the flag --add? */
bool workflow_is_add(const struct event_field *field);
bool workflow_word_in(const char *words, const char *word); /* `words` may be NULL */
bool workflow_ends(const char *text, const char *ending);

/* ---- values -------------------------------------------------------------------------- */

/* The subject that is meant: "credit-scorer/7" is model/credit-scorer/version/7 where a version
 * is asked for. TALLY_E_INVALID, said: it is none of this kind. */
TALLY_NODISCARD enum tally_err workflow_subject(const struct talk *talk, const char *option,
                                                enum event_subject_kind kind, const char *text,
                                                char ret_subject[LIMIT_SUBJECT_SIZE + 1]);
/* Return the last segment of `text` if it is a subject of this kind ("production" for
 * environment/production), and otherwise `text` itself, which may be NULL. */
const char *workflow_bare_name(enum event_subject_kind kind, const char *text);
/* Return the bare name that --environment gives, or NULL if the option is absent. */
const char *workflow_environment(const struct talk *talk);
/* The value of a field from the text of its option. Errors are said: TALLY_E_INVALID, of files,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err workflow_value(struct workflow_run *run,
                                              const struct event_field *field,
                                              const char *option, const char *text,
                                              struct json_t **ret_value);

/* ---- for find ------------------------------------------------------------------------ */

bool workflow_has(const struct workflow_run *run, const char *field);
/* Set a field of the payload; `value` is given away. Errors: TALLY_E_NO_MEMORY, said. */
TALLY_NODISCARD enum tally_err workflow_set(struct workflow_run *run, const char *field,
                                            struct json_t *value);
TALLY_NODISCARD enum tally_err workflow_set_hash(struct workflow_run *run, const char *field,
                                                 const uint8_t hash[32]);

#endif
