#include "explorer/player.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/text/text.h"
#include "explorer/notation.h"
#include "explorer/real_ledger.h"
#include "explorer/references.h"
#include "explorer/state.h"
#include "explorer/trouble.h"
#include "formats/event/level.h"
#include "governance/rules/ingress.h"
#include "governance/rules/subjects.h"
#include "program/allocated.h"

enum {
    STEP_MS = 1000,
    /* From a step to the drafting of the next event, and of one that is overtaken. */
    DRAFT_MS = 500,
    DELAYED_DRAFT_MS = 250,
    GENESIS_LISTS_MAX = 1000, /* the lists of records that the genesis can begin */
};

/* ---- steps ---- */

/* Look up what a client asks a node for before it writes an event. */
static void read_state(struct player *player, const struct step *step, struct move *move)
{
    const struct action *action = move->action;
    const enum step_kind kind = step->kind;
    struct particulars *particulars = &move->particulars;
    struct govern *govern = &player->govern;
    const struct entries *entries = &govern->entries;
    struct governance governance;

    if (action->type->head == HEAD_CLAIMED) {
        struct subject_state subject;

        must(subject_state_of(entries, action->path, &subject), &player->diag);
        particulars->head = subject.has_head ? subject.head : fixture_hash(0);
    }
    if (kind == STEP_UPGRADE) {
        particulars->number = (uint64_t)player_last(player)->level + 1;
    } else if (kind == STEP_PUBLISH) {
        struct bytes newest;

        must(governance_get(entries, &governance), &player->diag);
        must(policy_get(entries, governance.newest, &particulars->policy_digest, &newest),
             &player->diag);
        particulars->number = governance.newest + 1;
    } else if (kind == STEP_REQUEST || kind == STEP_VOTE || kind == STEP_PROMOTE) {
        must(governance_get(entries, &governance), &player->diag);
        must(in_force_find(entries, &governance, step->drafted_ms, &govern->policy),
             &player->diag);
        particulars->policy_digest = govern->policy.digest;
    }
}

/* The cache of the policy in force assumes that these steps are never undone. */
static void forget_policy(struct player *player, const struct step *undone)
{
    if (!undone->denied && (undone->kind == STEP_PUBLISH || undone->kind == STEP_COMPROMISE ||
                            undone->kind == STEP_UPGRADE))
        player->govern.policy = (struct in_force){.arena = player->govern.policy.arena};
}

/* Complete the step and its particulars as a client would have done before the steps that
 * overtake its event. Returns false if the action was impossible then. */
static bool draft_move(struct player *player, struct step *step, struct move *move)
{
    struct history *history = &player->history;
    const int count = history->count, known = count - move->action->delay;

    if (known < count && (known < 0 || player->moves[known].action == NULL)) return false;
    for (int i = 0; i < count; i++)
        if (player->moves[i].action == move->action) move->particulars.repetition++;
    if (known < count) step->drafted_ms = history->steps[known - 1].time_ms + DELAYED_DRAFT_MS;
    move->particulars.drafted_ms = step->drafted_ms;

    if (known < count) undo_map_hide(player->state, move->writes - player->moves[known].writes);
    for (int i = known; i < count; i++) forget_policy(player, &history->steps[i]);
    history->count = known;
    const bool possible = references_find(player, step, move);

    if (possible) read_state(player, step, move);
    history->count = count;
    for (int i = known; i < count; i++) forget_policy(player, &history->steps[i]);
    undo_map_hide(player->state, 0);
    return possible;
}

/* The steps of effects_put() in lib/ledger/apply, without the lists of records. */
static void change(struct player *player, const struct event *event)
{
    struct govern *govern = &player->govern;
    struct subject_state *subject = &player->facts.subject;
    uint8_t value[SUBJECT_STATE_SIZE_MAX];
    struct entry_key key;

    if (!player->facts.subject_found) subject->list = GENESIS_LISTS_MAX + govern->index;
    const struct event_position position = {.index = govern->index,
                                            .allowed = true,
                                            .type = (uint16_t)event->type,
                                            .list = subject->list};

    must(event_position_put(&govern->entries, &event->hash, &position), &player->diag);
    subject_state_add_leaf(subject, &event->hash);
    subjects_change_state(event, govern->index, subject);
    subject_state_key(event->subject, strlen(event->subject), &key);
    must(entry_put(&govern->entries, &key,
                   bytes_of(value, subject_state_encode(subject, value))),
         &player->diag);
    must(govern_change(govern, event, &player->facts), &player->diag);
}

