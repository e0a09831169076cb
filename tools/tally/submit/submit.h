/* submit - from a draft to a checked receipt on disk: what `append` and `register` share.
 *
 * The signed event is on disk in OUT.pending before it is first sent; the receipt is on disk in
 * OUT before OUT.pending is removed. So whatever happens in between, the same command ends with
 * the one receipt of the one record. Errors are said through cli_fail. One thread.
 *
 * Before the first signature a node is asked what would become of the event. One that would
 * fail only a precondition (governance/rules/rules.h) is neither signed nor sent; any other
 * denial is recorded. */
#ifndef SUBMIT_SUBMIT_H
#define SUBMIT_SUBMIT_H

#include <stdbool.h>
#include <tally/client.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/disk.h"
#include "cli/cli.h"
#include "cli/pending.h"
#include "crypto/keyfile.h"

struct json_t;

/* Options of every command that appends. */
#define SUBMIT_OUT                                                                             \
    {                                                                                          \
        .name = "out", .type = CLI_TEXT, .argument = "FILE",                                   \
        .text = "the receipt (.tlog-proof); required unless --ack=committed"                   \
    }
/* The same of those that give it a name: submit_name_receipt(). */
#define SUBMIT_RECEIPT                                                                         \
    {                                                                                          \
        .name = "out", .type = CLI_TEXT, .argument = "FILE",                                   \
        .text = "the receipt (default: a new .tlog-proof file named after subject and event)"  \
    }
#define SUBMIT_ACK                                                                             \
    {                                                                                          \
        .name = "ack", .type = CLI_TEXT, .argument = "proof|committed",                        \
        .text = "wait for the receipt (default), or only until the event is recorded for good" \
    }
#define SUBMIT_TRUST                                                                           \
    {                                                                                          \
        .name = "trust", .type = CLI_TEXT, .argument = "FILE",                                 \
        .text = "trust file; the receipt is checked against it before it is written",          \
        .variable = "TALLY_TRUST"                                                              \
    }

#define SUBMIT_DENIAL                                                                          \
    {                                                                                          \
        .name = "record-denial", .type = CLI_FLAG,                                             \
        .text = "record the denial even if only a precondition failed (default: print it and " \
                "record nothing)"                                                              \
    }

/* Of their exit statuses. */
#define SUBMIT_DENIED                                                                          \
    {                                                                                          \
        TALLY_E_DENIED, "denied by the rules, which are named; recorded, unless it is a slip"  \
    }

struct submit {
    struct cli *cli;
    struct arena *arena;
    struct tally_client *client;
    bool has_key, has_trust, has_pending;
    struct user_key key;         /* secret; wiped by submit_close() */
    struct bytes trust;          /* contents of the trust file */
    struct tally_hash ledger_id; /* of the trust file, else of the cluster, when asked for */
    bool has_ledger_id;
    enum tally_ack ack;
    const char *out;  /* NULL: with --ack=committed */
    bool quiet;       /* set by a command that tells of success itself; after submit_open() */
    const char *next; /* what comes next if it is allowed; NULL or "": nothing is said */
    struct json_t *extra; /* members that --json adds to the answer, or NULL; the command's */
    bool unheard;         /* no node answered before the deadline what would become of it ... */
    struct tally_diag why; /* ... and this is what was heard */
    struct bytes files;    /* what OUT.files shall hold (file_list.h); empty: no such file */
    uint64_t index;        /* of the record, once submit_send() was OK */
    char pending_path[DISK_PATH_MAX];
    struct pending pending; /* what OUT.pending held, then what is sent */
};

/* When the command line wants a receipt and names no file for it: a new one named after subject
 * and event, or the one that an earlier try was about to write. Before submit_open(). */
void submit_name_receipt(struct cli *cli, const char *subject, enum event_type type,
                         char to[DISK_PATH_MAX]);
/* Read the options cluster, ca, timeout, key, trust, ack and out of the command line, the files
 * they name, and OUT.pending if there is one; make the client. Nothing is sent yet. */
TALLY_NODISCARD enum tally_err submit_open(struct cli *cli, struct submit *ret_submit);
void submit_close(struct submit *submit); /* also of a half-open one */

/* The ledger id: of the trust file, else asked from the cluster. */
TALLY_NODISCARD enum tally_err submit_ledger(struct submit *submit);

/* Fill in and sign a draft, or find it in OUT.pending; another event there is refused.
 * TALLY_E_DENIED: it would be denied for a slip, and there is no record. */
TALLY_NODISCARD enum tally_err submit_draft(struct submit *submit, struct json_t *draft);
/* Take over an event that others may have signed. TALLY_E_DENIED: the same. */
TALLY_NODISCARD enum tally_err submit_file(struct submit *submit, struct bytes file);
/* Have somebody sign, too, whose key is on this machine. */
TALLY_NODISCARD enum tally_err submit_sign(struct submit *submit, const struct sign_key *key);
/* Send it and write the receipt. TALLY_E_DENIED: recorded, and denied. */
TALLY_NODISCARD enum tally_err submit_send(struct submit *submit);

/* Which required signers have not signed, one line for each; as a list of {key_id, meaning}. */
void submit_print_missing(struct cli *cli, const struct pending *pending);
struct json_t *submit_json_missing(const struct pending *pending);

#endif
