/* volume - Recognises the top-level entries that a mounted volume adds to a folder.
 *
 * A manifest cannot include any of these entries, so ignoring them changes no manifest root.
 * `directory` is the open folder. Thread-safe: no shared state. */
#ifndef ARTIFACT_VOLUME_H
#define ARTIFACT_VOLUME_H

#include <stdbool.h>

/* Is this an unreadable lost+found, or the `..data` link of a Kubernetes volume or one of the
 * timestamped directories behind that link? */
bool volume_ignores(int directory, const char *name);
/* Is this a link from NAME to the directory `..data/NAME`, which is how Kubernetes presents a
 * subdirectory? */
bool volume_links_directory(int directory, const char *name);

#endif
