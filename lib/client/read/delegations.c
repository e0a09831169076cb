/* Describes delegations, and explains why none covered an event.
 *
 * The status of a delegation comes from validity.h, and its coverage from the functions of
 * formats/event/delegation.h that the rules use. Nothing here decides either. */
#include "client/read/delegations.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <tally/workflow.h>

#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/feature.h"

/* ---- descriptions ---- */

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024, CAUSES_MAX = 4 };

const char *delegations_join(const char *const *texts, uint32_t count,
                             char to[DELEGATIONS_TEXT_SIZE])
{
    struct text text = text_begin(to, DELEGATIONS_TEXT_SIZE);

    for (uint32_t i = 0; i < count; i++) text_put(&text, "%s%s", i == 0 ? "" : ",", texts[i]);
    return to;
}

static json_t *list_json(const char *const *texts, uint32_t count)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++)
        (void)json_array_append_new(list, json_string(texts[i]));
    return list;
}

json_t *delegations_json(const struct validity_item *item)
{
    const struct event *event = &item->record.event;
    const struct event_delegation *terms = &event->delegation_granted;

    return json_pack(
        "{s:s, s:s, s:s, s:o*, s:o, s:o, s:o, s:o, s:o, s:o}", "principal", event->subject,
        "giver", event->actor, "status", delegation_status_name(item->delegation.status),
        "since",
        item->delegation.since_ms == 0 ? NULL : out_json_time(item->delegation.since_ms),
        "scopes", list_json(terms->scopes, terms->scopes_count), "events",
        list_json(terms->types, terms->types_count), "granted",
        out_json_time(item->record.time_ms), "expires", out_json_time(terms->expires_ms),
        "index", out_json_number(item->record.index), "event_hash",
        out_json_hex(event->hash.bytes, TALLY_HASH_BYTES));
}

/* ---- denials ---- */

static bool fits(const struct validity_item *item, const struct event *event)
{
    const struct event_delegation *terms = &item->record.event.delegation_granted;

    return delegation_has_type(terms, event->type) && delegation_outside(terms, event) == NULL;
}

static json_t *cause_of(const struct validity_item *item, const struct event *event)
{
    static const char *const endings[] = {
        [DELEGATION_UNKNOWN] = "has a status that only a newer tally knows",
        [DELEGATION_ACTIVE] =
            "is active, but covers no emergency action and no event with eight other parties",
        [DELEGATION_GIVER_SUSPENDED] = "does not count, because its giver was suspended",
        [DELEGATION_SERVICE_SUSPENDED] = "does not count, because the service was suspended",
        [DELEGATION_EXPIRED] = "expired",
        [DELEGATION_REVOKED] = "was revoked",
        [DELEGATION_GIVER_REPLACED] = "ended when the responsible person was changed",
        [DELEGATION_COMPROMISED] = "depends on a key that was reported as compromised"};
    const struct delegation_validity *validity = &item->delegation;
    const struct event_delegation *terms = &item->record.event.delegation_granted;
    const char *outside = delegation_outside(terms, event);
    char name[64 + LIMIT_SUBJECT_SIZE], scopes[DELEGATIONS_TEXT_SIZE];

    (void)snprintf(name, sizeof name, "the delegation by %s in record %llu",
                   item->record.event.actor, (unsigned long long)item->record.index);
    if (!delegation_has_type(terms, event->type))
        return json_sprintf("%s does not cover the event type %s", name,
                            event_type_name(event->type));
    if (outside != NULL)
        return json_sprintf("%s does not cover %s; its scope is %s", name, outside,
                            delegations_join(terms->scopes, terms->scopes_count, scopes));
    if (validity->lapsed || endings[validity->status] == NULL)
        return json_sprintf("%s has lapsed, because its giver %s", name,
                            delegation_lapse_text(validity->status));
    if (validity->status == DELEGATION_ACTIVE || validity->since_ms == 0)
        return json_sprintf("%s %s", name, endings[validity->status]);
    return json_sprintf("%s %s on %s", name, endings[validity->status],
                        OUT_TIME_MS(validity->since_ms));
}

/* The size of a subject's first two segments. */
static int owner_size(const char *subject)
{
    const size_t kind = strcspn(subject, "/") + 1;

    return (int)(kind + strcspn(subject + kind, "/"));
}

