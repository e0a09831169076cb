/* Hashes the tensors and the settings of safetensors and GGUF files while a manifest is read,
 * and optionally lists their headers.
 *
 * A tensor's digest covers its name, type, shape and data, and not its position, so saving or
 * sharding a model again changes no digest. Tensors must not overlap, which bounds the work by
 * the size of the file. A file that is not a valid tensor file is no error; it has no entry in
 * the table.
 *
 * Headers and data are taken from the pass that hashes the file for the manifest, so an entry
 * describes exactly the bytes that the manifest root covers.
 *
 * Several threads add files at once, under the table's lock. tensors_find() may be called only
 * after they have finished. */
#include "artifact/weights/tensors.h"

#include <jansson.h>
#include <math.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "artifact/file_names.h"
#include "artifact/file_pass.h"
#include "artifact/formats/gguf.h"
#include "artifact/formats/safetensors.h"
#include "artifact/host_hash.h"
#include "base/alloc.h"
#include "base/count.h"
#include "base/map.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"

/* ---- the listing ----------------------------------------------------------------------- */

/* Describes the header of one safetensors or GGUF file as JSON, while it is hashed.
 *
 * docs/spec/formats.md, "Contents of an artifact", defines the result. A listing starts as
 * zeros, and belongs to one thread. */

enum { LISTING_TENSORS_MAX = 65536 }; /* of one artifact */

struct listing {
    json_t *tensors, *metadata;
    size_t metadata_size;       /* bytes, roughly */
    const char *metadata_state; /* why there is no metadata, or NULL */
    bool gguf, unlisted;        /* unlisted: JSON cannot hold a tensor, or there are too many */
    enum tally_err err;         /* the first failure: TALLY_E_IO or TALLY_E_NO_MEMORY */
};

enum {
    TEXT_MAX = 256 * 1024,
    KEY_MAX = 1024,
    PAIR_MAX = TEXT_MAX + KEY_MAX + 32, /* the longest GGUF pair that is read at once */
    LIST_MAX = 64,
    METADATA_MAX = 2 * 1024 * 1024,
    SUMMARY_SIZE = 100,
};
static const uint64_t exact_max = (UINT64_C(1) << 53) - 1; /* of an integer in JavaScript */

static json_t *json_text(struct bytes text)
{
    return text.size <= TEXT_MAX && bytes_utf8(text.data, text.size)
               ? json_stringn((const char *)text.data, text.size)
               : NULL;
}

/* ---- the listing: tensors -------------------------------------------------------------- */

/* Add a tensor, and return its object, which still lacks the member "data"; or NULL. */
static json_t *listing_add_tensor(struct listing *listing, const struct tensor_entry *entry)
{
    listing->unlisted = listing->unlisted ||
                        json_array_size(listing->tensors) == LISTING_TENSORS_MAX ||
                        !bytes_utf8(entry->name.data, entry->name.size) ||
                        !bytes_utf8(entry->dtype.data, entry->dtype.size);
    for (uint32_t i = 0; i < entry->rank; i++)
        listing->unlisted = listing->unlisted || entry->shape[i] > exact_max;
    if (listing->unlisted) return NULL;
    json_t *shape = json_array();

    for (uint32_t i = 0; i < entry->rank; i++)
        if (json_array_append_new(shape, json_integer((json_int_t)entry->shape[i])) != 0)
            listing->err = TALLY_E_NO_MEMORY;
    if (listing->tensors == NULL) listing->tensors = json_array();
    if (json_array_append_new(listing->tensors,
                              json_pack("{s:s%, s:s%, s:o}", "name", entry->name.data,
                                        entry->name.size, "dtype", entry->dtype.data,
                                        entry->dtype.size, "shape", shape)) != 0)
        listing->err = TALLY_E_NO_MEMORY;
    return json_array_get(listing->tensors, json_array_size(listing->tensors) - 1);
}

/* ---- the listing: metadata ------------------------------------------------------------- */

static json_t *summary(uint64_t size, const struct tally_hash *hash)
{
    return json_pack("{s:I, s:s}", "size", (json_int_t)size, "sha256", OUT_HEX(hash->bytes));
}

