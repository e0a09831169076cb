/* Reads the receipts of a pack, and what follows from them: its records, its subjects, and
 * which of those are proven complete.
 *
 * Every receipt is verified against the trust file, is named after its record, and has the same
 * checkpoint. A problem becomes a fault that names its file, and reading continues, so that one
 * run reports every changed file. A file that the format does not define is a fault too,
 * because a reader could take it for evidence. */
#include "auditor/evidence/pack/pack.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/evidence/pack/pack_account.h"
#include "auditor/evidence/pack/pack_documents.h"
#include "auditor/evidence/pack/pack_folder.h"
#include "auditor/evidence/pack/pack_history.h"
#include "auditor/evidence/pack/pack_service.h"
#include "base/assert.h"
#include "base/fail.h"
#include "base/map.h"
#include "base/text/decimal.h"
#include "formats/event/event_types.h"
#include "formats/note/tlogproof.h"
#include "formats/receipt/receipt.h"
#include "formats/record/record.h"
#include "governance/proof/status_members.h"
#include "governance/state/subject.h"
#include "program/allocated.h"
#include "program/region.h"

enum { NOTES_MAX = 8 };

/* The lines end as Windows expects. */
const char pack_guide[] =
    "How to verify this evidence pack\r\n"
    "\r\n"
    "Do not rely on evidence.html until you have verified the pack. You need two files,\r\n"
    "and should accept neither of them from the sender of this pack unchecked:\r\n"
    "\r\n"
    "- tally-verify.html, the verifier. Tally's Debian package has it, and anybody can\r\n"
    "  build the same file from the source. Your IT department can supply it.\r\n"
    "- The ledger's trust file, from the operator of the ledger.\r\n"
    "\r\n"
    "1. Open tally-verify.html in a browser. It needs no network, and uploads nothing.\r\n"
    "2. Drop the trust file on the page, and confirm its fingerprint with the operator,\r\n"
    "   for example by telephone.\r\n"
    "3. Drop this pack on the page, as the original zip file or as a folder. Add the\r\n"
    "   model's folder if you have it.\r\n"
    "\r\n"
    "On Linux, this command gives the same verdict:\r\n"
    "\r\n"
    "    tally verify --trust=TRUST_FILE PACK [MODEL_FOLDER]\r\n"
    "\r\n"
    "Do not add, change or remove any file of the pack, including this one.\r\n";

const char *pack_path(uint64_t index, char to[PACK_PATH_SIZE])
{
    (void)snprintf(to, PACK_PATH_SIZE, PACK_RECEIPTS "/%llu.tlog-proof",
                   (unsigned long long)index);
    return to;
}

bool pack_provable(const char *subject)
{
    switch (event_subject_kind(subject, NULL)) {
    case SUBJECT_NONE:
    case SUBJECT_LEDGER:
    case SUBJECT_PRINCIPAL:
    case SUBJECT_POLICY:
    case SUBJECT_ORGANISATION:
    case SUBJECT_UNIT:
    case SUBJECT_SITE:
        return false;
    default:
        return true;
    }
}

uint32_t pack_count_complete(const struct pack *pack)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < pack->subjects_count; i++) count += pack->subjects[i].complete;
    return count;
}

const char *pack_file_path(const char *directory, const char *name, char to[PACK_FILE_SIZE])
{
    (void)snprintf(to, PACK_FILE_SIZE, "%s/%s", directory, name);
    return to;
}

/* ---- the receipts of a folder ------------------------------------------------------------ */

/* A checkpoint that some receipts contain. All have the same one unless a file was modified. */
struct pack_note {
    struct bytes note;
    uint32_t count;
};

struct reader {
    struct receipt_judge *judge;
    struct pack *pack;
    enum tally_err err; /* the first one */
    uint64_t *numbers;  /* the record indexes of the receipts found */
    uint32_t count;
    uint8_t *notes; /* each receipt's note; NOTES_MAX: unreadable */
    struct pack_note known[NOTES_MAX];
    struct bytes newest; /* the receipt that holds the completeness proof */
};

