/* world - The internal state and interfaces of one simulated ledger.
 *
 *   world.c      virtual time, the event queue and the phases
 *   faults.c    fault injection, chosen at the start and every 250 ms; healing
 *   network.c    messages in flight
 *   node.c       a simulated machine: steps, their actions, crash and restart
 *   disk.c       a machine's disk jobs, and the state of its disk after a crash
 *   request.c    the requests that a machine receives, and its responses
 *   client.c     clients, which build, send and retry batches and track acknowledgements
 *   churn.c      the client that adds, promotes and removes members
 *   members.c    the current membership
 *   check.c      the invariants that are checked at every step
 *   check_end.c  the properties that are checked at the end
 *   story.c      the events that clients submit
 *   break.c      deliberate violations, which show that each check can fail */
#ifndef SIM_WORLD_H
#define SIM_WORLD_H

#include "base/buffer.h"
#include "core/node.h"
#include "formats/event/ledger_config.h"
#include "formats/event/level.h"
#include "run/jobs/jobs.h"
#include "sim/sim.h"
#include "store/safety_file.h"
#include "support/ledger/ledger_fixture.h"
#include "support/store_mem.h"

enum {
    NODES_MAX = LIMIT_VOTERS + 6, /* those of the start and those that join */
    CLIENTS = 7,
    ADMIN = CLIENTS - 1, /* the client of churn.c */
    BATCHES_MAX = 64,    /* a client sends so many at most */
    TICK_MS = 10,
    FAULTS_MS = 250,
    STORM_MS = 4000, /* up to twice as long */
    CALM_MS = 60000,
    ELECTION_MS = 150,
    BLOCKS_MAX = 16384,
    TERMS_MAX = 4096,
    READS_MAX = 1024,  /* reads on their way */
    RELAYS_MAX = 1024, /* forwarded appends that leaders are serving */
    OLD_MAX = 64,      /* messages kept to come again */
    RECEIPTS_MAX = 2048,
    CONFIGS_MAX = 256,
};

enum happening_kind {
    HAPPEN_TICK,
    HAPPEN_DELIVER, /* message to a node */
    HAPPEN_SESSION, /* a node has a new session with `from` */
    HAPPEN_JOB,     /* an action of a node is done */
    HAPPEN_REQUEST, /* a client's request reaches a node */
    HAPPEN_ANSWER,  /* an answer reaches a client */
    HAPPEN_CLIENT,  /* a client looks what to do */
    HAPPEN_RESTART,
    HAPPEN_FAULTS,
};

struct happening {
    uint64_t at_ms, order; /* order: of two at one time, the one that was made first */
    enum happening_kind kind;
    uint32_t node, epoch; /* index of the node; jobs of an earlier life are void */
    uint32_t from;        /* DELIVER, SESSION: member id */
    struct node_message *message;
    struct node_action action; /* JOB */
    uint32_t client;
    uint64_t attempt; /* REQUEST, ANSWER: of the client */
    uint64_t read;    /* REQUEST: number of a read; 0: it is an append */
    enum tally_err code;
    uint32_t leader;
    struct node_answer_event events[8];
    uint32_t events_count;
    struct buffer *receipt; /* ANSWER: of the first event */
};

enum { CARRIED_WRITES = 6, CARRIED_BLOCKS = 3 }; /* a small journal: it is full often */

struct machine {
    struct world *world;
    uint32_t index;                      /* member id - 1 */
    struct store *store, *old_store;     /* old: a copy of earlier, NULL: none */
    struct safety_file_data safety_file; /* durable */
    struct {
        struct buffer *positions[CARRIED_WRITES][CARRIED_BLOCKS]; /* durable; oldest first */
        uint32_t room; /* places until the log is synced */
    } journal;
    struct node_keys keys;
    struct publish_config publish;
    struct ledger *ledger;
    struct trials *trials; /* from the first append until the node stops */
    struct node *node;     /* NULL: down */
    struct node_actions actions;
    uint32_t epoch;
    uint32_t priority; /* its leader_priority */
    bool gone; /* for good: its data directory was lost, or it was removed and switched off */
    enum space_state space;
    bool damaged, broken;     /* something on its disk; it met that and stopped */
    bool bad_disk, bad_clock; /* of the minority that worse things happen to */
    uint64_t paused_until_ms, writer_free_ms, apply_free_ms;
    uint64_t disk_ms, disk_slow_until_ms; /* so long takes a write until then */
    int64_t clock_off_ms;
    uint64_t commit_checked, signed_checked;
    uint64_t log_key_told; /* version of the Config for which its node has the log key */
    uint32_t peers, named; /* bit index: whom its node talks to; whom its configuration names */
};

struct acknowledged {
    struct tally_hash event_hash;
    uint64_t index, sent_ms, acknowledged_ms;
};

