/* Only two kinds of event change which version is in force, or is due. A publication schedules
 * its own version, in place of any that is pending. The report of a compromised key can undo
 * publications, so after each such report the ledger's own function is asked on a replay.
 * That is costly, and needless unless a publication depends on such a key in the end. */
#include "auditor/explain/policy_history.h"

#include <jansson.h>

#include "auditor/explain/policy_json.h"
#include "base/fail.h"
#include "governance/authority/in_force.h"
#include "output/out.h"

/* ---- the steps ---- */

uint64_t policy_history_at(const struct policy_history *history, uint64_t time_ms)
{
    uint32_t count = history->steps_count;

    while (count > 0 && history->steps[count - 1].from_ms > time_ms) count--;
    return count == 0 ? 0 : history->steps[count - 1].version;
}

static void cancel_pending(struct policy_history *history, uint64_t time_ms)
{
    if (history->steps_count > 0 && history->steps[history->steps_count - 1].from_ms > time_ms)
        history->steps_count--;
}

static void add_step(struct policy_history *history, uint64_t from_ms, uint64_t version)
{
    if (version == policy_history_at(history, from_ms)) return;
    REGION_APPEND(history->region, history->steps, history->steps_count,
                  (struct policy_step){from_ms, version});
}

/* ---- reading ---- */

static enum tally_err take_publication(struct policy_history *history,
                                       const struct replay_item *item, struct arena *scratch,
                                       struct tally_diag *diag)
{
    const struct event *event = &item->event;
    const struct bytes encoded = event_policy(event);
    const uint64_t time_ms = item->record.time_ms,
                   previous = policy_history_at(history, time_ms);
    struct policy policy;
    const enum tally_err err = policy_decode(encoded, scratch, &policy, diag);

    if (err != TALLY_OK) return err;
    struct policy_version version = {.index = item->record.index,
                                     .published_ms = time_ms,
                                     .due_ms = time_ms + (event->type == EVENT_POLICY_PUBLISHED
                                                              ? event->policy_published.delay_ms
                                                              : 0),
                                     .predecessor = previous == 0 ? history->count : previous,
                                     .actor = region_strdup(history->region, event->actor),
                                     .name = region_strdup(history->region, policy.name)};

    policy_digest(encoded, &version.digest);
    REGION_APPEND(history->region, history->versions, history->count, version);
    cancel_pending(history, time_ms);
    add_step(history, version.due_ms, history->count);
    return TALLY_OK;
}

static enum tally_err take_compromise(struct policy_history *history,
                                      const struct record *record, struct tally_diag *diag)
{
    struct ledger_replay *replay = NULL;
    struct governance governance = {0};
    uint64_t now = 0, next = 0;
    enum tally_err err = mirror_replay_at(history->reader, record->index, NULL, &replay, diag);

    if (err == TALLY_OK)
        err = mirror_replay_to(history->reader, replay, record->index + 1, NULL, NULL, diag);
    const struct entries *entries = err == TALLY_OK ? replay_entries(replay, diag) : NULL;

    if (err == TALLY_OK) err = governance_get(entries, &governance);
    const uint64_t due_ms = max_u64(governance.effective_ms, record->time_ms);

    if (err == TALLY_OK) err = in_force_version(entries, record->time_ms, &now);
    if (err == TALLY_OK) err = in_force_version(entries, due_ms, &next);
    replay_close(replay);
    if (err != TALLY_OK) return err;
    cancel_pending(history, record->time_ms);
    add_step(history, record->time_ms, now);
    add_step(history, due_ms, next);
    return TALLY_OK;
}

static enum tally_err take_record(struct policy_history *history, uint64_t index,
                                  struct region *scratch, struct tally_diag *diag)
{
    struct replay_item item;

    region_reset(scratch);
    const enum tally_err err =
        mirror_record(history->reader, index, region_arena(scratch), &item, diag);

    if (err != TALLY_OK) return err;
    if (event_policy(&item.event).size > 0)
        return take_publication(history, &item, region_arena(scratch), diag);
    if (item.event.type == EVENT_KEY_REVOKED && item.event.key_revoked.compromised &&
        history->count > 0)
        return take_compromise(history, &item.record, diag);
    return TALLY_OK;
}

static enum tally_err find_allowed(const struct policy_history *history, enum event_type type,
                                   struct mirror_matches *ret_matches, struct tally_diag *diag)
{
    const struct mirror_query query = {MIRROR_TYPE, .type = type, .allowed = true};

    return mirror_find(history->reader, &query, region_arena(history->region), ret_matches,
                       diag);
}

static enum tally_err mark_compromised(struct policy_history *history, struct tally_diag *diag)
{
    struct ledger_replay *replay = NULL;
    enum tally_err err = mirror_replay_at(history->reader, mirror_reader_size(history->reader),
                                          NULL, &replay, diag);

    for (uint32_t i = 0; i < history->count && err == TALLY_OK; i++)
        err = replay_compromised(replay, history->versions[i].index,
                                 &history->versions[i].compromised, diag);
    replay_close(replay);
    return err;
}

static enum tally_err take_records(struct policy_history *history, bool with_keys,
                                   struct region *scratch, struct tally_diag *diag)
{
    struct mirror_matches published = {0}, revoked = {0};
    enum tally_err err = find_allowed(history, EVENT_POLICY_PUBLISHED, &published, diag);