/* Decide the move's event into player->verdict. Returns NULL if it is impossible. */
static const struct event *decide_move(struct player *player, struct step *step,
                                       struct move *move)
{
    struct batch_signer signers[LIMIT_GENESIS_SIGNERS];
    struct batch batch;

    if (step->kind == STEP_UPGRADE && step->level == LEVEL_NEWEST) return NULL;
    arena_reset(player->govern.entries.arena);
    if (!draft_move(player, step, move)) return NULL;
    player->govern.index = move->index;
    player->govern.time_ms = step->time_ms;
    const struct event *event = events_get(&player->events, &move->particulars);

    if (ingress_event_level(event) > (uint32_t)step->level) return NULL;
    batch_if_signed(event, signers, &batch);
    must(govern_gather(&player->govern, &batch, event, &player->facts), &player->diag);
    decide(&player->facts.facts, event, &player->verdict);
    return event;
}

static void begin_move(struct player *player, const struct action *action,
                       struct step *ret_step, struct move *ret_move)
{
    const struct move *last = &player->moves[player->history.count - 1];
    const bool waits = action->type == NULL;

    *ret_step = action->step;
    ret_step->level = player_last(player)->level;
    ret_step->time_ms = player_last(player)->time_ms + (waits ? action->duration_ms : STEP_MS);
    if (!waits) ret_step->drafted_ms = player_last(player)->time_ms + DRAFT_MS;
    *ret_move = (struct move){.action = action,
                              .index = last->index + (waits ? 0 : 1),
                              .writes = undo_map_writes(player->state),
                              .rotated = last->rotated};
}

static bool play_event(struct player *player, struct step *step, struct move *move)
{
    const struct event *event = decide_move(player, step, move);

    if (event == NULL) return false;
    step->denied = !player->verdict.allowed;
    if (step->denied) return true;
    move->event = event->hash;
    move->repeats = step->kind == STEP_REQUEST && player->facts.repeats;
    if (step->kind == STEP_UPGRADE) step->level++;
    if (move->action->verb->rotates) move->rotated |= 1U << step->person;
    change(player, event);
    return true;
}

bool player_push(struct player *player, const struct action *action)
{
    if (player->history.count == HISTORY_STEPS_MAX)
        trouble("a history exceeds HISTORY_STEPS_MAX");
    struct step *step = &player->history.steps[player->history.count];
    struct move *move = &player->moves[player->history.count];

    begin_move(player, action, step, move);
    player->deciding = action;
    const bool possible = action->type == NULL || play_event(player, step, move);

    player->deciding = NULL;
    if (possible) player->history.count++;
    return possible;
}

void player_pop(struct player *player)
{
    const struct step *step = player_last(player);

    player->history.count--;
    undo_map_keep(player->state, player->moves[player->history.count].writes);
    forget_policy(player, step);
}

/* ---- answers ---- */

struct eligibility_question player_question(const struct player *player, int number)
{
    const struct world *world = player->scenario.world;
    const struct history *history = &player->history;
    const struct history_question *question = &history->questions[number];

    return (struct eligibility_question){
        .root = world->root[question->files],
        .environment = text_bytes(world->environments.names[question->environment]),
        .endpoint = question->endpoint == 0 ? NULL : world->path[question->endpoint],
        .model = world->model_path[question->model],
        .time_ms = history->steps[history->count - 1].time_ms};
}

struct tally_answer player_answer(struct player *player, int number)
{
    const struct eligibility_question question = player_question(player, number);
    struct eligibility eligibility;

    arena_reset(player->govern.entries.arena);
    must(eligibility_answer(&player->govern.entries, &question, &eligibility), &player->diag);
    return eligibility.answer;
}

