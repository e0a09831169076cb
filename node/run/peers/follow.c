/* A node that returns after all other members were replaced trusts none of the current members'
 * keys. It first follows the chain of Configs. Each is proven by a checkpoint that the previous
 * members cosigned (publish_config_follow in core/publish.h).
 *
 * Every member stores these proofs, which are ordinary receipts, as configs/VERSION.tlog-proof
 * in its data directory, and serves them on the client port. They are verified on receipt, so
 * their source need not be trusted. A node also fetches the proofs of earlier Configs that it
 * lacks, because clients with older trust files need them.
 *
 * A new node follows the same chain before its first start, to learn its member id. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "client/perform.h"
#include "config/node_config.h"
#include "formats/event/ledger_config.h"
#include "formats/receipt/config_proof.h"
#include "formats/receipt/trust_file.h"
#include "program/allocated.h"
#include "program/region.h"
#include "run/data/recovered.h"
#include "run/peers/config_proofs.h"
#include "run/run_internal.h"

enum {
    LOOK_MS = 1000,
    GLANCE_MS = 100,    /* interval of the cheap test for a gap among the stored proofs */
    PATIENCE_MS = 4000, /* wait before requesting a missing proof */
    AGAIN_MS = 10000,   /* interval between retries */
    ASK_MS = 1500,
    FILL_MS_MAX = 5 * 60 * 1000,   /* the longest pause between searches for earlier proofs */
    ANSWER_SIZE_MAX = 1024 * 1024, /* proof bytes per answer; the last may exceed it */
    URLS_MAX = 2 * NODE_PEERS_MAX,
};

struct follower {
    struct run *run; /* NULL before the first start */
    const struct node_keys *keys;
    struct publish_config *known,
        *next;               /* the newest proven Config, and a buffer for the next */
    uint64_t lacks_since_ms; /* 0: nothing is missing */
    uint64_t ask_at_ms;
    uint64_t recovery_at_ms; /* when to ask for a recovery; 0: no member is silent */
    bool answered;           /* the last request got a response */
    /* Only for the follower that fetches earlier proofs, which replaces no stored proof. */
    bool fills;
    uint64_t pause_ms, pause_version; /* the next pause, and the Config to which it applies */
};

/* ---- stored proofs ---- */

static void keep(struct run *run, uint64_t version, struct bytes proof)
{
    /* A failure is harmless, because other members also have the proof. */
    if (run_follow_keep(run->config->data, version, proof, NULL) == TALLY_OK)
        serve_chain_changed(run, 0);
}

uint64_t run_follow_version(struct run *run)
{
    struct ledger_identity identity;
    struct ledger_config config = {.version = 0};
    struct arena *arena = arena_or_stop();

    if (ledger_read_identity(run->store, arena, &identity, NULL) != TALLY_OK ||
        ledger_config_decode(identity.config, arena, &config, NULL) != TALLY_OK)
        config.version = 0;
    arena_close(arena);
    return config.version;
}

void run_follow_applied(struct run *run, const struct ledger_block_result *result)
{
    if (result->config.size == 0) return;
    run->follow.record = result->first_record;
    run->follow.rank = 0;
    serve_chain_changed(run, result->first_record);
}

/* Load the publication policy of the Config before the one in force. */
static bool load_former(struct run *run, struct arena *arena)
{
    struct ledger_config *config = arena_alloc(arena, sizeof *config);
    struct ledger_identity identity;
    struct bytes before;

    return config != NULL &&
           ledger_read_identity(run->store, arena, &identity, NULL) == TALLY_OK &&
           ledger_read_former(run->store, arena, &before, NULL) == TALLY_OK &&
           ledger_config_decode(before, arena, config, NULL) == TALLY_OK &&
           trust_file_make(identity.name, &identity.ledger_id, config, config->publication,
                           &run->follow.former, NULL) == TALLY_OK;
}

