/* content - Stores everything that is recorded about a set of weights or data, under any name
 * (entry.h).
 *
 * A content key is a manifest root, or is derived from a weight digest by content_key().
 *
 * From feature level 7 on, a finding that many files of a data set have is stored once, as the
 * content of content_finding_key(), and the content of each file refers to it. Findings that
 * have ended, and all but the newest of those that summaries cover, are in a second entry,
 * which an answer usually does not read (eligibility/current_findings.h).
 *
 *   key                                              value
 *   'W' content key                                  struct content
 *   'W' content key, 'o'                             struct findings: its older findings
 *   'F' test digest, evidence kind u8, suite         1 u8: this test has failed somewhere
 *   'P' list of results, the same three parts        struct passes */
#ifndef GOVERNANCE_STATE_CONTENT_H
#define GOVERNANCE_STATE_CONTENT_H

#include "base/map.h"
#include "formats/event/content_key.h"
#include "governance/state/finding.h"
#include "governance/state/registration.h"
#include "governance/state/results.h"
#include "governance/state/test_data.h"

enum {
    CONTENT_VERSIONS_MAX = 4,
    CONTENT_CLAIMS_MAX = 256,
    /* From feature level 6 on, the first claim of a model is stored up to this count, because
     * it carries the model's tier. Weights with so many claims have the highest tier. */
    CONTENT_FIRST_CLAIMS_MAX = CONTENT_CLAIMS_MAX + 64,
};

/* A version or a run of a model named an input for these weights. */
struct input_claim {
    const char *input; /* a base, data set or version */
    const char *model; /* model/<m> */
    uint64_t index;    /* of the record that first named it */
    bool by_maker;
};

/* What the main entry of a key tells about its older findings. */
struct older_findings {
    bool exist;
    uint64_t newest_index;  /* of those that may concern a version; 0: all have ended */
    struct grounds grounds; /* of the endings of the others */
    /* The last record that ended or removed any finding of the key, and the last one that
     * took away a pass which had cleared one; or 0. */
    uint64_t changed_index, reopened_index;
    /* Not stored: are they in the content's list, and which of its findings are they? */
    bool are_read;
    struct indexes members;
};

/* Strings are never NULL. */
struct content {
    const char *first;     /* the first subject registered with it; "": there is none */
    struct names versions; /* the first version registered with it, and the newest ones */
    struct names makers;   /* parties of the first registration, and of the run before it */
    uint32_t claims_count;
    struct input_claim *claims;
    struct findings findings;
    /* The records of those findings that are stored apart, in ascending order. content_put()
     * does not store a change to one of them. */
    struct indexes references;
    struct older_findings *older; /* or NULL */
    /* Empty unless `first` was retracted. The last is the oldest subject with it that never
     * was, or "". The older ones whose retraction is void precede it. */
    struct names successors;
};

/* The subjects whose claims a copy inherits, of which the last can be "". They are borrowed. */
static inline struct names content_origins(const struct content *content)
{
    return content->successors.count > 0 ? content->successors
                                         : (struct names){1, (const char **)&content->first};
}
/* The oldest of them. */
static inline const char *content_origin(const struct content *content)
{
    return content_origins(content).items[0];
}

/* Read a content with all its findings. It is empty if nothing is recorded. */
TALLY_NODISCARD enum tally_err content_get(const struct entries *entries,
                                           const struct tally_hash *key,
                                           struct content *ret_content);
TALLY_NODISCARD enum tally_err content_put(const struct entries *entries,
                                           const struct tally_hash *key,
                                           const struct content *content);

/* The findings that are stored apart and were read already. A zeroed cache is empty. */
struct content_cache {
    MAP_OF(const struct finding *) findings; /* by record index */
};
/* Like content_get(), for a caller that reads many contents and writes none. */
TALLY_NODISCARD enum tally_err content_get_cached(const struct entries *entries,
                                                  struct content_cache *cache,
                                                  const struct tally_hash *key,
                                                  struct content *ret_content);
/* Read only the main entry, without older findings and those that are stored apart. It has all
 * breaches, incidents and withdrawals of approvals. content_put() keeps what was not read. */
TALLY_NODISCARD enum tally_err content_get_current(const struct entries *entries,
                                                   const struct tally_hash *key,
                                                   struct content *ret_content);
/* Add the findings that such a content refers to, or its older ones. */
TALLY_NODISCARD enum tally_err content_add_referred(const struct entries *entries,
                                                    struct content_cache *cache,
                                                    struct content *content);
TALLY_NODISCARD enum tally_err content_add_older(const struct entries *entries,
                                                 const struct tally_hash *key,
                                                 struct content *content);
/* Allocate content->older if it is NULL. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err content_begin_older(struct arena *arena,
                                                   struct content *content);

/* The key under which the finding of this record is stored apart, if it is. An ending must be
 * added there as well as under the keys of the finding's subject. */
void content_finding_key(uint64_t index, struct tally_hash *ret_key);
/* Replace the withdrawals and quarantines of data sets under this key by references. */
TALLY_NODISCARD enum tally_err content_store_apart(const struct entries *entries,
                                                   const struct tally_hash *key);

/* The registration of an artifact as `subject`, or else its first one. If there is none, only
 * the root is set. */
TALLY_NODISCARD enum tally_err content_registration(const struct entries *entries,
                                                    const char *subject,
                                                    const struct tally_hash *root,
                                                    struct registration *ret_registration);

/* The identity of a test. Two results are of the same test if these fields are equal. */
struct test {
    uint8_t kind;             /* enum policy_evidence_kind */
    const char *suite;        /* "" for an attestation */
    struct tally_hash digest; /* zeros for an attestation */
};

/* A pass matters only if it is newer than a failure. Passes are therefore stored only for tests
 * that have failed for some artifact. */
TALLY_NODISCARD enum tally_err test_has_failed(const struct entries *entries,
                                               const struct test *test, bool *ret_failed);
TALLY_NODISCARD enum tally_err test_put_failed(const struct entries *entries,
                                               const struct test *test);

/* The passes of one test by one artifact, the oldest first. */
struct passes {
    uint32_t count;
    struct pass {
        struct tally_hash event;
        uint64_t index;
        const char *actor;
        struct authority authority;
        /* From feature level 5 on, what clauses ask about it. The list of results cannot
         * provide that, because newer results may take its slot. */
        struct result result; /* without roles: the pass is older, and these are empty */
        struct metrics metrics;
        struct test_data data;
    } *items;
};
TALLY_NODISCARD enum tally_err passes_get(const struct entries *entries,
                                          const struct tally_hash *root,
                                          const struct test *test, struct passes *ret_passes);
TALLY_NODISCARD enum tally_err passes_put(const struct entries *entries,
                                          const struct tally_hash *root,
                                          const struct test *test, const struct passes *passes);

#endif
