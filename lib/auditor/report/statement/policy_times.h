/* policy_times - Collects which versions of the policy were in force in a statement's period,
 * their rules for promotions, and what each publication changed.
 *
 * A version takes effect when it is due, unless a later publication has replaced it by then.
 * The ledger can put an earlier version in the place of one that depends on a compromised key.
 * That shows in the next allowed record, which names the version that decided it.
 *
 * Times are in milliseconds since 1970, and ranges exclude their end. One thread. */
#ifndef STATEMENT_POLICY_TIMES_H
#define STATEMENT_POLICY_TIMES_H

#include "auditor/report/report.h"
#include "auditor/report/rows/layout.h"

struct publication {
    uint64_t version, index, time_ms, due_ms;
    const char *name;
    struct tally_hash digest;
    struct row_texts signers; /* principals; empty for the genesis */
    uint64_t replaced_by;     /* the version that was published before this one was due; or 0 */
    uint64_t compared_with;   /* the version that it was to succeed; 0: none */
    /* The names of the rules that differ from that version's, and of the other settings. */
    struct row_texts added, removed, changed, settings;
    struct row_texts details; /* a line for each condition that a changed rule lost or gained */
    struct policy policy;
};

struct policy_time {
    uint64_t version; /* 0: no policy was in force */
    const char *name;
    uint64_t from_ms, until_ms; /* cut to the period */
    /* It began without being due, because a later version depended on a compromised key or was
     * confirmed. `from_ms` is then that of the first record that it decided. */
    bool after_compromise;
};

/* A rule for promotions, which some versions have in the same words. */
struct promotion_rule {
    const char *name;
    enum policy_effect effect;
    const char *applies_to;
    struct row_texts clauses;
    bool asks_consent;   /* it requires votes or a recipe */
    const char *consent; /* those clauses in shorter words; otherwise NULL */
    size_t versions_count;
    uint64_t *versions;
};

/* A time in which a rule counted the votes of a role, or its approvals of a recipe. */
struct counted_role {
    const char *role;
    bool is_for_people;         /* it counted no service or robot */
    uint64_t from_ms, until_ms; /* the latter is UINT64_MAX for the period's last version */
};

/* Set `report`, whose region holds everything, and zero the rest. */
struct policy_times {
    struct report *report;
    size_t publications_count, times_count, rules_count;
    struct publication *publications; /* of the whole log; version N is at N - 1 */
    struct policy_time *times;
    /* After policy_times_end(): */
    struct promotion_rule *rules;
    size_t versions_count; /* of the distinct versions in `times` */
    text_set roles;        /* whose votes, or approvals of a recipe, those rules count */
    size_t counted_count;
    struct counted_role *counted; /* when they did */

    /* Private. */
    uint64_t pending; /* the version that is not yet due; or 0 */
    uint32_t
        environment_kinds; /* 1 << EnvironmentKind, that the report's environment has had */
};

/* The types that it needs from the whole log; they end with 0. From the period, it needs every
 * allowed event. */
extern const enum event_type policy_times_types[];
/* Add the next allowed event. Errors: those of policy_decode(). */
TALLY_NODISCARD enum tally_err policy_times_add(struct policy_times *times,
                                                const struct replay_item *item);
/* Call this while report->replay is at the start of the period. Errors: those of the state. */
TALLY_NODISCARD enum tally_err policy_times_begin(struct policy_times *times, uint64_t from_ms);
/* Call this after the last record. If the period is empty, no version was in force. */
void policy_times_end(struct policy_times *times, uint64_t from_ms, uint64_t until_ms);
/* Was it published in the report's interval, or due then? */
bool policy_times_concerns(const struct policy_times *times, const struct publication *one);

#endif
