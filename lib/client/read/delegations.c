#include "client/read/delegations.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <tally/workflow.h>

#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "formats/event/level.h"

/* ---- delegations ----------------------------------------------------------------------- */

const char *delegation_status_name(enum delegation_status status)
{
    static const char *const names[] = {"active",
                                        "giver_suspended",
                                        "giver_without_key",
                                        "giver_not_permitted",
                                        "service_suspended",
                                        "expired",
                                        "revoked",
                                        "giver_replaced",
                                        "compromised"};

    return names[status];
}

enum delegation_status delegation_status_of_lapse(uint32_t lapse)
{
    if (lapse == TALLY_LAPSE_SUSPENDED) return DELEGATION_GIVER_SUSPENDED;
    return lapse == TALLY_LAPSE_KEY ? DELEGATION_GIVER_WITHOUT_KEY
                                    : DELEGATION_GIVER_NOT_PERMITTED;
}

const char *delegation_lapse_text(enum delegation_status status)
{
    if (status == DELEGATION_GIVER_SUSPENDED) return "was suspended";
    return status == DELEGATION_GIVER_WITHOUT_KEY
               ? "lost every key that could grant it"
               : "has kept no role with which the policy permits granting it";
}

static bool is_about(const struct history_event *item, const char *principal)
{
    return strcmp(item->event.subject, principal) == 0;
}

/* The final status that `other` gives the grant, or DELEGATION_ACTIVE. */
static enum delegation_status ending(const struct history_event *grant,
                                     const struct history_event *other)
{
    const struct event *event = &other->event;

    if (other->index < grant->index) return DELEGATION_ACTIVE;
    if (event->type == EVENT_DELEGATION_REVOKED &&
        hash_equal(&event->delegation_revoked.delegation, &grant->event.hash))
        return DELEGATION_REVOKED;
    if (event->type == EVENT_PRINCIPAL_UPDATED && is_about(other, grant->event.subject) &&
        strcmp(event->principal_updated.responsible, grant->event.actor) != 0)
        return DELEGATION_GIVER_REPLACED;
    if (event->type != EVENT_KEY_REVOKED || !event->key_revoked.compromised ||
        event->key_revoked.compromised_since > grant->index)
        return DELEGATION_ACTIVE;
    for (uint32_t i = 0; i < grant->event.signers_count; i++)
        if (hash_equal(&grant->event.signers[i].key_id, &event->key_revoked.key_id))
            return DELEGATION_COMPROMISED;
    return DELEGATION_ACTIVE;
}

/* The suspension of the principal that has not ended, or NULL. */
static const struct history_event *suspension_of(const struct history *others,
                                                 const char *principal)
{
    for (uint32_t i = 0; i < others->count; i++) {
        const struct history_event *item = &others->events[i];

        if (item->event.type == EVENT_PRINCIPAL_SUSPENDED && is_about(item, principal) &&
            !history_is_answered(others, &item->event.hash, EVENT_PRINCIPAL_REINSTATED))
            return item;
    }
    return NULL;
}

static struct delegation_item item_of(const struct history_event *grant,
                                      const struct history *others, uint64_t now_ms)
{
    const uint64_t expires_ms = grant->event.delegation_granted.expires_ms;
    struct delegation_item item = {grant, DELEGATION_EXPIRED, expires_ms, false};
    const struct history_event *suspension;

    for (uint32_t i = 0; i < others->count; i++) {
        const struct history_event *other = &others->events[i];
        const enum delegation_status status = ending(grant, other);

        if (status != DELEGATION_ACTIVE && other->time_ms < item.since_ms)
            item = (struct delegation_item){grant, status, other->time_ms, false};
    }
    if (item.status != DELEGATION_EXPIRED || now_ms >= expires_ms) return item;
    suspension = suspension_of(others, grant->event.actor);
    if (suspension != NULL)
        return (struct delegation_item){grant, DELEGATION_GIVER_SUSPENDED, suspension->time_ms,
                                        false};
    suspension = suspension_of(others, grant->event.subject);
    if (suspension != NULL)
        return (struct delegation_item){grant, DELEGATION_SERVICE_SUSPENDED,
                                        suspension->time_ms, false};
    return (struct delegation_item){grant, DELEGATION_ACTIVE, grant->time_ms, false};
}

