/* facts - What a statement says, before it has words. It is private to this folder.
 *
 * statement.c runs the pass, facts.c counts and lists, and statement_json.c and
 * statement_words.c print the same facts. Everything lives in the report's region. Times are in
 * milliseconds since 1970. One thread. */
#ifndef STATEMENT_FACTS_H
#define STATEMENT_FACTS_H

#include "auditor/report/approvals/register.h"
#include "auditor/report/rows/row.h"
#include "auditor/report/statement/policy_times.h"
#include "auditor/report/statement/role_times.h"
#include "ledger/views/gate_coverage.h"

struct kind_words {
    const char *key; /* in JSON and CSV */
    const char *title, *meaning;
};

enum exception_kind {
    SERVED_WHILE_STOPPED,
    SERVED_WITHOUT_APPROVAL,
    AUTHOR_APPROVED,
    APPROVED_WITH_COMPROMISED_KEY,
    APPROVED_WITH_OVERRIDE,
    OVERRIDE_RECORDED,
    EMERGENCY_OPENED,
    EMERGENCY_USED,
    KEY_COMPROMISED,
    EXCEPTION_KINDS,
};
enum unknown_kind {
    UNKNOWN_SEPARATION,
    UNKNOWN_REASON,
    UNKNOWN_RUNNING,
    UNKNOWN_VERSION,
    UNKNOWN_LOST_RECORDS,
    UNKNOWN_KINDS,
};
extern const struct kind_words exception_kinds[EXCEPTION_KINDS], unknown_kinds[UNKNOWN_KINDS];

/* A text that does not apply is NULL. */
struct exception {
    uint64_t time_ms;
    enum exception_kind kind;
    const char *key;     /* of the kind */
    const char *subject; /* a version, an artifact, an incident or a principal */
    const char *environment, *place;
    /* Of a time of service, cut to the covered part of the period: */
    uint64_t until_ms, duration_ms;
    const char *lasting; /* says why `until_ms` need not be its end */
    const char *reason;  /* as in struct tally_answer */
    struct timeline_observed observed;
    bool is_only_observed; /* as in struct register_refusal; it is no column */
    const char *what;
    const char *brief;            /* a shorter `what` for the page, or NULL; it is no column */
    struct optional_number index; /* of its record, or of the record that caused the no */
    size_t position;              /* in which it was found; it is no column */
};

static inline bool exception_is_service(const struct exception *one)
{
    return one->kind == SERVED_WHILE_STOPPED || one->kind == SERVED_WITHOUT_APPROVAL;
}

/* A version went live at an endpoint, began to be observed there without a deployment, or
 * became the target of an environment's alias. */
struct go_live {
    uint64_t time_ms, until_ms; /* the latter is 0 if it serves at the end of the log */
    const char *version;        /* NULL if the records name only the artifact */
    const char *environment, *place;
    const char *how; /* "deployment", "rollback", "observation" or "alias" */
    const char *why; /* it ended; or NULL */
    struct tally_hash manifest_root;
    uint64_t index;
    /* Of an observation without an end. The second is 0 unless it is overdue. */
    uint64_t confirmed_ms, overdue_since_ms;
    bool has_exception; /* of service, for this artifact and place; it is no column */
};
extern const struct row_layout exception_layout, go_live_layout;

struct approval_totals {
    uint64_t approvals, renewals; /* the former include the latter */
    uint64_t by_votes, by_recipe, without_votes;
    uint64_t separation[SEPARATION_NOT_KNOWN + 1];
    uint64_t go_lives;
    text_set live_versions; /* of those; an artifact stands for a version that is not known */
};

/* Allowed events of the whole ledger in the period. */
struct event_total {
    const char *key, *noun;
    enum event_type types[4]; /* they end with 0 */
};
enum { EVENT_TOTALS = 8 };
extern const struct event_total event_totals[EVENT_TOTALS];

struct emergency {
    struct exception opening;
    uint64_t until_ms; /* at which it was closed, or else expires */
    uint64_t review_due_ms;
    const char *review; /* a phrase; NULL: there is none */
};

struct period_facts {
    struct report *report;
    struct approval_register *collector;
    struct access access;
    struct policy_times policies;
    struct gate_coverage coverage;
    MAP_OF(const char *) environments; /* by endpoint */
    text_set productions; /* the environments that were registered as of that kind */
    MAP_OF(struct emergency) emergencies; /* by the hash of the opening */
    /* For each of report->recoveries, the time of the last record that it kept. */
    uint64_t *snapshots_ms;
    size_t snapshots_count;

    uint64_t genesis_ms, previous_ms; /* of the first record, and of the last that was read */
    uint64_t size_at_end;             /* the number of records before the period's end */
    struct tally_hash ledger_id;
    /* The part of the period that the log covers. `end_ms` is the period's end if that is
     * covered, and otherwise the time of the newest record. */
    uint64_t start_ms, end_ms;
    bool covers_end, covers_nothing;

    uint64_t denied, events[EVENT_TOTALS];
    text_set revoked; /* the versions that were revoked in the period */
    /* After facts_end(): */
    struct approval_totals totals;
    MAP_OF(struct approval_totals) by_environment; /* by name */
    size_t exceptions_count, go_lives_count;
    struct exception *exceptions; /* in the order of time */
    struct go_live *go_lives;     /* likewise */
    uint64_t exception_counts[EXCEPTION_KINDS], unknown_counts[UNKNOWN_KINDS];
    text_set refused; /* the place and artifact of each exception of service */
    struct role_times roles;
    struct gate_summaries gates;    /* of the endpoints in the report's scope */
    MAP_OF(uint64_t) rules_applied; /* the number of approvals, by the register's rule */
};

/* Select the records that facts_add() needs from outside the period. */
void facts_needs(struct needs *needs);
/* Add the next event, whether allowed or denied. */
void facts_add(struct period_facts *facts, const struct replay_item *item);
/* Count and list after the last record. Errors: those of the register. */
TALLY_NODISCARD enum tally_err facts_end(struct period_facts *facts);
/* Can the recovery with this position in report->recoveries have lost records of the period? */
bool facts_may_have_lost(const struct period_facts *facts, size_t position);

/* Return a row with the names of its people, in `region`. */
struct row statement_row(const struct period_facts *facts, const struct row_layout *layout,
                         const void *members, struct region *region);
/* Write the statement with its appendix as JSON. The errors of both functions are those of the
 * register, and write errors stay in the stream. */
TALLY_NODISCARD enum tally_err statement_write_json(struct period_facts *facts, FILE *to);
/* Write it as HTML with its appendix, or as text without it. */
TALLY_NODISCARD enum tally_err statement_write_words(struct period_facts *facts, bool as_html,
                                                     FILE *to);
/* What no statement proves. The list ends with NULL. */
extern const char *const statement_limits[];

#endif
