/* location - Finds the files of a model, which need not be in a folder of their own.
 *
 * A location is the path of a folder, the path of one .gguf file, or "ollama:NAME" (ollama.h).
 * The last two are *virtual*: they stand for a folder that does not exist. Code that reads a
 * file of a manifest finds it through this header. Thread-safe: no shared state. */
#ifndef ARTIFACT_LOCATION_H
#define ARTIFACT_LOCATION_H

#include <stdbool.h>
#include <stddef.h>

bool location_is_virtual(const char *location);
/* Is it an existing path, or does it name a model of Ollama, present or not? */
bool location_is_given(const char *location);

/* Writes the path of the manifest's file `name`. False, with "" in `to`: the path is too long,
 * or the location has no such file any more. */
bool location_path(const char *location, const char *name, char *to, size_t capacity);

/* Opens the root for location_open(); only that of a folder is a directory. -1: see errno. */
int location_open_root(const char *location);
/* Opens the manifest's file `name` for reading, without blocking. -1: see errno. */
int location_open(int root, const char *location, const char *name);

#endif
