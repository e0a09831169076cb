/* world - The people, subjects, policies, starting states and searches of world.yaml.
 *
 * That file explains the notation. A mistake in it ends the process. The world owns everything
 * to which it points. Threads can share it while none of them parses an action. */
#ifndef EXPLORER_WORLD_H
#define EXPLORER_WORLD_H

#include <tally/verify.h>

#include "config/config.h"
#include "crypto/sign.h"
#include "explorer/verbs.h"
#include "formats/event/event_types.h"

#define WORLD_FILE "tests/explorer/world.yaml"

enum { ACTIONS_MAX = 1024, DEPTH_MAX = 32, DELAY_MAX = 4, SEARCHES_MAX = 64 };

/* Numbers things by their names. Only searches, which form no sets, exceed HISTORY_SET_MAX. */
struct vocabulary {
    int count;
    const char *names[SEARCHES_MAX];
};

struct person {
    uint32_t roles; /* in the genesis */
    bool is_service;
    struct sign_key keys[2]; /* before and after a rotation */
};

struct world_policy {
    struct history_policy described;
    struct bytes compiled;
};

struct action {
    int number; /* in the world */
    const char *text;
    const struct verb *verb, *target;   /* the target may be NULL */
    const struct event_type_info *type; /* of its event; NULL if there is none */
    const char *path;                   /* the subject of its event */
    struct step step;                   /* the members that do not depend on the history */
    int model, endpoint, policy;
    int delay; /* the number of steps that overtake its event */
    uint64_t duration_ms;
    bool oldest, last_signature, old_key;
};

struct actions {
    int count;
    const struct action *items[ACTIONS_MAX];
};

struct search {
    const char *name;
    uint32_t policies, starts; /* sets; each combination is searched */
    uint32_t level;            /* of the genesis */
    int depth;                 /* without --depth and --minutes */
    struct actions actions;
    int required; /* this many of the first actions must be allowed in some history */
    int questions_count;
    struct history_question questions[HISTORY_QUESTIONS_MAX];
    const char *question_texts[HISTORY_QUESTIONS_MAX];
};

struct world {
    const char *file; /* borrowed */
    struct config *config;
    struct arena *arena;
    /* Model 0 and subject 0 have an empty name. */
    struct vocabulary people, roles, environments, tests, models, subjects, policies, starts,
        searches;
    struct person person[HISTORY_SET_MAX];
    struct history_subject subject[HISTORY_SET_MAX];
    const char *path[HISTORY_SET_MAX];       /* of each subject */
    struct tally_hash root[HISTORY_SET_MAX]; /* for each number of files */
    const char *model_path[HISTORY_SET_MAX]; /* NULL for model 0 */
    struct world_policy policy[HISTORY_SET_MAX];
    struct actions start[HISTORY_SET_MAX];
    struct search search[SEARCHES_MAX];
    struct actions publications; /* a lock-out denies all of them */
    struct actions parsed;
};

extern const struct vocabulary causes;

static inline bool set_has(uint32_t set, int number)
{
    return (set >> number & 1) != 0;
}

/* Unless `delays` is 0, it replaces that setting of every search. */
void world_open(const char *path, int delays, struct world *ret_world);
void world_close(struct world *world);

/* Return the number of a name, or -1. */
int vocabulary_find(const struct vocabulary *vocabulary, const char *name);
/* The same, but an unknown name ends the process. */
int vocabulary_number(const struct vocabulary *vocabulary, const char *name);
void actions_add(struct actions *actions, const struct action *action);

#endif
