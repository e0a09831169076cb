/* report live: one row for everything that is serving, and whether it may run. */
#include <tally/gate.h>

#include "auditor/report/observations.h"
#include "auditor/report/rows/row.h"
#include "auditor/report/serving.h"
#include "base/count.h"
#include "base/map.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_extras.h"
#include "governance/eligibility/mismatch.h"
#include "ledger/views/service_words.h"

enum live_state {
    LIVE_NOTHING,       /* nothing is live or observed at the endpoint */
    LIVE_DEPLOYED,      /* live, but not observed, or its observation is overdue */
    LIVE_OBSERVED,      /* live and observed */
    LIVE_DIFFERS,       /* observed, in contradiction to the deployments */
    LIVE_ONLY_OBSERVED, /* observed, without a deployment and without such a contradiction */
    LIVE_ROLLING_OUT,
    LIVE_ALIAS,
    LIVE_OVERDUE, /* it was only observed, and nobody knows whether it still runs */
};
static const char *const state_words[] = {
    [LIVE_NOTHING] = "nothing",
    [LIVE_DEPLOYED] = "deployed",
    [LIVE_OBSERVED] = "observed",
    [LIVE_DIFFERS] = "differs",
    [LIVE_ONLY_OBSERVED] = "only observed",
    [LIVE_ROLLING_OUT] = "rolling out",
    [LIVE_ALIAS] = "alias",
    [LIVE_OVERDUE] = "overdue",
};

enum may_run { MAY_RUN_UNASKED, MAY_RUN_YES, MAY_RUN_NO };
static const char *const may_run_words[] = {
    [MAY_RUN_UNASKED] = "", [MAY_RUN_YES] = "yes", [MAY_RUN_NO] = "no"};

/* One artifact at one endpoint or alias. A part that does not apply is zeros. */
struct live_row {
    const char *endpoint, *alias, *environment; /* as in struct report_target */
    enum live_state state;
    const char *under_way; /* the version that is being rolled out there */
    struct live_deployment {
        const char *name; /* of the deployment or the alias */
        const char *version;
        struct tally_hash root;
        uint64_t since_ms;
    } deployed;
    struct live_observation {
        const char *version; /* that the observer claims */
        struct tally_hash root;
        uint64_t time_ms;
        const char *replicas;         /* that reported the artifact, separated by spaces */
        const char *overdue_replicas; /* those of them whose observation is overdue */
    } observed;
    struct live_answer {
        struct tally_hash root; /* of the artifact that was checked */
        const char *serving;    /* how it serves: tally_serving_how_name() */
        enum may_run may_run;
        const char *reason, *why, *warning; /* as in struct tally_answer */
        struct tally_cause cause;
        struct row_warnings warnings;
        uint64_t valid_until_ms; /* 0: the answer has no known end */
    } answer;
    struct row_observed
        since; /* of the checked artifact, since its deployment or alias began */
};

/* Columns that later releases added come last, because programs may count them. */
static const struct row_column columns[] = {
    {"endpoint", TEXT_AT(struct live_row, endpoint)},
    {"environment", TEXT_AT(struct live_row, environment), .is_environment = true},
    {"state", WORD_AT(struct live_row, state, state_words)},
    {"version", TEXT_AT(struct live_row, deployed.version)},
    {"manifest_root", HASH_AT(struct live_row, deployed.root)},
    {"since", TIME_AT(struct live_row, deployed.since_ms)},
    {"deployment", TEXT_AT(struct live_row, deployed.name)},
    {"observed_root", HASH_AT(struct live_row, observed.root)},
    {"observed_version", TEXT_AT(struct live_row, observed.version)},
    {"observed", TIME_AT(struct live_row, observed.time_ms)},
    {"under_way", TEXT_AT(struct live_row, under_way)},
    {"may_run", WORD_AT(struct live_row, answer.may_run, may_run_words)},
    {"why", TEXT_AT(struct live_row, answer.why)},
    {"warning", TEXT_AT(struct live_row, answer.warning)},
    {"alias", TEXT_AT(struct live_row, alias)},
    {"serving", TEXT_AT(struct live_row, answer.serving)},
    {"checked_root", HASH_AT(struct live_row, answer.root)},
    {"reason", TEXT_AT(struct live_row, answer.reason)},
    {"valid_until", TIME_AT(struct live_row, answer.valid_until_ms)},
    {"warnings", WARNINGS_AT(struct live_row, answer.warnings)},
    {"replicas", TEXT_AT(struct live_row, observed.replicas)},
    {"cause", CAUSE_AT(struct live_row, answer.cause)},
    OBSERVED_COLUMNS(struct live_row, since),
    OVERDUE_COLUMNS(struct live_row, since),
    {"overdue_replicas", TEXT_AT(struct live_row, observed.overdue_replicas),
     .csv_group = CSV_AFTER_DOCUMENTS},
};
static const struct row_layout layout = {ROW_LAYOUT(struct live_row, columns), .head_count = 6};

/* ---- the pass ---- */

