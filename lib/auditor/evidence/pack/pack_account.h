/* pack_account - What ran in the interval of a pack, and the stops that applied then, from
 * edition 6 on.
 *
 * A status proof answers only for the checkpoint, so the account of an earlier time is inferred
 * from the records, which are a selection. It can show that a stop applied, but never that none
 * did. Where the records do not decide, a stop is listed as possible.
 *
 * A "run" is any service that the records show. From edition 7 on, the words tell whether it
 * was only recorded or also observed. An observed stop annotates a case, and never changes its
 * effect.
 *
 * The page is generated from these structures, so a change needs a new edition. Times are in
 * milliseconds. Everything is in the pack's region. One thread. */
#ifndef PACK_PACK_ACCOUNT_H
#define PACK_PACK_ACCOUNT_H

#include <string.h>

#include "auditor/evidence/pack/pack.h"
#include "ledger/views/observed_periods.h"

#define PACK_NEVER UINT64_MAX

/* It includes its beginning, but not its end. */
struct pack_range {
    uint64_t from_ms, until_ms;
};

static inline struct pack_range pack_range_common(struct pack_range a, struct pack_range b)
{
    return (struct pack_range){max_u64(a.from_ms, b.from_ms), min_u64(a.until_ms, b.until_ms)};
}
static inline bool pack_ranges_overlap(struct pack_range a, struct pack_range b)
{
    return max_u64(a.from_ms, b.from_ms) < min_u64(a.until_ms, b.until_ms);
}

/* ---- what ran ---- */

enum pack_way { PACK_DEPLOYED, PACK_ALIASED, PACK_OBSERVED, PACK_WAYS };

/* A period that overlaps the interval. */
struct pack_run {
    enum pack_way way;
    const char *place; /* endpoint/<name>, or model/<name>@<alias> */
    uint32_t replicas; /* the most that were observed at one time */
    struct pack_range range;
    uint64_t from_index, until_index; /* its records; `until_index` is 0 without an end */
    /* The pack visibly lacks its end, or the records do not tell which of several versions with
     * its artifact it was. */
    bool is_doubtful;
};

/* The runs of some versions in some ranges of time, added up. */
struct pack_observed {
    uint8_t ways;   /* 1 << enum pack_way */
    bool is_summed; /* there is more than one version or place */
    struct observed_time time;
};

/* A version in an environment that ran there in the interval, or whose verdict shows an
 * approval. */
struct pack_runner {
    const char *version; /* NULL: the pack has no version with the artifact */
    const char *environment;
    const struct tally_hash *root;
    const struct pack_eligibility *eligibility; /* NULL: the pack has no proof */
    struct pack_run *runs;                      /* by their beginning */
    uint32_t runs_count;
};

/* ---- the stops ---- */

/* In the order of the page. */
enum pack_stop_kind {
    STOP_REVOCATION,
    STOP_QUARANTINE,
    STOP_DATA_WITHDRAWAL,
    STOP_FAILURE,
    STOP_COMPROMISE,
    STOP_LOST_RESULT,
    STOP_ROLLBACK, /* from feature level 9 on */
    STOP_APPROVAL_WITHDRAWAL,
    STOP_EXPIRY,
    STOP_NO_APPROVAL,
    STOP_RETIREMENT,
    STOP_KINDS,
};

/* What a stop meant for a version in the interval, from the mildest to the gravest. */
enum pack_effect {
    EFFECT_WHILE_IDLE, /* it applied, but the pack shows no service at that time */
    EFFECT_IN_GRACE,   /* the version ran in the grace period of a withdrawal of data */
    EFFECT_POSSIBLE,   /* it ran, and the records do not decide whether the stop applied */
    EFFECT_RAN_STOPPED,
    EFFECTS,
};

/* How one stop concerns one version. */
struct pack_case {
    const struct pack_runner *runner;
    const char *through; /* the version itself, or the input that the stop reaches */
    const char *only_at; /* the endpoint to which a rollback is limited, or NULL */
    enum pack_effect effect;
    struct pack_range range;   /* in which it applied or may have; not cut to the interval */
    struct pack_range certain; /* the part of that in which it did */
    uint64_t grace_until_ms;   /* or 0 */
    uint64_t ended_by;         /* the record that ends `range`, or 0 */
    struct pack_observed observed; /* in pack_case_range(), from edition 7 on */
    bool control_worked;           /* it ran, and every replica was reported stopped in time */
};

struct pack_stop {
    enum pack_stop_kind kind;
    const struct pack_record
        *record; /* the approval that expired; without one, the first run */
    uint64_t from_ms;
    enum pack_effect effect; /* the gravest of its cases */
    struct pack_case *cases; /* the gravest first, and then by version */
    uint32_t cases_count;
};

/* Different versions and their models. Artifacts without a version are counted apart. */
struct pack_headcount {
    uint32_t versions, models, artifacts;
};

