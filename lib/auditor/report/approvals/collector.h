/* collector - The state that register.c collects, and from which rows.c makes the rows. */
#ifndef APPROVALS_COLLECTOR_H
#define APPROVALS_COLLECTOR_H

#include "auditor/report/approvals/register.h"
#include "auditor/report/approvals/timeline.h"

/* One way in which an approval, or the use of its version, came to an end. */
struct register_ending {
    const char *word; /* NULL: it did not end in this way */
    const char *why;
    uint64_t time_ms; /* 0: not known */
    bool is_ordinary;
};

/* An exception of an approval that a record caused. */
struct register_mark {
    enum register_exception exception;
    uint64_t index, time_ms;
    const char *note;
};

/* A row as far as the replay determines it. The members after `row` concern approvals. */
struct register_entry {
    struct register_row row;
    struct tally_hash request;    /* zeros: it names none */
    struct service_record next;   /* the version's next promotion there; or zeros */
    struct register_ending stop;  /* a no at that record, or else at the end of the log */
    struct register_ending lapse; /* an expiry, or the archiving of its model */
    struct register_ending retirement, withdrawal;
    size_t marks_count;
    struct register_mark *marks;
};

struct register_entries {
    size_t count;
    struct register_entry **items;
};

struct register_override {
    uint64_t index, time_ms;
    const char *subject;
    struct tally_hash exempted; /* the registration that --for names; or zeros */
    const char *note;
    bool concerns_a_row;
};

struct register_retirement {
    uint64_t time_ms;
    uint32_t cause; /* an EndCause */
};

/* Everything is in the report's region. A "stage" is the text "<version> <environment>". */
struct approval_register {
    struct report *report;
    struct timeline timeline;
    bool has_begun;
    uint32_t level;                           /* the ledger's feature level */
    struct register_entries entries;          /* in the order of their records */
    MAP_OF(struct register_entry *) current;  /* by stage, until its next promotion */
    MAP_OF(struct register_entries) by_model; /* the approvals */
    MAP_OF(struct register_entry *) earlier;  /* by stage, the last approval before the start */
    struct register_entries lasting; /* those under which a version served in the interval */
    MAP_OF(struct event_document) reasons;          /* by request, in hexadecimal */
    MAP_OF(struct register_retirement) retirements; /* by version */
    size_t overrides_count, times_count, actions_count;
    struct register_override *overrides; /* from genesis on */
    struct service_record *times;        /* the first event at each time since the start */
    struct register_entry **actions;     /* under an emergency, in the present batch */
};

enum { STAGE_TEXT_SIZE = LIMIT_SUBJECT_SIZE + LIMIT_NAME_SIZE + 2 };
const char *register_stage(const char *version, const char *environment,
                           char to[STAGE_TEXT_SIZE]);
#define STAGE_OF(version, environment)                                                         \
    register_stage(version, environment, (char[STAGE_TEXT_SIZE]){""})

#endif
