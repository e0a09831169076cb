/* tally/client_types.h - The queries and results of the functions in tally/client.h.
 * Include tally/client.h, which includes this header. Points in time are milliseconds since
 * 1970. A field whose name ends in `_count` is the length of the array before it. */
#ifndef TALLY_CLIENT_TYPES_H
#define TALLY_CLIENT_TYPES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/review.h>
#include <tally/verify.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A byte string that this structure does not own. */
struct tally_bytes {
    const uint8_t *data; /* May be NULL if `size` is 0. */
    size_t size;
};

/* The ledger's decision about one event. */
struct tally_outcome {
    /* The index of the event's record. */
    uint64_t index;
    /* The time of the event's record. */
    uint64_t time_ms;
    /* False if the event was denied. An append records a denied event too. */
    bool allowed;
    /* The event was recorded earlier, and this is its original outcome. */
    bool repeated;
    /* The numbers of the rules that denied the event, ascending; see tally_rule(). */
    const uint16_t *failed_rules;
    size_t failed_rules_count;
    /* The version of the policy that decided, or 0 if no policy was in force. */
    uint64_t policy_version;
};

/* The result of tally_client_append(). */
struct tally_append_result {
    /* One outcome for each event, in the order of the batch. */
    const struct tally_outcome *outcomes;
    size_t outcomes_count;
    /* With TALLY_ACK_PROOF, one receipt (a .tlog-proof file) for each event; otherwise none. */
    const struct tally_bytes *proofs;
    size_t proofs_count;
};

/* The result of tally_client_get() and tally_client_get_event(). */
struct tally_get_result {
    uint64_t index;            /* The index of the record. */
    struct tally_bytes record; /* The encoded record, which is a leaf of the Merkle tree. */
    uint64_t size;             /* The number of records that the node has applied. */
};

/* Selects records for tally_client_log(). */
struct tally_log_query {
    uint64_t from;       /* The first index to consider. */
    uint64_t to;         /* The index to stop before, or 0 for no end. */
    const char *subject; /* Only this subject and those below it; NULL or "" for all. */
    uint32_t type;       /* Only events with this type number; 0 for all records. */
    uint32_t limit;      /* The maximum number of records, from 1 to 1000. */
    uint32_t wait_ms;    /* How long the node waits if it has no records to return. */
};

/* The result of tally_client_log(). */
struct tally_log_result {
    const struct tally_bytes *records; /* The encoded records, in index order. */
    size_t records_count;
    uint64_t next; /* The `from` of the query that continues this one. */
    uint64_t size; /* The number of records that the node has applied. */
};

/* Selects consecutive records whose receipts share one checkpoint. */
struct tally_prove_query {
    /* The index of the first record. */
    uint64_t index;
    /* The number of records, from 1 to 256; 0 means 1. The node returns as many receipts as fit
     * into its response. */
    uint32_t count;
    /* The minimum number of members that have cosigned the checkpoint. */
    uint32_t cosignatures_min;
    /* How long the node waits for such a checkpoint. */
    uint32_t wait_ms;
    /* The size of a tree that the caller already knows, or 0. The checkpoint is at least this
     * large, and the result proves that it extends that tree. */
    uint64_t since;
};

/* The result of tally_client_prove() and tally_client_prove_many(). */
struct tally_prove_result {
    /* The receipt (a .tlog-proof file) of the first record. */
    struct tally_bytes proof;
    /* The receipts of the records that follow it. */
    const struct tally_bytes *more;
    size_t more_count;
    /* The consistency proof from the tree of size `since`, for tally_verify_consistency(). */
    const struct tally_hash *growth;
    size_t growth_count;
};

/* The result of tally_client_key(). */
struct tally_key_result {
    uint8_t public_key[32];         /* An Ed25519 key, or zeros; see `encoded_key`. */
    const char *principal;          /* The subject of the principal that owns the key. */
    bool revoked;                   /* The key has been revoked. */
    struct tally_bytes encoded_key; /* The key of any type, as the ledger encodes it. */
};

/* Why the giver of a delegation could no longer grant it. */
enum tally_lapse {
    /* The delegation has not lapsed. */
    TALLY_LAPSE_NONE = 0,
    /* The giver was suspended. */
    TALLY_LAPSE_SUSPENDED = 1,
    /* The giver lost every key that can sign a grant. */
    TALLY_LAPSE_KEY = 2,
    /* The policy does not permit the grant with the roles that the giver has kept. */
    TALLY_LAPSE_POLICY = 3,
};