/* What the state lacks. */
struct live {
    text_set deployed; /* the endpoints at which a deployment was ever started */
    /* By claim_key(): the version that the newest observation names. */
    MAP_OF(const char *) claims;
    struct observed_periods observed;
};

enum { CLAIM_KEY_SIZE = LIMIT_SUBJECT_SIZE + 1 + OUT_HEX_SIZE };

static const char *claim_key(const char *endpoint, const struct tally_hash *root,
                             char to[CLAIM_KEY_SIZE])
{
    (void)snprintf(to, CLAIM_KEY_SIZE, "%s %s", endpoint, OUT_HEX(root->bytes));
    return to;
}

static enum tally_err note_claim(struct report *report, const struct event *observation)
{
    struct live *live = report->state;
    char key[CLAIM_KEY_SIZE];
    struct event_extras extras;
    const enum tally_err err = event_extras_read(observation, &extras);

    if (err != TALLY_OK) return err;
    (void)claim_key(observation->subject, &observation->deployment.manifest_root, key);
    const char **claim = REGION_MAP_PUT(report->region, &live->claims, key);

    /* An observation that repeats the claim must not use more memory. */
    if (!text_same(*claim, extras.claimed_version))
        *claim = region_strdup(report->region, extras.claimed_version);
    return TALLY_OK;
}

static enum tally_err live_record(struct report *report, const struct replay_item *item)
{
    struct live *live = report->state;
    const struct event *event = &item->event;
    const struct service_record record = {item->record.index, item->record.time_ms};

    if (!report_inside(report, record.time_ms)) return TALLY_OK;
    live->observed.arena = report->arena;
    const enum tally_err err = observed_periods_add(&live->observed, record, event);

    if (err != TALLY_OK || event->deployment.stopped) return err;
    if (event->type == EVENT_DEPLOYMENT_OBSERVED) return note_claim(report, event);
    if (event->type == EVENT_DEPLOYMENT_STARTED)
        (void)text_set_add(report->region, &live->deployed, event->subject);
    return TALLY_OK;
}

/* ---- rows ---- */

static enum live_state state_of(const struct live *live, const struct report_target *target,
                                const struct served *item, bool is_overdue)
{
    const struct endpoint *served = &target->served;

    if (item->how == SERVED_OBSERVED) {
        const bool ever_deployed = MAP_GET(&live->deployed, target->endpoint) != NULL;

        if (mismatch_is(served, ever_deployed, item)) return LIVE_DIFFERS;
        return is_overdue ? LIVE_OVERDUE : LIVE_ONLY_OBSERVED;
    }
    if (item->how == SERVED_LIVE) {
        const bool seen = endpoint_find(served, SERVED_OBSERVED, &item->manifest_root) != NULL;

        return seen && !is_overdue ? LIVE_OBSERVED : LIVE_DEPLOYED;
    }
    return item->how == SERVED_ROLLOUT ? LIVE_ROLLING_OUT : LIVE_ALIAS;
}

/* An artifact that was only observed is shown beside the live deployment, if there is exactly
 * one. */
static struct live_deployment deployment_of(const struct endpoint *served,
                                            const struct served *item)
{
    const struct served *shown = item;

    if (item->how == SERVED_OBSERVED) {
        if (endpoint_count(served, SERVED_LIVE) != 1) return (struct live_deployment){0};
        shown = endpoint_find(served, SERVED_LIVE, NULL);
    }
    return (struct live_deployment){.name = shown->name,
                                    .version = shown->version,
                                    .root = shown->manifest_root,
                                    .since_ms = shown->time_ms};
}

/* A report about the future knows no more than one about the present. */
static uint64_t judged_ms(const struct report *report)
{
    return min_u64(report_moment(report), report_now(report));
}

struct overdue_search {
    const struct served *item;
    bool is_overdue;
};

static void judge_replica(void *context, const char *replica,
                          const struct observed_claim *claim, uint64_t now_ms)
{
    struct overdue_search *search = context;

    if (text_same(replica, search->item->name) && claim->time_ms == search->item->time_ms)
        search->is_overdue = now_ms >= observed_overdue_from_ms(claim);
}

static const char *replicas_of(const struct report *report, const struct report_target *target,
                               const struct tally_hash *root, bool only_overdue)
{
    const struct live *live = report->state;
    struct row_texts names = {.count = 0};

    for (uint32_t i = 0; i < target->served.count; i++) {
        const struct served *item = &target->served.items[i];
        struct overdue_search search = {item, false};

        if (item->how != SERVED_OBSERVED || !hash_equal(&item->manifest_root, root)) continue;
        if (only_overdue)
            observed_periods_each(&live->observed, target->endpoint, judge_replica, &search,
                                  judged_ms(report));
        if (item->name[0] != '\0' && search.is_overdue == only_overdue)
            REGION_APPEND(report->of_row, names.items, names.count, item->name);
    }
    return row_texts_join(&names, report->of_row);
}

