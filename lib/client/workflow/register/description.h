/* description - Describes a folder for a client that registers it over HTTP.
 *
 * It runs the code with which `tally register` reads a folder, so it finds the same facts and
 * refuses the same folders. It needs no ledger and no document store, and is part of the
 * WebAssembly module. docs/reference/http-api.md, "Artifacts", defines the result. One
 * thread. */
#ifndef REGISTER_DESCRIPTION_H
#define REGISTER_DESCRIPTION_H

#include "artifact/weights.h"
#include "base/arena.h"
#include "client/command_context.h"

struct json_t;

/* A further check of a version's files, which the WebAssembly module does not contain. */
typedef enum tally_err description_check(const char *directory,
                                         const struct tally_manifest *manifest,
                                         struct tally_diag *diag);

/* Describe context->directory. The option "describe" is version, base or prompts. "level" is
 * the ledger's feature level, by default the newest. "kind", "merges", "quantises",
 * "any-files", "withhold" and "store-anyway" are those of `tally register`. The caller releases
 * the result. Errors, reported: TALLY_E_INVALID, TALLY_E_NO_MEMORY, and those of
 * workflow_folder(), register_check_version() and `check`, which may be NULL. */
TALLY_NODISCARD enum tally_err description_make(const struct command_context *context,
                                                description_check *check, struct arena *arena,
                                                struct json_t **ret_description);

/* The same for a data set, whose only option is "level". docs/reference/wasm.md defines the
 * result, and the options "source-kind" and "weights-root" of description_make(). */
TALLY_NODISCARD enum tally_err description_of_data(const struct command_context *context,
                                                   struct arena *arena,
                                                   struct json_t **ret_description);

/* These return the members `files` and `weights` of an artifact; NULL without memory. */
struct json_t *description_files(const struct tally_manifest *manifest);
struct json_t *description_weights(const struct weight_digests *weights);

#endif
