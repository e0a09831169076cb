/* tally/hosted.h - Asks about a model that runs at a provider, whose weights nobody can hash.
 *
 * The identifier of such a model takes the place of its weights, so its identity rests on the
 * provider's word. No function contacts a provider. docs/reference/model-folders.md lists the
 * accepted spellings. To register one, give the option "hosted" to tally_workflow_make().
 *
 * The functions are thread-safe. */
#ifndef TALLY_HOSTED_H
#define TALLY_HOSTED_H

#include <stdbool.h>
#include <tally/eligibility.h>
#include <tally/err.h>
#include <tally/verify.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A hosted model with its prompts and settings. */
struct tally_hosted {
    /* The canonical identifier, PROVIDER:ID. */
    char identifier[257];
    /* Why the identifier can come to name another model, as a static text; otherwise "". */
    const char *movable;
    /* The manifest root of the artifact. With `any_prompt`, no artifact has it. */
    struct tally_hash root;
    /* The digests that a question about it begins with. */
    struct tally_hash digests[3];
};

/* Reads an identifier in any accepted spelling. `files_root` is the manifest root of the folder
 * of prompts and settings. If it is NULL, only a version without a folder matches, unless
 * `any_prompt` is set. Every version with this identifier then matches, so a yes says nothing
 * about the prompts in use.
 *
 * Errors:
 *   TALLY_E_INVALID  The identifier is malformed or ambiguous, and `diag` gives the right
 *                    spelling; or both `files_root` and `any_prompt` are given. */
TALLY_API TALLY_NODISCARD enum tally_err tally_hosted_read(const char *identifier,
                                                           const struct tally_hash *files_root,
                                                           bool any_prompt,
                                                           struct tally_hosted *ret_hosted,
                                                           struct tally_diag *diag);

/* Sets the manifest root and the weight digests of a question for tally_gate_check() or
 * tally_gate_verify(). The question then borrows from `hosted`. The gate's `artifact` may give
 * the folder, but no behaviour key. */
TALLY_API void tally_hosted_ask(const struct tally_hosted *hosted,
                                struct tally_question *question);

#ifdef __cplusplus
}
#endif
#endif
