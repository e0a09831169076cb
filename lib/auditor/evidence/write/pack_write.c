/* Writes the files of a pack, once its records are selected.
 *
 * The receipts and the status proofs are written first, and are then read back and verified.
 * The documents and the page are derived from what was read, by the verifier's own code, so a
 * pack that was written without an error verifies. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auditor/diff/diff.h"
#include "auditor/evidence/pack/pack_account.h"
#include "auditor/evidence/pack/pack_archive.h"
#include "auditor/evidence/pack/pack_documents.h"
#include "auditor/evidence/pack/pack_hunks.h"
#include "auditor/evidence/write/pack_work.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/text.h"

/* ---- receipts and status proofs ---------------------------------------------------------- */

static enum tally_err make_folder(const char *path, struct tally_diag *diag)
{
    if (mkdir(path, 0755) == 0) return TALLY_OK;
    return fail(diag, TALLY_E_IO, "%s: %s%s", path, strerror(errno), file_remedy(errno));
}

/* The thousands of small files are not synced one by one; pack_read() reads each again. */
static enum tally_err write_file(const char *out, const char *name, struct bytes data,
                                 struct tally_diag *diag)
{
    const char *path = PACK_FILE(out, name);
    FILE *file = fopen(path, "wbx");
    bool written = file != NULL && fwrite(data.data, 1, data.size, file) == data.size;

    if (file != NULL) written &= fclose(file) == 0;
    if (written) return TALLY_OK;
    return fail(diag, TALLY_E_IO, "%s: %s", path, strerror(errno));
}

static enum tally_err write_receipt(struct pack_work *work, const char *out, uint64_t index,
                                    const struct proof_extra *extra)
{
    struct bytes file;
    enum tally_err err;

    arena_reset(work->item);
    err = prover_receipt(work->prover, index, extra, work->item, &file, &work->diag);
    return err == TALLY_OK ? write_file(out, PACK_PATH(index), file, &work->diag) : err;
}

enum tally_err pack_add_chain(struct pack_work *work, struct proof_extra *extra)
{
    struct report *report = work->report;
    struct links *links = &work->links;
    enum tally_err err = TALLY_OK;

    if (!work->has_links && report->source != NULL)
        err = source_read_links(report->source, links, &work->diag);
    else if (!work->has_links)
        *links = mirror_links(report->reader, report->arena);
    work->has_links = true;
    extra->chain_count = proof_extra_chain_fits(links->list, links->count);
    if (links->count > 0) extra->chain = links->list + links->count - extra->chain_count;
    return err;
}

static enum tally_err write_receipts(struct pack_work *work, const char *out)
{
    struct output *output = work->report->output;
    const uint64_t size = work->report->checkpoint->checkpoint.size;
    struct progress progress = output_progress(output, PROGRESS_RECORDS);
    enum tally_err err = disk_is_empty(out) ? TALLY_OK : make_folder(out, &work->diag);

    if (err == TALLY_OK) err = make_folder(PACK_FILE(out, PACK_RECEIPTS), &work->diag);
    qsort(work->records, work->count, sizeof *work->records, pack_compare_numbers);
    for (uint32_t i = 0; i < work->count && err == TALLY_OK; i++) {
        err = write_receipt(work, out, work->records[i], NULL);
        progress_show(&progress, i + 1, work->count);
    }
    /* All receipts have the same checkpoint, so only the newest one carries the chain. */
    if (err == TALLY_OK) err = pack_add_chain(work, &work->extra);
    if (err == TALLY_OK) err = write_receipt(work, out, size - 1, &work->extra);
    progress_end(&progress);
    return err;
}

static enum tally_err write_proof(void *context, uint64_t number, struct bytes proof)
{
    struct pack_work *work = context;

    return write_file(work->folder, work->proof_names[number], proof, &work->diag);
}

enum tally_err pack_write_files(struct pack_work *work)
{
    const char *out = work->folder;
    enum tally_err err = write_receipts(work, out);

    if (err == TALLY_OK && work->proofs_count > 0)
        err = make_folder(PACK_FILE(out, PACK_STATUS), &work->diag);
    return err == TALLY_OK ? spool_each(&work->proofs, write_proof, work, &work->diag) : err;
}

/* ---- documents --------------------------------------------------------------------------- */

static enum tally_err write_document(const char *out, const struct document *document,
                                     struct tally_diag *diag)
{
    char path[PACK_FILE_SIZE], stem[PACK_STEM_SIZE], name[PACK_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/" PACK_DOCUMENTS, out);
    enum tally_err err = disk_exists(path) ? TALLY_OK : make_folder(path, diag);
    (void)snprintf(path, sizeof path, "%s/%s.salt", out,
                   pack_document_stem(&document->id, stem));
    if (err == TALLY_OK && document->id.salted)
        err = document_salt_write(path, document->salt, 0644, false, diag);
    (void)snprintf(name, sizeof name, "%s%s", stem, pack_document_extension(document));
    return err == TALLY_OK
               ? write_file(out, name, bytes_of(document->data, (size_t)document->size), diag)
               : err;
}

/* Marks as visited the names that a compromise voids. The page, whose released editions cannot
 * change, would show one that the successor of a compromised key recorded. */
static enum tally_err skip_void_names(const struct pack *pack)
{
    struct naming_index naming = {0};
    enum tally_err err = TALLY_OK;

