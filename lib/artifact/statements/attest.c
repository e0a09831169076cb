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
#include <tally/err.h>

#include "artifact/leftovers.h"
#include "artifact/manifest.h"
#include "artifact/object.h"
#include "artifact/weights.h"
#include "base/arena.h"
#include "base/bytes.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/text/json_scan.h"
#include "base/text/json_tree.h"
#include "base/text/lines.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"

/* ---- members of large documents ---------------------------------------------------------- */

/* Build an object with the members of `json` that the comma-separated list `wanted` names. Free
 * it with json_decref(), also after an error. Errors, with the reason in the diag:
 * TALLY_E_MALFORMED (not an object, or a duplicate member, also within one that is wanted),
 * TALLY_E_NO_MEMORY. */
static enum tally_err members_read(struct bytes json, const char *wanted, struct arena *arena,
                                   json_t **ret_object, struct tally_diag *diag)
{
    struct object object;
    struct tally_diag why = {""};
    char name[32];
    const enum tally_err err = object_read(json, arena, &object, diag);

    *ret_object = json_object();
    while (err == TALLY_OK && text_part(&wanted, name, sizeof name)) {
        const struct member *member = object_find(&object, name);

        if (member == NULL || member->text.data == NULL) continue; /* null or a boolean */
        const size_t quote = member->kind == JSON_KIND_STRING ? 1 : 0;
        json_t *value = NULL;
        const enum tally_err parsed = json_tree_parse(
            bytes_of(member->text.data - quote, member->text.size + 2 * quote), &value, &why);

        if (parsed != TALLY_OK) return fail(diag, parsed, "'%s': %.160s", name, why.text);
        if (json_object_set_new(*ret_object, name, value) != 0) return TALLY_E_NO_MEMORY;
    }
    return err;
}

/* ---- statements -------------------------------------------------------------------------- */

/* Parses the files and digests that an in-toto statement lists.
 *
 * A model signature (OpenSSF Model Signing, all versions) lists the files of one model. Any
 * other statement has subjects, which need not be files. Thread-safe: no shared state. */

/* The predicate types of model_signing. Before 1.0 every digest was labelled sha256, and a
 * separate note gave its real algorithm. */
static const struct model_type {
    const char *type;
    const char *list; /* of its files, in the predicate; NULL: they are the subjects */
} model_types[] = {
    {"https://model_signing/signature/v1.0", "resources"},
    {"https://model_signing/Digests/v0.1", NULL}, /* written by versions 0.1 and 0.2 */
    {"https://model_signing/ShardDigests/v0.1", NULL},
    {"https://model_signing/Digest/v0.1", NULL},
    {"https://model_signing/DigestOfDigests/v0.1", "files"},
    {"https://model_signing/DigestOfShardDigests/v0.1", "shards"},
};

/* One digest of the list: of a file, or of a piece of it. */
struct entry {
    const char *name, *algorithm;
    const struct digest_kind *kind;  /* NULL if the algorithm is not supported */
    uint64_t piece_size, start, end; /* zeros: of the whole file */
    uint8_t digest[DIGEST_SIZE_MAX];
    size_t digest_size;
};

struct reader {
    struct arena *arena;
    struct tally_diag *diag;
    const struct model_type *model; /* NULL: any other statement */
    struct entry *entries;
    size_t count;
};

static enum tally_err fault(struct reader *reader, const char *what, const char *name)
{
    return fail(reader->diag, TALLY_E_MALFORMED, "%s%.200s", what, name);
}

static const char *without_dot(const char *path)
{
    return text_begins(path, "./") ? path + 2 : path;
}

/* ---- one digest ---------------------------------------------------------------------- */

/* Parse a number that consists only of decimal digits. Returns 0 for other text. */
static uint64_t number(const char *text)
{
    const size_t size = strspn(text, "0123456789");

    return size == 0 || size > 18 || text[size] != '\0' ? 0 : strtoull(text, NULL, 10);
}

/* Parse "sha256" ("file-sha256" before 1.0) or, for pieces, "sha256-sharded-1000000" or
 * "file-sha256-1000000". Any other form names another algorithm. */
