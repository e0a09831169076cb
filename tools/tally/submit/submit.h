/* submit - Signs and submits an event, and stores its verified receipt. The commands that
 * append events share it.
 *
 * The signed event is written to OUT.pending before it is first sent, and the receipt is
 * written to OUT before OUT.pending is removed. Submission is therefore idempotent: after any
 * interruption, the same command produces one record and one receipt.
 *
 * Before the first signature, a node evaluates the event in a dry run. An event that would fail
 * only a precondition (governance/rule_table/rules.h) is neither signed nor sent; any other
 * denial is recorded. The effects that the dry run reports are printed after the summary
 * (summary.h). A stop (event_is_stop()) is sent even if its dry run, its documents or
 * OUT.pending fail, and it uses OUT.pending only as leftover.h allows.
 *
 * Errors are reported through output_fail. It is not thread-safe. */
#ifndef SUBMIT_SUBMIT_H
#define SUBMIT_SUBMIT_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>

#include "auditor/log/cluster.h"
#include "auditor/status/denial.h"
#include "base/arena.h"
#include "base/bytes.h"
#include "base/os/disk.h"
#include "client/documents/document.h"
#include "client/workflow/forms/companions.h"
#include "crypto/keys/keyfile.h"
#include "crypto/pubkey.h"
#include "formats/event/event.h"
#include "output/output.h"
#include "pending/pending.h"

struct documents_client;
struct json_t;
struct workflow_run;

/* How to submit an event. The strings are borrowed, and are NULL if they are absent. */
struct submit_options {
    struct cluster_options cluster;
    const char *key_file;     /* the actor's secret key */
    const char *with;         /* further signers, as "FILE[:MEANING],..." */
    bool as_root;             /* the signers are root keys, and the event has no actor */
    const char *trust_file;   /* against which the receipt is verified */
    const char *ack;          /* "proof", which is the default, or "committed" */
    const char *documents;    /* the location of the document store */
    const char *receipt_file; /* OUT */
    bool names_out;           /* the user chose OUT */
    bool restarts;            /* the command starts again if submit->passed_over is set */
    bool ignores_pending;     /* it has done so with the same OUT */
    bool once;                /* the command has --once (client/workflow/once.h) */
    bool record_denial;       /* also if only a precondition fails */
    bool lacks_record_denial; /* the command has no such option to suggest */
    bool dry_run;             /* only print the dry run, and write nothing */
    /* The event is one step of a command that reports the result itself, so only errors
     * and notes are printed. The command reads `index`, `effects` and `unwitnessed`. */
    bool is_step;
    bool no_wait;               /* for a membership change to take effect (members.h) */
    uint32_t change_timeout_ms; /* the limit of that wait */
    const struct command_context *workflow; /* names the document store, for an erasure */
};

/* One signer from --with. */
struct signer {
    const char *meaning; /* NULL: the default meaning (formats/event/draft.h) */
    bool signs_now;      /* the secret key is available */
    struct pubkey_wrapped public_key;
    struct user_key key; /* secret; the caller of signers_load() must wipe it */
};

