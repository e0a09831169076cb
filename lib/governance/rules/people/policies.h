/* policies - Implements the rules for policy.published, prepares the policy decision for every
 * event, and checks the signatures on events that change the policy administrators. */
#ifndef GOVERN_POLICIES_H
#define GOVERN_POLICIES_H

#include "governance/rules/module.h"

struct policy;
struct policy_view;

/* The facts about a policy.published. */
struct decide_publish {
    bool version_next;   /* it is the version after the newest one */
    bool previous_known; /* and names the newest one's digest, or none when there is none */
    bool valid;          /* it decodes */
    bool named;          /* the subject matches the policy's name */
    bool pending;        /* the newest one is not in force yet */
    bool late;           /* the delay is too long */
    bool first;          /* there is no policy yet */
    uint32_t admins;     /* first policy: the number of admins who signed it */
    uint32_t admins_all; /* first policy: the total number of admins */
    bool renewable;      /* under it, its signers could publish the next policy */
};

/* The additional facts that every event needs while a policy is in force. */
struct decide_governed {
    const struct policy *policy;    /* in force; NULL: none is, and roles alone decide */
    const struct policy_view *view; /* valid, unless there are too many */
    bool too_many;                  /* more persons than a view holds */
    bool machine_alone;             /* a service or robot acts, without a person's signature */
    bool machine_names;             /* a service or robot is the actor of principal.named */
    bool quorum_missing; /* it adds a policy administrator, without the required signatures */
    bool only_forged; /* the policy is known to be forged, and nothing else allows the event */
    bool role_known;  /* role.granted: the policy names the role */
};

govern_step policies_gather;
/* policy.published */
void policies_decide_publish(const struct decide_publish *publish, struct failures *failures);
/* Check the built-in rules that apply to every event while a policy is in force. */
void policies_decide(const struct decide_governed *governed, struct failures *failures);
govern_step policies_change;

#endif