/* The state of a subject, from tally_client_subject() or tally_client_subject_proof(). */
struct tally_subject_result {
    /* The hash of the last event that changed the subject's state. */
    uint8_t head[32];
    /* The record index of that event. */
    uint64_t index;
    /* The hash of the event that registered the subject. */
    uint8_t registered[32];
    /* The subject has an artifact. */
    bool has_manifest_root;
    /* The manifest root of that artifact, or zeros. */
    uint8_t manifest_root[32];
    /* The number of events about the subject. */
    uint64_t events;
    /* A proof for tally_story_verify(); empty unless one was requested. */
    struct tally_bytes proof;
    /* For a service, the number of its delegations that have lapsed. No proof covers them. */
    uint32_t lapsed_count;
    /* The record index of each one's grant. */
    uint64_t lapsed[16];
    /* The cause of each lapse, as an enum tally_lapse. */
    uint32_t lapse_causes[16];
};

/* Asks whether an artifact may run in an environment now. Set exactly one of `environment` and
 * `endpoint`. struct tally_question in tally/eligibility.h extends this structure. */
struct tally_check_query {
    /* The artifact's manifest root (32 bytes), or NULL for the artifact of `version`. */
    const uint8_t *manifest_root;
    /* The name of the environment, or NULL for the environment of `endpoint`. */
    const char *environment;
    /* endpoint/<name>, or NULL. */
    const char *endpoint;
    /* model/<name> to count only approvals of this model's versions, or NULL. */
    const char *model;
    /* model/<name>/version/<version> to count only approvals of this version, or NULL. */
    const char *version;
    /* Also return a status proof; see tally/status.h. */
    bool proof;
};

/* The answer to a struct tally_check_query. */
struct tally_check_result {
    /* TALLY_OK if the artifact may run. Otherwise the first reason against it: TALLY_E_ABSENT,
     * TALLY_E_REVOKED, TALLY_E_BLOCKED, TALLY_E_WITHDRAWN, TALLY_E_FAILED, TALLY_E_NOT_APPROVED
     * or TALLY_E_IN_DOUBT; for a strict question also TALLY_E_WARNING. */
    enum tally_err answer;
    /* The answer as human-readable text. */
    const char *why;
    /* The warnings that accompany a yes, as text; "" if there are none. */
    const char *warning;
    /* The name of the environment. */
    const char *environment;
    /* The manifest root of the artifact that was checked. */
    uint8_t manifest_root[32];
    /* The version that is approved or that the query named; "" if none is known. */
    const char *version;
    /* The index of the record that approved the version, or 0 if there is none. */
    uint64_t index;
    /* The time of that record. */
    uint64_t time_ms;
    /* The version of the policy that decided that record, or 0 if no policy was in force. */
    uint64_t policy_version;
    /* The approvers, each as principal/<id>: those whose votes counted or, for an approval from
     * below feature level 7, all voters. */
    const char *const *approvers;
    size_t approvers_count;
    /* The number of records that the node has applied. With a proof, the number of records that
     * the answer covers. */
    uint64_t size;
    /* A status proof for tally_status_verify(); empty unless one was requested. */
    struct tally_bytes proof;
};

/* Selects one page of the versions that are live at endpoints, ordered by endpoint name.
 *
 * Each live version has one row. Anything else that is serving has a row only if it may not
 * run; the row of an alias has model/<name> as its `endpoint`. If the query names an endpoint,
 * the result has one row, for its newest live version. To list everything that is serving, use
 * tally_client_serving() in tally/eligibility.h. */
struct tally_live_query {
    /* The name of an environment, or NULL for all. */
    const char *environment;
    /* The `next` of the previous page, or NULL for the first page. */
    const char *after;
    /* endpoint/<name> to list only this endpoint, even if nothing is live there; or NULL. */
    const char *endpoint;
    /* The 32-byte digest that an artifact records as its alias "weights", to list only
     * endpoints where these weights are live, regardless of the other files; or NULL. */
    const uint8_t *weights;
};

/* One row of a struct tally_live_result. */
struct tally_live_endpoint {
    /* endpoint/<name>. */
    const char *endpoint;
    /* The name of the endpoint's environment. */
    const char *environment;
    /* model/<name>/version/<version>. */
    const char *version;
    /* The manifest root of the live artifact. */
    uint8_t manifest_root[32];
    /* Whether the artifact may run there, as in struct tally_check_result. */
    enum tally_err answer;
    /* As in struct tally_check_result. */
    const char *why, *warning;
    /* The name of the live deployment; "" if nothing is live. */
    const char *deployment;
    /* The name of the deployment that is being rolled out; "" if there is none. */
    const char *next_deployment;
    /* The manifest root of the artifact that is being rolled out. */
    uint8_t next_root[32];
};

