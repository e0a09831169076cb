/* tally/weights.h - Finds the stops of weights whose folder is not registered.
 *
 * Editing any file of a folder changes its manifest root, and the answer for the new root is
 * "unknown". A gate that lets such a folder run, as a base model may, must also ask about its
 * weights. docs/spec/eligibility.md, "Artifacts that are not versions", defines the answer.
 *
 * The function is thread-safe. */
#ifndef TALLY_WEIGHTS_H
#define TALLY_WEIGHTS_H

#include <stddef.h>
#include <tally/err.h>
#include <tally/manifest.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The maximum number of keys of one folder. */
enum { TALLY_WEIGHT_KEYS_MAX = 65 };

/* Computes the key of each weight digest of a manifest from tally_gate_read(), and returns
 * their number, which is 0 for any other manifest. It reads no file.
 *
 * Pass a key to tally_gate_check() in the place of a manifest root, and without files. The
 * answer is about the first subject that was registered with those weights. A yes therefore
 * shows only that they are not stopped, and never approves the folder. */
TALLY_API size_t tally_weight_keys(const struct tally_manifest *manifest,
                                   struct tally_hash ret_keys[TALLY_WEIGHT_KEYS_MAX]);

#ifdef __cplusplus
}
#endif
#endif
