/* inquiry - Holds the context of one eligibility query: its time, the compromised keys, and the
 * records that the answer depends on. An inquiry is used by one thread. */
#ifndef GOVERNANCE_ELIGIBILITY_INQUIRY_H
#define GOVERNANCE_ELIGIBILITY_INQUIRY_H

#include "formats/event/feature.h"
#include "governance/authority/compromise.h"
#include "governance/state/finding.h"

struct found_keys;

struct inquiry {
    const struct entries *entries;
    struct governance governance;
    struct compromises compromises;
    uint64_t time_ms;
    const char *endpoint;           /* at which the artifact is to run; NULL: at any */
    const struct found_keys *found; /* NULL except within unlisted_judge() */
    uint64_t changes_ms;            /* as in struct eligibility */
    bool with_history;              /* as in struct eligibility_question */
    uint32_t records_count;
    uint64_t *records;     /* unordered, with repetitions */
    struct grounds unread; /* of the further records that it relies on without reading them */
    struct names searched; /* test sets whose sources it searched for stops before a pass */
    bool out_of_memory;    /* an allocation failed, so the query must fail */
};

struct inquiry inquiry_of(const struct entries *entries, const struct governance *governance,
                          uint64_t time_ms);
/* The same with the stored governance. Errors: those of the entries. */
TALLY_NODISCARD enum tally_err inquiry_open(const struct entries *entries, uint64_t time_ms,
                                            struct inquiry *ret_inquiry);
/* Does the feature apply at the inquiry's level? */
static inline bool inquiry_has(const struct inquiry *inquiry, enum feature feature)
{
    return level_has(inquiry->governance.level, feature);
}
/* The answer depends on this record. From feature level 7 on, summaries store the grounds of
 * these records (current_findings.h), so a change to them changes the state. */
void inquiry_note(struct inquiry *inquiry, uint64_t index);
/* The answer can change at this time. Times that are not in the future are ignored. */
void inquiry_expect(struct inquiry *inquiry, uint64_t time_ms);
/* A formatted text in the arena, cut at 511 characters; "" without memory. */
const char *inquiry_text(struct inquiry *inquiry, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The same for a time: "2026-03-01 12:00:00 UTC". */
const char *inquiry_date(struct inquiry *inquiry, uint64_t time_ms);

/* Does the finding have an ending of this extent that does not depend on a compromised key?
 * `version` is compared for ENDING_FOR_VERSION. */
TALLY_NODISCARD enum tally_err inquiry_ended(const struct inquiry *inquiry,
                                             const struct finding *finding,
                                             enum ending_extent extent, const char *version,
                                             bool *ret_ended);
/* Does a pass count? It does not if it was retracted or depends on a compromised key. */
TALLY_NODISCARD enum tally_err inquiry_pass_counts(struct inquiry *inquiry,
                                                   const struct tally_hash *event,
                                                   uint64_t index, bool *ret_counts);
/* The same for a stored result, which can need fewer entries. */
TALLY_NODISCARD enum tally_err inquiry_result_counts(struct inquiry *inquiry,
                                                     const struct result *result,
                                                     bool *ret_counts);

/* The earlier of two times, of which 0 means never. */
static inline uint64_t time_earlier(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms == 0 || (b_ms != 0 && b_ms < a_ms) ? b_ms : a_ms;
}

/* An addition that saturates at the largest time that JSON and `time_t` can hold. */
static inline uint64_t time_after(uint64_t time_ms, uint64_t span_ms)
{
    const uint64_t last_ms = UINT64_C(253402300799000); /* the end of the year 9999 */

    return time_ms > last_ms || span_ms > last_ms - time_ms ? last_ms : time_ms + span_ms;
}

#endif
