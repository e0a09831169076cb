/* Looks up the emergency under which an action is taken, and counts its uses. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/text/out_values.h"
#include "client/build/defaults/find.h"
#include "crypto/hash.h"

enum tally_err find_emergency(struct workflow_run *run)
{
    const char *text = context_text(run->context, "emergency");
    char incident[LIMIT_SUBJECT_SIZE + 1], actor[LIMIT_NAME_SIZE + 16];
    const struct history_event *opening = NULL;
    struct history history;

    if (text == NULL) return TALLY_OK;
    (void)snprintf(actor, sizeof actor, "principal/%s", run->signer->name);
    enum tally_err err =
        workflow_subject(run->context, "emergency", SUBJECT_INCIDENT, text, incident);
    if (err == TALLY_OK) err = find_history(run, incident, 0, &history);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < history.count; i++) {
        const struct event *event = &history.events[i].event;

        if (event->type == EVENT_BREAKGLASS_OPENED && strcmp(event->actor, actor) == 0)
            opening = &history.events[i];
    }
    if (opening == NULL)
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "you have not opened an emergency for %s; open one with 'tally breakglass open'",
            incident);
    return find_set_refs(
        run, TALLY_OK, json_pack("[o]", find_ref("REL_CAUSED_BY", opening->event.hash.bytes)));
}

static uint32_t count_uses(const struct history *history, const struct tally_hash *opening)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < history->count; i++) {
        const struct event_ref *cause = event_ref(&history->events[i].event, REL_CAUSED_BY);

        count += cause != NULL && hash_equal(&cause->event_hash, opening) ? 1 : 0;
    }
    return count;
}

enum tally_err find_uses(struct workflow_run *run)
{
    static const enum event_type actions[] = {
        EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_DEPLOYMENT_RETIRED, EVENT_VERSION_QUARANTINED};
    const char *text = json_string_value(json_object_get(run->payload, "opening"));
    struct tally_log_query query = {.subject = NULL};
    struct tally_diag diag = {""};
    struct history_event opened;
    struct tally_hash opening;
    uint32_t uses = 0;

    if (workflow_has(run, "uses") || text == NULL ||
        !bytes_unhex(text, strlen(text), opening.bytes, sizeof opening.bytes))
        return TALLY_OK;
    enum tally_err err = history_event(run->cluster, &opening, run->arena, &opened, &diag);
    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    query.from = opened.index; /* it cannot be used before it was opened */
    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
        struct history history;

        query.type = actions[i];
        err = history_query(run->cluster, &query, run->arena, &history, &diag);
        if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
        uses += count_uses(&history, &opening);
    }
    return uses == 0 ? TALLY_OK : workflow_set(run, "uses", json_integer(uses));
}
