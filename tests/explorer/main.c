/* The explorer's program, which tries every short history on the real rules: `usage` below.
 *
 * world.yaml says what is searched. search.c enumerates the histories, player.c takes each step
 * through the rules, and oracle.c judges the outcome. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/os/clock.h"
#include "base/text/text.h"
#include "explorer/jobs.h"
#include "explorer/notation.h"
#include "explorer/oracle.h"
#include "explorer/report.h"
#include "explorer/trouble.h"
#include "formats/event/level.h"
#include "program/allocated.h"

static const char usage[] =
    "tests/explorer/run [OPTION...]\n"
    "\n"
    "Checks the guarantees in every history of each search of " WORLD_FILE ".\n"
    "The exit status is 1 after a violation, and 2 if a search is faulty or proves nothing.\n"
    "\n"
    "  --minutes=N     go deeper until the time is over or an interrupt arrives\n"
    "  --depth=N       go to this depth instead of each search's own\n"
    "  --delays=N      let up to this many steps overtake each event, in every search\n"
    "  --jobs=N        use this many threads (1)\n"
    "  --search=NAME   run only this search\n"
    "  --policy=NAME   begin with this policy instead of the search's\n"
    "  --start=NAME    begin in this state instead of the search's\n"
    "  --level=N       begin at this feature level, from 5 on\n"
    "  --guarantee=N   ignore violations of the other guarantees\n"
    "  --sample=N      cross-check one of N histories on a whole ledger (1999)\n"
    "  --keep-going    list up to 32 different counterexamples for each scenario\n"
    "  --replay='A; B' play only these actions, in the first scenario that is selected\n"
    "  --world=FILE    read another world\n";

struct arguments {
    const char *world, *search, *policy, *start, *replay;
    int minutes, depth, delays, jobs, level, guarantee, sample;
    bool keeps_going;
};

static struct search_options options; /* static for the signal handlers */

static bool read_text(const char *argument, const char *option, const char **text)
{
    if (!text_begins(argument, option)) return false;
    *text = argument + strlen(option);
    return true;
}

static bool read_number(const char *argument, const char *option, int min, int max, int *number)
{
    char *end;

    if (!text_begins(argument, option)) return false;
    const long value = strtol(argument + strlen(option), &end, 10);

    *number = (int)value;
    return *end == '\0' && value >= min && value <= max;
}

static bool read_argument(const char *argument, struct arguments *to)
{
    if (strcmp(argument, "--keep-going") == 0) {
        to->keeps_going = true;
        return true;
    }
    return read_text(argument, "--world=", &to->world) ||
           read_text(argument, "--search=", &to->search) ||
           read_text(argument, "--policy=", &to->policy) ||
           read_text(argument, "--start=", &to->start) ||
           read_text(argument, "--replay=", &to->replay) ||
           read_number(argument, "--minutes=", 1, INT32_MAX, &to->minutes) ||
           read_number(argument, "--depth=", 1, DEPTH_MAX, &to->depth) ||
           read_number(argument, "--delays=", 1, DELAY_MAX, &to->delays) ||
           read_number(argument, "--jobs=", 1, JOBS_MAX, &to->jobs) ||
           read_number(argument, "--level=", 5, LEVEL_NEWEST, &to->level) ||
           read_number(argument, "--guarantee=", 1, GUARANTEES, &to->guarantee) ||
           read_number(argument, "--sample=", 1, INT32_MAX, &to->sample);
}

static uint32_t chosen(const struct vocabulary *vocabulary, const char *name,
                       uint32_t otherwise)
{
    return name == NULL ? otherwise : 1U << vocabulary_number(vocabulary, name);
}

static void plan_search(const struct world *world, const struct search *search,
                        const struct arguments *arguments, struct plan *plan)
{
    const uint32_t policies = chosen(&world->policies, arguments->policy, search->policies);
    const uint32_t starts = chosen(&world->starts, arguments->start, search->starts);
    const uint32_t level = arguments->level == 0 ? search->level : (uint32_t)arguments->level;

    for (int policy = 0; policy < world->policies.count; policy++) {
        for (int start = 0; start < world->starts.count; start++) {
            if (!set_has(policies, policy) || !set_has(starts, start)) continue;
            const struct exploration exploration = {
                .scenario = {world, search, policy, start, level}, .options = &options};

            must(ARENA_APPEND(world->arena, plan->explorations, plan->count, exploration),
                 NULL);
        }
    }
}

