#include "formats/note/trust_history.h"

#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/text/decimal.h"
#include "formats/note/trust_text.h"

static const char former[] = "# tally-former ", recovery[] = "# tally-recovery ";

/* ---- lines ---- */

/* Take the next line without its indentation. The last line may lack its newline. */
static bool take_line(struct bytes *rest, struct bytes *ret_line)
{
    if (!trust_take_line(rest, ret_line)) return false;
    *ret_line = trust_unindent(*ret_line);
    return true;
}

/* Take the next line that is neither empty nor a comment. */
static bool take_policy_line(struct bytes *rest, struct bytes *ret_line)
{
    while (take_line(rest, ret_line))
        if (ret_line->size > 0 && ret_line->data[0] != '#') return true;
    return false;
}

/* Parse "<records> <time_ms>". */
static bool parse_end(struct bytes text, struct trust_end *ret_end)
{
    const char *first = (const char *)text.data;
    const char *space = text.size == 0 ? NULL : memchr(first, ' ', text.size);

    if (space == NULL) return false;
    const size_t size = (size_t)(space - first);
    return decimal_parse(first, size, INT64_MAX, &ret_end->records) &&
           decimal_parse(space + 1, text.size - size - 1, INT64_MAX, &ret_end->time_ms);
}

static void put_end(struct bytes_writer *writer, const char *prefix, struct trust_end end)
{
    trust_printf(writer, "%suntil %llu %llu\n", prefix, (unsigned long long)end.records,
                 (unsigned long long)end.time_ms);
}

bool trust_history_line(struct bytes line)
{
    struct bytes text;

    return take_line(&line, &text) &&
           (bytes_skip(&text, text_bytes(former)) || bytes_skip(&text, text_bytes(recovery)));
}

/* ---- reading and writing ---- */

enum tally_err trust_history_read(struct bytes text, struct bytes_writer *writer,
                                  struct trust_end *ret_recovery, struct tally_diag *diag)
{
    struct bytes line;

    *ret_recovery = (struct trust_end){0};
    for (unsigned number = 1; take_line(&text, &line); number++) {
        struct bytes rest = line;
        struct trust_end end;
        bool valid;

        if (bytes_skip(&rest, text_bytes(recovery)))
            valid = bytes_skip(&rest, text_bytes("until ")) && parse_end(rest, ret_recovery);
        else if (bytes_skip(&rest, text_bytes(former)))
            valid = !bytes_skip(&rest, text_bytes("until ")) || parse_end(rest, &end);
        else
            continue;
        if (!valid)
            return fail(diag, TALLY_E_MALFORMED,
                        "trust file: line %u: expected `until <records> <time>`", number);
        trust_put_line(writer, line);
    }
    return TALLY_OK;
}

bool trust_history_has_members(struct bytes history)
{
    struct bytes line;

    while (take_line(&history, &line))
        if (bytes_skip(&line, text_bytes(former))) return true;
    return false;
}

static bool take_recovery(struct bytes *history, struct trust_end *ret_end)
{
    struct bytes line;

    while (take_line(history, &line))
        if (bytes_skip(&line, text_bytes(recovery)) &&
            bytes_skip(&line, text_bytes("until ")) && parse_end(line, ret_end))
            return true;
    return false;
}

bool trust_history_has_recovery(struct bytes history, struct trust_end from)
{
    for (struct trust_end end; take_recovery(&history, &end);)
        if (end.records == from.records && end.time_ms == from.time_ms) return true;
    return false;
}

struct trust_kept trust_history_kept_since(struct bytes history, uint64_t time_ms)
{
    struct trust_kept kept = {.records = UINT64_MAX};

    for (struct trust_end end; take_recovery(&history, &end);) {
        if (end.time_ms > time_ms && end.records < kept.records) kept.records = end.records;
        kept.lists_recovery |= end.time_ms == time_ms;
    }
    return kept;
}

static bool same_policy(struct bytes a, struct bytes b)
{
    struct bytes in_a, in_b;

    while (take_policy_line(&a, &in_a))
        if (!take_policy_line(&b, &in_b) || !bytes_equal(in_a, in_b)) return false;
    return !take_policy_line(&b, &in_b);
}

void trust_history_put_change(struct bytes_writer *writer, struct bytes before,
                              struct bytes after, struct trust_end end)
{
    struct bytes line;

    if (same_policy(before, after)) return;
    while (take_policy_line(&before, &line)) {
        bytes_put_text(writer, former);
        trust_put_line(writer, line);
    }
    put_end(writer, former, end);
}

void trust_history_put_recovery(struct bytes_writer *writer, struct trust_end from)
{
    put_end(writer, recovery, from);
}

/* ---- finding the signers of a checkpoint ---- */

static bool accepts(struct bytes policy, struct bytes note, struct trust_former *candidate)
{
    return trust_parse(policy.data, policy.size, &candidate->trust, NULL) == TALLY_OK &&
           trust_check_members(&candidate->trust, note, true, &candidate->found, NULL) ==
               TALLY_OK;
}

enum tally_err trust_history_find(struct bytes history, struct bytes note,
                                  struct trust_former *ret_former)
{
    struct trust_former *candidate = malloc(sizeof *candidate + history.size);
    enum tally_err err = TALLY_E_NOT_FOUND;
    uint64_t recovered_ms = 0;
    struct bytes line;

    if (candidate == NULL) return TALLY_E_NO_MEMORY;
    uint8_t *text = (uint8_t *)(candidate + 1);
    struct bytes_writer policy = bytes_writer(text, history.size);

    while (take_line(&history, &line)) {
        const bool is_recovery = bytes_skip(&line, text_bytes(recovery));
        struct trust_end end;

        if (!is_recovery && !bytes_skip(&line, text_bytes(former))) continue;
        if (!bytes_skip(&line, text_bytes("until ")) || !parse_end(line, &end)) {
            trust_put_line(&policy, line);
            continue;
        }
        if (is_recovery) recovered_ms = end.time_ms;
        if (is_recovery && err == TALLY_OK && end.records <= ret_former->end.records) {
            ret_former->end.records = end.records;
            ret_former->recovered = true;
        } else if (!is_recovery && accepts(bytes_of(text, policy.at), note, candidate)) {
            *ret_former = *candidate;
            ret_former->end = end;
            ret_former->recovered = false;
            ret_former->recovered_ms = recovered_ms;
            err = TALLY_OK;
        }
        policy.at = 0;
    }
    free(candidate);
    return err;
}
