/* Each event first ends the entries that it supersedes, and then gets an entry if it survives.
 * An event that the compromise cancels does neither, so an attacker's release does not hide the
 * attacker's quarantine. */
#include "auditor/compromise/survivors.h"

#include <inttypes.h>
#include <stdio.h>

#include "auditor/compromise/fates.h"
#include "auditor/compromise/pattern.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_values.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/state/subject.h"

struct candidate {
    struct survivor survivor;
    const char *slot;        /* or "" */
    const char *late_repair; /* or NULL */
    const char *value;       /* the tier or the owner that it sets; otherwise NULL */
    bool was_cosigned;
    bool lowers_tier;
    struct tally_hash hash;
    uint64_t declared, expires_ms;
    bool is_ended, is_confirmed;
    const struct candidate *tier;       /* under which it was approved, or NULL */
    struct candidate *older_of_subject; /* the next that has not ended */
    struct candidate *next;             /* in the order of the log */
};

struct survivors_scan {
    const struct authorities *authorities;
    struct survivors_judge judge;
    struct region *region, *scratch;
    struct candidate *first, **end;
    MAP_OF(struct candidate *) of_subject;   /* the newest */
    MAP_OF(struct candidate *) of_successor; /* by the subject that would supersede it */
    MAP_OF(struct candidate *) registered;   /* by event hash, and by subject */
    MAP_OF(pattern_values) old;              /* by subject and topic */
    MAP_OF(uint32_t) sound_tiers;            /* by model */
    MAP_OF(bool) cancelled_votes;            /* by event hash */

    /* The current record. */
    const struct history_event *item;
    struct reliance reliance;
};

static const char *fill(const struct survivors_scan *scan, const char *pattern)
{
    return pattern_fill(pattern, scan->item, NULL, scan->scratch);
}

/* A policy supersedes another even if it has another name. */
static const char *list_name(const char *subject)
{
    return text_begins(subject, "policy/") ? "policy" : subject;
}

static struct candidate *candidates_of(const struct survivors_scan *scan, const char *subject)
{
    struct candidate *const *newest = MAP_GET(&scan->of_subject, list_name(subject));

    return newest == NULL ? NULL : *newest;
}

static struct candidate *in_slot(const struct survivors_scan *scan, const char *subject,
                                 const char *slot)
{
    struct candidate *each = candidates_of(scan, subject);

    while (each != NULL && (each->is_ended || !text_same(each->slot, slot)))
        each = each->older_of_subject;
    return each;
}

/* ---- the row of an event ---- */

static uint32_t level_then(const struct survivors_scan *scan)
{
    return authorities_level(scan->authorities, scan->item->index);
}

bool event_states_failure(const struct event *event, struct arena *scratch)
{
    return text_same(event_value_text(event->bytes, "result", scratch), "failed") ||
           text_same(event_value_text(event->bytes, "verdict", scratch), "failed") ||
           text_same(event_value_text(event->bytes, "outcome", scratch), "breach");
}

static bool fails(const struct survivors_scan *scan)
{
    const struct event *event = &scan->item->event;

    if (scan->reliance.link == RELIANCE_NONE) return false; /* it gets no entry anyway */
    if (event_states_failure(event, region_arena(scan->scratch))) return true;
    return event->type != EVENT_MONITORING_REPORTED &&
           scan->judge.is_failure(scan->judge.context, scan->item);
}

/* The surviving record that had lowered the tier for a promotion which stands; or NULL. */
static const struct candidate *lowered_tier(const struct survivors_scan *scan)
{
    const struct event *event = &scan->item->event;
    const struct candidate *tier = in_slot(scan, SUBJECT_TOP(event->subject), "risk_tier");

    if (tier == NULL || !tier->lowers_tier || scan->reliance.link > RELIANCE_POLICY)
        return NULL;
    for (uint32_t i = 0; i < event->transition.named_count; i++)
        if (MAP_GET(&scan->cancelled_votes, OUT_HEX(event->transition.named[i].bytes)) !=
                NULL &&
            scan->item->index < tier->declared)
            return NULL;
    return tier;
}

