/* Recognises the kind of an attestation, and compares the files that its statement names with
 * a folder.
 *
 * Only the members that identify a format are parsed into a tree, because a bill of materials
 * can be very large. A document of no known format is accepted as it is, unless it seems to
 * contain a signed statement: that is an error, so that a signature is never ignored silently.
 * This file does not verify signatures. */
#include "artifact/statements/attest.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/leftovers.h"
#include "artifact/manifest.h"
#include "artifact/statements/members.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/text/json_scan.h"
#include "base/text/lines.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"

/* ---- kinds ----------------------------------------------------------------------------- */

static const struct {
    const char *word, *name;
} kinds[ATTEST_KINDS] = {
    [ATTEST_UNKNOWN] = {"unknown", "ATTESTATION_KIND_UNSPECIFIED"},
    [ATTEST_OMS] = {"oms", "ATTESTATION_KIND_OMS"},
    [ATTEST_IN_TOTO] = {"in-toto", "ATTESTATION_KIND_IN_TOTO"},
    [ATTEST_SLSA] = {"slsa", "ATTESTATION_KIND_SLSA"},
    [ATTEST_CYCLONEDX] = {"cyclonedx", "ATTESTATION_KIND_CYCLONEDX"},
    [ATTEST_SPDX] = {"spdx", "ATTESTATION_KIND_SPDX"},
    [ATTEST_MODEL_CARD] = {"model-card", "ATTESTATION_KIND_MODEL_CARD"},
    [ATTEST_DATA_SHEET] = {"data-sheet", "ATTESTATION_KIND_DATA_SHEET"},
    [ATTEST_ANNEX_IV] = {"annex-iv", "ATTESTATION_KIND_ANNEX_IV"},
    [ATTEST_DPIA] = {"dpia", "ATTESTATION_KIND_DPIA"},
    [ATTEST_FRIA] = {"fria", "ATTESTATION_KIND_FRIA"},
    [ATTEST_CONFORMITY] = {"conformity", "ATTESTATION_KIND_CONFORMITY"},
};

const char *attest_kind_word(enum attest_kind kind)
{
    return kinds[kind].word;
}

const char *attest_kind_name(enum attest_kind kind)
{
    return kinds[kind].name;
}

enum attest_kind attest_kind_of(const char *word)
{
    for (int i = ATTEST_OMS; i < ATTEST_KINDS; i++)
        if (strcmp(kinds[i].word, word) == 0) return (enum attest_kind)i;
    return ATTEST_UNKNOWN;
}

bool attest_kind_signs(enum attest_kind kind)
{
    return kind == ATTEST_OMS || kind == ATTEST_IN_TOTO || kind == ATTEST_SLSA;
}

/* ---- documents ------------------------------------------------------------------------- */

/* "application/vnd.in-toto+json", or with the name of a predicate:
 * "...in-toto.provenance+json". */
static bool is_statement_type(const char *type)
{
    static const char begin[] = "application/vnd.in-toto", end[] = "+json";
    const size_t size = strlen(type), shortest = sizeof begin + sizeof end - 2;

    return size >= shortest && text_begins(type, begin) &&
           (size == shortest || type[sizeof begin - 1] == '.') && text_ends(type, end);
}

static enum tally_err read_statement(struct bytes json, struct arena *arena,
                                     struct attest_view *view, struct tally_diag *diag)
{
    const enum tally_err err = statement_read(json, arena, &view->statement, diag);

    if (err != TALLY_OK) return err;
    view->kind = view->statement.is_model                                      ? ATTEST_OMS
                 : text_begins(view->statement.predicate, "https://slsa.dev/") ? ATTEST_SLSA
                                                                               : ATTEST_IN_TOTO;
    return TALLY_OK;
}

static enum tally_err read_envelope(const json_t *root, struct arena *arena,
                                    struct attest_view *view, struct tally_diag *diag)
{
    const enum tally_err err = dsse_read(root, arena, &view->envelope, diag);

