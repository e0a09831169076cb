#include "server/api/page.h"

#include <inttypes.h>
#include <stdlib.h>

#include "formats/record/record.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"

enum { PAGE_SIZE_MAX = 2 * 1024 * 1024, ARENA_SIZE_MAX = 32 * 1024 * 1024 };

static enum tally_err invalid(enum tally_err err)
{
    return err == TALLY_E_NO_MEMORY ? err : TALLY_E_PROOF;
}

enum tally_err page_record(struct call *call, struct tally_bytes record)
{
    struct bytes json;
    const enum tally_err err = record_json_encode(bytes_of(record.data, record.size), false,
                                                  rule_name, call->arena, &json, &call->diag);

    return err == TALLY_OK ? call_bytes(call, "application/json", json) : invalid(err);
}

bool page_cursor_parse(const char *text, struct tally_log_cursor *ret_cursor)
{
    uint64_t *const parts[] = {&ret_cursor->next, &ret_cursor->recovered_ms,
                               &ret_cursor->first_recovery};

    for (size_t i = 0; i < 3; i++) {
        char *end = NULL;

        if (*text < '0' || *text > '9') return false;
        *parts[i] = strtoull(text, &end, 10);
        if (*parts[i] > INT64_MAX || *end != (i < 2 ? '-' : '\0')) return false;
        text = end + 1;
    }
    return (ret_cursor->recovered_ms == 0) == (ret_cursor->first_recovery == 0);
}

static void print_position(FILE *file, struct tally_log_cursor cursor, uint64_t lost_from)
{
    (void)fprintf(file,
                  ",\"next\":%" PRIu64 ",\"cursor\":\"%" PRIu64 "-%" PRIu64 "-%" PRIu64 "\"",
                  cursor.next, cursor.next, cursor.recovered_ms, cursor.first_recovery);
    if (cursor.first_recovery != 0)
        (void)fprintf(file, ",\"first_recovery\":%" PRIu64, cursor.first_recovery);
    if (lost_from != 0) (void)fprintf(file, ",\"lost_from\":%" PRIu64, lost_from);
}

static enum tally_err print(FILE *file, const struct tally_bytes *records, size_t count,
                            struct tally_log_cursor cursor, uint64_t lost_from,
                            struct arena *arena, struct tally_diag *diag)
{
    size_t size = 0;

    (void)fputs("{\"records\":[", file);
    for (size_t i = 0; i < count; i++) {
        const struct bytes bytes = bytes_of(records[i].data, records[i].size);
        struct record record;
        struct bytes json;

        arena_reset(arena, ARENA_SIZE_MAX);
        const enum tally_err err =
            size < PAGE_SIZE_MAX
                ? record_json_encode(bytes, false, rule_name, arena, &json, diag)
                : record_decode(bytes, arena, &record, diag);
        if (err != TALLY_OK) return invalid(err);
        if (size >= PAGE_SIZE_MAX) {
            cursor.next = record.index;
            break;
        }
        (void)fprintf(file, "%s%s", i == 0 ? "" : ",", (const char *)json.data);
        size += json.size;
    }
    (void)fputc(']', file);
    print_position(file, cursor, lost_from);
    (void)fputs("}\n", file);
    return ferror(file) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

enum tally_err page_records(struct call *call, const struct tally_bytes *records, size_t count,
                            struct tally_log_cursor cursor, uint64_t lost_from)
{
    struct arena *arena = NULL;
    char *text = NULL;
    size_t size = 0;
    FILE *file = open_memstream(&text, &size);

    if (file == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = arena_open(ARENA_SIZE_MAX, &arena);
    if (err == TALLY_OK)
        err = print(file, records, count, cursor, lost_from, arena, &call->diag);
    if (fclose(file) != 0) err = TALLY_E_NO_MEMORY;
    if (err == TALLY_OK) err = call_bytes(call, "application/json", bytes_of(text, size));
    arena_close(arena);
    free(text);
    return err;
}