static void note_error(struct reader *reader, enum tally_err err)
{
    if (reader->err == TALLY_OK) reader->err = err;
}

/* The number in "97.tlog-proof". */
static bool number_of(const char *name, uint64_t *ret_number)
{
    const char *end = strchr(name, '.');

    return end != NULL && strcmp(end, ".tlog-proof") == 0 &&
           decimal_parse(name, (size_t)(end - name), INT64_MAX, ret_number);
}

int pack_compare_numbers(const void *a, const void *b)
{
    const uint64_t one = *(const uint64_t *)a, other = *(const uint64_t *)b;

    return one < other ? -1 : one > other;
}

static bool is_part(const struct pack *pack, const char *name)
{
    /* A pack without an edition has already failed for its page. Calling its other files
     * foreign would only mislead. */
    const bool is_unknown = pack->edition == PACK_EDITION_UNKNOWN;

    /* Nothing verifies a file that the edition does not have, so it must be refused. */
    if (strcmp(name, PACK_DIFF) == 0) return is_unknown || pack_has(pack, EDITION_DIFF_FILE);
    if (strcmp(name, PACK_GUIDE) == 0) return is_unknown || pack_has(pack, EDITION_GUIDE);
    if (strcmp(name, PACK_STATUS) == 0 || strcmp(name, PACK_DOCUMENTS) == 0)
        return is_unknown || pack_has(pack, EDITION_STATUS_PROOFS);
    return strcmp(name, PACK_PAGE) == 0 || strcmp(name, PACK_RECEIPTS) == 0;
}

/* Without their folders, the pack's own files lie next to the page, and must not be removed.
 * refuse_folder() reports that case once. */
static enum tally_err refuse_file(const struct pack *pack, const char *path)
{
    if (disk_exists(PACK_FILE(pack->directory, PACK_RECEIPTS))) return pack_foreign(pack, path);
    return TALLY_E_MISMATCH;
}

static enum tally_err refuse_folder(const struct pack *pack, const char *path, int error)
{
    if (error != ENOENT) return pack_fault(pack, path, TALLY_E_IO, "%s", strerror(error));
    return pack_fault(pack, path, TALLY_E_NOT_FOUND, "the folder is missing" PACK_GET_AGAIN);
}

/* Lists the receipts or, with `top`, the files next to the page. Reports foreign files, because
 * they could be mistaken for evidence. */
static void list_folder(struct reader *reader, bool top)
{
    DIR *directory = opendir(PACK_FILE(reader->pack->directory, top ? "" : PACK_RECEIPTS));
    struct dirent *entry;

    if (directory == NULL) {
        note_error(reader, refuse_folder(reader->pack,
                                         top ? reader->pack->directory : PACK_RECEIPTS, errno));
        return;
    }
    while ((entry = readdir(directory)) !=
           NULL) { /* NOLINT(concurrency-mt-unsafe): own stream */
        const char *name = entry->d_name;
        const char *path = top ? name : PACK_FILE(PACK_RECEIPTS, name);
        uint64_t number;

        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0) continue;
        if (top && is_part(reader->pack, name)) continue;
        if (!top && number_of(name, &number) && reader->count <= PACK_RECORDS_MAX)
            reader->numbers[reader->count++] = number;
        else if (!pack_ignore(reader->pack, path))
            note_error(reader, refuse_file(reader->pack, path));
    }
    (void)closedir(directory);
    if (!top)
        qsort(reader->numbers, reader->count, sizeof *reader->numbers, pack_compare_numbers);
}

