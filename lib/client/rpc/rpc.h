/* rpc - Encodes and decodes the requests and responses of the client protocol.
 *
 * The schema is proto/rpc.proto. Clients and nodes both use the plain structs in this header,
 * and never see the generated types. LIMIT_ARENA_* in base/limits.h caps the memory for a
 * decoded message, and the structs take memory in proportion to that message.
 *
 * Decoded structs borrow from the arena. Encoding returns a buffer that the caller must
 * release. The functions are thread-safe. */
#ifndef RPC_RPC_H
#define RPC_RPC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/eligibility.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/buffer.h"
#include "base/bytes.h"
#include "client/rpc/error_cause.h"
#include "formats/record/log_filter.h"
#include "formats/record/validity.h"

enum {
    RPC_LOG_LIMIT_MAX = 1000,    /* records in one answer */
    RPC_PROVE_COUNT_MAX = 256,   /* receipts in one answer */
    RPC_PIPELINE_MAX = 256,      /* requests that await a response on one connection */
    RPC_WAIT_MS_MAX = 60 * 1000, /* the longest wait at a node */
    RPC_TIMEOUT_MS_MAX = 3600 * 1000,
};

enum rpc_kind {
    RPC_NONE, /* only in a response: it carries a code and nothing else */
    RPC_APPEND,
    RPC_GET,
    RPC_LOG,
    RPC_PROVE,
    RPC_STATUS,
    RPC_KEY,
    RPC_SUBJECT,
    RPC_TRANSFER,
    RPC_CHECK = 10, /* as its field in Request */
    RPC_LIVE,
    RPC_APPROVALS,
    RPC_ASK,
    RPC_CONFIGS,
    RPC_SERVING,
    RPC_EFFECTS, /* with the members of RPC_ASK */
    RPC_VALIDITY,
};
enum { RPC_KIND_LAST = RPC_VALIDITY };

/* A request to transfer leadership. An admin's key signs rpc_transfer_text(). */
struct rpc_transfer {
    uint32_t member; /* 0 selects the most up-to-date member */
    uint64_t time_ms;
    uint8_t public_key[32], signature[64];
};

struct rpc_append {
    struct bytes batch; /* an encoded Batch, not parsed here; 1..LIMIT_REQUEST_SIZE */
    enum tally_ack ack;
    uint32_t timeout_ms; /* the client's deadline: 1..RPC_TIMEOUT_MS_MAX */
};

struct rpc_get {
    bool by_hash;
    uint64_t index;         /* unless by_hash */
    uint8_t event_hash[32]; /* when by_hash */
};

struct rpc_request {
    enum rpc_kind kind;        /* never RPC_NONE; RPC_STATUS has no member below */
    bool fresh;                /* a read must see every event that was acknowledged earlier */
    bool proof;                /* RPC_SUBJECT: also return a proof */
    uint32_t hold_ms;          /* RPC_CHECK: `wait_ms`, for which the node may hold a yes */
    uint32_t cosignatures_min; /* RPC_CHECK: of the proof */
    uint64_t earlier_size_min; /* RPC_CHECK: see struct proof_terms */
    bool large_proof;          /* RPC_CHECK: the client accepts PROOF_LIMIT_FULL */
    uint64_t known_config, known_recovery_ms; /* RPC_CHECK: see struct proof_terms */
    struct log_filter filter;                 /* RPC_LOG */
    union {
        struct rpc_append append;
        struct rpc_get get;
        struct tally_log_query log;     /* subject is never NULL after decoding */
        struct tally_prove_query prove; /* count is never 0 after decoding */
        uint8_t key_id[32];
        const char *subject;
        struct rpc_transfer transfer;
        struct tally_question question;     /* RPC_CHECK; NULL texts are "" after decoding */
        struct tally_live_query live;       /* the same */
        struct tally_serving_query serving; /* the same */
        struct tally_approvals_query approvals;
        struct validity_query validity;
        struct bytes event;      /* RPC_ASK: encoded; 1..LIMIT_EVENT_SIZE */
        uint64_t config_version; /* RPC_CONFIGS: return later versions than this */
    };
};

struct rpc_configs {
    const struct tally_bytes *proofs; /* the receipts of the Config records, in order */
    size_t proofs_count;
};

