/* run_output - Keeps the file list of a training run's output, and compares a folder with it.
 *
 * The ledger has only the output's manifest root, so after an edit only this list proves that a
 * folder has the run's weights. The lists are in $XDG_DATA_HOME/tally/outputs, or else in
 * ~/.local/share/tally/outputs. A list is trusted only if it hashes to the recorded root. One
 * thread. */
#ifndef REGISTER_RUN_OUTPUT_H
#define REGISTER_RUN_OUTPUT_H

#include <tally/manifest.h>

#include "client/workflow/workflow.h"

/* Save the list of run->manifest. A failure is only a warning. */
void run_output_save(const struct workflow_run *run);

/* Does the name indicate weights? A trainer's state, such as training_args.bin, is none. */
bool run_output_is_weights(const struct tally_manifest *folder, const char *path);

struct run_output_match {
    bool has_list; /* the output's list is on this machine */
    bool is_same;  /* the folder has weights, and all of them are the output's */
    /* A file of the folder with weights that the output has under no name, or NULL. */
    const char *changed;
};
/* Compare the weights of `folder` with those of the output `root` of the run `subject`. */
struct run_output_match run_output_compare(const char *subject, const struct tally_hash *root,
                                           const struct tally_manifest *folder,
                                           struct arena *arena);

/* Find the roots of saved outputs, of any model's runs, that have exactly the weights of
 * `folder`, apart from checkpoints. Returns their number. */
enum { RUN_OUTPUTS_MAX = 32 };
uint32_t run_output_find(const struct tally_manifest *folder, struct arena *arena,
                         struct tally_hash ret_roots[RUN_OUTPUTS_MAX]);

/* Print a note that says how to bring the list of the output `root` to this machine. */
void run_output_tell_missing(const struct command_context *context,
                             const struct tally_hash *root);

/* If the local folder of a registration has a Trainer's checkpoints beside its weights, print a
 * note that says how to leave them out. */
void run_output_tell_checkpoints(const struct workflow_run *run);

#endif
