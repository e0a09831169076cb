/* The validation rules are those of the format's reference reader. An oddity is something that
 * it accepts but that shows that another program wrote the file. */
#include "artifact/formats/safetensors.h"

#include <stdbool.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "artifact/object.h"
#include "base/alloc.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/decimal.h"
#include "base/text/json_scan.h"
#include "base/text/text.h"

/* The format's dtypes, with the size of one element in bits. */
static const struct dtype {
    const char *name;
    uint32_t bits;
} dtypes[] = {
    {"BOOL", 8},        {"F4", 4},      {"F6_E2M3", 6}, {"F6_E3M2", 6}, {"U8", 8},
    {"I8", 8},          {"F8_E5M2", 8}, {"F8_E4M3", 8}, {"F8_E8M0", 8}, {"F8_E4M3FNUZ", 8},
    {"F8_E5M2FNUZ", 8}, {"I16", 16},    {"U16", 16},    {"F16", 16},    {"BF16", 16},
    {"I32", 32},        {"U32", 32},    {"F32", 32},    {"C64", 64},    {"F64", 64},
    {"I64", 64},        {"U64", 64},    {"?", 0},
};
enum { DTYPES = COUNT(dtypes), DTYPE_UNKNOWN = DTYPES - 1 };
_Static_assert(COUNT(dtypes) <= (size_t)SAFETENSORS_DTYPES, "room for all");

struct tensor {
    struct bytes name; /* decoded */
    uint64_t begin, end;
};

struct parse {
    struct json_scan scan;
    struct arena *arena;
    struct tally_diag *diag;
    const struct tensor_visitor *visitor; /* or NULL */
    struct safetensors_view *view;
    struct safetensors_dtype totals[DTYPES];
    struct tensor *tensors; /* malloc'd */
    size_t count, capacity;
    size_t adapters; /* tensors with adapter names */
    bool has_metadata;
};

/* One tensor's members. */
struct fields {
    bool has_dtype, has_shape, has_offsets;
    size_t dtype;
    uint64_t parameters, begin, end;
    struct tensor_entry entry; /* for the visitor; its dtype is still escaped */
};

/* Report "tensor 'NAME': WHY", truncating a long name. */
static enum tally_err refuse(const struct parse *parse, struct bytes name, const char *why)
{
    return fail(parse->diag, TALLY_E_MALFORMED, "tensor '%.*s': %s",
                (int)min_u64(name.size, 80), name.size == 0 ? "" : (const char *)name.data,
                why);
}

static enum tally_err refuse_all(const struct parse *parse, const char *why)
{
    return fail(parse->diag, TALLY_E_MALFORMED, "the header %s", why);
}

static const char not_json[] = "is not valid JSON";
static const char bad_shape[] = "shape must be a list of non-negative integers";
static const char bad_offsets[] = "data_offsets must be two non-negative integers";

/* ---- one tensor ---------------------------------------------------------------------- */

static bool number_of(const struct json_item *item, uint64_t *ret_value)
{
    return item->kind == JSON_KIND_NUMBER &&
           decimal_parse((const char *)item->text.data, item->text.size, UINT64_MAX, ret_value);
}

static size_t dtype_of(struct bytes written)
{
    for (size_t i = 0; i < DTYPE_UNKNOWN; i++)
        if (json_string_is(written, dtypes[i].name)) return i;
    return DTYPE_UNKNOWN;
}

/* Read a shape and multiply its dimensions. */
static const char *take_shape(struct parse *parse, struct fields *fields)
{
    struct json_item item;
    uint64_t value = 0;

    fields->parameters = 1;
    while (json_scan_next(&parse->scan, &item) != JSON_KIND_END) {
        if (item.kind == JSON_KIND_BAD) return not_json;
        if (!number_of(&item, &value)) return bad_shape;
        if (ckd_mul(&fields->parameters, fields->parameters, value))
            return "shape has too many elements";
        if (fields->entry.rank < TENSOR_RANK_MAX)
            fields->entry.shape[fields->entry.rank] = value;
        fields->entry.rank++;
    }
    return NULL;
}

static const char *take_offsets(struct parse *parse, struct fields *fields)
{
    struct json_item item;
    size_t count = 0;

    for (; json_scan_next(&parse->scan, &item) != JSON_KIND_END; count++) {
        if (item.kind == JSON_KIND_BAD) return not_json;
        if (count == 2 || !number_of(&item, count == 0 ? &fields->begin : &fields->end))
            return bad_offsets;
    }
    return count == 2 ? NULL : bad_offsets;
}

static const char *take_field(struct parse *parse, const struct json_item *item,
                              struct fields *fields)
{
    bool *has = NULL;

