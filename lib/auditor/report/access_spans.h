/* access_spans - Collects who had which keys, roles, delegations and read access, and when.
 *
 * It reads only events, so it does not tell whether a span depends on a compromised key. Times
 * are in milliseconds since 1970. One thread. */
#ifndef REPORT_ACCESS_SPANS_H
#define REPORT_ACCESS_SPANS_H

#include "auditor/report/rows/layout.h"
#include "base/limits.h"
#include "formats/event/event_types.h"
#include "program/region.h"

enum held {
    HELD_PRINCIPAL,
    HELD_KEY,
    HELD_ROOT_KEY,
    HELD_ROLE,
    HELD_DELEGATION,
    HELD_SUSPENSION,
    HELD_AUTHORITY,
    HELD_REVOCATION,
    HELD_CERTIFICATE,
    HELD_TOKEN,
    HELD_ACCOUNT,
    HELD_BLOCKED_ACCOUNT
};
extern const char *const held_words[];

/* What a span is about. A text that does not apply is "". */
struct holding {
    enum held what;
    const char *principal;
    const char *name;    /* the principal's kind, the key's id, the role or the event types */
    const char *scope;   /* in which it applies */
    uint64_t expires_ms; /* 0: never */
};

/* The record with which a span begins or ends. */
struct bound {
    struct optional_number index;
    uint64_t time_ms;
    const char *actor;
};

/* The period during which a key, role, delegation or suspension applies. */
struct span {
    struct holding holding;
    struct bound from;
    struct bound until; /* zeros while no record has ended it */
    const char *note;   /* why it ended or does not count, or "" */
    bool is_renewed;    /* the record that ended it granted the same role again */
    struct span *next;
};

/* Zero it, and set `region`, which holds the spans. */
struct access {
    struct region *region;
    bool lists_authorities;    /* add spans for the authorities of readers */
    struct span *first, *last; /* in the order of their beginnings */
    bool restricted;           /* the ledger restricts reading */

    /* Private. */
    MAP_OF(struct span *) open; /* by name; NULL once it has ended */
    struct bound now;           /* borrows from the record that is being read */
    char name[2 * LIMIT_SUBJECT_SIZE + 128];
};

/* The types of the events that it reads. They end with 0. */
extern const enum event_type access_types[];
/* Add the log's next allowed event. Events of other types are ignored. */
void access_add(struct access *access, const struct replay_item *item);
/* Begin a span for a certificate or token that the log lacks. It becomes access->last. */
void access_add_credential(struct access *access, struct holding holding, uint64_t issued_ms);

/* Return the time at which a span expires or was ended, or UINT64_MAX. */
uint64_t span_end_ms(const struct span *span);
/* Return NULL unless a span with this one name is open. */
const struct span *access_open_span(struct access *access, enum held what, const char *name);
/* Return the name of a revoked certificate's span, in the region. */
const char *access_serial_text(struct access *access, uint64_t serial);

#endif