/* Return the rank of the stored proof of the Config in force, or 0 if there is none. */
static uint32_t stored_rank(struct run *run, uint64_t version, struct arena *arena)
{
    const struct bytes stored = run_follow_proof(run, version, arena);
    struct config_proof *proof = arena_alloc(arena, sizeof *proof);

    if (stored.data == NULL || proof == NULL ||
        config_proof_read(stored, arena, proof, NULL) != TALLY_OK)
        return 0;
    return publish_proof_rank(&run->follow.former, proof->note);
}

/* A trust file may require more cosignatures than the publication policy. The proof of the
 * newest Config is therefore replaced whenever a checkpoint has more of them. A node that was
 * away may have fetched a better proof than its own checkpoints give. */
void run_follow_published(struct run *run, uint64_t size, struct bytes checkpoint)
{
    struct ledger_leaf leaf = {.block = 0};
    struct bytes proof;
    uint32_t rank = 0;

    if (run->follow.record == 0 || size <= run->follow.record || !run->follow.started) return;
    struct arena *arena = arena_or_stop();
    if (run->follow.rank > 0 || load_former(run, arena))
        rank = publish_proof_rank(&run->follow.former, checkpoint);
    if (rank > run->follow.rank) {
        const uint64_t version = run_follow_version(run);

        if (version > 0 && rank > stored_rank(run, version, arena) &&
            job_receipt(run->store, run->follow.record, checkpoint, arena, &leaf, &proof,
                        NULL) == TALLY_OK)
            keep(run, version, proof);
        run->follow.rank = rank;
    }
    if (rank == UINT32_MAX) run->follow.record = 0;
    arena_close(arena);
}

void serve_configs(struct run *run, struct served_request *request)
{
    enum { PROOFS_MAX = 256 };
    struct tally_bytes *proofs = region_zalloc(request->region, PROOFS_MAX, sizeof *proofs);
    struct rpc_response response = {.kind = RPC_CONFIGS, .configs.proofs = proofs};
    size_t size = 0;

    for (uint64_t version = request->rpc.config_version + 1;
         response.configs.proofs_count < PROOFS_MAX && size < ANSWER_SIZE_MAX; version++) {
        const struct bytes proof =
            run_follow_proof(run, version, region_arena(request->region));

        /* The proof of a recovery does not depend on earlier ones, which may be lost. */
        if (proof.data == NULL && version < run->follow.recovered_version) continue;
        if (proof.data == NULL) break;
        proofs[response.configs.proofs_count++] = serve_lend(proof);
        size += proof.size;
    }
    serve_answer(request, &response);
}

/* ---- following them ---- */

/* Advance to the next Config if `proof` proves it. */
static bool follow(struct follower *follower, struct bytes proof)
{
    if (publish_config_follow(follower->known, proof, follower->next, NULL) != TALLY_OK)
        return false;
    *follower->known = *follower->next;
    return true;
}

/* Advance through all locally stored proofs. */
static void follow_kept(struct follower *follower)
{
    struct arena *arena = NULL;
    bool more = arena_open(0, &arena) == TALLY_OK;

    while (more) {
        const struct bytes proof =
            run_follow_proof(follower->run, follower->known->cluster.version + 1, arena);
        more = proof.data != NULL && follow(follower, proof);
        arena_reset(arena);
    }
    arena_close(arena);
}

/* Request proofs from one node. Returns true if they led to a newer Config. */
static bool ask(struct follower *follower, const char *url)
{
    const struct rpc_request request = {.kind = RPC_CONFIGS,
                                        .config_version = follower->known->cluster.version};
    struct tally_client *client = NULL;
    struct result *result = NULL;
    bool further = false;

    follower->answered = run_client_open(follower->keys, url, ASK_MS, &client) == TALLY_OK &&
                         client_perform(client, &request, 0, &result, NULL) == TALLY_OK;
    if (follower->answered) {
        const struct rpc_configs *configs = &result->response.configs;

        for (size_t i = 0; i < configs->proofs_count; i++) {
            const struct bytes proof =
                bytes_of(configs->proofs[i].data, configs->proofs[i].size);

            if (!follow(follower, proof)) break;
            further = true;
            if (follower->run == NULL) continue;
            if (!follower->fills ||
                !run_follow_has(follower->run, follower->known->cluster.version))
                keep(follower->run, follower->known->cluster.version, proof);
        }
        tally_client_result_free(&result->response.append);
    }
    tally_client_close(client);
    return further;
}