static bool is_case(const struct survivors_scan *scan, enum fate_case when)
{
    const struct event *event = &scan->item->event;

    switch (when) {
    case CASE_TIER:
        return event->model.tier != 0;
    case CASE_OWNER:
        return text_or_null(event->model.owner) != NULL;
    case CASE_FAILURE:
        return fails(scan);
    case CASE_FIRST:
        return event->policy_published.version == 1;
    case CASE_NEW_MEMBER:
        return event->member_changed->action <= MEMBER_PROMOTE;
    case CASE_RESPONSIBLE:
        return text_or_null(event->principal_updated.responsible) != NULL;
    case CASE_OWN_KEY:
        return scan->reliance.link == RELIANCE_ACTOR;
    case CASE_BESIDE:
        return event->deployment.mode != 0;
    case CASE_STOPPED:
        return event->deployment.stopped;
    case CASE_ROLLBACK_STOP:
        return event_rolls_back_for_harm(event) &&
               level_has(level_then(scan), FEATURE_STOPPING_ROLLBACKS);
    case CASE_QUARANTINE:
        return event_quarantines(event);
    case CASE_RELEASE:
        return event_releases(event);
    case CASE_VALUE:
        return event_corrects_registration(event);
    case CASE_RETRACTION:
        return event_retracts_registration(event);
    case CASE_ENDS_FORGERY:
        return scan->reliance.link != RELIANCE_NONE &&
               ends_only_forgery(scan->authorities, scan->item);
    case CASE_LOWERED_TIER:
        return lowered_tier(scan) != NULL;
    case CASE_ANY:
        break;
    }
    return true;
}

/* Below level 7, a chain has no policy and no reinstatement. The upgrade changes that only for
 * the policy of an approval. */
static bool survives(const struct survivors_scan *scan, const struct fate *fate)
{
    const enum reliance_link link = scan->reliance.link;
    const uint32_t level = authorities_level(scan->authorities, UINT64_MAX);

    if (fate->when == CASE_LOWERED_TIER) return true;
    if (link == RELIANCE_NONE || fate->kind == FATE_INERT) return false;
    if (fate->kind == FATE_STAYS || level < fate->level) return true;
    if (link >= RELIANCE_AUTHORITY) return false;
    if (link == RELIANCE_POLICY && fate->type == EVENT_STAGE_TRANSITIONED)
        return !level_has(level, FEATURE_FORGED_POLICIES);
    return !level_has(level_then(scan), FEATURE_FORGED_POLICIES);
}

/* ---- what an event supersedes ---- */

/* The hash of the event that this one ends for everybody, or NULL. */
static const struct tally_hash *ended_event(const struct survivors_scan *scan,
                                            const struct candidate *candidate)
{
    const struct event *event = &scan->item->event;
    const struct event_ref *corrected = event_ref(event, REL_CORRECTS);

    if (event->type == EVENT_STAGE_TRANSITIONED) return &event->transition.request;
    if (event->type == EVENT_DELEGATION_REVOKED) return &event->delegation_revoked.delegation;
    if (history_answered(event) != NULL || corrected == NULL) return history_answered(event);
    if (event_type_info(event->type)->effect == EFFECT_RETRACTS) return &corrected->event_hash;
    if (event->type != EVENT_CORRECTION_RECORDED) return NULL;
    if (event_retracts_registration(event))
        return scan->reliance.link == RELIANCE_NONE ? &corrected->event_hash : NULL;
    const char *field = event->correction_recorded.field;

    if (text_same(field, EVENT_OVERRIDE_ENTIRELY)) return &corrected->event_hash;
    if (candidate->survivor.type == EVENT_DATASET_CONSENT_WITHDRAWN) return NULL;
    return text_same(field, EVENT_OVERRIDE) ? &corrected->event_hash : NULL;
}

/* Returns the slot of the event, or NULL. A quarantine or a revocation replaces its actor's
 * last one with the same cause, unless different emergencies limit them. */
static const char *slot_of(const struct survivors_scan *scan, const struct fate *fate)
{
    const struct event *event = &scan->item->event;
    const struct event_ref *emergency =
        event->type == EVENT_VERSION_QUARANTINED ? event_ref(event, REL_CAUSED_BY) : NULL;

    if (!event_is_replaceable(event) || !level_has(level_then(scan), FEATURE_FURTHER_STOPS))
        return fate->slot;
    return region_printf(scan->scratch, "%s %s %u %s",
                         event_revokes(event) ? "revocation" : "quarantine", event->actor,
                         (unsigned)event->bytes_changed.cause,
                         emergency == NULL ? "" : OUT_HEX(emergency->event_hash.bytes));
}

