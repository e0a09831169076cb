/* prompts - The identity of a version that consists of prompts and settings for the weights of
 * another subject (docs/reference/model-folders.md, "Prompts").
 *
 * Both hashes cover the manifest root of those weights, so the same files for other weights are
 * another artifact, which shares no approval or result. Pure; thread-safe. */
#ifndef EVENT_PROMPTS_H
#define EVENT_PROMPTS_H

#include "crypto/hash.h"
#include "formats/event/event.h"

static inline bool event_is_prompts(const struct event *event)
{
    return event->type == EVENT_VERSION_REGISTERED && !event_is_hosted(event) &&
           !hash_is_zero(&event->files_root);
}

/* The version's manifest root, from those of the weights and of its own files. */
static inline void prompts_root(const struct tally_hash *weights,
                                const struct tally_hash *files, struct tally_hash *ret_root)
{
    const struct tally_hash parts[] = {*weights, *files};

    hash_tagged("tally/prompts-root/v1", parts, sizeof parts, ret_root);
}

/* Is the version that the event registers for the weights with this manifest root? */
static inline bool prompts_are_for(const struct event *event, const struct tally_hash *weights)
{
    struct tally_hash root;

    prompts_root(weights, &event->files_root, &root);
    return event->artifacts_count == 1 && hash_equal(&root, &event->artifacts[0].manifest_root);
}

/* Its only primary digest. `contents` is the digest that its files would have as a data set. */
static inline void prompts_digest(const struct tally_hash *weights,
                                  const struct tally_hash *contents,
                                  struct tally_hash *ret_digest)
{
    const struct tally_hash parts[] = {*weights, *contents};

    hash_tagged("tally/prompts/v1", parts, sizeof parts, ret_digest);
}

/* The `contents` of its primary digest, listed as secondary or as "contents"; or zeros. */
static inline struct tally_hash prompts_contents(const struct event *event,
                                                 const struct tally_hash *weights)
{
    const struct event_artifact *artifact = event->artifacts;
    struct tally_hash digest;

    for (uint32_t i = artifact->primary_count; i < artifact->digests_count; i++) {
        prompts_digest(weights, &artifact->digests[i], &digest);
        if (hash_equal(&digest, &artifact->digests[0])) return artifact->digests[i];
    }
    prompts_digest(weights, &artifact->contents, &digest);
    if (hash_among(&digest, artifact->digests, artifact->primary_count))
        return artifact->contents;
    return (struct tally_hash){{0}};
}

#endif
