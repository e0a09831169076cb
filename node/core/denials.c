#include "core/denials.h"

#include <string.h>

static struct denials_account *account_get(struct denials *denials, const struct tally_hash *id)
{
    struct denials_account *account;

    for (uint64_t i = 0; i < denials->opened && i < DENIALS_ACCOUNTS; i++) {
        account = &denials->accounts[i];
        if (memcmp(account->id.bytes, id->bytes, sizeof id->bytes) == 0) return account;
    }
    account = &denials->accounts[denials->opened++ % DENIALS_ACCOUNTS];
    *account = (struct denials_account){.id = *id};
    return account;
}

bool denials_admit(struct denials *denials, const struct ledger_barred *barred)
{
    struct denials_account *account;

    if (barred->events_count == 0) return true;
    if (barred->events_count > LEDGER_BARRED_EVENTS) return false;
    account = account_get(denials, &barred->account);
    for (uint32_t i = 0; i < account->batches_count; i++) {
        if (account->batches[i] == barred->batch_id) return true;
    }
    if (account->events_count + barred->events_count > LEDGER_BARRED_EVENTS) return false;
    account->events_count += barred->events_count;
    account->batches[account->batches_count++] = barred->batch_id;
    return true;
}