    if (json_string_is(item->key, "dtype")) has = &fields->has_dtype;
    if (json_string_is(item->key, "shape")) has = &fields->has_shape;
    if (json_string_is(item->key, "data_offsets")) has = &fields->has_offsets;
    if (has == NULL) {
        parse->view->oddities |= SAFETENSORS_FIELDS;
        return json_scan_skip(&parse->scan, item) ? NULL : not_json;
    }
    if (*has) return "a field appears twice";
    *has = true;
    if (has == &fields->has_dtype) {
        if (item->kind != JSON_KIND_STRING) return "dtype must be a string";
        fields->dtype = dtype_of(item->text);
        fields->entry.dtype = item->text;
        return NULL;
    }
    if (item->kind != JSON_KIND_ARRAY)
        return has == &fields->has_shape ? bad_shape : bad_offsets;
    return has == &fields->has_shape ? take_shape(parse, fields) : take_offsets(parse, fields);
}

/* Check that all fields are present, and that the data fit the file, shape and dtype. */
static const char *check_fields(const struct parse *parse, const struct fields *fields)
{
    const uint32_t bits = dtypes[fields->dtype].bits;
    uint64_t size = 0;

    if (!fields->has_dtype) return "dtype is missing";
    if (!fields->has_shape) return "shape is missing";
    if (!fields->has_offsets) return "data_offsets is missing";
    if (fields->begin > fields->end) return "data_offsets ends before it begins";
    if (fields->end > parse->view->data_size)
        return "data_offsets points past the end of the file, so the file is truncated";
    if (fields->dtype == DTYPE_UNKNOWN) return NULL;
    if (ckd_mul(&size, fields->parameters, (uint64_t)bits))
        return "shape has too many elements";
    if (size % 8 != 0) return "its elements do not fill a whole number of bytes";
    return size / 8 == fields->end - fields->begin
               ? NULL
               : "data_offsets and shape give different sizes";
}

/* ---- the header ---------------------------------------------------------------------- */

/* Decode a string, without copying it if it has no escapes. `data` is NULL if out of memory. */
static struct bytes plain(struct parse *parse, struct bytes written)
{
    if (!bytes_contain(written, "\\")) return written;
    uint8_t *to = arena_alloc(parse->arena, written.size);

    return bytes_of(to, to == NULL ? 0 : json_string_decode(written, to));
}

/* A trainer that partitions a model (DeepSpeed's ZeRO-3) and saves only one process's part
 * leaves weights without elements. Other tensors, such as quantisation helpers, may
 * legitimately be empty. */
static bool is_weight(struct bytes name)
{
    return (name.size >= 6 && memcmp(name.data + name.size - 6, "weight", 6) == 0) ||
           bytes_contain(name, "lora_");
}

/* Names that PEFT, diffusers and kohya give the parts of an adapter. A whole model may have a
 * few of them, too. */
static bool is_adapter(struct bytes name)
{
    static const char *const parts[] = {"lora", "lokr_", "hada_",  "ia3_l", "prompt_embeddings",
                                        "oft_", "vera_", "adapter"};

    for (size_t i = 0; i < COUNT(parts); i++)
        if (bytes_contain(name, parts[i])) return true;
    return false;
}

static enum tally_err add_tensor(struct parse *parse, struct bytes name,
                                 const struct fields *fields)
{
    struct safetensors_dtype *total = &parse->totals[fields->dtype];

    if (!ARRAY_RESERVE(parse->tensors, parse->capacity, parse->count + 1))
        return TALLY_E_NO_MEMORY;
    if (parse->count > 0 && fields->begin < parse->tensors[parse->count - 1].end)
        parse->view->oddities |= SAFETENSORS_UNORDERED;
    if (fields->dtype == DTYPE_UNKNOWN) parse->view->oddities |= SAFETENSORS_DTYPE;
    parse->tensors[parse->count++] = (struct tensor){name, fields->begin, fields->end};
    if (ckd_add(&parse->view->parameters, parse->view->parameters, fields->parameters))
        return refuse(parse, name, "shape has too many elements");
    if (fields->parameters == 0 && parse->view->hollow == NULL && is_weight(name)) {
        parse->view->hollow = (const char *)arena_copy(parse->arena, name).data;
        if (parse->view->hollow == NULL) return TALLY_E_NO_MEMORY;
    }
    parse->adapters += is_adapter(name) ? 1 : 0;
    total->tensors++;
    total->parameters += fields->parameters;
    total->size += fields->end - fields->begin;
    return TALLY_OK;
}

static enum tally_err take_tensor(struct parse *parse, const struct json_item *member)
{
    const struct bytes name = plain(parse, member->key);
    struct fields fields = {0};
    struct json_item item;
    const char *why = NULL;

