/* The client that changes the members: it adds machines as learners, makes voters of them, and
 * removes members, also the one that leads. As `tally cluster` does, it asks for a change when
 * the one before is in force, and promotes who has caught up. Machines that worse things happen
 * to stay a minority of the voters. */
#include <string.h>

#include "base/assert.h"
#include "formats/receipt/trust_file.h"
#include "sim/world.h"

enum {
    BEHIND_MAX = 64, /* blocks that a learner may lack when it is promoted */
    VOTERS_MORE = 2, /* than there were at the start */
    START_MS = 800,  /* a new machine may start so late */
};

static bool worse(const struct world *world, const struct ledger_member *member)
{
    const struct machine *machine = &world->machines[member->id - 1];

    return machine->bad_disk || machine->bad_clock;
}

/* Can the others go on without it? */
static bool may_leave(const struct world *world, const struct ledger_member *leaving)
{
    const struct ledger_config *config = members_now(world);
    const uint32_t least = world->fixture.members_count == 1 ? 1 : 2;
    uint32_t voters = 0, bad = 0;

    for (uint32_t i = 0; i < config->members_count; i++) {
        const struct ledger_member *member = &config->members[i];

        if (!member->voter || member == leaving) continue;
        voters++;
        if (worse(world, member)) bad++;
    }
    return voters >= least && bad <= (voters - 1) / 2;
}

static bool leads(const struct world *world, const struct ledger_member *member)
{
    const struct machine *machine = &world->machines[member->id - 1];

    return machine->node != NULL && raft_role(node_raft(machine->node)) == RAFT_LEADER;
}

/* A voter that may leave, often the leader; NULL: none. */
static const struct ledger_member *leaving(struct world *world)
{
    const struct ledger_config *config = members_now(world);
    const uint64_t first = world_draw(world, config->members_count);
    const bool leader = world_chance(world, 40);
    const struct ledger_member *found = NULL;

    for (uint32_t i = 0; i < config->members_count; i++) {
        const struct ledger_member *member =
            &config->members[(first + i) % config->members_count];

        if (!member->voter || !may_leave(world, member)) continue;
        if (found == NULL || (leader && leads(world, member))) found = member;
    }
    return found;
}

static const struct ledger_member *learner_of(const struct ledger_config *config)
{
    for (uint32_t i = 0; i < config->members_count; i++) {
        if (!config->members[i].voter) return &config->members[i];
    }
    return NULL;
}

static bool caught_up(const struct world *world, const struct ledger_member *learner)
{
    const struct machine *machine = &world->machines[learner->id - 1];
    uint64_t last = 0;

    for (uint32_t i = 0; i < world->nodes_count; i++) {
        const uint64_t here = store_last(world->machines[i].store);

        if (members_has(world, i) && here > last) last = here;
    }
    return machine->node != NULL && store_last(machine->store) + BEHIND_MAX >= last;
}

static bool choose(struct world *world, struct member_change *change)
{
    const struct ledger_config *config = members_now(world);
    const struct ledger_member *const learner = learner_of(config);
    const struct ledger_member *member = learner;
    const uint32_t voters = ledger_config_voters(config);
    struct node_keys keys;

    change->action = MEMBER_REMOVE;
    if (learner != NULL) {
        if (!caught_up(world, learner)) return false;
        if (world_chance(world, 90)) change->action = MEMBER_PROMOTE;
    } else if (voters < LIMIT_VOTERS && world->nodes_count < NODES_MAX &&
               voters < world->fixture.members_count + VOTERS_MORE && world_chance(world, 60)) {
        change->action = MEMBER_ADD;
        fixture_member(world->nodes_count + 1, &change->member, &keys);
        change->member.voter = false;
        return true;
    } else {
        member = leaving(world);
    }
    if (member == NULL) return false;
    change->member = *member;
    return true;
}

/* The policy that follows the members: a majority of the voters. */
static const char *policy_after(struct world *world, const struct member_change *change)
{
    struct ledger_config next = *members_now(world);
    char *policy = arena_zalloc(world->fixture.arena, 1, LEDGER_PUBLICATION_SIZE);
    uint32_t kept = 0;
    enum tally_err err;

    for (uint32_t i = 0; i < next.members_count; i++) {
        const bool changes = next.members[i].id == change->member.id;

        if (changes && change->action == MEMBER_REMOVE) continue;
        next.members[kept] = next.members[i];
        if (changes) next.members[kept].voter = true;
        kept++;
    }
    next.members_count = kept;
    ASSERT(policy != NULL);
    err = trust_file_policy(&next, 0, policy, NULL);
    ASSERT(err == TALLY_OK);
    return policy;
}

/* Have all members applied the Config in force? One that was away asks the voters of its own
 * log what they remember of it before it votes: they must not be gone. */
static bool all_know(const struct world *world)
{
    const uint64_t size = world->members[world->versions - 1]->size;

    for (uint32_t i = 0; i < world->nodes_count; i++) {
        const struct machine *machine = &world->machines[i];

        if (machine->gone || !members_has(world, i)) continue;
        if (machine->node == NULL || ledger_size(machine->ledger) < size) return false;
    }
    return true;
}

/* Some of those who were removed run on for a while, some to the end. */
static void switch_off(struct world *world)
{
    if (!all_know(world)) return;
    for (uint32_t i = 0; i < world->nodes_count; i++) {
        struct machine *machine = &world->machines[i];

        if (members_has(world, i) || machine->gone || !world_chance(world, 10)) continue;
        world_trace(world, "node %u is switched off", i + 1);
        machine->gone = true;
        if (machine->node != NULL) machine_crash(machine);
    }
}

bool churn_next(struct world *world, struct bytes *ret_event)
{
    struct member_change change = {.config_version = world->versions + 1};
    const struct fixture_spec spec = {
        .type = EVENT_LEDGER_MEMBER_CHANGED, .who = FIXTURE_ADMIN, .change = &change};

    if (!members_settled(world)) return false;
    switch_off(world);
    if (!world_chance(world, world->faults.churn_percent)) return false;
    if (!choose(world, &change)) return false;
    change.publication = policy_after(world, &change);
    if (change.action == MEMBER_PROMOTE) change.member.voter = true;
    world->change = change;
    *ret_event = fixture_event(&world->fixture, &spec);
    return true;
}

void churn_done(struct world *world, bool allowed)
{
    static const char *const words[] = {
        [MEMBER_ADD] = "added", [MEMBER_PROMOTE] = "promoted", [MEMBER_REMOVE] = "removed"};
    static const enum sim_fault faults[] = {[MEMBER_ADD] = FAULT_ADDED,
                                            [MEMBER_PROMOTE] = FAULT_PROMOTED,
                                            [MEMBER_REMOVE] = FAULT_REMOVED};
    const struct member_change *change = &world->change;

    if (!allowed) {
        world_violation(world, CHECK_ANSWERS, "node %u may not be %s", change->member.id,
                        words[change->action]);
    }
    world_trace(world, "node %u shall be %s", change->member.id, words[change->action]);
    world->changes++;
    world->totals->faults[faults[change->action]]++;
    if (change->action == MEMBER_REMOVE && leads(world, &change->member))
        world->totals->faults[FAULT_LEADER_REMOVED]++;
    if (change->action == MEMBER_ADD) {
        ASSERT(change->member.id == world->nodes_count + 1);
        world->nodes_count++;
        world->machines[world->nodes_count - 1].named = members_mask(world);
        machine_open(world, world->nodes_count - 1, 1 + world_draw(world, START_MS));
    }
}
