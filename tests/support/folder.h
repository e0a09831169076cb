/* folder - A temporary folder for a test. A failure is a bug in the test, and aborts it. */
#ifndef SUPPORT_FOLDER_H
#define SUPPORT_FOLDER_H

#include <stddef.h>

/* Make one below TMPDIR (or /tmp); its path goes to `ret_path`. */
void folder_make(char *ret_path, size_t size);
/* Remove it with everything in it. */
void folder_remove(const char *path);
/* Change these bits of one byte of a file. */
void folder_flip(const char *path, long at, int bits);

#endif
