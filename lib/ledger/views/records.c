#include "ledger/views/records.h"

static enum tally_err read_record(struct records *records, uint64_t index)
{
    struct ledger_leaf leaf;
    struct record record;

    arena_reset(records->scratch, 0);
    enum tally_err err =
        ledger_read_leaf(records->store, index, records->scratch, &leaf, records->diag);

    if (err == TALLY_OK)
        err = record_decode(leaf.record, records->scratch, &record, records->diag);
    if (err != TALLY_OK) return err;
    records->index = index;
    records->time_ms = record.time_ms;
    records->leaf = leaf.record;
    records->allowed = record.kind == RECORD_EVENT && record.event.decision.allowed;
    return records->allowed
               ? record_event(&record, records->scratch, &records->event, records->diag)
               : TALLY_OK;
}

bool records_next(struct records *records, enum tally_err *err)
{
    if (*err == TALLY_OK && records->at == records->count) {
        if (records->count > 0 && records->count < RECORDS_PART) return false;
        records->at = records->count = 0;
        *err = ledger_read_list(records->store, records->subject, records->type, records->from,
                                UINT64_MAX, RECORDS_PART, records->indexes, &records->count,
                                &records->from, records->diag);
    }
    if (*err != TALLY_OK || records->count == 0) return false;
    *err = read_record(records, records->indexes[records->at++]);
    return *err == TALLY_OK;
}
