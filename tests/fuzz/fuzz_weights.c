/* Any bytes as a file in a model folder: it is classified, and its tensors are hashed. */
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "artifact/file_pass.h"
#include "artifact/weights/classify.h"
#include "artifact/weights/tensors.h"
#include "base/assert.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t buffer[PASS_BUFFER_SIZE];
    const int fd = memfd_create("fuzz", MFD_CLOEXEC);
    enum file_class class = CLASS_OTHER;
    struct tensors *tensors = NULL;
    char path[64];

    ASSERT(fd >= 0 && write(fd, data, size) == (ssize_t)size);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    ASSERT(classify_file(AT_FDCWD, ".",
                         &(struct tally_manifest_file){.path = path, .size = size},
                         &class) == TALLY_OK);
    ASSERT(tensors_open(false, &tensors) == TALLY_OK);
    const struct manifest_reader *reader = tensors_reader(tensors);
    struct file_pass pass = {.fd = fd, .size = size, .buffer = buffer};

    /* No content can make the reader fail, for example by leading it out of the file. */
    ASSERT(reader->read(reader->context, path, &pass) == TALLY_OK);
    ASSERT(file_pass_finish(&pass) == 0 && *tensors_class(tensors, path) == class);
    const struct tensor_file *file = tensors_find(tensors, path);

    ASSERT(file == NULL || (class == CLASS_TENSORS && file->count <= size));
    tensors_close(tensors);
    (void)close(fd);
    return 0;
}
