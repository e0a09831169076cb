#include "governance/rules/artifacts/recheck.h"

#include "governance/eligibility/requirements.h"
#include "governance/eligibility/verdict.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/govern.h"

struct work {
    const struct govern *govern;
    const struct event *event;
    uint8_t kind; /* enum policy_evidence_kind */
    enum recheck found;
    const char *text;
};

/* A requirement for any suite does not demand its metrics of every suite, but only of those
 * that have reported them for this artifact. */
static enum tally_err was_reported(const struct work *work,
                                   const struct requirement *requirement, bool *ret_reported)
{
    const struct entries *entries = &work->govern->entries;
    const struct tally_hash *root = &work->event->judged.manifest_root;
    uint32_t count = 0;
    enum tally_err err = results_count(entries, root, &count);

    for (uint32_t i = 0; i < count && err == TALLY_OK && !*ret_reported; i++) {
        struct measurement earlier;
        struct result result;

        err = result_get(entries, root, i, &result);
        if (err != TALLY_OK || result.kind != work->kind ||
            !bytes_equal(result.suite, text_bytes(work->event->judged.suite)))
            continue;
        err = measurement_get(entries, &result, i, &earlier);
        *ret_reported =
            err == TALLY_OK && thresholds_judge(&requirement->thresholds, &earlier.metrics,
                                                NULL, NULL) != THRESHOLD_LACKING;
    }
    return err;
}

static enum tally_err by_requirement(struct work *work, const struct requirement *requirement)
{
    struct threshold_miss miss;
    char text[THRESHOLD_TEXT_SIZE];
    bool demanded = requirement->suite[0] != '\0';
    /* Relative limits are not judged here, so they alone cannot make a result a pass. */
    enum recheck found =
        thresholds_have_absolute(&requirement->thresholds) ? RECHECK_MET : RECHECK_NONE;
    enum tally_err err = TALLY_OK;

    if (!requirement_limits(requirement, work->kind, text_bytes(work->event->judged.suite)))
        return TALLY_OK;
    (void)thresholds_judge(&requirement->thresholds, &work->event->metrics, NULL, &miss);
    if (miss.outcome == THRESHOLD_LACKING) {
        if (!demanded) err = was_reported(work, requirement, &demanded);
        found = demanded ? RECHECK_LACKING : RECHECK_NONE;
    }
    if (miss.outcome == THRESHOLD_MISSED && work->found != RECHECK_MISSED) {
        found = RECHECK_MISSED;
        work->text = (const char *)arena_copy(work->govern->entries.arena,
                                              text_bytes(threshold_miss_text(&miss, text)))
                         .data;
        if (work->text == NULL) return TALLY_E_NO_MEMORY;
    }
    if (found > work->found) work->found = found;
    return err;
}

/* A withdrawn approval has no terms. An approval that has expired, or whose version has ended,
 * is not current either. */
static enum tally_err by_approval(struct work *work, const char *version,
                                  struct bytes environment)
{
    const struct entries *entries = &work->govern->entries;
    struct subject_state state = {.ended = false};
    struct terms terms;
    bool found;
    enum tally_err err = terms_get(entries, version, environment, &terms);

    if (err == TALLY_OK)
        err = subject_state_find(entries, version, strlen(version), &found, &state);
    if (err != TALLY_OK || state.ended ||
        (terms.expires_ms != 0 && terms.expires_ms <= work->govern->time_ms))
        return err;
    for (uint32_t i = 0; i < terms.requirements.count && err == TALLY_OK; i++)
        err = by_requirement(work, &terms.requirements.items[i]);
    return err;
}

enum tally_err recheck_evaluation(const struct govern *govern, const struct event *event,
                                  enum recheck *ret_recheck, const char **ret_text)
{
    const struct tally_hash *root = &event->judged.manifest_root;
    struct work work = {govern, event, evidence_kind(event), RECHECK_NONE, ""};
    struct names environments, versions;
    enum tally_err err = limited_environments_get(&govern->entries, root, &environments);

    for (uint32_t i = 0; i < environments.count && err == TALLY_OK; i++) {
        const struct bytes environment = text_bytes(environments.items[i]);

        err = verdict_versions(&govern->entries, root, environment, &versions);
        for (uint32_t k = 0; k < versions.count && err == TALLY_OK; k++)
            err = by_approval(&work, versions.items[k], environment);
    }
    *ret_recheck = work.found;
    *ret_text = work.text;
    return err;
}
