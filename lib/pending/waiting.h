/* waiting - The client of the events that a server keeps until they have all their signatures
 * (docs/reference/http-api.md, "Signature requests").
 *
 * The server is not trusted. It can hide an event, but everything in a struct waiting_event
 * comes from the signed bytes or from the nodes. Errors are not reported. One thread. */
#ifndef PENDING_WAITING_H
#define PENDING_WAITING_H

#include <tally/client.h>

#include "client/documents/documents_client.h"
#include "pending/batch_file.h"

enum {
    SIGNATURE_REQUESTS_MAX = 128,
    SIGNATURE_REQUESTS_PER_ACTOR = 16,
    SIGNATURE_REQUEST_SIZE_MAX = 64 * 1024, /* bytes of a .pending file and its comment */
    SIGNATURE_REQUEST_DAYS = 14,            /* from the event's claimed time */
    SIGNATURE_REQUEST_LIFE_MS = SIGNATURE_REQUEST_DAYS * 24 * 3600 * 1000,
    /* The notices of events that the server has dropped. */
    SIGNATURE_NOTICES_MAX = 256,
    SIGNATURE_NOTICES_PER_ACTOR = 32,
};
constexpr uint64_t SIGNATURE_NOTICE_LIFE_MS = UINT64_C(30) * 24 * 3600 * 1000;

/* The `cause` of a notice. */
#define DROP_DENIED    "denied"
#define DROP_EXPIRED   "expired"
#define DROP_DECLINED  "declined"
#define DROP_WITHDRAWN "withdrawn"

/* The server keeps no signed event from being recorded, and every message must say so. */
#define DROP_LEAVES_FILES                                                                      \
    "signatures stay valid, so a copy of the .pending file can still be completed and "        \
    "recorded"

struct json_t;

/* All members are borrowed. */
struct waiting_source {
    struct documents_client *credentials;
    const char *documents;       /* the option of that name, or NULL */
    struct tally_client *client; /* of the nodes */
    struct tally_hash ledger_id;
};

struct waiting_event {
    struct batch_file file; /* one event, or a batch that is known by its first event */
    uint64_t expires_ms;
    /* The owners of the keys, as arrays of principals. waiting_event_free() releases them. */
    struct json_t *signed_by, *waiting_for;
};

/* Returns a new SignatureRequestList, of which only the shape is checked. Errors: those of
 * documents_ask_server(), and TALLY_E_MALFORMED. */
TALLY_NODISCARD enum tally_err waiting_list(const struct waiting_source *source,
                                            struct json_t **ret_list, struct tally_diag *diag);
/* Decodes an item, and checks that it has the hash that it states, that its actor has signed
 * it, that it has not expired, and that the ledger would allow every event. Free the result
 * even after an error.
 * Errors: TALLY_E_CONFLICT (it is recorded), TALLY_E_DENIED, TALLY_E_STALE (it has
 * expired), TALLY_E_SIGNERS, TALLY_E_MISMATCH, and those of pending_parse() and the client. */
TALLY_NODISCARD enum tally_err waiting_verify(const struct waiting_source *source,
                                              const struct json_t *item, struct region *region,
                                              struct waiting_event *ret_event,
                                              struct tally_diag *diag);
void waiting_event_free(struct waiting_event *event);

/* Sets the `sequel` of a file from that member of a request or an item, if it has one. Errors:
 * TALLY_E_MISMATCH (it does not belong to the file), and those of batch_file_parse(). */
TALLY_NODISCARD enum tally_err waiting_read_sequel(const struct json_t *item,
                                                   struct batch_file *file,
                                                   struct tally_diag *diag);

/* Does the event enrol this key, or list it as a new root key? */
bool waiting_introduces_key(const struct event *event, struct tally_hash key_id);

/* Decodes the comment of an item into a zeroed document, which stays zeroed if the item has
 * none. Errors: TALLY_E_MISMATCH (the event does not commit to it), TALLY_E_MALFORMED,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err waiting_comment(const struct json_t *item,
                                               const struct event *event, struct arena *arena,
                                               struct document *ret_comment,
                                               struct tally_diag *diag);

/* Gives the server a partly signed file, and adds to it the signatures that the server has. If
 * it is then complete, the caller must record it. `comment` has no `data` if there is none.
 * After a success, `diag` says why the server had dropped the event before, or is empty.
 * Errors: TALLY_E_MISMATCH (the server keeps other events), and those
 * of batch_file_parse() and documents_ask_server(). */
TALLY_NODISCARD enum tally_err waiting_send(const struct waiting_source *source,
                                            struct batch_file *file,
                                            const struct document *comment,
                                            struct tally_diag *diag);

/* Has the server drop an event in the name of the credential's owner, and returns its new,
 * unverified notice. `cause` is DROP_WITHDRAWN or DROP_DECLINED. Errors: TALLY_E_NOT_FOUND (the
 * server has no such event), TALLY_E_ACCESS (the caller is not its actor, or not its signer),
 * and those of documents_ask_server(). */
TALLY_NODISCARD enum tally_err waiting_drop(const struct waiting_source *source,
                                            struct tally_hash hash, const char *cause,
                                            struct json_t **ret_notice,
                                            struct tally_diag *diag);

#endif
