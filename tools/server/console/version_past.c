#include "server/console/version_past.h"

#include <inttypes.h>
#include <jansson.h>

#include "base/count.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/event_values.h"
#include "governance/eligibility/cause.h"
#include "governance/eligibility/verdict.h"
#include "governance/policy/policy_summary.h"
#include "governance/rules/decide.h"
#include "governance/state/subject.h"
#include "ledger/replay/replay.h"
#include "ledger/views/ordinary_end.h"
#include "output/out.h"
#include "server/api/api_mirror.h"

/* ---- the rule of an approval ---- */

static struct promotion_facts facts_of(const struct policy_view *view)
{
    return (struct promotion_facts){
        .subject = view->subject,
        .environment = view->environment,
        .by_recipe = view->by_recipe,
        .environment_kind = view->environment_kind == NULL ? "" : view->environment_kind,
        .tier = view->tier,
        .tier_is_exact = (view->unknown & FACT_TIER) == 0,
        .kind = view->kind,
        .actor = view->persons[view->actor].kind,
        .data_class = view->data_class,
        .knows_ancestors = true,
        .ancestors_count = view->ancestors_count,
        .ancestor_kinds = view->ancestor_kinds,
        .ancestors = view->ancestors,
    };
}

/* A policy can count the signers of a promotion as its approvers. */
static json_t *cosigners_json(const struct policy_view *view)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < view->approvals_count; i++) {
        const struct policy_approval *approval = &view->approvals[i];

        if (approval->time_ms == view->now_ms && approval->person != view->actor)
            list = out_extended(list, json_string(view->persons[approval->person].id));
    }
    return list;
}

/* `context` points to the response. */
static enum tally_err put_rule(void *context, const struct replay_decision *decision)
{
    json_t **object = context;
    struct policy_summary summary;

    if (decision->policy == NULL) return TALLY_OK;
    const struct policy_view *view = decision->facts->governed.view;
    const struct promotion_facts facts = facts_of(view);
    json_t *names = json_array();

    policy_summarise(decision->policy, &facts, &summary);
    for (uint32_t i = 0; i < summary.rules_count; i++)
        names = out_extended(names, json_string(summary.rules[i]->name));
    *object = out_extended(
        *object, json_pack("{s:s, s:o, s:s, s:o, s:o}", "policy", decision->policy->name,
                           "policy_version", out_json_number(decision->policy_version), "rule",
                           summary.text, "rules", names, "cosigners", cosigners_json(view)));
    return TALLY_OK;
}

/* `entries` has the state after the promotion's batch, in which a later one can replace it. */
static enum tally_err put_voters(const struct entries *entries,
                                 const struct replay_item *promotion, json_t **object)
{
    const struct event *event = &promotion->event;
    struct terms terms;
    const enum tally_err err =
        terms_get(entries, event->subject, text_bytes(event->environment), &terms);

    if (err != TALLY_OK || terms.changed_index != promotion->record.index) return err;
    json_t *voters = json_array();

    for (uint32_t i = 0; i < terms.voters_count; i++)
        voters = out_extended(voters, json_string(terms.voters[i].principal));
    *object = out_extended(*object, json_pack("{s:o}", "voters", voters));
    return TALLY_OK;
}

enum tally_err version_past_rule(struct call *call)
{
    const uint64_t index = call_number(call, "index", 0);
    struct replay_item item;
    enum tally_err err = api_mirror_current(call, &call->reader);

    if (err == TALLY_OK)
        err = mirror_record(call->reader, index, call->arena, &item, &call->diag);
    if (err != TALLY_OK) return err;
    if (item.record.kind != RECORD_EVENT || !item.record.event.decision.allowed ||
        item.event.type != EVENT_STAGE_TRANSITIONED)
        return call_fail(call, TALLY_E_NOT_FOUND,
                         "record %" PRIu64 " is not the approval of a version", index);
    json_t *object = json_object();
    const struct replay_sink sink = {.context = &object, .decision = put_rule, .asked = index};
    struct ledger_replay *replay = NULL;

    err = mirror_replay_at(call->reader, index, &sink, &replay, &call->diag);
    if (err == TALLY_OK)
        err = mirror_replay_to(call->reader, replay, index + 1, NULL, NULL, &call->diag);
    if (err == TALLY_OK) err = put_voters(replay_entries(replay, &call->diag), &item, &object);
    replay_close(replay);
    return call_result(call, err, object);
}

/* ---- stops ---- */

struct stops {
    struct call *call;
    const char *version;
    struct ledger_replay *replay; /* at present */
    uint64_t now_ms;
    uint64_t retired_index; /* 0: it has no retirement */
    bool retired_ordinarily, archived_ordinarily;
    json_t *object;
};

static enum tally_err find_own(const struct stops *stops, enum event_type type,
                               struct mirror_matches *ret_found)
{
    struct call *call = stops->call;
    const struct mirror_query query = {
        .index = MIRROR_SUBJECT, .text = stops->version, .type = type, .allowed = true};

    return mirror_find(call->reader, &query, region_arena(call->region), ret_found,
                       &call->diag);
}

static enum tally_err put_retirement(struct stops *stops)
{
    struct call *call = stops->call;
    struct mirror_matches found = {0};
    struct replay_item item;
    enum tally_err err = find_own(stops, EVENT_VERSION_RETIRED, &found);

    if (err != TALLY_OK || found.count == 0) return err;
    stops->retired_index = found.items[0].index;
    err = mirror_record(call->reader, stops->retired_index, call->arena, &item, &call->diag);
    if (err != TALLY_OK) return err;
    stops->retired_ordinarily = retirement_is_ordinary(item.event.bytes_changed.cause);
    out_set_text(stops->object, "retired_for",
                 event_value_text(item.event.bytes, "cause", call->arena));
    return TALLY_OK;
}

