#include "auditor/status/staff.h"

#include "base/count.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/pubkey.h"
#include "formats/event/event_inputs.h"
#include "formats/event/suspension.h"

static struct staff_principal *principal_of(struct staff *staff, const char *subject)
{
    return REGION_MAP_PUT(staff->region, &staff->principals, text_last_segment(subject));
}

static void set_key(struct staff *staff, const char *owner, const struct tally_hash *id,
                    bool valid)
{
    if (text_same(owner, IDENTITY_ROOT))
        *REGION_MAP_PUT(staff->region, &staff->root_keys, OUT_HEX(id->bytes)) = valid;
    else
        *REGION_MAP_PUT(staff->region, &principal_of(staff, owner)->keys, OUT_HEX(id->bytes)) =
            valid;
}

static enum tally_err add_key(void *staff, const char *owner, struct bytes key)
{
    struct tally_hash id;

    pubkey_id(key, &id);
    set_key(staff, owner, &id, true);
    return TALLY_OK;
}

static void set_role(struct staff *staff, const char *owner, struct identity_role grant,
                     bool revoked, uint64_t index)
{
    const char *key = region_printf(staff->region, "%s %s", grant.name, grant.scope);

    *REGION_MAP_PUT(staff->region, &principal_of(staff, owner)->roles, key) =
        (struct staff_role){grant, revoked, index};
}

static void take_genesis(struct staff *staff, const struct event_genesis *genesis)
{
    for (uint32_t i = 0; i < genesis->principals_count; i++) {
        const struct event_principal *principal = &genesis->principals[i];

        principal_of(staff, principal->id)->kind = principal->kind;
        for (uint32_t k = 0; k < principal->roles_count; k++)
            set_role(staff, principal->id, (struct identity_role){principal->roles[k], "", 0},
                     false, 0);
    }
}

static void take_suspension(struct staff *staff, const struct history_event *item)
{
    struct staff_principal *principal = principal_of(staff, item->event.subject);

    principal->was_suspended = true;
    principal->suspended = item->event.type == EVENT_PRINCIPAL_SUSPENDED;
    if (principal->suspended)
        principal->spared_from_ms = max_u64(
            principal->spared_from_ms,
            suspension_spares_from(&item->event, item->time_ms, region_arena(staff->region)));
}

static enum tally_err take_event(struct staff *staff, const struct history_event *item)
{
    const struct event *event = &item->event;

    switch (event->type) {
    case EVENT_LEDGER_GENESIS:
        take_genesis(staff, &event->genesis);
        break;
    case EVENT_ROOT_ROTATED:
        MAP_EACH (&staff->root_keys, valid) *valid = false;
        break;
    case EVENT_PRINCIPAL_REGISTERED:
        principal_of(staff, event->subject)->kind = event->principal_registered.kind;
        break;
    case EVENT_PRINCIPAL_UPDATED:
        principal_of(staff, event->subject)->responsible = event->principal_updated.responsible;
        principal_of(staff, event->subject)->unit = event->principal_updated.unit;
        principal_of(staff, event->subject)->site = event->principal_updated.site;
        break;
    case EVENT_PRINCIPAL_SUSPENDED:
    case EVENT_PRINCIPAL_REINSTATED:
        take_suspension(staff, item);
        break;
    case EVENT_KEY_ROTATED:
        set_key(staff, event->subject, &event->key_enrolled.old_key_id, false);
        break;
    case EVENT_KEY_REVOKED:
        set_key(staff, event->subject, &event->key_revoked.key_id, false);
        break;
    case EVENT_ROLE_GRANTED:
    case EVENT_ROLE_REVOKED:
        set_role(
            staff, event->subject,
            (struct identity_role){event->role.role, event->role.scope, event->role.expires_ms},
            event->type == EVENT_ROLE_REVOKED, item->index);
        break;
    default:
        break;
    }
    return event_each_key(event, add_key, staff);
}

static const enum event_type all_types[] = {
    EVENT_LEDGER_GENESIS,    EVENT_ROOT_ROTATED,        EVENT_PRINCIPAL_REGISTERED,
    EVENT_PRINCIPAL_UPDATED, EVENT_PRINCIPAL_SUSPENDED, EVENT_PRINCIPAL_REINSTATED,
    EVENT_KEY_ENROLLED,      EVENT_KEY_ROTATED,         EVENT_KEY_REVOKED,
    EVENT_ROLE_GRANTED,      EVENT_ROLE_REVOKED,        0};

enum tally_err staff_add_history(struct staff *staff, const struct history *history)
{
    for (uint32_t i = 0; i < history->count; i++) TRY(take_event(staff, &history->events[i]));
    return TALLY_OK;
}

static enum tally_err take_history(struct cluster cluster, const char *subject,
                                   const enum event_type *types, struct staff *staff,
                                   struct tally_diag *diag)
{
    struct history history = {.count = 0};

    TRY(history_read_types(cluster, subject, types, region_arena(staff->region), &history,
                           diag));
    return staff_add_history(staff, &history);
}

enum tally_err staff_read(struct cluster cluster, struct region *region,
                          struct staff *ret_staff, struct tally_diag *diag)
{
    *ret_staff = (struct staff){.region = region};
    return take_history(cluster, NULL, all_types, ret_staff, diag);
}

enum tally_err staff_read_one(struct cluster cluster, const char *subject,
                              struct region *region, struct staff_principal *ret_principal,
                              struct tally_diag *diag)
{
    static const enum event_type genesis[] = {EVENT_LEDGER_GENESIS, 0};
    struct staff staff = {.region = region};
    enum tally_err err = take_history(cluster, NULL, genesis, &staff, diag);

    if (err == TALLY_OK) err = take_history(cluster, subject, all_types, &staff, diag);
    *ret_principal = *principal_of(&staff, subject);
    return err;
}

bool staff_suspends(const struct staff *staff, const char *name)
{
    const struct staff_principal *principal = MAP_GET(&staff->principals, name);

    return principal != NULL && principal->suspended;
}
