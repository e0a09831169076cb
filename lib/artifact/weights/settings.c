#include "artifact/weights/settings.h"

#include <string.h>
#include <strings.h>

bool settings_in_gguf(const char *key)
{
    static const char *const descriptive[] = {
        "alignment",    "author",       "base_model", "basename",   "dataset", "datasets",
        "description",  "doi",          "finetune",   "languages",  "license", "name",
        "organization", "quantized_by", "repo_url",   "size_label", "source",  "tags",
        "url",          "uuid",         "version"};
    static const char general[] = "general.";

    if (strncmp(key, "split.", 6) == 0) return false;
    if (strncmp(key, general, sizeof general - 1) != 0) return true;
    const char *word = key + sizeof general - 1;
    const size_t size = strcspn(word, ".");

    for (size_t i = 0; i < sizeof descriptive / sizeof descriptive[0]; i++)
        if (strlen(descriptive[i]) == size && strncmp(word, descriptive[i], size) == 0)
            return false;
    return true;
}

bool settings_in_safetensors(const struct safetensors_pair *pair)
{
    static const char *const words[] = {"alpha", "config",   "prediction", "prompt",
                                        "quant", "template", "tokenizer"};

    for (const char *at = pair->key; *at != '\0'; at++)
        for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
            if (strncasecmp(at, words[i], strlen(words[i])) == 0) return true;
    return pair->value[strspn(pair->value, " \t\r\n")] == '{';
}
