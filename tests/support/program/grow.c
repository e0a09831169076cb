/* grow - A client that appends numbered copies of some events, for tests/bench.
 *
 *   grow KEYFILE LEDGER_ID CA URLS FIRST COUNT [--groups=N | --key=FILE | EVENT_JSON]...
 *
 * The first four arguments are those of steady.c. For each of COUNT numbers from FIRST on, it
 * appends a copy of every event. --key signs the events after it. It fails if an event is
 * denied. These bytes are replaced in the encoded copy:
 *
 *   777777777777                      the digits of 10^11 plus the number
 *   888888888888                      the same for the number modulo --groups (default: 500)
 *   the hash of the event number 00N  the hash of the same number's copy of event N, from 0 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/client.h>

#include "base/os/clock.h"
#include "crypto/keys/keyfile.h"
#include "crypto/secret.h"
#include "formats/event/draft.h"
#include "formats/record/batch.h"
#include "program/allocated.h"

enum { FIXED_ARGUMENTS = 7, SAMPLES_MAX = 16, NUMBERS = 256, DIGITS = 12 };

struct sample {
    struct bytes event;
    size_t id_offset;
    const struct user_key *key;
    uint8_t meaning;
    struct tally_hash hashes[NUMBERS]; /* of its latest copies, by number modulo NUMBERS */
};

static struct sample samples[SAMPLES_MAX];
static uint64_t groups = 500;
static struct tally_hash ledger_id;
static struct tally_diag diag;

static void must(enum tally_err err)
{
    if (err == TALLY_OK) return;
    fprintf(stderr, "grow: %s: %s\n", tally_err_text(err), diag.text);
    exit((int)err);
}

static const struct user_key *load_key(const char *path, struct arena *arena)
{
    struct user_key *key = arena_alloc(arena, sizeof *key);

    ALLOCATED(key != NULL);
    must(keyfile_user_load(path, key, &diag));
    return key;
}

static void make_sample(const char *json, const struct user_key *key, struct arena *arena,
                        struct sample *sample)
{
    const struct tally_signer signer = {.name = key->name,
                                        .public_key = key->signer.public_key};
    const struct draft_fill fill = {.ledger_id = &ledger_id,
                                    .signers = &signer,
                                    .signers_count = 1,
                                    .time_ms = clock_wall_ms()};
    struct event event;

    must(draft_text_encode(bytes_of(json, strlen(json)), &fill, arena, &sample->event, &diag));
    must(event_decode(sample->event, arena, &event, &diag));
    const uint8_t *id =
        memmem(sample->event.data, sample->event.size, event.id, sizeof event.id);

    sample->id_offset = (size_t)(id - sample->event.data);
    sample->key = key;
    sample->meaning = event.signers[0].meaning;
}

static void replace(uint8_t *event, size_t size, const char *mark, const void *by)
{
    const size_t length = strlen(mark);

    for (uint8_t *at = memmem(event, size, mark, length); at != NULL;
         at = memmem(event, size, mark, length))
        memcpy(at, by, length);
}

static void put_number(uint8_t *event, size_t size, const char *mark, uint64_t number)
{
    char digits[32];

    snprintf(digits, sizeof digits, "1%0*llu", DIGITS - 1, (unsigned long long)number);
    replace(event, size, mark, digits);
}

static struct bytes make_copy(struct sample *sample, uint64_t number, struct arena *arena)
{
    const size_t size = sample->event.size;
    uint8_t *copy = arena_alloc(arena, size), random[10];
    char mark[64];

    ALLOCATED(copy != NULL);
    memcpy(copy, sample->event.data, size);
    put_number(copy, size, "777777777777", number);
    put_number(copy, size, "888888888888", number % groups);
    for (int i = 0; &samples[i] != sample; i++) {
        snprintf(mark, sizeof mark, "the hash of the event number %03d", i);
        replace(copy, size, mark, samples[i].hashes[number % NUMBERS].bytes);
    }
    secret_random(random, sizeof random);
    event_id_make(clock_wall_ms(), random, copy + sample->id_offset);
    event_hash(bytes_of(copy, size), &sample->hashes[number % NUMBERS]);
    return bytes_of(copy, size);
}

/* Appends the copies of one event as a batch. */
static void append(struct tally_client *client, struct sample *sample, uint64_t first,
                   uint32_t count, struct arena *arena)
{
    const struct tally_append_result *result = NULL;
    struct bytes events[NUMBERS];
    struct batch_signer signer;
    enum tally_err err;

    arena_reset(arena);
    for (uint32_t i = 0; i < count; i++) events[i] = make_copy(sample, first + i, arena);
    must(batch_sign_by(events, count, &ledger_id, sample->meaning, &sample->key->signer,
                       &signer, NULL));
    const struct bytes batch = batch_encode(events, count, &signer, 1, arena);

    do
        err = tally_client_append(client, batch.data, batch.size, TALLY_ACK_COMMITTED, &result,
                                  &diag);
    while (tally_err_retry(err));
    must(err);
    tally_diag_set(&diag, "a copy of event %d", (int)(sample - samples));
    for (uint32_t i = 0; i < result->outcomes_count; i++)
        must(result->outcomes[i].allowed ? TALLY_OK : TALLY_E_DENIED);
    tally_client_result_free(result);
}

int main(int argc, char **argv)
{
    struct tally_client *client = NULL;
    struct arena *kept = NULL, *arena = NULL;
    int count = 0;

    if (argc <= FIXED_ARGUMENTS ||
        !bytes_unhex(argv[2], strlen(argv[2]), ledger_id.bytes, TALLY_HASH_BYTES)) {
        fprintf(stderr, "usage: see the head of tests/support/program/grow.c\n");
        return 64;
    }
    const struct tally_client_options options = {.urls = argv[4], .ca_file = argv[3]};
    const uint64_t first = strtoull(argv[5], NULL, 10),
                   end = first + strtoull(argv[6], NULL, 10);

    must(sign_init());
    must(arena_open(0, &kept));
    must(arena_open(0, &arena));
    must(tally_client_open(&options, &client, &diag));
    const struct user_key *key = load_key(argv[1], kept);
    for (int i = FIXED_ARGUMENTS; i < argc; i++) {
        if (strncmp(argv[i], "--groups=", strlen("--groups=")) == 0)
            groups = strtoull(argv[i] + strlen("--groups="), NULL, 10);
        else if (strncmp(argv[i], "--key=", strlen("--key=")) == 0)
            key = load_key(argv[i] + strlen("--key="), kept);
        else if (count < SAMPLES_MAX)
            make_sample(argv[i], key, kept, &samples[count++]);
        else
            must(TALLY_E_TOO_LARGE);
    }
    for (uint64_t number = first; number < end; number += NUMBERS)
        for (int i = 0; i < count; i++)
            append(client, &samples[i], number,
                   end - number < NUMBERS ? (uint32_t)(end - number) : NUMBERS, arena);
    tally_client_close(client);
    arena_close(arena);
    arena_close(kept);
    return 0;
}
