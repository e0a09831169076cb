/* Verifies a pack: each receipt against the trust file, and the page against the other files.
 *
 * The page's second line gives the edition and the question. The page is generated again and
 * must be identical. Before that, its links tell which files are missing, so that a removed
 * file is reported under its own name and not as a difference in the page. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/evidence/pack/pack_documents.h"
#include "auditor/evidence/pack/pack_folder.h"
#include "auditor/evidence/pack/pack_hunks.h"
#include "auditor/evidence/pack/pack_result.h"
#include "auditor/log/recoveries.h"
#include "base/assert.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/decimal.h"
#include "base/text/lines.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/register/folder.h"
#include "formats/event/event_types.h"
#include "formats/note/trust_history.h"
#include "output/out.h"
#include "program/allocated.h"
#include "program/region.h"

enum {
    PAGE_SIZE_MAX = 512 * 1024 * 1024,
    GUIDE_SIZE_MAX = 16 * 1024,
    EXCERPT_SIZE = 60,
};

static const char page_start[] = "<!doctype html>\n<!-- tally-pack v";

struct check {
    struct output *output;
    struct bytes page; /* as it is in the folder */
    struct pack pack;
    struct pack_hunks hunks;
    struct pack_model model;
    struct pack_findings findings;
    struct pack_result result;
};

/* ---- the page's subject and interval ----------------------------------------------------- */

/* Returns the next word of a line, and advances *at past it. */
static struct bytes next_word(const char **at)
{
    const char *from = *at + strspn(*at, " ");
    const size_t size = strcspn(from, " \n");

    *at = from + size;
    return bytes_of(from, size);
}

static bool take_limit(const char **at, bool *ret_has, uint64_t *ret_time_ms)
{
    const struct bytes word = next_word(at);

    *ret_has = !bytes_equal(word, bytes_of("-", 1));
    return !*ret_has ||
           decimal_parse((const char *)word.data, word.size, INT64_MAX, ret_time_ms);
}

/* The second line: "<!-- tally-pack vEDITION SUBJECT FROM TO -->". */
static enum tally_err take_question(struct check *check)
{
    struct pack_question *question = &check->pack.question;
    const char *at = (const char *)check->page.data + strlen(page_start);
    uint64_t edition = 0;

    if (!bytes_begin_with(check->page, text_bytes(page_start)))
        return pack_changed(&check->pack, PACK_PAGE, TALLY_E_MALFORMED);
    const struct bytes number = next_word(&at), subject = next_word(&at);
    const bool whole =
        decimal_parse((const char *)number.data, number.size, UINT32_MAX, &edition) &&
        subject.size < sizeof question->subject &&
        take_limit(&at, &question->has_from, &question->from_ms) &&
        take_limit(&at, &question->has_to, &question->to_ms);

    /* This release cannot generate the page of a newer edition, so it cannot verify it. */
    if (whole && edition > PACK_EDITION)
        return pack_fault(&check->pack, PACK_PAGE, TALLY_E_LEVEL,
                          "the page has edition %llu, which this release does not support; "
                          "verify it with a newer tally",
                          (unsigned long long)edition);
    if (whole) memcpy(question->subject, subject.data, subject.size);
    if (whole && edition_is_known((uint32_t)edition) &&
        event_subject_kind(question->subject, NULL) != SUBJECT_NONE) {
        check->pack.edition = (uint32_t)edition;
        return TALLY_OK;
    }
    return pack_fault(
        &check->pack, PACK_PAGE, TALLY_E_MALFORMED,
        "the second line of the page is not a valid header (edition, subject and interval)");
}

static enum tally_err read_page(struct check *check)
{
    const struct pack *pack = &check->pack;
    const enum tally_err err = disk_read(PACK_FILE(pack->directory, PACK_PAGE), PAGE_SIZE_MAX,
                                         region_arena(pack->region), &check->page, NULL);

    if (err == TALLY_E_NOT_FOUND) return pack_missing(pack, PACK_PAGE);
    if (err == TALLY_E_TOO_LARGE)
        return pack_fault(pack, PACK_PAGE, err, "the file is larger than the limit of %d MiB",
                          PAGE_SIZE_MAX >> 20);
    if (err != TALLY_OK) return pack_fault(pack, PACK_PAGE, err, "%s", tally_err_text(err));
    /* The header comes first, because a newer edition may end differently. */
    TRY(take_question(check));
    /* The page lists the receipts, so a part of it would make intact ones look foreign. */
    if (!bytes_contain(check->page, "</html>"))
        return pack_changed(pack, PACK_PAGE, TALLY_E_MISMATCH);
    return TALLY_OK;
}

