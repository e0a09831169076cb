#include "explorer/references.h"

#include <stdlib.h>

#include "base/assert.h"

enum { NONE = -1 };

static int registration_of(const struct history *history, int subject)
{
    for (int i = 0; i < history->count; i++)
        if (history->steps[i].kind == STEP_REGISTER && history->steps[i].subject == subject)
            return i;
    return NONE;
}

static bool is_retracted(const struct history *history, int result)
{
    for (int i = result + 1; i < history->count; i++)
        if (history->steps[i].kind == STEP_RETRACT_RESULT && history->steps[i].target == result)
            return true;
    return false;
}

static bool can_be_target(const struct player *player, int position, const struct step *step,
                          const struct verb *wanted)
{
    const struct step *earlier = &player->history.steps[position];
    const struct move *move = &player->moves[position];

    if (earlier->kind != wanted->kind) return false;
    switch (earlier->kind) {
    case STEP_OTHER:
        return move->action->verb == wanted && earlier->environment == step->environment &&
               (earlier->until_ms == 0 || step->time_ms < earlier->until_ms);
    case STEP_SUSPEND:
        return earlier->person == step->person;
    case STEP_REQUEST:
    case STEP_PROMOTE:
        return earlier->subject == step->version && earlier->environment == step->environment &&
               !move->repeats;
    default:
        return earlier->subject == step->subject && !is_retracted(&player->history, position);
    }
}

static bool find_target(const struct player *player, struct step *step, struct move *move)
{
    int oldest = NONE, newest = NONE;

    for (int i = 0; i < player->history.count; i++) {
        if (!can_be_target(player, i, step, move->action->target)) continue;
        if (oldest == NONE) oldest = i;
        newest = i;
    }
    if (newest == NONE || (move->action->oldest && oldest == newest)) return false;
    step->target = move->action->oldest ? oldest : newest;
    move->particulars.target = player->moves[step->target].event;
    return true;
}

/* A key that has signed nothing is compromised from the drafting of the declaration on. */
static bool find_stolen_signature(const struct player *player, struct step *step,
                                  struct move *move)
{
    const struct action *action = move->action;
    const bool rotated = set_has(move->rotated, step->person);
    const bool second_key = rotated && !action->old_key;
    const int now = player->history.count;
    int first = now, last = now;

    for (int i = 0; i < now; i++) {
        if (!set_has(player->history.steps[i].signers, step->person) ||
            set_has(player->moves[i].particulars.rotated, step->person) != second_key)
            continue;
        if (first == now) first = i;
        last = i;
    }
    if ((action->old_key && !rotated) || (action->last_signature && first == last))
        return false;
    step->target = action->last_signature ? last : first;
    move->particulars.number = step->target == now && action->delay == 0
                                   ? move->index
                                   : player->moves[step->target].index;
    return true;
}

static void list_event(const struct move *listed, struct particulars *particulars)
{
    ASSERT(particulars->listed_count < LISTED_MAX);
    particulars->listed[particulars->listed_count++] = listed->event;
}

static bool list_registrations(const struct player *player, uint32_t subjects,
                               struct particulars *particulars)
{
    for (int subject = 0; subject < player->history.subjects_count; subject++) {
        if (!set_has(subjects, subject)) continue;
        const int position = registration_of(&player->history, subject);

        if (position == NONE) return false;
        list_event(&player->moves[position], particulars);
    }
    return true;
}

static int compare_hashes(const void *a, const void *b)
{
    return memcmp(a, b, TALLY_HASH_BYTES);
}

/* List each voter's newest vote, even if it has lapsed: the rules must not count it then. */
static void list_votes(const struct player *player, int request,
                       struct particulars *particulars)
{
    uint32_t voters = 0;

    for (int i = player->history.count - 1; i > request; i--) {
        const struct step *vote = &player->history.steps[i];

        if (vote->kind != STEP_VOTE || vote->target != request || set_has(voters, vote->actor))
            continue;
        voters |= 1U << vote->actor;
        list_event(&player->moves[i], particulars);
    }
    qsort(particulars->listed, particulars->listed_count, sizeof *particulars->listed,
          compare_hashes);
}

bool references_find(const struct player *player, struct step *step, struct move *move)
{
    const struct history *history = &player->history;
    const struct action *action = move->action;
    struct particulars *particulars = &move->particulars;

    if (step->version != 0 && step->kind != STEP_REGISTER && step->kind != STEP_OTHER &&
        registration_of(history, step->version) == NONE)
        return false;
    if (action->verb->rotates && set_has(move->rotated, step->person)) return false;
    if (action->target != NULL && !find_target(player, step, move)) return false;
    particulars->action = (uint32_t)action->number;
    particulars->rotated = move->rotated & (step->signers | 1U << step->person);
    if (action->duration_ms > 0 || step->kind == STEP_WITHDRAW_DATA)
        particulars->until_ms = step->until_ms = step->time_ms + action->duration_ms;
    if (step->kind == STEP_COMPROMISE) return find_stolen_signature(player, step, move);
    if (step->only_for != 0)
        return list_registrations(player, 1U << step->only_for, particulars);
    if (action->verb->lists_inputs)
        return list_registrations(player, history->subjects[step->subject].inputs, particulars);
    if (step->kind == STEP_PROMOTE && !step->by_recipe)
        list_votes(player, step->target, particulars);
    return true;
}
