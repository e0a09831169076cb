/* duty - Stores emergencies and their reviews, holds, retention periods and erasure commitments
 * (entry.h).
 *
 *   key                        value
 *   'h' opening (event hash)   struct emergency
 *   'h' environment, 0         struct open_emergencies: its open and unreviewed emergencies
 *   'u' event hash             array of struct commitment: the commitments of that event,
 *                              followed by the digests of its other documents
 *   'u' page (u64)             from level 5 on, the same for 8 consecutive records, because
 *                              each key costs an insertion; it takes precedence
 *   'u' event hash, 1          for an erasure.requested: the event whose commitments it names
 *   'o' scope                  struct hold_list: the holds on exactly this scope
 *   'o' 0, hold                the scope of that hold
 *   'o' 1, subject             u64: end of the retention period for it and all below it */
#ifndef ENTRY_DUTY_H
#define ENTRY_DUTY_H

#include "governance/state/people.h"

struct emergency {
    uint64_t list; /* list number of the incident's struct subject_state */
    uint32_t actions, uses, uses_max;
    uint64_t expires_ms, review_due_ms;
    bool closed, reviewed;
    struct bytes environment;
    struct parties by;     /* who opened it */
    struct bytes incident; /* its subject; empty if it was opened below feature level 6 */
};
/* An emergency is named by the hash of the event that opened it. */
TALLY_NODISCARD enum tally_err emergency_get(const struct entries *entries,
                                             const struct tally_hash *opening, bool *ret_found,
                                             struct emergency *ret_emergency);
TALLY_NODISCARD enum tally_err emergency_put(const struct entries *entries,
                                             const struct tally_hash *opening,
                                             const struct emergency *emergency);

enum { OPEN_EMERGENCIES_MAX = 4 };
struct open_emergencies {
    uint32_t count; /* unreviewed emergencies; the last one may be open */
    struct tally_hash openings[OPEN_EMERGENCIES_MAX];
};
TALLY_NODISCARD enum tally_err open_emergencies_get(const struct entries *entries,
                                                    const char *environment,
                                                    struct open_emergencies *ret_open);
TALLY_NODISCARD enum tally_err open_emergencies_put(const struct entries *entries,
                                                    const char *environment,
                                                    const struct open_emergencies *open);

struct commitment {
    struct tally_hash hash;
    uint64_t erase_not_before_ms;
    bool erased;
    bool plain; /* the SHA-256 of a document, which rules ignore below feature level 4 */
};
/* Read the commitments of an event into the arena; *ret_items is NULL if it has none. */
TALLY_NODISCARD enum tally_err commitments_get(const struct entries *entries,
                                               const struct tally_hash *event,
                                               struct commitment **ret_items,
                                               uint32_t *ret_count);
struct commitments_owner {
    struct tally_hash event;
    uint64_t index; /* of its record */
    bool newest;    /* the record is being applied, so no later one has commitments */
};
/* `level` is the current feature level. */
TALLY_NODISCARD enum tally_err commitments_put(const struct entries *entries, uint32_t level,
                                               const struct commitments_owner *owner,
                                               const struct commitment *items, uint32_t count);
/* Read the event whose commitments an erasure.requested names; zeros if there is no such
 * request. */
TALLY_NODISCARD enum tally_err erasure_get(const struct entries *entries,
                                           const struct tally_hash *request,
                                           struct tally_hash *ret_target);
TALLY_NODISCARD enum tally_err erasure_put(const struct entries *entries,
                                           const struct tally_hash *request,
                                           const struct tally_hash *target);

enum { HOLDS_MAX = 16 }; /* below feature level 7 */
struct hold_list {
    uint32_t count;
    struct placed_hold {
        struct tally_hash event; /* that placed it */
        uint64_t until_ms;       /* 0: until it is released */
    } *items;
};
TALLY_NODISCARD enum tally_err holds_get(const struct entries *entries, struct bytes scope,
                                         struct hold_list *ret_holds);
TALLY_NODISCARD enum tally_err holds_put(const struct entries *entries, struct bytes scope,
                                         const struct hold_list *holds);
/* `hold` is hold/<id>. TALLY_E_CORRUPT also when there is none. */
TALLY_NODISCARD enum tally_err hold_scope_get(const struct entries *entries, const char *hold,
                                              struct bytes *ret_scope);
TALLY_NODISCARD enum tally_err hold_scope_put(const struct entries *entries, const char *hold,
                                              const char *scope);

/* *ret_until_ms is 0 if no retention period was set. */
TALLY_NODISCARD enum tally_err retention_get(const struct entries *entries, struct bytes path,
                                             uint64_t *ret_until_ms);
TALLY_NODISCARD enum tally_err retention_put(const struct entries *entries, const char *path,
                                             uint64_t until_ms);

#endif
