#include "auditor/report/stopped.h"

#include <jansson.h>
#include <string.h>

#include "base/assert.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/cause_json.h"
#include "governance/eligibility/concerns.h"
#include "governance/state/stage.h"
#include "ledger/answers/check.h"
#include "ledger/views/keys.h"
#include "output/out.h"

static bool is_stop(const struct tally_answer *answer)
{
    if (answer->check.answer == TALLY_OK) return false;
    return !text_same(answer->reason, reason_word(REASON_NOT_APPROVED)) ||
           cause_is_withdrawal(answer);
}

/* Asks at each time at which the answer can change by itself. An approval that merely expires
 * later is no stop, but its expiry can precede the end of a grace period. */
static enum tally_err find_later(const struct entries *entries,
                                 struct eligibility_question question, uint64_t changes_ms,
                                 struct stopped *stopped)
{
    while (changes_ms != 0) {
        struct eligibility later;

        ASSERT(changes_ms > question.time_ms);
        question.time_ms = changes_ms;
        const enum tally_err err = check_trapped(entries, &question, &later);

        if (err != TALLY_OK) return err;
        if (text_same(later.answer.reason, reason_word(REASON_DATA_WITHDRAWN))) {
            *stopped = (struct stopped){later.answer.reason, later.answer.cause, changes_ms};
            break;
        }
        changes_ms = later.changes_ms;
    }
    return TALLY_OK;
}

enum tally_err stopped_find(const struct entries *entries, const char *version,
                            const char *environment, uint64_t time_ms,
                            struct stopped *ret_stopped, uint64_t *ret_changes_ms)
{
    struct registration registration;
    struct eligibility now;
    struct stage stage;
    enum tally_err err;

    *ret_stopped = (struct stopped){.reason = NULL};
    *ret_changes_ms = 0;
    if (strcmp(environment, STOPPED_ELSEWHERE) != 0) {
        err = stage_get(entries, version, text_bytes(environment), &stage);
        if (err != TALLY_OK || stage.index == 0) return err;
    }
    err = registration_get(entries, version, &registration);
    if (err != TALLY_OK) return err;
    const struct eligibility_question question = {.root = registration.root,
                                                  .environment = text_bytes(environment),
                                                  .version = version,
                                                  .time_ms = time_ms};

    err = check_trapped(entries, &question, &now);
    if (err != TALLY_OK) return err;
    *ret_changes_ms = now.changes_ms;
    if (!is_stop(&now.answer))
        return find_later(entries, question, now.changes_ms, ret_stopped);
    *ret_stopped = (struct stopped){now.answer.reason, now.answer.cause, 0};
    return TALLY_OK;
}

json_t *stopped_json(const struct stopped *stopped, const char *environment)
{
    const bool is_elsewhere = strcmp(environment, STOPPED_ELSEWHERE) == 0;

    return json_pack("{s:s?, s:s, s:o, s:o}", "environment", is_elsewhere ? NULL : environment,
                     "reason", stopped->reason, "cause", cause_json(&stopped->cause), "from",
                     stopped->from_ms == 0 ? json_null() : out_json_time(stopped->from_ms));
}

static enum tally_err add_stop(const struct entries *entries, const char *version,
                               const char *environment, uint64_t time_ms, json_t *stops)
{
    struct stopped stopped;
    uint64_t changes_ms = 0;
    const enum tally_err err =
        stopped_find(entries, version, environment, time_ms, &stopped, &changes_ms);

    if (err != TALLY_OK || stopped.reason == NULL) return err;
    if (json_array_append_new(stops, stopped_json(&stopped, environment)) != 0)
        return TALLY_E_NO_MEMORY;
    return TALLY_OK;
}

enum tally_err stopped_append(struct ledger_replay *replay, const char *version,
                              uint64_t time_ms, struct arena *scratch, json_t *items,
                              struct tally_diag *diag)
{
    const size_t size = strlen(version) + 1; /* the environment follows it in a key */
    struct entries entries = *replay_entries(replay, diag);
    json_t *stops = json_array();
    struct state_keys stages;
    enum tally_err err =
        state_keys_read(replay, 'x', bytes_of(version, size), scratch, &stages, diag);

    entries.arena = scratch;
    if (err == TALLY_OK) err = add_stop(&entries, version, STOPPED_ELSEWHERE, time_ms, stops);
    for (uint32_t i = 0; i < stages.count && err == TALLY_OK; i++)
        err = add_stop(&entries, version, (const char *)stages.items[i].data + size, time_ms,
                       stops);
    if (err == TALLY_OK && json_array_size(stops) > 0)
        out_push_pack(items, "{s:s, s:O}", "version", version, "stops", stops);
    json_decref(stops);
    return err;
}