/* Takes ownership of `value`, which adds about `size` bytes to the listing. */
static void add_pair(struct listing *listing, struct bytes key, json_t *value, size_t size)
{
    char name[KEY_MAX + 1];
    const bool readable = key.size <= KEY_MAX && bytes_utf8(key.data, key.size);

    if (readable) (void)snprintf(name, sizeof name, "%.*s", (int)key.size, key.data);
    if (listing->metadata == NULL) listing->metadata = json_object();
    listing->metadata_size += key.size + size + SUMMARY_SIZE;
    if (!readable || json_object_get(listing->metadata, name) != NULL)
        listing->metadata_state = "binary";
    else if (listing->metadata_size > METADATA_MAX)
        listing->metadata_state = "too_large";
    else if (json_object_set(listing->metadata, name, value) != 0)
        listing->err = TALLY_E_NO_MEMORY;
    json_decref(value);
}

static void listing_add_safetensors_pair(struct listing *listing,
                                         const struct safetensors_pair *pair)
{
    const struct bytes text = text_bytes(pair->value);
    struct tally_hash hash;

    if (listing->metadata_state != NULL) return;
    json_t *value = json_text(text);

    hash_sha256(text.data, text.size, &hash);
    add_pair(listing, text_bytes(pair->key), value != NULL ? value : summary(text.size, &hash),
             value != NULL ? text.size : 0);
}

/* The first bytes of a GGUF pair. */
struct pair {
    struct bytes_reader reader;
    uint32_t width; /* of counts and sizes */
    bool big;
};

enum { GGUF_F32 = 6, GGUF_BOOL, GGUF_TEXT, GGUF_LIST, GGUF_U64, GGUF_I64, GGUF_F64 };

static uint64_t take_number(struct pair *pair, uint32_t width)
{
    const uint64_t value = bytes_get_number(&pair->reader, width);

    return pair->big ? value : __builtin_bswap64(value) >> (64 - 8 * width);
}

static struct bytes take_text(struct pair *pair)
{
    const size_t size = (size_t)min_u64(take_number(pair, pair->width), SIZE_MAX);
    const uint8_t *text = bytes_get(&pair->reader, size);

    return text == NULL ? text_bytes("") : bytes_of(text, size);
}

/* The shortest decimal of at most nine digits that gives this number, so that 1e-05 stays
 * readable. NULL: there is none. */
static json_t *json_decimal(double value, bool single)
{
    char text[32];

    for (int digits = 1; isfinite(value) && digits <= 9; digits++) {
        (void)snprintf(text, sizeof text, "%.*g", digits, value);
        const double back = single ? (double)strtof(text, NULL) : strtod(text, NULL);

        if (!islessgreater(back, value)) return json_real(strtod(text, NULL));
    }
    return NULL;
}

/* NULL: JSON cannot hold the value, or it is a list. */
static json_t *take_plain(struct pair *pair, uint64_t type)
{
    static const uint8_t widths[] = {1, 1, 2, 2, 4, 4, 4, 1, 0, 0, 8, 8, 8};

    if (type == GGUF_TEXT) return json_text(take_text(pair));
    if (type >= sizeof widths || widths[type] == 0) return NULL;
    const uint64_t bits = take_number(pair, widths[type]);
    const uint64_t sign = UINT64_C(1) << (8 * widths[type] - 1);
    const uint32_t low = (uint32_t)bits;
    float single;
    double wide;

    memcpy(&single, &low, sizeof single);
    memcpy(&wide, &bits, sizeof wide);
    if (type == GGUF_F32) return json_decimal((double)single, true);
    if (type == GGUF_F64) return json_decimal(wide, false);
    if (type == GGUF_BOOL) return json_boolean(bits != 0);
    const bool negative = type % 2 == 1 && (bits & sign) != 0; /* odd types are signed */
    const uint64_t magnitude = negative ? sign - (bits ^ sign) : bits;

    if (magnitude > exact_max) return NULL;
    return json_integer(negative ? -(json_int_t)magnitude : (json_int_t)magnitude);
}

static json_t *take_value(struct pair *pair)
{
    uint64_t type = take_number(pair, 4);

    if (type != GGUF_LIST) return take_plain(pair, type);
    type = take_number(pair, 4);
    const uint64_t count = take_number(pair, pair->width);
    json_t *list = count > LIST_MAX ? NULL : json_array();

    for (uint64_t i = 0; list != NULL && i < count; i++) {
        if (json_array_append_new(list, take_plain(pair, type)) == 0) continue;
        json_decref(list);
        list = NULL;
    }
    return list;
}