static void read_algorithm(const char *text, struct entry *entry)
{
    const char *name = text_begins(text, "file-") ? text + 5 : text;
    const size_t size = strcspn(name, "-");
    const char *rest = name + size;

    entry->algorithm = text;
    if (text_begins(rest, "-sharded-")) rest += 8;
    if (rest[0] == '-') entry->piece_size = number(rest + 1);
    if (rest[0] == '\0' || entry->piece_size > 0) entry->kind = digest_kind(name, size);
}

/* Parse hexadecimal digits of either case. Returns false if they are not a digest of this
 * algorithm. */
static bool read_digest(const char *hex, struct entry *entry)
{
    char lower[2 * DIGEST_SIZE_MAX];
    const size_t size = strlen(hex);

    if (size == 0 || size % 2 != 0 || size > sizeof lower) return false;
    for (size_t i = 0; i < size; i++)
        lower[i] = (char)(hex[i] >= 'A' && hex[i] <= 'F' ? hex[i] + 32 : hex[i]);
    entry->digest_size = size / 2;
    return bytes_unhex(lower, size, entry->digest, entry->digest_size) &&
           (entry->kind == NULL || digest_size(entry->kind) == entry->digest_size);
}

/* "path:start:end"; a path may have colons of its own. */
static bool read_range(char *name, struct entry *entry)
{
    char *end = strrchr(name, ':'), *start = NULL;

    if (end == NULL) return false;
    *end = '\0';
    start = strrchr(name, ':');
    if (start == NULL) return false;
    *start = '\0';
    entry->start = number(start + 1);
    entry->end = number(end + 1);
    return entry->end > entry->start && (entry->start > 0 || strcmp(start + 1, "0") == 0);
}

/* The algorithm of `entry` must already be set. */
static enum tally_err take_entry(struct reader *reader, const char *name, const char *hex,
                                 struct entry *entry)
{
    char *own = arena_strdup(reader->arena, without_dot(name));

    entry->name = own;
    entry->algorithm = entry->kind != NULL ? digest_name(entry->kind)
                                           : arena_strdup(reader->arena, entry->algorithm);
    if (own == NULL || entry->algorithm == NULL) return TALLY_E_NO_MEMORY;
    /* A subject need not be a file, so its identifier need not be a digest. */
    if (!read_digest(hex, entry) && (entry->kind != NULL || reader->model != NULL))
        return fault(reader,
                     "the digest is not hexadecimal, or has the wrong length for its "
                     "algorithm, in the entry ",
                     name);
    if (entry->piece_size > 0 && !read_range(own, entry))
        return fault(reader, "the byte range is missing from the file shard ", name);
    return TALLY_OK;
}

/* ---- the list ------------------------------------------------------------------------ */

static enum tally_err open_list(struct reader *reader, const json_t *list)
{
    reader->count = json_array_size(list);
    if (reader->count == 0)
        return fault(reader, "the statement names no files or subjects", "");
    if (reader->count > STATEMENT_FILES_MAX)
        return fail(reader->diag, TALLY_E_TOO_LARGE,
                    "the statement names more than a million files");
    reader->entries = arena_zalloc(reader->arena, reader->count, sizeof *reader->entries);
    return reader->entries == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Choose the best supported digest of a subject. */
static const char *choose_digest(const json_t *digests, struct entry *entry)
{
    for (size_t i = 0; (entry->kind = digest_kind_at(i)) != NULL; i++) {
        const char *hex = out_text_in(digests, digest_name(entry->kind));

        if (hex[0] != '\0') return hex;
    }
    entry->algorithm = json_object_iter_key(json_object_iter((json_t *)(uintptr_t)digests));
    return "";
}

static enum tally_err read_subjects(struct reader *reader, const json_t *list,
                                    const json_t *predicate)
{
    static const char key[] = "actual_hash_algorithm";
    enum tally_err err = open_list(reader, list);

    for (size_t i = 0; i < reader->count && err == TALLY_OK; i++) {
        const json_t *subject = json_array_get(list, i);
        const json_t *digests = json_object_get(subject, "digest");
        const char *note = out_text_in(json_object_get(subject, "annotations"), key);
        const char *hex = out_text_in(digests, "sha256");

        if (json_object_size(digests) == 0)
            return fault(reader, "a subject of the statement has no digest", "");
        if (note[0] == '\0') note = out_text_in(predicate, key);
        if (reader->model != NULL && note[0] != '\0')
            read_algorithm(note, &reader->entries[i]);
        else
            hex = choose_digest(digests, &reader->entries[i]);
        err = take_entry(reader, out_text_in(subject, "name"), hex, &reader->entries[i]);
    }
    return err;
}

/* The one subject of a model is the hash of all digests of its list. */
static enum tally_err check_model(struct reader *reader, const json_t *subjects)
{
    const char *hex =
        out_text_in(json_object_get(json_array_get(subjects, 0), "digest"), "sha256");
    struct entry model = {.kind = digest_kind("sha256", 6)};
    struct tally_hash have;
    struct hash_state state;

