#include "governance/state/data_files.h"

static void decode_keys(struct value_reader *reader, void *ret)
{
    value_hashes(reader, ret);
}

static void encode_keys(struct bytes_writer *writer, const void *from)
{
    value_put_hashes(writer, from);
}

enum tally_err data_files_get(const struct entries *entries, const char *path,
                              struct hashes *ret_keys)
{
    struct entry_key key;

    *ret_keys = (struct hashes){.count = 0};
    entry_key_make('G', path, strlen(path), &key);
    return value_get(entries, &key, "list of files of a data set", decode_keys, ret_keys);
}

enum tally_err data_files_put(const struct entries *entries, const char *path,
                              const struct hashes *keys)
{
    struct entry_key key;

    entry_key_make('G', path, strlen(path), &key);
    return value_put(entries, &key, encode_keys, keys);
}

static void key_of_file(const struct tally_hash *file, struct entry_key *ret_key)
{
    uint8_t name[1 + TALLY_HASH_BYTES] = {0};

    memcpy(name + 1, file->bytes, sizeof file->bytes);
    entry_key_make('G', name, sizeof name, ret_key);
}

enum tally_err data_file_first_get(const struct entries *entries, const struct tally_hash *file,
                                   const char **ret_path)
{
    struct entry_key key;

    *ret_path = "";
    key_of_file(file, &key);
    return value_get(entries, &key, "first data set of a file", value_decode_string, ret_path);
}

enum tally_err data_file_first_put(const struct entries *entries, const struct tally_hash *file,
                                   const char *path)
{
    struct entry_key key;

    key_of_file(file, &key);
    return entry_put(entries, &key, bytes_of(path, strlen(path) + 1));
}