    if (name.data == NULL) return TALLY_E_NO_MEMORY;
    if (member->kind != JSON_KIND_OBJECT)
        return refuse(parse, name, "its entry must be a JSON object");
    while (why == NULL && json_scan_next(&parse->scan, &item) != JSON_KIND_END)
        why = item.kind == JSON_KIND_BAD ? not_json : take_field(parse, &item, &fields);
    if (why == not_json) return refuse_all(parse, not_json);
    if (why == NULL) why = check_fields(parse, &fields);
    if (why != NULL) return refuse(parse, name, why);
    if (parse->visitor != NULL) {
        fields.entry.name = name;
        fields.entry.dtype = plain(parse, fields.entry.dtype);
        fields.entry.at = fields.begin;
        fields.entry.size = fields.end - fields.begin;
        if (fields.entry.dtype.data == NULL) return TALLY_E_NO_MEMORY;
        parse->visitor->visit(parse->visitor->context, &fields.entry);
    }
    return add_tensor(parse, name, &fields);
}

static enum tally_err take_metadata(struct parse *parse, const struct json_item *member)
{
    struct safetensors_view *view = parse->view;
    struct safetensors_pair *pairs = NULL;
    struct json_item item;

    if (parse->has_metadata) return refuse_all(parse, "has __metadata__ twice");
    parse->has_metadata = true;
    if (member->kind != JSON_KIND_OBJECT)
        return refuse_all(parse, "has a __metadata__ that is not an object");
    while (json_scan_next(&parse->scan, &item) == JSON_KIND_STRING) {
        const struct safetensors_pair pair = {object_string(item.key, parse->arena),
                                              object_string(item.text, parse->arena)};

        pairs = arena_grow(parse->arena, pairs, view->metadata_count, sizeof pair);
        if (pairs == NULL || pair.key == NULL || pair.value == NULL) return TALLY_E_NO_MEMORY;
        pairs[view->metadata_count++] = pair;
    }
    if (item.kind == JSON_KIND_BAD) return refuse_all(parse, not_json);
    if (item.kind != JSON_KIND_END)
        return refuse_all(parse, "has a value in __metadata__ that is not a string");
    if (pairs == NULL) return TALLY_OK;
    view->metadata = pairs;
    const char **keys = arena_zalloc(parse->arena, view->metadata_count, sizeof *keys);

    if (keys == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < view->metadata_count; i++) keys[i] = pairs[i].key;
    if (object_repeated(keys, view->metadata_count) == NULL) return TALLY_OK;
    return refuse_all(parse, "has a duplicate key in __metadata__");
}

static int compare_names(const void *a, const void *b)
{
    return bytes_compare(((const struct tensor *)a)->name, ((const struct tensor *)b)->name);
}

static int compare_offsets(const void *a, const void *b)
{
    const struct tensor *x = a, *y = b;

    if (x->begin != y->begin) return x->begin < y->begin ? -1 : 1;
    return x->end < y->end ? -1 : x->end > y->end;
}

/* Check that names are unique, and that every data byte belongs to exactly one tensor. */
static enum tally_err check_tensors(struct parse *parse)
{
    struct tensor *tensors = parse->tensors;
    uint64_t end = 0;

    if (parse->count > 0) qsort(tensors, parse->count, sizeof *tensors, compare_names);
    for (size_t i = 1; i < parse->count; i++)
        if (bytes_equal(tensors[i - 1].name, tensors[i].name))
            return refuse(parse, tensors[i].name, "the name appears twice");
    if (parse->count > 0) qsort(tensors, parse->count, sizeof *tensors, compare_offsets);
    for (size_t i = 0; i < parse->count; i++) {
        if (tensors[i].begin < end)
            return refuse(parse, tensors[i].name, "its data overlaps that of another tensor");
        if (tensors[i].begin > end)
            return refuse(parse, tensors[i].name, "the bytes before it belong to no tensor");
        end = tensors[i].end;
    }
    if (end == parse->view->data_size) return TALLY_OK;
    return fail(parse->diag, TALLY_E_MALFORMED,
                "the last %llu bytes of the file belong to no tensor",
                (unsigned long long)(parse->view->data_size - end));
}

static enum tally_err take_members(struct parse *parse)
{
    struct json_item member;
    enum tally_err err = TALLY_OK;

    if (json_scan_next(&parse->scan, &member) != JSON_KIND_OBJECT)
        return refuse_all(parse,
                          member.kind == JSON_KIND_BAD ? not_json : "is not a JSON object");
    while (err == TALLY_OK && json_scan_next(&parse->scan, &member) != JSON_KIND_END) {
        if (member.kind == JSON_KIND_BAD) return refuse_all(parse, not_json);
        err = json_string_is(member.key, "__metadata__") ? take_metadata(parse, &member)
                                                         : take_tensor(parse, &member);
    }
    if (err != TALLY_OK) return err;
    return json_scan_next(&parse->scan, &member) == JSON_KIND_DONE
               ? TALLY_OK
               : refuse_all(parse, "has extra data after its JSON object");
}

