/* A slot has the key, the two hashes, the level (u32), `queued` (u8), the time of the write
 * (u64), zeros, and the first bytes of the SHA-256 of all that. Numbers are big-endian. */
#include "client/workflow/offline/facts.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "crypto/hash.h"

enum { SLOT_SIZE = 128, CHECK_SIZE = 8, CHECKED_SIZE = SLOT_SIZE - CHECK_SIZE };
enum { BUCKET_SLOTS = 16, BUCKETS = FACTS_MAX / BUCKET_SLOTS };

struct slot {
    struct tally_hash key;
    struct fact fact;
    uint64_t time_ms; /* 0: the slot is free */
};

static struct tally_hash key_of(const struct outbox_home *home, const char *subject)
{
    struct hash_state state;
    struct tally_hash key;

    hash_begin(&state);
    hash_update(&state, home->ledger_id.bytes, TALLY_HASH_BYTES);
    hash_update(&state, subject, strlen(subject));
    hash_finish(&state, &key);
    return key;
}

static struct slot read_slot(int fd, uint64_t at)
{
    uint8_t bytes[SLOT_SIZE] = {0};
    struct bytes_reader reader = bytes_reader(bytes, sizeof bytes);
    struct slot slot = {.time_ms = 0};
    struct tally_hash checksum;

    if (!file_read_at(fd, bytes, sizeof bytes, at)) return slot;
    hash_sha256(bytes, CHECKED_SIZE, &checksum);
    if (memcmp(checksum.bytes, bytes + CHECKED_SIZE, CHECK_SIZE) != 0) return slot;
    bytes_get_copy(&reader, slot.key.bytes, TALLY_HASH_BYTES);
    bytes_get_copy(&reader, slot.fact.registered.bytes, TALLY_HASH_BYTES);
    bytes_get_copy(&reader, slot.fact.root.bytes, TALLY_HASH_BYTES);
    slot.fact.level = bytes_get_u32(&reader);
    slot.fact.queued = bytes_get_u8(&reader) != 0;
    slot.time_ms = bytes_get_u64(&reader);
    return slot;
}

static bool write_slot(int fd, uint64_t at, const struct slot *slot)
{
    uint8_t bytes[SLOT_SIZE] = {0};
    struct bytes_writer writer = bytes_writer(bytes, sizeof bytes);
    struct tally_hash checksum;

    bytes_put(&writer, slot->key.bytes, TALLY_HASH_BYTES);
    bytes_put(&writer, slot->fact.registered.bytes, TALLY_HASH_BYTES);
    bytes_put(&writer, slot->fact.root.bytes, TALLY_HASH_BYTES);
    bytes_put_u32(&writer, slot->fact.level);
    bytes_put_u8(&writer, slot->fact.queued ? 1 : 0);
    bytes_put_u64(&writer, slot->time_ms);
    hash_sha256(bytes, CHECKED_SIZE, &checksum);
    memcpy(bytes + CHECKED_SIZE, checksum.bytes, CHECK_SIZE);
    return pwrite(fd, bytes, sizeof bytes, (off_t)at) == (ssize_t)sizeof bytes;
}

/* Returns whether the key has a slot. If not, the results are the slot that it should take. */
static bool find_slot(int fd, const struct tally_hash *key, uint64_t *ret_at,
                      struct slot *ret_slot)
{
    struct bytes_reader reader = bytes_reader(key->bytes, TALLY_HASH_BYTES);
    const uint64_t first = (uint64_t)(bytes_get_u32(&reader) % BUCKETS) * BUCKET_SLOTS;

    for (uint64_t i = first; i < first + BUCKET_SLOTS; i++) {
        const struct slot slot = read_slot(fd, i * SLOT_SIZE);
        const bool found = hash_equal(&slot.key, key);

        if (found || i == first || slot.time_ms < ret_slot->time_ms) {
            *ret_at = i * SLOT_SIZE;
            *ret_slot = slot;
        }
        if (found) return true;
    }
    return false;
}

static int open_file(const struct outbox_home *home, int flags)
{
    char path[PATH_MAX + sizeof ".facts"];

    (void)snprintf(path, sizeof path, "%s.facts", home->path);
    return open(path, flags | O_CLOEXEC | O_NONBLOCK, 0600);
}

bool facts_get(const struct outbox_home *home, const char *subject, struct fact *ret_fact)
{
    const struct tally_hash key = key_of(home, subject);
    const int fd = open_file(home, O_RDONLY);
    struct slot slot = {.time_ms = 0};
    uint64_t at = 0;
    const bool found = fd >= 0 && find_slot(fd, &key, &at, &slot);

    if (fd >= 0) (void)close(fd);
    *ret_fact = found ? slot.fact : (struct fact){.level = 0};
    return found;
}

enum tally_err facts_put(const struct outbox_home *home, const char *subject,
                         const struct fact *fact, struct tally_diag *diag)
{
    const struct slot slot = {key_of(home, subject), *fact, clock_wall_ms()};
    const int fd = open_file(home, O_RDWR | O_CREAT);
    struct slot old = {.time_ms = 0};
    uint64_t at = 0;
    const bool is_new_file = fd >= 0 && lseek(fd, 0, SEEK_END) == 0;
    const bool is_known = fd >= 0 && find_slot(fd, &slot.key, &at, &old) &&
                          hash_equal(&old.fact.registered, &fact->registered) &&
                          hash_equal(&old.fact.root, &fact->root) &&
                          old.fact.level == fact->level;
    enum tally_err err = TALLY_OK;

    if (fd < 0 || !write_slot(fd, at, &slot) || (!is_known && fdatasync(fd) != 0))
        err = fail(diag, TALLY_E_IO, "%s.facts: %s", home->path, strerror(errno));
    if (fd >= 0) (void)close(fd);
    return err == TALLY_OK && is_new_file ? file_sync_directory(home->path, diag) : err;
}

void facts_forget(const struct outbox_home *home, const char *subject)
{
    const struct tally_hash key = key_of(home, subject);
    const int fd = open_file(home, O_RDWR);
    struct slot slot = {.time_ms = 0};
    uint64_t at = 0;

    if (fd < 0) return;
    if (find_slot(fd, &key, &at, &slot) && write_slot(fd, at, &(struct slot){.time_ms = 0}))
        (void)fdatasync(fd);
    (void)close(fd);
}