/* Add a valid GGUF pair, given its first PAIR_MAX bytes and the size and hash of all. */
static void listing_add_gguf_pair(struct listing *listing, struct pair pair, uint64_t size,
                                  const struct tally_hash *hash)
{
    if (listing->metadata_state != NULL || listing->err != TALLY_OK) return;
    const struct bytes key = take_text(&pair);

    if (pair.reader.bad) {
        listing->metadata_state = "too_large";
        return;
    }
    json_t *value = take_value(&pair);

    if (value != NULL && !pair.reader.bad) {
        add_pair(listing, key, value, (size_t)size);
        return;
    }
    json_decref(value);
    add_pair(listing, key, summary(size, hash), 0);
}

/* ---- the listing: the result ----------------------------------------------------------- */

static int by_name(const void *a, const void *b)
{
    return strcmp(out_text_in(*(json_t *const *)a, "name"),
                  out_text_in(*(json_t *const *)b, "name"));
}

static json_t *sorted_tensors(struct listing *listing)
{
    const size_t count = json_array_size(listing->tensors);
    json_t **order = calloc(count + 1, sizeof(json_t *)), *sorted = json_array();

    for (size_t i = 0; order != NULL && i < count; i++)
        order[i] = json_array_get(listing->tensors, i);
    if (order != NULL) qsort((void *)order, count, sizeof(json_t *), by_name);
    for (size_t i = 0; i < count; i++) {
        if (order == NULL || json_array_append(sorted, order[i]) != 0)
            listing->err = TALLY_E_NO_MEMORY;
        else if (i > 0 && out_same(order[i - 1], order[i], "name"))
            listing->unlisted = true;
    }
    free((void *)order);
    return sorted;
}

/* Return the file's new JSON object. NULL: the listing is `unlisted`, or has an `err`. */
static json_t *listing_finish(struct listing *listing)
{
    if (listing->unlisted || listing->err != TALLY_OK) return NULL;
    if (listing->metadata == NULL) listing->metadata = json_object();
    const bool readable = listing->metadata_state == NULL;
    json_t *header = json_pack(
        "{s:s, s:o, s:o}", "format", listing->gguf ? "gguf" : "safetensors", "tensors",
        sorted_tensors(listing), readable ? "metadata" : "state",
        readable ? json_incref(listing->metadata) : json_string(listing->metadata_state));

    if (header == NULL) listing->err = TALLY_E_NO_MEMORY;
    if (!listing->unlisted && listing->err == TALLY_OK) return header;
    json_decref(header);
    return NULL;
}

/* ---- settings -------------------------------------------------------------------------- */

/* Selects the metadata of a tensor file that can change a model's behaviour.
 *
 * docs/spec/formats.md, "Behaviour digest", lists the keys. They are part of that format,
 * and must not change. */

/* Loaders act on GGUF metadata, so every key counts unless it is known to be descriptive. */
static bool settings_in_gguf(const char *key)
{
    static const char *const descriptive[] = {
        "alignment",    "author",       "base_model", "basename",   "dataset", "datasets",
        "description",  "doi",          "finetune",   "languages",  "license", "name",
        "organization", "quantized_by", "repo_url",   "size_label", "source",  "tags",
        "url",          "uuid",         "version"};
    static const char general[] = "general.";

    if (text_begins(key, "split.")) return false;
    if (!text_begins(key, general)) return true;
    const char *word = key + sizeof general - 1;
    const size_t size = strcspn(word, ".");

    for (size_t i = 0; i < COUNT(descriptive); i++)
        if (strlen(descriptive[i]) == size && strncmp(word, descriptive[i], size) == 0)
            return false;
    return true;
}

/* Programs add notes to safetensors metadata whenever they save, so few pairs count. */
static bool settings_in_safetensors(const struct safetensors_pair *pair)
{
    return file_name_matches(pair->key, "*alpha* *config* *prediction* *prompt* *quant* "
                                        "*template* *tokenizer*") ||
           pair->value[strspn(pair->value, " \t\r\n")] == '{';
}

/* ---- the table of files ---------------------------------------------------------------- */

enum {
    START_SIZE = 9,
    TENSORS_MAX = 1 << 21, /* per file; a safetensors header cannot hold more */
    PADDING_MAX = 65536,   /* behind a GGUF tensor of an unknown type */
};

struct tensors {
    struct manifest_reader reader;
    bool listed;
    pthread_mutex_t lock; /* protects the fields below */
    struct arena *arena;
    MAP_OF(struct tensor_file) files; /* by path */
    MAP_OF(enum file_class) classes;  /* by path, also of other files */
    size_t tensors_count;             /* of all files */
};

