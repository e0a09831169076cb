#include "client/workflow/group_limits.h"

#include <stdio.h>
#include <string.h>

#include "base/text/text.h"

/* ---- the limits of the policies ---------------------------------------------------------- */

struct limit {
    struct threshold threshold;
    bool may_apply;       /* its clause is for this kind of result */
    const char *rule;     /* its rule, if that is in force for this subject; or NULL */
    bool is_required;     /* that rule is a requirement */
    uint64_t min_samples; /* of its clause; or 0 */
};

struct work {
    const struct group_limits *limits;
    struct group_values *values;
    struct limit *items;
    uint32_t count;
};

static bool is_for_subject(const struct policy_match *match, const char *subject)
{
    for (uint32_t i = 0; subject != NULL && i < match->subjects_count; i++)
        if (text_is_below(subject, match->subjects[i]) ||
            text_is_below(match->subjects[i], subject))
            return true;
    return subject == NULL || match->subjects_count == 0;
}

static bool may_apply(const struct group_limits *limits, const struct policy_clause *clause)
{
    if (clause->type == POLICY_CLAUSE_MONITOR)
        return limits->is_monitoring && clause->monitor.kind == limits->kind;
    return !limits->is_monitoring &&
           (limits->kind == 0 || clause->evidence.kind == limits->kind) &&
           (limits->suite == NULL || clause->evidence.suite[0] == '\0' ||
            strcmp(clause->evidence.suite, limits->suite) == 0);
}

static enum tally_err collect_rule(struct work *work, const struct policy_rule *rule,
                                   bool is_in_force)
{
    const bool is_own = is_in_force && is_for_subject(&rule->match, work->limits->subject);

    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        const struct policy_clause *clause = &rule->clauses[i];

        if (clause->type != POLICY_CLAUSE_MONITOR && clause->type != POLICY_CLAUSE_EVIDENCE)
            continue;
        const struct thresholds *list = clause->type == POLICY_CLAUSE_MONITOR
                                            ? &clause->monitor.thresholds
                                            : &clause->evidence.thresholds;

        for (uint32_t k = 0; k < list->count; k++) {
            const struct limit limit = {
                list->items[k], may_apply(work->limits, clause), is_own ? rule->name : NULL,
                is_own && rule->effect == POLICY_EFFECT_REQUIRE, thresholds_min_samples(list)};

            if (ARENA_APPEND(work->values->arena, work->items, work->count, limit) != TALLY_OK)
                return context_fail(work->values->context, TALLY_E_NO_MEMORY, NULL);
        }
    }
    return TALLY_OK;
}

static enum tally_err collect(struct work *work, const struct policy *policy, bool is_in_force)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; err == TALLY_OK && policy != NULL && i < policy->rules_count; i++)
        err = collect_rule(work, &policy->rules[i], is_in_force);
    return err;
}

static bool is_named(const struct work *work, const char *name, const char *group)
{
    for (uint32_t i = 0; group != NULL && i < work->count; i++)
        if (strcmp(work->items[i].threshold.group, group) == 0 &&
            group_values_means(work->items[i].threshold.name, name))
            return true;
    return false;
}

/* Returns a limit of this kind that may apply to the metric's overall value, or NULL. One that
 * is in force for the subject has priority. */
static const struct limit *overall_limit(const struct work *work, const char *name,
                                         enum threshold_kind kind)
{
    const struct limit *found = NULL;

    for (uint32_t i = 0; i < work->count && (found == NULL || found->rule == NULL); i++) {
        const struct limit *limit = &work->items[i];

        if (limit->may_apply && limit->threshold.kind == kind &&
            limit->threshold.group[0] == '\0' &&
            group_values_means(limit->threshold.name, name))
            found = limit;
    }
    return found;
}

/* The limit of a pending policy, or of another subject's rule, must not cause a refusal. */
static bool binds(const struct limit *limit)
{
    return limit != NULL && limit->rule != NULL;
}

static bool misses(const struct threshold *threshold, struct decimal value)
{
    const struct metric metric = {threshold->name, threshold->group, value};

    return thresholds_judge(&(struct thresholds){1, threshold},
                            &(struct metrics){.count = 1, .items = &metric}, NULL,
                            NULL) == THRESHOLD_MISSED;
}