    if (json_array_size(subjects) != 1)
        return fault(reader, "a model signature must have exactly one subject", "");
    hash_begin(&state);
    for (size_t i = 0; i < reader->count; i++)
        hash_update(&state, reader->entries[i].digest, reader->entries[i].digest_size);
    hash_finish(&state, &have);
    if (read_digest(hex, &model) && memcmp(model.digest, have.bytes, TALLY_HASH_BYTES) == 0)
        return TALLY_OK;
    return fault(reader, "the model's digest does not match the signature's list of files", "");
}

/* The files of a model, each with one digest, or one for each piece of it. */
static enum tally_err read_resources(struct reader *reader, const json_t *subjects,
                                     const json_t *predicate)
{
    const json_t *list = json_object_get(predicate, reader->model->list);
    const json_t *how = json_object_get(predicate, "serialization");
    const char *method = out_text_in(how, "method");
    const json_int_t shard_size = json_integer_value(json_object_get(how, "shard_size"));
    const bool shards = strcmp(method, "shards") == 0;
    const bool known = method[0] == '\0' || strcmp(method, "files") == 0 || shards;
    enum tally_err err = open_list(reader, list);

    for (size_t i = 0; i < reader->count && err == TALLY_OK; i++) {
        const json_t *resource = json_array_get(list, i);
        struct entry *entry = &reader->entries[i];

        read_algorithm(out_text_in(resource, "algorithm"), entry);
        if (shards && shard_size > 0) entry->piece_size = (uint64_t)shard_size;
        if (shards && entry->piece_size == 0)
            return fault(
                reader, "the model signature lists file shards, but shard_size is missing", "");
        if (!known) { /* an unknown kind of pieces */
            entry->kind = NULL;
            entry->algorithm = method;
        }
        err = take_entry(reader, out_text_in(resource, "name"), out_text_in(resource, "digest"),
                         entry);
    }
    return err == TALLY_OK ? check_model(reader, subjects) : err;
}

/* ---- its files ----------------------------------------------------------------------- */

static int compare_entries(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;
    const int order = strcmp(x->name, y->name);

    return order != 0 ? order : (x->start > y->start) - (x->start < y->start);
}

/* Count the entries after `first` that belong to the same file. Returns -1 if its pieces
 * overlap or leave a gap. */
static ptrdiff_t pieces_after(const struct entry *first, const struct entry *end)
{
    const struct entry *at = first;
    uint64_t reached = 0;

    if (first->piece_size == 0) return 0;
    for (; at < end && strcmp(at->name, first->name) == 0; at++) {
        if (at->start != reached || at->start % first->piece_size != 0 ||
            at->end - at->start > first->piece_size || at->kind != first->kind ||
            at->piece_size != first->piece_size)
            return -1;
        reached = at->end;
    }
    return at - first - 1;
}

/* Add the digests to compare while the file is read, unless the file's own SHA-256 is
 * enough. */
static enum tally_err add_claim(struct reader *reader, const struct entry *first, size_t count,
                                struct claims *claims, struct statement_file *file)
{
    struct claim *claim = &claims->items[claims->count];
    const size_t size = first->digest_size;
    uint8_t *digests = NULL;