    /* Backwards, because a compromise is declared after the name. */
    for (uint32_t at = pack->count; err == TALLY_OK && at-- > 0;) {
        const struct replay_item *item = pack->records[at].item;

        if (!report_allowed(item)) continue;
        err = naming_add(&naming, item->record.index, &item->event);
        if (item->event.type == EVENT_PRINCIPAL_NAMED &&
            naming_is_compromised(&naming, item->event.actor, item->record.index, UINT64_MAX))
            for (uint32_t i = 0; i < pack->documents_count; i++)
                if (pack->documents[i].position == at &&
                    strcmp(pack->documents[i].role, "name") == 0)
                    pack->documents[i].file->visited = true;
    }
    naming_free(&naming);
    return err == TALLY_OK ? naming.err : err;
}

/* Copies the documents from the store. One that the store cannot supply is left out, because
 * the page then says so. */
static enum tally_err copy_documents(struct report *report, const struct documents *store,
                                     const struct pack *pack)
{
    const bool anonymous = report->pack_without != NULL;
    uint32_t missing = 0, personal = 0;

    for (uint32_t i = 0; i < pack->documents_count; i++)
        pack->documents[i].file->visited = false;
    enum tally_err err = skip_void_names(pack);

    for (uint32_t i = 0; i < pack->documents_count && err == TALLY_OK; i++) {
        struct pack_file *file = pack->documents[i].file;
        struct document document = {0};
        struct tally_diag diag = {""};

        if (pack->documents[i].erased_by != 0 || file->visited || (anonymous && file->personal))
            continue;
        file->visited = true;
        const enum tally_err found = documents_get(store, &file->id, &document, &diag);
        if (found == TALLY_OK)
            err = write_document(pack->directory, &document, &report->refusal);
        else if (documents_out_of_scope(store, found))
            report->pack_out_of_scope++;
        else if (found == TALLY_E_BUSY ||
                 (store->backend != NULL && found != TALLY_E_NOT_FOUND &&
                  found != TALLY_E_CORRUPT)) {
            if (report->pack_store == NULL)
                output_note(report->output,
                            "--without=documents writes a pack without the store");
            report->refusal = diag;
            err = found;
        } else if (found != TALLY_E_NOT_FOUND)
            output_note(report->output, "the pack omits a document: %s", diag.text);
        missing += found == TALLY_E_NOT_FOUND;
        personal += found == TALLY_OK && file->personal;
        document_free(&document);
    }
    if (missing > 0)
        output_note(report->output,
                    "the store %s lacks %u of the documents, so the page lists them as absent; "
                    "--documents=DIR selects another store",
                    store->path, missing);
    if (report->pack_out_of_scope > 0)
        output_note(
            report->output,
            "warning: %u of the documents are outside your scope, so the page lists them "
            "as absent; ask for roles that cover their subjects, such as base and principal",
            report->pack_out_of_scope);
    if (personal > 0)
        output_note(
            report->output,
            "%u of the pack's documents may hold names or other personal data, which a later "
            "erasure will not remove from it; --without=personal leaves them out",
            personal);
    return err;
}

static enum tally_err add_documents(struct report *report, struct pack *pack)
{
    struct tally_diag diag = {""};
    struct documents store;
    enum tally_err err = TALLY_OK;

    if (pack->documents_count == 0 || text_same(report->pack_without, "documents"))
        return TALLY_OK;
    if (report->pack_store != NULL)
        store = *report->pack_store;
    else
        err = documents_choose(report->documents.client, report->documents.folder,
                               &pack->ledger_id, &store, &diag);
    if (err != TALLY_OK && store.configured) {
        report->refusal = diag;
        return err;
    }
    if (err != TALLY_OK) {
        output_note(report->output, "the pack has no documents: %s", diag.text);
        return TALLY_OK;
    }
    err = copy_documents(report, &store, pack);
    return err == TALLY_OK ? pack_read_documents(pack) : err;
}

/* ---- the page ---------------------------------------------------------------------------- */

const char *pack_subject_of(const struct report *report)
{
    return report->subject != NULL ? report->subject
                                   : report->scopes[REPORT_ENVIRONMENT].subject;
}

/* What `tally report pack` prints about each subject of the pack. */
struct pack_row {
    const char *subject;
    uint64_t records;               /* in the subject's history */
    const char *proven;             /* "complete" if the pack has them all, or NULL */
    struct row_texts named_authors; /* by the start of a run or the registration of a version */
    const char *named_by;           /* the actor whose statement they are, or NULL */
};

static const struct row_column columns[] = {
    {"subject", TEXT_AT(struct pack_row, subject)},
    {"records", NUMBER_AT(struct pack_row, records)},
    {"proven", TEXT_AT(struct pack_row, proven)},
    {"named_authors", TEXTS_AT(struct pack_row, named_authors), .is_sparse = true},
    {"named_by", TEXT_AT(struct pack_row, named_by), .is_sparse = true},
};
const struct row_layout pack_row_layout = {ROW_LAYOUT(struct pack_row, columns),
                                           .head_count = 3};

static struct row_texts named_authors_of(struct region *region, const struct event *event)
{
    struct row_texts names = {.count = 0};