/* The first suspension of the giver after the grant; 0 if there is none. */
static uint64_t suspended_ms(const struct history_event *grant, const struct history *others)
{
    uint64_t first_ms = 0;

    for (uint32_t i = 0; i < others->count; i++) {
        const struct history_event *item = &others->events[i];

        if (item->event.type == EVENT_PRINCIPAL_SUSPENDED && item->index > grant->index &&
            is_about(item, grant->event.actor) && (first_ms == 0 || item->time_ms < first_ms))
            first_ms = item->time_ms;
    }
    return first_ms;
}

/* Only the node can tell whether a giver could still grant a delegation. */
static enum tally_err ask_lapse(struct cluster cluster, const struct history *others,
                                struct delegation_item *item, struct tally_diag *diag)
{
    const struct tally_subject_result *service = NULL;
    const enum tally_err err =
        cluster.calls->subject(cluster.client, item->grant->event.subject, &service, diag);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < service->lapsed_count; i++) {
        if (service->lapsed[i] != item->grant->index) continue;
        item->lapsed = true;
        item->status = delegation_status_of_lapse(service->lapse_causes[i]);
        item->since_ms =
            item->status == DELEGATION_GIVER_SUSPENDED ? suspended_ms(item->grant, others) : 0;
    }
    cluster.calls->free_result(service);
    return TALLY_OK;
}

enum tally_err delegation_list_read(struct cluster cluster, const char *service,
                                    uint64_t now_ms, struct arena *arena,
                                    struct delegation_list *ret_list, struct tally_diag *diag)
{
    static const enum event_type types[] = {
        EVENT_DELEGATION_REVOKED,   EVENT_PRINCIPAL_UPDATED, EVENT_PRINCIPAL_SUSPENDED,
        EVENT_PRINCIPAL_REINSTATED, EVENT_KEY_REVOKED,       0};
    struct history grants = {0}, others = {0};
    enum tally_err err =
        history_read(cluster, service, EVENT_DELEGATION_GRANTED, arena, &grants, diag);

    *ret_list = (struct delegation_list){.count = 0};
    if (err != TALLY_OK || grants.count == 0) return err;
    err = history_read_types(cluster, NULL, types, arena, &others, diag);
    if (err != TALLY_OK) return err;
    ret_list->items = arena_zalloc(arena, grants.count, sizeof *ret_list->items);
    if (ret_list->items == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < grants.count && err == TALLY_OK; i++) {
        struct delegation_item *item = &ret_list->items[ret_list->count++];

        *item = item_of(&grants.events[i], &others, now_ms);
        if (!delegation_has_ended(item)) err = ask_lapse(cluster, &others, item, diag);
    }
    return err;
}

/* ---- text ------------------------------------------------------------------------------ */

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024, CAUSES_MAX = 4 };

const char *delegations_join(const char *const *texts, uint32_t count,
                             char to[DELEGATIONS_TEXT_SIZE])
{
    size_t at = 0;

    to[0] = '\0';
    for (uint32_t i = 0; i < count && at < DELEGATIONS_TEXT_SIZE; i++)
        at += (size_t)snprintf(to + at, DELEGATIONS_TEXT_SIZE - at, "%s%s", i == 0 ? "" : ",",
                               texts[i]);
    return to;
}

static json_t *list_json(const char *const *texts, uint32_t count)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++)
        (void)json_array_append_new(list, json_string(texts[i]));
    return list;
}

