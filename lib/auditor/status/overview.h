/* overview - What is serving and what needs attention, for 'tally status' and its routes.
 *
 * The facts are unverified responses of a node. Times are in milliseconds since 1970. One
 * thread for each client. */
#ifndef STATUS_OVERVIEW_H
#define STATUS_OVERVIEW_H

#include <tally/eligibility.h>

#include "auditor/explain/builtin_policies.h"
#include "auditor/log/recoveries.h"
#include "auditor/status/policy_outlook.h"
#include "auditor/status/replaced_approvals.h"
#include "client/read/observations.h"
#include "client/read/validity.h"
#include "ledger/views/gate_coverage.h"
#include "output/output.h"
#include "program/region.h"

struct json_t;

/* An artifact that serves. */
struct overview_entry {
    struct tally_serving item; /* where and how, with its answer */
    /* It was observed where it is not deployed. The answer then has a warning, and is a no if
     * the query is strict. */
    bool differs;
    uint64_t stopped_ms; /* since when it is observed stopped (overview_read_stops()); or 0 */
    /* Both are zeros unless it is an observation. */
    struct observed_claim claim;
    struct confirmation confirmation;
};

struct overview_serving {
    struct overview_entry *entries; /* those that may not run come first */
    uint32_t count;
    uint32_t refused_count; /* of those that may not run */
    bool has_claims;        /* otherwise it is not known which observations are overdue */
    struct observation_reader observations; /* that has read the claims */
    bool has_gates;                         /* overview_add_gates() has succeeded */
    bool has_modes;                         /* the feature level lets gates state their modes */
    struct gate_summaries gates;            /* of the entries' endpoints, the weakest first */
};

/* A response that somebody owes, such as the review of an emergency. */
struct overview_duty {
    enum event_type type; /* of the event that needs it; a newer node may know more types */
    const char *subject;  /* of that event */
    uint64_t due_ms;      /* the deadline */
    bool late;            /* it has passed */
};

/* What else needs attention. A part that cannot be read is absent. */
struct overview_notices {
    bool has_open_requests;       /* they could be counted */
    uint64_t open_requests;       /* that can still be completed, or that wait for one person */
    bool for_person;              /* it is the second of those counts */
    struct overview_duty *duties; /* in the node's order */
    uint32_t duties_count;
    struct recovery_notice recovery;         /* that nobody has acknowledged */
    const struct newer_policy *newer_policy; /* that is installed but not published, or NULL */
    struct policy_outlook outlook;           /* empty, unless the caller sets it */
    struct replaced_approvals replaced;      /* likewise */
    /* The delegations that no other renews, and whose expiry is near (nearness.h) or whose
     * giver could no longer grant them. */
    struct validity_list delegations;
    struct arena *delegations_arena; /* holds their records, whose size the node decides */
};

/* ---- overview.c ---- */

/* Reads everything that serves into the region. Errors, reported: those of serving_each() and
 * history_read(). */
TALLY_NODISCARD enum tally_err overview_read_serving(struct output *output,
                                                     struct tally_client *client,
                                                     struct tally_serving_query query,
                                                     struct region *region,
                                                     struct overview_serving *ret_serving);
/* Finds which of the first live deployments that may not run are observed stopped. A failure
 * only leaves that out. */
void overview_read_stops(struct overview_serving *serving, struct region *region);
/* Reads the notices into the region; close them afterwards. `person` is the principal whose
 * requests are counted, or "" for all requests. */
void overview_read_notices(struct output *output, struct tally_client *client,
                           const char *person, struct region *region,
                           struct overview_notices *ret_notices);
void overview_close_notices(struct overview_notices *notices);

/* Is the entry's answer a yes? */
bool overview_may_run(const struct overview_entry *entry);
/* Returns the static name of the duty's event type, or "" if this program does not know it. */
const char *overview_duty_event(const struct overview_duty *duty);

/* ---- overview_artifacts.c ---- */

/* The entries of one artifact at one endpoint or alias, which all have the same answer. */
struct overview_artifact {
    const struct overview_entry *first;
    const struct overview_entry *deployed;  /* the deployment or the alias, or NULL */
    const struct overview_entry **replicas; /* the observations */
    size_t replicas_count;
    struct confirmation confirmation; /* of them all */
};
struct overview_artifacts {
    MAP_OF(struct overview_artifact) by_key; /* in the order of their first entries */
};

struct overview_artifacts overview_artifacts_of(const struct overview_serving *serving,
                                                struct region *region);
/* Returns MODEL/VERSION, or the manifest root of an artifact that is no version. */
const char *overview_artifact_name(const struct overview_artifact *artifact,
                                   struct region *region);
/* Prints a line for each artifact, with the state of its gates. */
void overview_print_artifacts(struct output *output, const struct overview_serving *serving,
                              struct region *region);

/* ---- overview_gates.c ---- */

/* Returns the state of the gate that an observation reports. */
enum gate_state overview_gate_state(const struct overview_entry *entry, uint64_t now_ms);
/* Adds the state of the gates, in the region, if the claims are known. */
void overview_add_gates(struct overview_serving *serving, struct region *region);
/* Prints the `max` weakest endpoints and as many ungated versions of each; counts the rest.
 * If `max` is 0, it only says so if the feature level has no gates' states. */
void overview_print_gates(struct output *output, const struct overview_serving *serving,
                          uint32_t max);

/* ---- overview_json.c ---- */

/* Returns a new object for 'tally status --json', or without `notices` for GET /v1/live. NULL
 * if an entry cannot be made. */
struct json_t *overview_json(const struct overview_serving *serving,
                             const struct overview_notices *notices);

/* ---- overview_print.c ---- */

#define OVERVIEW_OVERDUE_ACTION                                                                \
    "find out whether each replica still runs, and record one that is gone with 'tally "       \
    "observe --endpoint=NAME --replica=NAME --stopped'"

/* Prints the lines below a yes or a no: its reason, its warnings and its end. */
void overview_print_answer(struct output *output, const struct tally_answer *answer);
/* Prints every entry and the gates of every endpoint, for --verbose. */
void overview_print(struct output *output, const struct overview_serving *serving);
/* Print the notices, and what to do about the entries, on standard error. */
void overview_print_notices(struct output *output, const struct overview_serving *serving,
                            const struct overview_notices *notices);
void overview_print_remedies(struct output *output, const struct overview_serving *serving);

/* ---- overview_summary.c ---- */

/* What the entries that may not run belong to, each counted once. */
struct overview_refused {
    size_t models, unregistered_artifacts;
};

/* Both functions use the region as scratch space. */
struct overview_refused overview_count_refused(const struct overview_serving *serving,
                                               struct region *region);
/* Prints the totals and the problems with their remedies, in place of the entries. `query` is
 * the one that read them. */
void overview_print_summary(struct output *output, struct tally_serving_query query,
                            const struct overview_serving *serving, uint64_t now_ms,
                            struct region *region);

#endif