static bool slot_matches(const char *slot, const char *pattern)
{
    const size_t size = strcspn(pattern, "*");

    return pattern[size] == '*' ? strncmp(slot, pattern, size) == 0 : text_same(slot, pattern);
}

static bool sets_value(const struct fate *fate)
{
    return fate->when == CASE_TIER || fate->when == CASE_OWNER;
}

static const char *value_set(const struct survivors_scan *scan, const struct fate *fate)
{
    return fill(scan, fate->when == CASE_TIER ? "{risk_tier}" : "{owner}");
}

/* Does a sound event without an approver set a tier that is below the last sound one? */
static bool keeps_tier_lowered(const struct survivors_scan *scan, const struct fate *fate)
{
    const struct event *event = &scan->item->event;
    const uint32_t *sound_tier = MAP_GET(&scan->sound_tiers, event->subject);

    return fate->when == CASE_TIER && scan->reliance.link == RELIANCE_NONE &&
           sound_tier != NULL && event->model.tier < *sound_tier &&
           !cosigned_by_approver(scan->authorities, scan->item);
}

/* A policy lets one person repeat a low tier, which must not replace a forged consent. */
static void supersede(const struct survivors_scan *scan, const struct fate *fate,
                      struct candidate *candidate)
{
    if (candidate->lowers_tier && keeps_tier_lowered(scan, fate)) {
        if (!text_same(candidate->value, value_set(scan, fate)))
            candidate->survivor.effect = region_strdup(
                scan->region, fill(scan, "{subject} still has a lower risk tier than before"));
        return;
    }
    if (sets_value(fate) && scan->reliance.link == RELIANCE_NONE &&
        text_same(candidate->value, value_set(scan, fate))) {
        if ((candidate->was_cosigned || candidate->lowers_tier) &&
            !cosigned_by_approver(scan->authorities, scan->item))
            return;
        candidate->is_confirmed = true;
    }
    /* An attacker's stop is repaired by an override, which makes the input usable again. */
    if (scan->reliance.link != RELIANCE_NONE && text_begins(candidate->slot, "registration "))
        return;
    candidate->is_ended = true;
}

static bool confirms(const struct survivors_scan *scan, const struct candidate *candidate,
                     const char *kind)
{
    char expected[sizeof FATE_CONFIRMS + 20];

    (void)snprintf(expected, sizeof expected, FATE_CONFIRMS "%" PRIu64,
                   candidate->survivor.index);
    return text_same(kind, expected) && scan->reliance.link == RELIANCE_NONE &&
           signed_by_admin(scan->authorities, scan->item);
}

static void end_candidates(struct survivors_scan *scan, const struct fate *fate)
{
    const struct event *event = &scan->item->event;
    struct candidate **link = MAP_GET(&scan->of_subject, list_name(event->subject));
    struct candidate *const *predecessor = MAP_GET(&scan->of_successor, event->subject);
    const char *slots[FATE_ENDS_MAX + 1];
    size_t count = 0;

    if (predecessor != NULL && scan->reliance.link == RELIANCE_NONE &&
        event_type_info(event->type)->effect == EFFECT_REGISTERS)
        (*predecessor)->is_ended = true;
    if (link == NULL || *link == NULL) return;
    const char *note = event->type == EVENT_ANNOTATION_ADDED ? fill(scan, "{kind}") : NULL;
    const char *slot = slot_of(scan, fate);

    if (slot != NULL) slots[count++] = fill(scan, slot);
    for (size_t i = 0; i < FATE_ENDS_MAX && fate->ends[i] != NULL; i++)
        slots[count++] = fill(scan, fate->ends[i]);
    while (*link != NULL) {
        struct candidate *each = *link;
        const struct tally_hash *ended = ended_event(scan, each);

        if (ended != NULL && hash_equal(ended, &each->hash)) each->is_ended = true;
        if (note != NULL && confirms(scan, each, note))
            each->is_ended = each->is_confirmed = true;
        for (size_t i = 0; i < count; i++)
            if (slot_matches(each->slot, slots[i])) supersede(scan, fate, each);
        if (each->is_ended)
            *link = each->older_of_subject;
        else
            link = &each->older_of_subject;
    }
}

