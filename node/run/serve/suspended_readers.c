#include "run/serve/suspended_readers.h"

#include <stdio.h>

#include "base/scoped.h"
#include "formats/event/suspension.h"
#include "formats/record/batch.h"
#include "governance/authority/compromise.h"
#include "ledger/storage/entries.h"
#include "ledger/views/records.h"

/* The state has only the newest suspension, which may have a milder cause than an earlier
 * one. */
static enum tally_err find_compromise(struct records *records, uint64_t issued_ms,
                                      _Atomic uint64_t *unsearched, const char **ret_why)
{
    enum tally_err err = TALLY_OK;

    while (records_next(records, &err)) {
        if (records->allowed &&
            issued_ms <
                suspension_spares_from(&records->event, records->time_ms, records->scratch)) {
            *ret_why =
                "is older than its holder's suspension for a compromise; ask for a new one";
            break;
        }
        atomic_store(unsearched, records->index + 1);
    }
    return err;
}

static enum tally_err judge_person(struct store *store, const char *name, uint64_t issued_ms,
                                   _Atomic uint64_t *unsearched, const char **ret_why)
{
    char subject[sizeof "principal/" + sizeof((struct reader *)NULL)->name];
    struct principal principal;
    struct governance governance;
    bool found = false, known = false;

    (void)snprintf(subject, sizeof subject, "principal/%s", name);
    if (event_subject_kind(subject, NULL) != SUBJECT_PRINCIPAL) return TALLY_OK;
    SCOPED_ARENA(arena, NULL);
    const struct entries entries = entries_stored(store, arena, NULL);

    TRY(principal_get(&entries, subject, &found, &principal));
    if (!found || hash_is_zero(&principal.suspension)) return TALLY_OK;
    TRY(governance_get(&entries, &governance));
    const struct compromises compromises = compromises_of(&governance);

    TRY(compromise_check_principal(&entries, &compromises, &principal, &known));
    if (principal.suspended) {
        *ret_why =
            "belongs to a principal that is suspended; ask an administrator of the ledger";
        return TALLY_OK;
    }
    struct records records = {subject, EVENT_PRINCIPAL_SUSPENDED, atomic_load(unsearched),
                              store, .scratch = arena};

    return find_compromise(&records, issued_ms, unsearched, ret_why);
}

enum tally_err suspended_reader_judge(struct store *store, struct reader *reader,
                                      const char **ret_why)
{
    *ret_why = NULL;
    TRY(judge_person(store, reader->name, reader->issued_ms, &reader->unsearched[0], ret_why));
    return judge_person(store, reader->person, reader->issued_ms, &reader->unsearched[1],
                        ret_why);
}

bool suspended_reader_may_send(struct store *store, const struct tally_hash *ledger_id,
                               struct bytes encoded)
{
    SCOPED(scoped_arena_close) struct arena *arena = NULL;
    struct ledger_barred barred;
    struct batch batch;

    if (arena_open(0, &arena) != TALLY_OK ||
        batch_decode(encoded, ledger_id, arena, &batch, NULL) != TALLY_OK)
        return false;
    for (uint32_t i = 0; i < batch.events_count; i++)
        if (!event_is_stop(&batch.events[i])) return false;
    return ledger_barred(store, &batch, arena, &barred, NULL) != TALLY_OK ||
           barred.events_count == 0;
}
