/* hosted - The identifier of a model that runs at a provider, and the hashes that follow from
 * it (docs/reference/model-folders.md).
 *
 * Nodes accept only a canonical identifier, so these and their hashes are part of the event
 * format: a change to them needs a feature level, as does a change to which identifiers are
 * movable or tuned. A refused text may become a spelling of an existing identifier. Pure;
 * thread-safe. */
#ifndef EVENT_HOSTED_H
#define EVENT_HOSTED_H

#include <stdbool.h>
#include <stddef.h>
#include <tally/err.h>
#include <tally/verify.h>

enum { HOSTED_SIZE_MAX = 256 }; /* characters of a canonical identifier */

struct hosted {
    /* PROVIDER:ID. Two spellings have the same one only if they certainly name the same model,
     * because they then share a yes. */
    char identifier[HOSTED_SIZE_MAX + 1];
    /* Spellings that probably name the same model have the same weight digest, and so share
     * their findings. */
    struct tally_hash weights;
    /* The weight digest of the shortest spelling that feature level 6 knows; usually it equals
     * `weights`. No event lists it, because the rules derive it. */
    struct tally_hash common;
    /* The weight digest of a wider name whose findings also apply, or zeros. */
    struct tally_hash wider;
    /* The same for the name that is in turn wider than that one. No event lists it. */
    struct tally_hash widest;
    /* Why the identifier can come to name another model; static. NULL: it cannot. */
    const char *movable;
    bool is_tuned; /* it names a customer's model, and not a published one or a location */
};

/* Errors: TALLY_E_INVALID, with the right spelling in the diag, which may be NULL. */
TALLY_NODISCARD enum tally_err hosted_parse(const char *text, struct hosted *ret_hosted,
                                            struct tally_diag *diag);

/* Apply the spelling rules of `common` in any combination, until none shortens the identifier.
 * From feature level 7 on, the result shares its findings with `hosted`. */
struct hosted hosted_shortest(const struct hosted *hosted);

/* Is this a fine-tune whose identifier names its base? */
bool hosted_tuned_from(const struct hosted *hosted, struct hosted *ret_base);
/* Is the canonical `identifier` a spelling of `base`, or a fine-tune whose name contains it? */
bool hosted_shows_base(const char *identifier, const char *base);

void hosted_digest(const char *identifier, struct tally_hash *ret_digest);

/* What stands for the root of the files if there are none, and in a question that accepts any
 * files. No folder has either root. */
void hosted_no_files(struct tally_hash *ret_root);
void hosted_any_files(struct tally_hash *ret_root);

/* The manifest root of the hosted model with this hosted_digest() and these files. */
void hosted_root(const struct tally_hash *digest, const struct tally_hash *files,
                 struct tally_hash *ret_root);

/* A question about a hosted model begins its weight digests with these. The first two give its
 * root, which tells it from every other question. */
enum { HOSTED_ASKS_DIGEST, HOSTED_ASKS_FILES, HOSTED_ASKS_WEIGHTS, HOSTED_ASKS_COUNT };
/* `root` has 32 bytes, or is NULL. */
bool hosted_is_asked(const uint8_t *root, const struct tally_hash *digests, size_t count);
/* Is `identifier` the one that the digests of such a question name? */
bool hosted_is_answered(const struct tally_hash *digests, const char *identifier);

#endif
