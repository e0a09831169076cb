/* Finds what ran in the interval of a pack: the periods of deployments (pack_service.h), and
 * those of aliases and observations, by version. write/pack_undeployed.c selects the records of
 * the latter. */
#include <stdlib.h>

#include "auditor/evidence/pack/pack_account.h"
#include "auditor/evidence/pack/pack_eligibility.h"
#include "auditor/evidence/pack/pack_restored.h"
#include "auditor/evidence/pack/pack_service.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_types.h"
#include "ledger/views/undeployed_periods.h"

/* The versions that have one artifact. */
struct holders {
    const char *first;
    uint32_t count;
};

struct finder {
    const struct pack *pack;
    struct pack_account *account;
    struct undeployed_periods undeployed;
    struct pack_restored approved;
    MAP_OF(const char *) environments;       /* by endpoint */
    MAP_OF(const struct tally_hash *) roots; /* by version */
    MAP_OF(struct holders) holders;          /* by manifest root */
    MAP_OF(struct pack_runner) runners;      /* by version or root, and environment */
    uint32_t observations_count;
};

static void learn_record(struct finder *finder, const struct replay_item *item)
{
    struct region *region = finder->pack->region;
    const struct event *event = &item->event;
    const struct service_record record = {item->record.index, item->record.time_ms};

    ALLOCATED(undeployed_periods_add(&finder->undeployed, record, event) == TALLY_OK);
    pack_restored_add(region, &finder->approved, record.index, event);
    finder->observations_count += event->type == EVENT_DEPLOYMENT_OBSERVED;
    if (event->type == EVENT_ENDPOINT_REGISTERED)
        *REGION_MAP_PUT(region, &finder->environments, event->subject) = event->environment;
    if (event->type != EVENT_VERSION_REGISTERED) return;
    const struct tally_hash *root = &event_own_artifact(event)->manifest_root;
    struct holders *holders = REGION_MAP_PUT(region, &finder->holders, OUT_HEX(root->bytes));

    *REGION_MAP_PUT(region, &finder->roots, event->subject) = root;
    if (holders->count++ == 0) holders->first = event->subject;
}

static struct pack_runner *runner_of(struct finder *finder, struct pack_runner runner)
{
    struct region *region = finder->pack->region;
    const char *key =
        region_printf(region, "%s %s", runner.environment,
                      runner.version != NULL ? runner.version : OUT_HEX(runner.root->bytes));
    struct pack_runner *known = REGION_MAP_PUT(region, &finder->runners, key);

    if (known->environment == NULL) *known = runner;
    return known;
}

/* `runner.version` may be a guess, or NULL, if `is_stated` is false. */
static void add_run(struct finder *finder, struct pack_runner runner, bool is_stated,
                    struct pack_run run)
{
    const struct holders *holders = MAP_GET(&finder->holders, OUT_HEX(runner.root->bytes));

    if (!pack_ranges_overlap(run.range, finder->account->range)) return;
    if (runner.environment == NULL) runner.environment = "an unknown environment";
    if (runner.version == NULL) {
        const struct pack_candidate *approved =
            pack_restored_find(&finder->approved, runner.root, runner.environment);

        if (holders != NULL) runner.version = holders->first;
        if (approved != NULL) runner.version = approved->version;
    }
    run.is_doubtful |= !is_stated && holders != NULL && holders->count > 1;
    struct pack_runner *known = runner_of(finder, runner);

    REGION_APPEND(finder->pack->region, known->runs, known->runs_count, run);
    finder->account->runs_counts[run.way]++;
}

static struct pack_run run_between(struct service_record from, struct service_record until)
{
    return (struct pack_run){
        .range = {from.time_ms, until.index == 0 ? PACK_NEVER : until.time_ms},
        .from_index = from.index,
        .until_index = until.index};
}

static void add_deployed(struct finder *finder, const struct pack_endpoint *endpoint,
                         const struct pack_period *period)
{
    const struct service_period *recorded = period->recorded;
    struct pack_run run = run_between(recorded->from, recorded->until);
    const bool outlasts_interval =
        period->span != NULL && period->span->until_ms >= finder->account->range.until_ms;

    run.way = PACK_DEPLOYED;
    run.place = endpoint->name;
    run.is_doubtful = !period->is_proven && !outlasts_interval;
    add_run(finder,
            (struct pack_runner){.version = period->artifact.version,
                                 .environment = endpoint->environment,
                                 .root = &recorded->manifest_root},
            period->artifact.is_stated, run);
}

