/* Presents a pack to the diff query as if it were a node and a document store. */
#include "evidence/pack/pack_changes.h"

#include <jansson.h>
#include <string.h>

#include "crypto/hash.h"
#include "diff/diff.h"
#include "evidence/pack/pack_documents.h"
#include "ledger/replay/replay.h"
#include "review/dossier.h"

struct node {
    const struct pack *pack;
    struct entry {
        const char *subject;
        struct tally_hash hash;
        uint32_t type;
    } *entries; /* one for each record of the pack */
    /* The one result that is in use. */
    struct tally_bytes *records;
    struct tally_log_result log;
    struct tally_get_result get;
};

static struct tally_bytes leaf_of(const struct node *node, uint32_t position)
{
    const struct bytes leaf = node->pack->records[position].leaf;

    return (struct tally_bytes){leaf.data, leaf.size};
}

static bool is_below(const char *subject, const char *top)
{
    const size_t size = top == NULL ? 0 : strlen(top);

    return size == 0 || (strncmp(subject, top, size) == 0 &&
                         (subject[size] == '\0' || subject[size] == '/'));
}

/* It ignores the limit, and so answers with one page. */
static enum tally_err answer_log(struct tally_client *client,
                                 const struct tally_log_query *query,
                                 const struct tally_log_result **ret_result,
                                 struct tally_diag *diag)
{
    struct node *node = (struct node *)client;
    const struct pack *pack = node->pack;

    (void)diag;
    node->log = (struct tally_log_result){node->records, 0, pack->size, pack->size};
    for (uint32_t i = 0; i < pack->count; i++)
        if (pack->records[i].index >= query->from &&
            (query->to == 0 || pack->records[i].index < query->to) &&
            (query->type == 0 || query->type == node->entries[i].type) &&
            is_below(node->entries[i].subject, query->subject))
            node->records[node->log.records_count++] = leaf_of(node, i);
    *ret_result = &node->log;
    return TALLY_OK;
}

static enum tally_err answer_event(struct tally_client *client, const uint8_t event_hash[32],
                                   const struct tally_get_result **ret_result,
                                   struct tally_diag *diag)
{
    struct node *node = (struct node *)client;

    (void)diag;
    for (uint32_t i = 0; i < node->pack->count; i++) {
        if (memcmp(node->entries[i].hash.bytes, event_hash, TALLY_HASH_BYTES) != 0) continue;
        node->get = (struct tally_get_result){node->pack->records[i].index, leaf_of(node, i),
                                              node->pack->size};
        *ret_result = &node->get;
        return TALLY_OK;
    }
    return TALLY_E_NOT_FOUND;
}

static void keep_result(const void *result)
{
    (void)result;
}

static enum tally_err index_records(struct node *node, struct arena *arena)
{
    const struct pack *pack = node->pack;
    struct replay_item *item = arena_alloc(arena, sizeof *item);
    struct arena *scratch = NULL;

    node->entries = arena_zalloc(arena, pack->count + 1, sizeof *node->entries);
    node->records = arena_zalloc(arena, pack->count + 1, sizeof *node->records);
    if (item == NULL || node->entries == NULL || node->records == NULL)
        return TALLY_E_NO_MEMORY;
    enum tally_err err = arena_open(0, &scratch);

    for (uint32_t i = 0; i < pack->count && err == TALLY_OK; i++) {
        arena_reset(scratch, 0);
        err = replay_decode(pack->records[i].leaf, pack->records[i].index, scratch, item, NULL);
        if (err != TALLY_OK) break;
        node->entries[i] = (struct entry){
            (const char *)arena_copy(arena, text_bytes(item->event.subject)).data,
            item->event.hash, item->event.type};
        if (node->entries[i].subject == NULL) err = TALLY_E_NO_MEMORY;
    }
    arena_close(scratch);
    return err;
}

/* The pack keeps only the beginning of a verified document, so this reads and checks it
 * again. */
static enum tally_err get_document(const void *context, const struct document_id *id,
                                   struct document *ret_document)
{
    const struct pack *pack = context;
    char path[DISK_PATH_MAX + PACK_PATH_SIZE], stem[PACK_STEM_SIZE];
    uint8_t salt[DOCUMENT_SALT_SIZE];

    for (uint32_t i = 0; i < pack->documents_count; i++) {
        const struct pack_file *file = pack->documents[i].file;

        if (!pack_document_present(&pack->documents[i]) || file->id.salted != id->salted ||
            !hash_equal(&file->id.hash, &id->hash))
            continue;
        (void)snprintf(path, sizeof path, "%s/%s.salt", pack->directory,
                       pack_document_stem(id, stem));
        enum tally_err err = id->salted ? document_salt_read(path, salt, NULL) : TALLY_OK;

        (void)snprintf(path, sizeof path, "%s/%s", pack->directory, file->path);
        if (err == TALLY_OK)
            err = document_load(path, id->salted ? salt : NULL, ret_document, NULL);
        if (err != TALLY_OK) return err;
        if (ret_document->data != NULL && hash_equal(&ret_document->id.hash, &id->hash))
            return TALLY_OK;
        document_free(ret_document);
        return TALLY_E_CORRUPT;
    }
    return TALLY_E_NOT_FOUND;
}

enum tally_err pack_changes_read(const struct pack *pack, const char *from, const char *to,
                                 struct json_t **ret_diff)
{
    static const struct cluster_calls calls = {
        .log = answer_log, .event = answer_event, .free_result = keep_result};
    const struct documents store = {.get = get_document, .context = pack};
    struct node node = {.pack = pack};
    struct tally_diag diag = {""};
    struct dossier_source source = {
        .cluster = {&calls, (struct tally_client *)&node}, .store = &store, .diag = &diag};
    json_t *old = NULL, *new = NULL;
    enum tally_err err = arena_open(0, &source.arena);

    if (err == TALLY_OK) err = index_records(&node, source.arena);
    if (err == TALLY_OK && from != NULL) err = dossier_read_recorded(&source, from, &old);
    if (err == TALLY_OK) err = dossier_read_recorded(&source, to, &new);
    const struct diff_query query = {.from = old, .to = new, .store = &store, .portable = true};

    if (err == TALLY_OK)
        err = diff_read_from(source.cluster, &query, source.arena, ret_diff, &diag);
    json_decref(old);
    json_decref(new);
    arena_close(source.arena);
    return err;
}
