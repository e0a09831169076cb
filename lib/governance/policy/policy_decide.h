/* policy_decide - Evaluates a policy for one event, using facts that the caller has gathered.
 * It also assigns approvers to approval seats.
 *
 * An event is allowed if no matching FORBID holds, every matching REQUIRE holds, and a matching
 * PERMIT holds. The caller must already have checked that the actor may sign at all.
 *
 * The evaluation is a pure, thread-safe function without allocation, I/O, clock or recursion.
 * The order of rules, clauses, persons, approvals, evidence and fields never affects the
 * result. The node, the simulator, replay and the tools all use it.
 *
 * Ages      An approval or result that is exactly max_age old counts; one that is a millisecond
 *           older does not. A delay is over when exactly that much time has passed. An approval
 *           or pass dated in the future does not count, but a failure does.
 * Persons   A person fills at most one approval seat across the APPROVALS clauses of all
 *           matching REQUIRE rules and of the PERMIT that holds, however many keys the person
 *           has.
 * Evidence  For each kind and suite, the newest unretracted failure hides every pass that is
 *           not newer, regardless of who recorded it. A pass that the clause does not accept
 *           (too old, or by the wrong principal) neither counts nor hides a failure. Removing a
 *           pass can therefore never allow an event. A result that misses a threshold of
 *           the clause is a failure, and one that lacks a metric is not accepted. */
#ifndef POLICY_POLICY_DECIDE_H
#define POLICY_POLICY_DECIDE_H

#include <stdbool.h>
#include <stdint.h>

#include "governance/policy/policy.h"

enum {
    POLICY_PERSONS_MAX = 64, /* a set of persons is a u64 */
    POLICY_GIVEN_MAX = 256,  /* approvals */
    POLICY_RESULTS_MAX = 256,
    POLICY_IN_USE_MAX = 64, /* versions that a result is compared with */
    POLICY_FIELDS_MAX = 32,
    POLICY_NOBODY = 255,
    POLICY_FAILED_MAX = POLICY_RULES_MAX + 1,
    POLICY_MISSES_MAX = POLICY_RULES_MAX * POLICY_CLAUSES_MAX,
};

/* A principal. It is listed once, however many keys it has and parts it plays. */
struct policy_person {
    const char *id;          /* for explanations */
    const char *unit, *site; /* "": unknown, so the person fills no seat that needs one */
    uint64_t roles;          /* in force now for this subject: policy_role_bit() */
    enum policy_actor kind;
    bool active; /* neither suspended nor affected by a compromised key */
};

/* Why an approval is stale, for explanations. */
enum policy_lapse {
    POLICY_LAPSE_UNKNOWN,
    POLICY_LAPSE_KEY,      /* its key is revoked or compromised */
    POLICY_LAPSE_EVIDENCE, /* a result has failed or was retracted */
    POLICY_LAPSE_VOTER,    /* no clause counts it with the roles that its voter has kept */
    POLICY_LAPSE_FACTS,    /* its review showed other inputs, licences or a lower tier */
};

struct policy_approval {
    uint8_t person; /* index in `persons` */
    enum policy_meaning meaning;
    bool stale; /* it is not for the current decision, or its key no longer counts */
    uint64_t time_ms;
    enum policy_lapse lapse; /* with `stale` */
};

/* An approval of the recipe that a transition names. It is never a vote. */
struct policy_recipe_approval {
    uint8_t person; /* index in `persons`, or POLICY_NOBODY */
    uint64_t roles; /* that the person has held ever since; 0: the approval does not count */
    uint64_t time_ms;
};

/* How a result fares with all thresholds that apply to it; the later value prevails. */
enum policy_limits {
    POLICY_LIMITS_NONE, /* no threshold applies */
    POLICY_LIMITS_MET,
    POLICY_LIMITS_LACKING, /* it lacks a metric or a baseline */
    POLICY_LIMITS_MISSED,
};

