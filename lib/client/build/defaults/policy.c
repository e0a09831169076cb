/* The fields of a policy.published event: the encoded policy, its version and its
 * predecessor. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/os/disk.h"
#include "base/text/out_values.h"
#include "client/build/defaults/find.h"
#include "client/read/history.h"
#include "crypto/hash.h"

/* A policy that 'tally policy compile' wrote. */
static enum tally_err read_compiled(struct workflow_run *run, const char *path,
                                    struct bytes *ret_policy)
{
    struct tally_diag diag = {""};

    if (path == NULL)
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--file=POLICY is missing; give a file that 'tally policy compile' wrote");
    const enum tally_err err = disk_read(path, POLICY_SIZE_MAX, run->arena, ret_policy, &diag);
    return err == TALLY_OK ? TALLY_OK : context_fail(run->context, err, &diag);
}

/* The ledger would only call the policy malformed, so explain what it needs. */
static enum tally_err check_policy_level(struct workflow_run *run, struct bytes encoded,
                                         uint32_t level)
{
    struct tally_diag diag = {""};
    struct policy policy;
    const enum tally_err err = policy_decode(encoded, run->arena, &policy, &diag);

    if (err != TALLY_OK) return context_fail(run->context, err, &diag);
    if (policy_level(&policy) <= level) return TALLY_OK;
    return context_failf(run->context, TALLY_E_LEVEL,
                         "the policy %s needs feature level %u, but the ledger is at level %u: "
                         "run 'tally cluster upgrade' first, or omit --file to publish an "
                         "built-in policy in the edition for this level",
                         policy.name, policy_level(&policy), level);
}

static enum tally_err set_compiled(struct workflow_run *run, struct tally_hash *ret_digest)
{
    const char *path = context_text(run->context, "file");
    struct tally_diag diag = {""};
    struct bytes policy = {0};
    uint32_t level = 0;
    enum tally_err err = cluster_level(run->cluster, &level, &diag);

    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    err = run->policy == NULL
              ? read_compiled(run, path, &policy)
              : run->policy(run->context->context, path, strrchr(run->subject, '/') + 1, level,
                            run->arena, &policy);
    if (err == TALLY_OK) err = check_policy_level(run, policy, level);
    if (err != TALLY_OK) return err;
    policy_digest(policy, ret_digest);
    char *hex = arena_alloc(run->arena, 2 * policy.size + 1);
    if (hex != NULL) bytes_hex(policy.data, policy.size, hex);
    return workflow_set(run, "policy", hex == NULL ? NULL : json_string(hex));
}

/* Handles a repeated publication of the newest policy. Nothing needs recording if that version
 * is already in force, rather than only scheduled. */
static enum tally_err find_unchanged(struct workflow_run *run, uint64_t version)
{
    struct tally_diag diag = {""};
    struct history_policy now;
    const enum tally_err err = history_policy_now(run->cluster, run->arena, &now, &diag);

    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    if (now.version == version)
        (void)snprintf(run->unchanged, sizeof run->unchanged,
                       "this policy is already in force as version %llu",
                       (unsigned long long)version);
    return TALLY_OK;
}

enum tally_err find_policy(struct workflow_run *run)
{
    struct tally_diag diag = {""};
    struct history history;
    struct tally_hash digest, previous;
    enum tally_err err = history_policies(run->cluster, run->arena, &history, &diag);

    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    const struct history_event *last = history_newest(&history, EVENT_POLICY_PUBLISHED);
    const uint64_t version = last == NULL ? 0 : last->event.policy_published.version;

    err = set_compiled(run, &digest);
    if (err == TALLY_OK) err = workflow_set(run, "version", out_json_number(version + 1));
    if (err != TALLY_OK || last == NULL) return err;
    policy_digest(last->event.policy_published.policy, &previous);
    if (hash_equal(&previous, &digest)) err = find_unchanged(run, version);
    return err == TALLY_OK ? workflow_set_hash(run, "previous_digest", previous.bytes) : err;
}