    history->count = history->steps_count = 0;
    history->versions = NULL;
    history->steps = NULL;
    if (err == TALLY_OK && with_keys)
        err = find_allowed(history, EVENT_KEY_REVOKED, &revoked, diag);
    if (err == TALLY_OK) err = take_record(history, 0, scratch, diag);
    for (size_t i = 0, k = 0; err == TALLY_OK && i + k < published.count + revoked.count;) {
        const bool publishes =
            k == revoked.count ||
            (i < published.count && published.items[i].index < revoked.items[k].index);
        const uint64_t index =
            publishes ? published.items[i++].index : revoked.items[k++].index;

        err = take_record(history, index, scratch, diag);
    }
    return err == TALLY_OK ? mark_compromised(history, diag) : err;
}

static bool is_any_compromised(const struct policy_history *history)
{
    for (uint32_t i = 0; i < history->count; i++)
        if (history->versions[i].compromised) return true;
    return false;
}

enum tally_err policy_history_read(struct mirror_reader *reader, uint64_t now_ms,
                                   struct region *region, struct policy_history *ret_history,
                                   struct tally_diag *diag)
{
    struct region *scratch = region_open();
    struct replay_item last;
    enum tally_err err = mirror_record(reader, mirror_reader_size(reader) - 1,
                                       region_arena(scratch), &last, diag);

    *ret_history = (struct policy_history){.reader = reader, .region = region};
    if (err == TALLY_OK) ret_history->known_ms = max_u64(now_ms, last.record.time_ms);
    if (err == TALLY_OK) err = take_records(ret_history, false, scratch, diag);
    if (err == TALLY_OK && is_any_compromised(ret_history))
        err = take_records(ret_history, true, scratch, diag);
    region_close(scratch);
    return err;
}

/* ---- JSON ---- */

/* Returns the time of a step that has happened, or 0. */
static uint64_t past_ms(const struct policy_history *history, uint32_t step)
{
    if (step >= history->steps_count || history->steps[step].from_ms > history->known_ms)
        return 0;
    return history->steps[step].from_ms;
}

static json_t *version_json(const struct policy_history *history, uint64_t number)
{
    const struct policy_version *version = &history->versions[number - 1];
    const char *state = "never_in_force";
    uint64_t due_ms = version->due_ms;
    json_t *periods = json_array();

    for (uint32_t i = 0; i < history->steps_count; i++) {
        if (history->steps[i].version != number) continue;
        if (past_ms(history, i) == 0) {
            state = "pending";
            due_ms = history->steps[i].from_ms;
            break;
        }
        state = past_ms(history, i + 1) == 0 ? "in_force" : "ended";
        out_push_pack(periods, "{s:o, s:o}", "from", out_json_time(past_ms(history, i)),
                      "until", out_json_time_or_null(past_ms(history, i + 1)));
    }
    return json_pack("{s:o, s:s, s:o, s:o, s:o, s:s, s:o, s:s, s:b, s:o}", "version",
                     out_json_number(number), "name", version->name, "digest",
                     out_json_hash(version->digest.bytes), "index",
                     out_json_number(version->index), "published",
                     out_json_time(version->published_ms), "actor", version->actor, "due",
                     out_json_time(due_ms), "state", state, "compromised", version->compromised,
                     "periods", periods);
}

json_t *policy_history_json(const struct policy_history *history)
{
    json_t *versions = json_array();

    for (uint32_t i = 0; i < history->count; i++)
        out_push(versions, version_json(history, i + 1));
    return json_pack("{s:o, s:o}", "as_of", out_json_time(history->known_ms), "versions",
                     versions);
}

static enum tally_err read_policy(const struct policy_history *history, uint64_t version,
                                  struct policy *ret_policy, struct tally_diag *diag)
{
    struct arena *arena = region_arena(history->region);
    struct replay_item item;

    if (version == 0 || version > history->count)
        return fail(diag, TALLY_E_NOT_FOUND,
                    "the policy has no version %llu; the number of its versions is %u",
                    (unsigned long long)version, history->count);
    const enum tally_err err = mirror_record(
        history->reader, history->versions[version - 1].index, arena, &item, diag);

    return err == TALLY_OK ? policy_decode(event_policy(&item.event), arena, ret_policy, diag)
                           : err;
}

enum tally_err policy_history_describe(const struct policy_history *history, uint64_t version,
                                       uint64_t against, json_t **ret_object,
                                       struct tally_diag *diag)
{
    struct policy policy, other;
    json_t *changes = json_null();
    enum tally_err err = read_policy(history, version, &policy, diag);

    if (err == TALLY_OK && against == 0) against = history->versions[version - 1].predecessor;
    if (err == TALLY_OK && against != 0) err = read_policy(history, against, &other, diag);
    if (err != TALLY_OK) return err;
    if (against != 0)
        changes = out_extended(json_pack("{s:o}", "against", out_json_number(against)),
                               policy_changes_json(&other, &policy));
    *ret_object = out_extended(
        version_json(history, version),
        json_pack("{s:o, s:o}", "as_of", out_json_time(history->known_ms), "changes", changes));
    *ret_object = out_extended(*ret_object, policy_json(&policy));
    return *ret_object == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}
