#include "auditor/explain/policy_current.h"

#include <string.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/scoped.h"
#include "client/read/search.h"
#include "crypto/hash.h"
#include "gate/check/result.h"
#include "governance/proof/status_members.h"

/* Every status proof has the policy's digest, so any artifact and environment will do. */
static enum tally_err ask_proof(struct cluster cluster, struct region *region,
                                struct tally_question *ret_question, struct bytes *ret_proof,
                                struct tally_diag *diag)
{
    static const uint8_t any_root[TALLY_HASH_BYTES] = {1};
    const struct history_search environments = {
        .types = SEARCH_TYPES(EVENT_ENVIRONMENT_REGISTERED), .oldest_first = true};
    const struct history_event *environment = NULL;
    const struct tally_answer *answer = NULL;

    TRY(search_first(cluster, &environments, region_arena(region), &environment, diag));
    if (environment == NULL)
        return fail(diag, TALLY_E_NOT_FOUND, "a proof needs a registered environment");
    *ret_question = (struct tally_question){
        .check = {.manifest_root = any_root,
                  .environment = strrchr(environment->event.subject, '/') + 1,
                  .proof = true}};
    TRY(cluster.calls->answer(cluster.client, ret_question, &answer, diag));
    *ret_proof =
        region_copy(region, bytes_of(answer->check.proof.data, answer->check.proof.size));
    cluster.calls->free_result(answer);
    return TALLY_OK;
}

/* Sets only the version and the digest. */
static enum tally_err prove(struct cluster cluster, const char *trust_file,
                            struct region *region, struct history_policy *ret_proven,
                            struct tally_diag *diag)
{
    struct tally_status *status = NULL;
    struct tally_question question;
    struct bytes trust, proof;

    if (trust_file == NULL) return fail(diag, TALLY_E_INVALID, "no trust file was given");
    TRY(disk_read_trust(trust_file, LIMIT_TRUST_FILE_SIZE, region_arena(region), &trust, diag));
    TRY(ask_proof(cluster, region, &question, &proof, diag));
    TRY(status_verify_members(cluster_trust_memo(cluster), trust, proof, &question,
                              clock_wall_ms(), &status, diag));
    const enum tally_err err =
        tally_status_check_age(status, clock_wall_ms(), STATUS_NEW_MS, diag);

    ret_proven->version = status->policy_version;
    memcpy(ret_proven->digest.bytes, status->policy_digest, sizeof status->policy_digest);
    tally_status_free(status);
    return err;
}

enum tally_err policy_current_read(struct cluster cluster, const char *trust_file,
                                   struct region *region, struct policy_current *ret_current,
                                   struct tally_diag *diag)
{
    struct arena *arena = region_arena(region);
    struct history_policy proven = {}, *policy = &ret_current->in_force;
    struct tally_diag why = {""};

    /* This comes first, so that an unreachable server is waited for only once. */
    TRY(history_policy_now(cluster, arena, policy, diag));
    const enum tally_err err = prove(cluster, trust_file, region, &proven, &why);

    ret_current->unverified =
        err == TALLY_OK
            ? NULL
            : region_strdup(region, why.text[0] != '\0' ? why.text : tally_err_text(err));
    if (err != TALLY_OK) return TALLY_OK;
    if (policy->version != proven.version)
        TRY(history_policy(cluster, proven.version, arena, policy, diag));
    if (proven.version == 0 || hash_equal(&policy->digest, &proven.digest)) return TALLY_OK;
    return fail(diag, TALLY_E_PROOF,
                "the node sent other rules for version %llu than the ledger has recorded",
                (unsigned long long)proven.version);
}
