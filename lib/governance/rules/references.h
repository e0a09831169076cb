/* references - Checks what an event refers to: other events, the expected head of its subject,
 * and the subject's artifact. */
#ifndef GOVERN_REFERENCES_H
#define GOVERN_REFERENCES_H

#include "governance/rules/module.h"

enum decide_ref_state { DECIDE_REF_ALLOWED, DECIDE_REF_DENIED, DECIDE_REF_UNKNOWN };

/* The event that a reference names. */
struct decide_ref {
    enum decide_ref_state state;
    bool same_subject; /* it is about the subject of the event that refers to it */
    bool retracted;    /* looked up only for events that retract */
    enum event_type type;
};

/* Sets `names_earlier_head`. It reads only the envelope, so the event may be truncated. */
govern_step references_gather_head;
govern_step references_gather;
void references_decide(const struct decide_facts *facts, const struct event *event,
                       struct failures *failures);

#endif
