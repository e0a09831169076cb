#include "command/setup/sandbox_samples.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/os/file.h"
#include "base/text/text.h"

enum {
    LAYERS = 2,
    HIDDEN = 64,
    RANK = 8,
    LENGTH_SIZE = 8, /* a safetensors file starts with the length of its JSON header */
    HEADER_SIZE_MAX = 4096,
};

/* A matrix that every layer has. */
struct tensor {
    const char *name;
    size_t rows, columns;
};

struct sample {
    const char *folder, *config_file, *config, *weights_file;
    const char *prefix;       /* of every tensor's name */
    struct tensor tensors[5]; /* ends with a NULL name */
};

static const struct sample samples[] = {
    {.folder = "base",
     .config_file = "config.json",
     .config = "{\n"
               "  \"model_type\": \"llama\",\n"
               "  \"hidden_size\": 64,\n"
               "  \"num_hidden_layers\": 2\n"
               "}\n",
     .weights_file = "model.safetensors",
     .prefix = "model",
     .tensors = {{"q_proj", HIDDEN, HIDDEN}, {"v_proj", HIDDEN, HIDDEN}}},
    {.folder = "adapter",
     .config_file = "adapter_config.json",
     .config = "{\n"
               "  \"base_model_name_or_path\": \"" SANDBOX_BASE "\",\n"
               "  \"bias\": \"none\",\n"
               "  \"lora_alpha\": 32,\n"
               "  \"lora_dropout\": 0.05,\n"
               "  \"peft_type\": \"LORA\",\n"
               "  \"r\": 8,\n"
               "  \"target_modules\": [\"q_proj\", \"v_proj\"],\n"
               "  \"task_type\": \"CAUSAL_LM\"\n"
               "}\n",
     .weights_file = "adapter_model.safetensors",
     .prefix = "base_model.model.model",
     .tensors = {{"q_proj.lora_A", RANK, HIDDEN},
                 {"q_proj.lora_B", HIDDEN, RANK},
                 {"v_proj.lora_A", RANK, HIDDEN},
                 {"v_proj.lora_B", HIDDEN, RANK}}},
};

/* Write the JSON header, padded to a multiple of 8 bytes. Returns the size of the tensors. */
static size_t put_header(const struct sample *sample, struct text *header)
{
    size_t offset = 0;

    text_put(header, "{\"__metadata__\":{\"format\":\"pt\"}");
    for (int layer = 0; layer < LAYERS; layer++) {
        for (const struct tensor *tensor = sample->tensors; tensor->name != NULL; tensor++) {
            const size_t end = offset + tensor->rows * tensor->columns * sizeof(float);

            text_put(header, ",\"%s.layers.%d.self_attn.%s.weight\":", sample->prefix, layer,
                     tensor->name);
            text_put(header,
                     "{\"dtype\":\"F32\",\"shape\":[%zu,%zu],\"data_offsets\":[%zu,%zu]}",
                     tensor->rows, tensor->columns, offset, end);
            offset = end;
        }
    }
    text_put(header, "}");
    text_put(header, "%*s", (int)((8 - header->at % 8) % 8), "");
    ASSERT(header->at + 1 < header->size);
    return offset;
}

static void put_little_endian(uint8_t *to, uint64_t value, size_t size)
{
    for (size_t i = 0; i < size; i++) to[i] = (uint8_t)(value >> 8 * i);
}

static enum tally_err write_weights(const struct sample *sample, const char *path,
                                    struct tally_diag *diag)
{
    char json[HEADER_SIZE_MAX];
    struct text header = text_begin(json, sizeof json);
    const size_t tensors_size = put_header(sample, &header);
    const size_t size = LENGTH_SIZE + header.at + tensors_size;
    uint8_t *file = malloc(size);

    if (file == NULL) return TALLY_E_NO_MEMORY;
    put_little_endian(file, header.at, LENGTH_SIZE);
    memcpy(file + LENGTH_SIZE, json, header.at);
    for (size_t at = size - tensors_size, n = 0; at < size; at += sizeof(float), n++) {
        const float weight = (float)((int)(n * 761 % 1009) - 504) / 4096;
        uint32_t bits = 0;

        memcpy(&bits, &weight, sizeof bits);
        put_little_endian(file + at, bits, sizeof bits);
    }
    const enum tally_err err = file_write_unsynced(path, bytes_of(file, size), 0644, diag);
    free(file);
    return err;
}

static enum tally_err write_sample(const struct sample *sample, const char *directory,
                                   struct tally_diag *diag)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/%s", directory, sample->folder);
    if (mkdir(path, 0755) != 0) {
        tally_diag_set(diag, "cannot create the folder '%s': %s", sample->folder,
                       strerror(errno));
        return TALLY_E_IO;
    }
    (void)snprintf(path, sizeof path, "%s/%s/%s", directory, sample->folder,
                   sample->config_file);
    const enum tally_err err =
        file_write_unsynced(path, bytes_of(sample->config, strlen(sample->config)), 0644, diag);
    if (err != TALLY_OK) return err;
    (void)snprintf(path, sizeof path, "%s/%s/%s", directory, sample->folder,
                   sample->weights_file);
    return write_weights(sample, path, diag);
}

enum tally_err sandbox_samples_write(const char *directory, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; err == TALLY_OK && i < sizeof samples / sizeof samples[0]; i++)
        err = write_sample(&samples[i], directory, diag);
    return err;
}
