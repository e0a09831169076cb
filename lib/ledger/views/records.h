/* records - Iterates over the events of a subject or a type, by the record index of a store.
 *
 *     while (records_next(&records, &err)) if (records.allowed) ...
 *
 * One thread may use an iterator. Errors are those of ledger_read_leaf(). */
#ifndef VIEWS_RECORDS_H
#define VIEWS_RECORDS_H

#include "formats/record/record.h"
#include "ledger/ledger.h"

enum { RECORDS_PART = 64 }; /* indexes that are read at a time */

struct records {
    /* The caller sets these, and zeroes the rest. The first three are as in
     * ledger_read_list(), and `subject` and `type` must not both be empty. */
    const char *subject;
    uint32_t type;
    uint64_t from;
    struct store *store;
    struct arena *scratch; /* each step resets it */
    struct tally_diag *diag;

    /* The current record, until the next step. */
    uint64_t index, time_ms;
    struct bytes leaf;
    bool allowed;
    struct event event; /* only if it was allowed */

    uint64_t indexes[RECORDS_PART];
    uint32_t at, count;
};

/* Steps to the next record. Returns false at the end, and if *err is or becomes an error. */
bool records_next(struct records *records, enum tally_err *err);

#endif
