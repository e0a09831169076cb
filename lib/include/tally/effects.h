/* tally/effects.h - Asks what an event would change for the artifacts that are serving.
 *
 * The effects of an event are the differences between the results of tally_client_serving()
 * before and after it, and the stops of what may be running without being listed there.
 * docs/reference/effects.md defines them.
 *
 * The rules for ownership and threads, and the common errors, are those of tally/client.h. The
 * effects come from one node and are unverified. */
#ifndef TALLY_EFFECTS_H
#define TALLY_EFFECTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/eligibility.h>
#include <tally/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* What an event does to one artifact at an endpoint or behind an alias. */
enum tally_effect_kind {
    TALLY_EFFECT_CHANGES = 0, /* Its answer, the end of its yes or its warnings change. */
    TALLY_EFFECT_STARTS = 1,  /* It starts serving, and it has a no or a warning. */
    TALLY_EFFECT_STOPS = 2,   /* It stops serving. */
};

/* One effect of an event. */
struct tally_effect {
    /* What happens to the item. */
    enum tally_effect_kind kind;
    /* The item. Its `answer` is the answer without the event, or NULL if it starts serving. Its
     * `next_answer` is the answer with the event, or NULL if it stops serving. */
    struct tally_serving item;
    /* 0 if the effect is immediate. Otherwise the time at which a delayed policy takes effect,
     * to which both answers then refer. */
    uint64_t from_ms;
};

/* A stop of something that may be running, although no record shows that. */
struct tally_unseen_stop {
    /* A version whose yes ends, or the principal of a gate whose key is no longer accepted. */
    const char *subject;
    /* The name of the version's environment, or "" for a gate. */
    const char *environment;
    /* The endpoint of the gate, or "". */
    const char *endpoint;
    /* 0 if the stop is immediate. Otherwise the time at which the yes ends. */
    uint64_t from_ms;
    /* The same facts in sentences, for people. */
    const char *text;
};

/* The effects of an event. An event that is denied or already recorded has none. Only the
 * library creates this structure, so later releases may add fields. */
struct tally_effects {
    /* At most 256 effects. Those with a new no come first, and then those that stop serving. */
    const struct tally_effect *items;
    size_t items_count;
    /* The number of effects, including `unseen_total` and those that did not fit into
     * `items`. */
    uint64_t total;
    /* How many of those on serving artifacts have a new no: a yes becomes a no, or an item
     * starts with a no. */
    uint64_t refused;
    /* False if the node reached its time limit before it had examined everything that is
     * serving. The event may then have more effects than `total`. */
    bool complete;
    /* At most 256 stops of what may be running unseen. */
    const struct tally_unseen_stop *unseen;
    size_t unseen_count;
    /* The number of all such stops. */
    uint64_t unseen_total;
    /* False if the node does not search for such stops, as in release 0.8.0. The event may
     * then cause some even if `complete` is true. */
    bool searches_unseen;
};

/* Performs the dry run of tally_client_ask(), with the same parameters and errors, and also
 * asks for the event's effects. The `effects` of the result are NULL if the node's search
 * failed. They are then unknown, which must not be
 * presented as an absence of effects. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_effects(struct tally_client *client, const uint8_t *event, size_t event_size,
                     const struct tally_ask_result **ret_result, struct tally_diag *diag);

/* Returns "changes", "starts" or "stops", or "unknown" for any other value. The function is
 * thread-safe. */
TALLY_API const char *tally_effect_kind_name(enum tally_effect_kind kind);

#ifdef __cplusplus
}
#endif
#endif