struct submit {
    struct output *output;
    struct submit_options options;
    struct arena *arena;
    struct tally_client *client;
    bool has_key, has_trust, has_pending;
    bool borrows_keys;           /* `key` and `signers` are from signers_lend() */
    bool resumed;                /* OUT.pending existed before this command */
    bool has_own_id;             /* the user supplied the event's id */
    enum tally_err unreadable;   /* the error of reading OUT.pending, if a stop may go on */
    struct user_key key;         /* secret; wiped by submit_close() */
    struct tally_signer actor;   /* a copy of its signer, for building events */
    struct bytes trust;          /* contents of the trust file */
    struct tally_hash ledger_id; /* from the trust file, or else fetched from a node */
    bool has_ledger_id;
    enum tally_ack ack;
    const char *out;      /* NULL with --ack=committed */
    bool quiet;           /* set after submit_open() by a command that prints its own details */
    const char *next;     /* next step to print if the event is allowed; may be NULL or "" */
    struct json_t *extra; /* extra fields for --json, or NULL; owned by the command */
    bool may_race;        /* set by a command that can build a stop again for a new head */
    bool passed_over;     /* it must start again for a new head, or without OUT.pending */
    bool may_yield;       /* set by a command with --once that can start again */
    bool yielded;         /* it must do so, because another attempt took the id or OUT */
    bool unasked;         /* the dry run failed */
    bool unheard;         /* the dry run timed out, so the event is not sent */
    struct tally_diag why; /* the dry run's error, and before it that of `unreadable` */
    const char *causes;    /* the facts behind the dry run's denial, in the arena; or NULL */
    struct denial_why causes_parts; /* their parts, in the arena */
    struct json_t *notes;    /* the remarks of the dry run, for --json; NULL: it had none */
    struct json_t *warnings; /* of submit_warn(), for --json; owned */
    bool expects_repeat;     /* the dry run found the event's record */
    bool expects_denial;    /* the dry run denied the event, and the denial is to be recorded */
    struct json_t *effects; /* of the dry run, from effects_json(); owned */
    bool effects_told;      /* they are printed, or the command prints them otherwise */
    struct workflow_run *run; /* whose staged documents are to be stored, or NULL */
    struct bytes files;       /* contents of OUT.files (file_list.h); empty: write no file */
    uint64_t index;           /* of the record, after submit_send() succeeds */
    bool unwitnessed;         /* the receipt in `out` lacks the outside cosignatures */
    uint32_t deleted;         /* the documents that an erasure deleted from the store */
    struct signer *signers;   /* of --with, in the arena, until they have signed */
    uint32_t signers_count;
    struct companions companions; /* see companion_stops.h; in the arena */
    /* Prints the command's own lines for submit_print_details(); or NULL. */
    void (*print_details)(struct output *output, const void *details);
    const void *details; /* borrowed until submit_send() returns */
    /* For an event that lacks signatures (absent_signers.h): */
    struct document comment;  /* a copy in the arena; without `data` if there is none */
    bool on_server;           /* the server keeps it */
    const char *sign_command; /* for the missing signers, in the arena; or NULL */
    char pending_path[DISK_PATH_MAX];
    struct pending pending; /* the event loaded from OUT.pending, or to be sent */
};

/* Reads the files that the options name, and OUT.pending if it exists. Opens the client, but
 * sends nothing. */
TALLY_NODISCARD enum tally_err submit_open(struct output *output,
                                           const struct submit_options *options,
                                           struct submit *ret_submit);
void submit_close(struct submit *submit); /* also after submit_open() failed */

/* Sets submit->ledger_id, from the trust file or else from the cluster. */
TALLY_NODISCARD enum tally_err submit_ledger(struct submit *submit);

/* Asks a node how it would decide a draft that lists its signers, and neither signs nor prints
 * anything. `ret_event` is the event that it asked about, in the arena. Errors, which are not
 * reported: those of draft_encode() and cluster_foresee(). */
TALLY_NODISCARD enum tally_err submit_foresee(struct submit *submit, const struct json_t *draft,
                                              bool with_effects, struct event *ret_event,
                                              const struct tally_ask_result **ret_result,
                                              struct tally_diag *diag);
/* Makes the event go without a receipt, as with --ack=committed, unless it resumes OUT.pending.
 * Call it before submit_draft(), and only if no signer is absent. */
void submit_waive_receipt(struct submit *submit);

/* Completes and signs a draft, or resumes it from OUT.pending. Fails if that file holds a
 * different event. TALLY_E_DENIED: a precondition would fail, and nothing was recorded. With
 * options.dry_run, it prints the dry run, and returns as preview_status() does. */