/* The result of tally_client_live(). */
struct tally_live_result {
    /* The rows. A page can be empty and still have a `next`. */
    const struct tally_live_endpoint *endpoints;
    size_t endpoints_count;
    /* The `after` of the next query; "" on the last page. */
    const char *next;
    /* The number of records that the node has applied. */
    uint64_t size;
};

/* Selects one page of the open approval requests, or the approval state of one version. */
struct tally_approvals_query {
    /* model/<name>/version/<version>, or NULL for all open requests. */
    const char *version;
    /* The name of an environment, or NULL for all. */
    const char *environment;
    /* principal/<id> to report which items need this person's action, or NULL. */
    const char *person;
    /* The `next` of the previous page, or NULL for the first page. */
    const char *after;
};

/* One person's vote to approve a request. */
struct tally_vote {
    uint8_t event[32]; /* The hash of the event that cast the vote. */
    const char *by;    /* The voter, as principal/<id>. */
    uint64_t time_ms;  /* The time of the vote. */
    const char *lost;  /* Why the vote has stopped counting; "" if it counts. */
};

/* One requirement of the policy in force. */
struct tally_demand {
    /* The requirement, such as "2 approvals (approve) by people with role approver". */
    const char *text;
    /* The shortfall, such as "1 of 2 found"; "" if the requirement is met. */
    const char *lacks;
};

/* The approval state of a version in an environment, with one request for approval if there is
 * one. */
struct tally_approval {
    /* The subject of the version and the name of the environment. */
    const char *version, *environment;
    /* The manifest root of the version. */
    uint8_t manifest_root[32];
    /* The hash of the event that approved the version there, or zeros if there is none. */
    uint8_t transition[32];
    /* The requirements of the policy in force. */
    const struct tally_demand *demands;
    size_t demands_count;
    /* The number of votes that the policy requires, and how many of them are missing. */
    uint32_t votes_needed, votes_missing;
    /* The number of votes that would be missing after a vote by the query's `person`. */
    uint32_t votes_missing_then;
    /* The request is waiting for a vote by the query's `person`. */
    bool waits;
    /* The hash of the request's event. If it is zeros, there is no request, and the remaining
     * fields are empty. */
    uint8_t request[32];
    /* The requester, as principal/<id>. */
    const char *by;
    /* When the request was made, and when it expires (0 if it does not). */
    uint64_t time_ms, expires_ms;
    /* The digest of the policy under which the request was made, or zeros if none was in
     * force. */
    uint8_t policy_digest[32];
    /* The votes that have not been withdrawn. */
    const struct tally_vote *votes;
    size_t votes_count;
    /* Why the request can never be completed; "" if it can be. */
    const char *stuck;
    /* If the request is stuck, a new request could succeed. */
    bool again;
};

/* A pending task other than a vote: an emergency to review, or an erasure to carry out. An
 * emergency is left out if the query's `person` opened it. */
struct tally_duty {
    /* The type number of the event that created the task: breakglass.opened or
     * erasure.requested. */
    uint32_t type;
    /* The event's subject, and its actor as principal/<id> ("" for the root keys). */
    const char *subject, *by;
    /* When the task is due. */
    uint64_t due_ms;
};

/* The result of tally_client_approvals(). */
struct tally_approvals_result {
    /* One entry for each request, in no particular order. If the query names a version and an
     * environment, one more entry describes them without a request. */
    const struct tally_approval *approvals;
    size_t approvals_count;
    /* The `after` of the next query; "" on the last page. */
    const char *next;
    /* The digest of the policy in force, or zeros if there is none. */
    uint8_t policy_digest[32];
    /* If the query names a version, the hashes of the events with the newest results about its
     * artifact. A request for approval should list them. */
    const struct tally_bytes *results;
    size_t results_count;
    /* The number of records that the node has applied. */
    uint64_t size;
    /* At most 256 pending tasks, on the first page of a query for all open requests. */
    const struct tally_duty *duties;
    size_t duties_count;
    /* If the query names a version, at most 4096 licences of its bases and data sets, including
     * those of its sources. */
    const struct tally_input_licence *licences;
    size_t licences_count;
    /* If the query names a version, at most 4096 hashes of its training data. */
    const struct tally_training_content *training;
    size_t training_count;
    /* One entry for each of `approvals`, in the same order. They are empty below feature level
     * 4, while no policy is in force, and for a request that is stuck. */
    const struct tally_approval_metrics *metrics;
    /* If the query names a version, its inputs (beyond 4096, only those with a finding): the
     * declared ones, and then those that a maker attributed. */
    const struct tally_version_input *inputs;
    size_t inputs_count;
    /* If the query names a version, from feature level 5 on: its results, newest first, and at
     * most 64 other failures that concern it. Retracted results appear only if they block. */
    const struct tally_version_result *judged;
    size_t judged_count;
    /* If the query names a version, the principals that count as its authors. */
    const char *const *authors;
    size_t authors_count;
    /* If the query names a version, the newest 64 retractions about its content or that of its
     * inputs, oldest first. */
    const struct tally_retraction *retractions;
    size_t retractions_count;
    /* If the query names a version, its data class or "unknown". */
    const char *data_class;
    /* The classes of the data sets among its inputs. */
    const struct tally_input_class *classes;
    size_t classes_count;
    /* demand_facts[i][k] has the facts of approvals[i].demands[k]. */
    const struct tally_demand_facts *const *demand_facts;
    /* From feature level 8 on, those of `authors` that are named authors. */
    const struct tally_named_author *named_authors;
    size_t named_authors_count;
};

