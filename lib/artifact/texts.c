#include "artifact/texts.h"

#include <string.h>

#include "artifact/file_names.h"
#include "artifact/weights/classify.h"
#include "base/text/text.h"

/* Many models keep their chat template in this file, behind thousands of added tokens. An
 * excerpt could not be verified against the file list, so the whole file gets more room. */
enum { TOKENIZER_CONFIG_MAX = 2 * 1024 * 1024 };

static bool is_data(const char *path, const char *name)
{
    return file_name_matches(
               name, "*.jsonl *.ndjson *.csv *.tsv train.json train.txt test.json test.txt "
                     "valid.json valid.txt validation.json validation.txt data.json "
                     "dataset.json *predictions*") ||
           file_name_matches(path, "data/* dataset/* datasets/*");
}

bool texts_holds_credentials(const char *path)
{
    return file_name_matches(
        text_last_segment(path),
        "*.env *.key .netrc .pgpass kubeconfig credentials credentials.json "
        "secrets.json secrets.y*ml secrets.toml secret secret.txt token token.txt "
        "hf_token* password password.txt passwords.txt *api*key *api*key.txt");
}

enum text_rank texts_rank(const char *path)
{
    const char *name = text_last_segment(path);

    if (file_name_matches(
            name, "*.safetensors *.gguf *.bin *.pt *.pth *.ckpt *.h5 *.msgpack *.onnx *.npy "
                  "*.npz *.pkl *.parquet *.arrow *.png *.jpg *.jpeg *.gif *.webp *.pdf "
                  "*.zip *.gz *.so"))
        return TEXT_BINARY;
    if (file_name_matches(name,
                          "tokenizer.json tekken.json vocab.json vocab.txt merges.txt *.model "
                          "*.tiktoken *.vocab *.bpe *.log trainer_state.json") ||
        file_name_matches(path, "logs/* runs/* wandb/* */wandb/*") ||
        classify_is_checkpoint(path))
        return TEXT_LEFT_OUT;
    if (file_name_matches(path, "*prompt* *template* *system* *.jinja *.j2 *modelfile*"))
        return TEXT_PROMPT;
    if (texts_holds_credentials(path)) return TEXT_SETTINGS;
    if (file_name_matches(path, ".* */.*")) return TEXT_LEFT_OUT;
    if (is_data(path, name) && !file_name_matches(name, "*example* *shot*"))
        return TEXT_LEFT_OUT;
    if (classify_outside_behaviour(path) || file_name_matches(name, "*.index.json"))
        return TEXT_DOCUMENTATION;
    return file_name_matches(name, "*.json *.yaml *.yml *.toml") ? TEXT_SETTINGS : TEXT_OTHER;
}

uint64_t texts_size_max(const char *path)
{
    return strcmp(text_last_segment(path), "tokenizer_config.json") == 0 ? TOKENIZER_CONFIG_MAX
                                                                         : TEXTS_FILE_MAX;
}