    if (err != TALLY_OK) return err;
    if (!is_statement_type(view->envelope.payload_type))
        return fail(diag, TALLY_E_MALFORMED,
                    "payloadType is '%.100s', not application/vnd.in-toto+json",
                    view->envelope.payload_type);
    view->has_envelope = true;
    return read_statement(view->envelope.payload, arena, view, diag);
}

static enum attest_kind kind_of_document(const json_t *root)
{
    if (strcmp(out_text_in(root, "bomFormat"), "CycloneDX") == 0) return ATTEST_CYCLONEDX;
    if (text_begins(out_text_in(root, "spdxVersion"), "SPDX-") ||
        text_begins(out_text_in(root, "@context"), "https://spdx.org/rdf/3"))
        return ATTEST_SPDX;
    return ATTEST_UNKNOWN;
}

/* Is this UTF-16 that begins like JSON after its byte order mark? */
static bool is_wide_json(struct bytes text)
{
    return text.size >= 4 &&
           (memchr(text.data, '{', 4) != NULL || memchr(text.data, '[', 4) != NULL);
}

/* Does invalid or unrecognised JSON contain markers of a signed statement? */
static bool looks_signed(struct bytes text)
{
    static const char *const marks[] = {"\"payloadType\"", "\"dsseEnvelope\"",
                                        "https://in-toto.io/Statement/"};
    size_t at = 0;

    while (at < text.size && memchr(" \t\r\n", text.data[at], 4) != NULL) at++;
    if (at == text.size || (text.data[at] != '{' && text.data[at] != '[')) return false;
    for (size_t i = 0; i < COUNT(marks); i++)
        if (bytes_contain(text, marks[i])) return true;
    return false;
}

/* Does another object follow the first one? */
static bool is_several(struct bytes text)
{
    struct json_scan scan = json_scan(text);
    struct json_item item;

    return json_scan_next(&scan, &item) == JSON_KIND_OBJECT && json_scan_skip(&scan, &item) &&
           json_scan_next(&scan, &item) == JSON_KIND_BAD && text.data[scan.at] == '{';
}

static enum tally_err refuse_inner(struct tally_diag *diag)
{
    return fail(diag, TALLY_E_MALFORMED,
                "the statement is nested inside other JSON; put the bundle or "
                "envelope into a file of its own");
}

/* A syntax error matters only if the document seems to contain something signed. */
static enum tally_err read_broken(struct bytes text, struct tally_diag *diag)
{
    struct json_scan scan = json_scan(text);
    struct json_item item;

    if (!looks_signed(text)) return TALLY_OK;
    if (json_scan_next(&scan, &item) == JSON_KIND_ARRAY) return refuse_inner(diag);
    if (is_several(text))
        tally_diag_set(diag,
                       "the file contains several statements, and each needs its own record; "
                       "split it into one file per statement ('split -l 1 FILE')");
    return TALLY_E_MALFORMED;
}

enum tally_err attest_read(struct bytes document, struct arena *arena,
                           struct attest_view *ret_view, struct tally_diag *diag)
{
    const char *wanted[16] = {"_type", "bomFormat", "spdxVersion", "@context"};
    struct attest_view view = {.statement = {.predicate = ""}};
    json_t *root = NULL;
    size_t count = 4;

    if (document.size > ATTEST_SIZE_MAX)
        return fail(diag, TALLY_E_TOO_LARGE, "the document is larger than 128 MiB");
    hash_sha256(document.data, document.size, &view.digest);
    struct bytes text = document;
    if (lines_utf8(&text, diag) != TALLY_OK && is_wide_json(document)) return TALLY_E_MALFORMED;
    for (size_t i = 0; dsse_members[i] != NULL; i++) wanted[count++] = dsse_members[i];
    ASSERT(count < COUNT(wanted));
    enum tally_err err = members_read(text, wanted, arena, &root, diag);
    if (err == TALLY_E_MALFORMED) {
        err = read_broken(text, diag);
    } else if (err != TALLY_OK) {
        return err;
    } else if (dsse_is(root)) {
        err = read_envelope(root, arena, &view, diag);
    } else if (statement_is(out_text_in(root, "_type"))) {
        err = read_statement(text, arena, &view, diag);
    } else {
        view.kind = kind_of_document(root);
        if (view.kind == ATTEST_UNKNOWN && looks_signed(text)) err = refuse_inner(diag);
    }
    json_decref(root);
    if (err == TALLY_OK) *ret_view = view;
    return err;
}

