/* members - Fetches a ledger's membership from its nodes, and waits for membership changes.
 *
 * Errors are reported through output_fail. It is not thread-safe. */
#ifndef SUBMIT_MEMBERS_H
#define SUBMIT_MEMBERS_H

#include <stdbool.h>
#include <tally/err.h>

#include "formats/event/ledger_config.h"
#include "submit/submit.h"

enum {
    MEMBERS_BEHIND_MAX = 64,  /* maximum lag in blocks for promoting a learner */
    MEMBERS_PATIENCE_S = 600, /* default --timeout for catching up and for a change */
};

struct members {
    const struct tally_status_result *status; /* freed by members_free() */
    struct ledger_config config;
    const char *name; /* the member that the command is about; set by the caller */
    bool pending;     /* a recorded change of that member is not in `config` yet */
};

/* Fetches the membership. Errors: those of tally_client_status(), TALLY_E_MALFORMED. */
TALLY_NODISCARD enum tally_err members_ask(struct submit *submit, struct members *ret_members);
/* Fetches a membership that only another administrator's event can change. It waits until the
 * Config names a log key and, except with --no-wait or --dry-run, while `pending` is true.
 * Errors: those of members_ask(), and TALLY_E_TIMEOUT after --timeout. */
TALLY_NODISCARD enum tally_err members_ask_stable(struct submit *submit,
                                                  struct members *members);
void members_free(struct members *members);

/* Returns the member called `name`, or reports TALLY_E_NOT_FOUND and returns NULL. */
const struct ledger_member *members_find(struct submit *submit, const struct members *members);

/* Sleeps for one polling interval. */
void members_pause(void);
/* Waits until the Config of `version` takes effect, or returns at once with --no-wait. If it
 * retires the log key, also waits for the next one, and prints a note if that is late. Error:
 * TALLY_E_TIMEOUT, after --timeout. */
TALLY_NODISCARD enum tally_err members_wait_config(struct submit *submit, uint64_t version);
/* Returns whether another member soon has a newer Config than `before`. Use it if the change
 * may disconnect the node that provided `before`. It dials the client URLs in the ledger, and
 * reports no errors. */
bool members_changed_elsewhere(struct submit *submit, const struct members *before);
/* Waits until a learner has caught up, and prints its progress on stderr. With --no-wait,
 * checks only once. Error: TALLY_E_TIMEOUT, after --timeout. */
TALLY_NODISCARD enum tally_err members_wait_learner(struct submit *submit,
                                                    const struct ledger_member *member);

#endif