    if (first->kind == NULL) return TALLY_OK;
    if (claims->count > 0 && strcmp(claim[-1].path, first->name) == 0) {
        /* A path has one claim, so a subject that states another digest is not compared. */
        if (claim[-1].kind == first->kind &&
            bytes_equal(claim[-1].digests, bytes_of(first->digest, size)))
            file->claim = &claim[-1];
        return TALLY_OK;
    }
    digests = arena_alloc(reader->arena, count * size);
    if (digests == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++) memcpy(digests + i * size, first[i].digest, size);
    *claim = (struct claim){.path = first->name,
                            .kind = first->kind,
                            .piece_size = first->piece_size,
                            .digests = bytes_of(digests, count * size)};
    file->claim = claim;
    claims->count++;
    return TALLY_OK;
}

/* Build one file for each name in the sorted entries. */
static enum tally_err make_files(struct reader *reader, struct statement *statement)
{
    const struct entry *end = reader->entries + reader->count;
    struct statement_file *files = arena_zalloc(reader->arena, reader->count, sizeof *files);
    enum tally_err err = TALLY_OK;

    statement->claims.items =
        arena_zalloc(reader->arena, reader->count, sizeof *statement->claims.items);
    if (files == NULL || statement->claims.items == NULL) return TALLY_E_NO_MEMORY;
    qsort(reader->entries, reader->count, sizeof *reader->entries, compare_entries);
    statement->files = files;
    for (const struct entry *at = reader->entries; at < end && err == TALLY_OK;) {
        const ptrdiff_t after = pieces_after(at, end);
        struct statement_file *file = &files[statement->files_count++];

        if (after < 0)
            return fault(reader, "the shards are not contiguous in the file ", at->name);
        if (statement->is_model && at > reader->entries && strcmp(at[-1].name, at->name) == 0)
            return fault(reader, "the model signature lists a file twice: ", at->name);
        *file = (struct statement_file){
            .name = at->name, .algorithm = at->algorithm, .size = at[after].end};
        statement->in_pieces = statement->in_pieces || at->piece_size > 0;
        file->is_sha256 = at->kind == digest_kind("sha256", 6) && at->piece_size == 0;
        if (file->is_sha256)
            memcpy(file->sha256.bytes, at->digest, TALLY_HASH_BYTES);
        else
            err = add_claim(reader, at, (size_t)after + 1, &statement->claims, file);
        at += after + 1;
    }
    return err;
}

/* Read the paths that the model's signer excluded, if this version records them. */
static enum tally_err read_ignored(struct reader *reader, const json_t *predicate,
                                   struct statement *statement)
{
    const json_t *list =
        json_object_get(json_object_get(predicate, "serialization"), "ignore_paths");
    const size_t count = json_array_size(list);
    const char **paths = arena_zalloc(reader->arena, count, sizeof *paths);

    if (paths == NULL || count > UINT32_MAX) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++) {
        const char *path = json_string_value(json_array_get(list, i));

        paths[i] = arena_strdup(reader->arena, path == NULL ? "" : without_dot(path));
        if (paths[i] == NULL) return TALLY_E_NO_MEMORY;
    }
    statement->ignored = paths;
    statement->ignored_count = (uint32_t)count;
    return TALLY_OK;
}

/* ---- the statement ------------------------------------------------------------------- */

/* Is this the _type of a statement? */
static bool statement_is(const char *type)
{
    return text_begins(type, "https://in-toto.io/Statement/");
}

static enum tally_err read_type(struct reader *reader, const json_t *root,
                                struct statement *statement)
{
    const char *type = out_text_in(root, "predicateType");

