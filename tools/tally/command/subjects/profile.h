/* profile - What `tally show` says about any subject but a version: its state, its main facts
 * and its latest records. They are unverified responses, and live in cli->region. */
#ifndef SUBJECTS_PROFILE_H
#define SUBJECTS_PROFILE_H

#include "cli/cli.h"
#include "client/read/history.h"

struct profile_fact {
    const char *label, *text;
};

struct profile {
    const char *subject;
    struct json_t *json;
    struct profile_fact *facts;
    size_t facts_count;
    struct history latest; /* its newest allowed events */
    bool has_earlier;
    const char *next; /* the command that says more, or NULL */
};

/* Call profile_close() even after an error. Errors, printed: TALLY_E_NOT_FOUND, and those of
 * history_read(). */
TALLY_NODISCARD enum tally_err profile_read(struct cli *cli, const char *subject,
                                            struct profile *ret_profile);
void profile_close(struct profile *profile);

/* A caller may print lines of its own between these two parts. */
void profile_print_facts(struct cli *cli, const struct profile *profile);
void profile_print_records(struct cli *cli, const struct profile *profile);

#endif
