#include "client/build/register/overlaps.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "artifact/file_list.h"
#include "base/text/out_values.h"
#include "client/build/register/model_card.h"
#include "client/build/workflow_documents.h"
#include "client/read/history.h"
#include "crypto/hash.h"
#include "formats/event/event_documents.h"

struct search {
    struct workflow_run *run;
    struct overlaps *found;
    uint32_t listed_count;
    struct documents store;
    bool has_store;
    json_t *unknown;  /* subject: primary digest of each data set whose files are not known */
    json_t *compared; /* primary digest: whether these data overlap, where that is known */
};

enum comparison { UNKNOWN, APART, OVERLAP };

/* The position of a file that the other data set lists, preferably one that is chosen. */
static size_t common_file(const struct overlaps *found, const struct event_artifact *other)
{
    size_t best = found->files.count;

    for (uint32_t i = 0; i < other->files_count + other->primary_count; i++) {
        const size_t at = data_files_find(
            &found->files, i < other->files_count ? &other->files[i]
                                                  : &other->digests[i - other->files_count]);

        if (at == found->files.count) continue;
        if (found->listed[at]) return at;
        if (at < best) best = at;
    }
    return best;
}

/* Read the file list that the event commits to, or else the one beside its receipt. */
static enum tally_err read_list(const struct search *search, const struct event *event,
                                struct arena *arena,
                                const struct tally_manifest_file **ret_files, size_t *ret_count)
{
    const uint8_t *root = event_artifact(event, "data")->manifest_root.bytes;
    char path[LIMIT_SUBJECT_SIZE + 64];
    struct event_documents documents;
    struct document list;
    enum tally_err err = event_documents(event, arena, &documents);

    if (err != TALLY_OK) return err;
    const struct event_document *named = event_document(&documents, MODEL_CARD_FILES);

    if (named != NULL && search->has_store &&
        documents_get(&search->store, &named->id, &list, NULL) == TALLY_OK) {
        err = file_list_parse(bytes_of(list.data, (size_t)list.size), root, arena, ret_files,
                              ret_count, NULL);
        document_free(&list);
        return err;
    }
    if (search->run->context->remote != NULL) return TALLY_E_NOT_FOUND;
    (void)snprintf(path, sizeof path, "dataset-%s.dataset.registered.tlog-proof.files",
                   event->subject + strlen("dataset/"));
    return file_list_read(path, root, arena, ret_files, ret_count, NULL);
}

/* Compare with the files that a registration does not list. */
static enum tally_err compare_unlisted(const struct search *search, const struct event *event,
                                       enum comparison *ret_comparison)
{
    const struct event_artifact *other = event_artifact(event, "data");
    const struct data_files *own = &search->found->files;
    const struct tally_manifest_file *files = NULL;
    struct arena *arena = NULL;
    size_t count = 0;

    *ret_comparison = APART;
    if (other->files_count > 0 ? other->files_count < OVERLAPS_LISTED_MAX
                               : other->file_count == 1 && other->primary_count > 0)
        return TALLY_OK;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = read_list(search, event, arena, &files, &count);
    if (err != TALLY_OK) *ret_comparison = UNKNOWN;
    for (size_t i = 0; err == TALLY_OK && i < count; i++)
        if (data_files_find(own, &files[i].digest) < own->count) *ret_comparison = OVERLAP;
    arena_close(arena);
    return err == TALLY_E_NO_MEMORY ? err : TALLY_OK;
}

/* Returns 0, or -1 without memory. */
static int add_related(const struct overlaps *found, const char *subject, bool named)
{
    if (json_object_get(found->related, subject) != NULL) return 0;
    return json_object_set(found->related, subject, json_true()) |
           (named ? json_object_set(found->to_name, subject, json_true()) : 0);
}

static enum tally_err visit(void *context, const struct history_event *item)
{
    struct search *search = context;
    struct overlaps *found = search->found;
    const char *subject = item->event.subject;
    const struct event_artifact *other = event_artifact(&item->event, "data");
    const struct tally_hash *primary =
        other->primary_count > 0 ? &other->digests[0] : &other->manifest_root;
    const size_t at = common_file(found, other);
    enum comparison comparison = OVERLAP;
    char hex[OUT_HEX_SIZE];
    int status = 0;

    if (strcmp(subject, search->run->subject) == 0) return TALLY_OK;
    bool connected =
        hash_equal(primary, &found->primary) || hash_equal(&other->manifest_root, &found->root);

    if (!connected && at < found->files.count) {
        connected = found->listed[at] || search->listed_count < OVERLAPS_LISTED_MAX;
        search->listed_count += connected && !found->listed[at];
        found->listed[at] = connected;
    } else if (!connected && compare_unlisted(search, &item->event, &comparison) != TALLY_OK) {
        return TALLY_E_NO_MEMORY;
    }
    (void)out_hex(primary->bytes, hex);
    if (comparison == UNKNOWN)
        status = json_object_set_new(search->unknown, subject, json_string(hex));
    else
        status = json_object_set(search->compared, hex, json_boolean(comparison == OVERLAP));
    if (comparison == OVERLAP) status |= add_related(found, subject, !connected);
    return status == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* The same data may be registered under another name, with a list of their files. */
static enum tally_err resolve_unknown(const struct search *search)
{
    const struct overlaps *found = search->found;
    const char *subject;
    json_t *primary;
    int status = 0;

    json_object_foreach(search->unknown, subject, primary)
    {
        const json_t *overlap = json_object_get(search->compared, json_string_value(primary));

        if (json_is_true(overlap))
            status |= add_related(found, subject, true);
        else if (overlap == NULL && json_object_get(found->flagged, subject) != NULL)
            status |= json_object_set(found->uncompared, subject, json_true());
    }
    return status == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

enum tally_err overlaps_find(struct workflow_run *run, struct overlaps *overlaps)
{
    struct search search = {
        .run = run, .found = overlaps, .unknown = json_object(), .compared = json_object()};
    struct tally_diag diag = {""};

    search.has_store = workflow_store(run, &search.store, NULL) == TALLY_OK;
    overlaps->listed = arena_zalloc(run->arena, overlaps->files.count, sizeof(bool));
    enum tally_err err =
        overlaps->listed == NULL
            ? TALLY_E_NO_MEMORY
            : history_scan_type(run->cluster, EVENT_DATASET_REGISTERED, visit, &search, &diag);

    if (err == TALLY_OK) err = resolve_unknown(&search);
    /* Data sets that are registered at the same time then tend to list the same files. */
    for (size_t i = 0; err == TALLY_OK && i < overlaps->files.count; i++) {
        if (overlaps->listed[i] || search.listed_count == OVERLAPS_LISTED_MAX) continue;
        overlaps->listed[i] = true;
        search.listed_count++;
    }
    json_decref(search.unknown);
    json_decref(search.compared);
    return err == TALLY_OK ? workflow_store_failure(run)
                           : cluster_refused(run->context, err, &diag);
}
