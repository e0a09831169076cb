#include "artifact/weights/listing.h"

#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/weights/tensors.h"
#include "base/os/file.h"
#include "crypto/hash.h"

enum {
    TEXT_MAX = 256 * 1024,
    KEY_MAX = 1024,
    PAIR_MAX = TEXT_MAX + KEY_MAX + 32, /* the longest GGUF pair that is read at once */
    LIST_MAX = 64,
    METADATA_MAX = 2 * 1024 * 1024,
    SUMMARY_SIZE = 100,
};
static const uint64_t exact_max = (UINT64_C(1) << 53) - 1; /* of an integer in JavaScript */

static json_t *json_hash(const struct tally_hash *hash)
{
    char hex[2 * TALLY_HASH_BYTES + 1] = "";

    bytes_hex(hash->bytes, sizeof hash->bytes, hex);
    return json_string(hex);
}

static json_t *json_text(struct bytes text)
{
    return text.size <= TEXT_MAX && bytes_utf8(text.data, text.size)
               ? json_stringn((const char *)text.data, text.size)
               : NULL;
}

/* ---- tensors ------------------------------------------------------------------------- */

void listing_add_tensor(struct listing *listing, const struct tensor_entry *entry)
{
    listing->unlisted = listing->unlisted ||
                        json_array_size(listing->tensors) == LISTING_TENSORS_MAX ||
                        !bytes_utf8(entry->name.data, entry->name.size) ||
                        !bytes_utf8(entry->dtype.data, entry->dtype.size);
    for (uint32_t i = 0; i < entry->rank; i++)
        listing->unlisted = listing->unlisted || entry->shape[i] > exact_max;
    if (listing->unlisted) return;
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
}

void listing_set_data(struct listing *listing, size_t number, const struct tally_hash *data)
{
    if (!listing->unlisted && json_object_set_new(json_array_get(listing->tensors, number),
                                                  "data", json_hash(data)) != 0)
        listing->err = TALLY_E_NO_MEMORY;
}

/* ---- metadata ------------------------------------------------------------------------ */

static json_t *summary(uint64_t size, const struct tally_hash *hash)
{
    return json_pack("{s:I, s:o}", "size", (json_int_t)size, "sha256", json_hash(hash));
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

void listing_add_safetensors_pair(struct listing *listing, const struct safetensors_pair *pair)
{
    const struct bytes text = bytes_of(pair->value, strlen(pair->value));
    struct tally_hash hash;

    if (listing->metadata_state != NULL) return;
    json_t *value = json_text(text);

    hash_sha256(text.data, text.size, &hash);
    add_pair(listing, bytes_of(pair->key, strlen(pair->key)),
             value != NULL ? value : summary(text.size, &hash), value != NULL ? text.size : 0);
}

/* The first bytes of a GGUF pair. Reading beyond them sets `cut`. */
struct pair {
    struct bytes rest;
    uint32_t width; /* of counts and sizes */
    bool big, cut;
};

enum { GGUF_F32 = 6, GGUF_BOOL, GGUF_TEXT, GGUF_LIST, GGUF_U64, GGUF_I64, GGUF_F64 };

static struct bytes take(struct pair *pair, uint64_t size)
{
    pair->cut = pair->cut || size > pair->rest.size;
    const struct bytes taken = bytes_of(pair->rest.data, pair->cut ? 0 : (size_t)size);

    pair->rest = bytes_of(taken.data + taken.size, pair->rest.size - taken.size);
    return taken;
}

static uint64_t take_number(struct pair *pair, uint32_t width)
{
    const struct bytes bytes = take(pair, width);
    uint64_t value = 0;

    for (size_t i = 0; i < bytes.size; i++)
        value = value << 8 | bytes.data[pair->big ? i : bytes.size - 1 - i];
    return value;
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

    if (type == GGUF_TEXT) return json_text(take(pair, take_number(pair, pair->width)));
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

static bool put_gguf_pair(struct listing *listing, int fd, uint64_t at, uint64_t size,
                          uint8_t *buffer)
{
    struct pair pair = {.rest = bytes_of(buffer, size < PAIR_MAX ? (size_t)size : PAIR_MAX)};
    uint8_t version[4];
    struct tally_hash hash;

    if (!file_read_at(fd, version, sizeof version, 4) ||
        !file_read_at(fd, buffer, pair.rest.size, at))
        return false;
    pair.big = version[0] == 0;
    pair.width = version[pair.big ? 3 : 0] == 1 ? 4 : 8;
    const struct bytes key = take(&pair, take_number(&pair, pair.width));
    if (pair.cut) {
        listing->metadata_state = "too_large";
        return true;
    }
    json_t *value = take_value(&pair);
    if (value != NULL && !pair.cut) {
        add_pair(listing, key, value, (size_t)size);
        return true;
    }
    json_decref(value);
    if (!tensors_hash_range(fd, at, size, buffer + PAIR_MAX, &hash)) return false;
    add_pair(listing, key, summary(size, &hash), 0);
    return true;
}

void listing_add_gguf_pair(struct listing *listing, int fd, uint64_t at, uint64_t size)
{
    if (listing->metadata_state != NULL || listing->err != TALLY_OK) return;
    uint8_t *buffer = malloc(PAIR_MAX + TENSORS_READ_SIZE);

    if (buffer == NULL)
        listing->err = TALLY_E_NO_MEMORY;
    else if (!put_gguf_pair(listing, fd, at, size, buffer))
        listing->err = TALLY_E_IO;
    free(buffer);
}

/* ---- the result ---------------------------------------------------------------------- */

static const char *name_of(const json_t *tensor)
{
    return json_string_value(json_object_get(tensor, "name"));
}

static int by_name(const void *a, const void *b)
{
    return strcmp(name_of(*(json_t *const *)a), name_of(*(json_t *const *)b));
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
        else if (i > 0 && strcmp(name_of(order[i - 1]), name_of(order[i])) == 0)
            listing->unlisted = true;
    }
    free((void *)order);
    return sorted;
}

struct json_t *listing_finish(struct listing *listing)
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

void listing_free(struct listing *listing)
{
    json_decref(listing->tensors);
    json_decref(listing->metadata);
}
