#include "governance/rules/release/emergencies.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/authority/lapse.h"
#include "governance/rules/govern.h"
#include "governance/rules/subjects.h"
#include "governance/state/in_use.h"

/* BreakglassAction of event.proto. */
enum { ACTION_ROLL_BACK = 1, ACTION_QUARANTINE = 2, ACTION_RETIRE = 3 };

static bool is_over(const struct emergency *emergency, uint64_t now_ms)
{
    return emergency->closed || now_ms >= emergency->expires_ms ||
           emergency->uses >= emergency->uses_max;
}

/* ---- facts ---- */

/* From feature level 6 on, an emergency lasts only while its holder keeps the role. */
static enum tally_err has_lapsed(const struct facts *facts, const struct tally_hash *opening,
                                 const struct emergency *emergency, bool *ret_lapsed)
{
    struct event_position position;

    *ret_lapsed = false;
    if (!level_has(facts->governance.level, FEATURE_EMERGENCIES_LAPSE)) return TALLY_OK;
    const struct bytes incident =
        emergency->incident.size > 0 ? emergency->incident : text_bytes("incident");
    const struct lapse_question question = {
        facts->entries,
        &facts->governance,
        facts->in_force,
        (const char *)arena_copy(facts->entries->arena, incident).data,
        (const char *)arena_copy(facts->entries->arena, emergency->by.items[0]).data,
        facts->govern->time_ms};

    if (question.subject == NULL || question.giver == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = event_position_get(facts->entries, opening, NULL, &position);

    return err == TALLY_OK ? lapse_of_emergency(&question, position.index, ret_lapsed) : err;
}

static enum tally_err gather_opened(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    const struct event_breakglass *payload = &event->breakglass;
    const uint64_t now_ms = facts->facts.time_ms;
    struct decide_emergency *emergency = &facts->facts.emergency;
    struct emergency other;
    bool found = false;
    enum tally_err err =
        subject_environment(entries, event->environment, &emergency->environment_known);

    emergency->too_long =
        payload->expires_ms <= now_ms || payload->expires_ms - now_ms > EMERGENCY_MS_MAX ||
        payload->review_due_ms - payload->expires_ms > EMERGENCY_REVIEW_MS_MAX ||
        payload->uses_max > EMERGENCY_USES_MAX;
    if (err == TALLY_OK) err = open_emergencies_get(entries, event->environment, &facts->open);
    for (uint32_t i = 0; i < facts->open.count && err == TALLY_OK; i++) {
        err = emergency_get(entries, &facts->open.openings[i], &found, &other);
        if (err != TALLY_OK || !found) continue;
        bool over = is_over(&other, now_ms);

        if (!over) err = has_lapsed(facts, &facts->open.openings[i], &other, &over);
        if (!over) emergency->open_there = true;
        if (now_ms >= other.review_due_ms) emergency->review_overdue = true;
    }
    if (facts->open.count == OPEN_EMERGENCIES_MAX) emergency->review_overdue = true;
    return err;
}

static bool share_somebody(const struct parties *a, const struct parties *b)
{
    for (uint32_t i = 0; i < a->count; i++) {
        for (uint32_t k = 0; k < b->count; k++)
            if (bytes_equal(a->items[i], b->items[k])) return true;
    }
    return false;
}

/* breakglass.closed, breakglass.reviewed */
static enum tally_err gather_named(const struct event *event, struct facts *facts)
{
    struct decide_emergency *emergency = &facts->facts.emergency;
    struct emergency *named = &facts->emergency;
    bool found = false;
    const enum tally_err err =
        emergency_get(facts->entries, &event->breakglass.opening, &found, named);

    if (err != TALLY_OK || !found) return err;
    emergency->known =
        facts->subject_found && named->list == facts->subject.list && !named->reviewed;
    emergency->over = is_over(named, facts->facts.time_ms);
    emergency->uses_same = named->uses == event->breakglass.uses;
    emergency->participant = share_somebody(&named->by, &facts->parties);
    return TALLY_OK;
}

static uint32_t action_of(const struct event *event)
{
    switch (event->type) {
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return ACTION_ROLL_BACK;
    case EVENT_VERSION_QUARANTINED:
        return ACTION_QUARANTINE;
    case EVENT_DEPLOYMENT_RETIRED:
        return ACTION_RETIRE;
    default:
        return 0;
    }
}

/* Is the version approved or in use in the environment? */
static enum tally_err is_there(const struct entries *entries, const char *version,
                               struct bytes environment, bool *ret_there)
{
    const char *model = subject_top(entries->arena, version);
    struct stage stage = {.approved = false};
    struct names in_use = {.count = 0};
    enum tally_err err =
        model == NULL ? TALLY_E_NO_MEMORY : stage_get(entries, version, environment, &stage);

    if (err == TALLY_OK && !stage.approved)
        err = in_use_find_all(entries, model, environment, UINT32_MAX, 0, &in_use);
    *ret_there = stage.approved || names_have(&in_use, version);
    return err;
}

/* Does the event name as its cause an open emergency that covers it? If the emergency does not,
 * the actor's own roles decide, and facts->failure_text says why. */
static enum tally_err gather_use(const struct event *event, struct facts *facts)
{
    const struct event_ref *cause = event_ref(event, REL_CAUSED_BY);
    const uint32_t action = action_of(event);
    struct decide_emergency *emergency = &facts->facts.emergency;
    struct emergency *named = &facts->emergency;
    bool found = false, lapsed = false, there = true;

    if (action == 0 || cause == NULL) return TALLY_OK;
    enum tally_err err = emergency_get(facts->entries, &cause->event_hash, &found, named);

    if (err != TALLY_OK || !found) return err;
    const bool is_limited = level_has(facts->governance.level, FEATURE_EMERGENCY_SCOPE);
    const bool open = !is_over(named, facts->govern->time_ms) &&
                      bytes_equal(named->by.items[0], text_bytes(event->actor));

    if (action != ACTION_QUARANTINE)
        there = bytes_equal(named->environment, facts->environment);
    else if (is_limited)
        err = is_there(facts->entries, event->subject, named->environment, &there);
    if (err == TALLY_OK) err = has_lapsed(facts, &cause->event_hash, named, &lapsed);
    if (!open)
        facts->failure_text = "the emergency is over, or another person opened it";
    else if (lapsed)
        facts->failure_text = "the emergency has lapsed, because its holder lost the role";
    else if ((named->actions >> action & 1) == 0)
        facts->failure_text = "the emergency does not list this action";
    else if (!there)
        facts->failure_text =
            "the emergency covers only what is approved or in use in its environment";
    else
        emergency->used = true;
    facts->failure_of_emergency = !emergency->used;
    emergency->counted = emergency->used || (is_limited && open);
    if (is_limited && emergency->used) emergency->only_in = named->environment;
    return err;
}

enum tally_err emergencies_gather(const struct event *event, struct facts *facts)
{
    switch (event->type) {
    case EVENT_BREAKGLASS_OPENED:
        return gather_opened(event, facts);
    case EVENT_BREAKGLASS_CLOSED:
    case EVENT_BREAKGLASS_REVIEWED:
        return gather_named(event, facts);
    default:
        return gather_use(event, facts);
    }
}

/* ---- the rules ---- */

void emergencies_decide(const struct decide_emergency *emergency, const struct event *event,
                        struct failures *failures)
{
    switch (event->type) {
    case EVENT_BREAKGLASS_OPENED:
        deny_if(failures, !emergency->environment_known, RULE_ENVIRONMENT_ABSENT);
        deny_if(failures, emergency->too_long, RULE_EMERGENCY_LIMIT);
        deny_if(failures, emergency->open_there, RULE_EMERGENCY_OPEN);
        deny_if(failures, emergency->review_overdue, RULE_REVIEW_OVERDUE);
        return;
    case EVENT_BREAKGLASS_CLOSED:
        deny_if(failures, !emergency->known || emergency->over, RULE_EMERGENCY_ABSENT);
        deny_if(failures, emergency->known && !emergency->uses_same, RULE_EMERGENCY_USES);
        return;
    case EVENT_BREAKGLASS_REVIEWED:
        deny_if(failures, !emergency->known, RULE_EMERGENCY_ABSENT);
        deny_if(failures, emergency->known && !emergency->over, RULE_EMERGENCY_OPEN);
        deny_if(failures, emergency->participant, RULE_PARTICIPANT);
        return;
    default:
        return;
    }
}

/* ---- state changes ---- */

static enum tally_err open_emergency(const struct event *event, struct facts *facts)
{
    const struct event_breakglass *payload = &event->breakglass;
    const char *incident =
        level_has(facts->governance.level, FEATURE_EMERGENCIES_LAPSE) ? event->subject : "";
    const struct emergency emergency = {.list = facts->subject.list,
                                        .actions = payload->actions,
                                        .uses_max = payload->uses_max,
                                        .expires_ms = payload->expires_ms,
                                        .review_due_ms = payload->review_due_ms,
                                        .environment = text_bytes(event->environment),
                                        .by = facts->parties,
                                        .incident = text_bytes(incident)};
    enum tally_err err = emergency_put(facts->entries, &event->hash, &emergency);

    if (err != TALLY_OK) return err;
    facts->open.openings[facts->open.count++] = event->hash; /* RULE_REVIEW_OVERDUE */
    err = open_emergencies_put(facts->entries, event->environment, &facts->open);
    facts->governance.unreviewed++;
    return err == TALLY_OK ? governance_put(facts->entries, &facts->governance) : err;
}

static enum tally_err review_emergency(const struct event *event, struct facts *facts)
{
    const struct tally_hash *opening = &event->breakglass.opening;
    char environment[LIMIT_NAME_SIZE + 1] = "";
    uint32_t kept = 0;
    enum tally_err err;

    memcpy(environment, facts->emergency.environment.data, facts->emergency.environment.size);
    facts->emergency.reviewed = true;
    err = emergency_put(facts->entries, opening, &facts->emergency);
    if (err == TALLY_OK) err = open_emergencies_get(facts->entries, environment, &facts->open);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < facts->open.count; i++) {
        if (!hash_equal(&facts->open.openings[i], opening))
            facts->open.openings[kept++] = facts->open.openings[i];
    }
    facts->open.count = kept;
    err = open_emergencies_put(facts->entries, environment, &facts->open);
    facts->governance.unreviewed--;
    return err == TALLY_OK ? governance_put(facts->entries, &facts->governance) : err;
}

enum tally_err emergencies_change(const struct event *event, struct facts *facts)
{
    switch (event->type) {
    case EVENT_BREAKGLASS_OPENED:
        return open_emergency(event, facts);
    case EVENT_BREAKGLASS_CLOSED:
        facts->emergency.closed = true;
        return emergency_put(facts->entries, &event->breakglass.opening, &facts->emergency);
    case EVENT_BREAKGLASS_REVIEWED:
        return review_emergency(event, facts);
    default:
        break;
    }
    if (!facts->facts.emergency.counted) return TALLY_OK;
    facts->emergency.uses++;
    return emergency_put(facts->entries, &event_ref(event, REL_CAUSED_BY)->event_hash,
                         &facts->emergency);
}
