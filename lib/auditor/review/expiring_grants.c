#include "auditor/review/expiring_grants.h"

#include "auditor/compromise/remote.h"
#include "base/count.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/delegations.h"
#include "client/read/observations.h"
#include "client/read/search.h"
#include "client/read/validity.h"

#define DELEGATION_MS_MAX (UINT64_C(86400000) * DELEGATION_DAYS_MAX)

struct survey {
    struct survivors_source source;
    uint64_t now_ms;
    bool has_authorities;
    const struct authorities *authorities; /* NULL: no key is compromised */
    struct expiring_grants list;
};

static bool is_near(const struct survey *survey, uint64_t expires_ms)
{
    return survey->now_ms < expires_ms && expires_ms <= survey->now_ms + DELEGATIONS_NOTICE_MS;
}

static void insert(struct survey *survey, struct expiring_grant grant)
{
    struct expiring_grants *list = &survey->list;
    size_t at = list->count;

    (void)REGION_PUSH(survey->source.region, list->items, list->count);
    for (; at > 0 && grant.expires_ms < list->items[at - 1].expires_ms; at--)
        list->items[at] = list->items[at - 1];
    list->items[at] = grant;
}

static void take_delegation(void *context, const struct validity_item *item)
{
    struct survey *survey = context;
    struct region *region = survey->source.region;
    const struct event *event = &item->record.event;
    const struct event_delegation *terms = &event->delegation_granted;
    char scopes[DELEGATIONS_TEXT_SIZE], types[DELEGATIONS_TEXT_SIZE];

    if (item->deadline.kind != DEADLINE_DELEGATION || !is_near(survey, terms->expires_ms))
        return;
    (void)delegations_join(terms->scopes, terms->scopes_count, scopes);
    (void)delegations_join(terms->types, terms->types_count, types);
    insert(survey, (struct expiring_grant){.principal = region_strdup(region, event->subject),
                                           .responsible = region_strdup(region, event->actor),
                                           .scope = region_strdup(region, scopes),
                                           .events = region_strdup(region, types),
                                           .expires_ms = terms->expires_ms});
}

/* Has a compromised key cancelled the grant in this record? */
static enum tally_err is_cancelled(struct survey *survey, uint64_t index, bool *ret_is)
{
    const struct survivors_source source = survey->source;
    struct history grant = {};

    if (!survey->has_authorities) TRY(authorities_read(source, nullptr, &survey->authorities));
    survey->has_authorities = true;
    if (survey->authorities != nullptr)
        TRY(search_add_record(source.cluster, index, region_arena(source.region), &grant,
                              source.diag));
    *ret_is = grant.count > 0 &&
              reliance_of(survey->authorities, &grant.events[0]).link > RELIANCE_POLICY;
    return TALLY_OK;
}

static enum tally_err take_roles(struct survey *survey, const struct staff_principal *holder)
{
    MAP_EACH (&holder->roles, role) {
        bool is_void = true;

        if (role->revoked || !is_near(survey, role->grant.expires_ms)) continue;
        TRY(cluster_tolerate(survey->source.cluster,
                             is_cancelled(survey, role->index, &is_void)));
        if (is_void) continue;
        insert(survey, (struct expiring_grant){.principal = region_printf(survey->source.region,
                                                                          "principal/%s",
                                                                          map_key(holder)),
                                               .responsible = text_or_null(holder->responsible),
                                               .role = role->grant.name,
                                               .scope = text_or_null(role->grant.scope),
                                               .expires_ms = role->grant.expires_ms});
    }
    return TALLY_OK;
}

enum tally_err expiring_grants_read(struct cluster cluster, const struct staff *staff,
                                    struct expiring_grants *ret_list, struct tally_diag *diag)
{
    struct observation_reader clock;

    TRY(observations_open(cluster, &clock, diag));
    struct survey survey = {{cluster, staff->region, diag}, .now_ms = clock.now_ms};

    MAP_EACH (&staff->principals, holder)
        if (!holder->suspended) TRY(take_roles(&survey, holder));
    TRY(validity_each_since(cluster, EVENT_DELEGATION_GRANTED, clock.now_ms - DELEGATION_MS_MAX,
                            take_delegation, &survey, diag));
    *ret_list = survey.list;
    return TALLY_OK;
}
