/* Selects the records that show the periods of aliases, and what was observed, in a pack.
 *
 * A slot is an alias, or a replica of an endpoint. Invariant: if a pack has a record of a slot,
 * then it has every change of that slot in the interval, and the earlier ones since the slot
 * was last reset. For an observation, it also has those that follow it. An old record that the
 * pack has for another reason therefore never seems to be still in effect. An observation that
 * is recorded after the interval is a change if it states an earlier time. Repeated
 * observations change nothing, so they stay optional. Observations must never prevent a pack,
 * so at most PACK_CLASS_MAX are added here, and the page says if a pack has so many. */
#include "auditor/evidence/write/pack_work.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/observations.h"

struct slot_change {
    uint64_t index;
    bool resets; /* nothing that preceded it remains in the slot */
    bool is_observation;
};

/* An artifact that a replica may serve. */
struct slot_artifact {
    struct tally_hash root;
    uint64_t index, stated_ms; /* of the change that added it; the earliest time stated since */
};

struct pack_slot {
    struct slot_change *changes;
    uint32_t count, chosen_count; /* the newest changes are chosen first */
    struct slot_artifact *held;
    uint32_t held_count, held_capacity;
    bool is_unsure;   /* a deployment may have discarded some of `held` */
    bool has_version; /* of a version's pack, at any time */
};

/* The observation of an artifact that was the last to end before the interval. */
struct slot_ending {
    struct pack_slot *slot;
    uint64_t from_index, until_index;
};

/* An endpoint or a model. */
struct pack_slots {
    MAP_OF(struct pack_slot) by_name;
    MAP_OF(struct slot_ending) endings; /* by manifest root */
    bool has_observed_version;          /* of a version's pack */
    bool is_chosen;
};

static const char *asked_environment(const struct pack_work *work)
{
    return text_last_segment(pack_subject_of(work->report));
}

static bool is_alias(const struct event *event)
{
    return event->type == EVENT_ALIAS_SET || event->type == EVENT_ALIAS_REMOVED;
}

/* Deployments change the observations that name no replica. */
static const char *slot_name(const struct event *event, char to[2 * LIMIT_SUBJECT_SIZE])
{
    if (!is_alias(event))
        return event->type == EVENT_DEPLOYMENT_OBSERVED ? event->deployment.replica : "";
    (void)snprintf(to, (size_t)2 * LIMIT_SUBJECT_SIZE, "%s@%s", event->alias.alias,
                   event->environment);
    return to;
}

/* A mirror passes all records only for such subjects. */
static bool is_followed(const struct pack_work *work, const char *subject,
                        const char *environment)
{
    const struct pack_chain *chain = MAP_GET(&work->chains, subject);
    const char *version = work->report->subject;

    if (version == NULL)
        return text_same(chain != NULL ? chain->environment : environment,
                         asked_environment(work));
    struct pack_slots **slots = MAP_GET(&work->slots, subject);

    return text_is_below(version, subject) || (slots != NULL && (*slots)->has_observed_version);
}

/* ---- the pass ---------------------------------------------------------------------------- */

/* An event that concerns a slot of an endpoint. */
struct slot_step {
    struct pack_work *work;
    struct pack_slots *slots;
    struct pack_slot *slot;
    struct slot_change change;
};

/* Removes the artifacts that have this root, or those that do not. Returns their number. */
static uint32_t release(const struct slot_step *step, const struct tally_hash *root, bool same)
{
    struct pack_slot *slot = step->slot;
    const uint32_t count = slot->held_count;

    slot->held_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct slot_artifact held = slot->held[i];

        if (hash_equal(&held.root, root) != same)
            slot->held[slot->held_count++] = held;
        else if (step->change.index < step->work->from)
            *REGION_MAP_PUT(step->work->report->region, &step->slots->endings,
                            OUT_HEX(held.root.bytes)) =
                (struct slot_ending){slot, held.index, step->change.index};
    }
    return count - slot->held_count;
}

/* Returns whether the artifact is new, or is now stated for an earlier time. */
static bool hold(const struct slot_step *step, const struct event_deployment *observed)
{
    struct pack_slot *slot = step->slot;
    const struct slot_artifact added = {observed->manifest_root, step->change.index,
                                        observed->observed_ms};

    for (uint32_t i = 0; i < slot->held_count; i++) {
        struct slot_artifact *held = &slot->held[i];

        if (!hash_equal(&held->root, &added.root)) continue;
        if (held->stated_ms <= added.stated_ms) return false;
        held->stated_ms = added.stated_ms;
        return true;
    }
    if (slot->held_count == slot->held_capacity)
        REGION_APPEND(step->work->report->region, slot->held, slot->held_capacity, added);
    slot->held[slot->held_count++] = added;
    return true;
}

