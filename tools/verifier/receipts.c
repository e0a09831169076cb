/* Verifies many receipts with one trust file, so that a shared checkpoint is verified once.
 *
 * The left siblings in a record's inclusion path are the subtrees of all earlier records. They
 * give the root of the log before and after the record, so a follower needs no consistency
 * proof to know that consecutive records belong to one history. */
#include "receipts.h"

#include <jansson.h>
#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/decimal.h"
#include "base/text/lines.h"
#include "crypto/hash.h"
#include "formats/receipt/receipt.h"
#include "formats/stops/stop_keys.h"
#include "governance/rule_table/rules.h"
#include "program/allocated.h"

struct prefix_roots {
    struct tally_hash before, after;
};

/* The path has been verified for a tree of `size` leaves. */
static struct prefix_roots prefix_roots(const struct tlogproof *proof, uint64_t size,
                                        const struct tally_hash *leaf)
{
    struct prefix_roots roots = {.after = *leaf};
    bool empty = true;
    uint32_t used = 0;

    hash_sha256(NULL, 0, &roots.before);
    for (uint64_t node = proof->index, last = size - 1; node > 0; node /= 2, last /= 2) {
        if (node % 2 == 0) {
            if (node < last) used++; /* a right sibling */
            continue;
        }
        ASSERT(used < proof->hashes_count);
        const struct tally_hash *left = &proof->hashes[used++];

        hash_node(left, &roots.after, &roots.after);
        if (empty)
            roots.before = *left;
        else
            hash_node(left, &roots.before, &roots.before);
        empty = false;
    }
    return roots;
}

static json_t *receipt_json(const struct tally_receipt *receipt, const struct tlogproof *proof)
{
    static const char *const verdicts[] = {[TALLY_VERDICT_NONE] = "none",
                                           [TALLY_VERDICT_ALLOWED] = "allow",
                                           [TALLY_VERDICT_DENIED] = "deny",
                                           [TALLY_VERDICT_VOID] = "void"};
    json_t *rules = json_array();
    json_t *object =
        json_pack("{s:s, s:s, s:s, s:s, s:s, s:b}", "verdict", verdicts[receipt->verdict],
                  "kind", receipt->kind, "type", receipt->type, "subject", receipt->subject,
                  "actor", receipt->actor, "unwitnessed", receipt->unwitnessed);
    struct tally_hash leaf;

    hash_leaf(receipt->record, receipt->record_size, &leaf);
    const struct prefix_roots roots = prefix_roots(proof, receipt->size, &leaf);

    ASSERT(object != NULL); /* the texts of a valid record are UTF-8 */
    for (size_t i = 0; i < receipt->failed_rules_count; i++) {
        const uint16_t id = receipt->failed_rules[i];

        out_push_pack(rules, "{s:i, s:s, s:s}", "id", id, "name", rule_name(id), "text",
                      rule_info(id)->text);
    }
    out_put(object, "failed_rules", rules);
    out_put(object, "index", out_json_number(receipt->index));
    out_put(object, "time_ms", out_json_number(receipt->time_ms));
    out_put(object, "event_hash", out_json_hash(receipt->event_hash));
    out_put(object, "record", out_json_hex(receipt->record, receipt->record_size));
    out_put(object, "leaf_hash", out_json_hash(leaf.bytes));
    out_put(object, "size", out_json_number(receipt->size));
    out_put(object, "recovered_ms", out_json_number(receipt_recovered_ms(receipt)));
    out_put(object, "root", out_json_hash(receipt->root));
    out_put(object, "root_before", out_json_hash(roots.before.bytes));
    out_put(object, "root_after", out_json_hash(roots.after.bytes));
    return object;
}

static enum tally_err add_receipt(struct receipt_judge *judge, const char *path, json_t *list,
                                  struct tally_diag *diag)
{
    struct arena *arena = arena_or_stop();
    struct tally_receipt *receipt = NULL;
    enum tally_verdict verdict;
    struct tlogproof proof;
    struct bytes file;
    enum tally_err err = disk_read(path, TLOGPROOF_SIZE_MAX, arena, &file, diag);

    if (err == TALLY_OK) err = receipt_judge(judge, file, NULL, &verdict, &receipt, diag);
    if (err == TALLY_OK) err = lines_tidy((uint8_t *)file.data, &file.size, true, diag);
    if (err == TALLY_OK) err = tlogproof_parse(file.data, file.size, &proof, diag);
    if (err == TALLY_OK && receipt->expires_s != 0 &&
        clock_wall_ms() / 1000 >= receipt->expires_s)
        err = fail(diag, TALLY_E_STALE, "the trust file expired at %s",
                   OUT_TIME_S(receipt->expires_s));
    if (err == TALLY_OK) out_push(list, receipt_json(receipt, &proof));
    tally_receipt_free(receipt);
    arena_close(arena);
    return err;
}

enum tally_err receipts_verify(struct cli *cli, const char *trust_path, char *const *paths)
{
    struct receipt_judge *judge = NULL;
    struct tally_diag diag = {""};
    struct bytes trust;
    enum tally_err err =
        disk_read(trust_path, LIMIT_TRUST_FILE_SIZE, cli->arena, &trust, &diag);

    if (err == TALLY_OK) err = receipt_judge_open(trust, &judge, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    json_t *list = json_array();

    receipt_judge_assume_outsiders(judge, true);
    for (; err == TALLY_OK && *paths != NULL; paths++)
        err = add_receipt(judge, *paths, list, &diag);
    receipt_judge_close(judge);
    if (err == TALLY_OK) return cli_json(cli, "{s:o}", "receipts", list);
    json_decref(list);
    return cli_fail(cli, err, &diag);
}

/* The file has each record after its size, which is four bytes in big-endian order. */
static enum tally_err remember_each(struct stop_position history, struct bytes file,
                                    struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    for (size_t at = 0; err == TALLY_OK && at < file.size;) {
        const size_t end = at + 4;
        size_t size = 0;

        for (; at < end && at < file.size; at++) size = size << 8 | file.data[at];
        if (at != end || size > file.size - at)
            return fail(diag, TALLY_E_MALFORMED, "the file of records ends inside a record");
        err = stop_remember_record(history, bytes_of(file.data + at, size), diag);
        at += size;
    }
    return err;
}

enum tally_err receipts_find_stops(struct cli *cli, const char *recovered_ms, const char *path)
{
    enum { FILE_SIZE_MAX = 256 * 1024 * 1024 };
    struct stop_position history = {.size = 0};
    struct tally_diag diag = {""};
    struct bytes file;

    if (!decimal_parse(recovered_ms, strlen(recovered_ms), UINT64_MAX, &history.recovered_ms))
        return cli_invalid(cli, "'%s' is not the time of a recovery", recovered_ms);
    enum tally_err err = disk_read(path, FILE_SIZE_MAX, cli->arena, &file, &diag);

    if (err == TALLY_OK) err = remember_each(history, file, &diag);
    return err == TALLY_OK ? cli_json(cli, "{}") : cli_fail(cli, err, &diag);
}