static bool has_changed_white_space(struct bytes checkpoint)
{
    const bool ends_line = checkpoint.data[checkpoint.size - 1] == '\n';
    const bool ends_blank =
        checkpoint.size >= 2 && checkpoint.data[checkpoint.size - 2] == '\n';

    return !ends_line || ends_blank || bytes_contain(checkpoint, "\r\n") ||
           bytes_contain(checkpoint, " \n");
}

/* Identifies the receipt's note. The file must be exactly as tlogproof_put() writes it. */
static enum tally_err find_note(struct reader *reader, struct bytes file, uint8_t *ret_note,
                                struct tally_diag *diag)
{
    struct tlogproof proof;
    const enum tally_err err = tlogproof_parse(file.data, file.size, &proof, diag);

    /* The judge tolerates white space, but such a note must not be taken for the usual one. */
    if (err == TALLY_OK && has_changed_white_space(proof.checkpoint))
        return fail(diag, TALLY_E_MISMATCH, "its white space was changed" PACK_GET_AGAIN);
    for (uint8_t i = 0; i < NOTES_MAX && err == TALLY_OK; i++) {
        struct pack_note *known = &reader->known[i];

        if (known->count == 0)
            known->note = region_copy(reader->pack->region, proof.checkpoint);
        if (!bytes_equal(known->note, proof.checkpoint)) continue;
        known->count++;
        *ret_note = i;
        return TALLY_OK;
    }
    return err;
}

static enum tally_err keep_receipt(struct reader *reader, uint64_t number, struct bytes file,
                                   const struct tally_receipt *receipt, struct tally_diag *diag)
{
    struct pack *pack = reader->pack;
    const struct bytes leaf =
        region_copy(reader->pack->region, bytes_of(receipt->record, receipt->record_size));

    if (receipt->index != number)
        return fail(
            diag, TALLY_E_MISMATCH,
            "the file's name does not match its content, which is the receipt of record %llu",
            (unsigned long long)receipt->index);
    pack->size = receipt->size;
    pack->expires_s = receipt->expires_s;
    memcpy(pack->ledger_id.bytes, receipt->ledger_id, sizeof pack->ledger_id.bytes);
    if (strcmp(receipt->kind, "event") == 0) {
        pack->records[pack->count++] = (struct pack_record){.index = number, .leaf = leaf};
        return TALLY_OK;
    }
    if (number != receipt->size - 1)
        return fail(diag, TALLY_E_MISMATCH,
                    "the receipt is not for an event, so it does not belong to the pack");
    pack->time_ms = receipt->time_ms;
    reader->newest = region_copy(reader->pack->region, file);
    return TALLY_OK;
}

static enum tally_err read_file(const struct pack *pack, uint64_t number,
                                struct bytes *ret_file, struct tally_diag *diag)
{
    arena_reset(pack->scratch);
    return disk_read(PACK_FILE(pack->directory, PACK_PATH(number)), LIMIT_PROOF_FILE_SIZE,
                     pack->scratch, ret_file, diag);
}

static void read_receipt(struct reader *reader, uint32_t position)
{
    const uint64_t number = reader->numbers[position];
    struct tally_receipt *receipt = NULL;
    struct tally_diag diag = {""};
    enum tally_verdict verdict;
    struct bytes file = {0};

    reader->notes[position] = NOTES_MAX;
    enum tally_err err = read_file(reader->pack, number, &file, &diag);
    if (err == TALLY_OK)
        err = receipt_judge(reader->judge, file, NULL, &verdict, &receipt, &diag);
    if (err == TALLY_OK) err = find_note(reader, file, &reader->notes[position], &diag);
    if (err == TALLY_OK) err = keep_receipt(reader, number, file, receipt, &diag);
    tally_receipt_free(receipt);
    if (err == TALLY_OK) return;
    reader->notes[position] = NOTES_MAX; /* one fault is enough */
    note_error(reader, pack_refused(reader->pack, PACK_PATH(number), file, err, &diag));
}