/* Append the client URLs of the members for which `test` returns `wanted`. */
static uint32_t list_members(struct run *run, bool (*test)(struct peer_net *, uint32_t),
                             bool wanted, char (*urls)[LIMIT_URL_SIZE + 1], uint32_t count)
{
    pthread_mutex_lock(&run->directory.lock);
    for (uint32_t i = 0; i < run->directory.count && count < URLS_MAX; i++) {
        const struct run_peer_slot *slot = &run->directory.slots[i];

        if (slot->client_url[0] != '\0' && test(run->peers, slot->id) == wanted)
            memcpy(urls[count++], slot->client_url, LIMIT_URL_SIZE + 1);
    }
    pthread_mutex_unlock(&run->directory.lock);
    return count;
}

/* Ask the connected members, and then the other nodes of our configuration and log, until the
 * proofs have led to version `own`. Returns false if a connected member did not respond. */
static bool ask_around(struct follower *follower, uint64_t own)
{
    static char urls[URLS_MAX][LIMIT_URL_SIZE + 1]; /* only this thread uses it */
    struct run *run = follower->run;
    const uint32_t connected = list_members(run, peer_net_connected, true, urls, 0);
    const uint64_t before = follower->known->cluster.version;
    uint32_t count = connected;
    bool answered = true;

    for (uint32_t i = 0; i < run->config->peers_count && count < URLS_MAX; i++)
        (void)snprintf(urls[count++], LIMIT_URL_SIZE + 1, "%s",
                       run->config->peers[i].client_url.text);
    count = list_members(run, peer_net_connected, false, urls, count);
    for (uint32_t i = 0; i < count && run_rest(run, 0); i++) {
        while (ask(follower, urls[i])) continue;
        if (i < connected && !follower->answered) answered = false;
        if (before < own && follower->known->cluster.version >= own) break;
    }
    if (follower->known->cluster.version > before)
        run_log(run, RUN_LOG_INFO, "configs_followed", "version=%llu from=%llu",
                (unsigned long long)follower->known->cluster.version,
                (unsigned long long)before);
    return answered;
}

/* ---- the id of a new member ---- */

/* Follow the chain to its end. Returns true if a majority of the last Config's voters have no
 * later proof, so that one member that is behind cannot hide a promotion. */
static bool ask_voters(struct follower *follower, const struct node_config *node)
{
    const struct publish_config *known = follower->known;
    uint32_t answers = 0;

    for (uint32_t i = 0; i < known->cluster.members_count; i++) {
        const char *url = known->cluster.members[i].client_url;

        if (!known->cluster.members[i].voter) continue;
        for (uint32_t p = 0; p < node->peers_count; p++)
            if (strcmp(node->peers[p].name.text, known->cluster.members[i].name) == 0)
                url = node->peers[p].client_url.text;
        if (ask(follower, url)) return false;
        answers += follower->answered;
    }
    return 2 * answers > ledger_config_voters(&known->cluster);
}

enum tally_err run_follow_join(const struct node_config *node, const struct node_keys *keys,
                               struct publish_config *config, struct tally_diag *diag)
{
    static struct publish_config configs[2]; /* large; one run per process */
    struct follower follower = {.keys = keys, .known = &configs[0], .next = &configs[1]};
    const uint64_t until_ms = clock_monotonic_ms() + PATIENCE_MS;
    enum tally_err err = TALLY_E_NOT_FOUND;
    bool current = false;

