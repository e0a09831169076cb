/* Messages between machines: lost, doubled, late, held back, or long forgotten and there again.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "sim/world.h"

static struct node_message *message_copy(const struct node_message *from)
{
    struct node_message *copy = malloc(sizeof *copy);

    ASSERT(copy != NULL);
    *copy = *from;
    if (from->kind == PEER_MESSAGE_FORWARD && from->payload != NULL) buffer_hold(copy->payload);
    if (from->kind == PEER_MESSAGE_RAFT && from->raft.type == RAFT_APPEND) {
        for (uint32_t i = 0; i < RAFT_BATCH_MAX; i++) {
            if (copy->blocks[i] != NULL) buffer_hold(copy->blocks[i]);
        }
    }
    return copy;
}

static void message_free(struct node_message *message)
{
    if (message != NULL) node_message_release(message);
    free(message);
}

static void arrive(struct world *world, uint32_t from, uint32_t to, uint64_t delay_ms,
                   const struct node_message *message)
{
    struct happening *arrival = world_add(world, HAPPEN_DELIVER, delay_ms);

    arrival->node = to - 1;
    arrival->from = from;
    arrival->message = message_copy(message);
}

/* Keep some messages, to bring them again much later. */
static void keep(struct world *world, uint32_t from, uint32_t to,
                 const struct node_message *message)
{
    const uint64_t position = world_draw(world, OLD_MAX);

    if (world->sent++ % 16 != 0) return;
    message_free(world->old[position].message);
    world->old[position].from = from;
    world->old[position].to = to;
    world->old[position].message = message_copy(message);
}

static void trace(const struct world *world, uint32_t from, uint32_t to,
                  const struct node_message *message, const char *how)
{
    char text[160];

    if (!world->options->trace) return;
    message_text(message, text, sizeof text);
    world_trace(world, "  %u -> %u %s%s", from, to, text, how);
}

void network_members(struct machine *machine, const struct ledger_member *list, uint32_t count)
{
    machine->peers = 0;
    for (uint32_t i = 0; i < count; i++) machine->peers |= UINT32_C(1) << (list[i].id - 1);
}

/* Has this machine the key of the other one? Its log or its configuration has it, or, when that
 * one joined after its log ends, a member that it talks to (node/run/peers/members.c). */
static bool knows(const struct world *world, uint32_t index, uint32_t other)
{
    const uint32_t known = world->machines[index].peers | world->machines[index].named;

    if (known >> other & 1) return true;
    if (world->machines[index].peers >> other > 0) return false; /* it would know of it */
    for (uint32_t i = 0; i < world->nodes_count; i++) {
        const struct machine *between = &world->machines[i];

        if ((known >> i & 1) && between->node != NULL && (between->peers >> index & 1) &&
            (between->peers >> other & 1))
            return true;
    }
    return false;
}

void network_send(struct machine *machine, uint32_t to, const struct node_message *message)
{
    struct world *world = machine->world;
    const uint32_t from = machine->index + 1;
    const bool stormy = !world->calm;
    const uint64_t clogged_until_ms = world->clogged_until_ms[from - 1][to - 1];
    int copies = 1;

    if (!knows(world, from - 1, to - 1) || !knows(world, to - 1, from - 1)) {
        trace(world, from, to, message, " (no session)");
        return;
    }
    keep(world, from, to, message);
    if (world->cut[from - 1][to - 1] ||
        (stormy && world_chance(world, world->faults.loss_percent))) {
        world->totals->faults[FAULT_LOST]++;
        trace(world, from, to, message, " (lost)");
        return;
    }
    trace(world, from, to, message, "");
    if (stormy && world_chance(world, world->faults.duplicate_percent)) {
        world->totals->faults[FAULT_DOUBLED]++;
        copies = 2;
    }
    while (copies-- > 0) {
        uint64_t delay_ms = 1 + (stormy ? world_draw(world, world->faults.delay_ms_max) : 0);

        if (clogged_until_ms > world->now_ms) delay_ms += clogged_until_ms - world->now_ms;
        if (delay_ms > ELECTION_MS) world->totals->faults[FAULT_LATE]++;
        arrive(world, from, to, delay_ms, message);
    }
}

void network_old_again(struct world *world)
{
    for (int i = 0; i < 8; i++) {
        const uint64_t position = world_draw(world, OLD_MAX);

        if (world->old[position].message == NULL) continue;
        world->totals->faults[FAULT_OLD_AGAIN]++;
        arrive(world, world->old[position].from, world->old[position].to,
               1 + world_draw(world, 100), world->old[position].message);
    }
}

void network_deliver(struct machine *machine, struct happening *happening)
{
    struct node_event event = {.type = NODE_MESSAGE};

    if (machine->node == NULL || happening->message == NULL) return;
    if (machine_paused(machine)) {
        /* A stopped process: its sockets hold what comes. */
        struct happening *later = world_add(machine->world, HAPPEN_DELIVER,
                                            machine->paused_until_ms - machine->world->now_ms);

        later->node = happening->node;
        later->from = happening->from;
        later->message = happening->message;
        happening->message = NULL;
        return;
    }
    /* The transport names both ends; the rest is what was sent. */
    if (happening->message->kind == PEER_MESSAGE_RAFT) {
        happening->message->raft.from = happening->from;
        happening->message->raft.to = machine->index + 1;
    }
    if (happening->message->kind == PEER_MESSAGE_FORWARD &&
        happening->message->forward.kind == PEER_FORWARD_REQUEST) {
        machine_forwarded(machine, happening->from, happening->message);
        return;
    }
    event.message.from = happening->from;
    event.message.message = happening->message;
    machine_step(machine, &event);
}

void network_session(struct machine *machine, uint32_t from)
{
    struct node_event event = {.type = NODE_SESSION, .session_from = from};

    if (machine->node == NULL || machine_paused(machine)) return;
    machine_step(machine, &event);
}

void network_reset(struct world *world, uint32_t a, uint32_t b)
{
    struct happening *told;

    world_drop(world, a, b);
    told = world_add(world, HAPPEN_SESSION, 1 + world_draw(world, 50));
    told->node = a;
    told->from = b + 1;
    told = world_add(world, HAPPEN_SESSION, 1 + world_draw(world, 50));
    told->node = b;
    told->from = a + 1;
}

void network_close(struct world *world)
{
    for (size_t i = 0; i < OLD_MAX; i++) message_free(world->old[i].message);
}
