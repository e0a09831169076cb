#include "artifact/claim.h"

#include <stdlib.h>
#include <string.h>

static int compare_path(const void *path, const void *claim)
{
    return strcmp(path, ((const struct claim *)claim)->path);
}

static uint64_t piece_size(const struct claim *claim)
{
    return claim->piece_size == 0 ? UINT64_MAX : claim->piece_size;
}

bool claim_begin(const struct claims *claims, const char *path, struct claim_check *ret_check)
{
    struct claim *claim = NULL;

    if (claims != NULL && claims->count > 0)
        claim = bsearch(path, claims->items, claims->count, sizeof *claim, compare_path);
    *ret_check = (struct claim_check){.claim = claim};
    if (claim == NULL) return true;
    ret_check->left = piece_size(claim);
    ret_check->digest = digest_open(claim->kind);
    return ret_check->digest != NULL;
}

/* Compare the digest of the piece that has just been completed. */
static void compare_piece(struct claim_check *check)
{
    const struct bytes claimed = check->claim->digests;
    const size_t size = digest_size(check->claim->kind);
    uint8_t digest[DIGEST_SIZE_MAX];

    digest_finish(check->digest, digest);
    check->left = piece_size(check->claim);
    if (claimed.size - check->at < size || memcmp(claimed.data + check->at, digest, size) != 0)
        check->claim = NULL;
    check->at += size;
}

void claim_update(struct claim_check *check, const uint8_t *data, size_t size)
{
    while (size > 0 && check->claim != NULL) {
        const size_t part = size < check->left ? size : (size_t)check->left;

        digest_update(check->digest, data, part);
        data += part;
        size -= part;
        check->left -= part;
        if (check->left == 0) compare_piece(check);
    }
}

void claim_end(struct claim_check *check, bool complete)
{
    const bool open = complete && check->claim != NULL;

    if (open && (check->claim->piece_size == 0 || check->left < check->claim->piece_size))
        compare_piece(check);
    if (open && check->claim != NULL)
        check->claim->holds = check->at == check->claim->digests.size;
    digest_close(check->digest);
    check->digest = NULL;
}
