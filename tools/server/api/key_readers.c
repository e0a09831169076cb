#include "server/api/key_readers.h"

#include <jansson.h>
#include <stdatomic.h>
#include <string.h>

#include "auditor/status/staff.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/terms.h"
#include "governance/policy/policy_words.h"
#include "output/out.h"
#include "server/api/api_mirror.h"
#include "server/api/guard.h"
#include "server/api/key_callers.h"
#include "server/api/routes.h"

#define NO_NODE "the server cannot ask the nodes about the key; try again later"

enum {
    PATIENCE_MS = 2000, /* before the last result stands in for the nodes */
    PROBE_MS = 500,     /* in an outage, between the requests that wait for the nodes */
};

/* What the nodes last said about a key. */
struct key_reader {
    uint64_t records;        /* the size of the log at that time; 0: nothing is known */
    uint64_t full_until_ms;  /* when the last role that gives full access expires */
    uint64_t spared_from_ms; /* older credentials have ended (formats/event/suspension.h) */
    bool suspended, is_person;
    bool doubtful; /* a role may depend on a compromised key, so ask again next time */
    char principal[CALLER_NAME_SIZE];
    char endpoints[SCOPE_SIZE];  /* the scopes of a service's roles at endpoints */
    uint64_t endpoints_until_ms; /* when the first of those roles expires */
};

static struct key_reader recall(struct api_table *readers, const char *id)
{
    struct key_reader reader = {};

    (void)pthread_mutex_lock(&readers->lock);
    const json_t *kept = json_object_get(readers->entries, id);

    if (kept != nullptr) memcpy(&reader, json_string_value(kept), sizeof reader);
    (void)pthread_mutex_unlock(&readers->lock);
    return reader;
}

/* A NULL `reader` forgets the key. */
static void remember(struct api_table *readers, const char *id, const struct key_reader *reader)
{
    (void)pthread_mutex_lock(&readers->lock);
    if (reader == nullptr)
        (void)json_object_del(readers->entries, id);
    else
        (void)json_object_set_new(readers->entries, id,
                                  json_stringn_nocheck((const char *)reader, sizeof *reader));
    (void)pthread_mutex_unlock(&readers->lock);
}

/* ---- asking the nodes ---- */

/* Can a compromised key have caused the record at `index`? */
static bool is_in_doubt(const struct history *revocations, uint64_t index)
{
    for (uint32_t i = 0; i < revocations->count; i++) {
        const struct history_event *item = &revocations->events[i];

        if (item->event.key_revoked.compromised &&
            item->event.key_revoked.compromised_since <= index && index < item->index)
            return true;
    }
    return false;
}

/* A scope that does not fit is left out, because a part of it could name another endpoint. */
static void add_endpoint(struct key_reader *reader, const char *scope, uint64_t until_ms)
{
    const size_t size = strlen(reader->endpoints);

    if (size + strlen(scope) + 1 >= sizeof reader->endpoints) return;
    (void)snprintf(&reader->endpoints[size], sizeof reader->endpoints - size, "%s%s",
                   size == 0 ? "" : ",", scope);
    reader->endpoints_until_ms = min_u64(reader->endpoints_until_ms, until_ms);
}

/* Only a grant that is in doubt needs the copy of the log, which a new server lacks for
 * long. */
static void take_roles(struct call *call, const struct staff_principal *principal,
                       const struct history *revocations, struct key_reader *reader)
{
    MAP_EACH (&principal->roles, role) {
        const struct identity_role *grant = &role->grant;
        const uint64_t until_ms = grant->expires_ms == 0 ? UINT64_MAX : grant->expires_ms;
        const bool is_of_gate = !reader->is_person && text_is_below(grant->scope, "endpoint");

        if (role->revoked || until_ms <= (is_of_gate ? clock_wall_ms() : reader->full_until_ms))
            continue;
        if (is_in_doubt(revocations, role->index) &&
            !call_has_role(call, grant->name, grant->scope))
            reader->doubtful = true;
        else if (is_of_gate)
            add_endpoint(reader, grant->scope, until_ms);
        else
            reader->full_until_ms = until_ms;
    }
    reader->doubtful &= reader->full_until_ms <= clock_wall_ms();
}

/* Requests that all waited for absent nodes would occupy every worker. */
static enum tally_err read_size(struct call *call, const struct key_reader *last,
                                uint64_t *ret_records)
{
    static _Atomic uint64_t next_probe_ms; /* monotonic; 0 while the nodes respond */
    const struct tally_log_query query = {.from = last->records, .limit = 1};
    const struct tally_log_result *log = nullptr;
    const uint64_t now_ms = clock_monotonic_ms();
    uint64_t due_ms = next_probe_ms;

    if (due_ms != 0 && (now_ms < due_ms || !atomic_compare_exchange_strong(
                                               &next_probe_ms, &due_ms, now_ms + PROBE_MS)))
        return call_fail(call, TALLY_E_TIMEOUT, NO_NODE);
    TRY(call_client(call));
    const struct client_terms usual = client_terms(call->client);
    struct client_terms terms = usual;

    if (last->records > 0) terms.timeout_ms = (uint32_t)min_u64(terms.timeout_ms, PATIENCE_MS);
    client_set_terms(call->client, terms);
    const enum tally_err err = tally_client_log(call->client, &query, &log, &call->diag);

    client_set_terms(call->client, usual);
    if (err != TALLY_E_TIMEOUT)
        next_probe_ms = 0;
    else if (due_ms == 0)
        next_probe_ms = now_ms;
    if (err == TALLY_OK) *ret_records = log->size;
    tally_client_result_free(log);
    return err;
}

