/* subject - subjects and their events, as they are kept (entry.h).
 *
 *   key                            value
 *   's' path                       struct topic
 *   't' event type u16             struct topic
 *   'w' path                       struct about
 *   'e' event hash                 struct event_place
 *   'r' event hash                 u64: the record that retracted it
 *   'i' event id (16), actor id    u64: the record that used the event id
 *   'm' actor id                   the largest event id (16) that the actor used
 *
 * Lists. Each path and each type has a list of the records of its events (allowed or denied;
 * not Void), ascending: an event on model/m/version/1 stands in the lists of model, model/m,
 * model/m/version and model/m/version/1. So "a subject and all below it" is one list, and a
 * start is found by bisection. Its newest entries are in the topic itself; each LIST_CHUNK of
 * them become one value of node/ledger. (One key for each entry made half of all puts.) Readers
 * get chunks by number, and the topic holds the count, so that a lost one shows. */
#ifndef ENTRY_SUBJECT_H
#define ENTRY_SUBJECT_H

#include "governance/state/people.h"

enum { LIST_CHUNK = 16, LIST_ENTRY_SIZE = 10, LIST_CHUNK_SIZE = LIST_CHUNK * LIST_ENTRY_SIZE };

/* A path or an event type: its list, and for a subject its state. */
struct topic {
    uint64_t list, count;          /* number of its list, entries in it */
    uint8_t tail[LIST_CHUNK_SIZE]; /* the last count % LIST_CHUNK of them, encoded */
    uint64_t events;               /* allowed events that name exactly this subject */
    uint64_t records;              /* the same with denied ones, and ... */
    struct tally_hash story;       /* ... SHA-256(story before || leaf hash) over them */
    bool has_head, registered, has_bytes;
    bool ended;  /* archived, closed, completed, failed, retired, revoked */
    bool failed; /* ended without a result */
    uint64_t head_index;
    struct tally_hash head, registration, manifest_root; /* zeros unless the flag says so */
};
enum { TOPIC_SIZE_MAX = 1 + 4 * 8 + 8 + 4 * 32 + LIST_CHUNK_SIZE };

void topic_key(const char *path, size_t size, struct entry_key *ret_key);
void topic_key_type(uint32_t type, struct entry_key *ret_key);
size_t topic_encode(const struct topic *topic, uint8_t ret_value[TOPIC_SIZE_MAX]);
entry_decode topic_decode; /* a struct topic */
/* What an encoded topic begins with: all but its list. Data is NULL when no record is about
 * exactly this path: something is only below it. */
struct bytes topic_head(struct bytes value);
/* One more record is about exactly this subject. */
void topic_tell(struct topic *topic, const struct tally_hash *leaf);
/* Zeros when it is not found. */
TALLY_NODISCARD enum tally_err topic_get(const struct entries *entries,
                                         const struct entry_key *key, bool *ret_found,
                                         struct topic *ret_topic);
/* That of a path of `size` characters. */
TALLY_NODISCARD enum tally_err topic_find(const struct entries *entries, const char *path,
                                          size_t size, bool *ret_found,
                                          struct topic *ret_topic);

/* Who answers for a subject with bytes: the base or the data set itself, or the model of a
 * version. It is the number of that subject's list; 0: it is not registered. */
TALLY_NODISCARD enum tally_err house_of(const struct entries *entries, const char *subject,
                                        uint64_t *ret_house);

/* The first two segments of a path, in the arena: model/m of model/m/version/1. NULL without
 * memory. */
const char *subject_top(struct arena *arena, const char *path);
/* Do two paths have the same first two segments? */
bool subject_same_top(const char *a, const char *b);

/* What decisions ask of a subject beside that: a model has a tier and an owner, a version a
 * kind and authors, a run authors, an endpoint an environment, an incident a severity. */
enum { ABOUT_AUTHORS_MAX = 2 * PARTIES_MAX }; /* of a run, and of a version made by it */
struct about {
    uint8_t tier, kind, severity;
    bool deprecated;    /* a version: it should not be used for anything new */
    struct bytes owner; /* principal/<id>; empty: none */
    struct bytes environment;
    uint32_t authors_count;
    struct bytes authors[ABOUT_AUTHORS_MAX]; /* principal/<id> */
};
/* Zeros when nothing is known. */
TALLY_NODISCARD enum tally_err about_get(const struct entries *entries, const char *path,
                                         size_t size, struct about *ret_about);
TALLY_NODISCARD enum tally_err about_put(const struct entries *entries, const char *path,
                                         const struct about *about);

/* The record of an event, and what references to it ask about. */
struct event_place {
    uint64_t index;
    bool allowed;
    uint16_t type;
    uint64_t list; /* that of its subject's topic, so that equal ones mean equal subjects */
};
TALLY_NODISCARD enum tally_err event_place_get(const struct entries *entries,
                                               const struct tally_hash *event, bool *ret_found,
                                               struct event_place *ret_place);
TALLY_NODISCARD enum tally_err event_place_put(const struct entries *entries,
                                               const struct tally_hash *event,
                                               const struct event_place *place);

/* *ret_index (NULL is accepted): the record that did it. */
TALLY_NODISCARD enum tally_err retracted_get(const struct entries *entries,
                                             const struct tally_hash *event,
                                             bool *ret_retracted, uint64_t *ret_index);
/* Record `index` took the event back. */
TALLY_NODISCARD enum tally_err retracted_put(const struct entries *entries,
                                             const struct tally_hash *event, uint64_t index);

/* What one question about an event id leaves for the next, until one is put. Begins as {0}. */
struct event_id_newest {
    const char *actor; /* borrowed */
    uint8_t id[16];
};
/* The record that used this event id. `actor` is principal/<id>, or empty: root keys. */
TALLY_NODISCARD enum tally_err event_id_get(const struct entries *entries, const uint8_t id[16],
                                            const char *actor, struct event_id_newest *newest,
                                            bool *ret_found, uint64_t *ret_index);
/* Keep that this record used it. */
TALLY_NODISCARD enum tally_err event_id_put(const struct entries *entries, const uint8_t id[16],
                                            const char *actor, uint64_t index);

#endif
