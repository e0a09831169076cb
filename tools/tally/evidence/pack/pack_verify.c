/* Verifies a pack: each receipt against the trust file, and the page against the other files.
 *
 * The page's second line gives the edition and the question. The page is generated again and
 * must be identical. Before that, its links tell which files are missing, so that a removed
 * file is reported under its own name and not as a difference in the page. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/decimal.h"
#include "base/text/out_values.h"
#include "client/workflow/register/folder.h"
#include "evidence/pack/pack_documents.h"
#include "evidence/pack/pack_hunks.h"
#include "formats/event/event_types.h"
#include "formats/note/trust_history.h"
#include "log/recoveries.h"
#include "output/out.h"
#include "program/allocated.h"
#include "program/region.h"

enum {
    PAGE_SIZE_MAX = 512 * 1024 * 1024,
    EXCERPT_SIZE = 60,
};

struct check {
    struct output *output;
    struct bytes page; /* as it is in the folder */
    struct pack pack;
    struct pack_hunks hunks;
    struct pack_model model;
    struct recoveries recoveries;
    json_t *matches; /* the versions that have the model's files */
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
    static const char begin[] = "<!doctype html>\n<!-- tally-pack v";
    struct pack_question *question = &check->pack.question;
    const char *at = (const char *)check->page.data + sizeof begin - 1;
    uint64_t edition = 0;

    if (!bytes_begin_with(check->page, bytes_of(begin, sizeof begin - 1)))
        return pack_fault(&check->pack, PACK_PAGE, TALLY_E_MALFORMED,
                          "the file does not start with the header of an evidence page");
    const struct bytes number = next_word(&at), subject = next_word(&at);
    const bool whole =
        decimal_parse((const char *)number.data, number.size, UINT32_MAX, &edition) &&
        subject.size < sizeof question->subject &&
        take_limit(&at, &question->has_from, &question->from_ms) &&
        take_limit(&at, &question->has_to, &question->to_ms);

    if (whole && edition > PACK_EDITION)
        return pack_fault(&check->pack, PACK_PAGE, TALLY_E_LEVEL,
                          "the page has edition %llu, which this release does not support; "
                          "verify it with a newer tally",
                          (unsigned long long)edition);
    if (whole) memcpy(question->subject, subject.data, subject.size);
    if (whole && edition > 0 && event_subject_kind(question->subject, NULL) != SUBJECT_NONE) {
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
    if (err != TALLY_OK) return pack_fault(pack, PACK_PAGE, err, "%s", tally_err_text(err));
    return take_question(check);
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

    if (check->pack.edition < 4) return TALLY_OK;
    const enum tally_err err =
        disk_read(path, strlen(pack_guide), region_arena(check->pack.region), &text, NULL);

    if (err == TALLY_E_NOT_FOUND) return pack_missing(&check->pack, PACK_GUIDE);
    if (err == TALLY_OK && bytes_equal(text, text_bytes(pack_guide))) return TALLY_OK;
    return pack_fault(&check->pack, PACK_GUIDE, TALLY_E_MISMATCH, "the file was changed");
}

/* Copies the rest of the line from the first byte that differs. A NUL follows each page. */
static void excerpt(struct bytes page, size_t at, char to[EXCERPT_SIZE])
{
    const char *rest = (const char *)page.data + at;

    (void)snprintf(to, EXCERPT_SIZE, "%.*s", (int)strcspn(rest, "\n"), rest);
}

static enum tally_err compare_page(struct check *check)
{
    char says[EXCERPT_SIZE], should[EXCERPT_SIZE];
    struct bytes page = {0};
    size_t at = 0, line = 1;
    const enum tally_err err = pack_page(&check->pack, &page);

    if (err != TALLY_OK) return pack_fault(&check->pack, PACK_PAGE, err, "%s", "");
    while (at < page.size && at < check->page.size && page.data[at] == check->page.data[at])
        line += page.data[at++] == '\n';
    const bool same = at == page.size && at == check->page.size;
    excerpt(check->page, at, says);
    excerpt(page, at, should);
    free((void *)page.data);
    if (pack_hunks_check(&check->hunks, &check->pack) != TALLY_OK) return TALLY_E_MISMATCH;
    return same ? TALLY_OK
                : pack_fault(&check->pack, PACK_PAGE, TALLY_E_MISMATCH,
                             "line %zu does not match the records: '%s' should be '%s'", line,
                             says, should);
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
            out_push(check->matches, json_string(subject->name));
    }
    tally_manifest_free(&whole);
    folder_tell(&check->output->reporter, model->manifest);
    if (json_array_size(check->matches) > 0) return TALLY_OK;
    return pack_fault(&check->pack, model->directory, TALLY_E_MISMATCH,
                      "these are not the files of %s; their manifest root is %s",
                      of_version ? pack->question.subject : "any version in the pack",
                      OUT_HEX(model->manifest->root.bytes));
}

/* ---- output ------------------------------------------------------------------------------ */

/* A pack of an early edition may lack a recovery's record, and anybody can remove one and
 * generate the page again. The trust file's newest recovery is therefore listed too. */
