/* bases - The base models on which the models of a folder of models are checked.
 *
 * A base is that of --base, or else the one that an adapter's configuration names. It is hashed
 * once, however many models share it, and further threads then follow its folder and name.
 *
 * Invariant: a base stands for one content. When its folder or its name has another, it gives
 * no yes any more, and a new base takes its place. A server may have loaded either content, so
 * a model gets the new base only after it has left the copy.
 *
 * Only the thread for files may find bases, without the lock. The rest is thread-safe. */
#ifndef MODELS_BASES_H
#define MODELS_BASES_H

#include "gate/models/models_internal.h"

/* Returns the base of a model as it is now, or NULL if the model needs none. That can take as
 * long as hashing it. If it cannot be found or read, the result has no files, and says why. */
struct model_base *bases_find(struct model_store *store, const struct model *model);
/* Ends the use of a result of bases_find(). NULL is accepted. */
void base_release(struct model_base *base);

/* What a check needs of a base. It borrows from the base, and is zero for NULL. */
struct base_question {
    const uint8_t *root;
    struct tally_gate_files files;
};
struct base_question base_question(const struct model_base *base);

/* Returns why no model may get a yes on this base, or NULL. NULL is accepted. */
const struct gate_withheld *base_withheld(const struct model_base *base);
/* Returns when the base was found to have changed, on the monotonic clock, or 0. */
uint64_t base_changed_ms(const struct model_base *base);
/* Has the base changed, or is it time to look for a missing one again? */
bool base_is_stale(const struct model_base *base);

#endif