struct rpc_response {
    enum tally_err code;
    const char *message;     /* human-readable; NULL means ""; never NULL after decoding */
    const char *leader_url;  /* as in proto/rpc.proto; NULL as for `message` */
    const char *member_urls; /* the same */
    uint32_t refused_event;  /* of an append with TALLY_E_FAULT, from 1; otherwise 0 */
    uint32_t error_cause;    /* enum rpc_error_cause */
    uint32_t pipeline_max;   /* as in proto/rpc.proto */
    uint32_t release;        /* of its maker (release.h); encoding takes 0 for this program's */
    bool is_too_old;         /* the code is TALLY_E_LEVEL because of `release` */
    enum rpc_kind kind;      /* RPC_NONE unless code is TALLY_OK */
    union {
        struct tally_append_result append;
        struct tally_get_result get;
        struct tally_log_result log;
        struct tally_prove_result prove;
        struct tally_status_result status;
        struct tally_key_result key;
        struct tally_subject_result subject;
        struct tally_answer answer; /* RPC_CHECK */
        struct tally_serving_result serving;
        struct tally_live_result live;
        struct tally_approvals_result approvals;
        struct tally_ask_result ask;
        struct rpc_configs configs;
        struct validity_page validity;
    };
    struct rpc_configs chain; /* with proof files: the links to add to each of them */
};

/* The text that an admin signs to transfer leadership:
 * "tally/transfer/v1\n<origin>\n<member>\n<time>\n". */
enum { RPC_TRANSFER_TEXT_MAX = 256 };
size_t rpc_transfer_text(const char *origin, uint32_t member, uint64_t time_ms,
                         char ret_text[RPC_TRANSFER_TEXT_MAX]);

/* Encode a request. Errors: TALLY_E_INVALID (a member outside its range), TALLY_E_TOO_LARGE
 * (over LIMIT_REQUEST_SIZE), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err rpc_request_encode(const struct rpc_request *request,
                                                  struct buffer **ret_bytes,
                                                  struct tally_diag *diag);
/* Checks the ranges that this header documents, both before a request is sent and after it is
 * received. Errors: TALLY_E_INVALID, TALLY_E_TOO_LARGE. */
TALLY_NODISCARD enum tally_err rpc_request_check(const struct rpc_request *request,
                                                 struct tally_diag *diag);
/* Returns true if an encoded request begins with the field `fresh`, as a linearizable check
 * does. Decoding may still reject the request, but it never clears the field. */
bool rpc_request_begins_fresh(struct bytes bytes);
/* Returns the kind of an encoded request from its first bytes, or RPC_NONE. Decoding may still
 * reject the request, but it never yields a different kind. */
enum rpc_kind rpc_request_kind_claimed(struct bytes bytes);
/* Decodes a request. Errors: TALLY_E_TOO_LARGE, TALLY_E_MALFORMED (also for unknown fields),
 * TALLY_E_INVALID (a field is out of range), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err rpc_request_decode(struct bytes bytes, struct arena *arena,
                                                  struct rpc_request *ret_request,
                                                  struct tally_diag *diag);
/* Encode a response; a text over LIMIT_TEXT_SIZE is cut. Errors: TALLY_E_TOO_LARGE (over
 * LIMIT_RESPONSE_SIZE), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err rpc_response_encode(const struct rpc_response *response,
                                                   struct buffer **ret_bytes,
                                                   struct tally_diag *diag);
/* Decodes a response. The errors are those of rpc_request_decode(), but unknown fields are
 * ignored, so that a client works with the nodes of the next release. */
TALLY_NODISCARD enum tally_err rpc_response_decode(struct bytes bytes, struct arena *arena,
                                                   struct rpc_response *ret_response,
                                                   struct tally_diag *diag);
/* The same for a response from the network. If release_is_too_old() holds, the result has only
 * `release`, `is_too_old` and the code TALLY_E_LEVEL. */
struct release_need;
TALLY_NODISCARD enum tally_err rpc_response_decode_for(struct release_need need,
                                                       struct bytes bytes, struct arena *arena,
                                                       struct rpc_response *ret_response,
                                                       struct tally_diag *diag);
/* Encodes an error response. Returns NULL if an allocation fails; the client's call then ends
 * at its deadline. */
struct buffer *rpc_error_encode(enum tally_err code, const char *message,
                                const char *leader_url);

/* Return the name of the field of the message Request that has this number (an enum rpc_kind),
 * or "unknown". The text is static. */
const char *rpc_kind_name(unsigned kind);

#endif
