#include "auditor/report/serving.h"

#include <stdlib.h>

#include "base/text/text.h"
#include "ledger/answers/check.h"

/* Endpoints have no alias, and so come first. */
static int compare_targets(const void *a, const void *b)
{
    const struct report_target *x = a, *y = b;
    int order = strcmp(x->alias, y->alias);

    if (order == 0) order = strcmp(x->endpoint, y->endpoint);
    return order != 0 ? order : strcmp(x->environment, y->environment);
}

enum tally_err report_serving_read(struct report *report, struct report_targets *ret_targets)
{
    struct places places;
    const enum tally_err err =
        places_read(report->replay, report->arena, &places, &report->refusal);
    struct report_target *targets = arena_zalloc(report->arena, places.count, sizeof *targets);

    *ret_targets = (struct report_targets){.count = 0};
    if (targets == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < places.count; i++) {
        const struct place *place = &places.items[i];

        targets[i] = (struct report_target){"", "", place->environment, place->served};
        if (place->alias == NULL)
            targets[i].endpoint = place->subject;
        else
            targets[i].alias =
                arena_printf(report->arena, "%s@%s", place->subject, place->alias);
        if (targets[i].alias == NULL) return TALLY_E_NO_MEMORY;
    }
    qsort(targets, places.count, sizeof *targets, compare_targets);
    *ret_targets = (struct report_targets){places.count, targets};
    return err;
}

enum tally_err report_serving_visit(struct report *report, report_target_visitor *visit)
{
    struct report_targets targets;
    enum tally_err err = report_serving_read(report, &targets);

    for (uint32_t i = 0; i < targets.count && err == TALLY_OK; i++)
        err = visit(report, &targets.items[i]);
    return err;
}

enum tally_err report_serving_answer(struct report *report, const struct report_target *target,
                                     const struct served *item,
                                     struct eligibility *ret_eligibility)
{
    struct entries entries = *report_entries(report);
    struct eligibility_question question = {.root = item->manifest_root,
                                            .environment = text_bytes(target->environment),
                                            .endpoint = text_or_null(target->endpoint),
                                            .time_ms = report_moment(report)};

    entries.arena = report->arena; /* the question resets the replay's */
    const enum tally_err err = check_model_of(&entries, &target->served, item, &question.model);

    return err == TALLY_OK ? replay_eligibility(report->replay, &question, ret_eligibility,
                                                &report->refusal)
                           : err;
}
