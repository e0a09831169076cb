/* impact - Finds the versions that use a base, a data set, a piece of code or a version.
 *
 * Invariant: the list contains every other version whose answer a finding, an incident or a
 * correction against the subject can change through its inputs. It follows no names of its own:
 * it reads each version's provenance, as an answer does, and looks there for the subject or its
 * content. Test data, and the newest base of a movable identifier, are not inputs.
 *
 * Time grows with the number of registrations, and memory holds the name of every version.
 * Errors are those of the replay's entries, with a text in `diag`. One thread. */
#ifndef IMPACT_IMPACT_H
#define IMPACT_IMPACT_H

#include "base/map.h"
#include "ledger/views/version_inputs.h"
#include "program/region.h"
#include "report/needs.h"

struct json_t;

struct impact_user {
    const char *version;
    uint64_t index; /* of its registration */
    bool serving;
};

struct impact_query {
    struct ledger_replay *replay; /* it must not advance while the impact is open */
    const char *subject;
    const struct ran_code *ran_code; /* see below; it may be NULL unless the subject is code */
    struct tally_diag *diag;
    bool without_users; /* skip the search, for a graph of the inputs alone */
};

struct impact {
    struct impact_query query;
    struct impact_user *users; /* those that serve, then the others; each newest first */
    uint32_t count, serving_count;

    /* The rest belongs to impact.c. */
    struct arena *arena;    /* lives as long as the impact */
    struct entries entries; /* its arena is reset by impact_provenance() */
    struct arena *copies;   /* of `copied`; NULL if the entries did not fit */
    struct impact_entry *copied;
    uint32_t copied_count;
    struct input_reach reach;
    struct json_t *places; /* version, or root of an observed artifact -> where it serves */
};

/* Is the subject of a kind that versions use? */
bool impact_accepts(const char *subject);
/* Lists the users; a subject that is not registered has none. The impact must not be moved.
 * Close it even after an error. */
TALLY_NODISCARD enum tally_err impact_open(const struct impact_query *query,
                                           struct impact *impact);
void impact_close(struct impact *impact);

/* Reads the provenance of any subject. It is valid until the next call. */
TALLY_NODISCARD enum tally_err impact_provenance(struct impact *impact, const char *subject,
                                                 struct provenance *ret_provenance);

/* ---- code ------------------------------------------------------------------------------ */

/* Finds, in the records, the versions whose run names a piece of code.
 *
 * The state has this link only for code that was registered at feature level 5 or later. Zero
 * the struct, and give it a region. */
struct ran_code {
    struct region *region;
    MAP_OF(bool) known; /* the code's registrations, by hash, and the runs that name one */
    MAP_OF(const char *) runs; /* of the versions that those runs made */
};

/* Takes the records of a log in their order. */
void impact_code_learn(struct ran_code *ran_code, const char *code,
                       const struct replay_item *item);
/* Learns the same from a mirror, unless the state of `replay` has the link. */
void impact_code_read(struct needs *needs, struct ledger_replay *replay, const char *code,
                      struct ran_code *ran_code);

/* ---- view ------------------------------------------------------------------------------ */

/* Describes the users of an impact, and draws its graph, as the JSON of
 * GET /v1/impact. The caller releases the results even after an error. */

/* Of the subject and its inputs, and of the whole graph. Inputs with a finding exceed both. */
enum { IMPACT_INPUT_NODES_MAX = 100, IMPACT_NODES_MAX = 250 };

/* Tells how a user uses the subject, where it serves, and its answers at this time. */
TALLY_NODISCARD enum tally_err impact_view_item(struct impact *impact,
                                                const struct impact_user *user,
                                                uint64_t time_ms, struct json_t **ret_item);
/* Draws the subject's inputs, and the paths of the items in this array. The graph is `cut` if
 * it lacks an input or a user. */
TALLY_NODISCARD enum tally_err impact_view_graph(struct impact *impact,
                                                 const struct json_t *items,
                                                 struct json_t **ret_graph);

#endif
