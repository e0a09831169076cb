/* An entry has the values of the columns in order. A text or a list follows its size, and a
 * record is kept as its index and leaf. Only the process that wrote an entry reads it, so
 * numbers keep the machine's representation. */
#include "auditor/report/rows/row_spool.h"

#include <errno.h>
#include <stdlib.h>
#include <tally/gate.h>

#include "base/os/scratch.h"
#include "ledger/replay/replay.h"

/* ---- writing ---- */

static void put_number(FILE *to, uint64_t number)
{
    (void)fwrite(&number, sizeof number, 1, to);
}

static void put_bytes(FILE *to, struct bytes bytes)
{
    put_number(to, bytes.size);
    (void)fwrite(bytes.data, 1, bytes.size, to);
}

static void put_texts(FILE *to, const struct row_texts *texts)
{
    put_number(to, texts->count);
    for (size_t i = 0; i < texts->count; i++) put_bytes(to, text_bytes(texts->items[i]));
}

static void put_cause(FILE *to, const struct tally_cause *cause)
{
    put_bytes(to, text_bytes(cause->kind));
    put_number(to, cause->record);
    put_bytes(to, text_bytes(cause->subject));
    put_number(to, cause->deadline_ms);
    put_bytes(to, text_bytes(cause->suite));
    put_bytes(to, text_bytes(cause->runs_on));
    put_bytes(to, text_bytes(cause->unmet));
}

static void put_warnings(FILE *to, const struct row_warnings *warnings)
{
    put_number(to, warnings->count);
    for (size_t i = 0; i < warnings->count; i++) {
        put_cause(to, &warnings->causes[i]);
        put_bytes(to, text_bytes(warnings->items[i].text));
    }
}

static void put_observed(FILE *to, const struct row_observed *observed)
{
    put_number(to, observed->text != NULL);
    if (observed->text == NULL) return;
    put_bytes(to, text_bytes(observed->text));
    put_number(to, observed->running_ms.value);
    put_number(to, observed->stopped_ms.value);
    put_number(to, observed->unobserved_ms.value);
    put_number(to, observed->overdue_ms.value);
    put_number(to, observed->stopped_since_ms);
    put_number(to, observed->overdue_since_ms);
    put_number(to, observed->confirmed_ms);
}

static void put_refusals(FILE *to, const struct row_refusals *refusals)
{
    put_number(to, refusals->count);
    for (size_t i = 0; i < refusals->count; i++) {
        put_number(to, refusals->items[i].from_ms);
        put_number(to, refusals->items[i].until_ms);
        put_bytes(to, text_bytes(refusals->items[i].reason));
        put_bytes(to, text_bytes(refusals->items[i].why));
        put_cause(to, &refusals->items[i].cause);
        put_observed(to, &refusals->items[i].observed);
    }
}

static void put_record(FILE *to, const struct replay_item *item)
{
    put_number(to, item->record.index);
    put_bytes(to, item->leaf);
}

static void put_value(FILE *to, const struct row_column *column, const void *value)
{
    switch (column->type) {
    case COLUMN_TEXT:
        put_bytes(to, text_bytes(*(const char *const *)value));
        break;
    case COLUMN_TEXTS:
        put_texts(to, value);
        break;
    case COLUMN_WARNINGS:
        put_warnings(to, value);
        break;
    case COLUMN_REFUSALS:
        put_refusals(to, value);
        break;
    case COLUMN_CAUSE:
        put_cause(to, value);
        break;
    case COLUMN_DETAILS:
        put_record(to, *(const struct replay_item *const *)value);
        break;
    case COLUMN_WORD:
    case COLUMN_NUMBER:
    case COLUMN_OPTIONAL_NUMBER:
    case COLUMN_ESTIMATE:
    case COLUMN_TIME:
    case COLUMN_DURATION:
    case COLUMN_HASH:
        (void)fwrite(value, column->size, 1, to);
        break;
    }
}

enum tally_err row_spool_add(struct spool *spool, const struct row_layout *layout,
                             const void *members, struct tally_diag *diag)
{
    char *entry = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&entry, &size);

    if (to == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < layout->count; i++)
        put_value(to, &layout->columns[i], column_value(&layout->columns[i], members));
    const bool written = ferror(to) == 0;
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (fclose(to) == 0 && written) err = spool_add(spool, 0, bytes_of(entry, size), diag);
    free(entry);
    return err;
}

/* ---- reading ---- */

static uint64_t get_number(struct bytes_reader *from)
{
    uint64_t number;

    bytes_get_copy(from, &number, sizeof number);
    return number;
}

/* Reads the size of a text or a list, which cannot exceed that of the rest of the entry. */
static size_t get_size(struct bytes_reader *from)
{
    const uint64_t size = get_number(from);

    if (size > from->size - from->at) from->bad = true;
    return from->bad ? 0 : (size_t)size;
}

