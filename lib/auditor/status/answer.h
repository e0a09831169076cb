/* answer - Prints the answer to "may this artifact run in this environment?" and checks the
 * age of status proofs. 'tally check', 'verify', 'status' and 'log' use it. */
#ifndef STATUS_ANSWER_H
#define STATUS_ANSWER_H

#include <stdint.h>
#include <tally/gate.h>

#include "base/bytes.h"
#include "output/output.h"

struct json_t;
struct region;

/* What a command knows about an answer beyond the gate's result. */
struct answer_extras {
    /* A registered version with the same weights as a refused directory, or zeros. Its
     * `differences` are those from that version, or else from `compared`. */
    struct tally_same_weights same;
    const char *compared; /* the version in the question, the approved base, or NULL */
    const char
        *named_base;   /* the folder of the base, if the adapter's configuration chose it */
    bool base_by_name; /* the question identified the base by its name alone */
    bool has_cache;
    bool saved_proof; /* the answer comes from a file, so the text always gives its time */
    bool names_environment; /* the user gave it, so the text need not repeat it */
    /* The artifact and its base, whose ignored files the JSON lists; or NULL. */
    const struct tally_manifest *files, *base_files;
};

/* Returns a result that borrows a node's answer. */
struct tally_gate_result answer_of_node(const struct tally_answer *answer);

/* Prints an answer as text or JSON, with the remedy if it is no. --quiet prints only its
 * warnings, that it is cached or could not be stored, or that a yes is unverified. `extras` may
 * be NULL. */
TALLY_NODISCARD enum tally_err answer_print(struct output *output,
                                            const struct tally_gate_result *result,
                                            const struct answer_extras *extras);
/* Returns the output of 'tally check --json'. `extras` may be NULL. */
struct json_t *answer_json(const struct tally_gate_result *found,
                           const struct answer_extras *extras);
/* Adds the status, reason, inputs, warnings and expiry of an answer to a JSON object, and
 * returns the object. If memory runs out or `object` is NULL, frees it and returns NULL. */
struct json_t *answer_add_json(struct json_t *object, const struct tally_answer *answer);
/* Returns only the warnings, as a new array; NULL if memory runs out. */
struct json_t *answer_warnings_json(const struct tally_answer *answer);
/* Copies a cause and its strings into the region. */
struct tally_cause answer_keep_cause(struct region *region, const struct tally_cause *cause);
/* Prints one warning on a line, with `prefix` before its text. */
void answer_print_warning(struct output *output, const char *label, const char *prefix,
                          const char *type, const char *text);
/* Works like tally_status_check_age(). Errors, reported through output_fail: TALLY_E_STALE. */
TALLY_NODISCARD enum tally_err answer_check_age(struct output *output,
                                                const struct tally_status *status,
                                                uint64_t max_age_ms);
/* Verifies the proof of a subject's history that a node has just returned, and notes if it
 * lacks only outside witnesses. Errors, reported through output_fail: those of
 * tally_story_verify(). */
TALLY_NODISCARD enum tally_err answer_verify_story(struct output *output, struct bytes trust,
                                                   struct tally_bytes proof,
                                                   const char *subject,
                                                   struct tally_story *ret_story,
                                                   uint64_t *ret_time_ms);

#endif
