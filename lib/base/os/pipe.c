#include "base/os/pipe.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/os/file.h"

enum { WRITER_WAIT_MS = 1000 };

struct content {
    struct content *next;
    dev_t device;
    ino_t inode;
    size_t size;
    uint8_t data[];
};

/* Held during a read, so that two threads cannot each get a part of one pipe. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct content *contents; /* the newest first */

static void remember(const struct stat *status, const uint8_t *data, size_t size)
{
    struct content *content = malloc(sizeof *content + size);

    if (content == NULL) return; /* a later read reports an empty pipe */
    content->next = contents;
    content->device = status->st_dev;
    content->inode = status->st_ino;
    content->size = size;
    memcpy(content->data, data, size);
    contents = content;
}

/* Reads at most `capacity` bytes. Returns the count, or -1 and sets errno. */
static ssize_t read_or_recall(int fd, bool secret, uint8_t *to, size_t capacity)
{
    const struct content *known = contents;
    struct pollfd ready = {.fd = fd, .events = POLLIN};
    struct stat status;

    if (fstat(fd, &status) != 0 || fcntl(fd, F_SETFL, 0) != 0) return -1;
    while (known != NULL && (known->device != status.st_dev || known->inode != status.st_ino))
        known = known->next;
    if (known == NULL) (void)poll(&ready, 1, WRITER_WAIT_MS);
    const ssize_t size = file_read_on(fd, to, capacity);

    if (size > 0 && !secret) remember(&status, to, (size_t)size);
    if (size != 0 || known == NULL) return size;
    if (known->size < capacity) capacity = known->size;
    memcpy(to, known->data, capacity);
    return (ssize_t)capacity;
}

enum tally_err pipe_read(int fd, const char *path, bool secret, size_t size_max,
                         uint8_t **ret_data, size_t *ret_size, struct tally_diag *diag)
{
    uint8_t *data = malloc(size_max + 2);

    if (data == NULL) return TALLY_E_NO_MEMORY;
    pthread_mutex_lock(&lock);
    const ssize_t size = read_or_recall(fd, secret, data, size_max + 1);
    const int error = errno;
    pthread_mutex_unlock(&lock);

    if (size > 0 && (size_t)size <= size_max) {
        data[size] = 0;
        *ret_data = data;
        *ret_size = (size_t)size;
        return TALLY_OK;
    }
    explicit_bzero(data, size_max + 2);
    free(data);
    if (size > 0) {
        tally_diag_set(diag, "%s: the pipe delivers more than the limit of %zu bytes", path,
                       size_max);
        return TALLY_E_TOO_LARGE;
    }
    tally_diag_set(diag, "%s: %s", path,
                   size < 0 ? strerror(error)
                            : "the pipe is empty; its writer failed, or it was already read");
    return size < 0 ? TALLY_E_IO : TALLY_E_INVALID;
}
