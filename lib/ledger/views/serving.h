/* serving - Copies an answer for a list of serving artifacts, so that the memory in which
 * it was computed can be reused. Thread-safe if each thread has its own arena. */
#ifndef VIEWS_SERVING_H
#define VIEWS_SERVING_H

#include <tally/eligibility.h>

#include "base/arena.h"

struct answer_copier {
    struct arena *arena;
    bool no_memory; /* a copy failed, so no result may be used */
};

const char *answer_copy_text(struct answer_copier *copier, const char *text);
/* The copy has no contents and no proof. */
const struct tally_answer *answer_copy(struct answer_copier *copier,
                                       const struct tally_answer *from);

#endif
