/* registrations - Computes and stores the contents and the inputs of a base, a data set, a
 * version or a run.
 *
 * This state is maintained at every feature level. Results live in the entries' arena; errors
 * are those of the entries. */
#ifndef ARTIFACTS_REGISTRATIONS_H
#define ARTIFACTS_REGISTRATIONS_H

#include "governance/rules/govern.h"

/* Does the event register a base, a data set or a version, or start a run? */
bool registrations_about(enum event_type type);
/* Set facts->registration for such an event. Invalid references are left out. */
govern_step registrations_gather;
/* For any allowed event. */
govern_const_step registrations_change;

/* The content keys to which a fact about the artifact with this root attaches. */
TALLY_NODISCARD enum tally_err registrations_keys_of(const struct entries *entries,
                                                     const struct tally_hash *root,
                                                     struct hashes *ret_keys);

/* The subjects that were registered first with the own keys of `subject`, each once. */
TALLY_NODISCARD enum tally_err registrations_first_owners(const struct entries *entries,
                                                          const struct registration *subject,
                                                          struct names *ret_owners);

/* Add what a version, a base or a data set inherits from the older origins of its own keys. */
TALLY_NODISCARD enum tally_err registrations_inherit(const struct entries *entries,
                                                     enum event_subject_kind kind,
                                                     struct registration *subject);

/* A statement by some principals that a model built some weights from some inputs. */
struct input_statement {
    const char *model; /* NULL: it is a base or a data set, which names no inputs */
    struct names authors, inputs;
    uint64_t index;
    uint32_t level;
};

/* Add its claims to a content, which the caller stores. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err registrations_add_statement(
    struct arena *arena, struct content *content, const struct input_statement *statement);
/* Add the parties of a run, or of a version and its run. */
TALLY_NODISCARD enum tally_err registrations_add_authors(const struct entries *entries,
                                                         const char *path, struct names *to);

#endif
