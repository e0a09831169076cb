/* Goal: the cache returns an answer only for the checkpoint and the request for which it was
 * stored, and only in time. Method: seeded calls, whose answers spell out their keys. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "run/serve/prove.h"
#include "support/check_main.h"

enum { CALLS = 60000, REQUESTS = 6000, CALLS_PER_CHECKPOINT = 15000, VALID_MS = 9000 };

struct answer {
    uint32_t checkpoint, request;
    uint64_t until_ms;
    uint8_t
        rest[4096]; /* if it is stored too, the size fills the cache before the count does */
};

START_TEST(returns_only_what_was_stored)
{
    struct proof_cache *cache = proof_cache_open();
    unsigned seed = (unsigned)_i;
    uint32_t hits = 0;

    for (uint64_t now_ms = 0; now_ms < CALLS; now_ms++) {
        /* A slow request may still use the previous checkpoint. */
        const uint64_t lag = rand_r(&seed) % 20000 == 0 ? CALLS_PER_CHECKPOINT : 0;
        struct answer answer = {.checkpoint = (uint32_t)((now_ms - lag) / CALLS_PER_CHECKPOINT),
                                .request = (uint32_t)rand_r(&seed) % REQUESTS,
                                .until_ms = now_ms + VALID_MS};
        const struct bytes checkpoint = bytes_of(&answer.checkpoint, sizeof answer.checkpoint);
        const struct bytes request = bytes_of(&answer.request, sizeof answer.request);
        struct buffer *found = proof_cache_get(cache, checkpoint, request, now_ms);

        if (found != NULL) {
            struct answer stored;

            memcpy(&stored, buffer_bytes(found).data, buffer_bytes(found).size);
            if (stored.checkpoint != answer.checkpoint || stored.request != answer.request ||
                stored.until_ms <= now_ms)
                ck_abort_msg("call %llu got another answer", (unsigned long long)now_ms);
            hits++;
        } else {
            found = buffer_copy(
                bytes_of(&answer, _i % 2 == 0 ? sizeof answer : offsetof(struct answer, rest)));
            proof_cache_put(cache, checkpoint, request, found, answer.until_ms);
        }
        buffer_release(found);
    }
    ck_assert_uint_gt(hits, CALLS / 10);
    proof_cache_close(cache);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("proof_cache");
    TCase *tests = tcase_create("proof_cache");

    tcase_add_loop_test(tests, returns_only_what_was_stored, 0, 4);
    suite_add_tcase(suite, tests);
    return check_main(suite);
}
