/* faults_internal - Declarations shared by faults.c and faults_file.c. */
#ifndef ARTIFACT_FAULTS_INTERNAL_H
#define ARTIFACT_FAULTS_INTERNAL_H

#include <stdbool.h>

#include "artifact/faults.h"

struct search {
    const char *directory;
    const struct tally_manifest *manifest;
    struct arena *arena; /* holds the results */
    struct faults *faults;
    struct tally_diag *diag;
};

/* Does `path` end with `end`, ignoring case? */
bool faults_ends(const char *path, const char *end);
/* Does the name indicate a weights file? */
bool faults_are_weights(const char *path);
/* Does the name indicate a shard index? */
bool faults_is_index(const char *path);

#endif