/* A result for the artifact that the decision is about. */
struct policy_result {
    enum policy_evidence_kind kind;
    const char *suite; /* "": none */
    enum policy_verdict verdict;
    bool measured; /* nobody typed a verdict; `verdict` is then INCONCLUSIVE */
    bool retracted;
    /* With `retracted`: its recorder has not retracted it with a sound key. It is never a pass,
     * but it can still be a failure. */
    bool may_fail;
    struct tally_hash test_digest; /* zeros if it has no metrics */
    struct metrics metrics;
    uint8_t in_use;  /* of a baseline: the index of its version in `versions_in_use`, or 0 */
    uint8_t by;      /* index in `persons`, or POLICY_NOBODY */
    uint64_t behind; /* persons on whose behalf, or under whose responsibility, it was given */
    uint64_t time_ms, index;   /* ordered by time, then by record index */
    const char *training_data; /* the training data that it was measured on; NULL: none */
    const char *stopped_data;  /* likewise, data that are in quarantine or withdrawn */
    bool names_data;           /* the evaluation names a data set that it was measured on */
    /* From feature level 5 on: */
    bool of_other_model;       /* it was recorded under another model */
    bool of_copy;              /* it is about another artifact with an equal behaviour digest */
    enum policy_limits limits; /* policy_evidence_limit() */
    bool too_few; /* likewise, from level 6 on: some thresholds for it demand more samples */
};

/* A licence that applies to an input. An input can have several, and all must be accepted. */
struct policy_licence {
    const char *input;     /* its subject */
    bool is_data;          /* otherwise it is judged as a base */
    const char *text;      /* "": no registration states one */
    const char *stated_by; /* the subject whose registration states it */
};

/* An attestation of an input. Of those that no longer count, only failures are listed. */
struct policy_attestation {
    enum policy_attestation_kind kind;
    enum policy_verdict verdict;
    const char *check;         /* "" unless it checks data */
    const char *recorder;      /* principal/<id> */
    uint64_t roles;            /* that the recorder has now for the input */
    uint64_t index;            /* of its record */
    uint64_t retraction_index; /* of the record that has ended a failure; otherwise 0 */
};

/* A base or a data set that a promotion examines. policy_input_sort() orders its items. */
struct policy_attested {
    const char *subject;
    bool is_data;
    uint32_t count;
    struct policy_attestation *items;
};

struct policy_field {
    const char *name; /* once in the list */
    const char *text; /* NULL: a number */
    uint64_t number;  /* flags are 0 and 1 */
};

/* The facts about one event. Zero or "" means that the fact does not apply to the event, so a
 * rule that names the fact does not match. A fact that applies but cannot be determined is
 * listed in `unknown`; every REQUIRE and FORBID that names it then matches, and no PERMIT
 * does. */
struct policy_view {
    uint32_t event; /* event type number (policy_words.h) */
    const char *subject, *environment;
    /* "production", "staging", "test" or "development". A rule that names the kind matches like
     * one that names the environment. NULL or "": none, as below feature level 4. */
    const char *environment_kind;
    enum policy_tier tier;
    enum policy_kind kind;
    enum policy_class data_class;
    uint32_t unknown; /* enum event_fact */
    /* The data set that states the class or, if the class is unknown, one that has none. NULL:
     * the version declares no data, or the class is the event's own. */
    const char *data_class_of;
    /* The versions that a promoted version is derived from, and their kinds as 1 << kind. A
     * REQUIRE or FORBID that names one of them matches too. */
    uint32_t ancestors_count, ancestor_kinds;
    const char *const *ancestors;
    /* The rules of older feature levels. All are false at the newest level. */
    bool inconclusive_fails;     /* an inconclusive result fails a clause */
    bool any_pass_replaces_miss; /* whoever recorded it */
    bool ignores_min_samples;    /* a result with too few samples can fail, and be a baseline */
    bool shares_baselines;       /* among clauses that differ only in their thresholds */
    bool failures_ended; /* the findings of all failures have, so their misses do not persist */
    bool keeps_tier;     /* a model.updated changes no tier; from feature level 7 on */

