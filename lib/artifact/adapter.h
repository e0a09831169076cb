/* adapter - Inspects an adapter directory.
 *
 * It reads the configuration file, which it recognises by content, and the safetensors headers,
 * and it finds the files that can run code when they are loaded. Thread-safe: no shared
 * state. */
#ifndef ARTIFACT_ADAPTER_H
#define ARTIFACT_ADAPTER_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/manifest.h>
#include <tally/verify.h>

#include "artifact/formats/pickle.h"
#include "artifact/formats/safetensors.h"
#include "artifact/object.h"
#include "base/arena.h"

enum { ADAPTER_CONFIG_SIZE_MAX = 4 * 1024 * 1024 };

/* A configuration entry that has no field of its own in struct adapter_view. */
struct adapter_setting {
    const char *name, *text; /* of any length; "yes" or "no" for true and false */
    bool plain;              /* the value only means that the feature is unused */
};

/* A configuration entry that makes a loader import a module, run code or load other files. */
struct adapter_call {
    const char *name, *value, *what;
};

/* The parsed configuration. Strings live in the arena and are never NULL. The fields from
 * `schema` to `target_pattern` correspond to ConfigView in proto/event.proto. */
struct adapter_view {
    bool found;       /* there is a configuration */
    const char *file; /* its path */
    /* The number of candidate configuration files at the top level or, if there is none, in
     * subfolders. */
    uint32_t configs;
    const char *other;         /* a candidate that disagrees with `file`, or NULL */
    const char *contradiction; /* how the tensors disagree with `file`, or NULL */

    const char *schema; /* peft, adapterhub, mlx-lm, unknown */
    struct tally_hash raw_digest;
    const char *method, *base_name, *base_revision;
    uint32_t rank; /* 0: none, or another kind of method */
    struct object_number alpha;
    struct object_set target_modules;
    const char *target_pattern; /* one regular expression instead of the set */

    const char *version, *task;
    struct object_number scale; /* mlx-lm gives this instead of alpha */
    struct object_set exclude_modules, modules_to_save;
    const char *exclude_pattern;
    enum object_choice rslora, dora;
    uint32_t settings_count, calls_count;
    struct adapter_setting *settings; /* all other entries that are not null */
    const struct adapter_call *calls;
};

struct adapter_pickle {
    const char *path; /* borrowed from the manifest */
    enum pickle_kind kind;
};

struct adapter_weights {
    const char *path; /* borrowed from the manifest */
    enum tally_err err;
    const char *fault;                   /* the reason, if `err` is not TALLY_OK */
    const struct safetensors_view *view; /* set if `err` is TALLY_OK */
    bool lora;                           /* a tensor has "lora" in its name */
    uint64_t rank_min, rank_max;         /* of the LoRA down projections; 0 if there are none */
};

/* The result of inspecting a directory. */
struct adapter {
    struct adapter_view config;
    uint32_t pickles_count, weights_count;
    struct adapter_pickle *pickles; /* in the order of the manifest */
    struct adapter_weights *weights;
};

/* Inspect `directory`, whose manifest has already been read. The result borrows from the
 * manifest. A value that does not fit its field is omitted, never truncated. A broken
 * safetensors file does not fail the call; its error is stored in its entry. Errors:
 * TALLY_E_MALFORMED (adapter_config.json is not a JSON object), TALLY_E_MISMATCH (a file
 * differs from the manifest), TALLY_E_TOO_LARGE, TALLY_E_NOT_FOUND, TALLY_E_IO,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err adapter_read(const char *directory,
                                            const struct tally_manifest *manifest,
                                            struct arena *arena, struct adapter *ret_adapter,
                                            struct tally_diag *diag);
/* The same without reading a configuration: `config` is adapter_nothing(). */
TALLY_NODISCARD enum tally_err adapter_read_files(const char *directory,
                                                  const struct tally_manifest *manifest,
                                                  struct arena *arena,
                                                  struct adapter *ret_adapter,
                                                  struct tally_diag *diag);

/* Return the view for a directory without a configuration file. */
struct adapter_view adapter_nothing(void);
/* Parse one configuration file. The schema is "unknown" for an unrecognised JSON object. This
 * function is fuzzed. Errors: TALLY_E_MALFORMED (not a JSON object). */
TALLY_NODISCARD enum tally_err adapter_parse(struct bytes json, struct arena *arena,
                                             struct adapter_view *ret_view,
                                             struct tally_diag *diag);

/* Find the entries that run code or load other files in any configuration, which must be valid
 * JSON. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err adapter_calls(struct bytes json, struct arena *arena,
                                             const struct adapter_call **ret_calls,
                                             uint32_t *ret_count);

/* How a configuration names its base model. None of these forms identifies an artifact. */
enum adapter_base { ADAPTER_BASE_NONE, ADAPTER_BASE_NAME, ADAPTER_BASE_PATH };
enum adapter_base adapter_base_kind(const char *name);
/* Suggest a subject base/<name> for a base model's name. Returns false if no part of the name
 * is usable. */
bool adapter_base_subject(const char *name, char *to, size_t to_size);
/* Do the subject and the name clearly denote different models? Only letters and digits are
 * compared. A name that is part of the other, as "llama-3-8b" is of "org/Llama-3-8B-4bit", does
 * not count as different. */
bool adapter_base_differs(const char *subject, const char *name);

/* Does the configuration describe a full fine-tune, which MLX-LM saves under the file names of
 * an adapter? */
bool adapter_is_full(const struct adapter_view *config);

#endif