static bool is_asked(const struct finder *finder, const struct pack_runner *runner)
{
    const char *asked = finder->pack->question.subject;

    if (event_subject_kind(asked, NULL) == SUBJECT_ENVIRONMENT)
        return text_same(text_last_segment(asked), runner->environment);
    if (runner->version != NULL) return text_same(asked, runner->version);
    const struct tally_hash **root = MAP_GET(&finder->roots, asked);

    return root != NULL && hash_equal(*root, runner->root);
}

static void add_undeployed(struct finder *finder, const struct undeployed_period *period)
{
    const bool is_alias = period->kind == UNDEPLOYED_ALIAS;
    const char **environment = MAP_GET(&finder->environments, period->subject);
    const struct pack_runner runner = {.version = period->version,
                                       .environment = environment != NULL ? *environment
                                                                          : period->environment,
                                       .root = &period->manifest_root};
    struct pack_run run = run_between(period->from, period->until);

    if (!is_asked(finder, &runner)) return;
    run.way = is_alias ? PACK_ALIASED : PACK_OBSERVED;
    run.place =
        is_alias ? region_printf(finder->pack->region, "%s@%s", period->subject, period->alias)
                 : period->subject;
    run.replicas = period->replicas;
    run.is_doubtful = !is_alias && finder->account->selects_observations;
    add_run(finder, runner, is_alias, run);
}

static int compare_runs(const void *a, const void *b)
{
    const struct pack_run *one = a, *other = b;

    if (one->from_index != other->from_index)
        return pack_compare_numbers(&one->from_index, &other->from_index);
    return (int)one->way - (int)other->way;
}

/* Artifacts without a version come last. */
static int compare_runners(const void *a, const void *b)
{
    const struct pack_runner *one = a, *other = b;

    if ((one->version == NULL) != (other->version == NULL))
        return one->version == NULL ? 1 : -1;
    const int order = one->version == NULL
                          ? memcmp(one->root->bytes, other->root->bytes, TALLY_HASH_BYTES)
                          : strcmp(one->version, other->version);

    return order != 0 ? order : strcmp(one->environment, other->environment);
}

static void add_verdict(struct finder *finder, const struct pack_verdict *verdict)
{
    const struct tally_hash **root = MAP_GET(&finder->roots, verdict->version);

    if (root == NULL) return;
    runner_of(finder, (struct pack_runner){.version = verdict->version,
                                           .environment = verdict->environment,
                                           .root = *root})
        ->eligibility = verdict->eligibility;
}

void pack_find_runs(const struct pack *pack, struct pack_account *account)
{
    struct finder finder = {
        .pack = pack,
        .account = account,
        .undeployed = {.arena = region_arena(pack->region), .observed.lacks_renewals = true}};

    for (uint32_t i = 0; i < pack->count; i++)
        if (pack->records[i].item->record.event.decision.allowed)
            learn_record(&finder, pack->records[i].item);
    account->selects_observations = finder.observations_count >= PACK_CLASS_MAX;
    if (pack_has(pack, EDITION_OBSERVED_RUNS)) {
        struct observed_periods *kept = region_alloc(pack->region, sizeof *kept);

        *kept = finder.undeployed.observed;
        account->observations = kept;
    }
    for (uint32_t i = 0; i < pack->verdicts_count; i++)
        add_verdict(&finder, &pack->verdicts[i]);
    for (uint32_t i = 0; i < pack->service->endpoints_count; i++) {
        const struct pack_endpoint *endpoint = &pack->service->endpoints[i];

        for (uint32_t k = 0; k < endpoint->periods_count; k++)
            if (endpoint->periods[k].is_asked)
                add_deployed(&finder, endpoint, &endpoint->periods[k]);
    }
    for (uint32_t i = 0; i < finder.undeployed.count; i++)
        add_undeployed(&finder, finder.undeployed.items[i]);
    MAP_EACH (&finder.runners, runner) {
        if (runner->runs_count > 1)
            qsort(runner->runs, runner->runs_count, sizeof *runner->runs, compare_runs);
        /* A version's pack also has verdicts where the version was never approved. */
        if (runner->runs_count > 0 ||
            (runner->eligibility != NULL && runner->eligibility->approval_index != 0))
            REGION_APPEND(pack->region, account->runners, account->runners_count, *runner);
    }
    if (account->runners_count > 1)
        qsort(account->runners, account->runners_count, sizeof *account->runners,
              compare_runners);
}
