/* Reads from a status proof how the ledger judges the results of a version, so that the page
 * does not have to infer it from the records. */
#include "evidence/pack/pack.h"
#include "formats/event/level.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/verdict.h"
#include "governance/proof/status_members.h"

struct list {
    struct arena *arena;
    struct pack_result *items;
    uint32_t count;
    bool out_of_memory;
};

static void add(struct list *list, uint64_t index, enum pack_use use)
{
    struct pack_result *items =
        arena_grow(list->arena, list->items, list->count, sizeof *items);

    list->out_of_memory |= items == NULL;
    if (items == NULL) return;
    items[list->count++] = (struct pack_result){index, use};
    list->items = items;
}

static void add_failures(struct list *list, const struct provenance_item *item)
{
    for (uint32_t i = 0; i < item->registration.keys.count; i++) {
        const struct findings *findings = &item->contents[i].findings;

        for (uint32_t k = 0; k < findings->count; k++)
            if (findings->items[k].kind == FINDING_FAILURE)
                add(list, findings->items[k].index, PACK_ENDED_FAILURE);
    }
}

static enum tally_err take_uses(const struct verdict *verdict, struct arena *arena,
                                struct pack_verdict *to)
{
    struct list list = {.arena = arena};

    for (uint32_t i = 0; verdict->stage.approved && i < verdict->terms.passes_count; i++)
        add(&list, verdict->terms.passes[i].index, PACK_RELIED_ON);
    add_failures(&list, verdict->concerns.provenance.items);
    for (uint32_t i = 0; i < verdict->concerns.count; i++)
        if (verdict->concerns.items[i].reason == REASON_EVALUATION_FAILED)
            add(&list, verdict->concerns.items[i].finding->index, PACK_FAILURE);
    to->results = list.items;
    to->results_count = list.count;
    return list.out_of_memory ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err take_ancestors(const struct inquiry *inquiry,
                                     const struct verdict *verdict, struct arena *arena,
                                     struct pack_verdict *to)
{
    struct policy_view view = {.ancestors_count = 0};
    enum tally_err err = ancestry_view(inquiry, &verdict->concerns.provenance, &view);
    const char **names = arena_zalloc(arena, view.ancestors_count, sizeof *names);

    if (names == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < view.ancestors_count; i++) {
        names[i] = (const char *)arena_copy(arena, text_bytes(view.ancestors[i])).data;
        if (names[i] == NULL) return TALLY_E_NO_MEMORY;
    }
    to->ancestors = names;
    to->ancestors_count = view.ancestors_count;
    to->ancestor_kinds = view.ancestor_kinds;
    to->tier = verdict->stage.approved ? verdict->terms.tier : 0;
    if (err != TALLY_OK || to->tier != 0) return err;
    return ancestry_tier(inquiry, &verdict->concerns, &to->tier);
}

enum tally_err pack_take_results(struct tally_status *status, struct arena *arena,
                                 struct pack_verdict *verdict)
{
    struct tally_diag diag;
    const struct entries entries = status_proven_entries(status, &diag);
    struct inquiry inquiry;
    struct verdict found;

    if (status->feature_level < LEVEL_ELIGIBILITY) return TALLY_OK;
    enum tally_err err = inquiry_open(&entries, status->time_ms, &inquiry);

    if (err == TALLY_OK)
        err =
            verdict_find(&inquiry, verdict->version, text_bytes(verdict->environment), &found);
    if (err == TALLY_OK) err = take_uses(&found, arena, verdict);
    if (err == TALLY_OK) err = take_ancestors(&inquiry, &found, arena, verdict);
    /* A proof has only the entries that its answer needed. */
    return err == TALLY_E_PROOF ? TALLY_OK : err;
}

enum pack_use pack_use_of(const struct pack *pack, uint64_t index)
{
    enum pack_use use = PACK_UNUSED;

    for (uint32_t i = 0; i < pack->verdicts_count; i++) {
        const struct pack_verdict *verdict = &pack->verdicts[i];

        for (uint32_t k = 0; k < verdict->results_count; k++)
            if (verdict->results[k].index == index && verdict->results[k].use > use)
                use = verdict->results[k].use;
    }
    return use;
}
