/* The bundles and tiles are built again from the mirror's records, each of which the reader
 * checks against its checkpoint. Damage in the mirror's folder therefore cannot reach the
 * archive, and the mirror may grow meanwhile. */
#include "server/console/log_archive.h"

#include <stdlib.h>
#include <string.h>

#include "auditor/evidence/pack/zip_writer.h"
#include "base/fail.h"
#include "client/documents/inventory.h"
#include "crypto/hash.h"
#include "program/allocated.h"

struct work {
    struct log_archive *archive;
    struct report *report;
    struct zip_writer zip;
    struct tiles_builder builder;
    struct inventory inventory;
};

static enum tally_err put_tile(void *context, uint32_t level, uint64_t index,
                               const struct tally_hash *hashes, uint32_t width,
                               struct tally_diag *diag)
{
    struct work *work = context;
    char path[TILES_PATH_SIZE];

    (void)diag; /* the writer has the same one */
    tiles_path((int)level, index, width, path);
    return zip_writer_add(&work->zip, path, bytes_of(hashes, (size_t)width * TALLY_HASH_BYTES));
}

static enum tally_err take_record(struct work *work, const struct replay_item *item)
{
    struct report *report = work->report;
    struct tally_hash hash;
    enum tally_err err = report_learn(report, item);

    report->last_ms = item->record.time_ms;
    if (err == TALLY_OK && work->archive->store != NULL && report_allowed(item))
        err = inventory_add(&work->inventory, item->record.index, &item->event);
    hash_leaf(item->leaf.data, item->leaf.size, &hash);
    return err == TALLY_OK ? tiles_add(&work->builder, &hash, put_tile, work, &report->refusal)
                           : err;
}

static enum tally_err put_bundle(struct work *work, uint64_t index, uint32_t width)
{
    struct report *report = work->report;
    struct region *region = report->of_row;
    struct bytes leaves[TILES_WIDTH];
    char path[TILES_PATH_SIZE];
    size_t size = 0;

    region_reset(region);
    for (uint32_t i = 0; i < width; i++) {
        struct replay_item item;
        enum tally_err err = mirror_record(report->reader, index * TILES_WIDTH + i,
                                           region_arena(region), &item, &report->refusal);

        if (err == TALLY_OK) err = take_record(work, &item);
        if (err != TALLY_OK) return err;
        leaves[i] = item.leaf;
        size += tiles_leaf_size(item.leaf.size);
    }
    uint8_t *bundle = region_alloc(region, size);
    struct bytes_writer writer = bytes_writer(bundle, size);

    for (uint32_t i = 0; i < width; i++) tiles_bundle_put(&writer, leaves[i]);
    tiles_path(TILES_BUNDLE, index, width, path);
    return zip_writer_add(&work->zip, path, bytes_of(bundle, size));
}

static enum tally_err put_log(struct work *work)
{
    struct report *report = work->report;
    const uint64_t size = mirror_reader_size(report->reader);
    const struct links links = mirror_links(report->reader, report->arena);
    enum tally_err err =
        zip_writer_add(&work->zip, "checkpoint", mirror_checkpoint(report->reader)->note);

    for (uint32_t i = 0; i < links.count && err == TALLY_OK; i++) {
        char name[TILES_PATH_SIZE];

        export_link_name(i, name);
        err = zip_writer_add(&work->zip, name, links.list[i]);
    }
    for (uint64_t index = 0; index * TILES_WIDTH < size && err == TALLY_OK; index++) {
        err = report_continues(report);
        if (err == TALLY_OK)
            err = put_bundle(work, index, tiles_width(TILES_BUNDLE, index, size));
        work->archive->progress(report->context, work->builder.size, size);
    }
    return err == TALLY_OK ? tiles_finish(&work->builder, put_tile, work, &report->refusal)
                           : err;
}

static enum tally_err put_part(struct work *work, const struct document_id *id, bool salt,
                               struct bytes content)
{
    char name[DOCUMENT_NAME_SIZE], path[sizeof "documents/" + DOCUMENT_NAME_SIZE];

    (void)snprintf(path, sizeof path, "documents/%s", documents_name(id, salt, name));
    return zip_writer_add(&work->zip, path, content);
}

static enum tally_err put_document(struct work *work, const struct inventory_entry *entry)
{
    const struct documents *store = work->archive->store;
    char salt[DOCUMENT_SALT_LINE_SIZE];
    struct document document = {0};
    struct tally_diag diag = {""};
    enum tally_err err = documents_get(store, &entry->id, &document, &diag);

    if (err == TALLY_E_NOT_FOUND || err == TALLY_E_CORRUPT) {
        work->archive->missing += !entry->withheld || err == TALLY_E_CORRUPT;
        return TALLY_OK;
    }
    if (documents_out_of_scope(store, err)) return TALLY_OK;
    if (err != TALLY_OK) return fail(&work->report->refusal, err, "%s", diag.text);
    err = put_part(work, &entry->id, false, bytes_of(document.data, (size_t)document.size));
    if (err == TALLY_OK && entry->id.salted)
        err = put_part(work, &entry->id, true, document_salt_line(document.salt, salt));
    document_free(&document);
    return err;
}

static bool is_wanted(const struct work *work, const struct inventory_entry *entry)
{
    return !entry->erased && (!work->archive->only_texts || strcmp(entry->role, "name") == 0 ||
                              strcmp(entry->role, "reason") == 0);
}

static enum tally_err put_documents(struct work *work)
{
    const struct inventory *inventory = &work->inventory;
    enum tally_err err = TALLY_OK;

    inventory_finish(&work->inventory);
    for (uint32_t i = 0; i < inventory->count && err == TALLY_OK; i++) {
        err = report_continues(work->report);
        if (err == TALLY_OK && is_wanted(work, &inventory->entries[i]))
            err = put_document(work, &inventory->entries[i]);
    }
    return err;
}

enum tally_err log_archive_write(struct log_archive *archive)
{
    struct report *report = archive->report;
    struct work *work = alloc_or_stop(sizeof *work);

    *work = (struct work){.archive = archive, .report = report};
    zip_writer_begin(&work->zip, LOG_ARCHIVE_SIZE_MAX, &report->refusal);
    enum tally_err err = put_log(work);
    const bool has_log = err == TALLY_OK;

    if (has_log && archive->store != NULL) err = put_documents(work);
    err = zip_writer_end(&work->zip, err, &archive->fd, &archive->size);
    inventory_close(&work->inventory);
    free(work);
    if (err != TALLY_E_TOO_LARGE) return err;
    return fail(&report->refusal, err,
                "the export exceeds %d MiB or %d files, the limits of its zip file; %s",
                LOG_ARCHIVE_SIZE_MAX >> 20, ZIP_WRITER_ENTRIES_MAX,
                has_log ? "choose fewer documents, or use 'tally export --with-documents'"
                        : "write it as a folder with 'tally export'");
}
