#include "client/members.h"

#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "client/perform.h"
#include "formats/receipt/receipt.h"
#include "wire/identity.h"
#include "wire/trust_holder.h"

enum {
    LOOK_MS = 20,   /* how often to look for a failed handshake while connecting */
    ASK_MS = 2000,  /* the timeout of a request for proofs */
    AGAIN_MS = 250, /* the pause after asking */
};

/* ---- fetching ---- */

/* The requests start at the first Config, because a recovery can reuse the versions of lost
 * Configs. A response may skip versions, so the next one may repeat some proofs. */
static struct links fetch(struct tally_client *client, struct arena *arena, bool *ret_refused)
{
    struct links links = {.list = arena_alloc(arena, LINKS_MAX * sizeof *links.list)};
    bool more = links.list != NULL;
    size_t size = 0;

    *ret_refused = false;
    while (more) {
        const struct rpc_request request = {.kind = RPC_CONFIGS,
                                            .config_version = 1 + (uint64_t)links.count};
        struct result *result = NULL;
        const enum tally_err err = client_perform(client, &request, 0, &result, NULL);

        *ret_refused = err == TALLY_E_ACCESS;
        if (err != TALLY_OK) break;
        const struct rpc_configs *page = &result->response.configs;

        more = page->proofs_count > 0;
        for (size_t i = 0; i < page->proofs_count && more; i++) {
            const struct bytes link =
                arena_copy(arena, bytes_of(page->proofs[i].data, page->proofs[i].size));

            size += link.size;
            more = link.data != NULL && size <= LINKS_SIZE_MAX && links.count < LINKS_MAX;
            if (more) links.list[links.count++] = link;
        }
        client_result_free(result);
    }
    return links;
}

struct links members_fetch(struct tally_client *client, struct arena *arena)
{
    bool refused = false;

    return fetch(client, arena, &refused);
}

static bool follow_all(struct tally_client *client, struct trust_chain *chain,
                       bool *ret_refused)
{
    struct arena *arena = NULL;
    bool followed = false;

    if (arena_open(0, &arena) != TALLY_OK) return false;
    const struct links links = fetch(client, arena, ret_refused);

    for (uint32_t i = 0; i < links.count; i++)
        followed |= trust_chain_follow(chain, links.list[i]);
    arena_close(arena);
    return followed;
}

/* ---- TLS keys ---- */

static bool is_newer(const struct trust_chain *chain, const struct members_tls *tls)
{
    const uint64_t recovered_ms = trust_chain_recovered_ms(chain);

    return recovered_ms != tls->recovered_ms
               ? recovered_ms > tls->recovered_ms
               : trust_chain_now(chain)->config_version > tls->version;
}

/* Ask the selected node for its proofs, over a connection that accepts any key. Returns true if
 * it refused access. The node is not authenticated, so the client still tries the others. */
static bool follow_selected(struct members_tls *tls, struct reach *reach, uint64_t left_ms)
{
    const struct tally_client_options options = {.urls = reach_url(reach),
                                                 .ca_file = WIRE_ANYONE,
                                                 .timeout_ms =
                                                     (uint32_t)min_u64(left_ms, ASK_MS)};
    const struct tally_certificate certificate = reach_certificate(reach);
    struct watched_file read = {.path = tls->path};
    struct trust_chain *chain = NULL;
    struct tally_client *client = NULL;
    struct buffer *content = NULL;
    bool refused = false;

    (void)watched_files_differ(&read, 1);
    /* A file that holds certificates by now takes precedence over the last trust file. */
    const bool is_valid = trust_holder_read(tls->path, &content, NULL) == TALLY_OK;

    if (content == NULL || (!is_valid && identity_ca_is_usable(tls->path)) ||
        trust_chain_open(buffer_bytes(content), &chain, NULL) != TALLY_OK) {
        buffer_release(content);
        return false;
    }
    const struct trust *now = trust_chain_now(chain);

    if (tally_client_open_as(&options, &certificate, &client, NULL) == TALLY_OK &&
        follow_all(client, chain, &refused) && now->tls_count > 0 && is_newer(chain, tls) &&
        reach_trust(reach, identity_keys_of(now))) {
        tls->followed = read;
        buffer_release(tls->content);
        tls->content = buffer_hold(content);
        tls->recovered_ms = trust_chain_recovered_ms(chain);
        tls->version = now->config_version;
    }
    tally_diag_set(&tls->trouble, "%s", refused ? MEMBERS_REFUSED : trust_chain_trouble(chain));
    tally_client_close(client);
    trust_chain_close(chain);
    buffer_release(content);
    return refused;
}

