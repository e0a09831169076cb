/* adverse - The table of adverse records: the effect of each kind, what it reaches, and how it
 * ends. `tally help adverse` prints it for the docs. Errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_ADVERSE_H
#define GOVERNANCE_ELIGIBILITY_ADVERSE_H

#include "governance/eligibility/concerns.h"

enum adverse_effect {
    ADVERSE_STOPS,
    ADVERSE_STOPS_LATER,
    /* It stops only an earlier approval in one place, so a verdict decides. Otherwise it
     * warns. */
    ADVERSE_STOPS_THERE,
    ADVERSE_WARNS,
    /* The verdict of the record's own subject reads these two from the subject's state. */
    ADVERSE_WARNS_OTHERS,
    ADVERSE_WARNS_APPLICATIONS,
};

/* The inputs through which a record reaches what was built from them. */
enum adverse_reach {
    REACH_NONE,
    REACH_ANCESTORS, /* but only the approvers and the policy see it */
    REACH_BASES,
    REACH_DECLARED,
    REACH_VERSIONS,
    REACH_ALL,
};

enum adverse_end {
    ENDS_BY_RELEASE = 1 << 0,
    ENDS_BY_PASS = 1 << 1,
    ENDS_BY_CLOSING = 1 << 2,
    ENDS_BY_REPORT = 1 << 3,
    ENDS_BY_APPROVAL = 1 << 4,
    ENDS_BY_EITHER_APPROVAL = 1 << 5,
    ENDS_BY_VOTE = 1 << 6,
    ENDS_BY_OVERRIDE = 1 << 7,
};

struct adverse_row {
    const char *record; /* NULL: it is stored like an adverse record, but is none */
    enum adverse_effect effect;
    enum adverse_reach reach;
    uint32_t ends;                      /* enum adverse_end */
    const char *warning;                /* the type, if its effect is a warning */
    enum reason own, of_input, of_data; /* the reason, if it stops */
    bool about_behaviour;               /* and not only about weights */
};

/* The rows are numbered by enum finding_kind. An archiving is stored with its model instead. */
enum { ADVERSE_ARCHIVING = FINDING_KIND_LAST + 1, ADVERSE_ROWS };
extern const struct adverse_row adverse_table[ADVERSE_ROWS];

static inline bool adverse_ends_by(const struct finding *finding, uint32_t ends)
{
    return (adverse_table[finding->kind].ends & ends) != 0;
}

/* Does a finding on the item's content reach the subject of the provenance? */
bool adverse_reaches(const struct inquiry *inquiry, const struct provenance *provenance,
                     const struct provenance_item *item, const struct finding *finding);
/* The reason that it gives if it counts; REASON_NONE if it is only a warning. */
enum reason adverse_reason(const struct provenance *provenance,
                           const struct provenance_item *item, const struct finding *finding);

/* Is the finding recorded against a base, and is the item a base? A policy's `base_ok` and the
 * rules see no other deprecation of an input. */
static inline bool adverse_of_base(const struct provenance_item *item,
                                   const struct finding *finding)
{
    return item->what == ITEM_BASE &&
           bytes_begin_with(text_bytes(finding->subject), text_bytes("base/"));
}

/* Is it a rollback that stops this version wherever it is binding? It stops the copies of its
 * artifact too, but never the artifact that it restored. */
TALLY_NODISCARD enum tally_err adverse_rolls_back(const struct entries *entries,
                                                  const struct finding *finding,
                                                  const struct registration *version,
                                                  struct bytes environment, bool *ret_stops);

/* Is a concern that approvals end over in this environment? `approved_index` is the record of
 * the last approval there of the version that has the concerns, or 0. */
TALLY_NODISCARD enum tally_err adverse_answered(struct inquiry *inquiry,
                                                const struct concerns *concerns,
                                                const struct concern *concern,
                                                struct bytes environment,
                                                uint64_t approved_index, bool *ret_answered);

#endif
