/* tally_gate_read(), which reads a folder once for everything that a plain check needs. */
#include <tally/gate.h>

#include "artifact/weights.h"
#include "formats/event/content_key.h"

enum tally_err tally_gate_read(const char *directory, tally_manifest_progress *progress,
                               void *context, struct tally_manifest *ret_manifest,
                               struct tally_hash *ret_behaviour, struct tally_diag *diag)
{
    struct weight_digests weights;
    const enum tally_err err =
        weights_read_folder(directory, progress, context, ret_manifest, &weights, diag);

    if (err == TALLY_OK)
        behaviour_key(&weights.behaviour, weights.digests, weights.primary_count,
                      ret_behaviour);
    return err;
}