TALLY_NODISCARD enum tally_err submit_draft(struct submit *submit, struct json_t *draft);
/* Like submit_draft(), for a pending event that others may already have signed. */
TALLY_NODISCARD enum tally_err submit_file(struct submit *submit, struct bytes file);
/* Sends the event and writes the receipt. If signatures are missing, it still gets the receipt
 * of an event that another signer has submitted; otherwise it leaves the event on the server.
 * TALLY_E_DENIED: the event was recorded as denied. */
TALLY_NODISCARD enum tally_err submit_send(struct submit *submit);

/* After a failure with `err`, returns the path of OUT.pending if the dry run has allowed the
 * event and it only lacks signatures; otherwise NULL. */
const char *submit_file_to_sign(const struct submit *submit, enum tally_err err);

/* Prints the command's own lines and the event's effects, unless they are already printed. */
void submit_print_details(struct submit *submit);

/* Report the missing signatures, as one line each or as a JSON list of {key_id, meaning}. */
void submit_print_missing(struct output *output, const struct pending *pending);
struct json_t *submit_json_missing(const struct pending *pending);

/* ---- further signers --------------------------------------------------------------------- */

/* Handles an event's additional signers, which the --with option names. Load them before
 * submit_draft() or submit_file(), which sign with the secret keys and then wipe them. After an
 * error, or if the event can have companions, submit_close() wipes those that remain. */

/* Reports the error of a key, and returns it. A refusal by a signer for jobs has the code of
 * one by a node, whose general text would mislead. */
enum tally_err signers_fail(struct output *output, enum tally_err err,
                            const struct tally_diag *diag);
/* Loads the key of --key like signer_client_load(). If the file cannot be read, `diag`, which
 * must not be NULL, also says where its path came from. */
TALLY_NODISCARD enum tally_err signers_load_own(const char *path, struct user_key *ret_key,
                                                struct tally_diag *diag);
/* Opens one FILE or FILE:MEANING of `option` into a zeroed struct, and may shorten `text`. A
 * public key lists a signer; a secret key also signs. Unless `client` is NULL or such a file
 * exists, <id> or principal/<id> stands for that principal's only public key. Errors: those of
 * loading key files and of the client, and TALLY_E_SIGNERS. */
TALLY_NODISCARD enum tally_err signers_load(struct output *output, struct tally_client *client,
                                            const char *option, char *text,
                                            struct signer *signer);

/* Loads the keys of --with and lists all signers in the event. The actor signs with the meaning
 * of the event type; the others sign with `approve` unless --with gives another meaning. With
 * --as-root the event has no actor, and everyone signs with the meaning of the type. Errors:
 * those of loading key files, TALLY_E_INVALID, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err signers_open(struct submit *submit, enum event_type type,
                                            struct json_t *event);
/* Like signers_open(), for an event that already lists its signers. --with may then name only
 * their secret keys. */
TALLY_NODISCARD enum tally_err signers_open_listed(struct submit *submit);

/* Keys that a command has loaded once for several events, and which it wipes itself. */
struct lent_signers {
    const struct user_key *key; /* the actor's */
    const char *key_file;       /* its path, for messages */
    struct signer *with;        /* the further signers; borrowed until submit_close() */
    uint32_t with_count;        /* less than LIMIT_EVENT_SIGNERS */
};
/* Like signers_open(), for a submit whose options name no keys. A later call replaces the
 * signers. Errors, which are not reported: those of draft_signers(). */
TALLY_NODISCARD enum tally_err signers_lend(struct submit *submit, struct lent_signers lent,
                                            enum event_type type, struct json_t *event);

/* Calls signers_open() and submit_draft(). It releases `event`. Errors: those of
 * these steps, and TALLY_E_NO_MEMORY if `event` is NULL. */
TALLY_NODISCARD enum tally_err signers_draft(struct submit *submit, enum event_type type,
                                             struct json_t *event);
/* Calls signers_draft(), then sends the event. */
TALLY_NODISCARD enum tally_err signers_append(struct submit *submit, enum event_type type,
                                              struct json_t *event);

#endif
