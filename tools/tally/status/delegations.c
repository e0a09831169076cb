#include "status/delegations.h"

#include <jansson.h>
#include <string.h>

#include "governance/authority/lapse.h"
#include "output/out.h"

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024 };

static bool has_all(const char *const *texts, uint32_t count, const char *const *wanted,
                    uint32_t wanted_count)
{
    uint32_t found = 0; /* both lists ascend */

    for (uint32_t i = 0; i < count && found < wanted_count; i++)
        if (strcmp(texts[i], wanted[found]) == 0) found++;
    return found == wanted_count;
}

/* Does `next` cover everything that `old` covers, and for longer unless `old` has lapsed? */
static bool renews(const struct event_delegation *next, const struct event_delegation *old,
                   bool lapsed)
{
    return (lapsed || next->expires_ms > old->expires_ms) &&
           has_all(next->scopes, next->scopes_count, old->scopes, old->scopes_count) &&
           has_all(next->types, next->types_count, old->types, old->types_count);
}

enum tally_err delegations_standing(const struct entries *entries, const char *service,
                                    uint64_t index, uint64_t time_ms,
                                    struct delegation_standing *ret_standing)
{
    const struct delegation *own = NULL;
    struct lapses lapses;
    const enum tally_err err = lapses_find(entries, service, time_ms, &lapses);

    *ret_standing = (struct delegation_standing){.open = false};
    for (uint32_t i = 0; err == TALLY_OK && i < lapses.stored.count; i++) {
        if (lapses.stored.items[i].index != index) continue;
        own = &lapses.stored.items[i];
        ret_standing->open = true;
        if (lapses.of[i] != TALLY_LAPSE_NONE && time_ms < own->terms.expires_ms)
            ret_standing->lapse =
                delegation_lapse_text(delegation_status_of_lapse(lapses.of[i]));
    }
    for (uint32_t i = 0; own != NULL && i < lapses.stored.count; i++) {
        const struct event_delegation *next = &lapses.stored.items[i].terms;
        const bool lapsed = ret_standing->lapse != NULL;

        if (lapses.of[i] == TALLY_LAPSE_NONE && (!lapsed || time_ms < next->expires_ms))
            ret_standing->renewed |= renews(next, &own->terms, lapsed);
    }
    return err;
}

bool delegations_need_notice(const struct delegation_list *list,
                             const struct delegation_item *item, uint64_t now_ms)
{
    const struct event *grant = &item->grant->event;

    if (!delegation_lacks_giver(item) &&
        (item->status != DELEGATION_ACTIVE ||
         grant->delegation_granted.expires_ms > now_ms + DELEGATIONS_NOTICE_MS))
        return false;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct delegation_item *next = &list->items[i];

        if (!delegation_has_ended(next) && !next->lapsed &&
            strcmp(next->grant->event.subject, grant->subject) == 0 &&
            renews(&next->grant->event.delegation_granted, &grant->delegation_granted,
                   item->lapsed))
            return false;
    }
    return true;
}

json_t *delegations_notices(struct cluster cluster, uint64_t now_ms)
{
    struct delegation_list list = {.count = 0};
    struct arena *arena = NULL;
    json_t *notices = NULL;

    if (arena_open(ARENA_SIZE_MAX, &arena) != TALLY_OK ||
        delegation_list_read(cluster, NULL, now_ms, arena, &list, NULL) != TALLY_OK)
        list.count = 0;
    for (uint32_t i = 0; i < list.count; i++) {
        if (!delegations_need_notice(&list, &list.items[i], now_ms)) continue;
        if (notices == NULL) notices = json_array();
        (void)json_array_append_new(notices, delegations_json(&list.items[i]));
    }
    arena_close(arena);
    return notices;
}

static const char *cause_in(const json_t *notice)
{
    enum delegation_status status = DELEGATION_GIVER_SUSPENDED;

    while (status < DELEGATION_GIVER_NOT_PERMITTED &&
           !out_is(notice, "status", delegation_status_name(status)))
        status++;
    return delegation_lapse_text(status);
}

void delegations_print_notices(struct output *output, const json_t *notices)
{
    for (size_t i = 0; i < json_array_size(notices); i++) {
        const json_t *notice = json_array_get(notices, i);
        const char *service = out_text_in(notice, "principal"),
                   *giver = out_text_in(notice, "giver");

        if (out_is(notice, "status", "active"))
            output_note(
                output,
                "a delegation to %s expires on %s; %s can renew it with 'tally delegation "
                "grant'",
                service, out_text_in(notice, "expires"), giver);
        else
            output_note(output, "a delegation to %s does not count, because %s %s", service,
                        giver, cause_in(notice));
    }
}