/* The measured values of one name are adjacent, and come before the derived ones. */
static bool begins_metric(const struct group_values *values, uint32_t i)
{
    return !values->items[i].is_derived &&
           (i == 0 ||
            strcmp(values->items[i - 1].metric.name, values->items[i].metric.name) != 0);
}

/* ---- monitoring -------------------------------------------------------------------------- */

static enum tally_err add_extreme(struct group_values *values, uint32_t position,
                                  const char *word)
{
    const struct metric extreme = values->items[position].metric;
    char number[METRIC_NUMBER_SIZE];

    context_note(values->context,
                 "%s has %s only by group, so the %s value, %s for %s, is recorded as overall",
                 values->path, extreme.name, word, metric_number_print(extreme.value, number),
                 extreme.group);
    return group_values_append(
        values, (struct group_value){{extreme.name, "", extreme.value}, .is_derived = true});
}

/* If a metric occurs twice, the ledger judges each limit by the less favourable value. Both
 * extremes are therefore right for a range, and for limits that are not known. */
static enum tally_err add_worst(const struct work *work, const char *name)
{
    struct group_values *values = work->values;
    const bool unknown = work->limits->is_unknown;
    const struct limit *at_most = overall_limit(work, name, THRESHOLD_AT_MOST);
    const struct limit *at_least = overall_limit(work, name, THRESHOLD_AT_LEAST);
    const bool high = unknown || at_most != NULL, low = unknown || at_least != NULL;
    const bool refuses = !values->is_failure && !unknown && (binds(at_most) || binds(at_least));
    const char *lacking = NULL;

    if (!high && !low) return TALLY_OK;
    const struct group_range range = group_values_range(values, name);

    if (range.count == 0 || range.has_overall) return TALLY_OK;
    enum tally_err err = group_values_lacking(values, name, &lacking);

    if (err != TALLY_OK) return err;
    if (lacking != NULL)
        return context_failf(
            values->context, refuses ? TALLY_E_INVALID : TALLY_OK,
            "%s: the worst %s is unknown, because '%s' has no value; add it, or name the "
            "metrics with --select if this one does not apply there",
            values->path, name, lacking);
    if (high) err = add_extreme(values, range.high, "highest");
    if (err == TALLY_OK && low && !(high && range.low == range.high))
        err = add_extreme(values, range.low, "lowest");
    return err;
}

/* A report that lacks the metric of a limit is a breach, whatever its groups show. */
static enum tally_err add_limited(const struct work *work)
{
    struct group_values *values = work->values;
    const bool is_failure = values->is_failure;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; err == TALLY_OK && i < values->count; i++)
        if (work->limits->is_monitoring && begins_metric(values, i))
            err = add_worst(work, values->items[i].metric.name);
    for (uint32_t i = 0; err == TALLY_OK && i < work->count; i++) {
        const char *name = work->items[i].threshold.name;

        values->is_failure = is_failure || !binds(&work->items[i]);
        if (work->items[i].may_apply && group_values_can_derive(values, name))
            err = group_values_derive(values, name);
    }
    return err;
}

/* Returns whether the true value misses the limit if this one does. */
static bool can_prove(const struct group_value *value, enum threshold_kind kind)
{
    if (value->open_side == 0) return true;
    if (kind == THRESHOLD_AT_LEAST || kind == THRESHOLD_MAX_DROP) return value->open_side < 0;
    return kind != THRESHOLD_MAX_GAP && value->open_side > 0;
}

/* Leaves out each statistic over only some groups that could miss a limit which the true value
 * meets, unless it proves the miss of another limit. */
static void drop_weak_bounds(const struct work *work)
{
    for (uint32_t i = 0; i < work->values->count; i++) {
        struct group_value *value = &work->values->items[i];
        bool misleads = false, proves = false;

        for (uint32_t k = 0; value->open_side != 0 && k < work->count; k++) {
            const struct limit *limit = &work->items[k];
            const enum threshold_kind kind = limit->threshold.kind;

            if (!limit->may_apply || strcmp(limit->threshold.name, value->metric.name) != 0 ||
                (kind != THRESHOLD_MAX_GAP &&
                 strcmp(limit->threshold.group, value->metric.group) != 0))
                continue;
            const bool is_missed = misses(&limit->threshold, value->metric.value);

            if (can_prove(value, kind))
                proves |= is_missed && binds(limit);
            else
                misleads |= is_missed || kind > THRESHOLD_AT_MOST;
        }
        value->is_left_out |= misleads && !proves;
    }
}