/* A change to an unsigned line can be detected only by comparison with the other receipts. */
static void check_notes(struct reader *reader)
{
    uint8_t usual = 0;

    for (uint8_t i = 1; i < NOTES_MAX; i++)
        if (reader->known[i].count > reader->known[usual].count) usual = i;
    reader->pack->checkpoint = reader->known[usual].note;
    for (uint32_t i = 0; i < reader->count; i++)
        if (reader->notes[i] != NOTES_MAX && reader->notes[i] != usual)
            note_error(reader,
                       pack_fault(reader->pack, PACK_PATH(reader->numbers[i]), TALLY_E_MISMATCH,
                                  "its checkpoint differs from the checkpoint of the other "
                                  "receipts" PACK_GET_AGAIN));
}

/* ---- subjects ---------------------------------------------------------------------------- */

static enum tally_err learn_subjects(struct pack *pack)
{
    MAP_OF(struct pack_subject *) known = {0};
    struct replay_item *items = region_zalloc(pack->region, pack->count, sizeof *items);

    pack->subjects = region_zalloc(pack->region, pack->count + 1, sizeof *pack->subjects);
    for (uint32_t i = 0; i < pack->count; i++) {
        const struct bytes leaf = pack->records[i].leaf;
        const struct event *event = &items[i].event;
        const enum tally_err err = replay_decode(leaf, pack->records[i].index,
                                                 region_arena(pack->region), &items[i], NULL);

        if (err != TALLY_OK) return err;
        pack->records[i].item = &items[i];
        struct pack_subject **slot = REGION_MAP_PUT(pack->region, &known, event->subject);

        if (*slot == NULL) *slot = &pack->subjects[pack->subjects_count++];
        struct pack_subject *subject = *slot;

        subject->name = map_key(slot);
        tally_story_add(&subject->story, leaf.data, leaf.size);
        if (event->type != EVENT_VERSION_REGISTERED || !items[i].record.event.decision.allowed)
            continue;
        subject->root = event_own_artifact(event)->manifest_root.bytes;
        subject->files_root = event_own_artifact(event)->files_root.bytes;
    }
    return TALLY_OK;
}

/* Returns whether the newest record's receipt proves this subject's entry, whose key is 's'
 * followed by the path. */
static bool is_shown(const struct proof_extra *extra, const char *subject)
{
    for (uint32_t i = 0; i < extra->shown_count; i++) {
        struct bytes key = extra->shown[i].key;

        if (bytes_skip(&key, text_bytes("s")) && bytes_equal(key, text_bytes(subject)))
            return true;
    }
    return false;
}

static enum tally_err learn_state(struct tally_status *proof, struct pack_subject *subject,
                                  struct tally_diag *diag)
{
    struct subject_state state;
    const enum tally_err err = status_proven_subject(proof, subject->name, &state, diag);

    if (err != TALLY_OK) return err;
    subject->ledger_records = state.records;
    subject->head_index = state.head_index;
    subject->complete = state.records == subject->story.records &&
                        memcmp(state.story.bytes, subject->story.chain, TALLY_HASH_BYTES) == 0;
    return TALLY_OK;
}

static enum tally_err learn_complete(struct reader *reader, struct tally_diag *diag)
{
    struct pack *pack = reader->pack;
    struct tally_status *proof = NULL;
    struct tally_receipt *receipt = NULL;
    enum tally_verdict verdict;
    enum tally_err err =
        receipt_judge(reader->judge, reader->newest, NULL, &verdict, &receipt, diag);

    for (uint32_t i = 0; i < pack->subjects_count && err == TALLY_OK; i++) {
        struct pack_subject *subject = &pack->subjects[i];

        if (!pack_provable(subject->name) || !is_shown(receipt_extra(receipt), subject->name))
            continue;
        if (proof == NULL)
            err = status_verify_entries(pack->trust, reader->newest, &proof, diag);
        if (err == TALLY_OK) err = learn_state(proof, subject, diag);
    }
    tally_status_free(proof);
    tally_receipt_free(receipt);
    return err;
}

