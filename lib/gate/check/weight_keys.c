/* Implements tally/weights.h. The keys are those that a registration of the folder would have,
 * so a stop reaches the folder whether or not somebody registers it. */
#include <tally/weights.h>

#include "artifact/weights.h"
#include "crypto/hash.h"
#include "formats/event/content_key.h"
#include "gate/check/kept.h"

static_assert(TALLY_WEIGHT_KEYS_MAX == WEIGHTS_DIGESTS_MAX + 1, "the digests and the name");

size_t tally_weight_keys(const struct tally_manifest *manifest,
                         struct tally_hash ret_keys[TALLY_WEIGHT_KEYS_MAX])
{
    const struct weight_digests *attached = kept_attached(manifest);

    if (attached == nullptr) return 0;
    const struct weight_digests weights = weights_follow(attached);
    size_t count = 0;

    for (uint32_t i = 0; i < weights.count; i++)
        content_key(&weights.digests[i], &ret_keys[count++]);
    /* A registration from before feature level 4 has only this digest. */
    if (!hash_is_zero(&weights.name)) content_key(&weights.name, &ret_keys[count++]);
    return count;
}