/* ---- comparing the page with the records ------------------------------------------------- */

struct numbers {
    uint64_t *items;
    size_t count;
};

/* Returns the number after each `mark` in the page, in ascending order; free() the items. */
static struct numbers numbers_behind(struct bytes page, const char *mark)
{
    const char *at = (const char *)page.data, *end = at + page.size;
    struct numbers found = {NULL, 0};
    size_t capacity = 0;

    /* A changed byte can be a NUL. */
    while ((at = memmem(at, (size_t)(end - at), mark, strlen(mark))) != NULL) {
        at += strlen(mark);
        if (!ARRAY_RESERVE(found.items, capacity, found.count + 1)) break;
        found.count +=
            decimal_parse(at, strspn(at, "0123456789"), INT64_MAX, &found.items[found.count]);
    }
    if (found.count > 0)
        qsort(found.items, found.count, sizeof *found.items, pack_compare_numbers);
    return found;
}

static bool has_number(const struct numbers *numbers, uint64_t number)
{
    return numbers->count > 0 && bsearch(&number, numbers->items, numbers->count, sizeof number,
                                         pack_compare_numbers) != NULL;
}

/* Detects missing and surplus receipts. The page has each record's number twice, in its row and
 * in a link. If only one of them was changed, the fault is in the page and not in the
 * receipts. */
static enum tally_err compare_receipts(struct check *check)
{
    const struct pack *pack = &check->pack;
    struct numbers rows = numbers_behind(check->page, "<li id=r");
    struct numbers links = numbers_behind(check->page, "href=\"" PACK_RECEIPTS "/");
    char name[PACK_PATH_SIZE];
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < rows.count; i++)
        if (has_number(&links, rows.items[i]) &&
            !disk_exists(PACK_FILE(pack->directory, pack_path(rows.items[i], name))))
            err = pack_missing(pack, name);
    for (uint32_t i = 0; i < pack->count; i++)
        if (!has_number(&rows, pack->records[i].index) &&
            !has_number(&links, pack->records[i].index))
            err =
                pack_fault(&check->pack, pack_path(pack->records[i].index, name),
                           TALLY_E_MISMATCH, "the page does not list this receipt; remove it");
    free(rows.items);
    free(links.items);
    return err;
}

/* Detects missing status proofs. If the page has no more links than the pack has proofs, a link
 * was changed, and the fault is in the page. */
static enum tally_err compare_verdicts(struct check *check)
{
    static const char mark[] = "href=\"" PACK_STATUS "/";
    const char *at = (const char *)check->page.data, *end = at + check->page.size;
    char name[PACK_PATH_SIZE] = "", path[PACK_FILE_SIZE];
    uint32_t links = 0;

    while ((at = memmem(at, (size_t)(end - at), mark, strlen(mark))) != NULL) {
        at += strlen("href=\"");
        const int size = (int)strcspn(at, "\"");

        links++;
        (void)snprintf(path, sizeof path, "%s/%.*s", check->pack.directory, size, at);
        if (!disk_exists(path)) (void)snprintf(name, sizeof name, "%.*s", size, at);
    }
    if (name[0] == '\0' || links <= check->pack.verdicts_count) return TALLY_OK;
    return pack_missing(&check->pack, name);
}

/* Detects documents that were removed after the page was generated. */
static enum tally_err compare_documents(struct check *check)
{
    static const char mark[] = "href=\"" PACK_DOCUMENTS "/";
    const struct pack *pack = &check->pack;
    const char *at = (const char *)check->page.data, *end = at + check->page.size;
    json_t *linked = json_object(); /* stem -> path */
    char stem[PACK_STEM_SIZE];
    enum tally_err err = TALLY_OK;

    while ((at = memmem(at, (size_t)(end - at), mark, strlen(mark))) != NULL) {
        at += strlen("href=\"");
        (void)snprintf(stem, sizeof stem, "%.*s", (int)strcspn(at, ".\""), at);
        out_put(linked, stem, json_stringn(at, strcspn(at, "\"")));
    }
    for (uint32_t i = 0; i < pack->documents_count; i++) {
        const struct pack_file *file = pack->documents[i].file;
        const char *path = out_text_or_null(linked, pack_document_stem(&file->id, stem));

        if (file->path != NULL || path == NULL) continue;
        err = pack_missing(&check->pack, path);
        (void)json_object_del(linked, stem);
    }
    json_decref(linked);
    return err;
}

