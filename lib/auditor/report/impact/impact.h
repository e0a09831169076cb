/* impact - Finds the versions that use a base, a data set, a piece of code or a version.
 *
 * Invariant: the list contains every other version whose answer a finding, an incident or a
 * correction against the subject can change through its inputs. It follows no names of its own:
 * it reads each version's provenance, as an answer does, and looks there for the subject or its
 * content. The newest base of a movable identifier is not an input.
 *
 * The list also has the versions that are related to the subject in a weaker way (enum
 * impact_relation), because an auditor who asks what used the subject must learn of them.
 *
 * Time grows with the number of registrations, and memory holds the name of every version.
 * Errors are those of the replay's entries, with a text in `diag`. One thread. */
#ifndef IMPACT_IMPACT_H
#define IMPACT_IMPACT_H

#include <tally/eligibility.h>

#include "auditor/report/impact/path.h"
#include "auditor/report/impact/tested_on.h"
#include "auditor/report/needs.h"
#include "base/map.h"
#include "ledger/views/observed_periods.h"
#include "ledger/views/version_inputs.h"

/* An endpoint or an alias at which a version serves. */
struct impact_place {
    const char *environment;    /* its name */
    const char *name;           /* endpoint/<name> or model/<name>@<alias> */
    enum tally_serving_how how; /* the way in which it serves */
    const struct endpoint *served;
    /* impact_describe() sets these for an observation. The second is 0 unless it is overdue. */
    uint64_t confirmed_ms, overdue_since_ms;
};
struct impact_places {
    struct impact_place *items;
    uint32_t count;
};

/* Why a version is listed. It has the first relation that applies. */
enum impact_relation {
    IMPACT_BY_INPUT,             /* the subject is in its lineage */
    IMPACT_BY_RETRACTED,         /* likewise, but its registration is retracted */
    IMPACT_BY_RETRACTED_WEIGHTS, /* it, or one of its inputs, has weights of such a version */
    IMPACT_BY_TEST,              /* its artifact was evaluated on data of the subject */
    IMPACT_RELATIONS
};
/* By relation; that of IMPACT_BY_INPUT is "". */
extern const char *const impact_relation_words[IMPACT_RELATIONS];

struct impact_user {
    const char *version;
    uint64_t index; /* of its registration */
    bool serving;
    enum impact_relation relation;
};

struct impact_query {
    struct ledger_replay *replay; /* it must not advance while the impact is open */
    const char *subject;
    const struct ran_code *ran_code; /* see below; it may be NULL unless the subject is code */
    struct tally_diag *diag;
    bool without_users;                /* skip the search, for a graph of the inputs alone */
    const struct tested_on *tested_on; /* NULL: no version is listed for its tests */
    /* impact_describe() needs a mirror, or else a view of the same records as the replay. */
    struct mirror_reader *reader;
    const struct observed_periods *observed;
};

struct impact {
    struct impact_query query;
    struct impact_user *users; /* those that serve, then the others; each newest first */
    uint32_t count, serving_count;

    /* The rest belongs to the files of this folder. */
    struct region *region;  /* lives as long as the impact */
    struct region *scratch; /* impact_provenance() resets it */
    struct entries entries; /* the state, which is read into `scratch` */
    struct arena *copies;   /* of `copied`; NULL if the entries did not fit */
    struct impact_entry *copied;
    uint32_t copied_count;
    struct input_reach reach;
    MAP_OF(const char *) retracted; /* the users of that relation, by each own content key */
    MAP_OF(const char *) tested;    /* a data set that reaches the subject, by manifest root */
    /* By version, or for an artifact that is only observed, by its root in hexadecimal. */
    MAP_OF(struct impact_places) places;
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
/* Is the version deployed or behind an alias, or is its artifact observed anywhere? */
bool impact_is_serving(const struct impact *impact, const char *version,
                       const struct tally_hash *root);

/* ---- code ------------------------------------------------------------------------------ */

/* Finds, in the records, the versions whose run names a piece of code.
 *
 * The state has this link only for code that was registered at feature level 5 or later. Zero
 * the struct, and set its region. */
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

/* ---- the description of a user --------------------------------------------------------- */

struct impact_answer {
    const char *environment;           /* its name */
    const struct tally_answer *answer; /* of `tally check` */
};

/* How a version uses the subject, where it serves, and whether it may run. */
struct impact_item {
    const char *version;             /* its subject */
    uint64_t index;                  /* of its registration */
    struct tally_hash manifest_root; /* of its artifact */
    enum impact_relation relation;
    enum provenance_link link;     /* who named the input through which it uses the subject */
    struct impact_path path;       /* from the version to the subject; at least one step */
    const char *use;               /* that path as a sentence */
    struct impact_places serving;  /* its deployments and aliases, then its observations */
    struct impact_answer *answers; /* for each environment where it serves or was approved */
    uint32_t answers_count;
};

/* Describes one of impact->users, with its answers at this time. The item is in the region, and
 * also borrows from the impact. */
TALLY_NODISCARD enum tally_err impact_describe(struct impact *impact,
                                               const struct impact_user *user, uint64_t time_ms,
                                               struct region *region,
                                               struct impact_item *ret_item);

#endif