/* Where the data of a tensor are, and the hash of its name, type and shape. */
struct span {
    uint64_t at, size;
    json_t *listed; /* borrowed from the listing, or NULL */
    bool size_unknown;
    struct tally_hash description, name;
};

struct spans {
    struct span *items;
    size_t count, capacity;
    enum tally_err err; /* TALLY_E_MALFORMED: the file exceeds a limit */
    struct file_pass *pass;
    uint64_t at;     /* of the next byte to take from the pass */
    uint8_t *buffer; /* PAIR_MAX bytes, for a GGUF file */
    struct {
        bool is_open, big;
        uint32_t width;
        uint64_t size;
        struct hash_state state;
    } pair; /* the GGUF pair that is being taken; `buffer` has its first bytes */
    struct tally_hash *settings; /* one for each metadata pair that counts */
    size_t settings_count, settings_capacity;
    struct listing *listing; /* or NULL */
};

_Static_assert((int)PADDING_MAX <= (int)PAIR_MAX, "the buffer also holds the end of a tensor");

/* Take the next bytes of the file into `to` and `state`, each of which may be NULL. False: the
 * file has fewer. */
static bool take(struct spans *spans, uint64_t size, uint8_t *to, struct hash_state *state)
{
    for (uint64_t done = 0; done < size;) {
        const struct bytes block = file_pass_at(spans->pass, spans->at);
        const size_t part = (size_t)min_u64(size - done, block.size);

        if (part == 0) return false;
        if (to != NULL) memcpy(to + done, block.data, part);
        if (state != NULL) hash_update(state, block.data, part);
        spans->at += part;
        done += part;
    }
    return true;
}

/* ---- the header ------------------------------------------------------------------------ */

static void hash_number(struct hash_state *state, uint64_t value)
{
    const uint64_t encoded = htobe64(value);

    hash_update(state, &encoded, sizeof encoded);
}

void tensors_describe(const struct tensor_entry *entry, struct tally_hash *ret_description)
{
    struct hash_state state;

    hash_begin(&state);
    hash_number(&state, entry->name.size);
    hash_update(&state, entry->name.data, entry->name.size);
    hash_number(&state, entry->dtype.size);
    hash_update(&state, entry->dtype.data, entry->dtype.size);
    for (uint32_t i = 0; i < entry->rank; i++) hash_number(&state, entry->shape[i]);
    hash_finish(&state, ret_description);
}

void tensors_digest(const struct tally_hash *description, const struct tally_hash *data,
                    struct tally_hash *ret_digest)
{
    const struct tally_hash parts[] = {*description, *data};

    hash_tagged("tally/tensor/v1", parts, sizeof parts, ret_digest);
}

static void add_span(void *context, const struct tensor_entry *entry)
{
    struct spans *spans = context;

    if (spans->err != TALLY_OK || (entry->size == 0 && !entry->size_unknown)) return;
    if (entry->rank > TENSOR_RANK_MAX || spans->count == TENSORS_MAX)
        spans->err = TALLY_E_MALFORMED;
    else if (!ARRAY_RESERVE(spans->items, spans->capacity, spans->count + 1))
        spans->err = TALLY_E_NO_MEMORY;
    if (spans->err != TALLY_OK) return;
    struct span *span = &spans->items[spans->count++];

    *span = (struct span){
        .at = entry->at, .size = entry->size, .size_unknown = entry->size_unknown};
    if (spans->listing != NULL) span->listed = listing_add_tensor(spans->listing, entry);
    tensors_describe(entry, &span->description);
    hash_sha256(entry->name.data, entry->name.size, &span->name);
}

/* Return the place for the hash of another setting, or NULL after an error. */
static struct tally_hash *add_setting(struct spans *spans)
{
    if (spans->err == TALLY_OK &&
        !ARRAY_RESERVE(spans->settings, spans->settings_capacity, spans->settings_count + 1))
        spans->err = TALLY_E_NO_MEMORY;
    return spans->err == TALLY_OK ? &spans->settings[spans->settings_count++] : NULL;
}

static void begin_gguf_pair(void *context)
{
    struct spans *spans = context;

    spans->pair.is_open = true;
    spans->pair.size = 0;
    hash_begin(&spans->pair.state);
}

