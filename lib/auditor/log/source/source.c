/* A source first chooses a checkpoint, and then reads the pages that it covers.
 *
 * This file has what every source needs, and reads export directories. It reaches the network
 * only through source->network, so a program that opens only directories, as the browser's
 * module does, links without a client. The caller verifies the pages of a directory. */
#include "auditor/log/source/source.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/log/source/source_internal.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "crypto/hash.h"
#include "program/allocated.h"
#include "wire/trust_holder.h"

/* ---- checkpoint and trust -------------------------------------------------------------- */

enum tally_err source_load_trust(struct output *output, const char *path, struct source *source)
{
    struct tally_diag diag = {""};
    struct bytes text = {0};

    if (source->arena == NULL) source->arena = arena_or_stop();
    if (path == NULL) return TALLY_OK;
    struct buffer *content = NULL;
    enum tally_err err = trust_holder_read(path, &content, &diag);

    if (err == TALLY_OK) text = arena_copy(source->arena, buffer_bytes(content));
    buffer_release(content);
    if (err == TALLY_OK)
        err = text.data == NULL ? TALLY_E_NO_MEMORY
                                : trust_chain_open(text, &source->chain, &diag);
    if (err != TALLY_OK) return output_fail(output, err, &diag);
    source->trust_file = path;
    source->trust_text = text;
    source->trust = trust_chain_now(source->chain);
    trust_chain_assume_outsiders(source->chain, true);
    return TALLY_OK;
}

bool source_trust_expired(const struct trust *trust)
{
    return trust->expires_s != 0 && clock_wall_ms() / 1000 >= trust->expires_s;
}

static enum tally_err check_signed(struct source *source, struct tally_diag *diag)
{
    const struct bytes note = source->checkpoint.note;
    struct trust_signed by;

    if (source->asked == SOURCE_EARLIER) {
        const enum tally_err err = trust_chain_check(source->chain, note, &by, diag);

        if (err != TALLY_OK) return err;
        source->found.unwitnessed = by.found->unwitnessed;
        return trust_chain_covers(source->chain, by.found->checkpoint.size - 1, 0, diag);
    }
    const bool renews = source->asked != SOURCE_TRUSTED;
    const enum tally_err err = trust_check_members(
        source->trust, note, renews || source->followed, &source->found, diag);

    /* A renewal takes the members from the audited log, so a quorum of outsiders suffices. */
    if (err != TALLY_E_QUORUM || !renews || source->trust->quorum == TRUST_NOBODY) return err;
    return trust_satisfied(source->trust, source->found.witnesses) ? TALLY_OK : err;
}

enum tally_err source_check_members(struct source *source, struct tally_diag *diag)
{
    enum tally_err err = check_signed(source, diag);

    if (err != TALLY_E_QUORUM && err != TALLY_E_SIGNATURE) return err;
    struct tally_diag why = {""};
    struct links links = {0};
    const enum tally_err unread = source_read_links(source, &links, &why);

    for (uint32_t i = 0; i < links.count && err != TALLY_OK; i++) {
        if (!trust_chain_follow(source->chain, links.list[i])) continue;
        source->followed = true;
        err = check_signed(source, diag);
    }
    if (err != TALLY_OK && unread != TALLY_OK) return fail(diag, unread, "%s", why.text);
    if (source->asked == SOURCE_ANY && err == TALLY_E_QUORUM) return TALLY_OK;
    return err;
}

enum tally_err source_check_trust(struct source *source, struct tally_diag *diag)
{
    const struct trust *trust = source->trust;
    const struct checkpoint *checkpoint = &source->checkpoint.checkpoint;
    enum tally_err err;

    if (trust == NULL) return TALLY_OK;
    if (!bytes_equal(checkpoint->origin, text_bytes(trust_origin(trust))))
        return fail(diag, TALLY_E_WRONG_LEDGER,
                    "the checkpoint belongs to ledger %.*s, but the trust file is for %s",
                    (int)checkpoint->origin.size, (const char *)checkpoint->origin.data,
                    trust_origin(trust));
    err = source_check_members(source, diag);
    if (err != TALLY_OK) return err;
    if (source_trust_expired(trust))
        return fail(diag, TALLY_E_STALE,
                    "the trust file has expired; ask the ledger's operator for a new copy");
    if (source->asked == SOURCE_EARLIER || !trust->has_checkpoint ||
        trust->checkpoint_size <= checkpoint->size)
        return TALLY_OK;
    return fail(
        diag, TALLY_E_STALE,
        "the log has %llu records, but the checkpoint saved in the trust file covers %llu",
        (unsigned long long)checkpoint->size, (unsigned long long)trust->checkpoint_size);
}