static enum tally_err learn_from_receipts(struct reader *reader)
{
    struct pack *pack = reader->pack;
    const char *name = PACK_PATH(pack->size - 1);
    struct tally_diag diag = {""};

    if (reader->count == 0)
        return pack_fault(pack, PACK_RECEIPTS, TALLY_E_NOT_FOUND,
                          "the folder contains no receipts");
    if (reader->newest.data == NULL) return pack_missing(pack, name);
    enum tally_err err = learn_subjects(pack);

    if (err == TALLY_OK) err = learn_complete(reader, &diag);
    return err == TALLY_OK ? TALLY_OK : pack_refused(pack, name, reader->newest, err, &diag);
}

static void read_all(struct reader *reader, struct output *output)
{
    struct progress progress = output_progress(output, PROGRESS_RECORDS);
    struct tally_receipt *receipt = NULL;
    enum tally_verdict verdict;
    struct bytes file;

    /* The judge first sees the newest receipt, which carries the chain for all of them. Its
     * faults are reported when it is read in order. */
    if (reader->count > 0 &&
        read_file(reader->pack, reader->numbers[reader->count - 1], &file, NULL) == TALLY_OK &&
        receipt_judge(reader->judge, file, NULL, &verdict, &receipt, NULL) == TALLY_OK)
        tally_receipt_free(receipt);
    for (uint32_t i = 0; i < reader->count; i++) {
        read_receipt(reader, i);
        progress_show(&progress, i + 1, reader->count);
    }
    progress_end(&progress);
}

enum tally_err pack_read(struct output *output, struct pack *pack)
{
    enum { RECEIPTS_MAX = PACK_RECORDS_MAX + 1 };
    struct reader reader = {.pack = pack};
    struct tally_diag diag = {""};

    reader.numbers = region_zalloc(pack->region, RECEIPTS_MAX, sizeof *reader.numbers);
    reader.notes = region_zalloc(pack->region, RECEIPTS_MAX, sizeof *reader.notes);
    pack->records = region_zalloc(pack->region, RECEIPTS_MAX, sizeof *pack->records);
    const enum tally_err err = receipt_judge_open(pack->trust, &reader.judge, &diag);

    if (err != TALLY_OK) return pack_fault(pack, "trust file", err, "%s", diag.text);
    pack->scratch = arena_or_stop();
    list_folder(&reader, true);
    list_folder(&reader, false);
    read_all(&reader, output);
    check_notes(&reader);
    if (reader.err == TALLY_OK) reader.err = learn_from_receipts(&reader);
    receipt_judge_close(reader.judge);
    arena_close(pack->scratch);
    pack->scratch = NULL;
    return reader.err;
}

enum tally_err pack_read_attachments(struct pack *pack)
{
    /* An unknown edition would skip the status proofs. */
    ASSERT(edition_is_known(pack->edition));
    /* Such a pack states no verdict, and pack_read() has refused any proofs and documents. */
    if (!pack_has(pack, EDITION_STATUS_PROOFS)) return TALLY_OK;
    if (pack_has(pack, EDITION_SERVICE_PERIODS)) pack->service = pack_service_find(pack);
    pack->scratch = arena_or_stop();
    enum tally_err err = pack_list_documents(pack);

    if (err == TALLY_OK) {
        const enum tally_err verdicts = pack_read_verdicts(pack);
        const enum tally_err documents = pack_read_documents(pack);

        err = verdicts != TALLY_OK ? verdicts : documents;
    }
    if (err == TALLY_OK && pack_has(pack, EDITION_ACCOUNT))
        pack->account = pack_account_find(pack);
    if (err == TALLY_OK && pack_has(pack, EDITION_PAST_APPROVAL))
        pack->history = pack_history_find(pack);
    arena_close(pack->scratch);
    pack->scratch = NULL;
    return err;
}
