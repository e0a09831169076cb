/* prompts - Registers prompts and settings as a version that runs on the weights of a source
 * version or a base (--prompts-for). Errors are reported through the context. One thread. */
#ifndef REGISTER_PROMPTS_H
#define REGISTER_PROMPTS_H

#include "artifact/kind.h"
#include "artifact/weights.h"
#include "client/workflow/workflow.h"

#define PROMPTS_OPTION   "prompts-for"
#define PROMPTS_ARGUMENT "MODEL/VERSION|base/NAME"

/* The weights that the option names. Strings are in the run's arena. */
struct prompts_weights {
    const char *base;               /* the subject itself, or the base of the source version */
    enum kind kind;                 /* of the source version; a base is a whole model */
    const struct tally_hash *event; /* the registration of a source version, or NULL */
    struct tally_hash root;
    const struct event *source; /* the registration of the version or the base */
};

/* Checks the other options, and looks up the weights. */
TALLY_NODISCARD enum tally_err prompts_find(struct workflow_run *run,
                                            struct prompts_weights *ret_weights);
/* Turns the event's artifact, which is that of run->manifest, into that of the version. */
TALLY_NODISCARD enum tally_err prompts_set_artifact(struct workflow_run *run,
                                                    const struct prompts_weights *weights);

/* If run->manifest is that of an Ollama model, reduces it to the layers other than weights.
 * Errors: TALLY_E_INVALID (`source` did not register these weights), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err prompts_keep_layers(struct workflow_run *run,
                                                   const struct event *source);
/* Is run->manifest that of an Ollama model that only adds prompts to the weights of this
 * subject? False also if a query fails, which is not reported. */
bool prompts_are_layers_for(struct workflow_run *run, const char *subject);

/* The path of a file whose name shows that it holds weights, or NULL. */
const char *prompts_weights_file(const struct tally_manifest *manifest);
/* Turns the digests of a folder into those of its version for the weights with this manifest
 * root. The former ones become secondary: findings against these files, if they were ever
 * registered as weights, concern the version, but its own findings do not attach to them.
 * Errors, not reported: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err prompts_bind(const struct tally_manifest *manifest,
                                            const struct tally_hash *root,
                                            struct weight_digests *digests);

#endif
