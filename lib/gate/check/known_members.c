#include "gate/check/known_members.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/os/file.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/perform.h"
#include "client/reach.h"
#include "formats/receipt/config_proof.h"
#include "formats/receipt/receipt.h"
#include "gate/check/cache.h"

enum {
    FILE_SIZE_MAX = 64 * 1024,
    FORMER_MAX = 64, /* the URLs of members that left earlier are dropped */
    STATUS_MS = 2000,
};

/* ---- the file -------------------------------------------------------------------------- */

struct stored {
    char path[DISK_PATH_MAX];
    struct trust_position position; /* zeros if nothing is stored */
    json_t *root;                   /* may be NULL */
    json_t *members, *former;       /* arrays of URLs in `root`, or NULL */
};

/* The caller must release `root`. */
static struct stored read_stored(const struct tally_gate *gate, const struct trust *trust)
{
    struct stored stored = {.root = NULL};
    json_int_t version = 0, recovered_ms = 0;
    uint8_t *data = NULL;
    size_t size = 0;

    (void)snprintf(stored.path, sizeof stored.path, "%.*s/members-%.32s", CACHE_PATH_MAX,
                   gate->cache, OUT_HEX(trust->ledger_id.bytes));
    if (file_read(stored.path, FILE_SIZE_MAX, &data, &size, NULL) != TALLY_OK) return stored;
    stored.root = json_tree_of(bytes_of(data, size));
    free(data);
    if (json_unpack(stored.root, "{sI sI so so}", "config", &version, "recovered_ms",
                    &recovered_ms, "members", &stored.members, "former", &stored.former) == 0 &&
        version > 0 && recovered_ms >= 0)
        stored.position = (struct trust_position){(uint64_t)version, (uint64_t)recovered_ms};
    return stored;
}

static bool has_url(const json_t *urls, const json_t *url)
{
    for (size_t i = 0; i < json_array_size(urls); i++)
        if (json_equal(json_array_get(urls, i), url)) return true;
    return false;
}

/* Appends to `former` those of `urls` that no member has. */
static void add_former(json_t *former, const json_t *urls, const json_t *members)
{
    for (size_t i = 0; i < json_array_size(urls) && json_array_size(former) < FORMER_MAX; i++) {
        json_t *url = json_array_get(urls, i);

        if (!has_url(members, url) && !has_url(former, url))
            (void)json_array_append(former, url);
    }
}

static void write_stored(const struct stored *before, struct trust_position position,
                         const struct ledger_config *config)
{
    json_t *members = json_array(), *former = json_array();

    for (uint32_t i = 0; i < config->members_count; i++)
        if (config->members[i].client_url[0] != '\0')
            (void)json_array_append_new(members, json_string(config->members[i].client_url));
    add_former(former, before->members, members);
    add_former(former, before->former, members);
    json_t *root = json_pack("{sI sI so so}", "config", (json_int_t)position.config_version,
                             "recovered_ms", (json_int_t)position.recovered_ms, "members",
                             members, "former", former);
    char *text = root == NULL ? NULL : json_tree_text(root, JSON_COMPACT);

    if (text != NULL) (void)!file_write(before->path, text_bytes(text), 0644, NULL);
    free(text);
    json_decref(root);
}

/* A recovery can return to an earlier Config version. */
static bool is_newer(struct trust_position a, struct trust_position b)
{
    if (a.recovered_ms != b.recovered_ms) return a.recovered_ms > b.recovered_ms;
    return a.config_version > b.config_version;
}

static bool applies(struct cluster cluster, const struct tally_gate *gate)
{
    return gate->cache != NULL && gate->trust != NULL && cluster.calls->is_real &&
           cluster.client != NULL && client_server(cluster.client) == NULL;
}

/* ---- learning -------------------------------------------------------------------------- */

/* Reads the Config from the last link of a verified status proof. Returns false if that link is
 * not the proof of a Config, or the trust file does not cover its signers. */
static bool read_proven(const struct tally_gate *gate, const struct tally_receipt *receipt,
                        struct arena *arena, struct config_proof *ret_proof)
{
    const struct proof_extra *extra = receipt_extra(receipt);
    struct trust_chain *chain = NULL;
    struct trust_signed signers;