/* Suggest the terms of a delegation that would have covered the event, or else minimal ones. */
static json_t *remedy_of(const struct event *event, const char *responsible,
                         const struct validity_item *ended)
{
    const char *service = event->actor + strlen("principal/"), *named = delegation_named(event);
    char scopes[DELEGATIONS_TEXT_SIZE], types[DELEGATIONS_TEXT_SIZE];

    if (responsible[0] == '\0')
        return json_sprintf("nobody is responsible for %s; an admin must run 'tally principal "
                            "update --principal=%s --responsible=PERSON', and that person "
                            "'tally delegation grant'",
                            event->actor, service);
    if (ended != NULL) {
        const struct event_delegation *terms = &ended->record.event.delegation_granted;

        (void)delegations_join(terms->scopes, terms->scopes_count, scopes);
        (void)delegations_join(terms->types, terms->types_count, types);
    } else {
        const bool two = named != event->subject;

        (void)snprintf(scopes, sizeof scopes, "%.*s%s%.*s", owner_size(event->subject),
                       event->subject, two ? "," : "", two ? owner_size(named) : 0, named);
        (void)snprintf(types, sizeof types, "%s", event_type_name(event->type));
    }
    if (ended != NULL && ended->delegation.lapsed)
        return json_sprintf(
            "an admin can name another person with 'tally principal update "
            "--principal=%s --responsible=PERSON', or restore what %s lost; that "
            "person can then run: tally delegation grant --principal=%s "
            "--scope='%s' --events=%s --expires=90d",
            service, responsible, service, scopes, types);
    if (ended != NULL && ended->delegation.status == DELEGATION_GIVER_SUSPENDED)
        return json_sprintf("an admin can reinstate %s, or name another person with 'tally "
                            "principal update --principal=%s --responsible=PERSON'",
                            responsible, service);
    if (ended != NULL && ended->delegation.status == DELEGATION_COMPROMISED)
        return json_sprintf(
            "if that key named the responsible person, an admin must repeat 'tally principal "
            "update --principal=%s --responsible=PERSON'; %s can run: tally delegation grant "
            "--principal=%s --scope='%s' --events=%s --expires=90d",
            service, responsible, service, scopes, types);
    return json_sprintf("%s can run: tally delegation grant --principal=%s --scope='%s' "
                        "--events=%s --expires=90d",
                        responsible, service, scopes, types);
}

/* The newest delegation that fits the event explains the denial. If none fits, the newest
 * current ones do. */
static json_t *causes_of(const struct validity_list *list, const struct event *event,
                         const char *responsible)
{
    const struct validity_item *fitting = NULL;
    json_t *causes = json_array();

    for (uint32_t i = 0; i < list->count; i++)
        if (fits(&list->items[i], event)) fitting = &list->items[i];
    if (fitting != NULL) (void)json_array_append_new(causes, cause_of(fitting, event));
    for (uint32_t i = list->count; fitting == NULL && i > 0; i--)
        if (!delegation_has_ended(list->items[i - 1].delegation.status) &&
            json_array_size(causes) < CAUSES_MAX)
            (void)json_array_append_new(causes, cause_of(&list->items[i - 1], event));
    if (json_array_size(causes) == 0)
        (void)json_array_append_new(causes,
                                    json_sprintf("%s has no current delegation", event->actor));
    (void)json_array_append_new(causes, remedy_of(event, responsible, fitting));
    return causes;
}

json_t *delegations_why_not(struct cluster cluster, const struct event *event)
{
    const struct event_type_info *info = event_type_info(event->type);
    struct validity_list list;
    struct history updates;
    struct arena *arena = NULL;
    json_t *causes = NULL;
    uint32_t level = 0;

    if (info == NULL || cluster_level(cluster, &level, NULL) != TALLY_OK ||
        !level_has(level, FEATURE_DELEGATIONS))
        return NULL;
    if (!delegation_type_allowed(info))
        return json_pack("[o]", json_sprintf("%s cannot be delegated, so a person must sign "
                                             "each such event",
                                             info->name));
    if (arena_open(ARENA_SIZE_MAX, &arena) == TALLY_OK &&
        validity_read(cluster, EVENT_DELEGATION_GRANTED, event->actor, arena, &list, NULL) ==
            TALLY_OK &&
        history_read(cluster, event->actor, EVENT_PRINCIPAL_UPDATED, arena, &updates, NULL) ==
            TALLY_OK) {
        const struct history_event *update = history_newest(&updates, EVENT_PRINCIPAL_UPDATED);

        causes = causes_of(&list, event,
                           update == NULL ? "" : update->event.principal_updated.responsible);
    }
    arena_close(arena);
    return causes;
}

/* ---- tally/workflow.h ---- */

/* Takes ownership of `list`, which may be NULL. */
static enum tally_err dump(json_t *list, char **ret_json)
{
    *ret_json = json_tree_text(list, JSON_COMPACT);
    json_decref(list);
    return *ret_json == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err tally_delegations_list(struct tally_client *client, const char *principal,
                                      char **ret_json, struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, client};
    struct validity_list list;
    struct arena *arena = NULL;
    enum tally_err err = arena_open(ARENA_SIZE_MAX, &arena);

    if (err == TALLY_OK)
        err = validity_read(cluster, EVENT_DELEGATION_GRANTED, principal, arena, &list, diag);
    if (err == TALLY_OK) {
        json_t *rows = json_array();

        for (uint32_t i = 0; i < list.count; i++)
            (void)json_array_append_new(rows, delegations_json(&list.items[i]));
        err = dump(rows, ret_json);
    }
    arena_close(arena);
    return err;
}

enum tally_err tally_delegations_explain(struct tally_client *client, const void *event,
                                         size_t size, char **ret_json, struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, client};
    struct arena *arena = NULL;
    struct event decoded;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = event_decode(bytes_of(event, size), arena, &decoded, diag);
    if (err == TALLY_OK) {
        json_t *causes =
            decoded.actor[0] == '\0' ? NULL : delegations_why_not(cluster, &decoded);

        err = dump(causes == NULL ? json_array() : causes, ret_json);
    }
    arena_close(arena);
    return err;
}
