#include "auditor/evidence/pack/pack_documents.h"

#include <string.h>
#include <sys/stat.h>

#include "auditor/evidence/pack/pack_folder.h"
#include "base/count.h"
#include "base/map.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/erasure_index.h"
#include "program/region.h"

enum { DATA_CLASS_PERSONAL = 4 };

static const char *const extensions[] = {".txt", ".pdf", ".zip", ".bin"};

const char *pack_document_stem(const struct document_id *id, char to[PACK_STEM_SIZE])
{
    (void)snprintf(to, PACK_STEM_SIZE, PACK_DOCUMENTS "/%s%s", id->salted ? "salted-" : "",
                   OUT_HEX(id->hash.bytes));
    return to;
}

const char *pack_document_extension(const struct document *document)
{
    const struct bytes content = bytes_of(document->data, (size_t)document->size);

    if (bytes_begin_with(content, text_bytes("%PDF-"))) return ".pdf";
    if (bytes_begin_with(content, text_bytes("PK\x03\x04"))) return ".zip";
    return strlen((const char *)content.data) == content.size &&
                   bytes_utf8((const char *)content.data, content.size)
               ? ".txt"
               : ".bin";
}

/* ---- the documents that the records name ------------------------------------------------- */

/* The records are read from the newest to the oldest. */
struct listing {
    struct pack *pack;
    struct pack_document *items;
    uint32_t count;
    MAP_OF(struct pack_file) files; /* by stem */
    struct erasure_index erasures;
    MAP_OF(bool) named; /* the set of principals whose newest name was seen */
};

static enum tally_err add_document(struct listing *listing, uint32_t position,
                                   const struct event *event, const struct event_document *from)
{
    struct region *region = listing->pack->region;
    char stem[PACK_STEM_SIZE];
    struct pack_document document = {
        .position = position,
        .role = region_strdup(region, from->role),
        .file = REGION_MAP_PUT(region, &listing->files, pack_document_stem(&from->id, stem))};

    (void)erasure_index_find(&listing->erasures, &event->hash, &from->id.hash,
                             &document.erased_by);
    document.file->id = from->id;
    document.file->personal |= from->id.salted || event->data_class == DATA_CLASS_PERSONAL;
    REGION_APPEND(region, listing->items, listing->count, document);
    return TALLY_OK;
}

static enum tally_err list_record(struct listing *listing, uint32_t position,
                                  const struct replay_item *item)
{
    const struct event *event = &item->event;
    struct event_documents documents;

    if (!item->record.event.decision.allowed) return TALLY_OK;
    if (event->type == EVENT_PRINCIPAL_NAMED) {
        if (MAP_GET(&listing->named, event->subject) != NULL) return TALLY_OK;
        (void)REGION_MAP_PUT(listing->pack->region, &listing->named, event->subject);
    }
    enum tally_err err = event_documents(event, listing->pack->scratch, &documents);
    for (uint32_t i = documents.count; i-- > 0 && err == TALLY_OK;)
        err = add_document(listing, position, event, &documents.items[i]);
    return err == TALLY_OK ? erasure_index_add(&listing->erasures, item->record.index, event)
                           : err;
}

enum tally_err pack_list_documents(struct pack *pack)
{
    struct listing listing = {.pack = pack};
    enum tally_err err = TALLY_OK;

    for (uint32_t i = pack->count; i-- > 0 && err == TALLY_OK;) {
        arena_reset(pack->scratch);
        err = list_record(&listing, i, pack->records[i].item);
    }
    struct pack_document *items = region_zalloc(pack->region, listing.count + 1, sizeof *items);
    for (uint32_t i = listing.count; i-- > 0 && err == TALLY_OK;)
        items[pack->documents_count++] = listing.items[i];
    pack->documents = items;
    erasure_index_free(&listing.erasures);
    return err;
}

/* ---- the files --------------------------------------------------------------------------- */

struct reading {
    struct pack *pack;
    MAP_OF(bool) known; /* the paths that were checked */
    size_t excerpts;    /* bytes so far */
};

/* Refuses a link, which could lead out of the pack, and a pipe, which could block. */
static enum tally_err check_file(struct reading *reading, const char *name)
{
    struct stat info;

    (void)REGION_MAP_PUT(reading->pack->region, &reading->known, name);
    if (lstat(PACK_FILE(reading->pack->directory, name), &info) != 0)
        return pack_missing(reading->pack, name);
    if (S_ISREG(info.st_mode) && info.st_size <= DOCUMENT_SIZE_MAX) return TALLY_OK;
    return pack_fault(reading->pack, name, TALLY_E_MISMATCH,
                      "it is not a regular file of at most %d bytes", DOCUMENT_SIZE_MAX);
}

static enum tally_err keep_file(struct reading *reading, const char *name,
                                const struct document *document, struct pack_file *file)
{
    struct region *region = reading->pack->region;
    size_t size = reading->excerpts < PACK_EXCERPTS_MAX ? PACK_EXCERPT_MAX : PACK_EXCERPT_MIN;

    file->size = document->size;
    file->path = region_strdup(region, name);
    if (strcmp(strrchr(name, '.'), ".txt") != 0) return TALLY_OK;
    if (size > document->size) size = (size_t)document->size;
    while ((document->data[size] & 0xc0) == 0x80) size--; /* keep the last character whole */
    reading->excerpts += size;
    file->text = (const char *)region_copy(region, bytes_of(document->data, size)).data;
    return TALLY_OK;
}

static enum tally_err refuse_changed(const struct pack *pack, const struct pack_document *entry,
                                     const char *name)
{
    const struct document_id *id = &entry->file->id;

    return pack_fault(
        pack, name, TALLY_E_MISMATCH,
        "the document%s was changed: it is not the one that record %llu names" PACK_GET_AGAIN,
        id->salted ? " or its salt" : "",
        (unsigned long long)pack->records[entry->position].index);
}

