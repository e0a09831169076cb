/* member - what tests ask of a member, and no command answers.
 *
 *   member derived DATA_DIR
 *       has it derived, while it ran, what a new member would derive from the same blocks? It
 *       does not run now.
 *
 *   member propose-passkey DATA_DIR KEYFILE PENDING_FILE
 *       adds two blocks to the log of a stopped leader, without checking them. The first
 *       has the file's batch. The second also has a batch that a passkey signed.
 *
 * It ends with status 1 when the answer is no. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/os/disk.h"
#include "crypto/keys/keyfile.h"
#include "formats/event/level.h"
#include "ledger/ledger.h"
#include "support/authenticator.h"
#include "support/ledger/ledger_run.h"
#include "support/store_mem.h"

enum { READ_BLOCKS = 64 };

static void must(enum tally_err err, const struct tally_diag *diag)
{
    if (err == TALLY_OK) return;
    (void)fprintf(stderr, "member: %s: %s\n", tally_err_text(err), diag->text);
    exit(EXIT_FAILURE);
}

/* A store that knows nothing but the first `last` blocks, and applied them. */
static struct store *store_again(struct store *from, uint64_t last)
{
    struct tally_diag diag = {{0}};
    struct ledger_block_result result;
    struct ledger *ledger = NULL;
    struct store *to = NULL;

    must(store_mem_open(&to), &diag);
    for (uint64_t next = 1; next <= last;) {
        struct store_block *blocks = NULL;
        size_t count = 0;

        must(store_read(from, next, READ_BLOCKS, SIZE_MAX, &blocks, &count, &diag), &diag);
        if (last - next + 1 < count) count = (size_t)(last - next + 1);
        const struct store_append append = {.blocks = blocks, .blocks_count = count};

        must(store_append(to, &append, &diag), &diag);
        if (ledger == NULL) must(ledger_open(to, &ledger, &diag), &diag);
        for (size_t i = 0; i < count; i++) {
            must(ledger_apply(ledger, blocks[i].data, false, &result, &diag), &diag);
            must(ledger_flush(ledger, &diag), &diag);
        }
        free(blocks);
        next += count;
    }
    ledger_close(ledger);
    return to;
}

struct search {
    struct store *store;
    enum store_family family;
    bool found;
};

static bool find(void *context, struct bytes key, struct bytes value)
{
    struct search *search = context;
    struct store_value there = {0};

    search->found = store_get(search->store, search->family, key, &there, NULL) == TALLY_OK &&
                    bytes_equal(bytes_of(there.data, there.size), value);
    store_value_free(&there);
    return search->found;
}

/* Key by key: scans of a store on disk do not see the scattered ones that wait. */
static bool has_all_of(struct store *store, struct store *other, enum store_family family)
{
    struct search search = {.store = store, .family = family, .found = true};
    struct tally_diag diag = {{0}};

    must(store_scan_back(other, family, (struct bytes){0}, find, &search, &diag), &diag);
    return search.found;
}

static int compare(const char *data)
{
    static const char *const names[] = {"records", "nodes", "state", "index"};
    struct tally_diag diag = {{0}};
    struct ledger *ledger = NULL;
    struct store *kept = NULL, *again;
    char path[4096];
    int status = EXIT_SUCCESS;

    (void)snprintf(path, sizeof path, "%s/db", data);
    must(store_rocksdb_open_read_only(path, &kept, &diag), &diag);
    must(ledger_open(kept, &ledger, &diag), &diag);
    again = store_again(kept, ledger_applied(ledger));
    for (enum store_family family = STORE_RECORDS; family < STORE_META; family++) {
        if (has_all_of(kept, again, family) && has_all_of(again, kept, family)) continue;
        (void)printf("%s: its %s are not those of its blocks\n", data, names[family]);
        status = EXIT_FAILURE;
    }
    if (status == EXIT_SUCCESS)
        (void)printf("%" PRIu64 " records of %" PRIu64 " blocks\n", ledger_size(ledger),
                     ledger_applied(ledger));
    ledger_close(ledger);
    store_close(kept);
    store_close(again);
    return status;
}

