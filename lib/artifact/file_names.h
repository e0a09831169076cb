/* file_names - Recognises weights and shard indexes by their file names. Thread-safe: no
 * shared state. */
#ifndef ARTIFACT_FILE_NAMES_H
#define ARTIFACT_FILE_NAMES_H

#include <stdbool.h>

/* Does `path` end with `end`, ignoring case? */
bool faults_ends(const char *path, const char *end);
/* Does the name indicate a weights file? */
bool faults_are_weights(const char *path);
/* Does the name indicate a shard index? */
bool faults_is_index(const char *path);

#endif