static enum tally_err read_file(struct reading *reading, const struct pack_document *entry,
                                const char *stem, const char *name)
{
    struct pack *pack = reading->pack;
    const struct document_id *id = &entry->file->id;
    char salt_name[PACK_PATH_SIZE];
    uint8_t salt[DOCUMENT_SALT_SIZE];
    struct document document = {0};
    struct tally_diag diag = {""};

    (void)snprintf(salt_name, sizeof salt_name, "%s.salt", stem);
    enum tally_err err = id->salted ? check_file(reading, salt_name) : TALLY_OK;
    const enum tally_err content = check_file(reading, name);
    if (err != TALLY_OK || content != TALLY_OK) return err != TALLY_OK ? err : content;
    if (id->salted)
        err = document_salt_read(PACK_FILE(reading->pack->directory, salt_name), salt, NULL);
    if (err != TALLY_OK) return pack_changed(pack, salt_name, TALLY_E_MISMATCH);
    err = document_load(PACK_FILE(reading->pack->directory, name), id->salted ? salt : NULL,
                        &document, &diag);
    if (err != TALLY_OK) return pack_fault(pack, name, err, "%s", diag.text);
    if (document.data == NULL || !hash_equal(&document.id.hash, &id->hash))
        err = refuse_changed(pack, entry, name);
    else if (strcmp(strrchr(name, '.'), pack_document_extension(&document)) != 0)
        err = pack_fault(pack, name, TALLY_E_MISMATCH,
                         "the file was renamed; its name must end in %s",
                         pack_document_extension(&document));
    else
        err = keep_file(reading, name, &document, entry->file);
    document_free(&document);
    return err;
}

static enum tally_err find_file(struct reading *reading, const struct pack_document *document)
{
    char stem[PACK_STEM_SIZE], name[PACK_PATH_SIZE];

    (void)pack_document_stem(&document->file->id, stem);
    for (size_t i = 0; i < COUNT(extensions); i++) {
        (void)snprintf(name, sizeof name, "%s%s", stem, extensions[i]);
        if (disk_exists(PACK_FILE(reading->pack->directory, name)))
            return read_file(reading, document, stem, name);
    }
    return TALLY_OK;
}

/* Refuses and explains a file unless find_file() has checked it. */
static enum tally_err refuse_file(void *context, const char *name)
{
    const struct reading *reading = context;
    const struct pack *pack = reading->pack;
    char stem[PACK_STEM_SIZE];

    if (MAP_GET(&reading->known, name) != NULL) return TALLY_OK;
    if (pack_ignore(pack, name)) return TALLY_OK;
    for (uint32_t i = 0; i < pack->documents_count; i++) {
        const struct pack_document *document = &pack->documents[i];

        (void)pack_document_stem(&document->file->id, stem);
        if (!text_begins(name, stem) || document->file->path != NULL) continue;
        if (document->erased_by != 0)
            return pack_fault(pack, name, TALLY_E_MISMATCH,
                              "record %llu reports the erasure of this document; remove it",
                              (unsigned long long)document->erased_by);
        if (strcmp(name + strlen(stem), ".salt") == 0)
            return pack_fault(pack, name, TALLY_E_NOT_FOUND,
                              "the document that belongs to this salt is missing");
    }
    return pack_foreign(pack, name);
}

enum tally_err pack_read_documents(struct pack *pack)
{
    struct reading reading = {.pack = pack};
    enum tally_err first = TALLY_OK, err;

    for (uint32_t i = 0; i < pack->documents_count; i++)
        pack->documents[i].file->visited = false;
    for (uint32_t i = 0; i < pack->documents_count; i++) {
        const struct pack_document *document = &pack->documents[i];

        if (document->erased_by != 0 || document->file->visited) continue;
        document->file->visited = true;
        err = find_file(&reading, document);
        if (first == TALLY_OK) first = err;
    }
    err = pack_each_file(pack, PACK_DOCUMENTS, refuse_file, &reading);
    return first == TALLY_OK ? err : first;
}

/* The pack keeps only the beginning of a verified document, so this reads and checks it
 * again. */
static enum tally_err get_document(const struct documents *store, const struct document_id *id,
                                   struct document *ret_document, struct tally_diag *diag)
{
    const struct pack *pack = store->context;
    char path[PACK_FILE_SIZE], stem[PACK_STEM_SIZE];
    uint8_t salt[DOCUMENT_SALT_SIZE];

    for (uint32_t i = 0; i < pack->documents_count; i++) {
        const struct pack_file *file = pack->documents[i].file;

        if (!pack_document_present(&pack->documents[i]) || file->id.salted != id->salted ||
            !hash_equal(&file->id.hash, &id->hash))
            continue;
        (void)snprintf(path, sizeof path, "%s/%s.salt", pack->directory,
                       pack_document_stem(id, stem));
        enum tally_err err = id->salted ? document_salt_read(path, salt, diag) : TALLY_OK;

        (void)snprintf(path, sizeof path, "%s/%s", pack->directory, file->path);
        if (err == TALLY_OK)
            err = document_load(path, id->salted ? salt : NULL, ret_document, diag);
        if (err != TALLY_OK) return err;
        if (ret_document->data != NULL && hash_equal(&ret_document->id.hash, &id->hash))
            return TALLY_OK;
        document_free(ret_document);
        return TALLY_E_CORRUPT;
    }
    return TALLY_E_NOT_FOUND;
}

struct documents pack_store(const struct pack *pack)
{
    static const struct documents_backend backend = {.get = get_document};

    return (struct documents){.backend = &backend, .context = pack};
}
