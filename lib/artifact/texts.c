#include "artifact/texts.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "artifact/weights/classify.h"
#include "base/text/text.h"

/* Many models keep their chat template in this file, behind thousands of added tokens. An
 * excerpt could not be verified against the file list, so the whole file gets more room. */
enum { TOKENIZER_CONFIG_MAX = 2 * 1024 * 1024 };

/* Each pattern ends with a space. */
static bool matches(const char *text, const char *patterns)
{
    char pattern[32];

    for (const char *end; (end = strchr(patterns, ' ')) != NULL; patterns = end + 1) {
        (void)snprintf(pattern, sizeof pattern, "%.*s", (int)(end - patterns), patterns);
        if (fnmatch(pattern, text, FNM_CASEFOLD) == 0) return true;
    }
    return false;
}

static bool is_data(const char *path, const char *name)
{
    return matches(name, "*.jsonl *.ndjson *.csv *.tsv train.json train.txt test.json test.txt "
                         "valid.json valid.txt validation.json validation.txt data.json "
                         "dataset.json *predictions* ") ||
           matches(path, "data/* dataset/* datasets/* ");
}

bool texts_holds_credentials(const char *path)
{
    return matches(text_last_segment(path),
                   "*.env *.key .netrc .pgpass kubeconfig credentials credentials.json "
                   "secrets.json secrets.y*ml secrets.toml secret secret.txt token token.txt "
                   "hf_token* password password.txt passwords.txt *api*key *api*key.txt ");
}

enum text_rank texts_rank(const char *path)
{
    const char *name = text_last_segment(path);

    if (matches(name,
                "*.safetensors *.gguf *.bin *.pt *.pth *.ckpt *.h5 *.msgpack *.onnx *.npy "
                "*.npz *.pkl *.parquet *.arrow *.png *.jpg *.jpeg *.gif *.webp *.pdf "
                "*.zip *.gz *.so "))
        return TEXT_BINARY;
    if (matches(name, "tokenizer.json tekken.json vocab.json vocab.txt merges.txt *.model "
                      "*.tiktoken *.vocab *.bpe *.log trainer_state.json ") ||
        matches(path, "logs/* runs/* wandb/* */wandb/* ") || classify_is_checkpoint(path))
        return TEXT_LEFT_OUT;
    if (matches(path, "*prompt* *template* *system* *.jinja *.j2 *modelfile* "))
        return TEXT_PROMPT;
    if (texts_holds_credentials(path)) return TEXT_SETTINGS;
    if (matches(path, ".* */.* ")) return TEXT_LEFT_OUT;
    if (is_data(path, name) && !matches(name, "*example* *shot* ")) return TEXT_LEFT_OUT;
    if (classify_outside_behaviour(path) || matches(name, "*.index.json "))
        return TEXT_DOCUMENTATION;
    return matches(name, "*.json *.yaml *.yml *.toml ") ? TEXT_SETTINGS : TEXT_OTHER;
}

uint64_t texts_size_max(const char *path)
{
    return strcmp(text_last_segment(path), "tokenizer_config.json") == 0 ? TOKENIZER_CONFIG_MAX
                                                                         : TEXTS_FILE_MAX;
}
