/* late_work - What late.c and late_results.c share: the rows of the table of restrictions, and
 * the steps that store and search their marks (late.h).
 *
 * Errors and threads are as in govern.h. */
#ifndef RULES_LATE_WORK_H
#define RULES_LATE_WORK_H

#include "governance/rules/govern.h"

/* The work on one event for one row of the table. */
struct late_work {
    const struct event *event;
    const struct facts *facts;
    const struct entries *entries;
    const struct late_restriction *restriction;
    struct late_mark own;     /* storing: the mark that the event leaves */
    struct late_mark upgrade; /* searching: the mark of the upgrade, if the event precedes it */
    struct decide_late *late; /* searching: the result */
};

typedef enum tally_err late_work_step(const struct late_work *work);
typedef enum tally_err late_work_test(const struct late_work *work, bool *ret_holds);

struct late_restriction {
    char tag;                   /* part of the topics of its marks; stored */
    const char *text;           /* names it in a denial */
    enum event_type made_by[2]; /* the events that can leave its mark */
    enum event_type lifted_by[2];
    late_work_step *store;  /* NULL: every such event leaves a mark on its subject */
    late_work_step *search; /* NULL: read the mark on the event's subject */
    late_work_test *lifts;  /* may this event lift it? NULL: every such event may */
};

/* The rows whose restrictions a result could lift. No two rows of either file have one tag. */
enum { LATE_RESULT_ROWS = 6 };
extern const struct late_restriction late_result_rows[LATE_RESULT_ROWS];

/* An event without a claimed time precedes every mark, because nothing shows that it is newer
 * than the restriction. */
bool late_precedes(const struct event *event, struct late_mark mark);
/* The hash that names what is restricted. */
struct tally_hash late_topic_of(char tag, uint64_t number, const char *name, struct bytes rest);
/* Store the event's own mark. `place` may be NULL. */
TALLY_NODISCARD enum tally_err late_store_mark(const struct late_work *work,
                                               const struct tally_hash *topic,
                                               const struct tally_hash *place);
/* The same on the event's subject. */
TALLY_NODISCARD enum tally_err late_store_on_subject(const struct late_work *work);
/* Make the event late if it precedes the stored mark. `place` may be NULL. */
TALLY_NODISCARD enum tally_err late_search_mark(const struct late_work *work,
                                                const struct tally_hash *topic,
                                                const struct tally_hash *place);
/* The same for a restriction in record `index` (0: none), if that is from before the upgrade.
 * It left no mark, and can be as late as the upgrade. */
void late_compare_unmarked(const struct late_work *work, uint64_t index);
/* The content keys that the event's subject owns, or else those of its artifact. They are in
 * the arena of the entries. */
TALLY_NODISCARD enum tally_err late_own_keys(const struct late_work *work,
                                             struct hashes *ret_keys);

#endif
