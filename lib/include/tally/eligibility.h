/* tally/eligibility.h - Asks a ledger whether an artifact may run, and what is serving.
 *
 * These structures extend struct tally_check_query and struct tally_check_result, whose sizes
 * are fixed for binary compatibility. docs/spec/eligibility.md defines the answer, its
 * reasons and its warnings. Strings in an answer are never NULL. Times are milliseconds since
 * 1970.
 *
 * The rules for ownership and threads, and the common errors, are those of tally/client.h. An
 * answer from a node is unverified; tally/gate.h asks and verifies. */
#ifndef TALLY_ELIGIBILITY_H
#define TALLY_ELIGIBILITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>
#include <tally/manifest.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The maximum number of weight digests in a struct tally_question. */
enum { TALLY_QUESTION_WEIGHTS_MAX = 256 };

/* Asks whether an artifact may run in an environment now. */
struct tally_question {
    /* The artifact and the environment. */
    struct tally_check_query check;
    /* The manifest root (32 bytes) of the base model that the artifact will be loaded on, or
     * NULL to accept any base. */
    const uint8_t *base_root;
    /* If true, any warning makes the answer TALLY_E_WARNING. */
    bool strict;
    /* Optional weight digests of the artifact, which a digest of zeros and those of its base
     * may follow; at most TALLY_QUESTION_WEIGHTS_MAX in all. They count as if the registrations
     * listed them, which can only turn a yes into a no or add warnings. They also let an answer
     * without a proof fill in `same_weights`. tally_gate_check() computes them from files. */
    const struct tally_hash *weights;
    size_t weights_count;
};

/* A concern about an artifact that does not prevent it from running. */
struct tally_warning {
    const char *type; /* A stable identifier, such as "incident". */
    const char *text; /* A human-readable description. */
    uint64_t index;   /* The index of the record that causes it; 0 if no single record does. */
};

/* What causes a no or a warning. Read these members, and never the text, which can change. A
 * member that is unknown or does not apply is "" or 0. */
struct tally_cause {
    /* For a no, its reason, or a kind that says more, such as "approval_withdrawn" or
     * "never_approved". For a warning, its type. Later releases may add kinds. */
    const char *kind;
    /* The index of the record that causes it, such as a revocation. */
    uint64_t record;
    /* The subject of that record. Without a record, the version that the cause is about. */
    const char *subject;
    /* The time at which the approval ends or has ended because of it. */
    uint64_t deadline_ms;
    /* The suite of the result that causes it. */
    const char *suite;
    /* The weights through which a warning reaches an application. */
    const char *runs_on;
    /* For "stricter_policy" and "stricter_tier": what the approval lacks, for people. */
    const char *unmet;
};

/* A base model, data set or source version that a version is built from. */
struct tally_input {
    /* base/<name>, dataset/<name> or model/<name>/version/<version>. */
    const char *subject;
    /* The manifest root of the input. */
    uint8_t manifest_root[32];
};

/* What a subject contains according to its registration. Each key is a manifest root, which
 * stands for weights without a digest, or SHA-256("tally/content/v1" || 0x00 || digest). */
struct tally_contents {
    /* The keys. */
    const struct tally_hash *keys;
    /* Their number. */
    size_t count;
};

/* The answer to a struct tally_question. Only the library creates this structure, so later
 * releases may add fields. */
struct tally_answer {
    /* The verdict and the approval. Its `warning` joins the texts of `warnings`. */
    struct tally_check_result check;
    /* A stable identifier of the reason for a no, such as "revoked"; "" for a yes. */
    const char *reason;
    /* The time at which the question was evaluated. */
    uint64_t as_of_ms;
    /* The time at which a yes expires, or 0 if no end is known. */
    uint64_t valid_until_ms;
    /* The model to which the question was limited, or "". */
    const char *model;
    /* The base model of the version. Its subject is "" if none is known. */
    struct tally_input base;
    /* All declared inputs, including the base. */
    const struct tally_input *inputs;
    size_t inputs_count;
    /* All warnings that apply. */
    const struct tally_warning *warnings;
    size_t warnings_count;
    /* For an unregistered artifact, a version that has the `weights` of the question; or "". */
    const char *same_weights;
    /* recipe/<name> if the version was approved automatically; otherwise "". The approvers in
     * `check` are then the people who approved that recipe. */
    const char *recipe;
    /* For a yes, what the version and its base contain. Both are empty in a list of serving
     * artifacts and in the response of a node that ignores `weights`. A proof of feature level
     * 3 shows only the manifest root of a version that has no digest. */
    struct tally_contents contents, base_contents;
    /* For a yes, the behaviour key that follows from the version's registration. It is zero
     * below feature level 5, without a behaviour digest, and in a list of serving artifacts. */
    struct tally_hash behaviour;
    /* The identifier of the version's hosted model (tally/hosted.h), or "". The identity of
     * such a model rests on the provider's word. */
    const char *hosted;
    /* The cause of a no. Its kind is "" for a yes. */
    struct tally_cause cause;
    /* The cause of each of `warnings`, in the same order. */
    const struct tally_cause *warning_causes;
};

/* As the `after` of a first page, it lists the approvals instead of what is serving: each
 * version with each environment for which it was ever approved. A node whose release does not
 * support feature level 6 answers with TALLY_E_INVALID. */
