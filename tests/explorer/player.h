/* player - A stack of steps that the real rules have decided and applied.
 *
 * It calls govern_gather(), decide(), govern_change() and eligibility_answer(), but makes no
 * blocks, records or trees. An error ends the process. A player belongs to one thread. */
#ifndef EXPLORER_PLAYER_H
#define EXPLORER_PLAYER_H

#include "explorer/events.h"
#include "governance/eligibility/eligibility.h"
#include "governance/rules/govern.h"

/* One combination that is searched. */
struct scenario {
    const struct world *world;
    const struct search *search;
    int policy, start;
    uint32_t level; /* of the genesis */
};

/* What the player knows about a step, and the oracle does not. */
struct move {
    const struct action *action; /* NULL in the genesis */
    struct particulars particulars;
    struct tally_hash event;
    uint64_t index;   /* of its record, or else of the newest one */
    size_t writes;    /* of the state before it */
    uint32_t rotated; /* the people who have their second key afterwards */
    bool repeats;     /* it is a request that only repeats the open one */
};

struct player {
    struct scenario scenario;
    struct history history;
    struct move moves[HISTORY_STEPS_MAX];
    int prepared;                  /* the number of steps in the starting state */
    const struct action *deciding; /* while the rules work on it; else NULL */
    struct fixture fixture;
    struct events events;
    struct undo_map *state;
    struct govern govern;
    struct facts facts;
    struct decide_verdict verdict; /* of the last event that was decided */
    struct tally_diag diag;
};

/* Play the starting state, and observe it. */
struct player *player_open(const struct scenario *scenario);
void player_close(struct player *player);

/* Add a step, which may be denied. Returns false, and adds none, if the action is impossible:
 * it refers to something that the history lacked when it was drafted, needs another
 * feature level, or would be drafted before the genesis. */
bool player_push(struct player *player, const struct action *action);
void player_pop(struct player *player);
/* Set the answers and `locked_out` of the last step, unless it is denied. */
void player_observe(struct player *player);

/* One of the search's questions, at the time of the last step. */
struct eligibility_question player_question(const struct player *player, int number);
/* The answer is valid until the next call for this player. */
struct tally_answer player_answer(struct player *player, int number);
struct history_answer player_describe(const struct player *player,
                                      const struct tally_answer *answer);

static inline struct step *player_last(struct player *player)
{
    return &player->history.steps[player->history.count - 1];
}

#endif
