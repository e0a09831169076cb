/* tally/eligibility.h - the question whether an artifact may run, and its complete answer.
 *
 * These structures extend struct tally_check_query and struct tally_check_result, whose sizes
 * are fixed by released programs. docs/eligibility.md defines the answer, its reasons and its
 * warnings. Texts in an answer are never NULL. Times are milliseconds since 1970. */
#ifndef TALLY_ELIGIBILITY_H
#define TALLY_ELIGIBILITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Something that speaks against a yes without ending it. */
struct tally_warning {
    const char *type; /* stable word, such as "incident" */
    const char *text; /* for people */
    uint64_t index;   /* of the record that causes it; 0: no single record does */
};

/* Something that a version is built from. */
struct tally_input {
    const char *subject; /* base/<name>, dataset/<name> or model/<name>/version/<version> */
    uint8_t manifest_root[32];
};

/* Only the library creates this structure, so later releases may extend it. */
struct tally_answer {
    struct tally_check_result check;  /* its `warning` joins the texts of `warnings` */
    const char *reason;               /* stable word, such as "revoked"; "" for a yes */
    uint64_t as_of_ms;                /* the time of the question */
    uint64_t valid_until_ms;          /* a yes ends at this time; 0: no end is known */
    const char *model;                /* the question was limited to this model; or "" */
    struct tally_input base;          /* of the version; its subject is "" if none is known */
    const struct tally_input *inputs; /* all declared inputs, including the base */
    size_t inputs_count;
    const struct tally_warning *warnings;
    size_t warnings_count;
    /* For an unknown artifact: a version that has the weights of the question; or "". */
    const char *same_weights;
};

#ifdef __cplusplus
}
#endif
#endif
