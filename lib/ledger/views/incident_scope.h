/* incident_scope - The view that tells from records alone which incidents concern a model or a
 * version.
 *
 * It serves a client, which can list a node's records but has no state. A caller that has a
 * replay uses incidents.h, which also follows weights and inherited inputs. The results serve
 * to list history, and play no part in eligibility. Errors: TALLY_E_NO_MEMORY. One thread. */
#ifndef VIEWS_INCIDENT_SCOPE_H
#define VIEWS_INCIDENT_SCOPE_H

#include "base/map.h"
#include "formats/event/event.h"

/* A link between an incident and a subject that one event states. */
struct incident_mention {
    enum {
        MENTION_NONE,    /* the event states no link, and both texts are NULL */
        MENTION_OPENING, /* the incident is opened about the subject, which may be "" */
        MENTION_FINDING, /* a quarantine or a revocation of the subject names the incident */
    } kind;
    const char *incident, *subject; /* borrowed from the event */
};
struct incident_mention incident_mention_of(const struct event *event);

/* Set `arena`, which holds everything, and `subject`, and zero the rest. */
struct incident_scope {
    struct arena *arena;
    /* A model or a version. The scope covers it, the subjects below it, and its model. */
    const char *subject;
    MAP_OF(bool) added; /* the set of the further subjects that it covers */
    /* For each incident whose opening was learnt: the result of incident_scope_find(). */
    MAP_OF(const char *) incidents;
};

/* Covers a further subject, such as an input or an environment, for the events that follow. */
TALLY_NODISCARD enum tally_err incident_scope_add(struct incident_scope *scope,
                                                  const char *subject);

/* Learns from an allowed event. The caller chooses the links that count by the events that it
 * passes, in this order:
 *
 *   1. The start of a rollout of a version at or below `subject` adds its endpoint.
 *   2. The opening of an incident links it, if it is about a covered subject.
 *   3. A finding against a covered subject links the incident that it names.
 *
 * An incident keeps its first link. Other events are ignored. */
TALLY_NODISCARD enum tally_err incident_scope_learn(struct incident_scope *scope,
                                                    const struct event *event);

/* Links an incident to a subject that no single event states, such as a version that was live
 * at its endpoint (service_periods.h). With several such subjects, it concerns `subject`. */
TALLY_NODISCARD enum tally_err incident_scope_link(struct incident_scope *scope,
                                                   const char *incident, const char *concerned);

/* Returns the subject through which the incident concerns the scope, or NULL. */
const char *incident_scope_find(const struct incident_scope *scope, const char *incident);

#endif
