#include "server/api/erased.h"

#include <jansson.h>

#include "client/read/history.h"
#include "client/terms.h"
#include "client/workflow/erase.h"
#include "crypto/hash.h"
#include "output/out.h"
#include "program/allocated.h"
#include "server/api/api_mirror.h"
#include "server/api/call.h"
#include "server/api/routes.h"

/* ---- the hashes that erasures list, according to a node ---- */

struct scan {
    struct api_table *erased;
    struct erasure_position *place;
    bool joined; /* the log still has the event at `place` */
};

static enum tally_err add_erasure(void *context, const struct history_event *item)
{
    const struct event_erasure *erasure = &item->event.erasure;
    struct scan *scan = context;

    if (!scan->joined) {
        scan->joined = item->index == scan->place->index &&
                       hash_equal(&item->event.hash, &scan->place->event);
        return scan->joined ? TALLY_OK : TALLY_E_LOST;
    }
    (void)pthread_mutex_lock(&scan->erased->lock);
    for (uint32_t i = 0; i < erasure->commitments_count; i++)
        out_put(scan->erased->entries, OUT_HEX(erasure->commitments[i].bytes), json_true());
    (void)pthread_mutex_unlock(&scan->erased->lock);
    *scan->place = (struct erasure_position){item->index, item->event.hash};
    return TALLY_OK;
}

/* Adds the erasures after `place`, and advances it. TALLY_E_LOST: a recovery has dropped the
 * event at `place`, so other erasures may precede it now. */
static enum tally_err add_erasures(struct call *call, struct erasure_position *place)
{
    const struct tally_log_query query = {.from = place->index, .type = EVENT_ERASURE_EXECUTED};
    struct scan scan = {&call->api->erased, place, place->index == 0};
    enum tally_err err = call_client(call);

    if (err == TALLY_OK)
        err = history_scan_query(cluster_of(call->client), &query, add_erasure, &scan,
                                 &call->diag);
    return err == TALLY_OK && !scan.joined ? TALLY_E_LOST : err;
}

/* ---- the verified events that name them ---- */

enum tally_err erased_add_record(struct mirror_reader *reader, uint64_t index,
                                 struct inventory *inventory, struct tally_diag *diag)
{
    struct arena *arena = arena_or_stop();
    struct replay_item item;
    enum tally_err err = mirror_record(reader, index, arena, &item, diag);

    if (err == TALLY_OK) err = inventory_add(inventory, index, &item.event);
    if (err == TALLY_OK && item.event.type == EVENT_ERASURE_EXECUTED) {
        err = mirror_find_event(reader, &item.event.erasure.event, &index, diag);
        if (err == TALLY_OK) err = mirror_record(reader, index, arena, &item, diag);
        if (err == TALLY_OK) err = inventory_add(inventory, index, &item.event);
    }
    arena_close(arena);
    return err;
}

/* A document that no event names is erased only if its hash is erased in the other form: a
 * plain document with the hash of a commitment contains the salted one. */
static bool is_erased(const struct inventory *inventory, const struct document_id *id)
{
    const struct inventory_entry *entry = inventory_find(inventory, id);

    if (entry == NULL)
        entry = inventory_find(inventory, &(struct document_id){id->hash, !id->salted});
    return entry != NULL && entry->erased;
}

/* Fills an inventory that is restricted to one hash. */
static enum tally_err read_inventory(struct call *call, struct mirror_reader *reader,
                                     struct inventory *inventory)
{
    const struct mirror_query query = {MIRROR_DOCUMENT, .hash = inventory->only,
                                       .allowed = true};
    struct mirror_matches found = {0};
    enum tally_err err = mirror_find(reader, &query, call->arena, &found, &call->diag);

    for (size_t i = 0; i < found.count && err == TALLY_OK; i++)
        err = erased_add_record(reader, found.items[i].index, inventory, &call->diag);
    inventory_finish(inventory);
    return err;
}

/* `records` is raised to the size that was read. `ret_erased` is indexed by `salted`. */
static enum tally_err read_mirror(struct call *call, const struct tally_hash *hash,
                                  uint64_t *records, int ret_erased[2])
{
    struct inventory inventory = {.only = hash, .only_count = 1};
    struct mirror_reader *reader = NULL;
    enum tally_err err = api_mirror_covering(call, *records, &reader);

    if (err != TALLY_OK) return err;
    *records = mirror_reader_size(reader);
    err = read_inventory(call, reader, &inventory);
    ret_erased[0] = is_erased(&inventory, &(struct document_id){*hash, false});
    ret_erased[1] = is_erased(&inventory, &(struct document_id){*hash, true});
    inventory_close(&inventory);
    mirror_reader_close(reader);
    return err;
}

