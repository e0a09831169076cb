#include "auditor/review/unjudged_results.h"

#include <string.h>

#include "crypto/hash.h"

enum { SUITES_MAX = 64 };

/* Returns whether the ledger keeps the event as a result about this artifact, which a request
 * may name. */
static bool is_result(const struct event *event, const struct tally_hash *manifest_root)
{
    enum { MODEL_CARD = 6, ANNEX_IV = 8, DPIA = 9 }; /* AttestationKind of event.proto */

    if (event->type == EVENT_ATTESTATION_ATTACHED && event->judged.kind > MODEL_CARD &&
        event->judged.kind != ANNEX_IV && event->judged.kind != DPIA)
        return false;
    return (event->type == EVENT_ATTESTATION_ATTACHED ||
            event->type == EVENT_EVALUATION_RECORDED || event->type == EVENT_RISK_ASSESSED) &&
           hash_equal(&event->judged.manifest_root, manifest_root);
}

static bool same_kind(const struct event *a, const struct event *b)
{
    return a->type == b->type && a->judged.kind == b->judged.kind &&
           (a->type != EVENT_EVALUATION_RECORDED ||
            strcmp(a->judged.suite, b->judged.suite) == 0);
}

enum tally_err unjudged_results_list(const struct history *history, struct arena *arena,
                                     struct tally_approvals_result *to)
{
    const struct event *registered = &history_newest(history, EVENT_VERSION_REGISTERED)->event;
    const struct tally_hash *root = &event_artifact(registered, "adapter")->manifest_root;
    struct tally_version_result *list = arena_zalloc(arena, history->count, sizeof *list);
    const struct event *newest[SUITES_MAX];
    uint32_t suites = 0;

    if (list == NULL) return TALLY_E_NO_MEMORY;
    to->judged = list;
    for (uint32_t i = history->count; i > 0; i--) {
        const struct history_event *item = &history->events[i - 1];
        bool deciding = suites < SUITES_MAX;

        if (!is_result(&item->event, root) || history_is_retracted(history, &item->event.hash))
            continue;
        for (uint32_t k = 0; k < suites && deciding; k++)
            deciding = !same_kind(newest[k], &item->event);
        if (deciding) newest[suites++] = &item->event;
        list[to->judged_count++] = (struct tally_version_result){.index = item->index,
                                                                 .outcome = "",
                                                                 .artifact = "",
                                                                 .note = "",
                                                                 .deciding = deciding};
    }
    return TALLY_OK;
}