    uint32_t persons_count, approvals_count, results_count, fields_count;
    const struct policy_person *persons;
    const struct policy_approval *approvals;
    const struct policy_result *results;
    const struct policy_field *fields;
    /* The version that max_drop and max_rise compare with, and its results. NULL: none. */
    const char *version_in_use;
    uint32_t baselines_count;
    const struct policy_result *baselines;
    /* From feature level 5 on there can be several, and `baselines` has the results of all.
     * `version_in_use` is then the one with the index `in_use`. */
    uint32_t versions_in_use_count, in_use;
    const char *const *versions_in_use;
    bool too_many_in_use; /* there are more than POLICY_IN_USE_MAX, and so no baselines */
    uint8_t actor;        /* index in `persons` */
    /* Sets in which bit n stands for persons[n]. They include everyone on whose behalf, or
     * under whose responsibility, the action was taken. Evaluators are all who recorded a
     * result, even a retracted one. */
    uint64_t requesters, authors, evaluators, deployers, owners;
    /* From feature level 8 on. Their votes and passes are excluded like those of `authors`, but
     * their misses and baselines count as if they were independent. */
    uint64_t named_authors;

    enum policy_input base, data; /* the worst status of each kind; 0: none is named */
    uint32_t licences_count;
    const struct policy_licence *licences;
    uint32_t inputs_count; /* 0 unless the event is a promotion */
    const struct policy_attested *inputs;
    enum policy_monitoring report_kind; /* of a monitoring report; otherwise 0 */
    struct metrics report_metrics;
    uint32_t states;    /* 1 << enum policy_state */
    uint32_t incidents; /* 1 << enum policy_severity, of those that are open */
    bool unreviewed_breakglass;
    bool by_recipe;                  /* it is a transition that names a recipe */
    uint32_t recipe_approvals_count; /* at most 32 */
    const struct policy_recipe_approval *recipe_approvals;
    uint64_t requested_ms; /* 0: there is no request */
    uint64_t now_ms;
};

struct policy_decision {
    bool allowed;
    uint16_t permitted_by;      /* the smallest id of the PERMITs that hold; 0: none does */
    uint32_t approvals_missing; /* further approvals that the REQUIRE rules need */
    uint32_t failed_count;
    /* Rule ids in ascending order: each FORBID that holds and each REQUIRE that does not. If no
     * PERMIT holds, it also lists the PERMITs that matched, or POLICY_RULE_NO_PERMIT if none
     * matched. It is empty if the event is allowed. */
    uint16_t failed[POLICY_FAILED_MAX];
};

/* Why a clause does not hold. */
enum policy_lack {
    POLICY_LACK_NONE,
    POLICY_LACK_ROLE,
    POLICY_LACK_APPROVALS,  /* only `have` of `need` approvals count */
    POLICY_LACK_SHARED,     /* enough approvals, but another clause needs the same persons */
    POLICY_LACK_EVIDENCE,   /* only `have` of `need` suites qualify; none failed */
    POLICY_LACK_FAILURE,    /* the newest result of a suite is below the required verdict */
    POLICY_LACK_INPUT_NONE, /* none is named */
    POLICY_LACK_INPUT,      /* an input is not usable */
    POLICY_LACK_FIELD_NONE, /* the event has no such field, or one of another type */
    POLICY_LACK_FIELD,
    POLICY_LACK_REQUEST, /* there is no request from which to measure the delay */
    POLICY_LACK_DELAY,   /* only `have` of `need` milliseconds have passed */
    POLICY_LACK_RECIPE,  /* none is named, or only `have` of `need` approvals of it count */
    POLICY_LACK_STATE,
    POLICY_LACK_OPEN,
    POLICY_LACK_LICENCE, /* view->licences[have] is not accepted */
    /* `need` inputs do not meet the clause, and view->inputs[have] is one that: */
    POLICY_LACK_INPUT_EVIDENCE, /* has no accepted attestation */
    POLICY_LACK_INPUT_FAILURE,  /* has an open failure */
};

struct policy_miss {
    uint16_t rule; /* index in policy->rules */
    uint8_t clause;
    enum policy_lack lack;
    uint64_t have, need;
    /* EVIDENCE: the newest result that fails, or else that lacks a metric; or NULL. */
    const struct policy_result *result;
};

/* The clauses that do not hold, of each REQUIRE and PERMIT that failed. */
struct policy_misses {
    uint32_t count;
    struct policy_miss items[POLICY_MISSES_MAX];
};