/* Sets *ret_misses if a value misses a limit under its present or its former name. */
static enum tally_err judge(const struct work *work, bool *ret_misses)
{
    const struct group_values *values = work->values;
    struct metric *items =
        arena_zalloc(values->arena, 2 * (size_t)values->count, sizeof *items);
    struct metrics known = {.items = items};

    if (items == NULL) return TALLY_E_NO_MEMORY;
    drop_weak_bounds(work);
    for (uint32_t i = 0; i < values->count; i++) {
        const struct group_value *value = &values->items[i];

        if (value->is_left_out) continue;
        items[known.count++] = value->metric;
        if (value->former_group != NULL)
            items[known.count++] =
                (struct metric){value->metric.name, value->former_group, value->metric.value};
    }
    for (uint32_t i = 0; i < work->count; i++)
        *ret_misses |=
            work->items[i].may_apply &&
            (!values->is_ambiguous || work->items[i].threshold.kind != THRESHOLD_MAX_GAP) &&
            thresholds_judge(&(struct thresholds){1, &work->items[i].threshold}, &known, NULL,
                             NULL) == THRESHOLD_MISSED;
    return TALLY_OK;
}

/* A breach must not be refused. A further group can only make an extreme, a gap or a ratio
 * worse, so the groups that have values can prove one. */
static enum tally_err complete_report(const struct work *work)
{
    const struct command_context quiet = {.say = NULL};
    struct group_values partial = *work->values;
    struct work trial = *work;

    partial.context = &quiet;
    partial.is_partial = partial.is_failure = true;
    trial.values = &partial;
    enum tally_err err = add_limited(&trial);

    if (err == TALLY_OK) err = judge(&trial, &work->values->is_failure);
    return err == TALLY_OK ? add_limited(work) : context_fail(work->values->context, err, NULL);
}

/* ---- gaps across attributes -------------------------------------------------------------- */

static void warn_of_gap(const struct work *work, const char *name, const char *rule)
{
    const struct group_values *values = work->values;
    struct group_attributes seen = {0};

    for (uint32_t i = 0; i < values->count; i++)
        if (!values->items[i].is_left_out && strcmp(values->items[i].metric.name, name) == 0)
            group_attributes_add(&seen, values->items[i].metric.group);
    if (seen.other[0] != '\0')
        context_note(values->context,
                     "warning: max_gap in the rule '%s' compares the %s of groups of different "
                     "attributes, such as '%s' and '%s'; to compare within each attribute, "
                     "limit the metric %s/gap with at_most, and add --derive=%s/gap",
                     rule, name, seen.first, seen.other, name, name);
}

static void warn_of_gaps(const struct work *work)
{
    for (uint32_t i = 0; i < work->values->count; i++) {
        const char *name = work->values->items[i].metric.name;

        for (uint32_t k = 0; k < work->count && begins_metric(work->values, i); k++) {
            const struct limit *limit = &work->items[k];

            if (limit->may_apply && limit->rule != NULL &&
                limit->threshold.kind == THRESHOLD_MAX_GAP &&
                group_values_means(limit->threshold.name, name)) {
                warn_of_gap(work, name, limit->rule);
                break;
            }
        }
    }
}

/* ---- values that no limit will judge ----------------------------------------------------- */

/* Returns whether the limit is the first of its name that is in force for this result. */
static bool is_first_in_force(const struct work *work, const struct limit *limit)
{
    for (const struct limit *other = work->items; other <= limit; other++)
        if (other->may_apply && other->rule != NULL &&
            strcmp(other->threshold.name, limit->threshold.name) == 0)
            return other == limit;
    return false;
}

