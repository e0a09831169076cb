/* policy_history - Lists every version of a ledger's policy, and when each was in force.
 *
 * A version is in force while it decides the new records. It can have no such period, because a
 * later one replaced it while it was pending, or several, because it stands in for a later one
 * that depends on a compromised key. Times are in milliseconds since 1970. The errors are those
 * of a mirror's reader, unless a function names others. One thread. */
#ifndef EXPLAIN_POLICY_HISTORY_H
#define EXPLAIN_POLICY_HISTORY_H

#include "auditor/log/mirror/mirror.h"
#include "program/region.h"

struct json_t;

struct policy_version {
    uint64_t index, published_ms; /* of the record that published it; the genesis is 0 */
    uint64_t due_ms;              /* when it was to take effect */
    /* The version in force at its publication or, if none was, the previous one; 0: none. */
    uint64_t predecessor;
    const char *actor; /* "" for the root keys */
    const char *name;
    struct tally_hash digest;
    bool compromised; /* its publication depends on a compromised key */
};

/* From this time until the next step, a version is in force. */
struct policy_step {
    uint64_t from_ms, version;
};

struct policy_history {
    struct mirror_reader *reader;
    struct region *region;
    uint64_t known_ms;               /* the log has every record until this time */
    struct policy_version *versions; /* version N is at position N - 1 */
    struct policy_step *steps;       /* ascending; only the last can be after `known_ms` */
    uint32_t count, steps_count;
};

/* Reads the history into the region. `now_ms` is the time at which the reader was known to have
 * every record, or 0. The cost depends on the number of policies and, if one of them is
 * compromised, on that of compromised keys. */
TALLY_NODISCARD enum tally_err policy_history_read(struct mirror_reader *reader,
                                                   uint64_t now_ms, struct region *region,
                                                   struct policy_history *ret_history,
                                                   struct tally_diag *diag);
/* Returns the version that is in force at this time, or 0. After `known_ms`, that is only what
 * the log schedules. */
uint64_t policy_history_at(const struct policy_history *history, uint64_t time_ms);

/* Returns a new object {as_of, versions}. A version is {version, name, digest, index,
 * published, actor, due, state, compromised, periods}, and a period is {from, until}. The state
 * is "in_force", "pending", "ended" or "never_in_force". */
struct json_t *policy_history_json(const struct policy_history *history);
/* Describes a version as above, with `as_of`, the members of policy_json(), and `changes`:
 * those of policy_changes_json() from the version `against`, which is also a member. An
 * `against` of 0 selects the predecessor; without one, `changes` is null. Errors:
 * TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err policy_history_describe(const struct policy_history *history,
                                                       uint64_t version, uint64_t against,
                                                       struct json_t **ret_object,
                                                       struct tally_diag *diag);

#endif
