/* policy_text - Describes policy clauses, unmet requirements, approvals and results in
 * English. */
#ifndef POLICY_POLICY_TEXT_H
#define POLICY_POLICY_TEXT_H

#include "governance/policy/policy_decide.h"

enum { POLICY_TEXT_SIZE = 1024 };

/* Describe the requirement of a clause, as a phrase that can follow "requires": "an actor with
 * role admin". Returns `to`. */
const char *policy_text_clause(const struct policy *policy, const struct policy_clause *clause,
                               char to[POLICY_TEXT_SIZE]);
/* Likewise, but also state the verdicts that a clause with thresholds tolerates. Released packs
 * and clients depend on the shorter phrase; use this one to show a policy's rules. `size` is in
 * bytes, and POLICY_TEXT_EXACT_SIZE avoids truncation. Returns `to`. */
enum { POLICY_TEXT_EXACT_SIZE = 32 * 1024 };
const char *policy_text_clause_exact(const struct policy *policy,
                                     const struct policy_clause *clause, char *to, size_t size);
/* Explain why a clause does not hold: "1 of 2 found". Returns `to`. */
const char *policy_text_lack(const struct policy_clause *clause, const struct policy_view *view,
                             const struct policy_miss *miss, char to[POLICY_TEXT_SIZE]);
/* Does the clause require that an event names authors? POLICY_AUTHORS_REMEDY then says what to
 * do, in words that fit the command, the libraries and the HTTP API. */
bool policy_asks_authors(const struct policy_clause *clause);
#define POLICY_AUTHORS_REMEDY                                                                  \
    "add --authors=PRINCIPAL (the option 'authors' in a program) with the person who started " \
    "the job or, for a scheduled job, the person who is responsible for the service"
/* Does policy_text_lack() state only a threshold that a result does not meet? */
bool policy_lack_is_threshold(const struct policy_clause *clause,
                              const struct policy_view *view, const struct policy_miss *miss);
/* The key of a clause in the policy language, such as "actor_role". The text is static. */
const char *policy_clause_kind(enum policy_clause_type type);
/* Name a set of roles: "author or deployer". Returns `to`. */
const char *policy_text_roles(const struct policy *policy, uint64_t roles,
                              char to[POLICY_TEXT_SIZE]);
/* Say who can meet a clause: "by people with role approver, excluding any author". Returns
 * `to`. */
const char *policy_text_approvers(const struct policy *policy,
                                  const struct policy_approvals *clause,
                                  char to[POLICY_TEXT_SIZE]);
/* Explain which data give the event its class, or how to state an unknown one, as a phrase that
 * can follow "because". It is "" if the rule names no class. Returns `to`. */
const char *policy_text_class(const struct policy_rule *rule, const struct policy_view *view,
                              char to[POLICY_TEXT_SIZE]);
/* Explain whether an approval counts for a clause: "principal/bo (approve): the approval
 * counts". Returns `to`. */
const char *policy_text_approval(const struct policy_approvals *clause,
                                 const struct policy_view *view,
                                 const struct policy_approval *approval,
                                 char to[POLICY_TEXT_SIZE]);
/* Like policy_approval_void(), but a vote that lapsed with POLICY_LAPSE_VOTER gives the
 * condition of the clause that it still does not meet, if there is one. */
enum policy_void policy_approval_cause(const struct policy_approvals *clause,
                                       const struct policy_view *view,
                                       const struct policy_approval *approval);
/* Explain why a clause does not count a result that it is about, as a phrase that can follow
 * "because": "it is too old". It is "" if the clause counts the result. Returns `to`. */
const char *policy_text_refusal(const struct policy_evidence_need *need,
                                const struct policy_view *view,
                                const struct policy_result *result, char to[POLICY_TEXT_SIZE]);
/* Describe one result, and why the clause does not count it: "fairness, suite bias: failed, 1h
 * old, by principal/eva". Returns `to`. */
const char *policy_text_result(const struct policy_evidence_need *need,
                               const struct policy_view *view,
                               const struct policy_result *result, char to[POLICY_TEXT_SIZE]);

#endif