/* Returns whether the observation may change the slot. */
static bool learn_observation(struct slot_step *step, const struct event_deployment *observed)
{
    struct pack_slot *slot = step->slot;
    const struct tally_hash *root = &observed->manifest_root;
    bool changes = observed->stopped || slot->is_unsure;

    if (observed->stopped)
        (void)release(step, root, !hash_is_zero(root));
    else if (observed->mode == 0)
        changes |= release(step, root, false) > 0;
    step->change.resets = slot->held_count == 0 || (!observed->stopped && observed->mode == 0);
    if (step->change.resets) slot->is_unsure = false;
    return (!observed->stopped && hold(step, observed)) || changes;
}

/* Likewise for a deployment. */
static bool learn_deployment(struct slot_step *step, const struct event *event)
{
    static const struct tally_hash zeros;

    step->change.resets = service_replaces_all(event);
    if (step->slot->held_count == 0 || event->type == EVENT_DEPLOYMENT_STARTED) return false;
    if (event->type == EVENT_DEPLOYMENT_ACTIVATED && !step->change.resets) return false;
    step->slot->is_unsure = !step->change.resets;
    if (step->change.resets) (void)release(step, &zeros, false);
    return true;
}

enum tally_err pack_learn_undeployed(struct pack_work *work, const struct replay_item *item)
{
    struct region *region = work->report->region;
    const struct event *event = &item->event;
    const struct service_record record = {item->record.index, item->record.time_ms};
    const bool is_observation = event->type == EVENT_DEPLOYMENT_OBSERVED;
    const bool is_later = record.index >= work->to;
    char name[2 * LIMIT_SUBJECT_SIZE];

    if (!undeployed_reads(event->type)) return TALLY_OK;
    if (is_later && (!is_observation || event->deployment.observed_ms >= work->report->to_ms))
        return TALLY_OK;
    if (is_alias(event) && text_or_null(event->environment) == NULL) return TALLY_OK;
    struct pack_slots **slots = REGION_MAP_PUT(region, &work->slots, event->subject);

    if (*slots == NULL) *slots = region_zalloc(region, 1, sizeof **slots);
    struct pack_slot *slot = REGION_MAP_PUT(region, &(*slots)->by_name, slot_name(event, name));
    struct slot_step step = {work, *slots, slot, {record.index, !is_later, is_observation}};
    bool changes = true;

    if (is_observation && work->registered &&
        hash_equal(&event->deployment.manifest_root, &work->root))
        (*slots)->has_observed_version = slot->has_version = true;
    if (!is_later && !is_alias(event))
        changes = is_observation ? learn_observation(&step, &event->deployment)
                                 : learn_deployment(&step, event);
    if (changes) REGION_APPEND(region, slot->changes, slot->count, step.change);
    return is_later ? TALLY_OK : undeployed_periods_add(&work->undeployed, record, event);
}

/* ---- the selection ----------------------------------------------------------------------- */

/* Goes back to a reset that precedes the interval and does not follow the record `since`. */
static void choose_slot(struct pack_work *work, struct pack_slot *slot, uint64_t since)
{
    for (; slot->chosen_count < slot->count; slot->chosen_count++) {
        const struct slot_change *next = &slot->changes[slot->count - slot->chosen_count - 1];

        if (slot->chosen_count > 0 && next[1].resets && next[1].index < work->from &&
            next[1].index <= since)
            return;
        if (next->is_observation && work->observations_count == PACK_CLASS_MAX) return;
        work->observations_count += next->is_observation;
        pack_choose(work, next->index);
    }
}

void pack_complete_slot(struct pack_work *work, const struct replay_item *item)
{
    const struct event *event = &item->event;
    char name[2 * LIMIT_SUBJECT_SIZE];

    if (event->type != EVENT_DEPLOYMENT_OBSERVED && event->type != EVENT_ALIAS_SET) return;
    struct pack_slots **slots = MAP_GET(&work->slots, event->subject);

    if (slots == NULL || !is_followed(work, event->subject, event->environment)) return;
    struct pack_slot *slot = MAP_GET(&(*slots)->by_name, slot_name(event, name));

    if (slot != NULL)
        choose_slot(work, slot, is_alias(event) ? UINT64_MAX : item->record.index);
}

