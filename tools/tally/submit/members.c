#include "submit/members.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "formats/event/level.h"
#include "log/cluster.h"

enum {
    PAUSE_MS = 200,
    ONE_MS = 2000,     /* timeout for one node */
    UNHEARD_MS = 5000, /* warn after this long without contact with a learner */
};

#define WHY_UNHEARD                                                                            \
    "check that it is running and that every member's `ca` file has its certificate"

enum tally_err members_ask(struct submit *submit, struct members *ret_members)
{
    struct tally_diag diag = {""};
    enum tally_err err;

    ret_members->status = NULL;
    err = cluster_calls->status(submit->client, &ret_members->status, &diag);

    if (err == TALLY_OK) {
        err = ledger_config_decode(
            bytes_of(ret_members->status->config.data, ret_members->status->config.size),
            submit->arena, &ret_members->config, &diag);
        if (err != TALLY_OK) members_free(ret_members);
    }
    if (err != TALLY_OK) (void)cluster_fail(submit->cli, err, &diag);
    return err;
}

void members_free(struct members *members)
{
    if (members->status != NULL) cluster_calls->free_result(members->status);
    members->status = NULL;
}

/* Sleeps between polls, long enough to put no noticeable load on the nodes. */
void members_pause(void)
{
    (void)poll(NULL, 0, PAUSE_MS);
}

/* Naming a log key is the only change of the Config that no event authorises. */
static bool awaits_log_key(const struct members *members)
{
    return members->status->feature_level >= LEVEL_STATUS_PROOFS &&
           !sign_key_given(members->config.log_key);
}

enum tally_err members_ask_stable(struct submit *submit, struct members *ret_members)
{
    const uint64_t timeout_s = cli_number(submit->cli, "timeout", CLUSTER_TIMEOUT_S);
    const uint64_t until = cluster_now_ms() + timeout_s * 1000;

    do {
        const enum tally_err err = members_ask(submit, ret_members);

        if (err != TALLY_OK || !awaits_log_key(ret_members)) return err;
        members_free(ret_members);
        members_pause();
    } while (cluster_now_ms() < until);
    return cli_failf(submit->cli, TALLY_E_TIMEOUT,
                     "the membership change was not submitted, because the cluster has not "
                     "agreed on its log key after %llu s; check with 'tally cluster status' "
                     "that enough members are running to publish checkpoints",
                     (unsigned long long)timeout_s);
}

enum tally_err members_find(struct submit *submit, struct members *members,
                            struct ledger_member **ret_member)
{
    const char *name = submit->cli->arguments[0];
    const struct ledger_member *found = ledger_config_named(&members->config, name);
    struct tally_diag diag = {""};

    if (found != NULL) {
        *ret_member = &members->config.members[found - members->config.members];
        return TALLY_OK;
    }
    tally_diag_set(
        &diag, "the ledger has no member named '%s'; 'tally cluster status' lists the members",
        name);
    return cli_fail(submit->cli, TALLY_E_NOT_FOUND, &diag);
}

static uint64_t patience_s(const struct submit *submit)
{
    return cli_number(submit->cli, "timeout", MEMBERS_PATIENCE_S);
}

/* Wait until the Config of `version` is in force. */
enum tally_err members_wait_config(struct submit *submit, uint64_t version)
{
    const uint64_t until = cluster_now_ms() + patience_s(submit) * 1000;
    struct tally_diag diag = {""};

    if (cli_flag(submit->cli, "no-wait")) return TALLY_OK;
    while (cluster_now_ms() < until) {
        struct members now;
        const enum tally_err err = members_ask(submit, &now);
        const bool done = err == TALLY_OK && now.config.version >= version;

        if (err == TALLY_OK) members_free(&now);
        if (err != TALLY_OK) return err;
        if (done) return TALLY_OK;
        members_pause();
    }
    tally_diag_set(&diag,
                   "the membership change was recorded but has not taken effect after %llu s; "
                   "check 'tally cluster status'",
                   (unsigned long long)patience_s(submit));
    return cli_fail(submit->cli, TALLY_E_TIMEOUT, &diag);
}

/* Returns the member's lag in blocks according to the leader, or UINT64_MAX if it is
 * unknown. */
static uint64_t behind(const struct tally_status_result *status, uint32_t id)
{
    if (strcmp(status->role, "leader") != 0) return UINT64_MAX;
    for (size_t i = 0; i < status->members_count; i++) {
        if (status->members[i].id != id) continue;
        if (status->members[i].match == 0) break; /* no contact yet */
        return status->blocks_last > status->members[i].match
                   ? status->blocks_last - status->members[i].match
                   : 0;
    }
    return UINT64_MAX;
}

struct lag {
    uint32_t id;
    uint64_t blocks;
};

static bool ask_lag(void *context, struct tally_client *client)
{
    const struct tally_status_result *status = NULL;
    struct lag *lag = context;

    if (tally_client_status(client, &status, NULL) != TALLY_OK) return true;
    lag->blocks = behind(status, lag->id);
    tally_client_result_free(status);
    return lag->blocks == UINT64_MAX; /* only the leader tracks the members' progress */
}

enum tally_err members_wait_learner(struct submit *submit, const struct ledger_member *member)
{
    const uint64_t begin = cluster_now_ms(), until = begin + patience_s(submit) * 1000;
    struct tally_diag diag = {""};
    uint64_t told = UINT64_MAX;
    bool wondered = false;

    while (cluster_now_ms() < until) {
        struct lag lag = {.id = member->id, .blocks = UINT64_MAX};

        cluster_each(submit->cli, ONE_MS, ask_lag, &lag);
        const uint64_t blocks = lag.blocks;
        if (blocks <= MEMBERS_BEHIND_MAX) return TALLY_OK;
        if (blocks != told && blocks != UINT64_MAX) {
            fprintf(stderr, "%s is %llu blocks behind\n", member->name,
                    (unsigned long long)blocks);
        }
        if (blocks == UINT64_MAX && !wondered && cluster_now_ms() >= begin + UNHEARD_MS) {
            fprintf(stderr, "the leader has had no contact with %s yet; %s\n", member->name,
                    WHY_UNHEARD);
            wondered = true;
        }
        told = blocks;
        if (cli_flag(submit->cli, "no-wait")) break;
        members_pause();
    }
    tally_diag_set(&diag,
                   "%s has not caught up and was not promoted, because a lagging voter would "
                   "delay commits; %s",
                   member->name, WHY_UNHEARD);
    return cli_fail(submit->cli, TALLY_E_TIMEOUT, &diag);
}