#define TALLY_SERVING_APPROVALS "approvals "
/* Followed by "model/<name>/version/", it likewise lists every version of that model, approved
 * or not, with its answer in the query's environment. */
#define TALLY_SERVING_VERSIONS "versions "

/* Selects one page of the artifacts that are serving. A zeroed structure selects the first page
 * of all of them. */
struct tally_serving_query {
    /* The name of an environment, or NULL for all. */
    const char *environment;
    /* endpoint/<name> to list only this endpoint, or NULL. */
    const char *endpoint;
    /* A weight digest (32 bytes) to list only artifacts that contain it, or NULL. */
    const uint8_t *weights;
    /* The `next` of the previous page, or NULL for the first page. */
    const char *after;
    /* If true, any warning makes an answer TALLY_E_WARNING. */
    bool strict;
    /* Also answer by the rules of the next feature level. */
    bool next_level;
    /* List the items without checking them. All items of one `endpoint` then fit into one
     * page. */
    bool without_answers;
};

/* The way in which an artifact is serving. */
enum tally_serving_how {
    TALLY_SERVING_LIVE = 0,     /* It is deployed and live at an endpoint. */
    TALLY_SERVING_ROLLOUT = 1,  /* It is being rolled out to an endpoint. */
    TALLY_SERVING_OBSERVED = 2, /* It was observed at an endpoint. */
    TALLY_SERVING_ALIAS = 3,    /* It is the target of an alias. */
    TALLY_SERVING_APPROVED = 4, /* Only in those two lists; `answer` says if it may run. */
};

/* One artifact at an endpoint or behind an alias. */
struct tally_serving {
    /* The way in which it is serving. */
    enum tally_serving_how how;
    /* endpoint/<name>, or model/<name> for an alias. */
    const char *subject;
    /* The name of the deployment or the alias. For an observation, the name of the replica, or
     * "" if it names none. */
    const char *name;
    /* The name of the environment. */
    const char *environment;
    /* The version that was deployed or aliased; "" for an observation. */
    const char *version;
    /* The manifest root of the artifact. */
    uint8_t manifest_root[32];
    /* The index and the time of the record that put it into this state. */
    uint64_t index, time_ms;
    /* Whether it may run; NULL if the query set `without_answers`. */
    const struct tally_answer *answer;
    /* The answer at the next feature level; NULL unless the query set `next_level`. */
    const struct tally_answer *next_answer;
};

/* The result of tally_client_serving(). Endpoints come first, ordered by name and each with its
 * oldest item first. Aliases follow. */
struct tally_serving_result {
    /* The items. A page can be empty and still have a `next`. */
    const struct tally_serving *items;
    size_t items_count;
    /* The `after` of the next query, at most 256 characters; "" on the last page. */
    const char *next;
    /* The number of records that the node has applied. */
    uint64_t size;
    /* Always false. */
    bool partial;
};

/* A registered version that has the same weights as a directory. */
struct tally_same_weights {
    /* model/<name>/version/<version>; "" if there is none. */
    char version[257];
    /* A human-readable list of the files that differ from that version; "" if unknown. */
    char differences[1024];
};

/* Asks a node whether an artifact may run. A no is a result, not an error. Use a `fresh` client
 * to be sure that the answer reflects the latest events. A question about an endpoint at which
 * the artifact is deployed is limited to the deployed model, unless it names a model or a
 * version. If the artifact would be a mismatch there, a yes has the warning "not_deployed".
 *
 * Errors:
 *   TALLY_E_NOT_FOUND  The environment, endpoint or version is not registered.
 *   TALLY_E_INVALID    `question` is invalid.
 *   TALLY_E_LEVEL      The nodes are too old, or a proof is requested with `base_root` or
 *                      `strict` below feature level 4. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_answer(struct tally_client *client, const struct tally_question *question,
                    const struct tally_answer **ret_answer, struct tally_diag *diag);

/* Explains the answer TALLY_E_ABSENT by looking for a registered version with the same weights
 * as a directory. It reads the weights again, unless tally_gate_read() gave the manifest.
 *
 * Parameters:
 *   environment  The name of any registered environment, such as that of the answer.
 *   manifest     The manifest that was read from `directory`.
 *
 * The errors are those of tally_client_answer(), TALLY_E_IO, and TALLY_E_MISMATCH if a file has
 * changed since the manifest was read. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_same_weights(struct tally_client *client, const char *environment,
                          const char *directory, const struct tally_manifest *manifest,
                          struct tally_same_weights *ret_same, struct tally_diag *diag);

/* Lists one page of the artifacts that are serving, and whether each may run.
 *
 * Errors:
 *   TALLY_E_NOT_FOUND  The environment or the endpoint is not registered.
 *   TALLY_E_INVALID    `query` is invalid.
 *   TALLY_E_LEVEL      The nodes are too old. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_serving(struct tally_client *client, const struct tally_serving_query *query,
                     const struct tally_serving_result **ret_result, struct tally_diag *diag);

/* Returns "live", "rollout", "observed" or "alias", or "unknown" for any other value. The
 * function is thread-safe. */
TALLY_API const char *tally_serving_how_name(enum tally_serving_how how);

#ifdef __cplusplus
}
#endif
#endif