/* Are all counts, indexes and enum values of the view within their ranges? */
bool policy_view_valid(const struct policy_view *view);

/* Decide. The view must be valid (asserted). `misses` may be NULL. Cannot fail. */
void policy_decide(const struct policy *policy, const struct policy_view *view,
                   struct policy_decision *ret_decision, struct policy_misses *misses);

/* Does the rule match the event? Its clauses are not looked at. */
bool policy_matches(const struct policy *policy, const struct policy_rule *rule,
                    const struct policy_view *view);
/* Does the rule have a clause that requires approvals? */
bool policy_asks_approvals(const struct policy_rule *rule);

/* The shortest VALID_FOR of the rules that match the event, in milliseconds; 0: no limit. */
uint64_t policy_valid_for_ms(const struct policy *policy, const struct policy_view *view);

/* Why an approval does not count for a clause, however many others do. */
enum policy_void {
    POLICY_VOID_NONE, /* it counts */
    POLICY_VOID_STALE,
    POLICY_VOID_MEANING,
    POLICY_VOID_INACTIVE,
    POLICY_VOID_ROLE,
    POLICY_VOID_NOT_HUMAN,
    POLICY_VOID_EXCLUDED,
    POLICY_VOID_OLD,
    POLICY_VOID_GROUP, /* the person's unit or site is not known */
};
enum policy_void policy_approval_void(const struct policy_approvals *clause,
                                      const struct policy_view *view,
                                      const struct policy_approval *approval);
/* Does the approval count for a clause of any matching rule? The result is also true if no
 * matching rule requires approvals. */
bool policy_vote_counts(const struct policy *policy, const struct policy_view *view,
                        const struct policy_approval *approval);

/* ---- seats ----------------------------------------------------------------------------- */

/* Assigns approvers to the approval seats of several APPROVALS clauses.
 *
 * This is a maximum-flow problem. Each clause has a number of seats, and each person fills at
 * most one seat in total. If a clause requires different units or sites, each unit or site
 * fills at most one of its seats. The problem is bounded by POLICY_APPROVALS_MAX clauses and
 * POLICY_PERSONS_MAX persons, and is solved without allocation or recursion. Results do not
 * depend on the order of clauses or persons. Thread-safe. */

struct policy_seats_clause {
    uint64_t eligible; /* persons */
    uint8_t count, filled;
    enum policy_distinct distinct;
    uint16_t rule; /* for the caller's use */
    uint8_t clause;
    bool short_of; /* set by policy_seats_short() */
};

struct policy_seats {
    const struct policy_person *persons;
    uint32_t persons_count, clauses_count;
    struct policy_seats_clause clauses[POLICY_APPROVALS_MAX];
    uint16_t holds[POLICY_PERSONS_MAX]; /* each person's clause, or POLICY_SEATS_FREE */
    /* known[distinct] is the set of persons whose unit or site is known. For each of them,
     * same_unit and same_site hold the persons who share it, including that person. */
    uint64_t known[POLICY_DISTINCT_SITE + 1];
    uint64_t same_unit[POLICY_PERSONS_MAX], same_site[POLICY_PERSONS_MAX];
};
enum { POLICY_SEATS_FREE = UINT16_MAX };

/* Start an assignment. `persons` is borrowed for as long as `seats` is used. */
void policy_seats_begin(struct policy_seats *seats, const struct policy_person *persons,
                        uint32_t count);
/* Add a clause and fill as many seats as possible, reassigning persons where that helps. Seats
 * that were filled stay filled. Returns the number of newly filled seats. */
uint32_t policy_seats_add(struct policy_seats *seats, const struct policy_seats_clause *clause);
/* Mark the clauses that lack approvers: those with empty seats, and those that compete with
 * them for the same persons (the source side of the minimum cut). Returns their number. */
uint32_t policy_seats_short(struct policy_seats *seats);
/* Return how many seats of an added clause could be filled if it were the only clause; at most
 * its `count`. */
uint32_t policy_seats_alone(const struct policy_seats *seats,
                            const struct policy_seats_clause *clause);

#endif