/* An evaluation gets a statistic only on request, so that --once finds an earlier record. */
static void warn_of_underived(const struct work *work, const struct limit *limit)
{
    const struct command_context quiet = {.say = NULL};
    const struct threshold *threshold = &limit->threshold;
    struct group_values trial = *work->values;
    char number[METRIC_NUMBER_SIZE] = "";

    if (!group_values_can_derive(&trial, threshold->name) || !is_first_in_force(work, limit))
        return;
    trial.context = &quiet;
    if (group_values_derive(&trial, threshold->name) != TALLY_OK)
        trial.count = work->values->count;
    for (uint32_t i = work->values->count; i < trial.count; i++)
        if (strcmp(trial.items[i].metric.group, threshold->group) == 0 &&
            misses(threshold, trial.items[i].metric.value))
            (void)metric_number_print(trial.items[i].metric.value, number);
    context_note(work->values->context,
                 "warning: the rule '%s' limits %s, which this result lacks; run the command "
                 "with --derive=%s%s%s",
                 limit->rule, threshold->name, threshold->name,
                 number[0] == '\0' ? "" : ", which misses the limit with the value ", number);
}

/* The ledger judges a table's own overall value, which can hide a feature that drifts. */
static void warn_of_hidden_drift(const struct work *work, const struct limit *limit)
{
    const struct group_values *values = work->values;
    const struct threshold *threshold = &limit->threshold;
    const bool is_upper = threshold->kind == THRESHOLD_AT_MOST;
    const struct group_range range = group_values_range(values, threshold->name);
    char statistic[2 * LIMIT_METRIC_NAME_SIZE], number[METRIC_NUMBER_SIZE];

    if (threshold->kind > THRESHOLD_AT_MOST || threshold->group[0] != '\0' ||
        !range.has_overall || range.count == 0)
        return;
    for (uint32_t i = 0; i < values->count; i++) {
        const struct group_value *value = &values->items[i];

        if (!value->is_left_out && value->metric.group[0] == '\0' &&
            strcmp(value->metric.name, threshold->name) == 0 &&
            misses(threshold, value->metric.value))
            return; /* the report is a breach already */
    }
    const struct metric *worst = &values->items[is_upper ? range.high : range.low].metric;

    (void)snprintf(statistic, sizeof statistic, "%s/%s", worst->name, is_upper ? "max" : "min");
    for (uint32_t i = 0; i < work->count; i++)
        if (work->items[i].may_apply && work->items[i].rule != NULL &&
            strcmp(work->items[i].threshold.name, statistic) == 0)
            return;
    if (misses(threshold, worst->value) && !is_named(work, worst->name, worst->group))
        context_note(
            values->context,
            "warning: %s for %s is %s, which is beyond the limit of the rule '%s', but "
            "only the overall value in %s is judged; to let the worst group decide, "
            "remove that value, or limit %s in the policy",
            worst->name, worst->group, metric_number_print(worst->value, number), limit->rule,
            values->path, statistic);
}

static void warn_of_unjudged(const struct work *work)
{
    for (uint32_t i = 0; i < work->count; i++) {
        const struct limit *limit = &work->items[i];

        if (!limit->may_apply || limit->rule == NULL) continue;
        if (!work->limits->is_monitoring)
            warn_of_underived(work, limit);
        else if (work->limits->kind == policy_word_value(POLICY_WORD_MONITORING, "drift"))
            warn_of_hidden_drift(work, limit);
    }
}

/* ---- the size of an event ---------------------------------------------------------------- */

static uint32_t count_recorded(const struct group_values *values)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < values->count; i++) count += values->items[i].is_left_out ? 0 : 1;
    return count;
}

/* The extremes of a metric give the same gap as all its groups. An evaluation that lacks a
 * group is no failure, so it is shortened only if the limits are known. */
static void shorten(const struct work *work)
{
    struct group_values *values = work->values;
    const uint32_t count = count_recorded(values);
    struct group_range range = {0};

    if (count <= LIMIT_REPEATED || !values->items[values->count - 1].is_derived ||
        (work->limits->is_unknown && !work->limits->is_monitoring))
        return;
    for (uint32_t i = 0; i < values->count && !values->items[i].is_derived; i++) {
        struct group_value *value = &values->items[i];

        if (begins_metric(values, i)) range = group_values_range(values, value->metric.name);
        value->is_left_out |= value->metric.group[0] != '\0' && i != range.low &&
                              i != range.high &&
                              !is_named(work, value->metric.name, value->metric.group) &&
                              !is_named(work, value->metric.name, value->former_group);
    }
    if (count_recorded(values) > LIMIT_REPEATED) return;
    context_note(
        values->context,
        "%s gives %u values, and an event holds %d, so only the lowest and the highest "
        "group of each metric and those that the policy names are recorded; derived "
        "values cover all groups",
        values->path, count, LIMIT_REPEATED);
}

