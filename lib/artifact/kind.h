/* kind - what the files of a folder are: an adapter, or a whole model.
 *
 * How a whole model came to be is mostly not in its files: one that an adapter was merged into
 * looks like a full fine-tune. So people may say more, and nothing that the files deny.
 * Thread-safe: no shared state. */
#ifndef ARTIFACT_KIND_H
#define ARTIFACT_KIND_H

#include <stdbool.h>
#include <tally/err.h>
#include <tally/manifest.h>

#include "artifact/adapter.h"
#include "base/arena.h"

/* The values of VersionKind in event.proto. */
enum kind { KIND_UNKNOWN, KIND_ADAPTER, KIND_FULL, KIND_MERGE, KIND_QUANTISED, KIND_DISTILLED };

/* The file that shows each, of the manifest; NULL: none does. */
struct kind_view {
    const char *adapter, *whole, *merged, *quantised;
    const char *gguf; /* an adapter's weights in the format of llama.cpp */
    /* What the configuration of a whole model has besides (adapter.h). */
    const char *config;
    uint32_t calls_count;
    const struct adapter_call *calls;
};

/* `adapter` is what was read of the same directory. Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err kind_find(const char *directory,
                                         const struct tally_manifest *manifest,
                                         const struct adapter *adapter, struct arena *arena,
                                         struct kind_view *ret_view, struct tally_diag *diag);

/* KIND_UNKNOWN: the files show nothing, or both an adapter and a whole model. */
enum kind kind_of(const struct kind_view *view);
/* The file that denies that they are of this kind; NULL: they may be. */
const char *kind_denied(const struct kind_view *view, enum kind kind);

/* Is this one of the file names under which libraries save and load a model or an adapter? */
bool kind_is_standard_name(const char *path);

/* "adapter"; "" for KIND_UNKNOWN. Static. */
const char *kind_word(enum kind kind);
/* KIND_UNKNOWN: no such word. */
enum kind kind_of_word(const char *word);

#endif
