#include "ledger/views/records.h"

bool records_next(struct records *records, enum tally_err *err)
{
    struct arena *scratch = records->scratch;
    struct ledger_leaf leaf;
    struct record record;
    if (*err == TALLY_OK && records->at == records->count) {
        if (records->count > 0 && records->count < RECORDS_PART) return false;
        records->at = records->count = 0;
        *err = ledger_read_list(records->store, records->subject, records->type, records->from,
                                UINT64_MAX, RECORDS_PART, records->indexes, &records->count,
                                &records->from, records->diag);
    }
    if (*err != TALLY_OK || records->count == 0) return false;
    arena_reset(scratch);
    records->index = records->indexes[records->at++];
    *err = ledger_read_leaf(records->store, records->index, scratch, &leaf, records->diag);
    if (*err == TALLY_OK) *err = record_decode(leaf.record, scratch, &record, records->diag);
    if (*err != TALLY_OK) return false;
    records->time_ms = record.time_ms;
    records->leaf = leaf.record;
    records->allowed = record.kind == RECORD_EVENT && record.event.decision.allowed;
    if (records->allowed) *err = record_event(&record, scratch, &records->event, records->diag);
    return *err == TALLY_OK;
}