/* ---- registrations that can no longer be retracted ---- */

static void mark_used(const struct survivors_scan *scan, const char *name)
{
    struct candidate *const *found = MAP_GET(&scan->registered, name);

    if (found != NULL) (*found)->survivor.repair = (*found)->late_repair;
}

static void mark_uses(const struct survivors_scan *scan)
{
    const struct event *event = &scan->item->event;

    if (event->type == EVENT_STAGE_TRANSITIONED) mark_used(scan, event->subject);
    for (uint32_t i = 0;
         event->type == EVENT_DATASET_REGISTERED && i < event->derived_from.count; i++)
        mark_used(scan, event->derived_from.items[i]);
    for (uint32_t i = 0; i < event->refs_count; i++) {
        const enum event_rel rel = event->refs[i].rel;

        if (rel == REL_BASE || rel == REL_TRAINED_ON || rel == REL_TESTED_ON ||
            rel == REL_MERGES)
            mark_used(scan, OUT_HEX(event->refs[i].event_hash.bytes));
    }
}

/* ---- new entries ---- */

static pattern_values *old_values(struct survivors_scan *scan, const struct fate *fate)
{
    if (fate->topic == NULL) return NULL;
    const char *name = region_printf(scan->scratch, "%s %s", scan->item->event.subject,
                                     fill(scan, fate->topic));

    return REGION_MAP_PUT(scan->region, &scan->old, name);
}

/* A repair must not restore an attacker's value. A rollout only gives an artifact its name. */
static void remember(struct survivors_scan *scan, const struct fate *fate)
{
    const struct event *event = &scan->item->event;
    const enum event_type *type = fates_earlier_types;

    while (*type != 0 && *type != event->type) type++;
    if (*type == 0 || fate->topic == NULL) return;
    if (scan->reliance.link != RELIANCE_NONE && *type != EVENT_DEPLOYMENT_STARTED) return;
    if (sets_value(fate) && in_slot(scan, event->subject, fate->slot) != NULL) return;
    if (fate->when == CASE_TIER)
        *REGION_MAP_PUT(scan->region, &scan->sound_tiers, event->subject) = event->model.tier;
    pattern_remember(scan->item, old_values(scan, fate), scan->region, scan->scratch);
}

static uint64_t expiry_of(const struct event *event)
{
    switch (event->type) {
    case EVENT_APPROVAL_REQUESTED:
        return event->transition.expires_ms;
    case EVENT_BREAKGLASS_OPENED:
        return event->breakglass.expires_ms;
    case EVENT_HOLD_PLACED:
        return event->hold_placed.until_ms;
    case EVENT_DELEGATION_GRANTED:
        return event->delegation_granted.expires_ms;
    case EVENT_ROLE_GRANTED:
        return event->role.expires_ms;
    default:
        return 0;
    }
}

static const char *keep(struct survivors_scan *scan, const struct fate *fate,
                        const char *pattern)
{
    return region_strdup(
        scan->region, pattern_fill(pattern, scan->item, old_values(scan, fate), scan->scratch));
}

static void describe(struct survivors_scan *scan, const struct fate *fate, struct survivor *to)
{
    const uint32_t level = authorities_level(scan->authorities, UINT64_MAX);
    const char *repair = fate_repair(fate, level);

    to->index = scan->item->index;
    to->type = fate->type;
    to->subject = region_strdup(scan->region, scan->item->event.subject);
    to->link = scan->reliance.link;
    to->effect = keep(scan, fate, fate->effect);
    to->confirm = keep(scan, fate, FATE_CONFIRMATION);
    to->repair = repair == NULL ? to->confirm : keep(scan, fate, repair);
}

