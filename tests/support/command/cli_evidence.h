/* cli_evidence - Steps for tests of the evidence rules, on the ledger of cli_team.h. A failed
 * step fails the test. Not thread-safe. */
#ifndef SUPPORT_CLI_EVIDENCE_H
#define SUPPORT_CLI_EVIDENCE_H

#include <stdint.h>

#define ADMINS      "admin+everyone"
#define EVALUATE    "evaluate --category=quality --suite=holdout --tests=report "
#define OTHER_TESTS "evaluate --category=quality --suite=holdout --tests=eve.pub "
#define RETRACT     "evaluate retract --suite=holdout --cause=mistake --version="
#define REQUEST     "request --environment=production --version="
#define PROMOTE     "promote --environment=production --version="
#define ASSESS      "assess --substantial-modification=no --report=report "
#define ANY         "{evidence: {kind: quality}}"
#define AUC                                                                                    \
    "{evidence: {kind: quality, suite: holdout, "                                              \
    "metrics: [{name: auc, at_least: 0.8}]}}"
#define VOTE "{approvals: {count: 1, role: [approver], exclude: [author]}}"

/* Publish a policy that permits everything and has these further rules. */
void evidence_publish_rules(const char *rules);
/* The same with one rule for transitions; `match` has further keys of it. */
void evidence_publish_for(const char *match, const char *clauses);
void evidence_publish(const char *clauses);
void evidence_typed(const char *who, const char *version, const char *result);
void evidence_measured(const char *version, const char *auc);
void evidence_must_be_denied(const char *version, const char *reason);
/* m/1 is the folder a. m/2 (card) adds a README, m/3 (prompt) a prompt, and m/4 (b) has other
 * weights. */
void evidence_open_at(uint32_t level);
void evidence_upgrade(void);

#endif
