/* Event types for delegations. */
#include "formats/event/delegation.h"

#include "event.pb-c.h"
#include "formats/event/rows/rows.h"

static const struct event_field delegation_granted[] = {
    FIELD_TEXT("scopes", "model/credit-scorer",
               "the leading segments of the subjects that it covers; a final * matches the "
               "rest of a name",
               SORTED, .max = LIMIT_SUBJECT_SIZE),
    FIELD_SEGMENT("types", "version.registered", "the event types that it covers", SORTED),
    FIELD_TIME("expires_ms", "1800000000000",
               "when the delegation expires, in ledger time; within 366 days",
               INTO(delegation_granted.expires_ms)),
};
static const char *check_granted(const Tally__Event *event)
{
    const Tally__DelegationGranted *granted = event->delegation_granted;

    if (granted->n_scopes > DELEGATION_SCOPES_MAX)
        return "delegation_granted.scopes has more than 16 elements; use a wider scope or a "
               "second delegation";
    for (size_t i = 0; i < granted->n_scopes; i++)
        if (!delegation_scope_valid(granted->scopes[i]))
            return "delegation_granted.scopes must hold the first segments of subjects, such "
                   "as dataset, model/credit-scorer or model/support-*";
    return NULL;
}
static bool view_granted(const Tally__Event *from, struct arena *arena, struct event *to)
{
    const Tally__DelegationGranted *granted = from->delegation_granted;

    (void)arena;
    to->delegation_granted.scopes = (const char *const *)granted->scopes;
    to->delegation_granted.scopes_count = (uint32_t)granted->n_scopes;
    to->delegation_granted.types = (const char *const *)granted->types;
    to->delegation_granted.types_count = (uint32_t)granted->n_types;
    return true;
}
EVENT_TYPE(delegation_granted, "delegation.granted",
           "a person took responsibility in advance for some events of a service",
           .subject = SUBJECT_PRINCIPAL, .roles = ANYBODY, .meaning = MEANING_RESPONSIBILITY,
           .policy = 74, .level = LEVEL_ELIGIBILITY, .check = check_granted,
           .view = view_granted);

static const struct event_field delegation_revoked[] = {
    FIELD_HASH("delegation", "the hash of the delegation.granted event",
               INTO(delegation_revoked.delegation)),
};
EVENT_TYPE(delegation_revoked, "delegation.revoked", "a delegation to a service was revoked",
           .subject = SUBJECT_PRINCIPAL, .roles = ANYBODY | ADMIN, .policy = 75,
           .by_role = true, .level = LEVEL_ELIGIBILITY);