static void add_candidate(struct survivors_scan *scan, const struct fate *fate)
{
    const struct event *event = &scan->item->event;
    struct region *region = scan->region;
    struct candidate *added = region_zalloc(region, 1, sizeof *added);
    struct candidate **newest =
        REGION_MAP_PUT(region, &scan->of_subject, list_name(event->subject));
    const uint32_t *sound_tier = MAP_GET(&scan->sound_tiers, event->subject);
    const char *slot = slot_of(scan, fate);

    describe(scan, fate, &added->survivor);
    added->slot = slot == NULL ? "" : keep(scan, fate, slot);
    added->hash = event->hash;
    added->declared = scan->reliance.declared;
    added->expires_ms = expiry_of(event);
    added->was_cosigned = event->signers_count > 1;
    added->lowers_tier =
        fate->when == CASE_TIER && sound_tier != NULL && event->model.tier < *sound_tier;
    if (sets_value(fate)) added->value = region_strdup(region, value_set(scan, fate));
    if (fate->when == CASE_LOWERED_TIER) added->tier = lowered_tier(scan);
    if (fate->late_repair != NULL) {
        added->late_repair = keep(scan, fate, fate->late_repair);
        *REGION_MAP_PUT(region, &scan->registered, OUT_HEX(event->hash.bytes)) = added;
        *REGION_MAP_PUT(region, &scan->registered, event->subject) = added;
    }
    if (fate->has_successor) {
        const char *successor =
            region_printf(scan->scratch, "%.*s/%s", (int)strcspn(event->subject, "/"),
                          event->subject, fill(scan, "{successor}"));

        *REGION_MAP_PUT(region, &scan->of_successor, successor) = added;
    }
    added->older_of_subject = *newest;
    *newest = *scan->end = added;
    scan->end = &added->next;
}

/* ---- the scan ---- */

struct survivors_scan *survivors_begin(const struct authorities *authorities,
                                       struct survivors_judge judge, struct region *region)
{
    struct survivors_scan *scan = region_alloc(region, sizeof *scan);

    *scan = (struct survivors_scan){authorities, judge, region, .scratch = region_open(),
                                    .end = &scan->first};
    return scan;
}

static void apply(struct survivors_scan *scan, const struct fate *fate)
{
    const bool stays = survives(scan, fate);

    if (!stays && scan->reliance.link == RELIANCE_POLICY && fate->kind == FATE_CANCELLED &&
        scan->judge.stands(scan->judge.context, scan->item))
        scan->reliance.link = RELIANCE_NONE;
    /* A cancelled promotion has still closed its request. */
    if (stays || scan->reliance.link == RELIANCE_NONE || fate->type == EVENT_STAGE_TRANSITIONED)
        end_candidates(scan, fate);
    if (stays) add_candidate(scan, fate);
    if (!stays && fate->type == EVENT_APPROVAL_GRANTED && scan->reliance.link > RELIANCE_POLICY)
        *REGION_MAP_PUT(scan->region, &scan->cancelled_votes, fill(scan, "{hash}")) = true;
    remember(scan, fate);
}

void survivors_add(struct survivors_scan *scan, const struct history_event *item)
{
    region_reset(scan->scratch);
    scan->item = item;
    scan->reliance = reliance_of(scan->authorities, item);
    mark_uses(scan);
    for (const struct fate *fate = fates; fate < fates + fates_count; fate++) {
        if (fate->type != item->event.type || !is_case(scan, fate->when)) continue;
        apply(scan, fate);
        if (!sets_value(fate)) break;
    }
}

bool survivors_had_any(const struct survivors_scan *scan)
{
    return scan->first != NULL;
}

/* One command repairs a tier and an owner. Their repairs differ only in the last option. */
static void merge(struct survivor *to, const struct survivor *from, struct region *region)
{
    to->effect = region_printf(region, "%s, and %s", to->effect, from->effect);
    to->repair = region_printf(region, "%s%s", to->repair, strrchr(from->repair, ' '));
}

struct survivors survivors_end(struct survivors_scan *scan, uint64_t now_ms)
{
    struct survivors list = {0};

    region_close(scan->scratch);
    for (const struct candidate *each = scan->first; each != NULL; each = each->next) {
        if (each->is_ended || (each->tier != NULL && each->tier->is_confirmed)) continue;
        if (each->expires_ms != 0 && each->expires_ms <= now_ms) continue;
        if (list.count > 0 && list.items[list.count - 1].index == each->survivor.index)
            merge(&list.items[list.count - 1], &each->survivor, scan->region);
        else
            REGION_APPEND(scan->region, list.items, list.count, each->survivor);
    }
    return list;
}
