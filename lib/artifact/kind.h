/* kind - Determines whether a folder holds an adapter or a whole model.
 *
 * The files rarely show how a whole model was made: a model with a merged adapter looks like a
 * full fine-tune. A user may therefore state a more specific kind, unless the files contradict
 * it. Thread-safe: no shared state. */
#ifndef ARTIFACT_KIND_H
#define ARTIFACT_KIND_H

#include <stdbool.h>
#include <tally/err.h>
#include <tally/manifest.h>

#include "artifact/adapter.h"
#include "base/arena.h"

/* The values of VersionKind in event.proto. */
enum kind { KIND_UNKNOWN, KIND_ADAPTER, KIND_FULL, KIND_MERGE, KIND_QUANTISED, KIND_DISTILLED };

/* For each kind, the manifest path of the file that indicates it, or NULL. */
struct kind_view {
    const char *adapter, *whole, *merged, *quantised;
    const char *gguf; /* an adapter's weights in the format of llama.cpp */
    /* A whole model's configuration file, and its entries that run code (adapter.h). */
    const char *config;
    uint32_t calls_count;
    const struct adapter_call *calls;
};

/* Find the indicating files. `adapter` must have been read from the same directory. Errors:
 * TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err kind_find(const char *directory,
                                         const struct tally_manifest *manifest,
                                         const struct adapter *adapter, struct arena *arena,
                                         struct kind_view *ret_view, struct tally_diag *diag);

/* Find the files that indicate a kind by their names alone. */
struct kind_view kind_by_names(const struct tally_manifest *manifest);

/* Returns KIND_UNKNOWN if the files indicate nothing, or both an adapter and a whole model. */
enum kind kind_of(const struct kind_view *view);
/* Return a file that contradicts `kind`, or NULL if there is none. */
const char *kind_denied(const struct kind_view *view, enum kind kind);

/* Is this one of the file names under which libraries save and load a model or an adapter? */
bool kind_is_standard_name(const char *path);

/* "adapter"; "" for KIND_UNKNOWN. Static. */
const char *kind_word(enum kind kind);
/* Returns KIND_UNKNOWN for an unknown word. */
enum kind kind_of_word(const char *word);

#endif