    if (extra->chain_count == 0 ||
        config_proof_read(extra->chain[extra->chain_count - 1], arena, ret_proof, NULL) !=
            TALLY_OK ||
        trust_chain_open(bytes_of(gate->trust, gate->trust_size), &chain, NULL) != TALLY_OK)
        return false;
    for (uint32_t i = 0; i < extra->chain_count; i++)
        (void)trust_chain_follow(chain, extra->chain[i]);
    trust_chain_assume_outsiders(chain, true);
    const bool is_proven =
        trust_chain_check(chain, ret_proof->note, &signers, NULL) == TALLY_OK &&
        trust_chain_covers(chain, ret_proof->index, ret_proof->time_ms, NULL) == TALLY_OK;

    trust_chain_close(chain);
    return is_proven;
}

/* Asks the node that has just answered for the Config in force. */
static bool ask_node(struct cluster cluster, const struct trust *trust, struct arena *arena,
                     struct ledger_config *ret_config)
{
    const struct client_terms usual = cluster_terms(cluster);
    const struct tally_status_result *status = NULL;

    cluster_set_terms(
        cluster, (struct client_terms){(uint32_t)min_u64(usual.timeout_ms, STATUS_MS), false});
    const enum tally_err err = cluster.calls->status(cluster.client, &status, NULL);

    cluster_set_terms(cluster, usual);
    if (err != TALLY_OK) return false;
    const bool found =
        memcmp(status->ledger_id, trust->ledger_id.bytes, TALLY_HASH_BYTES) == 0 &&
        ledger_config_decode(bytes_of(status->config.data, status->config.size), arena,
                             ret_config, NULL) == TALLY_OK;

    cluster.calls->free_result(status);
    return found;
}

void known_members_learn(struct cluster cluster, const struct tally_gate *gate,
                         const struct gate_result *result)
{
    if (!applies(cluster, gate) || !result->public.verified || result->public.cached) return;
    const struct tally_receipt *receipt = result->status->receipt;
    const struct trust *trust = receipt_trust(receipt);
    const struct trust_position proven = {trust->config_version, receipt_recovered_ms(receipt)};
    const struct stored stored = read_stored(gate, trust);
    struct arena *arena = NULL;

    if (is_newer(proven, stored.position) && arena_open(0, &arena) == TALLY_OK) {
        struct config_proof *proof = arena_alloc(arena, sizeof *proof);

        if (proof != NULL &&
            (read_proven(gate, receipt, arena, proof) ||
             ask_node(cluster, trust, arena, &proof->config)) &&
            proof->config.version == proven.config_version)
            write_stored(&stored, proven, &proof->config);
    }
    arena_close(arena);
    json_decref(stored.root);
}

/* ---- recalling ------------------------------------------------------------------------- */

void known_members_recall(struct cluster cluster, const struct tally_gate *gate)
{
    struct trust_chain *chain = NULL;

    if (!applies(cluster, gate) ||
        trust_memo_parse(cluster_trust_memo(cluster), bytes_of(gate->trust, gate->trust_size),
                         &chain, NULL) != TALLY_OK)
        return;
    const struct trust *trust = trust_chain_now(chain);
    const struct trust_position known = {trust->config_version,
                                         trust_chain_recovered_ms(chain)};
    const struct stored stored = read_stored(gate, trust);
    /* A newer trust file lacks the keys of the stored members that have left since. */
    const bool may_have_left = is_newer(known, stored.position);
    struct reach *reach = client_reach(cluster.client);

    for (size_t i = 0; i < json_array_size(stored.former); i++) {
        const char *url = json_string_value(json_array_get(stored.former, i));

        if (url != NULL) reach_retire(reach, url, true);
    }
    for (size_t i = 0; i < json_array_size(stored.members) && i < LIMIT_MEMBERS; i++) {
        const char *url = json_string_value(json_array_get(stored.members, i));

        if (url == NULL) continue;
        reach_learn(reach, url);
        reach_retire(reach, url, may_have_left && !reach_is_named(reach, url));
    }
    json_decref(stored.root);
    trust_chain_close(chain);
}
