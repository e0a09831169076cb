/* tally/client.h - talk to a running ledger.
 *
 * What it is    A blocking client. It finds the leader among the nodes it is given, asks again
 *               when a node is busy, gone or no longer leads, and stops at a deadline.
 * Retries       Send the same bytes: an event id is recorded once however often it arrives, and
 *               the first result is given again. Within a call the client does that itself.
 * Unknown       TALLY_E_TIMEOUT of an append means that nobody knows yet whether it was
 *               recorded, never that it failed. Make the same call with the same bytes again.
 * Trust         Nothing here is checked but the channel (and that only with tls+tcp). What a
 *               node answers is its word; proofs are checked with tally/verify.h.
 * TLS           By OpenSSL.
 * Ownership     A result belongs to the caller, with everything it points to, until
 *               tally_client_result_free.
 * Threads       One handle belongs to one thread at a time; different handles are independent.
 *               A child that was forked after the first open handle gets TALLY_E_INVALID from
 *               every call; what begins with exec or posix_spawn is a process like any
 *               other. */
#ifndef TALLY_CLIENT_H
#define TALLY_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#ifdef __cplusplus
extern "C" {
#endif

struct tally_client;

/* A borrowed byte string. `data` may be NULL when `size` is 0. */
struct tally_bytes {
    const uint8_t *data;
    size_t size;
};

struct tally_client_options {
    /* Where nodes answer clients: "tls+tcp://host:port[,URL]" or "tcp://host:port[,URL]", 1 to
     * 32 of them, all with the same scheme. Any subset of the nodes will do. */
    const char *urls;
    /* PEM file with the certificates of the nodes, or of who issued them; their name must be
     * "tally"; or a trust file that names the nodes' keys. Required by tls+tcp, refused with
     * tcp. */
    const char *ca_file;
    /* A call gives up after so many milliseconds, 1 to 3600000; 0: 30000. */
    uint32_t timeout_ms;
    /* Reads (get, log, key, subject, status) are answered by the leader alone, and see
     * everything that was acknowledged to anyone before the call. Else any node answers with
     * what it has. */
    bool fresh;
};

/* When an append is answered. */
enum tally_ack {
    TALLY_ACK_COMMITTED = 1, /* on the disks of a majority, decided */
    TALLY_ACK_PROOF = 2,     /* and covered by a published checkpoint: with the proof files */
};

struct tally_outcome {
    uint64_t index;               /* of its record */
    uint64_t time_ms;             /* of its record, milliseconds since 1970 */
    bool allowed;                 /* false: recorded, and denied */
    bool repeated;                /* it was recorded before; this is the first result again */
    const uint16_t *failed_rules; /* ascending; none when allowed */
    size_t failed_rules_count;
    uint64_t policy_version; /* that decided it; 0: none was in force */
};

struct tally_append_result {
    const struct tally_outcome *outcomes; /* one for each event, in order */
    size_t outcomes_count;
    const struct tally_bytes *proofs; /* tlog-proof files, one for each event, for ACK_PROOF */
    size_t proofs_count;              /* 0 for ACK_COMMITTED */
};

struct tally_get_result {
    uint64_t index;
    struct tally_bytes record; /* the leaf */
    uint64_t size;             /* records that the node has applied */
};

/* Which records: `from` <= index < `to`, at most `limit`. */
struct tally_log_query {
    uint64_t from;
    uint64_t to;         /* 0: no end */
    const char *subject; /* this subject and everything below it; NULL or "": every record */
    uint32_t type;       /* event type number; 0: every record */
    uint32_t limit;      /* 1 to 1000 */
    uint32_t wait_ms;    /* wait so long at the node when there is nothing to give */
};

struct tally_log_result {
    const struct tally_bytes *records;
    size_t records_count;
    uint64_t next; /* the `from` to ask on with */
    uint64_t size; /* records that the node has applied */
};

/* Records that follow each other, under one checkpoint. */
struct tally_prove_query {
    uint64_t index;            /* of the first */
    uint32_t count;            /* 1 to 256, as many as fit the answer; 0: 1 */
    uint32_t cosignatures_min; /* of members, on the checkpoint */
    uint32_t wait_ms;          /* wait so long for it at the node */
    uint64_t since; /* size of a tree that is known: the checkpoint is no smaller, and the
                                  answer shows that it extends that one; 0: none is known */
};

struct tally_prove_result {
    struct tally_bytes proof;       /* tlog-proof file */
    const struct tally_bytes *more; /* those of the records behind it */
    size_t more_count;
    const struct tally_hash *growth; /* for tally_verify_consistency(), from `since` on */
    size_t growth_count;
};

struct tally_member_status {
    uint32_t id;
    const char *name;
    const char *site;
    uint64_t match;        /* blocks on its disk, as the leader knows */
    bool reachable;        /* heard lately by the node that answers */
    uint64_t heard_ms_ago; /* since its last message */
    bool voter;            /* else a learner */
};

/* What keeps a node from leading or acknowledging: the first of these that is so. */
enum tally_trouble {
    TALLY_TROUBLE_NONE, /* or the node is of an older version, and says it in words alone */
    /* It acknowledges nothing: */
    TALLY_TROUBLE_READ_ONLY, /* its disk was full when it started */
    TALLY_TROUBLE_DISK_FULL,
    TALLY_TROUBLE_LOG_LOST,   /* it gets from the others what it lost */
    TALLY_TROUBLE_CLOCK_LATE, /* the time of the leader's blocks has not come yet */
    /* It does, but must not lead: */
    TALLY_TROUBLE_DISK_LOW,
    TALLY_TROUBLE_CLOCK_WRONG,
    TALLY_TROUBLE_BLOCK_EARLY, /* the time of its newest block has not come yet */
    TALLY_TROUBLE_READS,       /* it reads its ledger after a start; then it applies events */
    TALLY_TROUBLE_ASKS         /* it waits for what the others remember of it */
};

struct tally_status_result {
    const char *ledger; /* name */
    uint8_t ledger_id[32];
    const char *origin; /* of checkpoints */
    uint32_t node_id;
    const char *node_name;
    const char *role; /* "follower", "candidate" or "leader" */
    uint64_t term;
    uint32_t leader_id; /* 0: none known */
    uint64_t blocks_last;
    uint64_t blocks_committed;
    uint64_t blocks_applied;
    uint64_t records;              /* applied */
    uint64_t published;            /* records below the newest checkpoint */
    struct tally_bytes checkpoint; /* the signed note; empty before the first */
    const struct tally_member_status *members;
    size_t members_count;
    uint64_t time_ms;      /* ledger time of the last record */
    uint64_t disk_written; /* bytes that the node's process has written */
    uint64_t uptime_ms;
    const char *version;
    struct tally_bytes config; /* the encoded Config in force (proto/event.proto) */
    uint32_t next_member;      /* id that the next new member gets */
    const char *trouble;       /* why this node cannot lead or acknowledge; "": it can */
    uint64_t scrubbed_ms;      /* wall time: all that is stored had been read, and was what was
                                  written; 0: not since the node's start */
    uint64_t scrubbed_records; /* that this covered */
    uint64_t policy_version;   /* in force for a record made now; 0: none is */
    uint32_t feature_level;    /* whose rules decide the next record */
    struct tally_bytes level_support; /* signature of the node, which knows the next feature
                                         level; empty: it does not */
    uint32_t trouble_kind;            /* the trouble as enum tally_trouble, or a later one */
};

struct tally_key_result {
    uint8_t public_key[32];
    const char *principal; /* its subject */
    bool revoked;
};

struct tally_subject_result {
    uint8_t head[32]; /* event hash of the last state-changing event */
    uint64_t index;   /* of that event */
    uint8_t registered[32];
    bool has_manifest_root;
    uint8_t manifest_root[32]; /* zeros unless the subject has bytes */
    uint64_t events;
    struct tally_bytes proof; /* a file for tally_story_verify(); empty: it was not asked for */
};

/* May these bytes run in this environment now? tally/eligibility.h extends this question. */
struct tally_check_query {
    const uint8_t *manifest_root; /* 32 bytes; NULL: those of `version` */
    const char *environment;      /* its name; NULL: that of `endpoint` */
    const char *endpoint;         /* endpoint/<name>, or NULL */
    const char *model;            /* model/<name>: as a version of this model alone; or NULL */
    const char *version; /* model/<name>/version/<version>: as this version alone; or NULL */
    bool proof;          /* and prove it: tally/status.h */
};

struct tally_check_result {
    enum tally_err answer;        /* TALLY_OK: they may; else the first reason why not, one of
                                  E_ABSENT, E_REVOKED, E_BLOCKED, E_WITHDRAWN, E_FAILED,
                                  E_NOT_APPROVED, E_IN_DOUBT */
    const char *why;              /* the same for people */
    const char *warning;          /* of a yes: what speaks against it without ending it; "" */
    const char *environment;      /* its name */
    uint8_t manifest_root[32];    /* that was asked about */
    const char *version;          /* that is approved, or was asked for; "": none is known */
    uint64_t index;               /* of the record that approved it; 0: none did */
    uint64_t time_ms;             /* of that record */
    uint64_t policy_version;      /* that decided it; 0: none was in force */
    const char *const *approvers; /* principal/<id> */
    size_t approvers_count;
    uint64_t size; /* records that the node has applied; with a proof: that the answer covers */
    struct tally_bytes proof; /* file for tally_status_verify(); empty: it was not asked for */
};

/* What was deployed and is live at endpoints, by their names, a page at a time: one row for
 * each live version. Anything else that is serving has a row only if it may not run; that of an
 * alias has model/<name> as its `endpoint`. A named `endpoint` has one row, for its newest live
 * version. tally_client_serving() of tally/eligibility.h lists everything. */
struct tally_live_query {
    const char *environment; /* its name; NULL: all */
    const char *after;       /* `next` of the previous page; NULL: the first page */
    const char *endpoint;    /* endpoint/<name>: this one, also when nothing is live; or NULL */
    const uint8_t *weights;  /* 32 bytes, the alias "weights" of an artifact: only where these
                                weights are live, whatever is beside them; NULL: any */
};

struct tally_live_endpoint {
    const char *endpoint;    /* endpoint/<name> */
    const char *environment; /* its name */
    const char *version;     /* model/<name>/version/<version> */
    uint8_t manifest_root[32];
    enum tally_err answer; /* may it run there? As in struct tally_check_result */
    const char *why, *warning;
    const char *deployment;      /* its name; "": nothing is live there */
    const char *next_deployment; /* that is being brought there; "": none is */
    uint8_t next_root[32];
};

struct tally_live_result {
    const struct tally_live_endpoint *endpoints; /* a page may have none, and a next one */
    size_t endpoints_count;
    const char *next; /* for `after` of the next query; "": there is no more */
    uint64_t size;    /* records that the node has applied */
};

/* Versions on their way to approval: every open request, a page at a time; or all that is to
 * know of one version. */
struct tally_approvals_query {
    const char *version;     /* model/<name>/version/<version>; NULL: every open request */
    const char *environment; /* its name; NULL: all */
    const char *person;      /* principal/<id>: say what waits for this one; NULL: nobody */
    const char *after;       /* `next` of the page before; NULL: begin */
};

struct tally_vote {
    uint8_t event[32];
    const char *by; /* principal/<id> */
    uint64_t time_ms;
    const char *lost; /* why it does not count any more; "": it does */
};

/* What the policy in force asks for. */
struct tally_demand {
    const char *text;  /* "2 approvals (approve) by people with role approver" */
    const char *lacks; /* "1 of 2 found"; "": nothing is missing */
};

/* A version in an environment, and one request for it, if there is one. */
struct tally_approval {
    const char *version, *environment;
    uint8_t manifest_root[32];
    uint8_t transition[32]; /* event that approved it there; zeros: none did */
    const struct tally_demand *demands;
    size_t demands_count;
    uint32_t votes_needed, votes_missing;
    uint32_t votes_missing_then;  /* when the person has voted, too */
    bool waits;                   /* for the person's vote */
    uint8_t request[32];          /* event; zeros: there is none, and nothing of what follows */
    const char *by;               /* principal/<id> */
    uint64_t time_ms, expires_ms; /* 0: it does not expire */
    uint8_t policy_digest[32];    /* it was made under this policy; zeros: none was in force */
    const struct tally_vote *votes; /* not taken back */
    size_t votes_count;
    const char *stuck; /* why nothing can complete it any more; "": something can */
    bool again;        /* then asking anew can */
};

/* What else waits for somebody; not for who opened an emergency, if that is the person. */
struct tally_duty {
    uint32_t type; /* event type: breakglass.opened, to be reviewed, or erasure.requested */
    const char *subject, *by; /* by: principal/<id>; "": the root keys */
    uint64_t due_ms;
};

struct tally_approvals_result {
    /* One for each request, in no order. A version and environment that the query names are
     * there once more, without a request. */
    const struct tally_approval *approvals;
    size_t approvals_count;
    const char *next;                  /* for `after` of the next query; "": there is no more */
    uint8_t policy_digest[32];         /* of the policy in force; zeros: none is */
    const struct tally_bytes *results; /* with `version`: events with the newest results about
                                          its bytes, which a request should list */
    size_t results_count;
    uint64_t size; /* records that the node has applied */
    const struct tally_duty
        *duties; /* with the first page of every open request; 256 at most */
    size_t duties_count;
};

/* What would become of an event now. */
struct tally_ask_result {
    struct tally_outcome outcome; /* index 0: it has no record yet */
    bool slip; /* it would be denied, and only for what another order, another name or one
                  signature more would mend (docs/rules.md) */
};

/* Make a client; nothing is sent yet, and no node needs to be up.
 * Errors: TALLY_E_INVALID (an option; diag names it), TALLY_E_IO (ca_file cannot be used),
 * TALLY_E_NO_MEMORY. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_open(const struct tally_client_options *options, struct tally_client **ret_client,
                  struct tally_diag *diag);
/* Close; NULL is accepted. Results stay valid. */
TALLY_API void tally_client_close(struct tally_client *client);
/* Free what one of the functions below gave; NULL is accepted. */
TALLY_API void tally_client_result_free(const void *result);

/* Every function below also returns
 *   TALLY_E_TIMEOUT    no final answer before the deadline; of an append: unknown
 *   TALLY_E_BUSY       before the deadline every node asked refused for a limit, so that
 *                      nothing was recorded
 *   TALLY_E_NO_MEMORY, or the error that the node gave, its text in `diag`. */

/* Record the events of a signed batch.
 *   batch  what tally_batch_sign() made (tally/event.h): an encoded Batch, 1 .. 1 MiB
 * A denied event is a result, not an error: look at outcomes[].allowed.
 *   TALLY_E_TOO_LARGE  over a documented limit
 *   TALLY_E_CONFLICT   an event id stands for other bytes
 *   TALLY_E_UNKNOWN_KEY, TALLY_E_SIGNERS, TALLY_E_SIGNATURE, TALLY_E_WRONG_LEDGER
 *                      refused before it was proposed: nothing is recorded */
TALLY_API TALLY_NODISCARD enum tally_err tally_client_append(
    struct tally_client *client, const uint8_t *batch, size_t batch_size, enum tally_ack ack,
    const struct tally_append_result **ret_result, struct tally_diag *diag);

/* The record with this index. TALLY_E_NOT_FOUND: not at this node (yet). */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_get(struct tally_client *client, uint64_t index,
                 const struct tally_get_result **ret_result, struct tally_diag *diag);
/* The record of the event with this hash. TALLY_E_NOT_FOUND: not at this node (yet). */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_get_event(struct tally_client *client, const uint8_t event_hash[32],
                       const struct tally_get_result **ret_result, struct tally_diag *diag);
/* Records in order. An empty result is not an error. TALLY_E_INVALID: `query`. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_log(struct tally_client *client, const struct tally_log_query *query,
                 const struct tally_log_result **ret_result, struct tally_diag *diag);
/* The proof file of one record against the newest checkpoint with at least `cosignatures_min`
 * cosignatures of members, waited for at the node for `wait_ms`. TALLY_E_NOT_FOUND: no such
 * record; TALLY_E_QUORUM: no such checkpoint came. */
TALLY_API TALLY_NODISCARD enum tally_err tally_client_prove(
    struct tally_client *client, uint64_t index, uint32_t cosignatures_min, uint32_t wait_ms,
    const struct tally_prove_result **ret_result, struct tally_diag *diag);
/* The same for several, and with options.fresh from the leader. A node of an older version
 * knows neither `count` nor `since`: TALLY_E_MALFORMED. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_prove_many(struct tally_client *client, const struct tally_prove_query *query,
                        const struct tally_prove_result **ret_result, struct tally_diag *diag);
/* The state of the node that answers, whichever it is: open a handle with one URL to ask one
 * node. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_status(struct tally_client *client, const struct tally_status_result **ret_result,
                    struct tally_diag *diag);
/* Have the leader hand leadership to a member. The one who asks shows that he may: a signature
 * by an enrolled key of a principal with the role admin. member  its id; 0: whoever is furthest
 *   seed    of the key, 32 bytes; it is not kept
 * TALLY_E_SIGNERS, TALLY_E_SIGNATURE: no such right. TALLY_OK: the leader was asked, and
 * tally_client_status says who leads; nothing changes when `member` is no voter or is away. */
TALLY_API TALLY_NODISCARD enum tally_err tally_client_transfer(struct tally_client *client,
                                                               uint32_t member,
                                                               const uint8_t seed[32],
                                                               struct tally_diag *diag);
/* The public key behind a key id, as the ledger knows it now. TALLY_E_UNKNOWN_KEY. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_key(struct tally_client *client, const uint8_t key_id[32],
                 const struct tally_key_result **ret_result, struct tally_diag *diag);
/* What the ledger knows of a subject now. TALLY_E_NOT_FOUND. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_subject(struct tally_client *client, const char *subject,
                     const struct tally_subject_result **ret_result, struct tally_diag *diag);
/* The same with a proof of how many records are about exactly this subject, and which; from the
 * leader, like every proof of the present. */
TALLY_API TALLY_NODISCARD enum tally_err tally_client_subject_proof(
    struct tally_client *client, const char *subject,
    const struct tally_subject_result **ret_result, struct tally_diag *diag);
/* May these bytes run there, now? A node's word, like every answer here; ask with
 * options.fresh to hear of what was recorded a moment ago. "No" is a result, not an error.
 * TALLY_E_NOT_FOUND: the environment, endpoint or version is not registered; TALLY_E_INVALID:
 * `query`. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_check(struct tally_client *client, const struct tally_check_query *query,
                   const struct tally_check_result **ret_result, struct tally_diag *diag);
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_live(struct tally_client *client, const struct tally_live_query *query,
                  const struct tally_live_result **ret_result, struct tally_diag *diag);
/* TALLY_E_NOT_FOUND: the version is not registered. */
TALLY_API TALLY_NODISCARD enum tally_err tally_client_approvals(
    struct tally_client *client, const struct tally_approvals_query *query,
    const struct tally_approvals_result **ret_result, struct tally_diag *diag);

/* Would this event be allowed now, if all signed whom it requires? Nothing is recorded, and
 * the answer binds nobody: an append a moment later is decided anew. Ask with options.fresh.
 *   event  one of a struct tally_batch: an encoded Event, 1 .. 48 KiB; it names its signers
 * Errors as of an append. A node of an older version does not know the question:
 * TALLY_E_MALFORMED. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_ask(struct tally_client *client, const uint8_t *event, size_t event_size,
                 const struct tally_ask_result **ret_result, struct tally_diag *diag);

#ifdef __cplusplus
}
#endif
#endif
