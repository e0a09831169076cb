/* terms - Stores the terms on which a version was approved for an environment (entry.h).
 *
 *   key                          value
 *   'T' version, 0, environment  struct terms of its newest approval
 *   'C' event hash               the environment of this stage.transitioned */
#ifndef GOVERNANCE_STATE_TERMS_H
#define GOVERNANCE_STATE_TERMS_H

#include "governance/state/results.h"

struct policy_evidence_need;

/* One clause that a policy requires of an approval, in a form that can be compared with the
 * clauses of another policy. */
struct requirement {
    uint64_t fingerprint;  /* of the clause without count, span_ms, test_data, thresholds */
    uint8_t type;          /* enum policy_clause_type */
    uint8_t count;         /* of approvals or suites */
    uint64_t span_ms;      /* max_age, delay or valid_for; 0: none */
    uint8_t evidence_kind; /* of an evidence clause; otherwise 0 */
    const char *suite;     /* of an evidence clause, "": any; or a list of licences */
    uint8_t test_data;     /* of an evidence clause: enum policy_test_data, or 0 */
    struct thresholds thresholds; /* of an evidence clause */
    /* The rest of an evidence clause; it is stored only in complete terms. */
    uint8_t at_least; /* enum policy_verdict */
    bool exclude_author;
    struct names by;         /* roles */
    const char *recorder;    /* the evaluator of a recipe's test; NULL or "": anyone */
    struct tally_hash tests; /* the digest of a recipe's test; zeros: any tests */
    const struct policy_evidence_need *need; /* that it was made from; never stored */
};
struct requirements {
    uint32_t count;
    struct requirement *items;
};

/* The circumstances of a promotion from feature level 6 on, as far as a policy can ask about
 * them and they cannot be read later (eligibility/premises.h). */
struct premises {
    struct tally_hash inputs; /* premises_digest() */
    bool licensed;            /* the policy asked for licences, so the digest covers them */
    bool had_predecessor;     /* a version was in use */
    bool unreviewed_breakglass;
    uint8_t tier_max;   /* of its recipe; 0: it has none */
    uint8_t data_class; /* of the event itself */
    /* From feature level 7 on: did the policy ask for the class, and which one did it see? */
    bool is_classed;
    uint8_t applied_class;      /* 0: unknown */
    uint32_t states, incidents; /* as in struct policy_view, like the next two lines */
    uint64_t requesters, authors, evaluators, deployers, owners;
    uint64_t requested_ms;
    uint32_t signers_count; /* 0: the approval is older, and has no premises */
    uint32_t consents_count;
    struct kept_signer { /* the actor comes first */
        const char *principal;
        struct names roles; /* over the version */
        uint8_t kind;       /* enum policy_actor */
        /* 1 + the position of the first signer with the same unit or site; 0: unknown. A status
         * proof thus does not disclose their names. */
        uint8_t unit, site;
        bool active;
    } *signers;
    struct kept_consent { /* a signature or a vote that had not lapsed */
        uint8_t signer;
        uint8_t meaning; /* enum policy_meaning; 0: it approved the recipe */
        uint64_t time_ms;
    } *consents;
};

struct terms {
    uint64_t changed_index; /* record of the last approval or withdrawal; 0: there is none */
    uint64_t expires_ms;    /* the approval ends at this time; 0: never */
    uint8_t tier;           /* the risk tier that selected the policy rules */
    bool by_kind;  /* rules matched the environment by its kind, too: from feature level 4 on */
    bool complete; /* it has everything that its clauses ask: from feature level 5 on */
    bool of_level_7; /* or of a later one; it is stored only with premises */
    bool approved;   /* a verdict read them for a recorded approval; never stored */
    uint32_t voters_count, passes_count;
    /* recipe/<name> if the approval was automatic; the voters then approved that recipe. */
    const char *recipe; /* "" or NULL: none */
    /* With `of_level_7` or a recipe, the votes that counted. Otherwise all of the request's
     * votes that were not withdrawn. */
    struct voter {
        const char *principal;
        uint64_t index; /* of the vote */
    } *voters;
    /* The results that the approval depends on. */
    struct approval_pass {
        struct tally_hash event;
        uint64_t index;
        uint8_t kind; /* enum policy_evidence_kind */
        const char *suite;
        /* 1 + the position of a requirement that it met; 0: none. A pass that met several is
         * listed once for each. Below feature level 5 only those with thresholds are named. */
        uint16_t requirement;
        /* Only in complete terms: was it compared with a version in use, on which tests, and
         * what were the values of that version for the relative limits? */
        bool compared;
        struct tally_hash tests;
        struct metrics baseline;
    } *passes;
    struct requirements requirements; /* that the approval met */
    struct premises premises;
};
static inline bool terms_have_premises(const struct terms *terms)
{
    return terms->premises.signers_count > 0;
}
static inline bool terms_automatic(const struct terms *terms)
{
    return terms->recipe != NULL && terms->recipe[0] != '\0';
}
/* Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err terms_add_pass(struct arena *arena, struct terms *terms,
                                              const struct approval_pass *pass);
/* Does the approval depend on a result of this kind and suite? */
bool terms_depend_on(const struct terms *terms, uint8_t kind, struct bytes suite);
value_code value_code_terms; /* they must be the last part of a value */
/* Zeros if the version was never approved there. */
TALLY_NODISCARD enum tally_err terms_get(const struct entries *entries, const char *version,
                                         struct bytes environment, struct terms *ret_terms);
TALLY_NODISCARD enum tally_err terms_put(const struct entries *entries, const char *version,
                                         struct bytes environment, const struct terms *terms);

/* The data of *ret_environment is NULL if the event is not an allowed stage.transitioned. */
TALLY_NODISCARD enum tally_err transition_environment_get(const struct entries *entries,
                                                          const struct tally_hash *event,
                                                          struct bytes *ret_environment);
TALLY_NODISCARD enum tally_err transition_environment_put(const struct entries *entries,
                                                          const struct tally_hash *event,
                                                          struct bytes environment);

#endif
