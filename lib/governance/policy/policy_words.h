/* policy_words - Defines the keywords of the policy language and their numeric values.
 *
 * There is one table for each kind of keyword. The codec, the YAML reader, the explanations and
 * the docs all read these tables. The numbers are part of encoded policies and must never be
 * reused. Thread-safe; static data. */
#ifndef POLICY_POLICY_WORDS_H
#define POLICY_POLICY_WORDS_H

#include <stdint.h>

#include "formats/event/event_types.h"

/* RiskTier, VersionKind, DataClass, PrincipalKind and Meaning of event.proto. */
#define POLICY_TIER_TABLE(X)                                                                   \
    X(1, LOW, "low")                                                                           \
    X(2, MEDIUM, "medium")                                                                     \
    X(3, HIGH, "high")
#define POLICY_KIND_TABLE(X)                                                                   \
    X(1, ADAPTER, "adapter")                                                                   \
    X(2, FULL, "full")                                                                         \
    X(3, MERGE, "merge")                                                                       \
    X(4, QUANTISED, "quantised")
#define POLICY_CLASS_TABLE(X)                                                                  \
    X(1, PUBLIC, "public")                                                                     \
    X(2, INTERNAL, "internal")                                                                 \
    X(3, CONFIDENTIAL, "confidential")                                                         \
    X(4, PERSONAL, "personal")
#define POLICY_ACTOR_TABLE(X)                                                                  \
    X(1, HUMAN, "human")                                                                       \
    X(2, SERVICE, "service")                                                                   \
    X(3, ROBOT, "robot")
#define POLICY_MEANING_TABLE(X)                                                                \
    X(1, AUTHOR, "author")                                                                     \
    X(2, REVIEW, "review")                                                                     \
    X(3, APPROVE, "approve")                                                                   \
    X(4, RESPONSIBILITY, "responsibility")                                                     \
    X(5, WITNESS, "witness")                                                                   \
    X(6, EXECUTE, "execute")

#define POLICY_EFFECT_TABLE(X)                                                                 \
    X(1, PERMIT, "permit")                                                                     \
    X(2, REQUIRE, "require")                                                                   \
    X(3, FORBID, "forbid")
#define POLICY_DISTINCT_TABLE(X)                                                               \
    X(1, PERSON, "person")                                                                     \
    X(2, ORG_UNIT, "org_unit")                                                                 \
    X(3, SITE, "site")
#define POLICY_EXCLUDE_TABLE(X)                                                                \
    X(1, REQUESTER, "requester")                                                               \
    X(2, AUTHOR, "author")                                                                     \
    X(3, EVALUATOR, "evaluator")                                                               \
    X(4, DEPLOYER, "deployer")                                                                 \
    X(5, OWNER, "owner")
/* The first six are Category of event.proto; then the risk assessment, then attestations. */
#define POLICY_EVIDENCE_TABLE(X)                                                               \
    X(1, QUALITY, "quality")                                                                   \
    X(2, FAIRNESS, "fairness")                                                                 \
    X(3, SAFETY, "safety")                                                                     \
    X(4, SECURITY, "security")                                                                 \
    X(5, PRIVACY, "privacy")                                                                   \
    X(6, ROBUSTNESS, "robustness")                                                             \
    X(16, RISK, "risk_assessment")                                                             \
    X(32, OMS, "oms")                                                                          \
    X(33, IN_TOTO, "in_toto")                                                                  \
    X(34, SLSA, "slsa")                                                                        \
    X(35, CYCLONEDX, "cyclonedx")                                                              \
    X(36, SPDX, "spdx")                                                                        \
    X(37, MODEL_CARD, "model_card")                                                            \
    X(38, ANNEX_IV, "annex_iv")                                                                \
    X(39, DPIA, "dpia")
/* AttestationKind of event.proto. */
#define POLICY_ATTESTATION_TABLE(X)                                                            \
    X(1, OMS, "oms")                                                                           \
    X(2, IN_TOTO, "in_toto")                                                                   \
    X(3, SLSA, "slsa")                                                                         \
    X(4, CYCLONEDX, "cyclonedx")                                                               \
    X(5, SPDX, "spdx")                                                                         \
    X(6, MODEL_CARD, "model_card")                                                             \
    X(7, DATA_SHEET, "data_sheet")                                                             \
    X(8, ANNEX_IV, "annex_iv")                                                                 \
    X(9, DPIA, "dpia")                                                                         \
    X(10, FRIA, "fria")                                                                        \
    X(11, CONFORMITY, "conformity")                                                            \
    X(12, DATA_QUALITY, "data_quality")
/* In ascending order: a verdict satisfies every earlier one. The numbers differ from those of
 * Result in event.proto. */
#define POLICY_VERDICT_TABLE(X)                                                                \
    X(1, FAILED, "failed")                                                                     \
    X(2, INCONCLUSIVE, "inconclusive")                                                         \
    X(3, PASSED, "passed")
#define POLICY_STATE_TABLE(X)                                                                  \
    X(1, REGISTERED, "registered")                                                             \
    X(2, REQUESTED, "requested")                                                               \
    X(3, APPROVED, "approved")                                                                 \
    X(4, ACTIVE, "active")                                                                     \
    X(5, DEPRECATED, "deprecated")                                                             \
    X(6, RETIRED, "retired")                                                                   \
    X(7, REVOKED, "revoked")                                                                   \
    X(8, QUARANTINED, "quarantined")                                                           \
    X(9, TAINTED, "tainted")                                                                   \
    X(10, ARCHIVED, "archived")                                                                \
    X(11, HELD, "held")                                                                        \
    X(12, UNTRACED, "untraced")
