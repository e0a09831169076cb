#include "client/workflow/register/kept_authors.h"

#include <jansson.h>
#include <stdlib.h>

#include "base/scoped.h"
#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/register/makers.h"
#include "crypto/hash.h"
#include "crypto/keys/job_key.h"
#include "formats/event/feature.h"

enum { AUTHORS_MAX = 8 }; /* that an event can name */

/* ---- who is missing ---- */

/* Names on a later copy say who registered the weights again, and not who made them. To correct
 * the names of the first registration, retract it, and name others in the next one. */
static enum tally_err add_of_copies(const struct weights_past *past, bool names_some,
                                    struct makers *makers)
{
    const struct event *first =
        past->copies.count > 0 ? &past->copies.events[0].event : &past->oldest;

    if (past->oldest.subject == nullptr) return TALLY_OK;
    if (past->copies.count > 0 || !names_some) TRY(makers_add_named(makers, first));
    TRY(makers_add_run_of(makers, &past->oldest, false));
    /* Each repetition of a deterministic run has its own authors. */
    if (past->started != nullptr) return TALLY_OK;
    for (uint32_t i = 0; i < past->copies.count; i++)
        TRY(makers_add_run_of(makers, &past->copies.events[i].event, true));
    return TALLY_OK;
}

static enum tally_err add_of_runs(const struct weights_past *past, struct makers *makers)
{
    const struct tally_hash *root = &event_own_artifact(past->origins->version)->manifest_root;

    for (uint32_t i = 0; i < past->outputs.count; i++) {
        const struct event *completed = &past->outputs.events[i].event;
        const bool knows_starters = past->oldest.subject == nullptr &&
                                    hash_equal(&completed->run_completed.output_root, root);

        TRY(makers_add_run(makers, completed->subject, !knows_starters));
    }
    return past->run == nullptr ? TALLY_OK : makers_add_run(makers, past->run, true);
}

static bool names(const struct event *event, const char *principal)
{
    return text_among(principal, event->authors.items, event->authors.count);
}

/* Keep those that the event lacks. An earlier attempt may have been made without them. */
static void keep_missing(const struct weights_past *past, struct makers *makers)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < makers->names_count; i++)
        if (!names(past->origins->version, makers->names[i]) &&
            (past->prior == nullptr || names(past->prior, makers->names[i])))
            makers->names[kept++] = makers->names[i];
    makers->names_count = kept;
}

static enum tally_err find_missing(const struct weights_past *past, bool names_some,
                                   struct makers *ret_makers)
{
    struct arena *arena = past->origins->arena;

    *ret_makers = (struct makers){.origins = past->origins};
    /* The ledger knows the authors of the run that the version names. */
    if (past->started != nullptr)
        TRY(ARENA_APPEND(arena, ret_makers->runs, ret_makers->runs_count,
                         past->started->subject));
    TRY(add_of_copies(past, names_some, ret_makers));
    TRY(add_of_runs(past, ret_makers));
    keep_missing(past, ret_makers);
    return TALLY_OK;
}

/* Returns "ada,bo", or NULL without memory. */
static const char *joined(const struct makers *makers)
{
    const char *all = "";

    for (uint32_t i = 0; i < makers->names_count && all != nullptr; i++)
        all = arena_printf(makers->origins->arena, "%s%s%s", all, i == 0 ? "" : ",",
                           text_last_segment(makers->names[i]));
    return all;
}

static enum tally_err can_name(const struct origins *origins, bool *ret_can)
{
    uint32_t level = 0;

    TRY(cluster_level(origins->cluster, &level, origins->diag));
    *ret_can = level_has(level, FEATURE_NAMED_AUTHORS);
    return TALLY_OK;
}

enum tally_err kept_authors_find(const struct weights_past *past, const char **ret_names)
{
    struct makers missing;
    bool can = false;

    TRY(find_missing(past, past->origins->version->authors.count > 0, &missing));
    if (missing.names_count > 0) TRY(can_name(past->origins, &can));
    *ret_names = can ? joined(&missing) : "";
    return *ret_names == nullptr ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- the job's own authors ---- */

/* A job that has named its starter in its run need not do so again in its version. */
static enum tally_err add_of_own_run(const struct weights_past *past, struct makers *makers)
{
    const struct origins *origins = past->origins;
    const struct event *started = past->started;
    const struct history_event *found = nullptr;

    if (started == nullptr && past->run != nullptr)
        TRY(origins_run_named(origins, text_last_segment(past->run), &found));
    if (found != nullptr) started = &found->event;
    if (started != nullptr && text_same(started->actor, origins->version->actor))
        TRY(makers_add_named(makers, started));
    keep_missing(past, makers);
    return TALLY_OK;
}

static enum tally_err count_failed_rules(struct workflow_run *run, size_t *ret_count)
{
    const struct tally_ask_result *result = nullptr;

