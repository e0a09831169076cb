/* pack_result - The outcome of verifying a pack, and its output as text or JSON. One thread. */
#ifndef PACK_PACK_RESULT_H
#define PACK_PACK_RESULT_H

#include "auditor/evidence/pack/pack.h"
#include "auditor/log/recoveries.h"

struct json_t;

struct pack_result {
    const struct pack *pack; /* with its findings; the rest is proven only if `is_verified` */
    bool is_verified;        /* there was no error */
    struct recoveries recoveries; /* that the pack or the trust file shows */
    const char **matches;         /* the versions that have the files of the user's model */
    uint32_t matches_count;
};

/* Return the new object that `tally verify --json` prints. */
struct json_t *pack_result_json(const struct pack_result *result);
/* Print the verdict, the warnings and the details of a verified pack. */
void pack_result_print(struct output *output, const struct pack_result *result);
/* Print a note for each fault. */
void pack_result_note_faults(struct output *output, const struct pack_result *result);

/* The parts of these for edition 7 (pack_result_history.c). NULL gives a JSON null. */
void pack_result_print_history(struct output *output, const struct pack_history *history);
struct json_t *pack_result_history_json(const struct pack_history *history);
struct json_t *pack_result_outcome_json(const struct pack_outcome *outcome);

#endif