struct history_answer player_describe(const struct player *player,
                                      const struct tally_answer *answer)
{
    const struct world *world = player->scenario.world;
    struct history_answer described = {.asked = true, .yes = answer->check.answer == TALLY_OK};

    described.rolled_back = text_same(answer->reason, "rolled_back");
    if (!described.yes) return described;
    for (size_t i = 0; i < answer->warnings_count; i++)
        described.rolled_back |= text_same(answer->warnings[i].type, "rolled_back");
    described.until_ms = answer->valid_until_ms;
    for (int i = 0; i < world->subjects.count; i++)
        if (strcmp(world->path[i], answer->check.version) == 0) described.version = i;
    return described;
}

/* A role that expires does not prevent a lock-out, so the publications are tried much later. */
static bool is_locked_out(struct player *player)
{
    const struct actions *publications = &player->scenario.world->publications;

    for (int i = 0; i < publications->count; i++) {
        struct step step;
        struct move move;

        begin_move(player, publications->items[i], &step, &move);
        step.time_ms += 3650 * DAY_MS;
        step.drafted_ms += 3650 * DAY_MS;
        if (decide_move(player, &step, &move) != NULL && player->verdict.allowed) return false;
    }
    return true;
}

void player_observe(struct player *player)
{
    struct step *step = player_last(player);

    if (step->denied) return;
    for (int i = 0; i < player->history.questions_count; i++) {
        const struct tally_answer answer = player_answer(player, i);

        step->answers[i][FROM_NODE] = player_describe(player, &answer);
    }
    /* No policy can make a publication depend on a version, a base or a data set. */
    step->locked_out = step->subject == THE_LEDGER && is_locked_out(player);
}

/* ---- the starting state ---- */

static void add_genesis_step(struct player *player, struct step step, uint64_t index)
{
    ASSERT(player->history.count < HISTORY_STEPS_MAX);
    step.time_ms = FIXTURE_TIME_MS;
    step.level = (int)player->scenario.level;
    player->moves[player->history.count].index = index;
    player->history.steps[player->history.count++] = step;
}

static void begin_ledger(struct player *player)
{
    const struct scenario *scenario = &player->scenario;
    const struct world *world = scenario->world;
    const struct step publication = {.kind = STEP_PUBLISH,
                                     .policy = &world->policy[scenario->policy].described};
    struct step grant = {.kind = STEP_GRANT, .scope = EVERY_SUBJECT};
    struct arena *arena = NULL;
    struct ledger_run run;

    real_ledger_genesis(world, scenario->policy, scenario->level, &player->fixture);
    real_ledger_open(&player->fixture, &run);
    const uint64_t index = ledger_size(run.ledger) - 1;

    must(govern_open(&player->govern), NULL);
    must(arena_open(0, &arena), NULL);
    player->govern.entries = state_copy(run.store, player->state, arena, &player->diag);
    player->govern.ledger_id = player->fixture.ledger_id;
    real_ledger_close(&run);
    add_genesis_step(player, publication, index);
    for (grant.person = 0; grant.person < world->people.count; grant.person++)
        for (grant.role = 0; grant.role < world->roles.count; grant.role++)
            if (set_has(world->person[grant.person].roles, grant.role))
                add_genesis_step(player, grant, index);
}

struct player *player_open(const struct scenario *scenario)
{
    const struct world *world = scenario->world;
    const struct actions *start = &world->start[scenario->start];
    struct player *player = calloc(1, sizeof *player);

    ALLOCATED(player != NULL);
    player->scenario = *scenario;
    player->state = undo_map_open();
    player->history.subjects = world->subject;
    player->history.subjects_count = world->subjects.count;
    player->history.questions = scenario->search->questions;
    player->history.questions_count = scenario->search->questions_count;
    begin_ledger(player);
    events_open(world, &player->fixture, &player->events);
    for (int i = 0; i < start->count; i++) {
        const char *name = world->starts.names[scenario->start], *text = start->items[i]->text;

        if (!player_push(player, start->items[i]))
            trouble("in the start '%s', '%s' is impossible", name, text);
        if (player_last(player)->denied)
            trouble("in the start '%s', rule %d denies '%s' under the policy '%s'", name,
                    player->verdict.failed[0], text, world->policies.names[scenario->policy]);
    }
    player->prepared = player->history.count;
    player_observe(player);
    return player;
}

void player_close(struct player *player)
{
    events_close(&player->events);
    arena_close(player->govern.entries.arena);
    govern_close(&player->govern);
    undo_map_close(player->state);
    fixture_close(&player->fixture);
    free(player);
}