static struct live_observation observation_of(const struct report *report,
                                              const struct report_target *target,
                                              const struct tally_hash *root)
{
    const struct live *live = report->state;
    const struct served *seen = endpoint_find(&target->served, SERVED_OBSERVED, root);
    char key[CLAIM_KEY_SIZE];

    if (seen == NULL) return (struct live_observation){0};
    const char **claim = MAP_GET(&live->claims, claim_key(target->endpoint, root, key));

    return (struct live_observation){
        .version = claim == NULL ? NULL : *claim,
        .root = *root,
        .time_ms = seen->time_ms,
        .replicas = replicas_of(report, target, root, false),
        .overdue_replicas = replicas_of(report, target, root, true),
    };
}

static struct live_answer answer_of(const struct served *item,
                                    const struct tally_answer *answer)
{
    return (struct live_answer){
        .root = item->manifest_root,
        .serving = tally_serving_how_name((enum tally_serving_how)item->how),
        .may_run = answer->check.answer == TALLY_OK ? MAY_RUN_YES : MAY_RUN_NO,
        .reason = answer->reason,
        .why = answer->check.why,
        .warning = answer->check.warning,
        .warnings = {answer->warnings_count, answer->warnings, answer->warning_causes},
        .cause = answer->cause,
        .valid_until_ms = answer->valid_until_ms,
    };
}

/* Without a deployment, there is no time of service to divide. */
static struct row_observed last_word(const struct report *report,
                                     const struct report_target *target,
                                     const struct served *item)
{
    const struct live *live = report->state;
    const uint64_t now_ms = judged_ms(report);
    const struct observed_last last =
        observed_periods_last(&live->observed, target->endpoint, &item->manifest_root);
    char text[SERVICE_TEXT_SIZE];

    if (!observed_is_overdue(last, now_ms))
        return (struct row_observed){.confirmed_ms = last.confirmed_ms};
    return (struct row_observed){
        .text = region_strdup(report->of_row, observed_last_text(last, now_ms, text)),
        .overdue_since_ms = last.overdue_from_ms,
        .confirmed_ms = last.confirmed_ms};
}

static struct row_observed observed_since(const struct report *report,
                                          const struct report_target *target,
                                          const struct served *item)
{
    const struct live *live = report->state;
    const struct observations observations = {&live->observed, report->last_ms,
                                              report_now(report), report->of_row};
    const bool is_past = report->has_to && report->to_ms <= report_now(report);

    if (item->how == SERVED_OBSERVED) return last_word(report, target, item);
    return observations_describe(&observations, text_or_null(target->endpoint),
                                 &item->manifest_root, item->time_ms,
                                 is_past ? report->to_ms : UINT64_MAX);
}

/* Returns the row of a target without any artifact. */
static struct live_row empty_row(const struct report_target *target)
{
    const struct served *rollout = endpoint_find(&target->served, SERVED_ROLLOUT, NULL);

    return (struct live_row){.endpoint = target->endpoint,
                             .alias = target->alias,
                             .environment = target->environment,
                             .state = LIVE_NOTHING,
                             .under_way = rollout == NULL ? NULL : rollout->version};
}

/* An artifact has one row for all its observations, which is that of its deployment if it has
 * one. */
static enum tally_err add_artifact(struct report *report, const struct report_target *target,
                                   const struct served *item)
{
    struct live_row row = empty_row(target);
    struct eligibility eligibility;
    const enum tally_err err = report_serving_answer(report, target, item, &eligibility);

    if (err != TALLY_OK) return err;
    row.deployed = deployment_of(&target->served, item);
    row.observed = observation_of(report, target, &item->manifest_root);
    row.answer = answer_of(item, &eligibility.answer);
    row.since = observed_since(report, target, item);
    row.state = state_of(report->state, target, item, row.since.overdue_since_ms != 0);
    return report_add(report, &row);
}

/* Observations come first, because they are the best evidence of what the endpoint serves. */
static enum tally_err add_target(struct report *report, const struct report_target *target)
{
    static const enum served_how order[] = {SERVED_OBSERVED, SERVED_LIVE, SERVED_ROLLOUT,
                                            SERVED_ALIAS};
    const struct endpoint *served = &target->served;
    enum tally_err err = TALLY_OK;

    if (served->count == endpoint_count(served, SERVED_ROLLOUT)) {
        const struct live_row row = empty_row(target);

        err = report_add(report, &row);
    }
    for (size_t k = 0; k < COUNT(order); k++) {
        for (uint32_t i = 0; i < served->count && err == TALLY_OK; i++) {
            const struct served *item = &served->items[i];

            if (item->how == order[k] && !served_is_repeat(served, item))
                err = add_artifact(report, target, item);
        }
    }
    return err;
}

static enum tally_err live_state(struct report *report)
{
    return report_serving_visit(report, add_target);
}

const struct report_kind report_live = {.command = "report live",
                                        .layout = &layout,
                                        .omits = "aliases without an environment",
                                        .state_size = sizeof(struct live),
                                        .types = undeployed_endpoint_types,
                                        .record = live_record,
                                        .state = live_state,
                                        .state_of_moment = true};
