/* failures - the rules that failed so far; what the files of decide() share. */
#ifndef GOVERN_FAILURES_H
#define GOVERN_FAILURES_H

#include <stdbool.h>

#include "governance/rules/decide.h"

/* A set: the order of checks must not show in the leaf. */
struct failures {
    bool any;
    bool failed[RULES_MAX];
};

static inline void fail_if(struct failures *failures, bool failed, enum rule rule)
{
    if (failed) failures->any = failures->failed[rule] = true;
}

#endif