/* story.c */
struct story {
    uint64_t number; /* in the names of its subjects */
    uint32_t chapter;
    char version[64];
    struct tally_hash base, root, evaluation, request, approval, transition;
    struct tally_hash head, endpoint; /* the newest change of the version and of its endpoint */
};

struct client {
    uint32_t index;
    struct story story;
    bool wrong_clock;
    struct buffer *batch; /* being sent; NULL: idle */
    struct tally_hash hashes[8];
    uint32_t events_count;
    bool proof;
    uint64_t attempt, first_sent_ms, retry_at_ms;
    uint32_t target;
    uint32_t batches_done;
    struct acknowledged *acknowledged; /* BATCHES_MAX * 8 */
    size_t acknowledged_count;
};

struct faults {
    uint32_t loss_percent, duplicate_percent, delay_ms_max, disk_ms_max;
    uint32_t cut_percent, clog_percent, pause_percent, reset_percent, old_percent;
    uint32_t clock_percent, slow_percent, space_percent, transfer_percent, damage_percent;
    uint32_t power_permille, error_per_10000;
    uint32_t crash_per_100000, favourite, favourite_per_100000; /* favourite: a crash point */
    uint32_t churn_percent;
    uint64_t cache_size;   /* small: older blocks come from the disk */
    uint64_t backlog_size; /* small: the leader often withholds its commit index */
    uint64_t prefer_ms;    /* short: transfers by priority happen during the storm */
};

/* One version of the Config. */
struct members {
    uint64_t size; /* checkpoints of so many records and more are theirs */
    struct ledger_config config;
    char trust[LIMIT_NOTE_SIZE]; /* its publication policy as a trust file */
};

struct world {
    uint64_t seed, random, now_ms, order, digest;
    const struct sim_options *options;
    bool calm;
    struct sim_totals *totals;
    struct fixture fixture;
    uint32_t nodes_count; /* that there are or were; grows when one joins */
    struct faults faults;
    bool cut[NODES_MAX][NODES_MAX]; /* from, to */
    uint64_t clogged_until_ms[NODES_MAX][NODES_MAX];
    struct {
        uint32_t from, to;
        struct node_message *message;
    } old[OLD_MAX];
    uint64_t sent;
    struct machine machines[NODES_MAX];
    struct client clients[CLIENTS];
    uint64_t next_subject, reads;
    struct tally_hash policy_digest; /* that client 0 publishes first */
    uint64_t read_floor[READS_MAX];  /* applied_floor when it was sent */
    uint64_t applied_floor;          /* the most records that any node has applied */
    uint64_t acknowledged_floor;
    struct {
        uint32_t member;
        uint64_t id;
    } relays[RELAYS_MAX]; /* where each forwarded append came from, by its number */
    uint64_t relays_count;
    struct members *members[CONFIGS_MAX]; /* by version of the Config, from 1 */
    uint64_t versions;                    /* that are or were in force */
    struct member_change change;          /* that the admin asks for */
    uint64_t changes;                     /* that were allowed so far */
    uint32_t level;                       /* the feature level */

    struct happening **heap;
    size_t heap_count, heap_capacity;

    /* what the checks know */
    struct tally_hash committed[BLOCKS_MAX];
    bool committed_known[BLOCKS_MAX];
    uint64_t boundary_size[BLOCKS_MAX]; /* by block; 0: not known */
    uint32_t leader_of[TERMS_MAX];
    struct root {
        uint64_t size;
        struct tally_hash root;
        bool published;
    } roots[BLOCKS_MAX];
    size_t roots_count;
    bool state_known;
    struct tally_hash state;
    struct receipt {
        uint64_t index, size;
        struct tally_hash leaf;
    } receipts[RECEIPTS_MAX];
    size_t receipts_count;
};

/* Stop with the seed and why. */
_Noreturn void world_violation(const struct world *world, enum sim_check check,
                               const char *format, ...) __attribute__((format(printf, 3, 4)));
