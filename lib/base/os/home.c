#include "base/os/home.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/disk.h"
#include "base/text/text.h"

/* XDG ignores a variable with a relative path. */
static bool find_top(const char *variable, const char *usual, struct text *ret_path)
{
    const char *chosen = getenv(variable), *home = getenv("HOME");

    if (chosen != NULL && chosen[0] == '/')
        text_put(ret_path, "%s/tally", chosen);
    else if (home != NULL && home[0] == '/')
        text_put(ret_path, "%s/%s/tally", home, usual);
    return ret_path->at > 0;
}

bool home_config(const char *name, char ret_path[PATH_MAX])
{
    struct text path = text_begin(ret_path, PATH_MAX);

    if (!find_top("XDG_CONFIG_HOME", ".config", &path)) return false;
    text_put(&path, "/%s", name);
    return strlen(ret_path) < PATH_MAX - 1;
}

bool home_data(const char *folder, const char *name, char ret_path[PATH_MAX])
{
    struct text path = text_begin(ret_path, PATH_MAX);

    if (!find_top("XDG_DATA_HOME", ".local/share", &path)) return false;
    text_put(&path, "/%s/%s", folder, name);
    return strlen(ret_path) < PATH_MAX - 1;
}

/* Append the first `size` characters of `path`. `home` may be NULL. */
static enum tally_err put_path(struct text *to, const char *path, size_t size, const char *home,
                               struct tally_diag *diag)
{
    const size_t first = strcspn(path, "/");
    char folder[DISK_PATH_MAX];

    if (path[0] == '~' && (size == 1 || first == 1)) {
        if (home == NULL)
            return fail(diag, TALLY_E_INVALID,
                        "'~' means the home folder, but $HOME is not set; give the full path");
        text_put(to, "%s%.*s", home, (int)size - 1, path + 1);
        return TALLY_OK;
    }
    (void)snprintf(folder, sizeof folder, "%.*s", (int)first, path);
    if (path[0] == '~' && first < size && !disk_exists(folder))
        return fail(
            diag, TALLY_E_INVALID,
            "'~NAME/' is not expanded; write '~/' for your home folder, or give the full path");
    text_put(to, "%.*s", (int)size, path);
    return TALLY_OK;
}

enum tally_err home_expand(const char *text, bool is_list, char **ret_text,
                           struct tally_diag *diag)
{
    const char *home = text_or_null(getenv("HOME"));
    size_t capacity = strlen(text) + 1;

    *ret_text = NULL;
    for (const char *at = text; home != NULL && *at != '\0'; at++)
        if (*at == '~') capacity += strlen(home);
    char *copy = malloc(capacity);

    if (copy == NULL) return fail(diag, TALLY_E_NO_MEMORY, "no memory is left for the path");
    struct text to = text_begin(copy, capacity);

    for (;;) {
        const size_t size = is_list ? strcspn(text, ",") : strlen(text);
        const enum tally_err err = put_path(&to, text, size, home, diag);

        if (err != TALLY_OK) {
            free(copy);
            return err;
        }
        if (text[size] == '\0') break;
        text_put(&to, ",");
        text += size + 1;
    }
    *ret_text = copy;
    return TALLY_OK;
}
