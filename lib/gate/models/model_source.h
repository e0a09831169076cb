/* model_source - Lists and reads the models of a store, and notices changes without reading a
 * file.
 *
 * Anyone may write to a source at any time, so nothing from it is trusted: checked_copy.h
 * verifies every byte against the manifest. Thread-safe: no shared state. */
#ifndef MODELS_MODEL_SOURCE_H
#define MODELS_MODEL_SOURCE_H

#include <tally/manifest.h>

#include "base/bytes.h"
#include "program/region.h"

enum { SOURCE_MODELS_MAX = 1024 };

struct model_source {
    const char *path;
    bool is_ollama; /* $OLLAMA_MODELS must then be `path` */
};

struct source_entry {
    const char *name;     /* as a user calls the model */
    const char *location; /* for artifact/location.h */
    const char *path;     /* of its folder, file or Ollama manifest, within the checked copy */
    uint64_t stamp;       /* changes when one of its files does */
};

struct source_list {
    struct source_entry *entries; /* with different names */
    size_t count;
    const char *unknown; /* a path in Ollama's store that may hold names, but is not read */
};

/* The files of a model. */
struct source_files {
    struct tally_manifest manifest; /* free it with tally_manifest_free() */
    struct tally_hash behaviour;    /* or zeros */
    /* Only Ollama's models have the rest. */
    struct bytes ollama_manifest;
    const char *parent; /* the name of the model from which it was created, or "" */
    int64_t created_s;  /* since 1970 */
};

bool model_source_has_ollama_layout(const char *path);
/* Does the folder `blobs` of Ollama's store have files? */
bool model_source_has_blobs(const char *path);
/* Returns a number that changes when any file of the source does. */
uint64_t model_source_stamp(const struct model_source *source);
/* Lists the models in `region`. After an error, the list has some of them. Errors: TALLY_E_IO,
 * TALLY_E_TOO_LARGE (more than SOURCE_MODELS_MAX). */
TALLY_NODISCARD enum tally_err model_source_list(const struct model_source *source,
                                                 struct region *region,
                                                 struct source_list *ret_list,
                                                 struct tally_diag *diag);
/* Hashes a folder, for a `strict` question as tally_gate_read_strict() does. Ollama's manifests
 * state their digests, so a shared blob is not read for each model.
 * Errors: those of tally_gate_read() and ollama_find(). */
TALLY_NODISCARD enum tally_err model_source_read(const struct source_entry *entry, bool strict,
                                                 struct region *region,
                                                 struct source_files *ret_files,
                                                 struct tally_diag *diag);

#endif
