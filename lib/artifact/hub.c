/* Finds models in the cache of huggingface_hub, which has this layout:
 *   models--ORG--NAME/refs/BRANCH             a file that holds a commit hash
 *   models--ORG--NAME/snapshots/COMMIT/PATH   a link to a blob
 *   models--ORG--NAME/blobs/ETAG */
#include <tally/inputs.h>

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"

enum { COMMIT_SIZE = 40, ID_SIZE_MAX = 256 };

static bool find_cache(char to[DISK_PATH_MAX])
{
    static const struct {
        const char *variable, *below;
    } places[] = {{"HF_HUB_CACHE", ""},
                  {"HUGGINGFACE_HUB_CACHE", ""},
                  {"HF_HOME", "/hub"},
                  {"XDG_CACHE_HOME", "/huggingface/hub"},
                  {"HOME", "/.cache/huggingface/hub"}};
    const char *home = getenv("HOME");

    for (size_t i = 0; i < COUNT(places); i++) {
        const char *value = getenv(places[i].variable);

        if (value == NULL || value[0] == '\0') continue;
        const bool expand = home != NULL && strncmp(value, "~/", 2) == 0;

        return snprintf(to, DISK_PATH_MAX, "%s%s%s", expand ? home : "",
                        value + (expand ? 1 : 0), places[i].below) < DISK_PATH_MAX;
    }
    return false;
}

/* Return the length of the name at the start of `text`, or 0 if there is none. */
static size_t name_size(const char *text)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";

    return text[0] == '.' || text[0] == '-' ? 0 : strspn(text, allowed);
}

/* Write the name of the model's folder in the cache, and return the revision. Returns NULL if
 * `id` is not a hub id. */
static const char *parse_id(const char *id, char folder[2 * ID_SIZE_MAX])
{
    const size_t first = name_size(id);
    const size_t second = id[first] == '/' ? name_size(id + first + 1) : 0;
    const char *rest = id + first + (second > 0 ? 1 + second : 0);

    if (first == 0 || strlen(id) > ID_SIZE_MAX || strstr(id, "..") != NULL) return NULL;
    (void)snprintf(folder, 2 * ID_SIZE_MAX, "models--%.*s%s%.*s", (int)first, id,
                   second > 0 ? "--" : "", (int)second, rest - second);
    if (rest[0] == '\0') return "main";
    return rest[0] == '@' && name_size(rest + 1) > 0 ? rest + 1 : NULL;
}

static bool take_commit(const char *text, size_t size, char commit[COMMIT_SIZE + 1])
{
    if (size != COMMIT_SIZE && (size != COMMIT_SIZE + 1 || text[COMMIT_SIZE] != '\n'))
        return false;
    memcpy(commit, text, COMMIT_SIZE);
    commit[COMMIT_SIZE] = '\0';
    return strspn(commit, "0123456789abcdef") == COMMIT_SIZE;
}

static bool find_commit(const char *cache, const char *folder, const char *revision,
                        char commit[COMMIT_SIZE + 1])
{
    char path[DISK_PATH_MAX];
    uint8_t *data = NULL;
    size_t size = 0;

    if (take_commit(revision, strlen(revision), commit)) return true;
    const bool found =
        snprintf(path, sizeof path, "%s/%s/refs/%s", cache, folder, revision) < DISK_PATH_MAX &&
        file_read(path, ID_SIZE_MAX, &data, &size, NULL) == TALLY_OK &&
        take_commit((const char *)data, size, commit);

    free(data);
    return found;
}

enum tally_err tally_hub_find(const char *id, char *to, size_t to_size, struct tally_diag *diag)
{
    char cache[DISK_PATH_MAX] = "", folder[2 * ID_SIZE_MAX], commit[COMMIT_SIZE + 1];
    const char *revision = parse_id(id, folder);
    struct stat status;

    if (revision == NULL)
        return fail(diag, TALLY_E_INVALID,
                    "'%.100s' is not a hub id of the form ORG/NAME[@REVISION]", id);
    if (find_cache(cache) && find_commit(cache, folder, revision, commit) &&
        (size_t)snprintf(to, to_size, "%s/%s/snapshots/%s", cache, folder, commit) < to_size &&
        stat(to, &status) == 0 && S_ISDIR(status.st_mode))
        return TALLY_OK;
    return fail(diag, TALLY_E_NOT_FOUND,
                "%.70s is neither a folder nor a model in the Hugging Face cache '%.70s'; "
                "check the name, or run 'hf download'",
                id, cache);
}
