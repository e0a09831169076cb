/* role_times - Lists who could approve in a statement's period, and every change of
 * a role in it, from the spans of access_spans.h.
 *
 * Times are in milliseconds since 1970, and ranges exclude their end. One thread. */
#ifndef STATEMENT_ROLE_TIMES_H
#define STATEMENT_ROLE_TIMES_H

#include "auditor/report/access_spans.h"
#include "auditor/report/statement/policy_times.h"

/* An uninterrupted time in which a principal held a role for some models, had a key, was not
 * suspended, and the policy counted that role. The console's page of people applies the same
 * conditions to a day (tools/console/pages/people.js). */
struct role_time {
    const char *role, *principal;
    const char *kind;           /* "human", "service" or "robot" */
    const char *scope;          /* NULL: everything */
    uint64_t from_ms, until_ms; /* 0: since the period began, or until it ended */
};

enum role_change_kind {
    ROLE_WAS_GRANTED,
    ROLE_WAS_REVOKED,
    ROLE_HAS_EXPIRED,
    ROLE_HOLDER_SUSPENDED,
    ROLE_HOLDER_REINSTATED,
    ROLE_CHANGE_KINDS,
};
extern const char *const role_change_words[];

struct role_change {
    uint64_t time_ms;
    enum role_change_kind kind;
    const char *principal;
    const char *role,
        *scope;          /* NULL for a suspension or its end; a scope also for everything */
    uint64_t expires_ms; /* of a grant; 0: never */
    const char *actor;   /* NULL for an expiry */
    struct optional_number index;
};

struct role_times {
    size_t times_count, changes_count;
    struct role_time *times;     /* by role, principal, scope and time */
    struct role_change *changes; /* in the order of time */
};
extern const struct row_layout role_time_layout, role_change_layout;

/* List the holders of the counted roles, and the changes of all roles, in the spans' region. */
struct role_times role_times_list(const struct access *access,
                                  const struct policy_times *policies, uint64_t from_ms,
                                  uint64_t until_ms);

#endif