struct pack_account {
    struct pack_range range;     /* the pack's interval, as far as it precedes the checkpoint */
    struct pack_runner *runners; /* by version */
    struct pack_stop **stops;    /* those with a case: by kind, the gravest first */
    uint32_t runners_count, stops_count;
    uint32_t runs_counts[PACK_WAYS];
    bool selects_observations; /* the pack has so many that its writer omits further ones */
    uint32_t missing_count; /* open stops that a proof names, and whose record is not there */
    struct pack_headcount ran;
    struct pack_headcount affected[EFFECTS]; /* each version counts under its gravest effect */
    /* From edition 7 on; otherwise NULL and zeros. */
    const struct observed_periods *observations; /* of the pack's records */
    struct pack_observed observed[EFFECTS];      /* a time under several stops counts once */
    bool control_worked; /* there are cases with EFFECT_RAN_STOPPED, and it holds for each */
};

static inline bool pack_case_covers(const struct pack_case *found, const struct pack_run *run)
{
    return found->only_at == NULL || strcmp(found->only_at, run->place) == 0;
}

/* Returns the part of the interval to which the effect of a case refers. */
static inline struct pack_range pack_case_range(const struct pack_account *account,
                                                const struct pack_case *found)
{
    return pack_range_common(
        found->effect == EFFECT_RAN_STOPPED ? found->certain : found->range, account->range);
}

enum { PACK_ACCOUNT_TEXT_SIZE = 1024 };

/* The identifiers for JSON. */
extern const char *const pack_way_names[PACK_WAYS];
extern const char *const pack_stop_names[STOP_KINDS];
extern const char *const pack_effect_names[EFFECTS];

/* Compute it after the verdicts are read. It has stops only if pack_finds_stops() holds. */
const struct pack_account *pack_account_find(const struct pack *pack);
/* Count the versions for which one of these stops has this effect, and none a graver one. */
struct pack_headcount pack_account_count(struct region *region, struct pack_stop *const *stops,
                                         uint32_t count, enum pack_effect effect);
/* Write "3 versions of 2 models", "1 version and 1 unidentified artifact" or "0 versions". */
const char *pack_headcount_text(struct pack_headcount count, char to[PACK_TEXT_SIZE]);
static inline uint32_t pack_headcount_total(struct pack_headcount count)
{
    return count.versions + count.artifacts;
}
/* Say in sentences whether anything ran while a stop applied. The page and both verifiers print
 * this text. Returns `to`. */
const char *pack_account_text(const struct pack_account *account,
                              char to[PACK_ACCOUNT_TEXT_SIZE]);

/* ---- what was observed, from edition 7 on (pack_observed.c) ---- */

/* Can the pack tell what was observed? A selection of the observations may lack a replica. */
static inline bool pack_tells_observed(const struct pack_account *account)
{
    return account != NULL && account->observations != NULL && !account->selects_observations;
}
/* A gate needs some time to learn of a stop, to end its server, and to report that. */
enum { PACK_REACTION_MS = 60 * 1000 };
#define PACK_CONTROL_WORKED "by the replicas' reports the control worked within a minute"
/* Was the run reported stopped within PACK_REACTION_MS of `stop.from_ms`, and for the rest of
 * that range, as far as the pack's interval reaches? */
bool pack_stopped_promptly(const struct pack_account *account, const struct pack_runner *runner,
                           const struct pack_run *run, struct pack_range stop);
/* Divide the part of a deployed period that is in the interval. */
struct observed_time pack_observed_period(const struct pack_account *account,
                                          const struct service_period *period);
/* Return "recorded as deployed", "observed running" or the like for a set of ways. */
const char *pack_ways_text(uint8_t ways);
/* Write "observed running for 2 seconds and not observed for 1 day". Returns `to`. */
const char *pack_observed_text(struct observed_time time, char to[PACK_ACCOUNT_TEXT_SIZE]);
/* Write a sentence about that, which follows one that names `count` versions. Returns `to`. */
const char *pack_observed_sentence(struct pack_observed observed, uint32_t count,
                                   char to[PACK_ACCOUNT_TEXT_SIZE]);

/* The parts of pack_account_find(), in pack_runs.c, pack_stops.c and pack_observed.c. */
void pack_find_runs(const struct pack *pack, struct pack_account *account);
void pack_find_stops(const struct pack *pack, struct pack_account *account);
void pack_find_observed(const struct pack *pack, struct pack_account *account);

/* ---- rules that the writer shares, so that a pack has the records that they read ---- */

enum { PACK_TEST_NAME_SIZE = LIMIT_SUBJECT_SIZE + LIMIT_NAME_SIZE + 96 };

/* Name the test of an evaluation or an attestation, as taken by `subject`. Returns `to`. */
const char *pack_test_name(const char *subject, const struct event *result,
                           char to[PACK_TEST_NAME_SIZE]);
/* Is it a pass, unless it missed a limit? */
bool pack_may_pass(const struct event *event);

#endif