/* What a remark of a dry run states. Read these fields, and never search the remark. */
struct tally_remark_facts {
    /* "advice" if the event may miss its purpose; treat an unknown kind in the same way.
     * "wait" (a delay) and "requirement" name what the policy still requires, apart from votes.
     * The others report a change: "claim_change" (of inputs, licences, tiers or data classes),
     * "approval_change" (of the answer for an approved version), "request_change" (of an open
     * request) and "unlisted_changes" (the number of changes without a remark). */
    const char *kind;
    /* The change ends or shortens a yes, or ends a request. Unlisted changes may do so. */
    bool stops;
    /* The version or data set that changes, and the name of the environment of its approval or
     * request. Each is "" if there is none. */
    const char *subject, *environment;
};

/* One of the statements from which the `why` of a denial is joined. */
struct tally_why_part {
    /* "built_in" (the facts behind a built-in rule), "emergency" (why the named emergency does
     * not help), "permit" (an unmet clause of a permit), "lack" (what an unmet clause lacks),
     * "class_applies" or "class_excludes" (why a rule for a data class does or does not apply),
     * or "miss" (the result would be a failure). A newer node may send other kinds. */
    const char *kind;
    /* The statement, as it appears in `why`. */
    const char *text;
    /* For a part about a rule of the policy, the end of `text`, which does not name the rule,
     * and the rule's name. Otherwise both are "". */
    const char *detail, *rule_name;
    /* The number of that rule and, for "permit" and "lack", the index of the clause in it.
     * `rule` is 0 if there is none. */
    uint32_t rule, clause;
};

/* The result of a dry run with tally_client_ask(). */
struct tally_ask_result {
    /* The decision that the event would get now. Its `index` is 0, because it has no record. */
    struct tally_outcome outcome;
    /* The event would be denied, but only for precondition failures. The caller can fix these,
     * for example with another name or one more signature (docs/spec/rules.md). */
    bool slip;
    /* The facts behind a denial, such as a metric and its limit; "" if the failed rules are all
     * that the node reports. For an allowed event, the threshold that would make it a failed
     * evaluation or a monitoring breach, or "". */
    const char *why;
    const struct tally_effects *effects; /* See tally_client_effects(); NULL if unknown. */
    /* Sentences that tell how an allowed event misses its purpose, or which of its names are
     * not registered (docs/reference/effects.md). */
    const char *const *remarks;
    size_t remarks_count;
    /* The event makes or retracts a claim that changes another, approved version. */
    bool changes_approved;
    /* How the event counts because it misses a threshold: "none", "failure" (a failed
     * evaluation, also if the event is denied) or "breach" (of an allowed monitoring
     * report). */
    const char *miss;
    /* The event is allowed, and misses a threshold of a current approval but none of the
     * policy. */
    bool miss_of_approval;
    /* One entry for each of `remarks`, in the same order. */
    const struct tally_remark_facts *remark_facts;
    /* For a denial, the first 128 parts of `why`. */
    const struct tally_why_part *why_parts;
    size_t why_parts_count;
    /* If the event fails the rule `late_event`, its `claimed_time_ms`, and the time of the
     * restriction that it could undo. Both are in milliseconds since 1970. */
    uint64_t late_claimed_time_ms, late_restriction_time_ms;
    /* The record of that restriction; 0 if the event is not late. */
    uint64_t late_restriction_index;
};

#ifdef __cplusplus
}
#endif
#endif
