#include "auditor/evidence/pack/pack_folder.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "artifact/file_names.h"
#include "artifact/leftovers.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "program/region.h"

enum { DEPTH_MAX = 8 }; /* levels of folders that are searched */

/* ---- listing ----------------------------------------------------------------------------- */

struct listing {
    const char **items; /* in byte order */
    uint32_t count;
};

/* Returns false, and sets errno, if the folder cannot be opened. */
static bool list(struct region *region, const char *folder, struct listing *ret_names)
{
    DIR *directory = opendir(folder);

    *ret_names = (struct listing){0};
    if (directory == NULL) return false;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): own stream */
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
        REGION_APPEND(region, ret_names->items, ret_names->count,
                      region_strdup(region, entry->d_name));
    }
    (void)closedir(directory);
    if (ret_names->count > 1)
        qsort((void *)ret_names->items, ret_names->count, sizeof *ret_names->items,
              text_compare);
    return true;
}

bool pack_is_folder(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 && S_ISDIR(info.st_mode);
}

/* A search follows no link, because a link could lead out of the given folder. */
static bool is_subfolder(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 && S_ISDIR(info.st_mode);
}

enum tally_err pack_each_file(const struct pack *pack, const char *folder, pack_visit *visit,
                              void *context)
{
    const char *path = PACK_FILE(pack->directory, folder);
    enum tally_err result = TALLY_OK;
    struct listing names;

    if (!list(pack->region, path, &names))
        return disk_exists(path) ? pack_foreign(pack, folder) : TALLY_OK;
    for (uint32_t i = 0; i < names.count; i++) {
        const enum tally_err err = visit(context, PACK_FILE(folder, names.items[i]));

        if (result == TALLY_OK || (err != TALLY_OK && err < result)) result = err;
    }
    return result;
}

/* ---- what other programs add ------------------------------------------------------------- */

/* The first list extends that of leftovers.h, which cannot change. Windows replaces the colon
 * before Zone.Identifier on some volumes. */
static const char system_files[] = "*Zone.Identifier ehthumbs.db .localized Icon\r";
static const char system_folders[] =
    ".Spotlight-V100 .Trashes .fseventsd .TemporaryItems .AppleDouble $RECYCLE.BIN "
    "System?Volume?Information .Trash-* @eaDir";

/* Readers see __MACOSX as an ordinary folder, so it must hold only what macOS puts there. */
static bool has_only_attributes(struct region *region, const char *folder, uint32_t depth)
{
    struct listing names;

    if (depth > DEPTH_MAX || !list(region, folder, &names)) return false;
    for (uint32_t i = 0; i < names.count; i++) {
        const char *path = PACK_FILE(folder, names.items[i]);
        const bool is_expected = is_subfolder(path)
                                     ? has_only_attributes(region, path, depth + 1)
                                     : file_name_matches(names.items[i], "._* .DS_Store");

        if (!is_expected) return false;
    }
    return true;
}

static bool is_added(const struct pack *pack, const char *path)
{
    const char *name = text_last_segment(path), *whole = PACK_FILE(pack->directory, path);
    const bool is_attachment =
        text_is_below(path, PACK_STATUS) || text_is_below(path, PACK_DOCUMENTS);

    /* leftover() covers every proof, but an unverified one must not lie among the verdicts. */
    if (is_attachment && leftover_always(name)) return text_begins(name, "._");
    if (leftover(name, false, 0) || file_belongs_to_volume(name)) return true;
    if (!is_subfolder(whole)) return file_name_matches(name, system_files);
    if (strcmp(name, "__MACOSX") == 0) return has_only_attributes(pack->region, whole, 0);
    return file_name_matches(name, system_folders);
}

/* Returns the path of an entry below the folder that the user gave. */
static const char *shown_path(const struct pack *pack, const char *path)
{
    return region_printf(pack->region, "%s%s%s", pack->prefix == NULL ? "" : pack->prefix, path,
                         is_subfolder(PACK_FILE(pack->directory, path)) ? "/" : "");
}

bool pack_ignore(const struct pack *pack, const char *path)
{
    struct pack_findings *findings = pack->findings;

    if (!is_added(pack, path)) return false;
    REGION_APPEND(pack->region, findings->ignored, findings->ignored_count,
                  shown_path(pack, path));
    return true;
}

/* ---- finding the pack -------------------------------------------------------------------- */

static bool is_pack(const char *folder)
{
    return disk_exists(PACK_FILE(folder, PACK_PAGE)) ||
           disk_exists(PACK_FILE(folder, PACK_RECEIPTS));
}

/* Returns the subfolders that are packs or, if none is, all those that could contain one. */
static struct listing find_candidates(const struct pack *pack, struct listing names,
                                      bool *ret_are_packs)
{
    struct listing packs = {0}, others = {0};

    for (uint32_t i = 0; i < names.count; i++) {
        const char *path = PACK_FILE(pack->directory, names.items[i]);

        if (!is_subfolder(path) || is_added(pack, names.items[i])) continue;
        struct listing *to = is_pack(path) ? &packs : &others;

        REGION_APPEND(pack->region, to->items, to->count, names.items[i]);
    }
    *ret_are_packs = packs.count > 0;
    return *ret_are_packs ? packs : others;
}

/* Enters the subfolder `inner`, and ignores or refuses each of the other entries. */
static void descend(struct pack *pack, struct listing names, const char *inner)
{
    const char *separator = text_ends(pack->directory, "/") ? "" : "/";

    for (uint32_t i = 0; i < names.count; i++) {
        if (strcmp(names.items[i], inner) == 0 || pack_ignore(pack, names.items[i])) continue;
        (void)pack_beside(pack, shown_path(pack, names.items[i]));
    }
    pack->prefix = shown_path(pack, inner);
    pack->directory = region_printf(pack->region, "%s%s%s", pack->directory, separator, inner);
}

enum tally_err pack_locate(struct pack *pack, const char **ret_cause, struct tally_diag *diag)
{
    const char *given = pack->directory;

    for (uint32_t depth = 0; !is_pack(pack->directory); depth++) {
        struct listing names;
        bool are_packs;

        if (!list(pack->region, pack->directory, &names))
            return fail(diag, TALLY_E_IO, "cannot list '%.160s': %s", pack->directory,
                        strerror(errno));
        const struct listing found = find_candidates(pack, names, &are_packs);

        if (are_packs && found.count > 1) {
            *ret_cause = "several_packs";
            return fail(diag, TALLY_E_IO,
                        "the folder '%.60s' has %u evidence packs, such as '%.40s' and "
                        "'%.40s'; give one of them",
                        pack->directory, found.count, found.items[0], found.items[1]);
        }
        if (found.count != 1 || depth == DEPTH_MAX) {
            *ret_cause = "not_a_pack";
            return fail(diag, TALLY_E_IO,
                        "the folder '%.80s' is not an evidence pack; give the pack's zip file, "
                        "or the folder that contains " PACK_PAGE,
                        given);
        }
        descend(pack, names, found.items[0]);
    }
    return pack->findings->faults_count == 0 ? TALLY_OK : TALLY_E_MISMATCH;
}
