#include "explorer/real_ledger.h"

#include "base/assert.h"
#include "base/count.h"
#include "crypto/hash.h"
#include "explorer/trouble.h"
#include "formats/record/genesis.h"
#include "program/allocated.h"
#include "support/pair_signer.h"
#include "support/store_mem.h"

static struct event_principal principal_of(const struct world *world, int number,
                                           const char *ret_roles[HISTORY_SET_MAX])
{
    const struct person *person = &world->person[number];
    struct event_principal principal = {.id = world->people.names[number],
                                        .kind = person->is_service ? 2 : 1, /* PrincipalKind */
                                        .keys_count = 1,
                                        .public_keys = &person->keys[0].public_key,
                                        .roles = ret_roles};

    for (int role = 0; role < world->roles.count; role++)
        if (set_has(person->roles, role))
            ret_roles[principal.roles_count++] = world->roles.names[role];
    return principal;
}

void real_ledger_genesis(const struct world *world, int policy, uint32_t level,
                         struct fixture *ret_fixture)
{
    struct fixture *fixture = ret_fixture;
    struct event_principal principals[HISTORY_SET_MAX];
    const char *roles[HISTORY_SET_MAX][HISTORY_SET_MAX];
    struct tally_diag diag = {""};
    struct bytes file, record;

    fixture_open(fixture, 1);
    for (int i = 0; i < world->people.count; i++)
        principals[i] = principal_of(world, i, roles[i]);
    const struct genesis_spec spec = {
        .name = FIXTURE_LEDGER_NAME,
        .time_ms = FIXTURE_TIME_MS,
        .feature_level = level,
        .config = &fixture->config,
        .root_threshold = 1,
        .root_keys_count = 1,
        .root_keys = (const uint8_t(*)[SIGN_PUBLIC_BYTES])fixture->root.public_key,
        .principals = principals,
        .principals_count = (uint32_t)world->people.count,
        .policy = world->policy[policy].compiled};
    struct arena *arena = fixture->arena;
    struct genesis *genesis = arena_zalloc(arena, 1, sizeof *genesis);

    ALLOCATED(genesis != NULL);
    must(genesis_new(&spec, arena, &file, &diag), &diag);
    must(genesis_decode(file, arena, genesis, &diag), &diag);
    must(genesis_sign(genesis, SIGNER_OF_PAIR(&fixture->root), arena, &fixture->genesis_file,
                      &diag),
         &diag);
    must(genesis_decode(fixture->genesis_file, arena, genesis, &diag), &diag);
    must(genesis_seal(genesis, arena, &record, &fixture->ledger_id, &fixture->genesis_block,
                      &diag),
         &diag);
}

void real_ledger_open(const struct fixture *fixture, struct ledger_run *ret_run)
{
    struct tally_diag diag = {""};

    *ret_run = (struct ledger_run){.fixture = *fixture};
    must(arena_open(0, &ret_run->fixture.arena), NULL);
    fixture_chain_begin(fixture, &ret_run->chain);
    ret_run->chain.is_unsigned = true;
    must(store_mem_open(&ret_run->store), NULL);
    must(ledger_create(ret_run->store, fixture->genesis_file, &diag), &diag);
    must(ledger_open(ret_run->store, &ret_run->ledger, &diag), &diag);
}

void real_ledger_close(struct ledger_run *run)
{
    ledger_close(run->ledger);
    store_close(run->store);
    arena_close(run->fixture.arena);
}

static struct bytes public_key_of(const struct world *world, const struct tally_hash *key_id)
{
    for (int i = 0; i < world->people.count; i++) {
        for (size_t k = 0; k < COUNT(world->person[i].keys); k++) {
            const uint8_t *key = world->person[i].keys[k].public_key;
            struct tally_hash id;

            sign_key_id(key, &id);
            if (hash_equal(&id, key_id)) return bytes_of(key, SIGN_PUBLIC_BYTES);
        }
    }
    UNREACHABLE("only the world's people sign");
}

const struct ledger_event_result *real_ledger_apply(struct ledger_run *run,
                                                    const struct world *world,
                                                    const struct event *event)
{
    struct batch_signer signers[LIMIT_GENESIS_SIGNERS];
    struct tally_diag diag = {""};
    struct batch batch;

    batch_if_signed(event, signers, &batch);
    for (uint32_t i = 0; i < batch.signers_count; i++)
        signers[i].public_key = public_key_of(world, &signers[i].key_id);
    const struct bytes encoded =
        batch_encode(&event->bytes, 1, signers, batch.signers_count, run->fixture.arena);
    const struct bytes block =
        fixture_block_events(&run->fixture, &run->chain, false, &encoded, 1);

    fixture_store_block(run->store, &run->chain, block);
    must(ledger_apply(run->ledger, block, true, &run->result, &diag), &diag);
    ASSERT(run->result.events_count == 1);
    return run->result.events;
}
