/* principal_plan - Plans the events that give a person or a service its key and its roles, and
 * a service its responsible person and its delegation.
 *
 * It compares the ledger with the command's options, and adds only what is missing to a batch
 * (admin_batch.h). Call the functions in the order of their declarations.
 *
 * The command must have --roles, --scope, --expires, --events and --responsible. --scope and
 * --expires limit the roles of a person, and the delegation of a service. Errors are printed.
 * One thread. */
#ifndef PEOPLE_PRINCIPAL_PLAN_H
#define PEOPLE_PRINCIPAL_PLAN_H

#include "auditor/status/staff.h"
#include "command/people/admin_batch.h"

#define PLAN_DELEGATION_LIFE "90d" /* without --expires */

struct principal_plan {
    /* The command sets these, and opens the batch after principal_plan_options(). */
    struct cli *cli;
    bool is_service;
    const char *endpoint; /* the subject to which a gate's roles are limited, or NULL */
    struct pubkey key;
    const char *key_phrase; /* follows "the", such as "key in carol.pub" */
    struct admin_batch batch;

    const char *subject, *name;     /* with and without "principal/" */
    const char *responsible;        /* of a service, as a subject */
    struct staff_principal present; /* what the ledger has */
    bool is_enrolled;               /* `key` is a current key of the principal */
    struct json_t *already;         /* sentences about what the ledger has */
    const char *delegation_command; /* if this command does not grant it; or NULL */

    /* Private: */
    struct json_t *roles, *role_scopes; /* sorted; the scope "" is everything */
    const char *revocation;             /* describes one that prevents the delegation */
    uint64_t expires_ms;                /* 0: never */
};

/* Reads the options; `name_option` has the principal. Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err principal_plan_options(struct principal_plan *plan,
                                                      const char *name_option);
/* Reads `present` and `is_enrolled`. The command then decides whether a principal that has had
 * other keys may get this one. Errors: those of the client, and TALLY_E_INVALID if the
 * principal is suspended or of another kind, or if the key has ended or has another owner. */
TALLY_NODISCARD enum tally_err principal_plan_read(struct principal_plan *plan);
/* Adds the administrative events. `key_fields` has further fields of the key's event, or is
 * NULL. Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err principal_plan_add(struct principal_plan *plan,
                                                  struct json_t *key_fields);
/* Adds the delegation, if the options ask for one. It must be the batch's last event. Errors:
 * TALLY_E_INVALID, TALLY_E_LEVEL, and those of the client. */
TALLY_NODISCARD enum tally_err principal_plan_delegate(struct principal_plan *plan);

/* Prints what the ledger had, and what the command did. */
void principal_plan_print(const struct principal_plan *plan);
/* Returns the same as a new object. NULL: out of memory. */
struct json_t *principal_plan_json(const struct principal_plan *plan);
/* Tells the user what remains to be done, and returns the command's status. */
TALLY_NODISCARD enum tally_err principal_plan_conclude(const struct principal_plan *plan);

#endif
