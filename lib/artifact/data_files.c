#include "artifact/data_files.h"

#include <stdlib.h>
#include <string.h>

#include "artifact/file_names.h"
#include "artifact/weights/classify.h"
#include "artifact/weights/digests.h"
#include "base/count.h"
#include "base/text/text.h"
#include "crypto/hash.h"

/* Tables such as labels.csv usually have a row for each sample, so they are data. */
static bool is_label_list(const char *name, const char *dot)
{
    static const char stems[] = "class_names classes id2label label2id label_list label_map "
                                "label_names labelmap labels ";

    return text_word_in(".json .names .pbtxt .txt .yaml .yml ", dot, strlen(dot)) &&
           text_word_in(stems, name, (size_t)(dot - name));
}

static bool is_metadata(const char *path)
{
    static const char names[] =
        "_success _metadata _common_metadata version vocab.txt vocab.json merges.txt "
        "requirements.txt ";
    static const char stems[] =
        "config croissant datapackage dataset_dict dataset_info dataset_infos features info "
        "manifest meta metadata schema special_tokens_map state tokenizer tokenizer_config ";
    const char *name = text_last_segment(path), *dot = strrchr(name, '.');

    if (name[0] == '.' || text_word_in(names, name, strlen(name))) return true;
    if (dot == NULL) return false;
    if (is_label_list(name, dot)) return true;
    if (text_word_in(".avsc .proto .xsd ", dot, strlen(dot)) ||
        faults_ends(name, ".schema.json"))
        return true;
    return text_word_in(".json .toml .xml .yaml .yml ", dot, strlen(dot)) &&
           text_word_in(stems, name, (size_t)(dot - name));
}

static bool is_empty(const struct tally_manifest_file *file)
{
    static const char *const contents[] = {"", "\n", "\r\n", "[]", "[]\n", "{}", "{}\n"};

    for (size_t i = 0; i < COUNT(contents); i++) {
        struct tally_hash digest;

        if (file->size != strlen(contents[i])) continue;
        hash_sha256(contents[i], strlen(contents[i]), &digest);
        if (hash_equal(&digest, &file->digest)) return true;
    }
    return false;
}

enum tally_err data_files_of(const struct tally_manifest *manifest, struct arena *arena,
                             struct data_files *ret_files)
{
    struct tally_hash *digests = arena_zalloc(arena, manifest->files_count, sizeof *digests);
    size_t count = 0;

    if (digests == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < manifest->files_count; i++) {
        const struct tally_manifest_file *file = &manifest->files[i];

        if (!is_empty(file) && !classify_is_documentation(file->path) &&
            !is_metadata(file->path))
            digests[count++] = file->digest;
    }
    *ret_files = (struct data_files){digests_distinct(digests, count), digests};
    return TALLY_OK;
}

size_t data_files_find(const struct data_files *files, const struct tally_hash *digest)
{
    const struct tally_hash *found =
        files->count == 0
            ? NULL
            : bsearch(digest, files->digests, files->count, sizeof *digest, hash_compare);

    return found == NULL ? files->count : (size_t)(found - files->digests);
}