#define POLICY_SEVERITY_TABLE(X)                                                               \
    X(1, MINOR, "minor")                                                                       \
    X(2, MAJOR, "major")                                                                       \
    X(3, SERIOUS, "serious")                                                                   \
    X(4, CRITICAL, "critical")
/* The status of a base or data set, from best to worst. UNPINNED and everything after it fails
 * a BASE_OK or DATA_OK clause. */
#define POLICY_INPUT_TABLE(X)                                                                  \
    X(1, FINE, "fine")                                                                         \
    X(2, ADVISORY, "advisory")                                                                 \
    X(3, UNPINNED, "unpinned")                                                                 \
    X(4, DEPRECATED, "deprecated")                                                             \
    X(5, QUARANTINED, "quarantined")                                                           \
    X(6, CONSENT_WITHDRAWN, "consent_withdrawn")                                               \
    X(7, TAINTED, "tainted")                                                                   \
    X(8, REVOKED, "revoked")
/* What an evidence clause demands of the test data. DECLARED includes NOT_TRAINING. */
#define POLICY_TEST_DATA_TABLE(X)                                                              \
    X(1, NOT_TRAINING, "not_training")                                                         \
    X(2, DECLARED, "declared")
/* MonitoringKind of event.proto. */
#define POLICY_MONITORING_TABLE(X)                                                             \
    X(1, QUALITY, "quality")                                                                   \
    X(2, DRIFT, "drift")                                                                       \
    X(3, FAIRNESS, "fairness")                                                                 \
    X(4, SAFETY, "safety")                                                                     \
    X(5, SECURITY, "security")                                                                 \
    X(6, PRIVACY, "privacy")                                                                   \
    X(7, AVAILABILITY, "availability")
#define POLICY_OP_TABLE(X)                                                                     \
    X(1, IS, "is")                                                                             \
    X(2, IS_NOT, "is_not")                                                                     \
    X(3, AT_LEAST, "at_least")                                                                 \
    X(4, AT_MOST, "at_most")                                                                   \
    X(5, ONE_OF, "one_of")                                                                     \
    X(6, NONE_OF, "none_of")

#define X(value, name, word) POLICY_TIER_##name = (value),
enum policy_tier { POLICY_TIER_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_KIND_##name = (value),
enum policy_kind { POLICY_KIND_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_CLASS_##name = (value),
enum policy_class { POLICY_CLASS_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_ACTOR_##name = (value),
enum policy_actor { POLICY_ACTOR_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_MEANING_##name = (value),
enum policy_meaning { POLICY_MEANING_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_EFFECT_##name = (value),
enum policy_effect { POLICY_EFFECT_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_DISTINCT_##name = (value),
enum policy_distinct { POLICY_DISTINCT_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_EXCLUDE_##name = (value),
enum policy_exclude { POLICY_EXCLUDE_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_EVIDENCE_##name = (value),
enum policy_evidence_kind { POLICY_EVIDENCE_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_ATTESTATION_##name = (value),
enum policy_attestation_kind { POLICY_ATTESTATION_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_VERDICT_##name = (value),
enum policy_verdict { POLICY_VERDICT_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_STATE_##name = (value),
enum policy_state { POLICY_STATE_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_SEVERITY_##name = (value),
enum policy_severity { POLICY_SEVERITY_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_INPUT_##name = (value),
enum policy_input { POLICY_INPUT_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_TEST_DATA_##name = (value),
enum policy_test_data { POLICY_TEST_DATA_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_MONITORING_##name = (value),
enum policy_monitoring { POLICY_MONITORING_TABLE(X) };
#undef X
#define X(value, name, word) POLICY_OP_##name = (value),
enum policy_op { POLICY_OP_TABLE(X) };
#undef X

/* The kinds of words. */
enum policy_word {
    POLICY_WORD_TIER,
    POLICY_WORD_KIND,
    POLICY_WORD_CLASS,
    POLICY_WORD_ACTOR,
    POLICY_WORD_MEANING,
    POLICY_WORD_EFFECT,
    POLICY_WORD_DISTINCT,
    POLICY_WORD_EXCLUDE,
    POLICY_WORD_EVIDENCE,
    POLICY_WORD_VERDICT,
    POLICY_WORD_STATE,
    POLICY_WORD_SEVERITY,
    POLICY_WORD_INPUT,
    POLICY_WORD_OP,
    POLICY_WORD_TEST_DATA,
    POLICY_WORD_MONITORING,
    POLICY_WORD_ATTESTATION,
    POLICY_WORDS_COUNT
};

enum { POLICY_WORDS_MAX = 16 };
/* All words of one kind, NULL-terminated, in the order of their table. */
extern const char *const policy_words[POLICY_WORDS_COUNT][POLICY_WORDS_MAX];
/* The number of a word; 0: no such word. */
uint32_t policy_word_value(enum policy_word kind, const char *word);
/* The word of a number; "?": no such number. */
const char *policy_word_text(enum policy_word kind, uint32_t value);
/* Bit n for every number n of the table below 32. */
uint32_t policy_word_bits(enum policy_word kind);

/* Policies number the event types separately, from 0 and without gaps; see
 * event_type_info.policy. */
enum { POLICY_EVENTS_COUNT = EVENT_TYPES_COUNT };
/* number < POLICY_EVENTS_COUNT */
const struct event_type_info *policy_event(uint32_t number);
/* The facts (enum event_fact) by which rules can match events of this type. */
uint32_t policy_event_facts(uint32_t number);
/* From feature level 7 on, do events of this type have the class of the version's data? */
bool policy_event_has_inputs_class(uint32_t number);
/* The number of a type of event. */
uint32_t policy_event_of(enum event_type type);
/* POLICY_EVENTS_COUNT: no such type. */
uint32_t policy_event_named(const char *name);

#endif