    configs[0] = *config;
    /* The proof of an addition is made a moment after the addition takes effect. */
    for (bool again = true; again; (void)usleep(GLANCE_MS * 1000)) {
        const uint64_t before = follower.known->cluster.version;

        for (uint32_t i = 0; i < node->peers_count; i++)
            (void)ask(&follower, node->peers[i].client_url.text);
        current = ask_voters(&follower, node);
        err = publish_find_self(keys, 0, follower.known, diag);
        again = follower.known->cluster.version > before ||
                (err == TALLY_E_NOT_FOUND && clock_monotonic_ms() < until_ms);
    }
    if (!current)
        return fail(diag, TALLY_E_NOT_FOUND,
                    "the genesis has no member named %s, and no majority of the voters told it "
                    "its id; run `tally cluster add` first, and check that their client ports "
                    "can be reached",
                    keys->name);
    if (err != TALLY_OK) return err;
    if (publish_member(follower.known, follower.known->self)->voter)
        return fail(diag, TALLY_E_NOT_FOUND,
                    "%s is already a voter, so it must not start without its data; check that "
                    "its disk is mounted; if the disk is lost, add a new member with a new key",
                    keys->name);
    return publish_find_self(keys, follower.known->self, config, diag);
}

/* ---- detecting missed Configs ---- */

/* Start from the Config in force in our log or, if `former` is set, from the previous one. */
static void begin_with_own(struct follower *follower, bool former)
{
    struct run *run = follower->run;
    struct ledger_identity identity;
    struct arena *arena = arena_or_stop();
    struct bytes before;

    if (ledger_read_identity(run->store, arena, &identity, NULL) == TALLY_OK) {
        if (former && ledger_read_former(run->store, arena, &before, NULL) == TALLY_OK)
            identity.config = before;
        if (publish_config_load(&identity, NULL, 0, follower->next, NULL) == TALLY_OK)
            *follower->known = *follower->next;
    }
    arena_close(arena);
}

/* Return true if there are no other members, or at least one is connected. */
static bool is_heard(struct run *run)
{
    bool heard;

    pthread_mutex_lock(&run->directory.lock);
    heard = run->directory.count == 0 && run->config->peers_count == 0;
    for (uint32_t i = 0; i < run->directory.count && !heard; i++)
        heard = peer_net_connected(run->peers, run->directory.slots[i].id);
    pthread_mutex_unlock(&run->directory.lock);
    return heard;
}

/* Have the event loop connect to the members of the newest Config; see members.c. */
static void meet(struct follower *follower)
{
    struct run *run = follower->run;
    const struct publish_config *known = follower->known;

    pthread_mutex_lock(&run->follow.lock);
    run->follow.met_count = 0;
    for (uint32_t i = 0; i < known->cluster.members_count; i++)
        if (known->cluster.members[i].id != run->publish.self)
            run->follow.met[run->follow.met_count++] = known->cluster.members[i];
    pthread_mutex_unlock(&run->follow.lock);
}

/* Fetch the missing proofs of the Configs before `own`. The node may have applied them before
 * this thread started, or no member may have answered then. Some exist nowhere, so the pauses
 * grow. */
static void fill_gaps(struct follower *filler, uint64_t own)
{
    struct run *run = filler->run;
    const uint64_t recovered = run->follow.recovered_version;

    if (filler->pause_version != own) {
        filler->pause_version = own;
        filler->pause_ms = LOOK_MS;
    } else if (clock_monotonic_ms() < filler->ask_at_ms && !serve_chain_pending(run)) {
        return;
    }
    for (uint64_t version = recovered == 0 ? 2 : recovered + 1; version < own; version++)
        if (!run_follow_has(run, version) && run_follow_config(run, version - 1, filler->known))
            (void)ask_around(filler, version);
    filler->ask_at_ms = clock_monotonic_ms() + filler->pause_ms;
    if (filler->pause_ms < FILL_MS_MAX / 2) filler->pause_ms *= 2;
}

