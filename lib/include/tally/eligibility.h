/* tally/eligibility.h - the question whether an artifact may run, and its complete answer.
 *
 * These structures extend struct tally_check_query and struct tally_check_result, whose sizes
 * are fixed by released programs. docs/eligibility.md defines the answer, its reasons and its
 * warnings. Texts in an answer are never NULL. Times are milliseconds since 1970.
 *
 * Ownership, threads and the errors of every call are those of tally/client.h. An answer from a
 * node is unverified; tally/status.h verifies one offline.
 *
 * A node of a release without feature level 4 gives only `check`. Its answer has `as_of_ms` 0
 * and no inputs, and "unspecified" is the reason of a no and the type of a warning. */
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

enum { TALLY_QUESTION_WEIGHTS_MAX = 256 };

/* May this artifact run in this environment now? */
struct tally_question {
    struct tally_check_query check;
    const uint8_t
        *base_root; /* 32 bytes: only on the base with this manifest root; NULL: any */
    bool strict;    /* any warning makes the answer TALLY_E_WARNING */
    /* Optional weight digests of the artifact, at most TALLY_QUESTION_WEIGHTS_MAX. They never
     * change the verdict; they only let an answer without a proof name `same_weights`. */
    const struct tally_hash *weights;
    size_t weights_count;
};

/* Something that speaks against a yes without ending it. */
struct tally_warning {
    const char *type; /* stable word, such as "incident" */
    const char *text; /* for people */
    uint64_t index;   /* of the record that causes it; 0: no single record does */
};

/* Something that a version is built from. */
struct tally_input {
    const char *subject; /* base/<name>, dataset/<name> or model/<name>/version/<version> */
    uint8_t manifest_root[32];
};

/* Only the library creates this structure, so later releases may extend it. */
struct tally_answer {
    struct tally_check_result check;  /* its `warning` joins the texts of `warnings` */
    const char *reason;               /* stable word, such as "revoked"; "" for a yes */
    uint64_t as_of_ms;                /* the time of the question */
    uint64_t valid_until_ms;          /* a yes ends at this time; 0: no end is known */
    const char *model;                /* the question was limited to this model; or "" */
    struct tally_input base;          /* of the version; its subject is "" if none is known */
    const struct tally_input *inputs; /* all declared inputs, including the base */
    size_t inputs_count;
    const struct tally_warning *warnings;
    size_t warnings_count;
    /* For an unknown artifact: a version that has the weights of the question; or "". */
    const char *same_weights;
};

/* Selects a page of what is serving. Zeros select the first page of everything. */
struct tally_serving_query {
    const char *environment; /* its name; NULL: all */
    const char *endpoint;    /* endpoint/<name>: only what serves at this endpoint; or NULL */
    const uint8_t *weights;  /* 32 bytes: only artifacts that contain these weights; or NULL */
    const char *after;       /* `next` of the previous page; NULL: the first page */
    bool strict;             /* any warning makes an answer TALLY_E_WARNING */
    bool next_level;         /* also answer by the rules of the next feature level */
    /* Only list the items. Everything at one `endpoint` then fits into one page. */
    bool without_answers;
};

enum tally_serving_how {
    TALLY_SERVING_LIVE = 0,
    TALLY_SERVING_ROLLOUT = 1,
    TALLY_SERVING_OBSERVED = 2,
    TALLY_SERVING_ALIAS = 3,
};

/* One artifact at an endpoint or behind an alias. */
struct tally_serving {
    enum tally_serving_how how;
    const char *subject;     /* endpoint/<name>; for an alias, model/<name> */
    const char *name;        /* of the deployment or the alias; "" for an observation */
    const char *environment; /* its name */
    const char *version;     /* that was deployed or aliased; "" for an observation */
    uint8_t manifest_root[32];
    uint64_t index, time_ms;                /* of the record that put it into this state */
    const struct tally_answer *answer;      /* NULL with `without_answers` */
    const struct tally_answer *next_answer; /* NULL without `next_level` */
};

/* Endpoints come first, by name and each with its oldest item first; aliases follow. */
struct tally_serving_result {
    const struct tally_serving *items; /* a page can be empty and still have a `next` */
    size_t items_count;
    const char *next; /* for `after`, at most 256 characters; "": this is the last page */
    uint64_t size;    /* records that the node has applied */
    /* The node is of a release without feature level 4. It lists only the live version of each
     * endpoint, and the rollout of a named `endpoint` if no answers are wanted. `index` and
     * `time_ms` are 0, and the rollout's `version` is "". */
    bool partial;
};

/* A registered version that has the weights of a folder. */
struct tally_same_weights {
    char version[257];      /* model/<name>/version/<version>; "": there is none */
    char differences[1024]; /* the files that differ from it, for people; "": not known */
};

/* Ask a node. A no is a result, not an error. Open the client with options.fresh to see what
 * was recorded a moment ago. A question about an endpoint at which the artifact is deployed is
 * limited to the deployed model, unless it names a model or a version.
 *   TALLY_E_NOT_FOUND  the environment, endpoint or version is not registered
 *   TALLY_E_INVALID    `question`
 *   TALLY_E_LEVEL      `base_root` or `strict` is set, and the node is too old for them or a
 *                      proof is wanted below feature level 4 */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_answer(struct tally_client *client, const struct tally_question *question,
                    const struct tally_answer **ret_answer, struct tally_diag *diag);

/* Explain the answer TALLY_E_ABSENT about a folder. This reads the folder's weights again.
 *   environment  the name of a registered one, such as that of the answer
 *   manifest     as it was read from `directory`
 * Errors: those of tally_client_answer(), TALLY_E_IO, and TALLY_E_MISMATCH (a file has changed
 * since the manifest was read). */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_same_weights(struct tally_client *client, const char *environment,
                          const char *directory, const struct tally_manifest *manifest,
                          struct tally_same_weights *ret_same, struct tally_diag *diag);

/* List a page of what is serving, and whether it may run.
 *   TALLY_E_NOT_FOUND  the environment or the endpoint is not registered
 *   TALLY_E_INVALID    `query`
 *   TALLY_E_LEVEL      the node is too old for `strict` or `next_level` */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_serving(struct tally_client *client, const struct tally_serving_query *query,
                     const struct tally_serving_result **ret_result, struct tally_diag *diag);

/* "live", "rollout", "observed" or "alias"; "unknown" for any other value. Thread-safe. */
TALLY_API const char *tally_serving_how_name(enum tally_serving_how how);

#ifdef __cplusplus
}
#endif
#endif
