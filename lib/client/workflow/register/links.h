/* links - Adds to a version's registration the inputs that its author did not name.
 *
 * A link that hashes prove is declared, unless it could change another version or lower a data
 * class. A link that is only likely is declared if a person confirms it, and otherwise causes a
 * warning. The inputs of a remote caller never change, so each link causes a warning. Every
 * registration gets the authors of its weights (kept_authors.h). One thread. */
#ifndef REGISTER_LINKS_H
#define REGISTER_LINKS_H

#include "client/workflow/workflow.h"

/* Call it when run->event is otherwise complete. A failed search only causes a warning. Errors,
 * reported: TALLY_E_SIGNERS (the person declined to sign), and those of kept_authors_take(),
 * which gets `ret_refusal`. */
TALLY_NODISCARD enum tally_err links_take(struct workflow_run *run, const char **ret_refusal);
/* A hosted version has no weights to search for, and only gets the authors of its own run. */
TALLY_NODISCARD enum tally_err links_take_hosted(struct workflow_run *run);
/* Only searches, for a registration that is already signed. It needs the subject, the manifest,
 * the cluster and the arena of `run`. *ret_origin is the subject of the link's run or version;
 * it is NULL without a link, and if the version is registered. Without a link, *ret_refusal is
 * that of same_weights_disprove() for a new version, or else names the missing authors. Errors,
 * in run->diag: those of the client. */
TALLY_NODISCARD enum tally_err links_find(struct workflow_run *run, const struct event *version,
                                          const char **ret_origin, const char **ret_refusal);

/* Could naming these registrations as sources change an approved version? A dry run decides. */
bool links_sources_change_others(struct workflow_run *run, const struct tally_hash *sources,
                                 uint32_t count);

#endif