static bool take_gguf_bytes(void *context, uint8_t *to, uint64_t size)
{
    struct spans *spans = context;

    if (!spans->pair.is_open) return take(spans, size, to, NULL);
    const size_t held = (size_t)min_u64(spans->pair.size, PAIR_MAX);
    const size_t part = (size_t)min_u64(size, PAIR_MAX - held);

    spans->pair.size += size;
    if (!take(spans, part, spans->buffer + held, &spans->pair.state)) return false;
    if (to != NULL) memcpy(to, spans->buffer + held, part);
    return take(spans, size - part, to == NULL ? NULL : to + part, &spans->pair.state);
}

static void end_gguf_pair(void *context, const char *key)
{
    struct spans *spans = context;
    struct tally_hash *setting = settings_in_gguf(key) ? add_setting(spans) : NULL;
    const struct pair pair = {
        .reader = bytes_reader(spans->buffer, (size_t)min_u64(spans->pair.size, PAIR_MAX)),
        .width = spans->pair.width,
        .big = spans->pair.big};
    struct tally_hash hash;

    spans->pair.is_open = false;
    hash_finish(&spans->pair.state, &hash);
    if (setting != NULL) *setting = hash;
    if (spans->listing != NULL)
        listing_add_gguf_pair(spans->listing, pair, spans->pair.size, &hash);
}

static void add_safetensors_pair(struct spans *spans, const struct safetensors_pair *pair)
{
    struct tally_hash *setting = settings_in_safetensors(pair) ? add_setting(spans) : NULL;

    if (setting != NULL) hash_tagged(pair->key, pair->value, strlen(pair->value), setting);
    if (spans->listing != NULL) listing_add_safetensors_pair(spans->listing, pair);
}

static void hash_settings(struct spans *spans, struct tally_hash *ret_settings)
{
    if (spans->settings_count == 0) return;
    qsort(spans->settings, spans->settings_count, sizeof *spans->settings, hash_compare);
    hash_tagged("tally/settings/v1", spans->settings,
                spans->settings_count * sizeof *spans->settings, ret_settings);
}

bool tensors_may_start(struct bytes start)
{
    return start.size >= START_SIZE &&
           (gguf_magic(start.data) ||
            (start.data[8] == '{' && bytes_little(start.data, 8) <= SAFETENSORS_HEADER_MAX));
}

static enum tally_err read_gguf_header(struct spans *spans, struct bytes start,
                                       uint64_t *ret_data_at)
{
    const struct gguf_visitor visitor = {
        {add_span, spans}, take_gguf_bytes, begin_gguf_pair, end_gguf_pair};
    const uint8_t *version = start.data + 4;
    struct gguf_view view = {0};

    spans->pair.big = version[0] == 0;
    spans->pair.width = version[spans->pair.big ? 3 : 0] == 1 ? 4 : 8;
    spans->buffer = malloc(PAIR_MAX);
    if (spans->buffer == NULL) return TALLY_E_NO_MEMORY;
    if (spans->listing != NULL) spans->listing->gguf = true;
    const enum tally_err err = gguf_visit(spans->pass->size, &visitor, &view);

    *ret_data_at = view.data_at;
    return err;
}

static enum tally_err read_safetensors_header(struct spans *spans, struct bytes start,
                                              uint64_t *ret_data_at)
{
    const struct tensor_visitor visitor = {add_span, spans};
    struct safetensors_view view = {0};
    struct arena *arena = NULL;
    uint64_t size = 0;
    enum tally_err err = safetensors_header_size(start.data, spans->pass->size, &size, NULL);

    if (err != TALLY_OK) return err;
    uint8_t *header = malloc((size_t)size + 1);

    spans->at = 8;
    *ret_data_at = 8 + size;
    err = header == NULL ? TALLY_E_NO_MEMORY : arena_open(0, &arena);
    if (err == TALLY_OK && !take(spans, size, header, NULL)) err = TALLY_E_IO;
    if (err == TALLY_OK)
        err = safetensors_parse(bytes_of(header, (size_t)size), spans->pass->size - 8 - size,
                                &visitor, arena, &view, NULL);
    free(header);
    for (uint32_t i = 0; err == TALLY_OK && i < view.metadata_count; i++)
        add_safetensors_pair(spans, &view.metadata[i]);
    arena_close(arena);
    return err;
}

/* List the tensors. TALLY_E_MALFORMED: it is not a valid tensor file. */
static enum tally_err read_header(struct spans *spans, uint64_t *ret_data_at)
{
    const struct bytes start = file_pass_at(spans->pass, 0);