/* Reads the diff file, which must exist if the page links to it. */
static enum tally_err read_diff(struct check *check)
{
    const enum tally_err err = pack_hunks_read(&check->hunks, &check->pack);

    if (err != TALLY_OK || check->hunks.given != NULL ||
        !bytes_contain(check->page, "href=\"" PACK_DIFF "\""))
        return err;
    return pack_missing(&check->pack, PACK_DIFF);
}

/* Changed instructions could send a reader to a false verifier. */
static enum tally_err compare_guide(struct check *check)
{
    const char *path = PACK_FILE(check->pack.directory, PACK_GUIDE);
    struct bytes text;

    /* An unknown edition would skip the comparison. */
    ASSERT(edition_is_known(check->pack.edition));
    /* pack_read() has refused a guide in a pack whose edition has none. */
    if (!pack_has(&check->pack, EDITION_GUIDE)) return TALLY_OK;
    const enum tally_err err =
        disk_read(path, GUIDE_SIZE_MAX, region_arena(check->pack.region), &text, NULL);

    if (err == TALLY_E_NOT_FOUND) return pack_missing(&check->pack, PACK_GUIDE);
    if (err == TALLY_OK && bytes_equal(text, text_bytes(pack_guide))) return TALLY_OK;
    return pack_changed(&check->pack, PACK_GUIDE, TALLY_E_MISMATCH);
}

/* Copies the rest of the line from the first byte that differs. A NUL follows each page. */
static void excerpt(struct bytes page, size_t at, char to[EXCERPT_SIZE])
{
    const char *rest = (const char *)page.data + at;

    (void)snprintf(to, EXCERPT_SIZE, "%.*s", (int)strcspn(rest, "\n"), rest);
}

static enum tally_err refuse_page(const struct check *check, struct bytes expected)
{
    const struct pack *pack = &check->pack;
    const struct bytes page = check->page;
    char says[EXCERPT_SIZE], should[EXCERPT_SIZE];
    size_t at = 0, line = 1;

    /* The page states the hash of the diff file, which is written without a newline. */
    if (check->hunks.given != NULL && bytes_contain(check->hunks.file, "\n"))
        return pack_changed(pack, PACK_DIFF, TALLY_E_MISMATCH);
    while (at < expected.size && at < page.size && expected.data[at] == page.data[at])
        line += page.data[at++] == '\n';
    excerpt(page, at, says);
    excerpt(expected, at, should);
    return pack_fault(pack, PACK_PAGE, TALLY_E_MISMATCH,
                      "line %zu does not match the records: '%s' should be '%s'" PACK_GET_AGAIN,
                      line, says, should);
}

static enum tally_err compare_page(struct check *check)
{
    struct bytes expected = {0};
    enum tally_err err = pack_page(&check->pack, &expected);

    if (err != TALLY_OK) return pack_fault(&check->pack, PACK_PAGE, err, "%s", "");
    err = pack_hunks_check(&check->hunks, &check->pack);
    if (err == TALLY_OK && !bytes_equal(check->page, expected))
        err = refuse_page(check, expected);
    free((void *)expected.data);
    return err;
}

/* A version's pack also has the versions that it replaced or was built from. Their files must
 * not pass for its own. */
static enum tally_err compare_model(struct check *check)
{
    const struct pack *pack = &check->pack;
    const struct pack_model *model = &check->model;
    const bool of_version = event_subject_kind(pack->question.subject, NULL) == SUBJECT_VERSION;
    struct tally_manifest whole = {0};

    if (model->directory == NULL) return TALLY_OK;
    /* The first release included the files that other programs leave in a folder. */
    const bool has_whole = folder_with_leftovers(model->directory, model->manifest, &whole);

    for (uint32_t i = 0; i < pack->subjects_count; i++) {
        const struct pack_subject *subject = &pack->subjects[i];

        if (subject->root == NULL ||
            (of_version && strcmp(subject->name, pack->question.subject) != 0))
            continue;
        if (memcmp(subject->files_root, model->manifest->root.bytes, TALLY_HASH_BYTES) == 0 ||
            (has_whole && memcmp(subject->files_root, whole.root.bytes, TALLY_HASH_BYTES) == 0))
            REGION_APPEND(pack->region, check->result.matches, check->result.matches_count,
                          subject->name);
    }
    tally_manifest_free(&whole);
    folder_tell(&check->output->reporter, model->manifest);
    if (check->result.matches_count > 0) return TALLY_OK;
    return pack_fault(&check->pack, model->directory, TALLY_E_MISMATCH,
                      "these are not the files of %s; their manifest root is %s",
                      of_version ? pack->question.subject : "any version in the pack",
                      OUT_HEX(model->manifest->root.bytes));
}

