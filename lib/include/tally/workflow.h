/* tally/workflow.h - Builds the events that the commands of `tally` record.
 *
 * Commands such as `tally register`, `tally approve` and `tally deploy start` build an event
 * from their options, from files and from the ledger's state. This header gives programs the
 * same code with the same options, which `tally help COMMAND` lists. Options that select the
 * signers, the nodes or the output files are not accepted here.
 *
 * Pass the resulting event to tally_service_record() or tally_batch_sign(). It includes its id
 * and its time, so signing it again produces the same event, which the ledger records once.
 *
 * The functions are thread-safe, but only one thread may use a client at a time. Callbacks run
 * in the calling thread. */
#ifndef TALLY_WORKFLOW_H
#define TALLY_WORKFLOW_H

#include <stdbool.h>
#include <stddef.h>
#include <tally/client.h>
#include <tally/err.h>
#include <tally/event.h>
#include <tally/manifest.h>

#ifdef __cplusplus
extern "C" {
#endif

/* One command-line option. */
struct tally_option {
    const char *name;  /* The name without dashes, such as "base". */
    const char *value; /* The value; "" for a flag, or NULL to omit the option. */
};

/* A callback that receives the notes that the command would print, such as an ignored file or a
 * suspicious value, and the remarks of a dry run (docs/reference/effects.md). It also receives
 * the full text of an error that is too long for a struct tally_diag. */
typedef void tally_note(void *context, const char *text);

/* A command and its arguments. */
struct tally_workflow {
    /* The command, such as "register", "evaluate" or "deploy start". */
    const char *command;
    /* The directory argument, for commands that have one; otherwise NULL. */
    const char *directory;
    /* The options. */
    const struct tally_option *options;
    size_t options_count;
    /* The signers that will sign the event. The first is the actor. */
    const struct tally_signer *signers;
    size_t signers_count;
    /* Receives notes; may be NULL. */
    tally_note *note;
    /* Receives the progress of hashing the directory; may be NULL. */
    tally_manifest_progress *progress;
    /* The first argument of both callbacks. */
    void *context;
};

/* Builds the event of a command as JSON. The function reads and hashes files and queries the
 * ledger, but records nothing. It puts the event's documents into the store that the option
 * "documents" names, or else into the store that tally/documents.h describes. The option
 * "trust" replaces $TALLY_TRUST, and the first signer authenticates to a server.
 * `client` must have been opened with the option `fresh`. Free the
 * result with tally_event_free().
 *
 * If the option "once" finds that the event is already recorded, the result is not an event but
 * {"recorded": INDEX, "event_hash": HASH}, and there is nothing to send.
 *
 * On failure, `diag` has the message that `tally` would print. The errors are those of
 * tally/client.h, and these:
 *   TALLY_E_INVALID    The command, an option or a value is invalid, the directory is not a
 *                      complete model, or there is nothing to record.
 *   TALLY_E_NOT_FOUND  A file does not exist, or a subject is not registered.
 *   TALLY_E_MALFORMED  A file is malformed.
 *   TALLY_E_IO         A file cannot be read. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_workflow_make(struct tally_client *client, const struct tally_workflow *workflow,
                    char **ret_event, struct tally_diag *diag);

/* Lists the delegations to `principal` ("principal/<id>", or NULL for all) as a JSON array,
 * including those that have ended. Its objects are those of `tally delegation list --json`. The
 * list is an unverified response. Free it with tally_event_free(). The errors are those of
 * tally/client.h. */
TALLY_API TALLY_NODISCARD enum tally_err tally_delegations_list(struct tally_client *client,
                                                                const char *principal,
                                                                char **ret_json,
                                                                struct tally_diag *diag);

/* Explains why no delegation covers an encoded event that failed the rule `responsibility`. The
 * result is a JSON array of sentences, of which the last is the remedy. It is empty below
 * feature level 4, and if no node responds. Free it with tally_event_free(). The errors are
 * TALLY_E_MALFORMED, TALLY_E_TOO_LARGE and TALLY_E_NO_MEMORY. */
TALLY_API TALLY_NODISCARD enum tally_err tally_delegations_explain(struct tally_client *client,
                                                                   const void *event,
                                                                   size_t size, char **ret_json,
                                                                   struct tally_diag *diag);

/* Lists the models, or the versions of `model` ("model/<name>"), as the JSON object of `tally
 * list --json`. `environment` is the name of the only one to list. Both may be NULL. The list
 * is an unverified response. Free it with tally_event_free(). The errors are TALLY_E_INVALID,
 * TALLY_E_NOT_FOUND and those of tally/client.h. */
TALLY_API TALLY_NODISCARD enum tally_err tally_models_list(struct tally_client *client,
                                                           const char *model,
                                                           const char *environment,
                                                           char **ret_json,
                                                           struct tally_diag *diag);

/* Lists a version ("model/<name>/version/<version>") and its conversions, which the option
 * --conversions of `tally request` selects, as a JSON array of subjects. The list is an
 * unverified response. Free it with tally_event_free(). The errors are TALLY_E_INVALID,
 * TALLY_E_NOT_FOUND, TALLY_E_TOO_LARGE and those of tally/client.h. */
TALLY_API TALLY_NODISCARD enum tally_err tally_conversions_list(struct tally_client *client,
                                                                const char *version,
                                                                char **ret_json,
                                                                struct tally_diag *diag);

/* Lists the forms of a model that an encoded stop leaves running, as the JSON object `forms` of
 * docs/reference/effects.md. Other events have an empty list. The search can take some seconds,
 * so call the function after the stop is recorded. If `is_recorded` is false, the list is a
 * forecast for a dry run. A failed search gives an incomplete list, and no error. Free the
 * result with tally_event_free(). The errors are TALLY_E_MALFORMED, TALLY_E_TOO_LARGE and
 * TALLY_E_NO_MEMORY. */
TALLY_API TALLY_NODISCARD enum tally_err tally_forms_running(struct tally_client *client,
                                                             const void *event, size_t size,
                                                             bool is_recorded, char **ret_json,
                                                             struct tally_diag *diag);

/* Records the further stops that belong to an encoded stop: the quarantine of a revocation
 * that lacks a signature, or the retirements of the conversions of a version that is retired
 * for a harmful cause. tally_service_record() does this itself. A program that sends its events
 * in another way calls this function once the stop is recorded or denied, or is left to wait.
 *
 * `signers` are those of the stop that can sign now, with the actor first. With `dry_run`,
 * nothing is signed. The result is the JSON array `companions` of docs/reference/effects.md,
 * which is empty for other events. It is an unverified response, and a companion that fails is
 * one of its items. Free it with tally_event_free(). The errors are TALLY_E_INVALID,
 * TALLY_E_MALFORMED, TALLY_E_TOO_LARGE and TALLY_E_NO_MEMORY. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_companions_record(struct tally_client *client, const void *event, size_t size,
                        const struct tally_signer *signers, size_t signers_count, bool dry_run,
                        char **ret_json, struct tally_diag *diag);

/* Frees a result of the functions above. NULL is accepted. */
TALLY_API void tally_event_free(char *event);

#ifdef __cplusplus
}
#endif
#endif
