#include "report/bundle_shared.h"

#include <stdio.h>

#include "formats/event/level.h"
#include "governance/state/governance.h"
#include "governance/state/results.h"
#include "report/lineage.h"

bool bundle_shared_type(enum event_type type)
{
    return type == EVENT_EVALUATION_RECORDED || type == EVENT_EVALUATION_RETRACTED ||
           type == EVENT_RISK_ASSESSED || type == EVENT_ATTESTATION_ATTACHED ||
           type == EVENT_ATTESTATION_RETRACTED || type == EVENT_APPROVAL_WITHDRAWN ||
           type == EVENT_CORRECTION_RECORDED;
}

static enum tally_err add_index(struct json_t *map, uint64_t index)
{
    char number[24];

    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)index);
    return lineage_note(map, number, "");
}

/* A pass under another model does not count for the version. */
static enum tally_err add_results(const struct entries *entries,
                                  const struct provenance_item *version, struct json_t *map)
{
    const struct tally_hash *list = registration_results(&version->registration);
    uint64_t model = 0;
    uint32_t count = 0;
    enum tally_err err = results_count(entries, list, &count);

    if (err == TALLY_OK) err = owning_subject_of(entries, version->subject, &model);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct result result;
        uint64_t retraction = 0;
        bool retracted = false;

        err = result_get(entries, list, i, &result);
        if (err != TALLY_OK || result.owning_subject != model) continue;
        err = add_index(map, result.index);
        if (err == TALLY_OK)
            err = retracted_get(entries, &result.event, &retracted, &retraction);
        if (err == TALLY_OK && retracted) err = add_index(map, retraction);
    }
    return err;
}

static enum tally_err add_finding(const struct entries *entries,
                                  const struct provenance_item *version,
                                  const struct finding *finding, struct json_t *map)
{
    struct registration other;
    bool concerns = finding->kind == FINDING_FAILURE;
    enum tally_err err = TALLY_OK;

    if (finding->kind == FINDING_APPROVAL_WITHDRAWN &&
        subject_same_top(finding->subject, version->subject)) {
        err = registration_get(entries, finding->subject, &other);
        concerns =
            err == TALLY_OK && registration_same_behaviour(&version->registration, &other);
    }
    if (!concerns) return err;
    err = add_index(map, finding->index);
    for (uint32_t i = 0; i < finding->endings_count && err == TALLY_OK; i++)
        err = add_index(map, finding->endings[i].index);
    return err;
}

enum tally_err bundle_shared_add(const struct entries *entries,
                                 const struct provenance *provenance, struct json_t *map)
{
    const struct provenance_item *version = provenance->items;
    struct governance governance;
    enum tally_err err = governance_get(entries, &governance);

    if (err != TALLY_OK || provenance->count == 0) return err;
    if (governance.level >= LEVEL_EVIDENCE) err = add_results(entries, version, map);
    for (uint32_t i = 0; i < version->registration.keys.count; i++) {
        const struct findings *findings = &version->contents[i].findings;

        for (uint32_t k = 0; k < findings->count && err == TALLY_OK; k++)
            err = add_finding(entries, version, &findings->items[k], map);
    }
    return err;
}