static enum tally_err find_recoveries(struct check *check)
{
    const struct pack *pack = &check->pack;
    struct bytes_writer unused = bytes_writer(NULL, 0);
    struct trust_end newest = {0};
    enum tally_err err = trust_history_read(pack->trust, &unused, &newest, NULL);

    for (uint32_t i = 0; i < pack->count && err == TALLY_OK; i++) {
        const struct replay_item *item = pack->records[i].item;

        if (!item->record.event.decision.allowed) continue;
        if (item->event.type == EVENT_LEDGER_RECOVERED && item->record.index == newest.records)
            newest.time_ms = 0;
        recoveries_learn(&check->recoveries, &item->event);
    }
    if (err == TALLY_OK && newest.time_ms != 0 && newest.records < pack->size)
        recoveries_add(&check->recoveries, newest.records, newest.time_ms);
    return err;
}

static json_t *verdict_json(const struct pack *pack, const struct pack_verdict *verdict)
{
    const struct tally_answer *answer = verdict->answer;
    json_t *warnings = json_array(), *texts = json_array(), *inputs = json_array();
    json_t *approvers = json_array();
    const char *reason = verdict->expired ? "verdict_expired" : verdict->reason;

    for (size_t i = 0; i < answer->inputs_count; i++)
        out_push_pack(inputs, "{s:s, s:o}", "subject", answer->inputs[i].subject,
                      "manifest_root", out_json_hash(answer->inputs[i].manifest_root));
    for (size_t i = 0; i < answer->warnings_count; i++) {
        out_push(warnings, json_string(answer->warnings[i].type));
        out_push(texts, json_string(answer->warnings[i].text));
    }
    for (size_t i = 0; i < answer->check.approvers_count; i++)
        out_push(approvers, json_string(answer->check.approvers[i]));
    return json_pack("{s:s, s:s, s:b, s:s, s:s, s:s, s:o, s:o, s:o, s:o, s:o, s:o}", "version",
                     verdict->version, "environment", verdict->environment, "may_run",
                     reason[0] == '\0', "reason", reason, "why", answer->check.why, "recipe",
                     answer->recipe, "approvers", approvers, "warnings", warnings,
                     "warning_texts", texts, "inputs", inputs, "as_of",
                     out_json_time(pack->time_ms), "valid_until",
                     out_json_time_or_null(answer->valid_until_ms));
}

static json_t *documents_json(const struct pack *pack)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < pack->documents_count; i++) {
        const struct pack_document *document = &pack->documents[i];
        const bool present = pack_document_present(document);
        const char *state = document->erased_by != 0 ? "erased" : "absent";

        out_push_pack(list, "{s:o, s:s, s:o, s:s, s:s?}", "record",
                      out_json_number(pack->records[document->position].index), "role",
                      document->role, "hash", out_json_hash(document->file->id.hash.bytes),
                      "state", present ? "verified" : state, "file",
                      present ? document->file->path : NULL);
    }
    return list;
}

static void print_documents(const struct check *check)
{
    enum { LISTED_MAX = 20 };
    const struct pack *pack = &check->pack;
    uint32_t absent = 0, listed = 0;

    for (uint32_t i = 0; i < pack->documents_count; i++)
        absent += !pack_document_present(&pack->documents[i]);
    if (pack->documents_count > 0)
        out_line(check->output, "documents", "%u of %u, each matching the hash in its record",
                 pack->documents_count - absent, pack->documents_count);
    for (uint32_t i = 0; i < pack->documents_count; i++) {
        const struct pack_document *document = &pack->documents[i];

        if (pack_document_present(document) || listed++ >= LISTED_MAX) continue;
        out_line(check->output, document->erased_by != 0 ? "erased" : "absent",
                 "%s of record %llu", document->role,
                 (unsigned long long)pack->records[document->position].index);
    }
    if (absent > LISTED_MAX)
        out_line(check->output, "absent", "%u more, which --json lists", absent - LISTED_MAX);
}

static json_t *omitted_json(const struct pack *pack)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < pack->subjects_count; i++)
        if (pack_count_omitted(&pack->subjects[i]) > 0)
            out_push_pack(list, "{s:s, s:o}", "subject", pack->subjects[i].name, "records",
                          out_json_number(pack_count_omitted(&pack->subjects[i])));
    return list;
}

static void print_omitted(const struct check *check)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < check->pack.subjects_count; i++)
        count += pack_count_omitted(&check->pack.subjects[i]);
    if (count > 0)
        out_line(check->output, "omitted", "at least %llu of the records about its subjects",
                 (unsigned long long)count);
}