/* A finding is used again until the log or the trust file changes. */
static enum tally_err find_verified(struct call *call, const struct document_id *id,
                                    uint64_t last_index, bool *ret_erased)
{
    struct api_table *erased = &call->api->erased;
    json_int_t known_records = 0, known_generation = 0;
    uint64_t generation = 0;
    char hex[OUT_HEX_SIZE];
    int forms[2] = {0};
    enum tally_err err = api_generation(call->api, &generation, &call->diag);

    if (err == TALLY_OK) err = call_ledger(call);
    if (err != TALLY_OK) return err;
    uint64_t records = max_u64(call->ledger->records, last_index + 1);

    (void)pthread_mutex_lock(&erased->lock);
    (void)json_unpack(json_object_get(erased->entries, out_hex(id->hash.bytes, hex)), "[IIbb]",
                      &known_records, &known_generation, &forms[0], &forms[1]);
    (void)pthread_mutex_unlock(&erased->lock);
    if ((uint64_t)known_records != records || (uint64_t)known_generation != generation)
        err = read_mirror(call, &id->hash, &records, forms);
    if (err != TALLY_OK) return err;
    *ret_erased = forms[id->salted] != 0;
    (void)pthread_mutex_lock(&erased->lock);
    out_put_pack(erased->entries, hex, "[IIbb]", (json_int_t)records, (json_int_t)generation,
                 forms[0], forms[1]);
    (void)pthread_mutex_unlock(&erased->lock);
    return TALLY_OK;
}

enum tally_err erased_check(struct call *call, const struct document_id *id, bool *ret_erased)
{
    struct api_table *erased = &call->api->erased;

    /* The set only grows, so concurrent look-ups may each keep a position of their own. */
    (void)pthread_mutex_lock(&erased->lock);
    struct erasure_position place = call->api->last_erasure;
    (void)pthread_mutex_unlock(&erased->lock);
    enum tally_err err = call->has_erasures ? TALLY_OK : add_erasures(call, &place);

    if (err == TALLY_E_LOST) {
        place = (struct erasure_position){0};
        err = add_erasures(call, &place);
    }
    call->has_erasures = err == TALLY_OK;
    (void)pthread_mutex_lock(&erased->lock);
    call->api->last_erasure = place;
    *ret_erased = json_object_get(erased->entries, OUT_HEX(id->hash.bytes)) != NULL;
    (void)pthread_mutex_unlock(&erased->lock);
    if (err != TALLY_OK || !*ret_erased) return err;
    err = find_verified(call, id, place.index, ret_erased);
    /* Such a failure is the server's own, and its message stays in the server's log. */
    if (err == TALLY_OK || problem_status(err) == 500) return err;
    const struct tally_diag cause = call->diag;

    return call_fail(call, TALLY_E_BUSY,
                     "an erasure lists this document, and the server cannot verify it now; try "
                     "again later: %s",
                     cause.text);
}

/* ---- deleting ---- */

static enum tally_err is_named(void *reader, const struct document_id *id, bool *ret_named,
                               struct tally_diag *diag)
{
    const struct mirror_query query = {MIRROR_DOCUMENT, .hash = &id->hash, .allowed = true,
                                       .limit = 1};
    struct mirror_matches found = {0};
    struct arena *arena = arena_or_stop();
    enum tally_err err = mirror_find(reader, &query, arena, &found, diag);

    *ret_named = found.count > 0;
    arena_close(arena);
    return err;
}

enum tally_err erased_delete(struct call *call, const struct document_id *id)
{
    const struct documents *store = call->api->documents;
    struct inventory inventory = {.only = &id->hash, .only_count = 1, .current = true};
    struct mirror_reader *reader = NULL;
    enum tally_err err = routes_drop_settled(call);

    /* A deletion cannot be undone, so it does not rest on an earlier barrier. */
    if (call->client != NULL) client_scope_renew(call->client);
    if (err == TALLY_OK) err = api_mirror_current(call, &reader);
    if (err == TALLY_OK) err = read_inventory(call, reader, &inventory);
    if (err == TALLY_OK)
        err = erase_stored(&(struct erasing){{store},
                                             &inventory,
                                             .is_named = is_named,
                                             .log = reader,
                                             .context = &call->api->output->reporter},
                           &call->diag);
    /* The index does not tell the two forms of a hash apart. */
    if (err == TALLY_OK && is_erased(&inventory, id))
        err = documents_remove(store, id, NULL, &call->diag);
    inventory_close(&inventory);
    mirror_reader_close(reader);
    return err;
}

enum tally_err erased_find(struct call *call, const struct document_id *id, bool *ret_erased)
{
    const bool may_delete =
        !call->api->read_only && call->api->upload_quota > 0 && !call->route->dry_run;
    const enum tally_err err = erased_check(call, id, ret_erased);

    if (err == TALLY_OK && *ret_erased && may_delete &&
        documents_has(call->api->documents, id) && erased_delete(call, id) != TALLY_OK)
        output_note(call->api->output, "cannot delete an erased document: %s", call->diag.text);
    return err;
}
