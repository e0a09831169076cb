/* The lock is never held during I/O, so two threads can read different contents at once. A
 * thread stores what it has read only if nothing was stored since it began to read. Otherwise
 * its content may be the older one, and it reads again.
 *
 * An entry exists from the first valid content of its path until the process ends. */
#include "wire/trust_holder.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/lines.h"
#include "formats/receipt/trust_chain.h"

enum { READS_MAX = 8, NAME_SIZE = 2 * PATH_MAX };

/* ---- the entries ---- */

struct entry {
    struct entry *next;
    struct buffer *content;
    char name[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the entries */
static struct entry *entries;

static void take_lock(void)
{
    pthread_mutex_lock(&lock);
}

static void release_lock(void)
{
    pthread_mutex_unlock(&lock);
}

static void watch_forks(void)
{
    (void)pthread_atfork(take_lock, release_lock, release_lock);
}

/* Symbolic links are not resolved, because a mounted secret is replaced by changing one. */
static void name_of(const char *path, char ret_name[NAME_SIZE])
{
    char directory[PATH_MAX];

    if (path[0] != '/' && getcwd(directory, sizeof directory) != NULL)
        (void)snprintf(ret_name, NAME_SIZE, "%s/%s", directory, path);
    else
        (void)snprintf(ret_name, NAME_SIZE, "%s", path);
}

/* Takes the lock, and returns the entry of this name, or NULL. */
static struct entry *lock_entry(const char *name)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, watch_forks);
    take_lock();
    struct entry *entry = entries;

    while (entry != NULL && strcmp(entry->name, name) != 0) entry = entry->next;
    return entry;
}

/* Returns a reference to the stored content, or NULL. */
static struct buffer *hold_stored(const char *name)
{
    const struct entry *entry = lock_entry(name);
    struct buffer *content =
        entry == NULL || entry->content == NULL ? NULL : buffer_hold(entry->content);

    release_lock();
    return content;
}

/* The caller holds the lock. Returns NULL if out of memory. */
static struct entry *add_entry(const char *name)
{
    const size_t size = strlen(name) + 1;
    struct entry *entry = calloc(1, sizeof *entry + size);

    if (entry == NULL) return NULL;
    memcpy(entry->name, name, size);
    entry->next = entries;
    entries = entry;
    return entry;
}

/* Errors: TALLY_E_CONFLICT (the stored content is no longer `before`), TALLY_E_NO_MEMORY. */
static enum tally_err store(const char *name, const struct buffer *before,
                            struct buffer *content)
{
    struct entry *entry = lock_entry(name);
    enum tally_err err = TALLY_OK;

    if (entry == NULL) entry = add_entry(name);
    if (entry == NULL) {
        err = TALLY_E_NO_MEMORY;
    } else if (entry->content != before) {
        err = TALLY_E_CONFLICT;
    } else {
        buffer_hold(content);
        buffer_release(entry->content);
        entry->content = content;
    }
    release_lock();
    return err;
}

void trust_holder_forget(const char *path)
{
    char name[NAME_SIZE];

    name_of(path, name);
    struct entry *entry = lock_entry(name);

    if (entry != NULL) {
        buffer_release(entry->content);
        entry->content = NULL;
    }
    release_lock();
}

/* ---- reading ---- */

/* If the file has the content of `known`, which may be NULL, the result is that buffer. */
static enum tally_err read_valid(const char *path, struct buffer *known,
                                 struct buffer **ret_content, struct tally_diag *diag)
{
    struct tally_diag fault = {""};
    struct trust_chain *chain = NULL;
    uint8_t *data = NULL;
    size_t size = 0;
    enum tally_err err = file_read_input(path, LIMIT_TRUST_FILE_SIZE, &data, &size, diag);

    if (err != TALLY_OK) return err;
    err = lines_tidy(data, &size, false, &fault);
    const struct bytes text = bytes_of(data, size);
    const bool is_known = known != NULL && bytes_equal(buffer_bytes(known), text);

    if (err == TALLY_OK && !is_known) err = trust_chain_open(text, &chain, &fault);
    if (err != TALLY_OK) tally_diag_set(diag, "%s: %s", path, fault.text);
    if (err == TALLY_OK) {
        *ret_content = is_known ? buffer_hold(known) : buffer_copy(text);
        if (*ret_content == NULL) err = TALLY_E_NO_MEMORY;
    }
    trust_chain_close(chain);
    free(data);
    return err;
}

static enum tally_err read_and_store(const char *path, const char *name,
                                     struct tally_diag *diag)
{
    struct buffer *before = hold_stored(name), *content = NULL;
    enum tally_err err = read_valid(path, before, &content, diag);

    if (err == TALLY_OK) err = store(name, before, content);
    buffer_release(content);
    buffer_release(before);
    return err;
}

enum tally_err trust_holder_read(const char *path, struct buffer **content,
                                 struct tally_diag *diag)
{
    enum tally_err err = TALLY_E_CONFLICT;
    char name[NAME_SIZE];
    struct stat status;

    /* The caller may have emptied the pipe itself, and another read would wait for a writer. */
    if (stat(path, &status) == 0 && S_ISFIFO(status.st_mode))
        return *content != NULL ? TALLY_OK : read_valid(path, NULL, content, diag);
    name_of(path, name);
    for (unsigned reads = 0; reads < READS_MAX && err == TALLY_E_CONFLICT; reads++)
        err = read_and_store(path, name, diag);
    struct buffer *stored = hold_stored(name);

    if (stored == NULL) return err;
    buffer_release(*content);
    *content = stored;
    /* After a conflict, another thread has stored a valid content during this call. */
    return err == TALLY_E_CONFLICT ? TALLY_OK : err;
}

enum tally_err trust_holder_copy(const char *path, struct arena *arena, struct bytes *ret_text,
                                 struct tally_diag *diag)
{
    struct buffer *content = NULL;

    (void)trust_holder_read(path, &content, NULL);
    if (content == NULL)
        return disk_read_trust(path, LIMIT_TRUST_FILE_SIZE, arena, ret_text, diag);
    *ret_text = arena_copy(arena, buffer_bytes(content));
    buffer_release(content);
    return ret_text->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}
