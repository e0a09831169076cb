/* policy_outlook - What the policy in force and a pending one mean for the present people.
 *
 * The facts are unverified responses of a node, and live in the region. A part that cannot be
 * read is absent. One thread for each client. */
#ifndef STATUS_POLICY_OUTLOOK_H
#define STATUS_POLICY_OUTLOOK_H

#include "client/read/history.h"
#include "ledger/views/stoppers.h"
#include "output/output.h"
#include "program/region.h"

/* A policy that is published, but not in force yet. */
struct pending_policy {
    const char *name;
    uint64_t version;
    uint64_t effective_ms;            /* since 1970 */
    const char *cancel;               /* the command without its signers; NULL: there is none */
    struct stop_gap gaps[STOP_KINDS]; /* once it is in force */
};

struct policy_outlook {
    struct stop_gap gaps[STOP_KINDS];
    const struct pending_policy *pending; /* or NULL */
    bool is_known; /* the policy and the people were read, and the gaps were judged */
};

/* Reads all events about principals, keys and roles into the region. */
struct policy_outlook policy_outlook_read(struct cluster cluster, struct region *region);
/* Prints notes. */
void policy_outlook_print(struct output *output, const struct policy_outlook *outlook);
/* Adds `impossible_stops` and `pending_policy` to an object, if there are any. */
void policy_outlook_json(const struct policy_outlook *outlook, struct json_t *object);

/* Returns a new array of the principals who could quarantine a base alone at feature level 9,
 * or NULL if the people or the policy cannot be read. */
struct json_t *policy_outlook_base_stoppers(struct cluster cluster);

/* Returns a new array with what 'tally policy check' finds in the policy that the event
 * publishes, or NULL if that is nothing. With `ask`, it uses the ledger's people. */
struct json_t *policy_outlook_warnings(struct cluster cluster, const struct event *event,
                                       bool ask);

#endif