    if (!tensors_may_start(start)) return TALLY_E_MALFORMED;
    const enum tally_err err = gguf_magic(start.data)
                                   ? read_gguf_header(spans, start, ret_data_at)
                                   : read_safetensors_header(spans, start, ret_data_at);

    return err == TALLY_OK ? spans->err : err;
}

/* ---- the data -------------------------------------------------------------------------- */

static int compare_spans(const void *a, const void *b)
{
    const struct span *x = a, *y = b;

    return x->at < y->at ? -1 : x->at > y->at;
}

/* The host hashes tensors only if it also hashes their file, which manifest_hash() has selected
 * there. The pass then has no sink. */
static bool is_for_host(const struct spans *spans, const struct span *span)
{
    return host_hasher != NULL && spans->pass->sink == NULL && !span->size_unknown;
}

/* A tensor of an unknown type ends before the zero bytes that may be padding. False: a read
 * failed. */
static bool hash_data(struct spans *spans, uint64_t at, const struct span *span,
                      struct tally_hash *ret_hash)
{
    const enum host_hashed hashed = is_for_host(spans, span)
                                        ? host_hasher->finish(at, span->size, ret_hash)
                                        : HOST_DECLINED;
    size_t tail = span->size_unknown ? (size_t)min_u64(span->size, PADDING_MAX) : 0;
    struct hash_state state;

    if (hashed != HOST_DECLINED) return hashed == HOST_HASHED;
    spans->at = at;
    hash_begin(&state);
    if (!take(spans, span->size - tail, NULL, &state) ||
        !take(spans, tail, spans->buffer, NULL))
        return false;
    while (tail > 0 && spans->buffer[tail - 1] == 0) tail--;
    hash_update(&state, spans->buffer, tail);
    hash_finish(&state, ret_hash);
    return true;
}

/* Hash the tensors in file order. Overlapping tensors are TALLY_E_MALFORMED: no loader accepts
 * them, and they would let a small file cause any amount of work. */
static enum tally_err hash_spans(struct spans *spans, uint64_t data_at,
                                 struct tensor_file *file)
{
    const uint64_t size = spans->pass->size;

    if (spans->count == 0) return TALLY_OK;
    qsort(spans->items, spans->count, sizeof *spans->items, compare_spans);
    if (data_at > size || spans->items[spans->count - 1].at > size - data_at)
        return TALLY_E_MALFORMED;
    for (size_t i = 0; i < spans->count; i++) {
        struct span *span = &spans->items[i];
        const uint64_t at = data_at + span->at;
        const uint64_t end = i + 1 < spans->count ? data_at + span[1].at : size;

        if (at == end || span->size > end - at) return TALLY_E_MALFORMED;
        if (span->size_unknown) span->size = end - at;
        if (is_for_host(spans, span)) (void)host_hasher->start(at, span->size);
    }
    spans->pass->parser_is_busy = true;
    for (size_t i = 0; i < spans->count; i++) {
        const struct span *span = &spans->items[i];
        struct tally_hash data;

        if (!hash_data(spans, data_at + span->at, span, &data)) return TALLY_E_IO;
        tensors_digest(&span->description, &data, &file->digests[i]);
        if (span->listed != NULL &&
            json_object_set_new(span->listed, "data", json_string(OUT_HEX(data.bytes))) != 0)
            return TALLY_E_NO_MEMORY;
        file->names[i] = span->name;
    }
    qsort(file->names, file->count, sizeof *file->names, hash_compare);
    return TALLY_OK;
}

/* ---- adding and finding files ---------------------------------------------------------- */

void tensors_free_file(struct tensor_file *file)
{
    free(file->digests);
    free(file->names);
    json_decref(file->header);
}

static bool add_class(struct tensors *tensors, const char *path, enum file_class class)
{
    pthread_mutex_lock(&tensors->lock);
    enum file_class *entry = MAP_PUT(tensors->arena, &tensors->classes, path);

    if (entry != NULL) *entry = class;
    pthread_mutex_unlock(&tensors->lock);
    return entry != NULL;
}

static bool add_file(struct tensors *tensors, const char *path, struct tensor_file *file)
{
    pthread_mutex_lock(&tensors->lock);
    struct tensor_file *entry = MAP_PUT(tensors->arena, &tensors->files, path);

    tensors->tensors_count += file->count;
    if (tensors_are_too_many(tensors)) {
        json_decref(file->header);
        file->header = NULL;
    }
    if (entry != NULL) {
        tensors_free_file(entry);
        *entry = *file;
    }
    pthread_mutex_unlock(&tensors->lock);
    return entry != NULL;
}

