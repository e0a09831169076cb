#include "client/read/delegations.h"

#include <string.h>

#include "crypto/hash.h"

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