/* ---- the result -------------------------------------------------------------------------- */

/* A pack of an early edition may lack a recovery's record, and anybody can remove one and
 * generate the page again. The trust file's newest recovery is therefore listed too. */
static enum tally_err find_recoveries(struct check *check)
{
    const struct pack *pack = &check->pack;
    struct bytes_writer unused = bytes_writer(NULL, 0);
    struct trust_end newest = {0};
    size_t size = pack->trust.size;
    uint8_t *trust = memcpy(region_alloc(pack->region, size), pack->trust.data, size);
    enum tally_err err = lines_tidy(trust, &size, false, NULL);

    if (err == TALLY_OK)
        err = trust_history_read(bytes_of(trust, size), &unused, &newest, NULL);
    for (uint32_t i = 0; i < pack->count && err == TALLY_OK; i++) {
        const struct replay_item *item = pack->records[i].item;

        if (!item->record.event.decision.allowed) continue;
        if (item->event.type == EVENT_LEDGER_RECOVERED && item->record.index == newest.records)
            newest.time_ms = 0;
        recoveries_learn(&check->result.recoveries, &item->event);
    }
    if (err == TALLY_OK && newest.time_ms != 0 && newest.records < pack->size)
        recoveries_add(&check->result.recoveries, newest.records, newest.time_ms);
    return err;
}

static enum tally_err check_expiry(const struct check *check)
{
    if (check->pack.expires_s == 0 || clock_wall_ms() / 1000 < check->pack.expires_s)
        return TALLY_OK;
    return pack_fault(&check->pack, "trust file", TALLY_E_STALE, "it expired at %s",
                      OUT_TIME_S(check->pack.expires_s));
}

static enum tally_err check_files(struct check *check)
{
    const enum tally_err page = read_page(check);
    enum tally_err err = pack_read(check->output, &check->pack);
    if (page == TALLY_OK && check->pack.size > 0) {
        const enum tally_err missing = compare_receipts(check);

        if (err == TALLY_OK) err = missing;
        if (err == TALLY_OK) err = pack_read_attachments(&check->pack);
        if (err == TALLY_OK) err = read_diff(check);
        if (err == TALLY_OK) err = compare_verdicts(check);
        if (err == TALLY_OK) err = compare_documents(check);
        if (err == TALLY_OK) err = compare_page(check);
        if (err == TALLY_OK) err = compare_guide(check);
    }
    if (err == TALLY_OK) err = page;
    if (err == TALLY_OK) err = check_expiry(check);
    if (err == TALLY_OK) err = compare_model(check);
    if (err == TALLY_OK) err = find_recoveries(check);
    return err;
}

static enum tally_err print_result(struct check *check, enum tally_err err)
{
    struct output *output = check->output;
    struct pack_findings *findings = &check->findings;

    check->result.is_verified = err == TALLY_OK;
    if (findings->ignored_count > 1)
        qsort((void *)findings->ignored, findings->ignored_count, sizeof *findings->ignored,
              text_compare);
    const enum tally_err printed =
        output->json ? out_json(output, pack_result_json(&check->result)) : TALLY_OK;

    if (printed != TALLY_OK) return printed;
    if (!output->json && err == TALLY_OK) pack_result_print(output, &check->result);
    pack_result_note_faults(output, &check->result);
    return err;
}

enum tally_err pack_verify(struct output *output, const char *directory, struct bytes trust,
                           struct pack_model model)
{
    struct check check = {
        .output = output, .pack = {.directory = directory, .trust = trust}, .model = model};
    struct tally_diag diag = {""};

    check.pack.region = region_open();
    check.pack.findings = &check.findings;
    check.pack.hunks = &check.hunks;
    check.result =
        (struct pack_result){.pack = &check.pack, .recoveries.region = check.pack.region};
    enum tally_err err = pack_locate(&check.pack, &output->cause, &diag);

    if (err == TALLY_E_IO)
        output_note(output, "%s", diag.text);
    else
        err = print_result(&check, err == TALLY_OK ? check_files(&check) : err);
    pack_hunks_free(&check.hunks);
    region_close(check.pack.region);
    return err;
}