/* A replaced file takes precedence over what was followed from the previous one. An unusable
 * file does so only if the process has seen another valid content in between. */
static void notice_new_file(struct members_tls *tls, struct reach *reach)
{
    struct watched_file now = tls->followed;
    const bool differs = watched_files_differ(&now, 1), is_missing = now.seen.st_nlink == 0;

    if (!differs && !is_missing) return;
    struct buffer *content = buffer_hold(tls->content);

    (void)trust_holder_read(tls->path, &content, NULL);
    if ((content != tls->content || identity_ca_is_usable(tls->path)) &&
        reach_trust(reach, strdup(tls->path)))
        tls->recovered_ms = tls->version = 0;
    buffer_release(content);
}

/* A server has no node's key. Its responses carry the proofs of the changes. */
static bool can_follow(const struct members_tls *tls, const struct reach *reach)
{
    return tls->path != NULL && strcmp(tls->path, WIRE_ANYONE) != 0 &&
           reach_server(reach) == NULL;
}

bool members_follow(struct members_tls *tls, struct reach *reach)
{
    const uint64_t version = tls->version, recovered_ms = tls->recovered_ms;

    if (!can_follow(tls, reach) || !reach_rejected(reach)) return false;
    (void)follow_selected(tls, reach, ASK_MS);
    return tls->version != version || tls->recovered_ms != recovered_ms;
}

enum tally_err members_connect(struct members_tls *tls, struct reach *reach, uint64_t until_ms,
                               bool *ret_connected, struct tally_diag *diag)
{
    if (!can_follow(tls, reach)) return reach_connect(reach, until_ms, ret_connected, diag);
    if (tls->version != 0) notice_new_file(tls, reach); /* it has followed proofs */
    for (;;) {
        uint64_t now_ms = clock_monotonic_ms();

        if (now_ms < until_ms && now_ms >= tls->again_ms && reach_rejected(reach)) {
            const bool refused = follow_selected(tls, reach, until_ms - now_ms);

            now_ms = clock_monotonic_ms();
            tls->again_ms = now_ms + AGAIN_MS;
            if (refused) tls->refused_until_ms = tls->again_ms;
            if (reach_rejected(reach)) reach_next(reach); /* another node may know more */
        }
        const bool last = now_ms + LOOK_MS >= until_ms;
        const enum tally_err err =
            reach_connect(reach, last ? until_ms : now_ms + LOOK_MS, ret_connected, diag);

        if (err != TALLY_OK || *ret_connected || last) return err;
        reach_select_rejected(reach);
    }
}

/* ---- proof files ---- */

/* Rewrites files of the result in place. They are const only for the library's caller. */
static void add_to_files(struct result *result, const struct tally_bytes *files, size_t count)
{
    const struct rpc_configs *chain = &result->response.chain;
    struct bytes *links = arena_zalloc(result->arena, chain->proofs_count, sizeof *links);
    struct arena *scratch = NULL;

    if (links == NULL || arena_open(0, &scratch) != TALLY_OK) return;
    for (size_t i = 0; i < chain->proofs_count; i++)
        links[i] = bytes_of(chain->proofs[i].data, chain->proofs[i].size);
    for (size_t i = 0; i < count; i++) {
        struct tally_bytes *proof = (struct tally_bytes *)&files[i];
        struct bytes file = bytes_of(proof->data, proof->size);

        arena_reset(scratch);
        if (receipt_add_chain(file, links, chain->proofs_count, scratch, &file) != TALLY_OK)
            continue;
        file = arena_copy(result->arena, file);
        if (file.data != NULL) *proof = (struct tally_bytes){file.data, file.size};
    }
    arena_close(scratch);
}

void members_add_chain(struct result *result)
{
    struct rpc_response *response = &result->response;

    if (response->chain.proofs_count == 0) return;
    if (response->kind == RPC_APPEND) {
        add_to_files(result, response->append.proofs, response->append.proofs_count);
    } else if (response->kind == RPC_PROVE) {
        add_to_files(result, &response->prove.proof, 1);
        add_to_files(result, response->prove.more, response->prove.more_count);
    } else if (response->kind == RPC_CHECK) {
        add_to_files(result, &response->answer.check.proof, 1);
    } else if (response->kind == RPC_SUBJECT) {
        add_to_files(result, &response->subject.proof, 1);
    }
}
