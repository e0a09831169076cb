#include "status/delegations.h"

#include <jansson.h>

#include "output/out.h"

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024 };

static bool needs_notice(const struct validity_item *item, uint64_t now_ms)
{
    const enum delegation_status status = item->delegation.status;

    if (item->delegation.renewed) return false;
    return delegation_lacks_giver(status) ||
           (status <= DELEGATION_ACTIVE &&
            item->deadline.due_ms <= now_ms + DELEGATIONS_NOTICE_MS);
}

json_t *delegations_notices(struct cluster cluster, uint64_t now_ms)
{
    struct validity_list list = {.count = 0};
    struct arena *arena = NULL;
    json_t *notices = NULL;

    if (arena_open(ARENA_SIZE_MAX, &arena) != TALLY_OK ||
        validity_read(cluster, EVENT_DELEGATION_GRANTED, NULL, now_ms, arena, &list, NULL) !=
            TALLY_OK)
        list.count = 0;
    for (uint32_t i = 0; i < list.count; i++) {
        if (!needs_notice(&list.items[i], now_ms)) continue;
        if (notices == NULL) notices = json_array();
        out_push(notices, delegations_json(&list.items[i]));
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
    JSON_EACH (notices, notice) {
        const char *service = out_text_in(notice, "principal"),
                   *giver = out_text_in(notice, "giver");

        if (out_is(notice, "status", "active") || out_is(notice, "status", "unknown"))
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
