#include "client/workflow/register/data_listing.h"

#include "base/scoped.h"
#include "formats/event/event_terms.h"

enum tally_err data_listing_begin(struct data_files files, struct arena *arena,
                                  struct data_listing *ret_listing)
{
    enum file_rank *ranks = arena_zalloc(arena, files.count, sizeof *ranks);
    bool *is_listed = arena_zalloc(arena, files.count, sizeof *is_listed);

    if (ranks == nullptr || is_listed == nullptr) return TALLY_E_NO_MEMORY;
    for (size_t file = 0; file < files.count; file++) ranks[file] = FILE_NOT_IN_SOURCE;
    *ret_listing =
        (struct data_listing){.files = files, .ranks = ranks, .is_listed = is_listed};
    return TALLY_OK;
}

bool data_listing_fits_all(const struct data_listing *listing)
{
    return listing->files.count <= EVENT_DATA_FILES_LISTED_MAX;
}

/* ---- ranks ---- */

static enum tally_err rank_by_file_list(struct data_listing *listing,
                                        const struct data_lists *lists,
                                        const struct event *source)
{
    SCOPED_ARENA(arena, nullptr);
    struct tally_manifest list = {};
    const enum tally_err err = data_files_read_list(lists, source, arena, &list);

    if (err == TALLY_E_NO_MEMORY) return err;
    /* Without its file list, only the files that the source lists are known. */
    if (err != TALLY_OK) return TALLY_OK;
    for (size_t i = 0; i < list.files_count; i++) {
        const size_t file = data_files_find(&listing->files, &list.files[i].digest);

        if (file == listing->files.count) continue;
        /* A file that another source lists keeps that rank. */
        if (listing->ranks[file] == FILE_NOT_IN_SOURCE) listing->ranks[file] = FILE_IN_SOURCE;
    }
    return TALLY_OK;
}

enum tally_err data_listing_add_source(struct data_listing *listing,
                                       const struct data_lists *lists,
                                       const struct event *source)
{
    const struct event_artifact *data = event_artifact(source, "data");

    listing->has_source = true;
    if (!event_lists_all_files(data)) TRY(rank_by_file_list(listing, lists, source));
    for (uint32_t i = 0; i < data_files_listed(data); i++) {
        const size_t file = data_files_find_listed(&listing->files, data, i);

        if (file < listing->files.count) listing->ranks[file] = FILE_LISTED_BY_SOURCE;
    }
    return TALLY_OK;
}

/* ---- choices ---- */

static void list_if_space(struct data_listing *listing, size_t file)
{
    if (listing->is_listed[file]) return;
    if (listing->listed_count == EVENT_DATA_FILES_LISTED_MAX) return;
    listing->is_listed[file] = true;
    listing->listed_count++;
}

void data_listing_add_flagged(struct data_listing *listing,
                              const struct event_artifact *flagged)
{
    bool lists_returning_file = false;

    for (uint32_t i = 0; i < data_files_listed(flagged); i++) {
        const size_t file = data_files_find_listed(&listing->files, flagged, i);

        if (file == listing->files.count) continue;
        /* To list this file would end an exemption that the generation may inherit. */
        if (listing->ranks[file] == FILE_IN_SOURCE)
            listing->ranks[file] = FILE_IN_SOURCE_AND_FLAGGED;
        /* This file returns, and one such file is enough to end the exemption. */
        if (listing->ranks[file] == FILE_NOT_IN_SOURCE && !lists_returning_file) {
            list_if_space(listing, file);
            lists_returning_file = listing->is_listed[file];
        }
    }
}

/* The order is that of data_listing_fill(). */
static bool is_preferred(const struct data_listing *listing, size_t file, size_t rival)
{
    if (listing->ranks[file] != listing->ranks[rival])
        return listing->ranks[file] < listing->ranks[rival];
    return file < rival;
}

enum listing_result data_listing_connect(struct data_listing *listing,
                                         const struct event_artifact *other)
{
    const size_t none = listing->files.count;
    size_t best = none;

    for (uint32_t i = 0; i < data_files_listed(other); i++) {
        const size_t file = data_files_find_listed(&listing->files, other, i);

        if (file == none) continue;
        if (listing->is_listed[file]) return LISTING_CONNECTS; /* without taking more space */
        if (best == none || is_preferred(listing, file, best)) best = file;
    }
    if (best == none) return LISTING_NO_COMMON_FILE;
    list_if_space(listing, best);
    return listing->is_listed[best] ? LISTING_CONNECTS : LISTING_IS_FULL;
}

void data_listing_fill(struct data_listing *listing)
{
    /* The files are sorted by digest, so data sets that are registered at the same time, and
     * cannot see each other, tend to list the same ones. */
    for (enum file_rank rank = FILE_LISTED_BY_SOURCE; rank < FILE_RANKS_COUNT; rank++)
        for (size_t file = 0; file < listing->files.count; file++)
            if (listing->ranks[file] == rank) list_if_space(listing, file);
}
