/* A node has no request for a principal's state, so this module reads the events about keys,
 * and then those about the one principal. */
#include "auditor/status/identity.h"

#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "crypto/pubkey.h"
#include "formats/event/event_inputs.h"

struct lookup {
    const struct tally_hash *key_id;
    struct region *region;
    struct identity identity;
};

/* ---- the key ---- */

static enum tally_err match_key(void *context, const char *owner, struct bytes key)
{
    struct lookup *lookup = context;
    struct tally_hash id;

    pubkey_id(key, &id);
    if (!hash_equal(&id, lookup->key_id)) return TALLY_OK;
    lookup->identity.owner = region_strdup(lookup->region, owner);
    lookup->identity.public_key = arena_copy(region_arena(lookup->region), key);
    return lookup->identity.public_key.data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err take_keys(void *lookup, const struct history_event *item)
{
    return event_each_key(&item->event, match_key, lookup);
}

static enum tally_err find_key(struct cluster cluster, struct lookup *lookup,
                               struct tally_diag *diag)
{
    /* The last match wins, so a root key that is also enrolled gets its principal. */
    static const enum event_type types[] = {EVENT_ROOT_ROTATED, EVENT_LEDGER_GENESIS,
                                            EVENT_KEY_ENROLLED, EVENT_KEY_ROTATED};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < COUNT(types) && err == TALLY_OK; i++)
        err = history_scan_type(cluster, types[i], take_keys, lookup, diag);
    return err;
}

enum tally_err identity_owner(struct cluster cluster, const struct tally_hash *key_id,
                              struct region *region, const char **ret_owner,
                              struct tally_diag *diag)
{
    struct lookup lookup = {.key_id = key_id, .region = region};
    const enum tally_err err = find_key(cluster, &lookup, diag);

    *ret_owner = lookup.identity.owner;
    return err;
}

static void end_key(struct lookup *lookup, const struct tally_hash *key_id, uint64_t index)
{
    if (lookup->identity.ended_index == 0 && hash_equal(key_id, lookup->key_id))
        lookup->identity.ended_index = index;
}

static enum tally_err take_revocation(void *context, const struct history_event *item)
{
    struct lookup *lookup = context;

    end_key(lookup, &item->event.key_revoked.key_id, item->index);
    if (item->event.key_revoked.compromised) lookup->identity.has_compromises = true;
    return TALLY_OK;
}

static enum tally_err take_root_rotation(void *context, const struct history_event *item)
{
    struct lookup *lookup = context;
    struct lookup listed = {.key_id = lookup->key_id, .region = lookup->region};
    const enum tally_err err = take_keys(&listed, item);

    if (listed.identity.owner == NULL)
        end_key(lookup, lookup->key_id, item->index);
    else
        lookup->identity.ended_index = 0;
    return err;
}

/* ---- the principal ---- */

static void remove_role(struct identity *identity, const char *name, const char *scope)
{
    size_t kept = 0;

    for (size_t i = 0; i < identity->roles_count; i++) {
        const struct identity_role role = identity->roles[i];

        if (!text_same(role.name, name) || !text_same(role.scope, scope))
            identity->roles[kept++] = role;
    }
    identity->roles_count = kept;
}

/* A repeated grant replaces the expiry. */
static void grant_role(struct lookup *lookup, const char *name, const char *scope,
                       uint64_t expires_ms)
{
    struct identity *identity = &lookup->identity;
    const struct identity_role role = {region_strdup(lookup->region, name),
                                       region_strdup(lookup->region, scope), expires_ms};

    remove_role(identity, name, scope);
    REGION_APPEND(lookup->region, identity->roles, identity->roles_count, role);
}

static enum tally_err take_genesis(void *context, const struct history_event *item)
{
    struct lookup *lookup = context;
    const struct event_genesis *genesis = &item->event.genesis;

    for (uint32_t i = 0; i < genesis->principals_count; i++) {
        const struct event_principal *principal = &genesis->principals[i];

        if (!text_same(principal->id, text_last_segment(lookup->identity.owner))) continue;
        for (uint32_t k = 0; k < principal->roles_count; k++)
            grant_role(lookup, principal->roles[k], "", 0);
    }
    return TALLY_OK;
}

static enum tally_err take_change(void *context, const struct history_event *item)
{
    struct lookup *lookup = context;
    const struct event *event = &item->event;

    switch (event->type) {
    case EVENT_ROLE_GRANTED:
        grant_role(lookup, event->role.role, event->role.scope, event->role.expires_ms);
        break;
    case EVENT_ROLE_REVOKED:
        remove_role(&lookup->identity, event->role.role, event->role.scope);
        break;
    case EVENT_PRINCIPAL_SUSPENDED:
    case EVENT_PRINCIPAL_REINSTATED:
        lookup->identity.is_suspended = event->type == EVENT_PRINCIPAL_SUSPENDED;
        break;
    case EVENT_KEY_ROTATED:
        end_key(lookup, &event->key_enrolled.old_key_id, item->index);
        break;
    default:
        break;
    }
    return TALLY_OK;
}

static enum tally_err read_principal(struct cluster cluster, struct lookup *lookup,
                                     struct tally_diag *diag)
{
    const struct tally_log_query query = {.subject = lookup->identity.owner};
    enum tally_err err =
        history_scan_type(cluster, EVENT_LEDGER_GENESIS, take_genesis, lookup, diag);

    if (err == TALLY_OK) err = history_scan_query(cluster, &query, take_change, lookup, diag);
    if (err != TALLY_OK) return err;
    return history_scan_type(cluster, EVENT_KEY_REVOKED, take_revocation, lookup, diag);
}

enum tally_err identity_read(struct cluster cluster, const struct tally_hash *key_id,
                             struct region *region, struct identity *ret_identity,
                             struct tally_diag *diag)
{
    struct lookup lookup = {.key_id = key_id, .region = region};
    enum tally_err err = find_key(cluster, &lookup, diag);

    if (err != TALLY_OK) return err;
    if (text_same(lookup.identity.owner, IDENTITY_ROOT))
        err = history_scan_type(cluster, EVENT_ROOT_ROTATED, take_root_rotation, &lookup, diag);
    else if (lookup.identity.owner != NULL)
        err = read_principal(cluster, &lookup, diag);
    *ret_identity = lookup.identity;
    return err;
}