static struct bytes get_bytes(struct bytes_reader *from, struct region *region)
{
    const size_t size = get_size(from);

    return region_copy(region, bytes_of(bytes_get(from, size), size));
}

static const char *get_text(struct bytes_reader *from, struct region *region)
{
    return (const char *)get_bytes(from, region).data;
}

static struct row_texts get_texts(struct bytes_reader *from, struct region *region)
{
    const size_t count = get_size(from);
    const char **items = region_zalloc(region, count, sizeof *items);

    for (size_t i = 0; i < count; i++) items[i] = get_text(from, region);
    return (struct row_texts){count, items};
}

static struct tally_cause get_cause(struct bytes_reader *from, struct region *region)
{
    struct tally_cause cause;

    cause.kind = get_text(from, region);
    cause.record = get_number(from);
    cause.subject = get_text(from, region);
    cause.deadline_ms = get_number(from);
    cause.suite = get_text(from, region);
    cause.runs_on = get_text(from, region);
    cause.unmet = get_text(from, region);
    return cause;
}

static struct row_warnings get_warnings(struct bytes_reader *from, struct region *region)
{
    const size_t count = get_size(from);
    struct tally_warning *items = region_zalloc(region, count, sizeof *items);
    struct tally_cause *causes = region_zalloc(region, count, sizeof *causes);

    for (size_t i = 0; i < count; i++) {
        causes[i] = get_cause(from, region);
        items[i] =
            (struct tally_warning){causes[i].kind, get_text(from, region), causes[i].record};
    }
    return (struct row_warnings){count, items, causes};
}

static struct row_observed get_observed(struct bytes_reader *from, struct region *region)
{
    struct row_observed observed = {.text = NULL};

    if (get_number(from) == 0) return observed;
    observed.text = get_text(from, region);
    observed.running_ms = (struct optional_number){true, get_number(from)};
    observed.stopped_ms = (struct optional_number){true, get_number(from)};
    observed.unobserved_ms = (struct optional_number){true, get_number(from)};
    observed.overdue_ms = (struct optional_number){true, get_number(from)};
    observed.stopped_since_ms = get_number(from);
    observed.overdue_since_ms = get_number(from);
    observed.confirmed_ms = get_number(from);
    return observed;
}

static struct row_refusals get_refusals(struct bytes_reader *from, struct region *region)
{
    const size_t count = get_size(from);
    struct row_refusal *items = region_zalloc(region, count, sizeof *items);

    for (size_t i = 0; i < count; i++) {
        items[i].from_ms = get_number(from);
        items[i].until_ms = get_number(from);
        items[i].reason = get_text(from, region);
        items[i].why = get_text(from, region);
        items[i].cause = get_cause(from, region);
        items[i].observed = get_observed(from, region);
    }
    return (struct row_refusals){count, items};
}

static const struct replay_item *get_record(struct bytes_reader *from, struct region *region)
{
    struct replay_item *item = region_alloc(region, sizeof *item);
    const uint64_t index = get_number(from);
    const struct bytes leaf = get_bytes(from, region);

    if (replay_decode(leaf, index, region_arena(region), item, NULL) != TALLY_OK)
        from->bad = true;
    return item;
}

static void get_value(struct bytes_reader *from, const struct row_column *column,
                      struct region *region, void *value)
{
    switch (column->type) {
    case COLUMN_TEXT:
        *(const char **)value = get_text(from, region);
        break;
    case COLUMN_TEXTS:
        *(struct row_texts *)value = get_texts(from, region);
        break;
    case COLUMN_WARNINGS:
        *(struct row_warnings *)value = get_warnings(from, region);
        break;
    case COLUMN_REFUSALS:
        *(struct row_refusals *)value = get_refusals(from, region);
        break;
    case COLUMN_CAUSE:
        *(struct tally_cause *)value = get_cause(from, region);
        break;
    case COLUMN_DETAILS:
        *(const struct replay_item **)value = get_record(from, region);
        break;
    case COLUMN_WORD:
    case COLUMN_NUMBER:
    case COLUMN_OPTIONAL_NUMBER:
    case COLUMN_ESTIMATE:
    case COLUMN_TIME:
    case COLUMN_DURATION:
    case COLUMN_HASH:
        bytes_get_copy(from, value, column->size);
        break;
    }
}

enum tally_err row_spool_decode(struct bytes entry, const struct row_layout *layout,
                                struct region *region, const void **ret_members,
                                struct tally_diag *diag)
{
    struct bytes_reader from = bytes_reader(entry.data, entry.size);
    char *members = region_zalloc(region, 1, layout->size);

    for (size_t i = 0; i < layout->count; i++)
        get_value(&from, &layout->columns[i], region, members + layout->columns[i].offset);
    *ret_members = members;
    return bytes_reader_done(&from) ? TALLY_OK : scratch_failed(strerror(EIO), diag);
}
