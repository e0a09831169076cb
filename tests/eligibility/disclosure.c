/* What the dry run announces, and what the notifier detects. Answers are as in surfaces.c. */
#include <stdio.h>

#include "base/assert.h"
#include "eligibility/driver.h"
#include "server/notify/answers.h"

void disclosure_put_effects(struct driver *driver, struct bytes event)
{
    const struct ledger_run *run = &driver->run;
    const struct ledger_effects_options options = {.answer_reads =
                                                       ledger_answer_reads(run->ledger)};
    struct tally_effects effects;

    driver_must(driver, ledger_effects(run->store, event, run->chain.time_ms, &options,
                                       driver->scratch, &effects, &driver->diag));
    ASSERT(effects.complete && effects.total == effects.items_count);
    for (size_t i = 0; i < effects.items_count; i++) {
        const struct tally_effect *effect = &effects.items[i];

        if (effect->from_ms != 0) continue;
        surfaces_put_item(&effect->item, effect->item.next_answer);
    }
}

static enum tally_err put_change(void *context, const struct answer_change *change)
{
    const struct answer_item *item = change->item;
    char root[2 * TALLY_HASH_BYTES + 1];

    (void)context;
    bytes_hex(item->root.bytes, TALLY_HASH_BYTES, root);
    printf("%s%s %s %s %s;", item->endpoint, item->alias, item->environment, root,
           change->answer->reason);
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
        driver_must(driver, answers_open(driver->followed, &options, &driver->answers));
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
