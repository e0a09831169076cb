/* known - Finds the subject that a user's word names, and refuses a word that names none.
 *
 * An empty result for a mistyped name would look like an answer. A subject is known if it is
 * registered or has a record, even a denied one. The facts are unverified responses. Call
 * options_connect() first. Results live in cli->region, and errors are printed. */
#ifndef SUBJECTS_KNOWN_H
#define SUBJECTS_KNOWN_H

#include "cli/cli.h"

/* Finds what `text` names: a subject or its first segments, MODEL/VERSION, MODEL/RUN, or a name
 * that only one subject has. If `may_be_future`, an unknown subject causes only a note, unless
 * its kind is missing. Errors: TALLY_E_NOT_FOUND, TALLY_E_INVALID (it is malformed or
 * ambiguous), and those of the client. */
TALLY_NODISCARD enum tally_err known_find(struct cli *cli, const char *text, bool may_be_future,
                                          const char **ret_subject);
/* Refuses the option that is named after this kind, such as --principal, if it is given and
 * names nothing. Errors: those of cli_subject() and known_find(). */
TALLY_NODISCARD enum tally_err known_require(struct cli *cli, enum event_subject_kind kind);
/* Prints that a subject or a bare name is unknown, with a similar one if there is any. Returns
 * TALLY_E_NOT_FOUND. */
enum tally_err known_refuse(struct cli *cli, const char *text);
/* Returns MODEL/VERSION for a version, the name for a subject of two segments, and otherwise
 * `subject` itself. */
const char *known_short(struct region *region, const char *subject);
/* Replaces MODEL/VERSION in --subject and --about by the whole subject. An event may name a
 * subject that is not registered, so without asking a node, a mistyped kind would be recorded
 * as a model. This connects by itself. Errors: those of known_find(). */
TALLY_NODISCARD enum tally_err known_expand(struct cli *cli);

#endif