json_t *delegations_json(const struct delegation_item *item)
{
    const struct event *event = &item->grant->event;
    const struct event_delegation *terms = &event->delegation_granted;

    return json_pack(
        "{s:s, s:s, s:s, s:o*, s:o, s:o, s:o, s:o, s:o, s:o}", "principal", event->subject,
        "giver", event->actor, "status", delegation_status_name(item->status), "since",
        item->since_ms == 0 ? NULL : out_json_time(item->since_ms), "scopes",
        list_json(terms->scopes, terms->scopes_count), "events",
        list_json(terms->types, terms->types_count), "granted",
        out_json_time(item->grant->time_ms), "expires", out_json_time(terms->expires_ms),
        "index", out_json_number(item->grant->index), "event_hash",
        out_json_hex(event->hash.bytes, TALLY_HASH_BYTES));
}

/* ---- denials ---- */

static bool fits(const struct delegation_item *item, const struct event *event)
{
    const struct event_delegation *terms = &item->grant->event.delegation_granted;

    return delegation_has_type(terms, event->type) && delegation_outside(terms, event) == NULL;
}

static json_t *cause_of(const struct delegation_item *item, const struct event *event)
{
    static const char *const endings[] = {
        [DELEGATION_GIVER_SUSPENDED] = "does not count, because its giver was suspended on",
        [DELEGATION_SERVICE_SUSPENDED] = "does not count, because the service was suspended on",
        [DELEGATION_EXPIRED] = "expired on",
        [DELEGATION_REVOKED] = "was revoked on",
        [DELEGATION_GIVER_REPLACED] = "ended when the responsible person was changed on",
        [DELEGATION_COMPROMISED] = "was signed by a key that was reported as compromised on"};
    const struct event_delegation *terms = &item->grant->event.delegation_granted;
    const char *outside = delegation_outside(terms, event);
    char name[64 + LIMIT_SUBJECT_SIZE], time[OUT_TIME_SIZE], scopes[DELEGATIONS_TEXT_SIZE];

    (void)snprintf(name, sizeof name, "the delegation by %s in record %llu",
                   item->grant->event.actor, (unsigned long long)item->grant->index);
    if (!delegation_has_type(terms, event->type))
        return json_sprintf("%s does not cover the event type %s", name,
                            event_type_info(event->type)->name);
    if (outside != NULL)
        return json_sprintf("%s does not cover %s; its scope is %s", name, outside,
                            delegations_join(terms->scopes, terms->scopes_count, scopes));
    if (item->lapsed)
        return json_sprintf("%s has lapsed, because its giver %s", name,
                            delegation_lapse_text(item->status));
    if (item->status != DELEGATION_ACTIVE)
        return json_sprintf("%s %s %s", name, endings[item->status],
                            out_time_ms(item->since_ms, time));
    return json_sprintf("%s did not count: it depends on a compromised key ('tally report "
                        "access' shows this), or the event is an emergency action",
                        name);
}

/* The size of a subject's first two segments. */
static int owner_size(const char *subject)
{
    const size_t kind = strcspn(subject, "/") + 1;

    return (int)(kind + strcspn(subject + kind, "/"));
}