bool tensors_copy_file(const struct tensor_file *file, struct tensor_file *ret_copy)
{
    const size_t size = file->count * sizeof *file->digests;
    struct tensor_file copy = {.digests = malloc(size + sizeof *file->digests),
                               .names = malloc(size + sizeof *file->names),
                               .count = file->count,
                               .settings = file->settings};

    if (copy.digests == NULL || copy.names == NULL) {
        tensors_free_file(&copy);
        return false;
    }
    memcpy(copy.digests, file->digests, size);
    memcpy(copy.names, file->names, size);
    *ret_copy = copy;
    return true;
}

bool tensors_add_copy(struct tensors *tensors, const char *path, const struct tensor_file *file)
{
    struct tensor_file copy;

    if (!add_class(tensors, path, CLASS_TENSORS) || !tensors_copy_file(file, &copy))
        return false;
    if (add_file(tensors, path, &copy)) return true;
    tensors_free_file(&copy);
    return false;
}

static enum tally_err read_tensors(struct tensors *tensors, const char *path,
                                   struct file_pass *pass)
{
    struct listing listing = {0};
    struct spans spans = {.pass = pass, .listing = tensors->listed ? &listing : NULL};
    struct tensor_file file = {0};
    uint64_t data_at = 0;
    enum tally_err err = read_header(&spans, &data_at);

    if (err == TALLY_OK) {
        file = (struct tensor_file){.digests = malloc((spans.count + 1) * sizeof *file.digests),
                                    .names = malloc((spans.count + 1) * sizeof *file.names),
                                    .count = spans.count};
        hash_settings(&spans, &file.settings);
        err = file.digests == NULL || file.names == NULL ? TALLY_E_NO_MEMORY
                                                         : hash_spans(&spans, data_at, &file);
    }
    if (err == TALLY_OK && tensors->listed) {
        file.header = listing_finish(&listing);
        err = listing.err;
    }
    json_decref(listing.tensors);
    json_decref(listing.metadata);
    if (err == TALLY_OK && !add_file(tensors, path, &file)) err = TALLY_E_NO_MEMORY;
    if (err != TALLY_OK) tensors_free_file(&file);
    free(spans.buffer);
    free(spans.settings);
    free(spans.items);
    return err == TALLY_E_MALFORMED ? TALLY_OK : err;
}

static enum tally_err read_file(void *context, const char *path, struct file_pass *pass)
{
    const struct tally_manifest_file file = {.path = path, .size = pass->size};
    enum file_class class = CLASS_OTHER;
    const enum tally_err err = classify_content(pass->fd, &file, file_pass_at(pass, 0), &class);

    if (err != TALLY_OK) return err;
    if (!add_class(context, path, class)) return TALLY_E_NO_MEMORY;
    return read_tensors(context, path, pass);
}

enum tally_err tensors_open(bool listed, struct tensors **ret_tensors)
{
    struct tensors *tensors = calloc(1, sizeof *tensors);

    if (tensors == NULL || arena_open(0, &tensors->arena) != TALLY_OK) {
        free(tensors);
        return TALLY_E_NO_MEMORY;
    }
    tensors->reader = (struct manifest_reader){.read = read_file, .context = tensors};
    tensors->listed = listed;
    pthread_mutex_init(&tensors->lock, NULL);
    *ret_tensors = tensors;
    return TALLY_OK;
}

bool tensors_are_too_many(const struct tensors *tensors)
{
    return tensors->tensors_count > LISTING_TENSORS_MAX;
}

void tensors_close(struct tensors *tensors)
{
    if (tensors == NULL) return;
    MAP_EACH (&tensors->files, file) tensors_free_file(file);
    arena_close(tensors->arena);
    pthread_mutex_destroy(&tensors->lock);
    free(tensors);
}

const struct manifest_reader *tensors_reader(struct tensors *tensors)
{
    return &tensors->reader;
}

const struct tensor_file *tensors_find(struct tensors *tensors, const char *path)
{
    return MAP_GET(&tensors->files, path);
}

const enum file_class *tensors_class(struct tensors *tensors, const char *path)
{
    return MAP_GET(&tensors->classes, path);
}