    if (!statement_is(out_text_in(root, "_type")))
        return fault(reader, "the payload is not an in-toto statement", "");
    if (type[0] == '\0' || strlen(type) > LIMIT_TEXT_SIZE)
        return fault(reader, "the statement's predicateType is missing or too long", "");
    for (size_t i = 0; i < COUNT(model_types); i++)
        if (strcmp(model_types[i].type, type) == 0) reader->model = &model_types[i];
    statement->is_model = reader->model != NULL;
    statement->predicate = arena_strdup(reader->arena, type);
    return statement->predicate == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err read_model(struct reader *reader, struct bytes json,
                                 const json_t *subjects, struct statement *statement)
{
    json_t *root = NULL;
    enum tally_err err = members_read(json, "predicate", reader->arena, &root, reader->diag);
    const json_t *predicate = json_object_get(root, "predicate");

    if (err == TALLY_OK)
        err = reader->model->list == NULL ? read_subjects(reader, subjects, predicate)
                                          : read_resources(reader, subjects, predicate);
    if (err == TALLY_OK) err = read_ignored(reader, predicate, statement);
    json_decref(root);
    return err;
}

/* Parse a statement. Errors, with the reason in the diag: TALLY_E_MALFORMED (not a statement,
 * or inconsistent), TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
static enum tally_err read_statement(struct bytes json, struct arena *arena,
                                     struct attest_view *view, struct tally_diag *diag)
{
    struct reader reader = {.arena = arena, .diag = diag};
    struct statement *statement = &view->statement;
    json_t *root = NULL;
    /* The predicate may be a whole bill of materials, so it is parsed only for a model. */
    enum tally_err err = members_read(json, "_type,predicateType,subject", arena, &root, diag);
    const json_t *subjects = json_object_get(root, "subject");

    if (err == TALLY_OK) err = read_type(&reader, root, statement);
    if (err == TALLY_OK)
        err = statement->is_model ? read_model(&reader, json, subjects, statement)
                                  : read_subjects(&reader, subjects, NULL);
    if (err == TALLY_OK) err = make_files(&reader, statement);
    json_decref(root);
    if (err != TALLY_OK) return err;
    view->kind = statement->is_model                                      ? ATTEST_OMS
                 : text_begins(statement->predicate, "https://slsa.dev/") ? ATTEST_SLSA
                                                                          : ATTEST_IN_TOTO;
    return TALLY_OK;
}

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
    [ATTEST_DATA_QUALITY] = {"data-quality", "ATTESTATION_KIND_DATA_QUALITY"},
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
    return strcmp(type, "application/vnd.in-toto+json") == 0 ||
           (text_begins(type, "application/vnd.in-toto.") && text_ends(type, "+json"));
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

/* Does the text begin with a bracket, after any bytes of `ignored`? */
static bool begins_like_json(struct bytes text, struct bytes ignored)
{
    size_t at = 0;

    while (at < text.size && memchr(ignored.data, text.data[at], ignored.size) != nullptr) at++;
    return at < text.size && (text.data[at] == '{' || text.data[at] == '[');
}

/* Does invalid or unrecognised JSON contain markers of a signed statement? */
static bool looks_signed(struct bytes text)
{
    if (!begins_like_json(text, text_bytes(" \t\r\n"))) return false;
    return bytes_contain(text, "\"payloadType\"") || bytes_contain(text, "\"dsseEnvelope\"") ||
           bytes_contain(text, "https://in-toto.io/Statement/");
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
    if (item.kind == JSON_KIND_OBJECT && json_scan_skip(&scan, &item) &&
        json_scan_next(&scan, &item) == JSON_KIND_BAD && text.data[scan.at] == '{')
        tally_diag_set(diag,
                       "the file contains several statements, and each needs its own record; "
                       "split it into one file per statement ('split -l 1 FILE')");
    return TALLY_E_MALFORMED;
}

enum tally_err attest_read(struct bytes document, struct arena *arena,
                           struct attest_view *ret_view, struct tally_diag *diag)
{
    static const char wanted[] = "_type,bomFormat,spdxVersion,@context," DSSE_MEMBERS;
    struct attest_view view = {.statement = {.predicate = ""}};
    json_t *root = NULL;

