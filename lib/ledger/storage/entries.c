#include "ledger/storage/entries.h"

#include "base/work.h"
#include "governance/state/subject.h"

static const enum store_family families[] = {
    [ENTRY_STATE] = STORE_STATE, [ENTRY_META] = STORE_META, [ENTRY_RECORD] = STORE_RECORDS};

static enum tally_err get_pending(void *context, const struct entry_key *key,
                                  struct arena *arena, struct bytes *ret_value,
                                  struct tally_diag *diag)
{
    const enum tally_err err = state_get(
        context, families[key->family], bytes_of(key->data, key->size), arena, ret_value, diag);

    return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
}

static enum tally_err put_pending(void *context, const struct entry_key *key,
                                  struct bytes value)
{
    return state_set(context, families[key->family], bytes_of(key->data, key->size), value);
}

static enum tally_err find_subject(void *context, const struct entry_key *key, bool *ret_found,
                                   struct subject_state *ret_subject_state,
                                   struct tally_diag *diag)
{
    struct state_subject *now = NULL;
    const enum tally_err err =
        state_subject(context, bytes_of(key->data, key->size), &now, diag);

    if (err != TALLY_OK) return err;
    work_charge(WORK_ACCESS);
    *ret_found = now->found;
    *ret_subject_state = now->subject_state;
    return TALLY_OK;
}

struct entries entries_pending(struct ledger_state *state, struct arena *arena)
{
    return (struct entries){.get = get_pending,
                            .put = put_pending,
                            .subject = find_subject,
                            .context = state,
                            .arena = arena};
}

static enum tally_err get_stored(void *context, const struct entry_key *key,
                                 struct arena *arena, struct bytes *ret_value,
                                 struct tally_diag *diag)
{
    struct store_value value;
    const enum tally_err err =
        store_get(context, families[key->family], bytes_of(key->data, key->size), &value, diag);

    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    *ret_value = arena_copy(arena, bytes_of(value.data, value.size));
    store_value_free(&value);
    return ret_value->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

struct entries entries_stored(struct store *store, struct arena *arena, struct tally_diag *diag)
{
    return (struct entries){.get = get_stored, .context = store, .arena = arena, .diag = diag};
}
