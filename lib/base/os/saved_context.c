#include "base/os/saved_context.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/home.h"
#include "base/os/setting.h"
#include "base/scoped.h"
#include "base/text/text.h"

#define BLANKS " \t\r\n"

enum { FILE_SIZE_MAX = 64 * 1024 };
enum { CLUSTER, TRUST, LOG_CA, KEY, ENDPOINT };

static const char *const names[SAVED_CONTEXT_VALUES] = {[CLUSTER] = "TALLY_CLUSTER",
                                                        [TRUST] = "TALLY_TRUST",
                                                        [LOG_CA] = "TALLY_LOG_CA",
                                                        [KEY] = "TALLY_KEY",
                                                        [ENDPOINT] = "TALLY_ENDPOINT",
                                                        "TALLY_CERT",
                                                        "TALLY_CERT_KEY",
                                                        "TALLY_CA",
                                                        "TALLY_RECEIPTS"};

static const struct saved_context *_Atomic newest;

static size_t position_of(const char *name)
{
    size_t i = 0;

    while (i < COUNT(names) && strcmp(names[i], name) != 0) i++;
    return i;
}

const char *saved_context_value(const struct saved_context *context, const char *name)
{
    const size_t i = position_of(name);

    return context == nullptr || i == COUNT(names) ? nullptr : context->values[i];
}

const struct saved_context *saved_context_next(const struct saved_context *context)
{
    return context == nullptr ? newest : context->earlier;
}

bool saved_context_is_name(const char *text)
{
    const size_t size = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789._-");

    return size > 0 && size <= SAVED_CONTEXT_NAME_MAX && text[size] == '\0' &&
           strchr("._-", text[0]) == nullptr && strcmp(text, SAVED_CONTEXT_NONE) != 0;
}

/* ---- files ---- */

/* Whoever can change a context can make a check say yes. The sticky bit protects the files of a
 * folder that everybody may write, such as a volume in Kubernetes. */
static enum tally_err check_owner(const char *path, struct tally_diag *diag)
{
    struct stat status;

    if (stat(path, &status) != 0)
        return fail(diag, TALLY_E_INVALID, "cannot read %.150s: %s", path, strerror(errno));
    if (status.st_uid != geteuid() && status.st_uid != 0)
        return fail(diag, TALLY_E_INVALID,
                    "%.150s belongs to another user; use your own context", path);
    if ((status.st_mode & (S_IWGRP | S_IWOTH)) == 0 ||
        (S_ISDIR(status.st_mode) && (status.st_mode & S_ISVTX) != 0))
        return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "others can change %.150s; check its content, and run 'chmod go-w' on it",
                path);
}

static enum tally_err check_anchor(const struct saved_context *context, size_t i,
                                   struct tally_diag *diag)
{
    const char *path = setting_in(nullptr, names[i]) == nullptr ? context->values[i] : nullptr;
    struct stat status;

    if (path == nullptr || stat(path, &status) != 0 || (status.st_mode & S_IWOTH) == 0)
        return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "others can change %.150s; check its content, and run 'chmod o-w' on it", path);
}

/* The caller frees the text, which has no byte order mark. */
static enum tally_err read_text(const char *path, char **ret_text, struct tally_diag *diag)
{
    static const char mark[] = "\xEF\xBB\xBF";
    uint8_t *data = nullptr;
    size_t size = 0;

    TRY(check_owner(path, diag));
    if (file_read(path, FILE_SIZE_MAX, &data, &size, diag) != TALLY_OK) return TALLY_E_INVALID;
    char *text = (char *)data;

    if (strlen(text) != size) {
        free(text);
        return fail(diag, TALLY_E_INVALID, "%.150s is not plain text; save it as UTF-8", path);
    }
    if (text_begins(text, mark)) memmove(text, text + strlen(mark), size - strlen(mark) + 1);
    *ret_text = text;
    return TALLY_OK;
}

static char *trim(char *text)
{
    size_t size = strlen(text);

    while (size > 0 && strchr(BLANKS, text[size - 1]) != nullptr) text[--size] = '\0';
    return text + strspn(text, BLANKS);
}

enum tally_err saved_context_current(char ret_name[SAVED_CONTEXT_NAME_MAX + 1],
                                     struct tally_diag *diag)
{
    char path[PATH_MAX], *text = nullptr;

    ret_name[0] = '\0';
    /* A service often has a home folder that it cannot enter. */
    if (!home_config(SAVED_CONTEXT_CURRENT, path) || access(path, F_OK) != 0) return TALLY_OK;
    TRY(read_text(path, &text, diag));
    const char *name = trim(text);
    const bool valid = saved_context_is_name(name);

    if (valid) (void)snprintf(ret_name, SAVED_CONTEXT_NAME_MAX + 1, "%s", name);
    free(text);
    return valid ? TALLY_OK
                 : fail(diag, TALLY_E_INVALID,
                        "%.150s does not name a context; run 'tally context NAME'", path);
}

/* ---- settings ---- */

