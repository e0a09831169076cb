#include "crypto/keys/log_key_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/file_replace.h"
#include "crypto/keys/keyfile.h"
#include "crypto/seal.h"
#include "crypto/secret.h"

static const char sealed_header[] = "tally-log-key v2\n";

enum {
    FILE_SIZE_MAX = sizeof sealed_header + (size_t)LOG_KEY_FILE_KEYS_MAX * SEAL_SEALED_BYTES
};

/* Secret: wipe it. */
struct content {
    struct sign_key keys[LOG_KEY_FILE_KEYS_MAX];
    uint32_t count;
    bool sealed;
};

static const char *path_in(const char *data, const char *name, char to[PATH_MAX])
{
    (void)snprintf(to, PATH_MAX, "%s/%s", data, name);
    return to;
}

static bool needs_sealing(const char *data)
{
    char path[PATH_MAX];

    return !keyfile_node_is_plain(path_in(data, "node.key", path));
}

/* Skips a damaged key, because other members can supply it. */
static void decode(struct bytes file, const struct sign_key *own, struct content *content)
{
    uint8_t seed[SIGN_SEED_BYTES];
    struct seal_key recipient;

    if (!seal_key_of(own, &recipient)) return;
    content->sealed = bytes_skip(&file, text_bytes(sealed_header));
    const size_t step = content->sealed ? (size_t)SEAL_SEALED_BYTES : sizeof seed;

    for (size_t at = 0; at + step <= file.size && content->count < LOG_KEY_FILE_KEYS_MAX;
         at += step) {
        if (content->sealed && !seal_open(file.data + at, &recipient, seed)) continue;
        sign_keypair_from_seed(content->sealed ? seed : file.data + at,
                               &content->keys[content->count++]);
    }
    secret_wipe(seed, sizeof seed);
    secret_wipe(&recipient, sizeof recipient);
}

static struct bytes encode(const struct sign_key *keys, uint32_t count,
                           const struct sign_key *seal_to, uint8_t to[FILE_SIZE_MAX])
{
    uint8_t recipient[SEAL_KEY_BYTES];
    size_t size = seal_to == NULL ? 0 : sizeof sealed_header - 1;

    ASSERT(count <= LOG_KEY_FILE_KEYS_MAX);
    memcpy(to, sealed_header, size);
    for (uint32_t i = 0; i < count; i++) {
        if (seal_to == NULL) {
            memcpy(to + size, keys[i].secret, SIGN_SEED_BYTES);
            size += SIGN_SEED_BYTES;
            continue;
        }
        const bool valid = seal_public_of(seal_to->public_key, recipient) &&
                           seal_close(keys[i].secret, recipient, to + size);

        ASSERT(valid); /* the key was derived from a seed */
        size += SEAL_SEALED_BYTES;
    }
    return bytes_of(to, size);
}

static enum tally_err read_content(const char *path, const struct sign_key *own,
                                   struct content *ret_content, struct tally_diag *diag)
{
    uint8_t *file = NULL;
    size_t size = 0;
    const enum tally_err err = file_read_private(path, FILE_SIZE_MAX, &file, &size, diag);

    *ret_content = (struct content){.count = 0};
    if (err != TALLY_OK) return err;
    decode(bytes_of(file, size), own, ret_content);
    secret_wipe(file, size);
    free(file);
    return TALLY_OK;
}

uint32_t log_key_file_load(const char *data, const struct sign_key *own,
                           struct sign_key ret_keys[LOG_KEY_FILE_KEYS_MAX])
{
    char path[PATH_MAX];
    struct content content;

    if (read_content(path_in(data, "log.key", path), own, &content, NULL) != TALLY_OK) return 0;
    const uint32_t count = content.count;

    memcpy(ret_keys, content.keys, sizeof content.keys);
    secret_wipe(&content, sizeof content);
    return count;
}

enum tally_err log_key_file_lock(const char *data, int *ret_lock, struct tally_diag *diag)
{
    const int fd = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0) return fail(diag, TALLY_E_IO, "%s: %s", data, strerror(errno));
    /* Any other error means that the file system cannot lock a directory. */
    if (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        close(fd);
        return fail(diag, TALLY_E_IO, "another process is writing the keys in %s; try again",
                    data);
    }
    *ret_lock = fd;
    return TALLY_OK;
}

bool log_key_file_save(const char *data, const struct sign_key *own,
                       const struct sign_key *keys, uint32_t count)
{
    uint8_t buffer[FILE_SIZE_MAX];
    char path[PATH_MAX];
    int lock = -1;

    if (log_key_file_lock(data, &lock, NULL) != TALLY_OK) return false;
    const struct bytes file = encode(keys, count, needs_sealing(data) ? own : NULL, buffer);
    const enum tally_err err = file_write(path_in(data, "log.key", path), file, 0600, NULL);

    secret_wipe(buffer, sizeof buffer);
    close(lock);
    return err == TALLY_OK;
}

enum tally_err log_key_file_convert(const char *data, const struct sign_key *own, bool sealed,
                                    struct tally_diag *diag)
{
    uint8_t buffer[FILE_SIZE_MAX];
    char path[PATH_MAX];
    struct content content;
    enum tally_err err = read_content(path_in(data, "log.key", path), own, &content, diag);

    if (err == TALLY_OK && content.sealed != sealed)
        err = file_replace(
            path, encode(content.keys, content.count, sealed ? own : NULL, buffer), diag);
    secret_wipe(buffer, sizeof buffer);
    secret_wipe(&content, sizeof content);
    return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
}

/* The node calls this, and its systemd unit forbids the fchown() of log_key_file_convert(). */
bool log_key_file_protect(const char *data, const struct sign_key *own)
{
    char path[PATH_MAX];
    struct content content;

    if (!needs_sealing(data)) return true;
    const enum tally_err err =
        read_content(path_in(data, "log.key", path), own, &content, NULL);
    const bool done =
        err != TALLY_OK
            ? err == TALLY_E_NOT_FOUND
            : content.sealed || log_key_file_save(data, own, content.keys, content.count);

    secret_wipe(&content, sizeof content);
    return done;
}
