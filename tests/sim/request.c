/* Requests of clients at a simulated machine, and the answers on their way back. */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "sim/world.h"

/* A handle names a client and its attempt, unless it has one of these bits. */
#define HANDLE_READ  (UINT64_C(1) << 62) /* a read, by its number */
#define HANDLE_PROOF (UINT64_C(1) << 61) /* the same read, waiting for a checkpoint */
#define HANDLE_RELAY (UINT64_C(1) << 60) /* a forwarded append, by its number */

/* The payload of the response to a forwarded append. The request's is the batch. */
struct response {
    enum tally_err code;
    uint32_t leader, events_count;
    struct node_answer_event events[8];
};

static uint64_t handle_of(uint32_t client, uint64_t attempt)
{
    return attempt * CLIENTS + client + 1;
}

static struct happening *answer_add(struct world *world, uint64_t handle, enum tally_err code)
{
    const bool stormy = !world->calm;
    struct happening *answer;

    if (stormy && world_chance(world, world->faults.loss_percent)) return NULL;
    answer = world_add(world, HAPPEN_ANSWER,
                       1 + (stormy ? world_draw(world, world->faults.delay_ms_max) : 0));
    answer->client = (uint32_t)((handle - 1) % CLIENTS);
    answer->attempt = (handle - 1) / CLIENTS;
    answer->code = code;
    return answer;
}

/* False: the disk is damaged. */
static bool add_receipt(struct machine *machine, struct happening *answer,
                        const struct buffer *checkpoint)
{
    struct tally_diag diag = {{0}};
    struct ledger_leaf leaf = {.block = 0};
    struct arena *arena = NULL;
    struct bytes proof;
    enum tally_err err = arena_open(0, &arena);

    ASSERT(err == TALLY_OK);
    err = job_receipt(machine->store, answer->events[0].index, buffer_bytes(checkpoint), arena,
                      &leaf, &proof, &diag);
    if (err == TALLY_OK) {
        answer->receipt = buffer_copy(proof);
    } else {
        machine_break(machine, diag.text);
        answer->code = TALLY_E_TIMEOUT; /* it never came */
    }
    arena_close(arena);
    return err == TALLY_OK;
}

static bool follows(const struct machine *machine)
{
    return raft_role(node_raft(machine->node)) != RAFT_LEADER;
}

/* As a check with a status proof does after its read: wait for a checkpoint of all records. */
static void request_proof(struct machine *machine, uint64_t number, uint64_t size)
{
    struct node_event event = {.type = NODE_WAIT};

    event.wait.handle = number | HANDLE_PROOF;
    event.wait.kind = NODE_WAIT_PROOF;
    event.wait.index = size - 1;
    event.wait.needs_leader = true;
    if (number % 8 == 0) event.wait.since_ms = UINT64_MAX; /* and a new checkpoint */
    event.wait.deadline_ms = machine->world->now_ms + 2000;
    machine_step(machine, &event);
}

/* A read, and the checkpoint of its proof, must hold everything that was applied anywhere
 * before it began. */
static void answer_read(struct machine *machine, const struct node_action *action)
{
    const uint64_t number = action->answer_wait.handle & ~(HANDLE_READ | HANDLE_PROOF);
    const struct buffer *note = action->answer_wait.checkpoint;
    struct world *world = machine->world;
    uint64_t size = 0;
    enum tally_err err;

    if (action->answer_wait.code != TALLY_OK || number + READS_MAX <= world->reads) return;
    if (note != NULL) {
        const char *origin_end = memchr(note->data, '\n', note->size);

        ASSERT(origin_end != NULL);
        check_read(world, world->read_floor[number % READS_MAX],
                   strtoull(origin_end + 1, NULL, 10));
    }
    if (action->answer_wait.handle & HANDLE_PROOF) {
        ASSERT(note != NULL);
        world->totals->follower_proofs += follows(machine);
        return;
    }
    err = ledger_read_size(machine->store, &size, NULL);
    ASSERT(err == TALLY_OK);
    world->totals->reads++;
    world->totals->follower_reads += follows(machine);
    check_read(world, world->read_floor[number % READS_MAX], size);
    if (number % 4 == 0) request_proof(machine, number, size);
}

static void relay(struct machine *machine, uint64_t number, const struct response *response)
{
    const struct world *world = machine->world;
    struct node_event event = {.type = NODE_RELAY};

    if (number + RELAYS_MAX <= world->relays_count) return;
    event.relay.to = world->relays[number % RELAYS_MAX].member;
    event.relay.id = world->relays[number % RELAYS_MAX].id;
    event.relay.response = buffer_copy(bytes_of(response, sizeof *response));
    ASSERT(event.relay.response != NULL);
    machine_step(machine, &event);
    buffer_release(event.relay.response);
}

