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

/* Add a fault, unless the path already has one. */
void faults_add(struct search *search, enum tally_err err, const char *path, const char *format,
                ...) __attribute__((format(printf, 4, 5)));
/* Does `path` end with `end`, ignoring case? */
bool faults_ends(const char *path, const char *end);
/* Does the name indicate a weights file? */
bool faults_are_weights(const char *path);
/* Does the name indicate a shard index? */
bool faults_is_index(const char *path);

/* Look for unfinished downloads from the Hugging Face hub. */
void faults_hub(struct search *search);
/* Check the content of a single file. Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err faults_file(struct search *search,
                                           const struct tally_manifest_file *file);

#endif
