/* companions - Finds and records the further stops that belong to a stop
 * (docs/reference/effects.md, "Companion stops").
 *
 * A revocation that lacks a valid second signature has the quarantine that its actor may record
 * alone. A retirement for a harmful cause has a retirement of each declared conversion, because
 * the ledger's rules apply it to one version only.
 *
 * The ledger's state decides what is still missing, so a repeated call records nothing twice,
 * and completes an interrupted one. The reads are unverified responses. One thread. */
#ifndef FORMS_COMPANIONS_H
#define FORMS_COMPANIONS_H

#include <tally/event.h>

#include "client/read/cluster.h"
#include "formats/event/event.h"

struct json_t;

enum companion_state {
    COMPANION_READY,    /* it is not recorded, because the caller only asked */
    COMPANION_RECORDED, /* by this call */
    COMPANION_IN_FORCE, /* an earlier quarantine makes it needless */
    COMPANION_DENIED,   /* these signers cannot record it */
    COMPANION_FAILED,   /* its outcome is unknown, or the search for it failed */
};

struct companion {
    enum event_type type;
    const char *subject;
    const char **sources; /* of a conversion: its source, and so on up to the retired version */
    uint32_t sources_count;
    const char *cause; /* as the option --cause takes it, or NULL */
    enum companion_state state;
    uint64_t index;         /* of its record, if this call has recorded it */
    struct tally_hash hash; /* of its event, likewise */
    const char *text;       /* tells a person the state and the next step */
};

struct companions {
    struct companion *items;
    uint32_t count;
    enum tally_err err; /* why the first item failed, or TALLY_OK */
};

/* Sign and record an event. Errors: TALLY_E_DENIED, or any other if the outcome is unknown. */
typedef enum tally_err companion_send(void *context, const struct event *event,
                                      struct companion *recorded, struct tally_diag *diag);

struct companions_query {
    struct cluster cluster;
    const struct event *stop;
    /* Of its record or its dry run. If it is NULL, the function asks for a dry run. */
    const struct tally_outcome *outcome;
    bool is_waiting; /* a signer that the stop names has not signed */
    bool keeps_head; /* the caller cannot give the stop another expected head */
    bool records;    /* otherwise nothing is signed, and the next members are ignored */
    const struct tally_signer *signers; /* those at hand, with the actor first */
    uint32_t signers_count;
    companion_send *send; /* NULL: the signers sign, and the event gets no receipt */
    void *context;
};

/* Can this event have companions? */
bool companions_are_possible(const struct event *stop);
/* Find the companions, and record them if the query says so. They live in the arena. A failure
 * is an item, so the only error is TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err companions_take(const struct companions_query *query,
                                               struct arena *arena,
                                               struct companions *ret_companions);
/* Return the JSON list that the reference describes; NULL without memory. */
struct json_t *companions_json(const struct companions *companions);

#endif