/* ---- former names ------------------------------------------------------------------------ */

static bool needs_former(const struct work *work, const struct group_value *value)
{
    return value->former_group != NULL && !value->is_left_out &&
           (work->limits->is_unknown ||
            is_named(work, value->metric.name, value->former_group) ||
            metrics_find(&work->limits->baseline, value->metric.name, value->former_group) !=
                NULL);
}

/* A value gets both names if they fit. The only group of a metric never does, because max_gap
 * would count it as two. */
static enum tally_err add_former_names(const struct work *work)
{
    struct group_values *values = work->values;
    const uint32_t count = values->count;
    uint32_t recorded = count_recorded(values);
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; err == TALLY_OK && recorded <= LIMIT_REPEATED && i < count; i++) {
        struct group_value former = values->items[i];

        if (!needs_former(work, &former)) continue;
        former.metric.group = former.former_group;
        former.is_derived = true;
        if (recorded < LIMIT_REPEATED &&
            group_values_range(values, former.metric.name).count > 1) {
            err = group_values_append(values, former);
            recorded++;
        } else if (!is_named(work, former.metric.name, values->items[i].metric.group)) {
            values->items[i].metric.group = former.former_group;
        }
    }
    return err;
}

struct near_name group_limits_respell(const struct group_limits *limits,
                                      struct group_values *values)
{
    struct work work = {.limits = limits, .values = values};
    const struct policy *policy = limits->policy != NULL ? limits->policy : limits->pending;
    struct wanted_names wanted = {0};

    if (limits->is_unknown || collect(&work, policy, true) != TALLY_OK)
        return (struct near_name){0};
    for (uint32_t i = 0; i < work.count; i++) {
        const struct limit *limit = &work.items[i];

        if (limit->may_apply && binds(limit) &&
            limit->threshold.kind != THRESHOLD_MIN_SAMPLES &&
            ARENA_APPEND(values->arena, wanted.items, wanted.count, limit->threshold.name) !=
                TALLY_OK)
            return (struct near_name){0};
    }
    const struct near_name near = metric_names_respell(wanted, values);

    return limits->policy != NULL ? near : (struct near_name){0};
}

bool group_limits_missed(const struct group_limits *limits, const struct group_values *values,
                         uint64_t samples)
{
    const struct command_context quiet = {.say = NULL};
    struct group_values partial = *values;
    struct work work = {.limits = limits, .values = &partial};
    bool is_missed = false;

    partial.context = &quiet;
    partial.is_partial = partial.is_failure = true;
    if (limits->is_unknown || collect(&work, limits->policy, true) != TALLY_OK) return false;
    for (uint32_t i = 0; i < work.count; i++) {
        struct limit *limit = &work.items[i];
        const bool has_too_few = samples != 0 && samples < limit->min_samples;

        /* Too few samples make a report a breach, but make the miss of a test no failure. */
        if (!limits->is_monitoring) limit->may_apply &= limit->is_required && !has_too_few;
        limit->may_apply &= binds(limit);
    }
    if (add_limited(&work) != TALLY_OK) return false;
    return judge(&work, &is_missed) == TALLY_OK && is_missed;
}

enum tally_err group_limits_apply(const struct group_limits *limits,
                                  struct group_values *values)
{
    struct work work = {.limits = limits, .values = values};
    enum tally_err err = collect(&work, limits->policy, true);

    if (err == TALLY_OK) err = collect(&work, limits->pending, false);
    if (err == TALLY_OK && limits->is_monitoring) err = complete_report(&work);
    if (err == TALLY_OK && !limits->is_monitoring && values->is_partial)
        err = add_limited(&work);
    if (err != TALLY_OK) return err;
    drop_weak_bounds(&work);
    warn_of_gaps(&work);
    warn_of_unjudged(&work);
    shorten(&work);
    return add_former_names(&work);
}
