/* cli_team - Fixture with several teams on an in-memory ledger, under the installed default
 * policy.
 *
 * These principals have roles for all subjects: ann (author, owner), val (approver,
 * validator), eve and eli (evaluator), ria and rob (reviewer, steward), ops (deployer,
 * responder), admin and everyone (admin). oda and ole are author, approver, evaluator and
 * reviewer for model/other only.
 *
 * The ledger has the environments production and staging, the endpoints e and f in
 * production, base/b from the directory `base`, dataset/d from `bytes`, and the low-risk
 * models m, copy and other. A failed step fails the test. Not thread-safe. */
#ifndef SUPPORT_CLI_TEAM_H
#define SUPPORT_CLI_TEAM_H

#include <stdbool.h>
#include <stdint.h>

#define TEAM_DAY_MS UINT64_C(86400000)

void team_open(uint32_t feature_level);
/* Replay the ledger as an auditor does, and close it. */
void team_close(void);

/* Run a command that must succeed. `who` is the actor, or "actor+co-signer". */
__attribute__((format(printf, 2, 3))) void team_do(const char *who, const char *format, ...);
/* Run a command that this rule must deny. */
void team_denied(const char *who, const char *rule, const char *line);
/* Advance the ledger's clock, which starts at the present. */
void team_wait(uint64_t duration_ms);

/* Write an adapter or a whole model to a new folder. Its tensors depend on `weights` alone;
 * `note` only changes the metadata of the file. */
void team_adapter(const char *folder, unsigned weights, const char *note);
void team_whole(const char *folder, unsigned weights);
/* Register a folder as MODEL/VERSION on base/b, with further options. */
void team_register(const char *version, const char *folder, const char *options);
/* Request, approve and promote MODEL/VERSION for production. */
void team_approve(const char *version);
/* Make MODEL/VERSION the live version of endpoint e. */
void team_deploy(const char *version, const char *folder);

/* The answer about this folder in production must be "yes", or the reason of a no, followed by
 * the types of its warnings: "yes outside_finding". A status proof must give the same. */
void team_answer(const char *folder, const char *expected);
/* The number of entries in that status proof, and the bytes of their values. */
struct team_reads {
    uint64_t count, size;
};
struct team_reads team_reads_of(const char *folder);
/* Does a value in that status proof contain this text? */
bool team_proof_has(const char *folder, const char *text);

#endif