    TRY(find_forecast(run, &result, &run->diag));
    *ret_count = result->outcome.failed_rules_count;
    run->cluster.calls->free_result(result);
    return TALLY_OK;
}

/* ---- naming them ---- */

static enum tally_err set_authors(struct workflow_run *run, const struct event *version,
                                  struct makers all)
{
    const char **sorted =
        arena_zalloc(run->arena, all.names_count + version->authors.count, sizeof *sorted);
    uint32_t count = 0;

    if (sorted == nullptr) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < all.names_count; i++) sorted[count++] = all.names[i];
    for (uint32_t i = 0; i < version->authors.count; i++)
        sorted[count++] = version->authors.items[i];
    qsort(sorted, count, sizeof *sorted, text_compare);
    json_t *list = json_array();
    int status = json_object_set_new(run->payload, "authors", list);

    for (uint32_t i = 0; i < count && status == 0; i++)
        status = json_array_append_new(list, json_string(sorted[i]));
    return status == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* The names of earlier authors must not meet a policy that asks who started this job. The event
 * then stays without authors, so that the ledger denies it and explains why. */
static enum tally_err set_unless_required(struct workflow_run *run, const struct event *version,
                                          struct makers all)
{
    size_t without = 0, with = 0;
    const bool is_denied = count_failed_rules(run, &without) == TALLY_OK && without > 0;

    TRY(set_authors(run, version, all));
    if (is_denied && count_failed_rules(run, &with) == TALLY_OK && with < without)
        (void)json_object_del(run->payload, "authors");
    return TALLY_OK;
}

static bool has_copy_as_source(const struct weights_past *past)
{
    const struct event *version = past->origins->version;

    for (uint32_t i = 0; i < version->refs_count; i++)
        for (uint32_t k = 0; k < past->copies.count; k++)
            if (version->refs[i].rel == REL_MERGES &&
                hash_equal(&version->refs[i].event_hash, &past->copies.events[k].event.hash))
                return true;
    return false;
}

static enum tally_err refuse_many(const struct weights_past *past, const char *missing,
                                  const char **ret_refusal)
{
    if (has_copy_as_source(past)) return TALLY_OK; /* it passes all its authors on */
    *ret_refusal = arena_printf(
        past->origins->arena,
        "the version must also name the authors of its weights (%s), but it can name at most "
        "%d; register the run's exact output with its run, unless a version has these weights "
        "already, and name that version as the one that this one converts",
        missing, AUTHORS_MAX);
    return *ret_refusal == nullptr ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err take(struct workflow_run *run, const struct weights_past *past,
                           bool is_built, const char **ret_refusal)
{
    const struct event *version = past->origins->version;
    bool names_some = version->authors.count > 0 ||
                      (run->signer != nullptr && job_key_of(run->signer) != nullptr);
    struct makers all = {}, own = {.origins = past->origins};
    bool can = false;

    TRY(find_missing(past, names_some, &all));
    const char *missing = joined(&all);

    if (missing == nullptr) return TALLY_E_NO_MEMORY;
    if (!names_some && !past->is_unproved) TRY(add_of_own_run(past, &own));
    for (uint32_t i = 0; i < own.names_count; i++)
        if (!text_among(own.names[i], all.names, all.names_count))
            TRY(ARENA_APPEND(run->arena, all.names, all.names_count, own.names[i]));
    if (all.names_count == 0) return TALLY_OK;
    if (all.names_count + version->authors.count > AUTHORS_MAX)
        return refuse_many(past, missing, ret_refusal);
    names_some |= own.names_count > 0;
    if (!names_some) TRY(can_name(past->origins, &can));
    if (!names_some && !can) {
        context_note(
            run->context,
            "warning: below feature level %d, the authors of these weights (%s) may be "
            "able to vote for the version; an admin can raise the level with 'tally "
            "cluster upgrade'",
            FEATURE_LEVEL(FEATURE_NAMED_AUTHORS), missing);
        return TALLY_OK;
    }
    TRY(names_some || past->prior != nullptr ? set_authors(run, version, all)
                                             : set_unless_required(run, version, all));
    if (missing[0] == '\0' || !workflow_has(run, "authors")) return TALLY_OK;
    if (past->is_unproved)
        context_note(run->context,
                     "%s counts as the origin of these weights, because it has no version yet "
                     "and its output cannot be compared with them here",
                     past->run);
    context_note(run->context,
                 is_built ? "warning: the event does not name the authors of its weights, "
                            "who could then vote for it; add them to 'authors': %s"
                          : "the version also names the authors of its weights: %s",
                 missing);
    return TALLY_OK;
}

enum tally_err kept_authors_take(struct workflow_run *run, const struct weights_past *past,
                                 const char **ret_refusal)
{
    const char *refusal = nullptr;

    TRY(find_checked(run, take(run, past, ret_refusal != nullptr, &refusal)));
    if (refusal == nullptr) return TALLY_OK;
    if (ret_refusal == nullptr)
        return context_failf(run->context, TALLY_E_INVALID, "%s", refusal);
    *ret_refusal = refusal;
    return TALLY_OK;
}
