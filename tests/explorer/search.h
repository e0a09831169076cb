/* search - A depth-first search of all histories of one scenario, with iterative deepening.
 *
 * Each pass judges the histories of one length, so the first counterexample is a shortest one.
 * A history ends at a denied event, which changes nothing that the rules grant. No other
 * history is left out, and no states are merged. An exploration belongs to one thread at a
 * time. */
#ifndef EXPLORER_SEARCH_H
#define EXPLORER_SEARCH_H

#include <stdatomic.h>

#include "explorer/player.h"

enum { COUNTEREXAMPLES_MAX = 32 };

/* Shared by all threads. */
struct search_options {
    int guarantee;        /* the only one to check, or 0 */
    uint32_t level;       /* a history that is below this feature level ends with an upgrade */
    uint64_t sample;      /* one of this many histories is cross-checked */
    uint64_t deadline_ms; /* on the monotonic clock, or 0 */
    bool keeps_going;     /* after a violation */
    atomic_bool stopped;
};

struct counts {
    uint64_t histories;      /* in which every step is allowed */
    uint64_t denials;        /* further histories, whose last step is denied */
    uint64_t answers, yeses; /* at the ends of the former */
    uint64_t cross_checks;
};

/* The actions after the starting state. */
struct trail {
    int count;
    const struct action *actions[DEPTH_MAX];
};

struct violation {
    int guarantee;    /* 0: there is none */
    const char *text; /* static */
};

/* Set the first two members, and zero the others. */
struct exploration {
    struct scenario scenario;
    struct search_options *options;
    int passes;                      /* that are complete; the first has the depth 0 */
    struct counts at[DEPTH_MAX + 1]; /* of each pass */
    bool allowed[ACTIONS_MAX];       /* for each of the search's actions: in some history */
    /* None of them contains the actions of an earlier one in the same order. */
    struct trail counterexamples[COUNTEREXAMPLES_MAX];
    int counterexamples_count;
};

/* Make the remaining passes up to this depth, unless options->stopped is or becomes set. */
void search_deepen(struct exploration *exploration, int depth);

/* Judge the last step, which must have been observed. */
struct violation search_judge(struct player *player, const struct search_options *options,
                              bool cross_checks);

/* The player with which this thread is searching, or NULL. */
const struct player *search_player(void);
struct trail search_trail(const struct player *player);

#endif