/* Suggest the terms of a delegation that would have covered the event, or else minimal ones. */
static json_t *remedy_of(const struct event *event, const char *responsible,
                         const struct delegation_item *ended)
{
    const char *service = event->actor + strlen("principal/"), *named = delegation_named(event);
    char scopes[DELEGATIONS_TEXT_SIZE], types[DELEGATIONS_TEXT_SIZE];

    if (responsible[0] == '\0')
        return json_sprintf("nobody is responsible for %s; an admin must run 'tally principal "
                            "update --principal=%s --responsible=PERSON', and that person "
                            "'tally delegation grant'",
                            event->actor, service);
    if (ended != NULL) {
        const struct event_delegation *terms = &ended->grant->event.delegation_granted;

        (void)delegations_join(terms->scopes, terms->scopes_count, scopes);
        (void)delegations_join(terms->types, terms->types_count, types);
    } else {
        const bool two = named != event->subject;

        (void)snprintf(scopes, sizeof scopes, "%.*s%s%.*s", owner_size(event->subject),
                       event->subject, two ? "," : "", two ? owner_size(named) : 0, named);
        (void)snprintf(types, sizeof types, "%s", event_type_info(event->type)->name);
    }
    if (ended != NULL && ended->lapsed)
        return json_sprintf(
            "an admin can name another person with 'tally principal update "
            "--principal=%s --responsible=PERSON', or restore what %s lost; that "
            "person can then run: tally delegation grant --principal=%s "
            "--scope='%s' --events=%s --expires=90d",
            service, responsible, service, scopes, types);
    if (ended != NULL && ended->status == DELEGATION_GIVER_SUSPENDED)
        return json_sprintf("an admin can reinstate %s, or name another person with 'tally "
                            "principal update --principal=%s --responsible=PERSON'",
                            responsible, service);
    return json_sprintf("%s can run: tally delegation grant --principal=%s --scope='%s' "
                        "--events=%s --expires=90d",
                        responsible, service, scopes, types);
}

/* The newest delegation that fits the event explains the denial. If none fits, the newest
 * current ones do. */
static json_t *causes_of(const struct delegation_list *list, const struct event *event,
                         const char *responsible)
{
    const struct delegation_item *fitting = NULL;
    json_t *causes = json_array();

    for (uint32_t i = 0; i < list->count; i++)
        if (fits(&list->items[i], event)) fitting = &list->items[i];
    if (fitting != NULL) (void)json_array_append_new(causes, cause_of(fitting, event));
    for (uint32_t i = list->count; fitting == NULL && i > 0; i--)
        if (!delegation_has_ended(&list->items[i - 1]) && json_array_size(causes) < CAUSES_MAX)
            (void)json_array_append_new(causes, cause_of(&list->items[i - 1], event));
    if (json_array_size(causes) == 0)
        (void)json_array_append_new(causes,
                                    json_sprintf("%s has no current delegation", event->actor));
    (void)json_array_append_new(causes, remedy_of(event, responsible, fitting));
    return causes;
}

json_t *delegations_why_not(struct cluster cluster, const struct event *event, uint64_t time_ms)
{
    const struct event_type_info *info = event_type_info(event->type);
    struct delegation_list list;
    struct history updates;
    struct arena *arena = NULL;
    json_t *causes = NULL;
    uint32_t level = 0;

    if (info == NULL || cluster_level(cluster, &level, NULL) != TALLY_OK ||
        level < LEVEL_ELIGIBILITY)
        return NULL;
    if (!delegation_type_allowed(info))
        return json_pack("[o]", json_sprintf("%s cannot be delegated, so a person must sign "
                                             "each such event",
                                             info->name));
    if (arena_open(ARENA_SIZE_MAX, &arena) == TALLY_OK &&
        delegation_list_read(cluster, event->actor, time_ms, arena, &list, NULL) == TALLY_OK &&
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
    *ret_json = json_dumps(list, JSON_COMPACT);
    json_decref(list);
    return *ret_json == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err tally_delegations_list(struct tally_client *client, const char *principal,
                                      char **ret_json, struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, client};
    struct delegation_list list;
    struct arena *arena = NULL;
    enum tally_err err = arena_open(ARENA_SIZE_MAX, &arena);

    if (err == TALLY_OK)
        err = delegation_list_read(cluster, principal, clock_wall_ms(), arena, &list, diag);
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
        json_t *causes = decoded.actor[0] == '\0'
                             ? NULL
                             : delegations_why_not(cluster, &decoded, clock_wall_ms());

        err = dump(causes == NULL ? json_array() : causes, ret_json);
    }
    arena_close(arena);
    return err;
}