static struct plan make_plan(const struct world *world, const struct arguments *arguments)
{
    const int only =
        arguments->search == NULL ? -1 : vocabulary_number(&world->searches, arguments->search);
    struct plan plan = {.jobs = arguments->jobs, .depth = arguments->depth};

    options.guarantee = arguments->guarantee;
    options.level = arguments->level == 0 ? LEVEL_NEWEST : (uint32_t)arguments->level;
    options.sample = (uint64_t)arguments->sample;
    options.keeps_going = arguments->keeps_going;
    if (arguments->minutes > 0)
        options.deadline_ms = clock_monotonic_ms() + (uint64_t)arguments->minutes * 60000;
    for (int i = 0; i < world->searches.count; i++)
        if (only < 0 || only == i) plan_search(world, &world->search[i], arguments, &plan);
    if (plan.count == 0) trouble("%s has no search with a policy and a start", world->file);
    return plan;
}

static int replay(struct world *world, const struct plan *plan, const char *actions)
{
    char *rest = arena_strdup(world->arena, actions);
    struct trail trail = {.count = 0};

    ALLOCATED(rest != NULL);
    while (rest != NULL && rest[0] != '\0') {
        const char *text = strsep(&rest, ";");

        if (trail.count == DEPTH_MAX) trouble("--replay takes at most %d actions", DEPTH_MAX);
        trail.actions[trail.count++] = notation_action(world, text + strspn(text, " "));
    }
    return report_history(plan->explorations, &trail) ? STATUS_VIOLATION : 0;
}

static void on_interrupt(int number)
{
    (void)number;
    options.stopped = true;
}

/* abort() calls this in the thread that failed, which is not printing then. */
static void on_abort(int number)
{
    const struct player *player = search_player();

    (void)number;
    if (player == NULL) return;
    const struct trail trail = search_trail(player);

    report_command(&player->scenario, &options, &trail);
}

static void handle_once(int number, void (*handler)(int number))
{
    const struct sigaction action = {.sa_handler = handler, .sa_flags = (int)SA_RESETHAND};

    (void)sigaction(number, &action, NULL);
}

static int explore(const struct plan *plan, const struct arguments *arguments)
{
    int status = 0;

    handle_once(SIGABRT, on_abort);
    if (arguments->minutes > 0) handle_once(SIGINT, on_interrupt);
    jobs_run(plan);
    report_counts(plan->explorations, plan->count);
    for (int i = 0; i < plan->count; i++) {
        const struct exploration *exploration = &plan->explorations[i];

        for (int k = 0; k < exploration->counterexamples_count; k++) {
            printf("\n");
            (void)report_history(exploration, &exploration->counterexamples[k]);
            report_command(&exploration->scenario, &options, &exploration->counterexamples[k]);
            status = STATUS_VIOLATION;
        }
    }
    if (status != 0) return status;
    printf("No history violates a guarantee.\n");
    /* A search needs its own scenarios to reach all of its actions. */
    if (arguments->policy != NULL || arguments->start != NULL || arguments->level != 0)
        return 0;
    return report_gaps(plan->explorations, plan->count) ? STATUS_TROUBLE : 0;
}

int main(int argc, char **argv)
{
    static struct world world;
    /* The sample is a prime, so that it does not keep choosing the same last action. */
    struct arguments arguments = {.world = WORLD_FILE, .jobs = 1, .sample = 1999};

    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0) {
            (void)fputs(usage, stdout);
            return 0;
        }
        if (read_argument(argv[i], &arguments)) continue;
        (void)fprintf(stderr, "explorer: '%s' is unknown or out of range\n\n%s", argv[i],
                      usage);
        return STATUS_USAGE;
    }
    must(sign_init(), NULL);
    world_open(arguments.world, arguments.delays, &world);
    const struct plan plan = make_plan(&world, &arguments);
    const int status = arguments.replay != NULL ? replay(&world, &plan, arguments.replay)
                                                : explore(&plan, &arguments);

    world_close(&world);
    return status;
}
