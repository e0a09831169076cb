/* last_answer - The part of a cache that keeps the last answer to each question.
 *
 * Under fail-open, an artifact without a proof runs, so removing a yes does not stop it. These
 * records keep every no, proven or not, and the expiry of a yes. They can only block, and never
 * give a yes. Gates write them in every mode, because the mode can change.
 *
 * Invariant: a no blocks each question that it covers, until that question has had a newer
 * verified yes. A record that cannot be read counts as a no.
 *
 * The directory answers-ROOT has one JSON file for each question about that artifact. A version
 * whose root is unknown has the hash of its name in the place of ROOT. An flock() on the
 * directory serialises threads and processes. Times are in milliseconds since 1970. */
#ifndef GATE_LAST_ANSWER_H
#define GATE_LAST_ANSWER_H

#include <tally/enforcement.h>

#include "base/limits.h"
#include "gate/check/cache.h"

/* The questions about the same artifact that a no covers. The numbers are stored. */
enum last_answer_scope {
    LAST_ANSWER_QUESTION = 0,
    LAST_ANSWER_ENVIRONMENT = 1,
    LAST_ANSWER_EVERYWHERE = 2,
};

struct last_answer {
    enum tally_err code; /* TALLY_OK: a verified yes */
    enum last_answer_scope scope;
    char reason[32];
    char environment[LIMIT_SUBJECT_SIZE + 1]; /* "" if unknown */
    struct tally_diag why;
    uint64_t size, recovered_ms; /* its place in the ledger's history, as far as it is known */
    uint64_t time_ms;            /* of the proof of a yes, or when a no was seen */
    uint64_t valid_until_ms;     /* of a yes, or 0 */
    bool withdrawn;              /* as in struct tally_assessment */
    bool with_files;             /* the files, or their digests, took part in the answer */
    bool only_here;              /* a release up to 0.8.0 saved it, and had no stop_store.h */
};

/* `result` is a no, or a verified yes of that gate. */
struct last_answer last_answer_of(const struct tally_gate *gate,
                                  const struct tally_gate_result *result);
/* Makes a no for an error that amounts to one, such as an unregistered endpoint. */
struct last_answer last_answer_of_error(enum tally_err err, const char *why);

/* Stores an answer, unless it is a yes and the question has a no that is not older. Errors:
 * TALLY_E_IO. */
TALLY_NODISCARD enum tally_err last_answer_store(const struct cache *cache,
                                                 const struct last_answer *answer,
                                                 struct tally_diag *diag);

/* Passes the stops that only these records have to lost_stops_keep(), once. `result` is about
 * the same artifact, and supplies what they lack. It may fail silently. */
void last_answer_hand_over(const struct tally_gate *gate, const struct gate_result *result);

/* Notes that a question about the artifact is about to be asked. It may fail silently. */
void last_answer_expect(const struct cache *cache);
/* Returns true if any question about the artifact has a record, or one was expected. */
bool last_answer_exists(const struct cache *cache);
/* Returns what the records mean in an outage: a no that covers the question, or a failure to
 * read them. Otherwise it is an outage, with the size and the expiry of the last yes. */
struct tally_assessment last_answer_assess(const struct cache *cache);
/* Returns true if the records are unreadable, or have a stop (layers.h) that a proof of `size`
 * records does not reflect. An unproven stop leaves the proof of a milder no in the cache. */
bool last_answer_find_stop(const struct cache *cache, uint64_t size,
                           struct tally_assessment *ret_stop);

#endif
