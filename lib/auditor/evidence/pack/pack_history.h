/* pack_history - The past of a pack's version, from edition 7 on: whether it was recorded and
 * approved, where it served, and how it ended.
 *
 * A record proves that something happened, but a missing record proves nothing. The history
 * therefore takes what did not happen only from status proofs (pack_outcome.h), and from
 * subjects and endpoints that are proven complete. It never says that the version may run.
 *
 * The page is generated from it, so a change needs a new edition. Times are in milliseconds.
 * Everything is in the pack's region. One thread. */
#ifndef PACK_PACK_HISTORY_H
#define PACK_PACK_HISTORY_H

#include "auditor/evidence/pack/pack_outcome.h"

struct pack_people {
    const char **items; /* principal/<id> */
    uint32_t count;
};

struct pack_approval {
    const char *environment;
    uint64_t index, time_ms;
    const char *promoter;      /* NULL: the pack lacks the record, and only a proof shows it */
    const char *recipe;        /* recipe/<name>, or NULL */
    struct pack_people voters; /* of an automatic approval, those for its recipe */
    bool votes_counted;        /* a proof shows that exactly these votes counted */
    uint32_t missing_count;    /* of further votes, whose records the pack lacks */
    struct pack_people cosigners; /* the other signers of the promotion */
    uint64_t policy_version;      /* 0: none was in force, or it is not known */
    const char *rule;             /* the text of policy_summarise(), or NULL: not known */
    bool is_listed;               /* a long history lists only the first and the newest ones */
};

/* A period in which the version was deployed, behind an alias or observed. */
struct pack_placement {
    const char *kind;           /* of pack_way_names */
    const char *place;          /* endpoint/<name>, or model/<name>@<alias> */
    const char *environment;    /* NULL: not known */
    uint64_t index;             /* of the record that began it */
    uint64_t from_ms, until_ms; /* `until_ms` is 0 if the pack shows no end */
    const char *end;            /* such as "replaced by model/m/version/2"; NULL: not shown */
    bool is_proven;   /* no deployment is missing, so without an end it is still live */
    bool is_replaced; /* an activation of another version ended it */
    bool is_inferred; /* the records name only the version's files */
};

struct pack_history {
    const struct pack_record *registration; /* NULL: the pack lacks it */
    bool is_complete;                       /* the pack has every record about the version */
    struct pack_approval *approvals;        /* by record */
    struct pack_placement *placements;      /* likewise; those in the pack's interval */
    uint32_t approvals_count, placements_count;
    struct pack_retirement retirement;
    /* The pack has no interval, has every record about the version, and tells what was
     * observed. Otherwise the history calls nothing ordinary. */
    bool covers_life;
    bool is_ordinary;  /* it does, and proofs show that only an ordinary retirement stops it */
    bool only_expired; /* the only exceptions are expiries */
    bool expired_unused; /* it covers the life, and those followed the version's replacement */
    struct pack_exceptions notes; /* facts that are no exceptions */
    const char **limits;          /* what the history does not show, as sentences */
    uint32_t limits_count;
    struct pack_exceptions exceptions; /* the stops come first */
    const char *summary;               /* a few sentences, with the first exception */
};

enum { PACK_PLACEMENTS_LISTED = 5 }; /* the page and the text list the newest ones */

/* Compute it after the account. Returns NULL unless the pack is about a version. */
const struct pack_history *pack_history_find(const struct pack *pack);
/* The words for a placement, as in "it was <recorded as deployed at> endpoint/e". */
const char *pack_placement_words(const struct pack_placement *placement);

#endif
