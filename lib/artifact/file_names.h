/* file_names - Recognises weights and shard indexes by their file names. Thread-safe: no
 * shared state. */
#ifndef ARTIFACT_FILE_NAMES_H
#define ARTIFACT_FILE_NAMES_H

#include <stdbool.h>
#include <stddef.h>

/* Does `name` fit the pattern of `size` bytes? `*` stands for any text, `?` for one byte, and
 * A-Z for a-z, whatever the locale. */
bool file_name_fits(const char *name, const char *pattern, size_t size);
/* Does it fit one of these space-separated patterns? */
bool file_name_matches(const char *name, const char *patterns);
/* Does `path` end with one of the space-separated `ends`, ignoring case? An ending alone does
 * not count. */
bool faults_ends(const char *path, const char *ends);
/* The size of the folder's part of a path, with its slash. */
size_t file_folder_size(const char *path);
/* Does the name indicate a weights file? */
bool faults_are_weights(const char *path);
/* Does the name indicate a shard index? */
bool faults_is_index(const char *path);
/* Does the name indicate a tar or zip archive? */
bool file_name_is_archive(const char *path);

#endif
