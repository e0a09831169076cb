#include "auditor/evidence/pack/pack_eligibility.h"

#include "governance/eligibility/adverse.h"
#include "governance/eligibility/verdict.h"

struct pack_open_finding *pack_eligibility_finding(const struct pack_eligibility *eligibility,
                                                   uint64_t index)
{
    for (uint32_t i = 0; eligibility != NULL && i < eligibility->findings_count; i++)
        if (eligibility->findings[i].index == index) return &eligibility->findings[i];
    return NULL;
}

/* A finding can concern a version through several inputs. */
static void add_finding(struct region *region, const struct concern *concern,
                        uint64_t deadline_ms, struct pack_eligibility *to)
{
    if (concern->reason == REASON_NONE || (concern->spares_served && deadline_ms == 0)) return;
    struct pack_open_finding *finding = pack_eligibility_finding(to, concern->finding->index);

    if (finding == NULL) finding = REGION_PUSH(region, to->findings, to->findings_count);
    finding->index = concern->finding->index;
    finding->is_binding |= concern->binding;
    if (deadline_ms != 0) finding->deadline_ms = deadline_ms;
}

void pack_eligibility_add_rollbacks(const struct entries *entries,
                                    const struct verdict *verdict,
                                    const struct findings *findings, struct region *region,
                                    struct pack_eligibility *to)
{
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct finding *finding = &findings->items[i];
        bool stops = false;
        /* The proof can lack the artifact of a rollback that has ended. */
        const enum tally_err err = adverse_rolls_back(entries, finding, &verdict->registration,
                                                      verdict->environment, &stops);

        if (err != TALLY_OK || !stops) continue;
        REGION_APPEND(region, to->rollbacks, to->rollbacks_count,
                      (struct pack_rollback){
                          finding->index, authority_covers(&finding->authority, "endpoint")});
    }
}

struct pack_eligibility *pack_eligibility_copy(const struct verdict *verdict,
                                               struct region *region)
{
    const struct provenance *provenance = &verdict->concerns.provenance;
    struct pack_eligibility *copy = region_zalloc(region, 1, sizeof *copy);

    for (uint32_t i = 0; i < provenance->count; i++)
        if (provenance_by_makers(&provenance->items[i]))
            REGION_APPEND(region, copy->inputs, copy->inputs_count,
                          region_strdup(region, provenance->items[i].subject));
    for (uint32_t i = 0; i < verdict->concerns.count; i++)
        add_finding(region, &verdict->concerns.items[i], verdict->deadlines_ms[i], copy);
    copy->approval_index = verdict->stage.index;
    if (verdict->terms.expires_ms > verdict->stage.time_ms)
        copy->lifetime_ms = verdict->terms.expires_ms - verdict->stage.time_ms;
    if (verdict->lost_ground != NULL) copy->lost_index = verdict->lost_ground->index;
    copy->is_compromised = (verdict->reasons & REASON(KEY_COMPROMISED)) != 0;
    return copy;
}
