/* Every opening is remembered, linked or not. A finding can therefore link only an incident
 * that exists, and a caller can list the incidents about which only the state can decide. */
#include "ledger/views/incident_scope.h"

#include "base/limits.h"
#include "base/text/text.h"
#include "governance/state/subject.h"

struct incident_mention incident_mention_of(const struct event *event)
{
    const bool is_finding =
        event->type == EVENT_VERSION_QUARANTINED || event->type == EVENT_VERSION_REVOKED;

    if (event->type == EVENT_INCIDENT_OPENED)
        return (struct incident_mention){.kind = MENTION_OPENING,
                                         .incident = event->subject,
                                         .subject = event->incident.about};
    if (is_finding && text_or_null(event->bytes_changed.named) != NULL)
        return (struct incident_mention){.kind = MENTION_FINDING,
                                         .incident = event->bytes_changed.named,
                                         .subject = event->subject};
    return (struct incident_mention){.kind = MENTION_NONE};
}

enum tally_err incident_scope_add(struct incident_scope *scope, const char *subject)
{
    return MAP_PUT(scope->arena, &scope->added, subject) == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static bool covers(const struct incident_scope *scope, const char *subject)
{
    if (text_is_below(subject, scope->subject)) return true;
    if (text_same(subject, SUBJECT_TOP(scope->subject))) return true;
    return MAP_GET(&scope->added, subject) != NULL;
}

static enum tally_err learn_mention(struct incident_scope *scope,
                                    struct incident_mention mention)
{
    if (mention.kind == MENTION_NONE) return TALLY_OK;
    if (mention.kind == MENTION_OPENING &&
        MAP_PUT(scope->arena, &scope->incidents, mention.incident) == NULL)
        return TALLY_E_NO_MEMORY;
    const char **link = MAP_GET(&scope->incidents, mention.incident);

    if (link == NULL) return TALLY_OK;  /* it was never opened */
    if (*link != NULL) return TALLY_OK; /* it keeps its first link */
    if (!covers(scope, mention.subject)) return TALLY_OK;
    return incident_scope_link(scope, mention.incident, mention.subject);
}

enum tally_err incident_scope_learn(struct incident_scope *scope, const struct event *event)
{
    if (event->type == EVENT_DEPLOYMENT_STARTED &&
        text_is_below(event->deployment.version, scope->subject))
        return incident_scope_add(scope, event->subject);
    return learn_mention(scope, incident_mention_of(event));
}

enum tally_err incident_scope_link(struct incident_scope *scope, const char *incident,
                                   const char *concerned)
{
    const char **link = MAP_PUT(scope->arena, &scope->incidents, incident);

    if (link == NULL) return TALLY_E_NO_MEMORY;
    if (*link == NULL)
        *link = arena_strdup(scope->arena, concerned);
    else if (!text_same(*link, concerned))
        *link = scope->subject;
    return *link == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

const char *incident_scope_find(const struct incident_scope *scope, const char *incident)
{
    const char **link = MAP_GET(&scope->incidents, incident);

    return link == NULL ? NULL : *link;
}