static void finish_view(struct parse *parse, struct bytes header)
{
    struct safetensors_view *view = parse->view;
    size_t end = header.size;

    view->tensors = parse->count;
    view->adapts = 2 * parse->adapters > parse->count;
    for (; header.data[end - 1] != '}'; end--)
        if (header.data[end - 1] != ' ') view->oddities |= SAFETENSORS_PADDED;
    if (header.size - end > 7) view->oddities |= SAFETENSORS_PADDED;
    if (parse->scan.spaced) view->oddities |= SAFETENSORS_SPACED;
    if (header.size % 8 != 0) view->oddities |= SAFETENSORS_UNALIGNED;
    for (size_t i = 0; i < DTYPES; i++) {
        if (parse->totals[i].tensors == 0) continue;
        parse->totals[i].name = dtypes[i].name;
        view->dtypes[view->dtypes_count++] = parse->totals[i];
    }
}

enum tally_err safetensors_parse(struct bytes header, uint64_t data_size,
                                 const struct tensor_visitor *visitor, struct arena *arena,
                                 struct safetensors_view *ret_view, struct tally_diag *diag)
{
    struct safetensors_view view = {.header_size = header.size, .data_size = data_size};
    struct parse parse = {.scan = json_scan(header),
                          .arena = arena,
                          .diag = diag,
                          .visitor = visitor,
                          .view = &view};
    enum tally_err err;

    /* The reference reader requires this, which rules out other formats. */
    if (header.size == 0 || header.data[0] != '{')
        return refuse_all(&parse, "does not begin with {");
    err = take_members(&parse);
    if (err == TALLY_OK) err = check_tensors(&parse);
    if (err == TALLY_OK) {
        finish_view(&parse, header);
        *ret_view = view;
    }
    free(parse.tensors);
    return err;
}

/* ---- the file ------------------------------------------------------------------------ */

enum tally_err safetensors_header_size(const uint8_t *first, uint64_t file_size,
                                       uint64_t *ret_size, struct tally_diag *diag)
{
    const uint64_t size = bytes_little(first, 8);

    if (file_size < 8)
        return fail(diag, TALLY_E_MALFORMED,
                    "the file has %llu bytes, which is too short for a safetensors file",
                    (unsigned long long)file_size);
    if (size > SAFETENSORS_HEADER_MAX || size > file_size - 8)
        return fail(diag, TALLY_E_MALFORMED, "the header size is %llu bytes, more than the %s",
                    (unsigned long long)size,
                    size > SAFETENSORS_HEADER_MAX ? "format allows"
                                                  : "file holds, so the file is truncated");
    *ret_size = size;
    return TALLY_OK;
}

enum tally_err safetensors_visit(int fd, const struct tensor_visitor *visitor,
                                 struct arena *arena, struct safetensors_view *ret_view,
                                 struct tally_diag *diag)
{
    struct stat status;
    uint8_t first[8] = {0};
    uint64_t size = 0;
    uint8_t *header;
    enum tally_err err;

    if (fstat(fd, &status) != 0 ||
        (status.st_size >= 8 && !file_read_at(fd, first, sizeof first, 0)))
        return fail(diag, TALLY_E_IO, "cannot read the file");
    err = safetensors_header_size(first, (uint64_t)status.st_size, &size, diag);
    if (err != TALLY_OK) return err;
    header = malloc((size_t)size + 1);
    if (header == NULL) return TALLY_E_NO_MEMORY;
    if (!file_read_at(fd, header, (size_t)size, 8)) {
        err = fail(diag, TALLY_E_IO, "cannot read the file");
    } else {
        err = safetensors_parse(bytes_of(header, (size_t)size),
                                (uint64_t)status.st_size - 8 - size, visitor, arena, ret_view,
                                diag);
    }
    free(header);
    return err;
}

const char *safetensors_oddity(uint32_t bit)
{
    switch (bit) {
    case SAFETENSORS_SPACED:
        return "the header contains white space, so the safetensors library did not write it";
    case SAFETENSORS_PADDED:
        return "the padding after the header differs from the padding that alignment requires";
    case SAFETENSORS_UNALIGNED:
        return "the tensor data is not aligned to 8 bytes, so some programs cannot memory-map "
               "the file";
    case SAFETENSORS_UNORDERED:
        return "the tensors are not listed in the order of their offsets";
    case SAFETENSORS_FIELDS:
        return "a tensor has a field that the format does not define";
    case SAFETENSORS_DTYPE:
        return "a tensor has an unknown dtype, so its size was not checked";
    default:
        return "";
    }
}