/* The size is read first, so a record in between causes another lookup. */
static enum tally_err look_up(struct call *call, const char *id, struct key_reader *reader)
{
    static const enum event_type revoked[] = {EVENT_KEY_REVOKED, 0};
    struct staff_principal principal;
    struct history revocations = {};
    uint64_t records = 0;
    bool suspended = false;

    TRY(read_size(call, reader, &records));
    if (records == reader->records && !reader->doubtful &&
        clock_wall_ms() < reader->endpoints_until_ms)
        return TALLY_OK;
    TRY(key_callers_confirm(call, &suspended));
    const struct cluster cluster = cluster_of(call->client);

    TRY(staff_read_one(cluster, call->caller.name, call->region, &principal, &call->diag));
    TRY(history_read_types(cluster, nullptr, revoked, region_arena(call->region), &revocations,
                           &call->diag));
    *reader = (struct key_reader){.records = records,
                                  .spared_from_ms = principal.spared_from_ms,
                                  .suspended = suspended,
                                  .is_person = principal.kind == POLICY_ACTOR_HUMAN,
                                  .endpoints_until_ms = UINT64_MAX};
    memcpy(reader->principal, call->caller.name, sizeof reader->principal);
    take_roles(call, &principal, &revocations, reader);
    remember(&call->api->key_readers, id, reader);
    return TALLY_OK;
}

/* ---- the decision ---- */

/* Leaves the caller its checks and stops, which a route that takes keys does not have. */
static enum tally_err limit(struct call *call, unsigned status, const char *refusal)
{
    if (call->route != nullptr && call->route->takes_keys)
        return call_refuse(call, status, "%s", refusal);
    caller_restrict(&call->caller, refusal, status >= 500);
    call->caller.status = status;
    return TALLY_OK;
}

/* Roles at endpoints would otherwise open the documents of the deployments there. */
static enum tally_err admit_gate(struct call *call, const struct key_reader *reader)
{
    struct caller *caller = &call->caller;

    if (call->route != nullptr && call->route->takes_keys) {
        caller->by_roles = false;
        memcpy(caller->scope, SCOPE_NONE, sizeof SCOPE_NONE);
        return TALLY_OK;
    }
    if (clock_wall_ms() < reader->endpoints_until_ms)
        memcpy(caller->endpoints, reader->endpoints, sizeof caller->endpoints);
    return limit(call, 403,
                 "the key's roles cover only endpoints, so it can only check, and record its "
                 "replicas at those endpoints; use another context, or ask an administrator");
}

/* A person's suspension stops no model, whereas that of a service is meant to. A route that
 * takes keys applies the roles by itself. */
static enum tally_err judge(struct call *call, const struct key_reader *reader, bool is_current)
{
    static const char suspended[] =
        "the key's principal is suspended; ask an administrator of the ledger";

    if (reader->suspended)
        return reader->is_person ? limit(call, 401, suspended)
                                 : call_refuse(call, 401, "%s", suspended);
    if (call->key.from_s * 1000 < reader->spared_from_ms)
        return limit(call, 401,
                     "the credential is older than its holder's suspension for a compromise; "
                     "repeat the command");
    if (!is_current && api_mirror_size() > reader->records) return limit(call, 504, NO_NODE);
    if (clock_wall_ms() < reader->full_until_ms) return TALLY_OK;
    /* A server at which keys open only the documents knows no gates. */
    if (reader->endpoints[0] != '\0' && !hash_is_zero(&call->api->keys_ledger))
        return admit_gate(call, reader);
    if (call->route != nullptr && call->route->takes_keys) return TALLY_OK;
    return limit(call, 403,
                 "the key's principal has no current role that permits reading, so it can only "
                 "check; ask an administrator");
}

enum tally_err key_readers_confirm(struct call *call)
{
    struct tally_hash key_id;

    pubkey_id(pubkey_bytes(&call->key.key), &key_id);
    const char *id = region_printf(call->region, "%s %s", OUT_HEX(key_id.bytes),
                                   OUT_HEX(call->key.ledger_id.bytes));
    struct key_reader reader = recall(&call->api->key_readers, id);
    const enum tally_err err = look_up(call, id, &reader);

    if (err == TALLY_E_ACCESS) remember(&call->api->key_readers, id, nullptr);
    if (err == TALLY_E_ACCESS || (err != TALLY_OK && reader.records == 0)) return err;
    call->diag.text[0] = '\0';
    memcpy(call->caller.name, reader.principal, sizeof reader.principal);
    http_note_caller(call->request, reader.principal);
    return judge(call, &reader, err == TALLY_OK);
}
