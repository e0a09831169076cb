#include "support/model.h"

#include <check.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/bytes.h"
#include "base/text/text.h"
#include "support/folder.h"

enum { FILE_MAX = 8192 };

static char top[256];
static char folder[300];
static uint32_t folders;
static uint64_t state;

void model_seed(uint64_t seed)
{
    state = seed;
}

uint32_t model_pick(uint32_t count)
{
    state = state * 6364136223846793005ULL + 1442695040888963407ULL;
    return (uint32_t)(state >> 33) % count;
}

void model_next_folder(void)
{
    (void)snprintf(folder, sizeof folder, "%s/%u", top, folders++);
    ck_assert_int_eq(mkdir(folder, 0755), 0);
}

void model_folders_open(void)
{
    folder_make(top, sizeof top);
    model_next_folder();
}

void model_folders_close(void)
{
    folder_remove(top);
}

const char *model_path(const char *name)
{
    static char path[512];

    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    for (char *slash = strchr(path + strlen(folder) + 1, '/'); slash != NULL;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0755);
        *slash = '/';
    }
    return path;
}

void model_put(const char *name, const void *data, size_t size)
{
    FILE *file = fopen(model_path(name), "wb");

    ck_assert_ptr_nonnull(file);
    ck_assert_uint_eq(fwrite(data, 1, size, file), size);
    ck_assert_int_eq(fclose(file), 0);
}

void model_put_text(const char *name, const char *text)
{
    model_put(name, text, strlen(text));
}

/* ---- random models ------------------------------------------------------------------- */

struct model model_random(void)
{
    struct model model;

    for (uint32_t i = 0; i < TENSORS; i++) {
        (void)snprintf(model.tensors[i].name, sizeof model.tensors[i].name, "layer.%u", i);
        model.tensors[i].rows = 1 + model_pick(ROWS_MAX);
        for (size_t j = 0; j < DATA_MAX; j++)
            model.tensors[i].data[j] = (uint8_t)model_pick(256);
    }
    return model;
}

void model_shuffle(struct model *model)
{
    for (uint32_t i = 1; i < TENSORS; i++) {
        const uint32_t other = model_pick(i + 1);
        const struct tensor kept = model->tensors[i];

        model->tensors[i] = model->tensors[other];
        model->tensors[other] = kept;
    }
}

static void put_little(struct bytes_writer *writer, uint64_t value, size_t size)
{
    const uint64_t encoded = htole64(value);

    bytes_put(writer, &encoded, size);
}

void model_put_safetensors(const char *name, const struct tensor *tensors, uint32_t count)
{
    const char *space = model_pick(2) == 0 ? "" : " ";
    uint8_t file[FILE_MAX];
    char header[FILE_MAX / 2];
    struct bytes_writer writer = bytes_writer(file, sizeof file);
    struct text text = text_begin(header, sizeof header);

    text_put(&text, "{\"__metadata__\":%s{\"writer\":\"%u\"}", space, model_pick(1000));
    for (uint32_t i = 0, at = 0; i < count; at += 8 * tensors[i++].rows)
        text_put(&text,
                 ",%s\"%s%s\":{\"shape\":[%u,%s2],\"dtype\":\"F32\",\"data_offsets\":[%u,%u]}",
                 space, model_pick(2) == 0 ? "l" : "\\u006c", tensors[i].name + 1,
                 tensors[i].rows, space, at, at + 8 * tensors[i].rows);
    text_put(&text, "}%*s", (int)model_pick(9), "");
    put_little(&writer, text.at, 8);
    bytes_put_text(&writer, header);
    for (uint32_t i = 0; i < count; i++)
        bytes_put(&writer, tensors[i].data, 8 * (size_t)tensors[i].rows);
    model_put(name, file, writer.at);
}

static void put_gguf_text(struct bytes_writer *writer, const char *text)
{
    put_little(writer, strlen(text), 8);
    bytes_put_text(writer, text);
}

void model_put_gguf(const char *name, const struct tensor *tensors, uint32_t count,
                    uint32_t type)
{
    const size_t alignment = (size_t)DATA_MAX << model_pick(3);
    uint8_t file[FILE_MAX] = {0};
    struct bytes_writer writer = bytes_writer(file, sizeof file);

    bytes_put_text(&writer, "GGUF");
    put_little(&writer, 2 + model_pick(2), 4);
    put_little(&writer, count, 8);
    put_little(&writer, 1, 8);
    put_gguf_text(&writer, "general.alignment");
    put_little(&writer, 4, 4);
    put_little(&writer, alignment, 4);
    for (uint32_t i = 0; i < count; i++) {
        put_gguf_text(&writer, tensors[i].name);
        put_little(&writer, 2, 4);
        put_little(&writer, 2, 8);
        put_little(&writer, tensors[i].rows, 8);
        put_little(&writer, type, 4);
        put_little(&writer, i * alignment, 8);
    }
    for (uint32_t i = 0; i < count; i++) {
        writer.at += (alignment - writer.at % alignment) % alignment;
        bytes_put(&writer, tensors[i].data, 8 * (size_t)tensors[i].rows);
    }
    model_put(name, file, writer.at);
}

void model_put_shards(const struct model *model, const char *directory, uint32_t count,
                      enum naming naming)
{
    static const char *const ends[] = {".safetensors", ".gguf", ".bin", ".txt", ""};
    const char *suffix = ends[model_pick(5)];
    const uint32_t each = TENSORS / count;
    const bool gguf = model_pick(3) == 0;
    char name[64], path[128], index[1024];
    struct text text = text_begin(index, sizeof index);

    text_put(&text, "{\"metadata\": {}, \"weight_map\": {");
    for (uint32_t i = 0; i < count; i++) {
        const struct tensor *first = &model->tensors[(size_t)i * each];

        if (naming == NUMBERED)
            (void)snprintf(name, sizeof name, "model-%05u-of-%06u%s", i + 1, count, suffix);
        else
            (void)snprintf(name, sizeof name, "%s%02u%s",
                           naming == CONSOLIDATED ? "consolidated." : "part", i, suffix);
        (void)snprintf(path, sizeof path, "%s%s", directory, name);
        if (gguf)
            model_put_gguf(path, first, each, 0);
        else
            model_put_safetensors(path, first, each);
        for (uint32_t j = 0; j < each; j++)
            text_put(&text, "%s\"%s\": \"%s\"", i + j == 0 ? "" : ", ", first[j].name, name);
    }
    text_put(&text, "}}");
    (void)snprintf(path, sizeof path, "%smodel.safetensors.index.json", directory);
    if (naming == INDEXED || (naming == NUMBERED && model_pick(2) == 0))
        model_put_text(path, index);
}
