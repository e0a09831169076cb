#include "artifact/statements/statement.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/statements/members.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"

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
    if (claims->count > 0 && strcmp(claim[-1].path, first->name) == 0)
        return TALLY_OK; /* duplicate subject: only one is compared */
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

bool statement_is(const char *type)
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
    static const char *const wanted[] = {"predicate", NULL};
    json_t *root = NULL;
    enum tally_err err = members_read(json, wanted, reader->arena, &root, reader->diag);
    const json_t *predicate = json_object_get(root, "predicate");

    if (err == TALLY_OK)
        err = reader->model->list == NULL ? read_subjects(reader, subjects, predicate)
                                          : read_resources(reader, subjects, predicate);
    if (err == TALLY_OK) err = read_ignored(reader, predicate, statement);
    json_decref(root);
    return err;
}

enum tally_err statement_read(struct bytes json, struct arena *arena,
                              struct statement *ret_statement, struct tally_diag *diag)
{
    /* The predicate may be a whole bill of materials, so it is parsed only for a model. */
    static const char *const wanted[] = {"_type", "predicateType", "subject", NULL};
    struct reader reader = {.arena = arena, .diag = diag};
    struct statement statement = {.predicate = ""};
    json_t *root = NULL;
    enum tally_err err = members_read(json, wanted, arena, &root, diag);
    const json_t *subjects = json_object_get(root, "subject");

    if (err == TALLY_OK) err = read_type(&reader, root, &statement);
    if (err == TALLY_OK)
        err = statement.is_model ? read_model(&reader, json, subjects, &statement)
                                 : read_subjects(&reader, subjects, NULL);
    if (err == TALLY_OK) err = make_files(&reader, &statement);
    json_decref(root);
    if (err == TALLY_OK) *ret_statement = statement;
    return err;
}
