#include "server/api/key_readers.h"

#include <jansson.h>
#include <string.h>

#include "auditor/status/staff.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/terms.h"
#include "governance/policy/policy_words.h"
#include "output/out.h"
#include "server/api/key_callers.h"
#include "server/api/routes.h"

enum { PATIENCE_MS = 2000 }; /* before the last result stands in for the nodes */

/* What the nodes last said about a key. */
struct key_reader {
    uint64_t records;        /* the size of the log at that time; 0: nothing is known */
    uint64_t full_until_ms;  /* when the last role that gives full access expires */
    uint64_t spared_from_ms; /* older credentials have ended (formats/event/suspension.h) */
    bool suspended, is_person;
    char principal[CALLER_NAME_SIZE];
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

static uint64_t full_until_ms(const struct staff_principal *principal)
{
    uint64_t until_ms = 0;

    MAP_EACH (&principal->roles, role) {
        const struct identity_role *grant = &role->grant;
        const bool of_gate =
            principal->kind != POLICY_ACTOR_HUMAN && text_is_below(grant->scope, "endpoint");

        if (!role->revoked && !of_gate)
            until_ms =
                max_u64(until_ms, grant->expires_ms == 0 ? UINT64_MAX : grant->expires_ms);
    }
    return until_ms;
}

static enum tally_err read_size(struct call *call, const struct key_reader *last,
                                uint64_t *ret_records)
{
    const struct tally_log_query query = {.from = last->records, .limit = 1};
    const struct tally_log_result *log = nullptr;

    TRY(call_client(call));
    const struct client_terms usual = client_terms(call->client);
    struct client_terms terms = usual;

    if (last->records > 0) terms.timeout_ms = (uint32_t)min_u64(terms.timeout_ms, PATIENCE_MS);
    client_set_terms(call->client, terms);
    const enum tally_err err = tally_client_log(call->client, &query, &log, &call->diag);

    client_set_terms(call->client, usual);
    if (err == TALLY_OK) *ret_records = log->size;
    tally_client_result_free(log);
    return err;
}

/* The size is read first, so a record in between causes another lookup. */
static enum tally_err look_up(struct call *call, const char *id, struct key_reader *reader)
{
    struct staff_principal principal;
    uint64_t records = 0;
    bool suspended = false;

    TRY(read_size(call, reader, &records));
    if (records == reader->records) return TALLY_OK;
    TRY(key_callers_confirm(call, &suspended));
    TRY(staff_read_one(cluster_of(call->client), call->caller.name, call->region, &principal,
                       &call->diag));
    *reader = (struct key_reader){.records = records,
                                  .full_until_ms = full_until_ms(&principal),
                                  .spared_from_ms = principal.spared_from_ms,
                                  .suspended = suspended,
                                  .is_person = principal.kind == POLICY_ACTOR_HUMAN};
    memcpy(reader->principal, call->caller.name, sizeof reader->principal);
    remember(&call->api->key_readers, id, reader);
    return TALLY_OK;
}

/* A route that takes keys limits them by itself. A person's suspension stops no model, whereas
 * that of a service is meant to. */
static enum tally_err judge(struct call *call, const struct key_reader *reader)
{
    static const char suspended[] =
        "the key's principal is suspended; ask an administrator of the ledger";
    const bool takes_keys = call->route != nullptr && call->route->takes_keys;

    if (reader->suspended && (takes_keys || !reader->is_person))
        return call_refuse(call, 401, "%s", suspended);
    if (reader->suspended)
        caller_restrict(&call->caller, suspended, false);
    else if (call->key.from_s * 1000 < reader->spared_from_ms)
        return call_refuse(call, 401,
                           "the credential is older than its holder's suspension for a "
                           "compromise; repeat the command");
    else if (!takes_keys && clock_wall_ms() >= reader->full_until_ms)
        call->caller.access = ACCESS_GATE;
    return TALLY_OK;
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
    return judge(call, &reader);
}