static enum tally_err take_value(struct saved_context *context, size_t i, const char *value,
                                 struct tally_diag *diag)
{
    const bool is_path =
        i != CLUSTER && i != ENDPOINT && (i != KEY || strstr(value, "://") == nullptr);
    char *expanded = nullptr, path[2 * PATH_MAX];

    if (is_path && text_begins(value, "~/")) {
        TRY(home_expand(value, false, &expanded, diag));
        value = expanded;
    } else if (is_path && value[0] != '/') {
        (void)snprintf(path, sizeof path, "%s/%s", context->folder, value);
        value = path;
    }
    context->values[i] = setting_keep(value);
    free(expanded);
    return context->values[i] == nullptr ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* A line can be a pasted secret, so no message repeats one. */
static enum tally_err take_line(struct saved_context *context, char *line, unsigned *seen,
                                struct tally_diag *diag)
{
    if (line[0] == '\0' || line[0] == '#') return TALLY_OK;
    char *value = line + (text_begins(line, "export ") ? strlen("export ") : 0);
    const size_t i = position_of(trim(strsep(&value, "=")));

    if (value == nullptr || i == COUNT(names))
        return fail(diag, TALLY_E_INVALID,
                    "write TALLY_NAME=VALUE, where NAME is CLUSTER, TRUST, KEY, LOG_CA, CERT, "
                    "CERT_KEY, CA, RECEIPTS or ENDPOINT");
    if ((*seen >> i & 1) != 0)
        return fail(diag, TALLY_E_INVALID, "%s is set twice; remove one line", names[i]);
    *seen |= 1U << i;
    value = trim(value);
    text_unquote(value);
    return value[0] == '\0' ? TALLY_OK : take_value(context, i, value, diag);
}

static enum tally_err read_settings(struct saved_context *context, struct tally_diag *diag)
{
    char path[PATH_MAX + sizeof SAVED_CONTEXT_SETTINGS], *text = nullptr;
    struct tally_diag why = {""};
    enum tally_err err = TALLY_OK;
    unsigned number = 0, seen = 0;

    (void)snprintf(path, sizeof path, "%s/" SAVED_CONTEXT_SETTINGS, context->folder);
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return fail(diag, TALLY_E_INVALID,
                    "there is no context %.150s; 'tally context' lists the saved ones",
                    context->folder);
    TRY(check_owner(context->folder, diag));
    TRY(read_text(path, &text, diag));
    for (char *rest = text; rest != nullptr && err == TALLY_OK; number++)
        err = take_line(context, trim(strsep(&rest, "\n")), &seen, &why);
    free(text);
    if (err != TALLY_OK) return fail(diag, err, "%.120s:%u: %s", path, number, why.text);
    TRY(check_anchor(context, TRUST, diag));
    return check_anchor(context, LOG_CA, diag);
}

/* Equal texts are kept once, so their addresses are equal too. */
static const struct saved_context *keep(const struct saved_context *context)
{
    for (const struct saved_context *kept = newest; kept != nullptr; kept = kept->earlier)
        if (kept->folder == context->folder &&
            memcmp(kept->values, context->values, sizeof kept->values) == 0)
            return kept;
    struct saved_context *copy = malloc(sizeof *copy);

    if (copy == nullptr) return nullptr;
    *copy = *context;
    while (!atomic_compare_exchange_weak(&newest, &copy->earlier, copy)) continue;
    return copy;
}

enum tally_err saved_context_read(const char *choice, bool names_ledger,
                                  const struct saved_context **ret_context,
                                  struct tally_diag *diag)
{
    char current[SAVED_CONTEXT_NAME_MAX + 1] = "", folder[PATH_MAX];

    *ret_context = nullptr;
    if (choice == nullptr) choice = setting_in(nullptr, "TALLY_CONTEXT");
    if (choice == nullptr && !names_ledger && setting_in(nullptr, "TALLY_CLUSTER") == nullptr &&
        setting_in(nullptr, "TALLY_GATEWAY") == nullptr &&
        setting_in(nullptr, "TALLY_TRUST") == nullptr) {
        TRY(saved_context_current(current, diag));
        choice = text_or_null(current);
    }
    if (choice == nullptr || strcmp(choice, SAVED_CONTEXT_NONE) == 0) return TALLY_OK;
    if (choice[0] != '/' && !saved_context_is_name(choice))
        return fail(diag, TALLY_E_INVALID,
                    "the selected context is invalid; give a name from 'tally context', an "
                    "absolute folder, or " SAVED_CONTEXT_NONE);
    if (choice[0] != '/' && !home_config(choice, folder))
        return fail(diag, TALLY_E_INVALID, "there is no folder of contexts; set HOME");
    struct saved_context context = {.folder = setting_keep(choice[0] == '/' ? choice : folder)};

    if (context.folder == nullptr) return TALLY_E_NO_MEMORY;
    TRY(read_settings(&context, diag));
    *ret_context = keep(&context);
    return *ret_context == nullptr ? TALLY_E_NO_MEMORY : TALLY_OK;
}