/* Send the response to the client, or to the member that forwarded the append. */
static void respond(struct machine *machine, uint64_t handle, const struct response *response,
                    const struct buffer *checkpoint)
{
    if (handle & HANDLE_RELAY) {
        relay(machine, handle & ~HANDLE_RELAY, response);
        return;
    }
    struct happening *answer = answer_add(machine->world, handle, response->code);

    if (answer == NULL) return;
    answer->leader = response->leader;
    answer->events_count = response->events_count;
    memcpy(answer->events, response->events, sizeof answer->events);
    if (checkpoint != NULL) (void)add_receipt(machine, answer, checkpoint);
}

/* A follower acknowledges an append only when it has the records itself. */
static void answer_forwarded(struct machine *machine, const struct node_action *action)
{
    struct response response;
    uint64_t size = 0;
    const enum tally_err err = ledger_read_size(machine->store, &size, NULL);

    ASSERT(err == TALLY_OK && action->answer_append.response->size == sizeof response);
    memcpy(&response, action->answer_append.response->data, sizeof response);
    for (uint32_t i = 0; i < response.events_count; i++)
        check_read(machine->world, response.events[i].index + 1, size);
    machine->world->totals->forwarded += response.code == TALLY_OK;
    respond(machine, action->answer_append.handle, &response, NULL);
}

void machine_answer(struct machine *machine, const struct node_action *action)
{
    if (action->type == NODE_ANSWER_WAIT) {
        answer_read(machine, action);
    } else if (action->answer_append.response != NULL) {
        answer_forwarded(machine, action);
    } else {
        struct response response = {.code = action->answer_append.code,
                                    .leader = action->answer_append.leader,
                                    .events_count = action->answer_append.events_count};

        for (uint32_t i = 0; i < response.events_count; i++)
            response.events[i] = action->answer_append.events[i];
        respond(machine, action->answer_append.handle, &response,
                action->answer_append.checkpoint);
    }
}

static void request_read(struct machine *machine, uint64_t number)
{
    struct node_event event = {.type = NODE_WAIT};

    event.wait.handle = number | HANDLE_READ;
    event.wait.kind = NODE_WAIT_READ;
    event.wait.store_only = number % 3 != 0;
    event.wait.deadline_ms = machine->world->now_ms + 2000;
    machine_step(machine, &event);
}

static void request_append(struct machine *machine, struct buffer *batch, bool proof,
                           uint64_t handle)
{
    struct node_event event = {.type = NODE_APPEND};
    static const struct rate_limits no_limits;
    struct job_ingress ingress;
    struct tally_diag diag = {{0}};
    struct arena *arena = NULL;
    enum tally_err err;

    err = arena_open(0, &arena);
    ASSERT(err == TALLY_OK);
    if (machine->trials == NULL) machine->trials = trials_open(machine->store);
    ASSERT(machine->trials != NULL);
    const struct job_ingress_setup setup = {.store = machine->store,
                                            .ledger_id = &machine->publish.ledger_id,
                                            .limits = &no_limits,
                                            .batch_cache = ledger_batch_cache(machine->ledger),
                                            .trials = machine->trials};

    err = job_ingress(&setup, batch, arena, &ingress, &diag);
    if (err == TALLY_E_CORRUPT) {
        machine_break(machine, diag.text);
        arena_close(arena);
        return;
    }
    if (err != TALLY_OK || ingress.refused == TALLY_E_FAULT) {
        world_violation(machine->world, CHECK_ANSWERS, "ingress: %s", diag.text);
    }
    if (ingress.known) {
        struct response response = {.events_count = ingress.events_count};

        memcpy(response.events, ingress.events,
               ingress.events_count * sizeof response.events[0]);
        arena_close(arena);
        respond(machine, handle, &response, NULL);
        return;
    }
    arena_close(arena);
    event.append.handle = handle;
    event.append.batch = batch;
    if (!(handle & HANDLE_RELAY)) event.append.request = buffer_bytes(batch);
    event.append.events_count = ingress.events_count;
    event.append.proof = proof;
    event.append.refused = ingress.refused;
    event.append.deadline_ms = machine->world->now_ms + 2000;
    machine_step(machine, &event);
}

void machine_forwarded(struct machine *machine, uint32_t from,
                       const struct node_message *message)
{
    struct world *world = machine->world;
    const uint64_t number = world->relays_count++;

    world->relays[number % RELAYS_MAX].member = from;
    world->relays[number % RELAYS_MAX].id = message->forward.id;
    request_append(machine, message->payload, number % 4 == 0, number | HANDLE_RELAY);
}

void machine_request(struct machine *machine, struct happening *happening)
{
    const struct client *client = &machine->world->clients[happening->client];

    if (machine->node == NULL || machine_paused(machine)) return;
    if (happening->read > 0) {
        request_read(machine, happening->read);
        return;
    }
    if (client->batch == NULL || client->attempt != happening->attempt)
        return; /* long answered */
    request_append(machine, client->batch, client->proof,
                   handle_of(happening->client, happening->attempt));
}
