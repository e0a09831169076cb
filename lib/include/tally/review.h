/* tally/review.h - The licences, training data, metrics and requirements in the result of
 * tally_client_approvals(). Include tally/client.h, which includes this header. */
#ifndef TALLY_REVIEW_H
#define TALLY_REVIEW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A licence that applies to an input of a version. An input can have several. */
struct tally_input_licence {
    const char *input;     /* The subject of the input. */
    const char *licence;   /* The licence as it was recorded; "" if none was. */
    const char *stated_by; /* The subject whose registration states it; "" if none does. */
};

/* The data class of a data set among the inputs of a version. */
struct tally_input_class {
    const char *input;      /* The subject of the data set. */
    const char *data_class; /* "public", "internal", "confidential", "personal" or "unknown". */
    const char *stated_by;  /* The data set that states it; "" if none does. */
};

/* A principal that counts as an author of a version although it is no party to any registration
 * or to the start of any run. A principal has one entry for each reason. */
struct tally_named_author {
    const char *principal; /* The subject of the author. */
    /* The actor whose event names the author, who did not sign that statement. It is "" if the
     * author is instead a party to the completion of a training run. */
    const char *named_by;
};

/* A base, a data set or a source version that a version is built from, directly or through
 * others. If the query names a data set in place of a version, it is instead a subject whose
 * revocation, quarantine or withdrawal that data set inherits. */
struct tally_version_input {
    const char *subject; /* The subject of the input. */
    /* The reason for a no that a finding about it gives, such as "input_revoked"; or "". */
    const char *reason;
};

/* A retracted registration with the content of a version or of one of its inputs. */
struct tally_retraction {
    /* The retracted subject, and the version or the input that has its content. */
    const char *subject, *content_of;
    /* The record that retracted it. */
    uint64_t index;
    /* The principals who signed that record. */
    const char *const *signers;
    size_t signers_count;
    /* The inputs that the registration claimed. */
    const char *const *inputs;
    size_t inputs_count;
    /* The licence that it claimed, or "". */
    const char *licence;
    /* The retraction depends on a compromised key, so the claims apply again. */
    bool is_void;
    /* The data class that it claimed, or "". */
    const char *data_class;
};

/* A result that concerns a version, as the ledger judges it. */
struct tally_version_result {
    uint64_t index; /* The index of its record. */
    /* "passed", "failed" (also for a missed threshold), "inconclusive" or "measured". */
    const char *outcome;
    /* What it is about: "" for the version's artifact, "copy" for one with the same behaviour,
     * and "relative" for a failure of the same weights or of a source version. */
    const char *artifact;
    /* Why it does not count, or what became of a failure, as text for people; or "". */
    const char *note;
    bool counts;   /* An approval for the query's environment would depend on it. */
    bool blocks;   /* It is a failure that prevents an approval. */
    bool deciding; /* It represents its kind and suite; at most one result does. */
};

/* A hash that identifies a data set on which a version was trained. */
struct tally_training_content {
    const char *data_set; /* The subject of the data set. */
    uint8_t hash[32];     /* Its manifest root, or the content key of one of its digests. */
};

/* A metric of the newest evaluation of a suite, beside one threshold. Numbers are exact
 * decimals as text. A text that does not apply is "". */
struct tally_metric {
    const char *category;     /* The category of the evaluation, such as "quality". */
    const char *suite;        /* The suite of the evaluation. */
    const char *name;         /* The name of the metric. */
    const char *group;        /* The group, such as "sex=female"; "" for the overall value. */
    const char *value;        /* The measured value; for "max_gap", the gap between groups. */
    const char *value_in_use; /* The value of the version in use in the same test. */
    /* "at_least", "at_most", "max_gap", "max_drop", "max_rise" or "min_samples"; "" if there is
     * no limit. For "min_samples", the value is the number of samples. */
    const char *threshold;
    const char *limit; /* The limit of the threshold. */
    /* "met", "missed", "lacking", "too_few" or "no_baseline". A "max_drop" or "max_rise" that
     * is "met" without a `value_in_use` was not judged, because nothing could be compared. */
    const char *outcome;
};

/* The metrics of a version, for its approval in one environment. */
struct tally_approval_metrics {
    /* The subject of the version that they are compared with; "" if there is none. */
    const char *version_in_use;
    const struct tally_metric *items; /* The thresholds, and then the other metrics. */
    size_t count;                     /* The number of items. */
    uint32_t omitted;                 /* At most this many more items did not fit. */
};

/* What a struct tally_demand states. Read these fields, and never search its texts. A text that
 * does not apply is "". Treat an unknown kind or lack as "other". */
struct tally_demand_facts {
    /* The key of a clause in the policy language, such as "approvals" or "evidence"; one of the
     * built-in requirements "finding" and "proof_size"; or one of the notices "tier" and
     * "warning", which require nothing. */
    const char *kind;
    /* The kind of the shortfall: "count" (too few approvals), "request" (a wait has not begun
     * without a request), "threshold" (a result does not meet one), "missing" (an input has no
     * accepted attestation), "failure" (an input has a failed one) or "other". It is "" if the
     * requirement is met. */
    const char *lack;
    /* For a clause, the number of its rule in the policy in force, and its index in that rule.
     * `rule` is 0 for other kinds. */
    uint32_t rule, clause;
    /* With the lack "count", the approvals that count and those that the clause requires. */
    uint32_t found, needed;
    /* The text of the shortfall also says which data class makes the rule apply. */
    bool by_class;
    /* For "valid_for", the lifetime of the approval. */
    uint64_t valid_for_ms;
    /* For "finding", the input through which it reaches the version, if there is one. With the
     * lack "missing" or "failure", one of the inputs that do not meet the clause. */
    const char *subject;
    /* For "finding", the index of its record; 0 below feature level 4. */
    uint64_t record;
    /* For "tier", the risk tier that selects the requirements: "low", "medium" or "high". */
    const char *tier;
    /* For "warning", its cause (tally/eligibility.h), whose kind is the type of the warning;
     * otherwise NULL. */
    const struct tally_cause *warning;
    /* For "warning", its description. */
    const char *warning_text;
};

#ifdef __cplusplus
}
#endif
#endif