/* Returns the end of the log, and gives the fixture the keys of its last leader. */
static struct fixture_chain chain_of(struct store *store, const char *key_path,
                                     struct fixture *fixture)
{
    struct tally_diag diag = {{0}};
    struct store_block *blocks = NULL;
    struct block_header last;
    size_t count = 0;

    must(store_read(store, store_last(store), 1, SIZE_MAX, &blocks, &count, &diag), &diag);
    must(block_header_decode(blocks[0].data, &last, &diag), &diag);
    free(blocks);
    struct fixture_chain chain = {
        .index = last.index, .term = last.term, .time_ms = last.time_ms, .leader = last.leader};
    block_hash(&last, &chain.hash);
    must(keyfile_node_load(key_path, &fixture->members[last.leader - 1], &diag), &diag);
    return chain;
}

/* A batch that a passkey signed, for the same ledger as the batch `other`. */
static struct bytes passkey_batch(struct fixture *fixture, struct bytes other)
{
    const struct authenticator key =
        authenticator_new(PUBKEY_PASSKEY_ES256, 1, "https://tally.example");
    const struct event_signer required = {.key_id = key.id, .meaning = MEANING_AUTHOR};
    const struct batch_signer *signers;
    struct tally_diag diag = {{0}};
    const struct bytes *events;
    uint32_t events_count, signers_count;
    struct event first;

    must(batch_split(other, fixture->arena, &events, &events_count, &signers, &signers_count,
                     &diag),
         &diag);
    must(event_decode(events[0], fixture->arena, &first, &diag), &diag);
    const struct fixture_spec spec = {.type = EVENT_MODEL_CREATED,
                                      .who = FIXTURE_AUTHOR,
                                      .signers = &required,
                                      .signers_count = 1,
                                      .ledger_id = &first.ledger_id};
    const struct bytes event = fixture_event(fixture, &spec);
    const struct batch_signer signer =
        authenticator_sign(&key, event, MEANING_AUTHOR, fixture->arena);
    return batch_encode(&event, 1, &signer, 1, fixture->arena);
}

static int propose_passkey(const char *data, const char *key_path, const char *pending_path)
{
    enum { FIRST_LINE_SIZE = sizeof "tally-pending v1" };
    struct tally_diag diag = {{0}};
    struct bytes file, batches[2];
    struct store *store = NULL;
    struct fixture fixture;
    char path[4096];

    fixture_open(&fixture, 1);
    must(disk_read(pending_path, LIMIT_BLOCK_SIZE, fixture.arena, &file, &diag), &diag);
    batches[0] = bytes_of(file.data + FIRST_LINE_SIZE, file.size - FIRST_LINE_SIZE);
    batches[1] = passkey_batch(&fixture, batches[0]);
    (void)snprintf(path, sizeof path, "%s/db", data);
    must(store_rocksdb_open(path, &store, &diag), &diag);
    struct fixture_chain chain = chain_of(store, key_path, &fixture);
    for (size_t count = 1; count <= 2; count++) {
        const struct bytes encoded =
            fixture_block_events(&fixture, &chain, false, batches, count);
        const struct store_block block = {.index = chain.index, .data = encoded};

        must(store_append(store, &(struct store_append){.blocks = &block, .blocks_count = 1},
                          &diag),
             &diag);
    }
    store_close(store);
    fixture_close(&fixture);
    return EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    if (sign_init() != TALLY_OK) return EXIT_FAILURE;
    if (argc == 3 && strcmp(argv[1], "derived") == 0) return compare(argv[2]);
    if (argc == 5 && strcmp(argv[1], "propose-passkey") == 0)
        return propose_passkey(argv[2], argv[3], argv[4]);
    (void)fprintf(stderr, "usage: member derived DATA_DIR\n"
                          "       member propose-passkey DATA_DIR KEYFILE PENDING_FILE\n");
    return EXIT_FAILURE;
}
