#include "explorer/report.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "explorer/trouble.h"
#include "formats/event/level.h"
#include "governance/rule_table/rules.h"

/* ---- coverage ---- */

struct summary {
    struct counts counts;
    int scenarios, depth_min, depth_max;
};

static struct summary summarise(const struct exploration *explorations, int count)
{
    struct summary sum = {.scenarios = count, .depth_min = DEPTH_MAX};

    for (const struct exploration *each = explorations; each < explorations + count; each++) {
        const int depth = each->passes == 0 ? 0 : each->passes - 1;

        if (depth < sum.depth_min) sum.depth_min = depth;
        if (depth > sum.depth_max) sum.depth_max = depth;
        for (int pass = 0; pass < each->passes; pass++) {
            sum.counts.histories += each->at[pass].histories;
            sum.counts.denials += each->at[pass].denials;
            sum.counts.answers += each->at[pass].answers;
            sum.counts.yeses += each->at[pass].yeses;
            sum.counts.cross_checks += each->at[pass].cross_checks;
        }
    }
    return sum;
}

static struct summary summarise_first_search(const struct exploration *explorations, int count)
{
    int same = 1;

    while (same < count && explorations[same].scenario.search == explorations->scenario.search)
        same++;
    return summarise(explorations, same);
}

void report_progress(const struct exploration *exploration)
{
    const struct scenario *scenario = &exploration->scenario;
    const struct summary sum = summarise(exploration, 1);

    (void)fprintf(stderr, "%s (%s, %s) has reached depth %d with %" PRIu64 " histories\n",
                  scenario->search->name, scenario->world->policies.names[scenario->policy],
                  scenario->world->starts.names[scenario->start], sum.depth_max,
                  sum.counts.histories);
}

static void put_summary(const struct summary *sum)
{
    const struct counts *counts = &sum->counts;
    const double share =
        counts->answers == 0 ? 0 : (double)counts->yeses / (double)counts->answers;
    char depths[32];

    if (sum->depth_min == sum->depth_max)
        (void)snprintf(depths, sizeof depths, "%d", sum->depth_min);
    else
        (void)snprintf(depths, sizeof depths, "%d-%d", sum->depth_min, sum->depth_max);
    printf(" %9d %6s %11" PRIu64 " %11" PRIu64 " %5.1f %% %13" PRIu64 "\n", sum->scenarios,
           depths, counts->histories, counts->denials, 100 * share, counts->cross_checks);
}

void report_counts(const struct exploration *explorations, int count)
{
    struct summary sum;

    printf("%-16s %7s %9s %6s %11s %11s %7s %13s\n", "search", "actions", "scenarios", "depth",
           "histories", "denials", "yeses", "cross-checks");
    for (int i = 0; i < count; i += sum.scenarios) {
        const struct search *search = explorations[i].scenario.search;

        sum = summarise_first_search(&explorations[i], count - i);
        printf("%-16s %7d", search->name, search->actions.count);
        put_summary(&sum);
    }
    sum = summarise(explorations, count);
    printf("%-24s", "total");
    put_summary(&sum);
}

static bool was_allowed(const struct exploration *explorations, int count, int action)
{
    for (int i = 0; i < count; i++)
        if (explorations[i].allowed[action]) return true;
    return false;
}

bool report_gaps(const struct exploration *explorations, int count)
{
    struct summary sum;
    bool found = false;

    for (int i = 0; i < count; i += sum.scenarios) {
        const struct search *search = explorations[i].scenario.search;

        sum = summarise_first_search(&explorations[i], count - i);
        if (sum.depth_min < search->depth) continue;
        if (sum.counts.yeses == 0) {
            printf("The search '%s' never got a yes.\n", search->name);
            found = true;
        }
        for (int action = 0; action < search->required; action++) {
            if (was_allowed(&explorations[i], sum.scenarios, action)) continue;
            printf("In the search '%s', '%s' was never allowed.\n", search->name,
                   search->actions.items[action]->text);
            found = true;
        }
    }
    return found;
}

/* ---- one history ---- */

enum { ANSWER_SIZE = 128 };

void report_command(const struct scenario *scenario, const struct search_options *options,
                    const struct trail *trail)
{
    printf("%s --search=%s --policy=%s --start=%s", program_invocation_name,
           scenario->search->name, scenario->world->policies.names[scenario->policy],
           scenario->world->starts.names[scenario->start]);
    if (strcmp(scenario->world->file, WORLD_FILE) != 0)
        printf(" --world='%s'", scenario->world->file);
    if (options->level != LEVEL_NEWEST || scenario->level != scenario->search->level)
        printf(" --level=%u", scenario->level);
    printf(" --replay='");
    for (int i = 0; i < trail->count; i++)
        printf("%s%s", i == 0 ? "" : "; ", trail->actions[i]->text);
    printf("'\n");
}

static void put_denial(const struct decide_verdict *verdict)
{
    for (int i = 0; i < verdict->failed_count; i++) {
        const uint16_t rule = verdict->failed[i];

        printf("       denied by rule %d (%s)\n", rule,
               rule < RULES_OF_POLICY ? rule_name(rule) : "policy");
    }
}

static void put_changed_answers(struct player *player, char shown[][ANSWER_SIZE])
{
    for (int i = 0; i < player->history.questions_count; i++) {
        const struct tally_answer answer = player_answer(player, i);
        const bool yes = answer.check.answer == TALLY_OK;
        char text[ANSWER_SIZE];

        (void)snprintf(text, sizeof text, "%s (%s)", yes ? "yes" : "no",
                       yes ? answer.check.version : answer.reason);
        if (strcmp(text, shown[i]) != 0)
            printf("       check %s: %s\n", player->scenario.search->question_texts[i], text);
        memcpy(shown[i], text, sizeof text);
    }
}

static bool put_violation(struct player *player, const struct search_options *options)
{
    const struct violation violation = search_judge(player, options, true);

    if (violation.guarantee != 0)
        printf("       VIOLATION of guarantee %d: %s\n", violation.guarantee, violation.text);
    return violation.guarantee != 0;
}

bool report_history(const struct exploration *exploration, const struct trail *trail)
{
    const struct scenario *scenario = &exploration->scenario;
    struct player *player = player_open(scenario);
    char shown[HISTORY_QUESTIONS_MAX][ANSWER_SIZE] = {""};

    printf("From the start '%s', under the policy '%s', at feature level %u:\n",
           scenario->world->starts.names[scenario->start],
           scenario->world->policies.names[scenario->policy], scenario->level);
    put_changed_answers(player, shown);
    bool violated = put_violation(player, exploration->options);

    for (int i = 0; i < trail->count; i++) {
        const struct action *action = trail->actions[i];

        printf("%3d. %s\n", i + 1, action->text);
        if (!player_push(player, action))
            trouble("'%s' needs an earlier step or another feature level", action->text);
        const bool denied = player_last(player)->denied;

        if (denied) put_denial(&player->verdict);
        player_observe(player);
        put_changed_answers(player, shown);
        violated |= put_violation(player, exploration->options);
        if (denied) player_pop(player);
    }
    player_close(player);
    return violated;
}
