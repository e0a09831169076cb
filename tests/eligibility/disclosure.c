/* What the dry run announces, and what the notifier detects. Answers are as in surfaces.c. */
#include <stdio.h>

#include "auditor/report/answers.h"
#include "base/assert.h"
#include "eligibility/driver.h"

void disclosure_put_effects(struct driver *driver, struct bytes event)
{
    const struct ledger_run *run = &driver->run;
    const struct ledger_effects_options options = {.answer_reads =
                                                       ledger_answer_reads(run->ledger)};
    struct tally_effects effects;

    driver_must(driver, ledger_effects(run->store, event, run->chain.time_ms, &options,
                                       driver->scratch, &effects, &driver->diag));
    ASSERT(effects.complete && effects.total == effects.items_count + effects.unseen_total);
    for (size_t i = 0; i < effects.items_count; i++) {
        const struct tally_effect *effect = &effects.items[i];

        if (effect->from_ms != 0) continue;
        surfaces_put_item(&effect->item, effect->item.next_answer);
    }
}

void disclosure_put_remarks(struct driver *driver, struct bytes event)
{
    const struct ledger_run *run = &driver->run;
    const struct ledger_effects_options options = {.answer_reads =
                                                       ledger_answer_reads(run->ledger)};
    struct ledger_event_result result = {0};
    bool slip;

    driver_must(driver, ledger_ask(run->store, event, run->chain.time_ms, &options,
                                   driver->scratch, &result, &slip, &driver->diag));
    for (size_t i = 0; i < result.remarks_count; i++) printf("%s\t", result.remarks[i]);
}

void disclosure_put_requests(struct driver *driver)
{
    struct tally_approvals_result page;

    driver_must(driver, ledger_approvals(driver->run.store, driver->scratch,
                                         &(struct tally_approvals_query){.after = NULL},
                                         driver->run.chain.time_ms, &page, &driver->diag));
    for (size_t i = 0; i < page.approvals_count; i++) {
        const struct tally_approval *row = &page.approvals[i];
        size_t lost = 0;

        if (row->stuck[0] != '\0') continue;
        printf("%s for %s", row->version, row->environment);
        for (size_t k = 0; k < row->votes_count; k++) lost += row->votes[k].lost[0] != '\0';
        printf("|%zu", lost);
        for (size_t k = 0; k < row->demands_count; k++)
            if (row->demands[k].lacks[0] != '\0') printf("|%s", row->demands[k].text);
        printf("\t");
    }
}

static enum tally_err put_change(void *context, const struct answer_change *change)
{
    const struct answer_item *item = change->item;
    char root[2 * TALLY_HASH_BYTES + 1];

    (void)context;
    bytes_hex(item->root.bytes, TALLY_HASH_BYTES, root);
    printf("%s%s %s %s %s;", item->endpoint, item->alias, item->environment, root,
           change->answer->check.answer == TALLY_OK ? "yes" : change->answer->reason);
    return TALLY_OK;
}

static enum tally_err accept_signature(void *context, const struct replay_signature *signature)
{
    (void)context;
    (void)signature;
    return TALLY_OK;
}

void disclosure_put_notices(struct driver *driver)
{
    const struct replay_sink sink = {.signature = accept_signature};
    const struct answers_options options = {.visit = put_change, .diag = &driver->diag};
    struct ledger_run *run = &driver->run;
    struct tally_diag *diag = &driver->diag;
    struct ledger_leaf leaf = {0};
    uint64_t size = 0;

    if (driver->followed == NULL) {
        driver_must(driver, replay_open(&sink, &driver->followed));
        driver->answers = answers_open(driver->followed, &options);
    }
    driver_must(driver, ledger_read_size(run->store, &size, diag));
    for (uint64_t i = replay_size(driver->followed); i < size; i++) {
        struct replay_item item;

        driver_must(driver, ledger_read_next_leaf(run->store, i, driver->scratch, &leaf, diag));
        driver_must(driver, replay_decode(leaf.record, i, driver->scratch, &item, diag));
        driver_must(driver, replay_push(driver->followed, &item, diag));
        ASSERT(!replay_waits(driver->followed)); /* every batch has one event */
        driver_must(driver, answers_follow(driver->answers, &item));
    }
    driver_must(driver, answers_advance(driver->answers, run->chain.time_ms));
}

void disclosure_close(struct driver *driver)
{
    answers_close(driver->answers);
    replay_close(driver->followed);
    driver->answers = NULL;
    driver->followed = NULL;
}