void world_trace(const struct world *world, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* `value` is part of what happened: it goes into the digest. */
void world_note(struct world *world, uint64_t value);
uint64_t world_draw(struct world *world, uint64_t below); /* 0 when below is 0 */
bool world_chance(struct world *world, uint32_t percent);
/* A happening `delay_ms` from now; fill it in before anything else is drawn from the queue. */
struct happening *world_add(struct world *world, enum happening_kind kind, uint64_t delay_ms);
/* Of the jobs of this machine's present life that its writer has, the first; NULL: none. */
struct happening *world_writing(struct world *world, const struct machine *machine);
/* Messages between these two are lost. */
void world_drop(struct world *world, uint32_t a, uint32_t b);

/* Open a world in which nothing has happened yet; `world->faults` and the number of nodes must
 * be set. world_close() frees it. */
void world_open(struct world *world);
void world_run_until(struct world *world, uint64_t end_ms);
/* Heal all faults, wait until all members agree, and run the final checks. */
void world_finish(struct world *world);
void world_close(struct world *world);

/* faults.c */
void faults_draw(struct world *world);
void faults_turn(struct world *world);
void faults_heal(struct world *world);

/* network.c */
void network_send(struct machine *machine, uint32_t to, const struct node_message *message);
/* A message in words, for the trace. */
void message_text(const struct node_message *message, char *text, size_t size);
void network_deliver(struct machine *machine, struct happening *happening);
void network_session(struct machine *machine, uint32_t from);
/* The machine's node says whom it talks to. */
void network_members(struct machine *machine, const struct ledger_member *list, uint32_t count);
void network_reset(struct world *world, uint32_t a, uint32_t b); /* both ends, by index */
void network_old_again(struct world *world);
void network_close(struct world *world);

/* node.c */
/* A machine with an empty ledger, which starts in `delay_ms`. */
void machine_open(struct world *world, uint32_t index, uint64_t delay_ms);
void machine_close(struct machine *machine);
/* May it crash here? If so it does, and true is returned. */
bool machine_crashes(struct machine *machine, uint32_t point);
void machine_crash(struct machine *machine);
void machine_break(struct machine *machine, const char *why); /* it met a damaged block */
void machine_restart(struct machine *machine);
void machine_tick(struct machine *machine);
/* One event into the node; its actions are begun. */
void machine_step(struct machine *machine, struct node_event *event);
bool machine_paused(const struct machine *machine);

/* disk.c */
uint64_t disk_delay(struct machine *machine, enum node_action_type type);
void disk_job(struct machine *machine, struct happening *happening);
void disk_lose_power(struct machine *machine); /* what of the writes in flight is there? */
void disk_damage(struct machine *machine);
/* At a start: as job_restore. */
enum tally_err disk_restore(struct machine *machine, struct tally_diag *diag);
void disk_close(struct machine *machine);
void disk_rebuild(struct machine *machine);
void disk_scrub(struct machine *machine);
void disk_spoil_everywhere(struct world *world);

/* request.c */
void machine_answer(struct machine *machine, const struct node_action *action);
void machine_forwarded(struct machine *machine, uint32_t from,
                       const struct node_message *message);
void machine_request(struct machine *machine, struct happening *happening);

/* client.c */
void client_open(struct world *world, uint32_t index);
void client_close(struct client *client);
void client_look(struct world *world, struct client *client);
void client_answer(struct world *world, struct client *client, const struct happening *answer);
bool clients_done(const struct world *world);

/* churn.c: the event of the next change that the admin wants; false: none now. */
bool churn_next(struct world *world, struct bytes *ret_event);
/* That event is recorded. */
void churn_done(struct world *world, bool allowed);

/* members.c */
void members_open(struct world *world);
void members_close(struct world *world);
/* A machine applied this Config, in a block that ends at record `size`. */
void members_applied(struct world *world, const struct machine *machine, struct bytes config,
                     uint64_t size);
/* Is every change that was allowed in force, and the log key named where there is one? */
bool members_settled(const struct world *world);
/* The newest that any machine applied, and whether it names this machine. */
const struct ledger_config *members_now(const struct world *world);
bool members_has(const struct world *world, uint32_t index);
uint32_t members_mask(const struct world *world); /* bit index: it is a member */
/* Whose cosignatures a checkpoint of this size needs. */
const struct members *members_at(const struct world *world, uint64_t size);

/* story.c: the events of the next chapter, at most 4, and who signs them. Returns how many. */
uint32_t story_next(struct world *world, struct story *story, struct bytes *ret_events,
                    enum fixture_who *ret_who);
/* The batch that the first client begins with: an environment and a policy. */
struct bytes story_policy(struct world *world, struct tally_hash *ret_hashes,
                          uint32_t *ret_count);

/* check.c */
void check_step(struct world *world, struct machine *machine);
void check_leader(struct world *world, uint64_t term, uint32_t id);
void check_committed(struct world *world, uint32_t id, uint64_t index,
                     const struct tally_hash *hash);
/* A boundary that a machine applied. */
void check_boundary(struct world *world, uint64_t block, uint64_t size,
                    const struct tally_hash *root);
void check_root(struct world *world, uint64_t size, const struct tally_hash *root,
                bool published);
void check_signed(struct machine *machine, uint64_t size, const struct tally_hash *root);
void check_published(struct world *world, struct bytes bytes);
void check_receipt(struct world *world, const struct buffer *receipt,
                   const struct tally_hash *event_hash);
void check_read(struct world *world, uint64_t floor, uint64_t size);

/* check_end.c */
/* What this machine has derived from the log for decisions; all must have the same. */
void check_state(struct world *world, uint32_t id, const struct tally_hash *state);
bool check_converged(struct world *world);
void check_end(struct world *world);
_Noreturn void check_no_agreement(const struct world *world);

/* break.c */
void break_check(struct world *world, enum sim_check check);

#endif