static bool is_asked(const struct pack_work *work, const struct undeployed_period *period)
{
    const char *version = work->report->subject;

    if (period->end != UNDEPLOYED_NOT_ENDED && period->until.index < work->from) return false;
    if (!is_followed(work, period->subject, period->environment)) return false;
    if (version == NULL) return true;
    return period->version != NULL ? text_same(period->version, version)
                                   : hash_equal(&period->manifest_root, &work->root);
}

bool pack_has_undeployed(const struct pack_work *work)
{
    for (uint32_t i = 0; i < work->undeployed.count; i++)
        if (is_asked(work, work->undeployed.items[i])) return true;
    return false;
}

/* Adds the replicas that may have served in the interval. */
static void choose_replicas(struct pack_work *work, struct pack_slots *slots)
{
    /* A verifier needs the replicas of other artifacts only to repeat a displacement. */
    const bool takes_all =
        work->report->subject == NULL || MAP_GET(&slots->by_name, REPLICA_DISPLACED) != NULL;

    if (slots->is_chosen) return;
    slots->is_chosen = true;
    MAP_EACH (&slots->by_name, slot) {
        if (slot->count == 0 || (!takes_all && !slot->has_version)) continue;
        if (slot->held_count > 0 || slot->changes[slot->count - 1].index >= work->from)
            choose_slot(work, slot, UINT64_MAX);
    }
}

/* Of the replicas that had stopped before the interval, the last one shows since when all had.
 */
void pack_choose_observations(struct pack_work *work, const struct service_period *period)
{
    struct pack_slots **slots = MAP_GET(&work->slots, period->endpoint);

    if (slots == NULL) return;
    const struct slot_ending *ending =
        MAP_GET(&(*slots)->endings, OUT_HEX(period->manifest_root.bytes));

    choose_replicas(work, *slots);
    if (ending != NULL && ending->until_index > period->from.index)
        choose_slot(work, ending->slot, ending->from_index);
}

void pack_choose_undeployed(struct pack_work *work)
{
    struct region *region = work->report->region;
    text_set roots = {0}, environments = {0};

    for (uint32_t i = 0; i < work->undeployed.count; i++) {
        const struct undeployed_period *period = work->undeployed.items[i];

        if (!is_asked(work, period)) continue;
        if (period->kind == UNDEPLOYED_ALIAS) {
            pack_choose(work, period->from.index);
            continue;
        }
        const struct pack_chain *chain = MAP_GET(&work->chains, period->subject);

        choose_replicas(work, *MAP_GET(&work->slots, period->subject));
        if (work->report->subject == NULL) {
            if (roots.map.count < PACK_CLASS_MAX &&
                text_set_add(region, &roots, OUT_HEX(period->manifest_root.bytes)))
                pack_choose_observed(work, &period->manifest_root);
        } else if (chain != NULL && text_set_add(region, &environments, chain->environment)) {
            pack_choose_twin(work, chain->environment);
        }
    }
}

/* ---- overdue observations ---------------------------------------------------------------- */

static void note_overdue(const struct pack_work *work, const char *endpoint,
                         const struct tally_hash *root, text_set *told)
{
    const struct report *report = work->report;
    const uint64_t until_ms = min_u64(report_moment(report), report->last_ms + 1);
    const struct observed_time time = observed_periods_time(
        &work->undeployed.observed, endpoint, root, report->from_ms, until_ms);

    if (time.overdue_ms == 0 || !is_followed(work, endpoint, NULL) ||
        (report->subject != NULL && !hash_equal(root, &work->root)) ||
        !text_set_add(report->region, told,
                      region_printf(report->region, "%s %s", endpoint, OUT_HEX(root->bytes))))
        return;
    output_note(report->output,
                "warning: the pack counts the artifact %.12s as running at %s while its "
                "observation was overdue; it was last confirmed at %s, and 'tally report live "
                "--periods' shows the time that is unknown",
                OUT_HEX(root->bytes), endpoint, OUT_TIME_MS(time.silence.confirmed_ms));
}

/* A pack omits renewals, so its page cannot tell a silent replica from one that ran. */
void pack_note_overdue(const struct pack_work *work)
{
    const struct service_list deployed = work->undeployed.observed.deployments.all;
    text_set told = {0};

    for (uint32_t i = 0; i < deployed.count; i++)
        note_overdue(work, deployed.items[i]->endpoint, &deployed.items[i]->manifest_root,
                     &told);
    for (uint32_t i = 0; i < work->undeployed.count; i++) {
        const struct undeployed_period *period = work->undeployed.items[i];

        if (period->kind == UNDEPLOYED_OBSERVED)
            note_overdue(work, period->subject, &period->manifest_root, &told);
    }
}
