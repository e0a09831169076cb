/* policies - policy.published; what the policy in force is asked about every event; and who
 * must sign for what changes those who can publish policies. */
#ifndef GOVERN_POLICIES_H
#define GOVERN_POLICIES_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

struct batch;
struct event;
struct facts;
struct failures;
struct govern;
struct policy;
struct policy_view;

/* policy.published: what the policy would come to. */
struct decide_publish {
    bool version_next;   /* it is the version after the newest one */
    bool previous_known; /* and names the newest one's digest, or none when there is none */
    bool valid;          /* it decodes */
    bool named;          /* as its subject */
    bool pending;        /* the newest one is not in force yet */
    bool late;           /* the delay is too long */
    bool first;          /* there is no policy yet, and ... */
    uint32_t admins;     /* ... so many persons signed it who are admins, ... */
    uint32_t admins_all; /* ... of so many */
    bool renewable;      /* under it those who sign it could publish a next one */
};

/* What a ledger with a policy asks of an event beside it. */
struct decide_governed {
    const struct policy *policy;    /* in force; NULL: none is, and roles alone decide */
    const struct policy_view *view; /* valid, unless there are too many */
    bool too_many;                  /* more persons than a view holds */
    bool machine_alone;             /* a service or robot acts, without a person's signature */
    bool quorum_missing; /* it adds to who can publish policies, and they did not sign */
    bool role_known;     /* role.granted: the policy names the role */
};

TALLY_NODISCARD enum tally_err policies_gather(struct govern *govern, const struct batch *batch,
                                               const struct event *event, struct facts *facts);
/* policy.published */
void policies_decide_publish(const struct decide_publish *publish, struct failures *failures);
/* What a ledger with a policy asks of every event beside it. */
void policies_decide(const struct decide_governed *governed, struct failures *failures);
TALLY_NODISCARD enum tally_err policies_change(struct govern *govern, const struct event *event,
                                               struct facts *facts);

#endif
