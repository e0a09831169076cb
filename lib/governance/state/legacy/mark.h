/* mark - what was said of bytes, what they are built on, and results about them, as it is kept
 * (entry.h). What follows from it: inputs.h.
 *
 *   key                     value
 *   'a' manifest root       struct mark
 *   'a' root, list u64      struct said: by events about the subject with this list
 *   'a' weights, 0 u8       struct aside, one after the other: what was answered of it
 *   'b' event hash          struct ancestor: the bytes that this event registered
 *   'l' manifest root       struct lineage: all that the bytes are built on, under any name;
 *                           the same of weights (weights.h)
 *   'l' root, house u64     struct lineage: as far as this house says so
 *   'n' path                struct lineage of a run; with a house behind it: the same */
#ifndef ENTRY_MARK_H
#define ENTRY_MARK_H

#include "governance/state/results.h"

/* BaseStatus of event.proto; versions have none but the last. */
enum mark_status { MARK_NONE, MARK_ADVISORY, MARK_DEPRECATED, MARK_REVOKED };

/* Zeros when nothing was said. */
struct mark {
    enum mark_status status; /* the worst that some subject has; MARK_REVOKED is final */
    uint32_t withdrawals;    /* of consent, that were not answered */
    uint32_t quarantines;    /* subjects with these bytes that are in quarantine */
    uint32_t subjects[MARK_REVOKED + 1]; /* that have this status; not counted: MARK_NONE */
    bool answered;                       /* something that was said is in struct aside */
};
TALLY_NODISCARD enum tally_err mark_get(const struct entries *entries,
                                        const struct tally_hash *root, struct mark *ret_mark);
TALLY_NODISCARD enum tally_err mark_put(const struct entries *entries,
                                        const struct tally_hash *root, const struct mark *mark);
/* As a part of other values. What was never written so makes the reader bad. */
enum { MARK_SIZE = 3 + 4 * (2 + MARK_REVOKED) };
void mark_encode(struct bytes_writer *writer, const struct mark *mark);
void mark_decode(struct bytes_reader *reader, struct mark *ret_mark);

/* What one subject says of its bytes, and only events about it take back. */
struct said {
    struct tally_hash quarantine; /* the event that began it; zeros: it is in none */
    struct tally_hash stated;     /* the event that gave the status; zeros: none did */
    enum mark_status status;
};
TALLY_NODISCARD enum tally_err said_get(const struct entries *entries,
                                        const struct tally_hash *root, uint64_t list,
                                        struct said *ret_said);
TALLY_NODISCARD enum tally_err said_put(const struct entries *entries,
                                        const struct tally_hash *root, uint64_t list,
                                        const struct said *said);

/* A word about weights that two persons set aside: a mark no longer counts it. Should one of
 * them turn out to be a thief, it counts again. */
struct aside {
    struct tally_hash event; /* that said it */
    uint64_t index;          /* the record that set it aside */
    uint64_t house;          /* whose word it was: house_of() */
    uint64_t withdrawn_ms;   /* of that house before: weights.h */
    bool withdrawn, quarantined;
    enum mark_status status;
};
TALLY_NODISCARD enum tally_err asides_get(const struct entries *entries,
                                          const struct tally_hash *weights, uint32_t *ret_count,
                                          struct aside **ret_asides);
TALLY_NODISCARD enum tally_err asides_put(const struct entries *entries,
                                          const struct tally_hash *weights,
                                          const struct aside *asides, uint32_t count);

/* Something that bytes are built on: a base or version, or a data set. */
struct ancestor {
    struct tally_hash root;
    bool data;
    bool made;      /* it is a version, or who registered it as something else made it here */
    uint64_t house; /* of the name by which it was said */
};
/* What this event registered, if that was bytes. */
TALLY_NODISCARD enum tally_err registered_get(const struct entries *entries,
                                              const struct tally_hash *event, bool *ret_found,
                                              struct ancestor *ret_ancestor);
TALLY_NODISCARD enum tally_err registered_put(const struct entries *entries,
                                              const struct tally_hash *event,
                                              const struct ancestor *ancestor);

/* Each once, by the name that was said first, in the order in which they became known. All that
 * was ever said of bytes is kept without a house (0): it stops what is new. What one house says
 * is kept beside it: strangers who register the same bytes add nothing to that. */
enum { LINEAGE_MAX = 256 };
struct lineage {
    uint32_t count;
    struct ancestor items[LINEAGE_MAX];
};
/* Add it; *ret_full is set when it does not fit. */
void lineage_add(struct lineage *lineage, const struct ancestor *ancestor, bool *ret_full);
/* Add all that these bytes, or a run, are built on. */
TALLY_NODISCARD enum tally_err lineage_add_of(const struct entries *entries,
                                              const struct tally_hash *root, uint64_t house,
                                              struct lineage *lineage, bool *ret_full);
TALLY_NODISCARD enum tally_err lineage_add_run(const struct entries *entries, const char *run,
                                               uint64_t house, struct lineage *lineage,
                                               bool *ret_full);
/* Were these bytes ever registered as a version, or put out by a run? */
TALLY_NODISCARD enum tally_err lineage_known(const struct entries *entries,
                                             const struct tally_hash *root, bool *ret_known);
TALLY_NODISCARD enum tally_err lineage_put(const struct entries *entries,
                                           const struct tally_hash *root, uint64_t house,
                                           const struct lineage *lineage);
TALLY_NODISCARD enum tally_err lineage_put_run(const struct entries *entries, const char *run,
                                               uint64_t house, const struct lineage *lineage);

#endif
