#include "explorer/search.h"

#include "base/os/clock.h"
#include "explorer/cross_check.h"
#include "explorer/oracle.h"

static _Thread_local const struct player *current;

const struct player *search_player(void)
{
    return current;
}

struct trail search_trail(const struct player *player)
{
    struct trail trail = {.count = 0};

    for (int i = player->prepared; i < player->history.count; i++)
        trail.actions[trail.count++] = player->moves[i].action;
    if (player->deciding != NULL) trail.actions[trail.count++] = player->deciding;
    return trail;
}

struct violation search_judge(struct player *player, const struct search_options *options,
                              bool cross_checks)
{
    const char *texts[GUARANTEES] = {NULL};
    const char *difference = cross_checks ? cross_check(player) : NULL;

    oracle_judge(&player->history, texts);
    if (difference != NULL) texts[SAME_ANSWER] = difference;
    for (int number = 1; number <= GUARANTEES; number++)
        if (texts[number - 1] != NULL &&
            (options->guarantee == 0 || options->guarantee == number))
            return (struct violation){number, texts[number - 1]};
    return (struct violation){0};
}

static bool contains(const struct trail *whole, const struct trail *part)
{
    int matched = 0;

    for (int i = 0; i < whole->count && matched < part->count; i++)
        if (whole->actions[i] == part->actions[matched]) matched++;
    return matched == part->count;
}

static void keep_counterexample(struct exploration *exploration, const struct player *player)
{
    const struct trail trail = search_trail(player);

    if (!exploration->options->keeps_going) exploration->options->stopped = true;
    for (int i = 0; i < exploration->counterexamples_count; i++)
        if (contains(&trail, &exploration->counterexamples[i])) return;
    if (exploration->counterexamples_count < COUNTEREXAMPLES_MAX)
        exploration->counterexamples[exploration->counterexamples_count++] = trail;
}

static void visit(struct exploration *exploration, struct player *player)
{
    const struct search_options *options = exploration->options;
    struct counts *counts = &exploration->at[exploration->passes];
    const struct step *step = player_last(player);

    if (step->denied) {
        counts->denials++;
    } else {
        counts->histories++;
        counts->answers += (uint64_t)player->history.questions_count;
        for (int i = 0; i < player->history.questions_count; i++)
            if (step->answers[i][FROM_NODE].yes) counts->yeses++;
    }
    const bool sampled = exploration->passes == 0 ||
                         (counts->histories + counts->denials) % options->sample == 0;

    if (sampled) counts->cross_checks++;
    if (search_judge(player, options, sampled).guarantee != 0)
        keep_counterexample(exploration, player);
}

/* Visit every history that has exactly this many further steps. */
static void descend(struct exploration *exploration, struct player *player, int remaining)
{
    const struct actions *actions = &exploration->scenario.search->actions;
    struct search_options *options = exploration->options;

    if (remaining == 0) {
        visit(exploration, player);
        return;
    }
    if (player_last(player)->denied) return;
    if (options->deadline_ms != 0 && clock_monotonic_ms() >= options->deadline_ms)
        options->stopped = true;
    const bool must_upgrade =
        remaining == 1 && (uint32_t)player_last(player)->level < options->level;

    for (int i = 0; i < actions->count && !options->stopped; i++) {
        if (must_upgrade && actions->items[i]->step.kind != STEP_UPGRADE) continue;
        if (!player_push(player, actions->items[i])) continue;
        if (!player_last(player)->denied) exploration->allowed[i] = true;
        player_observe(player);
        descend(exploration, player, remaining - 1);
        player_pop(player);
    }
}

void search_deepen(struct exploration *exploration, int depth)
{
    struct player *player = player_open(&exploration->scenario);

    current = player;
    while (exploration->passes <= depth) {
        descend(exploration, player, exploration->passes);
        if (exploration->options->stopped) break;
        exploration->passes++;
    }
    current = NULL;
    player_close(player);
}
