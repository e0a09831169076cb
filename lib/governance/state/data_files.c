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
    *ret_keys = (struct hashes){.count = 0};
    return value_get(entries, KEY_OF_TEXT('G', path), "list of files of a data set",
                     decode_keys, ret_keys);
}

enum tally_err data_files_put(const struct entries *entries, const char *path,
                              const struct hashes *keys)
{
    return value_put(entries, KEY_OF_TEXT('G', path), encode_keys, keys);
}

#define FILE_KEY(file) KEY_OF_PARTS('G', text_bytes(""), hash_bytes(file))

enum tally_err data_file_first_get(const struct entries *entries, const struct tally_hash *file,
                                   const char **ret_path)
{
    *ret_path = "";
    return value_get(entries, FILE_KEY(file), "first data set of a file", value_decode_string,
                     ret_path);
}

enum tally_err data_file_first_put(const struct entries *entries, const struct tally_hash *file,
                                   const char *path)
{
    return entry_put(entries, FILE_KEY(file), bytes_of(path, strlen(path) + 1));
}