static void look(struct follower *follower, struct follower *filler)
{
    const uint64_t now_ms = clock_monotonic_ms(), own = run_follow_version(follower->run);

    follow_kept(follower);
    if (own <= follower->known->cluster.version && is_heard(follower->run)) {
        follower->lacks_since_ms = 0;
        fill_gaps(filler, own);
        follower->run->follow.searched = own;
        return;
    }
    if (follower->lacks_since_ms == 0) follower->lacks_since_ms = now_ms;
    /* The proof of the newest Config may still be in the making, but an earlier one is not. */
    if (!serve_chain_pending(follower->run) &&
        (now_ms < follower->lacks_since_ms + PATIENCE_MS || now_ms < follower->ask_at_ms))
        return;
    const bool answered = ask_around(follower, own);

    fill_gaps(filler, own);
    if (answered || now_ms >= follower->lacks_since_ms + PATIENCE_MS)
        follower->run->follow.searched = own;
    follower->ask_at_ms = clock_monotonic_ms() + AGAIN_MS;
    /* In the rare case that no member has a proof, our own log is equally trustworthy. */
    if (answered && own > follower->known->cluster.version) begin_with_own(follower, false);
    if (own < follower->known->cluster.version) meet(follower);
}

static bool is_complete(struct run *run)
{
    bool complete = true;

    pthread_mutex_lock(&run->directory.lock);
    for (uint32_t i = 0; i < run->directory.count && complete; i++)
        complete = peer_net_heard(run->peers, run->directory.slots[i].id);
    pthread_mutex_unlock(&run->directory.lock);
    return complete && is_heard(run);
}

/* A member that stays away may have been replaced by the node of a recovered cluster. Former
 * members that reach each other must find that out too. */
static void look_for_recovery(struct follower *follower)
{
    static char urls[URLS_MAX][LIMIT_URL_SIZE + 1]; /* only this thread uses it */
    struct run *run = follower->run;
    const uint64_t now_ms = clock_monotonic_ms();

    if (is_complete(run)) {
        follower->recovery_at_ms = 0;
    } else if (follower->recovery_at_ms == 0) {
        follower->recovery_at_ms = now_ms + LOOK_MS;
    } else if (now_ms >= follower->recovery_at_ms) {
        const uint32_t count = list_members(run, peer_net_heard, false, urls, 0);

        for (uint32_t i = 0; i < run->config->peers_count && run_rest(run, 0); i++)
            run_recovered_ask(run, run->config->peers[i].client_url.text, ASK_MS);
        for (uint32_t i = 0; i < count && run_rest(run, 0); i++)
            run_recovered_ask(run, urls[i], ASK_MS);
        follower->recovery_at_ms = clock_monotonic_ms() + AGAIN_MS;
    }
}

static void *follow_main(void *context)
{
    static struct publish_config configs[4]; /* large; one run per process */
    struct run *run = context;
    struct follower follower = {run, &run->keys, .known = &configs[0], .next = &configs[1]};
    struct follower filler = {run, &run->keys, &configs[2], &configs[3], .fills = true};

    /* The members before a recovery did not sign it. */
    begin_with_own(&follower, run_follow_version(run) != run->follow.recovered_version);
    for (uint32_t ms = GLANCE_MS; run_rest(run, GLANCE_MS); ms += GLANCE_MS) {
        if (ms < LOOK_MS && !serve_chain_pending(run)) continue;
        look(&follower, &filler);
        look_for_recovery(&follower);
        ms = 0;
    }
    run->follow.searched = UINT64_MAX;
    return NULL;
}

void run_follow_start(struct run *run)
{
    run->follow.started = !run->read_only && run_names_keys(run) &&
                          pthread_create(&run->follow.thread, NULL, follow_main, run) == 0;
    if (!run->follow.started) run->follow.searched = UINT64_MAX; /* no proof will arrive */
}
