#include "run/serve/chain.h"

#include "formats/event/level.h"
#include "formats/record/proof_extra.h"
#include "run/peers/config_proofs.h"
#include "run/run_internal.h"

void serve_chain_changed(struct run *run, uint64_t record)
{
    pthread_mutex_lock(&run->chain.lock);
    run->chain.loaded = false;
    if (record != 0) run->chain.record = record;
    pthread_mutex_unlock(&run->chain.lock);
}

/* Read the stored proofs unless they are cached. The caller holds the lock. */
static bool load(struct run *run)
{
    struct run_chain *chain = &run->chain;

    if (chain->loaded) return true;
    if (chain->arena == NULL && arena_open(0, &chain->arena) != TALLY_OK) return false;
    arena_reset(chain->arena, 0);
    const uint64_t own = run_follow_version(run);
    struct bytes *links = arena_zalloc(chain->arena, PROOF_EXTRA_CHAIN_MAX, sizeof *links);
    uint64_t version = own > PROOF_EXTRA_CHAIN_MAX ? own - PROOF_EXTRA_CHAIN_MAX + 1 : 2;
    size_t count = 0;

    if (links == NULL || own == 0) return false;
    chain->gap = 0;
    chain->lacks_newest = false;
    for (; version <= own; version++) {
        links[count] = run_follow_proof(run, version, chain->arena);
        if (links[count].data != NULL)
            count++;
        else if (version < own || chain->record == 0)
            chain->gap = version;
        else
            chain->lacks_newest = true;
    }
    chain->count = proof_extra_chain_fits(links, count);
    chain->links = links + (count - chain->count);
    chain->loaded = true;
    return true;
}

bool serve_chain_pending(struct run *run)
{
    pthread_mutex_lock(&run->chain.lock);
    const bool pending = load(run) && run->chain.gap > run->follow.searched;
    pthread_mutex_unlock(&run->chain.lock);
    return pending;
}

/* Copy the cached links, with space for one more. *ret_record is the index of the newest Config
 * if its proof is not stored yet, and otherwise 0. Returns NULL if there is nothing to add. */
static struct tally_bytes *copy_links(struct run *run, struct arena *arena, size_t *ret_count,
                                      uint64_t *ret_record)
{
    const struct run_chain *chain = &run->chain;
    struct tally_bytes *links = NULL;

    pthread_mutex_lock(&run->chain.lock);
    if (load(run) && (chain->count > 0 || chain->lacks_newest))
        links = arena_zalloc(arena, chain->count + 1, sizeof *links);
    for (size_t i = 0; links != NULL && i < chain->count; i++) {
        links[i] = serve_lend(arena_copy(arena, chain->links[i]));
        if (links[i].data == NULL) links = NULL;
    }
    *ret_count = chain->count;
    *ret_record = chain->lacks_newest ? chain->record : 0;
    pthread_mutex_unlock(&run->chain.lock);
    return links;
}

void serve_answer_proofs(struct run *run, struct served_request *request,
                         struct bytes checkpoint, struct rpc_response *response)
{
    struct ledger_leaf leaf = {.block = 0};
    struct tally_bytes *links = NULL;
    struct bytes newest;
    uint64_t record = 0;
    uint32_t level = 0;
    size_t count = 0;

    if (checkpoint.size > 0) links = copy_links(run, request->arena, &count, &record);
    /* Verifiers that predate level 4 refuse a proof file with a chain. */
    if (links != NULL && ledger_read_level(run->store, &level, NULL) == TALLY_OK &&
        level >= LEVEL_ELIGIBILITY) {
        /* This error makes the client repeat the request on another node. */
        if (serve_chain_pending(run)) {
            *response = (struct rpc_response){
                .code = TALLY_E_TIMEOUT,
                .message = "this node is still fetching the proofs of membership changes"};
            serve_answer(request, response);
            return;
        }
        /* A response can overtake the apply thread, which stores the proof from the same
         * checkpoint. */
        if (record != 0 && job_receipt(run->store, record, checkpoint, request->arena, &leaf,
                                       &newest, NULL) == TALLY_OK)
            links[count++] = serve_lend(newest);
        response->chain = (struct rpc_configs){links, count};
    }
    serve_answer(request, response);
}
