/* policy - Defines the governance policy in memory, and its canonical encoding.
 *
 * A policy is a list of rules. A rule matches events by their type, subject and other facts,
 * and it holds if all of its clauses hold. An event is allowed when no matching FORBID holds,
 * every matching REQUIRE holds, and at least one matching PERMIT holds (policy_decide.h).
 * docs/reference/policy-language.md describes the language.
 *
 * Encoding   proto/policy.proto, in canonical form: equal policies have equal encodings.
 * Ownership  A struct policy borrows from the arena in which it was decoded or built.
 * Threads    There is no shared state. */
#ifndef POLICY_POLICY_H
#define POLICY_POLICY_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "formats/event/threshold.h"
#include "governance/policy/policy_words.h"

enum {
    POLICY_RULES_MAX = 256,
    POLICY_CLAUSES_MAX = 8,     /* of one rule */
    POLICY_APPROVALS_MAX = 256, /* APPROVALS clauses of one policy */
    POLICY_NAMES_MAX = 64,      /* roles, and environments */
    POLICY_SUBJECTS_MAX = 8,    /* prefixes of one rule */
    POLICY_TEXTS_MAX = 16,      /* constants of one FIELD clause */
    POLICY_LICENCES_MAX = 64,   /* in one list of a LICENCES clause */
    POLICY_COUNT_MAX = 16,      /* approvals or suites that one clause requires */
    POLICY_SIZE_MAX = LIMIT_EVENT_SIZE - 2048, /* leaves space for the enclosing event */

    /* Lower ids belong to the built-in rules, which no policy can disable. */
    POLICY_RULE_ID_MIN = 1024,
    POLICY_RULE_ID_MAX = 65535,
    POLICY_RULE_NO_PERMIT = 1023, /* "no rule of the policy permits this" */
};

/* 0 and "" match anything, unless noted otherwise. Sets are bit masks of 1 << value. */
struct policy_match {
    uint64_t events[2]; /* by event type number (policy_words.h); both 0: any */
    uint32_t subjects_count;
    const char *const *subjects; /* ascending */
    uint64_t environments;       /* by index in policy->environments */
    uint8_t tier_min, tier_max;  /* both 0: any */
    uint32_t kinds, classes, actors;
};

static inline bool policy_names_event(const struct policy_match *match, uint32_t event)
{
    return (match->events[0] | match->events[1]) == 0 ||
           (match->events[event / 64] >> (event % 64) & 1) != 0;
}

enum policy_clause_type {
    POLICY_CLAUSE_ACTOR_ROLE = 1, /* numbers of the oneof in policy.proto */
    POLICY_CLAUSE_APPROVALS,
    POLICY_CLAUSE_EVIDENCE,
    POLICY_CLAUSE_BASE_OK,
    POLICY_CLAUSE_DATA_OK,
    POLICY_CLAUSE_FIELD,
    POLICY_CLAUSE_DELAY,
    POLICY_CLAUSE_STATE,
    POLICY_CLAUSE_OPEN,
    POLICY_CLAUSE_VALID_FOR, /* always holds; limits the lifetime of an approval */
    POLICY_CLAUSE_LICENCES,
    POLICY_CLAUSE_MONITOR, /* always holds; makes a monitoring report a breach */
    POLICY_CLAUSE_RECIPE,
    POLICY_CLAUSE_INPUT_EVIDENCE, /* holds for every event but a promotion */
};

struct policy_approvals {
    uint64_t roles; /* not 0 */
    uint32_t count;
    enum policy_distinct distinct;
    uint32_t exclude;
    bool human_only;
    uint64_t max_age_ms;
    uint32_t meanings; /* not 0 */
};

/* The approvals that the recipe of a transition needs. */
struct policy_recipe_need {
    uint64_t roles; /* not 0 */
    uint32_t count, exclude;
    uint64_t max_age_ms;
};

struct policy_evidence_need {
    enum policy_evidence_kind kind;
    const char *suite;
    enum policy_verdict at_least;
    uint32_t count;
    uint64_t max_age_ms;
    uint64_t by_roles;
    bool exclude_author;
    struct thresholds thresholds;    /* only for the kinds of evaluations */
    enum policy_test_data test_data; /* 0: any; only for the kinds of evaluations */
};