    for (uint32_t i = 0; i < event->authors.count; i++)
        REGION_APPEND(region, names.items, names.count, event->authors.items[i]);
    return names;
}

static enum tally_err add_rows(struct report *report, const struct pack *pack)
{
    MAP_OF(const struct event *)
    statements = {0}; /* the events that name authors, by subject */
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < pack->count; i++) {
        const struct replay_item *item = pack->records[i].item;

        if (report_allowed(item) && item->event.authors.count > 0)
            *REGION_MAP_PUT(report->region, &statements, item->event.subject) = &item->event;
    }
    for (uint32_t i = 0; i < pack->subjects_count && err == TALLY_OK; i++) {
        const struct event **statement = MAP_GET(&statements, pack->subjects[i].name);
        struct pack_row row = {.subject = pack->subjects[i].name,
                               .records = pack->subjects[i].story.records,
                               .proven = pack->subjects[i].complete ? "complete" : NULL};

        if (statement != NULL) {
            row.named_authors = named_authors_of(report->region, *statement);
            row.named_by = (*statement)->actor;
        }
        err = report_add(report, &row);
    }
    return err;
}

static void note_expired(const struct report *report, const struct pack *pack)
{
    for (uint32_t i = 0; i < pack->verdicts_count; i++)
        if (pack->verdicts[i].expired)
            output_note(report->output,
                        "the verdict for %s in %s is as of the ledger's newest record, and has "
                        "expired since then; 'tally check' gives the present answer",
                        pack->verdicts[i].version, pack->verdicts[i].environment);
}

static void note_account(const struct report *report, const struct pack *pack)
{
    char text[PACK_ACCOUNT_TEXT_SIZE];

    if (pack_has_account(pack))
        output_note(report->output, "interval: %s", pack_account_text(pack->account, text));
}

enum tally_err pack_write_page(struct report *report, const char *out)
{
    struct pack_hunks hunks = {.proposer = &diff_lines};
    struct pack_findings findings = {0};
    struct pack pack = {.directory = out,
                        .region = report->region,
                        .findings = &findings,
                        .edition = PACK_EDITION,
                        .hunks = &hunks,
                        .question = {.has_from = report->has_from,
                                     .has_to = report->has_to,
                                     .from_ms = report->from_ms,
                                     .to_ms = report->to_ms}};
    struct bytes page = {0}, diff = {0};
    enum tally_err err = disk_read_trust(report->trust_file, LIMIT_TRUST_FILE_SIZE,
                                         report->arena, &pack.trust, &report->refusal);

    (void)snprintf(pack.question.subject, sizeof pack.question.subject, "%s",
                   pack_subject_of(report));
    if (err == TALLY_OK) err = pack_read(report->output, &pack);
    if (err == TALLY_OK) err = pack_read_attachments(&pack);
    if (err == TALLY_OK) err = add_documents(report, &pack);
    if (findings.faults_count > 0)
        tally_diag_set(&report->refusal, "%s: %s", findings.faults[0].file,
                       findings.faults[0].text);
    if (err == TALLY_OK) note_expired(report, &pack);
    if (err == TALLY_OK) note_account(report, &pack);
    if (err == TALLY_OK) err = pack_page(&pack, &page);
    if (err == TALLY_OK) err = pack_hunks_file(&hunks, report->arena, &diff);
    pack_hunks_free(&hunks);
    if (err == TALLY_OK && diff.size > 0)
        err = write_file(out, PACK_DIFF, diff, &report->refusal);
    if (err == TALLY_OK)
        err = write_file(out, PACK_GUIDE, text_bytes(pack_guide), &report->refusal);
    if (err == TALLY_OK)
        err = file_create(PACK_FILE(out, PACK_PAGE), page, 0644, &report->refusal);
    free((void *)page.data);
    return err == TALLY_OK ? add_rows(report, &pack) : err;
}

/* ---- the zip file ------------------------------------------------------------------------ */

enum tally_err pack_write_zip(const char *folder, const char *path, struct tally_diag *diag)
{
    size_t size = 0;
    int fd = -1;
    enum tally_err err = pack_archive_write(folder, &fd, &size, diag);

    if (err != TALLY_OK) return err;
    uint8_t *content = malloc(size);

    if (content == NULL)
        err = TALLY_E_NO_MEMORY;
    else if (!file_read_at(fd, content, size, 0))
        err = fail(diag, TALLY_E_IO, "cannot read the temporary zip file: %s", strerror(errno));
    else
        err = file_create(path, bytes_of(content, size), 0644, diag);
    free(content);
    (void)close(fd);
    return err;
}
