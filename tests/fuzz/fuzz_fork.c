/* Any bytes as a fork proof: what the parser accepts is written as the same bytes, and nothing
 * verifies under a trust file whose keys signed nothing. */
#include <stdint.h>
#include <string.h>

#include "base/assert.h"
#include "formats/receipt/fork_proof.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char trust[] =
    "# tally ledger 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\n"
    "log acme/0123456789abcdef0123456789abcdef+704c91b8+"
    "AddamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea\n"
    "quorum none\n";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct fork_file file;
    const struct fork_verdict *verdict = NULL;
    struct arena *arena = NULL;
    struct tally_diag diag;
    struct bytes again;

    if (arena_open(0, &arena) != TALLY_OK) return 0;
    if (fork_file_parse(bytes_of(data, size), arena, &file, &diag) == TALLY_OK) {
        const enum tally_err written = fork_file_format(&file, arena, &again);
        const enum tally_err verified =
            fork_proof_verify(bytes_of(trust, strlen(trust)), again, arena, &verdict, &diag);

        ASSERT(written == TALLY_OK && bytes_equal(again, bytes_of(data, size)));
        ASSERT(verified == TALLY_E_PROOF);
    }
    arena_close(arena);
    return 0;
}