    if (document.size > ATTEST_SIZE_MAX)
        return fail(diag, TALLY_E_TOO_LARGE, "the document is larger than 128 MiB");
    hash_sha256(document.data, document.size, &view.digest);
    struct bytes text = document;
    /* JSON in another encoding may be a statement, which must not pass as a plain document. */
    if (lines_utf8(&text, diag) != TALLY_OK &&
        begins_like_json(document, bytes_of("\0\xfe\xff \t\r\n", 7)))
        return TALLY_E_MALFORMED;
    enum tally_err err = members_read(text, wanted, arena, &root, diag);
    if (err == TALLY_E_MALFORMED) {
        err = read_broken(text, diag);
    } else if (err == TALLY_OK && dsse_is(root)) {
        err = read_envelope(root, arena, &view, diag);
    } else if (err == TALLY_OK && statement_is(out_text_in(root, "_type"))) {
        err = read_statement(text, arena, &view, diag);
    } else if (err == TALLY_OK) {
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
    bool has_skipped; /* a supported digest of a present file was not compared */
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
    const struct statement *statement = &comparison->view->statement;

    /* The other files of git are leftovers. */
    if (is_below(file->path, ".github") || is_below(file->path, ".gitignore")) return true;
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
    if (all_matched) /* the other named files are stored elsewhere */
        return comparison->has_skipped ? COMPARE_UNSURE : COMPARE_SAME;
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
        const char *algorithm = statement->files[i].algorithm;

        comparison.has_skipped |= matches[i] == COMPARE_NOT_COMPARED && at < count &&
                                  digest_kind(algorithm, strlen(algorithm)) != NULL;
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

/* ---- comparing a statement with a registration ----------------------------------------- */

/* Return the file without digests that need its content. A file that fits into one piece has
 * the digest of that piece. */
static struct statement_file without_claim(struct statement_file file)
{
    const struct claim *claim = file.claim;

    if (claim != NULL && claim->kind == digest_kind("sha256", 6) &&
        claim->digests.size == TALLY_HASH_BYTES) {
        file.is_sha256 = true;
        memcpy(file.sha256.bytes, claim->digests.data, TALLY_HASH_BYTES);
    }
    file.claim = NULL;
    return file;
}

enum tally_err compare_list(const struct attest_view *view, const struct tally_manifest *list,
                            struct arena *arena, bool *ret_is_other)
{
    const struct statement *statement = &view->statement;
    struct statement_file *files = arena_zalloc(arena, statement->files_count, sizeof *files);
    struct attest_view plain = *view;
    struct compared compared;

    if (files == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < statement->files_count; i++)
        files[i] = without_claim(statement->files[i]);
    plain.statement.files = files;
    const enum tally_err err = compare_directory(&plain, list, arena, &compared);

    /* The subjects of other statements may be stored elsewhere, as a container image is. */
    if (err == TALLY_OK)
        *ret_is_other = compared.counts[COMPARE_DIFFERS] > 0 ||
                        (statement->is_model && compared.counts[COMPARE_MISSING] > 0);
    return err;
}

bool compare_weights_name(const struct attest_view *view, struct arena *arena,
                          struct tally_hash *ret_name)
{
    const struct statement *statement = &view->statement;
    struct tally_manifest_file *files =
        arena_zalloc(arena, statement->files_count, sizeof *files);
    struct tally_manifest list = {.files = files};

    if (files == NULL || !statement->is_model) return false;
    /* Any other excluded path could hold weights. */
    for (uint32_t i = 0; i < statement->ignored_count; i++)
        if (!text_begins(text_last_segment(statement->ignored[i]), ".git") &&
            !text_ends(statement->ignored[i], ".sig"))
            return false;
    for (uint32_t i = 0; i < statement->files_count; i++) {
        const struct statement_file file = without_claim(statement->files[i]);

        if (!file.is_sha256) return false;
        if (!leftover_covers(file.name, file.size))
            files[list.files_count++] =
                (struct tally_manifest_file){.path = file.name, .digest = file.sha256};
    }
    return weights_name(&list, ret_name);
}
