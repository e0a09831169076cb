#include "client/workflow/commitment.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/lines.h"
#include "crypto/hash.h"
#include "crypto/secret.h"

enum { SALT_SIZE = 32, READ_SIZE = 64 * 1024, SALT_FILE_MAX = 256 };
static const char tag[] = "tally/commitment/v1"; /* hashed with its NUL */

static enum tally_err make_salt(const char *path, uint8_t ret_salt[SALT_SIZE],
                                struct tally_diag *diag)
{
    char text[2 * SALT_SIZE + 2];

    secret_random(ret_salt, SALT_SIZE);
    bytes_hex(ret_salt, SALT_SIZE, text);
    text[2 * SALT_SIZE] = '\n';
    const enum tally_err err = file_create(path, bytes_of(text, 2 * SALT_SIZE + 1), 0600, diag);
    secret_wipe(text, sizeof text);
    return err;
}

static enum tally_err read_salt(const char *path, uint8_t ret_salt[SALT_SIZE],
                                struct tally_diag *diag)
{
    uint8_t *data = NULL;
    size_t size = 0;
    const enum tally_err err = file_read(path, SALT_FILE_MAX, &data, &size, diag);

    if (err != TALLY_OK) return err;
    struct tally_diag fault = {
        "the salt file must contain 64 lower-case hex digits and a newline"};
    size_t tidy = size;
    const bool good = lines_tidy(data, &tidy, true, &fault) == TALLY_OK && tidy > 0 &&
                      bytes_unhex((const char *)data, tidy - 1, ret_salt, SALT_SIZE);
    secret_wipe(data, size);
    free(data);
    if (good) return TALLY_OK;
    tally_diag_set(diag, "%s: %s", path, fault.text);
    return TALLY_E_MALFORMED;
}

static enum tally_err hash_file(const char *path, const uint8_t salt[SALT_SIZE],
                                struct tally_hash *ret_hash, struct tally_diag *diag)
{
    FILE *file = fopen(path, "rb");
    struct hash_state state;
    uint8_t data[READ_SIZE];
    size_t size = 0;

    if (file == NULL) {
        tally_diag_set(diag, "%s: %s", path, strerror(errno));
        return errno == ENOENT ? TALLY_E_NOT_FOUND : TALLY_E_IO;
    }
    hash_begin(&state);
    hash_update(&state, tag, sizeof tag);
    hash_update(&state, salt, SALT_SIZE);
    while ((size = fread(data, 1, sizeof data, file)) > 0) hash_update(&state, data, size);
    const bool bad = ferror(file) != 0;
    (void)fclose(file);
    secret_wipe(data, sizeof data);
    if (bad) {
        tally_diag_set(diag, "cannot read %s", path);
        return TALLY_E_IO;
    }
    hash_finish(&state, ret_hash);
    return TALLY_OK;
}

enum tally_err commitment_of(const char *path, bool make, struct tally_hash *ret_hash,
                             struct tally_diag *diag)
{
    char salt_path[DISK_PATH_MAX];
    uint8_t salt[SALT_SIZE];
    const int size = snprintf(salt_path, sizeof salt_path, "%s.salt", path);

    if (size < 0 || (size_t)size >= sizeof salt_path || !disk_exists(path)) {
        tally_diag_set(diag, "%s: no such file", path);
        return TALLY_E_NOT_FOUND;
    }
    enum tally_err err = make && !disk_exists(salt_path) ? make_salt(salt_path, salt, diag)
                                                         : read_salt(salt_path, salt, diag);
    if (err == TALLY_OK) err = hash_file(path, salt, ret_hash, diag);
    secret_wipe(salt, sizeof salt);
    return err;
}
