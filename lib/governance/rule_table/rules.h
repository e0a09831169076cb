/* rules - Lists the built-in rules by which an event can be denied.
 *
 * decide() reports which rules fail. Denial messages, 'tally help rules' and
 * docs/spec/rules.md are generated from this table. Rule numbers are stored in the record
 * of every denied event, so neither a number nor a name may ever be reused. Thread-safe; static
 * data. */
#ifndef RULE_TABLE_RULES_H
#define RULE_TABLE_RULES_H

#include <stddef.h>
#include <stdint.h>

enum rule {
    RULE_KEY_REVOKED = 1,
    RULE_TYPE_CLOSED = 2,
    RULE_ROLE_MISSING = 3,
    RULE_ROLE_EXPIRED = 4,
    RULE_REF_UNKNOWN = 5,
    RULE_REF_DENIED = 6,
    RULE_HEAD_MISMATCH = 7,
    RULE_SUBJECT_EXISTS = 8,
    RULE_PRINCIPAL_ABSENT = 9,
    RULE_OWNER_ABSENT = 10,
    RULE_KEY_EXISTS = 11,
    RULE_KEY_ABSENT = 12,
    RULE_KEY_GONE = 13,
    RULE_SINCE_RANGE = 14,
    RULE_ROLE_UNKNOWN = 15,
    RULE_ROLE_ABSENT = 16,
    RULE_ROLE_LIMIT = 17,
    RULE_MODEL_ABSENT = 18,
    RULE_BASE_ABSENT = 19,
    RULE_BASE_REF = 20,
    RULE_VERSION_ABSENT = 21,
    RULE_MANIFEST_MISMATCH = 22,
    RULE_VERSION_REF = 23,
    RULE_CONFIG_VERSION = 24,
    RULE_CHANGE_PENDING = 25,
    RULE_MEMBER_INVALID = 26,
    RULE_POLICY_INVALID = 27,
    RULE_SUBJECT_ABSENT = 28,
    RULE_SUBJECT_ENDED = 29,
    RULE_PARENT_ABSENT = 30,
    RULE_PARENT_ENDED = 31,
    RULE_REF_TYPE = 32,
    RULE_REF_SUBJECT = 33,
    RULE_REF_RETRACTED = 34,
    RULE_RUN_OPEN = 35,
    RULE_SIZE_RANGE = 36,
    RULE_POLICY_VERSION = 37,
    RULE_POLICY_PREVIOUS = 38,
    RULE_POLICY_MALFORMED = 39,
    RULE_POLICY_NAME = 40,
    RULE_POLICY_PENDING = 41,
    RULE_POLICY_DELAY = 42,
    RULE_POLICY_ADMINS = 43,
    RULE_POLICY_LOCK_OUT = 44,
    RULE_FACTS_LIMIT = 45,
    RULE_RESPONSIBILITY = 46,
    RULE_QUORUM = 47,
    RULE_RESPONSIBLE_ABSENT = 48,
    RULE_RESULT_LIMIT = 49,
    RULE_SUSPENDED = 50,
    RULE_SUSPENDED_ALREADY = 51,
    RULE_SUSPENSION_ABSENT = 52,
    RULE_ROTATED_BY = 53,
    RULE_KEY_LIMIT = 54,
    RULE_LOCK_OUT = 55,
    RULE_UNCONFIRMED = 56,
    RULE_BASIS_LIMIT = 57,
    RULE_KEY_UNASKED = 58,
    RULE_EMERGENCY_LIMIT = 60,
    RULE_EMERGENCY_OPEN = 61,
    RULE_REVIEW_OVERDUE = 62,
    RULE_EMERGENCY_ABSENT = 63,
    RULE_EMERGENCY_USES = 64,
    RULE_PARTICIPANT = 65,
    RULE_COMMITMENT_ABSENT = 66,
    RULE_COMMITMENT_GONE = 67,
    RULE_ERASURE_ABSENT = 68,
    RULE_ERASURE_EARLY = 69,
    RULE_HELD = 70,
    RULE_RETAINED = 71,
    RULE_HOLD_LIMIT = 72,
    RULE_RETENTION_SHORTER = 73,
    RULE_BYTES_REVOKED = 75,
    RULE_BYTES_QUARANTINED = 76,
    RULE_BYTES_TAINTED = 77,
    RULE_BASE_DEPRECATED = 78,
    RULE_LINEAGE_LIMIT = 79,
    RULE_QUARANTINE_OTHER = 80,
    RULE_TWO_PERSONS = 81,
    RULE_NAMED_ABSENT = 82,
    RULE_RUN_OUTPUT = 83,
    RULE_MERGED_OTHER = 84,
    RULE_ENVIRONMENT_ABSENT = 85,
    RULE_STAGE_OTHER = 86,
    RULE_POLICY_OTHER = 87,
    RULE_EVIDENCE_ABSENT = 88,
    RULE_REQUEST_ABSENT = 89,
    RULE_REQUEST_OVER = 90,
    RULE_REQUEST_OTHER = 91,
    RULE_APPROVAL_LIMIT = 92,
    RULE_APPROVAL_ABSENT = 93,
    RULE_NOT_YOURS = 94,
    RULE_VERSION_ENDED = 95,
    RULE_NOT_APPROVED = 96,
    RULE_ALIAS_OTHER = 97,
    RULE_DEPLOYMENT_OPEN = 98,
    RULE_DEPLOYMENT_OTHER = 99,
    RULE_ROOT_KEYS = 110,
    RULE_ROOT_PREVIOUS = 111,
    RULE_ROOT_SIGNERS = 112,
    RULE_LEVEL_OTHER = 113,
    RULE_LEVEL_SUPPORT = 114,
    RULE_VOTE_VOID = 115,
    RULE_BYTES_FAILED = 116,
    RULE_INPUT_WITHDRAWN = 117,
    RULE_GROUND_RETRACTED = 118,
    RULE_APPROVAL_STOLEN = 119,
    RULE_SET_ASIDE_BY_TWO = 120,
    RULE_OBJECTION_ABSENT = 121,
    RULE_APPROVAL_EXPIRED = 122,
    RULE_FAILURE_NOT_YOURS = 123,
    RULE_ENDPOINT_LIMIT = 124,
    RULE_RECOVERY_ABSENT = 125,
    RULE_DELEGATION_NOT_YOURS = 126,
    RULE_DELEGATION_TYPE = 127,
    RULE_DELEGATION_EXPIRY = 128,
    RULE_DELEGATION_LIMIT = 129,
    RULE_DELEGATION_ABSENT = 130,
    RULE_RECIPE_ABSENT = 132,
    RULE_RECIPE_OVER = 133,
    RULE_RECIPE_SCOPE = 134,
    RULE_RECIPE_ORIGIN = 135,
    RULE_RECIPE_RESULTS = 136,
    RULE_RECIPE_HISTORY = 137,
    RULE_RECIPE_UNAPPROVED = 138,
    RULE_RECIPE_APPROVER = 139,
    RULE_RECIPE_INVALID = 140,
    RULE_RECIPE_OTHER = 141,
    RULE_PERSON_REQUIRED = 142,
    RULE_KEY_INVALID = 150,
    RULE_PASSKEY_FORBIDDEN = 151,
    RULE_DATASET_UNKNOWN = 152,
    RULE_CORRECTION_BY_TWO = 153,
    RULE_CORRECTION_TARGET = 154,
    RULE_COMMENT_FORBIDDEN = 155,
    RULE_COMMENT_LIMIT = 156,
    RULE_ANSWER_LIMIT = 157,
    RULE_SUBJECT_RETRACTED = 158,
    RULE_RETRACTION_BY_AUTHORS = 159,
    RULE_RETRACTION_IN_USE = 160,
    RULE_RETRACTION_ENDS_FINDING = 161,
    RULE_POLICY_FORGED = 165,
    RULE_LATE_EVENT = 166,
    RULE_AUTHOR_UNKNOWN = 167,
    RULE_ROLLED_BACK = 168,
};
enum {
    RULES_MAX = 176, /* an upper bound on the count and on the numbers of built-in rules */
    /* This number means that no rule of the policy in force permits the event. Higher numbers
     * are the ids of that policy's rules. */
    RULES_OF_POLICY = 1023,
};

/* The kind of a rule determines whether a denial is recorded. Commands check with the node
 * first, and by default do not submit an event that would fail only preconditions. */
enum rule_kind {
    PRECONDITION = 1, /* a precondition that the caller can fix, such as a missing signature */
    AUTHORITY, /* the actor lacks authority or the artifact is blocked; always recorded */
};

struct rule_info {
    uint16_t number;
    const char *name; /* such as "key_revoked"; used in messages and in JSON */
    enum rule_kind kind;
    const char *text;   /* completes the sentence "the event is denied because ..." */
    const char *remedy; /* how to fix it; NULL if there is no general remedy */
    uint32_t since;     /* the first feature level at which it is checked; 0: all */
    uint16_t unless[3]; /* it is not checked if one of these rules fails; ends at 0 */
};

/* Return all built-in rules in order of their numbers, followed by RULES_OF_POLICY. */
const struct rule_info *rules_all(size_t *ret_count);
/* Never returns NULL. There is a generic row for the rules of a policy, and one for unknown
 * numbers, which a newer ledger may use. */
const struct rule_info *rule_info(uint16_t number);
const char *rule_name(uint16_t number);

#endif
