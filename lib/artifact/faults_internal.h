/* faults_internal - what faults.c and faults_file.c share. */
#ifndef ARTIFACT_FAULTS_INTERNAL_H
#define ARTIFACT_FAULTS_INTERNAL_H

#include <stdbool.h>

#include "artifact/faults.h"

struct search {
    const char *directory;
    const struct tally_manifest *manifest;
    struct arena *arena; /* for what stays */
    struct faults *faults;
    struct tally_diag *diag;
};

/* Add one, unless the path has one. */
void faults_add(struct search *search, enum tally_err err, const char *path, const char *format,
                ...) __attribute__((format(printf, 4, 5)));
/* Does a path end so, in any case? */
bool faults_ends(const char *path, const char *end);
/* Is it a file of weights, by its name? */
bool faults_are_weights(const char *path);
/* Is it an index of shards, by its name? */
bool faults_is_index(const char *path);

/* What a file says of itself. Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err faults_file(struct search *search,
                                           const struct tally_manifest_file *file);

#endif
