/* differences - Lists the files in which a folder differs from a registered artifact.
 *
 * The ledger stores no file names. Instead, a registration with at most DIFFERENCES_FILES_MAX
 * files carries short checksums of each path and content
 * (docs/spec/formats.md, "File checksums"). They only explain an answer; no verdict
 * depends on them. Thread-safe, except that a client belongs to one thread. */
#ifndef REGISTER_DIFFERENCES_H
#define REGISTER_DIFFERENCES_H

#include <stdbool.h>
#include <tally/eligibility.h>
#include <tally/err.h>
#include <tally/inputs.h>
#include <tally/manifest.h>

#include "client/read/cluster.h"

struct json_t;
struct weight_digests;

enum { DIFFERENCES_FILES_MAX = 128, DIFFERENCES_TEXT_SIZE = TALLY_DIFFERENCES_SIZE };

/* Like tally_client_differences(). */
TALLY_NODISCARD enum tally_err differences_describe(struct cluster cluster, const char *subject,
                                                    const char *directory,
                                                    const struct tally_manifest *manifest,
                                                    char to[DIFFERENCES_TEXT_SIZE],
                                                    struct tally_diag *diag);

/* Do the checksums of a registration's own artifact include this path with this content? */
struct arena;
struct event;
bool differences_has_file(const struct event *event, const struct tally_manifest_file *file,
                          struct arena *arena);
/* The same for a path with any content. */
bool differences_has_path(const struct event *event, const char *path, struct arena *arena);

/* Append the checksums of a manifest to a JSON array of aliases; nothing if it has too many
 * files. False: there is no memory. */
TALLY_NODISCARD bool differences_add_aliases(const struct tally_manifest *manifest,
                                             struct json_t *aliases);

/* Find a registered version with the weights of an unknown folder, like
 * tally_client_same_weights(). It reads the files only if `known`, their digests, is NULL. */
TALLY_NODISCARD enum tally_err same_weights_find(struct cluster cluster,
                                                 const char *environment, const char *directory,
                                                 const struct tally_manifest *manifest,
                                                 const struct weight_digests *known,
                                                 struct tally_same_weights *ret_same,
                                                 struct tally_diag *diag);

#endif
