/* Follows membership changes. All members in a trust file may have been replaced. The nodes
 * keep a proof of each change, and these proofs form a chain from the file's members to those
 * that signed the log. */
#include <stdlib.h>
#include <string.h>

#include "client/perform.h"
#include "formats/receipt/config_proof.h"
#include "formats/receipt/trust_file.h"
#include "log/source.h"

/* Applies one membership change to `known`. Returns false if the known members did not sign it,
 * or if its publication policy tolerates fewer than `stolen_keys` compromised keys. */
static bool follow(struct trust *known, uint32_t stolen_keys, struct bytes proof,
                   struct arena *arena)
{
    struct ledger_config *config = arena_alloc(arena, sizeof *config);
    const char *origin = trust_origin(known);
    const size_t size = strcspn(origin, "/");
    char name[LIMIT_NAME_SIZE + 1] = "";
    const struct tally_hash ledger_id = known->ledger_id;
    struct bytes encoded;

    if (config == NULL || size > LIMIT_NAME_SIZE ||
        config_proof_check(known, proof, arena, &encoded, config, NULL) != TALLY_OK ||
        config->version != known->config_version + 1)
        return false;
    memcpy(name, origin, size);
    return trust_file_make(name, &ledger_id, config, config->publication, known, NULL) ==
               TALLY_OK &&
           trust_tolerates(known) >= stolen_keys;
}

/* Fetches one response's worth of later changes and applies them. Returns true on progress. */
static bool follow_more(struct source *source, struct trust *known)
{
    const struct rpc_request request = {.kind = RPC_CONFIGS,
                                        .config_version = known->config_version};
    const uint64_t before = known->config_version;
    struct result *result = NULL;
    struct arena *arena = NULL;

    if (client_perform(source->client, &request, 0, &result, NULL) != TALLY_OK) return false;
    for (size_t i = 0; i < result->response.configs.proofs_count; i++) {
        const struct tally_bytes *proof = &result->response.configs.proofs[i];

        if (arena_open(0, &arena) != TALLY_OK) break;
        const bool followed = follow(known, trust_tolerates(source->trust),
                                     bytes_of(proof->data, proof->size), arena);
        arena_close(arena);
        if (!followed) break;
    }
    tally_client_result_free(&result->response.append);
    return known->config_version > before;
}

/* Returns whether the members alone can satisfy the trust file. External witnesses cannot
 * authorise a membership change. */
static bool members_suffice(const struct trust *trust)
{
    uint32_t members = 0;

    for (uint32_t i = 0; i < trust->witnesses_count; i++) {
        for (uint32_t k = 0; k < trust->tls_count; k++) {
            if (strcmp(trust->witnesses[i].name, trust->tls[k].name) == 0)
                members |= UINT32_C(1) << i;
        }
    }
    return trust_satisfied(trust, members);
}

enum tally_err source_follow(struct source *source, struct tally_diag *diag)
{
    const struct bytes note = source->checkpoint.note;
    struct trust *known;
    enum tally_err err = TALLY_E_QUORUM;

    if (!members_suffice(source->trust)) return err;
    known = malloc(sizeof *known);
    if (known == NULL) return TALLY_E_NO_MEMORY;
    *known = *source->trust;
    while (err == TALLY_E_QUORUM && follow_more(source, known))
        err = trust_check_later(known, note.data, note.size, &source->found, diag);
    free(known);
    return err;
}