/* The attestation that each base, or each data set, of a promoted version needs. */
struct policy_input_need {
    bool of_data; /* otherwise of bases */
    enum policy_attestation_kind kind;
    enum policy_verdict at_least; /* not FAILED */
    uint64_t by_roles;            /* 0: any recorder */
};

struct policy_field_need {
    const char *name;
    enum policy_op op;
    uint64_t number;
    uint32_t texts_count;
    const char *const *texts; /* ascending */
};

/* The accepted licences of one kind of input (licence.h). */
struct policy_licence_list {
    uint32_t count;           /* 0: inputs of this kind are not restricted */
    const char *const *texts; /* ascending */
};

struct policy_monitor {
    enum policy_monitoring kind;
    struct thresholds thresholds; /* not empty, and none is relative */
};

struct policy_clause {
    enum policy_clause_type type;
    union {
        uint64_t actor_roles;
        struct policy_approvals approvals;
        struct policy_recipe_need recipe;
        struct policy_evidence_need evidence;
        struct policy_input_need input_evidence;
        bool input_needed; /* BASE_OK, DATA_OK */
        struct policy_field_need field;
        struct {
            struct policy_licence_list base, data;
        } licences;
        struct policy_monitor monitor;
        uint64_t delay_ms;
        uint64_t valid_for_ms; /* not 0 */
        struct {
            uint32_t states;
            bool negated;
        } state;
        struct {
            uint32_t severity; /* 0: break-glass */
            bool negated;
        } open;
    };
};

struct policy_rule {
    uint16_t id;
    const char *name;
    enum policy_effect effect;
    struct policy_match match;
    uint32_t clauses_count;
    const struct policy_clause *clauses;
};

struct policy {
    const char *name;
    uint32_t roles_count, environments_count, rules_count;
    const char *const *roles;        /* ascending */
    const char *const *environments; /* ascending */
    const struct policy_rule *rules; /* by id */
    /* The grace period for an artifact whose training data are withdrawn; 0 selects
     * default_grace_ms (authority/in_force.h). */
    uint64_t keep_withdrawn_ms;
};

/* Decode a policy, and check every constraint that is documented in policy.proto and in this
 * file. Errors: TALLY_E_TOO_LARGE (over POLICY_SIZE_MAX), TALLY_E_MALFORMED,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err policy_decode(struct bytes bytes, struct arena *arena,
                                             struct policy *ret_policy,
                                             struct tally_diag *diag);
/* Decode the first policy of a ledger that begins at this feature level. Errors: those of
 * policy_decode(); TALLY_E_MALFORMED also if policy_level() is higher. */
TALLY_NODISCARD enum tally_err policy_decode_at(struct bytes bytes, uint32_t level,
                                                struct arena *arena, struct policy *ret_policy,
                                                struct tally_diag *diag);
/* Encode a policy. It must respect the limits and sort orders of this file, or the result will
 * not decode. The result's data is NULL if memory runs out. */
struct bytes policy_encode(const struct policy *policy, struct arena *arena);
/* Compute the SHA-256 of the encoding, by which approvals and decisions identify the policy. */
void policy_digest(struct bytes encoded, struct tally_hash *ret_digest);

/* The lowest feature level (formats/event/level.h) at which every node can decode and apply the
 * policy. A ledger below that level treats the policy as malformed. */
uint32_t policy_level(const struct policy *policy);

/* The bit of a role, or an environment; 0: the policy does not name it. */
uint64_t policy_role_bit(const struct policy *policy, const char *role);
uint64_t policy_environment_bit(const struct policy *policy, const char *environment);
/* The rule with this id, or NULL. */
const struct policy_rule *policy_rule_of(const struct policy *policy, uint32_t id);
/* May a rule with this effect have such a clause? A FORBID may not depend on approvals,
 * evidence, inputs or a delay, because removing one of these must never allow an event. Only a
 * REQUIRE may have VALID_FOR or MONITOR. */
bool policy_clause_fits(enum policy_effect effect, enum policy_clause_type type);

#endif
