#include "artifact/results/output_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* The harness writes FOLDER/MODEL/FILE, and lighteval FOLDER/results/OWNER/MODEL/FILE. */
enum { DEPTH_MAX = 8 };

/* Both the harness and Inspect put the time of the run into the name of a JSON file. */
static bool is_result(const char *name)
{
    static const char *const patterns[] = {"*.eval", "results*.json",
                                           "*[0-9]-[01][0-9]-[0-3][0-9]T[0-2][0-9][-:_]*.json"};

    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++)
        if (fnmatch(patterns[i], name, 0) == 0) return true;
    return false;
}

static bool comes_before(const char *path, const char *other)
{
    const int order = strcmp(strrchr(path, '/'), strrchr(other, '/'));

    return (order != 0 ? order : strcmp(path, other)) > 0;
}

static void add(struct output_folder *found, const char *path)
{
    uint32_t at = found->count < OUTPUT_FOLDER_SHOWN ? found->count : OUTPUT_FOLDER_SHOWN;

    found->count++;
    for (; at > 0 && comes_before(path, found->paths[at - 1]); at--)
        if (at < OUTPUT_FOLDER_SHOWN)
            memcpy(found->paths[at], found->paths[at - 1], DISK_PATH_MAX);
    if (at < OUTPUT_FOLDER_SHOWN) (void)snprintf(found->paths[at], DISK_PATH_MAX, "%s", path);
}

/* `path` is a buffer of DISK_PATH_MAX bytes, whose first `size` name the folder. */
static enum tally_err search(char *path, size_t size, uint32_t depth,
                             struct output_folder *found, struct tally_diag *diag)
{
    DIR *folder = opendir(size == 0 ? "/" : path);
    enum tally_err err = TALLY_OK;
    struct stat info;

    if (folder == NULL) {
        tally_diag_set(diag, "cannot list %s: %s", path, strerror(errno));
        return TALLY_E_IO;
    }
    for (const struct dirent *entry; err == TALLY_OK && (entry = readdir(folder)) != NULL;) {
        if (entry->d_name[0] == '.' || strcmp(entry->d_name, "lost+found") == 0) continue;
        const size_t end =
            size + (size_t)snprintf(path + size, DISK_PATH_MAX - size, "/%s", entry->d_name);

        if (end >= DISK_PATH_MAX) {
            tally_diag_set(diag, "a path in the folder is too long");
            err = TALLY_E_TOO_LARGE;
        } else if (lstat(path, &info) == 0 && S_ISDIR(info.st_mode)) {
            if (depth < DEPTH_MAX) err = search(path, end, depth + 1, found, diag);
        } else if (is_result(entry->d_name)) {
            add(found, path);
        }
    }
    (void)closedir(folder);
    return err;
}

enum tally_err output_folder_search(const char *folder, struct output_folder *ret_found,
                                    struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];

    (void)snprintf(path, sizeof path, "%s", folder);
    size_t size = strlen(path);

    while (size > 0 && path[size - 1] == '/') path[--size] = '\0';
    ret_found->count = 0;
    return search(path, size, 0, ret_found, diag);
}
