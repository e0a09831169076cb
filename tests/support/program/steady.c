/* steady - clients as a service has them: opened once, and appending all the time.
 *
 *   steady KEYFILE LEDGER_ID CA CLIENTS URLS
 *
 * KEYFILE is a principal's secret key, LEDGER_ID hex, CA and URLS as in tally/client.h. For
 * each append that was acknowledged it prints a line: milliseconds of the monotonic clock when
 * it was sent and when its answer was there. It ends when it is killed. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/client.h>

#include "base/os/clock.h"
#include "command/cluster/bench.h"
#include "crypto/secret.h"
#include "formats/record/batch.h"

enum { CLIENTS_MAX = 64, EVENT_SIZE = 512 };

struct steady {
    struct user_key key;
    struct tally_hash ledger_id;
    struct tally_client_options options;
    struct bytes event; /* one encoded event; its id is replaced in every copy */
    size_t id_offset;
};

static void fail(const char *what, enum tally_err err, const struct tally_diag *diag)
{
    fprintf(stderr, "steady: %s: %s: %s\n", what, tally_err_text(err), diag->text);
    exit((int)err);
}

/* A batch of one new event. */
static struct bytes make_batch(const struct steady *steady, struct arena *arena)
{
    uint8_t *copy = arena_alloc(arena, steady->event.size);
    struct batch_signer signer;
    uint8_t random[10];

    if (copy == NULL) abort();
    secret_random(random, sizeof random);
    memcpy(copy, steady->event.data, steady->event.size);
    event_id_make(clock_wall_ms(), random, copy + steady->id_offset);
    const struct bytes event = bytes_of(copy, steady->event.size);
    if (batch_sign_by(&event, 1, &steady->ledger_id, MEANING_AUTHOR, &steady->key.signer,
                      &signer, NULL) != TALLY_OK)
        abort();
    return batch_encode(&event, 1, &signer, 1, arena);
}

static void *append(void *context)
{
    const struct steady *steady = context;
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = tally_client_open(&steady->options, &client, &diag);
    while (err == TALLY_OK) {
        const struct tally_append_result *result = NULL;

        arena_reset(arena);
        const struct bytes batch = make_batch(steady, arena);
        const uint64_t sent_ms = clock_monotonic_ms();
        err = tally_client_append(client, batch.data, batch.size, TALLY_ACK_COMMITTED, &result,
                                  &diag);
        if (err == TALLY_OK) {
            printf("%llu %llu\n", (unsigned long long)sent_ms,
                   (unsigned long long)clock_monotonic_ms());
            tally_client_result_free(result);
        } else if (tally_err_retry(err)) {
            err = TALLY_OK; /* another event is as good */
        }
    }
    fail("append", err, &diag);
    return NULL;
}

int main(int argc, char **argv)
{
    struct steady steady = {.options = {.urls = argc > 5 ? argv[5] : NULL}};
    struct tally_diag diag = {""};
    pthread_t threads[CLIENTS_MAX];
    struct arena *arena = NULL;

    const unsigned long clients = argc == 6 ? strtoul(argv[4], NULL, 10) : 0;
    if (clients == 0 || clients > CLIENTS_MAX ||
        !bytes_unhex(argv[2], strlen(argv[2]), steady.ledger_id.bytes, TALLY_HASH_BYTES)) {
        fprintf(stderr, "usage: see the head of tests/support/program/steady.c\n");
        return 64;
    }
    steady.options.ca_file = argv[3];
    setvbuf(stdout, NULL, _IOLBF, 0);
    enum tally_err err = sign_init();
    if (err == TALLY_OK) err = keyfile_user_load(argv[1], &steady.key, &diag);
    if (err == TALLY_OK) err = arena_open(0, &arena);
    if (err == TALLY_OK)
        err = bench_event(&steady.key, &steady.ledger_id, "model/steady", EVENT_SIZE, arena,
                          &steady.event, &steady.id_offset, &diag);
    if (err != TALLY_OK) fail("start", err, &diag);
    for (unsigned long i = 0; i < clients; i++)
        if (pthread_create(&threads[i], NULL, append, &steady) != 0) abort();
    for (unsigned long i = 0; i < clients; i++) (void)pthread_join(threads[i], NULL);
    return 1;
}