/* ---- comparing a statement with a folder ----------------------------------------------- */

struct beside {
    const struct attest_view *view;
    const struct tally_manifest *manifest;
    const struct tally_manifest_file **by_digest; /* sorted by digest, then by base name */
    bool *matched, *named;                        /* indexed like the manifest's files */
};

/* Return the path's index in the manifest, or files_count if it is absent. */
static size_t find_path(const struct tally_manifest *manifest, const char *path)
{
    const struct tally_manifest_file *file = manifest_find(manifest, path);

    return file == NULL ? manifest->files_count : (size_t)(file - manifest->files);
}

static int order_of(const struct tally_manifest_file *file, const struct tally_hash *digest,
                    const char *name)
{
    const int order = memcmp(file->digest.bytes, digest->bytes, TALLY_HASH_BYTES);

    return order != 0 ? order : strcmp(text_last_segment(file->path), name);
}

static int compare_digests(const void *a, const void *b)
{
    const struct tally_manifest_file *const *x = a, *const *y = b;

    return order_of(*x, &(*y)->digest, text_last_segment((*y)->path));
}

/* Find the index of a file with this digest and, unless `name` is "", the same base name. */
static size_t find_digest(const struct beside *comparison, const struct tally_hash *digest,
                          const char *name)
{
    const size_t count = comparison->manifest->files_count;
    size_t low = 0, high = count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (order_of(comparison->by_digest[middle], digest, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == count || !hash_equal(&comparison->by_digest[low]->digest, digest)) return count;
    if (name[0] != '\0' &&
        strcmp(text_last_segment(comparison->by_digest[low]->path), name) != 0)
        return count;
    return (size_t)(comparison->by_digest[low] - comparison->manifest->files);
}

/* ---- one file of the statement --------------------------------------------------------- */

static enum compare_match match_at(const struct beside *comparison,
                                   const struct statement_file *file, size_t position)
{
    const struct tally_manifest_file *own = &comparison->manifest->files[position];

    if (file->is_sha256)
        return hash_equal(&file->sha256, &own->digest) ? COMPARE_MATCHES : COMPARE_DIFFERS;
    if (file->size > 0 && file->size != own->size) return COMPARE_DIFFERS;
    if (file->claim == NULL) return COMPARE_NOT_COMPARED;
    return file->claim->holds ? COMPARE_MATCHES : COMPARE_DIFFERS;
}

static enum compare_match match_file(const struct beside *comparison,
                                     const struct statement_file *file)
{
    const size_t count = comparison->manifest->files_count;
    const bool is_model = comparison->view->statement.is_model;
    const bool alone = strcmp(file->name, ".") == 0; /* a model that is one file */
    size_t position = find_path(comparison->manifest, file->name);
    enum compare_match found = COMPARE_MISSING;

    if (position < count) {
        comparison->named[position] = true;
        found = match_at(comparison, file, position);
    } else if (is_model && leftover_covers(file->name, file->size)) {
        return COMPARE_NO_PART;
    } else if (!file->is_sha256 && (alone || (file->claim == NULL && !is_model))) {
        found = COMPARE_NOT_COMPARED;
    }
    if (found != COMPARE_MATCHES && file->is_sha256 && (!is_model || alone)) {
        /* Search by digest. If the file at that path has other content, accept only a file with
         * that path as its base name. Empty files never count as a match. */
        position = find_digest(comparison, &file->sha256, position < count ? file->name : "");
        if (position < count && comparison->manifest->files[position].size > 0)
            found = COMPARE_MATCHES;
    }
    if (found == COMPARE_MATCHES)
        comparison->matched[position] = comparison->named[position] = true;
    return found;
}

/* ---- files that it does not name ------------------------------------------------------- */

/* Is it this path, or below it? */
static bool is_below(const char *path, const char *folder)
{
    size_t size = strlen(folder);

    while (size > 0 && folder[size - 1] == '/') size--;
    return size > 0 && strncmp(path, folder, size) == 0 &&
           (path[size] == '\0' || path[size] == '/');
}

/* Do model signers exclude this file? They exclude git's files, the paths that the statement
 * ignores, and the signature itself. A statement in pieces also excludes empty files, which
 * have no pieces. */
static bool left_out(const struct beside *comparison, const struct tally_manifest_file *file)
{
    static const char *const always[] = {".github", ".gitignore"}; /* and two leftovers */
    const struct statement *statement = &comparison->view->statement;

    for (size_t i = 0; i < COUNT(always); i++)
        if (is_below(file->path, always[i])) return true;
    for (uint32_t i = 0; i < statement->ignored_count; i++)
        if (is_below(file->path, statement->ignored[i])) return true;
    return hash_equal(&file->digest, &comparison->view->digest) ||
           (file->size == 0 && statement->in_pieces);
}

/* ---- the whole folder ------------------------------------------------------------------ */

static enum compare_answer overall_answer(const struct beside *comparison,
                                          const struct compared *compared)
{
    const uint32_t *counts = compared->counts;
    bool all_matched = !comparison->view->statement.is_model;

    for (size_t i = 0; i < comparison->manifest->files_count; i++)
        all_matched = all_matched && comparison->matched[i];
    if (counts[COMPARE_DIFFERS] > 0) return COMPARE_OTHER;
    if (all_matched) return COMPARE_SAME; /* the other named files are stored elsewhere */
    if (counts[COMPARE_MISSING] > 0) return COMPARE_OTHER;
    if (compared->unsigned_count > 0) return COMPARE_OTHER;
    return counts[COMPARE_NOT_COMPARED] > 0 ? COMPARE_UNSURE : COMPARE_SAME;
}

enum tally_err compare_directory(const struct attest_view *view,
                                 const struct tally_manifest *manifest, struct arena *arena,
                                 struct compared *ret_compared)
{
    const struct statement *statement = &view->statement;
    const size_t count = manifest->files_count;
    struct beside comparison = {.view = view, .manifest = manifest};
    struct compared compared = {.answer = COMPARE_SAME};
    enum compare_match *matches = arena_zalloc(arena, statement->files_count, sizeof *matches);

    comparison.by_digest = arena_zalloc(arena, count, sizeof *comparison.by_digest);
    comparison.matched = arena_zalloc(arena, count, sizeof *comparison.matched);
    comparison.named = arena_zalloc(arena, count, sizeof *comparison.named);
    if (matches == NULL || comparison.by_digest == NULL || comparison.matched == NULL ||
        comparison.named == NULL)
        return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++) comparison.by_digest[i] = &manifest->files[i];
    qsort(comparison.by_digest, count, sizeof *comparison.by_digest, compare_digests);
    for (uint32_t i = 0; i < statement->files_count; i++)
        matches[i] = match_file(&comparison, &statement->files[i]);
    for (uint32_t i = 0; i < statement->files_count; i++) {
        const size_t at = find_path(manifest, statement->files[i].name);

        /* A copy elsewhere counts only if another subject matches the file at this path. */
        if (matches[i] == COMPARE_MATCHES && at < count && !comparison.matched[at])
            matches[i] = COMPARE_DIFFERS;
        compared.counts[matches[i]]++;
    }
    for (size_t i = 0; i < count; i++) {
        if (comparison.named[i]) continue;
        compared.unnamed++;
        if (statement->is_model && !left_out(&comparison, &manifest->files[i]))
            compared.unsigned_count++;
    }
    compared.matches = matches;
    compared.named = comparison.named;
    if (statement->files_count > 0) compared.answer = overall_answer(&comparison, &compared);
    *ret_compared = compared;
    return TALLY_OK;
}