static json_t *result_json(const struct check *check, enum tally_err err)
{
    const struct pack *pack = &check->pack;
    json_t *complete = json_array(), *verdicts = json_array();

    for (uint32_t i = 0; err == TALLY_OK && i < pack->verdicts_count; i++)
        out_push(verdicts, verdict_json(pack, &pack->verdicts[i]));
    for (uint32_t i = 0; err == TALLY_OK && i < pack->subjects_count; i++)
        if (pack->subjects[i].complete) out_push(complete, json_string(pack->subjects[i].name));
    return json_pack(
        "{s:b, s:s, s:s, s:i, s:o, s:o, s:o, s:o, s:o, s:O, s:o, s:O, s:o}", "ok",
        err == TALLY_OK, "pack", check->pack.directory, "subject", pack->question.subject,
        "records", (int)pack->count, "size", out_json_number(pack->size), "as_of",
        out_json_time(pack->time_ms), "complete", complete, "verdicts", verdicts, "documents",
        err == TALLY_OK ? documents_json(pack) : json_array(), "faults", check->pack.faults,
        "recoveries", recoveries_json(&check->recoveries), "matches", check->matches, "omitted",
        err == TALLY_OK ? omitted_json(pack) : json_array());
}

static void print_verdict(struct output *output, const struct pack_verdict *verdict)
{
    const struct tally_answer *answer = verdict->answer;
    const bool ends = answer->valid_until_ms != 0, automatic = answer->recipe[0] != '\0';

    if (verdict->reason[0] != '\0') {
        out_line(output, "verdict", "%s may not run in %s: %s [%s]", verdict->version,
                 verdict->environment, answer->check.why, verdict->reason);
        return;
    }
    out_line(output, "verdict", "%s %s in %s%s%s%s%s%s%s", verdict->version,
             verdict->expired ? "was permitted" : "may run", verdict->environment,
             ends ? " until " : "", ends ? OUT_TIME_MS(answer->valid_until_ms) : "",
             automatic ? ", approved automatically by " : "", answer->recipe,
             answer->warnings_count > 0 ? ", with a warning" : "",
             verdict->expired ? "; this verdict has expired, so ask 'tally check'" : "");
}

static void print_text(const struct check *check)
{
    const struct pack *pack = &check->pack;
    const char *origin = (const char *)pack->checkpoint.data;
    char complete[PACK_TEXT_SIZE];

    out_line(check->output, "about", "%s", pack->question.subject);
    out_line(check->output, "ledger", "%.*s", (int)strcspn(origin, "\n"), origin);
    out_line(check->output, "as of", "%s, when it had %llu records", OUT_TIME_MS(pack->time_ms),
             (unsigned long long)pack->size);
    for (uint32_t i = 0; i < pack->verdicts_count; i++)
        print_verdict(check->output, &pack->verdicts[i]);
    out_line(check->output, "complete", "%s", pack_tell_complete(pack, complete));
    print_omitted(check);
    recoveries_print(check->output->out, &check->recoveries);
    out_line(check->output, "records", "%u, each proven by its receipt", pack->count);
    print_documents(check);
    JSON_EACH (check->matches, item)
        out_line(check->output, "folder", "has the files of %s", json_string_value(item));
    out_line(check->output, "trust", "%s", check->output->trust);
    (void)fprintf(check->output->out,
                  "no file was changed, and the page matches the records\n");
}

static enum tally_err check_expiry(const struct check *check)
{
    if (check->pack.expires_s == 0 || clock_wall_ms() / 1000 < check->pack.expires_s)
        return TALLY_OK;
    return pack_fault(&check->pack, "trust file", TALLY_E_STALE, "it expired at %s",
                      OUT_TIME_S(check->pack.expires_s));
}

static enum tally_err print_result(const struct check *check, enum tally_err err)
{
    const enum tally_err printed =
        check->output->json ? out_json(check->output, result_json(check, err)) : TALLY_OK;

    if (printed != TALLY_OK) return printed;
    if (!check->output->json && err == TALLY_OK) print_text(check);
    JSON_EACH (check->pack.faults, fault)
        output_note(check->output, "%s", out_text_or_null(fault, "message"));
    return err;
}

enum tally_err pack_verify(struct output *output, const char *directory, struct bytes trust,
                           struct pack_model model)
{
    struct check check = {
        .output = output, .pack = {.directory = directory, .trust = trust}, .model = model};

    check.pack.region = region_open();
    check.pack.faults = json_array();
    check.recoveries.region = check.pack.region;
    check.matches = json_array();
    check.pack.hunks = &check.hunks;
    const enum tally_err page = read_page(&check);
    enum tally_err err = pack_read(output, &check.pack);
    if (page == TALLY_OK && check.pack.size > 0) {
        const enum tally_err missing = compare_receipts(&check);

        if (err == TALLY_OK) err = missing;
        if (err == TALLY_OK) err = pack_read_attachments(&check.pack);
        if (err == TALLY_OK) err = read_diff(&check);
        if (err == TALLY_OK) err = compare_verdicts(&check);
        if (err == TALLY_OK) err = compare_documents(&check);
        if (err == TALLY_OK) err = compare_page(&check);
        if (err == TALLY_OK) err = compare_guide(&check);
    }
    if (err == TALLY_OK) err = page;
    if (err == TALLY_OK) err = check_expiry(&check);
    if (err == TALLY_OK) err = compare_model(&check);
    if (err == TALLY_OK) err = find_recoveries(&check);
    err = print_result(&check, err);
    pack_hunks_free(&check.hunks);
    json_decref(check.matches);
    json_decref(check.pack.faults);
    region_close(check.pack.region);
    return err;
}