static enum tally_err find_archiving(struct stops *stops)
{
    struct call *call = stops->call;
    const struct mirror_query query = {.index = MIRROR_SUBJECT,
                                       .text = SUBJECT_TOP(stops->version),
                                       .type = EVENT_MODEL_ARCHIVED,
                                       .allowed = true};
    struct mirror_matches found = {0};
    struct replay_item item;
    enum tally_err err =
        mirror_find(call->reader, &query, region_arena(call->region), &found, &call->diag);

    if (err != TALLY_OK || found.count == 0) return err;
    err = mirror_record(call->reader, found.items[0].index, call->arena, &item, &call->diag);
    stops->archived_ordinarily =
        err == TALLY_OK &&
        archiving_is_ordinary(event_value_text(item.event.bytes, "cause", call->arena));
    return err;
}

static enum tally_err put_compromised(const struct stops *stops)
{
    struct mirror_matches found = {0};
    enum tally_err err = find_own(stops, EVENT_STAGE_TRANSITIONED, &found);

    for (size_t i = 0; i < found.count && err == TALLY_OK; i++) {
        const uint64_t index = found.items[i].index;
        bool compromised = false;

        err = replay_compromised(stops->replay, index, &compromised, &stops->call->diag);
        if (compromised) out_append(stops->object, "compromised", out_json_number(index));
    }
    return err;
}

static bool is_stop(const struct stops *stops, const struct verdict *verdict,
                    enum reason reason)
{
    if ((verdict->reasons & UINT32_C(1) << reason) == 0) return false;
    switch (reason) {
    case REASON_APPROVAL_EXPIRED:
        return false;
    case REASON_MODEL_ARCHIVED:
        return !stops->retired_ordinarily || !stops->archived_ordinarily;
    case REASON_NOT_APPROVED:
        return !text_same(verdict_cause(verdict, reason).kind, CAUSE_NEVER_APPROVED);
    case REASON_RETIRED: /* a revocation and a retraction also end a version */
        if (verdict->registration.retracted_index != 0) return true;
        if (stops->retired_index != 0) return !stops->retired_ordinarily;
        return (verdict->reasons & REASON(REVOKED)) == 0;
    default:
        return true;
    }
}

static enum tally_err put_stops(const struct stops *stops, const char *environment)
{
    struct call *call = stops->call;
    struct entries entries = *replay_entries(stops->replay, &call->diag);
    struct inquiry inquiry;
    struct verdict verdict;

    arena_reset(call->arena);
    entries.arena = call->arena;
    enum tally_err err = inquiry_open(&entries, stops->now_ms, &inquiry);

    if (err == TALLY_OK)
        err = verdict_find(&inquiry, stops->version, text_bytes(environment), &verdict);
    if (err == TALLY_OK && (verdict.reasons & REASON(APPROVAL_EXPIRED)) != 0)
        out_append(stops->object, "expiries",
                   json_pack("{s:s, s:o}", "environment", environment, "time",
                             out_json_time(verdict.terms.expires_ms)));
    for (enum reason reason = 0; err == TALLY_OK && reason < REASON_NONE; reason++) {
        if (!is_stop(stops, &verdict, reason)) continue;
        const struct tally_cause cause = verdict_cause(&verdict, reason);

        out_append(stops->object, "stops",
                   json_pack("{s:s, s:s, s:s, s:o, s:s}", "environment", environment, "reason",
                             reason_word(reason), "kind", cause.kind, "record",
                             out_json_number(cause.record), "why",
                             verdict_text(&inquiry, &verdict, reason)));
    }
    return err == TALLY_OK && inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}

static enum tally_err open_present(struct stops *stops)
{
    struct call *call = stops->call;
    struct mirror_matches registrations = {0};
    struct replay_item newest;
    enum tally_err err = api_mirror_current(call, &call->reader);

    if (err == TALLY_OK) err = find_own(stops, EVENT_VERSION_REGISTERED, &registrations);
    if (err != TALLY_OK) return err;
    if (registrations.count == 0)
        return call_fail(call, TALLY_E_NOT_FOUND, "%s is not registered", stops->version);
    const uint64_t size = mirror_reader_size(call->reader);

    err = mirror_record(call->reader, size - 1, call->arena, &newest, &call->diag);
    if (err != TALLY_OK) return err;
    stops->now_ms = max_u64(clock_wall_ms(), newest.record.time_ms);
    return mirror_replay_at(call->reader, size, NULL, &stops->replay, &call->diag);
}

enum tally_err version_past_stops(struct call *call)
{
    const char *names = call_text(call, "environments");
    char name[LIMIT_SUBJECT_SIZE + 1];
    struct stops stops = {.call = call, .version = call_text(call, "version")};

    if (event_subject_kind(stops.version, NULL) != SUBJECT_VERSION)
        return call_fail(call, TALLY_E_INVALID,
                         "'version' must have the form model/NAME/version/VERSION");
    arena_remove_limit(call->arena); /* the lineage of a version has no limit */
    enum tally_err err = open_present(&stops);

    stops.object = json_pack("{s:[], s:[], s:[]}", "stops", "expiries", "compromised");
    if (err == TALLY_OK) err = put_retirement(&stops);
    if (err == TALLY_OK && stops.retired_ordinarily) err = find_archiving(&stops);
    if (err == TALLY_OK) err = put_compromised(&stops);
    while (err == TALLY_OK && text_part(&names, name, sizeof name))
        err = put_stops(&stops, name);
    replay_close(stops.replay);
    return call_result(call, err, stops.object);
}