/* A service's `checkpoint` lags behind its `latest` while it waits for outside witnesses. It is
 * ahead only if `tally export` has extended the directory. */
static enum tally_err read_latest(struct source *source, const char *path,
                                  struct tally_diag *diag)
{
    struct export_checkpoint other = {0};
    struct bytes note = {0};
    enum tally_err err = disk_read_note(path, LIMIT_NOTE_SIZE, source->arena, &note, diag);

    if (err == TALLY_OK) err = export_checkpoint_parse(note, &source->checkpoint, diag);
    if (err == TALLY_OK) err = source_check_trust(source, diag);
    if (err != TALLY_OK) return err;
    err = export_checkpoint_read(source->directory, source->arena, &other, diag);
    if (err == TALLY_OK && other.checkpoint.size > source->checkpoint.checkpoint.size) {
        source->checkpoint = other;
        return source_check_trust(source, diag);
    }
    return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
}

enum tally_err source_open_directory(struct output *output,
                                     const struct source_options *options,
                                     struct source *ret_source)
{
    struct tally_diag diag = {""};
    char latest[DISK_PATH_MAX];
    enum tally_err err;

    ret_source->directory = options->location;
    err = source_load_trust(output, options->trust_file, ret_source);
    if (err != TALLY_OK) return err;
    (void)snprintf(latest, sizeof latest, "%s/latest", options->location);
    if (ret_source->latest && disk_exists(latest)) {
        err = read_latest(ret_source, latest, &diag);
    } else {
        err = export_checkpoint_read(options->location, ret_source->arena,
                                     &ret_source->checkpoint, &diag);
        if (err == TALLY_OK) err = source_check_trust(ret_source, &diag);
    }
    return err == TALLY_OK ? TALLY_OK : output_fail(output, err, &diag);
}

enum tally_err source_require_witnessed(struct output *output, const struct source *source)
{
    if (!source->found.unwitnessed || source->client != NULL) return TALLY_OK;
    return output_failf(output, TALLY_E_QUORUM, SOURCE_UNWITNESSED);
}

enum tally_err source_read_links(struct source *source, struct links *ret_links,
                                 struct tally_diag *diag)
{
    if (source->network != NULL) return source->network->links(source, ret_links, diag);
    *ret_links = export_chain_read(source->directory, source->arena);
    return TALLY_OK;
}

struct links source_links(struct source *source)
{
    struct links links = {0};

    return source_read_links(source, &links, NULL) == TALLY_OK ? links : (struct links){0};
}

void source_close(struct source *source)
{
    if (source->network != NULL) source->network->close(source);
    arena_close(source->arena);
    arena_close(source->opened);
    trust_chain_close(source->chain);
    *source = (struct source){0};
}

/* ---- pages ----------------------------------------------------------------------------- */

enum tally_err source_page_of_directory(const char *directory, uint64_t size, uint64_t first,
                                        struct source_page *page, struct tally_diag *diag)
{
    const uint64_t index = first / TILES_WIDTH;
    const uint32_t width = tiles_width(TILES_BUNDLE, index, size);

    *page = (struct source_page){.first = first};
    enum tally_err err =
        export_bundle_read(directory, index, width, &page->data, page->leaves, diag);

    if (err == TALLY_OK) err = export_tile_read(directory, 0, index, width, page->tile, diag);
    if (err != TALLY_OK) return err;
    const uint32_t skip = (uint32_t)(page->first % TILES_WIDTH);

    page->has_tile = true;
    page->count = width - skip;
    memmove(page->leaves, page->leaves + skip, page->count * sizeof *page->leaves);
    memmove(page->tile, page->tile + skip, page->count * sizeof *page->tile);
    return TALLY_OK;
}

enum tally_err source_page(struct source *source, uint64_t first, struct source_page *page,
                           struct tally_diag *diag)
{
    if (source->directory == NULL) return source->network->page(source, first, page, diag);
    return source_page_of_directory(source->directory, source->checkpoint.checkpoint.size,
                                    first, page, diag);
}

uint32_t source_page_hash(const struct source_page *page, struct tally_hash *ret_hashes)
{
    hash_leaves(page->leaves, page->count, ret_hashes);
    for (uint32_t i = 0; page->has_tile && i < page->count; i++)
        if (!hash_equal(&ret_hashes[i], &page->tile[i])) return i;
    return page->count;
}

void source_page_free(struct source_page *page)
{
    free(page->data);
    page->data = NULL;
    page->count = 0;
}
